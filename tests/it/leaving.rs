//! Removed instances on random platforms: their data is moved away before they stop, the other members keep their majority,
//! data folders stay, and after a lost run the next one comes to the same end.

use crate::platform::declare::{away, declare, service_name};
use crate::platform::drive::{
    self, Applied, How, apply_plan, converged, left_to_do, observe, paused, plan_of, with_faults,
};
use crate::platform::spec::{Spec, example, spec};
use crate::random::cases;
use es_cluster::apply::RunEnd;
use es_cluster::desired::Platform;
use es_cluster::inventory::{Hold, HoldKind, Inventory};
use es_cluster::model::InstanceId;
use es_cluster::plan::{Plan, PlanInput, PlanOptions, Refusal, plan};
use es_cluster::sim::{Behaviour, Crash, Effect, FaultTime, Faults, SimCluster};
use proptest::prelude::*;
use serde_json::Value;
use std::collections::BTreeSet;

/// The spec without one host of a role, or with another host in its place. With `rolls` the other members get another
/// configuration too, as from a list of members.
pub(crate) fn moved(spec: &Spec, (service, role, host): (usize, usize, usize), to: Option<u8>, rolls: bool) -> Spec {
    let mut spec = spec.clone();
    let count = spec.services.len();
    let service = &mut spec.services[service % count];
    let count = service.roles.len();
    let role = &mut service.roles[role % count];
    let hosts: Vec<u8> = role.hosts.iter().copied().collect();
    role.hosts.remove(&hosts[host % hosts.len()]);
    role.hosts.extend(to);
    role.conf += u64::from(rolls);
    spec
}

/// Declares a changed file. All hosts stay declared, also those without a role.
pub(crate) fn redeclare(cluster: &SimCluster, spec: &Spec, before: &Platform) -> Platform {
    let mut platform = declare(spec);
    for (name, host) in &before.hosts {
        let idle = || {
            let mut host = host.clone();
            (host.idle, host.boot) = (true, None);
            host.software.clear();
            host
        };
        platform.hosts.entry(name.clone()).or_insert_with(idle);
    }
    cluster.declare(&platform);
    with_faults(cluster, Faults::default());
    platform
}

/// Observes the hosts, and adds the removed instances to the platform.
pub(crate) async fn look(cluster: &SimCluster, platform: &mut Platform) -> Inventory {
    let inventory = observe(cluster, platform).await;
    let known = declare(&example());
    let find = |name: &es_cluster::model::ModuleName| {
        known.services.values().map(|one| &one.module).find(|module| module.name.value == *name).cloned()
    };
    *platform = platform.clone().with_observed(&inventory, &find, None);
    observe(cluster, platform).await
}

pub(crate) async fn run(cluster: &SimCluster, platform: &mut Platform) -> Option<Applied> {
    let inventory = look(cluster, platform).await;
    let (plan, _) = plan_of(platform, &inventory);
    if !plan.applyable() {
        return None;
    }
    Some(apply_plan(cluster, platform, &inventory, plan, &How::default()).await)
}

/// The names of the refusals.
pub(crate) async fn refused(cluster: &SimCluster, platform: &mut Platform) -> Vec<String> {
    let inventory = look(cluster, platform).await;
    let (plan, _) = plan_of(platform, &inventory);
    plan.standing_refusals().map(|refusal| refusal.name.to_string()).collect()
}

/// Whether the next run would halt because it is not safe to stop a removed leader.
async fn would_halt_at_hand_over(cluster: &SimCluster, platform: &Platform) -> bool {
    let Some(applied) = run(&cluster.fork(), &mut platform.clone()).await else { return false };
    let RunEnd::Failed { bundle, .. } = applied.end() else { return false };
    bundle.step.0.starts_with("hand over") && bundle.action == Some(es_cluster::plan::ActionKind::CheckSafe)
}

fn gone(applied: &Applied) -> Vec<(&InstanceId, bool)> {
    let gone = applied.trace.iter().filter_map(|traced| match &traced.effect {
        Effect::Withdrawn { instance, drained } => Some((instance, *drained)),
        _ => None,
    });
    gone.collect()
}

