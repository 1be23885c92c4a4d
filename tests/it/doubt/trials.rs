//! A run is lost while a setting is on trial. The next one judges the setting.

use crate::heartbeats::flow::{
    applied, applied_with, blocked, blocked_by, edited, flowing, host, id, name, queue, with_own_limits,
};
use crate::platform::drive::{How, left_to_do, paused, settle};
use es_cluster::apply::Cancel;
use es_cluster::desired::Platform;
use es_cluster::plan::{PlanOptions, Request, Target};
use es_cluster::sim::{Crash, FaultTime, Faults, FlowCause, FlowPart, ReadTarget, SimCluster};
use std::time::Duration;
use tokio::time::sleep;

fn with_limit(limit: &str) -> Platform {
    edited(&[("/* queue */", &format!("limit \"{limit}\";"))])
}

fn small_stops_lines() -> Faults {
    blocked(FlowCause::Setting("small".into()), FlowPart::All)
}

async fn until(holds: impl Fn() -> bool) {
    while !holds() {
        sleep(Duration::from_millis(10)).await;
    }
}

/// The platform after a run that was killed as soon as it had written this limit.
async fn lost_after_write(limit: &str) -> SimCluster {
    lost_with_faults(limit, small_stops_lines()).await
}

async fn lost_with_faults(limit: &str, faults: Faults) -> SimCluster {
    let (cluster, platform) = (flowing().await, with_limit(limit));
    cluster.set_faults(faults.clone());
    tokio::select! {
        run = applied(&cluster, &platform) => panic!("the run was not lost: {:?}", run.end()),
        () = until(|| cluster.setting(&queue(), &name("limit")) == limit) => {}
    }
    cluster.set_faults(faults);
    cluster
}

const NODES: [&str; 3] = ["node1", "node2", "node3"];

fn own_limits(cluster: &SimCluster) -> [serde_json::Value; 3] {
    NODES.map(|node| cluster.own_setting(&id("queue", node), &name("limit")).expect("a limit"))
}

fn only(node: &str) -> PlanOptions {
    PlanOptions { only: vec![Target::Instance(id("queue", node))], ..PlanOptions::default() }
}

/// The platform after a run that was killed as soon as it had given node2 a limit that stops the lines.
async fn lost_after_write_on_node2() -> SimCluster {
    let (cluster, platform, options, how) = (flowing().await, with_own_limits("small"), only("node2"), How::default());
    for node in NODES {
        cluster.set_own_setting(&id("queue", node), &name("limit"), "large".into());
    }
    cluster.set_faults(small_stops_lines());
    tokio::select! {
        run = applied_with(&cluster, &platform, &options, &how) => panic!("the run was not lost: {:?}", run.end()),
        () = until(|| own_limits(&cluster)[1] == "small") => {}
    }
    cluster.set_faults(small_stops_lines());
    cluster
}

#[test]
fn killed_at_every_operation_a_setting_that_stops_the_lines_is_put_back() {
    let platform = with_limit("small");
    let is_lost_at = |at| {
        paused(async {
            let cluster = flowing().await;
            cluster.set_faults(Faults { crash: Some(Crash { at, when: FaultTime::After }), ..small_stops_lines() });
            let first = applied(&cluster, &platform).await;
            cluster.set_faults(small_stops_lines());
            let next = applied(&cluster, &platform).await;
            assert_eq!(next.exit_code(), 4, "operation {at}");
            assert_eq!(cluster.setting(&queue(), &name("limit")), "large", "operation {at}");
            settle(&cluster).await;
            applied(&cluster, &with_limit("large")).await.assert_done();
            assert!(cluster.hosts().iter().all(|host| cluster.machine(host).expect("a host").undo.is_empty()));
            first.outcome.is_none()
        })
    };
    assert!((0..1000).take_while(|at| is_lost_at(*at)).count() > 5);
}

#[test]
fn a_harmless_setting_stays() {
    paused(async {
        let (cluster, platform) = (lost_after_write("huge").await, with_limit("huge"));
        assert!(left_to_do(&cluster, &platform).await.concat().contains("end the trial of limit"));
        applied(&cluster, &platform).await.assert_done();
        assert_eq!(cluster.setting(&queue(), &name("limit")), "huge");
        assert_eq!(left_to_do(&cluster, &platform).await, [""; 0]);
    });
}

#[test]
fn a_correction_takes_one_run() {
    paused(async {
        let (cluster, platform) = (lost_after_write("small").await, with_limit("huge"));
        applied(&cluster, &platform).await.assert_done();
        assert_eq!(cluster.setting(&queue(), &name("limit")), "huge");
        assert_eq!(left_to_do(&cluster, &platform).await, [""; 0]);
    });
}

