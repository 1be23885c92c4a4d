//! Each thing that may go wrong with what is held on purpose.

use super::*;
use crate::desired::Instance;
use crate::inventory::{Hold, HoldKind, NotObserved, Observation, ProcessObservation};
use crate::plan::{Request, Target};

fn asking(asked: Request, only: &[&str], inventory: &Inventory) -> (Platform, Plan) {
    let platform = platform_of(&example_roles());
    let only = only.iter().map(|target| Target::parse(target, &platform).expect("a target")).collect();
    let waivers = [(name("outage"), "known".to_owned())].into();
    let options = PlanOptions { request: Some(asked), only, waivers, ..PlanOptions::default() };
    let plan = plan(&PlanInput { platform: &platform, inventory, options: &options }).0;
    assert_eq!(check(&plan, &platform, inventory), vec![], "the plan is good before");
    (platform, plan)
}

/// What is found when a stop of these is spoilt.
fn stop(only: &[&str], spoil: impl Fn(&mut Plan)) -> Vec<Violation> {
    let inventory = converged(&platform_of(&example_roles()));
    let (platform, mut plan) = asking(Request::Stop, only, &inventory);
    spoil(&mut plan);
    check(&plan, &platform, &inventory)
}

const TWO: [&str; 2] = ["coord@node2", "view@node1"];

#[test]
fn a_stop_without_a_hold_before_it_is_found() {
    let found = stop(&TWO, |plan| drop_action(plan, |action| matches!(action, Action::Hold { .. })));
    assert!(found.iter().any(|one| matches!(one, Violation::StopsUnheld { .. })), "{found:?}");
    let found = stop(&TWO, |plan| {
        for (_, roll) in all_rolls(plan) {
            let hold = roll.actions.iter().position(|action| matches!(action, Action::Hold { .. })).expect("a hold");
            let hold = roll.actions.remove(hold);
            roll.actions.push(hold);
        }
    });
    assert!(found.iter().any(|one| matches!(one, Violation::StopsUnheld { .. })), "{found:?}");
}

#[test]
fn stops_without_safety_rules_or_a_wait_for_the_others_are_found() {
    let found = stop(&TWO, |plan| drop_action(plan, |action| matches!(action, Action::AwaitOthers { .. })));
    assert!(found.iter().any(|one| matches!(one, Violation::OthersNotAwaited { .. })), "{found:?}");
    let found = stop(&TWO, |plan| drop_action(plan, |action| matches!(action, Action::CheckSafe)));
    assert!(found.iter().any(|one| matches!(one, Violation::NotAskedSafe { .. })), "{found:?}");
}

#[test]
fn a_stop_that_starts_its_instance_again_is_found() {
    let found = stop(&TWO, |plan| {
        for (_, roll) in all_rolls(plan) {
            let within = Duration::from_secs(1);
            roll.actions.extend([Action::Start { first: false }, Action::AwaitReady { within }]);
        }
    });
    assert!(found.iter().any(|one| matches!(one, Violation::StartsHeld { .. })), "{found:?}");
}

#[test]
fn a_second_voter_that_stops_is_found() {
    let found = stop(&["coord@node2"], |plan| {
        let mut again = plan.steps[0].clone();
        again.after.push(again.id.clone());
        again.id.0.push_str(" too");
        if let StepKind::Roll(roll) = &mut again.kind {
            roll.instance = id("coord@node1");
        }
        plan.fingerprints.insert(host("node1"), plan.fingerprints[&host("node2")].clone());
        plan.steps.push(again);
    });
    assert!(found.iter().any(|one| matches!(one, Violation::LosesQuorum { .. })), "{found:?}");
    assert!(found.iter().any(|one| matches!(one, Violation::OverBudget { .. })), "{found:?}");
}

#[test]
fn unannounced_outages_and_stops_in_the_wrong_order_are_found() {
    let found = stop(&["coord"], |plan| plan.refusals.clear());
    assert!(found.iter().any(|one| matches!(one, Violation::EndsService { .. })), "{found:?}");
    let found = stop(&["all"], |plan| plan.steps.iter_mut().for_each(|step| step.after.clear()));
    assert!(found.iter().any(|one| matches!(one, Violation::StopsTooEarly { .. })), "{found:?}");
}

#[test]
fn a_service_that_only_changes_after_another_does_not_need_it() {
    let mut follower = store();
    follower.changes_after.clone_from(&follower.after);
    let roles = vec![RoleSpec::new("coord", coord(), &["node1"]), RoleSpec::new("store", follower, &["node1"])];
    let platform = platform_of(&roles);
    let inventory = converged(&platform);
    let only = [Target::Instance(id("coord@node1"))].into();
    let options = PlanOptions { request: Some(Request::Stop), only, ..PlanOptions::default() };
    let plan = plan(&PlanInput { platform: &platform, inventory: &inventory, options: &options }).0;
    assert!(plan.refusals.is_empty() && plan.steps.len() == 1, "{plan:?}");
    assert_eq!(check(&plan, &platform, &inventory), vec![]);
}

