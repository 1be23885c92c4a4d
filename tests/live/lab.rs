//! A lab: a cluster file in a folder of its own, sandbox hosts on loopback addresses of their own, and both programs.
//! Dropping it ends every process it started, by its record, and removes everything.

use crate::machines::Machines;
use crate::pids::children;
pub use crate::pids::{alive, record, signal, start_time, try_signal};
use crate::shared;
use std::fs;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

/// Which tests run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Tier {
    /// What CI runs.
    Ci,
    /// Everything.
    Accept,
}

/// The tier of this run, from `ES_CLUSTER_TIER`.
pub fn tier() -> Tier {
    if std::env::var("ES_CLUSTER_TIER").is_ok_and(|tier| tier == "accept") { Tier::Accept } else { Tier::Ci }
}

/// The cases that this run tries: all of them for `./test accept`, and every third one in CI.
pub fn tried_cases<T>(all: impl IntoIterator<Item = T>) -> impl Iterator<Item = T> {
    all.into_iter().step_by(if tier() == Tier::Accept { 1 } else { 3 })
}

/// The moments at which a test kills a controller, numbered. The simulator is interrupted at more.
pub fn kill_moments<'a>(all: &'a [&'a str]) -> impl Iterator<Item = (usize, &'a str)> {
    tried_cases(all.iter().copied().enumerate())
}

/// The result of esplan or esapply.
pub struct Ran {
    pub code: i32,
    pub stdout: String,
    pub stderr: String,
    pub took: Duration,
}

impl Ran {
    /// Fails the test unless the exit code is this one.
    #[track_caller]
    pub fn expect(self, code: i32) -> Self {
        assert_eq!(self.code, code, "\n--- stdout\n{}\n--- stderr\n{}", self.stdout, self.stderr);
        self
    }

    /// Everything that was printed.
    pub fn text(&self) -> String {
        format!("{}{}", self.stdout, self.stderr)
    }
}

/// Output with one blank between all words: the programs wrap their messages.
pub fn in_one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// A cluster on sandbox hosts, or on machines that are reached over SSH.
pub struct Lab {
    /// Whether the programs print their short form. Otherwise they get `-v`: most tests ask for single actions and instances.
    pub is_brief: bool,
    /// The folder of `cluster.kdl`: one controller.
    pub controller: PathBuf,
    /// The prefixes of the hosts are below this folder.
    pub hosts: PathBuf,
    /// `XDG_CACHE_HOME` of the controller. Labs share it, unless they ask for their own.
    pub cache_home: PathBuf,
    /// The cluster's name.
    pub cluster: String,
    /// `127.0.N`: hosts have the addresses `127.0.N.1` and so on.
    pub network: String,
    /// The machines, when the hosts are not sandbox hosts.
    pub machines: Option<Machines>,
    /// Keeps the network of sandbox hosts for this lab.
    _claim: Option<TcpListener>,
}

/// A lab listens to this port on its first address, so that a test that runs beside it takes another network.
const CLAIM_PORT: u16 = 2099;

/// Takes a network, unless another lab has it, or one of its first five addresses has a listener on a port that labs use.
pub fn claim(network: &str) -> Option<TcpListener> {
    const PORTS: &[u16] = &[2181, 3030, 5066, 5601, 6379, 8080, 9092, 9093, 9200, 9201, 9210, 9300, 9301, 9310, 18630];
    let listen = |host: u8, port: u16| TcpListener::bind((format!("{network}.{host}"), port));
    let claim = listen(1, CLAIM_PORT).ok()?;
    (1..=5).all(|host| PORTS.iter().all(|port| listen(host, *port).is_ok())).then_some(claim)
}

/// Takes any free network.
fn claim_network() -> (String, TcpListener) {
    // Labs take turns with the networks: clients of one that has just ended may still be sending.
    static NEXT: AtomicU32 = AtomicU32::new(0);
    for _ in 0..150 {
        let third = 100 + (std::process::id() + NEXT.fetch_add(1, Ordering::Relaxed)) % 150;
        let network = format!("127.0.{third}");
        if let Some(claim) = claim(&network) {
            return (network, claim);
        }
    }
    panic!("no free loopback network");
}

