//! The lock of a host over a connection that breaks.

use super::server::{HANG, Server};
use es_cluster::host::{Claim, FailureKind, Host as _};
use es_cluster::model::Bundle;
use es_cluster::model::HostName;
use es_cluster::remote::{RemoteHost, Ssh};
use std::sync::Arc;
use std::time::{Duration, Instant};

fn machine(server: &Server) -> RemoteHost<Ssh> {
    let none = Arc::new(|_: &Bundle| Err::<std::path::PathBuf, _>("no bundle".to_owned()));
    RemoteHost::new(HostName::new("node1").unwrap(), Arc::new(server.ssh()), none)
}

fn claim(who: &str) -> Claim {
    Claim { who: who.to_owned(), why: "esapply".to_owned(), since: "2026-01-01T00:00:00Z".to_owned(), job: None }
}

/// The pause between two looks at a state that passes quickly.
const MOMENT: Duration = Duration::from_millis(1);
/// The pause between two attempts to take a lock. Each starts several processes, and a silent holder keeps it for long.
const BETWEEN_ATTEMPTS: Duration = Duration::from_millis(500);

async fn until(what: &str, pause: Duration, mut look: impl AsyncFnMut() -> bool) {
    let end = Instant::now() + HANG;
    while !look().await {
        assert!(Instant::now() < end, "{what} did not come");
        tokio::time::sleep(pause).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lock_is_taken_again_after_a_cut_unless_another_run_had_it() {
    let server = Server::start();
    let prefix = server.at("prefix 'x'").display().to_string();
    let (one, two) = (machine(&server), machine(&server));
    let guard = one.lock(&prefix, &claim("one@a pid 1")).await.unwrap();
    let error = two.lock(&prefix, &claim("two@b pid 2")).await.err().unwrap();
    assert_eq!(error.kind, FailureKind::Locked);
    assert!(error.message.contains("one@a pid 1 (esapply) since 2026"), "{error}");
    server.cut();
    until("the cut", MOMENT, async || !guard.is_held()).await;
    assert!(guard.settled().await && guard.is_held());
    assert_eq!(two.lock(&prefix, &claim("two@b pid 2")).await.err().unwrap().kind, FailureKind::Locked);
    // Another controller has had the lock in between.
    std::fs::write(format!("{prefix}/run/lock.last"), "{\"who\":\"two\"}\n").unwrap();
    server.cut();
    until("the loss", MOMENT, async || !guard.is_held()).await;
    assert!(!guard.settled().await);
    until("the free lock", BETWEEN_ATTEMPTS, async || two.lock(&prefix, &claim("two@b pid 2")).await.is_ok()).await;
}

/// A controller dies without a message: its end of the connection is gone, or sends nothing more.
#[test]
fn a_dead_controller_frees_its_lock() {
    let server = Server::start();
    // Such a runtime stands still outside `block_on`, so its controller sends no heartbeat and can't take the lock again.
    let runtime = || tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    for is_silent in [false, true] {
        let prefix = server.at(&format!("prefix-{is_silent}")).display().to_string();
        let first = runtime();
        let guard = first.block_on(async { machine(&server).lock(&prefix, &claim("one@a pid 1")).await }).unwrap();
        let silent_controller = is_silent.then_some((guard, first));
        runtime().block_on(async {
            let two = machine(&server);
            let is_free = async || two.lock(&prefix, &claim("two@b pid 2")).await.is_ok();
            assert!(!is_silent || !is_free().await, "the host waits for heartbeats");
            until("the free lock", BETWEEN_ATTEMPTS, is_free).await;
        });
        drop(silent_controller);
    }
}

/// The lock takes one session. A shell that stayed beside it would leave none for scripts.
#[tokio::test(flavor = "multi_thread")]
async fn a_shell_stays_only_on_a_host_with_sessions_to_spare() {
    for (setting, stays) in [("MaxSessions 2", false), ("MaxSessions 4", true)] {
        let (server, lab) = (Server::with(setting), crate::local_host::lab::Lab::new("sessions"));
        let (machine, instance) = (machine(&server), lab.instance("one", "exec sleep 600", Vec::new()));
        let _guard = machine.lock(&lab.prefix, &claim("one@a pid 1")).await.unwrap();
        assert_eq!(machine.watch(&instance).await.is_ok(), stays, "{setting}");
        for line in ["1", "2"] {
            let (host, run, line) = (Arc::clone(&lab.host), "run".to_owned(), line.to_owned());
            machine.run(&es_cluster::host::Op::Record { host, run, line }).await.unwrap();
        }
        assert_eq!(std::fs::read_to_string(lab.path("log/history/run.jsonl")).unwrap(), "1\n2\n", "{setting}");
    }
}
