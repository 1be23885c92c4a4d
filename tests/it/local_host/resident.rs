//! The shell that stays on a host while a run has its lock.

use super::NASTY;
use super::lab::Lab;
use es_cluster::host::{Claim, FailureKind, Host as _, LockGuard, Op, ProcessState, ProcessWatch};
use std::sync::Arc;
use std::time::{Duration, Instant};

async fn lock(lab: &Lab) -> Box<dyn LockGuard> {
    let claim = Claim { who: "me".to_owned(), why: "esapply".to_owned(), since: String::new(), job: None };
    lab.machine.lock(&lab.prefix, &claim).await.expect("locked")
}

async fn await_end(watch: &dyn ProcessWatch) {
    let limit = Instant::now() + Duration::from_mins(1);
    while watch.is_running() {
        assert!(Instant::now() < limit, "the watch does not end");
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_watch_ends_with_its_process_and_with_the_lock() {
    for shell in ["dash", "bash"] {
        let lab = Lab::in_shell("watch", shell);
        let one = lab.instance("one", "exec sleep 600", Vec::new());
        lab.prepare(&[&one], &[]).await.expect("prepared");
        lab.switch(&one).await;
        lab.run(Op::Supervise { host: Arc::clone(&lab.host) }).await.expect("supervised");
        let watch = async || lab.machine.watch(&one).await.map_err(|error| error.kind);
        assert_eq!(watch().await.err(), Some(FailureKind::Stop), "{shell}: without the lock");
        let guard = lock(&lab).await;
        assert!(watch().await.expect("an answer").is_none(), "{shell}: it does not run");

        lab.start(&one).await.expect("started");
        let first = watch().await.expect("an answer").expect("it runs");
        lab.stop(&one).await.expect("stopped");
        await_end(&*first).await;

        lab.start(&one).await.expect("started");
        let second = watch().await.expect("an answer").expect("it runs");
        let state = lab.machine.process_state(&one).await.expect("a state");
        assert!(matches!(state, ProcessState::Running { .. }) && second.is_running(), "{shell}: {state:?}");
        drop(guard);
        await_end(&*second).await;
        assert_eq!(lab.machine.process_state(&one).await.expect("a state"), state, "{shell}: a script sees the same");
    }
}

#[tokio::test]
async fn lines_of_the_journal_arrive_unchanged_and_a_failure_has_its_reason() {
    let lab = Lab::new(NASTY);
    let _guard = lock(&lab).await;
    let record = async |line: &str| {
        lab.run(Op::Record { host: Arc::clone(&lab.host), run: "run1".to_owned(), line: line.to_owned() }).await
    };
    let lines = ["{}".to_owned(), NASTY.replace('\n', "\\n"), "x".repeat(70_000)];
    for line in &lines {
        record(line).await.expect("recorded");
    }
    let journal = lab.path("log/history/run1.jsonl");
    assert_eq!(std::fs::read_to_string(&journal).expect("a journal"), lines.join("\n") + "\n");

    std::fs::remove_file(&journal).expect("removed");
    std::os::unix::fs::symlink("/dev/full", &journal).expect("a link");
    let error = record("{}").await.expect_err("a full disk");
    assert!(error.message.contains("No space left"), "{error}");
}
