//! Everything that is known about the platform when a round begins. [`Known`] owns the changes and the facts about each
//! instance. They are collected once; the rules and the planning of steps only read them.

pub(super) mod certificates;
mod collect;
pub(super) mod consequences;
pub(super) mod current_files;
pub(super) mod facts;
pub(super) mod job_deletions;
pub(super) mod majority_settings;
pub(super) mod predict;
pub(super) mod removed;
mod request;

use super::{LaterRound, PlanInput};
use crate::desired::{DesiredService, UpgradePhase};
use crate::diff::{self, Change, FileDiff, Round};
use crate::model::{HostName, InstanceId, ServiceName};
use consequences::Consequence;
use facts::{Facts, InstanceState};
use std::collections::{BTreeMap, BTreeSet};

/// Everything that is known about the platform when a round begins.
pub(super) struct Known<'a> {
    pub(super) input: PlanInput<'a>,
    pub(super) round: &'a Round<'a>,
    /// The services that go on with their next phase; `None` in the first round, which is about all services.
    pub(super) continued: Option<BTreeSet<ServiceName>>,
    pub(super) changes: Vec<Change>,
    pub(super) diffs: Vec<FileDiff>,
    /// The facts about each declared instance.
    pub(super) instances: BTreeMap<InstanceId, Facts<'a>>,
    /// The changes that delete data, or that their module refuses.
    pub(super) consequences: Vec<Consequence<'a>>,
}

impl<'a> Known<'a> {
    /// What is known before the first step.
    pub(super) fn at_first(input: PlanInput<'a>, round: &'a Round<'a>) -> Self {
        let (changes, diffs) = diff::diff(input.platform, input.inventory);
        let instances = collect::collect(&input, &changes, round);
        let consequences = consequences::find(&input, &changes, &instances);
        Self { input, round, continued: None, changes, diffs, instances, consequences }
    }

    /// What will be known when these services go on with their next phase. `input` has what was predicted for that
    /// time.
    pub(super) fn at_next_phase(input: PlanInput<'a>, round: &'a Round<'a>, continued: BTreeSet<ServiceName>) -> Self {
        let (mut changes, mut diffs) = diff::diff(input.platform, input.inventory);
        let is_continued = |id: &InstanceId| {
            input.platform.declared.get(id).is_some_and(|instance| continued.contains(&instance.service))
        };
        changes.retain(|change| match change {
            // An obsolete hold is reported in the first round.
            Change::Lapsed { .. } => false,
            // The parameters of this phase may be the first to need it.
            Change::Setting { service, instance: None, setting, .. } => {
                let keeps_version = round.phases.get(service).is_some_and(UpgradePhase::keeps_version);
                let rules = input.platform.services.get(service).into_iter().flat_map(|one| &one.module.settled);
                let mut needed = rules.filter(|rule| rule.before_start || rule.at_start && keeps_version);
                continued.contains(service) && needed.any(|rule| rule.setting == *setting)
            }
            _ => change.instance().is_some_and(is_continued),
        });
        diffs.retain(|diff| is_continued(&diff.instance));
        let instances = collect::collect(&input, &changes, round);
        let consequences = consequences::find(&input, &changes, &instances);
        Self { input, round, continued: Some(continued), changes, diffs, instances, consequences }
    }

    /// The instances of a service, by name.
    pub(super) fn of_service(&self, service: &DesiredService) -> impl Iterator<Item = &Facts<'a>> {
        service.instances.iter().filter_map(|id| self.instances.get(id))
    }

    pub(super) fn by_host(&self) -> BTreeMap<&HostName, Vec<&Facts<'a>>> {
        let mut hosts: BTreeMap<&HostName, Vec<&Facts<'a>>> = BTreeMap::new();
        for facts in self.instances.values() {
            hosts.entry(&facts.id().host).or_default().push(facts);
        }
        hosts
    }

    /// Whether the command is about an instance.
    pub(super) fn selects(&self, facts: &Facts<'_>) -> bool {
        self.input.selects(facts.declared)
    }

    /// The instances that the command is about.
    pub(super) fn selected(&self) -> impl Iterator<Item = &Facts<'a>> {
        self.instances.values().filter(|facts| self.selects(facts))
    }

    /// The instances of a service that are up, removed ones among them.
    pub(super) fn up(&self, service: &DesiredService) -> BTreeSet<InstanceId> {
        let up = self.of_service(service).filter(|facts| facts.state == InstanceState::Up);
        up.map(|facts| facts.id().clone()).chain(removed::up(&self.input, &service.name)).collect()
    }

    /// What a further round changes, for the plan.
    pub(super) fn into_later(self) -> LaterRound {
        let continued = self.continued.unwrap_or_default();
        let phases = self.round.names().filter(|(service, _)| continued.contains(*service));
        let phases = phases.map(|(service, phase)| (service.clone(), phase.clone())).collect();
        LaterRound { phases, changes: self.changes, diffs: self.diffs }
    }
}
