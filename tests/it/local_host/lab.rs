//! A sandbox host for a test: a prefix in a temporary folder, a small desired state, and a real supervisor.

use super::shells::In;
use crate::platform::bare::bare_module;
use es_cluster::desired::{
    DesiredFile, DesiredHost, DesiredProcess, FilePlace, Instance, LiveSettingsCache, Software, Supervisor, Supervisord,
};
use es_cluster::host::{FailureKind, Host, HostError, ObservationRequest, Op};
use es_cluster::inventory::{FoundProcess, HostObservation};
use es_cluster::model::Bundle;
use es_cluster::model::*;
use es_cluster::remote::RemoteHost;
use std::collections::BTreeMap;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicUsize;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

/// Tries of a look at a host before it counts as one that never answers.
const LOOKS: usize = 20;

/// A wheel of the supervisor, fetched once and unpacked, for all tests.
fn supervisor_wheel() -> &'static Path {
    static WHEEL: OnceLock<PathBuf> = OnceLock::new();
    WHEEL.get_or_init(|| {
        let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("supervisor-4.3.0");
        if !folder.join("supervisor/supervisord.py").is_file() {
            let aside = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).expect("folder");
            let run = |words: &[&str]| {
                let output = std::process::Command::new("python3").args(words).output().expect("python3");
                assert!(output.status.success(), "{words:?}: {}", String::from_utf8_lossy(&output.stderr));
            };
            let wheels = aside.path().display().to_string();
            run(&["-m", "pip", "download", "-q", "--no-deps", "-d", &wheels, "supervisor==4.3.0"]);
            let wheel = std::fs::read_dir(aside.path()).expect("folder").flatten().next().expect("a wheel").path();
            run(&["-m", "zipfile", "-e", &wheel.display().to_string(), &format!("{wheels}/unpacked")]);
            // Another test run may have been faster.
            if std::fs::rename(aside.path().join("unpacked"), &folder).is_err() {
                assert!(folder.join("supervisor/supervisord.py").is_file());
            }
        }
        folder
    })
}

/// One sandbox host.
pub(crate) struct Lab {
    folder: tempfile::TempDir,
    pub(crate) prefix: String,
    pub(crate) host: Arc<DesiredHost>,
    pub(super) machine: RemoteHost<In>,
    bundles: Arc<Mutex<BTreeMap<Digest, PathBuf>>>,
    /// How many bytes of its input a script gets.
    pub(super) cut_at: Arc<AtomicUsize>,
}

impl Lab {
    /// A host whose prefix has this name.
    pub(crate) fn new(name: &str) -> Self {
        Self::in_shell(name, "")
    }

