//! Puts a plan together.

use super::fingerprint::relied_on;
use super::safety::Safety;
use super::{FORMAT, HeartbeatGates, LaterRound, Plan, PlanInput, Step, member_lists, summary};
use crate::diff::{Change, FileDiff};

/// What a plan is made of, beside its input.
pub(super) struct PlanParts {
    pub(super) steps: Vec<Step>,
    pub(super) changes: Vec<Change>,
    pub(super) diffs: Vec<FileDiff>,
    pub(super) later: Vec<LaterRound>,
}

impl PlanParts {
    pub(super) fn into_plan(self, input: &PlanInput<'_>, safety: Safety) -> Plan {
        let Self { mut steps, changes, diffs, later } = self;
        let (refusals, warnings) = safety.finish(input);
        let summary = summary::count(input, &changes, &later, &steps);
        let plan = Plan {
            format: FORMAT,
            cluster: input.platform.cluster.clone(),
            inputs: input.platform.inputs.clone(),
            fingerprints: relied_on(&steps, input.platform, input.inventory),
            members: member_lists::number(&mut steps),
            steps,
            heartbeats: None,
            changes,
            diffs,
            later,
            refusals,
            warnings,
            summary,
        };
        Plan { heartbeats: HeartbeatGates::of(&plan, input.platform), ..plan }
    }
}
