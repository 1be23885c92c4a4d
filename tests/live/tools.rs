//! The vendors' tools and the logs of real services.

use crate::lab::{Lab, signal};
use crate::secured::{ca, certify};
use std::fs;
use std::io::{BufRead as _, BufReader};
use std::process::Stdio;

const REDIS: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { supervisord "4.3.0"; redis "7.0.15"; }
rollout { canary 1 soak="1s"; batch 1; on-failure "rollback"; }
hosts { "node[1-2]" address="{network}.[1-2]" transport="local"; }
secret "word" "word" from="file"
roles {
    redis on="node[1-2]" { password "word"; }
}
"#;

const JAVA: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions {
    supervisord "4.3.0"; jdk "17.0.9"; kafka "4.4.0"
    opensearch "2.19.4" { plugin "opensearch-security" "2.19.4.0"; }
}
rollout { canary 1 soak="1s"; batch 1; on-failure "rollback"; }
hosts { "node[1-2]" address="{network}.[1-2]" transport="local"; }
secret "word" "word" from="file"
secret "ca-key" "ca.key" from="file"
ca "internal" certificate="ca.pem" key="ca-key"
roles {
    kafka "controller" on="node1" {
        process-roles "controller"; first-id 3001; heap "192m"
        tls ca="internal"; broker-password "word"
    }
    kafka "broker" on="node2" {
        process-roles "broker"; heap "256m"; offsets-partitions 1
        tls ca="internal"; broker-password "word"
    }
    opensearch on="node1" {
        heap "320m"; tls ca="internal"; user "ops"; password "word"
        config { cluster.routing.allocation.disk.threshold_enabled #false; }
    }
}
"#;

const WITH_ZOOKEEPER: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { supervisord "4.3.0"; jdk "11.0.13"; kafka "3.5.2"; zookeeper "3.4.14"; }
rollout { canary 1 soak="1s"; batch 1; on-failure "rollback"; }
hosts { node1 address="{network}.1" transport="local"; }
secret "word" "word" from="file"
secret "key" "node.key" from="file"
roles {
    zookeeper on="node1" { heap "64m"; jvm-options "-XX:TieredStopAtLevel=1" "-Duser.timezone=America/Los_Angeles"; }
    kafka on="node1" {
        heap "256m"; offsets-partitions 1
        listener "internal" port=9092 protocol="sasl-ssl"
        certificate "node.pem"; certificate-key "key"; ca "ca.pem"; broker-password "word"
    }
}
"#;

const PASSWORD: &str = r#"it's "a" $word"#;

/// A converged platform with a CA, a certificate of it, and a password.
fn converged(lab: Lab) -> Lab {
    let authority = ca("tools");
    certify(&lab, &authority, vec![lab.address(1)], "node");
    let key = authority.key().serialize_pem();
    for (name, text) in [("ca.pem", &*authority.pem()), ("ca.key", &key), ("word", PASSWORD)] {
        fs::write(lab.controller.join(name), text).expect(name);
    }
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    lab
}

/// The lines that a failed run quotes as the cause.
fn quoted_errors(report: &str) -> &str {
    println!("{report}");
    let rest = report.split("errors in its log:").nth(1).expect("quoted errors");
    rest.split("its log ends with:").next().unwrap_or(rest)
}

/// Runs a tool with an input. Returns its exit code and its standard output.
fn tool(lab: &Lab, words: &[&str], input: &str) -> (i32, String) {
    let path = lab.controller.join("input");
    fs::write(&path, input).expect("the input");
    let mut command = lab.command("esapply", &[&["tool"], words].concat());
    let output = command.stdin(fs::File::open(path).expect("the input")).output().expect("esapply");
    let printed = String::from_utf8_lossy(&output.stdout).into_owned();
    println!("$ {words:?}: {}\n{printed}{}", output.status, String::from_utf8_lossy(&output.stderr));
    (output.status.code().unwrap_or(-1), printed)
}

#[test]
fn the_client_of_redis_logs_in_and_a_failed_start_is_explained() {
    let lab = Lab::new("tools-redis", REDIS);
    let path = lab.controller.join("modules/redis.kdl");
    let module = fs::read_to_string(&path).expect("the module");
    fs::write(path, module.replace("ready within=\"60s\"", "ready within=\"6s\"")).expect("the module");
    let lab = converged(lab);
    assert_eq!(tool(&lab, &["redis", "cli", "-x", "SET", "a $(key)"], "it's"), (0, "OK\n".to_owned()));
    assert_eq!(tool(&lab, &["redis", "cli"], "GET 'a $(key)'\n"), (0, "it's\n".to_owned()));
    assert_eq!(tool(&lab, &["redis@node2", "cli", "DBSIZE"], ""), (0, "0\n".to_owned()));
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    assert!(lab.esplan(&["history"]).expect(0).stdout.contains("esapply -v tool redis@node2 cli DBSIZE"));
    assert_eq!(lab.esplan(&["logs", "redis", "--grep", "Ready to accept"]).expect(0).stdout.lines().count(), 2);
    assert_eq!(lab.esplan(&["logs", "redis", "--errors"]).expect(0).stdout, "");

    lab.edit("password \"word\";", "password \"word\"; config { maxclients \"many\"; }");
    assert!(quoted_errors(&lab.esapply(&[]).expect(4).text()).contains("maxclients"));
    assert!(lab.esplan(&["logs", "redis", "--errors"]).expect(0).stdout.contains("maxclients"));
}

/// Creates a topic, writes and reads a message, interrupts the consumer, and finds its offset.
fn use_the_tools_of_kafka(lab: &Lab) {
    assert_eq!(tool(lab, &["kafka", "topics", "--create", "--topic", "orders"], "").0, 0);
    assert_eq!(tool(lab, &["kafka", "console-producer", "--topic", "orders"], "it's $(one)\n"), (0, String::new()));
    let consume = ["tool", "kafka", "console-consumer", "--topic", "orders", "--group", "shop", "--from-beginning"];
    let mut consumer = lab.command("esapply", &consume).stdout(Stdio::piped()).spawn().expect("esapply");
    let mut messages = BufReader::new(consumer.stdout.take().expect("a pipe")).lines();
    assert_eq!(messages.next().expect("a message").expect("text"), "it's $(one)");
    signal(consumer.id(), "INT");
    assert_eq!(consumer.wait().expect("its end").code(), Some(130));
    let (code, groups) = tool(lab, &["kafka", "consumer-groups", "--describe", "--group", "shop"], "");
    let offset_end_lag =
        groups.lines().find(|line| line.starts_with("shop")).map(|line| line.split_whitespace().skip(3).take(3));
    assert_eq!((code, offset_end_lag.map(Vec::from_iter)), (0, Some(vec!["1", "1", "0"])));
}

fn has_logged(lab: &Lab, instances: &[&str]) {
    let logs = lab.esplan(&["logs", "all", "--since", "30m"]).expect(0).stdout;
    for name in instances {
        assert!(logs.lines().any(|line| line.contains(&format!("Z {name} ")) && line.contains("INFO")), "{name}");
    }
}

#[test]
#[ignore = "starts Java ten times"]
fn the_tools_of_services_with_tls_need_no_address_and_no_login() {
    let lab = converged(Lab::new("tools-tls", JAVA));
    use_the_tools_of_kafka(&lab);
    let bulk = "{\"index\":{}}\n{\"text\":\"größe\"}\n";
    assert_eq!(tool(&lab, &["opensearch", "request", "POST", "/notes/_bulk?refresh", "-"], bulk).0, 0);
    assert!(tool(&lab, &["opensearch", "request", "/notes/_search?q=größe OR other"], "").1.contains("größe"));
    assert_eq!(tool(&lab, &["opensearch", "request", "GET", "/absent"], "").0, 1);
    has_logged(&lab, &["kafka-controller@node1", "kafka-broker@node2", "opensearch@node1"]);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}

#[test]
#[ignore = "starts Java ten times"]
fn the_tools_work_with_an_own_certificate_and_a_failed_start_is_explained() {
    let lab = converged(Lab::new("tools-certificate", WITH_ZOOKEEPER));
    use_the_tools_of_kafka(&lab);
    assert!(tool(&lab, &["zookeeper", "cli", "ls", "/kafka/brokers/topics"], "").1.contains("orders"));
    // In the zone of the host, the entries of ZooKeeper would be hours old.
    has_logged(&lab, &["kafka@node1", "zookeeper@node1"]);

    lab.edit("heap \"256m\";", "heap \"256m\"; limits ready=\"40s\"; config { metric.reporters \"no.Such\"; };");
    let failed = lab.esapply(&["--waive", "kafka.only-copy=one broker"]).expect(4);
    assert!(quoted_errors(&failed.text()).contains("no.Such"));
}
