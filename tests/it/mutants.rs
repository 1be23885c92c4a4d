//! Deliberate mistakes of the executor and of plans. The observers that judge the properties must notice each of them. They
//! exist only with the feature `mutants`.

use crate::held;
use crate::platform::declare::{declare, host, service_name, setting};
use crate::platform::drive::{
    self, Applied, How, apply_plan, converge, converged, left_to_do, observe, paused, plan_of, state, with_faults,
};
use crate::platform::spec::{Change, Spec, example};
use crate::platform::watch::Watch;
use crate::platform::zoned::{Zoned, piece};
use es_cluster::apply::{Mutation, RunEnd};
use es_cluster::desired::Platform;
use es_cluster::host::Claim;
use es_cluster::model::InstanceId;
use es_cluster::plan::{Action, Plan, Request, Roll, StepKind};
use es_cluster::sim::{Behaviour, Crash, FaultTime, Faults, GenerationFault, SimCluster};
use futures::future::LocalBoxFuture;
use std::collections::BTreeMap;
use std::time::Duration;

const ALL: [Mutation; 18] = [
    Mutation::SoakSkipped,
    Mutation::GateIgnored,
    Mutation::EdgeDropped,
    Mutation::BatchTooLarge,
    Mutation::UndoForgotten,
    Mutation::RestoreForgotten,
    Mutation::LeaderNotLast,
    Mutation::RollbackSkipped,
    Mutation::GoesOnAfterFailure,
    Mutation::RestartsTwice,
    Mutation::LockIgnored,
    Mutation::JournalAfterEffect,
    Mutation::SafetyIgnored,
    Mutation::ZonesTrusted,
    Mutation::StaleIgnored,
    Mutation::CheckIgnored,
    Mutation::HoldForgotten,
    Mutation::OthersIgnored,
];

/// Copies take longer than a gate waits, so that only the safety rule keeps the next instance from being stopped.
fn behaviour() -> Behaviour {
    Behaviour { copies: Duration::from_secs(8), ..Behaviour::default() }
}

fn batches() -> Spec {
    let mut spec = example();
    spec.batch = 2;
    spec.services[1].max = 2;
    spec.services[1].rules = false;
    spec.services[1].leader = true;
    spec
}

fn judged(applied: &Applied, platform: &Platform) -> Vec<String> {
    Watch { platform, behaviour: &behaviour(), recreated: false, drifted: false }.violations(applied)
}

async fn changed(spec: &Spec, change: Change, seed: u64) -> (SimCluster, Platform) {
    let (cluster, _) = converged(spec, behaviour(), seed).await;
    drive::settle(&cluster).await;
    let platform = declare(&spec.changed(change));
    cluster.declare(&platform);
    with_faults(&cluster, Faults::default());
    (cluster, platform)
}

/// The violations of the first scenario in which this executor errs; none for the right one. The longest comes last.
async fn found(how: &How) -> Vec<String> {
    let (example, batches) = (example(), batches());
    let scenarios: [LocalBoxFuture<'_, Vec<String>>; 12] = [
        Box::pin(from_nothing(how)),
        Box::pin(change_of(&example, Change::Version(1), 1, how)),
        Box::pin(change_of(&example, Change::Conf(0, 0), 2, how)),
        Box::pin(change_of(&example, Change::Conf(0, 0), 3, how)),
        Box::pin(change_of(&example, Change::Conf(0, 0), 4, how)),
        Box::pin(change_of(&batches, Change::Conf(1, 0), 5, how)),
        Box::pin(badly_placed(how)),
        Box::pin(bad_canary(how)),
        Box::pin(at_the_same_time(how)),
        Box::pin(wrong_plans(how)),
        Box::pin(stopped_on_purpose(how)),
        Box::pin(crash_in_a_restart(how)),
    ];
    for scenario in scenarios {
        let found = scenario.await;
        if !found.is_empty() {
            return found;
        }
    }
    Vec::new()
}

async fn from_nothing(how: &How) -> Vec<String> {
    let platform = declare(&example());
    let cluster = SimCluster::new(&platform, behaviour(), 7);
    let applied = converge(&cluster, &platform, how).await;
    let mut found = judged(&applied, &platform);
    let end = applied.end();
    if *end != RunEnd::Done {
        found.push(format!("the first start did not work: {end:?}"));
    }
    found
}

