//! Real Elasticsearch: indices of 6.8 are replaced on 7.10 while documents are written and searched, by a job that is killed
//! several times.

use crate::lab::{Lab, signal, until};
use crate::look::{http, json};
use crate::running::Beside;
use std::fmt::Write as _;
use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

/// Three nodes of Elasticsearch 6.8.
pub const CLUSTER: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { supervisord "4.3.0"; jdk "11.0.13"; elasticsearch "6.8.23"; }
rollout { canary 1 soak="1s"; batch 1; on-failure "rollback"; }
hosts { "node[1-3]" address="{network}.[1-3]" transport="local"; }
roles {
    elasticsearch on="node[1-3]" { heap "256m"; config { cluster.routing.allocation.disk.threshold_enabled #false; }; }
}
"#;

/// Documents of each index before the upgrade.
const DOCUMENTS: u64 = 3000;

/// Only for Elasticsearch 7.10 and OpenSearch 1.3, of which no registry has a complete build. Their archives on Maven lack the
/// module `reindex`. Its jars are there, and work as a plugin.
pub fn provide_reindex(lab: &Lab, product: &str, version: &str) {
    let folder = lab.controller.with_file_name(format!("reindex-{version}"));
    fs::create_dir_all(&folder).expect("a folder");
    let about = format!(
        "description=reindex\nversion={version}\nname=reindex\njava.version=1.8\n{product}.version={version}\n\
         classname=org.{product}.index.reindex.ReindexPlugin\n"
    );
    fs::write(folder.join("plugin-descriptor.properties"), about).expect("a descriptor");
    let project = format!(
        "<project><modelVersion>4.0.0</modelVersion><groupId>x</groupId><artifactId>x</artifactId><version>1</version>\
         <dependencies><dependency><groupId>org.{product}.plugin</groupId><artifactId>reindex-client</artifactId>\
         <version>{version}</version></dependency></dependencies></project>"
    );
    fs::write(folder.join("pom.xml"), project).expect("a project");
    // The service itself brings its core.
    let fetch = format!(
        "mvn -q -B dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory=. \
         -DexcludeArtifactIds={product}-core,{product}-common,reactor-core,reactive-streams && \
         python3 -m zipfile -c plugin.zip *.jar plugin-descriptor.properties"
    );
    let fetched = Command::new("sh").args(["-c", &fetch]).current_dir(&folder).output().expect("a shell");
    assert!(fetched.status.success(), "{}", String::from_utf8_lossy(&fetched.stdout));
    let packed = lab.controller.join(format!("install/reindex-{version}.zip"));
    fs::rename(folder.join("plugin.zip"), packed).expect("a plugin");
}

#[track_caller]
fn request(address: &str, method: &str, path: &str, body: &str) -> String {
    let (status, answer) = http(method, address, 9200, path, Some(body)).expect("an answer");
    assert!(status < 300, "{method} {path}: {answer}");
    answer
}

/// An index with a type, as 6.x has them.
fn make(address: &str, index: &str, aliases: &str) {
    let settings = r#"{"number_of_shards":3,"number_of_replicas":1}"#;
    let mappings = r#"{"entry":{"properties":{"n":{"type":"long"}}}}"#;
    let body = format!(r#"{{"settings":{settings},"mappings":{mappings},"aliases":{aliases}}}"#);
    request(address, "PUT", &format!("/{index}"), &body);
    let documents: Vec<u64> = (0..DOCUMENTS).collect();
    for some in documents.chunks(500) {
        let mut lines = String::new();
        for number in some {
            _ = writeln!(lines, "{{\"index\":{{\"_id\":\"{number}\"}}}}\n{{\"n\":{number}}}");
        }
        let answer = request(address, "POST", &format!("/{index}/entry/_bulk?refresh=true"), &lines);
        assert!(answer.contains(r#""errors":false"#), "{index}: {answer}");
    }
}

/// How many of the first documents a search finds; none when it fails.
fn found(address: &str, name: &str) -> Option<u64> {
    let body = format!(r#"{{"size":10,"track_total_hits":true,"query":{{"range":{{"n":{{"lt":{DOCUMENTS}}}}}}}}}"#);
    let (status, answer) = http("POST", address, 9200, &format!("/{name}/_search"), Some(&body))?;
    let answer: serde_json::Value = serde_json::from_str(&answer).ok()?;
    if status == 200 { answer["hits"]["total"]["value"].as_u64() } else { None }
}

/// What searches said.
#[derive(Debug, Default)]
struct Searches {
    whole: u64,
    failed: u64,
    wrong: Vec<u64>,
}

/// Searches by a name until it is ended.
fn search(address: String, name: &'static str) -> Beside<Searches> {
    Beside::start(Duration::ZERO, Searches::default(), move |seen| match found(&address, name) {
        Some(DOCUMENTS) => seen.whole += 1,
        Some(hits) => seen.wrong.push(hits),
        None => seen.failed += 1,
    })
}

/// The process of the job on any host, by the folder that it runs in.
fn job_process(lab: &Lab) -> Option<u32> {
    let in_job = |pid: &u32| {
        let folder = fs::read_link(Path::new("/proc").join(pid.to_string()).join("cwd")).unwrap_or_default();
        let command = fs::read_to_string(format!("/proc/{pid}/cmdline")).unwrap_or_default();
        folder.starts_with(&lab.hosts) && command.starts_with("/usr/bin/python3\0reindex.py")
    };
    let processes = fs::read_dir("/proc").expect("/proc").flatten();
    processes.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).find(in_job)
}

/// A job waits for no shard that moves because an index is new.
fn at_rest(lab: &Lab) {
    until("the shards to be in their places", Duration::from_mins(3), || {
        let path = "/_cluster/health?wait_for_events=languid&wait_for_no_relocating_shards=true&timeout=5s";
        http("GET", &lab.address(2), 9200, path, None)
            .is_some_and(|(_, answer)| answer.contains(r#""status":"green","timed_out":false"#))
    });
}

/// Starts the job, and kills it when the cluster is in a state.
fn kill_when(lab: &Lab, what: &str, path: &str, sign: &str) {
    at_rest(lab);
    let mut run = lab.command("esapply", &["run", "reindex", "--yes"]).spawn().expect("esapply");
    until(what, Duration::from_mins(3), || {
        http("GET", &lab.address(2), 9200, path, None).is_some_and(|(_, answer)| answer.contains(sign))
    });
    signal(job_process(lab).expect("the job still runs"), "KILL");
    assert!(!run.wait().expect("it ends").success(), "{what}");
}

#[test]
#[ignore = "an upgrade of three nodes: minutes"]
fn old_indices_are_replaced_under_writes_and_searches() {
    let lab = Lab::new("reindex", CLUSTER);
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    let address = lab.address(1);
    make(&address, "logs-000001", r#"{"logs":{"is_write_index":true}}"#);
    make(&address, "plain", "{}");
    provide_reindex(&lab, "elasticsearch", "7.10.2");
    lab.edit("elasticsearch \"6.8.23\";", "elasticsearch \"7.10.2\" { plugin \"reindex\" \"7.10.2\"; }");
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    let listed = lab.run("esapply", &["run", "reindex", "--dry-run"]).expect(0).text();
    for part in ["can't read 2 indices", "plain        Elasticsearch 6.8.23, 3,000 documents", "data nodes have"] {
        assert!(listed.contains(part), "{part}: {listed}");
    }

    // The job must also copy what was written after the last refresh.
    request(&address, "PUT", "/logs-000001/_settings", r#"{"index.refresh_interval":"-1"}"#);
    let logs = search(lab.address(2), "logs");
    let plain = search(lab.address(3), "plain");
    let to = lab.address(3);
    let writer = Beside::start(Duration::from_millis(5), DOCUMENTS, move |next| {
        request(&to, "PUT", &format!("/logs/_doc/{next}"), &format!("{{\"n\":{next}}}"));
        *next += 1;
    });
    kill_when(&lab, "a copy to be begun", "/_all/_mapping?expand_wildcards=all", "es_cluster_reindex");
    kill_when(&lab, "an index to be blocked", "/_all/_settings?flat_settings=true", "index.blocks.write");
    kill_when(&lab, "a new write index", "/_cat/indices", "logs-000002");
    at_rest(&lab);
    let done = lab.run("esapply", &["run", "reindex", "--yes"]).expect(0).text();
    assert!(done.contains("Elasticsearch 8 can read all indices"), "{done}");
    let (written, logs, plain) = (writer.end(), logs.end(), plain.end());

    println!("logs: {logs:?}; plain: {plain:?}; {written} documents");
    assert!(logs.whole > 100 && logs.wrong.is_empty() && logs.failed == 0, "searches through an alias: {logs:?}");
    assert!(plain.whole > 100 && plain.wrong.is_empty(), "searches by the old name: {plain:?}");
    assert!(plain.failed < 20, "only at the moment when the name moves: {plain:?}");
    request(&address, "POST", "/logs,plain/_refresh", "");
    assert_eq!(json(&address, 9200, "/logs/_count")["count"], written, "no document is lost");
    assert_eq!(found(&address, "plain"), Some(DOCUMENTS));
    let settings = json(&address, 9200, "/_all/_settings?expand_wildcards=all&flat_settings=true").to_string();
    assert!(!settings.contains(r#""index.version.created":"6"#) && !settings.contains("blocks"), "{settings}");
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}
