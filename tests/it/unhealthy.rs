//! Changes of services that were unhealthy before.

use crate::apply::store_changed;
use crate::leaving::{look, moved, redeclare};
use crate::platform::declare::{declare, service_name, spanned};
use crate::platform::drive::{
    self, Applied, How, apply_plan, converge, converged, observe, paused, plan_of, with_faults,
};
use crate::platform::spec::{Change, Drift, example};
use es_cluster::desired::{Instance, Platform};
use es_cluster::host::Connections as _;
use es_cluster::inventory::Inventory;
use es_cluster::model::{Digest, Expr, Module, Name};
use es_cluster::plan::{Plan, PlanInput, PlanOptions, Reason, StepKind, health_waiver, plan};
use es_cluster::probe::{check_stop_rules, running_with_stop_rules};
use es_cluster::sim::{Behaviour, Crash, Effect, FaultTime, Faults, GenerationFault, SimCluster, Traced};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

/// Changes a setting of several instances. `ailing` chooses which generations ail, from those before and after the change.
async fn changed_while(ailing: impl Fn(&[Digest], &[Digest]) -> Vec<Digest>) -> (Applied, usize) {
    changed_with_seed(7, ailing).await
}

/// The seed chooses the leader.
async fn changed_with_seed(seed: u64, ailing: impl Fn(&[Digest], &[Digest]) -> Vec<Digest>) -> (Applied, usize) {
    let (cluster, before) = converged(&example(), Behaviour::default(), seed).await;
    drive::settle(&cluster).await;
    let platform = declare(&example().changed(Change::Conf(0, 0)));
    let was = |one: &Instance| before.declared.get(&one.id).map(|earlier| earlier.content_generation);
    let pairs = platform.declared.values().filter_map(|one| Some((was(one)?, one.content_generation)));
    let (old, new): (Vec<_>, Vec<_>) = pairs.filter(|(old, new)| old != new).unzip();
    assert!(old.len() > 1, "{old:?}");
    let bad: BTreeMap<_, _> = ailing(&old, &new).into_iter().map(|one| (one, GenerationFault::Ails)).collect();
    with_faults(&cluster, Faults { bad, ..Faults::default() });
    (converge(&cluster, &platform, &How::default()).await, old.len())
}

/// Something outside has broken all instances of a service in the same way, such as a password that was replaced.
#[test]
fn a_change_mends_instances_that_all_fail() {
    paused(async {
        let (applied, changed) = changed_while(|old, _| old.to_vec()).await;
        assert_eq!((applied.exit_code(), applied.disturbed().len()), (0, changed), "{}", applied.report());
    });
}

/// All members of a service may count as unhealthy, as after the loss of a host.
#[test]
fn of_instances_that_all_fail_the_leader_goes_last() {
    paused(async {
        let mut leaders = BTreeSet::new();
        for seed in 0..8 {
            let (applied, changed) = changed_with_seed(seed, |old, _| old.to_vec()).await;
            let stop = |traced: &Traced| match &traced.effect {
                Effect::Stop { instance, .. } => Some((instance.clone(), traced.leaders.contains(instance))),
                _ => None,
            };
            let stops: Vec<_> = applied.trace.iter().filter_map(stop).collect();
            assert_eq!(stops.iter().position(|(_, leads)| *leads), Some(changed - 1), "{}", applied.report());
            leaders.extend(stops.last().cloned());
        }
        assert!(leaders.len() > 1, "with only {leaders:?} as the leader, an order by name could pass");
    });
}

#[test]
fn a_change_that_mends_nothing_is_rolled_back() {
    paused(async {
        let (applied, _) = changed_while(|old, new| [old, new].concat()).await;
        assert_eq!((applied.exit_code(), applied.disturbed().len()), (4, 1), "{}", applied.report());
    });
}

/// The ones that work stay up until then.
#[test]
fn an_instance_that_fails_gets_its_change_first() {
    paused(async {
        let (applied, changed) = changed_while(|old, _| old.last().copied().into_iter().collect()).await;
        assert_eq!((applied.exit_code(), applied.disturbed().len()), (0, changed), "{}", applied.report());
    });
}

/// The one that works may be the last.
#[test]
fn a_healthy_instance_is_not_stopped_while_another_one_fails() {
    paused(async {
        let last = |digests: &[Digest]| digests.last().copied();
        let (applied, _) = changed_while(|old, new| last(old).into_iter().chain(last(new)).collect()).await;
        assert_eq!((applied.exit_code(), applied.disturbed().len()), (4, 1), "{}", applied.report());
    });
}

/// Observes the platform with the answers to its safety rules, as `esplan` does.
async fn observe_with_rules(cluster: &SimCluster, platform: &Platform) -> Inventory {
    let mut inventory = observe(cluster, platform).await;
    let instances = running_with_stop_rules(platform, &inventory);
    check_stop_rules(platform, &mut inventory, &instances, cluster.services().as_ref()).await;
    inventory
}

