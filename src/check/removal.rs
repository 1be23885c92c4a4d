//! Removals: only undeclared instances are removed, after everything else of their service, one after the other, with
//! their data moved away first, and with a majority of the others up. Only data that nothing uses is deleted.

use super::Violation;
use super::reading::Reading;
use crate::desired::Instance;
use crate::model::{Expr, HostName, InstanceId, RoleId};
use crate::plan::{Action, Refusal, Roll, Step, StepKind, Wave};

pub(super) fn judge(reading: &Reading<'_>, violations: &mut Vec<Violation>) {
    for (number, step) in reading.plan.steps.iter().enumerate() {
        if let StepKind::Purge { host, role } = &step.kind
            && !may_purge(reading, number, host, role)
        {
            let instance = InstanceId::new(role.clone(), host.clone());
            violations.push(Violation::PurgesInUse { step: step.id.0.clone(), instance });
        }
        for roll in step.kind.rolls().iter().filter(|roll| roll.removes() || step.wave == Some(Wave::Leave)) {
            let Some(removed) = reading.platform.removed.get(&roll.instance) else {
                let (step, instance) = (step.id.0.clone(), roll.instance.clone());
                violations.push(Violation::LeavesDeclared { step, instance });
                continue;
            };
            if roll.removes() {
                judge_removal(reading, number, step, roll, violations);
            }
            if removed.votes && (!roll.removes() || reading.runs(&removed.id)) {
                judge_majority(reading, number, step, removed, violations);
            }
        }
    }
}

/// Whether data is an earlier copy, or belongs to an undeclared instance that is gone by then.
fn may_purge(reading: &Reading<'_>, number: usize, host: &HostName, role: &RoleId) -> bool {
    let id = InstanceId::new(role.clone(), host.clone());
    let has_older_copy = reading.instance(&id).is_some_and(|seen| !seen.older.is_empty());
    let is_leftover = reading.host(host).is_some_and(|seen| seen.leftover_data.contains(role.as_str()));
    let is_removed_before = || {
        reading.plan.steps.iter().enumerate().any(|(other, step)| {
            let removes = step.kind.rolls().iter().any(|roll| roll.instance == id && roll.removes());
            removes && reading.order.is_before(other, number)
        })
    };
    has_older_copy || (!reading.platform.declared.contains_key(&id) && (is_leftover || is_removed_before()))
}

fn judge_removal(reading: &Reading<'_>, number: usize, step: &Step, roll: &Roll, violations: &mut Vec<Violation>) {
    let (id, instance) = (step.id.0.clone(), roll.instance.clone());
    let Some((seen, removed)) = reading.instance(&instance).zip(reading.platform.removed.get(&instance)) else {
        return;
    };
    let runs = reading.runs(&instance);
    let stop = roll.position(Action::is_stop);
    let withdraw = roll.position(|action| matches!(action, Action::Withdraw));
    if runs && stop.is_none_or(|stop| Some(stop) > withdraw) {
        violations.push(Violation::WithdrawsRunning { step: id.clone(), instance: instance.clone() });
    }
    let drain = roll.position(|action| matches!(action, Action::Drain { .. }));
    let is_drained = drain.is_some_and(|drain| Some(drain) < stop) || (!runs && (seen.drained || !seen.has_data));
    let is_refused = reading.is_refused(Refusal::LAST_COPY) || reading.is_refused(Refusal::UNDRAINED);
    if must_drain(removed) && !is_drained && !is_refused {
        violations.push(Violation::NotDrained { step: id.clone(), instance: instance.clone() });
    }
    let others = reading.index.by_service.get(&roll.service).into_iter().flatten().copied();
    for other in others.filter(|other| *other != number) {
        // The first phase of a change has the removals.
        let may_follow = reading.plan.steps.get(other).is_some_and(|other| {
            other.wave == Some(Wave::Leave) || reading.round_of(other, &roll.service).is_some_and(|round| round > 0)
        });
        let is_ordered = reading.order.is_before(other, number) || may_follow && reading.order.is_before(number, other);
        if !is_ordered {
            violations.push(Violation::LeavesTooEarly { step: id.clone(), instance: instance.clone() });
        }
    }
}

/// Whether an instance may have data to move away; yes when the module's expression fails.
fn must_drain(removed: &Instance) -> bool {
    let holds = |when: &Expr| removed.context.eval_bool(&when.0).unwrap_or(true);
    removed.module.drain.as_ref().is_some_and(|drain| drain.when.as_ref().is_none_or(holds))
}

/// The voters that stay keep a majority of all voters, the removed one among them unless it resigns.
fn judge_majority(
    reading: &Reading<'_>,
    number: usize,
    step: &Step,
    removed: &Instance,
    violations: &mut Vec<Violation>,
) {
    let voters = reading.platform.declared.values().filter(|other| other.service == removed.service && other.votes);
    let has_data = |other: &Instance| reading.instance(&other.id).is_some_and(|seen| seen.has_data);
    // Whether a hand-over stops anything is decided and checked during the run, so members may be repaired after it.
    let is_checked_hand_over =
        step.kind.rolls().iter().all(|roll| matches!(roll.actions[..], [Action::IfLeads, Action::CheckSafe, ..]));
    let is_up = |other: &Instance| {
        let may_start_later = is_checked_hand_over && has_data(other);
        let mut starts = reading.index.starts.get(&other.id).into_iter().flatten();
        reading.runs(&other.id) || starts.any(|start| may_start_later || reading.order.is_before(*start, number))
    };
    // An instance that never ran does not count as a member yet.
    let members = voters.filter(|other| is_up(other) || has_data(other));
    let (up, others) = members.fold((0, 0), |(up, others), other| (up + usize::from(is_up(other)), others + 1));
    let is_refused = reading.is_refused(Refusal::QUORUM) || reading.is_refused(Refusal::QUORUM_OUTAGE);
    let resigns =
        removed.can_resign() && step.kind.rolls().iter().all(|roll| roll.actions.contains(&Action::BeforeStop));
    let voters = others + usize::from(!resigns);
    if others > 0 && up * 2 <= voters && !is_refused {
        let (step, service) = (step.id.0.clone(), removed.service.clone());
        violations.push(Violation::LosesQuorum { step, service, up, voters });
    }
}
