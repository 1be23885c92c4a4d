//! Real Kafka without ZooKeeper: each broker is a controller, too.

use crate::lab::Lab;
use crate::load::{Load, Watched};
use crate::upgrade::kill_controllers;
use std::fs;

const CLUSTER: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { supervisord "4.3.0"; jdk "17.0.9"; kafka "3.9.2"; }
rollout { canary 1 soak="1s"; batch 1; on-failure "rollback"; }
hosts { "node[1-3]" address="{network}.[1-3]" transport="local"; }
roles {
    kafka on="node[1-3]" {
        heap "256m"; metadata "kraft"; offsets-partitions 3
        // Three brokers start at once on two processors.
        config { controller.quorum.election.timeout.ms 3000; controller.quorum.fetch.timeout.ms 8000; }
    }
}
"#;

/// Moments at which a controller of es_cluster is killed.
const KILLS: &[&str] =
    &["assemble", "render", "check-safe", "stop", "switch", "start", "await-ready", "await-healthy", "soak", "start"];

/// The brokers of a role, for the load.
pub fn watched(role: &'static str) -> [Watched; 1] {
    [Watched { service: "kafka", role, port: 9092, ask: "", hosts: 1..=3 }]
}

/// Deletes the data of an instance that does not run, as a new disk would have none.
pub fn lose_disk(lab: &Lab, host: &str, role: &str) {
    let data = lab.prefix(host).join("data").join(role);
    for entry in fs::read_dir(&data).expect("data").flatten() {
        let path = entry.path();
        if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) }.expect("removed");
    }
}

/// Ends the load, and checks what its watcher saw of an upgrade.
fn each_restarted_once_and_alone(load: Load) {
    let (watched, _) = load.finish();
    let watched = &watched["services"]["kafka"];
    assert_eq!(watched["most_down_at_once"], 1, "{watched}");
    for (name, instance) in watched["by_instance"].as_object().expect("instances") {
        assert_eq!(instance["restarts"], 1, "{name}: {instance}");
    }
}

#[track_caller]
fn assert_runs(lab: &Lab, version: &str) {
    for pid in lab.pids("kafka") {
        let words = fs::read_to_string(format!("/proc/{pid}/cmdline")).expect("it runs");
        assert!(words.contains(&format!("/software/kafka-{version}-")), "{words}");
    }
}

fn finalize(lab: &Lab) {
    let raised = lab.run("esapply", &["run", "finalize", "--yes"]).expect(0);
    assert!(raised.stdout.contains("metadata.version was upgraded"), "{}", raised.text());
}

/// Each broker restarts once, never beside another, and every acknowledged message is there afterwards.
#[test]
#[ignore = "four starts of each broker"]
fn an_upgrade_survives_ten_controllers_and_can_go_back_until_it_is_finalized() {
    let mut lab = Lab::new("kraft", CLUSTER);
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    let load = Load::light(&lab, 1..=3, &watched("kafka"));
    lab.edit("kafka \"3.9.2\"", "kafka \"4.4.0\"");
    lab.esplan(&["lock"]).expect(0);
    kill_controllers(&mut lab, KILLS);
    lab.esapply(&[]).expect(0);
    each_restarted_once_and_alone(load);
    assert_runs(&lab, "4.4.0");
    lab.esplan(&["--detailed-exitcode"]).expect(0);

    lab.run("esapply", &["rollback", "kafka", "--yes"]).expect(0);
    assert_runs(&lab, "3.9.2");
    lab.run("esapply", &["release", "all", "--yes"]).expect(0);
    let upgraded = lab.esapply(&[]).expect(0).text();
    assert!(upgraded.contains("note: after this upgrade of kafka: "), "{upgraded}");
    lab.run("esapply", &["run", "finalize", "--dry-run"]).expect(0);
    finalize(&lab);

    a_lost_disk_is_filled_again(&lab);
    a_dynamic_setting_needs_no_restart(&lab);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    lab.esplan(&["status"]).expect(0);
}

/// The node gets the same cluster id, and the others fill it.
fn a_lost_disk_is_filled_again(lab: &Lab) {
    lab.run("esapply", &["stop", "kafka@node1", "--yes"]).expect(0);
    lose_disk(lab, "node1", "kafka");
    lab.run("esapply", &["start", "kafka@node1", "--yes"]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}

fn a_dynamic_setting_needs_no_restart(lab: &Lab) {
    let before = lab.pids("kafka");
    lab.edit("offsets-partitions 3", "offsets-partitions 3; min-insync-replicas 1");
    lab.esplan(&["--detailed-exitcode"]).expect(2);
    lab.esapply(&[]).expect(0);
    assert_eq!(lab.pids("kafka"), before);
}
