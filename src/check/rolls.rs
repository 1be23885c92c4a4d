//! What happens to an instance is complete: checked, stopped once, switched to a generation that is there, started,
//! awaited and gated.

use super::Violation;
use super::order::numbers_by_id;
use super::reading::Reading;
use crate::inventory::ProcessObservation;
use crate::model::{Digest, InstanceId, Name};
use crate::plan::{Action, Roll, Step, StepId, StepKind, Wave};
use std::collections::{BTreeMap, BTreeSet};

pub(super) fn judge(reading: &Reading<'_>, violations: &mut Vec<Violation>) {
    let numbers = numbers_by_id(reading.plan);
    for (number, step) in reading.plan.steps.iter().enumerate() {
        for roll in step.kind.rolls() {
            judge_roll(reading, number, step, roll, violations);
            judge_hand_started(reading, step, roll, violations);
            judge_join(reading, number, step, roll, violations);
        }
        judge_pick(reading, &numbers, step, violations);
    }
    judge_repeated_stops(reading, violations);
    judge_renders(reading, violations);
}

/// No instance is stopped twice in one phase.
fn judge_repeated_stops(reading: &Reading<'_>, violations: &mut Vec<Violation>) {
    let steps = &reading.plan.steps;
    let mut stops: BTreeMap<(&InstanceId, Option<&Name>), usize> = BTreeMap::new();
    for (number, step) in steps.iter().enumerate() {
        // The rest of a role has the candidates of its canary, and leaves out those that the canary took.
        let is_excepted = |earlier: usize| {
            let earlier = steps.get(earlier).map(|step| &step.id);
            matches!(&step.kind, StepKind::PickNext { except: Some(except), .. } if Some(except) == earlier)
        };
        // An instance that hands leadership over is stopped for that only when it leads.
        let stopping = |roll: &&Roll| roll.stops() && !matches!(roll.actions.first(), Some(Action::IfLeads));
        for roll in step.kind.rolls().iter().filter(stopping) {
            if let Some(earlier) = stops.insert((&roll.instance, step.phase.as_ref()), number)
                && !is_excepted(earlier)
            {
                let (step, instance) = (step.id.0.clone(), roll.instance.clone());
                violations.push(Violation::StopsTwice { step, instance });
            }
        }
    }
}

/// A hand-started process is ended only where the role says `adopt`, and only if it is the process that was observed.
fn judge_hand_started(reading: &Reading<'_>, step: &Step, roll: &Roll, violations: &mut Vec<Violation>) {
    let may_adopt = reading.platform.instance(&roll.instance).is_some_and(|instance| instance.adopts.is_some());
    let hand_started = match reading.instance(&roll.instance).map(|seen| &seen.process) {
        Some(ProcessObservation::Running(running)) if running.stranger => Some((running.pid, running.start_time)),
        _ => None,
    };
    for action in &roll.actions {
        let Action::StopUnsupervised { pid, started, .. } = action else { continue };
        let ended = started.map(|started| (*pid, started));
        if ended != hand_started || (ended.is_some() && !may_adopt) {
            let (step, instance) = (step.id.0.clone(), roll.instance.clone());
            violations.push(Violation::EndsAnother { step, instance, pid: *pid });
        }
    }
}

/// A join raises the majority at once. So the others are ready before, the start follows, and no other voter joins meanwhile.
fn judge_join(reading: &Reading<'_>, number: usize, step: &Step, roll: &Roll, violations: &mut Vec<Violation>) {
    let Some(join) = roll.position(|action| matches!(action, Action::Join)) else { return };
    let others_awaited = roll.position(|action| matches!(action, Action::AwaitOthers { .. }));
    let joins_too = |other: &Roll| {
        other.service == roll.service && other.instance != roll.instance && other.actions.contains(&Action::Join)
    };
    let mut other_joins =
        reading.plan.steps.iter().enumerate().filter(|(_, other)| other.kind.rolls().iter().any(joins_too));
    let is_safe = others_awaited.is_some_and(|awaited| awaited < join)
        && other_joins
            .all(|(other, _)| reading.order.is_before(other, number) || reading.order.is_before(number, other))
        && roll.position(Action::is_start).is_some_and(|start| start > join);
    if !is_safe {
        violations.push(Violation::JoinsUnsafely { step: step.id.0.clone(), instance: roll.instance.clone() });
    }
}

