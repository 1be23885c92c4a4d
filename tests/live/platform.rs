//! The main cases on real software, one after the other: bootstrap, nothing to do, one setting, drift, a failed canary.
//! One lab serves several cases, since starting it takes most of the time.

use crate::checks::Checks;
use crate::complete_search::a_pipeline_with_a_script_works;
use crate::lab::{Lab, Tier, alive, signal, tier, until};
use crate::look;
use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::time::Duration;

/// The repository's own platform without the flow of lines, whose Collector takes minutes to build. The flow has its own tests.
pub fn demo_without_flow() -> String {
    let is_of_flow = |line: &&str| ["shipper ", "indexer "].iter().any(|role| line.trim_start().starts_with(role));
    include_str!("../../cluster.kdl").split_inclusive('\n').filter(|line| !is_of_flow(line)).collect()
}

/// The same with the addresses of a lab.
fn demo() -> String {
    demo_without_flow().replace("127.0.77.", "{network}.").replace("cluster \"demo\"", "cluster \"{cluster}\"")
}

/// Path → (size, mtime, ctime) of everything below the prefixes.
pub fn listing(folder: &Path, found: &mut BTreeMap<String, (u64, i64, i64, i64)>) {
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        let Ok(meta) = entry.path().symlink_metadata() else { continue };
        let path = entry.path().display().to_string();
        // Services write these files themselves while they run.
        let theirs = ["/data/", "/log/"].iter().any(|part| path.contains(part)) && !path.contains("/log/history");
        if !theirs {
            found.insert(path, (meta.len(), meta.mtime(), meta.ctime(), meta.ctime_nsec()));
        }
        if meta.is_dir() {
            listing(&entry.path(), found);
        }
    }
}

fn listing_of(lab: &Lab, found: &mut BTreeMap<String, (u64, i64, i64, i64)>) {
    for host in ["node1", "node2", "node3"] {
        listing(&lab.prefix(host), found);
    }
}

fn all_pids(lab: &Lab) -> BTreeMap<String, Vec<u32>> {
    ["kafka", "opensearch"].into_iter().map(|role| (role.to_owned(), lab.pids(role))).collect()
}

fn assert_healthy(lab: &Lab) {
    let health = look::json(&lab.address(1), 9200, "/_cluster/health");
    assert_eq!(health["status"], "green", "{health}");
    assert_eq!(health["number_of_nodes"], 3, "{health}");
    let nodes = look::json(&lab.address(1), 9200, "/_nodes?filter_path=nodes.*.version");
    for node in nodes["nodes"].as_object().expect("nodes").values() {
        assert_eq!(node["version"], "3.6.0");
    }
    let dashboards = look::json(&lab.address(1), 5601, "/api/status");
    assert_eq!(dashboards["status"]["overall"]["state"], "green", "{dashboards}");
}

/// Positions of the first `start` of each role in the journals of all hosts, by time.
fn start_order(lab: &Lab) -> Vec<String> {
    let mut records = Vec::new();
    for host in ["node1", "node2", "node3"] {
        for file in fs::read_dir(lab.prefix(host).join("log/history")).into_iter().flatten().flatten() {
            for line in fs::read_to_string(file.path()).unwrap_or_default().lines() {
                let record: serde_json::Value = serde_json::from_str(line).expect("a JSON line");
                if record["record"] == "begin" && record["action"] == "start" {
                    let at = record["at"].as_u64().unwrap_or_default();
                    let instance = record["subject"].as_str().unwrap_or_default().to_owned();
                    records.push((at, instance.split('@').next().unwrap_or_default().to_owned()));
                }
            }
        }
    }
    records.sort();
    let mut order: Vec<String> = Vec::new();
    for (_, role) in records {
        if !order.contains(&role) {
            order.push(role);
        }
    }
    order
}

