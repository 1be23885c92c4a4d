//! What the gates and rules of the built-in modules fetch from a cluster, counted by the stand-in of the benchmark
//! `fixtures/bench/large_answers`.

#[path = "../../fixtures/bench/large_cluster.rs"]
mod large_cluster;

use es_cluster::remote::Local;
use large_cluster::LargeCluster;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use std::path::Path;
use std::process::Stdio;
use std::sync::Arc;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader, Lines};
use tokio::process::{ChildStdout, Command};

/// What the stand-in has sent.
#[derive(Debug, Deserialize)]
struct SentAnswers {
    bytes: usize,
    /// Those with all partitions, all shards or all indices.
    large: usize,
}

async fn next<T: DeserializeOwned>(lines: &mut Lines<BufReader<ChildStdout>>) -> T {
    serde_json::from_str(&lines.next_line().await.expect("a pipe").expect("a line")).expect("JSON")
}

#[tokio::test]
async fn a_round_fetches_each_large_answer_that_it_needs_once() {
    let repository = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut stand_in = Command::new("python3");
    stand_in.arg(repository.join("fixtures/bench/large_cluster_stand_in.py")).args(["2000", "6", "2000", "6"]);
    let mut stand_in =
        stand_in.stdin(Stdio::piped()).stdout(Stdio::piped()).kill_on_drop(true).spawn().expect("Python");
    let mut input = stand_in.stdin.take().expect("a pipe");
    let mut lines = BufReader::new(stand_in.stdout.take().expect("a pipe")).lines();
    let folder = tempfile::tempdir().expect("a folder");
    let platform = large_cluster::platform(folder.path(), &repository.join("modules"), 6, 6);
    let cluster = LargeCluster::new(platform, Arc::new(Local), next(&mut lines).await);

    let rounds = [
        ("kafka ready", 0),
        ("kafka rule controllers", 0),
        ("kafka healthy", 1),
        // With and without the minimums of the topics.
        ("kafka rules of all", 2),
        ("kafka drain left", 1),
        ("kafka drain set", 1),
        // `healthy` with `status`, and the leftovers of moves.
        ("kafka observation", 2),
        ("opensearch healthy", 0),
        ("opensearch rules of all", 1),
    ];
    for (question, large) in rounds {
        let verdict = cluster.ask(question).await;
        assert!(verdict.holds(), "{question}: {}", verdict.says);
        input.write_all(b"\n").await.expect("a pipe");
        let sent: SentAnswers = next(&mut lines).await;
        assert_eq!(sent.large, large, "{question}");
        assert!(sent.bytes < 10_000 + large * 300_000, "{question}: {sent:?}");
    }

    // The first round of a drain starts 250 moves. While so many run, the next one does not read the partitions.
    for _ in 0..2 {
        assert!(cluster.ask("kafka drain set").await.holds());
    }
    input.write_all(b"\n").await.expect("a pipe");
    assert_eq!(next::<SentAnswers>(&mut lines).await.large, 1);
}