    /// A host whose scripts run in another shell, which these words start.
    pub(crate) fn in_shell(name: &str, shell: &str) -> Self {
        let folder = tempfile::Builder::new().prefix("host").tempdir().expect("folder");
        // The service user must be able to enter it.
        std::fs::set_permissions(folder.path(), std::fs::Permissions::from_mode(0o755)).expect("mode");
        let prefix = folder.path().join(name).display().to_string();
        let config_path = format!("{prefix}/conf/supervisord/supervisord.conf");
        let config = format!(
            "[supervisord]\nlogfile={prefix}/log/supervisord.log\npidfile={prefix}/run/supervisord.pid\n\
             childlogdir={prefix}/log\n[unix_http_server]\nfile={prefix}/run/supervisord.sock\nchmod=0700\n\
             [rpcinterface:supervisor]\n\
             supervisor.rpcinterface_factory=supervisor.rpcinterface:make_main_rpcinterface\n\
             [include]\nfiles=../*/current/supervisor.conf\n"
        );
        let words = ["python3", "-m", "supervisor.supervisord", "-c", &config_path];
        let host = DesiredHost {
            name: HostName::new("node1").expect("name"),
            address: "127.0.0.1".to_owned(),
            transport: TransportKind::Local,
            ssh: SshOptions::default(),
            user: None,
            log_group: None,
            processor: Processor::default(),
            zone: None,
            software: BTreeMap::new(),
            supervisor: Supervisor::Supervisord(Supervisord {
                requirements: Vec::new(),
                control: Vec::new(),
                version: Version::parse("4.3.0").expect("version"),
                command: words.iter().map(|word| (*word).to_owned()).collect(),
                env: BTreeMap::from([
                    ("PYTHONPATH".to_owned(), supervisor_wheel().display().to_string()),
                    ("PYTHONDONTWRITEBYTECODE".to_owned(), "1".to_owned()),
                ]),
                config_path,
                config,
                socket: format!("{prefix}/run/supervisord.sock"),
                pidfile: format!("{prefix}/run/supervisord.pid"),
            }),
            units: "es_cluster-lab:node1".to_owned(),
            idle: false,
            carries_description: true,
            python: None,
            tools: Vec::new(),
            boot: None,
            prefix: prefix.clone(),
        };
        let bundles: Arc<Mutex<BTreeMap<Digest, PathBuf>>> = Arc::default();
        let known = Arc::clone(&bundles);
        let source = move |part: &Bundle| {
            known.lock().expect("lock").get(&part.bundle).cloned().ok_or_else(|| format!("{} is not cached", part.name))
        };
        let way = In::shell(shell);
        let cut_at = Arc::clone(&way.cut_at);
        let machine = RemoteHost::new(host.name.clone(), Arc::new(way), Arc::new(source));
        Self { folder, prefix, host: Arc::new(host), machine, bundles, cut_at }
    }

    pub(crate) fn path(&self, below: &str) -> PathBuf {
        Path::new(&self.prefix).join(below)
    }

    /// A folder beside the prefix.
    pub(super) fn disk(&self, name: &str) -> String {
        self.folder.path().join("disks").join(name).display().to_string()
    }

    /// The way to the host.
    pub(crate) fn machine(&self) -> &impl Host {
        &self.machine
    }

    pub(super) async fn run(&self, op: Op) -> Result<(), HostError> {
        self.machine.run(&op).await
    }

    pub(super) async fn observe(&self, instances: &[&Arc<Instance>]) -> HostObservation {
        self.look(instances, false).await
    }

    pub(super) async fn look(&self, instances: &[&Arc<Instance>], verify: bool) -> HostObservation {
        let instances = instances.iter().map(|one| Arc::clone(one)).collect();
        let wanted = ObservationRequest { host: Arc::clone(&self.host), instances, verify };
        // On a busy machine a look may take longer than its limit. Only a host that never answers fails the test.
        for _ in 1..LOOKS {
            match self.machine.observe(&wanted).await {
                Err(error) if error.kind == FailureKind::TryAgain => {}
                observed => return observed.expect("observed"),
            }
        }
        self.machine.observe(&wanted).await.expect("observed")
    }

    pub(super) async fn prepare(&self, instances: &[&Arc<Instance>], debris: &[&str]) -> Result<(), HostError> {
        let instances = instances.iter().map(|one| Arc::clone(one)).collect();
        let debris = debris.iter().map(|path| (*path).to_owned()).collect();
        self.run(Op::Prepare { host: Arc::clone(&self.host), instances, debris }).await
    }

    pub(super) async fn seek(&self, request: &str) -> Vec<FoundProcess> {
        self.machine.seek(request).await.expect("looked")
    }

    /// Software of one bundle that holds these files.
    pub(super) fn software(&mut self, folder: &str, files: &[(&str, u32, &str)]) -> Arc<Software> {
        let mut tar = tar::Builder::new(Vec::new());
        for (path, mode, text) in files {
            let mut header = tar::Header::new_gnu();
            header.set_size(text.len() as u64);
            header.set_mode(*mode);
            header.set_mtime(1);
            tar.append_data(&mut header, path, text.as_bytes()).expect("tar");
        }
        let bytes = tar.into_inner().expect("tar");
        let bundle = Digest::of(&bytes);
        let file = self.folder.path().join(format!("{bundle}.tar"));
        std::fs::write(&file, &bytes).expect("bundle");
        self.bundles.lock().expect("lock").insert(bundle, file);
        let part = Bundle { bundle, name: "part".to_owned(), size: bytes.len() as u64, into: String::new() };
        let software = Arc::new(Software {
            contents: None,
            incomplete: None,
            folder: folder.to_owned(),
            module: ModuleName::new("thing").expect("name"),
            version: Version::parse("1.0").expect("version"),
            parts: vec![part],
        });
        let host = Arc::make_mut(&mut self.host);
        host.software.insert(folder.to_owned(), Arc::clone(&software));
        software
    }

