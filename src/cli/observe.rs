//! Observes the whole platform: all hosts in parallel, then the services on them.

use super::error::CliError;
use super::world::LiveConnections;
use crate::desired::Platform;
use crate::host::{Connections as _, ObservationRequest};
use crate::inventory::{ClaimCheck, FindModule, HostObservation, Inventory, NotObserved, Observation, Snapshot};
use crate::model::HostName;
use crate::probe;
use futures::StreamExt as _;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// How long one host may take.
const HOST_LIMIT: Duration = Duration::from_secs(30);

/// The same with `--verify`, which reads all software.
const VERIFY_LIMIT: Duration = Duration::from_mins(10);

/// Hosts that are observed at the same time.
pub(super) const PARALLEL_HOSTS: usize = 64;

/// Largest snapshot, in bytes.
const SNAPSHOT_LIMIT: u64 = 1 << 30;

/// Observes hosts and declared services.
pub(crate) async fn inventory(
    platform: &Platform,
    connections: &LiveConnections,
    without: &BTreeSet<HostName>,
    verify: bool,
) -> Inventory {
    let hosts = hosts(platform, connections, without, verify).await;
    let services = probe::observe_services(platform, &hosts, &*connections.services()).await;
    Inventory { hosts, services, observed_at: Some(now()), ..Inventory::default() }
}

/// A platform, and what was observed of it.
pub(crate) struct ObservedPlatform {
    /// The declared platform, with the removed instances that still run.
    pub(crate) platform: Platform,
    /// What was observed.
    pub(crate) inventory: Inventory,
    /// The connections to its hosts; `None` with a snapshot.
    pub(crate) connections: Option<LiveConnections>,
}

/// Observes hosts and services, also of removed instances. `find_module` reads a module that no role uses.
pub(crate) async fn live(
    declared: Platform,
    mut connections: LiveConnections,
    without: &BTreeSet<HostName>,
    verify: bool,
    find_module: FindModule<'_>,
    check: ClaimCheck<'_>,
) -> ObservedPlatform {
    let hosts = hosts(&declared, &connections, without, verify).await;
    let mut inventory = Inventory { hosts, observed_at: Some(now()), ..Inventory::default() };
    let platform = declared.with_observed(&inventory, find_module, Some(check));
    let Platform { removed, running_elsewhere, observed_certificates, .. } = &platform;
    if !removed.is_empty() || !running_elsewhere.is_empty() || !observed_certificates.is_empty() {
        connections.probe_instances_of(&platform);
    }
    inventory.services = probe::observe_services(&platform, &inventory.hosts, &*connections.services()).await;
    ObservedPlatform { platform, inventory, connections: Some(connections) }
}

/// Seconds since 1970.
fn now() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs()
}

/// Observes hosts.
pub(super) async fn hosts(
    platform: &Platform,
    connections: &LiveConnections,
    without: &BTreeSet<HostName>,
    verify: bool,
) -> BTreeMap<HostName, Observation<HostObservation>> {
    let limit = if verify { VERIFY_LIMIT } else { HOST_LIMIT };
    let by_host = platform.by_host();
    let by_host = &by_host;
    let observations = platform.hosts.values().filter(|host| !without.contains(&host.name)).map(|host| async move {
        let instances = by_host.get(&host.name).into_iter().flatten().map(|one| Arc::new((*one).clone()));
        let wanted = ObservationRequest { host: Arc::new(host.clone()), instances: instances.collect(), verify };
        let seen = match connections.host(&host.name) {
            None => Err("there is no connection".to_owned()),
            Some(machine) => match tokio::time::timeout(limit, machine.observe(&wanted)).await {
                Err(_) => Err(format!("no answer within {} s", limit.as_secs())),
                Ok(answer) => answer.map_err(|error| error.message),
            },
        };
        (host.name.clone(), seen.map_or_else(|why| Observation::Unseen(NotObserved { why }), Observation::Seen))
    });
    futures::stream::iter(observations).buffer_unordered(PARALLEL_HOSTS).collect().await
}

/// Reads a snapshot of `esplan observe`.
pub(crate) fn snapshot(path: &Path) -> Result<Snapshot, CliError> {
    let shown = path.display();
    let meta = std::fs::metadata(path).map_err(|cause| CliError::new(format!("{shown}: {cause}")))?;
    if meta.len() > SNAPSHOT_LIMIT {
        return Err(CliError::new(format!("{shown} is too large to be a snapshot")));
    }
    let text = std::fs::read_to_string(path).map_err(|cause| CliError::new(format!("{shown}: {cause}")))?;
    Snapshot::from_json(&text).map_err(|bad| {
        CliError::with_help(
            format!("{shown} is not a usable snapshot: {bad}"),
            "write a new one: esplan observe --out FILE",
        )
    })
}