#[test]
fn a_setting_is_not_blamed_for_instances_that_are_down() {
    paused(async {
        let (cluster, platform) = (lost_after_write("huge").await, with_limit("huge"));
        for host in ["node2", "node3"] {
            cluster.kill(&id("forwarder", host));
        }
        let repair = applied(&cluster, &platform).await;
        assert!(repair.exit_code() == 0 && repair.warned().contains("stays on trial"), "{:?}", repair.end());
        applied(&cluster, &platform).await.assert_done();
        assert_eq!(cluster.setting(&queue(), &name("limit")), "huge");
        assert_eq!(left_to_do(&cluster, &platform).await, [""; 0]);
    });
}

#[test]
fn a_trial_that_is_not_judged_fails_the_run_while_heartbeats_are_missing() {
    let with_dead_instance = |cluster: &SimCluster| cluster.kill(&id("forwarder", "node2"));
    let without_answers = |cluster: &SimCluster| cluster.leave_unanswered([ReadTarget::Arrived]);
    let long_ago = |cluster: &SimCluster| {
        cluster.by_hand(&host("node1"), |machine| {
            machine.undo.values_mut().filter_map(|record| record.trial.as_mut()).for_each(|trial| trial.since = 0);
        });
    };
    for circumstance in [with_dead_instance, without_answers, long_ago] {
        paused(async {
            let cluster = lost_after_write("small").await;
            circumstance(&cluster);
            let run = applied(&cluster, &with_limit("small")).await;
            assert!(run.exit_code() == 4 && run.warned().contains("stays on trial"), "{:?}", run.end());
            assert_eq!(cluster.setting(&queue(), &name("limit")), "small");
            assert!(cluster.ready().contains(&id("forwarder", "node2")));
        });
    }
}

