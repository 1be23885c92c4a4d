//! The open road: Elasticsearch 6.8 becomes OpenSearch 3, one hop after the other, while documents are written and searched.
//! In each hop the controller is killed twice.

use crate::canary::journals;
use crate::lab::{Lab, in_one_line, signal, until};
use crate::load::{Load, Watched};
use crate::look::http;
use crate::reindex::{CLUSTER, provide_reindex};
use crate::running::Beside;
use std::fmt::Write as _;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// The versions of each part of the road.
const V6: &str = r#"jdk "11.0.13"; elasticsearch "6.8.23";"#;
const V7: &str = r#"jdk "11.0.13"; elasticsearch "7.10.2";"#;
const V1: &str = r#"jdk "11.0.13"; opensearch "1.3.14" continues="elasticsearch" { plugin "reindex" "1.3.14"; };"#;
const V2: &str = r#"jdk "17.0.9"; opensearch "2.19.1" continues="elasticsearch";"#;
const V3: &str = r#"jdk "21.0.10"; opensearch "3.6.0" continues="elasticsearch";"#;

/// The role keeps its name on the whole road.
const WATCHED: &[Watched] =
    &[Watched { service: "elasticsearch", role: "elasticsearch", port: 9200, ask: "/", hosts: 1..=3 }];

/// Documents of each index that is searched.
const DOCUMENTS: u64 = 300;

/// What the searches found.
#[derive(Debug, Default)]
struct Searches {
    whole: u64,
    unanswered: u64,
    too_few: Vec<(u64, u64)>,
}

/// Searches one node after the other for all documents of the indices that exist so far.
fn search(lab: &Lab, expected: &Arc<AtomicU64>) -> Beside<Searches> {
    let (nodes, expected) = ([1, 2, 3].map(|host| lab.address(host)), Arc::clone(expected));
    let mut turn = 0;
    Beside::start(Duration::from_millis(100), Searches::default(), move |seen| {
        turn = (turn + 1) % nodes.len();
        let least = expected.load(Ordering::SeqCst);
        match hits(&nodes[turn]) {
            Some(hits) if hits >= least => seen.whole += 1,
            Some(hits) => seen.too_few.push((hits, least)),
            None => seen.unanswered += 1,
        }
    })
}

