//! The command of a maintenance in a real shell.

use super::lab::Lab;
use es_cluster::host::{CommandState, Host as _, Op};
use es_cluster::inventory::{MaintenanceRecord, MaintenanceStage};
use std::sync::Arc;
use std::time::Duration;

async fn begin_turn(lab: &Lab) {
    let (words, by, since) = ("esapply maintain all".to_owned(), "ann".to_owned(), "now".to_owned());
    let record = Some(MaintenanceRecord { number: 1, words, by, since, stage: MaintenanceStage::Begun });
    lab.run(Op::RecordMaintenance { host: Arc::clone(&lab.host), record: record.clone() }).await.expect("recorded");
    assert_eq!(lab.observe(&[]).await.maintenance, record);
}

/// Begins a command, and follows it to its end.
async fn run(lab: &Lab, words: &[&str]) -> (CommandState, String, u64) {
    let words = words.iter().map(|word| (*word).to_owned()).collect();
    lab.run(Op::BeginCommand { host: Arc::clone(&lab.host), words }).await.expect("begun");
    let (mut printed, mut left_out, mut from) = (String::new(), 0, 0);
    let follow = async {
        loop {
            let progress = lab.machine().command_progress(&lab.prefix, from).await.expect("an answer");
            printed.push_str(&progress.printed);
            (left_out, from) = (left_out + progress.left_out, progress.next);
            if progress.state != CommandState::Runs {
                return progress.state;
            }
        }
    };
    let state = tokio::time::timeout(Duration::from_mins(2), follow).await.expect("it ends");
    (state, printed, left_out)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_command_gets_its_words_as_typed_and_runs_once_in_a_turn() {
    let lab = Lab::new("maintained");
    lab.prepare(&[], &[]).await.expect("prepared");
    begin_turn(&lab).await;
    let first = run(&lab, &["printf", "<%s>", "a b", "$HOME", "'*'", ""]).await;
    assert_eq!(first, (CommandState::Ended(0), "<a b><$HOME><'*'><>".to_owned(), 0));
    assert_eq!(run(&lab, &["echo", "again"]).await, first);

    begin_turn(&lab).await;
    let (state, printed, _) = run(&lab, &["A=b", "sh", "-c", "echo $A $ES_CLUSTER_HOST >&2; exit 3"]).await;
    assert_eq!((state, printed), (CommandState::Ended(3), format!("b {}\n", lab.host.name)));

    begin_turn(&lab).await;
    assert_eq!(run(&lab, &["sh", "-c", "kill -s KILL 0"]).await.0, CommandState::CutOff);

    begin_turn(&lab).await;
    let (_, printed, left_out) = run(&lab, &["seq", "1000000", "1099999"]).await;
    assert_eq!(printed.len() as u64 + left_out, 800_000);
    assert!(printed.lines().all(|line| line.len() == 7) && printed.ends_with("1099999\n"));
}
