//! What would be observed on hosts that are empty, or that run a platform as it is declared.

use crate::desired::{DesiredFile, DesiredHost, FilePlace, Instance, Platform};
use crate::inventory::{
    Extract, FileObservation, HostObservation, InstanceObservation, Inventory, Observation, ProcessObservation,
    Running, ServiceObservation, SoftwareObservation, SupervisorObservation, Verdict,
};
use crate::model::{Bundle, Digest, HostName};
use std::collections::{BTreeMap, BTreeSet};

/// Hosts with 16 GiB of memory, and nothing on them.
pub fn empty_hosts(platform: &Platform) -> Inventory {
    let empty = |name: &HostName| {
        let (boot_id, memory) = (format!("boot of {name}"), 16 << 30);
        let host =
            HostObservation { ssh_client: true, boot_id, memory, user_exists: true, ..HostObservation::default() };
        (name.clone(), Observation::Seen(host))
    };
    Inventory { hosts: platform.hosts.keys().map(empty).collect(), ..Inventory::default() }
}

/// Every instance as it is declared: running, ready and healthy. No setting of a service was read.
pub fn converged(platform: &Platform) -> Inventory {
    let mut inventory = empty_hosts(platform);
    let mut by_host = platform.by_host();
    for (name, host) in &platform.hosts {
        let Some(Observation::Seen(seen)) = inventory.hosts.get_mut(name) else { continue };
        let instances = by_host.remove(name).unwrap_or_default();
        let own = host.supervisor.supervisord();
        let config = own.map(|own| Digest::of(own.config.as_bytes()));
        let version = own.map(|own| own.version.to_string());
        seen.prepared = true;
        seen.supervisor = SupervisorObservation {
            pid: own.map(|_| 100),
            config,
            running_config: config,
            version,
            runs_as_other_user: false,
        };
        seen.software = host.software.keys().map(|folder| (folder.clone(), SoftwareObservation::Intact)).collect();
        seen.artifacts = host.software.values().flat_map(|software| &software.parts).map(Bundle::file_name).collect();
        seen.instances =
            (200..).zip(instances).map(|(pid, one)| (one.id.role.to_string(), running(one, host, pid))).collect();
    }
    let holds = Verdict::yes("yes");
    for service in platform.services.values() {
        let ready = service.instances.iter().map(|id| (id.clone(), holds.clone())).collect();
        let observed = ServiceObservation { ready, healthy: Some(holds.clone()), ..ServiceObservation::default() };
        inventory.services.insert(service.name.clone(), observed);
    }
    inventory
}

fn running(instance: &Instance, host: &DesiredHost, pid: u32) -> InstanceObservation {
    let observed = |file: &DesiredFile| {
        let content = (!file.secret).then(|| file.content.to_string());
        (file.path().to_owned(), FileObservation { sha256: file.sha256, mode: file.mode, content })
    };
    let extract =
        |file: &DesiredFile| Some((file.path().to_owned(), Extract::of(instance, file.path(), &file.content)?));
    let in_generation = instance.files.iter().filter(|file| matches!(file.place, FilePlace::Generation(_)));
    InstanceObservation {
        on_trial: false,
        tls: None,
        applied: in_generation.map(|file| (file.path().to_owned(), file.sha256)).collect(),
        current: Some(instance.content_generation),
        generations: vec![instance.content_generation],
        current_restart: Some(instance.restart_generation),
        files: instance.files.iter().map(observed).collect(),
        extracts: instance.files.iter().filter(|file| file.secret).filter_map(extract).collect(),
        process: ProcessObservation::Running(Running {
            pid,
            start_time: 1000,
            uptime: 93_784,
            restart_generation: instance.restart_generation,
            supervised: Some(host.supervisor.kind()),
            reload_owed: false,
            stranger: false,
        }),
        adoption: None,
        about: Some(instance.about()),
        parts: BTreeMap::new(),
        moving: false,
        older: Vec::new(),
        drained: false,
        held: None,
        previous: None,
        has_data: true,
        found: BTreeSet::new(),
        software: instance.software.to_vec(),
    }
}