fn removal() -> impl Strategy<Value = (usize, usize, usize)> {
    (0_usize..4, 0_usize..2, 0_usize..6)
}

proptest! {
    #![proptest_config(cases(200))]

    /// An instance is removed or moves to another host. It stops only when its data is somewhere else, its data folder
    /// stays, and in the end nothing is left to do.
    #[test]
    fn data_is_moved_away_before_a_removal(
        spec in spec(), removed in removal(), to in prop::option::of(1_u8..=6), rolls in any::<bool>(),
        seed in any::<u64>(),
    ) {
        paused(async {
            let (cluster, before) = converged(&spec, Behaviour::default(), seed).await;
            drive::settle(&cluster).await;
            let mut platform = redeclare(&cluster, &moved(&spec, removed, to, rolls), &before);
            let left: Vec<InstanceId> =
                before.declared.keys().filter(|id| !platform.declared.contains_key(*id)).cloned().collect();
            let Some(applied) = run(&cluster, &mut platform).await else { return };
            applied.assert_done();
            let gone = gone(&applied);
            assert_eq!(gone.iter().map(|(id, _)| (*id).clone()).collect::<Vec<_>>(), left, "{}", applied.report());
            for (id, drained) in gone {
                let drains = before.declared[id].module.drain.is_some();
                assert!(drained || !drains, "{id} {}", applied.report());
                let machine = cluster.machine(&id.host).expect("a machine");
                assert!(machine.left_data.contains(id.role.as_str()), "{id}: its data stays");
                assert_eq!(cluster.setting(&before.declared[id].service, &away()), Value::Null, "it is put back");
            }
            drive::settle(&cluster).await;
            look(&cluster, &mut platform).await;
            assert!(platform.removed.is_empty());
            assert_eq!(left_to_do(&cluster, &platform).await, [""; 0], "{}", applied.report());
        });
    }
}

proptest! {
    #![proptest_config(cases(200))]

    /// The controller dies anywhere on the way, and the next run comes to the same end.
    #[test]
    fn a_lost_removal_is_continued(
        spec in spec(), removed in removal(), to in prop::option::of(1_u8..=6), rolls in any::<bool>(),
        seed in any::<u64>(),
        at in any::<prop::sample::Index>(), when in prop_oneof![Just(FaultTime::Before), Just(FaultTime::During), Just(FaultTime::After)],
    ) {
        paused(async {
            let (cluster, before) = converged(&spec, Behaviour::default(), seed).await;
            drive::settle(&cluster).await;
            let mut platform = redeclare(&cluster, &moved(&spec, removed, to, rolls), &before);
            let uninterrupted = cluster.fork();
            let Some(applied) = run(&uninterrupted, &mut platform).await else { return };
            applied.assert_done();
            let operations = uninterrupted.operations();
            drive::settle(&uninterrupted).await;
            if operations == 0 {
                return;
            }
            let crash = Crash { at: at.index(operations), when };
            with_faults(&cluster, Faults { crash: Some(crash), ..Faults::default() });
            run(&cluster, &mut platform).await;
            with_faults(&cluster, Faults::default());
            for _ in 0..3 {
                drive::settle(&cluster).await;
                // One of two voters was down when the run was lost, so the removed one does not serve.
                let is_undrained = refused(&cluster, &mut platform).await == [Refusal::UNDRAINED];
                // When the leader does not restart last, voters with the old list may elect the removed one in its place.
                let has_two_roles = spec.services[removed.0 % spec.services.len()].roles.len() > 1;
                let may_lead_again = has_two_roles || spec.scope_host;
                if is_undrained || may_lead_again && would_halt_at_hand_over(&cluster, &platform).await {
                    // Both messages name the way out: declare it again.
                    let mut again = redeclare(&cluster, &spec, &before);
                    let applied = run(&cluster, &mut again).await.expect("it is declared again");
                    applied.assert_done();
                    drive::settle(&cluster).await;
                    platform = redeclare(&cluster, &moved(&spec, removed, to, rolls), &before);
                }
                let applied = run(&cluster, &mut platform).await.expect("it can be applied");
                applied.assert_done();
                for (id, drained) in gone(&applied) {
                    assert!(drained || before.declared[id].module.drain.is_none(), "{id} {}", applied.report());
                }
            }
            drive::settle(&cluster).await;
            look(&cluster, &mut platform).await;
            assert_eq!(running_and_kept(&uninterrupted), running_and_kept(&cluster));
        });
    }
}