    pub(super) fn bundle_file(&self, software: &Software) -> PathBuf {
        self.bundles.lock().expect("lock")[&software.parts[0].bundle].clone()
    }

    /// A role with a process: its launcher writes the same record as the real one, then runs this command.
    pub(crate) fn instance(&self, role: &str, command: &str, extra: Vec<DesiredFile>) -> Arc<Instance> {
        let prefix = &self.prefix;
        let restart_generation = Digest::of(command.as_bytes());
        let launch = format!(
            "#!/bin/sh\nset -eu\ncd {0}\n[ ! -e run/{role}.held ] || exit 0\n\
             exec >>log/{role}/console.log 2>&1\n\
             IFS= read -r boot </proc/sys/kernel/random/boot_id\nIFS= read -r line </proc/$$/stat\n\
             set -- ${{line##*)}}\nshift 19\n\
             printf 'pid=%s\\nstart_time=%s\\nboot_id=%s\\nrestart_generation=%s\\n' $$ $1 $boot {restart_generation} \
             >run/.tmp-{role}.proc\nmv run/.tmp-{role}.proc run/{role}.proc\n{command}\n",
            sh_quote(prefix)
        );
        let supervisor = format!(
            "[program:{role}]\ncommand=/bin/sh {prefix}/conf/{role}/current/launch\nautostart=false\n\
             autorestart=unexpected\nexitcodes=0\nstartsecs=1\nstartretries=2\nstopwaitsecs=100000\n\
             stdout_logfile=NONE\nstderr_logfile=NONE\n"
        );
        let mut files = vec![rendered("launch", &launch, 0o755), rendered("supervisor.conf", &supervisor, 0o644)];
        files.extend(extra);
        let parts: Vec<String> =
            files.iter().map(|file| format!("{:?} {:o} {}", file.place, file.mode, file.sha256)).collect();
        let host = self.host.name.clone();
        Arc::new(Instance {
            run_as: None,
            id: InstanceId::new(RoleId::new(role).expect("role"), host),
            service: ServiceName::new(role).expect("service"),
            module: Arc::new(module()),
            version: Version::parse("1.0").expect("version"),
            ordinal: 1,
            tier: String::new(),
            votes: false,
            params: Arc::default(),
            ports: Arc::default(),
            memory: 0,
            requirements: Arc::new([]),
            free_disk: 0,
            live_settings_cache: LiveSettingsCache::default(),
            context: es_cluster::expr::Context::new(&serde_json::json!({})),
            software: self.host.software.keys().cloned().collect(),
            content_generation: Digest::of(parts.join("\n").as_bytes()),
            files: files.into(),
            process: Arc::new(DesiredProcess {
                command: Vec::new(),
                prepare: Vec::new(),
                first_start: Vec::new(),
                check: Vec::new(),
                env: BTreeMap::new(),
                program: role.to_owned(),
                stop_signal: "TERM".to_owned(),
                stop_within: Duration::from_secs(20),
                reload_signal: Some("HUP".to_owned()),
                reload_command: Vec::new(),
                logs: vec![format!("{prefix}/log/{role}/own.log")],
                rotated_logs: Vec::new(),
            }),
            unit: format!("es_cluster-lab:node1:{role}.service"),
            data_dir: format!("{prefix}/data/{role}"),
            disks: Arc::default(),
            adopts: None,
            tls: None,
            log_dir: format!("{prefix}/log/{role}"),
            conf_dir: format!("{prefix}/conf/{role}"),
            restart_generation,
        })
    }