#[test]
fn the_platform_from_nothing_and_then_every_day() {
    let lab = &Lab::new("platform", &demo());
    lab.esplan(&["validate"]).expect(0);
    lab.esplan(&["lock"]).expect(0);

    // Everything starts from nothing.
    lab.esapply(&[]).expect(0);
    assert_healthy(lab);
    // Kafka and OpenSearch start side by side.
    let mut order = start_order(lab);
    order[..2].sort();
    assert_eq!(order, ["kafka", "opensearch", "opensearch-dashboards"], "the order in the journal");
    lab.esplan(&["status"]).expect(0);

    // The second run writes nothing and restarts nothing.
    let (mut before, mut after) = (BTreeMap::new(), BTreeMap::new());
    listing_of(lab, &mut before);
    let pids = all_pids(lab);
    lab.esapply(&[]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    listing_of(lab, &mut after);
    assert_eq!(before, after);
    assert_eq!(pids, all_pids(lab));

    let mut checks = Checks::on(lab);
    checks.run("the software is complete", complete_software);
    checks.run("changes by hand", drift);
    // CI has a rollout in `story`, and canaries that fail in `canary`.
    if tier() == Tier::Accept {
        checks.run("one setting", one_setting);
        checks.run("a canary that fails", bad_canary);
    }
    checks.finish();
}

fn complete_software(lab: &Lab) {
    a_pipeline_with_a_script_works(lab, "lines");
    lab.run("esapply", &["run", "reindex", "--yes"]).expect(0);
}

/// One setting of a service changes. Each of its instances restarts, and nothing else does.
fn one_setting(lab: &Lab) {
    let before = all_pids(lab);
    let dashboards = lab.pid("opensearch-dashboards", "node1");
    lab.edit("max_clause_count 2048", "max_clause_count 4096");
    let plan = lab.esplan(&["--detailed-exitcode", "--diff", "full"]).expect(2);
    assert!(plan.stdout.contains("+indices.query.bool.max_clause_count: 4096"), "{}", plan.stdout);
    assert!(plan.stdout.contains("canary"), "{}", plan.stdout);
    lab.esapply(&[]).expect(0);
    let after = all_pids(lab);
    assert_eq!(dashboards, lab.pid("opensearch-dashboards", "node1"));
    assert_eq!(before["kafka"], after["kafka"]);
    for (old, new) in before["opensearch"].iter().zip(&after["opensearch"]) {
        assert_ne!(old, new, "each node restarted");
    }
    assert_healthy(lab);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}

/// What would stop a rollout now: the node with the only copy of an index must not be stopped. Shard allocation that was
/// left disabled is enabled first.
fn gates(lab: &Lab) {
    let open = lab.esplan(&["gates"]).expect(0);
    assert!(open.stdout.contains("first: set allocation of opensearch to its default"), "{}", open.stdout);
    let request = |method: &str, path: &str, body: Option<&str>| {
        let (status, answer) = look::http(method, &lab.address(1), 9200, path, body).expect("an answer");
        assert_eq!(status, 200, "{answer}");
    };
    let allocation = |to: &str| format!("{{\"persistent\":{{\"cluster.routing.allocation.enable\":{to}}}}}");
    request("PUT", "/_cluster/settings", Some(&allocation("\"all\"")));
    let one_copy = r#"{"settings":{"number_of_shards":1,"number_of_replicas":0}}"#;
    request("PUT", "/gates-1?wait_for_active_shards=1", Some(one_copy));
    request("PUT", "/_cluster/settings", Some(&allocation("\"none\"")));
    let held = lab.esplan(&["gates"]).expect(4);
    let told = "a shard has its only started copy here: [gates-1][0]";
    for part in [
        "only-copy  BLOCKS  opensearch@node",
        told,
        "kafka: would let a rollout pass",
        "blocked by opensearch (only-copy)",
    ] {
        assert!(held.stdout.contains(part), "{part}:\n{}", held.stdout);
    }
    request("DELETE", "/gates-1", None);
}

/// Changes by hand are reported as what they are, and repaired with the least disturbance.
fn drift(lab: &Lab) {
    // A rendered file is edited: it is restored without a restart.
    let pids = all_pids(lab);
    let file = lab.prefix("node2").join("conf/kafka/current/server.properties");
    let text = fs::read_to_string(&file).expect("a rendered file");
    fs::write(&file, format!("{text}\nnum.io.threads=99\n")).expect("edit");
    let plan = lab.esplan(&["--detailed-exitcode", "--diff", "full"]).expect(2);
    assert!(plan.stdout.contains("num.io.threads=99"), "{}", plan.stdout);
    lab.esapply(&[]).expect(0);
    assert_eq!(fs::read_to_string(&file).expect("the file"), text);
    assert_eq!(pids, all_pids(lab), "the processes run what they should: no restart");

    // A process is stopped behind the supervisor's back, and its supervisor is killed: the other processes live on.
    let supervisor: u32 =
        fs::read_to_string(lab.prefix("node3").join("run/supervisord.pid")).expect("pid").trim().parse().expect("pid");
    let supervisor = lab.process("node3", supervisor);
    signal(supervisor, "KILL");
    until("the supervisor to be gone", Duration::from_secs(10), || !alive(supervisor));
    let kafka = lab.pid("kafka", "node3");
    assert!(alive(kafka));
    let plan = lab.esplan(&["--detailed-exitcode"]).expect(2);
    assert!(plan.stdout.contains("unsupervised"), "{}", plan.stdout);
    lab.esapply(&[]).expect(0);
    assert!(!alive(kafka), "the unsupervised process was replaced");
    assert_healthy(lab);

    // Shard allocation was left disabled.
    let body = r#"{"persistent":{"cluster.routing.allocation.enable":"none"}}"#;
    let (status, _) = look::http("PUT", &lab.address(1), 9200, "/_cluster/settings", Some(body)).expect("an answer");
    assert_eq!(status, 200);
    let pids = all_pids(lab);
    let plan = lab.esplan(&["--detailed-exitcode"]).expect(2);
    assert!(plan.stdout.contains("allocation"), "{}", plan.stdout);
    gates(lab);
    lab.esapply(&[]).expect(0);
    let settings = look::json(&lab.address(1), 9200, "/_cluster/settings?flat_settings=true");
    assert!(settings["persistent"]["cluster.routing.allocation.enable"].is_null(), "{settings}");
    assert_eq!(pids, all_pids(lab), "a setting needs no restart");
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}

/// The service refuses a setting at start: the canary is rolled back, and the others are never touched.
fn bad_canary(lab: &Lab) {
    let pids = all_pids(lab);
    lab.edit("max_clause_count 4096", "max_clause_count 4096; no.such.setting 1");
    let failed = lab.esapply(&[]).expect(4);
    assert!(failed.text().contains("no.such.setting"), "the service's own reason is shown:\n{}", failed.text());
    let after = all_pids(lab);
    let kept = pids["opensearch"].iter().zip(&after["opensearch"]).filter(|(old, new)| old == new).count();
    assert_eq!(kept, 2, "only the canary restarted");
    assert_healthy(lab);
    lab.edit("; no.such.setting 1", "");
    // The canary is held at the generation to which it was rolled back, and the file declares that generation again.
    lab.esapply(&[]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}
