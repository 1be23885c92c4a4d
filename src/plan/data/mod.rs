//! The plan as data: [`Plan`] owns its steps, refusals and fingerprints, and is saved and read as JSON. The report beside
//! it is here too. Nothing in this folder decides which steps a plan has.

pub(super) mod action;
pub(super) mod action_kind;
pub(super) mod expected_waves;
pub(super) mod fingerprint;
mod flow;
pub(super) mod heartbeat_gates;
pub(super) mod member_lists;
pub(super) mod members;
pub(super) mod reason;
pub(super) mod report;
pub(super) mod requirement_check;
pub(super) mod roll;
pub(super) mod saved;
pub(super) mod step;
pub(super) mod together;

use super::{Fingerprint, HeartbeatGates, Refusal, Roll, Step, Summary, Warning};
use crate::desired::Inputs;
use crate::diff::{Change, FileDiff};
use crate::model::{HostName, InstanceId, Name, ServiceName};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Version of the JSON form.
pub const FORMAT: u32 = 6;

/// What the tool will do, and in which order.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(remote = "Self")] // so that reading one can look up its lists of members
#[must_use = "a plan does nothing until it is shown or applied"]
pub struct Plan {
    /// [`FORMAT`].
    pub format: u32,
    /// The cluster's name.
    pub cluster: Name,
    /// Digests of the files that it was made from.
    pub inputs: Inputs,
    /// What it relies on at each host. It is compared again just before the host's first step.
    pub fingerprints: BTreeMap<HostName, Fingerprint>,
    /// Lists of instances that steps name by their number here.
    pub members: Vec<Arc<[InstanceId]>>,
    /// Steps, each after those that it needs.
    pub steps: Vec<Step>,
    /// Where the run waits for heartbeats. Absent without a flow, and in the plans of earlier releases.
    #[serde(skip_serializing_if = "Option::is_none", default)]
    pub heartbeats: Option<HeartbeatGates>,
    /// Everything that differs.
    pub changes: Vec<Change>,
    /// Unified diffs of files.
    pub diffs: Vec<FileDiff>,
    /// The further rounds of a version change that needs several phases.
    #[serde(skip_serializing_if = "Vec::is_empty", default)]
    pub later: Vec<LaterRound>,
    /// Why it may not be applied; empty when it may.
    pub refusals: Vec<Refusal>,
    /// What the operator should know; nothing is refused for it.
    pub warnings: Vec<Warning>,
    /// Counts for the first and last line.
    pub summary: Summary,
}

/// A further round over some services, after the one before it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct LaterRound {
    /// The phase of each of the services.
    pub phases: BTreeMap<ServiceName, Name>,
    /// What it changes.
    pub changes: Vec<Change>,
    /// Unified diffs of files.
    pub diffs: Vec<FileDiff>,
}

/// What a plan means for the exit code of the program that shows it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    /// Nothing differs: applying would write nothing.
    Nothing,
    /// There is something to do.
    Changes,
    /// Hosts that it is about could not be observed, and that is not waived.
    Unobserved,
    /// A safety rule refuses it, and is not waived.
    Refused,
}

impl Serialize for Plan {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Self::serialize(self, serializer)
    }
}

impl<'de> Deserialize<'de> for Plan {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut plan = Self::deserialize(deserializer)?;
        let unknown = |number| serde::de::Error::custom(format!("there is no list {number} in `members`"));
        member_lists::resolve(&mut plan).map_err(unknown)?;
        Ok(plan)
    }
}

impl Plan {
    /// All rolls that it may do, each with its step.
    pub fn rolls(&self) -> impl Iterator<Item = (&Step, &Roll)> {
        self.steps.iter().flat_map(|step| step.kind.rolls().iter().map(move |roll| (step, roll)))
    }

    /// The refusals that are not waived.
    pub fn standing_refusals(&self) -> impl Iterator<Item = &Refusal> {
        self.refusals.iter().filter(|refusal| refusal.waived.is_none())
    }

    /// Whether the operator has waived a refusal.
    pub fn waives(&self, name: &str) -> bool {
        self.refusals.iter().any(|refusal| refusal.name.as_str() == name && refusal.waived.is_some())
    }

    /// How many declared changes are held because they failed.
    pub fn failed_changes(&self) -> usize {
        self.warnings.iter().filter(|warning| warning.name.as_str() == Warning::FAILED_CHANGE).count()
    }

    /// Whether it may lack a step because a setting could not be read. A waiver does not change that.
    pub fn may_lack_steps(&self) -> bool {
        self.refusals.iter().any(|refusal| refusal.name.as_str() == Refusal::SETTING_UNREAD)
    }

    /// Whether a step deletes data that a service keeps until then.
    pub fn deletes_data(&self) -> bool {
        self.steps.iter().any(|step| !step.deletes.is_empty())
    }

    /// Whether it may be applied: no refusal stands.
    pub fn applyable(&self) -> bool {
        self.standing_refusals().next().is_none()
    }

    /// What it means for the exit code, by the rank of the exit codes.
    pub fn outcome(&self) -> Outcome {
        let unobserved = |refusal: &Refusal| refusal.name.as_str() == Refusal::UNOBSERVED;
        if self.standing_refusals().any(|refusal| !unobserved(refusal)) {
            Outcome::Refused
        } else if !self.applyable() {
            Outcome::Unobserved
        } else if self.steps.is_empty() {
            Outcome::Nothing
        } else {
            Outcome::Changes
        }
    }
}