/// An instance that is held, stopped or rolled back, is removed like others, and its hold with it.
#[test]
fn a_held_instance_is_removed_too() {
    for what in [HoldKind::Stopped, HoldKind::RolledBack] {
        paused(async {
            let mut spec = example();
            spec.services.truncate(1);
            let (cluster, before) = converged(&spec, Behaviour::default(), 6).await;
            drive::settle(&cluster).await;
            let one = before.declared.keys().next().expect("one").clone();
            cluster.by_hand(&one.host, |machine| {
                let found = machine.instances.get_mut(one.role.as_str()).expect("it is there");
                let (by, why) = ("ann".to_owned(), "a disk".to_owned());
                found.held = Some(Hold { by, why, what, from: None, to: found.current, failed: false });
            });
            if what == HoldKind::Stopped {
                cluster.kill(&one);
            }
            let mut platform = redeclare(&cluster, &moved(&spec, (0, 0, 0), None, true), &before);
            let applied = run(&cluster, &mut platform).await.expect("it can be applied");
            applied.assert_done();
            assert_eq!(gone(&applied).len(), 1, "{}", applied.report());
        });
    }
}

/// While no member tells which one leads, the removed instance may be the leader, so nothing is done.
#[test]
fn nothing_is_removed_while_the_leader_is_unknown() {
    paused(async {
        let mut spec = example();
        spec.services.truncate(1);
        let (cluster, before) = converged(&spec, Behaviour::default(), 6).await;
        drive::settle(&cluster).await;
        let mut platform = redeclare(&cluster, &moved(&spec, (0, 0, 0), Some(4), false), &before);
        with_faults(&cluster, Faults { leaderless: true, ..Faults::default() });
        let applied = run(&cluster, &mut platform).await.expect("it can be applied");
        let bundle = applied.failure();
        assert!(bundle.step.0.starts_with("hand over"), "{}", applied.report());
        assert_eq!(gone(&applied), []);
    });
}

/// The instances that run, and the data that is kept. Unused software is collected when its host is worked on next.
fn running_and_kept(cluster: &SimCluster) -> Vec<String> {
    let machines = cluster.hosts().into_iter().filter_map(|host| Some((cluster.machine(&host)?, host)));
    let told = machines.map(|(machine, host)| {
        let runs = machine.instances.iter().map(|(role, one)| (role, one.current, one.process.map(|one| one.content)));
        format!("{host}: {:?} {:?} {:?}", runs.collect::<Vec<_>>(), machine.left_data, machine.units)
    });
    told.collect()
}

/// The plan for the example without `hosts` of its second service.
async fn planned(without: &[u8], options: &PlanOptions) -> (SimCluster, Platform, Plan) {
    let spec = example();
    let (cluster, before) = converged(&spec, Behaviour::default(), 1).await;
    drive::settle(&cluster).await;
    let mut changed = spec.clone();
    for role in &mut changed.services[1].roles {
        role.hosts.retain(|host| !without.contains(host));
    }
    let mut platform = redeclare(&cluster, &changed, &before);
    let inventory = look(&cluster, &mut platform).await;
    let (plan, _) = plan(&PlanInput { platform: &platform, inventory: &inventory, options });
    (cluster, platform, plan)
}

#[test]
fn the_last_instance_with_data_is_not_removed() {
    paused(async {
        let (_, _, plan) = planned(&[1, 2, 3], &PlanOptions::default()).await;
        let names: BTreeSet<&str> = plan.standing_refusals().map(|refusal| refusal.name.as_str()).collect();
        assert_eq!(names, BTreeSet::from(["last-copy"]));
        let name = es_cluster::model::Name::new("last-copy").expect("a name");
        let options = PlanOptions { waivers: [(name, "a test".to_owned())].into(), ..PlanOptions::default() };
        let (cluster, platform, plan) = planned(&[1, 2, 3], &options).await;
        assert!(plan.applyable());
        let inventory = observe(&cluster, &platform).await;
        let applied = apply_plan(&cluster, &platform, &inventory, plan, &How::default()).await;
        applied.assert_done();
        assert_eq!(gone(&applied).len(), 6);
    });
}

