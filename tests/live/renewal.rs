//! The older reference platform gets current versions in four steps, under a writer: from ZooKeeper to Kafka's controllers,
//! and from Elasticsearch 6.7 to OpenSearch 2.

use crate::ensemble::write_snapshots;
use crate::lab::{Lab, until};
use crate::load::{Load, Watched};
use crate::look::{http, json};
use crate::reference::{few_shards, lab, lines_are_found, small};
use crate::reindex::provide_reindex;
use crate::saved::{resume, save};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

/// Texts of the file, and what replaces them.
type Edits = &'static [(&'static str, &'static str)];

/// The last versions that run with ZooKeeper, and that join a cluster of Elasticsearch 6.7.
const FIRST: Edits = &[
    ("zookeeper \"3.4.13\"", "zookeeper \"3.6.3\""),
    ("kafka \"2.1.1\"", "kafka \"3.9.2\""),
    ("elasticsearch \"6.7.0\" { plugin \"stand-in\" \"6.7.0\"; }", "elasticsearch \"6.8.23\""),
    ("kibana \"6.7.0\" { plugin \"elastalert-kibana-plugin\" \"1.0.4-6.7.0\"; }", "kibana \"6.8.23\""),
    ("beat \"6.7.0\"", "beat \"6.8.23\""),
];

/// Controllers copy the metadata of the topics from ZooKeeper.
const SECOND: Edits = &[
    ("\"6.8.23\"", "\"7.10.2\""),
    (
        "    kafka on=\"node[1-3]\" { ",
        "    kafka \"controller\" on=\"node[1-3]\" { process-roles \"controller\"; first-id 3001; heap \"128m\"; }\n    \
         kafka on=\"node[1-3]\" { metadata \"migrating\"; process-roles \"broker\"; ",
    ),
];

/// The brokers leave ZooKeeper, and OpenSearch takes the place of Elasticsearch.
const THIRD: Edits = &[
    ("metadata \"migrating\"", "metadata \"kraft\""),
    (
        "elasticsearch \"7.10.2\"",
        "opensearch \"1.3.14\" continues=\"elasticsearch\" { plugin \"reindex\" \"1.3.14\"; }",
    ),
    ("    elasticsearch \"hot\"", "    opensearch \"hot\""),
    // OpenSearch 2 will refuse the type that the older ones send.
    ("pipelines \"pipelines-6/\"", "pipelines \"pipelines/\""),
    // ElastAlert and the pipelines write to these by their own names.
    ("        attr box_type", "        reindex-may-refuse \"elastalert_*\" \"logs-*\"\n        attr box_type"),
    ("threshold_enabled #false;", "threshold_enabled #false; compatibility.override_main_response_version #true;"),
    ("kibana \"7.10.2\"", "opensearch-dashboards \"1.3.14\" continues=\"kibana\""),
    ("    kibana on", "    opensearch-dashboards on"),
    ("beat \"7.10.2\"", "beat \"7.12.1\""),
    ("elastalert \"2.2.3\"", "elastalert \"2.19.0\""),
    ("elastalert-server \"3.0.0-beta.0\"", "elastalert-server \"20261027\""),
];

/// ZooKeeper ends, and everything has its current version.
const FOURTH: Edits = &[
    ("    zookeeper \"3.6.3\"\n", ""),
    ("    zookeeper on=\"node[1-3]\" { heap \"64m\"; }\n", ""),
    ("kafka \"3.9.2\"", "kafka \"4.4.0\""),
    ("jdk \"11.0.13\"", "jdk \"17.0.9\""),
    ("sdc on=\"node3\" { ", "sdc on=\"node3\" { version jdk=\"11.0.13\"; "),
    ("{ plugin \"reindex\" \"1.3.14\"; }", ""),
    ("opensearch \"1.3.14\"", "opensearch \"2.19.4\""),
    ("opensearch-dashboards \"1.3.14\"", "opensearch-dashboards \"2.19.4\""),
];

/// Both stores. The roles keep their names on the hosts.
const WATCHED: &[Watched] = &[
    Watched { service: "kafka", role: "kafka", port: 9092, ask: "", hosts: 1..=3 },
    Watched { service: "elasticsearch", role: "elasticsearch-hot", port: 9200, ask: "/", hosts: 1..=3 },
];

fn edit(lab: &Lab, edits: Edits) {
    for (from, to) in edits {
        lab.edit(from, to);
    }
}

/// One step under the writer: nothing is lost, and then nothing is left to do.
fn step(lab: &Lab, edits: Edits) {
    edit(lab, edits);
    lab.esplan(&["lock"]).expect(0);
    let load = Load::light(lab, 1..=3, WATCHED);
    lab.esapply(&[]).expect(0);
    let (watched, _) = load.finish();
    for service in ["kafka", "elasticsearch"] {
        assert_eq!(watched["services"][service]["most_away_at_once"], 1, "{service}: {watched}");
    }
    // The next writer makes its own index, with the version that runs then.
    http("DELETE", &lab.address(1), 9200, "/accept-writer", None).expect("an answer");
    until_nothing_is_left(lab);
}

/// Dozens of services that have just started share this machine, and some answer late. Nothing else may be left to do.
fn until_nothing_is_left(lab: &Lab) {
    until("nothing is left to do", Duration::from_mins(5), || {
        let ran = lab.esplan(&["--detailed-exitcode"]);
        let is_clean = ran.code == 0;
        assert!(is_clean || ran.text().contains("; no instance is stopped or started"), "{}", ran.text());
        is_clean
    });
}

/// The small platform without its warm nodes, and the archives for all steps.
fn platform() -> Lab {
    let text = small();
    let (before, rest) = text.split_once("    elasticsearch \"warm\"").expect("the role");
    let (_, after) = rest.split_once("\n    }\n").expect("its end");
    let lab = lab("renewal", &format!("{before}{after}"));
    provide_reindex(&lab, "opensearch", "1.3.14");
    let build = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/stand-ins/build");
    let install = lab.controller.join("install");
    let built = Command::new(build).arg(install).args(["6.8.23", "7.10.2", "7.12.1"]).stdout(Stdio::null()).status();
    assert!(built.expect("stand-ins").success());
    lab
}

#[test]
#[ignore = "accept: an upgrade of a whole platform"]
fn leg_1_controllers_copy_the_metadata() {
    let lab = platform();
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    few_shards(&lab);
    write_snapshots(&lab);
    step(&lab, FIRST);
    step(&lab, SECOND);
    save(&lab, "renewal");
}

#[test]
#[ignore = "accept: an upgrade of a whole platform"]
fn leg_2_the_platform_gets_current_versions() {
    let lab = resume("renewal", leg_1_controllers_copy_the_metadata);
    until_nothing_is_left(&lab);
    step(&lab, THIRD);
    lab.run("esapply", &["run", "reindex", "--yes"]).expect(0);
    step(&lab, FOURTH);
    lab.run("esapply", &["run", "finalize", "--yes"]).expect(0);

    let nodes = json(&lab.address(1), 9200, "/_cat/nodes?format=json&h=version");
    assert!(nodes.as_array().expect("nodes").iter().all(|node| node["version"] == "2.19.4"), "{nodes}");
    lines_are_found(&lab, "calm", &[3]);
}
