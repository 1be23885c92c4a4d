//! A secured flow of lines through one edit that upgrades Kafka and OpenSearch, while `esapply` is killed three times.

use crate::flow_support::{Ask, LineCount, LineWriter, await_lines, documents, provide_collector};
use crate::lab::{Lab, alive, signal, until};
use crate::secured::ca;
use crate::secured_search::{OPS, SearchClient, put, write_files};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fs;
use std::ops::RangeInclusive;
use std::process::Command;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

const HOSTS: [&str; 3] = ["node1", "node2", "node3"];
const PATIENCE: Duration = Duration::from_mins(15);

/// Shipper and indexer name no topic, no account and no CA. Both services need three nodes to keep their majority.
const CLUSTER: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions {
    supervisord "4.3.0"; jdk "17.0.9"
    kafka "3.9.2"
    opensearch "2.19.1" { plugin "opensearch-security" "2.19.1.0"; }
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

/// The role and the action at whose beginning each run is killed: a broker is down, a broker starts, a search node is down.
const KILLS: [(&str, &str); 3] = [("kafka", "switch"), ("kafka", "await ready"), ("opensearch", "switch")];

/// Only for `esplan lock`, which fetches both builds.
const BUILDS: &str = r#"
cluster "{cluster}" { supervisor "systemd"; }
versions { jdk "17.0.9"; opensearch "2.19.1"; }
hosts { "node[1-2]" address="{network}.[1-2]" transport="local"; }
roles { opensearch "old" on="node1"; opensearch "new" on="node2" service="new" { version "2.19.4"; } }
"#;

/// The registries have 2.19.4 only without ingest pipelines. It gets that module, and the one that it extends, from 2.19.1.
const ASSEMBLE: &str = r#"
top=opensearch-2.19.4
mkdir $top
tar -xf "$2" -C $top
for module in ingest-common lang-painless; do
    tar -xf "$1" -C $top modules/$module
    sed -i 's/^opensearch.version=.*/opensearch.version=2.19.4/' $top/modules/$module/plugin-descriptor.properties
done
tar -c $top | gzip -1 >install/opensearch-min-2.19.4-linux-x64.tar.gz
rm -r $top cluster.lock
"#;

fn secured_lab() -> Lab {
    let lab = Lab::new("flow-upgrade", BUILDS);
    lab.esplan(&["lock"]).expect(0);
    let builds = ["opensearch-2.19.1", "opensearch-2.19.4"].map(|name| lab.bundle(name));
    let assembled =
        Command::new("sh").args(["-euc", ASSEMBLE, "sh"]).args(builds).current_dir(&lab.controller).status();
    assert!(assembled.expect("a shell").success());
    provide_collector(&lab);
    write_files(&lab, &[("first", &ca("first"))]);
    put(&lab, "broker.password", "of the brokers");
    lab.write(CLUSTER);
    lab
}

/// Runs `esapply` until its journal shows that an action on an instance of the role has begun.
fn kill_at(lab: &Lab, role: &str, action: &str) {
    let mut apply = lab.command("esapply", &["--yes"]).spawn().expect("esapply");
    let ending = format!("-{}.jsonl", apply.id());
    let is_the_moment = |record: &Value| {
        let of_role = record["subject"].as_str().is_some_and(|subject| subject.starts_with(&format!("{role}@")));
        of_role && record["record"] == "begin" && record["action"] == action
    };
    until(&format!("{action} of {role}"), PATIENCE, || {
        assert!(alive(apply.id()), "esapply ended before {action} of {role}");
        let journals = HOSTS.iter().flat_map(|host| fs::read_dir(lab.prefix(host).join("log/history"))).flatten();
        let own = journals.flatten().filter(|journal| journal.file_name().to_string_lossy().ends_with(&ending));
        let text: String = own.flat_map(|journal| fs::read_to_string(journal.path())).collect();
        text.lines().flat_map(serde_json::from_str::<Value>).any(|record| is_the_moment(&record))
    });
    signal(apply.id(), "KILL");
    apply.wait().expect("gone");
    println!("killed at {action} of {role}");
}

fn millis(time: SystemTime) -> i64 {
    i64::try_from(time.duration_since(UNIX_EPOCH).expect("after 1970").as_millis()).expect("a time")
}

/// A heartbeat that a host has written.
struct CountedBeat {
    written: i64,
    /// Milliseconds until it was in the index; `None` if it is not there.
    delay: Option<i64>,
}

/// Each line of the hosts' files of heartbeats, compared with the index.
fn counted_beats(lab: &Lab, ask: Ask<'_>) -> Option<Vec<CountedBeat>> {
    let number = |value: &Value| value.as_i64().or_else(|| value.as_str()?.parse().ok()).expect("a number");
    let key = |beat: &Value| (beat["series"].to_string(), number(&beat["number"]));
    let mut arrivals = BTreeMap::new();
    for document in documents(ask, &json!({"term": {"source": "heartbeat"}}))? {
        let arrived = humantime::parse_rfc3339(document["arrived"].as_str().expect("a text")).expect("a time");
        let earlier = arrivals.insert(key(&document["heartbeat"]), millis(arrived));
        assert_eq!(earlier, None, "it is there twice: {document}");
    }
    let files = HOSTS.map(|host| fs::read_to_string(lab.prefix(host).join("data/pulse/heartbeats.log")).expect(host));
    let beats = files.iter().flat_map(|text| text.lines()).flat_map(serde_json::from_str::<Value>);
    let counted = beats.map(|beat| {
        let written = number(&beat["written"]);
        CountedBeat { written, delay: arrivals.get(&key(&beat)).map(|arrived| arrived - written) }
    });
    Some(counted.collect())
}

/// The number of the heartbeats of some time, and their longest delay.
fn count_and_delay(beats: &[CountedBeat], time: &RangeInclusive<i64>) -> (i64, i64) {
    let delays: Vec<i64> =
        beats.iter().filter(|beat| time.contains(&beat.written)).filter_map(|beat| beat.delay).collect();
    (i64::try_from(delays.len()).expect("a count"), delays.into_iter().max().expect("a heartbeat"))
}

/// The report covers at least the time from the first start of a search node to the last, and at most the whole run.
fn report_agrees(lab: &Lab, ask: Ask<'_>, report: &Value, run: &RangeInclusive<i64>) {
    let mut beats = Vec::new();
    until("all heartbeats up to the end of the run", Duration::from_mins(3), || {
        beats = counted_beats(lab, ask).unwrap_or_default();
        !beats.is_empty() && beats.iter().all(|beat| beat.delay.is_some() || beat.written > *run.end())
    });
    let started = |host| fs::metadata(lab.prefix(host).join("run/opensearch.proc")).and_then(|file| file.modified());
    let mut starts = HOSTS.map(|host| millis(started(host).expect("the record of a process")));
    starts.sort_unstable();
    assert!(run.contains(&starts[0]), "the last run has started all search nodes");
    let (least, most) = (count_and_delay(&beats, &(starts[0]..=starts[2])), count_and_delay(&beats, run));
    println!("reported: {report}; counted: {least:?} to {most:?}, of {} heartbeats in all", beats.len());
    assert_eq!(report["missing"], 0);
    assert!((least.0..=most.0).contains(&report["sent"].as_i64().expect("a count")));
    assert!((least.1..=most.1).contains(&report["longest_delay"].as_i64().expect("a delay")));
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
    let shippers = lab.pids("shipper");

    lab.edit("3.9.2", "4.4.0");
    lab.edit("2.19.1", "2.19.4");
    lab.esplan(&["lock"]).expect(0);
    for (role, action) in KILLS {
        kill_at(&lab, role, action);
    }
    let begin = millis(SystemTime::now());
    let events = lab.esapply(&["--format", "json"]).expect(0).stdout;
    let run = begin..=millis(SystemTime::now());

    let written = writers.map(LineWriter::finish);
    println!("{written:?}");
    assert_eq!(await_lines(&ask, &written, Duration::from_mins(3)), LineCount { missing: 0, doubled: 0 });
    let last: Value = serde_json::from_str(events.lines().last().expect("an event")).expect("JSON");
    report_agrees(&lab, &ask, &last["outcome"]["heartbeats"], &run);

    let versions = ask("GET", "/_cat/nodes?format=json&h=version", None);
    assert_eq!(versions, Some(json!(vec![json!({"version": "2.19.4"}); 3])));
    for pid in lab.pids("kafka") {
        let words = fs::read_to_string(format!("/proc/{pid}/cmdline")).expect("it runs");
        assert!(words.contains("/software/kafka-4.4.0-"), "{words}");
    }
    assert_eq!(lab.pids("shipper"), shippers);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}
