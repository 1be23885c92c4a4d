//! The state of everything: each instance, and a verdict on each service.

mod brief;
mod selection;
mod table;

use super::certificates::{self, CertificateStatus};
use super::disks::DiskStatus;
use super::failed_changes::FailedChange;
use super::faults::{FaultStatus, fault_statuses};
use super::heartbeats::HeartbeatStatus;
use super::jobs::{JobList, JobStatus};
use super::json;
use super::words;
use super::zones::{ZoneStatus, zones};
use crate::desired::{DesiredService, HeartbeatFlow, IncompleteSoftware, Instance, Platform};
use crate::diff::{self, Override};
use crate::inventory::{
    HoldKind, HostHeartbeats, InstanceObservation, Inventory, Observation, ProcessObservation, RootCause, ValueReading,
    ZoneLoss, printable, root_causes,
};
use crate::model::{InstanceId, Name, ServiceName, ZoneName};
use serde::Serialize;
use std::collections::BTreeMap;

/// Longest text of a host or service, in characters.
const LONGEST: usize = 200;

/// Most lines of one value.
const MOST_LINES: usize = 50;

/// The state of the platform.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[must_use = "a status has to be shown"]
pub struct Status {
    /// The cluster's name.
    pub cluster: String,
    /// Whether every host was observed, every instance serves, every service is healthy, and no job has failed.
    pub healthy: bool,
    /// Hosts that could not be observed.
    pub unobserved: usize,
    /// The services, by name.
    pub services: Vec<ServiceStatus>,
    /// Whether the lines of each host arrive, if the platform has a flow.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub heartbeats: Option<HeartbeatStatus>,
    /// Scheduled jobs that have failed or are late.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub bad_jobs: Vec<JobStatus>,
    /// Software that is not its vendor's whole release. It does not count for health.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub incomplete_software: Vec<IncompleteSoftware>,
    /// What the loss of each zone would mean. It does not count for health.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub zones: Vec<ZoneStatus>,
    /// Declared changes that are held because they failed. They do not count for health.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub failed_changes: Vec<FailedChange>,
    /// The faults that leave a part of the platform unknown.
    #[serde(skip)]
    causes: Vec<RootCause>,
    /// The targets on the command line, if it is about a part of the platform.
    #[serde(skip)]
    selection: Option<String>,
}

/// The state of a service.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ServiceStatus {
    /// Its name.
    pub service: String,
    /// Whether all instances serve, the service's gate holds, and it has no fault that counts.
    pub healthy: bool,
    /// The verdict in one line.
    pub verdict: String,
    /// The lines of its module's `status`.
    pub lines: Vec<String>,
    /// The named values of its module's `status`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub values: BTreeMap<Name, serde_json::Value>,
    /// Those that could not be read, each with the reason. They do not count for its health.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub unread: BTreeMap<Name, String>,
    /// Whether the file names none of its roles.
    #[serde(skip)]
    is_helper: bool,
    /// The values for people.
    #[serde(skip)]
    value_lines: Vec<String>,
    /// The faults that its module has found, or could not read.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub faults: Vec<FaultStatus>,
    /// Declared values that it does not use. They do not count for its health.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub overridden: Vec<Override>,
    /// The certificates that its instances present or trust, the first to expire first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub certificates: Vec<CertificateStatus>,
    /// Its instances, by name.
    pub instances: Vec<InstanceStatus>,
}

/// The state of an instance.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct InstanceStatus {
    /// Its id.
    pub instance: InstanceId,
    /// `serves`, `not ready`, `down`, `died`, `absent`, `stopped`, `unsupervised`, `unknown`.
    pub state: &'static str,
    /// Whether it serves.
    pub healthy: bool,
    /// The version of the software that it was started from, as far as it is known.
    pub version: Option<String>,
    /// The content generation that is current, shortened.
    pub generation: Option<String>,
    /// Seconds since it was started.
    pub uptime: Option<u64>,
    /// `ADDRESS:PORT` of its first port.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub address: Option<String>,
    /// The zone of its host.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub zone: Option<ZoneName>,
    /// Why it does not serve, or is held.
    pub note: String,
    /// Its folders and their disks. They do not count for its health.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub disks: Vec<DiskStatus>,
}

