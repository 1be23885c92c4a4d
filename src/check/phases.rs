//! A version change that needs several phases: a phase begins when all instances have finished the one before it, a
//! step leads to the generation of its phase, the point of no return is marked, and the rules of a phase are checked
//! before it.

use super::Violation;
use super::reading::Reading;
use crate::diff::Round;
use crate::inventory::ProcessObservation;
use crate::model::{InstanceId, Name, ServiceName};
use crate::plan::{Action, Refusal, Step, StepKind, Wave};
use std::collections::BTreeMap;

/// Steps that surely change an instance, by instance and round.
type ChangingSteps<'a> = BTreeMap<(&'a InstanceId, usize), usize>;

/// A step that changes instances of a service in one phase.
struct PhaseStep<'a> {
    /// The number of the step.
    number: usize,
    step: &'a Step,
    service: &'a ServiceName,
    /// The number of the round.
    round: usize,
}

pub(super) fn judge(reading: &Reading<'_>, violations: &mut Vec<Violation>) {
    let changing_steps = changing_steps(reading);
    for (number, step) in reading.plan.steps.iter().enumerate() {
        let rolls = step.kind.rolls();
        // An instance that is stopped on purpose, or released, stays in its phase.
        let keeps_phase = step.wave == Some(Wave::Stop) || rolls.iter().all(|roll| roll.actions == [Action::Release]);
        let Some(service) = rolls.first().filter(|_| !keeps_phase).map(|roll| &roll.service) else { continue };
        if !reading.rounds.list().any(|round| round.phases.contains_key(service)) {
            continue;
        }
        let numbered = reading.round_of(step, service).and_then(|at| Some((at, reading.rounds.list().nth(at)?)));
        let Some((at, round)) = numbered else {
            violations.push(Violation::UnknownPhase { step: step.id.0.clone(), service: service.clone() });
            continue;
        };
        let phase_step = PhaseStep { number, step, service, round: at };
        // The order of a CA's phases has a check of its own.
        if at > 0 && round.phases.contains_key(service) {
            judge_begin(reading, &phase_step, &changing_steps, violations);
        }
        judge_generations(reading, step, round, violations);
        if !are_rules_checked(reading, &phase_step, round) {
            violations.push(Violation::NotAskedBefore { step: step.id.0.clone(), service: service.clone() });
        }
    }
}

fn changing_steps<'a>(reading: &Reading<'a>) -> ChangingSteps<'a> {
    let mut changing_steps = ChangingSteps::new();
    for (number, step) in reading.plan.steps.iter().enumerate().filter(|(_, step)| step.kind.completes_all_rolls()) {
        for roll in step.kind.rolls() {
            if let Some(round) = reading.round_of(step, &roll.service) {
                changing_steps.insert((&roll.instance, round), number);
            }
        }
    }
    changing_steps
}

/// Every instance of the service has finished the previous round, in an earlier step or when it was observed.
fn judge_begin(
    reading: &Reading<'_>,
    phase_step: &PhaseStep<'_>,
    changing_steps: &ChangingSteps<'_>,
    violations: &mut Vec<Violation>,
) {
    let previous = phase_step.round - 1;
    let service = reading.platform.services.get(phase_step.service);
    for id in service.into_iter().flat_map(|service| &service.instances) {
        let has_finished = match changing_steps.get(&(id, previous)) {
            Some(earlier) => reading.order.is_before(*earlier, phase_step.number),
            None => had_finished(reading, id, previous),
        };
        if !has_finished {
            let step = phase_step.step.id.0.clone();
            violations.push(Violation::PhaseTooEarly { step, instance: id.clone() });
        }
    }
}

/// Whether an instance was observed to run the generation of a round, or of a later one.
fn had_finished(reading: &Reading<'_>, id: &InstanceId, round: usize) -> bool {
    let Some(seen) = reading.instance(id) else { return false };
    let ProcessObservation::Running(running) = &seen.process else { return false };
    let rounds = reading.rounds.list().skip(round);
    rounds.filter_map(|round| round.platform.declared.get(id)).any(|instance| {
        seen.current == Some(instance.content_generation) && instance.restart_generation == running.restart_generation
    })
}

/// A step switches to the generation of its phase, and is marked when there is no way back from that.
fn judge_generations(reading: &Reading<'_>, step: &Step, round: &Round<'_>, violations: &mut Vec<Violation>) {
    for roll in step.kind.rolls() {
        let id = &roll.instance;
        let seen = reading.instance(id);
        let rolled_back_to = seen.and_then(|seen| seen.held.as_ref()).and_then(|held| held.to);
        let current = seen.and_then(|seen| seen.current);
        let declared = round.platform.declared.get(id).map(|instance| instance.content_generation);
        for action in &roll.actions {
            let Action::Switch { to, .. } = action else { continue };
            if ![declared, rolled_back_to, current].contains(&Some(*to)) {
                violations.push(Violation::OtherGeneration { step: step.id.0.clone(), instance: id.clone() });
            }
        }
        if roll.switches() && round.crosses(id) && (!step.no_return || roll.rollback.is_some()) {
            violations.push(Violation::NotMarked { step: step.id.0.clone(), instance: id.clone() });
        }
    }
}

/// Whether every rule of a phase is checked before a step, or waived.
fn are_rules_checked(reading: &Reading<'_>, phase_step: &PhaseStep<'_>, round: &Round<'_>) -> bool {
    let name = phase_step.service;
    let phase = round.phases.get(name).filter(|_| !reading.is_refused(Refusal::UNASKED) && !round.has_begun(name));
    let service = reading.platform.services.get(name);
    let mut instances = service.into_iter().flat_map(|service| &service.instances);
    let first = instances.find_map(|id| round.platform.declared.get(id));
    let Some((phase, first)) = phase.zip(first) else { return true };
    let is_checked = |rule: &Name| {
        reading.plan.steps.iter().take(phase_step.number).enumerate().any(|(earlier, other)| {
            matches!(&other.kind, StepKind::Before { service, rules, .. } if service == name && rules.contains(rule))
                && other.phase == phase_step.step.phase
                && reading.order.is_before(earlier, phase_step.number)
        })
    };
    let is_waived =
        |rule: &Name| service.is_some_and(|service| reading.is_refused(service.module.rule(rule.as_str()).as_str()));
    phase.rules(&first.context).all(|rule| is_waived(&rule.name) || is_checked(&rule.name))
}
