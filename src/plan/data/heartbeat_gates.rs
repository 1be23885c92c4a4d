//! Where a run waits for heartbeats. Whose heartbeats it waits for is known only during the run.

use crate::desired::{Instance, Platform};
use crate::model::{InstanceId, Name, ServiceName};
use crate::plan::{Action, GateKind, Plan, Reason, Roll, Step, StepId, StepKind, Wave};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The waits for heartbeats in a plan.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct HeartbeatGates {
    /// The last action of these steps, or of each of their rolls.
    pub after: BTreeMap<StepId, HeartbeatGate>,
    /// Whether new heartbeats of all hosts must arrive after the last step.
    pub at_end: bool,
}

/// One wait for heartbeats.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum HeartbeatGate {
    /// Those of all hosts must arrive, or the instance or the setting goes back.
    Canary,
    /// The same for a setting, if it can be put back. Otherwise the carriers have to follow first, as with a new password.
    CanaryIfReversible,
    /// Those that the instances of the step carry must arrive.
    Carried,
}

impl HeartbeatGates {
    /// The gates that a plan needs; `None` if the platform has no flow, or the plan can't disturb it.
    pub fn of(plan: &Plan, platform: &Platform) -> Option<Self> {
        let flow = platform.flow().filter(|_| plan.may_disturb_flow())?;
        if plan.waives(flow.service.module.heartbeats_waiver().as_str()) {
            return Some(Self::default());
        }
        let switched = plan.steps.iter().flat_map(|step| step.kind.rolls()).filter(|roll| roll.switches());
        let pending_carriers = switched.map(|roll| &roll.instance).filter(|id| carries(platform, id)).collect();
        let mut walk = GateWalk { platform, pending_carriers, down: BTreeSet::new(), written: BTreeSet::new() };
        let after = plan.steps.iter().filter_map(|step| Some((step.id.clone(), walk.gate_after(step)?))).collect();
        Some(Self { after, at_end: !plan.has_stops() })
    }
}

impl Plan {
    /// The wait for heartbeats at the end of a step.
    pub fn heartbeat_gate(&self, step: &Step) -> Option<HeartbeatGate> {
        self.heartbeats.as_ref()?.after.get(&step.id).copied()
    }
}

/// What the steps so far have done.
struct GateWalk<'a> {
    platform: &'a Platform,
    /// The carriers that a later step switches.
    pending_carriers: BTreeSet<&'a InstanceId>,
    /// The instances that are down because all of their service are replaced together.
    down: BTreeSet<&'a InstanceId>,
    /// Only the first write of a setting is a canary.
    written: BTreeSet<(&'a ServiceName, &'a Name)>,
}

impl<'a> GateWalk<'a> {
    fn gate_after(&mut self, step: &'a Step) -> Option<HeartbeatGate> {
        match &step.kind {
            StepKind::Repair { service, setting, .. } => {
                let lasts = step.reason.iter().any(|reason| matches!(reason, Reason::NotSettled | Reason::Overrides));
                let gate = if self.pending_carriers.is_empty() {
                    HeartbeatGate::Canary
                } else {
                    HeartbeatGate::CanaryIfReversible
                };
                (lasts && self.written.insert((service, setting))).then_some(gate)
            }
            StepKind::Undo { on_trial: true, .. } => Some(HeartbeatGate::Canary),
            StepKind::Gate { gate: GateKind::Healthy, members, .. } => {
                members.iter().any(|id| carries(self.platform, id)).then_some(HeartbeatGate::Carried)
            }
            kind => self.gate_after_rolls(step, kind.rolls()),
        }
    }

    fn gate_after_rolls(&mut self, step: &Step, rolls: &'a [Roll]) -> Option<HeartbeatGate> {
        for roll in rolls {
            if roll.has(Action::is_start) {
                self.down.remove(&roll.instance);
            } else if step.wave == Some(Wave::Recreate) {
                self.down.insert(&roll.instance);
            }
            // A canary that is picked during the run leaves the other candidates to a later step.
            if roll.switches() && (rolls.len() == 1 || step.wave != Some(Wave::Canary)) {
                self.pending_carriers.remove(&roll.instance);
            }
        }
        let is_canary = |roll: &Roll| {
            let soaks = roll.has(|action| matches!(action, Action::Soak { .. }));
            soaks || (step.wave == Some(Wave::Canary) && roll.may_disturb_flow())
        };
        if rolls.iter().any(is_canary) && self.down.is_empty() && !rolls.iter().any(|roll| self.needs_carriers(roll)) {
            return Some(HeartbeatGate::Canary);
        }
        let is_gated =
            |roll: &Roll| roll.has(|action| matches!(action, Action::AwaitHealthy { .. })) && !roll.removes();
        rolls
            .iter()
            .any(|roll| is_gated(roll) && carries(self.platform, &roll.instance))
            .then_some(HeartbeatGate::Carried)
    }

    /// Whether the instance listens in a new way that the carriers have yet to learn.
    fn needs_carriers(&self, roll: &Roll) -> bool {
        self.platform.running_elsewhere.contains_key(&roll.instance)
            && !carries(self.platform, &roll.instance)
            && !self.pending_carriers.is_empty()
    }
}

fn carries(platform: &Platform, id: &InstanceId) -> bool {
    platform.declared.get(id).and_then(Instance::carries).is_some()
}
