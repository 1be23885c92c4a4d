//! The OpenSearch that es_cluster locks without the vendor's site has the modules that a log platform needs.

use crate::lab::Lab;
use crate::look::{http, json};

const CLUSTER: &str = r#"
cluster "{cluster}" { user "es_cluster"; }
versions { opensearch "2.19.1"; }
rollout { canary 1 soak="1s"; }
hosts { node1 address="{network}.1" transport="local"; }
roles { opensearch on="node1" { heap "256m"; config { cluster.routing.allocation.disk.threshold_enabled #false; }; } }
"#;

#[track_caller]
fn put(lab: &Lab, path: &str, body: &str) {
    let (status, answer) = http("PUT", &lab.address(1), 9200, path, Some(body)).expect("an answer");
    assert!(matches!(status, 200 | 201), "PUT {path}: {status} {answer}");
}

/// Writes a line through an ingest pipeline with a Painless script, and reads what the pipeline made of it.
pub fn a_pipeline_with_a_script_works(lab: &Lab, index: &str) {
    let pipeline = r#"{"processors": [
        {"dissect": {"field": "message", "pattern": "%{level} %{text}"}},
        {"script": {"lang": "painless", "source": "ctx.letters = ctx.text.length()"}}
    ]}"#;
    put(lab, "/_ingest/pipeline/levels", pipeline);
    put(lab, &format!("/{index}"), r#"{"settings": {"auto_expand_replicas": "0-1"}}"#);
    put(lab, &format!("/{index}/_doc/1?pipeline=levels&refresh=true"), r#"{"message": "WARN disk"}"#);
    let line = &json(&lab.address(1), 9200, &format!("/{index}/_doc/1"))["_source"];
    assert_eq!((line["level"].as_str(), line["letters"].as_u64()), (Some("WARN"), Some(4)), "{line}");
}

#[test]
#[ignore = "starts two versions of OpenSearch; CI tries a pipeline on this repository's own platform"]
fn pipelines_scripts_and_reindex_work_in_version_2_and_3() {
    let lab = Lab::new("complete-search", CLUSTER);
    let locked = lab.esplan(&["lock"]).expect(0).text();
    assert!(!locked.contains("lacks"), "{locked}");
    lab.esapply(&[]).expect(0);
    a_pipeline_with_a_script_works(&lab, "made-by-2");

    lab.edit("2.19.1", "3.6.0");
    let locked = lab.esplan(&["lock"]).expect(0).text();
    assert!(!locked.contains("lacks"), "{locked}");
    lab.esapply(&["--waive", "quorum-outage=one manager", "--waive", "opensearch.only-copy=one node"]).expect(0);
    a_pipeline_with_a_script_works(&lab, "made-by-3");

    lab.run("esapply", &["run", "reindex", "--yes"]).expect(0);
    let copy = json(&lab.address(1), 9200, "/made-by-2/_doc/1");
    assert!(copy["_index"].as_str().is_some_and(|name| name.starts_with("reindexed-")), "{copy}");
    assert_eq!(copy["_source"]["letters"], 4, "{copy}");
}
