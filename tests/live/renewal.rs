//! The older reference platform gets current versions in four steps, under a writer. This is the first one; `renewal_to_current`
//! has the others.

use crate::ensemble::write_snapshots;
use crate::lab::{Lab, until};
use crate::load::{Load, Watched};
use crate::look::http;
use crate::reference::{lab, older};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

/// Texts of the file, and what replaces them.
pub(crate) type Edits = &'static [(&'static str, &'static str)];

/// Without the warm nodes and the fourth ones, so that it takes less than half an hour.
const SMALLER: Edits = &[
    ("kafka on=\"node[1-4]\"", "kafka on=\"node[1-3]\""),
    ("elasticsearch \"hot\" on=\"node[1-4]\"", "elasticsearch \"hot\" on=\"node[1-3]\""),
    ("soak=\"5s\"", "soak=\"1s\""),
];

/// The last versions that run with ZooKeeper, and that join a cluster of Elasticsearch 6.7.
pub(crate) const FIRST: Edits = &[
    ("zookeeper \"3.4.13\"", "zookeeper \"3.6.3\""),
    ("kafka \"2.1.1\"", "kafka \"3.9.2\""),
    ("elasticsearch \"6.7.0\" { plugin \"stand-in\" \"6.7.0\"; }", "elasticsearch \"6.8.23\""),
    ("kibana \"6.7.0\" { plugin \"elastalert-kibana-plugin\" \"1.0.4-6.7.0\"; }", "kibana \"6.8.23\""),
    ("beat \"6.7.0\"", "beat \"6.8.23\""),
];

/// Both stores. The roles keep their names on the hosts.
const WATCHED: &[Watched] = &[
    Watched { service: "kafka", role: "kafka", port: 9092, ask: "", hosts: 1..=3 },
    Watched { service: "elasticsearch", role: "elasticsearch-hot", port: 9200, ask: "/", hosts: 1..=3 },
];

pub(crate) fn edit(lab: &Lab, edits: Edits) {
    for (from, to) in edits {
        lab.edit(from, to);
    }
}

/// One step under the writer: nothing is lost, and then nothing is left to do.
pub(crate) fn step(lab: &Lab, edits: Edits) {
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
pub(crate) fn until_nothing_is_left(lab: &Lab) {
    until("nothing is left to do", Duration::from_mins(5), || {
        let ran = lab.esplan(&["--detailed-exitcode"]);
        let is_clean = ran.code == 0;
        assert!(is_clean || ran.text().contains("; no instance is stopped or started"), "{}", ran.text());
        is_clean
    });
}

/// The older file, without the role of the warm nodes.
fn smaller() -> String {
    let text = older();
    let (before, rest) = text.split_once("    elasticsearch \"warm\"").expect("the role");
    let (_, after) = rest.split_once("\n    }\n").expect("its end");
    format!("{before}{after}")
}

/// The smaller platform, with the archives for all steps.
pub(crate) fn platform(name: &str) -> Lab {
    let lab = lab(name, &smaller());
    edit(&lab, SMALLER);
    let build = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/stand-ins/build");
    let install = lab.controller.join("install");
    let built = Command::new(build).arg(install).args(["6.8.23", "7.10.2", "7.12.1"]).stdout(Stdio::null()).status();
    assert!(built.expect("stand-ins").success());
    lab
}

#[test]
#[ignore = "accept: an upgrade of a whole platform"]
fn the_older_platform_gets_the_last_versions_that_join_it() {
    let lab = platform("renewal");
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    write_snapshots(&lab);
    step(&lab, FIRST);
}
