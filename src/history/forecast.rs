//! Estimates how long a plan will take, from the durations of earlier runs. The estimate is not part of the plan.

use super::durations::about;
use crate::inventory::{Durations, Typical};
use crate::model::RoleId;
use crate::plan::{Action, ActionKind, Plan, Roll, Step, StepId, StepKind};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The steps of a plan with their timed actions. While a plan is applied, an estimate is made several times a second:
/// it is one pass over the steps.
#[derive(Debug, Clone)]
pub struct Forecast {
    steps: Vec<ExpectedStep>,
    /// The different timed actions, of which there are far fewer than steps.
    kinds: Vec<TimedKind>,
    /// The number of each step.
    index: BTreeMap<StepId, usize>,
}

#[derive(Debug, Clone)]
struct ExpectedStep {
    /// The steps before it.
    after: Vec<usize>,
    parts: Vec<StepPart<usize>>,
    /// How many times its parts run one after the other.
    times: u32,
}

/// The duration of a part of a step.
#[derive(Debug, Clone)]
enum StepPart<K> {
    /// As in earlier runs.
    Like(K),
    /// Declared.
    Fixed(Duration),
}

/// An action with the role, software or service that its durations are kept for.
type TimedKind = (String, ActionKind);

/// How long the remaining steps will take.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct TimeLeft {
    /// The time of the steps with known durations.
    pub known: Duration,
    /// Steps without a known duration.
    pub unknown: usize,
    /// All remaining steps.
    pub steps: usize,
}

/// The progress of a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StepProgress {
    /// It has not begun.
    Waiting,
    /// It has been running for this long.
    Running(Duration),
    /// It is done.
    Done,
}

impl Forecast {
    /// The forecast of a plan.
    pub fn new(plan: &Plan) -> Self {
        Self::with_batches(plan, batches)
    }

    /// The forecast of the same plan if no wave had more than one instance.
    pub fn one_by_one(plan: &Plan) -> Self {
        Self::with_batches(plan, |step| if let StepKind::PickNext { take, .. } = step { *take } else { 1 })
    }

    /// `batches` tells how many times the parts of a step run one after the other.
    fn with_batches(plan: &Plan, batches: fn(&StepKind) -> u32) -> Self {
        let index: BTreeMap<StepId, usize> =
            plan.steps.iter().enumerate().map(|(index, step)| (step.id.clone(), index)).collect();
        let mut numbers: BTreeMap<TimedKind, usize> = BTreeMap::new();
        let mut steps = Vec::with_capacity(plan.steps.len());
        for step in &plan.steps {
            let after = step.after.iter().filter_map(|id| index.get(id).copied()).collect();
            let numbered = parts(step).into_iter().map(|part| match part {
                StepPart::Fixed(time) => StepPart::Fixed(time),
                StepPart::Like(kind) => {
                    let next = numbers.len();
                    StepPart::Like(*numbers.entry(kind).or_insert(next))
                }
            });
            steps.push(ExpectedStep { after, parts: numbered.collect(), times: batches(&step.kind) });
        }
        let mut kinds: Vec<(TimedKind, usize)> = numbers.into_iter().collect();
        kinds.sort_by_key(|(_, number)| *number);
        Self { steps, kinds: kinds.into_iter().map(|(kind, _)| kind).collect(), index }
    }

    /// The number of a step, for [`Forecast::left`].
    pub fn number(&self, step: &StepId) -> Option<usize> {
        self.index.get(step).copied()
    }

    /// How long the remaining steps will take if all steps that can run in parallel do. `progress` gets the number of a
    /// step.
    pub fn left(&self, durations: &Durations, progress: impl Fn(usize) -> StepProgress) -> TimeLeft {
        let known: Vec<Option<Duration>> =
            self.kinds.iter().map(|(about, action)| durations.of(about, action.name()).map(Typical::took)).collect();
        let mut ends: Vec<Duration> = Vec::with_capacity(self.steps.len());
        let mut left = TimeLeft::default();
        // The list has each step after the steps that it waits for.
        for (number, step) in self.steps.iter().enumerate() {
            let state = progress(number);
            let begins = step.after.iter().filter_map(|number| ends.get(*number)).max().copied().unwrap_or_default();
            let duration = step.duration(&known);
            let rest = match state {
                StepProgress::Done => Duration::ZERO,
                StepProgress::Waiting => duration.unwrap_or_default(),
                StepProgress::Running(since) => duration.unwrap_or_default().saturating_sub(since),
            };
            if state != StepProgress::Done && !step.parts.is_empty() {
                left.steps += 1;
                left.unknown += usize::from(duration.is_none());
            }
            let end = begins.saturating_add(rest);
            left.known = left.known.max(end);
            ends.push(end);
        }
        left
    }
}

