//! Real OpenSearch with indices and settings that es_cluster did not make.

use crate::lab::{Lab, alive, in_one_line, signal, until};
use crate::look;
use serde_json::{Value, json};
use std::fs::{self, File};
use std::time::Duration;

const TIERS: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { supervisord "4.3.0"; jdk "17.0.9"; opensearch "2.19.4"; }
rollout { canary 1 soak="1s"; }
hosts { "node[1-3]" address="{network}.[1-3]" transport="local"; }
roles {
    opensearch "manager" on="node1" { node-roles "master"; {common} }
    opensearch "data" on="node2" { node-roles "data"; attr disk="fast"; {common} }
    {mixed}
}
"#;

const MIXED: &str = r#"opensearch "mixed" on="node3" { node-roles "master" "data"; attr disk="fast"; {common} }"#;

/// Sandbox hosts share one disk with everything else on this machine.
const COMMON: &str = r#"
    heap "256m"; max-shards-per-node 3000; jvm-options "-XX:TieredStopAtLevel=1"
    config { cluster.routing.allocation.disk.threshold_enabled #false; }
"#;

fn send(lab: &Lab, method: &str, path: &str, body: &Value) {
    let body = (!body.is_null()).then(|| body.to_string());
    let answer = look::http(method, &lab.address(1), 9200, path, body.as_deref());
    assert!(answer.as_ref().is_some_and(|(status, _)| *status < 300), "{method} {path}: {answer:?}");
}

fn create(lab: &Lab, index: &str, settings: &Value) {
    send(lab, "PUT", &format!("/{index}?wait_for_active_shards=0"), &json!({ "settings": settings }));
    until("its shards", Duration::from_mins(2), || {
        let health = look::json(&lab.address(1), 9200, "/_cluster/health?wait_for_events=languid&timeout=5s");
        health["timed_out"] == false && health["initializing_shards"] == 0
    });
}

fn set_transient(lab: &Lab, settings: &Value) {
    send(lab, "PUT", "/_cluster/settings", &json!({ "transient": settings }));
}

/// Line ends and blanks count as one blank.
#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    println!("{text}");
    let text = in_one_line(text);
    for part in parts {
        assert!(text.contains(part), "`{part}` is missing");
    }
}

fn a_yellow_index_is_named_and_blocks_no_change(lab: &Lab) {
    create(lab, "tight", &json!({"number_of_shards": 3, "routing.allocation.total_shards_per_node": 2}));
    let plan = lab.esplan(&["--detailed-exitcode"]).expect(0).text();
    assert_has(&plan, &["copies of shards have no node: tight", "total_shards_per_node=2"]);
    lab.write(&TIERS.replace("{mixed}", MIXED).replace("{common}", &COMMON.replace("3000", "3001")));
    lab.esapply(&[]).expect(0);
}

fn the_status_shows_blocks(lab: &Lab) {
    assert_has(&lab.esplan(&["status"]).expect(0).text(), &["opensearch: healthy", "unassigned: copies of shards"]);
    let flood_stage = |is_set: Value| {
        send(lab, "PUT", "/tight/_settings", &json!({ "index.blocks.read_only_allow_delete": is_set }));
    };
    create(lab, "archive", &json!({"blocks.write": true}));
    flood_stage(true.into());
    set_transient(lab, &json!({"cluster.blocks.read_only": true}));
    let status = lab.esplan(&["status"]);
    assert_ne!(status.code, 0);
    assert_has(&status.text(), &["cluster read-only (api)", "a disk was full: tight", "by their settings: archive"]);
    set_transient(lab, &json!({"cluster.blocks.read_only": null}));
    flood_stage(Value::Null);
}

/// With all data nodes above the high watermark, OpenSearch's next look at the disks blocks the creation of indices.
fn the_status_shows_full_disks(lab: &Lab) {
    let marks = json!({"low": "900tb", "high": "900tb", "flood_stage": "1b"});
    // Otherwise some versions lift the block again while the disks are still full.
    set_transient(lab, &json!({"cluster.blocks.create_index.auto_release": false}));
    set_transient(lab, &json!({"cluster.routing.allocation.disk": {"threshold_enabled": true, "watermark": marks}}));
    until("the block", Duration::from_mins(2), || {
        look::json(&lab.address(1), 9200, "/_cluster/state/blocks")["blocks"]["global"].is_object()
    });
    let status = lab.esplan(&["status"]).text();
    assert_has(&status, &["not healthy: write-block and full-disk", "create-index blocked", "opensearch-data@node2 ("]);
    set_transient(lab, &json!({"cluster.routing.allocation.disk.*": null}));
    set_transient(lab, &json!({"cluster.blocks.create_index.auto_release": null}));
    // OpenSearch keeps the block as a persistent setting, and would set it again while the watermarks stand.
    send(lab, "PUT", "/_cluster/settings", &json!({"persistent": {"cluster.blocks.create_index": null}}));
}

