//! What differs at one host.

use super::text::DiffCache;
use super::{AppliedDescription, Change, FileDiff, SupervisorChange, instance, kernel, packages};
use crate::desired::{DesiredHost, Instance, Platform, Supervisor, UNIT_FOLDER};
use crate::inventory::{HostObservation, Inventory, Observation, ProcessObservation, SoftwareObservation};
use crate::model::Bundle;
use crate::model::{Digest, InstanceId, RoleId};
use std::collections::BTreeSet;

/// Compares one host with its observation.
pub(super) fn compare(
    platform: &Platform,
    host: &DesiredHost,
    instances: &[&Instance],
    inventory: &Inventory,
    texts: &mut DiffCache,
    changes: &mut Vec<Change>,
    diffs: &mut Vec<FileDiff>,
) {
    let observed = match inventory.hosts.get(&host.name) {
        Some(Observation::Seen(observed)) => observed,
        Some(Observation::Unseen(_)) | None if host.idle => return,
        Some(Observation::Unseen(unseen)) => {
            changes.push(Change::Unobserved { host: host.name.clone(), why: unseen.why.clone() });
            return;
        }
        None => {
            let why = "it was not looked at".to_owned();
            changes.push(Change::Unobserved { host: host.name.clone(), why });
            return;
        }
    };
    if host.idle {
        // The host had roles before, and its supervisor may be left.
        let how = observed.supervisor.pid.map(|_| SupervisorChange::Superseded);
        changes.extend(how.map(|how| Change::Supervisor { host: host.name.clone(), how }));
    } else {
        folders(host, instances, observed, changes);
        description(platform, host, observed, changes);
        software(host, observed, changes);
    }
    left_behind(platform, host, observed, changes);
    changes.extend(kernel::compare(host, instances, observed));
    changes.extend(packages::compare(host, instances, observed));
    for wanted in instances {
        instance::compare(host, wanted, observed, inventory, texts, changes, diffs);
    }
    for (role, found) in &observed.instances {
        if instances.iter().any(|wanted| wanted.id.role.as_str() == role) {
            continue;
        }
        let running = matches!(found.process, ProcessObservation::Running(_));
        let id = RoleId::new(role).map(|role| InstanceId::new(role, host.name.clone()));
        changes.push(match id.ok().and_then(|id| platform.removed.get(&id)) {
            Some(one) => {
                let (instance, service, drained) = (one.id.clone(), one.service.clone(), found.drained && !running);
                Change::Leaving { instance, service, running, drained }
            }
            None => Change::Orphan { host: host.name.clone(), role: role.clone(), running },
        });
    }
    let kept = observed.leftover_data.iter().map(|role| Change::Kept { host: host.name.clone(), role: role.clone() });
    changes.extend(kept);
}

fn folders(host: &DesiredHost, instances: &[&Instance], observed: &HostObservation, changes: &mut Vec<Change>) {
    let mut missing = Vec::new();
    if !observed.prepared {
        missing.push(host.prefix.clone());
    }
    if let Some(user) = host.user.as_ref().filter(|_| !observed.user_exists) {
        missing.push(format!("user {user}"));
    }
    missing.extend(observed.facts.missing_users.iter().map(|user| format!("user {user}")));
    missing.extend(instances.iter().filter_map(|wanted| link(wanted, observed)));
    if !missing.is_empty() {
        changes.push(Change::Unprepared { host: host.name.clone(), missing });
    }
    if observed.prepared && !observed.unprotected.is_empty() {
        changes.push(Change::Unprotected { host: host.name.clone(), paths: observed.unprotected.clone() });
    }
    let is = &observed.supervisor;
    let how = match &host.supervisor {
        Supervisor::Supervisord(_) if is.pid.is_none() => Some(SupervisorChange::Down),
        Supervisor::Supervisord(own) if is.config != Some(Digest::of(own.config.as_bytes())) => {
            Some(SupervisorChange::Config)
        }
        Supervisor::Systemd if is.pid.is_some() => Some(SupervisorChange::Superseded),
        Supervisor::Supervisord(_) | Supervisor::Systemd => None,
    };
    changes.extend(how.map(|how| Change::Supervisor { host: host.name.clone(), how }));
    boot(host, observed, changes);
}

