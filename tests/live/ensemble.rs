//! Real ZooKeeper: versions that differ in their logs and in the data that they start with, and changes of its members.

use crate::lab::{Lab, until};
use crate::look::zookeeper_mode;
use crate::reference::java;
use std::fs;
use std::path::PathBuf;
use std::time::Duration;

const CLUSTER: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { supervisord "4.3.0"; jdk "11.0.13"; zookeeper "VERSION"; }
hosts { node1 address="{network}.1" transport="local"; }
roles { zookeeper on="node1" { heap "64m"; }; }
"#;

const OLD_ENSEMBLE: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { supervisord "4.3.0"; jdk "11.0.13"; zookeeper "3.4.13"; }
rollout { canary 1 soak="1s"; }
hosts { "node[1-3]" address="{network}.[1-3]" transport="local"; }
roles { zookeeper on="node[1-3]" { heap "64m"; }; }
"#;

/// The setting that the refusal `zookeeper.snapshot` recommends.
const FREQUENT_SNAPSHOTS: &str = "config { snapCount 10; }";

/// The output of ZooKeeper's own client, connected to the member on a host.
fn client(lab: &Lab, host: u8, command: &[&str]) -> String {
    let server = format!("{}:2181", lab.address(host));
    let words = [&["-server", &server], command].concat();
    java(lab, "node1", ("zookeeper-3.4.13", "lib"), "org.apache.zookeeper.ZooKeeperMain", &words)
}

fn snapshots(lab: &Lab, host: u8) -> Vec<PathBuf> {
    let folder = lab.prefix(&format!("node{host}")).join("data/zookeeper/version-2");
    let files = fs::read_dir(folder).expect("its data").flatten();
    files.filter(|file| file.file_name().to_string_lossy().starts_with("snapshot.")).map(|file| file.path()).collect()
}

/// Makes three members of 3.4.13 write a snapshot each, as `docs/upgrades.md` says. The file is as before in the end.
pub(crate) fn write_snapshots(lab: &Lab) {
    let role = "zookeeper on=\"node[1-3]\" {";
    let with_setting = format!("{role} {FREQUENT_SNAPSHOTS};");
    lab.edit(role, &with_setting);
    lab.esapply(&[]).expect(0);
    for _ in 0..10 {
        client(lab, 1, &["ls", "/"]);
    }
    until("a snapshot on each member", Duration::from_mins(1), || (1..=3).all(|host| !snapshots(lab, host).is_empty()));
    lab.edit(&with_setting, role);
    lab.esapply(&[]).expect(0);
}

#[test]
#[ignore = "two rollouts"]
fn an_ensemble_without_any_snapshot_is_upgraded_as_its_refusal_says() {
    let lab = Lab::new("no-snapshot", OLD_ENSEMBLE);
    let change_version = |from: &str, to: &str| {
        lab.edit(from, to);
        lab.esplan(&["lock"]).expect(0);
    };
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    // A member that joins after the first election gets an empty snapshot. Whether one does is chance.
    for snapshot in (1..=3).flat_map(|host| snapshots(&lab, host)) {
        fs::remove_file(snapshot).expect("removed");
    }
    client(&lab, 1, &["create", "/kept", "quetzal"]);

    change_version("3.4.13", "3.6.3");
    let refusal = lab.esplan(&[]).expect(7).text();
    assert!(refusal.contains(FREQUENT_SNAPSHOTS), "{refusal}");

    change_version("3.6.3", "3.4.13");
    write_snapshots(&lab);
    change_version("3.4.13", "3.6.3");
    lab.esapply(&[]).expect(0);
    for host in 1..=3 {
        let answer = client(&lab, host, &["get", "/kept"]);
        assert!(answer.contains("quetzal"), "node{host}: {answer}");
    }
}

#[test]
#[ignore = "four versions"]
fn every_version_writes_a_log_and_is_quiet_on_its_output() {
    for version in ["3.5.10", "3.7.2", "3.8.4", "3.9.4"] {
        let lab = Lab::new("logs", &CLUSTER.replace("VERSION", version));
        lab.esplan(&["lock"]).expect(0);
        lab.esapply(&[]).expect(0);
        let folder = lab.prefix("node1").join("log/zookeeper");
        let log = fs::read_to_string(folder.join("zookeeper.log")).expect("a log");
        assert!(log.contains("INFO") && !log.contains("DEBUG"), "{version}: {log}");
        let console = fs::read_to_string(folder.join("console.log")).expect("its output");
        assert!(!console.contains("INFO") && !console.contains("DEBUG"), "{version}: {console}");
    }
}

/// An ensemble on `members` of four hosts, whose first member is down and not held.
fn with_first_member_down(name: &str, members: &str) -> Lab {
    let text = OLD_ENSEMBLE.replace("3.4.13", "3.6.3").replace("[1-3]", "[1-4]");
    let lab = Lab::new(name, &text.replace("on=\"node[1-4]\"", members));
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    lab.run("esapply", &["stop", "zookeeper@node1", "--yes"]).expect(0);
    lab.run("esapply", &["release", "zookeeper@node1", "--yes"]).expect(0);
    lab
}

fn hosts_in_mode(lab: &Lab, mode: &str) -> Vec<u8> {
    (1..=4).filter(|host| zookeeper_mode(&lab.address(*host)).as_deref() == Some(mode)).collect()
}

#[track_caller]
fn assert_one_ensemble_of_three(lab: &Lab) {
    assert_eq!((hosts_in_mode(lab, "leader").len(), hosts_in_mode(lab, "follower").len()), (1, 2));
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}

/// Without the refusal, node1 and node4 elect a second leader.
#[test]
#[ignore = "a repair and a rollout"]
fn a_member_moves_only_after_the_stopped_one_is_repaired() {
    let (old_members, new_members) = ("on=\"node[1-3]\"", "on=\"node[1-2] node4\"");
    let lab = with_first_member_down("split", old_members);
    lab.edit(old_members, new_members);
    let refusal = lab.esapply(&[]).expect(7).text();
    assert!(refusal.contains("a second leader") && refusal.contains("declare the previous members"), "{refusal}");
    lab.run("esapply", &["start", "zookeeper", "--yes"]).expect(7);

    lab.edit(new_members, old_members);
    lab.esapply(&[]).expect(0);
    lab.edit(old_members, new_members);
    lab.esapply(&[]).expect(0);
    assert_one_ensemble_of_three(&lab);
}

#[test]
#[ignore = "a rollout"]
fn a_follower_is_removed_by_the_run_that_starts_a_stopped_member() {
    let members = "on=\"node1 node2 node3 node4\"";
    let lab = with_first_member_down("shrink", members);
    let follower = hosts_in_mode(&lab, "follower")[0];
    lab.edit(members, &members.replace(&format!(" node{follower}"), ""));
    lab.esapply(&[]).expect(0);
    assert_eq!(zookeeper_mode(&lab.address(follower)), None);
    assert_one_ensemble_of_three(&lab);
}