async fn change_of(spec: &Spec, change: Change, seed: u64, how: &How) -> Vec<String> {
    let (cluster, platform) = changed(spec, change, seed).await;
    let applied = converge(&cluster, &platform, how).await;
    let mut found = judged(&applied, &platform);
    let end = applied.end();
    if *end != RunEnd::Done {
        found.push(format!("a change did not work: {end:?}"));
    }
    drive::settle(&cluster).await;
    found.extend(left_to_do(&cluster, &platform).await);
    found
}

/// Both copies of a piece of data are in one zone.
async fn badly_placed(how: &How) -> Vec<String> {
    let zoned = Zoned { pieces: vec![piece("logs-0", [2, 3], 1)], ..Zoned::new("abb") };
    let (cluster, platform) = zoned.changed(behaviour(), 7).await;
    zoned.violations(&behaviour(), &converge(&cluster, &platform, how).await.trace)
}

async fn bad_canary(how: &How) -> Vec<String> {
    let (cluster, platform) = changed(&batches(), Change::Conf(1, 0), 7).await;
    let before = state(&cluster, &platform);
    let one = InstanceId::try_from("beta-a@node1".to_owned()).expect("id");
    let bad = BTreeMap::from([(platform.declared[&one].content_generation, GenerationFault::NeverReady)]);
    with_faults(&cluster, Faults { bad, ..Faults::default() });
    let applied = converge(&cluster, &platform, how).await;
    let mut found = judged(&applied, &platform);
    let outcome = applied.outcome.as_ref().expect("the controller lives");
    if outcome.exit_code() != 4 || outcome.rolled_back != [one] {
        found.push(format!("a canary that does not work ended with {outcome:?}"));
    }
    let now = state(&cluster, &platform);
    let others = before.iter().filter(|(name, _)| name.contains("@node2") || name.contains("@node3"));
    for (name, _) in
        others.filter(|(name, was)| now.get(*name).map(|now| now.split(' ').next()) != Some(was.split(' ').next()))
    {
        found.push(format!("{name} is not what it was"));
    }
    found
}

/// The controller dies right after it has stopped the instance, and the next run continues.
async fn crash_in_a_restart(how: &How) -> Vec<String> {
    let (cluster, platform) = changed(&example(), Change::Conf(1, 0), 7).await;
    cluster.set_setting(&service_name(1), &setting(), "some".into());
    let mut found = Vec::new();
    for at in 10..40 {
        let cluster = cluster.fork();
        with_faults(&cluster, Faults { crash: Some(Crash { at, when: FaultTime::After }), ..Faults::default() });
        found.extend(judged(&converge(&cluster, &platform, how).await, &platform));
        with_faults(&cluster, Faults::default());
        drive::settle(&cluster).await;
        converge(&cluster, &platform, how).await;
        let now = cluster.setting(&service_name(1), &setting());
        if now != "some" {
            found.push(format!("after a crash at {at} the setting is {now}"));
        }
    }
    found
}

/// Another controller is at work, or was.
async fn at_the_same_time(how: &How) -> Vec<String> {
    let mut found = Vec::new();
    let (cluster, platform) = changed(&example(), Change::Conf(1, 0), 7).await;
    let inventory = observe(&cluster, &platform).await;
    let (plan, _) = plan_of(&platform, &inventory);
    let stale = cluster.fork();
    let claim = Claim { who: "eve@there pid 9".into(), why: "esapply".into(), since: "now".into(), job: None };
    cluster.by_hand(&host(1), |machine| machine.lock = Some((1 << 40, claim)));
    let applied = apply_plan(&cluster, &platform, &inventory, plan.clone(), how).await;
    if applied.exit_code() != 6 {
        found.push(format!("a lock was ignored: {:?}", applied.outcome));
    }
    stale.kill(&InstanceId::try_from("alpha-a@node2".to_owned()).expect("id"));
    let applied = apply_plan(&stale, &platform, &inventory, plan, how).await;
    if applied.exit_code() != 5 {
        found.push(format!("a stale plan was applied: {:?}", applied.outcome));
    }
    found
}

