//! A plan that the last release has saved is applied after an update of es_cluster.

use crate::flow_support::{LineCount, LineWriter, ask_open, await_lines, one_host_flow};
use crate::releases::{released, run_released};
use std::fs;
use std::time::Duration;

const LAST_RELEASE: &str = "0e9b5a0a";

#[test]
#[ignore = "builds the programs of the release"]
fn a_saved_plan_of_the_last_release_applies_and_waits_for_heartbeats() {
    let release = released(LAST_RELEASE);
    let lab = one_host_flow("released-plan");
    // Without this folder the release pins its built-in modules.
    fs::remove_dir_all(lab.controller.join("modules")).expect("today's modules");
    lab.edit("versions {", r#"versions { redis "6.2.14";"#);
    lab.edit("hosts {", &format!(r#"hosts {{ "node[1-3]" address="{}.[2-4]" transport="local";"#, lab.network));
    lab.edit("roles {", r#"roles { redis on="node[1-3]" { databases 16; }"#);
    let writer = LineWriter::start(&lab, "app1", 5);
    run_released(&lab, &release, "esplan", &["lock"]).expect(0);
    run_released(&lab, &release, "esapply", &["--yes"]).expect(0);

    let changing = || [lab.pids("redis"), vec![lab.pid("shipper", "app1")]].concat();
    let (before, search_node) = (changing(), lab.pid("opensearch", "app1"));
    lab.edit("databases 16", "databases 17");
    lab.edit("logs \"app\"", "memory \"160m\"; logs \"app\"");
    run_released(&lab, &release, "esplan", &["--out", "plan.json"]).expect(0);
    let report = lab.esapply(&["plan.json"]).expect(0).text();
    println!("{report}");
    assert!(report.contains(" sent, 0 missing"));
    assert!(changing().iter().all(|pid| !before.contains(pid)), "each changed instance has restarted");
    assert_eq!(lab.pid("opensearch", "app1"), search_node);

    // The release has left the lock open to all users. Closing it restarts nothing.
    let running = || [changing(), vec![lab.pid("opensearch", "app1")]].concat();
    let before = running();
    let plan = lab.esplan(&["--detailed-exitcode"]).expect(2).stdout;
    assert!(plan.contains("owner and mode of run/lock"), "{plan}");
    lab.esapply(&[]).expect(0);
    assert_eq!(running(), before);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    let lines = await_lines(&ask_open(&lab.address(1)), &[writer.finish()], Duration::from_mins(2));
    assert_eq!(lines, LineCount::default());
}
