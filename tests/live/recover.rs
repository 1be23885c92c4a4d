//! The operator's folder, cache and home are gone, and one host is dead: from another host alone the platform is planned,
//! changed and made whole again, with real services and without a registry.

use crate::lab::{Lab, Ran, until};
use crate::look;
use crate::machines::Machines;
use crate::secrets;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

const CLUSTER: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; ssh user="root"; }
versions { supervisord "4.3.0"; jdk "11.0.13"; zookeeper "3.4.13"; kafka "2.1.1"; elasticsearch "6.7.0"; redis "6.2.14"; }
rollout { canary 1 soak="1s"; batch 1; on-failure "rollback"; }
hosts { "node[1-3]" address="{network}.[1-3]"; }
secret "word" "WORD" from="env"
roles {
    zookeeper on="node[1-3]" { heap "64m"; }
    kafka on="node[1-3]" { heap "160m"; }
    elasticsearch on="node[1-3]" { heap "256m"; config { cluster.routing.allocation.disk.threshold_enabled #false; }; }
    redis on="node[1-3]" { databases 16; password "word"; }
}
"#;

const WORD: &str = "open-sesame-and-some-more";

/// An operator's home and agent. Dropping it ends the agent.
struct Operator {
    home: PathBuf,
    socket: PathBuf,
    agent: Child,
}

impl Operator {
    fn new(machines: &Machines, folder: &Path) -> Self {
        let (home, socket) = (folder.join("home"), folder.join("agent"));
        fs::create_dir_all(home.join(".ssh")).expect("a home");
        fs::copy(machines.folder.join("known_hosts"), home.join(".ssh/known_hosts")).expect("known hosts");
        let agent = Command::new("ssh-agent").arg("-D").arg("-a").arg(&socket).stdout(Stdio::null()).spawn();
        let operator = Self { home, socket, agent: agent.expect("ssh-agent") };
        until("the agent", Duration::from_secs(10), || {
            let mut add = Command::new("ssh-add");
            add.arg("-q").arg(machines.folder.join("id_ed25519")).env("SSH_AUTH_SOCK", &operator.socket);
            add.stderr(Stdio::null()).status().is_ok_and(|status| status.success())
        });
        operator
    }

    /// Runs a command to its end.
    fn run(&self, mut command: Command) -> Ran {
        let begin = Instant::now();
        command.env("HOME", &self.home).env("SSH_AUTH_SOCK", &self.socket).env("WORD", WORD).stdin(Stdio::null());
        let output = command.output().expect("it runs");
        let text = |bytes: Vec<u8>| String::from_utf8_lossy(&bytes).into_owned();
        let took = begin.elapsed();
        let code = output.status.code().unwrap_or(-1);
        println!("{command:?} -> {code} in {took:.1?}");
        Ran { code, stdout: text(output.stdout), stderr: text(output.stderr), took }
    }

    /// Runs a script on a host, with the agent forwarded.
    fn on(&self, machines: &Machines, host: &str, script: &str) -> Ran {
        let mut ssh = Command::new("ssh");
        ssh.args(["-A", "-F"]).arg(machines.folder.join("ssh_config"));
        // Neither this machine's home nor its cache is there.
        ssh.arg(host).arg(format!("export HOME=/root WORD={WORD} NO_COLOR=1; cd /root; {script}"));
        self.run(ssh)
    }
}

impl Drop for Operator {
    fn drop(&mut self) {
        _ = self.agent.kill();
        _ = self.agent.wait();
    }
}

/// Installs both programs on a host.
fn install(machines: &Machines, host: &str) {
    for program in [env!("CARGO_BIN_EXE_esplan"), env!("CARGO_BIN_EXE_esapply")] {
        let name = Path::new(program).file_name().expect("a name").to_string_lossy();
        let mut ssh = Command::new("ssh");
        ssh.arg("-F").arg(machines.folder.join("ssh_config")).arg(host);
        ssh.arg(format!("cat >/usr/local/bin/{name} && chmod 755 /usr/local/bin/{name}"));
        let sent = ssh.stdin(fs::File::open(program).expect("a program")).status().expect("ssh");
        assert!(sent.success(), "{name}");
    }
}

/// The number of the host that has the elected master of Elasticsearch. Losing it forces an election.
fn host_of_master(lab: &Lab) -> u8 {
    let master = look::json(&lab.address(1), 9200, "/_cat/master?format=json");
    (1..=3)
        .find(|&host| master[0]["ip"] == lab.address(host))
        .unwrap_or_else(|| panic!("no host has the master: {master}"))
}

#[test]
#[ignore = "accept tier"]
fn any_host_brings_everything_back() {
    let lab = Lab::over_ssh("recover", "cluster \"{cluster}\" {}", Machines::up(3, "root", false));
    lab.write(CLUSTER);
    let machines = lab.machines.as_ref().expect("machines");
    let operator = Operator::new(machines, lab.controller.parent().expect("a folder"));
    let here = |program: &str, args: &[&str]| operator.run(lab.command(program, args));
    here("esplan", &["lock"]).expect(0);
    here("esapply", &["--yes"]).expect(0);
    here("esplan", &["--detailed-exitcode"]).expect(0);

    // The second operator has a copy of the folder; the first one loses everything.
    let copy = lab.controller.with_file_name("copy");
    fs::rename(&lab.controller, &copy).expect("moved");
    let master = host_of_master(&lab);
    let other = master % 3 + 1;
    let (dead, survivor) = (format!("node{master}"), format!("node{other}"));
    install(machines, &survivor);
    machines.make("kill", &dead);
    let there = |script: &str| operator.on(machines, &survivor, script);
    let recovered = there("esplan recover /opt/es_cluster --out logs").expect(0);
    assert!(recovered.stdout.contains("word: the environment variable WORD"), "{}", recovered.text());
    assert!(recovered.stderr.contains(&format!("{dead} did not say")), "{}", recovered.text());
    // No cluster setting can be read without a master. Elasticsearch 6 pings the dead one for 90 seconds, and the new one then
    // waits 30 seconds for it to accept the state of the cluster. The first plan has to end within that time.
    let plan = || there(&format!("cd logs && esplan --without {dead} --detailed-exitcode"));
    let lacks_a_master = |plan: &Ran| plan.code == 7 && plan.text().contains("setting-unread");
    let mut latest = plan();
    assert!(lacks_a_master(&latest), "{}", latest.text());
    until("a new master", Duration::from_mins(5), || {
        latest = plan();
        assert!(!latest.stdout.contains("minimum-master-nodes of elasticsearch to 1"), "{}", latest.text());
        // A plan during the election can read the setting after a node has answered that it has no master.
        let signs = ["does not serve: it answers 503", "master_not_discovered"];
        let saw_no_master = signs.iter().any(|sign| latest.stdout.contains(sign));
        !lacks_a_master(&latest) && !saw_no_master
    });
    latest.expect(0);
    there("sed -i 's/databases 16/databases 17/' logs/cluster.kdl").expect(0);
    there(&format!("cd logs && esapply --yes --without {dead} --waive max-unavailable='{dead} is dead'")).expect(0);

    // A new machine has the name and the address of the dead one, and an empty disk.
    fs::remove_dir_all(machines.folder.join(format!("hosts/{dead}/opt/es_cluster"))).expect("an empty disk");
    machines.make("boot", &dead);
    let whole = there("cd logs && esapply --yes").expect(0);
    println!("{}", whole.stderr);
    there("cd logs && esplan --detailed-exitcode && esplan status").expect(0);
    let health = look::json(&lab.address(master), 9200, "/_cluster/health");
    assert_eq!((&health["status"], &health["number_of_nodes"]), (&"green".into(), &3.into()), "{health}");

    // The copy has the state before: it would take back what was changed since.
    fs::rename(&copy, &lab.controller).expect("moved");
    let refused = here("esapply", &["--yes"]).expect(7);
    assert!(
        refused.text().contains("(outdated)") && refused.text().contains(&format!("root@{survivor}")),
        "{}",
        refused.text()
    );

    let places = secrets::places(&lab, WORD);
    assert!(places.len() >= 3, "each Redis server has it: {places:?}");
    for path in places {
        let path = path.display().to_string();
        assert!(path.contains("/conf/redis/") || path.contains("/log/redis/"), "{path} has the secret");
    }
}
