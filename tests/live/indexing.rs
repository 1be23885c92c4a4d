//! The indexer on a secured Kafka and OpenSearch: its documents, a message that the index refuses, and the deletion of indices.

use crate::flow_support::{INDICES, append, documents, log_folder, provide_collector};
use crate::ingest_build::provide_ingest_build;
use crate::lab::{Lab, in_one_line, until};
use crate::secured::ca;
use crate::secured_search::{CA, OPS, PATIENCE, SMALL, SearchClient, TLS, write_files};
use serde_json::{Value, json};
use std::path::PathBuf;
use std::time::{Duration, SystemTime};

const DAY: Duration = Duration::from_hours(24);

/// The place of a further role, and the manual's role for the messages that were set aside.
const LAST_ROLE: &str = "// no further role";
const SECOND_INDEXER: &str =
    r#"indexer "refused" on="node1" service="refused" { topic "log-lines-refused"; field "status" type="long"; }"#;

fn cluster() -> String {
    format!(
        r#"
cluster "{{cluster}}" {{ user "es_cluster"; supervisor "supervisord"; }}
versions {{
    supervisord "4.3.0"; jdk "17.0.9"; kafka "4.4.0"
    opensearch "2.19.4" {{ plugin "opensearch-security" "2.19.4.0"; }}
}}
rollout {{ canary 1 soak="1s"; }}
hosts {{ "node[1-2]" address="{{network}}.[1-2]" transport="local"; }}
secrets {{
    secret "first" "first.key" from="file"
    secret "ops" "ops.password" from="file"
    secret "broker" "app.password" from="file"
}}
{CA}
roles {{
    kafka on="node1" {{ heap "256m"; tls ca="internal"; broker-password "broker"; acls "strict"; }}
    opensearch on="node1" {{ {SMALL} {TLS} }}
    shipper on="node2" {{ logs "app" files="/var/tmp/es_cluster/{{cluster}}/apps/node2/*.log" format="json"; }}
    indexer on="node[1-2]" {{ keep "30d"; field "status" type="long"; }}
    {LAST_ROLE}
}}
"#
    )
}

struct IndexedLog {
    lab: Lab,
    search: SearchClient,
    file: PathBuf,
}

impl IndexedLog {
    fn ask(&self, method: &str, path: &str, body: Option<&Value>) -> Option<Value> {
        let (status, answer) = self.search.send(method, path, body);
        (200..300).contains(&status).then_some(answer)
    }

    #[track_caller]
    fn put(&self, path: &str, body: &Value) {
        let (status, answer) = self.search.send("PUT", path, Some(body));
        assert!(status < 300, "{path}: {answer}");
    }

    fn write(&self, line: &Value) {
        append(&self.file, format!("{line}\n").as_bytes());
    }

    /// The index of each document that a query finds.
    fn indices_with(&self, query: &Value) -> Vec<String> {
        self.ask("POST", &format!("/{INDICES}/_refresh"), None);
        let found =
            self.ask("POST", &format!("/{INDICES}/_search"), Some(&json!({"query": query}))).unwrap_or_default();
        let hits = found["hits"]["hits"].as_array().into_iter().flatten();
        hits.filter_map(|hit| hit["_index"].as_str().map(str::to_owned)).collect()
    }

    /// Waits for the one document with this field, and returns its index.
    #[track_caller]
    fn await_field(&self, field: &str) -> String {
        let query = json!({"term": {"fields": field}});
        until(field, PATIENCE, || !self.indices_with(&query).is_empty());
        let [index] = self.indices_with(&query).try_into().expect("one document");
        index
    }

    fn exists(&self, index: &str) -> bool {
        self.search.status("GET", &format!("/{index}")) == 200
    }
}

fn rfc_3339(time: SystemTime) -> String {
    humantime::format_rfc3339_seconds(time).to_string()
}

fn index_of(time: SystemTime) -> String {
    format!("lines-{}", rfc_3339(time)[..10].replace('-', "."))
}