/// The state of all declared instances.
pub fn status(platform: &Platform, inventory: &Inventory) -> Status {
    let services: Vec<ServiceStatus> =
        platform.services.values().map(|service| service_status(platform, service, inventory)).collect();
    let seen = |host| inventory.hosts.get(host).is_some_and(|seen: &Observation<_>| seen.seen().is_some());
    let unobserved = platform.hosts.keys().filter(|host| !seen(host)).count();
    let healthy = unobserved == 0 && services.iter().all(|service| service.healthy);
    let incomplete_software = platform.incomplete_software().into_iter().cloned().collect();
    let cluster = platform.cluster.to_string();
    let (heartbeats, bad_jobs, zones) = (None, Vec::new(), Vec::new());
    let failed_changes = FailedChange::find(platform, inventory);
    Status {
        cluster,
        healthy,
        unobserved,
        services,
        heartbeats,
        bad_jobs,
        incomplete_software,
        zones,
        failed_changes,
        causes: root_causes(platform, inventory),
        selection: None,
    }
}

fn service_status(platform: &Platform, service: &DesiredService, inventory: &Inventory) -> ServiceStatus {
    let declared = service.instances.iter().filter_map(|id| platform.declared.get(id));
    let mut instances: Vec<InstanceStatus> =
        declared.map(|instance| instance_status(platform, instance, inventory)).collect();
    instances.sort_by(|a, b| a.instance.cmp(&b.instance));
    let serving = instances.iter().filter(|instance| instance.healthy).count();
    let observed = inventory.services.get(&service.name);
    let faults = observed.map_or_default(|observed| fault_statuses(&service.module, observed));
    let serious: Vec<String> = faults.iter().filter(|fault| !fault.healthy).map(|fault| fault.fault.clone()).collect();
    let certificates = certificates::statuses(platform, service, inventory);
    let (healthy, verdict) = match observed.and_then(|observed| observed.healthy.as_ref()) {
        _ if certificates::has_expired(&certificates) => (false, "not healthy: a certificate has expired".to_owned()),
        Some(gate) if gate.is_unknown() => {
            (false, format!("its health is unknown: {}", printable(&gate.says, LONGEST)))
        }
        Some(gate) if !gate.holds() => (false, format!("not healthy: {}", printable(&gate.says, LONGEST))),
        None if service.module.healthy.is_some() => (false, "its health is unknown".to_owned()),
        _ if serving < instances.len() => {
            (false, format!("{serving} of {} serving", words::count(instances.len(), "instance")))
        }
        _ if !serious.is_empty() => (false, format!("serves, but is not healthy: {}", words::and(&serious))),
        _ => (true, "healthy".to_owned()),
    };
    let lines = observed.map_or_else(Vec::new, |observed| [&observed.lines[..], &observed.preview].concat());
    let lines = lines.iter().map(|line| printable(line, LONGEST)).collect();
    let overridden = diff::overridden(platform, service, inventory);
    ServiceStatus {
        service: service.name.to_string(),
        healthy,
        verdict,
        lines,
        values: BTreeMap::new(),
        unread: BTreeMap::new(),
        is_helper: service.instances.iter().all(|id| platform.helper_roles.contains(&id.role)),
        value_lines: Vec::new(),
        faults,
        overridden,
        certificates,
        instances,
    }
}

fn instance_status(platform: &Platform, declared: &Instance, inventory: &Inventory) -> InstanceStatus {
    let id = &declared.id;
    let mut status = InstanceStatus {
        instance: id.clone(),
        state: "unknown",
        healthy: false,
        version: None,
        generation: None,
        uptime: None,
        address: address(platform, declared),
        zone: platform.hosts.get(&id.host).and_then(|host| host.zone.clone()),
        note: String::new(),
        disks: Vec::new(),
    };
    let host = match inventory.hosts.get(&id.host) {
        Some(Observation::Seen(host)) => host,
        Some(Observation::Unseen(unseen)) => {
            status.note = printable(&unseen.why, LONGEST);
            return status;
        }
        None => return status,
    };
    let Some(observed) = host.instances.get(id.role.as_str()) else {
        status.state = "absent";
        return status;
    };
    status.generation = observed.current.map(|current| current.short());
    status.version = version(platform, declared, observed);
    if let Some(held) = &observed.held {
        let until = if held.what == HoldKind::Stopped { " until `esapply start`" } else { "" };
        status.note = format!("held by {}{until}: {}", printable(&held.by, LONGEST), printable(&held.why, LONGEST));
    }
    let running = match &observed.process {
        ProcessObservation::Running(running) => running,
        ProcessObservation::Dead { .. } => {
            status.state = "died";
            if let Some(ends) = host.facts.crash_loops.get(id.role.as_str()).filter(|_| observed.held.is_none()) {
                status.note = format!("its process keeps ending, {ends} times so far; see `esplan logs {id}`");
            }
            return status;
        }
        ProcessObservation::Absent => {
            status.state = if observed.held.is_some() { "stopped" } else { "down" };
            return status;
        }
    };
    status.uptime = Some(running.uptime);
    let ready = inventory.services.get(&declared.service).and_then(|service| service.ready.get(id));
    match ready {
        Some(verdict) if !verdict.holds() => {
            status.state = if verdict.is_unknown() { "unknown" } else { "not ready" };
            status.note = printable(&verdict.says, LONGEST);
        }
        _ if running.supervised.is_none() => status.state = "unsupervised",
        _ => {
            status.state = "serves";
            status.healthy = true;
            if observed.current_restart.is_some_and(|recorded| recorded != running.restart_generation) {
                "restart pending".clone_into(&mut status.note);
            }
        }
    }
    status
}

