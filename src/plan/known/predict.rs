//! The inventory as it will be after a round: the next one is planned on that.

use super::certificates;
use crate::desired::{DesiredHost, FilePlace, Instance, Platform, Supervisor};
use crate::inventory::{
    Extract, FileObservation, HostObservation, InstanceObservation, Inventory, Observation, ProcessObservation,
    Running, SoftwareObservation, SupervisorObservation,
};
use crate::model::{Digest, InstanceId, ServiceName, SupervisorKind};
use std::collections::BTreeSet;

/// The inventory with these services as a round leaves them. The next round is about them alone, so nothing else is
/// predicted.
pub(in crate::plan) fn after(
    platform: &Platform,
    inventory: &Inventory,
    services: &BTreeSet<ServiceName>,
) -> Inventory {
    let mut predicted = inventory.clone();
    for (name, seen) in &mut predicted.hosts {
        let (Observation::Seen(host), Some(declared)) = (seen, platform.hosts.get(name)) else { continue };
        (host.prepared, host.user_exists, host.closed) = (true, true, None);
        host.facts.missing_users.clear();
        host.undo.clear();
        host.debris.clear();
        host.unprotected.clear();
        host.software.extend(declared.software.keys().map(|folder| (folder.clone(), SoftwareObservation::Intact)));
        if let Supervisor::Supervisord(own) = &declared.supervisor {
            let config = Some(Digest::of(own.config.as_bytes()));
            let pid = host.supervisor.pid.or(Some(1));
            host.supervisor =
                SupervisorObservation { pid, config, running_config: config, version: None, runs_as_other_user: false };
        }
    }
    for instance in platform.declared.values().filter(|instance| services.contains(&instance.service)) {
        let (Some(Observation::Seen(host)), Some(declared_host)) =
            (predicted.hosts.get_mut(&instance.id.host), platform.hosts.get(&instance.id.host))
        else {
            continue;
        };
        let role = instance.id.role.to_string();
        let before = host.instances.remove(&role).unwrap_or_default();
        place_unit(host, declared_host, instance);
        let tls = certificates::predicted(instance, &before, inventory.observed_at);
        host.instances.insert(role, InstanceObservation { tls, ..running_instance(declared_host, instance, before) });
    }
    // A service goes on with its next phase only after its removals.
    for id in platform.removed.values().filter(|instance| services.contains(&instance.service)).map(|one| &one.id) {
        if let Some(Observation::Seen(host)) = predicted.hosts.get_mut(&id.host) {
            host.instances.remove(id.role.as_str());
        }
    }
    for (name, answers) in predicted.services.iter_mut().filter(|(name, _)| services.contains(*name)) {
        let is_member = |id: &InstanceId| platform.instance(id).is_some_and(|instance| instance.service == *name);
        answers.ready.retain(|id, _| !is_member(id));
        answers.healthy = None;
        answers.settings.clear();
        answers.own.clear();
    }
    predicted
}

/// An instance that runs as declared.
pub fn running_instance(host: &DesiredHost, instance: &Instance, before: InstanceObservation) -> InstanceObservation {
    let file = |file: &crate::desired::DesiredFile| {
        let (FilePlace::Generation(path) | FilePlace::Absolute(path)) = &file.place;
        let content = (!file.secret).then(|| file.content.to_string());
        (path.clone(), FileObservation { sha256: file.sha256, mode: file.mode, content })
    };
    let extract = |file: &crate::desired::DesiredFile| {
        Some((file.path().to_owned(), Extract::of(instance, file.path(), &file.content)?))
    };
    let (pid, start_time) = match &before.process {
        ProcessObservation::Running(running) => (running.pid, running.start_time),
        _ => (1, 0),
    };
    let running = Running {
        pid,
        start_time,
        uptime: 0,
        restart_generation: instance.restart_generation,
        supervised: Some(host.supervisor.kind()),
        reload_owed: false,
        stranger: false,
    };
    let mut generations = before.generations;
    generations.insert(0, instance.content_generation);
    InstanceObservation {
        current: Some(instance.content_generation),
        generations,
        current_restart: Some(instance.restart_generation),
        files: instance.files.iter().map(file).collect(),
        extracts: instance.files.iter().filter(|file| file.secret).filter_map(extract).collect(),
        process: ProcessObservation::Running(running),
        has_data: true,
        software: instance.software.to_vec(),
        ..InstanceObservation::default()
    }
}

/// The unit outside the prefix, as a switch leaves it.
fn place_unit(host: &mut HostObservation, declared: &DesiredHost, instance: &Instance) {
    let entry = SupervisorKind::Systemd.entry();
    let unit = instance.files.iter().find(|file| matches!(&file.place, FilePlace::Generation(path) if path == entry));
    match unit.filter(|_| declared.supervisor.kind() == SupervisorKind::Systemd) {
        Some(unit) => _ = host.init.units.insert(instance.unit.clone(), unit.sha256),
        None => _ = host.init.units.remove(&instance.unit),
    }
}