fn lose_copies(cluster: &SimCluster) {
    let rule = Name::new("only-copy").expect("name");
    with_faults(cluster, Faults { never_safe: BTreeSet::from([rule]), ..Faults::default() });
}

/// Leaves a changed setting and its undo record, like a run that is lost during a restart.
fn leave_setting_changed(cluster: &SimCluster, platform: &Platform) {
    let member = platform.declared.values().position(|one| one.service == service_name(1)).expect("the store");
    drive::drift(cluster, platform, Drift::UndoLeft(member));
}

/// The first state that a lost run can leave in which its canary serves, its settings are restored, and only the wait
/// for health is left.
async fn lost_while_canary_recovers(start: &SimCluster, platform: &Platform) -> SimCluster {
    let mut at = 0;
    loop {
        let cluster = start.fork();
        with_faults(&cluster, Faults { crash: Some(Crash { at, when: FaultTime::After }), ..Faults::default() });
        converge(&cluster, platform, &How::default()).await;
        assert!(cluster.operations() > at, "no crash leaves that state");
        with_faults(&cluster, Faults::default());
        drive::settle(&cluster).await;
        let (plan, _) = plan_of(platform, &observe(&cluster, platform).await);
        let restores = plan.steps.iter().any(|step| matches!(step.kind, StepKind::Undo { .. }));
        if !restores && plan.steps.iter().any(|step| step.reason == [Reason::Unproven]) {
            return cluster;
        }
        at += 1;
    }
}

/// What a lost run has left for the next one.
#[derive(Clone, Copy)]
enum Leftover {
    ChangedSetting,
    WaitForHealth,
}

/// A store whose change was lost with its run, and whose copies are missing.
async fn lost_without_copies(leftover: Leftover) -> (SimCluster, Platform) {
    let (mut cluster, platform) = store_changed().await;
    lose_copies(&cluster);
    let (plan, _) = plan_of(&platform, &observe_with_rules(&cluster, &platform).await);
    assert!(!plan.refusals.is_empty(), "without a lost run, missing copies refuse the plan");

    match leftover {
        Leftover::ChangedSetting => leave_setting_changed(&cluster, &platform),
        Leftover::WaitForHealth => cluster = lost_while_canary_recovers(&cluster, &platform).await,
    }
    lose_copies(&cluster);
    (cluster, platform)
}

fn refuses_only_copy(plan: &Plan) -> bool {
    plan.refusals.iter().any(|refusal| refusal.name.as_str() == "beta.only-copy")
}

/// Goes on with a change after a lost run. Copies are missing when the plan is made.
async fn continued_without_copies(leftover: Leftover, copies_return: bool) -> Applied {
    let (cluster, platform) = lost_without_copies(leftover).await;
    let inventory = observe_with_rules(&cluster, &platform).await;
    let (plan, _) = plan_of(&platform, &inventory);
    assert!(plan.refusals.is_empty(), "{:?}", plan.refusals);
    let warning = plan.warnings.iter().find(|warning| warning.name.as_str() == "beta.only-copy").expect("a warning");
    assert!(warning.message.contains("add another copy"), "the copies may never return: {warning:?}");
    if copies_return {
        with_faults(&cluster, Faults::default());
    }
    apply_plan(&cluster, &platform, &inventory, plan, &How::default()).await
}

#[test]
fn copies_that_a_lost_run_holds_back_do_not_refuse_the_next_run() {
    paused(async { continued_without_copies(Leftover::ChangedSetting, true).await.assert_done() });
}

#[test]
fn copies_that_the_canary_of_a_lost_run_still_recovers_do_not_refuse_the_next_run() {
    paused(async { continued_without_copies(Leftover::WaitForHealth, true).await.assert_done() });
}

#[test]
fn nothing_is_stopped_if_copies_stay_missing_after_a_lost_run() {
    paused(async {
        for leftover in [Leftover::ChangedSetting, Leftover::WaitForHealth] {
            let applied = continued_without_copies(leftover, false).await;
            assert!(applied.failure().why.contains("not safe to stop"), "{}", applied.report());
            assert!(applied.disturbed().is_empty(), "{}", applied.report());
        }
    });
}

/// A store whose instances all stop together for a new version, and whose copies are missing.
async fn store_to_recreate() -> (SimCluster, Platform) {
    let mut spec = example();
    spec.services[1].recreate = true;
    let (cluster, _) = converged(&spec, Behaviour::default(), 7).await;
    drive::settle(&cluster).await;
    let platform = declare(&spec.changed(Change::Version(1)));
    cluster.declare(&platform);
    lose_copies(&cluster);
    (cluster, platform)
}

