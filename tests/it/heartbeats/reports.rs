//! The heartbeats of a run in its last lines, its events, its test report and its journal; and those in `status`.

use super::flow::{
    applied, applied_with, blocked, blocked_by, changed, edited, flowing, forwarders_recreated, host, id, name, status,
};
use crate::platform::drive::{Applied, How, observe, paused, settle};
use es_cluster::apply::{self, Cancel, EventKind, RunEnd};
use es_cluster::history::{Journal, JournalText, runs};
use es_cluster::inventory::HeartbeatState;
use es_cluster::model::TransportKind;
use es_cluster::plan::{
    MaintenanceRequest, MaintenanceWork, PlanInput, PlanOptions, Request, Target, plan_maintenance,
};
use es_cluster::progress::{self, ProgressStyle};
use es_cluster::render::{History, heartbeat_count};
use es_cluster::sim::{Behaviour, Effect, Faults, FlowCause, FlowFault, FlowPart, SimCluster};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::sync::mpsc;

fn dropping(cause: FlowCause) -> Faults {
    Faults { flow: vec![FlowFault { cause, part: FlowPart::OneIn(5), drops: true }], ..Faults::default() }
}

/// What `esapply` prints for people and for programs, and its JUnit report.
async fn shown(run: &Applied) -> [String; 3] {
    let (sender, receiver) = mpsc::channel(run.events.len());
    run.events.iter().for_each(|event| sender.try_send(event.clone()).expect("room"));
    drop(sender);
    let (mut text, mut json) = (Vec::new(), Vec::new());
    let report = progress::run(receiver, ProgressStyle::Plain, &mut text, Some(&mut json), None, None).await;
    let [text, json] = [text, json].map(|bytes| String::from_utf8(bytes).expect("text"));
    [text, json, report.junit("flow").expect("a report")]
}

fn history_of(lines: Vec<String>) -> History {
    let journal = Journal::read(&host("node1"), &JournalText { run: "r".to_owned(), lines, complete: true });
    History { cluster: "flow".to_owned(), runs: runs(vec![journal]), unread: Vec::new() }
}

#[test]
fn dropped_heartbeats_are_counted_in_every_report() {
    paused(async {
        let (cluster, platform) = (flowing().await, changed("queue"));
        let canary = platform.declared[&id("queue", "node1")].content_generation;
        cluster.set_faults(dropping(FlowCause::Generation(canary)));
        let (written_before, _) = cluster.heartbeat_totals();
        let run = applied(&cluster, &platform).await;
        let ((written, dropped), count) = (cluster.heartbeat_totals(), run.heartbeats().count);
        assert!(dropped > 0 && count.missing == Some(dropped), "{count:?}, {dropped} dropped");
        assert!(dropped < count.sent && count.sent <= written - written_before, "{count:?}");

        let line = format!("heartbeats: {}", heartbeat_count(&count));
        assert!(line.starts_with(&format!("heartbeats: {} sent, {dropped} missing, longest delay ", count.sent)));
        let [text, events, junit] = shown(&run).await;
        let last_lines: Vec<&str> = text.lines().rev().take(3).collect();
        assert_eq!(last_lines[1..], ["  missing from app1, app2, app3", line.as_str()], "{text}");
        let ended: Value = serde_json::from_str(events.lines().last().expect("an event")).expect("JSON");
        assert_eq!(ended["outcome"]["heartbeats"]["missing"], dropped);
        assert!(
            junit.contains(&format!("<failure type=\"missing\" message=\"{}\"", heartbeat_count(&count))),
            "{junit}"
        );

        let journal = run.trace.iter().filter_map(|traced| match &traced.effect {
            Effect::Recorded { host, line } if host.as_str() == "node1" => Some(line.clone()),
            _ => None,
        });
        let history = history_of(journal.collect());
        assert!(history.text(false, 200).contains(&line) && history.report(false, 200).contains(&line));
        let listed: Value = serde_json::from_str(&history.json()).expect("JSON");
        assert_eq!(listed["runs"][0]["outcome"]["heartbeats"], json!(count));
    });
}

/// Earlier releases ignore a field that they don't know, as this one does.
#[test]
fn a_journal_is_read_without_heartbeats_and_with_further_fields() {
    let outcome = json!({ "record": "outcome", "at": 5, "end": "done", "exit": 0, "done": 1, "steps": 1, "later": {} });
    let history = history_of(vec![outcome.to_string()]);
    assert!(history.text(false, 200).contains("1 of 1 step") && !history.json().contains("heartbeats"));
}

