//! The same for Kafka: every parameter of its module on running brokers, one of the newest version and three of the oldest
//! one that accepts new values while it runs.

use super::{OUTAGE, each_planned, identity, table, with};
use crate::lab::Lab;
use crate::reference::java;
use std::fs;

const CLUSTER: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { supervisord "4.3.0"; jdk "11.0.13"; zookeeper "3.4.13"; kafka "2.1.1"; }
rollout { canary 1 soak="0s"; batch 1; on-failure "stop"; }
hosts { "node[1-3]" address="{network}.[1-3]" transport="local"; }
roles {
    zookeeper on="node1" { heap "64m"; }
    kafka on="node1" { heap "160m"; }
}
"#;

const ROLE: &str = "kafka on=\"node1\" { heap \"160m\"; }";

/// Parameters that these brokers can't be planned with.
const ELSEWHERE: &[(&str, &str)] = &[
    ("replication-factor", COPIES),
    ("min-insync-replicas", COPIES),
    ("listener", SECURITY),
    ("certificate", SECURITY),
    ("certificate-key", SECURITY),
    ("keystore", SECURITY),
    ("ca", SECURITY),
    ("broker-user", SECURITY),
    ("broker-password", SECURITY),
    ("password-phase", "es_cluster sets it while nodes change their password: tests/live/rotation.rs"),
    ("user", SECURITY),
    ("acls", SECURITY),
    ("super-users", SECURITY),
    ("topic", SECURITY),
    ("account", TLS),
    ("second-controller-listener", TLS),
    ("metadata", CONTROLLERS),
    ("process-roles", CONTROLLERS),
    ("controller-port", CONTROLLERS),
    ("quorum", CONTROLLERS),
];

const COPIES: &str = "one broker has one copy of everything either way: on three brokers below";
const SECURITY: &str = "it belongs to a secured platform: tests/live/listeners.rs";
const TLS: &str = "it needs a secured version without ZooKeeper: tests/live/secure_kafka";
const CONTROLLERS: &str = "it needs a version without ZooKeeper: tests/live/controllers.rs";

/// The value of a setting that a broker has logged at its last start.
fn started_with(lab: &Lab, host: &str, name: &str) -> Option<String> {
    let log = fs::read_to_string(lab.prefix(host).join("log/kafka/server.log")).expect("a log");
    let last = log.rsplit("KafkaConfig values:").next()?.to_owned();
    last.lines().find_map(|line| line.trim().strip_prefix(name)?.strip_prefix(" = ").map(str::to_owned))
}

/// The command line and the environment of the broker's process.
fn process(lab: &Lab) -> String {
    let pid = lab.pid("kafka", "node1");
    ["cmdline", "environ"].map(|file| fs::read_to_string(format!("/proc/{pid}/{file}")).expect("it runs")).concat()
}

/// Whether the process and its log show the value of the table for a parameter that needs a restart.
fn runs_with(lab: &Lab, param: &str) -> bool {
    let is = |name: &str, value: &str| started_with(lab, "node1", name).as_deref() == Some(value);
    match param {
        "port" => started_with(lab, "node1", "listeners").is_some_and(|listeners| listeners.contains(":9093")),
        "chroot" => started_with(lab, "node1", "zookeeper.connect").is_some_and(|path| path.ends_with("/other")),
        "zookeeper-session-timeout" => is("zookeeper.session.timeout.ms", "9000"),
        "inter-broker-protocol-version" => is("inter.broker.protocol.version", "1.1"),
        "log-message-format-version" => is("log.message.format.version", "1.1"),
        "num-partitions" => is("num.partitions", "3"),
        "replication-factor" => is("default.replication.factor", "2"),
        "unclean-leader-election" => is("unclean.leader.election.enable", "true"),
        "offsets-partitions" => is("offsets.topic.num.partitions", "10"),
        "auto-create-topics" => is("auto.create.topics.enable", "true"),
        "heap" => process(lab).contains("-Xmx512m"),
        "gc" => process(lab).contains("-XX:+UseSerialGC"),
        "jvm-options" => process(lab).contains("\0-Dx=1\0"),
        other => panic!("{other} restarts, and this test has no check for its value"),
    }
}

/// The settings that a broker was given while it runs, from Kafka's own tool.
fn told(lab: &Lab, number: u8, more: &[&str]) -> String {
    let address = format!("{}:9092", lab.address(number));
    let broker = number.to_string();
    let words = ["--bootstrap-server", &address, "--entity-type", "brokers", "--entity-name", &broker];
    java(lab, "node1", ("kafka", "libs"), "kafka.admin.ConfigCommand", &[&words, more].concat())
}

