//! Plans with systemd: moves, what is refused, and what starts at boot.

use super::super::*;
use super::world::*;
use super::{made, told};
use crate::check::{Violation, check};
use crate::desired::{Boot, DesiredFile, FilePlace, Platform, Supervisor};
use crate::diff::Change;
use crate::inventory::{InitObservation, Inventory};
use crate::model::{Digest, OnChange, SupervisorKind};

/// The same platform, supervised by systemd.
fn to_systemd(platform: &Platform) -> Platform {
    let mut platform = platform.clone();
    for host in platform.hosts.values_mut() {
        host.supervisor = Supervisor::Systemd;
        host.boot = Some(Boot { script: "start".to_owned(), unit: "[Service]\n".to_owned() });
    }
    for one in platform.declared.values_mut() {
        let content = format!("unit of {}\n", one.id);
        let place = FilePlace::Generation(SupervisorKind::Systemd.entry().to_owned());
        let unit = DesiredFile::new(place, content, OnChange::Restart);
        one.files = one.files.iter().cloned().chain([unit]).collect();
        for generation in [&mut one.content_generation, &mut one.restart_generation] {
            *generation = Digest::of(format!("{generation} under systemd").as_bytes());
        }
    }
    platform
}

/// Hosts that have booted with systemd, and where we are root.
fn booted(mut inventory: Inventory) -> Inventory {
    for host in ["node1", "node2", "node3"] {
        at(&mut inventory, host).init.systemd = true;
    }
    inventory
}

/// Everything runs under systemd as declared.
fn supervised(platform: &Platform) -> Inventory {
    let mut inventory = booted(converged(platform));
    for (name, host) in &platform.hosts {
        let boot = host.boot.as_ref().expect("it boots");
        let here = platform.declared.values().filter(|one| one.id.host == *name);
        let unit = |one: &crate::desired::Instance| (one.unit.clone(), one.files.last().expect("the unit").sha256);
        let own = (host.boot_unit(), Digest::of(boot.unit.as_bytes()));
        let seen = at(&mut inventory, name.as_str());
        seen.supervisor.pid = None;
        seen.init = InitObservation {
            systemd: true,
            units: here.map(unit).chain([own]).collect(),
            enabled: true,
            script: Some(Digest::of(boot.script.as_bytes())),
            ..InitObservation::default()
        };
    }
    for id in platform.declared.keys() {
        process(&mut inventory, &id.to_string()).supervised = Some(SupervisorKind::Systemd);
    }
    inventory
}

fn checked(platform: &Platform, inventory: &Inventory) -> Plan {
    let (plan, _) = made(platform, inventory, &PlanOptions::default());
    assert_eq!(check(&plan, platform, inventory), vec![], "{}", told(&plan));
    plan
}

#[test]
fn a_move_to_systemd_starts_with_a_canary_and_retires_the_old_supervisor() {
    let before = platform_of(&example_roles());
    let after = to_systemd(&before);
    let plan = checked(&after, &booted(converged(&before)));
    let told = told(&plan);
    let outside: usize = plan.changes.iter().filter(|change| matches!(change, Change::Unit { .. })).count();
    assert_eq!(outside, after.declared.len(), "every unit is listed");
    assert!(told.contains("[Canary]") && !told.contains("unsupervised") && !told.contains("[Repair]"), "{told}");
    let place =
        |what: &str| told.lines().position(|line| line.starts_with(what)).unwrap_or_else(|| panic!("{what}\n{told}"));
    let last = told.lines().enumerate().filter(|(_, line)| line.starts_with('[')).last().expect("a roll").0;
    assert!(place("supervise node1") < last && last < place("retire node1"), "{told}");
    assert!(checked(&after, &supervised(&after)).steps.is_empty(), "and then nothing is left");
}

