//! Nothing is disturbed before everything is staged, a canary comes before the rest of its role, waves are as the
//! rollout declares them, and final steps come last.

use super::Violation;
use super::reading::Reading;
use crate::model::{Batch, Name, Strategy};
use crate::plan::{Action, GateKind, Roll, Step, StepKind, Wave, health_waiver};

pub(super) fn judge(reading: &Reading<'_>, violations: &mut Vec<Violation>) {
    judge_staging(reading, violations);
    judge_final_steps(reading, violations);
    for (number, step) in reading.plan.steps.iter().enumerate() {
        if let Some(why) = mistake_in_waves(reading, step) {
            violations.push(Violation::BadWaves { step: step.id.0.clone(), why });
        }
        match step.wave {
            Some(Wave::Canary) if !soaks(reading, step) => {
                violations.push(Violation::NoSoak { step: step.id.0.clone() });
            }
            Some(Wave::Rest) if !comes_after_canary(reading, number, step) => {
                violations.push(Violation::RestBeforeCanary { step: step.id.0.clone() });
            }
            _ => {}
        }
    }
}

/// Waves stay in the declared zones and sizes, and exceed `max-unavailable` only where the rules can judge them.
fn mistake_in_waves(reading: &Reading<'_>, step: &Step) -> Option<&'static str> {
    let StepKind::PickNext { candidates, budget, together: Some(together), .. } = &step.kind else { return None };
    let service = reading.platform.services.get(&candidates.first()?.service)?;
    let (batch, module) = (reading.platform.rollout.batch, &service.module);
    let has_declared_zone = |roll: &Roll| {
        let declared = reading.platform.hosts.get(&roll.instance.host).and_then(|host| host.zone.as_ref());
        together.zone_of(&roll.instance) == declared
    };
    let rules = module.safe_to_stop.iter().map(|rule| module.rule(rule.name.as_str()));
    let is_waived =
        |name: Name| reading.plan.refusals.iter().any(|refusal| refusal.name == name && refusal.waived.is_some());
    if matches!(batch, Batch::Share(_)) || step.wave != Some(Wave::Rest) {
        Some("the rollout declares none for these instances")
    } else if usize::try_from(*budget).unwrap_or(usize::MAX) > batch.most(service.instances.len()) {
        Some("they are larger than the rollout allows")
    } else if matches!(batch, Batch::Zone { .. }) && !candidates.iter().all(has_declared_zone) {
        Some("their zones are not the declared ones")
    } else if together.by_rules && !module.rolling.stops_together {
        Some("the rules of the module judge only single instances")
    } else if together.by_rules && rules.chain([health_waiver(module)]).any(is_waived) {
        Some("a rule that would judge them is waived")
    } else {
        None
    }
}

fn judge_staging(reading: &Reading<'_>, violations: &mut Vec<Violation>) {
    let (steps, staging) = (&reading.plan.steps, &reading.index.staging);
    for (number, step) in steps.iter().enumerate().filter(|(_, step)| step.kind.disturbs()) {
        // Staging in earlier segments is done before it anyway.
        let segment_start = reading.order.segment_start(number);
        let from = staging.partition_point(|other| *other < segment_start);
        let possibly_late = staging.get(from..).unwrap_or_default();
        for late in possibly_late.iter().filter(|other| !reading.order.is_before(**other, number)) {
            let staging = steps.get(*late).map_or_default(|step| step.id.0.clone());
            violations.push(Violation::DisturbsBeforeStaging { step: step.id.0.clone(), staging });
        }
    }
}

/// The final gate of a service, and the removal of what a host does not use, come after everything else there.
fn judge_final_steps(reading: &Reading<'_>, violations: &mut Vec<Violation>) {
    let steps = &reading.plan.steps;
    for (number, step) in steps.iter().enumerate() {
        let rolling = match &step.kind {
            StepKind::Gate { service, gate: GateKind::Converged, .. } => reading.index.by_service.get(service),
            StepKind::Retire { host } | StepKind::Collect { host } | StepKind::Purge { host, .. } => {
                reading.index.by_host.get(host)
            }
            _ => None,
        };
        // A gate ends its own phase, and instances are removed after it.
        let must_precede = |other: &&usize| {
            !matches!(step.kind, StepKind::Gate { .. })
                || steps.get(**other).is_some_and(|other| other.phase == step.phase && other.wave != Some(Wave::Leave))
        };
        let rolling = rolling.into_iter().flatten().filter(must_precede);
        for other in rolling.filter(|other| !reading.order.is_before(**other, number)) {
            let roll = steps.get(*other).map_or_default(|step| step.id.0.clone());
            violations.push(Violation::EndsTooEarly { step: step.id.0.clone(), roll });
        }
    }
}

/// Whether a canary that starts or reloads a process is watched for long enough. Without a `healthy` gate nothing is
/// watched.
fn soaks(reading: &Reading<'_>, step: &Step) -> bool {
    let rolls = step.kind.rolls();
    let service = rolls.first().and_then(|roll| reading.platform.services.get(&roll.service));
    if service.is_none_or(|service| service.module.healthy.is_none()) {
        return true;
    }
    let soak = reading.platform.rollout.soak;
    let is_watched = |roll: &Roll| matches!(roll.actions.last(), Some(Action::Soak { for_ }) if *for_ >= soak);
    let restarts = |roll: &Roll| roll.starts() || roll.has(Action::is_reload);
    rolls.iter().all(|roll| !restarts(roll) || is_watched(roll))
}

/// Whether the canary of a role is surely done before a step of its rest.
fn comes_after_canary(reading: &Reading<'_>, number: usize, step: &Step) -> bool {
    let Some(first) = step.kind.rolls().first() else { return true };
    if reading.platform.rollout.canary == 0 {
        return true;
    }
    // Instances that are replaced together have one canary, whatever their roles.
    let strategy = reading.platform.services.get(&first.service).map(|service| &service.module.strategy);
    let is_replaced = matches!(strategy, Some(Strategy::Recreate { .. }));
    let index = &reading.index;
    let of_role = index.canaries.get(&first.instance.role).into_iter().flatten();
    let of_service = index.canaries_of_service.get(&first.service).filter(|_| is_replaced).into_iter().flatten();
    let is_same_phase =
        |canary: &usize| reading.plan.steps.get(*canary).is_some_and(|canary| canary.phase == step.phase);
    of_role.chain(of_service).any(|canary| is_same_phase(canary) && reading.order.is_before(*canary, number))
}