/// Whether a broker was given the value of the table while it runs.
fn is_told(lab: &Lab, number: u8, param: &str) -> bool {
    let value = match param {
        "retention" => "log.retention.ms=86400000",
        "segment-size" => "log.segment.bytes=67108864",
        "min-insync-replicas" => "min.insync.replicas=1",
        other => panic!("{other} is taken while it runs, and this test has no check for its value"),
    };
    told(lab, number, &["--describe"]).contains(&format!("{value} "))
}

#[test]
#[ignore = "a broker starts twice, and stops as the last one of its cluster: `./test accept`"]
fn each_parameter_does_what_the_table_says() {
    let lab = Lab::new("effects-log", CLUSTER);
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    each_planned(&lab, "kafka", ROLE, ELSEWHERE);
    let before = identity(&lab, "kafka", "node1");
    let (mut restarts, mut role) = (Vec::new(), ROLE.to_owned());
    for (param, value, effect) in table("kafka") {
        if ELSEWHERE.iter().any(|(one, _)| *one == param) {
            continue;
        }
        match effect.as_str() {
            "restart" => {
                assert!(!runs_with(&lab, &param), "{param} was there before");
                restarts.push((param, value));
            }
            "live" | "nothing" => {
                let live = effect == "live";
                assert!(!live || !is_told(&lab, 1, &param), "{param} is told before");
                let said = with(ROLE, &format!("{param} {value};"));
                lab.edit(&role, &said);
                role = said;
                let applied = lab.esapply(&[]).expect(0).text();
                assert!(!live || is_told(&lab, 1, &param), "{param}: {applied}");
                assert!(live || !applied.contains(&format!("set {param} ")), "{param}: {applied}");
                assert_eq!(identity(&lab, "kafka", "node1"), before, "{param}");
                lab.esplan(&["--detailed-exitcode"]).expect(0);
            }
            other => panic!("{param}: this test has no check for the effect `{other}`"),
        }
    }
    // All parameters that need a restart, in one restart.
    let all: Vec<String> = restarts.iter().map(|(param, value)| format!("{param} {value};")).collect();
    lab.edit(&role, &with(ROLE, &all.join(" ")));
    lab.esapply(&["--waive", OUTAGE]).expect(0);
    assert_ne!(identity(&lab, "kafka", "node1"), before);
    for (param, _) in &restarts {
        assert!(runs_with(&lab, param), "{param}: {:?}", started_with(&lab, "node1", "zookeeper.connect"));
    }
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}

#[test]
#[ignore = "three brokers start twice: `./test accept`"]
fn broker_settings_reach_one_broker_first_and_drift_is_restored() {
    let lab = Lab::new(
        "effects-brokers",
        &CLUSTER.replace("2.1.1", "1.1.0").replace("kafka on=\"node1\"", "kafka on=\"node[1-3]\""),
    );
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    let before = lab.pids("kafka");
    let role = ROLE.replace("node1", "node[1-3]");
    let said = with(&role, "retention \"1d\"; segment-size \"64m\"; min-insync-replicas 1;");
    lab.edit(&role, &said);
    let plan = lab.esplan(&["--detailed-exitcode"]).expect(2).text();
    assert!(plan.contains("log-defaults") && !plan.contains("restart kafka"), "{plan}");
    lab.esapply(&[]).expect(0);
    for number in 1..=3 {
        for param in ["retention", "segment-size", "min-insync-replicas"] {
            assert!(is_told(&lab, number, param), "{param} of node{number}");
        }
    }
    assert_eq!(lab.pids("kafka"), before, "nothing was restarted");
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    // An operator gives one broker other values: the declared one is restored, and the other one stays.
    told(&lab, 2, &["--alter", "--add-config", "log.retention.ms=1000,log.cleaner.threads=2"]);
    let drift = lab.esplan(&["--detailed-exitcode"]).expect(2).text();
    assert!(drift.contains("1000") && drift.contains("kafka@node2"), "{drift}");
    lab.esapply(&[]).expect(0);
    let kept = told(&lab, 2, &["--describe"]);
    assert!(kept.contains("log.retention.ms=86400000 ") && kept.contains("log.cleaner.threads=2 "), "{kept}");
    assert_eq!(lab.pids("kafka"), before, "nothing was restarted");
    // Another replication factor restarts each broker. Values that were given while they ran stay.
    lab.edit(&said, &with(&said, "replication-factor 2;"));
    lab.esapply(&[]).expect(0);
    assert!(lab.pids("kafka").iter().zip(&before).all(|(now, then)| now != then), "all were restarted");
    assert!(runs_with(&lab, "replication-factor") && is_told(&lab, 3, "retention"));
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}
