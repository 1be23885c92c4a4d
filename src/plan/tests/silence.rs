//! Plans for which an answer is missing.

use super::*;
use crate::inventory::{ServiceObservation, Verdict};
use crate::model::LiveSetting;
use std::time::Duration;

fn answers<'a>(inventory: &'a mut Inventory, of: &str) -> &'a mut ServiceObservation {
    inventory.services.get_mut(&service(of)).expect("a service")
}

fn only(instance: &str) -> PlanOptions {
    PlanOptions { only: vec![Target::Instance(id(instance))], ..free() }
}

fn with_changed_store(mut roles: Vec<RoleSpec>) -> Vec<RoleSpec> {
    roles[2] = roles[2].clone().file("main.conf", "a=5\n", OnChange::Restart);
    roles
}

fn with_silent_coord() -> Inventory {
    let mut inventory = converged(&platform_of(&example_roles()));
    answers(&mut inventory, "coord").ready.insert(id("coord@node1"), Verdict::unanswered("late"));
    inventory
}

/// The observation without one of its answers, for each of them.
fn each_silence(quiet: &ServiceObservation) -> Vec<ServiceObservation> {
    let late = || Verdict::unanswered("late");
    let mut silences = vec![
        ServiceObservation { healthy: Some(late()), ..quiet.clone() },
        ServiceObservation { faults: [(name("single"), Err("late".to_owned()))].into(), ..quiet.clone() },
        ServiceObservation { settings: [(name("moves"), Err("late".to_owned()))].into(), ..quiet.clone() },
    ];
    for instance in quiet.ready.keys() {
        let mut silent = quiet.clone();
        silent.ready.insert(instance.clone(), late());
        silences.push(silent);
    }
    silences
}

#[test]
fn a_change_has_the_steps_of_the_quiet_plan_or_is_refused_for_what_is_unknown() {
    let before = converged(&platform_of(&example_roles()));
    let mut drifted = before.clone();
    answers(&mut drifted, "store").settings.insert(name("moves"), Ok("off".into()));
    for (roles, quiet) in [(with_changed_store(example_roles()), before), (example_roles(), drifted)] {
        let (quiet_plan, ..) = checked(&roles, &quiet, &free());
        for (service, observed) in &quiet.services {
            for silent in each_silence(observed) {
                let mut inventory = quiet.clone();
                inventory.services.insert(service.clone(), silent);
                let (plan, _, text) = checked(&roles, &inventory, &free());
                let is_refused = matches!(names(&plan)[..], [Refusal::UNASKED | Refusal::SETTING_UNREAD]);
                let is_same = plan.applyable() && plan.steps == quiet_plan.steps;
                assert!(is_refused || is_same, "{:?}\n{text}", inventory.services[service]);
            }
        }
    }
}

#[test]
fn a_silent_instance_without_a_change_blocks_no_repair_and_can_be_left_out_or_waived() {
    let (roles, mut inventory) = (with_changed_store(example_roles()), with_silent_coord());
    assert!(checked(&roles, &inventory, &only("store-hot@node1")).0.applyable());
    let waivers = [(name(Refusal::UNASKED), "it is slow".to_owned())].into();
    let (plan, _, text) = checked(&roles, &inventory, &PlanOptions { waivers, ..free() });
    assert!(plan.waives(Refusal::UNASKED) && text.contains("await coord@node1"), "{text}");
    kill(&mut inventory, "store-hot@node2");
    assert!(checked(&roles, &inventory, &free()).0.applyable());
}

#[test]
fn an_unread_setting_of_an_instance_counts_only_where_that_is_selected() {
    let mut roles = example_roles();
    for role in &mut roles[1..3] {
        let (params, setting, value) = (Vec::new(), name("limit"), expr("1"));
        role.module.live =
            vec![LiveSetting { params, setting, value, when: None, each: true, by_entry: false, after_rollout: false }];
    }
    let mut inventory = converged(&platform_of(&roles));
    for instance in ["store-lead@node1", "store-hot@node1"] {
        answers(&mut inventory, "store").own.insert(id(instance), [(name("limit"), Err("closed".to_owned()))].into());
    }
    assert_eq!(checked(&roles, &inventory, &free()).0.outcome(), Outcome::Nothing);
    let roles = with_changed_store(roles);
    assert_eq!(names(&checked(&roles, &inventory, &only("store-hot@node1")).0), [Refusal::SETTING_UNREAD]);
    for other in ["store-lead@node1", "store-hot@node2"] {
        assert_eq!(names(&checked(&roles, &inventory, &only(other)).0), [""; 0], "{other}");
    }
}

#[test]
fn a_rejection_by_an_instance_that_is_not_selected_excuses_no_unread_setting() {
    let mut inventory = converged(&platform_of(&example_roles()));
    answers(&mut inventory, "store").settings.insert(name("moves"), Err("late".to_owned()));
    answers(&mut inventory, "store").ready.insert(id("store-hot@node1"), Verdict::rejected("wrong password"));
    assert_eq!(names(&checked(&example_roles(), &inventory, &only("store-hot@node2")).0), [Refusal::SETTING_UNREAD]);
}

#[test]
fn neither_a_repair_elsewhere_nor_another_waiver_excuses_an_unread_setting() {
    let mut inventory = converged(&platform_of(&example_roles()));
    answers(&mut inventory, "store").settings.insert(name("moves"), Err("late".to_owned()));
    let mut with_dead = inventory.clone();
    kill(&mut with_dead, "coord@node1");
    assert_eq!(names(&checked(&example_roles(), &with_dead, &free()).0), [Refusal::SETTING_UNREAD]);
    assert!(checked(&example_roles(), &with_dead, &only("coord@node1")).0.applyable());

    answers(&mut inventory, "store").ready.insert(id("store-hot@node1"), Verdict::unanswered("late"));
    let waivers = [(name(Refusal::UNASKED), "it is slow".to_owned())].into();
    let (plan, ..) = checked(&example_roles(), &inventory, &PlanOptions { waivers, ..free() });
    assert_eq!(names(&plan), [Refusal::SETTING_UNREAD]);
}

fn maintenance_of(hosts: &[&str], inventory: &Inventory) -> Plan {
    let targets = hosts.iter().map(ToString::to_string).collect();
    let request = MaintenanceRequest {
        work: Some(MaintenanceWork { targets, command: vec!["true".to_owned()], reboot: false }),
        number: None,
        controller_boot_id: None,
        command_within: Duration::ZERO,
        boot_within: Duration::ZERO,
        canary_only: false,
    };
    let options = PlanOptions { only: hosts.iter().map(|name| Target::Host(host(name))).collect(), ..free() };
    let platform = platform_of(&example_roles()[..1]);
    plan_maintenance(&PlanInput { platform: &platform, inventory, options: &options }, &request).plan
}

#[test]
fn a_maintenance_stops_a_silent_instance_only_if_its_service_can_spare_it() {
    let mut inventory = with_silent_coord();
    assert_eq!(maintenance_of(&["node1"], &inventory).outcome(), Outcome::Changes);
    assert_eq!(maintenance_of(&["node2"], &inventory).outcome(), Outcome::Refused);
    kill(&mut inventory, "coord@node2");
    for hosts in [&["node1"][..], &["node1", "node2"]] {
        assert_eq!(names(&maintenance_of(hosts, &inventory)), [Refusal::UNASKED], "{hosts:?}");
    }
}
