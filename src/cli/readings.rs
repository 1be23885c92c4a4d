//! Reads what only `esplan status` shows: the disks of instances, and the values of services.

use crate::desired::{Instance, Platform};
use crate::host::Connections;
use crate::inventory::{DiskUse, Inventory, ValueReading};
use crate::model::{HostName, InstanceId, ServiceName};
use crate::render::DiskStatus;
use futures::StreamExt as _;
use futures::future::join_all;
use std::collections::{BTreeMap, BTreeSet};

/// Hosts that are read at the same time.
const PARALLEL_HOSTS: usize = 64;

/// The values of each service that runs.
pub(super) async fn values(
    inventory: &Inventory,
    connections: &dyn Connections,
) -> BTreeMap<ServiceName, Vec<ValueReading>> {
    let services = &connections.services();
    let running = inventory.services.iter().filter(|(_, observed)| !observed.ready.is_empty());
    let reads = running.map(|(name, _)| async move { (name.clone(), services.status_values(name).await) });
    join_all(reads).await.into_iter().collect()
}

/// The disks of each instance that is installed on an observed host.
pub(super) async fn disks(
    platform: &Platform,
    inventory: &Inventory,
    connections: &dyn Connections,
) -> BTreeMap<InstanceId, Vec<DiskStatus>> {
    let mut by_host: BTreeMap<&HostName, Vec<&Instance>> = BTreeMap::new();
    for (id, instance) in &platform.declared {
        let host = inventory.hosts.get(&id.host).and_then(|host| host.seen());
        if host.and_then(|host| host.instances.get(id.role.as_str())).is_some_and(|seen| seen.current.is_some()) {
            by_host.entry(&id.host).or_default().push(instance);
        }
    }
    let reads: Vec<_> = by_host.iter().map(|(host, instances)| disks_on(host, instances, connections)).collect();
    let answers: Vec<_> = futures::stream::iter(reads).buffer_unordered(PARALLEL_HOSTS).collect().await;
    answers.into_iter().flatten().collect()
}

async fn disks_on(
    host: &HostName,
    instances: &[&Instance],
    connections: &dyn Connections,
) -> Vec<(InstanceId, Vec<DiskStatus>)> {
    let Some(machine) = connections.host(host) else { return Vec::new() };
    let folders: BTreeSet<&str> = instances.iter().copied().flat_map(folders_of).map(|(folder, _)| folder).collect();
    let folders = Vec::from_iter(folders);
    let answer = machine.disk_use(&folders).await;
    let disk_of = |folder: &str| -> Result<DiskUse, String> {
        let disks = answer.as_ref().map_err(|error| error.message.clone())?;
        let disk = folders.iter().zip(disks).find_map(|(asked, disk)| disk.as_ref().filter(|_| *asked == folder));
        disk.cloned().ok_or_else(|| "the folder is missing, or can't be read".to_owned())
    };
    let status = |(folder, holds): (&str, &'static str)| {
        let disk = disk_of(folder);
        DiskStatus { folder: folder.to_owned(), holds, error: disk.as_ref().err().cloned(), disk: disk.ok() }
    };
    instances
        .iter()
        .map(|instance| (instance.id.clone(), folders_of(instance).into_iter().map(status).collect()))
        .collect()
}

/// The folders of an instance, each with what it holds.
fn folders_of(instance: &Instance) -> Vec<(&str, &'static str)> {
    let disks = &instance.disks;
    let declared_or_own = if disks.data.is_empty() { std::slice::from_ref(&instance.data_dir) } else { &disks.data };
    let data = declared_or_own.iter().chain(disks.parts.iter().map(|part| &part.folder));
    let logs = disks.log.as_ref().unwrap_or(&instance.log_dir);
    data.map(|folder| (folder.as_str(), DiskStatus::DATA)).chain([(logs.as_str(), DiskStatus::LOGS)]).collect()
}
