//! Puts a plan together.

use crate::diff::{Change, FileDiff};
use crate::plan::data::fingerprint::relied_on;
use crate::plan::data::member_lists;
use crate::plan::rules::Safety;
use crate::plan::steps::summary;
use crate::plan::{FORMAT, HeartbeatGates, LaterRound, Plan, PlanInput, Step};

/// What a plan is made of, beside its input.
pub(in crate::plan) struct PlanParts {
    pub(in crate::plan) steps: Vec<Step>,
    pub(in crate::plan) changes: Vec<Change>,
    pub(in crate::plan) diffs: Vec<FileDiff>,
    pub(in crate::plan) later: Vec<LaterRound>,
}

impl PlanParts {
    pub(in crate::plan) fn into_plan(self, input: &PlanInput<'_>, safety: Safety) -> Plan {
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
