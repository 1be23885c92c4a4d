//! A requested rollback.

use super::*;
use crate::inventory::{Hold, HoldKind, Previous, ProcessObservation, SoftwareObservation};
use crate::model::{Template, UpgradeStep};

fn before() -> Digest {
    Digest::of(b"before")
}

/// Everything as declared, and with a generation before that.
fn with_one_before(roles: &[RoleSpec], version: &str) -> Inventory {
    let wanted = platform_of(roles);
    let mut inventory = converged(&wanted);
    for (id, one) in &wanted.declared {
        of(&mut inventory, &id.to_string()).generations.push(before());
        let software = vec![format!("{}-{version}-0123456789ab", one.module.name.value)];
        at(&mut inventory, id.host.as_str()).software.insert(software[0].clone(), SoftwareObservation::Intact);
        let found = of(&mut inventory, &id.to_string());
        found.previous = Some(Previous { generation: before(), software, phased: false, restart: None, about: None });
    }
    inventory
}

fn asking(only: &[&str]) -> PlanOptions {
    let declared = platform_of(&example_roles());
    let only = only.iter().map(|target| Target::parse(target, &declared).expect("a target")).collect();
    PlanOptions { request: Some(Request::Rollback), only, ..free() }
}

#[test]
fn a_rollback_holds_each_instance_before_it_stops() {
    let inventory = with_one_before(&example_roles(), "1.0.0");
    let (plan, report, text) = checked(&example_roles(), &inventory, &asking(&["coord", "store-hot"]));
    insta::assert_snapshot!(text);
    assert!(plan.applyable(), "{:?}", plan.refusals);
    assert_eq!((plan.summary.restarts, plan.summary.files, plan.summary.changes), (6, 0, 6));
    for roll in plan.steps.iter().flat_map(|step| step.kind.rolls()) {
        let declared = platform_of(&example_roles()).declared[&roll.instance].content_generation;
        let hold = Action::Hold { what: HoldKind::RolledBack, from: Some(declared), to: Some(before()) };
        assert!(roll.actions.contains(&hold), "{roll:?}");
        assert!(roll.actions.iter().any(|action| matches!(action, Action::Switch { to, .. } if *to == before())));
        assert!(roll.rollback.is_none(), "a rollback that fails stops");
    }
    assert!(plan.steps.iter().flat_map(|step| &step.reason).all(|why| matches!(why, Reason::Asked | Reason::Follows)));
    let shown = crate::render::text(&plan, &report, &crate::render::TextOptions::default());
    assert!(shown.contains("rolls back to generation") && !shown.contains("held by"), "{shown}");
    assert!(plan.stale(&inventory).is_none());
}

#[test]
fn a_rollback_restarts_only_what_its_generation_had_restarted() {
    let mut inventory = with_one_before(&example_roles(), "1.0.0");
    let found = of(&mut inventory, "view@node1");
    let running = found.current_restart;
    found.previous.as_mut().expect("one").restart = running;
    let (plan, _, text) = checked(&example_roles(), &inventory, &asking(&["view"]));
    assert!(plan.applyable() && text.contains("view@node1: hold switch\n"), "{text}");
    assert!(text.contains("view@node2: safe? hold stop switch start"), "{text}");
}

#[test]
fn each_instance_that_cannot_roll_back_is_refused() {
    let mut inventory = with_one_before(&example_roles(), "0.9.0");
    let (plan, _, text) = checked(&example_roles(), &inventory, &asking(&["store-hot@node1"]));
    assert_eq!((names(&plan), text.as_str()), (vec!["no-way-back"], ""), "its module says so");
    let waiving =
        |only: &[&str]| PlanOptions { waivers: [(name("no-way-back"), "known".to_owned())].into(), ..asking(only) };
    let (plan, _, text) = checked(&example_roles(), &inventory, &waiving(&["store-hot@node1"]));
    assert!(plan.applyable() && text.contains("hold stop switch start"), "{text}");
    of(&mut inventory, "coord@node1").previous.as_mut().expect("one").phased = true;
    of(&mut inventory, "coord@node2").previous = None;
    let (plan, _, text) = checked(&example_roles(), &inventory, &asking(&["coord@node1", "coord@node2"]));
    assert_eq!((names(&plan), text.as_str()), (vec!["no-way-back", "no-way-back"], ""));
    let (_, _, text) = checked(&example_roles(), &inventory, &waiving(&["coord"]));
    assert!(text.contains("coord@node3") && !text.contains("coord@node1") && !text.contains("coord@node2"), "{text}");
}

