//! Answers that stay away, a setting that hangs, and a process that keeps ending.

use crate::heartbeats::flow::{applied, applied_with, blocked_by, changed, edited, flowing, host, id, name, queue};
use crate::held::asked;
use crate::platform::drive::{Applied, How, apply_plan, converged, observe, paused, plan_of, settle};
use crate::platform::spec::example;
use es_cluster::apply::Cancel;
use es_cluster::check::{Violation, check};
use es_cluster::plan::{HeartbeatGates, Plan, PlanInput, PlanOptions, Request, Target, plan};
use es_cluster::sim::{Behaviour, Faults, FlowPart, GenerationFault, ReadFault, ReadTarget, SimCluster};
use std::time::Duration;
use tokio::time::{sleep, timeout};

fn all_writers() -> Vec<ReadTarget> {
    ["app1", "app2", "app3"].map(|name| ReadTarget::Written(host(name))).into()
}

/// Changes the queue. From the stop of its canary on, some reads get no answer for a while.
async fn with_silence(cluster: &SimCluster, reads: Vec<ReadTarget>, lasts: Duration, how: &How) -> Applied {
    let silence = async {
        while cluster.ready().contains(&id("queue", "node1")) {
            sleep(Duration::from_millis(100)).await;
        }
        cluster.leave_unanswered(reads);
        sleep(lasts).await;
        cluster.leave_unanswered([]);
    };
    let (platform, options) = (changed("queue"), PlanOptions::default());
    tokio::join!(applied_with(cluster, &platform, &options, how), timeout(2 * lasts, silence)).0
}

fn request(request: Request, role: &str, on: &str) -> PlanOptions {
    PlanOptions { request: Some(request), only: vec![Target::Instance(id(role, on))], ..PlanOptions::default() }
}

#[test]
fn unreadable_heartbeats_do_not_turn_the_gate_off() {
    for (reads, seconds, why) in [
        (all_writers(), 20, "lines do not arrive after"),
        (all_writers(), 600, "it is unknown whether lines arrive after"),
        (vec![ReadTarget::Arrived], 600, "it is unknown whether lines arrive after"),
    ] {
        paused(async {
            let cluster = flowing().await;
            cluster.set_faults(blocked_by(&changed("queue"), "queue", FlowPart::All));
            let run = with_silence(&cluster, reads, Duration::from_secs(seconds), &How::default()).await;
            assert!(run.failure().why.starts_with(why), "{:?}", run.failure());
            assert_eq!(run.disturbed(), [id("queue", "node1")].into());
        });
    }
}

#[test]
fn a_gate_fails_when_all_hosts_of_heartbeats_are_lost() {
    paused(async {
        let cluster = flowing().await;
        let unreachable = ["app1", "app2", "app3"].map(|name| (host(name), Duration::from_secs(6))).into();
        cluster.set_faults(Faults { unreachable, ..Faults::default() });
        let run = applied(&cluster, &changed("store")).await;
        assert!(run.failure().why.contains("no other host is left"), "{:?}", run.failure());
    });
}

