//! Services that are down or have never worked: a correct file brings them up without a step by hand.

use crate::platform::declare::declare;
use crate::platform::drive::{
    Applied, How, apply_plan, converge, converged, left_to_do, observe, paused, plan_of, settle, with_faults,
};
use crate::platform::spec::{Change, Spec, example, spec};
use crate::platform::watch::Watch;
use crate::random::{cases, interrupted_operations};
use es_cluster::apply::{Cancel, RunEnd};
use es_cluster::desired::{Instance, Platform};
use es_cluster::model::Digest;
use es_cluster::sim::{Behaviour, Crash, Effect, FaultTime, Faults, GenerationFault, SimCluster};
use proptest::prelude::*;
use std::collections::BTreeMap;
use std::time::Duration;

/// The state of one tier when the correct file arrives.
#[derive(Debug, Clone, Copy, Default)]
struct TierState {
    /// How its generation fails. The correct file replaces it.
    fault: Option<GenerationFault>,
    /// Bit N stops its Nth instance.
    stopped: u8,
    /// Whether the correct file changes it although it has no fault.
    is_changed: bool,
}

/// How a platform came to be broken.
#[derive(Debug, Clone)]
struct Accident {
    /// Whether its generations have worked before something outside broke them.
    has_worked: bool,
    /// Whether a first correction has failed, too.
    has_failed_twice: bool,
    /// Two for each service.
    tiers: Vec<TierState>,
}

/// A broken platform, and the file that mends it.
struct Wreck {
    cluster: SimCluster,
    behaviour: Behaviour,
    correct: Platform,
    bad: BTreeMap<Digest, GenerationFault>,
}

impl Accident {
    /// Each tier of a spec with its service's and its own number.
    fn tiers(&self, spec: &Spec) -> Vec<(usize, usize, TierState)> {
        let services = spec.services.iter().enumerate();
        let places = services.flat_map(|(service, one)| (0..one.roles.len()).map(move |role| (service, role)));
        places.map(|(service, role)| (service, role, self.tiers[service * 2 + role])).collect()
    }

    fn edited(&self, spec: &Spec, is_edited: impl Fn(TierState) -> bool) -> Spec {
        let tiers = self.tiers(spec).into_iter().filter(|(.., state)| is_edited(*state));
        tiers.fold(spec.clone(), |spec, (service, role, _)| spec.changed(Change::Conf(service, role)))
    }

    fn bad_generations(&self, spec: &Spec) -> BTreeMap<Digest, GenerationFault> {
        let (platform, mut bad) = (declare(spec), BTreeMap::new());
        for (service, role, state) in self.tiers(spec) {
            bad.extend(tier(&platform, service, role).filter_map(|one| Some((one.content_generation, state.fault?))));
        }
        bad
    }

    async fn happen(&self, spec: &Spec, behaviour: Behaviour) -> Wreck {
        let (platform, mut bad) = (declare(spec), self.bad_generations(spec));
        let cluster = SimCluster::new(&platform, behaviour.clone(), 1);
        if !self.has_worked {
            with_faults(&cluster, Faults { bad: bad.clone(), ..Faults::default() });
        }
        converge(&cluster, &platform, &How::default()).await;
        let mut spec = spec.clone();
        if self.has_failed_twice {
            spec = self.edited(&spec, |state| state.fault.is_some());
            bad.extend(self.bad_generations(&spec));
            with_faults(&cluster, Faults { bad: bad.clone(), ..Faults::default() });
            cluster.declare(&declare(&spec));
            converge(&cluster, &declare(&spec), &How::default()).await;
        }
        for (service, role, state) in self.tiers(&spec) {
            let stopped = tier(&platform, service, role).enumerate().filter(|(bit, _)| state.stopped >> bit & 1 == 1);
            stopped.for_each(|(_, one)| cluster.kill(&one.id));
        }
        let correct = declare(&self.edited(&spec, |state| state.fault.is_some() || state.is_changed));
        cluster.declare(&correct);
        settle(&cluster).await;
        Wreck { cluster, behaviour, correct, bad }
    }
}

fn tier(platform: &Platform, service: usize, role: usize) -> impl Iterator<Item = &Instance> {
    let (service, tier) = (crate::platform::declare::service_name(service), ["a", "b"][role]);
    platform.declared.values().filter(move |one| one.service == service && one.tier == tier)
}

