//! The network in a run: the step before a change, and the search for the cause of a failed gate.

use super::{NetworkCheck, TriedPaths};
use crate::apply::report::{Cause, EventSubject, StepError};
use crate::apply::run::Run;
use crate::desired::{InboundPort, NetworkPath};
use crate::inventory::NetworkFault;
use crate::model::{InstanceId, ServiceName};
use crate::plan::ActionKind;
use std::collections::BTreeSet;
use std::time::Duration;

/// Longest search for closed paths after a failed gate. A rollback waits for it.
const SEARCH_WITHIN: Duration = Duration::from_secs(20);

/// The help if that search has no answer.
const TRY_AGAIN: &str = "run `esplan gates`";

impl Run<'_> {
    /// Tries the paths that begin or end at these instances, with a listener on each port that has none yet.
    pub(crate) async fn try_paths(&self, instances: &[InstanceId]) -> Result<(), StepError> {
        let check = NetworkCheck::new(self.platform, self.inventory, self.connections);
        let new: BTreeSet<&InstanceId> = instances.iter().collect();
        let is_wanted = |path: &NetworkPath<'_>| check.ends_of(path).any(|id| new.contains(id));
        let needs_listener = |port: &InboundPort| {
            let running = self.platform.running_elsewhere.get(&port.instance);
            let is_new = running.is_some_and(|running| !running.ports.values().any(|old| *old == port.bound.port));
            is_new || !check.runs(&port.instance)
        };
        let report = check.try_paths(is_wanted, needs_listener).await.into_full_report();
        for NetworkFault { message, help } in &report.unproven {
            self.warn(EventSubject::Network {}, format!("{message}; {help}")).await;
        }
        let faults: Vec<NetworkFault> = report.blocking().cloned().collect();
        let Some(first) = faults.first() else { return Ok(()) };
        let why = first.message.clone();
        Err(StepError::new(Cause::Network(faults), why))
    }

    /// The closed paths that can explain a failed start or gate: those from the service, and those of the lines that it is
    /// judged by.
    pub(crate) async fn closed_paths_behind(
        &self,
        subject: &EventSubject,
        action: Option<ActionKind>,
    ) -> Vec<NetworkFault> {
        let service = match subject {
            EventSubject::Service(service) => Some(service),
            EventSubject::Instance(id) => self.platform.declared.get(id).map(|instance| &instance.service),
            EventSubject::Host(_) | EventSubject::Network {} => None,
        };
        let Some(service) = service.filter(|_| self.platform.has_ssh_hosts()) else { return Vec::new() };
        let mut services = self.services_of_flow();
        if action != Some(ActionKind::AwaitHeartbeats) && !services.contains(service) {
            services.clear();
        }
        services.insert(service);
        let check = NetworkCheck::new(self.platform, self.inventory, self.connections);
        let is_source =
            |id: &InstanceId| self.platform.declared.get(id).is_some_and(|one| services.contains(&one.service));
        // The paths of an unobserved host are reported as not tried.
        let may_be_installed = |id: &InstanceId| self.is_installed(id) || !check.is_observed(&id.host);
        let is_wanted = |path: &NetworkPath<'_>| is_source(path.source) && check.ends_of(path).all(may_be_installed);
        let search = tokio::time::timeout(SEARCH_WITHIN, check.try_paths(is_wanted, |_| false));
        let Ok(TriedPaths { report, .. }) = search.await else {
            let why = format!("the check of the network has not ended within {} s", SEARCH_WITHIN.as_secs());
            self.warn_of_unproven_paths(&why, TRY_AGAIN).await;
            return Vec::new();
        };
        for fault in &report.unanswered {
            self.warn_of_unproven_paths(&fault.message, TRY_AGAIN).await;
        }
        for fault in &report.unproven {
            self.warn_of_unproven_paths(&fault.message, &fault.help).await;
        }
        report.closed
    }

    /// Without this, a failure that names no closed path would seem to rule one out.
    async fn warn_of_unproven_paths(&self, why: &str, help: &str) {
        self.warn(EventSubject::Network {}, format!("a closed path may be the cause: {why}; {help}")).await;
    }

    /// The services that write, carry and forward heartbeats.
    fn services_of_flow(&self) -> BTreeSet<&ServiceName> {
        let Some(flow) = self.platform.flow() else { return BTreeSet::new() };
        let carriers = flow.senders.values().flat_map(|sender| &sender.carriers).map(|carrier| &carrier.service);
        carriers.chain(flow.forwarders.iter().chain([&flow.service]).map(|service| &service.name)).collect()
    }
}
