//! On a platform with a flow, heartbeats are awaited after each canary, each lasting setting, each carrier, and the last step.

use super::Violation;
use crate::desired::{Instance, Platform};
use crate::plan::{Action, HeartbeatGate, Plan, Reason, Roll, Step, StepKind, Wave};
use std::collections::BTreeSet;

/// A plan of an earlier release lists no gates. It gets them when it is applied, and is checked then.
pub(super) fn judge(plan: &Plan, platform: &Platform, violations: &mut Vec<Violation>) {
    let Some((gates, flow)) = plan.heartbeats.as_ref().zip(platform.flow()) else { return };
    if plan.waives(flow.service.module.heartbeats_waiver().as_str()) {
        return;
    }
    let of_recreates = plan.steps.iter().filter(|step| step.wave == Some(Wave::Recreate));
    let recreated: BTreeSet<_> = of_recreates.flat_map(|step| step.kind.rolls()).map(|roll| &roll.service).collect();
    // The flow can't work while a whole service is down, or listens where its clients do not look yet.
    let interrupts =
        |roll: &Roll| recreated.contains(&roll.service) || platform.running_elsewhere.contains_key(&roll.instance);
    let is_canary = |step: &Step| {
        let soaks = step.kind.rolls().iter().any(|roll| roll.has(|action| matches!(action, Action::Soak { .. })));
        // A roll of a maintenance has no wave: each may be in the first turn.
        step.wave.map_or(soaks, |wave| wave == Wave::Canary)
            && step.may_disturb_flow()
            && !step.kind.rolls().iter().any(interrupts)
    };
    let is_carrier = |roll: &Roll| {
        platform.declared.get(&roll.instance).and_then(Instance::carries).is_some()
            && roll.has(|action| matches!(action, Action::AwaitHealthy { .. }))
    };
    let mut written = BTreeSet::new();
    for step in &plan.steps {
        let gate = plan.heartbeat_gate(step);
        let lasts = step.reason.contains(&Reason::NotSettled) || step.reason.contains(&Reason::Overrides);
        let is_missing = match &step.kind {
            StepKind::Repair { service, setting, .. } => lasts && written.insert((service, setting)) && gate.is_none(),
            StepKind::Undo { on_trial, .. } => *on_trial && gate.is_none(),
            _ if is_canary(step) => gate != Some(HeartbeatGate::Canary),
            kind => gate.is_none() && kind.rolls().iter().any(is_carrier),
        };
        violations.extend(is_missing.then(|| Violation::NoHeartbeats { step: step.id.0.clone() }));
    }
    if !gates.at_end && !plan.has_stops() {
        violations.push(Violation::NoLastHeartbeats);
    }
}
