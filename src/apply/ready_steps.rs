//! Which steps may begin. Each step counts the steps that it still waits for, so the end of a step costs a look at its
//! followers only, and not at all that wait.

use crate::plan::{Step, StepId, Wave};
use std::collections::{BTreeMap, BTreeSet};

/// The steps of a plan that have not begun, and those that are done.
pub(super) struct ReadySteps<'p> {
    steps: &'p [Step],
    /// For each step, how many steps that it needs are not done.
    open_needs: Vec<usize>,
    /// The steps that need a step, by their place in the plan.
    followers: BTreeMap<&'p StepId, Vec<usize>>,
    /// Steps that may begin, by their place in the plan.
    free: BTreeSet<usize>,
    /// Steps that have not begun, by their place in the plan.
    waiting: BTreeSet<usize>,
    done: BTreeSet<&'p StepId>,
    /// The place of the step that was taken last.
    last: Option<usize>,
}

impl<'p> ReadySteps<'p> {
    /// All steps wait. `ordered` is false only for the mutation that ignores what steps need.
    pub(super) fn new(steps: &'p [Step], ordered: bool) -> Self {
        let mut followers: BTreeMap<&StepId, Vec<usize>> = BTreeMap::new();
        let mut open_needs = Vec::with_capacity(steps.len());
        for (place, step) in steps.iter().enumerate() {
            let needs: BTreeSet<&StepId> = step.after.iter().filter(|_| ordered).collect();
            open_needs.push(needs.len());
            for need in needs {
                followers.entry(need).or_default().push(place);
            }
        }
        let free = open_needs.iter().enumerate().filter(|(_, open)| **open == 0).map(|(place, _)| place).collect();
        Self {
            steps,
            open_needs,
            followers,
            free,
            waiting: (0..steps.len()).collect(),
            done: BTreeSet::new(),
            last: None,
        }
    }

    /// Takes the first step in the plan's order that needs nothing more and is wanted.
    pub(super) fn take(&mut self, wanted: impl Fn(&Step) -> bool) -> Option<&'p Step> {
        let steps = self.steps;
        let mut places = self.next_of_begun_start().into_iter().chain(self.free.iter().copied());
        let place = places.find(|place| steps.get(*place).is_some_and(&wanted))?;
        self.last = Some(place);
        self.free.remove(&place);
        self.waiting.remove(&place);
        steps.get(place)
    }

    /// The next of some instances that start together, once one of them has begun. They may need each other to get ready, so
    /// a service that starts beside them must not take the room of the rest.
    fn next_of_begun_start(&self) -> Option<usize> {
        let place = self.last? + 1;
        let (last, next) = (self.steps.get(place - 1)?, self.steps.get(place)?);
        let is_same_start = next.wave == Some(Wave::Bootstrap) && next.wave == last.wave && next.after == last.after;
        (is_same_start && self.free.contains(&place)).then_some(place)
    }

    /// A step is done: its followers that need nothing else may begin.
    pub(super) fn done(&mut self, step: &'p StepId) {
        if !self.done.insert(step) {
            return;
        }
        for place in self.followers.remove(step).unwrap_or_default() {
            let Some(open) = self.open_needs.get_mut(place) else { continue };
            *open = open.saturating_sub(1);
            if *open == 0 && self.waiting.contains(&place) {
                self.free.insert(place);
            }
        }
    }

    pub(super) fn done_count(&self) -> usize {
        self.done.len()
    }

    /// The first step that has not begun.
    pub(super) fn first_waiting(&self) -> Option<&'p Step> {
        self.waiting.first().and_then(|place| self.steps.get(*place))
    }
}

#[cfg(test)]
mod tests {
    use super::{BTreeSet, ReadySteps, Step, StepId, Wave};
    use crate::plan::StepKind;
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    fn step(name: usize, needs: &[usize]) -> Step {
        let id = |number: &usize| StepId(format!("step {number}"));
        let (kind, needs) = (StepKind::Barrier, needs.iter().map(id).collect());
        Step {
            id: id(&name),
            kind,
            after: needs,
            phase: None,
            wave: None,
            reason: Vec::new(),
            no_return: false,
            deletes: Vec::new(),
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(3), ..ProptestConfig::default() })]

        /// Any edges: forwards, backwards, twice, to itself, and to a missing step.
        #[test]
        fn the_next_ready_step_is_the_one_that_a_full_scan_finds(
            edges in prop::collection::vec(prop::collection::vec(0..14_usize, 0..4), 0..12),
            order in prop::collection::vec(any::<prop::sample::Index>(), 0..12),
            unwanted in 0..14_usize,
        ) {
            let steps: Vec<Step> = edges.iter().enumerate().map(|(name, needs)| step(name, needs)).collect();
            let (mut ready, mut waiting) = (ReadySteps::new(&steps, true), steps.iter().collect::<Vec<_>>());
            let (mut done, mut running) = (BTreeSet::new(), Vec::new());
            let unwanted = StepId(format!("step {unwanted}"));
            for at in order {
                loop {
                    let may = |step: &&Step| step.id != unwanted && step.after.iter().all(|need| done.contains(need));
                    let expected = waiting.iter().position(may).map(|place| waiting.remove(place));
                    let taken = ready.take(|step| step.id != unwanted);
                    prop_assert_eq!(taken.map(|step| &step.id), expected.map(|step| &step.id));
                    prop_assert_eq!(ready.first_waiting().map(|step| &step.id), waiting.first().map(|step| &step.id));
                    let Some(taken) = taken else { break };
                    running.push(taken);
                }
                if running.is_empty() {
                    break;
                }
                let ended = running.remove(at.index(running.len()));
                done.insert(ended.id.clone());
                ready.done(&ended.id);
                prop_assert_eq!(ready.done_count(), done.len());
            }
        }
    }

    #[test]
    fn a_start_that_has_begun_goes_on_before_the_next_tier_of_another_service() {
        // Step 1 is the second tier after step 0; steps 2 and 3 are the voters of another service.
        let starts = [step(0, &[]), step(1, &[0]), step(2, &[]), step(3, &[])];
        let starts = starts.map(|step| Step { wave: Some(Wave::Bootstrap), ..step });
        let mut ready = ReadySteps::new(&starts, true);
        let take = |ready: &mut ReadySteps<'_>| ready.take(|_| true).map(|step| step.id.0.clone()).expect("a step");
        assert_eq!([take(&mut ready), take(&mut ready)], ["step 0", "step 2"]);
        ready.done(&starts[0].id);
        assert_eq!([take(&mut ready), take(&mut ready)], ["step 3", "step 1"]);
    }

    #[test]
    fn fifty_thousand_steps_are_scheduled_without_repeated_scans() {
        let steps: Vec<Step> = (0..50_000).map(|name| step(name, if name == 0 { &[] } else { &[0] })).collect();
        let mut ready = ReadySteps::new(&steps, true);
        let mut begun = 0;
        while let Some(step) = ready.take(|_| true) {
            begun += 1;
            ready.done(&step.id);
        }
        assert_eq!((begun, ready.done_count()), (steps.len(), steps.len()));
    }
}
