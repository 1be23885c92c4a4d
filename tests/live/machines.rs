//! Machines of their own for a lab: hosts of `fixtures/lab/`, reached over SSH, whose network, disk and power can fail.

use crate::lab::until;
use std::fs;
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::time::Duration;

/// A cluster file with Redis on two hosts.
pub const TWO_HOSTS: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { supervisord "4.3.0"; redis "6.2.14"; }
rollout { canary 1 soak="0s"; batch 1; on-failure "stop"; }
hosts { "node[1-2]" address="{network}.[1-2]" transport="local"; }
roles { redis on="node[1-2]"; }
"#;

/// Hosts node1, node2, … of the lab of SSH hosts. Dropping them ends them.
pub struct Machines {
    /// The folder of the lab.
    pub folder: PathBuf,
    /// `127.M.0`, or with systemd `127.M.1`: the addresses are `127.M.0.1` and so on.
    pub network: String,
    user: String,
}

impl Machines {
    /// Brings up hosts that are reached as this user. With `disks` each has a file system of its own for `/opt`.
    pub fn up(count: u8, user: &str, disks: bool) -> Self {
        Self::with_options(count, user, &["--opt-size", if disks { "2G" } else { "none" }])
    }

    /// Brings up node1, and node2 with an emulated ARM processor.
    pub fn x86_and_arm() -> Self {
        let prerequisites = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/lab/prerequisites");
        assert!(Command::new(prerequisites).arg("arm").status().expect("prerequisites").success());
        Self::with_options(2, "root", &["--opt-size", "none", "--arm", "1"])
    }

    /// Brings up hosts that boot with systemd, and are reached as root.
    pub fn with_systemd(count: u8) -> Self {
        let options = ["--opt-size", "none", "--systemd", &count.to_string(), "--systemd-name", "node"];
        let mut machines = Self::with_options(0, "root", &options);
        machines.network = format!("{}1", machines.network.strip_suffix('0').expect("127.M.0"));
        machines
    }

    fn with_options(count: u8, user: &str, options: &[&str]) -> Self {
        let folder = tempfile::Builder::new().prefix("es-cluster-machines.").tempdir().expect("a folder").keep();
        let mut machines = Self { folder, network: String::new(), user: user.to_owned() };
        machines.lab(&["up", "--name", "node", "--hosts", &count.to_string()], options);
        let listed = fs::read_to_string(machines.folder.join("hosts.json")).expect("hosts.json");
        let listed: serde_json::Value = serde_json::from_str(&listed).expect("JSON");
        let network = listed["network"].as_str().expect("a network");
        network.strip_suffix(".0/16").expect("127.M.0").clone_into(&mut machines.network);
        machines
    }

    /// `lab COMMAND… DIR ARGUMENTS…`, which must succeed.
    #[track_caller]
    pub fn lab(&self, command: &[&str], arguments: &[&str]) -> String {
        let program = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/lab/lab");
        let mut run = Command::new(program);
        run.args(command).arg(&self.folder).args(arguments).stdin(Stdio::null());
        // The root of ARM hosts is kept there.
        run.env("XDG_CACHE_HOME", crate::shared::path("cache"));
        let Output { status, stdout, stderr } = run.output().expect("the lab's program runs");
        assert!(status.success(), "lab {command:?} {arguments:?}: {}", String::from_utf8_lossy(&stderr));
        String::from_utf8_lossy(&stdout).into_owned()
    }

    /// Does one of the lab's verbs to a host: cut, mend, full, …
    #[track_caller]
    pub fn make(&self, verb: &str, host: &str) {
        self.lab(&[verb], &[host]);
    }

