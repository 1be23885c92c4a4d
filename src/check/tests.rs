//! Good plans pass, and each thing that may go wrong is found.

mod holds;

use super::*;
use crate::desired::Platform;
use crate::inventory::Inventory;
use crate::model::OnChange;
use crate::plan::tests::world::*;
use crate::plan::{Action, PlanInput, PlanOptions, Roll, Step, StepId, StepKind, Wave, plan};
use std::time::Duration;

fn made(platform: &Platform, inventory: &Inventory) -> Plan {
    plan(&PlanInput { platform, inventory, options: &PlanOptions::default() }).0
}

/// A change of a led service and of one without a leader.
fn changed() -> (Platform, Inventory, Plan) {
    let before = converged(&platform_of(&example_roles()));
    let mut roles = example_roles();
    for role in &mut roles[..2] {
        *role = role.clone().file("main.conf", "a=2\n", OnChange::Restart);
    }
    let platform = platform_of(&roles);
    let plan = made(&platform, &before);
    (platform, before, plan)
}

/// What `check` finds after a plan was spoilt.
fn spoilt(spoil: impl Fn(&mut Plan)) -> Vec<Violation> {
    let (platform, inventory, mut plan) = changed();
    assert_eq!(check(&plan, &platform, &inventory), vec![], "the plan is good before");
    spoil(&mut plan);
    check(&plan, &platform, &inventory)
}

fn all_rolls(plan: &mut Plan) -> Vec<(Option<Wave>, &mut Roll)> {
    let mut all = Vec::new();
    for step in &mut plan.steps {
        match &mut step.kind {
            StepKind::Roll(roll) => all.push((step.wave, roll)),
            StepKind::PickNext { candidates, .. } => all.extend(candidates.iter_mut().map(|roll| (step.wave, roll))),
            _ => {}
        }
    }
    all
}

fn drop_action(plan: &mut Plan, wanted: fn(&Action) -> bool) {
    for (_, roll) in all_rolls(plan) {
        roll.actions.retain(|action| !wanted(action));
    }
}

#[test]
fn a_soak_that_is_skipped_is_found() {
    let found = spoilt(|plan| drop_action(plan, |action| matches!(action, Action::Soak { .. })));
    assert!(found.iter().any(|one| matches!(one, Violation::NoSoak { .. })), "{found:?}");
    let short = |plan: &mut Plan| {
        for (_, roll) in all_rolls(plan) {
            for action in &mut roll.actions {
                if let Action::Soak { for_ } = action {
                    *for_ = Duration::from_secs(1);
                }
            }
        }
    };
    assert!(spoilt(short).iter().any(|one| matches!(one, Violation::NoSoak { .. })));
}

#[test]
fn an_edge_that_is_dropped_is_found() {
    let (_, _, plan) = changed();
    for number in 0..plan.steps.len() {
        if plan.steps[number].after.is_empty() {
            continue;
        }
        let found = spoilt(|plan| plan.steps[number].after.clear());
        assert!(!found.is_empty(), "nothing is found without the needs of `{}`", plan.steps[number].id.0);
    }
}

#[test]
fn a_batch_that_is_too_large_is_found() {
    let found = spoilt(|plan| {
        for step in &mut plan.steps {
            if let StepKind::PickNext { budget, .. } = &mut step.kind {
                *budget = 2;
            }
        }
    });
    assert!(found.iter().any(|one| matches!(one, Violation::OverBudget { down: 2, allowed: 1, .. })), "{found:?}");
    assert!(found.iter().any(|one| matches!(one, Violation::LosesQuorum { up: 1, voters: 3, .. })), "{found:?}");
}

#[test]
fn missing_starts_waits_gates_and_safety_rules_are_found() {
    let found = spoilt(|plan| drop_action(plan, |action| matches!(action, Action::Start { .. })));
    assert!(found.iter().any(|one| matches!(one, Violation::NeverStarts { .. })), "{found:?}");
    let found = spoilt(|plan| drop_action(plan, |action| matches!(action, Action::AwaitReady { .. })));
    assert!(found.iter().any(|one| matches!(one, Violation::NotAwaited { .. })), "{found:?}");
    let found = spoilt(|plan| drop_action(plan, |action| matches!(action, Action::AwaitHealthy { .. })));
    assert!(found.iter().any(|one| matches!(one, Violation::NotGated { .. })), "{found:?}");
    let found = spoilt(|plan| drop_action(plan, |action| matches!(action, Action::CheckSafe)));
    assert!(found.iter().any(|one| matches!(one, Violation::NotAskedSafe { .. })), "{found:?}");
}