impl Wreck {
    fn fork(&self) -> Self {
        let (behaviour, correct, bad) = (self.behaviour.clone(), self.correct.clone(), self.bad.clone());
        Self { cluster: self.cluster.fork(), behaviour, correct, bad }
    }

    /// Applies the correct file. The run must keep all rules, and start no generation that fails.
    async fn apply(&self, crash: Option<Crash>) -> Applied {
        with_faults(&self.cluster, Faults { bad: self.bad.clone(), crash, ..Faults::default() });
        let applied = converge(&self.cluster, &self.correct, &How::default()).await;
        let watch = Watch { platform: &self.correct, behaviour: &self.behaviour, recreated: false, drifted: true };
        assert_eq!(watch.violations(&applied), [""; 0], "{}", applied.report());
        assert!(!started(&applied).any(|generation| self.bad.contains_key(&generation)), "{}", applied.report());
        applied
    }

    /// One run must succeed. A second one may set the settings of a service that was down.
    async fn assert_converges(&self) {
        for _ in 0..2 {
            self.apply(None).await.assert_done();
            settle(&self.cluster).await;
        }
        assert_eq!(left_to_do(&self.cluster, &self.correct).await, [""; 0]);
        assert_eq!(self.cluster.ready(), self.correct.declared.keys().cloned().collect::<Vec<_>>());
    }

    /// How many operations a run has.
    async fn operations(&self) -> usize {
        let uninterrupted = self.fork();
        uninterrupted.apply(None).await.assert_done();
        uninterrupted.cluster.operations()
    }
}

fn started(applied: &Applied) -> impl Iterator<Item = Digest> {
    applied.trace.iter().filter_map(|traced| match traced.effect {
        Effect::Start { generation, .. } => generation,
        _ => None,
    })
}

fn accident() -> impl Strategy<Value = Accident> {
    let fault =
        prop::sample::select(&[GenerationFault::GivesUp, GenerationFault::CrashLoop, GenerationFault::NeverReady]);
    let stopped = prop_oneof![Just(0), Just(u8::MAX), any::<u8>()];
    let state = (prop::option::weighted(0.4, fault), stopped, any::<bool>());
    let state = state.prop_map(|(fault, stopped, is_changed)| TierState { fault, stopped, is_changed });
    (any::<bool>(), any::<bool>(), prop::collection::vec(state, 8))
        .prop_map(|(has_worked, has_failed_twice, tiers)| Accident { has_worked, has_failed_twice, tiers })
}

proptest! {
    #![proptest_config(cases(400))]

    /// From any mixture of stopped, broken and running tiers, a correct file converges.
    #[test]
    fn any_mixture_of_stopped_broken_and_running_tiers_converges(
        mut spec in spec(), accident in accident(), serves_with_all_roles in any::<bool>(), healthy_with_all_data in any::<bool>(),
        crashes in prop::collection::vec((any::<prop::sample::Index>(), any::<bool>()), 0..=2),
    ) {
        spec.services.truncate(2);
        paused(async {
            let behaviour = Behaviour { serves_with_all_roles, healthy_with_all_data, ..Behaviour::default() };
            let wreck = accident.happen(&spec, behaviour).await;
            let operations = wreck.operations().await.max(1);
            for (at, is_after) in crashes {
                let when = if is_after { FaultTime::After } else { FaultTime::During };
                wreck.apply(Some(Crash { at: at.index(operations), when })).await;
                settle(&wreck.cluster).await;
            }
            wreck.assert_converges().await;
        });
    }
}

/// One service on three hosts: a tier of voters, and one with data.
fn two_tiers() -> Spec {
    let mut spec = example();
    spec.services.remove(0);
    spec.services[0].voters = true;
    spec
}

/// Like a secured search service: its accounts are in the data.
fn entangled() -> Behaviour {
    Behaviour { serves_with_all_roles: true, healthy_with_all_data: true, ..Behaviour::default() }
}

const NEVER_READY: TierState = TierState { fault: Some(GenerationFault::NeverReady), stopped: 0, is_changed: false };
const STOPPED: TierState = TierState { fault: None, stopped: u8::MAX, is_changed: false };

#[test]
fn a_service_that_was_stopped_starts_with_all_its_tiers() {
    paused(async {
        let accident = Accident { has_worked: true, has_failed_twice: false, tiers: vec![STOPPED; 2] };
        accident.happen(&two_tiers(), entangled()).await.assert_converges().await;
    });
}

