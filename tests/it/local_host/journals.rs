//! Old journals on a host.

use super::lab::Lab;
use es_cluster::history::TOOL_RUN_ENDING;
use es_cluster::host::Op;
use std::sync::Arc;

/// Jobs, tools and failed runs collect nothing, so the new journal itself has to make room.
#[tokio::test]
async fn a_new_journal_leaves_a_thousand_of_its_kind() {
    let lab = Lab::new("journals");
    lab.prepare(&[], &[]).await.expect("prepared");
    let folder = lab.path("log/history");
    let run = |number: u32, ending: &str| format!("20260101T000000Z-{number:04}{ending}");
    let has = |number: u32, ending: &str| folder.join(run(number, ending) + ".jsonl").exists();
    for ending in ["", TOOL_RUN_ENDING] {
        for number in 0..1003 {
            std::fs::write(folder.join(run(number, ending) + ".jsonl"), "{}\n").expect("a journal");
        }
    }
    std::fs::write(folder.join("notes.txt"), "an operator's own").expect("a file");
    for ending in [TOOL_RUN_ENDING, ""] {
        assert!(has(0, ending), "the other kind stays");
        for _ in 0..2 {
            let record = Op::Record { host: Arc::clone(&lab.host), run: run(1003, ending), line: "{}".to_owned() };
            lab.run(record).await.expect("recorded");
        }
        assert_eq!([3, 4, 1003].map(|number| has(number, ending)), [false, true, true]);
    }
    assert_eq!(std::fs::read_dir(&folder).expect("the folder").count(), 2001, "and the operator's file");
}