#[test]
fn a_repeated_rollback_finishes_only_interrupted_instances() {
    let mut inventory = with_one_before(&example_roles(), "1.0.0");
    let declared = platform_of(&example_roles()).declared[&id("view@node1")].content_generation;
    let (by, why) = ("ann@desk".to_owned(), "slow".to_owned());
    let held = Hold { by, why, what: HoldKind::RolledBack, from: Some(declared), to: Some(before()), failed: false };
    let found = of(&mut inventory, "view@node1");
    (found.current, found.previous) = (Some(before()), None);
    found.held = Some(held.clone());
    let (_, _, text) = checked(&example_roles(), &inventory, &asking(&["view"]));
    assert!(text.contains("view@node2") && !text.contains("view@node1"), "{text}");
    // Held, and not stopped yet; held and switched, and not started yet.
    let mut lost = with_one_before(&example_roles(), "1.0.0");
    of(&mut lost, "view@node1").held = Some(held);
    let (plan, _, text) = checked(&example_roles(), &lost, &asking(&["view@node1"]));
    assert!(plan.applyable() && text.contains("view@node1: safe? hold stop switch start"), "{text}");
    of(&mut inventory, "view@node1").process = ProcessObservation::Absent;
    let (plan, _, text) = checked(&example_roles(), &inventory, &asking(&["view@node1"]));
    assert!(plan.applyable() && text.contains("start view@node1: start ready"), "{text}");
}

#[test]
fn a_rollback_hold_is_released_when_its_generation_is_declared() {
    let wanted = platform_of(&example_roles());
    let mut inventory = converged(&wanted);
    let now = wanted.declared[&id("view@node1")].content_generation;
    let (by, why) = ("ann@desk".to_owned(), "slow".to_owned());
    let failed = Some(Digest::of(b"failed"));
    let found = of(&mut inventory, "view@node1");
    found.held = Some(Hold { by, why, what: HoldKind::RolledBack, from: failed, to: Some(now), failed: false });
    let (plan, report, text) = checked(&example_roles(), &inventory, &free());
    assert_eq!((text.as_str(), plan.outcome()), ("release view@node1: release\n", Outcome::Changes));
    assert_eq!(plan.steps[0].reason, vec![Reason::Lapsed]);
    let shown = crate::render::text(&plan, &report, &crate::render::TextOptions::default());
    assert!(shown.contains("rolled back by ann@desk: slow; cluster.kdl has changed since"), "{shown}");
    // What is switched loses it with that, and what was not asked for keeps it.
    let mut roles = example_roles();
    roles[3] = roles[3].clone().file("main.conf", "a=7\n", OnChange::Restart);
    let (_, _, text) = checked(&roles, &inventory, &free());
    assert!(text.contains("switch") && !text.contains("release"), "{text}");
    let only = PlanOptions { only: vec![Target::Instance(id("view@node2"))], ..free() };
    let (plan, ..) = checked(&example_roles(), &inventory, &only);
    assert_eq!(plan.outcome(), Outcome::Nothing);
}

#[test]
fn a_rollback_skips_stopped_instances() {
    let mut inventory = with_one_before(&example_roles(), "1.0.0");
    let (by, why) = ("ann@desk".to_owned(), "a disk".to_owned());
    let found = of(&mut inventory, "view@node1");
    found.held = Some(Hold { by, why, what: HoldKind::Stopped, from: None, to: None, failed: false });
    found.process = ProcessObservation::Absent;
    let (plan, _, text) = checked(&example_roles(), &inventory, &asking(&["view@node1"]));
    assert_eq!((text.as_str(), plan.outcome()), ("", Outcome::Nothing));
}

#[test]
fn a_rollback_needs_a_compatible_version_and_its_software_on_the_host() {
    let inventory = with_one_before(&example_roles(), "0.9.0");
    let (plan, ..) = checked(&example_roles(), &inventory, &asking(&["view"]));
    assert_eq!(names(&plan), ["no-way-back", "no-way-back"], "all of it is replaced together");
    let (plan, ..) = checked(&example_roles(), &inventory, &asking(&["coord@node1"]));
    assert!(plan.applyable(), "{:?}", plan.refusals);
    let mut roles = example_roles();
    roles[0].module.upgrade.steps.push(UpgradeStep {
        name: name("no-way"),
        when: expr("version_below(to, from)"),
        says: Template(expr("the data of {{ from }} can't be read").0),
        through: None,
        help: None,
        same_version: false,
    });
    let (plan, ..) = checked(&roles, &inventory, &asking(&["coord@node1"]));
    assert_eq!(names(&plan), ["no-way-back"]);
    assert!(plan.refusals[0].message.contains("the data of 1.0.0 can't be read"), "{:?}", plan.refusals);
    let mut inventory = inventory;
    at(&mut inventory, "node1").software.remove("coord-0.9.0-0123456789ab");
    let (plan, ..) = checked(&example_roles(), &inventory, &asking(&["coord@node1"]));
    assert_eq!(names(&plan), ["no-way-back"]);
}
