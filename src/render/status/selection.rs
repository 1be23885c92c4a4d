//! The status of a part of the platform.

use super::Status;
use crate::desired::Platform;
use crate::inventory::{CauseSubject, Inventory};
use crate::model::{HostName, RoleId};
use crate::plan::{PlanOptions, Target};
use std::collections::BTreeSet;

impl Status {
    /// Keeps the selected instances and their services. A service is still judged as a whole, so its instances that do not
    /// serve stay, too. `words` name the selection in the last line.
    pub fn of_selection(
        mut self,
        platform: &Platform,
        inventory: &Inventory,
        options: &PlanOptions,
        words: &str,
    ) -> Self {
        if options.only.is_empty() || options.only.contains(&Target::All) {
            return self;
        }
        let is_selected = |id: &_| platform.declared.get(id).is_some_and(|one| options.selects(&one.id, &one.service));
        self.services.retain(|service| service.instances.iter().any(|one| is_selected(&one.instance)));
        let members: Vec<_> =
            self.services.iter().flat_map(|one| &one.instances).map(|one| one.instance.clone()).collect();
        self.services
            .iter_mut()
            .for_each(|service| service.instances.retain(|one| !one.healthy || is_selected(&one.instance)));

        let hosts: BTreeSet<&HostName> = members.iter().map(|id| &id.host).collect();
        let is_seen = |host: &HostName| inventory.hosts.get(host).is_some_and(|host| host.seen().is_some());
        self.unobserved = hosts.iter().filter(|host| !is_seen(host)).count();
        let is_in_flow = |id: &_| {
            platform.declared.get(id).is_some_and(|one| one.carries().is_some() || one.module.heartbeats.is_some())
        };
        self.heartbeats = self.heartbeats.filter(|_| members.iter().any(is_in_flow));
        // A store that rejects us hides the heartbeats of others.
        let has_heartbeats = self.heartbeats.is_some();
        self.causes.retain(|cause| {
            members.iter().any(|id| cause.hides(id))
                || (has_heartbeats && matches!(cause.subject, CauseSubject::Rejecting(_)))
        });

        let roles: BTreeSet<&RoleId> = members.iter().map(|id| &id.role).collect();
        let runs_jobs = |id: &_| platform.declared.get(id).is_some_and(|one| one.module.scheduled_jobs().is_some());
        let has_all_jobs = members.iter().any(runs_jobs);
        self.bad_jobs.retain(|job| has_all_jobs || roles.iter().any(|role| job.job.starts_with(&format!("{role}/"))));
        self.failed_changes.retain(|failed| roles.contains(failed.role()));
        let zoned = options
            .only
            .iter()
            .filter_map(|target| if let Target::Zone(hosts) = target { hosts.first() } else { None });
        let zones: Vec<_> = zoned.filter_map(|host| platform.hosts.get(host)?.zone.as_ref()).collect();
        self.zones.retain(|zone| zones.contains(&&zone.zone));

        self.healthy = self.unobserved == 0
            && self.services.iter().all(|service| service.healthy)
            && self.heartbeats.as_ref().is_none_or(|heartbeats| heartbeats.healthy)
            && self.bad_jobs.is_empty();
        Self { selection: Some(words.to_owned()), ..self }
    }
}
