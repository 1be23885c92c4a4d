//! Requested stops, starts and releases.

use super::*;
use crate::inventory::{Hold, HoldKind, Previous, ProcessObservation, UndoRecord};

fn asking(asked: Request, only: &[&str]) -> PlanOptions {
    let declared = platform_of(&example_roles());
    let only = only.iter().map(|target| Target::parse(target, &declared).expect("a target")).collect();
    PlanOptions { request: Some(asked), only, ..free() }
}

fn waiving(options: PlanOptions, refusal: &str) -> PlanOptions {
    PlanOptions { waivers: [(name(refusal), "known".to_owned())].into(), ..options }
}

fn held(inventory: &mut Inventory, one: &str) {
    let (by, why) = ("ann@desk".to_owned(), "a disk".to_owned());
    of(inventory, one).held = Some(Hold { by, why, what: HoldKind::Stopped, from: None, to: None, failed: false });
}

fn stopped(inventory: &mut Inventory, one: &str) {
    held(inventory, one);
    of(inventory, one).process = ProcessObservation::Absent;
    let services = inventory.services.values_mut();
    services.for_each(|service| _ = service.ready.remove(&id(one)));
}

#[test]
fn a_stop_checks_safety_rules_and_then_the_remaining_instances() {
    let before = converged(&platform_of(&example_roles()));
    let (plan, _, text) =
        checked(&example_roles(), &before, &asking(Request::Stop, &["coord@node2", "store-hot@node2"]));
    assert_eq!(
        text,
        "[Stop] stop store-hot@node2: safe? before hold stop put-back others\n[Stop] stop coord@node2: safe? hold stop others\n"
    );
    assert!(plan.applyable(), "{:?}", plan.refusals);
    let summary = &plan.summary;
    assert_eq!((summary.stops, summary.restarts, summary.starts, summary.changes), (2, 0, 0, 0));
}

#[test]
fn stopping_more_instances_than_a_service_can_spare_is_refused() {
    let before = converged(&platform_of(&example_roles()));
    let (plan, ..) = checked(&example_roles(), &before, &asking(Request::Stop, &["coord@node1", "coord@node2"]));
    assert_eq!(names(&plan), ["max-unavailable", "quorum"]);
    let mut before = before;
    stopped(&mut before, "coord@node1");
    let (plan, ..) = checked(&example_roles(), &before, &asking(Request::Stop, &["coord@node2"]));
    assert_eq!(names(&plan), ["max-unavailable", "quorum"], "the one that is stopped counts");
}

#[test]
fn stopping_whole_services_needs_a_waiver_and_reverses_the_start_order() {
    let before = converged(&platform_of(&example_roles()));
    let (plan, _, text) = checked(&example_roles(), &before, &asking(Request::Stop, &["all"]));
    assert_eq!(names(&plan), ["outage", "outage", "outage"]);
    insta::assert_snapshot!(text);
    let (plan, ..) = checked(&example_roles(), &before, &asking(Request::Stop, &["coord"]));
    assert_eq!(names(&plan), ["outage"]);
    assert!(plan.refusals[0].message.contains("store"), "what comes after it is named: {:?}", plan.refusals);
    let options = waiving(asking(Request::Stop, &["coord"]), "outage");
    let (plan, _, text) = checked(&example_roles(), &before, &options);
    assert!(plan.applyable(), "{:?}", plan.refusals);
    assert!(text.lines().all(|line| line.ends_with(": hold stop")), "nothing is asked: {text}");
}

#[test]
fn stopping_a_single_instance_without_dependents_is_no_outage() {
    let mut roles = example_roles();
    roles[3].hosts = vec!["node1"];
    let before = converged(&platform_of(&roles));
    let (plan, _, text) = checked(&roles, &before, &asking(Request::Stop, &["view"]));
    assert_eq!((names(&plan).len(), text.as_str()), (0, "[Stop] stop view@node1: hold stop\n"));
}

#[test]
fn a_stop_only_holds_dead_instances_and_skips_stopped_ones() {
    let mut before = converged(&platform_of(&example_roles()));
    kill(&mut before, "view@node1");
    let (_, _, text) = checked(&example_roles(), &before, &asking(Request::Stop, &["view@node1"]));
    assert_eq!(text, "[Stop] hold view@node1: hold\n");
    stopped(&mut before, "view@node1");
    let (plan, _, text) = checked(&example_roles(), &before, &asking(Request::Stop, &["view@node1"]));
    assert_eq!((text.as_str(), plan.outcome()), ("", Outcome::Nothing));
    // A run was lost after the hold.
    let mut before = converged(&platform_of(&example_roles()));
    held(&mut before, "view@node1");
    let (_, _, text) = checked(&example_roles(), &before, &asking(Request::Stop, &["view@node1"]));
    assert_eq!(text, "[Stop] stop view@node1: safe? hold stop others\n");
}

