//! The observation of a simulated machine.

use super::machine::{BY_HAND, Generation, INIT, SimInstance, SimMachine};
use crate::desired::{FilePlace, Instance};
use crate::host::ObservationRequest;
use crate::inventory::{
    DataCopy, Extract, FileObservation, HostFacts, HostObservation, InitObservation, InstanceObservation, Previous,
    ProcessObservation, Running, SupervisorObservation,
};
use crate::model::{Digest, SupervisorKind};
use std::collections::{BTreeMap, BTreeSet};

/// Observes one machine.
pub(super) fn observe(machine: &SimMachine, wanted: &ObservationRequest) -> HostObservation {
    let instance = |(role, simulated): (&String, &SimInstance)| {
        let declared = wanted.instances.iter().find(|declared| declared.id.role.as_str() == role);
        (role.clone(), look(machine, simulated, declared.map(AsRef::as_ref)))
    };
    HostObservation {
        ssh_client: true,
        boot_id: machine.boot_id(),
        uid: 0,
        memory: 1 << 40,
        closed: None,
        prepared: machine.prepared,
        user_exists: machine.prepared || wanted.host.user.is_none(),
        artifacts: machine.artifacts.clone(),
        software: machine.software.clone(),
        instances: machine.instances.iter().map(instance).collect(),
        supervisor: SupervisorObservation {
            pid: machine.supervisor,
            config: machine.supervisor_config,
            running_config: machine.supervisor_config.filter(|_| machine.supervisor.is_some()),
            version: None,
            runs_as_other_user: false,
        },
        init: init(machine),
        facts: HostFacts {
            processor: machine.processor.clone(),
            c_library: machine.c_library.clone(),
            sysctl: machine.kernel.clone(),
            next_boot_settings: machine.kept.clone(),
            commands: machine.commands.clone(),
            installs: Some(true),
            copies: copies(machine, wanted),
            ..HostFacts::default()
        },
        run: None,
        undo: machine.undo.clone(),
        leftover_data: machine.left_data.clone(),
        traces: machine.traces(),
        maintenance: machine.maintenance.clone(),
        description: machine.description.clone(),
        debris: machine.debris.iter().cloned().collect(),
        unprotected: Vec::new(),
    }
}

/// Data that has to be copied to the declared folders.
fn copies(machine: &SimMachine, wanted: &ObservationRequest) -> BTreeMap<String, Vec<DataCopy>> {
    let copy = |declared: &std::sync::Arc<Instance>| {
        let simulated = machine.instances.get(declared.id.role.as_str())?;
        let from = &simulated.generation(&simulated.current?)?.data;
        let moves = *from != declared.data_dir && simulated.data.contains_key(from);
        let copy = || DataCopy { from: from.clone(), to: declared.data_dir.clone(), size: 1 << 20 };
        moves.then(|| (declared.id.role.to_string(), vec![copy()]))
    };
    wanted.instances.iter().filter_map(copy).collect()
}

/// When a process was started, in ticks.
pub(super) fn start_time(pid: u32) -> u64 {
    u64::from(pid) * 1000
}

fn init(machine: &SimMachine) -> InitObservation {
    let boot = machine.boot.as_ref();
    let units = machine.units.iter().map(|(name, digest)| (name.clone(), *digest));
    InitObservation {
        systemd: true,
        units: units.chain(boot.map(|(name, _, unit)| (name.clone(), *unit))).collect(),
        enabled: boot.is_some(),
        script: boot.map(|(_, script, _)| *script),
        ..InitObservation::default()
    }
}

fn look(machine: &SimMachine, simulated: &SimInstance, declared: Option<&Instance>) -> InstanceObservation {
    let current = simulated.current.and_then(|current| simulated.generation(&current));
    let texts = current.map_or_default(|generation| generation.files.clone());
    let files = texts.iter().chain(&simulated.placed).map(|(path, file)| (path.clone(), seen(path, file, declared)));
    let files: BTreeMap<String, FileObservation> = files.collect();
    let extract = |(path, (_, _, text)): (&String, &(Digest, u32, String))| {
        let declared = declared.filter(|declared| simulated.current != Some(declared.content_generation))?;
        files.get(path).filter(|file| file.content.is_none())?;
        Some((path.clone(), Extract::of(declared, path, text)?))
    };
    let extracts = texts.iter().filter_map(extract).collect();
    let process = match (&simulated.process, &simulated.dead) {
        (Some(process), _) => ProcessObservation::Running(Running {
            pid: process.pid,
            start_time: start_time(process.pid),
            uptime: process.started.elapsed().as_secs(),
            restart_generation: process.restart,
            supervised: match process.parent {
                INIT => Some(SupervisorKind::Systemd),
                BY_HAND => None,
                parent => (machine.supervisor == Some(parent)).then_some(SupervisorKind::Supervisord),
            },
            reload_owed: simulated.reload_owed,
            stranger: process.parent == BY_HAND,
        }),
        (None, Some(restart)) => ProcessObservation::Dead { restart_generation: Some(*restart) },
        (None, None) => ProcessObservation::Absent,
    };
    let is_declared =
        |current: &&Generation| declared.is_some_and(|declared| declared.content_generation == current.content);
    InstanceObservation {
        current: simulated.current,
        generations: simulated.generations.iter().map(|generation| generation.content).collect(),
        current_restart: current.map(|generation| generation.restart),
        files,
        extracts,
        process,
        adoption: simulated.adoption(),
        about: current.filter(|current| !is_declared(current)).map(|generation| generation.about.clone()),
        parts: BTreeMap::new(),
        moving: simulated.moving,
        older: Vec::new(),
        drained: simulated.drained,
        held: simulated.held.clone(),
        has_data: simulated.has_data,
        found: BTreeSet::new(),
        software: current.map_or_default(|generation| generation.software.clone()),
        applied: BTreeMap::new(),
        tls: simulated.observed_tls(),
        on_trial: simulated.current.is_some()
            && (simulated.trial == simulated.current || simulated.old_unit.as_ref().is_some_and(|unit| unit.on_trial)),
        previous: simulated.previous.and_then(|previous| simulated.generation(&previous)).map(|generation| Previous {
            generation: generation.content,
            software: generation.software.clone(),
            phased: generation.files.keys().any(|path| path.starts_with("phase-")),
            restart: Some(generation.restart),
            about: Some(generation.about.clone()),
        }),
    }
}

/// A file, with its text only when it differs from the declared one and is not private to its owner.
fn seen(path: &str, (sha256, mode, text): &(Digest, u32, String), declared: Option<&Instance>) -> FileObservation {
    let wanted = declared.into_iter().flat_map(|declared| declared.files.iter()).find(|file| match &file.place {
        FilePlace::Generation(place) | FilePlace::Absolute(place) => place == path,
    });
    let same = wanted.is_some_and(|wanted| wanted.sha256 == *sha256 || wanted.secret);
    FileObservation { sha256: *sha256, mode: *mode, content: (!same && mode & 0o040 != 0).then(|| text.clone()) }
}
