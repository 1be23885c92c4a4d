//! The hosts that steps concern: they are locked, and get a journal.

use super::Run;
use crate::apply::report::EventSubject;
use crate::model::{HostName, InstanceId, ServiceName};
use crate::plan::{Step, StepKind};
use std::collections::BTreeSet;

impl Run<'_> {
    /// The host of a subject; for a service, those of its instances. One that was not observed takes no part in the run.
    pub(super) fn hosts_of(&self, subject: &EventSubject) -> BTreeSet<HostName> {
        let hosts = match subject {
            EventSubject::Host(host) => vec![host],
            EventSubject::Instance(instance) => vec![&instance.host],
            EventSubject::Service(service) => self.members_of(service).map(|member| &member.host).collect(),
            EventSubject::Network {} => self.plan.steps.iter().flat_map(tried).map(|id| &id.host).collect(),
        };
        hosts.into_iter().filter(|host| self.observed(host).is_some()).cloned().collect()
    }

    /// The declared and the removed instances of a service.
    pub(crate) fn members_of<'s>(&'s self, service: &'s ServiceName) -> impl Iterator<Item = &'s InstanceId> {
        let declared = self.platform.services.get(service).into_iter().flat_map(|service| &service.instances);
        declared.chain(self.platform.removed_of(service).map(|instance| &instance.id))
    }

    /// All hosts that the plan concerns.
    pub(crate) fn hosts_of_plan(&self) -> BTreeSet<HostName> {
        let (mut hosts, mut read_lists) = (BTreeSet::new(), BTreeSet::new());
        for step in &self.plan.steps {
            for roll in step.kind.rolls() {
                // Thousands of rolls share a list of members, which is known by its address in memory and its length.
                let is_new = read_lists.insert((roll.members.as_ptr().addr(), roll.members.len()));
                let members = if is_new { &roll.members[..] } else { &[] };
                hosts.extend(members.iter().chain([&roll.instance]).map(|member| member.host.clone()));
            }
            if let Some(subject) = EventSubject::of(step).filter(|_| step.kind.rolls().is_empty()) {
                hosts.extend(self.hosts_of(&subject).into_iter().chain(step.kind.host().cloned()));
            }
        }
        hosts.retain(|host| self.observed(host).is_some());
        hosts
    }

    /// The hosts whose scheduled jobs work on a service that the plan changes.
    pub(crate) fn hosts_of_jobs(&self) -> BTreeSet<HostName> {
        let service = |step: &Step| match EventSubject::of(step)? {
            EventSubject::Service(service) => Some(service),
            EventSubject::Instance(id) => self.instances.get(&id).map(|instance| instance.service.clone()),
            EventSubject::Host(_) | EventSubject::Network {} => None,
        };
        let changed: BTreeSet<ServiceName> = self.plan.steps.iter().filter_map(service).collect();
        let hosts = self.platform.hosts_of_jobs_on(&changed);
        hosts.into_iter().filter(|host| self.observed(host).is_some()).collect()
    }
}

/// The instances whose paths a step tries.
fn tried(step: &Step) -> &[InstanceId] {
    if let StepKind::TryPaths { instances } = &step.kind { instances } else { &[] }
}