#[test]
fn a_start_releases_a_stopped_instance_and_waits_for_its_gates() {
    let mut before = converged(&platform_of(&example_roles()));
    stopped(&mut before, "store-hot@node2");
    let plain = default_plan(&platform_of(&example_roles()), &before);
    assert_eq!((told(&plain).as_str(), plain.outcome()), ("", Outcome::Nothing), "it is left as it is");
    let (plan, _, text) = checked(&example_roles(), &before, &asking(Request::Start, &["store-hot"]));
    assert!(text.starts_with("[Repair] start store-hot@node2: release start ready after healthy\n"), "{text}");
    assert!(plan.applyable() && plan.stale(&before).is_none(), "it relies on the observed hold");
    let (_, _, text) = checked(&example_roles(), &before, &asking(Request::Start, &["coord"]));
    assert_eq!(text, "", "the others run");
}

#[test]
fn all_of_a_service_starts_together() {
    let mut before = converged(&platform_of(&example_roles()));
    for one in ["coord@node1", "coord@node2", "coord@node3"] {
        stopped(&mut before, one);
    }
    let (_, _, text) = checked(&example_roles(), &before, &asking(Request::Start, &["coord"]));
    insta::assert_snapshot!(text);
}

#[test]
fn a_start_only_releases_a_held_instance_that_still_runs() {
    let mut before = converged(&platform_of(&example_roles()));
    held(&mut before, "view@node1");
    let (_, _, text) = checked(&example_roles(), &before, &asking(Request::Start, &["view"]));
    assert_eq!(text, "release view@node1: release\n");
}

#[test]
fn a_start_is_refused_if_the_declaration_has_changed() {
    let mut before = converged(&platform_of(&example_roles()));
    stopped(&mut before, "coord@node1");
    let mut roles = example_roles();
    roles[0] = roles[0].clone().file("main.conf", "a=7\n", OnChange::Restart);
    let (plan, ..) = checked(&roles, &before, &asking(Request::Start, &["coord@node1"]));
    assert_eq!(names(&plan), ["differs"]);
    assert!(plan.refusals[0].help.contains("esapply release"), "{:?}", plan.refusals);
}

#[test]
fn start_restores_a_rollback_hold() {
    let wanted = platform_of(&example_roles());
    let mut before = converged(&wanted);
    let (from, to) = (wanted.declared[&id("view@node1")].content_generation, Digest::of(b"before"));
    let found = of(&mut before, "view@node1");
    (found.current, found.generations) = (Some(to), vec![from, to]);
    let (by, why) = ("ann@desk".to_owned(), "it failed".to_owned());
    found.held = Some(Hold { by, why, what: HoldKind::RolledBack, from: Some(from), to: Some(to), failed: false });
    let (plan, ..) = checked(&example_roles(), &before, &asking(Request::Stop, &["view@node1"]));
    let hold = Action::Hold { what: HoldKind::Stopped, from: Some(from), to: Some(to) };
    assert!(plan.steps[0].kind.rolls()[0].actions.contains(&hold), "{:?}", plan.steps);
    stopped(&mut before, "view@node1");
    let held = of(&mut before, "view@node1").held.as_mut().expect("held");
    (held.from, held.to) = (Some(from), Some(to));
    let (plan, _, text) = checked(&example_roles(), &before, &asking(Request::Start, &["view@node1"]));
    assert!(text.contains("start view@node1: hold start ready healthy"), "{text}");
    assert!(plan.applyable(), "{:?}", plan.refusals);
    let hold = Action::Hold { what: HoldKind::RolledBack, from: Some(from), to: Some(to) };
    assert_eq!(plan.steps[0].kind.rolls()[0].actions[0], hold);
}

#[test]
fn a_release_changes_nothing_but_the_hold() {
    let mut before = converged(&platform_of(&example_roles()));
    stopped(&mut before, "view@node1");
    stopped(&mut before, "coord@node1");
    kill(&mut before, "store-hot@node3");
    let (plan, _, text) = checked(&example_roles(), &before, &asking(Request::Release, &["view"]));
    assert_eq!(text, "release view@node1: release\n");
    assert_eq!((plan.changes.len(), plan.applyable()), (1, true), "only what it is about is told");
    let (plan, ..) = checked(&example_roles(), &before, &asking(Request::Release, &["view@node2"]));
    assert_eq!(plan.outcome(), Outcome::Nothing);
}

