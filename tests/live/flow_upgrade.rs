//! A secured flow of lines through one edit that upgrades Kafka and OpenSearch, while `esapply` is killed three times.

use crate::flow_support::{Ask, LineCount, LineWriter, await_lines, collector_pid, documents, provide_collector};
use crate::ingest_build::provide_ingest_build;
use crate::lab::{Lab, alive, record, signal, until};
use crate::large_rollout::KilledAtEnd;
use crate::secured::ca;
use crate::secured_search::{OPS, SearchClient, put, write_files};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fs;
use std::io::{BufRead as _, BufReader};
use std::ops::RangeInclusive;
use std::process::Stdio;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

const HOSTS: [&str; 3] = ["node1", "node2", "node3"];
const PATIENCE: Duration = Duration::from_mins(15);

/// Shipper and indexer name no topic, no account and no CA. Both services need three nodes to keep their majority.
const CLUSTER: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions {
    supervisord "4.3.0"; jdk "17.0.9"
    kafka "3.9.2"
    opensearch "2.19.3" { plugin "opensearch-security" "2.19.3.0"; }
}
rollout { canary 1 soak="1s"; batch 1; on-failure "rollback"; }
hosts { "node[1-3]" address="{network}.[1-3]" transport="local"; }
secrets {
    secret "ca-key" "first.key" from="file"
    secret "broker" "broker.password" from="file"
    secret "ops" "ops.password" from="file"
}
ca "internal" certificate="first.pem" key="ca-key"
roles {
    kafka on="node[1-3]" {
        tls ca="internal"; broker-password "broker"; acls "strict"
        metadata "kraft"; heap "256m"; offsets-partitions 3
        config { controller.quorum.election.timeout.ms 3000; controller.quorum.fetch.timeout.ms 8000; }
    }
    opensearch on="node[1-3]" {
        tls ca="internal"; user "ops"; password "ops"
        heap "320m"; config { cluster.routing.allocation.disk.threshold_enabled #false; }
    }
    indexer on="node[1-2]"
    shipper on="node[1-3]" {
        on "node1" { logs "app" files="/var/tmp/es_cluster/{cluster}/apps/node1/app.log"; }
        on "node2" { logs "app" files="/var/tmp/es_cluster/{cluster}/apps/node2/app.log"; }
        on "node3" { logs "app" files="/var/tmp/es_cluster/{cluster}/apps/node3/app.log"; }
    }
}
"#;

fn secured_lab() -> Lab {
    let lab = Lab::new("flow-upgrade", CLUSTER);
    for version in ["2.19.3", "2.19.4"] {
        provide_ingest_build(&lab, version);
    }
    provide_collector(&lab);
    write_files(&lab, &[("first", &ca("first"))]);
    put(&lab, "broker.password", "first of kafka");
    lab
}

/// Runs `esapply` until its journal shows that an action on an instance of the role has begun.
fn kill_at(lab: &Lab, role: &str, action: &str) {
    let apply = KilledAtEnd(lab.command("esapply", &["--yes"]).spawn().expect("esapply"));
    let pid = apply.0.id();
    let ending = format!("-{pid}.jsonl");
    let is_the_moment = |entry: &Value| {
        let of_role = entry["subject"].as_str().is_some_and(|subject| subject.starts_with(&format!("{role}@")));
        of_role && entry["record"] == "begin" && entry["action"] == action
    };
    until(&format!("{action} of {role}"), PATIENCE, || {
        assert!(alive(pid), "esapply ended before {action} of {role}");
        let journals = HOSTS.iter().flat_map(|host| fs::read_dir(lab.prefix(host).join("log/history"))).flatten();
        let own = journals.flatten().filter(|journal| journal.file_name().to_string_lossy().ends_with(&ending));
        let text: String = own.flat_map(|journal| fs::read_to_string(journal.path())).collect();
        text.lines().flat_map(serde_json::from_str::<Value>).any(|entry| is_the_moment(&entry))
    });
    signal(pid, "KILL");
    println!("killed at {action} of {role}");
}

fn millis(time: SystemTime) -> i64 {
    i64::try_from(time.duration_since(UNIX_EPOCH).expect("after 1970").as_millis()).expect("a time")
}

/// Kills the Collector of an instance, and waits until its supervisor has started another one.
fn crash(lab: &Lab, role: &str, host: &str) {
    let before = lab.pid(role, host);
    signal(collector_pid(lab, role, host), "KILL");
    let path = lab.prefix(host).join(format!("run/{role}.proc"));
    until(&format!("a new {role}"), PATIENCE, || record(&path, "pid").is_some_and(|pid| pid != before && alive(pid)));
}

/// A run that has come to its end. Times are milliseconds since 1970.
struct FinishedRun {
    /// What it reports of its heartbeats.
    report: Value,
    whole: RangeInclusive<i64>,
    /// From the beginning of its first step to the end of its last one.
    steps: RangeInclusive<i64>,
}

fn apply_to_the_end(lab: &Lab) -> FinishedRun {
    let mut command = lab.command("esapply", &["--yes", "--format", "json"]);
    let mut apply = KilledAtEnd(command.stdout(Stdio::piped()).spawn().expect("esapply"));
    // An event has the time since the run began, and is read a little later.
    let (mut began, mut events) = (i64::MAX, Vec::new());
    for line in BufReader::new(apply.0.stdout.take().expect("a pipe")).lines() {
        let event: Value = serde_json::from_str(&line.expect("a line")).expect("JSON");
        if event["event"] == "planned" {
            (began, events) = (i64::MAX, Vec::new());
            continue;
        }
        began = began.min(millis(SystemTime::now()) - event["at"].as_i64().expect("a time"));
        if ["step-ended", "warned", "failed", "ended"].iter().any(|kind| event["event"] == *kind) {
            println!("{event}");
        }
        events.push(event);
    }
    assert!(apply.0.wait().expect("it ends").success());
    let times_of = |kind: &'static str| {
        let of_kind = events.iter().filter(move |event| event["event"] == kind);
        of_kind.filter_map(move |event| Some(began + event["at"].as_i64()?))
    };
    FinishedRun {
        report: events.last().expect("an event")["outcome"]["heartbeats"].clone(),
        whole: began..=times_of("ended").max().expect("an end"),
        steps: times_of("step-began").min().expect("a step")..=times_of("step-ended").max().expect("a step"),
    }
}