/// A held instance stays down, and a stop that makes the others unhealthy ends the run.
async fn stopped_on_purpose(how: &How) -> Vec<String> {
    let (cluster, platform) = converged(&example(), behaviour(), 7).await;
    drive::settle(&cluster).await;
    let one = InstanceId::try_from("alpha-a@node1".to_owned()).expect("id");
    held::ask(&cluster, &platform, Request::Stop, &[one], how).await.expect("it may stop");
    drive::settle(&cluster).await;
    let mut found = left_to_do(&cluster, &platform).await;
    let (_, applied) = held::one_dies_meanwhile(how).await;
    if applied.exit_code() != 4 {
        found.push(format!("the others do not serve: {:?}", applied.outcome));
    }
    found
}

/// Plans of a planner with a mistake.
async fn wrong_plans(how: &How) -> Vec<String> {
    let (cluster, platform) = changed(&example(), Change::Version(1), 7).await;
    let inventory = observe(&cluster, &platform).await;
    let (plan, _) = plan_of(&platform, &inventory);
    let mut found = Vec::new();
    for (mistake, wrong) in mistakes(&plan) {
        assert_ne!(wrong, plan, "{mistake} changes nothing");
        let applied = apply_plan(&cluster.fork(), &platform, &inventory, wrong, how).await;
        let code = applied.exit_code();
        if code != 7 {
            found.push(format!("a plan was not refused: {mistake}"));
        }
    }
    found
}

/// Copies of a plan, each with one mistake.
fn mistakes(plan: &Plan) -> Vec<(&'static str, Plan)> {
    let edit = |change: &dyn Fn(&mut Plan)| {
        let mut wrong = plan.clone();
        change(&mut wrong);
        wrong
    };
    let rolls = |change: &dyn Fn(&mut Roll)| {
        edit(&|plan| {
            for step in &mut plan.steps {
                match &mut step.kind {
                    StepKind::Roll(roll) => change(roll),
                    StepKind::PickNext { candidates, .. } => candidates.iter_mut().for_each(change),
                    _ => {}
                }
            }
        })
    };
    let without = |wanted: fn(&Action) -> bool| rolls(&|roll| roll.actions.retain(|action| !wanted(action)));
    vec![
        ("no soak", without(|action| matches!(action, Action::Soak { .. }))),
        ("the safety rule is not asked", without(|action| matches!(action, Action::CheckSafe))),
        ("no step waits for ready", without(|action| matches!(action, Action::AwaitReady { .. }))),
        ("no gate", without(|action| matches!(action, Action::AwaitHealthy { .. } | Action::Soak { .. }))),
        ("it is never started", without(|action| matches!(action, Action::Start { .. }))),
        ("edges dropped", edit(&|plan| plan.steps.iter_mut().for_each(|step| step.after.clear()))),
        ("a need that comes later", edit(&|plan| plan.steps.reverse())),
        (
            "nothing is rendered",
            edit(&|plan| {
                let gone: Vec<_> = plan
                    .steps
                    .iter()
                    .filter(|step| matches!(step.kind, StepKind::Render { .. }))
                    .map(|step| step.id.clone())
                    .collect();
                plan.steps.retain(|step| !gone.contains(&step.id));
                plan.steps.iter_mut().for_each(|step| step.after.retain(|need| !gone.contains(need)));
            }),
        ),
        (
            "rolled twice",
            edit(&|plan| {
                if let Some(mut again) = plan.steps.iter().find(|step| matches!(step.kind, StepKind::Roll(_))).cloned()
                {
                    again.after = plan.steps.iter().map(|step| step.id.clone()).collect();
                    again.id.0.push_str(" again");
                    plan.steps.push(again);
                }
            }),
        ),
    ]
}

#[test]
fn every_mistake_is_noticed() {
    let right = paused(found(&How::default()));
    assert!(right.is_empty(), "the executor without a mistake: {right:#?}");
    let mut missed = Vec::new();
    for mutation in ALL {
        let how = How { mutation: Some(mutation), ..How::default() };
        let found = paused(found(&how));
        println!("{mutation:?}: {} findings, e.g. {}", found.len(), found.first().map_or("none", String::as_str));
        if found.is_empty() {
            missed.push(mutation);
        }
    }
    assert!(missed.is_empty(), "the observers miss these mistakes: {missed:?}");
}
