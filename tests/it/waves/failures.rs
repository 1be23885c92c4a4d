//! Waves in which an instance fails, or the controller is lost.

use super::NINE;
use crate::platform::declare::{host, service_name, setting};
use crate::platform::drive::{Applied, How, converge, left_to_do, paused, settle, with_faults};
use crate::platform::zoned::{Zoned, failing, node, waves};
use crate::random::interrupted_operations;
use es_cluster::apply::{EventKind, EventSubject};
use es_cluster::desired::Platform;
use es_cluster::model::{InstanceId, Module, OnFailure};
use es_cluster::plan::Action;
use es_cluster::sim::{Behaviour, Crash, FaultTime, Faults, GenerationFault, SimCluster};
use std::time::Duration;

/// The numbers of the hosts that are at the declared generation.
fn at_declared(cluster: &SimCluster, platform: &Platform) -> Vec<u8> {
    let is_declared = |number: &u8| {
        let current = cluster.machine(&host(*number)).expect("a host").instances["alpha-a"].current;
        current == Some(platform.declared[&node(*number)].content_generation)
    };
    (1..=9).filter(is_declared).collect()
}

fn rolled_back(applied: &Applied) -> Vec<InstanceId> {
    let mut ids = applied.outcome.as_ref().expect("the controller lives").rolled_back.clone();
    ids.sort();
    ids
}

/// The limit of `healthy` ends before that of `ready`.
fn impatient(module: &mut Module) {
    module.healthy.as_mut().expect("a gate").within = Duration::from_secs(20);
}

#[test]
fn one_that_fails_goes_back_and_the_others_of_its_wave_end_healthy() {
    paused(async {
        let (cluster, platform) = Zoned { edit: impatient, ..Zoned::new(NINE) }.changed(Behaviour::default(), 1).await;
        with_faults(&cluster, failing(&platform, &[5], GenerationFault::NeverReady));
        let applied = converge(&cluster, &platform, &How::default()).await;
        assert_eq!(applied.failure().subject, EventSubject::Instance(node(5)));
        assert_eq!(waves(&applied), [vec![1], vec![2, 3], vec![4, 5, 6], vec![5]]);
        assert_eq!((rolled_back(&applied), at_declared(&cluster, &platform)), (vec![node(5)], vec![1, 2, 3, 4, 6]));
        assert_eq!(left_to_do(&cluster, &platform).await, [""; 0]);
    });
}

#[test]
fn a_wave_that_makes_its_service_unhealthy_goes_back_together() {
    paused(async {
        let (cluster, platform) = Zoned::new(NINE).changed(Behaviour::default(), 1).await;
        with_faults(&cluster, failing(&platform, &[5], GenerationFault::Ails));
        let applied = converge(&cluster, &platform, &How::default()).await;
        assert_eq!(waves(&applied), [vec![1], vec![2, 3], vec![4, 5, 6], vec![4, 5, 6]]);
        assert_eq!(rolled_back(&applied), [4, 5, 6].map(node));
        assert!(applied.failure().then.contains("in its wave, 2 failed and 0 got through"), "{}", applied.report());
        assert_eq!((at_declared(&cluster, &platform), cluster.ready().len()), (vec![1, 2, 3], 9));
        assert!(cluster.setting(&service_name(0), &setting()).is_null());
    });
}

#[test]
fn a_wave_does_not_go_back_while_an_instance_outside_it_is_down() {
    paused(async {
        let edit = |module: &mut Module| module.rolling.max_unavailable = 2.into();
        let (cluster, platform) = Zoned { canary: 0, edit, ..Zoned::new(NINE) }.changed(Behaviour::default(), 1).await;
        let how = How::default();
        let kill = async {
            // The clock is paused: this looks several times during each stop.
            while cluster.ready().len() == 9 {
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
            cluster.kill(&node(9));
        };
        let (applied, ()) = tokio::join!(converge(&cluster, &platform, &how), kill);
        assert!(applied.failure().then.contains("already down: alpha-a@node9"), "{:#?}", applied.failure());
        assert_eq!((waves(&applied), cluster.ready().len()), (vec![vec![1, 2, 3]], 8));
    });
}

#[test]
fn beside_one_that_is_left_down_the_others_keep_serving() {
    paused(async {
        let (cluster, mut platform) = Zoned::new(NINE).changed(Behaviour::default(), 1).await;
        platform.rollout.on_failure = OnFailure::Stop;
        with_faults(&cluster, failing(&platform, &[5], GenerationFault::GivesUp));
        let applied = converge(&cluster, &platform, &How::default()).await;
        assert_eq!(applied.failure().subject, EventSubject::Instance(node(5)));
        assert_eq!(applied.events.iter().filter(|event| matches!(event.what, EventKind::Failed { .. })).count(), 1);
        assert_eq!((waves(&applied).len(), cluster.ready().len()), (3, 8));
        assert!(cluster.setting(&service_name(0), &setting()).is_null());
        with_faults(&cluster, Faults::default());
        converge(&cluster, &platform, &How::default()).await.assert_done();
        assert_eq!(left_to_do(&cluster, &platform).await, [""; 0]);
    });
}

#[test]
fn a_lost_wave_is_finished_by_the_next_plain_run() {
    paused(async {
        let zoned = Zoned { voters: [1, 4, 5].into(), canary: 0, ..Zoned::new("aaabc") };
        let (cluster, platform) = zoned.changed(Behaviour::default(), 1).await;
        let uninterrupted = cluster.fork();
        converge(&uninterrupted, &platform, &How::default()).await.assert_done();
        for at in interrupted_operations(uninterrupted.operations()) {
            let cluster = cluster.fork();
            with_faults(&cluster, Faults { crash: Some(Crash { at, when: FaultTime::After }), ..Faults::default() });
            let lost = converge(&cluster, &platform, &How::default()).await;
            with_faults(&cluster, Faults::default());
            settle(&cluster).await;
            let next = converge(&cluster, &platform, &How::default()).await;
            next.assert_done();
            assert_eq!(next.plan.refusals, [], "after operation {at}");
            let rolls = next.plan.steps.iter().flat_map(|step| step.kind.rolls());
            assert!(rolls.filter(|roll| roll.has(|action| matches!(action, Action::Soak { .. }))).count() <= 2);
            assert_eq!(zoned.violations(&Behaviour::default(), lost.trace.iter().chain(&next.trace)), [""; 0]);
            assert_eq!(left_to_do(&cluster, &platform).await, [""; 0], "after operation {at}");
        }
    });
}
