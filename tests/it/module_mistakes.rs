//! Deliberate mistakes in the built-in modules: `esplan modules test` must find each one.

use crate::module_cases::esplan;
use crate::modules::modules;
use std::fs;
use std::path::Path;
use std::process::Command;

struct Mistake {
    /// Below `modules`.
    file: &'static str,
    /// A text of the file, and what takes its place.
    edit: [&'static str; 2],
    /// A module, and its case that must fail.
    found_by: [&'static str; 2],
}

const MISTAKES: &[Mistake] = &[
    Mistake {
        file: "kafka/gates.kdl",
        edit: ["body.brokers | length >= service.expected", "body.brokers | length > 0"],
        found_by: ["kafka", "a broker is not registered"],
    },
    Mistake {
        file: "kafka/rollout.kdl",
        edit: ["stopping_ids, 'spare')", "stopping_ids)"],
        found_by: ["kafka", "a topic needs all its replicas for writes"],
    },
    Mistake {
        file: "kafka/rollout.kdl",
        edit: ["kafka spare=#true", "kafka"],
        found_by: ["kafka", "all replicas are in sync, and all controllers follow their leader"],
    },
    Mistake {
        file: "kafka/upgrade.kdl",
        edit: ["quorum_ids + leaving", "quorum_ids"],
        found_by: ["kafka", "it can replace one that is removed in order"],
    },
    Mistake {
        file: "kafka/gates.kdl",
        edit: ["awake == body.quorum.voters | length", "awake > 1"],
        found_by: ["kafka", "a controller is silent"],
    },
    Mistake {
        file: "kafka/server.properties",
        edit: ["log.retention.ms={{ retention or -1 }}", "log.retention.ms={{ retention }}"],
        found_by: ["kafka", "two brokers have two replicas, and one may stop"],
    },
    Mistake {
        file: "kafka/listeners.kdl",
        edit: ["row.client_auth == 'required'", "row.client_auth == 'none'"],
        found_by: ["kafka", "a Beat gets its account"],
    },
    Mistake {
        file: "zookeeper.kdl",
        edit: ["until=\"leaders == 1\"", "until=\"leaders >= 1\""],
        found_by: ["zookeeper", "two members lead"],
    },
    Mistake {
        file: "zookeeper.kdl",
        edit: ["found.log and not found.snapshot", "not found.snapshot"],
        found_by: ["zookeeper", "3.4.5 does not"],
    },
    Mistake {
        file: "zookeeper/zoo.cfg",
        edit: [
            "{{ member.quorum_port }}:{{ member.election_port }}",
            "{{ member.election_port }}:{{ member.quorum_port }}",
        ],
        found_by: ["zookeeper", "each member has its id and the list of all members"],
    },
    Mistake {
        file: "shared/search/gates.kdl",
        edit: ["not body.timed_out and ", ""],
        found_by: ["opensearch", "the master has not worked off its queue"],
    },
    Mistake {
        file: "shared/search/rollout.kdl",
        edit: ["+ only_copies_of_others", "+ (only_copies_of_others if false else [])"],
        found_by: ["opensearch", "a node that was started by hand is recognised by its address"],
    },
    Mistake {
        file: "shared/search/rollout.kdl",
        edit: ["'state', 'in', ['STARTED', 'RELOCATING']", "'state', 'ne', 'UNASSIGNED'"],
        found_by: ["opensearch", "a node with the only started copy of a shard can't stop"],
    },
    Mistake {
        file: "shared/search/node.kdl",
        edit: ["when=\"https or is_secured\"", "when=\"https or is_secured and false\""],
        found_by: ["opensearch", "a request to a secured service has its CA and its login in a file"],
    },
    Mistake {
        file: "opensearch.kdl",
        edit: ["version_below(from, '2.19.0')", "version_below(from, '2.9.0')"],
        found_by: ["opensearch", "2.18 can't go to 3"],
    },
    Mistake {
        file: "shared/search/rollout.kdl",
        edit: ["no-return \"version_below(from, to)\"", "no-return \"false\""],
        found_by: ["elasticsearch", "a new minor version has no phase, and is a point of no return"],
    },
    Mistake {
        file: "elasticsearch/elasticsearch.yml",
        edit: ["masters.count // 2 + 1", "masters.count // 2"],
        found_by: ["elasticsearch", "6.x has its own names for roles, ports and discovery"],
    },
    Mistake {
        file: "shared/beats/common.kdl",
        edit: ["sent.dropped * 2 <= sent.acked", "sent.dropped <= sent.acked"],
        found_by: ["filebeat", "one instance drops more than a third"],
    },
    Mistake {
        file: "shared/search/dashboards.kdl",
        edit: ["['green', 'available']", "['green', 'yellow', 'available']"],
        found_by: ["kibana", "yellow is not healthy"],
    },
    Mistake {
        file: "redis.kdl",
        edit: ["(text | lines)[4] | int", "(text | lines)[3] | int"],
        found_by: ["redis", "the limit and the policy are read from the instance"],
    },
    Mistake {
        file: "nginx.kdl",
        edit: ["not as_declared or ", "as_declared or "],
        found_by: ["nginx", "workers that lack an upstream are not ready, but healthy"],
    },
    Mistake {
        file: "memcached.kdl",
        edit: ["item_max * 2 > memory", "item_max > memory"],
        found_by: ["memcached", "an item can't be larger than half of the memory"],
    },
    Mistake {
        file: "elastalert/config.yaml",
        edit: ["use_ssl: true", "use_ssl: false"],
        found_by: ["elastalert", "nodes with a certificate get the login over TLS"],
    },
    Mistake {
        file: "sdc.kdl",
        edit: ["text | trim == version", "text"],
        found_by: ["sdc", "the previous version still answers"],
    },
];

/// Comments out all cases below a folder but one. All cases of Kafka would take half a minute for each mistake.
fn keep_only_case(folder: &Path, case: &str) {
    let heading = format!("case \"{case}\"");
    for path in fs::read_dir(folder).expect("a folder").flatten().map(|entry| entry.path()) {
        if path.is_dir() {
            keep_only_case(&path, case);
        } else if folder.ends_with("tests") && path.extension().is_some_and(|ending| ending == "kdl") {
            let text = format!("\n{}", fs::read_to_string(&path).expect("cases"));
            let text = text.replace("\ncase ", "\n/-case ").replace(&format!("/-{heading}"), &heading);
            fs::write(path, text).expect("written");
        }
    }
}

#[test]
fn the_cases_find_every_deliberate_mistake() {
    let mut unnoticed = Vec::new();
    for Mistake { file, edit: [right, wrong], found_by: [module, case] } in MISTAKES {
        let folder = tempfile::tempdir().expect("a folder");
        assert!(Command::new("cp").arg("-r").arg(modules()).arg(folder.path()).status().expect("cp").success());
        keep_only_case(folder.path(), case);
        let path = folder.path().join("modules").join(file);
        let text = fs::read_to_string(&path).expect(file);
        assert!(text.contains(right), "{file} has no `{right}`");
        fs::write(&path, text.replacen(right, wrong, 1)).expect("written");
        let did = esplan(folder.path(), &["modules", "test", module]);
        if !did.stdout.contains(&format!("\nfailed: {module}: {case}\n")) {
            unnoticed.push(format!("{file}: `{wrong}` in place of `{right}`\n{}{}", did.stdout, did.stderr));
        }
    }
    assert!(unnoticed.is_empty(), "their case does not fail for these:\n{}", unnoticed.join("\n"));
}