fn judge_roll(reading: &Reading<'_>, number: usize, step: &Step, roll: &Roll, violations: &mut Vec<Violation>) {
    let (id, instance) = (step.id.0.clone(), roll.instance.clone());
    let stop = roll.position(Action::is_stop);
    let start = roll.position(Action::is_start);
    let reload = roll.position(Action::is_reload);
    let ready = roll.position(|action| matches!(action, Action::AwaitReady { .. }));
    let safe = roll.position(|action| matches!(action, Action::CheckSafe));
    let stays_down = step.wave == Some(Wave::Stop) || roll.removes();
    if stop.is_some() && start < stop && !stays_down && !is_started_later(reading, number, &roll.instance) {
        violations.push(Violation::NeverStarts { step: id.clone(), instance: instance.clone() });
    }
    let is_unawaited = start.or(reload).is_some_and(|begun| ready.is_none_or(|ready| ready < begun));
    if is_unawaited && !is_awaited_later(reading, number, step, &roll.instance) {
        violations.push(Violation::NotAwaited { step: id.clone(), instance: instance.clone() });
    }
    if stop.is_some() && safe.is_none_or(|safe| Some(safe) > stop) && must_check_safety(reading, step, roll) {
        violations.push(Violation::NotAskedSafe { step: id.clone(), instance: instance.clone() });
    }
    if start.or(reload).is_some() && !is_gated(reading, number, roll) {
        violations.push(Violation::NotGated { step: id.clone(), instance: instance.clone() });
    }
    for action in &roll.actions {
        if let Action::Switch { to, .. } = action
            && !has_generation(reading, number, &roll.instance, to)
        {
            violations.push(Violation::NothingToSwitchTo { step: id.clone(), instance: instance.clone() });
        }
    }
}

/// Whether other instances depend on one that a step stops.
fn must_check_safety(reading: &Reading<'_>, step: &Step, roll: &Roll) -> bool {
    let is_last_or_down = roll.removes() && (roll.members.is_empty() || !reading.is_up(&roll.instance));
    let ends_service = step.wave == Some(Wave::Stop) && reading.ended.contains(&roll.service);
    !matches!(step.wave, Some(Wave::Repair | Wave::Recreate)) && !is_last_or_down && !ends_service
}

fn is_started_later(reading: &Reading<'_>, number: usize, instance: &InstanceId) -> bool {
    let starts = reading.index.starts.get(instance);
    starts.into_iter().flatten().any(|other| reading.order.is_before(number, *other))
}

/// Only an instance that did not serve, or has stopped with all others, may be awaited by a later step.
fn is_awaited_later(reading: &Reading<'_>, number: usize, step: &Step, instance: &InstanceId) -> bool {
    let mut awaits = reading.index.awaits.get(instance).into_iter().flatten();
    let stops_it_with_all = |earlier: &usize| {
        let other = reading.plan.steps.get(*earlier).filter(|other| other.wave == Some(Wave::Recreate));
        other.is_some_and(|other| other.kind.rolls().iter().any(|roll| roll.instance == *instance))
            && reading.order.is_before(*earlier, number)
    };
    matches!(step.wave, Some(Wave::Bootstrap | Wave::Repair))
        && (!reading.is_up(instance) || reading.index.stops.iter().any(stops_it_with_all))
        && awaits.any(|other| reading.order.is_before(number, *other))
}

