//! The last three steps from the older reference platform to current versions, under a writer: from ZooKeeper to Kafka's
//! controllers, and from Elasticsearch 6.8 to OpenSearch 2. Each step starts from the data that the one before has saved.

use crate::look::json;
use crate::reference::lines_are_found;
use crate::reindex::provide_reindex;
use crate::renewal::{Edits, FIRST, edit, platform, step, until_nothing_is_left};
use crate::saved::{resume, save};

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
    ("sdc on=\"node[3-4]\" { ", "sdc on=\"node[3-4]\" { version jdk=\"11.0.13\"; "),
    ("{ plugin \"reindex\" \"1.3.14\"; }", ""),
    ("opensearch \"1.3.14\"", "opensearch \"2.19.4\""),
    ("opensearch-dashboards \"1.3.14\"", "opensearch-dashboards \"2.19.4\""),
];

#[test]
#[ignore = "accept: an upgrade of a whole platform"]
fn leg_1_controllers_copy_the_metadata() {
    let lab = platform("renewal-to-current");
    provide_reindex(&lab, "opensearch", "1.3.14");
    edit(&lab, FIRST);
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    step(&lab, SECOND);
    save(&lab, "renewal-leg-1");
}

#[test]
#[ignore = "accept: an upgrade of a whole platform"]
fn leg_2_opensearch_replaces_elasticsearch() {
    let lab = resume("renewal-leg-1", leg_1_controllers_copy_the_metadata);
    until_nothing_is_left(&lab);
    step(&lab, THIRD);
    lab.run("esapply", &["run", "reindex", "--yes"]).expect(0);
    save(&lab, "renewal-leg-2");
}

#[test]
#[ignore = "accept: an upgrade of a whole platform"]
fn leg_3_the_platform_gets_current_versions() {
    let lab = resume("renewal-leg-2", leg_2_opensearch_replaces_elasticsearch);
    until_nothing_is_left(&lab);
    step(&lab, FOURTH);
    lab.run("esapply", &["run", "finalize", "--yes"]).expect(0);

    let nodes = json(&lab.address(1), 9200, "/_cat/nodes?format=json&h=version");
    assert!(nodes.as_array().expect("nodes").iter().all(|node| node["version"] == "2.19.4"), "{nodes}");
    lines_are_found(&lab, "calm", &[1, 2, 3, 4]);
}
