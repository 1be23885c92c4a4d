//! A requested restart or reload.

use super::*;
use std::sync::Arc;

fn asking(asked: Request, only: &[&str]) -> PlanOptions {
    let declared = platform_of(&example_roles());
    let only = only.iter().map(|target| Target::parse(target, &declared).expect("a target")).collect();
    PlanOptions { request: Some(asked), only, ..free() }
}

const NOW: Request = Request::Restart { since: 0 };

#[test]
fn a_requested_restart_starts_with_a_canary_and_changes_no_files() {
    let before = converged(&platform_of(&example_roles()));
    let (plan, _, text) = checked(&example_roles(), &before, &asking(NOW, &["all"]));
    insta::assert_snapshot!(text);
    assert_eq!((plan.summary.restarts, plan.summary.files, plan.refusals.len()), (11, 0, 0));
    let rolls = || plan.steps.iter().flat_map(|step| step.kind.rolls());
    assert!(rolls().all(|roll| roll.rollback.is_none()), "there is nothing to go back to");
    assert!(plan.changes.is_empty() && plan.steps.iter().all(|step| !matches!(step.kind, StepKind::Render { .. })));
    let (_, _, one) = checked(&example_roles(), &before, &asking(NOW, &["view@node2"]));
    assert_eq!(one, "[Canary] roll view@node2: safe? stop start ready healthy soak\n");
}

#[test]
fn a_repeated_restart_skips_instances_that_have_restarted() {
    let mut before = converged(&platform_of(&example_roles()));
    process(&mut before, "coord@node1").uptime = 3;
    let (_, _, text) = checked(&example_roles(), &before, &asking(Request::Restart { since: 10 }, &["coord"]));
    assert!(text.contains("node2") && !text.contains("node1"), "{text}");
}

#[test]
fn a_restart_is_refused_if_its_instances_have_pending_changes() {
    let before = converged(&platform_of(&example_roles()));
    let mut roles = example_roles();
    roles[0] = roles[0].clone().file("main.conf", "a=7\n", OnChange::Restart);
    let (plan, ..) = checked(&roles, &before, &asking(NOW, &["coord"]));
    assert_eq!(names(&plan), ["differs"]);
    let (plan, ..) = checked(&roles, &before, &asking(NOW, &["view"]));
    assert!(plan.applyable(), "others may differ: {:?}", plan.refusals);
}

#[test]
fn a_reload_is_refused_for_instances_without_a_reload_signal() {
    let before = converged(&platform_of(&example_roles()));
    let (plan, _, text) = checked(&example_roles(), &before, &asking(Request::Reload, &["view"]));
    assert!(plan.applyable() && text.contains("reload ready healthy") && !text.contains("stop"), "{text}");
    let mut platform = platform_of(&example_roles());
    for instance in platform.declared.values_mut() {
        Arc::make_mut(&mut instance.process).reload_signal = None;
    }
    let (plan, _) = made(&platform, &before, &asking(Request::Reload, &["view"]));
    assert_eq!(names(&plan), ["no-reload"]);
    assert_eq!(plan.steps, []);
}
