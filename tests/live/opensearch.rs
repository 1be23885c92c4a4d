//! Real OpenSearch: a cluster from nothing, and a change of its settings under writes.

use crate::lab::{Lab, until};
use crate::load::{Load, Watched};
use crate::look;
use crate::road::kill_at;
use std::time::Duration;

const CLUSTER: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { supervisord "4.3.0"; jdk "17.0.9"; opensearch "2.19.4"; }
rollout { canary 1 soak="1s"; batch 1; on-failure "rollback"; }
hosts { "node[1-3]" address="{network}.[1-3]" transport="local"; }
roles {
    opensearch on="node[1-3]" {
        heap "256m"; recovery-rate "40m"
        config { cluster.routing.allocation.disk.threshold_enabled #false; }
    }
}
"#;

/// The load speaks to it as to Elasticsearch.
const WATCHED: &[Watched] =
    &[Watched { service: "elasticsearch", role: "opensearch", port: 9200, ask: "/", hosts: 1..=3 }];

#[test]
#[ignore = "CI changes it on this repository's own platform"]
fn opensearch_converges_and_changes_under_load() {
    converges_and_changes(&Lab::new("opensearch", CLUSTER));
}

#[test]
#[ignore = "two minutes"]
fn opensearch_3_converges_and_changes_under_load() {
    let lab = Lab::new("opensearch-3", CLUSTER);
    lab.edit("opensearch \"2.19.4\"", "opensearch \"3.6.0\"");
    lab.edit("jdk \"17.0.9\"", "jdk \"21.0.10\"");
    converges_and_changes(&lab);
}

fn converges_and_changes(lab: &Lab) {
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    let load = Load::light(lab, 1..=3, WATCHED);
    lab.edit("recovery-rate \"40m\"", "recovery-rate \"50m\"");
    assert!(!lab.esapply(&[]).expect(0).text().contains("stop"), "it takes effect without a restart");
    lab.edit("heap \"256m\"", "heap \"280m\"");
    lose_controller_while_canary_starts(lab);
    let ran = lab.esapply(&[]).expect(0).text();
    assert!(ran.contains("soak"), "one instance comes first: {ran}");
    load.finish();
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    gets_another_host(lab);
}

/// The canary joins without its controller, which would have allowed replicas again. So shards have only one copy.
fn lose_controller_while_canary_starts(lab: &Lab) {
    kill_at(lab, "await ready");
    until("a plan with the canary up and its replicas missing", Duration::from_mins(5), || {
        let health = look::http("GET", &lab.address(1), 9200, "/_cluster/health?wait_for_nodes=3&timeout=1s", None);
        health.is_some_and(|(status, _)| status == 200) && lab.esplan(&[]).text().contains("opensearch.only-copy")
    });
}

/// A node joins, and leaves again, and the others go on.
fn gets_another_host(lab: &Lab) {
    let before = lab.pids("opensearch");
    lab.edit(".[1-3]\" transport", ".[1-4]\" transport");
    for (from, to, nodes) in [("node[1-3]", "node[1-4]", 4), ("on=\"node[1-4]\"", "on=\"node[1-3]\"", 3)] {
        lab.edit(from, to);
        lab.esapply(&[]).expect(0);
        let health = look::json(&lab.address(1), 9200, "/_cluster/health");
        assert_eq!(health["number_of_nodes"], nodes, "{health}");
        assert_eq!(before, lab.pids("opensearch"), "the processes of the other hosts");
        lab.esplan(&["--detailed-exitcode"]).expect(0);
    }
}