/// The series of a heartbeat, and its number.
fn identity(beat: &Value) -> (String, i64) {
    (beat["series"].as_str().expect("a series").to_owned(), number(&beat["number"]))
}

fn number(value: &Value) -> i64 {
    value.as_i64().or_else(|| value.as_str()?.parse().ok()).expect("a number")
}

/// A heartbeat in the index, in milliseconds.
struct IndexedBeat {
    written: i64,
    delay: i64,
}

/// Waits until the index has every heartbeat that the hosts have written so far, and none twice.
fn await_heartbeats(lab: &Lab, ask: Ask<'_>) -> Vec<IndexedBeat> {
    let last_of_hosts = HOSTS.map(|host| {
        let text = fs::read_to_string(lab.prefix(host).join("data/pulse/heartbeats.log")).expect(host);
        identity(&text.lines().rev().flat_map(serde_json::from_str::<Value>).next().expect("a heartbeat"))
    });
    let mut beats = BTreeMap::new();
    until("all heartbeats", Duration::from_mins(3), || {
        beats.clear();
        for document in documents(ask, &json!({"exists": {"field": "heartbeat.number"}})).unwrap_or_default() {
            let arrived = humantime::parse_rfc3339(document["arrived"].as_str().expect("a text")).expect("a time");
            let written = number(&document["heartbeat"]["written"]);
            let beat = IndexedBeat { written, delay: millis(arrived) - written };
            assert!(beats.insert(identity(&document["heartbeat"]), beat).is_none(), "it is there twice: {document}");
        }
        let has_all =
            |(series, last): &(String, i64)| (1..=*last).all(|one| beats.contains_key(&(series.clone(), one)));
        last_of_hosts.iter().all(has_all)
    });
    beats.into_values().collect()
}

/// The number of the heartbeats of some time, and their longest delay.
fn count_and_delay(beats: &[IndexedBeat], time: &RangeInclusive<i64>) -> (i64, i64) {
    let delays: Vec<i64> = beats.iter().filter(|beat| time.contains(&beat.written)).map(|beat| beat.delay).collect();
    (i64::try_from(delays.len()).expect("a count"), delays.into_iter().max().expect("a heartbeat"))
}

/// The report covers at least the steps of the run, and at most the whole run.
fn report_agrees(run: &FinishedRun, beats: &[IndexedBeat]) {
    // The report takes heartbeats of the same second together.
    const RESOLUTION: i64 = 1000;
    let (fewest, shortest) = count_and_delay(beats, &run.steps);
    let (most, longest) = count_and_delay(beats, &run.whole);
    println!("reported: {}; counted: {fewest} to {most}, longest delay {shortest} to {longest} ms", run.report);
    assert_eq!(run.report["missing"], 0);
    assert!((fewest..=most).contains(&number(&run.report["sent"])));
    assert!((shortest..=longest + RESOLUTION).contains(&number(&run.report["longest_delay"])));
}

#[test]
#[ignore = "six Java services, each started twice"]
fn no_line_is_lost_or_doubled_while_both_services_are_upgraded_and_esapply_is_killed() {
    let lab = secured_lab();
    let writers = HOSTS.map(|host| LineWriter::start(&lab, host, 10));
    lab.esplan(&["lock"]).expect(0);
    println!("{}", lab.esapply(&[]).expect(0).text());
    let search = SearchClient::new(&lab, 1, Some(OPS));
    let ask = |method: &str, path: &str, body: Option<&Value>| {
        let (status, answer) = search.send(method, path, body);
        (200..300).contains(&status).then_some(answer)
    };
    await_lines(&ask, &writers.each_ref().map(LineWriter::so_far), PATIENCE);
    let other_shippers = lab.pids("shipper").split_off(1);

    lab.edit("3.9.2", "4.4.0");
    lab.edit("2.19.3", "2.19.4");
    lab.esplan(&["lock"]).expect(0);
    // A broker is down.
    kill_at(&lab, "kafka", "switch");
    writers.iter().for_each(LineWriter::rotate);
    crash(&lab, "shipper", "node1");
    // A broker starts.
    kill_at(&lab, "kafka", "await ready");
    // A search node is down.
    kill_at(&lab, "opensearch", "switch");
    crash(&lab, "indexer", "node1");
    let run = apply_to_the_end(&lab);

    let written = writers.map(LineWriter::finish);
    println!("{written:?}");
    assert_eq!(await_lines(&ask, &written, Duration::from_mins(3)), LineCount { missing: 0, doubled: 0 });
    report_agrees(&run, &await_heartbeats(&lab, &ask));

    let versions = ask("GET", "/_cat/nodes?format=json&h=version", None);
    assert_eq!(versions, Some(json!(vec![json!({"version": "2.19.4"}); 3])));
    for pid in lab.pids("kafka") {
        let words = fs::read_to_string(format!("/proc/{pid}/cmdline")).expect("it runs");
        assert!(words.contains("/software/kafka-4.4.0-"), "{words}");
    }
    assert_eq!(lab.pids("shipper")[1..], other_shippers, "the upgrade restarts no shipper");
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}
