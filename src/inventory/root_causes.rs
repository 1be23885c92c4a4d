//! Faults from which many other findings follow. Outputs for people name such a fault once, and first.

use super::{Doubt, Inventory, Observation, Truth};
use crate::desired::Platform;
use crate::model::{HostName, InstanceId};
use indexmap::IndexMap;

/// A fault that leaves a part of the platform unknown.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RootCause {
    /// What has it.
    pub subject: CauseSubject,
    /// The reason, as it was given for the first host or instance.
    pub why: String,
    /// The advice that came with the reason.
    pub help: Option<String>,
}

/// The hosts or instances that have one fault.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CauseSubject {
    /// Hosts that could not be observed.
    Unobserved(Vec<HostName>),
    /// Instances that reject our credentials, or whose certificates fail verification.
    Rejecting(Vec<InstanceId>),
}

/// The causes of hosts, then those of instances. Reasons that differ only in an address or a request are one cause.
pub fn root_causes(platform: &Platform, inventory: &Inventory) -> Vec<RootCause> {
    let mut unobserved: IndexMap<String, (&str, Vec<HostName>)> = IndexMap::new();
    for (name, host) in &platform.hosts {
        let Some(Observation::Unseen(unseen)) = inventory.hosts.get(name) else { continue };
        let why = unseen.why.trim_start_matches("looking at the host: ");
        unobserved.entry(why.replace(&host.address, "")).or_insert((why, Vec::new())).1.push(name.clone());
    }
    let mut rejecting: IndexMap<&str, Vec<InstanceId>> = IndexMap::new();
    for (id, verdict) in inventory.services.values().flat_map(|service| &service.ready) {
        if verdict.truth == Truth::Unknown(Doubt::Rejected) {
            rejecting.entry(without_request(id, &verdict.says)).or_default().push(id.clone());
        }
    }
    let of_hosts = unobserved.into_values().map(|(why, hosts)| RootCause::new(CauseSubject::Unobserved(hosts), why));
    let of_instances = rejecting.into_iter().map(|(why, ids)| RootCause::new(CauseSubject::Rejecting(ids), why));
    of_hosts.chain(of_instances).collect()
}

/// A failed probe says `INSTANCE: REQUEST: REASON`.
fn without_request<'a>(id: &InstanceId, says: &'a str) -> &'a str {
    let request_and_reason = says.strip_prefix(&format!("{id}: "));
    request_and_reason.and_then(|rest| rest.split_once(": ")).map_or(says, |(_, reason)| reason)
}

impl RootCause {
    fn new(subject: CauseSubject, why: &str) -> Self {
        let (why, help) = why.split_once("; help: ").map_or((why, None), |(why, help)| (why, Some(help.to_owned())));
        Self { subject, why: why.to_owned(), help }
    }

    /// The first clause of the reason. Each message that quotes the reason has it, also one that was cut.
    pub fn gist(&self) -> &str {
        let end = [": ", "; ", " ("].iter().filter_map(|separator| self.why.find(separator)).min();
        self.why.split_at(end.unwrap_or(self.why.len())).0
    }

    /// Whether it is the reason why the state of an instance is unknown.
    pub fn hides(&self, id: &InstanceId) -> bool {
        match &self.subject {
            CauseSubject::Unobserved(hosts) => hosts.contains(&id.host),
            CauseSubject::Rejecting(instances) => instances.contains(id),
        }
    }
}