/// Where its clients reach it.
fn address(platform: &Platform, declared: &Instance) -> Option<String> {
    let port = declared.module.params.keys().find_map(|name| declared.ports.get(name))?;
    let address = &platform.hosts.get(&declared.id.host)?.address;
    Some(if address.contains(':') { format!("[{address}]:{port}") } else { format!("{address}:{port}") })
}

/// The version of the software in its current generation, from the declaration or from the folder's name.
fn version(platform: &Platform, declared: &Instance, observed: &InstanceObservation) -> Option<String> {
    let folder = observed.software.first()?;
    let software = platform.hosts.get(&declared.id.host).and_then(|host| host.software.get(folder));
    if let Some(software) = software.filter(|software| software.module == declared.module.name.value) {
        return Some(software.version.to_string());
    }
    let rest = folder.strip_prefix(declared.module.name.as_str())?.strip_prefix('-')?;
    rest.rsplit_once('-').map(|(version, _)| printable(version, 64))
}

impl Status {
    /// Adds the scheduled jobs: one that has failed or is late is not healthy.
    pub fn with_jobs(mut self, jobs: JobList) -> Self {
        self.bad_jobs = jobs.jobs.into_iter().filter(|job| !job.healthy).collect();
        self.healthy &= self.bad_jobs.is_empty();
        self
    }

    /// Adds the named values of services.
    pub fn with_values(mut self, values: BTreeMap<ServiceName, Vec<ValueReading>>) -> Self {
        for (name, readings) in values {
            let Some(service) = self.services.iter_mut().find(|one| one.service == name.as_str()) else { continue };
            for ValueReading { name, value, text } in readings {
                let lines = text.lines().map(str::trim).filter(|line| !line.is_empty()).take(MOST_LINES);
                service.value_lines.extend(lines.map(|line| printable(line, LONGEST)));
                match value {
                    Ok(value) => _ = service.values.insert(name, value),
                    Err(why) => _ = service.unread.insert(name, why),
                }
            }
        }
        self
    }

    /// Adds the disks of instances.
    pub fn with_disks(mut self, mut disks: BTreeMap<InstanceId, Vec<DiskStatus>>) -> Self {
        for instance in self.services.iter_mut().flat_map(|service| &mut service.instances) {
            instance.disks = disks.remove(&instance.instance).unwrap_or_default();
        }
        self
    }

    /// Adds the heartbeats of a flow. They are the gate `healthy` of the services that carry them.
    pub fn with_heartbeats(mut self, flow: &HeartbeatFlow<'_>, hosts: Vec<HostHeartbeats>) -> Self {
        let heartbeats = HeartbeatStatus::new(hosts);
        let blamed = heartbeats.blamed_services(flow);
        for service in self.services.iter_mut().filter(|one| one.healthy && blamed.contains(one.service.as_str())) {
            (service.healthy, service.verdict) = (false, format!("not healthy: heartbeats are {}", heartbeats.verdict));
        }
        Self { healthy: self.healthy && heartbeats.healthy, heartbeats: Some(heartbeats), ..self }
    }

    /// Adds the zones.
    pub fn with_zones(self, platform: &Platform, losses: &[ZoneLoss]) -> Self {
        Self { zones: zones(platform, losses), ..self }
    }

    /// The state as indented JSON with a final line end.
    pub fn json(&self) -> String {
        json::printable(&serde_json::to_string_pretty(self).unwrap_or_default()) + "\n"
    }

    /// The cluster's name, with the selection.
    fn subject(&self) -> String {
        self.selection.as_ref().map_or_else(|| self.cluster.clone(), |words| format!("{} ({words})", self.cluster))
    }

    fn not_healthy(&self) -> String {
        let unhealthy: Vec<String> =
            self.services.iter().filter(|service| !service.healthy).map(|service| service.service.clone()).collect();
        let mut parts = Vec::new();
        if !unhealthy.is_empty() {
            parts.push(format!("not healthy: {}", words::and(&unhealthy)));
        }
        if !self.bad_jobs.is_empty() {
            parts
                .push(format!("{} failed, late or unknown: see esplan jobs", words::count(self.bad_jobs.len(), "job")));
        }
        if self.unobserved > 0 {
            parts.push(format!("{} not observed", words::count(self.unobserved, "host")));
        }
        parts.join("; ")
    }
}
