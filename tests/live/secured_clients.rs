//! Clients of real services that are secured as the manual says: OpenSearch by `certificate` alone, Kafka by its listeners.

use crate::alerts::rule;
use crate::elasticsearch::{HASH, PASSWORD, SECRETS};
use crate::ingest_build::provide_ingest_build;
use crate::lab::{Lab, alive, signal, try_signal, until};
use crate::look;
use crate::secured::{ca, certify};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::fs;
use std::process::Command;
use std::time::{Duration, SystemTime};

const SEARCH: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions {
    supervisord "4.3.0"; jdk "17.0.9"; curator "5.8.4"; elastalert "2.19.0"
    opensearch "2.19.4" { plugin "opensearch-security" "2.19.4.0"; }
}
rollout { canary 1 soak="1s"; batch 1; on-failure "rollback"; }
hosts { "node[1-3]" address="{network}.[1-3]" transport="local"; }
roles {
    opensearch on="node[1-3]" {
        heap "320m"; certificate "node.pem"; certificate-key "key"; ca "ca.pem"
        user "ops"; password "password"; account "ops" hash="hash" roles="all_access"
        config { cluster.routing.allocation.disk.threshold_enabled #false; }
    }
    elastalert on="node1" { rules "rules/"; run-every "3s"; search-user "ops"; search-password "password"; }
    curator on="node[1-3]" {
        delete-after 7; shard-size "1g"; search-user "ops"; search-password "password"
        schedule "delete" every="10s"
    }
}
"#;

/// What a node logs about a request without TLS.
const PLAINTEXT: &str = "not an SSL/TLS record";
const PATIENCE: Duration = Duration::from_mins(3);

/// Writes `node.pem` and `node.key` for all hosts, their CA, and the password of `ops`.
fn write_credentials(lab: &Lab) {
    let authority = ca("platform");
    certify(lab, &authority, (1..=3).map(|host| lab.address(host)).collect(), "node");
    for (name, text) in [("ca.pem", &*authority.pem()), ("ops.hash", HASH), ("ops.password", PASSWORD)] {
        fs::write(lab.controller.join(name), text).expect(name);
    }
}

/// The answer of the first node that accepts the request.
fn request(lab: &Lab, method: &str, path: &str, body: Option<&Value>) -> Option<Value> {
    (1..=3).find_map(|host| {
        let mut curl = Command::new("curl");
        curl.args(["-sf", "-m", "30", "--noproxy", "*", "-X", method, "-u", &format!("ops:{PASSWORD}"), "--cacert"]);
        curl.arg(lab.controller.join("ca.pem")).arg(format!("https://{}:9200{path}", lab.address(host)));
        if let Some(body) = body {
            curl.args(["-H", "Content-Type: application/json", "-d", &body.to_string()]);
        }
        serde_json::from_slice(&curl.output().expect("curl").stdout).ok()
    })
}

/// The runs of the scheduled job in a state, from its record in OpenSearch.
fn runs(lab: &Lab, state: &str) -> Vec<Value> {
    let path = format!("/es_cluster-jobs/_doc/{}.curator%2Bdelete", lab.cluster);
    let document = request(lab, "GET", &path, None).unwrap_or_default();
    let record: Value = serde_json::from_str(document["_source"]["record"].as_str().unwrap_or("{}")).expect("a record");
    record["runs"].as_array().into_iter().flatten().filter(|run| run["state"] == state).cloned().collect()
}

fn indices(lab: &Lab) -> Option<Vec<String>> {
    let rows = request(lab, "GET", "/_cat/indices/logs-*?format=json&h=index", None)?;
    rows.as_array()?.iter().map(|row| row["index"].as_str().map(str::to_owned)).collect()
}

fn the_schedule_deletes(lab: &Lab, index: &str) {
    let made = || request(lab, "PUT", &format!("/{index}?wait_for_active_shards=0"), None).is_some();
    until("an old index", PATIENCE, made);
    until("its deletion", PATIENCE, || indices(lab).is_some_and(|names| !names.iter().any(|name| name == index)));
}

fn elastalert_alerts(lab: &Lab) {
    let now = humantime::format_rfc3339_seconds(SystemTime::now()).to_string();
    request(lab, "POST", "/app-1/_doc?refresh=true", Some(&json!({ "@timestamp": now, "message": "boom" })))
        .expect("a document");
    let console = lab.prefix("node1").join("log/elastalert/console.log");
    until("the alert", PATIENCE, || fs::read_to_string(&console).unwrap_or_default().contains("Alert for boom"));
}

/// No registry has the plugin for policies. So this only shows that the request passes TLS and the login, and that the
/// canary returns to a generation without policies.
fn a_lifecycle_policy_reaches_the_service(lab: &Lab) {
    fs::write(lab.controller.join("logs.json"), r#"{"default_state": "hot", "states": [{"name": "hot"}]}"#)
        .expect("a policy");
    lab.edit("heap \"320m\"", "lifecycle \"logs.json\"; heap \"320m\"");
    let failed = lab.esapply(&["--waive", "setting-unread=the plugin is missing"]).expect(4).text();
    assert!(failed.contains("no handler found for uri [/_plugins/_ism/policies/logs]"), "{failed}");
    assert!(failed.contains("roll back: reload: done"), "{failed}");
}

/// Kills the supervisor of a host, its scheduler and its node.
fn lose(lab: &Lab, host: &str) {
    // A host that is lost in the middle of a run keeps the job until its time limit of an hour has passed.
    until("a pause between two runs", PATIENCE, || {
        signal(lab.pid("scheduler", host), "STOP");
        let is_busy = runs(lab, "running").iter().any(|run| run["host"] == host);
        if is_busy {
            signal(lab.pid("scheduler", host), "CONT");
            until("the end of its run", PATIENCE, || runs(lab, "running").iter().all(|run| run["host"] != host));
        }
        !is_busy
    });
    let supervisor = fs::read_to_string(lab.prefix(host).join("run/supervisord.pid")).expect("its supervisor");
    let pids = [supervisor.trim().parse().expect("a pid"), lab.pid("scheduler", host), lab.pid("opensearch", host)];
    for pid in pids {
        // The kernel hangs up on a stopped child when its parent ends, so the scheduler may be gone already.
        try_signal(pid, "KILL");
    }
    until("the end of the host", PATIENCE, || !pids.into_iter().any(alive));
}

fn node_log(lab: &Lab, host: &str) -> String {
    fs::read_to_string(lab.prefix(host).join(format!("log/opensearch/{}.log", lab.cluster))).expect("its log")
}

#[test]
#[ignore = "CI has a secured OpenSearch in `story`"]
fn clients_and_scheduled_jobs_work_on_a_secured_opensearch() {
    let lab = Lab::new("secured-search", &SEARCH.replace("roles {", SECRETS));
    provide_ingest_build(&lab, "2.19.4");
    write_credentials(&lab);
    rule(&lab, "boom", "boom");
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);

    elastalert_alerts(&lab);
    the_schedule_deletes(&lab, "logs-2020.01.01");
    let reindexed = lab.run("esapply", &["run", "reindex", "--yes"]).expect(0).text();
    assert!(reindexed.contains("OpenSearch 3 can read all indices"), "{reindexed}");
    lab.run("esapply", &["run", "tomorrow", "--yes"]).expect(0);
    assert_eq!(indices(&lab).expect("an answer").len(), 1, "tomorrow's index");
    a_lifecycle_policy_reaches_the_service(&lab);

    let last = runs(&lab, "done").pop().expect("a run");
    let lost = last["host"].as_str().expect("its host");
    lose(&lab, lost);
    the_schedule_deletes(&lab, "logs-2020.01.02");
    until("a run on another host", PATIENCE, || runs(&lab, "done").pop().is_some_and(|run| run["host"] != lost));
    let done = runs(&lab, "done");
    let times: BTreeSet<&str> = done.iter().filter_map(|run| run["due"].as_str()).collect();
    assert_eq!(times.len(), done.len(), "a time has two runs: {done:?}");

    for host in ["node1", "node2", "node3"] {
        assert!(!node_log(&lab, host).contains(PLAINTEXT), "{host} got a request without TLS");
    }
    let survivor = if lost == "node1" { 2 } else { 1 };
    look::http("GET", &lab.address(survivor), 9200, "/", None);
    until("a node logs such a request", PATIENCE, || node_log(&lab, &format!("node{survivor}")).contains(PLAINTEXT));
}

const KAFKA: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { supervisord "4.3.0"; jdk "17.0.9"; kafka "4.4.0"; metricbeat "7.12.1"; }
rollout { canary 1 soak="1s"; batch 1; on-failure "rollback"; }
hosts { "node[1-2]" address="{network}.[1-2]" transport="local"; }
roles {
    kafka on="node1" {
        heap "256m"; certificate "node.pem"; certificate-key "key"; ca "ca.pem"
        listener "internal" port=9092 protocol="ssl" client-auth="required"
        listener "clients" port=9094 protocol="sasl-ssl"
        broker-password "hash"; user "app" password="password"
        topic "metricbeat" partitions=1
    }
    metricbeat "password" on="node1" { period "1s"; kafka-user "app"; kafka-password "password"; }
    metricbeat "certificate" on="node2" { period "1s"; kafka-certificate "node.pem"; kafka-certificate-key "key"; }
}
"#;

/// The Beats are stand-ins.
#[test]
#[ignore = "a minute"]
fn beats_log_in_to_kafka_by_password_and_by_certificate() {
    let lab = Lab::new("secured-beats", &KAFKA.replace("roles {", SECRETS));
    write_credentials(&lab);
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    for host in [1, 2] {
        let acknowledged =
            || look::json(&lab.address(host), 5067, "/stats")["libbeat"]["output"]["events"]["acked"].as_u64();
        until("acknowledged events", PATIENCE, || acknowledged() > Some(0));
    }
}