#[test]
fn a_join_that_does_not_wait_for_the_others_or_follows_the_start_is_found() {
    let others = Action::AwaitOthers { within: Duration::from_secs(1) };
    let is_found = |before: &[Action], after: &[Action]| {
        let found = spoilt(|plan| {
            for step in &mut plan.steps {
                if let StepKind::Roll(roll) = &mut step.kind {
                    roll.actions = [before, &roll.actions, after].concat();
                }
            }
        });
        found.iter().any(|one| matches!(one, Violation::JoinsUnsafely { .. }))
    };
    assert!(!is_found(&[others.clone(), Action::Join], &[]));
    assert!(is_found(&[Action::Join, others.clone()], &[]));
    assert!(is_found(std::slice::from_ref(&others), &[Action::Join]));

    let at_the_same_time = spoilt(|plan| {
        for step in &mut plan.steps {
            if let StepKind::Roll(roll) = &mut step.kind {
                roll.actions.splice(..0, [others.clone(), Action::Join]);
                step.after.clear();
            }
        }
    });
    assert!(at_the_same_time.iter().any(|one| matches!(one, Violation::JoinsUnsafely { .. })), "{at_the_same_time:?}");
}

#[test]
fn a_second_restart_of_one_instance_is_found() {
    let found = spoilt(|plan| {
        let mut again = plan.steps.iter().find(|step| step.id.0.starts_with("roll")).cloned().expect("a roll");
        again.after = vec![plan.steps.last().expect("a step").id.clone()];
        again.id = StepId("again".to_owned());
        plan.steps.push(again);
    });
    assert!(found.iter().any(|one| matches!(one, Violation::StopsTwice { .. })), "{found:?}");
    let found = spoilt(|plan| {
        for step in &mut plan.steps {
            if let StepKind::PickNext { except, .. } = &mut step.kind {
                *except = None;
            }
        }
    });
    assert!(found.iter().any(|one| matches!(one, Violation::StopsTwice { .. })), "{found:?}");
}

#[test]
fn a_render_that_is_left_out_and_a_switch_that_is_left_out_are_found() {
    let found = spoilt(|plan| {
        let is_render =
            |step: &Step| matches!(&step.kind, StepKind::Render { instance, .. } if *instance == id("coord@node2"));
        let gone: Vec<StepId> = plan.steps.iter().filter(|step| is_render(step)).map(|step| step.id.clone()).collect();
        plan.steps.retain(|step| !is_render(step));
        for step in &mut plan.steps {
            step.after.retain(|need| !gone.contains(need));
        }
    });
    assert!(found.iter().any(|one| matches!(one, Violation::NothingToSwitchTo { .. })), "{found:?}");
    let found = spoilt(|plan| drop_action(plan, |action| matches!(action, Action::Switch { .. })));
    assert!(found.iter().any(|one| matches!(one, Violation::NeverSwitched { .. })), "{found:?}");
}

#[test]
fn changes_to_undeclared_or_held_instances_are_found() {
    let (mut platform, inventory, plan) = changed();
    platform.declared.remove(&id("coord@node3"));
    let found = check(&plan, &platform, &inventory);
    assert!(found.iter().any(|one| matches!(one, Violation::UnknownInstance { .. })), "{found:?}");
    let (platform, mut inventory, plan) = changed();
    of(&mut inventory, "coord@node1").held = Some(crate::inventory::Hold {
        by: "ann".to_owned(),
        why: "disk".to_owned(),
        what: crate::inventory::HoldKind::Stopped,
        from: None,
        to: None,
        failed: false,
    });
    let found = check(&plan, &platform, &inventory);
    assert!(found.iter().any(|one| matches!(one, Violation::TouchesHeld { .. })), "{found:?}");
}

#[test]
fn ids_and_needs_that_make_no_order_are_found() {
    let found = spoilt(|plan| plan.steps[1].id = plan.steps[0].id.clone());
    assert!(found.iter().any(|one| matches!(one, Violation::SameId { .. })), "{found:?}");
    let found = spoilt(|plan| {
        let last = plan.steps.last().expect("a step").id.clone();
        plan.steps[0].after.push(last);
    });
    assert!(found.iter().any(|one| matches!(one, Violation::BadNeed { .. })), "{found:?}");
}

#[test]
fn a_step_that_picks_too_many_instances_is_found() {
    let found = spoilt(|plan| {
        for step in &mut plan.steps {
            if let StepKind::PickNext { take, .. } = &mut step.kind {
                *take = 3;
            }
        }
    });
    assert!(found.iter().any(|one| matches!(one, Violation::BadPick { .. })), "{found:?}");
}