    /// Renders and switches.
    pub(super) async fn switch(&self, instance: &Arc<Instance>) {
        let (host, instance) = (|| Arc::clone(&self.host), || Arc::clone(instance));
        self.run(Op::Render { host: host(), instance: instance() }).await.expect("rendered");
        let to = instance().content_generation;
        self.run(Op::Switch { host: host(), instance: instance(), to }).await.expect("switched");
    }

    /// Accepts the current generation, as a run does when it is healthy.
    pub(super) async fn accept(&self, instance: &Arc<Instance>) {
        let (host, instance) = (Arc::clone(&self.host), Arc::clone(instance));
        self.run(Op::Accept { host, instance }).await.expect("accepted");
    }

    pub(super) async fn start(&self, instance: &Arc<Instance>) -> Result<(), HostError> {
        let (host, instance) = (Arc::clone(&self.host), Arc::clone(instance));
        self.run(Op::Start { host, instance, first: false }).await
    }

    pub(super) async fn stop(&self, instance: &Arc<Instance>) -> Result<(), HostError> {
        let (host, instance) = (Arc::clone(&self.host), Arc::clone(instance));
        self.run(Op::Stop { host, instance, within: Duration::from_secs(20) }).await
    }

    fn recorded_pids(&self) -> Vec<String> {
        let run = std::fs::read_dir(self.path("run"));
        let files = run.into_iter().flatten().flatten().map(|entry| entry.path());
        let records = files.filter(|path| path.extension().is_some_and(|end| end == "proc" || end == "pid"));
        let number = |text: String| {
            text.lines().next().map(|line| line.trim_start_matches("pid=").to_owned()).filter(|pid| !pid.is_empty())
        };
        records.filter_map(|path| std::fs::read_to_string(path).ok()).filter_map(number).collect()
    }
}

impl Lab {
    fn processes_in_prefix(&self) -> Vec<String> {
        let works_here = |process: &std::fs::DirEntry| {
            std::fs::read_link(process.path().join("cwd")).is_ok_and(|cwd| cwd.starts_with(&self.prefix))
        };
        let processes = std::fs::read_dir("/proc").into_iter().flatten().flatten();
        processes.filter(works_here).filter_map(|process| process.file_name().into_string().ok()).collect()
    }
}

impl Drop for Lab {
    /// Ends the supervisor first, so that it restarts nothing. Only processes that name this folder in their command line,
    /// or work in it, are ended.
    fn drop(&mut self) {
        let mut pids = self.recorded_pids();
        pids.extend(std::fs::read_to_string(self.path("run/supervisord.pid")).ok().map(|pid| pid.trim().to_owned()));
        pids.reverse();
        // The children of a service have no record, and outlive it.
        pids.extend(self.processes_in_prefix());
        for pid in pids {
            let read = |what: &str| std::fs::read(format!("/proc/{pid}/{what}")).unwrap_or_default();
            let ours = String::from_utf8_lossy(&read("cmdline")).contains(&self.prefix)
                || std::fs::read_link(format!("/proc/{pid}/cwd")).is_ok_and(|cwd| cwd.starts_with(&self.prefix));
            if ours {
                _ = std::process::Command::new("kill").args(["-9", &pid]).output();
            }
        }
    }
}

/// A file of a generation.
pub(super) fn rendered(path: &str, text: &str, mode: u32) -> DesiredFile {
    let place = FilePlace::Generation(path.to_owned());
    DesiredFile { mode, ..DesiredFile::new(place, text.to_owned(), OnChange::Restart) }
}

/// A file of a generation with a secret in it.
pub(super) fn hidden(path: &str, text: &str) -> DesiredFile {
    let sha256 = Digest::keyed(&Digest::of(b"key"), b"<secret>");
    DesiredFile { sha256, secret: true, open: Some(Hidden::new(text)), ..rendered(path, "<secret>", 0o600) }
}

fn module() -> Module {
    Module { service_owned: vec!["own.store".to_owned()], ..bare_module("thing") }
}
