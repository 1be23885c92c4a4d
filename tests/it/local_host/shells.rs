//! Every script for a host, in the shells that hosts have.

use super::lab::{Lab, rendered};
use super::strangers::taken_over;
use crate::ssh_host::server::Server;
use async_trait::async_trait;
use es_cluster::host::Op;
use es_cluster::inventory::{CLibrary, ProcessObservation};
use es_cluster::model::Bundle;
use es_cluster::model::sh_quote;
use es_cluster::remote::{
    Endpoint, FileUpload, Local, Output, RemoteHost, Script, ScriptLimits, Session, Ssh, Stream, Transport,
    TransportError,
};
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

/// This machine, with another shell than `/bin/sh`: the words that start it, or nothing for `/bin/sh`.
pub(super) struct In {
    pub(super) shell: String,
    /// The login, if the machine is reached over SSH instead.
    ssh: Option<Ssh>,
    /// How many bytes of its input a script gets before the controller dies; normally all.
    pub(super) cut_at: Arc<AtomicUsize>,
}

impl In {
    pub(super) fn shell(shell: &str) -> Self {
        Self { shell: shell.to_owned(), ssh: None, cut_at: Arc::new(AtomicUsize::new(usize::MAX)) }
    }

    fn way(&self) -> &dyn Transport {
        self.ssh.as_ref().map_or(&Local, |ssh| ssh as &dyn Transport)
    }

    fn wrapped(&self, sh: &str) -> String {
        if self.shell.is_empty() { sh.to_owned() } else { format!("exec {} -c {}", self.shell, sh_quote(sh)) }
    }
}

#[async_trait]
impl Transport for In {
    async fn exec(&self, script: &Script, limits: ScriptLimits) -> Result<Output, TransportError> {
        let mut script = Script { sh: self.wrapped(&script.sh), ..script.clone() };
        script.stdin.truncate(self.cut_at.load(Ordering::Relaxed));
        self.way().exec(&script, limits).await
    }

    async fn session(&self, sh: &str) -> Result<Session, TransportError> {
        self.way().session(&self.wrapped(sh)).await
    }

    async fn put(&self, put: &FileUpload) -> Result<(), TransportError> {
        self.way().put(put).await
    }

    async fn read(&self, path: &str, limit: usize) -> Result<Option<Vec<u8>>, TransportError> {
        self.way().read(path, limit).await
    }

    async fn tunnel(&self, to: &Endpoint) -> Result<Box<dyn Stream>, TransportError> {
        self.way().tunnel(to).await
    }
}

/// Prepares, assembles, renders, switches, starts, looks, stops.
async fn a_life(shell: &str) {
    life_of(Lab::in_shell("life", shell), shell).await;
}

async fn life_of(mut lab: Lab, shell: &str) {
    let software = lab.software("thing-1.0-0123456789ab", &[("bin/run", 0o755, "#!/bin/sh\n"), ("a b'c", 0o644, "x")]);
    let service = "trap 'exit 0' TERM\nwhile :; do sleep 600 & wait $! || :; done";
    let one = lab.instance("one", service, vec![rendered("a file", "it's\n", 0o640)]);
    lab.prepare(&[&one], &[]).await.expect("prepared");
    let host = || Arc::clone(&lab.host);
    lab.run(Op::Fetch { host: host(), software: Arc::clone(&software) }).await.expect("fetched");
    lab.run(Op::Assemble { host: host(), software: Arc::clone(&software) }).await.expect("assembled");
    lab.switch(&one).await;
    lab.run(Op::Supervise { host: host() }).await.expect("supervised");
    lab.start(&one).await.expect("started");
    for verify in [false, true] {
        let seen = lab.look(&[&one], verify).await;
        assert!(seen.prepared && seen.memory > 0 && seen.debris.is_empty(), "{shell}: {seen:#?}");
        assert_eq!(seen.facts.processor.as_deref(), Some(std::env::consts::ARCH), "{shell}");
        // BusyBox has no `getconf`.
        let has_glibc = matches!(seen.facts.c_library, Some(CLibrary::Glibc(_)));
        assert_eq!(has_glibc, !shell.contains("busybox"), "{shell}: {:?}", seen.facts);
        assert_eq!(format!("{:?}", seen.software.values().collect::<Vec<_>>()), "[Intact]", "{shell}");
        let seen = &seen.instances["one"];
        assert_eq!(seen.current, Some(one.content_generation), "{shell}");
        assert!(seen.files.len() >= 3 && matches!(seen.process, ProcessObservation::Running(_)), "{shell}: {seen:#?}");
    }
    std::fs::write(lab.path("software").join(&software.folder).join("a b'c"), "y").expect("damaged");
    let seen = lab.look(&[&one], false).await;
    assert!(format!("{:?}", seen.software).contains("Damaged"), "{shell}: {:?}", seen.software);
    lab.stop(&one).await.expect("stopped");
    lab.run(Op::Collect { host: host(), keep: std::collections::BTreeSet::new() }).await.expect("collected");
}

#[tokio::test(flavor = "multi_thread")]
async fn every_shell_of_a_host_works() {
    for shell in ["dash", "bash", "bash --posix"] {
        a_life(shell).await;
        taken_over(shell).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn busybox_alone_is_enough() {
    let programs = tempfile::tempdir().expect("folder");
    let installed = Command::new("busybox").args(["--install", "-s"]).arg(programs.path()).status();
    assert!(installed.expect("busybox: apt-get install busybox").success());
    // Programs that a small system has as well, and those that start the supervisor of this test.
    for program in ["busybox", "flock", "python3", "setpriv"] {
        let path = ["/usr/bin", "/bin"].map(|folder| Path::new(folder).join(program));
        let found = path.iter().find(|path| path.exists()).expect("a program");
        _ = std::fs::remove_file(programs.path().join(program));
        std::os::unix::fs::symlink(found, programs.path().join(program)).expect("a link");
    }
    let shell = format!("env PATH={} busybox ash", programs.path().display());
    a_life(&shell).await;
    taken_over(&shell).await;
}

/// Settings, greetings and limits of a login reach neither our scripts nor the programs that they start.
#[tokio::test(flavor = "multi_thread")]
async fn a_login_environment_changes_nothing() {
    let login = "SetEnv POSIXLY_CORRECT=1 TAR_OPTIONS=--none GREP_OPTIONS=--none LC_ALL=none TMPDIR=/none\n\
                 ForceCommand umask 077; echo welcome; exec sh -c \"$SSH_ORIGINAL_COMMAND\"";
    let server = Server::with(login);
    let mut lab = Lab::new("life");
    let folder = Path::new(&lab.prefix).parent().expect("a folder").to_owned();
    let bundles = move |part: &Bundle| Ok(folder.join(format!("{}.tar", part.bundle)));
    let way = In { ssh: Some(server.ssh()), ..In::shell("") };
    lab.machine = RemoteHost::new(lab.host.name.clone(), Arc::new(way), Arc::new(bundles));
    life_of(lab, "a login").await;
}