/// The restart passes an index that is red for good. It takes the place of a replica away, which the last gate must notice.
fn a_restart_accepts_the_old_faults_and_not_its_own(lab: &Lab) {
    create(lab, "nowhere", &json!({"routing.allocation.require.disk": "tape"}));
    create(lab, "pinned", &json!({"routing.allocation.require.disk": "fast"}));
    lab.edit(r#"node-roles "data"; attr disk="fast""#, r#"node-roles "data"; attr disk="slow""#);
    assert_has(&lab.esplan(&[]).expect(7).text(), &["primary shards are missing: nowhere", "tape", "opensearch.red"]);

    let log = lab.controller.with_file_name("apply.log");
    let waivers = ["--yes", "--waive", "opensearch.red=known", "--waive", "opensearch.only-copy=known"];
    let mut apply =
        lab.command("esapply", &waivers).stderr(File::create(&log).expect("a log")).spawn().expect("esapply");
    until("the last gate", Duration::from_mins(10), || {
        let told = fs::read_to_string(&log).expect("the log");
        assert!(alive(apply.id()), "{told}");
        told.lines().any(|line| line.contains("converged") && line.contains("have no node: pinned; pinned: "))
    });
    signal(apply.id(), "KILL");
    apply.wait().expect("gone");
    assert_has(&lab.esapply(&[]).expect(0).text(), &["have no node: nowhere, pinned, tight"]);
    send(lab, "DELETE", "/nowhere,pinned,archive", &Value::Null);
}

fn all_tiers_start_after_a_full_stop(lab: &Lab) {
    lab.run("esapply", &["stop", "opensearch", "--yes", "--waive", "outage=test"]).expect(0);
    let start = lab.run("esapply", &["start", "opensearch", "--yes"]).expect(0);
    assert_has(&start.text(), &["copies of shards have no node: tight"]);
    send(lab, "DELETE", "/tight", &Value::Null);
}

fn a_manager_with_data_leaves(lab: &Lab) {
    create(lab, ".like-security", &json!({"auto_expand_replicas": "0-all"}));
    create(lab, "logs", &json!({"number_of_shards": 4}));
    send(lab, "PUT", "/logs/_doc/1?refresh=true", &json!({"line": 1}));
    set_transient(lab, &json!({"cluster.routing.allocation.exclude._name": "old-node-7"}));
    lab.edit(&MIXED.replace("{common}", &COMMON.replace("3000", "3001")), "");
    let refused = lab.esplan(&[]).expect(7).text();
    assert_has(&refused, &["each shard of logs (2) (opensearch.room)", "_name=old-node-7"]);
    assert!(!refused.contains(".like-security") && !refused.contains("quorum"));

    send(lab, "PUT", "/logs/_settings", &json!({"number_of_replicas": 0}));
    assert_has(&lab.esapply(&[]).expect(0).text(), &["left to move: ", "logs["]);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    let get = |path| look::json(&lab.address(1), 9200, path);
    assert_eq!((&get("/_cluster/health")["status"], &get("/logs/_count")["count"]), (&json!("green"), &json!(1)));
    let transient = json!({"cluster.routing.allocation.exclude._name": "old-node-7"});
    assert_eq!(get("/_cluster/settings?flat_settings=true")["transient"], transient);
    let votes = &get("/_cluster/state/metadata")["metadata"]["cluster_coordination"];
    assert_eq!(votes["voting_config_exclusions"], json!([]));
}

#[test]
#[ignore = "three nodes start twice"]
fn an_untidy_cluster_is_changed_stopped_started_and_made_smaller() {
    let lab = Lab::new("search-untidy", &TIERS.replace("{mixed}", MIXED).replace("{common}", COMMON));
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    a_yellow_index_is_named_and_blocks_no_change(&lab);
    the_status_shows_blocks(&lab);
    the_status_shows_full_disks(&lab);
    a_restart_accepts_the_old_faults_and_not_its_own(&lab);
    all_tiers_start_after_a_full_stop(&lab);
    a_manager_with_data_leaves(&lab);
}