#[test]
fn a_failed_first_start_is_corrected_wherever_the_controller_is_lost() {
    paused(async {
        let accident = Accident { has_worked: false, has_failed_twice: false, tiers: vec![NEVER_READY, STOPPED] };
        let wreck = accident.happen(&two_tiers(), entangled()).await;
        for at in interrupted_operations(wreck.operations().await) {
            let wreck = wreck.fork();
            wreck.apply(Some(Crash { at, when: FaultTime::After })).await;
            settle(&wreck.cluster).await;
            wreck.assert_converges().await;
        }
    });
}

#[test]
fn a_tier_that_ails_does_not_fail_the_start_of_another_one() {
    paused(async {
        let ailing = TierState { fault: Some(GenerationFault::Ails), ..TierState::default() };
        let accident = Accident { has_worked: true, has_failed_twice: false, tiers: vec![ailing, STOPPED] };
        accident.happen(&two_tiers(), Behaviour::default()).await.assert_converges().await;
    });
}

/// Applies a correction that fails too. Returns whether the earlier generation was started again.
async fn goes_back(has_worked: bool) -> bool {
    let mut spec = two_tiers();
    spec.services[0].roles.truncate(1);
    let accident = Accident { has_worked, has_failed_twice: false, tiers: vec![NEVER_READY] };
    let Wreck { cluster, correct, bad: earlier, .. } = accident.happen(&spec, Behaviour::default()).await;
    let mut bad = earlier.clone();
    bad.extend(correct.declared.values().map(|one| (one.content_generation, GenerationFault::NeverReady)));
    with_faults(&cluster, Faults { bad, ..Faults::default() });
    let mut has_gone_back = false;
    // The second run finds the correction on trial.
    for _ in 0..2 {
        let applied = converge(&cluster, &correct, &How::default()).await;
        applied.failure();
        has_gone_back |= started(&applied).any(|generation| earlier.contains_key(&generation));
    }
    has_gone_back
}

#[test]
fn only_a_generation_that_has_worked_is_a_way_back() {
    assert!(paused(goes_back(true)));
    assert!(!paused(goes_back(false)));
}

/// The plan finds all instances starting, and would restart them together.
#[test]
fn instances_that_recover_before_their_repair_keep_the_budget() {
    paused(async {
        let spec = Spec { boot: true, ..two_tiers() };
        let behaviour = Behaviour { start: Duration::from_millis(1), ..Behaviour::default() };
        let (cluster, _) = converged(&spec, behaviour.clone(), 1).await;
        let correct = declare(&spec.changed(Change::Conf(0, 0)).changed(Change::Conf(0, 1)));
        cluster.declare(&correct);
        correct.hosts.keys().for_each(|host| cluster.reboot(host));
        assert_eq!(cluster.ready(), []);
        let applied = Wreck { cluster, behaviour, correct, bad: BTreeMap::new() }.apply(None).await;
        applied.assert_done();
        let stops = applied.trace.iter().filter(|traced| matches!(traced.effect, Effect::Stop { .. }));
        assert_eq!(stops.map(|traced| traced.ready.len()).collect::<Vec<_>>(), [6; 6], "{}", applied.report());
    });
}

