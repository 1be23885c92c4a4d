//! Changes that leave every process healthy and stop the lines, on real Collectors, Kafka and OpenSearch.

use crate::flow_support::{Ask, LineCount, LineWriter, ask_open, await_lines, documents, provide_collector};
use crate::ingest_build::provide_ingest_build;
use crate::lab::{Lab, until};
use crate::secured::ca;
use crate::secured_search::{OPS, SearchClient, put, write_files};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fs;
use std::time::Duration;

const PATIENCE: Duration = Duration::from_mins(4);

/// The exit code of a run with a failed step.
const FAILED: i32 = 4;

const CLUSTER: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions {
    supervisord "4.3.0"; jdk "17.0.9"; kafka "4.4.0"
    /* search version */
}
rollout { canary 1 soak="1s"; batch 1; on-failure "rollback"; }
hosts {
    "node[1-3]" address="{network}.[1-3]" transport="local"
    "app[1-2]" address="{network}.[4-5]" transport="local"
}
secrets {
    secret "ca-key" "first.key" from="file"
    secret "ops" "ops.password" from="file"
    secret "app" "app.password" from="file"
}
ca "internal" certificate="first.pem" key="ca-key"
roles {
    opensearch on="node1" {
        heap "400m"; config { cluster.routing.allocation.disk.threshold_enabled #false; }
        /* opensearch */
    }
    shipper on="app[1-2]" {
        on "app1" { logs "app" files="/var/tmp/es_cluster/{cluster}/apps/app1/app.log"; }
        on "app2" { logs "app" files="/var/tmp/es_cluster/{cluster}/apps/app2/app.log"; }
        /* shipper */
    }
    pulse on="app1" {
        /* pulse */
    }
    /* roles */
}
"#;

const OPEN_VERSION: (&str, &str) = ("/* search version */", r#"opensearch "2.19.1""#);
const SECURED_VERSION: (&str, &str) =
    ("/* search version */", r#"opensearch "2.19.4" { plugin "opensearch-security" "2.19.4.0"; }"#);

const KAFKA_ROLES: &str = r#"kafka on="node[1-3]" {
        tls ca="internal"; broker-password "ops"; acls "strict"
        heap "256m"; offsets-partitions 3
        account "apps" password="app" reads="log-lines" writes="log-lines"
        /* kafka */
        config {
            controller.quorum.election.timeout.ms 3000; controller.quorum.fetch.timeout.ms 8000
            /* brokers */
        }
    }
    indexer on="node1""#;

/// A platform whose two applications write lines.
struct FlowingLab {
    writers: [LineWriter; 2],
    lab: Lab,
}

/// What a run has printed last, and its JUnit report.
struct JudgedRun {
    text: String,
    junit: String,
}

impl JudgedRun {
    #[track_caller]
    fn says(self, parts: &[&str]) -> Self {
        assert!(parts.iter().all(|part| self.text.contains(part)), "{parts:?} in\n{}", self.text);
        self
    }

    /// The line with its heartbeats.
    fn cost(&self) -> &str {
        self.text.lines().rfind(|line| line.starts_with("heartbeats: ")).expect("a report of heartbeats")
    }
}

impl FlowingLab {
    /// Each pair is a comment in [`CLUSTER`], and the lines in front of it.
    fn converged(name: &str, lines: &[(&str, &str)]) -> Self {
        let add = |text: String, (place, lines): &(&str, &str)| text.replace(place, &format!("{lines}\n{place}"));
        let lab = Lab::new(name, &lines.iter().fold(CLUSTER.to_owned(), add));
        if lines.contains(&SECURED_VERSION) {
            provide_ingest_build(&lab, "2.19.4");
        }
        provide_collector(&lab);
        write_files(&lab, &[("first", &ca("first"))]);
        // The clock of app2 is an hour ahead.
        let script = lab.controller.join("modules/pulse/pulse.sh");
        let text = fs::read_to_string(&script).expect("the script");
        let (clock, ahead) = ("now=$(date +%s%3N)", "case $PWD in */app2/*) now=$((now + 3600000)) ;; esac");
        assert!(text.contains(clock));
        fs::write(script, text.replace(clock, &format!("{clock}; {ahead}"))).expect("the script");
        let writers = ["app1", "app2"].map(|host| LineWriter::start(&lab, host, 5));
        lab.esplan(&["lock"]).expect(0);
        let flowing = Self { writers, lab };
        flowing.apply(&[], 0).says(&[" sent, 0 missing"]);
        flowing
    }

    #[track_caller]
    fn apply(&self, args: &[&str], exit_code: i32) -> JudgedRun {
        let text = self.lab.esapply(&[args, &["--junit", "run.xml"]].concat()).expect(exit_code).text();
        println!("{text}");
        JudgedRun { text, junit: fs::read_to_string(self.lab.controller.join("run.xml")).expect("a report") }
    }

    /// Waits until `esplan status` has these states for the two hosts, and returns the hosts.
    #[track_caller]
    fn await_states(&self, states: [&str; 2]) -> Value {
        let mut hosts = Value::Null;
        until(&format!("{states:?}"), PATIENCE, || {
            let status: Value =
                serde_json::from_str(&self.lab.esplan(&["status", "--format", "json"]).stdout).expect("JSON");
            hosts = status["heartbeats"]["hosts"].clone();
            hosts[0]["state"] == states[0] && hosts[1]["state"] == states[1]
        });
        println!("{}", self.lab.esplan(&["status"]).text());
        hosts
    }

    fn plans_a_setting(&self, args: &[&str]) -> bool {
        self.lab.esplan(&[args, &["--format", "json"]].concat()).expect(0).stdout.contains("\"not-settled\"")
    }

    /// Makes an edit whose setting stops the lines. Afterwards the service has what the file said before.
    #[track_caller]
    fn setting_goes_back(&self, [from, to]: [&str; 2], args: &[&str], setting: &str) {
        self.lab.edit(from, to);
        assert!(self.plans_a_setting(args));
        let put_back = format!("the setting {setting} was put back");
        self.apply(args, FAILED).says(&["lines do not arrive after the change", &put_back, " sent, 0 missing"]);
        self.lab.edit(to, from);
        assert!(!self.plans_a_setting(&[]));
    }

    #[track_caller]
    fn has_every_line_once(self, ask: Ask<'_>) {
        let written = self.writers.map(LineWriter::finish);
        assert_eq!(await_lines(ask, &written, PATIENCE), LineCount::default());
        println!("{written:?}: 0 missing, 0 twice");
    }
}

/// How many numbers the index lacks below the highest one of each series.
fn gaps(ask: Ask<'_>) -> usize {
    let mut by_series: BTreeMap<String, Vec<usize>> = BTreeMap::new();
    for document in documents(ask, &json!({"exists": {"field": "heartbeat.number"}})).expect("an answer") {
        let number = document["heartbeat"]["number"].to_string().trim_matches('"').parse().expect("a number");
        by_series.entry(document["heartbeat"]["series"].to_string()).or_default().push(number);
    }
    assert!(!by_series.is_empty(), "the index has no heartbeat");
    by_series.values().map(|numbers| numbers.iter().max().expect("one") - numbers.len()).sum()
}

#[test]
#[ignore = "four Java services, and three gates that wait until their limit"]
fn a_smaller_limit_of_messages_and_a_wrong_permission_in_kafka_go_back() {
    let login = ("/* shipper */", r#"kafka-user "apps"; kafka-password "app""#);
    let times = ("/* pulse */", r#"within "1m""#);
    let flowing =
        FlowingLab::converged("heartbeats-kafka", &[OPEN_VERSION, ("/* roles */", KAFKA_ROLES), login, times]);
    let lab = &flowing.lab;
    let brokers = lab.pids("kafka");

    let smaller_limit = ["/* kafka */", r#"topic "log-lines" max.message.bytes=100000"#];
    flowing.setting_goes_back(smaller_limit, &[], "topics of kafka");
    let only_reading = [r#"writes="log-lines""#, "/* no writes */"];
    flowing.setting_goes_back(only_reading, &["--waive", "kafka.revoke=a test"], "undeclared-acls of kafka");
    assert_eq!(lab.pids("kafka"), brokers);

    lab.edit("/* brokers */", "socket.request.max.bytes 100000");
    let back = "is back at its previous generation";
    flowing.apply(&[], FAILED).says(&["lines do not arrive after the change of kafka@node", back, " sent, 0 missing"]);
    let restarted = lab.pids("kafka").into_iter().zip(brokers).filter(|(now, before)| now != before);
    assert_eq!(restarted.count(), 1);

    flowing.await_states(["arriving"; 2]);
    let ask = ask_open(&lab.address(1));
    assert_eq!(gaps(&ask), 0);
    flowing.has_every_line_once(&ask);
}

#[test]
#[ignore = "several gates wait until their limit"]
fn dropped_heartbeats_are_counted_and_a_wrong_role_in_opensearch_goes_back() {
    let security = ("/* opensearch */", r#"tls ca="internal"; user "ops"; password "ops""#);
    let login = ("/* shipper */", r#"search-user "apps"; search-password "app""#);
    let times = ("/* pulse */", r#"late "20s"; within "30s""#);
    let flowing = FlowingLab::converged("heartbeats-search", &[SECURED_VERSION, security, login, times]);
    let lab = &flowing.lab;
    let search = SearchClient::new(lab, 1, Some(OPS));
    let ask = |method: &str, path: &str, body: Option<&Value>| {
        let (status, answer) = search.send(method, path, body);
        (200..300).contains(&status).then_some(answer)
    };

    let dropping = r#"config {
        exporters { nop #null; }
        service { pipelines { "logs/heartbeat" { exporters "nop" list=#true; } } }
    }"#;
    let other_shipper = lab.pid("shipper", "app2");
    lab.edit("/* shipper */", dropping);
    let run =
        flowing.apply(&[], FAILED).says(&["after the change of shipper@app1", "is back at its previous generation"]);
    let dropped = gaps(&ask);
    assert!(dropped > 0 && run.cost().contains(&format!(" sent, {dropped} missing")), "{dropped}: {}", run.cost());
    assert!(run.junit.contains(&format!(" sent, {dropped} missing")), "{}", run.junit);
    let history = lab.esplan(&["history"]).expect(0).stdout;
    println!("{history}");
    assert!(history.contains(run.cost()) && lab.pid("shipper", "app2") == other_shipper);
    lab.edit(dropping, "/* shipper */");
    lab.esapply(&[]).expect(0);

    let wrong_role =
        r#"security-role "es_cluster-shipper" cluster="cluster_composite_ops" indices="logs-*" allow="crud""#;
    flowing.setting_goes_back([security.0, wrong_role], &[], "security-roles of opensearch");

    // A flow that is broken before a run does not block its repair.
    lab.edit(security.0, wrong_role);
    flowing.apply(&["--waive", "pulse.heartbeats=a test"], 0);
    flowing.await_states(["late"; 2]);
    lab.edit(wrong_role, security.0);
    flowing.apply(&[], 0).says(&["before the run none arrived from app1, app2", " sent, 0 missing"]);

    // The old password ends before the shippers have the new one.
    put(lab, "app.password", "second of app");
    flowing.apply(&[], 0).says(&[" sent, 0 missing"]);

    lab.run("esapply", &["stop", "shipper@app2", "--yes"]).expect(0);
    let restart = lab.run("esapply", &["restart", "pulse@app1", "--yes"]).expect(0).text();
    assert!(restart.contains(" sent, 0 missing") && restart.contains("not counted: app2"), "{restart}");
    lab.run("esapply", &["start", "shipper@app2", "--yes"]).expect(0);

    let hosts = flowing.await_states(["arriving"; 2]);
    assert_eq!((&hosts[0]["missing"], &hosts[1]["missing"]), (&dropped.into(), &0.into()));
    assert!(hosts[1]["delay"].as_u64().is_some(), "a clock that is off makes no heartbeat late");
    flowing.has_every_line_once(&ask);
}
