//! Root beside the user of a service, with a real Redis: what that user plants changes nothing outside, and a running
//! platform can get another user.

use crate::canary::redis;
use crate::lab::{Lab, Ran, alive, in_one_line, signal, until};
use crate::machines::Machines;
use std::fs;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

const CLUSTER: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { supervisord "4.3.0"; redis "6.2.14"; }
rollout { canary 1 soak="1s"; batch 1; on-failure "rollback"; }
hosts { node1 address="{network}.1" transport="local"; }
roles { redis on="node1" { databases 16; }; }
"#;

/// The text of each file that only root may read.
const PRIVATE: &str = "only-root-may-read-this";

/// Whether a script succeeds as a user, in the prefix of node1.
fn succeeds_as(user: &str, lab: &Lab, script: &str) -> bool {
    let mut shell = Command::new("runuser");
    shell.args(["-u", user, "--", "sh", "-ec", script]).current_dir(lab.prefix("node1"));
    shell.status().expect("runuser").success()
}

/// A folder outside the prefix that only root may enter.
struct Outside<'a> {
    lab: &'a Lab,
    folder: PathBuf,
    listing: String,
}

impl<'a> Outside<'a> {
    fn beside(lab: &'a Lab) -> Self {
        let folder = lab.controller.with_file_name("outside");
        fs::create_dir(&folder).expect("a folder");
        fs::set_permissions(&folder, fs::Permissions::from_mode(0o700)).expect("mode");
        for name in ["file", "placed", "old.log"] {
            fs::write(folder.join(name), format!("{PRIVATE}\n")).expect("written");
        }
        Self { lab, listing: listing(&folder), folder }
    }

    /// Runs a script as the service's user. `$outside` is this folder.
    #[track_caller]
    fn plant(&self, script: &str) {
        assert!(succeeds_as("es_cluster", self.lab, &format!("outside={}\n{script}", self.folder.display())));
    }

    /// Fails the test if a command has changed, printed or copied anything of this folder.
    #[track_caller]
    fn is_untouched_by(&self, ran: Ran) -> Ran {
        assert_eq!(listing(&self.folder), self.listing, "{}", ran.text());
        assert!(!ran.text().contains(PRIVATE), "{}", ran.text());
        let copies = Command::new("grep").args(["-rls", PRIVATE]).arg(&self.lab.hosts).output().expect("grep").stdout;
        assert_eq!(String::from_utf8_lossy(&copies), "", "{}", ran.text());
        ran
    }
}

/// Name, owner, mode, size and time of the last change of everything in a folder.
fn listing(folder: &Path) -> String {
    let found = Command::new("find").arg(folder).args(["-printf", "%p %U %m %s %C@\n"]).output().expect("find");
    String::from_utf8_lossy(&found.stdout).into_owned()
}

/// Gives Redis what other services have: a file that it writes itself, a placed file, and a log in a subfolder.
fn extend_module(lab: &Lab) {
    let path = lab.controller.join("modules/redis.kdl");
    let additions = [
        (
            "    process {\n",
            "    service-owned \"own.store\"\n    process {\n        log \"{{ dirs.log }}/old/old.log\"\n",
        ),
        (
            "    files {\n",
            "    files {\n        \"{{ dirs.data }}/sub/placed\" content=\"{{ databases }}\" on-change=\"restart\" \
             when=\"databases > 20\"\n",
        ),
    ];
    let module = additions.iter().fold(fs::read_to_string(&path).expect("the module"), |module, (line, extended)| {
        assert!(module.contains(line), "{line}");
        module.replacen(line, extended, 1)
    });
    fs::write(path, module).expect("written");
}

/// A platform whose Redis has a password.
fn with_password(name: &str) -> Lab {
    let secured = CLUSTER.replace("roles {", "secret \"word\" \"password\" from=\"file\"\nroles {");
    let lab = Lab::new(name, &secured.replace("databases 16", "databases 16; password \"word\""));
    fs::write(lab.controller.join("password"), "made-up-for-this-test").expect("written");
    lab
}

/// Every name that root reads in a generation, and that this one has no use for. Root keeps some of them for itself.
const RECORDS: &str = r#"
cd conf/redis/current
echo "data $outside" >planted
for name in .placed .placed/index es_cluster.folders; do
    if mv -T planted "$name" 2>/dev/null; then exit 1; fi
done
rm planted
echo '[Service]' >systemd.service
touch phase-planted
for name in own.store .tmp-carried; do ln -sfn "$outside/file" "$name"; done
"#;