const STATES: [&str; 9] =
    ["up", "not ready", "dead", "stopped", "held", "by hand", "in its unit", "absent", "not observed"];

fn put_into(state: &str, instance: &Instance, inventory: &mut Inventory) {
    let one = &instance.id.to_string();
    let hold = |what, from| Some(Hold { by: String::new(), why: String::new(), what, from, to: None, failed: false });
    match state {
        "not ready" => not_ready(inventory, one),
        "dead" => kill(inventory, one),
        "held" => of(inventory, one).held = hold(HoldKind::Stopped, None),
        "stopped" => {
            kill(inventory, one);
            put_into("held", instance, inventory);
        }
        "by hand" => {
            let running = process(inventory, one);
            (running.stranger, running.supervised) = (true, None);
            of(inventory, one).current = None;
        }
        "in its unit" => {
            let running = process(inventory, one);
            (running.stranger, running.supervised) = (true, None);
            of(inventory, one).held = hold(HoldKind::RolledBack, Some(instance.content_generation));
        }
        "absent" => {
            kill(inventory, one);
            at(inventory, instance.id.host.as_str()).instances.clear();
        }
        "not observed" => {
            kill(inventory, one);
            let unseen = Observation::Unseen(NotObserved { why: "no route".to_owned() });
            inventory.hosts.insert(instance.id.host.clone(), unseen);
        }
        _ => {}
    }
}

/// The violations in the plan of each command for each target.
fn violations_of_commands(platform: &Platform, inventory: &Inventory) -> Vec<String> {
    let mut found = Vec::new();
    for request in [Request::Stop, Request::Start, Request::Release, Request::Restart { since: 0 }, Request::Rollback] {
        for targets in ["all", "coord", "store", "node2", "node1 node2"] {
            let only = targets.split(' ').map(|target| Target::parse(target, platform).expect("a target")).collect();
            let options = PlanOptions { request: Some(request), only, ..PlanOptions::default() };
            let plan = plan(&PlanInput { platform, inventory, options: &options }).0;
            let mut violations = check(&plan, platform, inventory);
            // Hosts report a hand-started process only for a role with `adopt`, which these roles lack.
            violations.retain(|one| !matches!(one, Violation::EndsAnother { .. }));
            found.extend(violations.iter().map(|one| format!("{request:?} {targets}: {one}")));
        }
    }
    found
}

#[test]
fn the_check_accepts_the_plan_of_each_command_whatever_state_the_instances_have() {
    let roles = vec![RoleSpec::new("coord", coord(), &["node1"]), RoleSpec::new("store", store(), &["node2", "node3"])];
    let platform = platform_of(&roles);
    let mut found = Vec::new();
    let pairs = STATES.iter().flat_map(|first| STATES.map(|second| (*first, second)));
    for states in pairs.flat_map(|(first, second)| [["up", first, second], [first, second, second]]) {
        let mut inventory = converged(&platform);
        for (state, instance) in states.iter().zip(platform.declared.values()) {
            put_into(state, instance, &mut inventory);
        }
        found.extend(violations_of_commands(&platform, &inventory).iter().map(|one| format!("{states:?} {one}")));
    }
    assert!(found.is_empty(), "{}", found.join("\n"));
}

#[test]
fn a_start_before_the_release_of_its_hold_is_found() {
    let mut inventory = converged(&platform_of(&example_roles()));
    let (by, why) = ("ann".to_owned(), "disk".to_owned());
    let found = of(&mut inventory, "view@node1");
    found.held = Some(Hold { by, why, what: HoldKind::Stopped, from: None, to: None, failed: false });
    found.process = ProcessObservation::Absent;
    let (platform, mut plan) = asking(Request::Start, &["view"], &inventory);
    let mut back = plan.clone();
    for (_, roll) in all_rolls(&mut back) {
        roll.rollback = Some(crate::model::Digest::of(b"older"));
    }
    let found = check(&back, &platform, &inventory);
    assert!(found.iter().any(|one| matches!(one, Violation::GoesBackUnasked { .. })), "{found:?}");
    for (_, roll) in all_rolls(&mut plan) {
        let release = roll.actions.remove(0);
        assert_eq!(release, Action::Release);
        roll.actions.push(release);
    }
    let found = check(&plan, &platform, &inventory);
    assert!(found.iter().any(|one| matches!(one, Violation::StartsHeld { .. })), "{found:?}");
}
