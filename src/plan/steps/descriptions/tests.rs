//! When the description is written, and what the last one tells.

use crate::check::check;
use crate::desired::{Description, DescriptionOrigin, Platform};
use crate::inventory::{Hold, HoldKind, Inventory, NotObserved, Observation};
use crate::model::{Digest, OnChange};
use crate::plan::tests::world::{RoleSpec, at, converged, empty, host, id, kill, module, of, platform_of};
use crate::plan::{Outcome, Plan, PlanInput, PlanOptions, StepKind, Target, plan};
use std::collections::BTreeMap;
use std::sync::Arc;

const HOSTS: [&str; 3] = ["node1", "node2", "node3"];

fn described(hosts: &[&'static str], text: &str) -> Platform {
    let mut platform =
        platform_of(&[RoleSpec::new("app", module("app"), hosts).file("main.conf", text, OnChange::Restart)]);
    let origin =
        DescriptionOrigin { file: String::new(), modules: None, by: String::new(), from: String::new(), commit: None };
    let mut description =
        Description::new(platform.cluster.clone(), Digest::of(text.as_bytes()), origin, BTreeMap::new(), Vec::new());
    description.record.set_instances(platform.declared.values().map(|one| (&one.id, &one.service)));
    platform.description = Some(Arc::new(description));
    platform
}

/// Hosts that run the first files, and carry their description with all three hosts.
fn applied(hosts: &[&'static str]) -> Inventory {
    let mut inventory = converged(&described(hosts, "first"));
    for host in hosts {
        at(&mut inventory, host).description = described(&HOSTS, "first").description.map(|one| one.record.clone());
    }
    inventory
}

fn checked(platform: &Platform, inventory: &Inventory) -> Plan {
    let plan = plan(&PlanInput { platform, inventory, options: &PlanOptions::default() }).0;
    assert_eq!(check(&plan, platform, inventory), vec![]);
    plan
}

fn describes_first(plan: &Plan) -> bool {
    let described = plan.steps.iter().rposition(|step| matches!(step.kind, StepKind::Describe { .. }));
    described.expect("a description") < plan.steps.iter().position(|step| step.kind.disturbs()).expect("a start")
}

#[test]
fn the_description_comes_before_the_starts_until_the_platform_has_come_up() {
    let platform = described(&HOSTS, "second");
    assert!(describes_first(&checked(&platform, &empty(&platform))));
    let mut inventory = applied(&HOSTS);
    assert!(!describes_first(&checked(&platform, &inventory)));
    of(&mut inventory, "app@node1").on_trial = true;
    assert!(describes_first(&checked(&platform, &inventory)), "the correction of a failed first run");
}

#[test]
fn the_record_of_an_earlier_release_is_replaced_when_a_host_is_prepared() {
    let (platform, mut inventory) = (described(&HOSTS, "first"), applied(&HOSTS));
    let describes = |inventory: &Inventory| {
        checked(&platform, inventory).steps.iter().any(|step| matches!(step.kind, StepKind::Describe { .. }))
    };
    at(&mut inventory, "node1").unprotected = vec!["run/lock".to_owned()];
    assert!(!describes(&inventory));

    let record = at(&mut inventory, "node2").description.as_mut().expect("a record");
    let mut fields = serde_json::to_value(&record).expect("JSON");
    fields.as_object_mut().expect("an object").remove("services");
    *record = serde_json::from_value(fields).expect("a record");
    assert!(describes(&inventory));

    at(&mut inventory, "node1").unprotected.clear();
    assert!(!describes(&inventory));
}

#[test]
fn a_deleted_host_is_named_until_a_run_has_reached_its_end() {
    let mut inventory = applied(&HOSTS[..2]);
    of(&mut inventory, "app@node1").on_trial = true;
    let plan = checked(&described(&HOSTS[..2], "second"), &inventory);
    let says = "node3 is no longer declared, and may still run app;";
    assert!(plan.warnings.iter().any(|warning| warning.message.starts_with(says)), "{:?}", plan.warnings);
    assert!(!describes_first(&plan));
}

/// The file has taken node3 out of the role, and node3 does not answer.
fn with_silent_former_host() -> (Platform, Inventory) {
    let (mut platform, mut inventory) = (described(&HOSTS[..2], "second"), applied(&HOSTS[..2]));
    let mut idle = described(&HOSTS, "first").hosts[&host("node3")].clone();
    idle.idle = true;
    platform.hosts.insert(host("node3"), idle);
    inventory.hosts.insert(host("node3"), Observation::Unseen(NotObserved { why: "no route".to_owned() }));
    (platform, inventory)
}

#[test]
fn a_host_that_loses_its_roles_must_be_observed_until_that_is_applied() {
    let (platform, mut inventory) = with_silent_former_host();
    let refused = checked(&platform, &inventory);
    assert_eq!(refused.outcome(), Outcome::Unobserved);
    assert!(refused.refusals[0].help.starts_with("node3 may still run app;"), "{:?}", refused.refusals);

    let without = PlanOptions { without: [host("node3")].into(), ..PlanOptions::default() };
    assert!(plan(&PlanInput { platform: &platform, inventory: &inventory, options: &without }).0.applyable());

    for name in &HOSTS[..2] {
        at(&mut inventory, name).description = platform.description.as_ref().map(|one| one.record.clone());
    }
    assert!(checked(&platform, &inventory).applyable());
}

#[test]
fn only_valid_names_of_roles_are_taken_from_the_record_of_a_host() {
    let (platform, mut inventory) = with_silent_former_host();
    for name in &HOSTS[..2] {
        let record = at(&mut inventory, name).description.as_mut().expect("a record");
        let mut fields = serde_json::to_value(&record).expect("JSON");
        fields["hosts"] = serde_json::json!({ "app \u{1b}[2J": HOSTS.join(" ") });
        *record = serde_json::from_value(fields).expect("a record");
    }
    let refusals = checked(&platform, &inventory).refusals;
    assert!(refusals[0].help.starts_with("node3 may still run app;"), "{refusals:?}");
}

#[test]
fn a_run_for_some_instances_must_observe_the_former_hosts_of_their_services() {
    let (mut platform, inventory) = with_silent_former_host();
    let removed = id("app@node2");
    let instance = platform.declared.remove(&removed).expect("an instance");
    platform.services.values_mut().for_each(|service| service.instances.retain(|other| *other != removed));
    platform.removed.insert(removed.clone(), instance);
    let is_refused = |target: Target| {
        let options = PlanOptions { only: vec![target], ..PlanOptions::default() };
        let refusals = plan(&PlanInput { platform: &platform, inventory: &inventory, options: &options }).0.refusals;
        refusals.iter().any(|refusal| refusal.message.starts_with("node3 could not be observed"))
    };
    assert!(is_refused(Target::Instance(id("app@node1"))));
    assert!(is_refused(Target::Instance(removed)));
    assert!(is_refused(Target::Host(host("node3"))));
    assert!(is_refused(Target::Zone([host("node3")].into())));
    assert!(!is_refused(Target::Instance(id("other@node1"))));
}

#[test]
fn a_partial_run_does_not_forget_a_host_that_may_keep_an_instance() {
    let describes = |platform: &Platform, inventory: &Inventory, canary_only: bool| {
        let options = PlanOptions { canary_only, ..PlanOptions::default() };
        let steps = plan(&PlanInput { platform, inventory, options: &options }).0.steps;
        steps.iter().any(|step| matches!(step.kind, StepKind::Describe { .. }))
    };
    let (mut platform, inventory) = with_silent_former_host();
    assert!(!describes(&platform, &inventory, true));

    let (removed, inventory) = (id("app@node3"), applied(&HOSTS));
    assert!(describes(&platform, &inventory, true), "node3 has no instance");
    platform.removed.insert(removed.clone(), described(&HOSTS, "first").declared[&removed].clone());
    assert!(!describes(&platform, &inventory, true));
    assert!(describes(&platform, &inventory, false));

    let options = PlanOptions { only: vec![Target::Host(host("node1"))], ..PlanOptions::default() };
    let steps = plan(&PlanInput { platform: &platform, inventory: &inventory, options: &options }).0.steps;
    assert!(!steps.is_empty() && !steps.iter().any(|step| matches!(step.kind, StepKind::Describe { .. })));
}

#[test]
fn the_files_of_a_failed_change_are_not_described_while_its_canary_is_stopped() {
    let (failed, mut inventory) = (described(&HOSTS, "second"), applied(&HOSTS));
    let from = Some(failed.declared[&id("app@node1")].content_generation);
    kill(&mut inventory, "app@node1");
    of(&mut inventory, "app@node1").held =
        Some(Hold { by: String::new(), why: String::new(), what: HoldKind::Stopped, from, to: None, failed: true });
    let describes = |plan: Plan| plan.steps.iter().any(|step| matches!(step.kind, StepKind::Describe { .. }));
    assert!(!describes(checked(&failed, &inventory)));
    assert!(describes(checked(&described(&HOSTS, "corrected"), &inventory)));
}