/// How many documents a search finds; none when a shard can't answer.
fn hits(address: &str) -> Option<u64> {
    let path = "/made/_search?size=0&allow_partial_search_results=false";
    let (status, answer) = http("POST", address, 9200, path, Some(r#"{"track_total_hits":true}"#))?;
    let answer: serde_json::Value = serde_json::from_str(&answer).ok()?;
    let total = &answer["hits"]["total"];
    // A number before 7.0.
    total.as_u64().or_else(|| total["value"].as_u64()).filter(|_| status == 200)
}

/// Makes an index with documents, which the searches find from then on.
fn make_index(lab: &Lab, name: &str, expected: &AtomicU64) {
    let address = lab.address(1);
    let request = |method: &str, path: &str, body: &str| {
        let (status, answer) = http(method, &address, 9200, path, Some(body)).expect("an answer");
        assert!(status < 300, "{method} {path}: {answer}");
    };
    let settings = r#"{"settings":{"number_of_shards":1,"number_of_replicas":1},"aliases":{"made":{}}}"#;
    request("PUT", &format!("/{name}"), settings);
    let mut lines = String::new();
    for number in 0..DOCUMENTS {
        _ = writeln!(lines, "{{\"index\":{{\"_id\":\"{number}\"}}}}\n{{\"n\":{number}}}");
    }
    // Documents have a type before 7.0, and can't name one from 2.0 on.
    let kind = if name == "made-in-6" { "_doc/" } else { "" };
    request("POST", &format!("/{name}/{kind}_bulk?refresh=true"), &lines);
    expected.fetch_add(DOCUMENTS, Ordering::SeqCst);
}

/// Starts a run, and kills it as soon as its journal shows that `moment` has begun. A run ends by itself when a process that
/// a killed run was stopping ends after the plan was made: then the next one is killed.
pub(crate) fn kill_at(lab: &Lab, moment: &str) {
    let begun = format!("\"action\":\"{moment}\"");
    for _ in 0..5 {
        let mut apply = lab.command("esapply", &["--yes", "--quiet"]).spawn().expect("esapply");
        let mut has_ended = false;
        until(moment, Duration::from_mins(10), || {
            has_ended = apply.try_wait().expect("a child").is_some();
            has_ended || journals(lab, apply.id()).contains(&begun)
        });
        if !has_ended {
            signal(apply.id(), "KILL");
            apply.wait().expect("gone");
            return;
        }
    }
    panic!("no run came to `{moment}`");
}

/// One hop under load. Every instance restarts once, although the controller is killed twice.
fn hop(lab: &Lab) {
    lab.esplan(&["lock"]).expect(0);
    let load = Load::light(lab, 1..=3, WATCHED);
    kill_at(lab, "stop");
    kill_at(lab, "after ready");
    lab.esapply(&[]).expect(0);
    let (watched, _) = load.finish();
    let watched = &watched["services"]["elasticsearch"];
    for (name, instance) in watched["by_instance"].as_object().expect("instances") {
        assert_eq!(instance["restarts"], 1, "{name}: {instance}");
    }
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    // The next writer makes its own index, with the version that runs then.
    http("DELETE", &lab.address(1), 9200, "/accept-writer", None).expect("an answer");
}

/// Declares other versions. The plan refuses them for this reason, before any instance stops.
#[track_caller]
fn refused(lab: &Lab, from: &str, to: &str, reasons: &[&str]) {
    lab.edit(from, to);
    lab.esplan(&["lock"]).expect(0);
    let said = lab.esplan(&[]).expect(7).text();
    let said = in_one_line(&said);
    for reason in reasons {
        assert!(said.contains(reason), "{reason}: {said}");
    }
    lab.edit(to, from);
}

/// Replaces the indices that the next version can't read. Results of tasks are left to the operator, who deletes them.
fn reindex(lab: &Lab) {
    lab.esplan(&["lock"]).expect(0);
    http("DELETE", &lab.address(1), 9200, "/.tasks", None).expect("an answer");
    lab.run("esapply", &["run", "reindex", "--yes"]).expect(0);
}

#[test]
#[ignore = "accept: four upgrades of three nodes"]
fn elasticsearch_6_becomes_opensearch_3() {
    let lab = Lab::new("road", CLUSTER);
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    let expected = Arc::new(AtomicU64::new(0));
    make_index(&lab, "made-in-6", &expected);
    let searches = search(&lab, &expected);

    lab.edit(V6, V7);
    hop(&lab);
    make_index(&lab, "made-in-7", &expected);

    provide_reindex(&lab, "opensearch", "1.3.14");
    lab.edit("    elasticsearch on", "    opensearch on");
    refused(&lab, V7, V2, &["opensearch.through-1.3", "declare and apply `opensearch` 1.3"]);
    lab.edit(V7, V1);
    hop(&lab);
    make_index(&lab, "made-in-1", &expected);

    refused(&lab, V1, V2, &["opensearch.old-indices", "made-in-6"]);
    reindex(&lab);
    lab.edit(V1, V2);
    hop(&lab);
    make_index(&lab, "made-in-2", &expected);

    refused(&lab, V2, V3, &["opensearch.old-indices", "made-in-7", "made-in-1"]);
    reindex(&lab);
    lab.edit(V2, V3);
    hop(&lab);

    let searches = searches.end();
    println!("{searches:?}");
    assert!(searches.whole > 1000 && searches.too_few.is_empty(), "{searches:?}");
    assert_eq!(hits(&lab.address(1)), Some(4 * DOCUMENTS));
}
