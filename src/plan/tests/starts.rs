//! Instances that do not serve.

use super::*;
use crate::check::{Violation, check};
use crate::inventory::Verdict;
use std::collections::BTreeSet;

const STUCK: [&str; 3] = ["store-hot@node1", "store-hot@node2", "store-hot@node3"];

/// A change of `store-hot`, of which no instance is ready.
fn stuck(is_healthy: bool) -> (Vec<RoleSpec>, Inventory) {
    let mut roles = example_roles();
    let mut before = converged(&platform_of(&roles));
    roles[2] = roles[2].clone().file("main.conf", "a=5\n", OnChange::Restart);
    for instance in STUCK {
        not_ready(&mut before, instance);
    }
    for answers in before.services.values_mut() {
        answers.healthy = Some(Verdict::known(is_healthy, ""));
    }
    (roles, before)
}

fn restart_together(plan: &Plan) -> bool {
    let stops: Vec<&Step> = plan.steps.iter().filter(|step| step.kind.rolls().iter().any(Roll::stops)).collect();
    assert_eq!(stops.len(), STUCK.len());
    stops.iter().all(|step| step.after == stops[0].after)
}

#[test]
fn instances_that_do_not_serve_are_corrected_together() {
    let (roles, before) = stuck(false);
    assert!(restart_together(&checked(&roles, &before, &free()).0));
}

#[test]
fn members_of_a_healthy_service_are_not_restarted_together() {
    let (roles, before) = stuck(true);
    assert!(!restart_together(&checked(&roles, &before, &free()).0));
}

#[test]
fn instances_that_cannot_be_probed_are_not_restarted_together() {
    let (roles, mut before) = stuck(false);
    for verdict in before.services.values_mut().flat_map(|answers| answers.ready.values_mut()) {
        if verdict.fails() {
            *verdict = Verdict::rejected(&verdict.says);
        }
    }
    let waivers = BTreeMap::from([(name(Refusal::UNASKED), "the password is lost".to_owned())]);
    assert!(!restart_together(&checked(&roles, &before, &PlanOptions { waivers, ..free() }).0));
}

#[test]
fn several_tiers_are_started_before_any_is_awaited() {
    let (roles, mut before) = stuck(false);
    kill(&mut before, "store-lead@node1");
    let (mut plan, _, text) = checked(&roles, &before, &free());
    insta::assert_snapshot!(text);
    assert!(plan.steps.iter().flat_map(|step| step.kind.rolls()).all(|roll| roll.rollback.is_none()));
    for step in plan.steps.iter_mut().filter(|step| step.id.0 == "await store-lead@node1") {
        step.kind = StepKind::Barrier;
    }
    let found = check(&plan, &platform_of(&roles), &before);
    assert!(matches!(found.as_slice(), [Violation::NotAwaited { .. }]), "{found:?}");
}

/// The example with a service `queue` that needs nothing, and that `store` only changes after.
fn with_queue() -> Vec<RoleSpec> {
    let mut roles = example_roles();
    let mut store = store();
    store.changes_after = vec![module("queue").name];
    store.after.push(module("queue").name);
    for role in roles.iter_mut().filter(|role| role.module.name == store.name) {
        role.module = store.clone();
    }
    let mut queue = RoleSpec::new("queue", module("queue"), &["node1", "node2", "node3"]);
    queue.port = 4000;
    roles.push(queue);
    roles
}

/// Whether the second step waits for the first, directly or through others.
fn waits_for(plan: &Plan, first: &str, second: &str) -> bool {
    for name in [first, second] {
        assert!(plan.steps.iter().any(|step| step.id.0 == name), "no step `{name}` in\n{}", told(plan));
    }
    let mut waiting = BTreeSet::from([first]);
    for step in &plan.steps {
        if step.after.iter().any(|id| waiting.contains(id.0.as_str())) {
            waiting.insert(&step.id.0);
        }
    }
    waiting.contains(second)
}

#[test]
fn services_that_do_not_need_each_other_have_their_first_start_side_by_side() {
    let roles = with_queue();
    let (plan, ..) = checked(&roles, &empty(&platform_of(&roles)), &free());
    assert!(!waits_for(&plan, "start coord@node1", "start queue@node1"));
    assert!(!waits_for(&plan, "start queue@node1", "start store-lead@node1"));
    assert!(waits_for(&plan, "coord healthy", "start store-lead@node1"));
    assert!(waits_for(&plan, "store converged", "start view@node1"));
}

