//! A change under which lines stop arriving goes back, and no other change does.

use super::flow::{applied, applied_with, blocked, blocked_by, changed, edited, flowing, host, id, name, queue};
use crate::platform::drive::{How, paused, settle};
use es_cluster::desired::Platform;
use es_cluster::plan::{ActionKind, PlanOptions, Warning};
use es_cluster::sim::{Behaviour, Crash, Effect, FaultTime, Faults, FlowCause, FlowPart, SimCluster};
use serde_json::Value;
use std::time::Duration;
use tokio::time::timeout;

/// The platform with a change that restarts one role, and gives its instance on one host a generation of its own.
fn changed_apart(role: &str, on: &str) -> Platform {
    edited(&[(&format!("/* {role} */"), &format!(r#"word "b"; on "{on}" {{ word "c"; }};"#))])
}

#[test]
fn a_canary_of_any_service_that_stops_any_part_of_the_lines_goes_back() {
    let canaries =
        [("queue", "node1"), ("store", "node1"), ("forwarder", "node2"), ("sender", "app1"), ("writer", "app1")];
    paused(async {
        let before = flowing().await;
        for (role, on) in canaries {
            for part in [FlowPart::All, FlowPart::Host(host("app3")), FlowPart::OneIn(6), FlowPart::Large] {
                let (cluster, platform) = (before.fork(), changed(role));
                cluster.set_faults(blocked_by(&platform, role, part.clone()));
                let run = applied(&cluster, &platform).await;
                let failure = run.failure();
                assert!(failure.why.contains("lines do not arrive"), "{role} {part:?}: {failure:?}");
                assert_eq!(failure.action, Some(ActionKind::Soak));
                assert_eq!(run.outcome.as_ref().expect("an end").rolled_back, [id(role, on)], "{part:?}");
                assert_eq!(run.disturbed(), [id(role, on)].into(), "{part:?}");
                assert_eq!(run.heartbeats().count.missing, Some(0), "{role} {part:?}: they arrive after the rollback");
            }
        }
    });
}

#[test]
fn restarts_that_only_delay_lines_pass_also_of_a_single_node() {
    paused(async {
        let before = flowing().await;
        for role in ["queue", "store", "forwarder", "sender", "writer"] {
            let run = applied(&before.fork(), &changed(role)).await;
            run.assert_done();
            assert_eq!((run.heartbeats().count.missing, run.warned().as_str()), (Some(0), ""), "{role}");
        }
    });
}

#[test]
fn a_backlog_that_shrinks_is_waited_for_beyond_the_limit() {
    paused(async {
        let cluster =
            SimCluster::new(&edited(&[]), Behaviour { start: Duration::from_secs(50), ..Behaviour::default() }, 1);
        applied(&cluster, &edited(&[])).await.assert_done();
        settle(&cluster).await;
        cluster.set_faults(Faults { slow_flow: Duration::from_secs(2), ..Faults::default() });
        let impatient = edited(&[("/* store */", r#"word "b";"#), ("/* writer */", r#"within "10s";"#)]);
        applied(&cluster, &impatient).await.assert_done();
    });
}

#[test]
fn a_later_sender_that_stops_its_own_lines_fails_its_gate() {
    paused(async {
        let (cluster, platform) = (flowing().await, changed_apart("sender", "app2"));
        let second = platform.declared[&id("sender", "app2")].content_generation;
        cluster.set_faults(blocked(FlowCause::Generation(second), FlowPart::Host(host("app2"))));
        let run = applied(&cluster, &platform).await;
        assert_eq!(run.failure().action, Some(ActionKind::AwaitHealthy));
        assert_eq!(run.outcome.expect("an end").rolled_back, [id("sender", "app2")]);
    });
}

#[test]
fn a_live_setting_that_stops_large_messages_is_put_back() {
    paused(async {
        let cluster = flowing().await;
        cluster.set_faults(blocked(FlowCause::Setting("small".into()), FlowPart::Large));
        let run = applied(&cluster, &edited(&[("/* queue */", r#"limit "small";"#)])).await;
        assert!(run.failure().then.contains("the setting limit of queue was put back"), "{:?}", run.failure());
        assert_eq!(cluster.setting(&queue(), &name("limit")), "large");
        assert_eq!(run.heartbeats().count.missing, Some(0));
    });
}

#[test]
fn another_setting_is_put_back_by_its_undo_or_is_named() {
    paused(async {
        let before = flowing().await;
        for (setting, value, then) in [("rights", "revoked", "was put back"), ("format", "new", "can't be put back")] {
            let cluster = before.fork();
            cluster.set_setting(&queue(), &name(setting), "outdated".into());
            cluster.set_setting(&queue(), &name("earlier-rights"), "granted".into());
            cluster.set_faults(blocked(FlowCause::Setting(value.into()), FlowPart::All));
            let run = applied(&cluster, &edited(&[])).await;
            assert!(run.failure().then.contains(then), "{:?}", run.failure());
            let written = run.trace.iter().filter_map(|traced| match &traced.effect {
                Effect::Setting { value, .. } => Some(value.clone()),
                _ => None,
            });
            let undone = (setting == "rights").then_some("granted");
            assert_eq!(written.collect::<Vec<Value>>(), [value].into_iter().chain(undone).collect::<Vec<_>>());
        }
    });
}

#[test]
fn what_was_broken_before_the_run_blocks_no_change_and_is_named() {
    let parts = [
        (FlowPart::All, "heartbeats from app1, app2, app3 do not arrive before the first change"),
        (FlowPart::Host(host("app1")), "heartbeats from app1 do not arrive before the first change"),
        (FlowPart::OneIn(6), "only a part of the heartbeats arrives"),
        (FlowPart::Large, "only a part of the heartbeats arrives"),
    ];
    paused(async {
        let before = flowing().await;
        for (part, warning) in parts {
            for role in ["queue", "sender", "forwarder"] {
                let cluster = before.fork();
                cluster.set_faults(blocked(FlowCause::Always, part.clone()));
                let run = applied(&cluster, &changed(role)).await;
                run.assert_done();
                assert!(run.warned().contains(warning), "{role} {part:?}: {}", run.warned());
                assert!(run.heartbeats().count.missing > Some(0));
            }
        }
    });
}

#[test]
fn a_broken_host_does_not_hide_a_canary_that_breaks_the_others() {
    paused(async {
        let (cluster, platform) = (flowing().await, changed("queue"));
        let mut faults = blocked_by(&platform, "queue", FlowPart::Host(host("app3")));
        faults.flow.extend(blocked(FlowCause::Always, FlowPart::Host(host("app1"))).flow);
        cluster.set_faults(faults);
        assert!(applied(&cluster, &platform).await.failure().why.contains("missing from app3"));
    });
}

#[test]
fn a_repair_passes_and_its_report_counts_the_lines_that_it_lets_through() {
    paused(async {
        let cluster = flowing().await;
        cluster.set_faults(blocked_by(&edited(&[]), "store", FlowPart::All));
        settle(&cluster).await;
        let run = applied(&cluster, &changed("store")).await;
        run.assert_done();
        assert_eq!(run.heartbeats().count.missing, Some(0));
        assert_eq!(run.heartbeats().notes, ["before the run none arrived from app1, app2, app3"]);
    });
}

#[test]
fn a_host_that_is_lost_during_the_run_fails_no_canary() {
    paused(async {
        let (cluster, platform) = (flowing().await, changed("store"));
        let unreachable = [(host("app3"), Duration::from_secs(6))].into();
        cluster.set_faults(Faults { unreachable, ..Faults::default() });
        let run = applied(&cluster, &platform).await;
        run.assert_done();
        assert!(run.warned().contains("no new heartbeat can be read on app3"), "{}", run.warned());
    });
}

#[test]
fn a_host_that_is_lost_at_any_time_fails_no_gate() {
    paused(async {
        let (before, platform) = (flowing().await, changed("store"));
        for second in 1..20 {
            let cluster = before.fork();
            let lose = async {
                tokio::time::sleep(Duration::from_secs(second)).await;
                cluster.kill(&id("writer", "app3"));
                cluster.kill(&id("sender", "app3"));
            };
            let (run, ()) = tokio::join!(applied(&cluster, &platform), lose);
            run.assert_done();
        }
    });
}

#[test]
fn a_later_instance_that_stops_the_lines_fails_the_end_of_the_run() {
    paused(async {
        let (before, platform) = (flowing().await, changed_apart("queue", "node3"));
        let later = platform.declared[&id("queue", "node3")].content_generation;
        for part in [FlowPart::All, FlowPart::Large] {
            let cluster = before.fork();
            cluster.set_faults(blocked(FlowCause::Generation(later), part));
            let run = applied(&cluster, &platform).await;
            assert!(run.failure().why.starts_with("lines do not arrive at the end of the run"), "{:?}", run.failure());
            assert!(run.failure().then.contains("nothing was rolled back") && run.heartbeats().count.missing > Some(0));
        }
    });
}

/// A new password is such a setting: the service has it first, and its clients follow.
#[test]
fn a_setting_without_a_way_back_is_judged_when_the_carriers_have_followed() {
    paused(async {
        let (before, platform) = (flowing().await, changed("forwarder"));
        for follows in [true, false] {
            let cluster = before.fork();
            cluster.set_setting(&queue(), &name("format"), "outdated".into());
            cluster.set_faults(blocked(FlowCause::Setting("new".into()), FlowPart::All));
            let follow = async {
                while cluster.ready().contains(&id("forwarder", "node3")) {
                    tokio::time::sleep(Duration::from_millis(100)).await;
                }
                if follows {
                    cluster.set_setting(&queue(), &name("format"), "known to all".into());
                }
            };
            let (run, _) = tokio::join!(applied(&cluster, &platform), timeout(Duration::from_mins(10), follow));
            assert_eq!(run.disturbed(), [id("forwarder", "node2"), id("forwarder", "node3")].into());
            if follows {
                run.assert_done();
                assert_eq!(run.heartbeats().count.missing, Some(0));
            } else {
                assert!(run.failure().why.contains("at the end of the run"), "{:?}", run.failure());
            }
        }
    });
}

#[test]
fn the_first_start_waits_for_the_first_heartbeats() {
    paused(async {
        let cluster = SimCluster::new(&edited(&[]), Behaviour::default(), 1);
        let broken = cluster.fork();
        let run = applied(&cluster, &edited(&[])).await;
        run.assert_done();
        assert!(run.heartbeats().count.sent > 0 && run.warned().is_empty(), "{}", run.warned());
        broken.set_faults(blocked(FlowCause::Always, FlowPart::Host(host("app2"))));
        assert!(applied(&broken, &edited(&[])).await.failure().why.contains("missing from app2"));
    });
}

#[test]
fn a_sender_that_gets_its_first_heartbeats_waits_for_them_also_as_a_canary() {
    paused(async {
        let before = edited(&[("writer on=", "/- writer on=")]);
        let (cluster, platform) = (SimCluster::new(&before, Behaviour::default(), 1), changed("sender"));
        applied(&cluster, &before).await.assert_done();
        cluster.set_faults(blocked(FlowCause::Always, FlowPart::All));
        let run = applied(&cluster, &platform).await;
        assert_eq!(run.outcome.as_ref().expect("an end").rolled_back, [id("sender", "app1")], "{}", run.report());
    });
}

#[test]
fn the_canary_of_a_lost_run_does_not_pass_for_an_older_fault() {
    assert_lost_canary_rolls_back("queue", "node1", FlowPart::All);
    assert_lost_canary_rolls_back("sender", "app1", FlowPart::Host(host("app1")));
}

fn assert_lost_canary_rolls_back(role: &str, on: &str, blocked_part: FlowPart) {
    paused(async {
        let (before, platform) = (flowing().await, changed(role));
        let faults = blocked_by(&platform, role, blocked_part);
        for at in 0.. {
            let cluster = before.fork();
            cluster.set_faults(Faults { crash: Some(Crash { at, when: FaultTime::After }), ..faults.clone() });
            let lost = applied(&cluster, &platform).await;
            assert!(lost.outcome.is_none(), "it is lost before its canary has started");
            if !lost.trace.iter().any(|traced| matches!(traced.effect, Effect::Start { .. })) {
                continue;
            }
            cluster.set_faults(faults.clone());
            settle(&cluster).await;
            let run = applied(&cluster, &platform).await;
            assert_eq!(run.outcome.as_ref().expect("an end").rolled_back, [id(role, on)], "{}", run.report());
            return;
        }
    });
}

#[test]
fn a_waiver_lets_a_change_interrupt_the_lines_and_they_are_still_counted() {
    paused(async {
        let (cluster, platform) = (flowing().await, changed("queue"));
        cluster.set_faults(blocked_by(&platform, "queue", FlowPart::All));
        let waivers = [(name("writer.heartbeats"), "another topic".to_owned())].into();
        let run =
            applied_with(&cluster, &platform, &PlanOptions { waivers, ..PlanOptions::default() }, &How::default())
                .await;
        run.assert_done();
        assert!(run.plan.warnings.iter().all(|warning| warning.name.as_str() == Warning::RUNS_AS_ROOT));
        assert!(run.heartbeats().count.missing > Some(0));
    });
}

#[test]
fn a_platform_without_senders_or_without_a_way_to_the_store_has_no_flow() {
    paused(async {
        let without_senders = [("sender on=", "/- sender on="), ("writer on=", "/- writer on=")];
        for edits in [&[("forwarder on=", "/- forwarder on=")][..], &without_senders] {
            let platform = edited(edits);
            let cluster = SimCluster::new(&platform, Behaviour::default(), 1);
            let change = edited(&[edits, &[("/* queue */", r#"word "b";"#)]].concat());
            for run in [applied(&cluster, &platform).await, applied(&cluster, &change).await] {
                run.assert_done();
                assert!(!serde_json::to_string(&run.events).expect("JSON").contains("heartbeat"));
            }
        }
    });
}
