//! The waves of a step that goes by zone or by the safety rules.

use super::{fold, words};
use crate::plan::{ExpectedWaves, PickRule, StepKind};
use serde::Serialize;

/// Most zones that are listed.
const ZONES: usize = 12;

/// The waves of one zone.
#[derive(Debug, Clone, Serialize)]
pub(super) struct ZoneLine {
    /// `zone a`.
    pub(super) name: String,
    /// `queue@a[1-30] without the canary, in 2 waves`.
    pub(super) instances: String,
}

/// How the instances of a step are divided.
pub(super) struct ShownWaves {
    pub(super) count: usize,
    pub(super) zones: Vec<ZoneLine>,
    pub(super) notes: Vec<String>,
}

impl ShownWaves {
    /// `None` for a step that goes by name.
    pub(super) fn of(step: &StepKind) -> Option<Self> {
        let StepKind::PickNext { rule, budget, take, together: Some(together), .. } = step else { return None };
        let expected: Vec<ExpectedWaves<'_>> =
            step.expected_waves().into_iter().filter(|zone| zone.waves > 0).collect();
        let count = expected.iter().map(|zone| zone.waves).sum();
        let mut zones: Vec<ZoneLine> = expected.iter().take(ZONES).filter_map(zone_line).collect();
        if expected.len() > ZONES {
            zones.push(ZoneLine {
                name: "...".to_owned(),
                instances: words::count(expected.len() - ZONES, "more zone"),
            });
        }
        let mut notes = vec![format!("at most {budget} at a time; one by one it would be {take} waves")];
        if together.by_rules {
            notes.push(
                "the safety rules judge each wave before its stops; one that is not safe goes in parts".to_owned(),
            );
        }
        if *rule == PickRule::LeaderLast {
            let last = match (step.leader_goes_alone() || !together.by_rules, zones.is_empty()) {
                (true, _) => "the leader goes last, alone",
                (false, true) => "the leader goes in the last wave",
                (false, false) => "the zone of the leader goes last",
            };
            notes.push(last.to_owned());
        }
        Some(Self { count, zones, notes })
    }
}

fn zone_line(zone: &ExpectedWaves<'_>) -> Option<ZoneLine> {
    let names = fold::instances(zone.instances.iter().copied());
    let without = if zone.canaries > 0 { " without the canary" } else { "" };
    let parts = if zone.waves > 1 { format!(", in {} waves", zone.waves) } else { String::new() };
    Some(ZoneLine { name: format!("zone {}", zone.zone?), instances: format!("{names}{without}{parts}") })
}