/// Whatever a service's user plants in its folders, root changes and prints nothing outside them.
#[test]
fn what_the_user_of_a_service_plants_changes_and_shows_nothing_outside() {
    let lab = Lab::new("planted", CLUSTER);
    let outside = Outside::beside(&lab);
    extend_module(&lab);
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);

    outside.plant(RECORDS);
    outside.plant(r#"rm -r run/redis/tmp; ln -s "$outside" run/redis/tmp"#);
    lab.edit("databases 16", "databases 17");
    outside.is_untouched_by(lab.esapply(&[])).expect(0);
    outside.plant("echo kept >conf/redis/current/own.store");
    outside.is_untouched_by(lab.run("esapply", &["rollback", "redis", "--yes"])).expect(0);
    let own_store = lab.prefix("node1").join("conf/redis/current/own.store");
    assert_eq!(fs::read_to_string(own_store).expect("the service's own file"), "kept\n");

    outside
        .plant(r#"for mark in moved copying made before; do ln -s "$outside/file" data/redis/.es_cluster-$mark; done"#);
    let disk = lab.controller.with_file_name("disk");
    lab.edit("databases 17", &format!("databases 21; data \"{}\" mount=#false", disk.display()));
    outside.is_untouched_by(lab.esapply(&[])).expect(0);
    assert_eq!(fs::read_to_string(disk.join("sub/placed")).expect("the placed file"), "21");

    outside.plant(r#"ln -s "$outside" log/redis/old; ln -sf "$outside/file" log/redis/console.log"#);
    let logs = outside.is_untouched_by(lab.esplan(&["logs", "redis"])).text();
    assert!(logs.contains("Ready to accept connections"), "{logs}");
    lab.edit("databases 21", "databases 22");
    let failed_start = outside.is_untouched_by(lab.esapply(&[])).expect(4).text();
    assert!(failed_start.contains("console.log") && failed_start.contains("Permission denied"), "{failed_start}");

    outside.plant(&format!(r#"rm log/redis/console.log; cd {}; rm -r sub; ln -s "$outside" sub"#, disk.display()));
    lab.edit("databases 22", "databases 23");
    outside.is_untouched_by(lab.esplan(&[])).expect(0);
    let failed_switch = outside.is_untouched_by(lab.esapply(&[])).text();
    assert!(failed_switch.contains("switching redis"), "{failed_switch}");

    outside.is_untouched_by(lab.run("esapply", &["destroy", "--confirm", &lab.cluster, "--purge-data"])).expect(0);
    assert!(!disk.exists());
}

#[test]
fn other_users_can_neither_hold_the_lock_nor_hide_an_edit() {
    let lab = with_password("records");
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    let may_lock = || succeeds_as("es_cluster", &lab, "flock -n 9 9<run/lock");
    let may_forge = || succeeds_as("es_cluster", &lab, ": >>conf/redis/current/secrets");
    assert!(!may_lock() && !may_forge());

    // As earlier releases leave a host.
    assert!(succeeds_as("root", &lab, "chmod 644 run/lock; chown es_cluster conf/redis/current/secrets"));
    assert!(may_lock() && may_forge());
    let plan = lab.esplan(&["--detailed-exitcode"]).expect(2).stdout;
    assert!(plan.contains("owner and mode of run/lock, conf/redis/current/secrets"), "{plan}");
    let before = lab.pid("redis", "node1");
    lab.esapply(&[]).expect(0);
    assert!(!may_lock() && !may_forge());
    assert_eq!(lab.pid("redis", "node1"), before);
    lab.esplan(&["--detailed-exitcode"]).expect(0);

    assert!(succeeds_as("es_cluster", &lab, "echo 'maxclients 7' >>conf/redis/current/redis.conf"));
    let plan = lab.esplan(&["--detailed-exitcode"]).expect(2).stdout;
    assert!(plan.contains("redis.conf"), "{plan}");
}

#[test]
fn a_running_platform_gets_another_user_canary_first() {
    let two_hosts = CLUSTER.replace("node1 address=\"{network}.1\"", "\"node[1-2]\" address=\"{network}.[1-2]\"");
    let lab =
        Lab::new("new-user", &two_hosts.replace("user \"es_cluster\"; ", "").replace("\"node1\"", "\"node[1-2]\""));
    let disk = lab.controller.with_file_name("disk");
    lab.edit("databases 16", &format!("databases 16; on \"node2\" {{ data \"{}\" mount=#false; }}", disk.display()));
    let owner = |path: PathBuf| fs::metadata(path).expect("it exists").uid();
    let users = || ["node1", "node2"].map(|host| owner(format!("/proc/{}", lab.pid("redis", host)).into()));
    let both_have_their_data = || {
        has_its_data(&lab, 1);
        has_its_data(&lab, 2);
    };
    lab.esplan(&["lock"]).expect(0);
    let as_root = lab.esapply(&[]).expect(0).text();
    assert!(as_root.contains("redis runs as root") && as_root.contains("user \"es_cluster\""), "{as_root}");
    for host in [1, 2] {
        redis(&lab, host, "SET key value").expect("an answer");
    }

    lab.edit("supervisor \"", "user \"es_cluster\"; supervisor \"");
    assert!(!lab.esapply(&[]).expect(0).text().contains("as root"));
    let first_users = users();
    assert!(!first_users.contains(&0));
    both_have_their_data();

    lab.edit("databases 16", "run-as \"nobody\"; config { no-such-setting 1; }; databases 16");
    lab.esapply(&[]).expect(4);
    assert_eq!(users(), first_users);
    both_have_their_data();

    lab.edit("config { no-such-setting 1; }; ", "");
    lab.esapply(&[]).expect(0);
    assert_eq!(users(), [owner(disk); 2]);
    assert_ne!(users(), first_users);
    both_have_their_data();
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}

#[test]
fn an_earlier_user_keeps_no_generation_and_a_rollback_gives_them_back() {
    let lab = with_password("earlier-user");
    extend_module(&lab);
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    let uses_of_first_user = |generation: &str| {
        let scripts = ["grep -q made-up redis.conf", "echo kept >>own.store", "touch new"];
        scripts.map(|script| succeeds_as("es_cluster", &lab, &format!("cd conf/redis/{generation}; {script}")))
    };
    assert_eq!(uses_of_first_user("current"), [true; 3]);

    lab.edit("databases 16", "run-as \"nobody\"; databases 16");
    lab.esapply(&[]).expect(0);
    assert!(succeeds_as("nobody", &lab, "grep -q kept conf/redis/current/own.store"));
    assert_eq!([uses_of_first_user("current"), uses_of_first_user("previous")], [[false; 3]; 2]);

    lab.run("esapply", &["rollback", "redis", "--yes"]).expect(0);
    assert_eq!(uses_of_first_user("current"), [true; 3]);
}

/// Hosts with a value in Redis, where es_cluster has logged in without root. `cluster.kdl` now asks for `sudo`.
fn applied_without_root(name: &str, text: &str, hosts: u8) -> Lab {
    let lab = Lab::over_ssh(name, text, Machines::up(hosts, "ops", false));
    extend_module(&lab);
    for number in 1..=hosts {
        let machines = lab.machines.as_ref().expect("machines");
        machines.inside(&format!("node{number}"), "install -d -o ops /opt/es_cluster /opt/disk");
    }
    lab.edit(" sudo=#true", " sudo=#false");
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    for number in 1..=hosts {
        redis(&lab, number, "SET key value").expect("an answer");
    }
    lab.edit(" sudo=#false", " sudo=#true");
    lab
}

/// Follows the help of the refusal, which is for this host.
fn move_to_root(lab: &Lab, host: &str) {
    let machines = lab.machines.as_ref().expect("machines");
    let refused = in_one_line(&lab.esapply(&[]).expect(7).text());
    let advised = |program: &str| refused.split('`').find_map(|text| text.strip_prefix(program)).expect(&refused);
    let supervisord = lab.process(host, advised("kill ").parse().expect("a process id"));
    signal(supervisord, "TERM");
    until("the end of supervisord", Duration::from_mins(1), || !alive(supervisord));
    machines.inside(host, &format!("chown {}", advised("chown ")));
    // The reason of a waiver is the last word, and has a blank.
    let options = advised("esapply ").replace('"', "");
    lab.esapply(&options.splitn(4, ' ').collect::<Vec<_>>()).expect(0);
    assert_eq!(machines.inside(host, "find /opt/es_cluster -user ops"), "");
    let user = machines.inside(host, "stat -c %U /proc/$(sed -n 's/^pid=//p' /opt/es_cluster/run/redis.proc)");
    assert_eq!(user.trim(), "es_cluster-redis");
}

/// Redis saves only if it may write its folder.
#[track_caller]
fn has_its_data(lab: &Lab, host: u8) {
    let answer = redis(lab, host, "SAVE\r\nGET key").expect("an answer");
    assert!(answer.starts_with("+OK") && answer.contains("value"), "{answer}");
}

#[test]
fn hosts_move_from_a_login_without_root_one_at_a_time() {
    let two_hosts = CLUSTER.replace("node1 address=\"{network}.1\"", "\"node[1-2]\" address=\"{network}.[1-2]\"");
    let text = two_hosts.replace("user \"es_cluster\"; ", "").replace("\"node1\"", "\"node[1-2]\"");
    let lab = applied_without_root("new-login", &text, 2);
    lab.edit("supervisor \"", "user \"es_cluster\" per-service=#true; supervisor \"");
    for host in ["node1", "node2"] {
        move_to_root(&lab, host);
        has_its_data(&lab, 1);
        has_its_data(&lab, 2);
    }
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}

/// The generation stays the same, so it is not written again.
#[test]
fn a_host_with_a_declared_user_and_disk_moves_to_a_login_with_root() {
    let text = CLUSTER.replace("user \"es_cluster\"", "user \"es_cluster\" per-service=#true");
    let text = text.replace("databases 16", "databases 16; data \"/opt/disk\" mount=#false");
    let lab = applied_without_root("same-generation", &text, 1);
    let machines = lab.machines.as_ref().expect("machines");
    let write_own_file = "sh -c 'echo kept >>/opt/es_cluster/conf/redis/current/own.store'";
    machines.inside("node1", &format!("runuser -u ops -- {write_own_file}"));
    move_to_root(&lab, "node1");
    has_its_data(&lab, 1);
    machines.inside("node1", &format!("runuser -u es_cluster-redis -- {write_own_file}"));
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}
