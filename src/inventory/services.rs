//! Observations of services, through their own APIs.

use super::Verdict;
use crate::model::{InstanceId, Name};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// One service, observed through its own API.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct ServiceObservation {
    /// `ready` of each running instance.
    pub ready: BTreeMap<InstanceId, Verdict>,
    /// `healthy` of the service; absent if no instance runs.
    pub healthy: Option<Verdict>,
    /// Settings in `settled` rules; `Err` says why one could not be read.
    pub settings: BTreeMap<Name, Result<serde_json::Value, String>>,
    /// Settings of single instances (`live`).
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub own: BTreeMap<InstanceId, BTreeMap<Name, Result<serde_json::Value, String>>>,
    /// The faults of its module that it has, each in one line; `Err` says why one could not be read.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub faults: BTreeMap<Name, Result<String, String>>,
    /// Lines for `esplan status`.
    pub lines: Vec<String>,
    /// The lines of its module's `preview`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub preview: Vec<String>,
    /// Results of the rules of `safe-to-stop`, by instance and rule, for instances that a plan would stop.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub safe: BTreeMap<InstanceId, BTreeMap<Name, Verdict>>,
    /// Results of the rules before the next phase, by rule; empty if the plan begins with no phase.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub before: BTreeMap<Name, Verdict>,
}

impl ServiceObservation {
    /// Whether an instance is known to serve.
    pub fn serves(&self) -> bool {
        self.ready.values().any(Verdict::holds)
    }
}

/// The result of a gate or a rule that was checked outside a rollout.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GateAnswer {
    /// `ready`, `healthy`, `converged`, `leader`, or the name of a rule of `safe-to-stop`.
    pub gate: String,
    /// The instance; absent for a gate of the service.
    pub instance: Option<InstanceId>,
    /// The result.
    pub verdict: Verdict,
}