#[test]
fn a_stop_is_refused_if_a_host_of_its_service_is_unobserved() {
    let mut before = converged(&platform_of(&example_roles()));
    let unseen = crate::inventory::Observation::Unseen(crate::inventory::NotObserved { why: "gone".to_owned() });
    before.hosts.insert(host("node3"), unseen);
    let (plan, ..) = checked(&example_roles(), &before, &asking(Request::Stop, &["coord@node1"]));
    assert_eq!(names(&plan), ["unobserved", "max-unavailable", "quorum"]);
}

#[test]
fn a_start_plans_no_rollback() {
    let mut before = converged(&platform_of(&example_roles()));
    stopped(&mut before, "coord@node2");
    let found = of(&mut before, "coord@node2");
    let (generation, software) = (Digest::of(b"before"), vec!["coord-1.0.0-0123456789ab".to_owned()]);
    found.generations.push(generation);
    found.previous = Some(Previous { generation, software, phased: false, restart: None, about: None });
    let (plan, _, text) = checked(&example_roles(), &before, &asking(Request::Start, &["coord"]));
    assert!(text.contains("coord@node2: release start"), "{text}");
    assert!(
        plan.steps.iter().flat_map(|step| step.kind.rolls()).all(|roll| roll.rollback.is_none()),
        "{:?}",
        plan.steps
    );
}

#[test]
fn a_start_does_not_change_running_instances() {
    let mut before = converged(&platform_of(&example_roles()));
    let edited = of(&mut before, "coord@node1").files.get_mut("main.conf").expect("a file");
    edited.sha256 = Digest::of(b"by hand");
    not_ready(&mut before, "view@node1");
    let (plan, _, text) = checked(&example_roles(), &before, &asking(Request::Start, &["all"]));
    assert!(!text.contains("render") && !text.contains("switch") && !text.contains("stop"), "{text}");
    assert!(plan.applyable(), "{:?}", plan.refusals);
}

#[test]
fn a_stop_of_a_removed_instance_is_refused() {
    let mut wanted = platform_of(&example_roles());
    let before = converged(&wanted);
    let one = wanted.declared.remove(&id("view@node2")).expect("declared");
    let service = wanted.services.get_mut(&one.service).expect("declared");
    service.instances.retain(|id| *id != one.id);
    wanted.removed.insert(one.id.clone(), one);
    let (plan, _) = made(&wanted, &before, &asking(Request::Stop, &["node2"]));
    assert!(plan.refusals.iter().any(|one| one.name.as_str() == "differs" && one.message.contains("view@node2")));
    assert_eq!(crate::check::check(&plan, &wanted, &before), vec![], "{}", told(&plan));
    // What is not stopped stays: the service does not end.
    let (plan, _) = made(&wanted, &before, &asking(Request::Stop, &["view@node1"]));
    assert_eq!(crate::check::check(&plan, &wanted, &before), vec![], "{}", told(&plan));
    assert!(!names(&plan).contains(&"outage"), "{:?}", plan.refusals);
}

#[test]
fn repeating_an_interrupted_stop_restores_changed_settings() {
    let mut before = converged(&platform_of(&example_roles()));
    stopped(&mut before, "store-hot@node2");
    let record = UndoRecord {
        service: service("store"),
        instance: id("store-hot@node2"),
        setting: name("moves"),
        value: "all".into(),
        trial: None,
    };
    at(&mut before, "node2").undo.insert("store.moves.json".to_owned(), record);
    let (plan, _, text) = checked(&example_roles(), &before, &asking(Request::Stop, &["store-hot@node2"]));
    assert_eq!((text.as_str(), plan.changes.len()), ("undo store.moves.json on node2\n", 2));
    let (_, _, text) = checked(&example_roles(), &before, &asking(Request::Stop, &["view@node1"]));
    assert!(!text.contains("undo"), "{text}");
}

#[test]
fn a_failed_canary_that_is_stopped_still_blocks_its_role() {
    let mut roles = example_roles();
    let mut inventory = converged(&platform_of(&roles));
    roles[2] = roles[2].clone().file("main.conf", "bad\n", OnChange::Restart);
    stopped(&mut inventory, "store-hot@node1");
    let hold = of(&mut inventory, "store-hot@node1").held.as_mut().expect("a hold");
    (hold.from, hold.failed) = (Some(platform_of(&roles).declared[&id("store-hot@node1")].content_generation), true);
    assert_eq!(checked(&roles, &inventory, &free()).2, "");
}
