//! Real OpenSearch with hot and warm nodes, behind a real Kafka.

use crate::capacity::{index_of, secured_platform, status_value, write_day};
use crate::lab::{Lab, in_one_line, until};
use crate::secured_search::{OPS, PATIENCE, SMALL, SearchClient, TLS};
use std::collections::BTreeSet;

const HOT: &str = "opensearch-hot@node1";
const WARM: &str = "opensearch-warm@node2";

/// The nodes with the shards of some indices. A shard that has no node, or moves, is an entry of its own.
fn nodes_of(search: &SearchClient, indices: &str) -> BTreeSet<String> {
    let (status, shards) = search.send("GET", &format!("/_cat/shards/{indices}?format=json&h=node"), None);
    assert_eq!(status, 200, "{shards}");
    shards.as_array().expect("rows").iter().map(|row| row["node"].as_str().unwrap_or("none").to_owned()).collect()
}

fn only(node: &str) -> BTreeSet<String> {
    BTreeSet::from([node.to_owned()])
}

fn indices_begin_hot_and_move_later(lab: &Lab, search: &SearchClient) {
    for days_ago in 1..=5 {
        write_day(lab, days_ago, 100);
    }
    println!("{}", lab.run("esapply", &["run", "tomorrow", "--yes"]).expect(0).text());
    assert_eq!(nodes_of(search, "lines-*"), only(HOT));
    // Curator's index has a replica, which the warm node would take.
    assert_eq!(nodes_of(search, "logs-*"), &only(HOT) | &only("none"));
    assert_eq!(search.send("PUT", "/logs-*/_settings", Some(&serde_json::json!({"number_of_replicas": 0}))).0, 200);

    let [recent, old] = [[0, 1, 2].map(index_of).join(","), [5, 4, 3].map(index_of).join(",")];
    let shown = lab.run("esapply", &["run", "indexer/warm", "--dry-run"]).expect(0).stdout;
    assert_eq!(shown.trim(), [5, 4, 3].map(|ago| format!("would move {} to the warm nodes", index_of(ago))).join("\n"));
    assert_eq!(nodes_of(search, &old), only(HOT));
    println!("{}", lab.run("esapply", &["run", "indexer/warm", "--yes"]).expect(0).text());
    until("old indices on the warm node", PATIENCE, || nodes_of(search, &old) == only(WARM));
    assert_eq!(nodes_of(search, &recent), only(HOT));
    assert!(!lab.run("esapply", &["run", "indexer/warm", "--yes"]).expect(0).stdout.contains("moving"));
}

fn kafka_holds_an_outage_for_its_strictest_limit(lab: &Lab) {
    let outage = || status_value(lab, "indexer", "outage");
    until("a rate of messages", PATIENCE, || outage().get("unknown").is_some_and(serde_json::Value::is_null));
    println!("{}", lab.esplan(&["status"]).text());
    assert_eq!(outage()["millis"], 3 * 24 * 3_600_000, "{}", outage());
    lab.edit(r#"retention "3d";"#, r#"retention "3d"; topic "log-lines" retention.bytes=100000;"#);
    lab.esapply(&[]).expect(0);
    let status = lab.esplan(&["status"]).text();
    println!("{status}");
    assert!(in_one_line(&status).contains("by retention.bytes of log-lines"), "{status}");
}

#[test]
#[ignore = "Kafka and two nodes of OpenSearch with TLS; 6 minutes"]
fn new_shards_are_on_hot_nodes_and_old_ones_on_warm_nodes() {
    let roles = format!(
        r#"kafka on="node1" {{ heap "256m"; tls ca="internal"; broker-password "app"; acls "strict"; retention "3d"; }}
    opensearch "hot" on="node1" {{ attr box_type="hot"; {SMALL} {TLS} }}
    opensearch "warm" on="node2" {{ node-roles "data"; attr box_type="warm"; {SMALL} {TLS} }}
    shipper on="node3"
    indexer on="node3" {{ shards 4; warm-after "2d"; schedule "warm" at="00:00" start-within="1s"; }}
    curator on="node3" {{ shard-size "1g"; warm-after 2; search-user "curator"; search-password "app"; }}"#
    );
    let lab = secured_platform("tiers", &roles);
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);

    indices_begin_hot_and_move_later(&lab, &SearchClient::new(&lab, 1, Some(OPS)));
    assert!(status_value(&lab, "indexer", "capacity")["days_that_fit"].is_u64());
    kafka_holds_an_outage_for_its_strictest_limit(&lab);
}