#[test]
fn instances_under_the_wrong_supervisor_restart_canary_first() {
    let platform = to_systemd(&platform_of(&example_roles()));
    let mut inventory = supervised(&platform);
    process(&mut inventory, "coord@node2").supervised = Some(SupervisorKind::Supervisord);
    let told = told(&checked(&platform, &inventory));
    assert!(told.contains("[Canary] roll coord@node2: safe?") && told.contains(" stop start "), "{told}");
}

#[test]
fn a_supervisor_with_other_processes_is_not_retired() {
    let before = platform_of(&example_roles());
    let after = to_systemd(&before);
    let mut inventory = booted(converged(&before));
    let orphan = of(&mut inventory, "coord@node1").clone();
    at(&mut inventory, "node1").instances.insert("old".to_owned(), orphan);
    let told = told(&checked(&after, &inventory));
    assert!(!told.contains("retire node1") && told.contains("retire node2"), "{told}");
}

#[test]
fn a_unit_that_differs_is_put_back_without_a_restart() {
    let platform = to_systemd(&platform_of(&example_roles()));
    let mut inventory = supervised(&platform);
    let unit = platform.declared[&id("coord@node1")].unit.clone();
    at(&mut inventory, "node1").init.units.insert(unit, Digest::of(b"by hand"));
    let plan = checked(&platform, &inventory);
    let told = told(&plan);
    assert!(told.contains("place coord@node1: switch\n") && plan.summary.restarts == 0, "{told}");
}

#[test]
fn moving_to_systemd_needs_root_and_a_host_booted_with_systemd() {
    let mut platform = to_systemd(&platform_of(&example_roles()));
    let refused = |platform: &Platform, inventory: &Inventory| {
        let (plan, _) = made(platform, inventory, &PlanOptions::default());
        plan.standing_refusals().map(|one| format!("{}: {}", one.name, one.message)).collect::<Vec<_>>().join("\n")
    };
    let mut inventory = empty(&platform);
    assert!(refused(&platform, &inventory).contains("supervisor: node1 has not booted with systemd"));
    for host in ["node1", "node2", "node3"] {
        let seen = at(&mut inventory, host);
        (seen.init.systemd, seen.uid) = (true, 1000);
    }
    assert!(refused(&platform, &inventory).contains("only root can write systemd units"));
    let own = platform_of(&example_roles());
    for (name, host) in &mut platform.hosts {
        host.supervisor = own.hosts[name].supervisor.clone();
    }
    let (plan, _) = made(&platform, &inventory, &PlanOptions::default());
    let warned = plan.warnings.iter().any(|one| one.message.contains("@reboot /bin/sh /hosts/node1/bin/boot"));
    assert!(plan.applyable() && warned, "{:?}", plan.warnings);
    let units = |change: &&Change| matches!(change, Change::Boot { path, .. } if path.starts_with("/etc/"));
    assert_eq!(plan.changes.iter().filter(units).count(), 0, "what can't be written is no difference");
}

#[test]
fn a_unit_that_the_plan_does_not_list_is_found() {
    let before = platform_of(&example_roles());
    let after = to_systemd(&before);
    let inventory = booted(converged(&before));
    let (mut plan, _) = made(&after, &inventory, &PlanOptions::default());
    plan.changes.retain(|change| !matches!(change, Change::Unit { .. } | Change::Boot { .. }));
    let found = check(&plan, &after, &inventory);
    let unlisted = |wanted: &str| {
        found.iter().any(|one| matches!(one, Violation::UnlistedFile { path, .. } if path.ends_with(wanted)))
    };
    assert!(unlisted(":coord.service") && unlisted(":node1.service"), "{found:?}");
}

#[test]
fn a_supervisor_with_an_outdated_configuration_causes_a_warning() {
    let platform = platform_of(&example_roles());
    let mut inventory = converged(&platform);
    at(&mut inventory, "node1").supervisor.running_config = Some(Digest::of(b"older"));
    let (plan, _) = made(&platform, &inventory, &PlanOptions::default());
    let told = plan.warnings.iter().any(|one| one.message.contains("node1") && one.message.contains("still runs with"));
    assert!(told && plan.steps.is_empty(), "{:?}", plan.warnings);
}
