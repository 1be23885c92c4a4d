//! Deliberate mistakes in the built-in modules: `esplan modules test` must find each one.

use std::fs;
use std::path::Path;
use std::process::Command;

/// The module that is tested, the file below `modules`, a text in it, and what takes its place.
const MISTAKES: &[[&str; 4]] = &[
    ["kafka", "fragments/kafka-gates.kdl", "body.brokers | length >= service.expected", "body.brokers | length > 0"],
    ["kafka", "fragments/kafka-rollout.kdl", "stopping_ids, 'spare')", "stopping_ids)"],
    ["kafka", "fragments/kafka-rollout.kdl", "kafka spare=#true", "kafka"],
    ["kafka", "fragments/kafka-upgrade.kdl", "quorum_ids + leaving", "quorum_ids"],
    ["kafka", "fragments/kafka-gates.kdl", "awake == body.quorum.voters | length", "awake > 1"],
    ["kafka", "kafka/server.properties", "log.retention.ms={{ retention or -1 }}", "log.retention.ms={{ retention }}"],
    ["kafka", "fragments/kafka-listeners.kdl", "row.client_auth == 'required'", "row.client_auth == 'none'"],
    ["zookeeper", "zookeeper.kdl", "until=\"leaders == 1\"", "until=\"leaders >= 1\""],
    ["zookeeper", "zookeeper.kdl", "found.log and not found.snapshot", "not found.snapshot"],
    [
        "zookeeper",
        "zookeeper/zoo.cfg",
        "{{ member.quorum_port }}:{{ member.election_port }}",
        "{{ member.election_port }}:{{ member.quorum_port }}",
    ],
    ["opensearch", "fragments/search-gates.kdl", "not body.timed_out and ", ""],
    ["opensearch", "fragments/search-rollout.kdl", "only_copies_here + only_copies_of_others", "only_copies_here"],
    ["opensearch", "fragments/search-rollout.kdl", "'state', 'equalto', 'STARTED'", "'state', 'ne', 'UNASSIGNED'"],
    ["opensearch", "fragments/search.kdl", "when=\"https or certificate\"", "when=\"https\""],
    ["opensearch", "opensearch.kdl", "version_below(from, '2.19.0')", "version_below(from, '2.9.0')"],
    ["elasticsearch", "fragments/search-rollout.kdl", "no-return \"version_below(from, to)\"", "no-return \"false\""],
    ["elasticsearch", "elasticsearch/elasticsearch.yml", "masters.count // 2 + 1", "masters.count // 2"],
    ["filebeat", "fragments/beat.kdl", "sent.dropped * 2 <= sent.acked", "sent.dropped <= sent.acked"],
    ["kibana", "fragments/dashboards.kdl", "['green', 'available']", "['green', 'yellow', 'available']"],
    ["redis", "redis.kdl", "(text | lines)[4] | int", "(text | lines)[3] | int"],
    ["nginx", "nginx.kdl", "not as_declared or ", "as_declared or "],
    ["memcached", "memcached.kdl", "item_max * 2 > memory", "item_max > memory"],
    ["elastalert", "elastalert/config.yaml", "use_ssl: true", "use_ssl: false"],
    ["sdc", "sdc.kdl", "text | trim == version", "text"],
];

#[test]
#[ignore = "runs the cases of a module for each mistake; ./test accept runs it"]
fn the_cases_find_every_deliberate_mistake() {
    let folder = tempfile::tempdir().expect("a folder");
    let modules = Path::new(env!("CARGO_MANIFEST_DIR")).join("modules");
    assert!(Command::new("cp").arg("-r").arg(modules).arg(folder.path()).status().expect("cp").success());
    let mut unnoticed = Vec::new();
    for [module, file, right, wrong] in MISTAKES {
        let path = folder.path().join("modules").join(file);
        let text = fs::read_to_string(&path).expect(file);
        assert!(text.contains(right), "{file} has no `{right}`");
        fs::write(&path, text.replacen(right, wrong, 1)).expect("written");
        let mut esplan = Command::new(env!("CARGO_BIN_EXE_esplan"));
        let output = esplan.args(["modules", "test", module]).current_dir(folder.path()).output().expect("it runs");
        // A module that can't be read would fail too, and show nothing of the cases.
        if !String::from_utf8_lossy(&output.stdout).contains("\nfailed: ") {
            unnoticed
                .push(format!("{file}: `{wrong}` in place of `{right}` {}", String::from_utf8_lossy(&output.stderr)));
        }
        fs::write(&path, text).expect("written");
    }
    assert!(unnoticed.is_empty(), "no case fails for these:\n{}", unnoticed.join("\n"));
}
