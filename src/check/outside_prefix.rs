//! Everything that is written outside the prefix is in the plan's list of changes: units of instances, the unit that
//! starts them at boot, kernel settings and packages. The latter two are also needed there, and `allow` lists them.

use super::Violation;
use super::reading::Reading;
use crate::desired::{DesiredHost, FilePlace, HostRequirement, Instance, UNIT_FOLDER};
use crate::diff::Change;
use crate::inventory::HostObservation;
use crate::model::{Digest, HostName, RequirementKind, SupervisorKind};
use crate::plan::{Action, Roll, Step, StepKind};
use std::collections::BTreeSet;

/// Files outside the prefix that the plan lists.
type ListedFiles<'a> = BTreeSet<(&'a HostName, &'a str)>;

pub(super) fn judge(reading: &Reading<'_>, violations: &mut Vec<Violation>) {
    let later_changes = reading.plan.later.iter().flat_map(|later| &later.changes);
    let listed: ListedFiles<'_> = reading.plan.changes.iter().chain(later_changes).filter_map(listed_file).collect();
    for (number, step) in reading.plan.steps.iter().enumerate() {
        let host_file = match &step.kind {
            StepKind::Supervise { host } => {
                unlisted_boot_unit(reading, host, &listed).or_else(|| unlisted_exemption(reading, host, &listed))
            }
            StepKind::Provide { host, keep, set } => {
                for (name, value) in
                    keep.iter().chain(set).filter(|(name, value)| !may_set(reading, host, name, **value))
                {
                    let (step, host, name) = (step.id.0.clone(), host.clone(), name.clone());
                    violations.push(Violation::NotAllowed { step, host, name, value: *value });
                }
                let path = reading.platform.hosts.get(host).map_or_default(DesiredHost::kernel_file);
                (!listed.contains(&(host, path.as_str()))).then(|| (host.clone(), path))
            }
            StepKind::Install { host, packages } => {
                for (package, programs) in packages {
                    if !may_install(reading, host, package, programs) {
                        let (step, host, package) = (step.id.0.clone(), host.clone(), package.clone());
                        violations.push(Violation::PackageNotAllowed { step, host, package });
                    }
                }
                if installs_too_late(reading, number, host) {
                    violations.push(Violation::InstallsTooLate { step: step.id.0.clone(), host: host.clone() });
                }
                None
            }
            _ => None,
        };
        let units = step.kind.rolls().iter().filter_map(|roll| unlisted_unit(reading, step, roll, &listed));
        let masks = step.kind.rolls().iter().filter_map(|roll| unlisted_mask(reading, roll, &listed));
        for (host, path) in units.chain(masks).chain(host_file) {
            violations.push(Violation::UnlistedFile { step: step.id.0.clone(), host, path });
        }
    }
}

/// The requirements of a host's instances that `allow` lists.
fn allowed_requirements<'a>(reading: &Reading<'a>, host: &HostName) -> impl Iterator<Item = &'a HostRequirement> {
    let instances = reading.platform.declared.values().filter(move |instance| instance.id.host == *host);
    instances.flat_map(|instance| instance.requirements.iter()).filter(|requirement| requirement.allowed)
}

/// Whether an instance on a host needs a kernel setting, and the value is enough for all of them.
fn may_set(reading: &Reading<'_>, host: &HostName, setting: &str, value: u64) -> bool {
    let mut is_needed = false;
    let is_enough = allowed_requirements(reading, host).all(|requirement| match &requirement.kind {
        RequirementKind::Sysctl { name, at_least, at_most } if name == setting => {
            is_needed = true;
            at_least.is_none_or(|least| value >= least) && at_most.is_none_or(|most| value <= most)
        }
        _ => true,
    });
    is_needed && is_enough
}

/// Whether a host lacks the programs of a package, needs them, and has the package in the list of changes.
fn may_install(reading: &Reading<'_>, host: &HostName, package: &str, programs: &BTreeSet<String>) -> bool {
    let lacks_programs = |seen: &HostObservation| {
        let is_missing = |name: &String| seen.facts.commands.get(name) == Some(&false);
        seen.uid == 0 && seen.facts.installs == Some(true) && programs.iter().all(is_missing)
    };
    let of_host = reading.platform.hosts.get(host).into_iter().flat_map(DesiredHost::own_requirements);
    let allowed = allowed_requirements(reading, host).chain(of_host.filter(|need| need.allowed));
    let needed: BTreeSet<&str> = allowed
        .filter_map(|requirement| match &requirement.kind {
            RequirementKind::Command { name, package: Some(known) } if known == package => Some(name.as_str()),
            _ => None,
        })
        .collect();
    let is_listed = |change: &Change| match change {
        Change::Packages { host: listed_host, packages } => {
            listed_host == host && packages.get(package).is_some_and(|listed| programs.is_subset(listed))
        }
        _ => false,
    };
    let are_needed = !programs.is_empty() && programs.iter().all(|name| needed.contains(name.as_str()));
    are_needed && reading.host(host).is_some_and(lacks_programs) && reading.plan.changes.iter().any(is_listed)
}