impl Lab {
    /// A new lab, whose cluster file is `text` with `{network}` and `{cluster}` filled in.
    pub fn new(name: &str, text: &str) -> Self {
        let (network, claim) = claim_network();
        Self::sandbox(format!("test-{name}-{}", std::process::id()), network, claim).begin(text)
    }

    /// A lab on sandbox hosts that has no files yet.
    pub fn sandbox(cluster: String, network: String, claim: TcpListener) -> Self {
        // The default place of sandbox hosts. The controller has a folder of its own elsewhere.
        let hosts = Path::new("/var/tmp/es_cluster").join(&cluster);
        let controller = std::env::temp_dir().join(&cluster).join("controller");
        let cache_home = shared::path("cache");
        Self { is_brief: false, controller, hosts, cache_home, network, cluster, machines: None, _claim: Some(claim) }
    }

    /// The same on separate machines: in the file, hosts that are reached over SSH take the place of the sandbox hosts.
    pub fn over_ssh(name: &str, text: &str, machines: Machines) -> Self {
        let cluster = format!("test-{name}-{}", std::process::id());
        let controller = std::env::temp_dir().join(&cluster).join("controller");
        let (hosts, network) = (machines.folder.join("hosts"), machines.network.clone());
        let cluster_node = "cluster \"{cluster}\" {";
        assert!(text.contains(cluster_node), "{text}");
        let reached = format!("{cluster_node}\n    {}\n   ", machines.ssh_node());
        let text = text.replace(" transport=\"local\"", "").replace(cluster_node, &reached);
        let cache_home = shared::path("cache");
        Self {
            is_brief: false,
            controller,
            hosts,
            cache_home,
            network,
            cluster,
            machines: Some(machines),
            _claim: None,
        }
        .begin(&text)
    }

    fn begin(self, text: &str) -> Self {
        fs::create_dir_all(&self.controller).expect("controller folder");
        self.renew_modules();
        shared::copy_stand_ins(&self.controller.join("install"));
        self.write(text);
        self
    }

    /// Gives the controller the modules of this repository, changed so that Java starts quickly.
    pub fn renew_modules(&self) {
        copy_modules(&self.controller);
        start_java_quickly(&self.controller.join("modules"));
    }

    /// Replaces the modules by those that users have, for tests that compare with other processes: those started by hand,
    /// or with an earlier release.
    #[must_use]
    pub fn with_usual_modules(self) -> Self {
        copy_modules(&self.controller);
        self
    }

    /// Replaces the cluster file.
    pub fn write(&self, text: &str) {
        let text = text.replace("{network}", &self.network).replace("{cluster}", &self.cluster);
        fs::write(self.controller.join("cluster.kdl"), text).expect("cluster.kdl");
    }

    /// Replaces a text in the cluster file, which must have it.
    pub fn edit(&self, from: &str, to: &str) {
        let path = self.controller.join("cluster.kdl");
        let text = fs::read_to_string(&path).expect("cluster.kdl");
        assert!(text.contains(from), "{from:?} is not in\n{text}");
        fs::write(path, text.replace(from, to)).expect("cluster.kdl");
    }

    /// Goes on with another controller: a new folder with the same cluster file, lock, modules and packages, and nothing
    /// else of the first one.
    pub fn move_controller(&mut self, name: &str) {
        let next = self.controller.with_file_name(name);
        fs::create_dir_all(&next).expect("controller folder");
        for name in ["cluster.kdl", "cluster.lock", "modules", "install"] {
            fs::rename(self.controller.join(name), next.join(name)).expect(name);
        }
        fs::remove_dir_all(&self.controller).expect("the first controller is gone");
        self.controller = next;
    }

    /// Begins with an empty cache that no other lab uses, for a test that damages it.
    #[must_use]
    pub fn with_own_cache(mut self) -> Self {
        self.cache_home = self.controller.with_file_name("cache");
        self
    }

    /// The controller's cache.
    pub fn cache(&self) -> PathBuf {
        self.cache_home.join("es_cluster")
    }

