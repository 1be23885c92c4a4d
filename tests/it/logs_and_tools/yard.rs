//! A platform whose hosts have folders and no service: the tests write the logs.

use crate::cli::Did;
use crate::ssh_host::server::{HANG, Server, free_port, user};
use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant, SystemTime};
use tempfile::TempDir;

pub const PASSWORD: &str = "open se$ame'";
/// Text that a shell would run or split.
pub const ODD: &str = r#"it's "a  b" $(touch ran) `touch ran`; * \n ü"#;

const MODULE: &str = r#"
module "app" {
    params {
        password type="secret"
        zone type="text" default=""
    }
    process { command "/bin/true"; log "{{ dirs.log }}/app.log"; }
    logs { zone "{{ zone }}"; rotated "{{ dirs.log }}/old/*.xz"; }
    tool "sh" {
        doc "Runs a script."
        file "password" content="{{ password }}"
        command "/bin/sh" "-c"
        env WHERE="{{ instance.name }}"
    }
    tool "own" one-instance=#true { doc "Does nothing."; command "/bin/true"; }
    tool "absent" { doc "Is not installed."; command "/nonexistent/tool"; }
}
"#;

/// Without software, so that the platform needs no lock.
const SUPERVISOR: &str = r#"
module "supervisord" { files { "conf" content="" on-change="restart"; }; process { command "/bin/true"; }; }
"#;

pub struct Yard {
    folder: TempDir,
    pub server: Server,
}

impl Yard {
    /// `node1` is a sandbox host in Tokyo, and `node2` one over SSH in New York. `node0` is down.
    pub fn new() -> Self {
        let yard = Self::empty(Server::start());
        let hosts = [
            yard.over_ssh("node0", "127.0.0.1", free_port()),
            format!("node1 address=\"127.0.0.2\" transport=\"local\" prefix=\"{}\"\n", yard.prefix("node1").display()),
            yard.over_ssh("node2", "127.0.0.3", yard.server.port),
        ];
        let zones = r#"on "node1" { zone "Asia/Tokyo"; }; on "node2" { zone "America/New_York"; }"#;
        yard.declare(&hosts.concat(), &format!("app on=\"node[0-2]\" {{ password \"word\"; {zones}; }}"));
        yard
    }

    pub fn empty(server: Server) -> Self {
        let yard = Self { folder: tempfile::tempdir().unwrap(), server };
        for (path, text) in [("modules/app.kdl", MODULE), ("modules/supervisord.kdl", SUPERVISOR), ("word", PASSWORD)] {
            append(&yard.folder.path().join(path), text);
        }
        yard
    }

    /// The line of a host whose SSH server is at this port of 127.0.0.1.
    pub fn over_ssh(&self, name: &str, address: &str, port: u16) -> String {
        let config = format!("Host {address}\nHostName 127.0.0.1\n");
        append(&self.folder.path().join(".ssh/config"), &config);
        let (prefix, identity) = (self.prefix(name), self.server.at("id"));
        let ssh = format!("ssh user={:?} port={port} identity=\"{}\" accept-new=#true", user(), identity.display());
        format!("{name} address=\"{address}\" prefix=\"{}\" {{ {ssh}; }}\n", prefix.display())
    }

    pub fn declare(&self, hosts: &str, roles: &str) {
        let secret = r#"secret "word" "word" from="file""#;
        let text = format!("cluster \"yard\"\n{secret}\nhosts {{\n{hosts}}}\nroles {{ {roles}; }}\n");
        fs::write(self.folder.path().join("cluster.kdl"), text).unwrap();
    }

    pub fn add_to_module(&self, nodes: &str) {
        let module = MODULE.replacen("    process", &format!("{nodes}\n    process"), 1);
        fs::write(self.folder.path().join("modules/app.kdl"), module).unwrap();
    }

    pub fn prefix(&self, host: &str) -> PathBuf {
        self.folder.path().join(host)
    }

    pub fn log(&self, host: &str, name: &str) -> PathBuf {
        self.prefix(host).join("log/app").join(name)
    }

    /// Records the test itself as the process of a host's instance.
    pub fn runs_on(&self, host: &str) {
        let stat = fs::read_to_string("/proc/self/stat").unwrap();
        let start = stat.rsplit(')').next().unwrap().split_whitespace().nth(19).unwrap();
        let boot = fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap();
        let (pid, generation) = (std::process::id(), "0".repeat(64));
        let record = format!("pid={pid}\nstart_time={start}\nboot_id={boot}restart_generation={generation}\n");
        append(&self.prefix(host).join("run/app.proc"), &record);
    }

    /// Any program in the folder and the environment of the operator, with pipes.
    pub fn command(&self, program: &str) -> Command {
        let mut command = Command::new(program);
        command.current_dir(self.folder.path()).env_clear().env("HOME", self.folder.path());
        command.env("PATH", std::env::var_os("PATH").unwrap()).env("USER", user());
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command
    }

    pub fn logs(&self, args: &[&str]) -> Child {
        self.command(env!("CARGO_BIN_EXE_esplan")).arg("logs").args(args).spawn().unwrap()
    }

    pub fn tool(&self, args: &[&str]) -> Child {
        self.command(env!("CARGO_BIN_EXE_esapply")).arg("tool").args(args).spawn().unwrap()
    }
}

/// Closes the input of a program, and waits for its end.
pub fn finished(child: Child) -> Did {
    let output = child.wait_with_output().unwrap();
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    Did { code: output.status.code().unwrap_or(-1), stdout: text(&output.stdout), stderr: text(&output.stderr) }
}

pub fn append(path: &Path, text: &str) {
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::File::options().create(true).append(true).open(path).unwrap().write_all(text.as_bytes()).unwrap();
}

/// A time as log4j writes it on a host in UTC.
pub fn stamp(time: SystemTime) -> String {
    humantime::format_rfc3339_millis(time).to_string().replace('.', ",").replace('Z', "")
}

pub fn until(what: &str, mut holds: impl FnMut() -> bool) {
    let began = Instant::now();
    while !holds() {
        assert!(began.elapsed() < HANG, "waited in vain until {what}");
        std::thread::park_timeout(Duration::from_millis(20));
    }
}

/// The processes that have a file below this folder open.
pub fn readers_of(folder: &Path) -> usize {
    let reads = |process: &fs::DirEntry| {
        let mut open = fs::read_dir(process.path().join("fd")).into_iter().flatten().flatten();
        open.any(|file| fs::read_link(file.path()).is_ok_and(|path| path.starts_with(folder)))
    };
    fs::read_dir("/proc").unwrap().flatten().filter(reads).count()
}
