//! How many instances of a service may be down at once, and that its voters keep their majority, whatever is picked.
//!
//! For each step that stops something: an instance that was down and is surely up again counts as up; every other one
//! that may be stopped at the same time counts as down.

use super::Violation;
use super::reading::Reading;
use crate::desired::DesiredService;
use crate::model::{HostName, InstanceId, Per, ServiceName};
use crate::plan::{Action, Refusal, Roll, Step, StepKind, Together, Wave};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// The rolls of one step that stop instances of one service.
struct StepStops<'a> {
    /// The number of the step.
    number: usize,
    rolls: Vec<&'a Roll>,
}

/// Goes through the segments of the plan in order, and keeps what is down between them.
pub(super) fn judge(reading: &Reading<'_>, violations: &mut Vec<Violation>) {
    let mut outages = outages_before(reading);
    for segment in reading.order.segments() {
        for (service, stops) in stops_by_service(reading, segment) {
            if let Some(outage) = outages.get_mut(service) {
                judge_segment(reading, segment, outage, &stops, violations);
            }
        }
        for step in reading.plan.steps.get(segment.clone()).unwrap_or_default() {
            for roll in step.kind.rolls() {
                if let Some(outage) = outages.get_mut(&roll.service) {
                    outage.apply(step, roll);
                }
            }
        }
    }
}

/// What is down before the plan, of each service that it stops something of.
fn outages_before<'a>(reading: &Reading<'a>) -> BTreeMap<&'a ServiceName, Outage<'a>> {
    let mut outages = BTreeMap::new();
    for step in reading.index.stops.iter().filter_map(|number| reading.plan.steps.get(*number)) {
        for name in step.kind.rolls().iter().map(|roll| &roll.service) {
            if let Some(service) = reading.platform.services.get(name) {
                outages.entry(name).or_insert_with(|| Outage::before_plan(reading, service));
            }
        }
    }
    outages
}

fn stops_by_service<'a>(
    reading: &Reading<'a>,
    segment: &Range<usize>,
) -> BTreeMap<&'a ServiceName, Vec<StepStops<'a>>> {
    let steps = reading.plan.steps.get(segment.clone()).unwrap_or_default();
    let mut by_service: BTreeMap<&ServiceName, Vec<StepStops<'a>>> = BTreeMap::new();
    for (number, step) in segment.clone().zip(steps) {
        for roll in step.kind.rolls().iter().filter(|roll| stops_one_that_is_up(reading, step, roll)) {
            let stops = by_service.entry(&roll.service).or_default();
            match stops.last_mut() {
                Some(last) if last.number == number => last.rolls.push(roll),
                _ => stops.push(StepStops { number, rolls: vec![roll] }),
            }
        }
    }
    by_service
}

/// The steps of one segment that stop something of one service.
fn judge_segment<'a>(
    reading: &Reading<'a>,
    segment: &Range<usize>,
    outage: &mut Outage<'a>,
    stops: &[StepStops<'a>],
    violations: &mut Vec<Violation>,
) {
    // Where all instances are replaced together they all stop on purpose, and the plan says so.
    let is_recreated =
        |number: usize| reading.plan.steps.get(number).is_none_or(|step| step.wave == Some(Wave::Recreate));
    if reading.order.is_flat(segment) {
        // All steps of the segment may be under way together.
        let stopped = || stops.iter().flat_map(|step| &step.rolls).map(|roll| &roll.instance);
        stopped().for_each(|id| outage.tally.add(id));
        for step in stops.iter().filter(|step| !is_recreated(step.number)) {
            for roll in &step.rolls {
                outage.tally.remove(&roll.instance);
            }
            judge_step(reading, step, outage, violations);
            for roll in &step.rolls {
                outage.tally.add(&roll.instance);
            }
        }
        stopped().for_each(|id| outage.tally.remove(id));
        return;
    }
    for step in stops.iter().filter(|step| !is_recreated(step.number)) {
        let mut outage_then = outage.clone();
        for earlier in segment.clone().filter(|other| reading.order.is_before(*other, step.number)) {
            let Some(earlier) = reading.plan.steps.get(earlier) else { continue };
            let rolls = earlier.kind.rolls().iter().filter(|roll| roll.service == outage.service.name);
            rolls.for_each(|roll| outage_then.apply(earlier, roll));
        }
        for beside in stops.iter().filter(|other| reading.order.may_overlap(step.number, other.number)) {
            for roll in &beside.rolls {
                outage_then.tally.add(&roll.instance);
            }
        }
        judge_step(reading, step, &outage_then, violations);
    }
}

