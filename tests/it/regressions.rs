//! Mistakes that the property tests have found, each as the smallest case that shows it.

use crate::platform::declare::{declare, service_name, setting};
use crate::platform::drive::{self, How, converge, converged, left_to_do, paused, with_faults};
use crate::platform::spec::{Change, Spec, example};
use crate::platform::watch::Watch;
use es_cluster::apply::Cancel;
use es_cluster::plan::{PlanInput, PlanOptions, Request, Target, plan};
use es_cluster::sim::{Behaviour, Effect, Faults, GenerationFault};
use std::collections::BTreeSet;
use std::time::Duration;

/// Two instances of a service were stopped together, and each saved the setting. The second one saved the value that the
/// first had already changed.
#[test]
fn two_instances_that_stop_together_share_one_undo_record() {
    paused(async {
        let mut spec = example();
        spec.services[1].recreate = true;
        let (cluster, _) = converged(&spec, Behaviour::default(), 1).await;
        drive::settle(&cluster).await;
        cluster.set_setting(&service_name(1), &setting(), "some".into());
        let platform = declare(&spec.changed(Change::Version(1)));
        cluster.declare(&platform);
        let applied = converge(&cluster, &platform, &How::default()).await;
        applied.assert_done();
        assert_eq!(cluster.setting(&service_name(1), &setting()), "some");
        assert_eq!(left_to_do(&cluster, &platform).await, [""; 0]);
    });
}

/// All instances were stopped to be replaced together, and the first new one did not work: the others stayed down.
#[test]
fn instances_that_are_replaced_together_run_again_after_a_rollback() {
    paused(async {
        let mut spec = example();
        spec.services[1].recreate = true;
        spec.services[1].rules = false;
        let (cluster, _) = converged(&spec, Behaviour::default(), 1).await;
        drive::settle(&cluster).await;
        let platform = declare(&spec.changed(Change::Version(1)));
        cluster.declare(&platform);
        let new =
            platform.declared.values().find(|one| one.service == service_name(1)).expect("one").content_generation;
        with_faults(&cluster, Faults { bad: [(new, GenerationFault::GivesUp)].into(), ..Faults::default() });
        let applied = converge(&cluster, &platform, &How::default()).await;
        assert_eq!(applied.exit_code(), 4, "{}", applied.report());
        drive::settle(&cluster).await;
        assert_eq!(cluster.ready().len(), platform.declared.len(), "{}", applied.report());
    });
}

/// Ctrl-C left instances down that had been stopped to be replaced together: during the stops, and while the first new one
/// started.
#[test]
fn instances_that_are_replaced_together_run_again_after_an_interruption() {
    let mut spec = example();
    spec.services.truncate(1);
    let service = &mut spec.services[0];
    (service.recreate, service.voters, service.leader) = (true, false, false);
    // Ten instances: more than a run stops at once.
    service.roles[0].hosts = (1..=5).collect();
    service.roles.push(service.roles[0].clone());
    // A new instance has no stop, and the starts of the others wait for it.
    let mut upgraded = spec.clone();
    upgraded.services[0].roles[0].hosts.insert(6);
    let mut outcomes = BTreeSet::new();
    for after in (0..12).map(|half_seconds| Duration::from_millis(500 * half_seconds)) {
        paused(async {
            let (cluster, _) = converged(&spec, Behaviour::default(), 1).await;
            drive::settle(&cluster).await;
            let platform = declare(&upgraded.changed(Change::Version(0)));
            cluster.declare(&platform);
            let cancel = Cancel::new();
            let how = How::interrupted(cancel.clone());
            let interrupt = async {
                tokio::time::sleep(after).await;
                cancel.request();
            };
            let (applied, ()) = tokio::join!(converge(&cluster, &platform, &how), interrupt);
            assert_eq!(applied.exit_code(), 130, "after {after:?}: {}", applied.report());
            let count = |wanted: fn(&Effect) -> bool| applied.trace.iter().filter(|one| wanted(&one.effect)).count();
            let stops = count(|effect| matches!(effect, Effect::Stop { .. }));
            outcomes.insert((stops, count(|effect| matches!(effect, Effect::Switch { .. })), cluster.ready().len()));
        });
    }
    // Stops, switches and instances that serve: either nothing has begun, or all run the new version.
    assert_eq!(outcomes, BTreeSet::from([(0, 0, 10), (10, 11, 11)]));
}