#[test]
fn the_longest_delay_is_that_of_the_outage_whatever_the_clocks_of_the_hosts_say() {
    paused(async {
        let before = flowing().await;
        let mut delays = Vec::new();
        for ahead in [0, 3_600_000, -3_600_000] {
            let cluster = before.fork();
            cluster.set_faults(Faults { clock_ahead: [(host("app2"), ahead)].into(), ..Faults::default() });
            let run = applied(&cluster, &changed("store")).await;
            run.assert_done();
            delays.push(run.heartbeats().count.longest_delay.expect("a delay"));
            assert!(
                status(&cluster).await.heartbeats.expect("a flow").hosts.iter().all(|one| one.delay < Some(10_000))
            );
        }
        // The simulated store takes a second to stop, and three to start.
        assert!(delays.iter().all(|delay| (1000..6000).contains(delay)), "{delays:?}");
    });
}

#[test]
fn a_host_that_counts_from_1_again_has_lost_nothing() {
    paused(async {
        let (cluster, platform) = (flowing().await, changed("queue"));
        let purge = async {
            tokio::time::sleep(Duration::from_secs(7)).await;
            cluster.purge_heartbeats(&host("app2"));
        };
        let (run, ()) = tokio::join!(applied(&cluster, &platform), purge);
        run.assert_done();
        assert_eq!(run.heartbeats().count.missing, Some(0));
        assert!(status(&cluster).await.heartbeats.is_some_and(|heartbeats| heartbeats.healthy));
    });
}

#[test]
fn restarts_and_rollbacks_report_their_heartbeats() {
    paused(async {
        let (cluster, platform) = (flowing().await, changed("queue"));
        applied(&cluster, &platform).await.assert_done();
        for request in [Request::Rollback, Request::Restart { since: 0 }] {
            let only = vec![Target::parse("queue", &platform).expect("a target")];
            let options = PlanOptions { request: Some(request), only, ..PlanOptions::default() };
            let cluster = cluster.fork();
            let run = applied_with(&cluster, &platform, &options, &How::default()).await;
            run.assert_done();
            assert!(run.heartbeats().count.sent > 0 && run.heartbeats().count.missing == Some(0), "{request:?}");
        }
    });
}

#[test]
fn a_sender_that_is_stopped_on_purpose_is_not_counted_until_it_starts() {
    paused(async {
        let (cluster, platform) = (flowing().await, changed("queue"));
        let of_sender = |request| {
            let only = vec![Target::parse("sender@app2", &platform).expect("a target")];
            PlanOptions { request: Some(request), only, ..PlanOptions::default() }
        };
        let stop = applied_with(&cluster, &edited(&[]), &of_sender(Request::Stop), &How::default()).await;
        let change = applied(&cluster, &platform).await;
        for run in [stop, change] {
            run.assert_done();
            assert_eq!((run.heartbeats().count.missing, run.warned().as_str()), (Some(0), ""));
            assert_eq!(run.heartbeats().notes, ["not counted: app2, stopped on purpose"]);
        }
        let start = applied_with(&cluster, &platform, &of_sender(Request::Start), &How::default()).await;
        start.assert_done();
        assert_eq!(start.heartbeats().count.missing, Some(0));
        let started = start.events.iter().find(|event| matches!(event.what, EventKind::ActionBegan { .. }));
        assert!(started.is_some_and(|event| event.at < Duration::from_secs(20)), "no wait for app2 delays its start");
        assert_eq!(start.heartbeats().notes, ["before the run none arrived from app2"]);
    });
}

async fn maintained(cluster: &SimCluster) -> apply::ApplyOutcome {
    let mut platform = edited(&[]);
    platform.hosts.values_mut().for_each(|host| host.transport = TransportKind::Ssh);
    let targets = ["app1", "app2"].map(str::to_owned).into();
    let request = MaintenanceRequest {
        work: Some(MaintenanceWork { targets, command: vec!["upgrade".to_owned()], reboot: false }),
        number: None,
        controller_boot_id: None,
        command_within: Duration::from_mins(1),
        boot_within: Duration::from_mins(1),
        canary_only: false,
    };
    let only = ["app1", "app2"].map(|name| Target::Host(host(name))).into();
    let (inventory, options) = (observe(cluster, &platform).await, PlanOptions { only, ..PlanOptions::default() });
    let plan = plan_maintenance(&PlanInput { platform: &platform, inventory: &inventory, options: &options }, &request);
    let (events, _unread) = mpsc::channel(1 << 14);
    apply::maintain(&plan, &platform, &inventory, cluster, How::default().options(9), events, Cancel::new()).await
}