    /// The cached bundle of locked software, such as `kafka-2.1.1`. The cache may have others of the same name.
    pub fn bundle(&self, name: &str) -> PathBuf {
        let lock = fs::read_to_string(self.controller.join("cluster.lock")).expect("a lock");
        let start = format!("bundle \"{name}\" sha256=\"");
        let digest = lock.lines().find_map(|line| line.trim().strip_prefix(&start)?.split('"').next());
        let digest = digest.unwrap_or_else(|| panic!("{name} is not in the lock"));
        self.cache().join(format!("bundle/{digest}-{name}.tar"))
    }

    /// A command for one of our programs, in the controller's folder.
    pub fn command(&self, program: &str, args: &[&str]) -> Command {
        let path = match program {
            "esplan" => env!("CARGO_BIN_EXE_esplan"),
            "esapply" => env!("CARGO_BIN_EXE_esapply"),
            other => panic!("no program {other}"),
        };
        let mut command = Command::new(path);
        // `explain` lists other things with this option.
        if !self.is_brief && args.first() != Some(&"explain") {
            command.arg("-v");
        }
        command.args(args).current_dir(&self.controller).env("XDG_CACHE_HOME", &self.cache_home).env("NO_COLOR", "1");
        let maven_options = format!("{} {QUICK_JAVA}", std::env::var("MAVEN_OPTS").unwrap_or_default());
        command.env("MAVEN_OPTS", maven_options).env("ES_CLUSTER_MIRROR", shared::mirror()).stdin(Stdio::null());
        // A test may give the operator a home folder, and one for temporary files.
        let folders =
            [("HOME", "home"), ("TMPDIR", "tmp")].map(|(name, folder)| (name, self.controller.with_file_name(folder)));
        command.env_remove("ES_CLUSTER_KEY_FILE").envs(folders.into_iter().filter(|(_, folder)| folder.exists()));
        command
    }

    /// Runs one of our programs to its end.
    pub fn run(&self, program: &str, args: &[&str]) -> Ran {
        let _fetching = (args.first() == Some(&"lock")).then(shared::fetching);
        let begin = Instant::now();
        let Output { status, stdout, stderr } = self.command(program, args).output().expect("the program runs");
        let ran = Ran {
            code: status.code().unwrap_or(-1),
            stdout: String::from_utf8_lossy(&stdout).into_owned(),
            stderr: String::from_utf8_lossy(&stderr).into_owned(),
            took: begin.elapsed(),
        };
        println!("$ {program} {}  -> {} in {:.1?}", args.join(" "), ran.code, ran.took);
        ran
    }

    /// `esplan …`
    pub fn esplan(&self, args: &[&str]) -> Ran {
        self.run("esplan", args)
    }

    /// Runs `esplan init …`, whose file replaces the lab's own.
    pub fn init(&self, args: &[&str]) -> Ran {
        fs::remove_file(self.controller.join("cluster.kdl")).expect("the lab's file");
        let _fetching = shared::fetching();
        self.esplan(args).expect(0)
    }

    /// `esapply --yes …`
    pub fn esapply(&self, args: &[&str]) -> Ran {
        self.run("esapply", &[&["--yes"], args].concat())
    }

    /// The prefix of a host, as a folder of this machine.
    pub fn prefix(&self, host: &str) -> PathBuf {
        self.machines.as_ref().map_or_else(|| self.hosts.join(host), |machines| machines.prefix(host))
    }

    /// The `/proc` to which the pids in a host's records belong.
    pub fn proc(&self, host: &str) -> PathBuf {
        self.machines.as_ref().map_or_else(|| PathBuf::from("/proc"), |machines| machines.proc(host))
    }

    /// The pid on this machine of a process that has another pid on its host.
    pub fn process(&self, host: &str, pid: u32) -> u32 {
        self.machines.as_ref().map_or(pid, |machines| machines.outside(host, pid))
    }

    /// The address of `nodeN`.
    pub fn address(&self, number: u8) -> String {
        format!("{}.{number}", self.network)
    }

    /// The pid of an instance, from its record.
    #[track_caller]
    pub fn pid(&self, role: &str, host: &str) -> u32 {
        let pid = record(&self.prefix(host).join("run").join(format!("{role}.proc")), "pid").expect("a process record");
        self.process(host, pid)
    }

    /// Pids of all instances of a role on three hosts.
    pub fn pids(&self, role: &str) -> Vec<u32> {
        (1..=3).map(|number| self.pid(role, &format!("node{number}"))).collect()
    }
}

