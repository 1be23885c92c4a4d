//! Slow services: a limit counts from the last progress, and the first interrupt ends a wait that has nothing half done.

use crate::leaving::{moved, redeclare, run};
use crate::platform::declare::{declare, host, service_name};
use crate::platform::drive::{Applied, How, converge, left_to_do, paused, with_faults};
use crate::platform::spec::{Change, Spec, example};
use es_cluster::apply::{Cancel, EventKind, RunEnd};
use es_cluster::desired::Platform;
use es_cluster::host::{Claim, Connections as _};
use es_cluster::model::{ProgressProbe, WaitKind};
use es_cluster::sim::{Behaviour, Effect, Faults, GenerationFault, SimCluster};
use std::sync::Arc;
use std::time::Duration;

/// The limits of the simulated modules.
const READY: Duration = Duration::from_mins(1);
const HEALTHY: Duration = Duration::from_mins(2);

/// One service with safety rules and a drain, on three hosts.
fn store() -> Spec {
    let mut spec = example();
    let mut service = spec.services.swap_remove(1);
    service.roles.truncate(1);
    (service.after, service.voters, service.roles[0].hosts) = (None, false, [1, 2, 3].into());
    Spec { services: vec![service], ..spec }
}

/// Gives the module `progress` for all its waits, and a short drain.
fn tell_progress(cluster: &SimCluster, platform: &mut Platform) {
    let service = platform.services.get_mut(&service_name(0)).expect("the store");
    let module = Arc::make_mut(&mut service.module);
    let probe = module.ready.as_ref().expect("a gate").probes[0].clone();
    let waits = WaitKind::WORDS.map(|(_, wait)| wait).into();
    module.progress.push(ProgressProbe { waits, probe, measures: Vec::new() });
    module.drain.as_mut().expect("a drain").within = READY;
    platform.declared.values_mut().for_each(|instance| instance.module = Arc::clone(&service.module));
    cluster.declare(platform);
}

fn declared(cluster: &SimCluster, spec: &Spec) -> Platform {
    let mut platform = declare(spec);
    tell_progress(cluster, &mut platform);
    platform
}

async fn converged(behaviour: Behaviour) -> SimCluster {
    let settles = behaviour.start + behaviour.heal + behaviour.copies;
    let cluster = SimCluster::new(&declare(&store()), behaviour, 1);
    converge(&cluster, &declared(&cluster, &store()), &How::default()).await.assert_done();
    tokio::time::sleep(settles).await;
    cluster
}

fn slow_start() -> Behaviour {
    Behaviour { start: READY * 3, ..Behaviour::default() }
}

fn slow_recovery() -> Behaviour {
    Behaviour { heal: HEALTHY * 3, ..Behaviour::default() }
}

fn restarting() -> Spec {
    store().changed(Change::Conf(0, 0))
}

fn fail(cluster: &SimCluster, platform: &Platform, fault: GenerationFault) {
    let bad = platform.declared.values().map(|one| (one.content_generation, fault)).collect();
    with_faults(cluster, Faults { bad, ..Faults::default() });
}

/// For each stop, whether the instance served until then.
fn stops(applied: &Applied) -> Vec<bool> {
    let stops = applied.trace.iter().filter(|traced| matches!(traced.effect, Effect::Stop { .. }));
    stops.map(|traced| traced.effect.disturbs().is_some_and(|id| traced.ready.contains(id))).collect()
}

/// Whether a wait for this has shown a rate and the time left, after its limit.
fn outlasts_limit(applied: &Applied, condition: &str) -> bool {
    applied.events.iter().any(|event| {
        let EventKind::Waiting { what, waited, limit, progress: Some(progress), .. } = &event.what else {
            return false;
        };
        what == condition && waited > limit && progress.time_left.is_some()
    })
}

async fn interrupted_after(
    pause: Duration,
    cluster: &SimCluster,
    platform: &Platform,
    lock_within: Duration,
) -> Applied {
    let cancel = Cancel::new();
    let how = How { lock_within, ..How::interrupted(cancel.clone()) };
    let interrupt = async {
        tokio::time::sleep(pause).await;
        cancel.request();
    };
    tokio::join!(converge(cluster, platform, &how), interrupt).0
}

/// An instance that makes progress is not stopped for being slow.
#[test]
fn work_that_takes_three_times_the_limit_ends_well_with_one_restart() {
    let slow_copies = Behaviour { copies: HEALTHY * 3, ..Behaviour::default() };
    for (behaviour, condition) in
        [(slow_start(), "ready"), (slow_recovery(), "part of a healthy service"), (slow_copies, "safe to stop")]
    {
        paused(async {
            let cluster = converged(behaviour).await;
            let applied = converge(&cluster, &declared(&cluster, &restarting()), &How::default()).await;
            applied.assert_done();
            assert_eq!(stops(&applied), [true; 3], "{}", applied.report());
            assert!(outlasts_limit(&applied, condition), "{condition}");
        });
    }
}