/// Ctrl-C cut the soak of the last step short, and the run ended with 0.
#[test]
fn a_run_whose_last_soak_is_interrupted_is_not_done() {
    paused(async {
        let (cluster, platform) = converged(&Spec { soak: 600, ..example() }, Behaviour::default(), 1).await;
        drive::settle(&cluster).await;
        let only = vec![Target::Instance(platform.declared.keys().next().expect("an instance").clone())];
        let options = PlanOptions { request: Some(Request::Restart { since: 0 }), only, ..PlanOptions::default() };
        let inventory = drive::observe(&cluster, &platform).await;
        let (plan, _) = plan(&PlanInput { platform: &platform, inventory: &inventory, options: &options });
        let cancel = Cancel::new();
        let how = How::interrupted(cancel.clone());
        let interrupt = async {
            tokio::time::sleep(Duration::from_mins(5)).await;
            cancel.request();
        };
        let (applied, ()) = tokio::join!(drive::apply_plan(&cluster, &platform, &inventory, plan, &how), interrupt);
        assert_eq!(applied.exit_code(), 130, "{}", applied.report());
    });
}

/// Each of two instances in one batch was safe to stop, but not both: the rule was asked before the first one was down.
#[test]
fn safety_rules_are_checked_again_after_each_stop_in_a_batch() {
    paused(async {
        let mut spec = example();
        (spec.canary, spec.batch, spec.services[1].max) = (0, 2, 2);
        let (cluster, _) = converged(&spec, Behaviour::default(), 1).await;
        drive::settle(&cluster).await;
        let platform = declare(&spec.changed(Change::Conf(1, 0)));
        cluster.declare(&platform);
        let applied = converge(&cluster, &platform, &How::default()).await;
        applied.assert_done();
        let unsafe_ = applied.trace.iter().filter(|traced| matches!(traced.effect, Effect::Stop { safe: false, .. }));
        assert_eq!(unsafe_.count(), 0, "{}", applied.report());
    });
}

/// An instance did not serve when the plan was made, because others were down. When its turn comes it serves again, so its
/// safety rule is asked then.
#[test]
fn an_instance_that_serves_again_is_checked_before_its_stop() {
    paused(async {
        let behaviour = Behaviour { copies: Duration::from_secs(5), ..Behaviour::default() };
        let mut spec: Spec = example();
        spec.services.truncate(1);
        spec.services[0].rules = true;
        let (cluster, platform) = converged(&spec, behaviour.clone(), 1).await;
        drive::settle(&cluster).await;
        let ids: Vec<_> = platform.declared.keys().cloned().collect();
        cluster.kill(&ids[0]);
        cluster.kill(&ids[1]);
        assert!(cluster.ready().is_empty(), "the majority is gone");
        let platform = declare(&spec.changed(Change::Version(0)));
        cluster.declare(&platform);
        with_faults(&cluster, Faults::default());
        let applied = converge(&cluster, &platform, &How::default()).await;
        applied.assert_done();
        let watch = Watch { platform: &platform, behaviour: &behaviour, recreated: false, drifted: true };
        assert_eq!(watch.violations(&applied), [""; 0], "{}", applied.report());
    });
}

/// A reload makes its host a canary, like a restart. So a host that follows two of them is no canary, and needs no soak.
#[test]
fn a_host_with_only_a_reload_is_one_of_the_canary_hosts() {
    paused(async {
        let service = |hosts: &[u8]| {
            let mut service = example().services.remove(0);
            (service.voters, service.leader, service.uses_runtime) = (false, false, false);
            service.roles[0].hosts = hosts.iter().copied().collect();
            service
        };
        let services = vec![service(&[1, 3, 4]), service(&[1]), service(&[2])];
        let spec = Spec { canary: 2, soak: 1, scope_host: true, services, ..example() };
        let behaviour = Behaviour::default();
        let (cluster, _) = converged(&spec, behaviour.clone(), 1).await;
        drive::settle(&cluster).await;
        let platform = declare(&spec.changed(Change::Disk(0, 0)).changed(Change::Live(2, 0)));
        cluster.declare(&platform);
        with_faults(&cluster, Faults::default());
        let applied = converge(&cluster, &platform, &How::default()).await;
        applied.assert_done();
        let watch = Watch { platform: &platform, behaviour: &behaviour, recreated: false, drifted: false };
        assert_eq!(watch.violations(&applied), [""; 0], "{}", applied.report());
    });
}