fn lines_of_any_shape_are_found_by_their_fields(log: &IndexedLog) {
    let many: serde_json::Map<String, Value> =
        (0..2000).map(|number| (format!("key{number}"), number.into())).collect();
    log.write(&json!({"status": 503, "user": {"id": 7}}));
    log.write(&json!({"status": {"code": "odd"}, "user": "a text", "": 1, "a..b": null, "_id": "taken"}));
    log.write(&json!({"status": "none", "long": "x".repeat(40_000), "y".repeat(20_000): [0, 1]}));
    log.write(&many.into());
    log.write(&json!({"case": "wide", "k".repeat(4000): vec![0; 1500]}));
    // One write makes one message of them, which the indexer could not decode with all levels of the first line.
    let deep = format!("{}\"abyss\"{}", "{\"a\":".repeat(40), "}".repeat(40));
    append(&log.file, &[deep.as_bytes(), b"\n{\"case\":\"bytes\",\"a\":\"\xff\xfe\"}\n"].concat());
    for field in ["user.id=7", "status.code=odd", "_id=taken", "status=none", "key1999=1999", "case=wide", "case=bytes"]
    {
        log.await_field(field);
    }
    assert_eq!(log.indices_with(&json!({"match": {"message": "abyss"}})).len(), 1);
    let ask = |method: &str, path: &str, body: Option<&Value>| log.ask(method, path, body);
    let failed = documents(&ask, &json!({"range": {"typed.status": {"gte": 500}}})).expect("an answer");
    let [document] = failed.as_slice() else { panic!("{failed:?}") };
    assert_eq!((&document["host"], &document["source"]), (&json!("node2"), &json!("app")));
    assert!(document["arrived"].is_string() && document.get("id").is_none(), "{document}");
}

fn only_a_recent_date_of_a_line_names_its_index(log: &IndexedLog) {
    let before = SystemTime::now();
    log.write(&json!({"case": "yesterday", "time": rfc_3339(before - DAY)}));
    assert_eq!(log.await_field("case=yesterday"), index_of(before - DAY));
    for year in [1970, 2099] {
        log.write(&json!({"case": year, "time": format!("{year}-02-03T04:05:06Z")}));
        let index = log.await_field(&format!("case={year}"));
        assert!([index_of(before), index_of(SystemTime::now())].contains(&index), "{index}");
    }
}

fn a_refused_message_is_named_and_set_aside(log: &IndexedLog) {
    let yesterday = SystemTime::now() - DAY;
    log.write(&json!({"case": "before", "time": rfc_3339(yesterday)}));
    let index = log.await_field("case=before");
    let ignore_malformed = |is_ignored: bool| {
        let typed = json!({"properties": {"status": {"type": "long", "ignore_malformed": is_ignored}}});
        log.put(&format!("/{index}/_mapping"), &json!({"properties": {"typed": typed}}));
    };
    ignore_malformed(false);
    log.write(&json!({"case": "refused", "status": "quetzal", "time": rfc_3339(yesterday)}));
    let mut status = String::new();
    until("a stalled partition", PATIENCE, || {
        status = in_one_line(&log.lab.esplan(&["status"]).text());
        status.contains("at offset")
    });
    assert!(status.contains("esapply run set-aside"), "{status}");
    log.write(&json!({"case": "meanwhile"}));
    log.await_field("case=meanwhile");

    let indexers = || ["node1", "node2"].map(|host| log.lab.pid("indexer", host));
    let before = indexers();
    let ran = log.lab.run("esapply", &["run", "set-aside", "--yes"]).expect(0);
    let (place, _) = ran.stdout.split_once(" goes to log-lines-refused").expect("a message");
    assert!(status.contains(place), "{place}\n{status}");

    // The shipper takes the partitions in turn.
    for number in 0..7 {
        log.write(&json!({"after": number}));
        log.await_field(&format!("after={number}"));
    }
    until("a status that names the file, and no stall", PATIENCE, || {
        let status = log.lab.esplan(&["status"]).stdout;
        status.contains("app.log lacks 1 line") && !status.contains("stalled")
    });
    let again = log.lab.run("esapply", &["run", "set-aside", "--yes"]).expect(0);
    assert!(again.stdout.contains("nothing is left to do"), "{}", again.text());
    assert_eq!(indexers(), before);

    assert_eq!(log.indices_with(&json!({"term": {"fields": "case=refused"}})), [""; 0]);
    ignore_malformed(true);
    log.lab.edit(LAST_ROLE, SECOND_INDEXER);
    log.lab.esapply(&[]).expect(0);
    assert_eq!(log.await_field("case=refused"), index);
    log.lab.edit(SECOND_INDEXER, LAST_ROLE);
    log.lab.esapply(&[]).expect(0);
}