#[test]
fn removing_a_stopped_instance_without_a_drain_is_refused() {
    paused(async {
        let spec = example();
        let (cluster, before) = converged(&spec, Behaviour::default(), 1).await;
        drive::settle(&cluster).await;
        let mut changed = spec.clone();
        changed.services[1].roles[0].hosts.remove(&3);
        let mut platform = redeclare(&cluster, &changed, &before);
        let id = before.declared.keys().find(|id| !platform.declared.contains_key(*id)).expect("one leaves");
        cluster.kill(id);
        assert_eq!(refused(&cluster, &mut platform).await, ["undrained"]);
    });
}

/// The run ends after the stop, the instance is declared again, serves and dies. Then it has to be drained again.
#[test]
fn an_instance_that_served_after_its_drain_is_drained_again() {
    paused(async {
        let spec = example();
        let mut changed = spec.clone();
        changed.services[1].roles[0].hosts.remove(&3);
        for at in 0.. {
            let (cluster, before) = converged(&spec, Behaviour::default(), 1).await;
            drive::settle(&cluster).await;
            let mut platform = redeclare(&cluster, &changed, &before);
            let id =
                before.declared.keys().find(|id| !platform.declared.contains_key(*id)).expect("one leaves").clone();
            with_faults(&cluster, Faults { crash: Some(Crash { at, when: FaultTime::After }), ..Faults::default() });
            run(&cluster, &mut platform).await.expect("it can be applied");
            let machine = cluster.machine(&id.host).expect("a machine");
            let one = machine.instances.get(id.role.as_str()).expect("it is not withdrawn yet");
            if !one.drained || one.process.is_some() {
                continue;
            }
            let mut again = redeclare(&cluster, &spec, &platform);
            drive::settle(&cluster).await;
            let applied = run(&cluster, &mut again).await.expect("it can be applied");
            applied.assert_done();
            cluster.kill(&id);
            let mut platform = redeclare(&cluster, &changed, &again);
            drive::settle(&cluster).await;
            assert_eq!(refused(&cluster, &mut platform).await, ["undrained"]);
            return;
        }
    });
}

#[test]
fn no_instance_is_removed_while_the_version_changes() {
    paused(async {
        let spec = example();
        let (cluster, before) = converged(&spec, Behaviour::default(), 1).await;
        drive::settle(&cluster).await;
        let mut changed = spec.clone();
        changed.services[1].roles[0].hosts.remove(&3);
        changed.services[1].version = 2;
        let mut platform = redeclare(&cluster, &changed, &before);
        assert_eq!(refused(&cluster, &mut platform).await, ["leaves-upgrade"]);
    });
}

#[test]
fn removing_two_members_of_a_static_list_at_once_is_refused() {
    paused(async {
        let mut spec = example();
        spec.services[0].roles[0].hosts = BTreeSet::from([1, 2, 3, 4, 5]);
        let (cluster, before) = converged(&spec, Behaviour::default(), 1).await;
        drive::settle(&cluster).await;
        let mut changed = spec.clone();
        changed.services[0].roles[0].hosts = BTreeSet::from([1, 2, 3]);
        let mut platform = redeclare(&cluster, &changed, &before);
        assert_eq!(refused(&cluster, &mut platform).await, ["membership"], "{}", service_name(0));
    });
}

/// The observer notices a skipped drain: an instance would stop with data left on it.
#[cfg(feature = "mutants")]
#[test]
fn a_drain_that_is_skipped_is_noticed() {
    paused(async {
        let (cluster, platform, plan) = planned(&[3], &PlanOptions::default()).await;
        let inventory = observe(&cluster, &platform).await;
        let how = How { mutation: Some(es_cluster::apply::Mutation::DrainSkipped), ..How::default() };
        let applied = apply_plan(&cluster, &platform, &inventory, plan, &how).await;
        assert!(gone(&applied).iter().any(|(_, drained)| !drained), "{}", applied.report());
    });
}
