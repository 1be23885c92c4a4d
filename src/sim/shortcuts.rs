//! Converges and observes the whole platform at once, without steps and questions: for tests and benchmarks with large
//! fleets.

use super::machine::{Data, Generation, SimInstance, SimMachine, SimProcess};
use super::{SimCluster, observe};
use crate::desired::{FilePlace, Instance, Platform};
use crate::host::ObservationRequest;
use crate::inventory::{Inventory, Observation, ServiceObservation, SoftwareObservation, Verdict};
use crate::model::Bundle;
use crate::model::{Digest, InstanceId, ServiceName};
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::time::Instant;

impl SimCluster {
    /// Every host becomes as declared, and everything on it runs, as if it had been rolled out long ago.
    pub fn converge(&self, platform: &Platform) {
        self.declare(platform);
        let by_host = platform.by_host();
        let mut world = self.world();
        for (name, host) in &platform.hosts {
            let supervisor = world.pid();
            let own = host.supervisor.supervisord();
            let digest = |text: &String| Digest::of(text.as_bytes());
            let boot = host.boot.as_ref();
            let mut machine = SimMachine {
                prefix: host.prefix.clone(),
                prepared: true,
                artifacts: host.software.values().flat_map(|one| &one.parts).map(Bundle::file_name).collect(),
                software: host.software.keys().map(|folder| (folder.clone(), SoftwareObservation::Intact)).collect(),
                supervisor: own.map(|_| supervisor),
                supervisor_config: own.map(|own| digest(&own.config)),
                boot: boot.map(|boot| (host.boot_unit(), digest(&boot.script), digest(&boot.unit))),
                ..SimMachine::default()
            };
            for wanted in by_host.get(name).into_iter().flatten() {
                let instance = running(wanted, world.pid(), supervisor);
                machine.instances.insert(wanted.id.role.to_string(), instance);
            }
            world.hosts.insert(name.clone(), machine);
        }
    }

    /// Observes everything. A running instance is ready, and a service is healthy when all its instances run.
    pub fn inventory(&self, platform: &Platform) -> Inventory {
        let by_host = platform.by_host();
        let world = self.world();
        let mut inventory = Inventory::default();
        for host in platform.hosts.values() {
            let Some(machine) = world.hosts.get(&host.name) else { continue };
            let instances = by_host.get(&host.name).into_iter().flatten().map(|one| Arc::new((*one).clone()));
            let wanted =
                ObservationRequest { host: Arc::new(host.clone()), instances: instances.collect(), verify: false };
            inventory.hosts.insert(host.name.clone(), Observation::Seen(observe::observe(machine, &wanted)));
        }
        for service in platform.services.values() {
            let runs = |id: &&InstanceId| world.process(id).is_some();
            let ready: BTreeMap<InstanceId, Verdict> =
                service.instances.iter().filter(runs).map(|id| (id.clone(), verdict(true))).collect();
            let all = ready.len() == service.instances.len();
            let setting = |name: &crate::model::Name| {
                let value = world.settings.get(&(service.name.clone(), name.clone()));
                (name.clone(), Ok(value.cloned().unwrap_or_default()))
            };
            let observed = ServiceObservation {
                healthy: (!ready.is_empty()).then(|| verdict(all)),
                ready,
                settings: service.module.settled.iter().map(|rule| setting(&rule.setting)).collect(),
                ..ServiceObservation::default()
            };
            inventory.services.insert(ServiceName::clone(&service.name), observed);
        }
        inventory
    }
}

fn verdict(holds: bool) -> Verdict {
    Verdict::known(holds, "")
}

/// An instance at its declared generation, with a process of it.
fn running(wanted: &Instance, pid: u32, supervisor: u32) -> SimInstance {
    let (mut files, mut placed) = (BTreeMap::new(), BTreeMap::new());
    for file in wanted.files.iter() {
        let content = (file.sha256, file.mode, file.content.to_string());
        match &file.place {
            FilePlace::Generation(path) => files.insert(path.clone(), content),
            FilePlace::Absolute(path) => placed.insert(path.clone(), content),
        };
    }
    let generation = Generation {
        content: wanted.content_generation,
        restart: wanted.restart_generation,
        files,
        software: wanted.software.to_vec(),
        about: String::new(), // only read of removed instances
        data: wanted.data_dir.clone(),
    };
    let process = SimProcess {
        pid,
        started: Instant::now(),
        content: wanted.content_generation,
        restart: wanted.restart_generation,
        parent: supervisor,
        ends: None,
    };
    SimInstance {
        current: Some(wanted.content_generation),
        generations: vec![generation],
        placed,
        data: [(wanted.data_dir.clone(), Data { writes: 1, is_partial: false })].into(),
        process: Some(process),
        has_data: true,
        ..SimInstance::default()
    }
}
