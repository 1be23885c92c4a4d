//! Targets and alerts: of an operator's own modules, of pinned ones, and as files of `esplan metrics`.

use crate::module_cases::{blocks, esplan, with_module};
use crate::modules::{Golden, expanded_with, modules, platform_of};
use crate::platform::drive::{observe, paused, plan_of};
use crate::released_modules::release;
use es_cluster::cli::files::DiskFiles;
use es_cluster::config::{KnownModules, ModuleFolder, ModuleOrigin, ModuleSearchPath};
use es_cluster::expr::MAX_OUTPUT;
use es_cluster::graph;
use es_cluster::model::ServiceName;
use es_cluster::sim::{Behaviour, SimCluster};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::fs;
use std::process::Command;
use tempfile::TempDir;

const SHOP: &str = r#"
module "shop" {
    params { port type="port" default=8000; }
    process { command "/usr/bin/shop"; }
    exports { scheme "http"; metrics "/numbers?format=text"; }
    alert "ShopIsEmpty" { query "shop_goods{$module} == 0"; says "{instance} is empty"; next "esplan status"; }
}
"#;

/// A platform that needs no software: its supervisor and its exporter of the hosts are not ours.
const CLUSTER: &str = r#"
cluster "own" { supervisor "systemd"; }
versions { prometheus "3.5.0"; node-exporter "1.9.1"; }
hosts { "node[1-2]" address="10.0.0.[1-2]" zone="a"; }
roles {
    shop on="node[1-2]"
    prometheus external="10.0.0.9" { alert "ShopIsEmpty" for="1s"; }
    node-exporter external="10.0.0.1"
}
"#;

fn locked(cluster: &str) -> TempDir {
    let folder = crate::cli::folder(cluster);
    fs::create_dir(folder.path().join("modules")).expect("a folder");
    fs::write(folder.path().join("modules/shop.kdl"), SHOP).expect("written");
    let mut lock = Command::new(env!("CARGO_BIN_EXE_esplan"));
    let did = lock.arg("lock").current_dir(&folder).env_clear().env("HOME", folder.path()).output().expect("it runs");
    assert!(did.status.success(), "{did:?}");
    folder
}

#[test]
fn the_exports_of_an_own_module_become_files_for_an_own_prometheus() {
    let folder = locked(CLUSTER);
    let did = esplan(folder.path(), &["metrics", "--out", "out/own"]);
    assert_eq!(
        (did.code, did.stdout.as_str()),
        (0, "out/own: rules.yml, scrape.yml, targets.json written\n"),
        "{did:?}"
    );
    let text = |name: &str| fs::read_to_string(folder.path().join("out/own").join(name)).expect(name);
    let targets: Value = serde_json::from_str(&text("targets.json")).expect("JSON");
    let labels = json!({
        "instance": "shop@node2", "cluster": "own", "job": "shop", "service": "shop", "role": "shop", "host": "node2",
        "zone": "a", "__metrics_path__": "/numbers", "__param_format": "text",
    });
    assert_eq!(targets.as_array().map(Vec::len), Some(4), "two shops, and the exporters of their hosts: {targets}");
    assert_eq!(targets[1], json!({ "targets": ["10.0.0.2:8000"], "labels": labels }));
    let rules = text("rules.yml");
    assert!(rules.contains("shop_goods{cluster=\\\"own\\\",job=\\\"shop\\\"} == 0\"\n        for: \"1s\""), "{rules}");
}

#[test]
fn without_a_role_that_collects_metrics_no_file_is_written() {
    let folder = locked(&CLUSTER.replace("prometheus external", "// prometheus external"));
    let did = esplan(folder.path(), &["metrics"]);
    assert!(did.code == 1 && did.stderr.contains("no role collects metrics"), "{did:?}");
    assert!(!folder.path().join("metrics").exists());
}

const WATCHED: &str = r#"
cluster "watched"
versions { prometheus "2.42.0"; opensearch "2.19.4"; redis "7.0.15"; }
hosts { "node[1-3]" address="10.0.0.[1-3]"; }
roles { prometheus on="node1"; opensearch on="node2"; redis on="node3"; }
"#;

#[test]
fn prometheus_changes_last_and_needs_no_other_service() {
    let platform = platform_of(&Golden(WATCHED), "golden.kdl");
    let prometheus = ServiceName::new("prometheus").expect("a name");
    assert_eq!(graph::service_order(&platform).ok().and_then(|mut order| order.pop()), Some(prometheus.clone()));
    assert_eq!(graph::needed(&platform, &prometheus), []);
}

#[test]
fn prometheus_has_its_first_start_after_its_targets() {
    paused(async {
        let platform = platform_of(&Golden(WATCHED), "golden.kdl");
        let inventory = observe(&SimCluster::new(&platform, Behaviour::default(), 1), &platform).await;
        let (plan, _) = plan_of(&platform, &inventory);
        let mut waiting = BTreeSet::from(["start opensearch-exporter@node2"]);
        for step in &plan.steps {
            if step.after.iter().any(|id| waiting.contains(id.0.as_str())) {
                waiting.insert(&step.id.0);
            }
        }
        assert!(waiting.contains("start prometheus@node1"), "{waiting:?}");
    });
}

/// Its search modules export statistics in JSON as `metrics`.
const BEFORE_METRICS: &str = "7826a8a3";

#[test]
fn the_statistics_of_a_pinned_search_service_are_no_target() {
    let release = release(BEFORE_METRICS);
    let folder = |path: String, origin| ModuleFolder { path, origin, required: true };
    let pinned = folder(release.path().join("modules").display().to_string(), ModuleOrigin::Pinned);
    let search_path = ModuleSearchPath(vec![pinned, folder(modules(), ModuleOrigin::BuiltIn)]);
    let platform = expanded_with(&KnownModules::read(&DiskFiles, search_path), &Golden(WATCHED), "golden.kdl");
    let targets = &platform.unwrap_or_else(|mistakes| panic!("{mistakes}")).metrics_files["targets.json"];
    assert!(targets.contains("instance-exporter@node3") && !targets.contains("opensearch"), "{targets}");
}

#[test]
fn the_module_of_the_manual_passes_its_case() {
    let kdl = blocks("module-metrics.md", "kdl");
    let block = |beginning: &str| kdl.iter().find(|block| block.starts_with(beginning)).expect(beginning);
    let did = esplan(with_module("queue", block("module "), block("case ")).path(), &["modules", "test", "queue"]);
    assert_eq!(did.code, 0, "{did:?}");
}

#[test]
fn the_file_of_targets_may_be_larger_than_other_rendered_files() {
    let many = format!(
        r#"cluster "many"
        versions {{ prometheus "2.42.0"; }}
        hosts {{ "node[1-4500]" address="node[1-4500].example.com" zone="{zone}"; }}
        roles {{ prometheus external="10.0.0.9"; node-exporter on="node[1-4500]"; }}"#,
        zone = "z".repeat(60)
    );
    let platform = platform_of(&Golden(&many), "golden.kdl");
    assert!(platform.metrics_files["targets.json"].len() > MAX_OUTPUT);
}