/// The platform's description. A host that is not prepared gets it with everything else.
fn description(platform: &Platform, host: &DesiredHost, observed: &HostObservation, changes: &mut Vec<Change>) {
    let Some(declared) = platform.description.as_ref().filter(|_| observed.prepared) else { return };
    let carried = observed.description.as_ref();
    if !host.carries_description {
        changes.extend(carried.map(|_| Change::UnwantedDescription { host: host.name.clone() }));
    } else if carried.is_none_or(|record| record.meaning != declared.record.meaning) {
        let applied = carried.map(|record| AppliedDescription { by: record.by.clone(), at: record.at.clone() });
        changes.push(Change::Description { host: host.name.clone(), applied });
    }
}

/// The missing link to a data folder that stays in its place.
fn link(wanted: &Instance, observed: &HostObservation) -> Option<String> {
    let adopts = wanted.adopts.as_ref()?;
    let data = adopts.data.as_ref()?;
    let adoption = observed.instances.get(wanted.id.role.as_str()).and_then(|one| one.adoption.as_ref());
    let linked = adoption.and_then(|adoption| adoption.linked.as_ref());
    (linked != Some(data)).then(|| format!("{} -> {data}", adopts.link))
}

/// The files that start everything at boot, and keep needrestart away. A unit that may not be written is no difference; the
/// plan warns of it.
fn boot(host: &DesiredHost, observed: &HostObservation, changes: &mut Vec<Change>) {
    let digest = |text: &String| Digest::of(text.as_bytes());
    let mut compare = |path: String, from: Option<Digest>, to: Option<Digest>, same: bool| {
        if from != to || !same {
            changes.push(Change::Boot { host: host.name.clone(), path, from, to });
        }
    };
    let script = host.boot.as_ref().map(|boot| digest(&boot.script));
    compare(format!("{}/bin/boot", host.prefix), observed.init.script, script, true);
    if observed.may_write_units() {
        let (unit, init) = (host.boot_unit(), &observed.init);
        let wanted = host.boot.as_ref().map(|boot| digest(&boot.unit));
        let is = init.units.get(&unit).copied();
        compare(format!("{UNIT_FOLDER}/{unit}"), is, wanted, init.enabled == wanted.is_some());
        if init.has_needrestart {
            let exemption = host.needrestart_exemption().map(|text| Digest::of(text.as_bytes()));
            compare(host.needrestart_file(), init.exemption, exemption, true);
        }
    }
}

fn software(host: &DesiredHost, observed: &HostObservation, changes: &mut Vec<Change>) {
    // Software without parts is the host's own (`system`): it is observed when it is locked, and never assembled.
    for (folder, software) in host.software.iter().filter(|(_, software)| !software.parts.is_empty()) {
        let (host, folder) = (host.name.clone(), folder.clone());
        match observed.software.get(&folder) {
            Some(SoftwareObservation::Intact) => {}
            Some(SoftwareObservation::Damaged(paths)) => {
                changes.push(Change::SoftwareDamaged { host, folder, paths: paths.clone() });
            }
            None => {
                let lacking = software.parts.iter().filter(|part| !observed.artifacts.contains(&part.file_name()));
                let bytes = lacking.map(|part| part.size).sum();
                changes.push(Change::SoftwareMissing { host, folder, bytes });
            }
        }
    }
}

/// Unfinished transfers of artifacts that the host still lacks. The next transfer continues them, or deletes them.
fn begun(host: &DesiredHost, observed: &HostObservation) -> BTreeSet<String> {
    let lacking = host.software.iter().filter(|(folder, _)| !observed.software.contains_key(*folder));
    let parts = lacking.flat_map(|(_, software)| &software.parts).map(Bundle::file_name);
    parts.filter(|name| !observed.artifacts.contains(name)).map(|name| format!("install/.tmp-{name}")).collect()
}

fn left_behind(platform: &Platform, host: &DesiredHost, observed: &HostObservation, changes: &mut Vec<Change>) {
    let begun = begun(host, observed);
    let mut paths: Vec<String> = observed.debris.iter().filter(|path| !begun.contains(*path)).cloned().collect();
    if !paths.is_empty() {
        paths.sort();
        changes.push(Change::Debris { host: host.name.clone(), paths });
    }
    for (name, record) in observed.undo.iter().filter(|(_, record)| record.belongs_on(&host.name, platform)) {
        changes.push(Change::UndoLeft {
            service: record.service.clone(),
            host: host.name.clone(),
            record: name.clone(),
            setting: record.trial.as_ref().map_or(&record.setting, |trial| &trial.written).clone(),
            on_trial: record.trial.is_some(),
            value: record.value.clone(),
        });
    }
}
