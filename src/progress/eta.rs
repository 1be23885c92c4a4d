//! How far a run is, and how long the rest will take, estimated from earlier runs and from the beginning of this one.

use super::lines::short;
use crate::apply::{Event, EventKind};
use crate::history::{Forecast, StepProgress, TimeLeft, about, typical};
use crate::inventory::Durations;
use crate::plan::{ActionKind, Plan, StepId};
use std::collections::BTreeMap;
use std::time::Duration;

/// Most times of one action that count.
const COUNTED: usize = 20;

/// Estimates the end of a run.
#[derive(Debug)]
pub struct Eta {
    forecast: Forecast,
    /// Durations of earlier runs, replaced by those of this run as soon as it has some.
    durations: Durations,
    /// How long each action took in this run, by its subject and kind.
    own_times: BTreeMap<(String, ActionKind), Vec<Duration>>,
    /// The steps by their number in the plan.
    steps: Vec<StepTiming>,
    done: usize,
    total: usize,
}

/// Times are measured from the beginning of the run.
#[derive(Debug, Clone, Copy)]
enum StepTiming {
    Waiting,
    RunningSince(Duration),
    Done,
}

impl Eta {
    /// For a plan, with the durations of earlier runs.
    pub fn new(plan: &Plan, durations: &Durations) -> Self {
        Self {
            forecast: Forecast::new(plan),
            durations: durations.clone(),
            own_times: BTreeMap::new(),
            steps: vec![StepTiming::Waiting; plan.steps.len()],
            done: 0,
            total: plan.steps.len(),
        }
    }

    /// Updates the estimate.
    pub(super) fn see(&mut self, event: &Event) {
        match &event.what {
            EventKind::StepBegan { step, .. } => self.set(step, StepTiming::RunningSince(event.at)),
            EventKind::StepEnded { step, .. } => {
                self.done += 1;
                self.set(step, StepTiming::Done);
            }
            EventKind::ActionEnded { step, subject, action, took } => {
                let about = about(&step.0, &subject.to_string(), *action).to_owned();
                let times = self.own_times.entry((about.clone(), *action)).or_default();
                if times.len() < COUNTED {
                    times.push(*took);
                }
                if let Some(typical) = typical(times) {
                    self.durations.note(about, action.to_string(), typical);
                }
            }
            _ => {}
        }
    }

    fn set(&mut self, step: &StepId, timing: StepTiming) {
        let known = self.forecast.number(step).and_then(|number| self.steps.get_mut(number));
        if let Some(known) = known {
            *known = timing;
        }
    }

    /// How much is left at this time of the run.
    fn left(&self, now: Duration) -> TimeLeft {
        self.forecast.left(&self.durations, |step| match self.steps.get(step) {
            None | Some(StepTiming::Waiting) => StepProgress::Waiting,
            Some(StepTiming::Done) => StepProgress::Done,
            Some(StepTiming::RunningSince(began)) => StepProgress::Running(now.saturating_sub(*began)),
        })
    }

    /// `12 of 40 steps, 2m10s, about 3m left`.
    pub(super) fn line(&self, now: Duration) -> String {
        let TimeLeft { known, unknown, .. } = self.left(now);
        let left = match (known.as_secs(), unknown) {
            (0, 0) => "nearly done".to_owned(),
            (0, _) => "time left unknown".to_owned(),
            (_, 0) => format!("about {} left", short(whole(known))),
            _ => format!("at least {} left", short(whole(known))),
        };
        format!("{} of {} steps, {}, {left}", self.done, self.total, short(whole(now)))
    }
}

/// Whole seconds: an estimate has no tenths.
fn whole(time: Duration) -> Duration {
    Duration::from_secs(time.as_secs())
}

#[cfg(test)]
mod tests {
    use super::Eta;
    use crate::apply::{Event, EventKind, EventSubject};
    use crate::inventory::{Durations, Typical};
    use crate::model::HostName;
    use crate::plan::ActionKind;
    use crate::plan::{PlanInput, PlanOptions, plan, tests::world};
    use std::time::Duration;

    #[test]
    fn durations_of_this_run_outweigh_those_of_earlier_runs() {
        let platform = world::platform_of(&world::example_roles());
        let inventory = world::empty(&platform);
        let (plan, _) =
            plan(&PlanInput { platform: &platform, inventory: &inventory, options: &PlanOptions::default() });
        assert!(Eta::new(&plan, &Durations::default()).line(Duration::ZERO).ends_with("time left unknown"));
        let mut known = Durations::default();
        known.note(String::new(), "prepare".to_owned(), Typical { millis: 90_000, of: 3 });
        let mut eta = Eta::new(&plan, &known);
        let of = plan.steps.len();
        assert_eq!(eta.line(Duration::ZERO), format!("0 of {of} steps, 0s, at least 90s left"));
        let first = &plan.steps[0];
        assert!(first.id.0.starts_with("prepare "), "{first:?}");
        let host = HostName::new(first.id.0.trim_start_matches("prepare ")).expect("a name");
        let (step, subject, took) = (first.id.clone(), EventSubject::Host(host), Duration::from_secs(20));
        let at = |seconds, what| Event { at: Duration::from_secs(seconds), what };
        eta.see(&at(1, EventKind::StepBegan { step: step.clone(), subject: subject.clone() }));
        let action = ActionKind::Prepare;
        eta.see(&at(21, EventKind::ActionEnded { step: step.clone(), subject: subject.clone(), action, took }));
        eta.see(&at(21, EventKind::StepEnded { step, subject, took }));
        let line = eta.line(Duration::from_secs(21));
        assert!(line.starts_with(&format!("1 of {of} steps, 21s, ")) && !line.contains("90s"), "{line}");
    }
}
