//! Processes under a real supervisor, and locks.

use super::lab::{Lab, rendered};
use es_cluster::desired::Instance;
use es_cluster::host::{Claim, FailureKind, Host, Op, ProcessState};
use es_cluster::inventory::{Hold, HoldKind, ProcessObservation, Running};
use es_cluster::model::OnChange;
use es_cluster::remote::{Local, Transport as _};
use std::fs;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::io::AsyncReadExt as _;

/// A service that prints each signal, and ends cleanly on SIGTERM.
const SERVICE: &str = "trap 'echo reloaded' HUP\ntrap 'echo bye; exit 0' TERM\necho started\n\
                       while :; do sleep 600 & wait $! || :; done";

async fn running(lab: &Lab, one: &Arc<Instance>) -> Running {
    let seen = lab.observe(&[one]).await;
    match seen.instances[one.id.role.as_str()].process.clone() {
        ProcessObservation::Running(running) => running,
        other => panic!("{other:?}"),
    }
}

fn console(lab: &Lab, role: &str) -> String {
    fs::read_to_string(lab.path(&format!("log/{role}/console.log"))).unwrap_or_default()
}

/// Waits for a condition that must hold soon.
async fn until(what: &str, mut holds: impl AsyncFnMut() -> bool) {
    let limit = Instant::now() + Duration::from_mins(5);
    while !holds().await {
        assert!(Instant::now() < limit, "{what} did not come");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

/// Prepares, starts the supervisor and the instance.
async fn bring_up(lab: &Lab, one: &Arc<Instance>) {
    lab.prepare(&[one], &[]).await.expect("prepared");
    lab.switch(one).await;
    lab.run(Op::Supervise { host: Arc::clone(&lab.host) }).await.expect("supervised");
    lab.start(one).await.expect("started");
}

/// What must hold for every service, from its start to the death of its supervisor and back.
async fn lives_through_a_lost_supervisor(lab: &Lab, one: &Arc<Instance>, serves: &dyn Fn(usize) -> bool) {
    bring_up(lab, one).await;
    until("the start", async || serves(1)).await;
    let seen = lab.observe(&[one]).await;
    assert_eq!(seen.supervisor.version.as_deref(), Some("4.3.0"));
    assert_eq!(seen.supervisor.config, seen.supervisor.running_config);
    assert!(seen.supervisor.pid.is_some() && seen.supervisor.config.is_some());
    let first = running(lab, one).await;
    assert!(first.supervised.is_some() && !first.reload_owed);
    assert_eq!(first.restart_generation, one.restart_generation);
    lab.start(one).await.expect("starting again does nothing");
    assert_eq!(running(lab, one).await.pid, first.pid);
    let life = lab.machine.process_state(one).await.expect("life");
    assert_eq!(life, ProcessState::Running { pid: first.pid, start_time: first.start_time });

    let supervisor = seen.supervisor.pid.expect("pid").to_string();
    assert!(std::process::Command::new("kill").args(["-9", &supervisor]).status().expect("kill").success());
    until("the end of the supervisor", async || lab.observe(&[one]).await.supervisor.pid.is_none()).await;
    let orphan = running(lab, one).await;
    assert_eq!((orphan.pid, orphan.supervised), (first.pid, None));
    lab.run(Op::Supervise { host: Arc::clone(&lab.host) }).await.expect("supervised again");
    assert_eq!(running(lab, one).await.supervised, None, "a new supervisor is not its parent");
    let error = lab.stop(one).await.expect_err("not the supervisor's");
    assert_eq!(error.kind, FailureKind::Stop, "{error}");
    let (host, instance, within) = (Arc::clone(&lab.host), Arc::clone(one), Duration::from_secs(20));
    lab.run(Op::StopUnsupervised { host, instance, within, stranger: None }).await.expect("stopped");
    assert_eq!(lab.observe(&[one]).await.instances[one.id.role.as_str()].process, ProcessObservation::Absent);
    let op = Op::Drained { host: Arc::clone(&lab.host), instance: Arc::clone(one) };
    lab.run(op).await.expect("recorded");
    assert!(lab.observe(&[one]).await.instances[one.id.role.as_str()].drained);
    lab.start(one).await.expect("started");
    assert!(!lab.observe(&[one]).await.instances[one.id.role.as_str()].drained, "files may have changed since");
    until("the second start", async || serves(2)).await;
    let second = running(lab, one).await;
    assert!(second.supervised.is_some() && second.pid != first.pid);
    for _ in 0..2 {
        lab.stop(one).await.expect("stopped");
        assert_eq!(lab.observe(&[one]).await.instances[one.id.role.as_str()].process, ProcessObservation::Absent);
    }
    assert_eq!(
        lab.machine.process_state(one).await.expect("life"),
        ProcessState::Down { gave_up: true, why: "it was stopped".to_owned() }
    );
}

#[tokio::test]
async fn a_service_outlives_its_supervisor_and_is_found_again() {
    let lab = Lab::new("host");
    let one = lab.instance("one", SERVICE, Vec::new());
    lives_through_a_lost_supervisor(&lab, &one, &|times| console(&lab, "one").matches("started").count() == times)
        .await;
    assert_eq!(console(&lab, "one"), "started\nbye\nstarted\nbye\n");
    let tail = lab.machine.tail(&one, 2).await.expect("tail");
    assert_eq!(tail[1..], ["started", "bye"]);
}

#[tokio::test]
async fn a_service_that_overwrites_its_environment_is_found_too() {
    let redis = "/usr/bin/redis-server";
    assert!(std::path::Path::new(redis).exists(), "no {redis}: fixtures/lab/prerequisites tests installs it");
    let lab = Lab::new("redis");
    let command = format!(
        "exec {redis} --port 0 --unixsocket {0}/run/r.sock --save '' --daemonize no --dir {0}/data/one",
        lab.prefix
    );
    let one = lab.instance("one", &command, Vec::new());
    let socket = lab.path("run/r.sock");
    lives_through_a_lost_supervisor(&lab, &one, &|_| std::os::unix::net::UnixStream::connect(&socket).is_ok()).await;
}

#[tokio::test]
async fn a_start_takes_the_definition_that_is_on_disk() {
    let lab = Lab::new("define");
    let old = lab.instance("one", SERVICE, Vec::new());
    let other = lab.instance("two", SERVICE, Vec::new());
    bring_up(&lab, &old).await;
    lab.prepare(&[&old, &other], &[]).await.expect("prepared");
    lab.switch(&other).await;
    lab.start(&other).await.expect("started");
    let untouched = running(&lab, &other).await.pid;
    let new = lab.instance("one", &format!("echo new\n{SERVICE}"), Vec::new());
    let mut new = (*new).clone();
    let mut files = new.files.to_vec();
    let entry = files.iter_mut().find(|file| file.place == rendered("supervisor.conf", "", 0).place).expect("entry");
    *entry = rendered("supervisor.conf", &entry.content.replace("startretries=2", "startretries=1"), 0o644);
    new.files = files.into();
    let new = Arc::new(new);
    lab.run(Op::Render { host: Arc::clone(&lab.host), instance: Arc::clone(&new) }).await.expect("rendered");
    lab.stop(&old).await.expect("stopped");
    lab.switch(&new).await;
    lab.start(&new).await.expect("started");
    assert_eq!(running(&lab, &new).await.restart_generation, new.restart_generation);
    until("the new one", async || console(&lab, "one").contains("new\n")).await;
    assert_eq!(running(&lab, &other).await.pid, untouched, "another program was disturbed");
}

#[tokio::test]
async fn a_reload_that_is_owed_is_seen_until_it_is_sent() {
    let lab = Lab::new("reload");
    let file = |text: &str| {
        vec![es_cluster::desired::DesiredFile { on_change: OnChange::Reload, ..rendered("live.conf", text, 0o644) }]
    };
    let (old, new) = (lab.instance("one", SERVICE, file("1")), lab.instance("one", SERVICE, file("2")));
    bring_up(&lab, &old).await;
    until("the start", async || console(&lab, "one").contains("started")).await;
    assert!(!running(&lab, &old).await.reload_owed);
    lab.switch(&new).await;
    assert!(running(&lab, &new).await.reload_owed, "the controller died between the two");
    let (host, instance) = (Arc::clone(&lab.host), Arc::clone(&new));
    lab.run(Op::Reload { host, instance }).await.expect("reloaded");
    assert!(!running(&lab, &new).await.reload_owed);
    until("the signal", async || console(&lab, "one").contains("reloaded")).await;
}

#[tokio::test]
async fn a_failed_start_gives_its_reason_and_a_held_instance_stays_down() {
    let lab = Lab::new("fails");
    let one = lab.instance("one", "echo 'bad setting \u{1b}[2J'; exit 3", Vec::new());
    lab.prepare(&[&one], &[]).await.expect("prepared");
    lab.switch(&one).await;
    lab.run(Op::Supervise { host: Arc::clone(&lab.host) }).await.expect("supervised");
    // The launcher may have written its record before the process gives up.
    _ = lab.start(&one).await;
    until("giving up", async || {
        matches!(lab.machine.process_state(&one).await, Ok(ProcessState::Down { gave_up: true, .. }))
    })
    .await;
    let tail = lab.machine.tail(&one, 1).await.expect("tail");
    assert_eq!(tail.last().map(String::as_str), Some(r"bad setting \u{1b}[2J"));
    assert!(matches!(lab.observe(&[&one]).await.instances["one"].process, ProcessObservation::Dead { .. }));
    let held = Hold {
        by: "me".to_owned(),
        why: "test".to_owned(),
        what: HoldKind::Stopped,
        from: None,
        to: None,
        failed: false,
    };
    let (host, instance) = (Arc::clone(&lab.host), Arc::clone(&one));
    lab.run(Op::Hold { host, instance, held: Some(held) }).await.expect("held");
    let error = lab.start(&one).await.expect_err("held");
    assert_eq!(error.kind, FailureKind::Stop, "{error}");
}

#[tokio::test]
async fn a_stop_that_takes_too_long_is_never_forced() {
    let lab = Lab::new("stuck");
    let one = lab.instance("one", "trap '' TERM\necho deaf\nwhile :; do sleep 600 & wait $! || :; done", Vec::new());
    bring_up(&lab, &one).await;
    until("the start", async || console(&lab, "one").contains("deaf")).await;
    let pid = running(&lab, &one).await.pid;
    let (host, instance) = (Arc::clone(&lab.host), Arc::clone(&one));
    let error = lab.run(Op::Stop { host, instance, within: Duration::from_millis(300) }).await.expect_err("stuck");
    assert_eq!(error.kind, FailureKind::Stuck, "{error}");
    assert_eq!(running(&lab, &one).await.pid, pid);
    _ = std::process::Command::new("kill").args(["-9", &pid.to_string()]).status();
}

#[tokio::test]
async fn a_recycled_process_id_is_not_believed_and_not_signalled() {
    let lab = Lab::new("recycled");
    let one = lab.instance("one", SERVICE, Vec::new());
    lab.prepare(&[&one], &[]).await.expect("prepared");
    let boot = fs::read_to_string("/proc/sys/kernel/random/boot_id").expect("boot id");
    let mut sleeper = std::process::Command::new("sleep").arg("600").spawn().expect("sleep");
    let record = format!(
        "pid={}\nstart_time=1\nboot_id={}\nrestart_generation={}\n",
        sleeper.id(),
        boot.trim(),
        one.restart_generation
    );
    fs::write(lab.path("run/one.proc"), &record).expect("record");
    let seen = lab.observe(&[&one]).await;
    assert!(matches!(seen.instances["one"].process, ProcessObservation::Dead { .. }));
    let (host, instance, within) = (Arc::clone(&lab.host), Arc::clone(&one), Duration::from_secs(5));
    lab.run(Op::StopUnsupervised { host, instance, within, stranger: None }).await.expect("nothing to stop");
    assert!(sleeper.try_wait().expect("asked").is_none(), "another process was signalled");
    sleeper.kill().expect("ended");
    sleeper.wait().expect("ended");
}

fn claim(who: &str) -> Claim {
    Claim {
        who: who.to_owned(),
        why: "esapply \u{1b}[2J'x'".to_owned(),
        since: "2026-01-01T00:00:00Z".to_owned(),
        job: None,
    }
}

#[tokio::test]
async fn one_lock_one_holder() {
    let lab = Lab::new("lock 'x'");
    let first = lab.machine.lock(&lab.prefix, &claim("one@a pid 1")).await.expect("locked");
    let error = lab.machine.lock(&lab.prefix, &claim("two@b pid 2")).await.err().expect("held");
    assert_eq!(error.kind, FailureKind::Locked);
    assert!(error.message.contains("one@a pid 1") && error.message.contains("2026-01-01"), "{error}");
    assert!(!error.message.contains('\u{1b}'), "{error:?}");
    assert!(first.is_held());
    drop(first);
    until("the free lock", async || lab.machine.lock(&lab.prefix, &claim("two@b pid 2")).await.is_ok()).await;
}

#[tokio::test]
async fn a_killed_controller_frees_its_lock_and_a_daemon_does_not_keep_it() {
    let lab = Lab::new("lost");
    let one = lab.instance("one", SERVICE, Vec::new());
    let guard = lab.machine.lock(&lab.prefix, &claim("one@a pid 1")).await.expect("locked");
    bring_up(&lab, &one).await;
    drop(guard);
    until("the free lock", async || lab.machine.lock(&lab.prefix, &claim("two@b pid 2")).await.is_ok()).await;
    let guard = loop {
        if let Ok(guard) = lab.machine.lock(&lab.prefix, &claim("three@c pid 3")).await {
            break guard;
        }
    };
    let mut session =
        Local.session(&format!("cd {}/run && flock -n lock true || echo taken", lab.prefix)).await.expect("sh");
    let mut said = String::new();
    session.stdout.read_to_string(&mut said).await.expect("said");
    assert_eq!(said, "taken\n");
    assert!(guard.is_held());
}

#[tokio::test]
async fn a_lost_holder_is_noticed() {
    let lab = Lab::new("holder");
    let guard = lab.machine.lock(&lab.prefix, &claim("one@a pid 1")).await.expect("locked");
    let words = |pid: &str| fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
    let pids = fs::read_dir("/proc").expect("proc").flatten().map(|entry| entry.file_name().display().to_string());
    let holders = pids.filter(|pid| pid.parse::<u32>().is_ok()).filter(|pid| {
        let words = String::from_utf8_lossy(&words(pid)).into_owned();
        words.starts_with("/bin/sh") && words.contains(&lab.prefix) && words.contains("flock")
    });
    for pid in holders.collect::<Vec<_>>() {
        _ = std::process::Command::new("kill").args(["-9", &pid]).output();
    }
    until("the loss", async || !guard.is_held()).await;
    // No process of the service keeps the lock.
    until("the free lock", async || lab.machine.lock(&lab.prefix, &claim("two@b pid 2")).await.is_ok()).await;
}

#[tokio::test]
async fn the_correction_of_a_failed_first_start_is_a_first_start_without_a_way_back() {
    let lab = Lab::new("first");
    let make = |text: &str| lab.instance("one", "exec sleep 600", vec![rendered("app.conf", text, 0o644)]);
    let [bad, good] = ["bad", "good"].map(make);
    lab.prepare(&[&bad], &[]).await.expect("prepared");
    lab.switch(&bad).await;
    lab.run(Op::Supervise { host: Arc::clone(&lab.host) }).await.expect("supervised");
    let flag = lab.path("run/one.first");
    fs::write(&flag, "").expect("the flag of a first start");
    lab.switch(&good).await;
    assert_eq!(lab.observe(&[&good]).await.instances["one"].previous, None);
    lab.start(&good).await.expect("started");
    assert!(flag.exists());
    lab.stop(&good).await.expect("stopped");
    lab.accept(&good).await;
    fs::write(&flag, "").expect("a flag that a lost run has left");
    lab.start(&good).await.expect("started");
    assert!(!flag.exists());
    lab.stop(&good).await.expect("stopped");
}

#[tokio::test]
async fn three_restarts_by_the_supervisor_are_a_crash_loop_until_the_next_start() {
    let lab = Lab::new("crashes");
    let one = lab.instance("one", "echo started\nexec sleep 600", Vec::new());
    bring_up(&lab, &one).await;
    for starts in 2..=4 {
        assert!(lab.observe(&[&one]).await.facts.crash_loops.is_empty());
        let pid = running(&lab, &one).await.pid.to_string();
        assert!(std::process::Command::new("kill").args(["-9", &pid]).status().expect("kill").success());
        until("the restart", async || console(&lab, "one").matches("started").count() == starts).await;
    }
    assert_eq!(lab.observe(&[&one]).await.facts.crash_loops, [("one".to_owned(), 3)].into());
    lab.start(&one).await.expect("started");
    assert!(lab.observe(&[&one]).await.facts.crash_loops.is_empty());
}

#[tokio::test]
async fn a_process_that_ends_at_once_is_a_crash_loop() {
    let lab = Lab::new("ends-at-once");
    let broken = lab.path("broken");
    let one = lab.instance("one", &format!("[ ! -e '{}' ] || exit 1\nexec sleep 600", broken.display()), Vec::new());
    bring_up(&lab, &one).await;
    let pid = running(&lab, &one).await.pid.to_string();
    fs::write(broken, "").expect("written");
    assert!(std::process::Command::new("kill").args(["-9", &pid]).status().expect("kill").success());
    until("a dead process that counts as a crash loop", async || {
        let seen = lab.observe(&[&one]).await;
        matches!(seen.instances["one"].process, ProcessObservation::Dead { .. }) && !seen.facts.crash_loops.is_empty()
    })
    .await;
}