#[test]
fn a_first_start_never_runs_beside_a_restart() {
    let mut roles = with_queue();
    let before = converged(&platform_of(&roles[..1]));
    roles[0] = roles[0].clone().file("main.conf", "a=5\n", OnChange::Restart);
    let (plan, ..) = checked(&roles, &before, &free());
    assert!(waits_for(&plan, "rest coord", "start queue@node1"));
    assert!(!waits_for(&plan, "start queue@node1", "start store-lead@node1"));
}

/// A change of `store-hot`, of which so many instances do not answer.
fn silent(count: usize) -> (Vec<RoleSpec>, Inventory) {
    let (roles, _) = stuck(false);
    let mut before = converged(&platform_of(&example_roles()));
    let answers = before.services.get_mut(&service("store")).expect("store");
    answers.ready.extend(STUCK[..count].iter().map(|instance| (id(instance), Verdict::unanswered("late"))));
    answers.healthy = Some(Verdict::unanswered("late"));
    (roles, before)
}

#[test]
fn silent_instances_restart_together_only_with_a_waiver() {
    let (roles, before) = silent(3);
    let (plan, ..) = checked(&roles, &before, &free());
    assert_eq!(names(&plan), [Refusal::UNASKED]);
    assert!(!restart_together(&plan));
    let waivers = BTreeMap::from([(name(Refusal::UNASKED), "they hang".to_owned())]);
    let (plan, ..) = checked(&roles, &before, &PlanOptions { waivers, ..free() });
    assert!(restart_together(&plan) && plan.refusals[0].waived.is_some());
}

#[test]
fn one_silent_instance_restarts_when_it_is_named_and_can_be_spared() {
    let (roles, before) = silent(1);
    assert_eq!(names(&checked(&roles, &before, &free()).0), [Refusal::UNASKED]);
    let named = PlanOptions { only: vec![Target::Instance(id(STUCK[0]))], ..free() };
    let restart = PlanOptions { request: Some(Request::Restart { since: 0 }), ..named.clone() };
    let stop = PlanOptions { request: Some(Request::Stop), ..named.clone() };
    for (roles, options) in [(roles, named), (example_roles(), restart), (example_roles(), stop)] {
        let (plan, _, text) = checked(&roles, &before, &options);
        assert_eq!(names(&plan), [""; 0]);
        let roll = plan.steps.iter().flat_map(|step| step.kind.rolls()).find(|roll| roll.stops()).expect("a stop");
        assert_eq!(roll.actions[..2], [Action::CheckSafe, Action::BeforeStop], "{text}");
        assert_eq!(names(&checked(&roles, &silent(2).1, &options).0), [Refusal::UNASKED]);
    }
}

#[test]
fn silent_instances_without_a_change_are_only_awaited() {
    let (plan, _, text) = checked(&example_roles(), &silent(2).1, &free());
    assert!(plan.refusals.is_empty() && text.contains("await store-hot@node2") && !text.contains("stop"), "{text}");
}

#[test]
fn an_unread_setting_refuses_the_plan_of_a_service_that_serves() {
    let mut before = converged(&platform_of(&example_roles()));
    before.services.get_mut(&service("store")).expect("store").settings.insert(name("moves"), Err("late".to_owned()));
    assert_eq!(names(&checked(&example_roles(), &before, &free()).0), [Refusal::SETTING_UNREAD]);
}

#[test]
fn the_repair_of_a_service_writes_the_settings_that_it_could_not_tell() {
    let (mut roles, mut before) = stuck(false);
    for rule in roles.iter_mut().flat_map(|role| &mut role.module.settled) {
        (rule.at_start, rule.expect) = (true, expr("value == []"));
    }
    let answers = before.services.get_mut(&service("store")).expect("store");
    for verdict in answers.ready.values_mut() {
        *verdict = Verdict::no("refused");
    }
    answers.settings.insert(name("moves"), Err("refused".to_owned()));
    let (plan, ..) = checked(&roles, &before, &free());
    assert!(plan.refusals.is_empty() && waits_for(&plan, "store healthy", "repair moves of store"));
}

#[test]
fn a_plan_that_awaits_a_crash_loop_is_not_stale_after_the_next_crash() {
    let mut before = converged(&platform_of(&example_roles()));
    not_ready(&mut before, "view@node1");
    let (plan, ..) = checked(&example_roles(), &before, &free());
    process(&mut before, "view@node1").pid += 1;
    at(&mut before, "node1").facts.crash_loops.insert("view".to_owned(), 4);
    assert_eq!(plan.stale(&before), None);
}
