//! The older reference platform gets another host, which has every role, and then loses one, while documents are indexed and
//! messages are produced.

use crate::clients::{self, Places};
use crate::lab::{Lab, start_time};
use crate::load::{Load, Watched};
use crate::look;
use crate::masters;
use crate::reference::{few_shards, lines_are_found, nothing_to_do, small};
use serde_json::json;
use std::path::{Path, PathBuf};

/// The edits that add a host.
const WIDER: &[(&str, &str)] = &[
    ("[1-3]", "[1-4]"),
    ("[2-3]", "[2-4]"),
    ("elastalert on=\"node3\"", "elastalert on=\"node4\""),
    ("elastalert-server on=\"node3\"", "elastalert-server on=\"node4\""),
    ("on=\"node3\"", "on=\"node[3-4]\""),
];

/// Roles with a single instance, as the file declares them then.
const SINGLE: &str = r#"    elastalert on="node4" { rules "rules/"; run-every "10s"; }
    elastalert-server on="node4" { rules "alerts/"; index "elastalert_server"; }
"#;

/// The edits that remove another host.
const NARROWER: &[(&str, &str)] = &[
    ("on=\"node[1-4]\"", "on=\"node[1-2] node4\""),
    ("on \"node[1-4]\"", "on \"node[1-2] node4\""),
    ("node[2-4]", "node2 node4"),
    ("node[3-4]", "node4"),
];

/// Instances that stay all the time, and are watched from outside.
const STAYS: &[Watched] = &[
    Watched { service: "zookeeper", role: "zookeeper", port: 2181, ask: "!srvr!Mode", hosts: 1..=2 },
    Watched { service: "kafka", role: "kafka", port: 9092, ask: "", hosts: 1..=2 },
    Watched { service: "elasticsearch", role: "elasticsearch-hot", port: 9200, ask: "/", hosts: 1..=2 },
    Watched { service: "elasticsearch", role: "elasticsearch-warm", port: 9201, ask: "/", hosts: 2..=2 },
];

/// The data folder of a role on a host.
fn data(lab: &Lab, host: &str, role: &str) -> PathBuf {
    lab.prefix(host).join("data").join(role)
}

/// The shards in the data of a node. A node that could have been the master also keeps the metadata of each index there.
fn shards(data: &Path) -> Vec<String> {
    let indices = std::fs::read_dir(data.join("nodes/0/indices")).into_iter().flatten().flatten();
    let entries = indices.flat_map(|index| std::fs::read_dir(index.path()).into_iter().flatten().flatten());
    let names = entries.map(|entry| entry.file_name().to_string_lossy().into_owned());
    names.filter(|name| name != "_state").collect()
}

/// Partitions in the data of a broker, without those that it is deleting.
fn partitions(data: &Path) -> Vec<String> {
    let folders = std::fs::read_dir(data).expect("its data").flatten().filter(|entry| entry.path().is_dir());
    let names = folders.map(|entry| entry.file_name().to_string_lossy().into_owned());
    names.filter(|name| !name.ends_with("-delete")).collect()
}

/// Makes a change under load. No shard or partition is without a copy, at most one host is away, and there are four masters at
/// some time, of which half could never elect one.
fn under_load(lab: &Lab, change: impl FnOnce()) {
    let load = Load::light(lab, 1..=4, STAYS);
    let copies = load.copies();
    let masters = masters::watch(lab);
    change();
    masters.end().never_two_halves(4);
    copies.finish();
    let (watched, _) = load.finish();
    let away = |service: &str| watched["services"][service]["most_hosts_away_at_once"].as_u64().expect("a number");
    assert_eq!(away("zookeeper"), 1, "each member restarts for the new list: {watched}");
    assert!(away("kafka") <= 1 && away("elasticsearch") <= 1, "{watched}");
}

/// Makes a change while shards are not rebalanced; a drain still moves them. A node deletes the folder of a shard that it has
/// handed over only when all copies are started (`shardCanBeDeleted` in Elasticsearch's `IndicesStore`). If that shard were
/// rebalanced at once, the drained node would be stopped with the folder still there, and `holds_nothing` would fail.
fn without_rebalancing(lab: &Lab, change: impl FnOnce()) {
    let set_rebalancing = |value: Option<&str>| {
        let body = json!({ "persistent": { "cluster.routing.rebalance.enable": value } }).to_string();
        let answer = look::http("PUT", &lab.address(1), 9200, "/_cluster/settings", Some(&body)).expect("an answer");
        assert_eq!(answer.0, 200, "{body}: {}", answer.1);
    };
    set_rebalancing(Some("none"));
    change();
    set_rebalancing(None);
}

