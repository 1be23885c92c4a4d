//! The JDK, Kafka and Elasticsearch change their versions in one edit over SSH, while writes go on and the controller is
//! killed again and again.

use crate::lab::{Lab, alive, signal, until};
use crate::load::{Load, Watched};
use crate::look;
use crate::machines::Machines;
use std::fs;
use std::ops::RangeInclusive;
use std::time::{Duration, Instant};

/// The platform before the upgrade.
const CLUSTER: &str = r#"
cluster "{cluster}" {
    user "es_cluster"
    supervisor "supervisord"
}
versions {
    supervisord "4.3.0"
    jdk "11.0.9"
    zookeeper "3.4.13"
    kafka "1.1.0"
    elasticsearch "6.4.2"
    kibana "6.4.2"
}
rollout {
    canary 1 soak="2s"
    batch 1
    on-failure "rollback"
}
hosts {
    "node[1-3]" address="{network}.[1-3]" transport="local"
}
roles {
    zookeeper on="node[1-3]"
    kafka on="node[1-3]" { heap "160m"; num-partitions 3; }
    elasticsearch "master" on="node[1-3]" {
        node-roles "master"
        http-port 9210
        transport-port 9310
        heap "160m"
        config { cluster.routing.allocation.disk.threshold_enabled #false; }
    }
    elasticsearch "hot" on="node[1-3]" {
        node-roles "data" "ingest"
        attr box_type="hot"
        heap "256m"
        config { cluster.routing.allocation.disk.threshold_enabled #false; indices.query.bool.max_clause_count 2048; }
    }
    kibana on="node1"
}
"#;

const WATCHED: &[Watched] = &[
    Watched { service: "elasticsearch", role: "elasticsearch-hot", port: 9200, ask: "/", hosts: 1..=3 },
    Watched { service: "elasticsearch", role: "elasticsearch-master", port: 9210, ask: "/", hosts: 1..=3 },
    Watched { service: "kafka", role: "kafka", port: 9092, ask: "", hosts: 1..=3 },
    Watched { service: "zookeeper", role: "zookeeper", port: 2181, ask: "!srvr!Mode", hosts: 1..=3 },
];

fn edit_versions(lab: &Lab) {
    lab.edit("jdk \"11.0.9\"", "jdk \"11.0.13\"");
    lab.edit("kafka \"1.1.0\"", "kafka \"2.1.1\"");
    lab.edit("elasticsearch \"6.4.2\"", "elasticsearch \"6.7.0\"");
    lab.edit("kibana \"6.4.2\"", "kibana \"6.7.0\"");
}

fn settings(lab: &Lab) -> serde_json::Value {
    look::json(&lab.address(1), 9200, "/_cluster/settings?flat_settings=true")
}

/// The watcher of `Load::light` looks every 0.5 s, so an outage can seem to last until the next one has begun.
/// ZooKeeper restarts fast enough for that. A real overlap of 0.9 s or more always exceeds this tolerance.
const TOLERATED_OVERLAP_SECONDS: f64 = 0.4;

/// The longest time for which two instances of a service counted as down together, in seconds.
fn longest_overlap(service: &serde_json::Value) -> f64 {
    let time = |value: &serde_json::Value| value.as_f64().expect("a time");
    let outages: Vec<_> = (service["by_instance"].as_object().expect("instances").values())
        .flat_map(|instance| instance["periods"].as_array().expect("periods"))
        .filter(|period| period["state"] == "down")
        .map(|period| time(&period["from"])..time(&period["to"]))
        .collect();
    assert!(!outages.is_empty(), "the watcher saw no restart: {service}");
    let pairs = outages.iter().enumerate().flat_map(|(n, one)| outages[..n].iter().map(move |other| (one, other)));
    pairs.map(|(one, other)| one.end.min(other.end) - one.start.max(other.start)).fold(0.0, f64::max)
}

/// Ends the load, and checks what its watcher saw. Brokers have two phases, and one that a lost run has stopped first
/// starts at its earlier phase.
fn each_restarted_alone(load: Load) {
    let (watched, _) = load.finish();
    for (service, restarts) in [("elasticsearch", 1..=1), ("kafka", 2..=4), ("zookeeper", 1..=1)] {
        let watched = &watched["services"][service];
        let overlap = longest_overlap(watched);
        assert!(overlap < TOLERATED_OVERLAP_SECONDS, "two of {service} were down for {overlap:.1} s: {watched}");
        for (name, instance) in watched["by_instance"].as_object().expect("instances") {
            assert!(restarts.contains(&instance["restarts"].as_u64().expect("a number")), "{name}: {instance}");
        }
    }
}

/// The protocol and the version at each start of a broker, in order, from its log.
fn starts_of_broker(lab: &Lab, host: &str) -> Vec<(String, String)> {
    let log = fs::read_to_string(lab.prefix(host).join("log/kafka/server.log")).expect("a log");
    let (mut protocol, mut starts) = ("", Vec::new());
    for line in log.lines() {
        // The log has the configuration first, also when it changes while the broker runs. Only a start logs the version.
        if let Some(value) = line.trim().strip_prefix("inter.broker.protocol.version = ") {
            protocol = value;
        } else if let Some((_, version)) = line.split_once("Kafka version") {
            starts.push((protocol.to_owned(), version.trim_start_matches([' ', ':']).trim_end().to_owned()));
        }
    }
    starts.dedup();
    starts
}

/// Each broker came from 1.1 to 2.1 in two phases: the binaries with the old protocol, then the protocol. It runs the new
/// version.
pub fn brokers_came_in_two_phases(lab: &Lab, hosts: RangeInclusive<u8>) {
    for host in hosts.map(|host| format!("node{host}")) {
        let starts = starts_of_broker(lab, &host);
        let line = |protocol: &str| protocol.split(['.', '-']).take(2).collect::<Vec<_>>().join(".");
        let last: Vec<_> =
            starts.iter().rev().take(2).map(|(protocol, version)| (line(protocol), &**version)).collect();
        let phases = [("2.1".to_owned(), "2.1.1"), ("1.1".to_owned(), "2.1.1")];
        assert_eq!(last, phases, "the newest of the starts of {host} first: {starts:?}");
        let pid = lab.pid("kafka", &host);
        let words = fs::read_to_string(format!("/proc/{pid}/cmdline")).expect("it runs");
        assert!(words.contains("/software/kafka-2.1.1-"), "{host}: {words}");
    }
}

/// Moments at which the controller is killed: the last thing that its journal or its output has shown.
const KILLS: &[&str] = &[
    "assemble",
    "render",
    "before-stop",
    "stop",
    "switch",
    "start",
    "await-ready",
    "after-ready",
    "await-healthy",
    "soak",
    "stop",
    "start",
];

#[test]
#[ignore = "minutes; CI kills controllers while a canary is on trial, and simulated ones in all parts of a run"]
fn an_upgrade_under_load_survives_a_controller_that_dies_again_and_again() {
    let mut lab = Lab::over_ssh("upgrade", CLUSTER, Machines::up(3, "root", false));
    let valid = lab.esplan(&["validate"]).expect(0);
    assert!(valid.stderr.contains("warning:"), "this JDK is proven, but not supported:\n{}", valid.text());
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    // An operator has set this on purpose.
    let body = r#"{"persistent":{"cluster.routing.rebalance.enable":"replicas"}}"#;
    look::http("PUT", &lab.address(1), 9200, "/_cluster/settings", Some(body)).expect("an answer");
    let kept = settings(&lab);
    let load = Load::light(&lab, 1..=3, WATCHED);
    edit_versions(&lab);
    lab.esplan(&["lock"]).expect(0);
    let plan = lab.esplan(&["--detailed-exitcode"]).expect(2).stdout;
    assert!(plan.contains("POINT OF NO RETURN"), "the protocol can't be taken back:\n{plan}");
    assert!(!plan.contains("does not serve"), "what runs an older version is not broken:\n{plan}");

    kill_controllers(&mut lab, KILLS);
    lab.esapply(&[]).expect(0);
    each_restarted_alone(load);
    brokers_came_in_two_phases(&lab, 1..=3);
    assert_eq!(settings(&lab), kept, "cluster settings are what they were");
    for host in ["node1", "node2", "node3"] {
        let undo: Vec<_> = fs::read_dir(lab.prefix(host).join("run/undo")).expect("folder").flatten().collect();
        assert!(undo.is_empty(), "no undo record is left: {undo:?}");
        for folder in ["software", "install", "conf"] {
            for entry in fs::read_dir(lab.prefix(host).join(folder)).expect("folder").flatten() {
                assert!(!entry.file_name().to_string_lossy().starts_with(".tmp-"), "left: {entry:?}");
            }
        }
    }
    for version in look::json(&lab.address(2), 9200, "/_cat/nodes?format=json&h=version").as_array().expect("nodes") {
        assert_eq!(version["version"], "6.7.0");
    }
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}

/// Starts one controller after the other, and kills each at one of these moments.
pub fn kill_controllers(lab: &mut Lab, moments: &[&str]) {
    for (round, moment) in moments.iter().enumerate() {
        let begin = Instant::now();
        let mut apply = lab.command("esapply", &["--yes"]).spawn().expect("esapply");
        until(&format!("{moment} in the journal"), Duration::from_mins(10), || {
            assert!(alive(apply.id()), "esapply has ended before {moment}");
            journal_says(lab, moment, apply.id())
        });
        signal(apply.id(), "KILL");
        apply.wait().expect("gone");
        println!("round {round}: killed at {moment} after {:.1?}", begin.elapsed());
        lab.move_controller(&format!("controller-{round}"));
    }
}

/// Whether the journal of the run with this pid shows that an action or step of this name has begun.
fn journal_says(lab: &Lab, moment: &str, pid: u32) -> bool {
    let name = format!("\"action\":\"{}\"", moment.replace('-', " "));
    ["node1", "node2", "node3"].iter().any(|host| {
        let entries = fs::read_dir(lab.prefix(host).join("log/history")).into_iter().flatten().flatten();
        entries
            .filter(|entry| entry.file_name().to_string_lossy().ends_with(&format!("-{pid}.jsonl")))
            .any(|entry| fs::read_to_string(entry.path()).is_ok_and(|text| text.contains(&name)))
    })
}