fn a_replay_brings_back_a_deleted_line_and_the_account_is_whole(log: &IndexedLog) {
    let search = json!({"query": {"term": {"fields": "case=first"}}});
    let found = log.ask("POST", &format!("/{INDICES}/_search"), Some(&search)).expect("an answer");
    let [index, id] = ["_index", "_id"].map(|key| found["hits"]["hits"][0][key].as_str().expect("a hit"));
    log.ask("DELETE", &format!("/{index}/_doc/{id}"), None).expect("a deletion");
    log.lab.run("esapply", &["run", "indexer/replay", "--since", "1h", "--yes"]).expect(0);
    log.await_field("case=first");
    until("a whole account", PATIENCE, || log.lab.esplan(&["status"]).stdout.contains("app: 1 file, nothing waits"));
}

fn only_our_indices_without_a_recent_arrival_are_deleted(log: &IndexedLog) {
    let arrived = |index: &str, days_ago: u32| {
        let document = json!({"arrived": rfc_3339(SystemTime::now() - DAY * days_ago)});
        log.put(&format!("/{index}/_doc/{days_ago}?pipeline=_none"), &document);
    };
    log.put("/lines-2001.01.01", &json!({"mappings": {"_meta": {"es_cluster": "another platform"}}}));
    let (deleted, kept) =
        (["lines-2002.01.01", "lines-2099.01.01"], ["lines-2001.01.01", "lines-2002.01.01.copy", "lines-1970.01.01"]);
    for index in deleted.iter().chain(&kept) {
        arrived(index, 40);
    }
    arrived("lines-1970.01.01", 10);

    let shown = log.lab.run("esapply", &["run", "expire", "--dry-run"]).expect(0);
    assert_eq!(shown.stdout.trim(), deleted.map(|index| format!("would delete {index}")).join("\n"));
    assert!(deleted.iter().all(|index| log.exists(index)));
    log.lab.run("esapply", &["run", "expire", "--yes"]).expect(0);
    assert!(!deleted.iter().any(|index| log.exists(index)) && kept.iter().all(|index| log.exists(index)));

    log.lab.edit(r#"keep "30d";"#, r#"keep "7d"; schedule "expire" every="5s";"#);
    assert!(log.lab.esplan(&[]).expect(0).stdout.contains("POINT OF NO RETURN"));
    log.lab.esapply(&[]).expect(0);
    until("the scheduled deletion", PATIENCE * 2, || !log.exists("lines-1970.01.01"));
    log.await_field("user.id=7");
}

#[test]
#[ignore = "Kafka and OpenSearch with TLS; 6 minutes"]
fn lines_are_indexed_set_aside_and_deleted_on_a_secured_platform() {
    let lab = Lab::new("indexing", &cluster());
    write_files(&lab, &[("first", &ca("first"))]);
    provide_ingest_build(&lab, "2.19.4");
    provide_collector(&lab);
    let file = log_folder(&lab, "node2").join("app.log");
    let log = IndexedLog { search: SearchClient::new(&lab, 1, Some(OPS)), lab, file };
    log.write(&json!({"case": "first"}));
    log.lab.esplan(&["lock"]).expect(0);
    log.lab.esapply(&[]).expect(0);
    log.await_field("case=first");
    log.lab.esplan(&["--detailed-exitcode"]).expect(0);

    lines_of_any_shape_are_found_by_their_fields(&log);
    only_a_recent_date_of_a_line_names_its_index(&log);
    a_refused_message_is_named_and_set_aside(&log);
    a_replay_brings_back_a_deleted_line_and_the_account_is_whole(&log);
    only_our_indices_without_a_recent_arrival_are_deleted(&log);
}