#[test]
#[ignore = "the whole platform takes minutes: `./test accept`"]
fn a_host_is_added_and_another_one_is_removed_under_load() {
    let lab = crate::reference::lab("leaving", &small());
    let (wider, narrower) = (Places::small().with(4), Places::small().with(4).without(3));
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    few_shards(&lab);
    under_load(&lab, || joins(&lab, &wider));
    without_rebalancing(&lab, || under_load(&lab, || leaves(&lab, &wider)));
    holds_nothing(&lab, &wider);
    clients::every_service(&lab, &narrower);
    clients::every_beat(&lab, &narrower);
    nothing_to_do(&lab, &narrower);

    let plan = lab.esplan(&[]).expect(0);
    assert!(plan.stdout.contains("esapply --purge zookeeper@node3"), "{}", plan.stdout);
    lab.esapply(&["--purge", "zookeeper@node3"]).expect(0);
    assert!(!data(&lab, "node3", "zookeeper").exists(), "the purge named it");
    assert!(data(&lab, "node3", "kafka").exists(), "the purge did not name it");
}

/// Adds a host with every role. A single instance can't end on one host and start on another in the same plan.
fn joins(lab: &Lab, wider: &Places) {
    for (old, new) in WIDER {
        lab.edit(old, new);
    }
    let refused = lab.esplan(&[]).expect(7).text();
    assert!(refused.contains("(singleton)"), "{refused}");
    lab.edit(SINGLE, "");
    let plan = lab.esplan(&["--detailed-exitcode"]).expect(2);
    println!("{}", plan.stdout);
    lab.esapply(&[]).expect(0);
    let after = "    curator \"logs\"";
    lab.edit(after, &format!("{SINGLE}{after}"));
    lab.esapply(&[]).expect(0);
    clients::every_service(lab, wider);
    clients::every_beat(lab, wider);
    // A new broker gets no partitions by itself.
    lab.run("esapply", &["run", "spread", "--yes"]).expect(0);
    assert_ne!(partitions(&data(lab, "node4", "kafka")), [""; 0], "the new broker has its share");
    lines_are_found(lab, "calm", &[4]);
    nothing_to_do(lab, wider);
}

/// Removes another host: it is drained, then stopped.
fn leaves(lab: &Lab, wider: &Places) {
    for (old, new) in NARROWER {
        lab.edit(old, new);
    }
    let plan = lab.esplan(&["--detailed-exitcode"]).expect(2);
    println!("{}", plan.stdout);
    assert!(plan.stdout.contains("is removed: not declared"), "{}", plan.stdout);
    assert!(plan.stdout.contains("drain (6h)"), "{}", plan.stdout);
    for role in ["elasticsearch-hot", "elasticsearch-warm"] {
        assert_ne!(shards(&data(lab, "node3", role)), [""; 0], "{role} has data before its removal");
    }
    assert_ne!(partitions(&data(lab, "node3", "kafka")), [""; 0], "kafka has data before its removal");
    let pids = wider.running(3).into_iter().map(|role| lab.pid(role, "node3"));
    let processes: Vec<(u32, u64)> = pids.map(|pid| (pid, start_time(pid).expect("it runs"))).collect();
    lab.esapply(&[]).expect(0);
    for (pid, started) in processes {
        assert_ne!(start_time(pid), Some(started), "process {pid} of the host that left");
    }
    let settings = look::json(&lab.address(1), 9200, "/_cluster/settings?flat_settings=true");
    assert!(settings["persistent"]["cluster.routing.allocation.exclude._name"].is_null(), "{settings}");
}

/// The removed host has no shard, no partition and no configuration. Its data folders stay.
fn holds_nothing(lab: &Lab, wider: &Places) {
    for role in ["elasticsearch-hot", "elasticsearch-warm"] {
        assert_eq!(shards(&data(lab, "node3", role)), [""; 0], "shards in the data of {role}");
    }
    assert_eq!(partitions(&data(lab, "node3", "kafka")), [""; 0], "partitions in its data");
    for role in wider.running(3) {
        assert!(!lab.prefix("node3").join("conf").join(role).exists(), "{role} still has a configuration");
    }
    assert!(data(lab, "node3", "zookeeper").exists(), "data is never deleted");
}
