//! The waves that a step is expected to take. The run decides: it finds the leader, and splits a wave that is not safe.

use crate::model::{InstanceId, ZoneName};
use crate::plan::{PickRule, Roll, StepKind};
use std::collections::BTreeMap;

/// The candidates of a step that are in one zone, or all of them where waves do not go by zone.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ExpectedWaves<'a> {
    /// Their zone.
    pub zone: Option<&'a ZoneName>,
    /// The candidates.
    pub instances: Vec<&'a InstanceId>,
    /// How many of them an earlier step changes as the canary.
    pub canaries: usize,
    /// How many waves the others take.
    pub waves: usize,
}

impl StepKind {
    /// The waves of a step that goes by zone or by the safety rules, zone by zone. Empty for all other steps.
    pub fn expected_waves(&self) -> Vec<ExpectedWaves<'_>> {
        let Self::PickNext { candidates, budget, take, together: Some(together), .. } = self else { return Vec::new() };
        let mut zones: BTreeMap<Option<&ZoneName>, Vec<&InstanceId>> = BTreeMap::new();
        for Roll { instance, .. } in candidates {
            zones.entry(together.zone_of(instance)).or_default().push(instance);
        }
        // The canary is the first by name, unless that one leads.
        let canaries = &candidates[..candidates.len().saturating_sub(*take as usize)];
        let of_zone = |(zone, instances): (_, Vec<_>)| {
            let canaries = canaries.iter().filter(|canary| together.zone_of(&canary.instance) == zone).count();
            let waves = (instances.len() - canaries).div_ceil((*budget as usize).max(1));
            ExpectedWaves { zone, instances, canaries, waves }
        };
        zones.into_iter().map(of_zone).collect()
    }

    /// Whether the waves of a step leave out a leader that votes. It restarts after them, alone.
    pub fn leader_goes_alone(&self) -> bool {
        let Self::PickNext { rule: PickRule::LeaderLast, together: Some(together), .. } = self else { return false };
        together.voters.is_some()
    }
}
