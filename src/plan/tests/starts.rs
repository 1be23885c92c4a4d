//! Instances that do not serve.

use super::*;
use crate::check::{Violation, check};
use crate::inventory::Verdict;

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
        answers.healthy = Some(Verdict { holds: is_healthy, unknown: false, says: String::new() });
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
        verdict.unknown = !verdict.holds;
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
