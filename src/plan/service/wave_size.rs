//! How many instances of a role change at the same time after its canary.

use super::Service;
use crate::model::{Batch, HostName, Name, ZoneName};
use crate::plan::known::facts::{ChangeLevel, Facts};
use crate::plan::rules::budget::{Voters, judge_budget};
use crate::plan::{Note, Together, health_waiver};
use std::collections::BTreeMap;

/// The limits of the waves of a role.
pub(super) struct WaveSize {
    /// How many may change at the same time.
    pub(super) budget: u32,
    /// Which ones, if that is not by name.
    pub(super) together: Option<Together>,
}

impl WaveSize {
    pub(super) const ONE: Self = Self { budget: 1, together: None };

    /// Waves that no rule judges as a whole. Each stays in one of the zones, if there are any.
    fn unjudged(budget: u32, zones: BTreeMap<HostName, ZoneName>) -> Self {
        Self { budget, together: (!zones.is_empty()).then_some(Together { zones, by_rules: false, voters: None }) }
    }
}

impl Service<'_, '_> {
    /// The limits for `take` of the candidates, which are of one role and need the same.
    pub(super) fn wave_size(&mut self, candidates: &[&Facts<'_>], take: usize) -> WaveSize {
        let batch = self.known.input.platform.rollout.batch;
        let zones = if matches!(batch, Batch::Zone { .. }) { self.zones_of(candidates) } else { BTreeMap::new() };
        let mut wanted = batch.most(self.declared.instances.len());
        if batch.asks_rules() {
            wanted = wanted.min(largest_zone(&zones).unwrap_or(take)).min(take);
        }
        let wanted = u32::try_from(wanted).unwrap_or(u32::MAX);
        if candidates.iter().all(|facts| facts.level != ChangeLevel::Restart) {
            return WaveSize::unjudged(wanted, zones);
        }
        let budget = judge_budget(self.known, self.declared, &self.up, candidates, wanted, self.safety);
        let votes = |facts: &&Facts<'_>| facts.declared.votes;
        let voters = candidates.iter().any(votes).then(|| self.spare_voters());
        let possible = voters.filter(|_| candidates.iter().all(votes)).map_or(wanted, |spare| spare.min(wanted));
        if !batch.asks_rules() || possible == 1 {
            return WaveSize::unjudged(budget, zones);
        }
        let (service, module) = (self.declared.name.clone(), &self.declared.module);
        if let Some(waived) = self.waived_rule() {
            self.note_once(Note::OneAtATime { service, waived });
            return WaveSize::unjudged(1, zones);
        }
        if module.rolling.stops_together {
            return WaveSize { budget: possible, together: Some(Together { zones, by_rules: true, voters }) };
        }
        if budget < possible {
            self.note_once(Note::SmallWaves { service, module: module.name.value.clone(), most: budget });
        }
        WaveSize::unjudged(budget, zones)
    }

    /// How many voters may stop together. At least 1, so that a refused plan can be shown.
    fn spare_voters(&self) -> u32 {
        u32::try_from(Voters::of(self.known, self.declared, &self.up).spare()).unwrap_or(u32::MAX).max(1)
    }

    fn zones_of(&self, candidates: &[&Facts<'_>]) -> BTreeMap<HostName, ZoneName> {
        let hosts = candidates.iter().filter_map(|facts| self.known.input.platform.hosts.get(&facts.id().host));
        hosts.filter_map(|host| Some((host.name.clone(), host.zone.clone()?))).collect()
    }

    /// A safety rule, or the gate `healthy`, that the operator has waived. It proves nothing about a wave.
    fn waived_rule(&self) -> Option<Name> {
        let module = &self.declared.module;
        let rules = module.safe_to_stop.iter().map(|rule| module.rule(rule.name.as_str()));
        rules.chain([health_waiver(module)]).find(|rule| self.known.input.options.waivers.contains_key(rule))
    }

    /// Several roles of a service have the same note.
    fn note_once(&mut self, note: Note) {
        if !self.notes.contains(&note) {
            self.notes.push(note);
        }
    }
}

/// The number of hosts in the zone that has the most.
fn largest_zone(zones: &BTreeMap<HostName, ZoneName>) -> Option<usize> {
    let mut sizes: BTreeMap<&ZoneName, usize> = BTreeMap::new();
    for zone in zones.values() {
        *sizes.entry(zone).or_default() += 1;
    }
    sizes.into_values().max()
}
