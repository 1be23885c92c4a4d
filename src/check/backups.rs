//! The backup of a service comes before each of its steps without a way back.

use super::Violation;
use super::reading::Reading;
use crate::plan::{Step, StepKind};

pub(super) fn judge(reading: &Reading<'_>, violations: &mut Vec<Violation>) {
    let steps = || reading.plan.steps.iter().enumerate();
    for (backup, step) in steps() {
        let StepKind::Backup { service, .. } = &step.kind else { continue };
        let is_own = |step: &Step| {
            step.kind.service() == Some(service) || step.kind.rolls().iter().any(|roll| roll.service == *service)
        };
        let without_return = steps().filter(|(_, step)| (step.no_return || !step.deletes.is_empty()) && is_own(step));
        for (_, early) in without_return.filter(|(number, _)| !reading.order.is_before(backup, *number)) {
            violations.push(Violation::BeforeBackup { step: early.id.0.clone(), service: service.clone() });
        }
    }
}