#[test]
fn a_maintenance_reports_its_heartbeats_and_stops_at_a_host_that_loses_them() {
    paused(async {
        let cluster = flowing().await;
        let outcome = maintained(&cluster.fork()).await;
        assert_eq!(outcome.end, RunEnd::Done);
        assert_eq!(outcome.heartbeats.expect("a report").count.missing, Some(0));

        let cluster = cluster.fork();
        cluster.set_faults(blocked(FlowCause::Setting("patched".into()), FlowPart::Host(host("app1"))));
        let patch = async {
            while cluster.ready().contains(&id("sender", "app1")) {
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
            cluster.set_setting(&edited(&[]).flow().expect("a flow").service.name, &name("os"), "patched".into());
        };
        let (outcome, _) = tokio::join!(maintained(&cluster), tokio::time::timeout(Duration::from_mins(10), patch));
        assert!(
            matches!(&outcome.end, RunEnd::Failed { bundle } if bundle.why.contains("missing from app1")),
            "{outcome:?}"
        );
    });
}

#[test]
fn an_interrupt_ends_the_wait_for_a_canary_and_leaves_it_on_trial() {
    paused(async {
        let (cluster, platform, cancel) = (flowing().await, changed("queue"), Cancel::new());
        cluster.set_faults(blocked_by(&platform, "queue", FlowPart::All));
        let interrupt = async {
            tokio::time::sleep(Duration::from_mins(1)).await;
            cancel.request();
        };
        let (options, how) = (PlanOptions::default(), How::interrupted(cancel.clone()));
        let (run, ()) = tokio::join!(applied_with(&cluster, &platform, &options, &how), interrupt);
        assert!(*run.end() == RunEnd::Interrupted && run.heartbeats().count.missing > Some(0));
        assert_eq!(applied(&cluster, &platform).await.outcome.expect("an end").rolled_back, [id("queue", "node1")]);
    });
}

#[test]
fn an_interrupt_leaves_no_carrier_down_that_was_stopped_for_a_recreate() {
    let mut outcomes = BTreeSet::new();
    for after in (0..40).map(|half_seconds| Duration::from_millis(500 * half_seconds)) {
        paused(async {
            let (cluster, platform, cancel) = (flowing().await, forwarders_recreated(), Cancel::new());
            // No wait for heartbeats ends by itself, so the interrupt falls into the run.
            cluster.set_faults(blocked_by(&platform, "forwarder", FlowPart::All));
            let interrupt = async {
                tokio::time::sleep(after).await;
                cancel.request();
            };
            let (options, how) = (PlanOptions::default(), How::interrupted(cancel.clone()));
            let (run, ()) = tokio::join!(applied_with(&cluster, &platform, &options, &how), interrupt);
            assert_eq!(run.exit_code(), 130, "after {after:?}: {}", run.report());
            assert_eq!(cluster.ready().len(), platform.declared.len(), "after {after:?}: {}", run.report());
            outcomes.insert(run.trace.iter().filter(|one| matches!(one.effect, Effect::Switch { .. })).count());
        });
    }
    assert_eq!(outcomes, BTreeSet::from([0, 2]), "either no forwarder is switched, or both are");
}

#[test]
fn status_shows_the_delay_and_the_missing_heartbeats_of_each_host_and_writes_nothing() {
    paused(async {
        let cluster = flowing().await;
        let healthy = status(&cluster).await;
        assert!(
            healthy.healthy
                && healthy.text(false).contains("heartbeats: arrive from 3 hosts\n  app1  arriving  delay ")
        );

        let mut faults = blocked(FlowCause::Always, FlowPart::Host(host("app1")));
        faults.flow.extend(dropping(FlowCause::Always).flow);
        cluster.set_faults(faults);
        cluster.kill(&id("writer", "app3"));
        settle(&cluster).await;
        cluster.take_trace();
        let broken = status(&cluster).await;
        assert_eq!(cluster.take_trace(), []);
        let hosts = &broken.heartbeats.as_ref().expect("a flow").hosts;
        let states: Vec<_> = hosts.iter().map(|one| one.state).collect();
        assert_eq!(states, [HeartbeatState::Late, HeartbeatState::Partial, HeartbeatState::Silent]);
        assert!(hosts[0].delay > Some(50_000) && hosts[1].missing == 2, "{hosts:?}");
        let verdict =
            "sender: not healthy: heartbeats are late from app1; partly missing from app2; not written on app3";
        assert!(!broken.healthy && broken.text(false).contains(verdict), "{}", broken.text(false));
        let causes = "app2: 2 missing in the last hour\n  a stalled partition or a lost index";
        assert!(broken.brief(false).contains(causes), "{}", broken.brief(false));
    });
}

#[test]
fn status_says_that_a_new_host_has_no_writer_yet() {
    paused(async {
        let status = status(&SimCluster::new(&edited(&[]), Behaviour::default(), 1)).await;
        let text = status.brief(false);
        assert!(!status.healthy && text.contains("app[1-3]: writer is not installed yet"), "{text}");
    });
}
