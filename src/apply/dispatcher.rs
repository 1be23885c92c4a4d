//! The dispatcher: the one place that knows which steps are done, run, and may begin. Steps run as futures of this one
//! task, so dropping the apply ends all of them.

use super::events::EventKind;
use super::mutation::Mutation;
use super::outcome::{ApplyOutcome, RunEnd};
use super::ready_steps::ReadySteps;
use super::roll::Halt;
use super::run::Run;
use crate::plan::Step;
use futures::StreamExt;
use futures::stream::FuturesUnordered;

impl Run<'_> {
    /// Locks the hosts, does all steps, and records how the run ended.
    pub(crate) async fn dispatch(&self) -> ApplyOutcome {
        let steps = self.plan.steps.len();
        let hosts = self.hosts_of_plan();
        let locked = hosts.iter().cloned().chain(self.hosts_of_jobs()).collect();
        if let Err(end) = self.lock_all(&locked).await {
            return ApplyOutcome::new(end, 0, steps);
        }
        let hosts = hosts.into_iter().collect();
        self.tell(EventKind::Began { run: self.options.run.clone(), steps, hosts }).await;
        Box::pin(self.begin_heartbeat_count()).await;
        let (mut end, done) = self.extending_silences(Box::pin(self.do_all_steps())).await;
        if end == RunEnd::Done
            && let Err(halt) = self.extending_silences(Box::pin(self.prove_flow())).await
        {
            end = worse(None, halt).unwrap_or(RunEnd::Interrupted);
        }
        if matches!(end, RunEnd::Failed { .. } | RunEnd::Stale { .. }) && !self.cancel.is_forced() {
            self.extending_silences(Box::pin(self.start_recreated())).await;
        }
        let rolled_back = self.state().rolled_back.clone();
        let mut outcome = ApplyOutcome { rolled_back, ..ApplyOutcome::new(end, done, steps) };
        // An operator who interrupts twice does not want to wait.
        if !self.cancel.is_forced() {
            self.end_all_silences(outcome.end == RunEnd::Done).await;
            outcome.heartbeats = Box::pin(self.report_heartbeats(&outcome.end)).await;
            self.close_journals(&outcome).await;
        }
        outcome
    }

    /// Does each step after those that it needs. Returns how it ended, and how many steps were done.
    async fn do_all_steps(&self) -> (RunEnd, usize) {
        let goes_on = self.mutated(Mutation::GoesOnAfterFailure);
        let mut steps = ReadySteps::new(&self.plan.steps, !self.mutated(Mutation::EdgeDropped));
        let mut running = FuturesUnordered::new();
        let mut failure: Option<RunEnd> = None;
        let mut interruption_told = false;
        loop {
            while running.len() < self.options.parallel.max(1) && (failure.is_none() || goes_on) {
                let may_begin = |step: &Step| !self.cancel.is_requested() || self.must_finish(step);
                let Some(step) = steps.take(may_begin) else { break };
                running.push(async move { (step, self.step(step).await) });
            }
            if running.is_empty() {
                break;
            }
            tokio::select! {
                biased;
                () = self.cancel.forced() => {
                    self.tell(EventKind::Interrupting { forced: true }).await;
                    return (RunEnd::Interrupted, steps.done_count());
                }
                Some((step, result)) = running.next() => {
                    if result.is_ok() || goes_on {
                        steps.done(&step.id);
                    }
                    if let Err(halt) = result {
                        failure = worse(failure, halt);
                    }
                }
                () = self.cancel.requested(), if !interruption_told => {
                    interruption_told = true;
                    self.tell(EventKind::Interrupting { forced: false }).await;
                }
            }
        }
        let end = failure.unwrap_or_else(|| self.end_without_failure(&steps));
        (end, steps.done_count())
    }

    fn end_without_failure(&self, steps: &ReadySteps<'_>) -> RunEnd {
        match steps.first_waiting() {
            None if steps.done_count() == self.plan.steps.len() && !self.state().has_skipped_gate => RunEnd::Done,
            _ if self.cancel.is_requested() => RunEnd::Interrupted,
            waiting => {
                let step = waiting.map_or("none", |step| step.id.0.as_str());
                RunEnd::Wrong { why: format!("no step can begin: `{step}` waits for a step that never ends") }
            }
        }
    }
}

/// The end that counts: a failure before a stale host. A step that was only left out changes nothing.
fn worse(end: Option<RunEnd>, halt: Halt) -> Option<RunEnd> {
    let new = match halt {
        Halt::Failed(report) => RunEnd::Failed { bundle: report },
        Halt::Stale(why) => RunEnd::Stale { why },
        Halt::Halted => return end,
    };
    match (&end, &new) {
        (None, _) | (Some(RunEnd::Stale { .. }), RunEnd::Failed { .. }) => Some(new),
        _ => end,
    }
}
