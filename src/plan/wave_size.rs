//! How many instances of a role change at the same time after its canary.

use super::budget::{Voters, judge_budget};
use super::facts::{ChangeLevel, Facts};
use super::service::Service;
use super::{Note, Together};
use crate::model::{Batch, HostName, Name, ZoneName};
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
        let mut budget = u32::try_from(wanted).unwrap_or(u32::MAX);
        if candidates.iter().any(|facts| facts.level == ChangeLevel::Restart) {
            let wanted = budget;
            budget = judge_budget(self.known, self.declared, &self.up, candidates, wanted, self.safety);
            if batch.asks_rules() && wanted > 1 {
                if let Some(rule) = self.waived_rule() {
                    budget = 1;
                    self.note_once(Note::OneAtATime { service: self.declared.name.clone(), waived: rule });
                } else if self.declared.module.rolling.stops_together {
                    return self.limited_by_rules(candidates, wanted, zones);
                } else if budget < wanted {
                    let module = self.declared.module.name.value.clone();
                    self.note_once(Note::SmallWaves { service: self.declared.name.clone(), module, most: budget });
                }
            }
        }
        WaveSize { budget, together: by_zone(zones) }
    }

    /// Waves that the module's rules judge. Voters keep their majority.
    fn limited_by_rules(
        &self,
        candidates: &[&Facts<'_>],
        wanted: u32,
        zones: BTreeMap<HostName, ZoneName>,
    ) -> WaveSize {
        let spare = u32::try_from(Voters::of(self.known, self.declared, &self.up).spare()).unwrap_or(u32::MAX).max(1);
        let votes = |facts: &&Facts<'_>| facts.declared.votes;
        let budget = if candidates.iter().all(votes) { wanted.min(spare) } else { wanted };
        if budget == 1 {
            return WaveSize { budget, together: by_zone(zones) };
        }
        let voters = candidates.iter().any(votes).then_some(spare);
        WaveSize { budget, together: Some(Together { zones, by_rules: true, voters }) }
    }

    fn zones_of(&self, candidates: &[&Facts<'_>]) -> BTreeMap<HostName, ZoneName> {
        let hosts = candidates.iter().filter_map(|facts| self.known.input.platform.hosts.get(&facts.id().host));
        hosts.filter_map(|host| Some((host.name.clone(), host.zone.clone()?))).collect()
    }

    /// A safety rule that the operator has waived. It proves nothing about a wave.
    fn waived_rule(&self) -> Option<Name> {
        let module = &self.declared.module;
        let mut rules = module.safe_to_stop.iter().map(|rule| module.rule(rule.name.as_str()));
        rules.find(|rule| self.known.input.options.waivers.contains_key(rule))
    }

    /// Several roles of a service have the same note.
    fn note_once(&mut self, note: Note) {
        if !self.notes.contains(&note) {
            self.notes.push(note);
        }
    }
}

/// Waves that stay in one zone, and within `max-unavailable`.
fn by_zone(zones: BTreeMap<HostName, ZoneName>) -> Option<Together> {
    (!zones.is_empty()).then_some(Together { zones, by_rules: false, voters: None })
}

/// The number of hosts in the zone that has the most.
fn largest_zone(zones: &BTreeMap<HostName, ZoneName>) -> Option<usize> {
    let mut sizes: BTreeMap<&ZoneName, usize> = BTreeMap::new();
    for zone in zones.values() {
        *sizes.entry(zone).or_default() += 1;
    }
    sizes.into_values().max()
}
