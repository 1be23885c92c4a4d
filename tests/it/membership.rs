//! The list of an ensemble's members changes while a member is down, or the run is lost.

use crate::leaving::{look, moved, redeclare, refused, run};
use crate::platform::drive::{self, converged, left_to_do, paused, with_faults};
use crate::platform::spec::{Spec, example};
use crate::random::interrupted_operations;
use es_cluster::apply::RunEnd;
use es_cluster::desired::Platform;
use es_cluster::plan::{PlanInput, PlanOptions, Refusal, Request, plan};
use es_cluster::sim::{Behaviour, Crash, Effect, FaultTime, Faults, SimCluster};

/// One service of voters on the first hosts.
fn ensemble(members: u8) -> Spec {
    let mut spec = example();
    spec.services.truncate(1);
    spec.services[0].roles[0].hosts = (1..=members).collect();
    spec
}

async fn with_first_member_down(spec: &Spec) -> (SimCluster, Platform) {
    let (cluster, platform) = converged(spec, Behaviour::default(), 6).await;
    cluster.kill(platform.declared.keys().next().expect("a member"));
    drive::settle(&cluster).await;
    (cluster, platform)
}

/// Asserts that `esapply`, `esapply --canary-only` and `esapply start` are refused for the change of members.
async fn every_start_is_refused(cluster: &SimCluster, platform: &mut Platform) {
    let inventory = look(cluster, platform).await;
    let canary_only = PlanOptions { canary_only: true, ..PlanOptions::default() };
    let start = PlanOptions { request: Some(Request::Start), ..PlanOptions::default() };
    for options in [PlanOptions::default(), canary_only, start] {
        let (plan, _) = plan(&PlanInput { platform, inventory: &inventory, options: &options });
        let refusals = plan.standing_refusals().filter(|refusal| refusal.name.as_str() == Refusal::MEMBERSHIP);
        assert_eq!(refusals.count(), 1, "{options:?}: {:?}", plan.refusals);
    }
}

/// The new member and the stopped one would be two of three in the new list, as the others are in the old one.
#[test]
fn a_move_that_would_form_a_second_majority_is_refused() {
    paused(async {
        let spec = ensemble(3);
        let (cluster, before) = with_first_member_down(&spec).await;
        let mut platform = redeclare(&cluster, &moved(&spec, (0, 0, 2), Some(4), true), &before);
        every_start_is_refused(&cluster, &mut platform).await;
    });
}

#[test]
fn no_command_starts_two_new_members_at_once() {
    paused(async {
        let (cluster, before) = converged(&ensemble(1), Behaviour::default(), 6).await;
        drive::settle(&cluster).await;
        let mut platform = redeclare(&cluster, &ensemble(3), &before);
        every_start_is_refused(&cluster, &mut platform).await;
    });
}

#[test]
fn a_move_of_all_members_starts_no_empty_service() {
    paused(async {
        let (cluster, before) = converged(&ensemble(3), Behaviour::default(), 6).await;
        drive::settle(&cluster).await;
        let mut elsewhere = ensemble(3);
        elsewhere.services[0].roles[0].hosts = (4..=6).collect();
        let mut platform = redeclare(&cluster, &elsewhere, &before);
        let inventory = look(&cluster, &mut platform).await;
        let start = PlanOptions { request: Some(Request::Start), ..PlanOptions::default() };
        for options in [PlanOptions::default(), start] {
            let (plan, _) = plan(&PlanInput { platform: &platform, inventory: &inventory, options: &options });
            assert!(plan.standing_refusals().any(|refusal| refusal.message.contains("stays")), "{:?}", plan.refusals);
        }
    });
}

#[test]
fn a_move_of_the_stopped_member_is_no_second_majority() {
    paused(async {
        let spec = ensemble(3);
        let (cluster, before) = with_first_member_down(&spec).await;
        let mut platform = redeclare(&cluster, &moved(&spec, (0, 0, 0), Some(4), true), &before);
        assert!(!refused(&cluster, &mut platform).await.iter().any(|name| name == Refusal::MEMBERSHIP));
    });
}

