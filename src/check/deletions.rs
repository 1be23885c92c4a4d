//! A setting that deletes data comes after the canaries of its service, and no step deletes data during an adoption.

use super::Violation;
use super::reading::Reading;
use crate::inventory::{ProcessObservation, Verdict};
use crate::model::{InstanceId, ServiceName};
use crate::plan::{Refusal, Step, StepKind};
use std::collections::BTreeSet;

pub(super) fn judge(reading: &Reading<'_>, violations: &mut Vec<Violation>) {
    let adopted = adopted_services(reading);
    for (number, step) in reading.plan.steps.iter().enumerate().filter(|(_, step)| !step.deletes.is_empty()) {
        let Some(service) = step.kind.service().or_else(|| step.kind.rolls().first().map(|roll| &roll.service)) else {
            continue;
        };
        let id = || step.id.0.clone();
        if adopted.contains(service) && !is_refused(reading, step) {
            violations.push(Violation::AdoptionDeletes { step: id(), service: service.clone() });
        }
        if !matches!(step.kind, StepKind::Repair { .. }) {
            continue;
        }
        for canary in late_canaries(reading, number, service) {
            violations.push(Violation::DeletesBeforeCanary { step: id(), canary: canary.id.0.clone() });
        }
        if lacks_gate(reading, number, service) {
            violations.push(Violation::DeletesUngated { step: id(), service: service.clone() });
        }
    }
}

/// The services with a process that was started by hand.
fn adopted_services<'a>(reading: &Reading<'a>) -> BTreeSet<&'a ServiceName> {
    let is_hand_started = |id: &InstanceId| {
        let process = reading.instance(id).map(|seen| &seen.process);
        matches!(process, Some(ProcessObservation::Running(running)) if running.stranger)
    };
    let declared = reading.platform.declared.values();
    declared.filter(|instance| is_hand_started(&instance.id)).map(|instance| &instance.service).collect()
}

/// Whether the plan can't be applied for what a step deletes. Where that is not known, the rule itself refuses, and the
/// operator can waive it.
fn is_refused(reading: &Reading<'_>, step: &Step) -> bool {
    reading.plan.standing_refusals().any(|refusal| refusal.name.as_str() == Refusal::ADOPTION_DELETES)
        || step.deletes.iter().all(|deletion| reading.is_refused(&deletion.rule))
}

/// The canaries of a service that may not be done when a step begins. Those of later phases change no setting.
fn late_canaries<'a>(reading: &Reading<'a>, number: usize, service: &ServiceName) -> Vec<&'a Step> {
    let canaries = reading.index.canaries_of_service.get(service).into_iter().flatten();
    let late = canaries.filter(|canary| !reading.order.is_before(**canary, number));
    let steps = late.filter_map(|canary| reading.plan.steps.get(*canary));
    steps.filter(|canary| reading.round_of(canary, service).is_none_or(|round| round == 0)).collect()
}

/// Whether a service that was healthy is not asked again before a step. One that was not may need the step to recover,
/// as with a full disk.
fn lacks_gate(reading: &Reading<'_>, number: usize, service: &ServiceName) -> bool {
    let has_gate = reading.platform.services.get(service).is_some_and(|service| service.module.healthy.is_some());
    let verdict = reading.inventory.services.get(service).and_then(|answers| answers.healthy.as_ref());
    let mut gates = reading.index.gates.get(service).into_iter().flatten();
    has_gate && verdict.is_some_and(Verdict::holds) && !gates.any(|(gate, _)| reading.order.is_before(*gate, number))
}
