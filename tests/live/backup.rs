//! Real OpenSearch with `tls` and separate roles: scheduled snapshots under a writer, partial ones, the loss of the whole
//! platform, and a restore.

use crate::lab::{Lab, until};
use crate::secured::ca;
use crate::secured_search::{CA, OPS, PATIENCE, SMALL, SearchClient, TLS, cluster, start_writer, write_files};
use serde_json::{Value, json};
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// The platform, with its repository beside the hosts.
fn lab() -> Lab {
    let roles = format!(
        r#"opensearch "manager" on="node1" {{ node-roles "master"; {SMALL} {TLS} }}
        opensearch "data" on="node2" {{
            node-roles "data"; {SMALL} {TLS}
            repository "backups" folder="FOLDER" every="10s" keep="25s" late-after="40s"
        }}
        curator on="node1" {{ delete-after 30; }}"#
    );
    let lab = Lab::new("backup", &cluster(CA, &roles));
    let folder = lab.controller.with_file_name("backups");
    fs::create_dir(&folder).expect("the folder");
    fs::set_permissions(&folder, fs::Permissions::from_mode(0o777)).expect("for the nodes");
    lab.edit("FOLDER", &folder.display().to_string());
    write_files(&lab, &[("first", &ca("first"))]);
    lab
}

/// Waits for a condition whose check is expensive.
#[track_caller]
fn eventually(what: &str, mut holds: impl FnMut() -> bool) {
    until(what, PATIENCE, || {
        holds() || {
            std::thread::park_timeout(Duration::from_secs(2));
            false
        }
    });
}

fn status(lab: &Lab) -> Value {
    let status: Value = serde_json::from_str(&lab.esplan(&["status", "--format", "json"]).stdout).expect("JSON");
    let mut services = status["services"].as_array().expect("services").iter();
    services.find(|service| service["values"].get("last-backup").is_some()).cloned().unwrap_or_default()
}

fn last_backup(lab: &Lab) -> Value {
    status(lab)["values"]["last-backup"].clone()
}

fn is_late(lab: &Lab) -> bool {
    let is_it = |fault: &Value| fault["fault"] == "late-backup" && fault["healthy"] == false;
    status(lab)["faults"].as_array().is_some_and(|faults| faults.iter().any(is_it))
}

fn exists(client: &SearchClient, snapshot: &str) -> bool {
    client.status("GET", &format!("/_snapshot/backups/{snapshot}")) != 404
}

fn restore(lab: &Lab, arguments: &[&str]) -> crate::lab::Ran {
    let ran = lab.run("esapply", &[&["restore"], arguments].concat());
    println!("{}", ran.text());
    ran
}

/// The numbers that the writer has given the documents of an index, in order.
fn documents(client: &SearchClient, index: &str) -> Vec<u64> {
    assert_eq!(client.status("POST", &format!("/{index}/_refresh")), 200);
    let found = client.send("GET", &format!("/{index}/_search?size=10000&_source=false"), None).1;
    let number = |hit: &Value| hit["_id"].as_str().expect("an id").parse::<u64>().expect("a number");
    let mut numbers: Vec<u64> = found["hits"]["hits"].as_array().expect("hits").iter().map(number).collect();
    numbers.sort_unstable();
    numbers
}

/// Waits for a whole snapshot that begins after now, and returns its name.
fn next_backup(lab: &Lab) -> String {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).expect("a time").as_secs();
    let mut last = Value::Null;
    eventually("a scheduled snapshot", || {
        last = last_backup(lab);
        last["began"].as_u64() > Some(now)
    });
    last["snapshot"].as_str().expect("a name").to_owned()
}

/// An index without a primary shard makes all further snapshots partial. Returns the last whole one.
fn only_partial_snapshots_follow(lab: &Lab, client: &SearchClient) -> String {
    let nowhere = json!({ "settings": { "index.routing.allocation.require._name": "nowhere" } });
    assert_eq!(client.send("PUT", "/lost?wait_for_active_shards=0", Some(&nowhere)).0, 200);
    eventually("a late backup", || is_late(lab));
    let last = last_backup(lab)["snapshot"].as_str().expect("the last whole one outlives `keep`").to_owned();
    let listed = restore(lab, &[]).expect(0).stdout;
    let later: Vec<&str> = listed.lines().skip_while(|line| !line.starts_with(&last)).skip(1).collect();
    assert!(later.iter().any(|line| line.ends_with("partial: no backup")), "{listed}");
    assert!(later.iter().all(|line| line.ends_with("partial: no backup") || line.ends_with("taken")), "{listed}");
    lab.esplan(&["status"]).expect(4);
    last
}