/// Of four members one is down, as after a lost run. Each of the other three is removed in turn.
#[test]
fn with_a_member_down_a_follower_is_removed_and_the_leader_is_not_stopped() {
    paused(async {
        let spec = ensemble(4);
        let (cluster, before) = with_first_member_down(&spec).await;
        let mut halted_runs = 0;
        for host in 1..4 {
            let cluster = cluster.fork();
            let mut platform = redeclare(&cluster, &moved(&spec, (0, 0, host), None, true), &before);
            let applied = run(&cluster, &mut platform).await.expect("it can be applied");
            if *applied.end() == RunEnd::Done {
                applied.assert_done();
                look(&cluster, &mut platform).await;
                assert_eq!(left_to_do(&cluster, &platform).await, [""; 0]);
                continue;
            }
            halted_runs += 1;
            let failure = format!("{:?}", applied.failure());
            assert!(failure.contains("again and run `esapply`"), "{failure}");
            assert!(applied.trace.iter().all(|traced| traced.effect.disturbs().is_none()), "{}", applied.report());
        }
        assert_eq!(halted_runs, 1, "one of them leads");
    });
}

/// A member moves or leaves, and all others restart for the new list.
#[test]
fn a_change_of_members_is_finished_after_a_crash_at_any_operation() {
    for (members, new_host) in [(3, Some(4)), (4, None)] {
        for host in 0..usize::from(members) {
            let spec = ensemble(members);
            paused(finish_after_each_crash(&spec, &moved(&spec, (0, 0, host), new_host, true)));
        }
    }
}

async fn finish_after_each_crash(spec: &Spec, changed: &Spec) {
    let (cluster, before) = converged(spec, Behaviour::default(), 6).await;
    drive::settle(&cluster).await;
    let mut platform = redeclare(&cluster, changed, &before);
    let uninterrupted = cluster.fork();
    run(&uninterrupted, &mut platform).await.expect("it can be applied").assert_done();
    for at in interrupted_operations(uninterrupted.operations()) {
        let (cluster, mut platform) = (cluster.fork(), platform.clone());
        with_faults(&cluster, Faults { crash: Some(Crash { at, when: FaultTime::Before }), ..Faults::default() });
        run(&cluster, &mut platform).await;
        with_faults(&cluster, Faults::default());
        drive::settle(&cluster).await;
        assert_eq!(refused(&cluster, &mut platform).await, [""; 0], "lost at {at}");
        run(&cluster, &mut platform).await.expect("it can be applied").assert_done();
    }
}

/// A run is lost right before the first start of a new member, which then replaces the leader instead. It was never a
/// member, so it does not count as down when the leader hands over.
#[test]
fn a_new_member_that_never_ran_does_not_block_the_hand_over() {
    paused(async {
        let spec = ensemble(3);
        let (converged, before) = converged(&spec, Behaviour::default(), 6).await;
        drive::settle(&converged).await;
        let changed = moved(&spec, (0, 0, 0), Some(4), false);
        let uninterrupted = converged.fork();
        run(&uninterrupted, &mut redeclare(&uninterrupted, &changed, &before)).await;
        for at in 0..uninterrupted.operations() {
            let cluster = converged.fork();
            let mut platform = redeclare(&cluster, &changed, &before);
            with_faults(&cluster, Faults { crash: Some(Crash { at, when: FaultTime::Before }), ..Faults::default() });
            let lost = run(&cluster, &mut platform).await.expect("it can be applied");
            if !lost.trace.iter().any(|traced| matches!(traced.effect, Effect::Switch { .. })) {
                continue;
            }
            drive::settle(&cluster).await;
            let mut hand_overs = 0;
            for host in 1..3 {
                let cluster = cluster.fork();
                let mut platform = redeclare(&cluster, &moved(&spec, (0, 0, host), Some(4), false), &before);
                let applied = run(&cluster, &mut platform).await.expect("it can be applied");
                applied.assert_done();
                // Only a hand-over starts a removed member again.
                let removed = before.declared.keys().nth(host).expect("a member");
                let starts_it =
                    |effect: &Effect| matches!(effect, Effect::Start { instance, .. } if instance == removed);
                hand_overs += applied.trace.iter().filter(|traced| starts_it(&traced.effect)).count();
            }
            assert_eq!(hand_overs, 1, "one of them leads");
            return;
        }
        panic!("the new member was never placed");
    });
}