/// Corrects an instance that has died. Its supervisor starts it after this operation of the run, unless it was stopped or
/// switched by then. Returns whether the plan became stale.
async fn correct_crash_loop(converged: &SimCluster, correct: &Platform, restart_after: usize) -> bool {
    let (cluster, how) = (converged.fork(), How::default());
    let looping = correct.declared.values().next().expect("an instance");
    let (host, role) = (&looping.id.host, looping.id.role.as_str());
    let simulated = || cluster.machine(host).expect("a host").instances[role].clone();
    let earlier = simulated();
    cluster.kill(&looping.id);
    let inventory = observe(&cluster, correct).await;
    with_faults(&cluster, Faults::default());
    let supervisor = async {
        while cluster.operations() <= restart_after {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
        if simulated().dead.is_some() && simulated().current == earlier.current {
            cluster.by_hand(host, |machine| machine.instances.get_mut(role).expect(role).process = earlier.process);
        }
        std::future::pending().await
    };
    let run = apply_plan(&cluster, correct, &inventory, plan_of(correct, &inventory).0, &how);
    let applied: Applied = tokio::select! { biased; applied = run => applied, never = supervisor => never };
    let is_stale = matches!(applied.end(), RunEnd::Stale { .. });
    if is_stale {
        assert_eq!(simulated().current, earlier.current, "a stale plan switches nothing");
        converge(&cluster, correct, &how).await.assert_done();
    } else {
        applied.assert_done();
    }
    let process = simulated().process.expect("a process");
    assert_eq!(process.content, looping.content_generation, "after {restart_after}: {}", applied.report());
    is_stale
}

/// The plan sees a crash loop between two starts, and so has no stop.
#[test]
fn a_process_that_the_supervisor_starts_before_the_switch_is_not_taken_for_the_corrected_one() {
    paused(async {
        let (cluster, _) = converged(&two_tiers(), Behaviour::default(), 1).await;
        let correct = declare(&two_tiers().changed(Change::Conf(0, 0)));
        cluster.declare(&correct);
        let mut restart_after = 0;
        while correct_crash_loop(&cluster, &correct, restart_after).await {
            restart_after += 1;
            assert!(restart_after < 200, "the plan is stale, however late the supervisor is");
        }
        assert!(restart_after > 0, "the supervisor was never in time");
    });
}

/// A healthy platform whose first role has a previous generation.
async fn changed_once() -> (SimCluster, Platform) {
    let (cluster, _) = converged(&two_tiers(), Behaviour::default(), 1).await;
    let platform = declare(&two_tiers().changed(Change::Conf(0, 0)));
    cluster.declare(&platform);
    converge(&cluster, &platform, &How::default()).await.assert_done();
    (cluster, platform)
}

fn instance_with_previous_generation(platform: &Platform) -> &Instance {
    let before = declare(&two_tiers());
    let has_changed = |one: &&Instance| before.declared[&one.id].content_generation != one.content_generation;
    platform.declared.values().find(has_changed).expect("a changed instance")
}

/// A lost run has sent the signal. The plan sees a process that is not ready, and so only waits for it.
#[test]
fn an_instance_that_was_still_stopping_is_started_by_a_new_plan() {
    paused(async {
        let (cluster, platform) = changed_once().await;
        let (id, how) = (&instance_with_previous_generation(&platform).id, How::default());
        cluster.by_hand(&id.host, |machine| {
            let process = machine.instances.get_mut(id.role.as_str()).and_then(|one| one.process.as_mut());
            process.expect("a process").ends = Some(tokio::time::Instant::now() + Duration::from_secs(40));
        });
        let waited = converge(&cluster, &platform, &how).await;
        assert_eq!(*waited.end(), RunEnd::Stale { why: format!("{id} has stopped since the plan was made") });
        converge(&cluster, &platform, &how).await.assert_done();
        assert!(cluster.ready().contains(id));
    });
}

/// Its previous generation may be months old, or before a point of no return that the others have passed.
#[test]
fn an_instance_that_fails_without_a_change_keeps_its_generation() {
    for is_down in [false, true] {
        paused(async {
            let (cluster, platform) = changed_once().await;
            let Instance { id, content_generation, .. } = instance_with_previous_generation(&platform);
            if is_down {
                cluster.kill(id);
            }
            let bad = [(*content_generation, GenerationFault::NeverReady)].into();
            with_faults(&cluster, Faults { bad, ..Faults::default() });
            let applied = converge(&cluster, &platform, &How::default()).await;
            assert!(matches!(applied.end(), RunEnd::Failed { .. }), "{}", applied.report());
            let left = &cluster.machine(&id.host).expect("a host").instances[id.role.as_str()];
            assert_eq!((left.current, &left.held), (Some(*content_generation), &None), "{}", applied.report());
        });
    }
}

#[test]
fn the_first_interrupt_ends_the_wait_for_a_service_that_does_not_come_up() {
    for fault in [GenerationFault::NeverReady, GenerationFault::Ails] {
        paused(async {
            let platform = declare(&two_tiers());
            let cluster = SimCluster::new(&platform, Behaviour::default(), 1);
            let bad = platform.declared.values().map(|one| (one.content_generation, fault)).collect();
            with_faults(&cluster, Faults { bad, ..Faults::default() });
            let cancel = Cancel::new();
            let how = How::interrupted(cancel.clone());
            let interrupt = async {
                tokio::time::sleep(Duration::from_secs(30)).await;
                cancel.request();
            };
            let (applied, ()) = tokio::join!(converge(&cluster, &platform, &how), interrupt);
            assert_eq!(*applied.end(), RunEnd::Interrupted, "{fault:?}");
        });
    }
}
