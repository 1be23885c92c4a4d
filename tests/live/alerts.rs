//! Real `ElastAlert` on a real Elasticsearch: a document that matches causes an alert, a new rule needs no restart, and
//! a second instance takes over.

use crate::lab::{Lab, until};
use crate::look::http;
use std::fs;
use std::process::Command;
use std::time::Duration;

const CLUSTER: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { supervisord "4.3.0"; jdk "11.0.13"; elasticsearch "6.7.0"; elastalert "2.2.3"; }
rollout { canary 1 soak="1s"; batch 1; on-failure "rollback"; }
hosts { "node[1-2]" address="{network}.[1-2]" transport="local"; }
roles {
    elasticsearch on="node1" { heap "160m"; config { cluster.routing.allocation.disk.threshold_enabled #false; }; }
    elastalert on="node2" { rules "rules/"; run-every "2s"; buffer-time "10m"; }
}
"#;

pub fn rule(lab: &Lab, name: &str, word: &str) {
    let text = format!(
        "name: {name}\ntype: any\nindex: app-*\nfilter:\n- query:\n    query_string:\n      query: \"message:{word}\"\nalert:\n- debug\n"
    );
    fs::create_dir_all(lab.controller.join("rules")).expect("the folder");
    fs::write(lab.controller.join(format!("rules/{name}.yaml")), text).expect("a rule");
}

fn index(lab: &Lab, message: &str) {
    let now = Command::new("date").args(["-u", "+%Y-%m-%dT%H:%M:%SZ"]).output().expect("date");
    let now = String::from_utf8(now.stdout).expect("text");
    let body = format!(r#"{{"@timestamp":"{}","message":"{message}"}}"#, now.trim());
    let answer = http("POST", &lab.address(1), 9200, "/app-1/_doc?refresh=true", Some(&body)).expect("an answer");
    assert_eq!(answer.0, 201, "{}", answer.1);
}

fn said(lab: &Lab, word: &str) -> bool {
    fs::read_to_string(lab.prefix("node2").join("log/elastalert/console.log")).unwrap_or_default().contains(word)
}

#[test]
#[ignore = "a minute"]
fn a_document_that_matches_makes_an_alert_and_a_rule_is_taken_up_without_a_restart() {
    let lab = Lab::new("alerts", CLUSTER);
    rule(&lab, "boom", "boom");
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    index(&lab, "boom");
    until("the alert", Duration::from_mins(1), || said(&lab, "Alert for boom"));
    assert!(lab.esplan(&["status"]).expect(0).text().contains("rules ran at "), "by its own records");
    // A rule is a file: the plan shows its difference, and no restart.
    let pid = lab.pid("elastalert", "node2");
    rule(&lab, "later", "crash");
    let plan = lab.esplan(&["--detailed-exitcode"]).expect(2).text();
    assert!(plan.contains("rules/later.yaml"), "{plan}");
    lab.esapply(&[]).expect(0);
    assert_eq!(lab.pid("elastalert", "node2"), pid, "it goes on");
    index(&lab, "crash");
    until("the alert of the new rule", Duration::from_mins(1), || said(&lab, "Alert for later"));
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    lab.edit("elastalert on=\"node2\"", "elastalert on=\"node[1-2]\"");
    lab.esapply(&[]).expect(0);
    lab.run("esapply", &["stop", "elastalert@node2", "--yes"]).expect(0);
    until("a run on node1", Duration::from_mins(1), || lab.esplan(&["status"]).text().contains("Z on node1"));
}

/// If one probe saw a run and the next one did not, a healthy canary would fail its soak.
#[test]
#[ignore = "a minute"]
fn the_last_run_is_the_same_while_the_copies_of_the_records_differ() {
    let two_nodes = CLUSTER.replace("elasticsearch on=\"node1\"", "elasticsearch on=\"node[1-2]\"");
    // With the usual pause between runs, a record counts for minutes.
    let lab = Lab::new("alert-copies", &two_nodes.replace("run-every \"2s\"; ", ""));
    rule(&lab, "boom", "boom");
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    let records = |method: &str, path: &str, body: Option<&str>| {
        let path = format!("/elastalert_status_status/{path}");
        let (status, text) = http(method, &lab.address(1), 9200, &path, body).expect("an answer");
        assert!(status < 300, "{path}: {text}");
        text
    };
    http("GET", &lab.address(1), 9200, "/_cluster/health?wait_for_status=green", None).expect("an answer");
    records("PUT", "_settings", Some(r#"{"refresh_interval": "-1"}"#));
    records("POST", "_refresh", None);
    records("PUT", "_doc/latest", Some(r#"{"@timestamp": "2100-01-01T00:00:00Z"}"#));
    // This refreshes only the copy that answers.
    records("GET", "_doc/latest?realtime=false&refresh=true", None);
    let is_found = || records("GET", "_search?q=_id:latest", None).contains("2100-01-01");
    assert_ne!(is_found(), is_found(), "the copies differ, and answer in turn");

    let shows_latest = || {
        let status = lab.esplan(&["status"]).expect(0).text();
        assert!(status.contains("rules ran at "), "{status}");
        status.contains("2100-01-01")
    };
    let first = shows_latest();
    assert_eq!(shows_latest(), first);
    is_found();
    assert_eq!(shows_latest(), first, "after the search of another client");
}
