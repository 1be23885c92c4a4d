//! The gates of a rollout now: which of them would block it, and why.

mod text;

use super::step_group::GroupKind;
use super::step_groups::step_groups;
use crate::desired::Platform;
use crate::inventory::{GateAnswer, NetworkReport, printable};
use crate::model::{InstanceId, ServiceName};
use crate::plan::{Outcome, Plan, Refusal};
use serde::Serialize;
use std::collections::BTreeMap;

/// Longest answer of a gate.
const LONGEST: usize = 400;

/// The gates of the platform as they are now.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[must_use = "the gates have to be shown"]
pub struct Gates {
    /// The cluster's name.
    pub cluster: String,
    /// Whether a rollout would pass: no rule refuses it, and every gate holds.
    pub passes: bool,
    /// The refusals of a plan that restarts everything, waived ones included.
    pub refusals: Vec<Refusal>,
    /// The services, by name.
    pub services: Vec<ServiceGates>,
    /// The paths between running instances; absent if there is none to try.
    #[serde(skip_serializing_if = "NetworkReport::is_empty")]
    pub network: NetworkReport,
    /// The outcome of that plan. It is also `Unobserved` if all gates hold, no path is closed, and a host has not answered the
    /// check of the network.
    #[serde(skip)]
    pub outcome: Outcome,
}

/// The gates of one service.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ServiceGates {
    /// Its name.
    pub service: String,
    /// Whether an instance of it runs. Otherwise it has no gates before it is started.
    pub runs: bool,
    /// Whether all of its gates hold.
    pub passes: bool,
    /// Settings that a rollout would repair first.
    pub first: Vec<String>,
    /// Its gates: first those of the service, then those of instances.
    pub gates: Vec<GateState>,
}

/// The state of one gate.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct GateState {
    /// `ready`, `healthy`, `converged`, `leader`, or the name of a rule of `safe-to-stop`.
    pub gate: String,
    /// The role of its instance; `null` for a gate of the service.
    pub role: Option<String>,
    /// Its instance.
    pub instance: Option<InstanceId>,
    /// Whether it holds.
    pub holds: bool,
    /// Its answer.
    pub says: String,
}

/// The answers of the services together with the rules of a plan that restarts everything.
pub fn gates(platform: &Platform, plan: &Plan, answers: &BTreeMap<ServiceName, Vec<GateAnswer>>) -> Gates {
    let entries = step_groups(plan);
    let services: Vec<ServiceGates> = platform
        .services
        .keys()
        .filter_map(|name| Some((name, answers.get(name)?)))
        .map(|(name, answers)| {
            let settings =
                entries.iter().filter(|entry| entry.kind == GroupKind::Setting && entry.service == Some(name));
            let gates: Vec<GateState> = answers.iter().map(state).collect();
            ServiceGates {
                service: name.to_string(),
                runs: !gates.is_empty(),
                passes: gates.iter().all(|gate| gate.holds),
                first: settings.map(|entry| entry.head.clone()).collect(),
                gates,
            }
        })
        .collect();
    // This plan always has changes: it restarts everything.
    let outcome = if plan.outcome() == Outcome::Changes { Outcome::Nothing } else { plan.outcome() };
    let passes = outcome == Outcome::Nothing && services.iter().all(|service| service.passes);
    Gates {
        cluster: platform.cluster.to_string(),
        passes,
        refusals: plan.refusals.clone(),
        services,
        network: NetworkReport::default(),
        outcome,
    }
}

fn state(answer: &GateAnswer) -> GateState {
    GateState {
        gate: answer.gate.clone(),
        role: answer.instance.as_ref().map(|id| id.role.to_string()),
        instance: answer.instance.clone(),
        holds: answer.verdict.holds(),
        says: printable(&answer.verdict.says, LONGEST),
    }
}

impl Gates {
    /// With the paths of the network, which block like a gate.
    pub fn with_network(self, network: NetworkReport) -> Self {
        let is_unknown = self.passes && network.closed.is_empty() && !network.unanswered.is_empty();
        let outcome = if is_unknown { Outcome::Unobserved } else { self.outcome };
        Self { passes: self.passes && network.blocking().next().is_none(), network, outcome, ..self }
    }

    /// As indented JSON with a final line end.
    pub fn json(&self) -> String {
        // Plain data with text keys: it always serialises.
        let text = serde_json::to_string_pretty(self).unwrap_or_default();
        super::printable_json(&text) + "\n"
    }
}