fn copy_modules(controller: &Path) {
    let _ = fs::remove_dir_all(controller.join("modules"));
    let modules = Path::new(env!("CARGO_MANIFEST_DIR")).join("modules");
    let copied = Command::new("cp").arg("-r").arg(modules).arg(controller).status().expect("cp");
    assert!(copied.success());
}

/// Options that save processor time at each start of Java. The second compiler only pays in long runs, and would take half of
/// it. Verifying the vendors' classes takes a fifth of the rest, and compiling methods that are seldom called a tenth.
const QUICK_JAVA: &str = "-XX:TieredStopAtLevel=1 -XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote \
    -XX:Tier3InvocationThreshold=2000 -XX:Tier3MinInvocationThreshold=1000 -XX:Tier3CompileThreshold=15000";

fn start_java_quickly(modules: &Path) {
    const USUAL: &str = "jvm-options type=\"list\" default=\"\"";
    for fragment in ["shared/java/command.kdl", "shared/search/node.kdl"] {
        let path = modules.join(fragment);
        let text = fs::read_to_string(&path).expect("a fragment");
        assert!(text.contains(USUAL), "{text}");
        let quick = USUAL.replace("\"\"", &format!("\"{QUICK_JAVA}\""));
        fs::write(path, text.replace(USUAL, &quick)).expect("a fragment");
    }
    // These scripts start Kafka's tools, which don't get `jvm-options`.
    for script in
        ["finalize.sh", "format.sh", "leave-controllers.sh", "reassign.sh", "spread.sh", "voters.sh", "zookeeper.sh"]
    {
        let path = modules.join("kafka").join(script);
        let text = fs::read_to_string(&path).expect("a script");
        assert!(text.contains(" -Xmx"), "{text}");
        fs::write(path, text.replace(" -Xmx", &format!(" {QUICK_JAVA} -Xmx"))).expect("a script");
    }
}

/// Waits until a condition holds; fails the test when it does not within the limit.
#[track_caller]
pub fn until(what: &str, limit: Duration, mut holds: impl FnMut() -> bool) {
    let begin = Instant::now();
    while !holds() {
        assert!(begin.elapsed() < limit, "waited {limit:?} for {what}");
        std::thread::park_timeout(Duration::from_millis(50));
    }
}

impl Lab {
    /// Kills every process on the sandbox hosts, and returns their pids.
    pub fn kill_processes(&self) -> Vec<u32> {
        let mut pids = Vec::new();
        for host in fs::read_dir(&self.hosts).into_iter().flatten().flatten() {
            let run = host.path().join("run");
            // The supervisor first, so that it restarts nothing.
            pids.extend(
                fs::read_to_string(run.join("supervisord.pid")).ok().and_then(|pid| pid.trim().parse::<u32>().ok()),
            );
            for entry in fs::read_dir(run).into_iter().flatten().flatten() {
                if entry.path().extension().is_some_and(|extension| extension == "proc") {
                    pids.extend(record(&entry.path(), "pid"));
                }
            }
        }
        let ours = |pid: &u32| {
            let environ = fs::read_to_string(format!("/proc/{pid}/cmdline")).unwrap_or_default();
            environ.contains(&self.hosts.display().to_string())
        };
        pids.retain(ours);
        // The workers of nginx outlive a master that is killed.
        let workers: Vec<u32> = pids.iter().flat_map(|pid| children(*pid)).collect();
        pids.extend(workers);
        for pid in &pids {
            try_signal(*pid, "KILL");
        }
        pids
    }
}

impl Drop for Lab {
    fn drop(&mut self) {
        if self.machines.is_some() {
            // The machines end by themselves, with everything on them.
            if !std::thread::panicking() {
                let _ = self.controller.parent().map(fs::remove_dir_all);
            }
            return;
        }
        self.kill_processes();
        if std::thread::panicking() {
            // The hosts of a failed test stay for inspection. The next run of the test removes them.
            println!("left for inspection: {}", self.hosts.display());
        } else {
            let _ = fs::remove_dir_all(&self.hosts);
            let _ = self.controller.parent().map(fs::remove_dir_all);
        }
    }
}
