//! Real, secured OpenSearch and Kafka with settings that were changed by hand. What they use is read with curl and with
//! Kafka's own tool.

use crate::elasticsearch::{HASH, PASSWORD, SECRETS};
use crate::lab::{Lab, in_one_line};
use crate::secured::{ca, certify};
use serde_json::{Value, json};
use std::fs;
use std::process::Command;

const SEARCH: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions {
    supervisord "4.3.0"; jdk "17.0.9"
    opensearch "2.19.4" { plugin "opensearch-security" "2.19.4.0"; }
}
hosts { "node1" address="{network}.1" transport="local"; }
// accept
roles {
    opensearch on="node1" {
        heap "320m"; certificate "node.pem"; certificate-key "key"; ca "ca.pem"
        user "ops"; password "password"; account "ops" hash="hash" roles="all_access"
        max-shards-per-node 3000; recovery-rate "50m"
        disk-low "97%"; disk-high "98%"; disk-flood "99%"
        config { action.destructive_requires_name #true; cluster.routing.allocation.disk.threshold_enabled #false; }
    }
}
"#;

const KAFKA: &str = r#"
cluster "{cluster}" { supervisor "supervisord"; }
versions { supervisord "4.3.0"; jdk "17.0.9"; kafka "4.4.0"; }
hosts { "node[1-2]" address="{network}.[1-2]" transport="local"; }
secret "broker" "broker.password" from="file"
// accept
roles {
    kafka "broker" on="node1" {
        process-roles "broker"; heap "192m"; offsets-partitions 1
        port 9095; listener "internal" port=9095 protocol="sasl-plaintext"; broker-password "broker"
        config { log.roll.hours 2; num.io.threads 4; log.retention.bytes 1000000; }
    }
    kafka "controller" on="node2" { process-roles "controller"; first-id 3001; heap "192m"; }
}
"#;

fn output_of(command: &mut Command) -> String {
    let output = command.output().expect("it starts");
    assert!(output.status.success(), "{output:?}");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

fn request(lab: &Lab, method: &str, path: &str, body: Option<Value>) -> Value {
    let mut curl = Command::new("curl");
    curl.args(["-s", "--noproxy", "*", "-X", method, "-u", &format!("ops:{PASSWORD}"), "--cacert"]);
    curl.arg(lab.controller.join("ca.pem")).arg(format!("https://{}:9200{path}", lab.address(1)));
    if let Some(body) = body {
        curl.args(["-H", "content-type: application/json", "-d", &body.to_string()]);
    }
    serde_json::from_str(&output_of(&mut curl)).expect("JSON")
}

/// The text of a plan or of `status` in one line, whatever the width was.
fn shown(lab: &Lab, args: &[&str], code: i32) -> String {
    let text = lab.esplan(args).expect(code).text();
    println!("{text}");
    in_one_line(&text)
}

#[test]
#[ignore = "one start of OpenSearch"]
fn opensearch_gets_its_declared_values_back() {
    let lab = Lab::new("search-overrides", &SEARCH.replace("roles {", SECRETS));
    let authority = ca("search");
    certify(&lab, &authority, vec![lab.address(1)], "node");
    for (name, text) in [("ca.pem", &*authority.pem()), ("ops.hash", HASH), ("ops.password", PASSWORD)] {
        fs::write(lab.controller.join(name), text).expect(name);
    }
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    let started = lab.pid("opensearch", "node1");
    let by_hand = json!({
        "transient": { "cluster.max_shards_per_node": 5 },
        "persistent": {
            "action.destructive_requires_name": false,
            "cluster.routing.allocation.disk.threshold_enabled": true,
            "indices.recovery.max_bytes_per_sec": "50mb",
            "search.max_buckets": 777,
        },
    });
    assert_eq!(request(&lab, "PUT", "/_cluster/settings", Some(by_hand))["acknowledged"], true);
    let big_index = || request(&lab, "PUT", "/big", Some(json!({ "settings": { "number_of_shards": 6 } })));
    assert_eq!(big_index()["status"], 400);

    let transient = "cluster.max_shards_per_node is 5 by a transient setting, and declared as 3000";
    let plan = shown(&lab, &[], 7);
    assert!(plan.contains(transient) && plan.contains("opensearch.disk-threshold"), "{plan}");
    assert!(!plan.contains("recovery") && !plan.contains("max_buckets"), "{plan}");
    assert!(shown(&lab, &["status"], 0).contains(transient));
    assert!(lab.esplan(&["--format", "html"]).text().contains(transient));
    lab.esapply(&[]).expect(7);
    lab.esapply(&["--waive", "opensearch.disk-threshold=the disk is shared"]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    assert_eq!(big_index()["acknowledged"], true);
    assert_eq!(request(&lab, "DELETE", "/bi*", None)["status"], 400);

    lab.edit("disk-low \"97%\"; disk-high \"98%\"; disk-flood \"99%\"", "disk-flood \"99.5%\"");
    lab.esapply(&[]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    let persistent = json!({
        "cluster.max_shards_per_node": "3000",
        "cluster.routing.allocation.disk.watermark.flood_stage": "99.5%",
        "indices.recovery.max_bytes_per_sec": "50mb",
        "search.max_buckets": "777",
    });
    let settings = request(&lab, "GET", "/_cluster/settings?flat_settings=true", None);
    assert_eq!(settings, json!({ "persistent": persistent, "transient": {} }));
    assert_eq!(started, lab.pid("opensearch", "node1"));
}

/// Runs Kafka's `ConfigCommand` for brokers, with the Java and the libraries of the broker.
fn kafka_configs(lab: &Lab, args: &str) -> String {
    let process = fs::read_to_string(format!("/proc/{}/cmdline", lab.pid("kafka-broker", "node1"))).expect("it runs");
    let words: Vec<&str> = process.split('\0').collect();
    let libraries = words.iter().skip_while(|word| **word != "-cp").nth(1).expect("a class path");
    let mut java = Command::new(words[0]);
    java.args([
        "-Xmx64m",
        "-XX:TieredStopAtLevel=1",
        "-cp",
        libraries,
        "org.apache.kafka.tools.ConfigCommand",
        "--command-config",
    ]);
    java.arg(lab.prefix("node1").join("conf/kafka-broker/current/client.properties"));
    java.args(["--bootstrap-server", &format!("{}:9095", lab.address(1)), "--entity-type", "brokers"]);
    output_of(java.args(args.split(' ')))
}

#[test]
#[ignore = "one start of Kafka"]
fn kafka_gets_its_declared_values_back() {
    let lab = Lab::new("kafka-overrides", KAFKA);
    fs::write(lab.controller.join("broker.password"), "v3ry-Secret").expect("a password");
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    let started = lab.pid("kafka-broker", "node1");
    let for_all = "log.retention.ms=2592000000,log.retention.bytes=-1,log.roll.ms=60000,compression.type=zstd";
    kafka_configs(&lab, &format!("--entity-default --alter --add-config {for_all}"));
    let own = "log.roll.ms=120000,num.io.threads=6,unclean.leader.election.enable=true";
    kafka_configs(&lab, &format!("--entity-name 1 --alter --add-config {own}"));

    let plan = shown(&lab, &[], 7);
    assert!(plan.contains("log.roll.ms is 120000 by a per-broker setting, and declared as 7200000"), "{plan}");
    assert!(plan.contains("log.retention.ms is 2592000000 by a cluster-default setting"), "{plan}");
    assert!(plan.contains("kafka.shorter-retention") && !plan.contains("compression"), "{plan}");

    let accept = |key| format!("accept \"kafka-broker\" \"{key}\" until=\"2099-12-31\" reason=\"an audit\"\n");
    let accepted = accept("log.retention.ms") + &accept("log.retention.bytes");
    lab.edit("// accept\n", &accepted);
    lab.esapply(&[]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    assert!(shown(&lab, &["status"], 0).contains("accepted until 2099-12-31: an audit"));
    let uses = |expected: &[&str]| {
        let in_effect = kafka_configs(&lab, "--entity-name 1 --describe --all");
        for setting in expected {
            assert!(in_effect.contains(&format!(" {setting} ")), "{setting}: {in_effect}");
        }
    };
    uses(&["log.retention.ms=2592000000", "log.retention.bytes=-1", "log.roll.ms=null", "num.io.threads=4"]);

    lab.edit(&accepted, "");
    lab.esapply(&[]).expect(7);
    lab.esapply(&["--waive", "kafka.shorter-retention=the audit is over"]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    uses(&["log.retention.ms=604800000", "log.retention.bytes=1000000", "compression.type=zstd"]);
    assert_eq!(started, lab.pid("kafka-broker", "node1"));
}