#[test]
fn without_progress_in_the_module_the_limit_counts_from_the_beginning() {
    paused(async {
        let cluster = converged(slow_recovery()).await;
        let platform = declare(&restarting());
        cluster.declare(&platform);
        let applied = converge(&cluster, &platform, &How::default()).await;
        assert!(applied.failure().why.contains("healthy service within 120s: "), "{:?}", applied.failure());
    });
}

#[test]
fn stuck_work_is_named_and_the_rollback_may_be_slow_too() {
    for (behaviour, fault) in [(slow_start(), GenerationFault::NeverReady), (slow_recovery(), GenerationFault::Ails)] {
        paused(async {
            let cluster = converged(behaviour).await;
            let platform = declared(&cluster, &restarting());
            fail(&cluster, &platform, fault);
            let applied = converge(&cluster, &platform, &How::default()).await;
            let report = applied.failure();
            let names_it = format!(" seconds ({})", report.subject);
            assert!(report.why.contains("of its last progress") && report.why.contains(&names_it), "{report:?}");
            assert!(report.then.contains("is healthy again"), "{report:?}");
        });
    }
}

#[test]
fn a_drain_goes_on_while_it_makes_progress() {
    paused(async {
        let behaviour = Behaviour { copies: READY * 3, ..Behaviour::default() };
        let cluster = converged(behaviour).await;
        let mut platform = redeclare(&cluster, &moved(&store(), (0, 0, 2), None, false), &declare(&store()));
        tell_progress(&cluster, &mut platform);
        let applied = run(&cluster, &mut platform).await.expect("no refusal");
        applied.assert_done();
        assert!(outlasts_limit(&applied, "drained"));
    });
}

/// A run is lost while an instance starts, and the next one has a change for it.
async fn changed_during_a_start(fault: Option<GenerationFault>) -> Applied {
    let cluster = converged(slow_start()).await;
    let before = declared(&cluster, &store());
    let (first, how) = (before.declared.values().next().expect("an instance"), How::default());
    cluster.kill(&first.id);
    let lost_run = tokio::time::timeout(Duration::from_secs(10), converge(&cluster, &before, &how)).await;
    assert!(lost_run.is_err(), "it waits for the start");
    let bad = fault.map(|fault| (first.content_generation, fault)).into_iter().collect();
    with_faults(&cluster, Faults { bad, ..Faults::default() });
    converge(&cluster, &declared(&cluster, &restarting()), &how).await
}

#[test]
fn the_next_run_lets_a_slow_start_end_before_it_changes_the_instance() {
    let applied = paused(changed_during_a_start(None));
    applied.assert_done();
    assert_eq!(stops(&applied), [true; 3], "{}", applied.report());
}

#[test]
fn the_next_run_repairs_an_instance_whose_start_is_stuck() {
    let applied = paused(changed_during_a_start(Some(GenerationFault::NeverReady)));
    assert_eq!(stops(&applied).first(), Some(&false), "{}", applied.report());
}

#[test]
fn the_first_interrupt_ends_the_gate_after_a_start_and_the_next_run_goes_on() {
    paused(async {
        let cluster = converged(slow_recovery()).await;
        let platform = declared(&cluster, &store());
        cluster.kill(platform.declared.keys().next().expect("an instance"));
        let applied = interrupted_after(READY, &cluster, &platform, Duration::ZERO).await;
        assert_eq!(*applied.end(), RunEnd::Interrupted);
        assert!(!outlasts_limit(&applied, "part of a healthy service"));
        converge(&cluster, &platform, &How::default()).await.assert_done();
        assert_eq!(left_to_do(&cluster, &platform).await, [""; 0]);
    });
}

#[test]
fn the_first_interrupt_ends_the_wait_for_a_lock() {
    paused(async {
        let cluster = converged(Behaviour::default()).await;
        let platform = declared(&cluster, &restarting());
        let claim = Claim { who: "other@there pid 2".into(), why: "esapply".into(), since: String::new(), job: None };
        let _lock = cluster.host(&host(1)).expect("a host").lock(&platform.hosts[&host(1)].prefix, &claim).await;
        let applied = interrupted_after(READY, &cluster, &platform, HEALTHY).await;
        assert_eq!(*applied.end(), RunEnd::Interrupted);
    });
}