/// One step, with what else is down at its time: the worst pick that it leaves open.
fn judge_step(reading: &Reading<'_>, stops: &StepStops<'_>, outage: &Outage<'_>, violations: &mut Vec<Violation>) {
    let Some(step) = reading.plan.steps.get(stops.number) else { return };
    let tally = &outage.tally;
    let (at_once, voters_at_once) = counted_at_once(step);
    // The worst pick: candidates on as many hosts as can be, none of which is down already.
    let stopped: BTreeSet<&InstanceId> =
        stops.rolls.iter().map(|roll| &roll.instance).filter(|id| !tally.instances.contains_key(*id)).collect();
    let (down, more) = match outage.service.module.rolling.per {
        Per::Instance => (tally.instances.len(), stopped.len()),
        Per::Host => {
            let hosts = stopped.iter().map(|id| &id.host).filter(|host| !tally.hosts.contains_key(*host));
            (tally.hosts.len(), hosts.collect::<BTreeSet<_>>().len())
        }
    };
    let (most, allowed) = (down + more.min(at_once), outage.allowed);
    if more > 0 && most > allowed && !reading.is_refused(Refusal::MAX_UNAVAILABLE) {
        let (step, service) = (step.id.0.clone(), outage.service.name.clone());
        violations.push(Violation::OverBudget { step, service, down: most, allowed });
    }
    let is_voter = |id: &InstanceId| outage.voters.contains(id);
    let stopped_voters = stopped.iter().filter(|id| is_voter(id)).count();
    if stopped_voters == 0 {
        return;
    }
    let down_voters = tally.instances.keys().filter(|id| is_voter(id)).count();
    let voters = outage.voters.len();
    let up = voters.saturating_sub(down_voters + stopped_voters.min(voters_at_once));
    let is_refused = reading.is_refused(Refusal::QUORUM) || reading.is_refused(Refusal::QUORUM_OUTAGE);
    if up * 2 <= voters && !is_refused {
        let (step, service) = (step.id.0.clone(), outage.service.name.clone());
        violations.push(Violation::LosesQuorum { step, service, up, voters });
    }
}

/// How many of the instances that a step stops at the same time count for `max-unavailable`, and how many may be voters.
/// A wave that the rules judge counts as one; `waves` proves that they can judge it.
fn counted_at_once(step: &Step) -> (usize, usize) {
    let StepKind::PickNext { budget, take, together, .. } = &step.kind else { return (1, 1) };
    let size = |count: u32| usize::try_from(count.min(*budget).min(*take)).unwrap_or(usize::MAX);
    match together {
        Some(Together { by_rules: true, voters, .. }) => (1, size(voters.unwrap_or(*budget))),
        _ => (size(*budget), size(*budget)),
    }
}

/// What is down of one service at one time.
#[derive(Clone)]
struct Outage<'a> {
    service: &'a DesiredService,
    /// How many may be down.
    allowed: usize,
    voters: BTreeSet<&'a InstanceId>,
    /// Down since an earlier segment, or before the plan.
    lasting: BTreeSet<&'a InstanceId>,
    tally: Tally<'a>,
}

/// Counts of what is down; an instance counts once for each reason to be down.
#[derive(Clone, Default)]
struct Tally<'a> {
    instances: BTreeMap<&'a InstanceId, usize>,
    /// How many instances are down on a host.
    hosts: BTreeMap<&'a HostName, usize>,
}

impl<'a> Tally<'a> {
    fn add(&mut self, id: &'a InstanceId) {
        let reasons = self.instances.entry(id).or_default();
        *reasons += 1;
        if *reasons == 1 {
            *self.hosts.entry(&id.host).or_default() += 1;
        }
    }

    fn remove(&mut self, id: &'a InstanceId) {
        if decrement(&mut self.instances, &id) {
            decrement(&mut self.hosts, &&id.host);
        }
    }
}

/// Lowers a count; whether it is 0 then, and removed.
fn decrement<K: Ord>(counts: &mut BTreeMap<K, usize>, key: &K) -> bool {
    let Some(count) = counts.get_mut(key) else { return false };
    *count = count.saturating_sub(1);
    let is_zero = *count == 0;
    if is_zero {
        counts.remove(key);
    }
    is_zero
}

impl<'a> Outage<'a> {
    fn before_plan(reading: &Reading<'a>, service: &'a DesiredService) -> Self {
        let is_voter = |id: &&InstanceId| reading.platform.declared.get(*id).is_some_and(|declared| declared.votes);
        let voters = service.instances.iter().filter(is_voter).collect();
        let rolling = &service.module.rolling;
        let allowed = rolling.max_unavailable.of(match rolling.per {
            Per::Instance => service.instances.len(),
            Per::Host => service.instances.iter().map(|id| &id.host).collect::<BTreeSet<_>>().len(),
        });
        let mut outage = Self { service, allowed, voters, lasting: BTreeSet::new(), tally: Tally::default() };
        service.instances.iter().filter(|id| !reading.is_up(id)).for_each(|id| outage.add_lasting(id));
        outage
    }

    fn add_lasting(&mut self, id: &'a InstanceId) {
        if self.lasting.insert(id) {
            self.tally.add(id);
        }
    }

    /// After a roll of a step: the instance is surely ready again, or stopped for a later step to start it. Of
    /// candidates that may be left out nothing is sure.
    fn apply(&mut self, step: &Step, roll: &'a Roll) {
        let id = &roll.instance;
        let is_ready = roll.has(|action| matches!(action, Action::AwaitReady { .. }));
        if step.kind.does_all_rolls() && is_ready {
            if self.lasting.remove(id) {
                self.tally.remove(id);
            }
        } else if roll.stops() && !roll.removes() && !roll.starts() {
            self.add_lasting(id);
        }
    }
}

/// Whether a roll stops an instance that is up. In a later phase of a version change all of them are up. Removals, and
/// services that are stopped completely, have rules of their own.
fn stops_one_that_is_up(reading: &Reading<'_>, step: &Step, roll: &Roll) -> bool {
    let is_later_phase = reading.round_of(step, &roll.service).is_some_and(|round| round > 0);
    let ends_service = step.wave == Some(Wave::Stop) && reading.ended.contains(&roll.service);
    roll.stops() && step.wave != Some(Wave::Leave) && !ends_service && (is_later_phase || reading.is_up(&roll.instance))
}