#[test]
fn a_failed_value_is_not_written_again_until_heartbeats_arrive() {
    paused(async {
        let cluster = lost_after_write("small").await;
        cluster.set_faults(blocked_by(&edited(&[]), "store", FlowPart::All));
        assert!(applied(&cluster, &with_limit("small")).await.failure().then.contains("was put back"));

        let with_cure = edited(&[("/* queue */", r#"limit "small";"#), ("/* store */", r#"word "b";"#)]);
        let cure = applied(&cluster, &with_cure).await;
        assert!(cure.failure().why.contains("was not written") && cure.disturbed().contains(&id("store", "node1")));
        assert_eq!(cluster.setting(&queue(), &name("limit")), "large");
        applied(&cluster, &with_cure).await.assert_done();
        assert_eq!(left_to_do(&cluster, &with_cure).await, [""; 0]);
    });
}

#[test]
fn a_correction_that_does_not_bring_the_lines_back_fails_at_each_try() {
    paused(async {
        let cluster = lost_after_write("small").await;
        cluster.set_faults(blocked_by(&edited(&[]), "store", FlowPart::All));
        // The earlier value writes nothing, and clears no failed one.
        for (limit, exit_code) in [("tiny", 4), ("tiny", 4), ("little", 4), ("large", 0), ("small", 4)] {
            assert_eq!(applied(&cluster, &with_limit(limit)).await.exit_code(), exit_code, "{limit}");
            assert_eq!(cluster.setting(&queue(), &name("limit")), "large");
        }
        let with_cure = edited(&[("/* store */", r#"word "b";"#)]);
        applied(&cluster, &with_cure).await.assert_done();
        applied(&cluster, &with_cure).await.assert_done();
        assert_eq!(left_to_do(&cluster, &with_cure).await, [""; 0]);
    });
}

#[test]
fn a_correction_begins_with_the_instance_on_trial() {
    paused(async {
        let cluster = lost_after_write_on_node2().await;
        applied(&cluster, &with_own_limits("huge")).await.assert_done();
        assert_eq!(own_limits(&cluster), ["huge"; 3]);
    });
}

#[test]
fn a_correction_that_has_failed_on_another_instance_does_not_keep_a_trial_open() {
    paused(async {
        let (cluster, corrected) = (lost_after_write_on_node2().await, with_own_limits("huge"));
        assert_eq!(applied_with(&cluster, &corrected, &only("node1"), &How::default()).await.exit_code(), 4);
        assert_eq!(own_limits(&cluster), ["large", "small", "large"]);
        assert_eq!(applied(&cluster, &corrected).await.exit_code(), 4);
        assert_eq!(own_limits(&cluster), ["large"; 3]);
        applied(&cluster, &corrected).await.assert_done();
        assert_eq!(own_limits(&cluster), ["huge"; 3]);
    });
}

#[test]
fn a_setting_that_stops_the_lines_of_one_host_is_put_back() {
    paused(async {
        let faults = blocked(FlowCause::Setting("small".into()), FlowPart::Host(host("app3")));
        let cluster = lost_with_faults("small", faults).await;
        for _ in 0..2 {
            assert_eq!(applied(&cluster, &with_limit("small")).await.exit_code(), 4);
            assert_eq!(cluster.setting(&queue(), &name("limit")), "large");
        }
    });
}

#[test]
fn a_setting_is_not_blamed_for_a_host_that_was_broken_before_its_write() {
    for lost_limit in ["huge", "small"] {
        paused(async {
            let mut faults = blocked(FlowCause::Always, FlowPart::Host(host("app3")));
            faults.flow.extend(small_stops_lines().flow);
            let cluster = lost_with_faults(lost_limit, faults).await;
            applied(&cluster, &with_limit("huge")).await.assert_done();
            assert_eq!(left_to_do(&cluster, &with_limit("huge")).await, [""; 0]);
        });
    }
}

#[test]
fn an_interrupted_trial_is_remembered_although_no_heartbeat_was_missing_yet() {
    paused(async {
        let (cluster, platform) = (flowing().await, with_limit("small"));
        cluster.set_faults(Faults { write_takes: Duration::from_millis(100), ..Faults::default() });
        let cancel = Cancel::new();
        let (options, how) = (PlanOptions::default(), How::interrupted(cancel.clone()));
        let interrupt = async {
            until(|| !cluster.machine(&host("node1")).expect("a host").undo.is_empty()).await;
            cancel.request();
        };
        let (run, ()) = tokio::join!(applied_with(&cluster, &platform, &options, &how), interrupt);
        assert_eq!((run.exit_code(), run.heartbeats().count.missing), (130, Some(0)));

        cluster.set_faults(blocked(FlowCause::Always, FlowPart::All));
        assert_eq!(applied(&cluster, &platform).await.exit_code(), 4);
        assert_eq!(cluster.setting(&queue(), &name("limit")), "large");
    });
}

#[test]
fn a_trial_waits_for_a_host_whose_shipper_is_stopped() {
    paused(async {
        let faults = blocked(FlowCause::Setting("small".into()), FlowPart::Host(host("app3")));
        let (cluster, platform) = (lost_with_faults("small", faults).await, with_limit("small"));
        let ask_shipper = async |request| {
            let only = vec![Target::Instance(id("sender", "app3"))];
            let options = PlanOptions { request: Some(request), only, ..PlanOptions::default() };
            applied_with(&cluster, &platform, &options, &How::default()).await
        };
        ask_shipper(Request::Stop).await.assert_done();
        assert!(applied(&cluster, &platform).await.warned().contains("waits for heartbeats from app3"));
        assert_eq!(ask_shipper(Request::Start).await.exit_code(), 4);
        assert_eq!(applied(&cluster, &platform).await.exit_code(), 4);
        assert_eq!(cluster.setting(&queue(), &name("limit")), "large");
    });
}

#[test]
fn a_trial_does_not_block_the_other_steps_while_one_host_is_unreadable() {
    paused(async {
        let cluster = lost_after_write("huge").await;
        cluster.leave_unanswered([ReadTarget::Written(host("app3"))]);
        let platform = edited(&[("/* queue */", r#"limit "huge";"#), ("/* forwarder */", r#"word "b";"#)]);
        let run = applied(&cluster, &platform).await;
        assert!(run.exit_code() == 4 && run.warned().contains("waits for heartbeats from app3"), "{:?}", run.end());
        assert!(run.disturbed().contains(&id("forwarder", "node3")));
    });
}

#[test]
fn another_value_does_not_end_a_trial_while_one_host_is_unreadable() {
    paused(async {
        let stops_app3 = |limit: &str| blocked(FlowCause::Setting(limit.into()), FlowPart::Host(host("app3")));
        let cluster = lost_with_faults("small", stops_app3("small")).await;
        cluster.set_faults(stops_app3("tiny"));
        cluster.leave_unanswered([ReadTarget::Written(host("app3"))]);
        assert_eq!(applied(&cluster, &with_limit("tiny")).await.exit_code(), 4);
        cluster.leave_unanswered([]);
        assert_eq!(applied(&cluster, &with_limit("tiny")).await.exit_code(), 4);
        assert_eq!(cluster.setting(&queue(), &name("limit")), "large");
    });
}

#[test]
fn a_value_on_trial_reaches_no_other_instance_while_one_host_is_unreadable() {
    paused(async {
        let (cluster, platform) = (lost_after_write_on_node2().await, with_own_limits("small"));
        cluster.set_faults(Faults::default());
        cluster.leave_unanswered([ReadTarget::Written(host("app3"))]);
        assert_eq!(applied(&cluster, &platform).await.exit_code(), 4);
        assert_eq!(own_limits(&cluster), ["large", "small", "large"]);
        cluster.leave_unanswered([]);
        applied(&cluster, &platform).await.assert_done();
        assert_eq!(left_to_do(&cluster, &platform).await, [""; 0]);
    });
}

#[test]
fn a_value_that_was_put_back_is_not_written_again_while_a_shipper_is_stopped() {
    paused(async {
        let (cluster, platform) = (lost_after_write("small").await, with_limit("small"));
        let only = vec![Target::Instance(id("sender", "app3"))];
        let stop = PlanOptions { request: Some(Request::Stop), only, ..PlanOptions::default() };
        applied_with(&cluster, &platform, &stop, &How::default()).await.assert_done();
        assert!(applied(&cluster, &platform).await.failure().then.contains("was put back"));
        assert!(applied(&cluster, &platform).await.failure().why.contains("was not written"));
    });
}