/// Whether a step repairs only instances of the roll's service that do not serve.
fn repairs_same_service(reading: &Reading<'_>, number: usize, roll: &Roll) -> bool {
    let is_broken = |other: &Roll| other.service == roll.service && !reading.is_up(&other.instance);
    let step = reading.plan.steps.get(number);
    step.is_some_and(|step| step.wave == Some(Wave::Repair) && step.kind.rolls().iter().all(is_broken))
}

/// Whether the service is gated after a roll, in it or by a later step, before another instance that is not part of the
/// same group is stopped.
fn is_gated(reading: &Reading<'_>, number: usize, roll: &Roll) -> bool {
    let service = reading.platform.services.get(&roll.service);
    if service.is_none_or(|service| service.module.healthy.is_none())
        || roll.has(|action| matches!(action, Action::AwaitHealthy { .. }))
    {
        return true;
    }
    let gates = reading.index.gates.get(&roll.service).into_iter().flatten();
    let later =
        gates.filter(|(gate, members)| reading.order.is_before(number, *gate) && members.contains(&roll.instance));
    let gates: Vec<usize> = later.map(|(gate, _)| *gate).collect();
    let Some(first) = gates.first() else { return false };
    // Starts, waits and repairs may come between, other stops may not. Stops in segments after the first gate's come
    // after that gate anyway.
    let stops = &reading.index.stops;
    let end = reading.order.segment_end(*first);
    let (from, until) = (stops.partition_point(|stop| *stop <= number), stops.partition_point(|stop| *stop < end));
    let is_between = |other: &usize| {
        reading.order.is_before(number, *other)
            && !gates.iter().any(|gate| reading.order.is_before(*gate, *other))
            && !repairs_same_service(reading, *other, roll)
    };
    !stops.get(from..until).unwrap_or_default().iter().any(is_between)
}

/// Whether a generation was on the host, or is surely written before the step.
fn has_generation(reading: &Reading<'_>, number: usize, instance: &InstanceId, generation: &Digest) -> bool {
    let seen = reading.instance(instance);
    let mut renders = reading.index.renders.get(instance).into_iter().flatten();
    seen.is_some_and(|seen| seen.current == Some(*generation) || seen.generations.contains(generation))
        || renders.any(|(render, written)| written == generation && reading.order.is_before(*render, number))
}

fn judge_pick(reading: &Reading<'_>, numbers: &BTreeMap<&StepId, usize>, step: &Step, violations: &mut Vec<Violation>) {
    let StepKind::PickNext { candidates, budget, take, except, .. } = &step.kind else { return };
    let canary = except.as_ref().and_then(|except| reading.plan.steps.get(*numbers.get(except)?));
    let taken = match canary.map(|step| &step.kind) {
        Some(StepKind::PickNext { take, .. }) => usize::try_from(*take).unwrap_or(usize::MAX),
        Some(_) => 1,
        None => 0,
    };
    let unique: BTreeSet<&InstanceId> = candidates.iter().map(|roll| &roll.instance).collect();
    let left = unique.len().saturating_sub(taken);
    let count = usize::try_from(*take).unwrap_or(usize::MAX);
    let is_canary_batch = step.wave == Some(Wave::Canary) && *budget != 1;
    if count == 0 || count > left || unique.len() != candidates.len() || *budget == 0 || is_canary_batch {
        violations.push(Violation::BadPick {
            step: step.id.0.clone(),
            take: *take,
            candidates: candidates.len(),
            budget: *budget,
        });
    }
}

/// Every new generation that is written is also switched to.
fn judge_renders(reading: &Reading<'_>, violations: &mut Vec<Violation>) {
    for step in &reading.plan.steps {
        let StepKind::Render { instance, generation } = &step.kind else { continue };
        let is_current = reading.instance(instance).is_some_and(|seen| seen.current == Some(*generation));
        let mut switches = reading.index.switches.get(instance).into_iter().flatten();
        if !is_current && !switches.any(|to| to == generation) {
            violations.push(Violation::NeverSwitched { instance: instance.clone() });
        }
    }
}
