//! Real Prometheus and Alertmanager over SSH, with Kafka and a secured OpenSearch: what reaches a webhook, and what does not.

use crate::lab::{Lab, record, signal, until};
use crate::look;
use crate::machines::Machines;
use crate::metrics::{instances_with, provide_prometheus};
use crate::secured::ca;
use crate::secured_search::{OPS, PATIENCE, SearchClient, write_files};
use crate::webhook::Webhook;
use serde_json::json;
use std::collections::BTreeSet;

/// The alerts that a restart raises fire sooner than by default, so only the silences keep them from the webhook. Those about
/// the state of this machine are off. The only cluster manager may take long to restart.
const CLUSTER: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions {
    supervisord "4.3.0"; jdk "17.0.9"; kafka "4.4.0"; prometheus "3.16.0"; alertmanager "0.35.1"
    opensearch "2.19.4" { plugin "opensearch-security" "2.19.4.0"; }
}
rollout { canary 1 soak="1s"; batch 1; on-failure "stop"; }
hosts { "node[1-3]" address="{network}.[1-3]" transport="local"; }
secrets { secret "first" "first.key" from="file"; secret "ops" "ops.password" from="file"; }
ca "internal" certificate="first.pem" key="first"
roles {
    kafka "controller" on="node1" { process-roles "controller"; first-id 3001; heap "128m"; }
    kafka "broker" on="node[2-3]" {
        process-roles "broker"; heap "192m"; min-insync-replicas 1
        topic "logs" partitions=2 replicas=2
    }
    opensearch on="node[2-3]" {
        tls ca="internal"; user "ops"; password "ops"; heap "320m"
        config { cluster.routing.allocation.disk.threshold_enabled #false; }
        on "node3" { node-roles "data"; }
    }
    node-exporter on="node1" { ignored-mounts "^/(dev|opt|proc|sys)($|/)"; }
    alertmanager on="node1" { webhook "test" url="{webhook}"; group-wait "1s"; group-interval "2s"; }
    prometheus on="node1" {
        interval "10s"
        alert "InstanceDown" for="30s"; alert "DiskFull" for="0s"
        alert "KafkaUnderReplicated" for="0s"; alert "SearchYellow" for="10s"; alert "SearchNoManager" for="10m"
        alert "SearchDiskAboveWatermark" off=#true; alert "MemoryFull" off=#true; alert "ClockSkew" off=#true
    }
}
"#;

fn active_silences(lab: &Lab) -> Vec<String> {
    let all = look::json(&lab.address(1), 9193, "/api/v2/silences");
    let active = all.as_array().expect("a list").iter().filter(|silence| silence["status"]["state"] == "active");
    active.map(|silence| silence["matchers"].to_string()).collect()
}

#[test]
#[ignore = "five Java processes, and silences that last two minutes"]
fn failures_reach_a_webhook_and_a_rollout_does_not() {
    let machines = Machines::up(3, "root", false);
    let webhook = Webhook::start(&machines.controller_address());
    let lab = Lab::over_ssh("alerting", &CLUSTER.replace("{webhook}", &webhook.url), machines);
    write_files(&lab, &[("first", &ca("first"))]);
    converge(&lab);
    a_rollout_raises_no_alert(&lab, &webhook);
    a_node_that_dies_during_a_rollout_does(&lab, &webhook);

    signal(lab.pid("kafka-broker", "node3"), "KILL");
    let full =
        "mkdir -p /mnt/data && mount -t tmpfs -o size=1m disk /mnt/data && head -c 1048576 /dev/zero >/mnt/data/all";
    lab.machines.as_ref().expect("machines").inside("node2", full);
    webhook.until_it_hears("/mnt/data on node2 is 100% full; esplan status");
    webhook.until_it_hears("kafka-broker@node3 has ended, and was started again; esplan logs kafka-broker@node3");
    println!("{:#?}", webhook.heard());
    webhook.end();
}

fn converge(lab: &Lab) {
    provide_prometheus(lab);
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    let (status, answer) =
        SearchClient::new(lab, 2, Some(OPS)).send("PUT", "/logs?wait_for_active_shards=2", Some(&json!({})));
    assert_eq!(status, 200, "{answer}");
    let collected = [
        ("up==1", 13),
        ("elasticsearch_cluster_health_status", 2),
        ("kafka_controller_kafkacontroller_activecontrollercount", 1),
        ("kafka_server_replicamanager_underreplicatedpartitions", 2),
        ("kafka_server_kafkarequesthandlerpool_brokerrequesthandleravgidlepercent", 2),
    ];
    for (query, instances) in collected {
        until(query, PATIENCE, || instances_with(lab, query).len() == instances);
    }
}

fn a_rollout_raises_no_alert(lab: &Lab, webhook: &Webhook) {
    println!(
        "{}",
        lab.run("esapply", &["restart", "all", "--yes", "--waive", "quorum-outage=one voter each"]).expect(0).text()
    );
    until("the end of the silences", PATIENCE, || active_silences(lab).is_empty());
    assert_eq!(look::json(&lab.address(1), 9193, "/api/v2/alerts"), json!([]), "no alert outlasts its silence");
    assert_eq!(webhook.heard(), BTreeSet::new());
    let fired =
        look::json(&lab.address(1), 9090, "/api/v1/query?query=last_over_time(ALERTS{alertstate='firing'}[1h])");
    println!("silenced: {fired}");
    for name in ["InstanceRestarted", "KafkaUnderReplicated"] {
        assert!(fired.to_string().contains(name), "the rollout has not raised {name}: {fired}");
    }
}

/// The broker is frozen, so that its supervisor does not start it again, and the rollout waits for it. The search node is killed.
fn a_node_that_dies_during_a_rollout_does(lab: &Lab, webhook: &Webhook) {
    let restarted = || record(&lab.prefix("node2").join("run/kafka-broker.proc"), "pid");
    let (first, second) = (restarted(), lab.pid("kafka-broker", "node3"));
    let mut rollout = lab.command("esapply", &["restart", "kafka-broker@node2", "--yes"]).spawn().expect("esapply");
    until("the restart", PATIENCE, || restarted() != first);
    signal(second, "STOP");
    signal(lab.pid("opensearch", "node3"), "KILL");
    webhook.until_it_hears("kafka-broker@node3 does not answer; esplan logs kafka-broker@node3 --errors");
    assert!(active_silences(lab).iter().any(|matchers| matchers.contains("kafka-broker@node2")));
    signal(second, "CONT");
    webhook.until_it_hears("opensearch@node3 has ended, and was started again; esplan logs opensearch@node3");
    assert!(rollout.wait().expect("a child").success());
    assert!(!webhook.heard().iter().any(|alert| alert.starts_with("kafka-broker@node2")), "{:?}", webhook.heard());
}