    /// Waits until the controller's kernel sends its last request for a host before it gives up, as it does for a
    /// connection to a host that has been away for a while. On Linux this is the sixth request.
    #[track_caller]
    pub fn almost_given_up(&self, number: u8) {
        let address = format!("{}.{number}:22", self.network).parse().expect("an address");
        let neighbour = format!("{}.{number}", self.network);
        until("the last request for the host's address", Duration::from_mins(1), || {
            let asks = std::thread::spawn(move || TcpStream::connect_timeout(&address, Duration::from_secs(5)));
            while !asks.is_finished() {
                let shown = Command::new("ip").args(["-s", "neigh", "show", &neighbour]).output().expect("ip");
                let shown = String::from_utf8_lossy(&shown.stdout).into_owned();
                if shown.contains("INCOMPLETE") && shown.contains("probes 6") {
                    return true;
                }
            }
            false
        });
    }

    /// Runs a script on a host, as root and not over SSH.
    #[track_caller]
    pub fn inside(&self, host: &str, script: &str) -> String {
        self.lab(&["exec"], &[host, "--", "sh", "-euc", script])
    }

    /// The address at which the hosts reach this machine.
    pub fn controller_address(&self) -> String {
        let listed = fs::read_to_string(self.folder.join("hosts.json")).expect("hosts.json");
        let listed: serde_json::Value = serde_json::from_str(&listed).expect("JSON");
        listed["controller"]["address"].as_str().expect("an address").to_owned()
    }

    /// The line of `cluster.kdl` that says how the hosts are reached.
    pub fn ssh_node(&self) -> String {
        let (folder, user) = (self.folder.display(), &self.user);
        let sudo = if user == "root" { "" } else { " sudo=#true" };
        format!("ssh user=\"{user}\"{sudo} identity=\"{folder}/id_ed25519\" known-hosts=\"{folder}/known_hosts\"")
    }

    /// The first process of a host, by its pid on this machine.
    fn first_process(&self, host: &str) -> Option<u32> {
        let shell = fs::read_to_string(self.folder.join("hosts").join(host).join("pid")).ok()?;
        let shell = shell.split(' ').next()?.to_owned();
        fs::read_to_string(format!("/proc/{shell}/task/{shell}/children")).ok()?.split_whitespace().next()?.parse().ok()
    }

    /// The prefix of a host, as a folder of this machine.
    pub fn prefix(&self, host: &str) -> PathBuf {
        let plain = self.folder.join("hosts").join(host).join("opt");
        if plain.exists() {
            return plain.join("es_cluster");
        }
        let first = self.first_process(host).map_or_else(|| "none".to_owned(), |pid| pid.to_string());
        Path::new("/proc").join(first).join("root/opt/es_cluster")
    }

    /// The host's own `/proc`.
    pub fn proc(&self, host: &str) -> PathBuf {
        let first = self.first_process(host).map_or_else(|| "none".to_owned(), |pid| pid.to_string());
        Path::new("/proc").join(first).join("root/proc")
    }

    /// The pid on this machine of a host's process; if the process is gone, a pid that no process has.
    pub fn outside(&self, host: &str, pid: u32) -> u32 {
        let namespace = |pid: u32| fs::read_link(format!("/proc/{pid}/ns/pid")).ok();
        let own = self.first_process(host).and_then(namespace);
        let inside = |outside: u32| {
            let status = fs::read_to_string(format!("/proc/{outside}/status")).ok()?;
            status
                .lines()
                .find_map(|line| line.strip_prefix("NSpid:"))?
                .split_whitespace()
                .next_back()?
                .parse::<u32>()
                .ok()
        };
        fs::read_dir("/proc")
            .into_iter()
            .flatten()
            .flatten()
            .filter_map(|entry| entry.file_name().to_str()?.parse().ok())
            .find(|outside| inside(*outside) == Some(pid) && own.is_some() && namespace(*outside) == own)
            .unwrap_or(u32::MAX - pid)
    }
}

impl Drop for Machines {
    fn drop(&mut self) {
        if std::thread::panicking() && std::env::var_os("ES_CLUSTER_KEEP").is_some() {
            println!("left for inspection: {0}; end it with: fixtures/lab/lab down {0}", self.folder.display());
            return;
        }
        let program = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/lab/lab");
        let _ = Command::new(program).arg("down").arg(&self.folder).stdout(Stdio::null()).status();
    }
}