#[test]
fn an_unreadable_store_keeps_a_canary_back_and_blocks_no_repair() {
    paused(async {
        let cluster = flowing().await;
        cluster.leave_unanswered([ReadTarget::Arrived]);
        let run = applied(&cluster, &changed("queue")).await;
        assert!(run.failure().why.contains("before the canary") && run.disturbed().is_empty(), "{:?}", run.failure());

        let run = applied(&cluster, &edited(&[("/* queue */", r#"limit "small";"#)])).await;
        assert!(run.failure().then.contains("was put back"), "{:?}", run.failure());

        cluster.kill(&id("queue", "node2"));
        let run = applied(&cluster, &edited(&[])).await;
        assert!(cluster.ready().contains(&id("queue", "node2")));
        assert!(run.failure().why.starts_with("it is unknown whether lines arrive at the end"), "{:?}", run.failure());
    });
}

#[test]
fn a_canary_follows_the_setting_that_has_made_heartbeats_readable() {
    paused(async {
        let (cluster, platform) = (flowing().await, edited(&[("/* queue */", r#"limit "small"; word "b";"#)]));
        cluster.leave_unanswered([ReadTarget::Arrived]);
        let cure = async {
            while cluster.setting(&queue(), &name("limit")) != "small" {
                sleep(Duration::from_secs(1)).await;
            }
            cluster.leave_unanswered([]);
        };
        tokio::join!(applied(&cluster, &platform), timeout(Duration::from_mins(10), cure)).0.assert_done();
    });
}

#[test]
fn a_plan_lists_its_heartbeat_gates_and_one_of_an_earlier_release_gets_them() {
    paused(async {
        let (cluster, platform) = (flowing().await, changed("queue"));
        cluster.declare(&platform);
        let inventory = observe(&cluster, &platform).await;
        let (plan, _) = plan_of(&platform, &inventory);
        assert_eq!(Plan::from_json(&plan.to_json(None)).expect("a plan").heartbeats, plan.heartbeats);
        let ungated = Plan { heartbeats: Some(HeartbeatGates::default()), ..plan.clone() };
        let violations = check(&ungated, &platform, &inventory);
        assert!(
            matches!(violations[..], [Violation::NoHeartbeats { .. }, Violation::NoLastHeartbeats]),
            "{violations:?}"
        );

        cluster.set_faults(blocked_by(&platform, "queue", FlowPart::All));
        let run = apply_plan(&cluster, &platform, &inventory, Plan { heartbeats: None, ..plan }, &How::default()).await;
        assert_eq!(run.outcome.expect("an end").rolled_back, [id("queue", "node1")]);
    });
}

/// Changes the queue, whose canary never answers.
async fn silent_canary(how: &How) -> Applied {
    with_silence(&flowing().await, vec![ReadTarget::Instance(id("queue", "node1"))], Duration::from_hours(1), how).await
}

/// Restarts an instance that does not answer. After the plan, the instances on these hosts don't answer either.
async fn hanging_restart(others: &[&str], how: &How) -> Applied {
    let (cluster, platform) = (flowing().await, edited(&[("/* queue */", r#"limits ready="10s" healthy="10s";"#)]));
    let silent = |on: &&str| ReadTarget::Instance(id("queue", on));
    cluster.leave_unanswered([silent(&"node1")]);
    let (inventory, options) =
        (observe(&cluster, &platform).await, request(Request::Restart { since: 0 }, "queue", "node1"));
    let (plan, _) = plan(&PlanInput { platform: &platform, inventory: &inventory, options: &options });
    cluster.leave_unanswered(others.iter().chain(&["node1"]).map(silent));
    apply_plan(&cluster, &platform, &inventory, plan, how).await
}

#[test]
fn a_canary_without_an_answer_does_not_pass() {
    let run = paused(silent_canary(&How::default()));
    assert_eq!((run.exit_code(), run.disturbed()), (4, [id("queue", "node1")].into()));
}

#[test]
fn an_instance_that_hangs_is_restarted_only_while_the_others_answer() {
    let alone = paused(hanging_restart(&[], &How::default()));
    assert_eq!(alone.disturbed(), [id("queue", "node1")].into(), "{:?}", alone.end());
    let next = &alone.failure().next;
    assert!(next.contains("limits ready=") && !next.contains("correct"), "it stays silent: {next}");

    let with_another = paused(hanging_restart(&["node2"], &How::default()));
    assert!(with_another.disturbed().is_empty() && with_another.failure().why.contains("queue@node2"));
}

#[cfg(feature = "mutants")]
#[test]
fn executors_that_take_unknown_for_good_or_for_dead_are_noticed() {
    use es_cluster::apply::Mutation;
    let with = |mutation| How { mutation: Some(mutation), ..How::default() };
    assert_eq!(paused(silent_canary(&with(Mutation::UnknownIsGood))).disturbed().len(), 3);
    assert_eq!(paused(hanging_restart(&["node2"], &with(Mutation::UnknownIsDead))).disturbed().len(), 1);
}

#[test]
fn a_setting_that_hangs_fails_by_the_clock_or_ends_at_an_interrupt() {
    for (interrupt, exit_code, seconds) in [(600, 4, 60..80), (20, 130, 20..29)] {
        paused(async {
            let (cluster, cancel) = (flowing().await, Cancel::new());
            let (unwritable, write_takes) = ([name("limit")].into(), Duration::from_secs(7));
            cluster.set_faults(Faults { unwritable, write_takes, ..Faults::default() });
            let (platform, options) = (edited(&[("/* queue */", r#"limit "small";"#)]), PlanOptions::default());
            let how = How::interrupted(cancel.clone());
            let (run, ()) = tokio::join!(applied_with(&cluster, &platform, &options, &how), async {
                sleep(Duration::from_secs(interrupt)).await;
                cancel.request();
            });
            let took = run.events.last().expect("an end").at;
            assert!(
                run.exit_code() == exit_code && seconds.contains(&took.as_secs()),
                "{:?} after {took:?}",
                run.end()
            );
        });
    }
}

#[test]
fn a_setting_whose_request_can_not_be_rendered_fails_at_once() {
    paused(async {
        let cluster = flowing().await;
        cluster.set_faults(Faults { unrenderable: [name("limit")].into(), ..Faults::default() });
        let platform = edited(&[("/* queue */", r#"limit "small";"#)]);
        let run = applied_with(&cluster, &platform, &PlanOptions::default(), &How::default()).await;
        let took = run.events.last().expect("an end").at;
        assert!(run.exit_code() == 4 && took.as_secs() < 20, "{:?} after {took:?}", run.end());
        assert!(run.failure().why.contains("setting limit can't be written"), "{}", run.report());
        assert!(run.failure().then.contains("was not sent"), "{}", run.report());
    });
}

#[test]
fn an_interrupt_ends_the_reads_before_a_change_at_once() {
    paused(async {
        let (cluster, cancel, platform) = (flowing().await, Cancel::new(), changed("queue"));
        cluster.declare(&platform);
        let inventory = observe(&cluster, &platform).await;
        // The first three reads begin the count of heartbeats.
        cluster
            .set_faults(Faults { reads: (3..99).map(|read| (read, ReadFault::Hangs)).collect(), ..Faults::default() });
        let (plan, how) = (plan_of(&platform, &inventory).0, How::interrupted(cancel.clone()));
        let (run, ()) = tokio::join!(apply_plan(&cluster, &platform, &inventory, plan, &how), async {
            sleep(Duration::from_secs(5)).await;
            cancel.request();
        });
        let took = run.events.last().expect("an end").at;
        assert!(run.exit_code() == 130 && took < Duration::from_secs(15), "{:?} after {took:?}", run.end());
    });
}

#[test]
fn a_setting_whose_write_is_interrupted_is_put_back() {
    paused(async {
        let (cluster, cancel) = (flowing().await, Cancel::new());
        cluster.set_faults(Faults { write_takes: Duration::from_secs(30), ..Faults::default() });
        let (platform, options) = (edited(&[("/* queue */", r#"limit "small";"#)]), PlanOptions::default());
        let how = How::interrupted(cancel.clone());
        let (run, ()) = tokio::join!(applied_with(&cluster, &platform, &options, &how), async {
            sleep(Duration::from_secs(20)).await;
            cancel.request();
        });
        assert!(run.exit_code() == 130 && run.warned().contains("was put back"), "{}", run.warned());
        assert_eq!(cluster.setting(&queue(), &name("limit")), "large");
    });
}

#[test]
fn a_rule_that_fails_keeps_an_instance_that_hangs() {
    paused(async {
        let (cluster, platform) = converged(&example(), Behaviour::default(), 1).await;
        settle(&cluster).await;
        let hanging = id("beta-a", "node1");
        let plan = asked(&cluster, &platform, Request::Stop, std::slice::from_ref(&hanging), &[]).await;
        let inventory = observe(&cluster, &platform).await;
        let never_safe = platform.declared[&hanging].module.safe_to_stop.iter().map(|rule| rule.name.clone()).collect();
        cluster.set_faults(Faults { never_safe, unanswered: vec![ReadTarget::Instance(hanging)], ..Faults::default() });
        let run = apply_plan(&cluster, &platform, &inventory, plan, &How::default()).await;
        assert!(run.failure().why.contains("never holds") && run.disturbed().is_empty(), "{:?}", run.failure());
    });
}

#[test]
fn the_start_of_a_process_that_keeps_ending_fails() {
    paused(async {
        let (cluster, platform, how) = (flowing().await, edited(&[]), How::default());
        applied_with(&cluster, &platform, &request(Request::Stop, "sender", "app2"), &how).await.assert_done();
        let generation = platform.declared[&id("sender", "app2")].content_generation;
        let bad = [(generation, GenerationFault::KeepsEnding(Duration::from_secs(8)))].into();
        cluster.set_faults(Faults { bad, ..Faults::default() });
        let run = applied_with(&cluster, &platform, &request(Request::Start, "sender", "app2"), &how).await;
        assert!(run.failure().why.contains("the process has ended and was restarted"), "{:?}", run.failure());
    });
}