/// The run would not check the rules again.
#[test]
fn a_stop_of_all_instances_together_stays_refused_after_a_lost_run() {
    paused(async {
        let (cluster, platform) = store_to_recreate().await;
        leave_setting_changed(&cluster, &platform);
        let (plan, _) = plan_of(&platform, &observe_with_rules(&cluster, &platform).await);
        assert!(refuses_only_copy(&plan), "{:?}", plan.refusals);
    });
}

#[test]
fn a_rule_that_passes_by_itself_refuses_a_stop_of_all_instances_together() {
    paused(async {
        let (cluster, mut platform) = store_to_recreate().await;
        for instance in platform.declared.values_mut() {
            Arc::make_mut(&mut instance.module).safe_to_stop.iter_mut().for_each(|rule| rule.passes = true);
        }
        let (plan, _) = plan_of(&platform, &observe_with_rules(&cluster, &platform).await);
        assert!(refuses_only_copy(&plan), "the run would not wait for it: {:?}", plan.warnings);
    });
}

/// Removes an instance of the store, with an edit of its module. Copies go missing after the plan is made.
async fn removed_without_copies(edit: fn(&mut Module)) -> Applied {
    let (cluster, before) = converged(&example(), Behaviour::default(), 7).await;
    drive::settle(&cluster).await;
    let mut platform = redeclare(&cluster, &moved(&example(), (1, 0, 2), None, false), &before);
    let inventory = look(&cluster, &mut platform).await;
    let removed = platform.removed.values_mut().next().expect("a removed instance");
    edit(Arc::make_mut(&mut removed.module));
    let (plan, _) = plan_of(&platform, &inventory);
    lose_copies(&cluster);
    apply_plan(&cluster, &platform, &inventory, plan, &How::default()).await
}

/// The plan need not know: it judges no rules while an instance is down, and only warns after a lost run.
#[test]
fn an_instance_without_a_drain_is_not_removed_while_copies_are_missing() {
    paused(async {
        let applied = removed_without_copies(|module| module.drain = None).await;
        assert!(applied.disturbed().is_empty(), "{}", applied.report());
        assert!(applied.failure().why.contains("not safe to stop"), "{}", applied.report());
    });
}

#[test]
fn an_instance_that_stores_nothing_is_removed_while_copies_are_missing() {
    paused(async {
        let stores_nothing = |module: &mut Module| {
            module.drain.as_mut().expect("a drain").when = Some(Expr(spanned("false".to_owned())));
        };
        let applied = removed_without_copies(stores_nothing).await;
        applied.assert_done();
        assert_eq!(applied.disturbed().len(), 1, "{}", applied.report());
    });
}

/// Changes all instances of a service that each make it unhealthy. `is_cure`: their next generation does not.
async fn changed_while_sick(is_cure: bool, waived: bool) -> (Applied, usize) {
    let (cluster, before) = converged(&example(), Behaviour::default(), 7).await;
    drive::settle(&cluster).await;
    let platform = declare(&example().changed(Change::Conf(0, 0)));
    let is_changed = |one: &&Instance| before.declared[&one.id].content_generation != one.content_generation;
    let changed: Vec<&Instance> = platform.declared.values().filter(is_changed).collect();
    let old = changed.iter().map(|one| before.declared[&one.id].content_generation);
    let new = changed.iter().map(|one| one.content_generation).filter(|_| !is_cure);
    let bad = old.chain(new).map(|sick| (sick, GenerationFault::Sickens(Duration::ZERO))).collect();
    with_faults(&cluster, Faults { bad, ..Faults::default() });
    let inventory = observe(&cluster, &platform).await;
    let waivers = waived.then(|| (health_waiver(&changed[0].module), "the cure".to_owned())).into_iter().collect();
    let options = PlanOptions { waivers, ..PlanOptions::default() };
    let (plan, _) = plan(&PlanInput { platform: &platform, inventory: &inventory, options: &options });
    (apply_plan(&cluster, &platform, &inventory, plan, &How::default()).await, changed.len())
}

#[test]
fn the_plan_names_the_waiver_with_which_an_unhealthy_service_takes_its_cure() {
    paused(async {
        let (waiting, _) = changed_while_sick(true, false).await;
        let warnings = &waiting.plan.warnings;
        assert!(warnings.iter().any(|one| one.message.contains("--waive alpha.healthy=")), "{warnings:?}");
        assert!(waiting.exit_code() != 0 && waiting.disturbed().is_empty(), "{}", waiting.report());

        let (cured, changed) = changed_while_sick(true, true).await;
        assert_eq!((cured.exit_code(), cured.disturbed().len()), (0, changed), "{}", cured.report());
    });
}

#[test]
fn a_waived_change_that_cures_nothing_fails_at_its_end() {
    paused(async {
        let (applied, changed) = changed_while_sick(false, true).await;
        assert!(applied.exit_code() != 0 && applied.disturbed().len() == changed, "{}", applied.report());
    });
}