/// The data stream `events`, with one document in each of its two indices.
fn create_data_stream(client: &SearchClient) {
    let template = json!({ "index_patterns": ["events*"], "data_stream": {} });
    assert_eq!(client.send("PUT", "/_index_template/events", Some(&template)).0, 200);
    let event = json!({ "@timestamp": 1 });
    assert_eq!(client.send("PUT", "/events/_create/1", Some(&event)).0, 201);
    assert_eq!(client.status("POST", "/events/_rollover"), 200);
    assert_eq!(client.send("PUT", "/events/_create/2", Some(&event)).0, 201);
}

fn a_data_stream_is_restored(lab: &Lab, client: &SearchClient, snapshot: &str) {
    for (more, name) in [(&[][..], "events"), (&["--as", "events-old"], "events-old"), (&["--replace"], "events")] {
        restore(lab, &[&["events", "--from", snapshot], more].concat()).expect(0);
        assert_eq!(documents(client, name), [1, 2], "{more:?}");
        assert_eq!(client.status("GET", &format!("/_data_stream/{name}")), 200);
    }
}

#[test]
#[ignore = "six minutes"]
fn a_platform_is_destroyed_made_anew_and_has_every_document_of_its_last_whole_snapshot() {
    let lab = lab();
    let client = SearchClient::new(&lab, 2, Some(OPS));
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    create_data_stream(&client);
    let writer = start_writer(vec![client.clone()]);
    let first = next_backup(&lab);
    assert_eq!(client.status("PUT", "/_snapshot/backups/by-hand?wait_for_completion=true"), 200);
    eventually("the expiry of the first snapshot", || !exists(&client, &first));
    let written = documents(&client, "logs-1");
    next_backup(&lab);

    let last = only_partial_snapshots_follow(&lab, &client);
    restore(&lab, &["logs-1", "--from", &last, "--as", "copy"]).expect(0);
    let saved = documents(&client, "copy");
    assert!(!written.is_empty() && saved.starts_with(&written), "{saved:?} lacks some of {written:?}");
    assert!(documents(&client, "logs-1").len() > saved.len(), "the writer has gone on");
    assert!(exists(&client, "by-hand"));
    writer.end();
    // A job that deletes indices is a point of no return.
    lab.edit("delete-after 30;", "delete-after 30; schedule \"delete\" at=\"02:17\";");
    let halted = lab.esapply(&[]).expect(4);
    assert!(halted.text().contains("is PARTIAL: it lacks shards of lost"), "{}", halted.text());
    assert!(!lab.prefix("node1").join("conf/scheduler/current").exists());

    lab.run("esapply", &["destroy", "--purge-data", "--confirm", &lab.cluster]).expect(0);
    lab.esapply(&[]).expect(0);
    assert_eq!(client.status("GET", "/logs-1"), 404);
    let empty = next_backup(&lab);
    eventually("the expiry of the new cluster's first snapshot", || !exists(&client, &empty));
    let offered = restore(&lab, &["logs-1"]).expect(1).text();
    assert!(offered.contains("of an earlier cluster") && offered.contains(&format!("--from {last}")), "{offered}");
    restore(&lab, &["logs-*", "--from", &last]).expect(0);
    assert_eq!(documents(&client, "logs-1"), saved);
    println!("{} documents were saved and restored", saved.len());

    assert_eq!(client.send("PUT", "/logs-1/_doc/99999", Some(&json!({ "message": "later" }))).0, 201);
    assert!(restore(&lab, &["logs-1", "--from", &last]).expect(1).stderr.contains("logs-1 exists already"));
    assert_eq!(documents(&client, "logs-1").last(), Some(&99_999));
    let replaced = restore(&lab, &["logs-1", "--from", &last, "--replace"]).expect(0);
    assert!(replaced.stdout.contains("saved logs-1 in "), "{}", replaced.stdout);
    assert_eq!(documents(&client, "logs-1"), saved);
    a_data_stream_is_restored(&lab, &client, &last);

    lab.edit("delete-after 30;", "delete-after 20;");
    assert!(lab.esapply(&[]).expect(0).text().contains("back up opensearch: done"));
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}
