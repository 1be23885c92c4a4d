//! Real Kafka and OpenSearch restart a zone at a time under load, and a zone with too many copies goes in parts.

use crate::lab::{Lab, until};
use crate::load::{Load, Watched};
use crate::look;
use crate::moves::brokers::BrokerClient;
use crate::running::Beside;
use serde_json::{Value, json};
use std::time::Duration;

const CLUSTER: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { supervisord "4.3.0"; jdk "17.0.9"; kafka "4.4.0"; opensearch "2.19.4"; }
rollout { canary 1 soak="1s"; batch "zone"; }
hosts {
    "node[1-2]" address="{network}.[1-2]" transport="local" zone="a"
    "node[3-4]" address="{network}.[3-4]" transport="local" zone="b"
    "node[5-6]" address="{network}.[5-6]" transport="local" zone="c"
}
roles { {roles} }
"#;

/// The zone of the controller goes last.
const KAFKA: &str = r#"
    kafka "controller" on="node5" { process-roles "controller"; first-id 3001; heap "160m"; }
    kafka "broker" on="node[1-6]" { process-roles "broker"; heap "250m"; }
"#;

/// The zone of the manager goes last.
const OPENSEARCH: &str = r#"
    opensearch "manager" on="node5" {
        node-roles "cluster_manager"; http-port 9210; transport-port 9310; heap "200m"; awareness "manual"
        config { cluster.routing.allocation.disk.threshold_enabled #false; }
    }
    opensearch "data" on="node[1-6]" { node-roles "data"; heap "250m"; awareness "manual"; }
"#;

/// The topic and the index of the writer.
const WRITTEN: &str = "accept-writer";

/// The documents of an index that the searcher counts.
const DOCUMENTS: u64 = 120;

fn converged(name: &str, roles: &str) -> Lab {
    let lab = Lab::new(name, &CLUSTER.replace("{roles}", roles));
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    lab
}

/// A change that restarts six nodes, as it was seen from outside.
struct Restarts {
    /// The numbers of the hosts whose nodes were away at the same time, in the order of time.
    waves: Vec<Vec<u8>>,
    /// What esapply printed.
    text: String,
}

/// Changes the heap of the watched role under a writer. No write may be lost, or refused for lack of replicas.
fn change_heap(lab: &Lab, watched: Watched, from: &str, to: &str) -> Restarts {
    let service = watched.service;
    let load = Load::light(lab, 1..=6, &[watched]);
    lab.edit(from, to);
    let text = lab.esapply(&[]).expect(0).text();
    println!("{text}");
    // Kafka's NOT_ENOUGH_REPLICAS and NOT_ENOUGH_REPLICAS_AFTER_APPEND.
    let lacks_replicas = |error: &String| {
        ["produce: error 19", "produce: error 20"].contains(&error.as_str()) || error.contains("unavailable_shards")
    };
    assert_eq!(load.errors().into_iter().find(lacks_replicas), None);
    let (report, _) = load.finish();
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    Restarts { waves: away_together(&report["services"][service]["by_instance"]), text }
}

fn away_together(instances: &Value) -> Vec<Vec<u8>> {
    let mut periods: Vec<(f64, f64, u8)> = Vec::new();
    for (name, seen) in instances.as_object().expect("instances") {
        let [away] = seen["away"].as_array().expect("periods").as_slice() else {
            panic!("{name} restarts once: {seen}")
        };
        let host = name.rsplit_once("node").and_then(|(_, number)| number.parse().ok()).expect("a number");
        periods.push((away["from"].as_f64().expect("a time"), away["to"].as_f64().expect("a time"), host));
    }
    periods.sort_by(|one, other| one.0.total_cmp(&other.0));
    let (mut waves, mut last_back): (Vec<Vec<u8>>, f64) = (Vec::new(), 0.0);
    for (from, to, host) in periods {
        match waves.last_mut() {
            Some(wave) if from < last_back => wave.push(host),
            _ => waves.push(vec![host]),
        }
        last_back = last_back.max(to);
    }
    for wave in &mut waves {
        wave.sort_unstable();
    }
    waves
}

#[track_caller]
fn assert_zone_b_was_split(restarts: &Restarts, offender: &str) {
    assert_eq!(restarts.waves, [vec![1], vec![2], vec![3], vec![4], vec![5, 6]]);
    let names_it = |line: &str| line.contains("zone b") && line.contains(offender);
    assert!(restarts.text.lines().any(names_it), "the run should name {offender}");
}

#[track_caller]
fn assert_a_canary_and_three_waves(restarts: &Restarts) {
    assert_eq!(restarts.waves, [vec![1], vec![2], vec![3, 4], vec![5, 6]]);
}

#[test]
#[ignore = "seven nodes, and two rollouts"]
fn six_brokers_restart_zone_by_zone() {
    let lab = converged("waves-kafka", KAFKA);
    let watched = || Watched { service: "kafka", role: "kafka-broker", port: 9092, ask: "", hosts: 1..=6 };
    let topic = |words: &str| {
        BrokerClient(&lab)
            .tool("org.apache.kafka.tools.TopicCommand", &format!("{{servers}} --topic {WRITTEN} {words}"))
    };

    topic("--create --replica-assignment 3:4:5,1:3:5");
    let restarts = change_heap(&lab, watched(), "250m", "260m");
    assert_zone_b_was_split(&restarts, "accept-writer-0");

    // The writer creates it again, and Kafka places it by the racks.
    topic("--delete");
    assert_a_canary_and_three_waves(&change_heap(&lab, watched(), "260m", "270m"));
}

#[test]
#[ignore = "seven nodes, and two rollouts"]
fn six_search_nodes_restart_zone_by_zone() {
    let lab = converged("waves-search", OPENSEARCH);
    let watched = || Watched { service: "elasticsearch", role: "opensearch-data", port: 9200, ask: "/", hosts: 1..=6 };

    let in_zone_b = json!({ "number_of_shards": 1, "routing.allocation.include.zone": "b" });
    create_index(&lab, WRITTEN, &in_zone_b);
    create_searched_index(&lab, &in_zone_b);
    let searcher = search(&lab);
    let restarts = change_heap(&lab, watched(), "250m", "260m");
    assert_found_everything(&searcher.end());
    assert_zone_b_was_split(&restarts, "[accept-writer][0]");

    request(&lab, "DELETE", &format!("/{WRITTEN},searched"), "");
    lab.edit("; awareness \"manual\"", "");
    lab.esapply(&[]).expect(0);
    create_searched_index(&lab, &json!({ "number_of_shards": 6 }));
    let searcher = search(&lab);
    let restarts = change_heap(&lab, watched(), "260m", "270m");
    assert_found_everything(&searcher.end());
    assert_a_canary_and_three_waves(&restarts);
}

fn request(lab: &Lab, method: &str, path: &str, body: &str) {
    let (status, answer) = look::http(method, &lab.address(1), 9200, path, Some(body)).expect("an answer");
    assert_eq!(status, 200, "{method} {path}: {answer}");
}

fn create_index(lab: &Lab, name: &str, settings: &Value) {
    request(lab, "PUT", &format!("/{name}"), &json!({ "settings": { "index": settings } }).to_string());
    until("all copies", Duration::from_mins(2), || {
        look::json(&lab.address(1), 9200, &format!("/_cluster/health/{name}"))["status"] == "green"
    });
}

fn create_searched_index(lab: &Lab, settings: &Value) {
    create_index(lab, "searched", settings);
    let lines: Vec<&str> = (0..DOCUMENTS).map(|_| "{\"index\":{}}\n{\"text\":\"a line\"}\n").collect();
    request(lab, "POST", "/searched/_bulk?refresh=true", &lines.concat());
}

/// Counts the documents several times a second, each time through the first node that stays up for its answer.
fn search(lab: &Lab) -> Beside<Vec<Option<u64>>> {
    let addresses: Vec<String> = (1..=6).map(|host| lab.address(host)).collect();
    let count = |address: &String| {
        let path = "/searched/_search?size=0&allow_partial_search_results=false";
        let (_, answer) = look::http("GET", address, 9200, path, None).filter(|(status, _)| *status == 200)?;
        serde_json::from_str::<Value>(&answer).ok()?["hits"]["total"]["value"].as_u64()
    };
    Beside::start(Duration::from_millis(300), Vec::new(), move |counts| counts.push(addresses.iter().find_map(count)))
}

#[track_caller]
fn assert_found_everything(counts: &[Option<u64>]) {
    let too_little: Vec<_> = counts.iter().filter(|count| **count != Some(DOCUMENTS)).collect();
    assert!(counts.len() > 20 && too_little.is_empty(), "of {} searches: {too_little:?}", counts.len());
}