/// Whether the supervisor or an instance of a host may start before its packages are installed.
fn installs_too_late(reading: &Reading<'_>, number: usize, host: &HostName) -> bool {
    let starts_there = |step: &Step| match &step.kind {
        StepKind::Supervise { host: supervised } => supervised == host,
        kind => kind.rolls().iter().any(|roll| roll.instance.host == *host && roll.starts()),
    };
    let mut starts = reading.plan.steps.iter().enumerate().filter(|(_, step)| starts_there(step));
    starts.any(|(start, _)| !reading.order.is_before(number, start))
}

/// The file outside the prefix that a change names.
fn listed_file(change: &Change) -> Option<(&HostName, &str)> {
    match change {
        Change::Unit { instance, path, .. } | Change::OldUnit { instance, path, .. } => Some((&instance.host, path)),
        Change::Boot { host, path, .. } | Change::Kernel { host, path, .. } => Some((host, path)),
        _ => None,
    }
}

/// The unit that a switch to the declared generation writes, unless the host has it or the plan lists it.
fn unlisted_unit(
    reading: &Reading<'_>,
    step: &Step,
    roll: &Roll,
    listed: &ListedFiles<'_>,
) -> Option<(HostName, String)> {
    let declared = reading.declared(step, &roll.instance)?;
    let switches_to_declared =
        |action: &Action| matches!(action, Action::Switch { to, .. } if *to == declared.content_generation);
    let unit = unit_digest(declared).filter(|_| roll.actions.iter().any(switches_to_declared))?;
    let host = &roll.instance.host;
    let observed = reading.host(host).and_then(|seen| seen.init.units.get(&declared.unit));
    let path = format!("{UNIT_FOLDER}/{}", declared.unit);
    (observed != Some(&unit) && !listed.contains(&(host, path.as_str()))).then(|| (host.clone(), path))
}

/// The link that masks a unit, unless the host has it or the plan lists it.
fn unlisted_mask(reading: &Reading<'_>, roll: &Roll, listed: &ListedFiles<'_>) -> Option<(HostName, String)> {
    let name = roll.actions.iter().find_map(|action| match action {
        Action::MaskUnit { unit, .. } => Some(unit),
        _ => None,
    })?;
    let observed = reading.instance(&roll.instance).and_then(|seen| seen.old_unit());
    let is_masked = observed.is_some_and(|unit| unit.name == *name && !unit.may_start);
    let (host, path) = (&roll.instance.host, format!("{UNIT_FOLDER}/{name}"));
    (!is_masked && !listed.contains(&(host, path.as_str()))).then(|| (host.clone(), path))
}

/// The digest of the unit in an instance's generation.
fn unit_digest(declared: &Instance) -> Option<Digest> {
    let is_unit =
        |place: &FilePlace| matches!(place, FilePlace::Generation(path) if path == SupervisorKind::Systemd.entry());
    declared.files.iter().find(|file| is_unit(&file.place)).map(|file| file.sha256)
}

/// The unit that starts everything at boot, unless the host has it or the plan lists it.
fn unlisted_boot_unit(reading: &Reading<'_>, host: &HostName, listed: &ListedFiles<'_>) -> Option<(HostName, String)> {
    let declared = reading.platform.hosts.get(host)?;
    let seen = reading.host(host).filter(|seen| seen.may_write_units())?;
    let name = declared.boot_unit();
    let unit = declared.boot.as_ref().map(|boot| Digest::of(boot.unit.as_bytes()));
    let is_there = seen.init.units.get(&name).copied() == unit && seen.init.enabled == unit.is_some();
    let path = format!("{UNIT_FOLDER}/{name}");
    (!is_there && !listed.contains(&(host, path.as_str()))).then(|| (host.clone(), path))
}

/// The file that keeps needrestart from our units, unless the host has it or the plan lists it.
fn unlisted_exemption(reading: &Reading<'_>, host: &HostName, listed: &ListedFiles<'_>) -> Option<(HostName, String)> {
    let declared = reading.platform.hosts.get(host)?;
    let seen = reading.host(host).filter(|seen| seen.may_write_units() && seen.init.has_needrestart)?;
    let is_there = seen.init.exemption == declared.needrestart_exemption().map(|text| Digest::of(text.as_bytes()));
    let path = declared.needrestart_file();
    (!is_there && !listed.contains(&(host, path.as_str()))).then(|| (host.clone(), path))
}
