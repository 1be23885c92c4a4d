//! Real Kafka and OpenSearch get zones while they run, and `status` tells what the loss of one would mean.

use crate::kraft::watched;
use crate::lab::{Lab, until};
use crate::load::{Load, Watched};
use crate::look;
use crate::moves::brokers::{BrokerClient, new_copies};
use serde_json::{Value, json};
use std::time::Duration;

const CLUSTER: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { supervisord "4.3.0"; jdk "17.0.9"; kafka "4.4.0"; opensearch "2.19.4"; }
rollout { canary 1 soak="1s"; }
hosts {
    node1 address="{network}.1" transport="local" /-zone="a"
    node2 address="{network}.2" transport="local" /-zone="b"
    node3 address="{network}.3" transport="local" /-zone="c"
    node4 address="{network}.4" transport="local" /-zone="a"
}
roles { {roles} }
"#;

const KAFKA: &str = r#"
    kafka on="node[1-4]" {
        heap "200m"; offsets-partitions 2; topic "logs" partitions=8
        on "node4" { process-roles "broker"; }
        config { controller.quorum.election.timeout.ms 3000; controller.quorum.fetch.timeout.ms 8000; }
    }
"#;

const OPENSEARCH: &str = r#"
    opensearch on="node[1-4]" {
        heap "256m"
        on "node4" { node-roles "data"; }
        config { cluster.routing.allocation.disk.threshold_enabled #false; }
    }
"#;

const AWARENESS: &str = "cluster.routing.allocation.awareness.attributes";
const PINNED_TO: &str = "index.routing.allocation.include._name";

fn without_zones(name: &str, roles: &str) -> Lab {
    let lab = Lab::new(name, &CLUSTER.replace("{roles}", roles));
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    lab
}

fn converge(lab: &Lab) {
    println!("{}", lab.esapply(&[]).expect(0).text());
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}

/// Whether the platform would survive the loss of each zone.
fn survives(lab: &Lab) -> Value {
    let status: Value = serde_json::from_str(&lab.esplan(&["status", "--format", "json"]).stdout).expect("JSON");
    status["zones"].as_array().expect("zones").iter().map(|zone| zone["survives"].clone()).collect()
}

fn printed_status(lab: &Lab) -> String {
    let text = lab.esplan(&["status"]).text();
    println!("{text}");
    text
}

#[test]
#[ignore = "four brokers restart"]
fn brokers_get_zones_and_spread_mends_what_status_names() {
    let lab = without_zones("zones-kafka", KAFKA);
    let kafka = BrokerClient(&lab);
    kafka.fill("logs", 2000);
    let load = Load::light(&lab, 1..=3, &watched("kafka"));
    lab.edit("/-zone", "zone");
    lab.esapply(&["--canary-only"]).expect(0);
    kafka.tool("org.apache.kafka.tools.TopicCommand", "{servers} --create --topic while-mixed");
    converge(&lab);

    let before = kafka.partitions();
    let misplaced: Vec<_> =
        before.iter().filter(|one| one.replicas.contains(&1) && one.replicas.contains(&4)).collect();
    let status = printed_status(&lab);
    let is_named = misplaced.iter().any(|one| status.contains(&format!(" {}-{}", one.topic, one.number)));
    assert!(is_named && status.contains("help: `esapply run spread`"), "{misplaced:?}");
    assert_eq!(survives(&lab), json!([false, true, true]));

    for words in [["run", "spread", "--dry-run"], ["run", "spread", "--yes"]] {
        println!("{}", lab.run("esapply", &words).expect(0).text());
    }
    assert_eq!(new_copies(&before, &kafka.partitions()), misplaced.len());
    printed_status(&lab);
    assert_eq!(survives(&lab), json!([true, true, true]));
    load.finish();
    kafka.verify("logs", 2000);
}

#[test]
#[ignore = "four search nodes restart twice"]
fn search_nodes_get_zones_and_lose_them() {
    let lab = without_zones("zones-search", OPENSEARCH);
    let put = |path: &str, body: Value| {
        let answer = look::http("PUT", &lab.address(1), 9200, path, Some(&body.to_string()));
        assert!(matches!(answer, Some((200, _))), "{path}: {answer:?}");
    };
    let get = |path: &str| look::json(&lab.address(1), 9200, path);
    let awareness = || get("/_cluster/settings?flat_settings=true")["persistent"][AWARENESS].clone();
    put("/pinned", json!({ "settings": { PINNED_TO: "opensearch@node1,opensearch@node4" } }));
    let watched = Watched { service: "elasticsearch", role: "opensearch", port: 9200, ask: "/", hosts: 1..=4 };
    let load = Load::light(&lab, 1..=4, &[watched]);

    lab.edit("/-zone", "zone");
    converge(&lab);
    assert_eq!(awareness(), "zone");
    assert!(printed_status(&lab).contains("[pinned][0]"));
    put("/pinned/_settings", json!({ PINNED_TO: null }));
    until("awareness to part all copies", Duration::from_mins(5), || survives(&lab) == json!([true, true, true]));

    lab.edit("heap", "awareness \"forced\"; heap");
    let pids = lab.pids("opensearch");
    converge(&lab);
    assert_eq!(lab.pids("opensearch"), pids);

    lab.edit(" zone=", " /-zone=");
    converge(&lab);
    assert_eq!((awareness(), &get("/_cluster/health")["status"]), (Value::Null, &json!("green")));
    load.finish();
}