impl ExpectedStep {
    /// How long it takes; `None` when the duration of a part is unknown.
    fn duration(&self, known: &[Option<Duration>]) -> Option<Duration> {
        let once = sum(&self.parts, |kind| known.get(*kind).copied().flatten())?;
        Some(once.saturating_mul(self.times))
    }
}

fn sum<K>(parts: &[StepPart<K>], duration_of: impl Fn(&K) -> Option<Duration>) -> Option<Duration> {
    let duration = |part: &StepPart<K>| match part {
        StepPart::Like(kind) => duration_of(kind),
        StepPart::Fixed(time) => Some(*time),
    };
    parts.iter().map(duration).try_fold(Duration::ZERO, |sum, part| Some(sum.saturating_add(part?)))
}

fn batches(step: &StepKind) -> u32 {
    match step {
        StepKind::PickNext { together: Some(_), take, .. } => {
            let waves: usize = step.expected_waves().iter().map(|zone| zone.waves).sum();
            u32::try_from(waves + usize::from(step.leader_goes_alone())).map_or(*take, |waves| waves.min(*take))
        }
        StepKind::PickNext { budget, take, .. } => take.div_ceil((*budget).max(1)),
        _ => 1,
    }
}

fn parts(step: &Step) -> Vec<StepPart<TimedKind>> {
    let subject = match &step.kind {
        StepKind::Roll(roll) => return rolled(roll),
        StepKind::PickNext { candidates, .. } => return candidates.first().map_or_default(rolled),
        StepKind::Render { instance, .. } | StepKind::Certify { instance, .. } => Some(instance.to_string()),
        other => other.host().map(ToString::to_string).or_else(|| other.service().map(ToString::to_string)),
    };
    let like = |(subject, action): (String, ActionKind)| {
        StepPart::Like((about(&step.id.0, &subject, action).to_owned(), action))
    };
    subject.zip(step.kind.single_action()).map(like).into_iter().collect()
}

fn rolled(roll: &Roll) -> Vec<StepPart<TimedKind>> {
    let part = |action: &Action| match action {
        Action::Soak { for_ } => StepPart::Fixed(*for_),
        other => StepPart::Like((roll.instance.role.to_string(), other.kind())),
    };
    roll.actions.iter().map(part).collect()
}

/// How long one instance of each role takes, by the longest of its rolls, and from how many earlier times that is
/// known.
pub fn instances(plan: &Plan, durations: &Durations) -> BTreeMap<RoleId, Option<(Duration, u32)>> {
    let mut roles: BTreeMap<RoleId, Option<(Duration, u32)>> = BTreeMap::new();
    let mut seen: BTreeSet<(RoleId, String)> = BTreeSet::new();
    for roll in plan.steps.iter().flat_map(|step| step.kind.rolls()) {
        let role = &roll.instance.role;
        let parts = rolled(roll);
        // Most rolls of a role are alike.
        if !seen.insert((role.clone(), format!("{parts:?}"))) {
            continue;
        }
        let times = parts.iter().filter_map(|part| match part {
            StepPart::Like((about, action)) => Some(durations.of(about, action.name()).map_or(0, |typical| typical.of)),
            StepPart::Fixed(_) => None,
        });
        let took = |(about, action): &TimedKind| durations.of(about, action.name()).map(Typical::took);
        let estimate = sum(&parts, took).map(|took| (took, times.min().unwrap_or_default()));
        let longest = roles.entry(role.clone()).or_insert(estimate);
        *longest = longest.zip(estimate).map(|(longest, estimate)| longest.max(estimate));
    }
    roles
}
