//! The plan of a restart of everything. It shows the canaries, the order and the batches by the same rules as any other
//! plan, and needs no connection to a host.

use crate::desired::{DesiredHost, FilePlace, Instance, Platform};
use crate::inventory::{
    FileObservation, HostObservation, InstanceObservation, Inventory, Observation, ProcessObservation, Running,
    SoftwareObservation, SupervisorObservation,
};
use crate::model::{Bundle, Digest};
use crate::plan::{Plan, PlanInput, PlanOptions, plan};

/// A plan that restarts everything, as if all hosts were as declared. It is shown and never applied.
pub fn rehearsal(platform: &Platform) -> Plan {
    let by_host = platform.by_host();
    let host = |host: &DesiredHost| {
        let instances = by_host.get(&host.name).map_or(&[][..], Vec::as_slice);
        (host.name.clone(), Observation::Seen(observed(host, instances)))
    };
    let inventory = Inventory { hosts: platform.hosts.values().map(host).collect(), ..Inventory::default() };
    plan(&PlanInput { platform, inventory: &inventory, options: &PlanOptions::default() }).0
}

/// A plan that restarts everything on the observed platform, with its current refusals and repairs. It is shown and
/// never applied.
pub fn rehearsal_on(platform: &Platform, inventory: &Inventory, options: &PlanOptions) -> Plan {
    let mut inventory = inventory.clone();
    let hosts = inventory.hosts.values_mut();
    let seen = hosts.filter_map(|host| if let Observation::Seen(host) = host { Some(host) } else { None });
    for instance in seen.flat_map(|host| host.instances.values_mut()) {
        if let ProcessObservation::Running(running) = &mut instance.process {
            running.restart_generation = older_than(&running.restart_generation);
        }
    }
    plan(&PlanInput { platform, inventory: &inventory, options }).0
}

/// A restart generation that differs from this one.
fn older_than(generation: &Digest) -> Digest {
    Digest::of_parts([b"before ".as_slice(), generation.to_string().as_bytes()])
}

/// A host as declared.
fn observed(host: &DesiredHost, instances: &[&Instance]) -> HostObservation {
    let config = host.supervisor.supervisord().map(|own| Digest::of(own.config.as_bytes()));
    HostObservation {
        prepared: true,
        user_exists: true,
        artifacts: host.software.values().flat_map(|software| &software.parts).map(Bundle::file_name).collect(),
        software: host.software.keys().map(|folder| (folder.clone(), SoftwareObservation::Intact)).collect(),
        supervisor: SupervisorObservation {
            pid: config.map(|_| 1),
            config,
            running_config: config,
            version: None,
            runs_as_other_user: false,
        },
        instances: instances
            .iter()
            .map(|instance| (instance.id.role.to_string(), started_before(host, instance)))
            .collect(),
        ..HostObservation::default()
    }
}

/// An instance as declared, whose process was started with an older generation.
fn started_before(host: &DesiredHost, instance: &Instance) -> InstanceObservation {
    let file = |file: &crate::desired::DesiredFile| {
        let (FilePlace::Generation(path) | FilePlace::Absolute(path)) = &file.place;
        (path.clone(), FileObservation { sha256: file.sha256, mode: file.mode, content: None })
    };
    let process = ProcessObservation::Running(Running {
        pid: 1,
        start_time: 0,
        uptime: 0,
        restart_generation: older_than(&instance.restart_generation),
        supervised: Some(host.supervisor.kind()),
        reload_owed: false,
        stranger: false,
    });
    InstanceObservation {
        current: Some(instance.content_generation),
        generations: vec![instance.content_generation],
        current_restart: Some(instance.restart_generation),
        files: instance.files.iter().map(file).collect(),
        process,
        has_data: true,
        software: instance.software.to_vec(),
        ..InstanceObservation::default()
    }
}
