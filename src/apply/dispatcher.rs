//! The dispatcher: the one place that knows which steps are done, run, and may begin. Steps run as futures of this one
//! task, so dropping the apply ends all of them.

use super::ready_steps::ReadySteps;
use super::report::{ALL_DONE, ApplyOutcome, EventKind, EventSubject, Halt, HeartbeatReport, RunEnd, end_of, worst_of};
use super::roll::Executor;
use super::run::{Mutation, StepSite};
use crate::model::InstanceId;
use crate::plan::Step;
use futures::StreamExt;
use futures::future::OptionFuture;
use futures::stream::{self, FuturesUnordered};
use std::collections::BTreeMap;

/// How many processes are looked at together at the end of a run.
const PROCESSES_AT_ONCE: usize = 64;

impl Executor<'_> {
    /// Does the work, unless the run has an `early_end`, and tells the outcome.
    pub(crate) async fn conclude(&self, early_end: Option<RunEnd>, work: impl Future<Output = RunEnd>) -> ApplyOutcome {
        let outcome = match early_end {
            Some(end) => ApplyOutcome::new(end, 0, self.run.plan.steps.len()),
            None => self.execute(work).await,
        };
        self.run.tell(EventKind::Ended { outcome: Box::new(outcome.clone()) }).await;
        outcome
    }

    /// The frame of every run: locks the hosts, does the work, proves its result, and records how it ended. Each host of
    /// a maintenance counts as a step.
    async fn execute(&self, work: impl Future<Output = RunEnd>) -> ApplyOutcome {
        let maintained = || self.run.maintenance.into_iter().flat_map(|plan| plan.hosts.keys().cloned());
        let (steps, mut hosts) = (self.run.plan.steps.len() + maintained().count(), self.run.hosts_of_plan());
        hosts.extend(maintained());
        let to_lock = hosts.iter().cloned().chain(self.run.hosts_of_jobs()).collect();
        if let Err(end) = self.run.lock_all(&to_lock).await {
            return ApplyOutcome::new(end, 0, steps);
        }
        let hosts = hosts.into_iter().collect();
        self.run.tell(EventKind::Began { run: self.run.options.run.clone(), steps, hosts }).await;
        let (end, heartbeats) = tokio::select! {
            biased;
            () = self.tell_interruptions() => (RunEnd::Interrupted, None),
            ended = Box::pin(self.do_and_prove(work)) => ended,
            never = self.silences.extend() => match never {},
        };
        let done = self.run.state().done_steps;
        let rolled_back = self.run.state().rolled_back.clone();
        let outcome = ApplyOutcome { end, done, steps, rolled_back, heartbeats };
        // An operator who interrupts twice does not want to wait.
        if !self.run.cancel.is_forced() {
            self.run.close_journals(&outcome).await;
        }
        outcome
    }

    async fn do_and_prove(&self, work: impl Future<Output = RunEnd>) -> (RunEnd, Option<HeartbeatReport>) {
        OptionFuture::from(self.flow.as_ref().map(|watch| watch.begin_count(&self.undo_log))).await;
        let mut end = work.await;
        if let (Some(watch), RunEnd::Done) = (&self.flow, &end) {
            end = end_of(Box::pin(watch.prove()).await);
        }
        if matches!(end, RunEnd::Failed { .. } | RunEnd::Stale { .. }) {
            Box::pin(self.start_recreated()).await;
        }
        self.silences.end_all(end == RunEnd::Done).await;
        let heartbeats = OptionFuture::from(self.flow.as_ref().map(|watch| Box::pin(watch.report(&end)))).await;
        if let (Some(watch), Some(0)) = (&self.flow, heartbeats.as_ref().and_then(|report| report.count.missing)) {
            watch.close_trials(&self.undo_log).await;
        }
        // Last of all, so that a process has had the most time to end.
        if end == RunEnd::Done {
            end = end_of(Box::pin(self.prove_processes()).await);
        }
        (end, heartbeats)
    }

    /// The processes that the run has started must still run.
    async fn prove_processes(&self) -> Result<(), Halt> {
        let is_started = |id: &InstanceId| {
            let state = self.run.state();
            state.started.contains(id) && state.processes.contains_key(id)
        };
        let rolls = self.run.plan.rolls().map(|(step, roll)| (&roll.instance, step));
        let last_steps: BTreeMap<&InstanceId, &Step> = rolls.filter(|(id, _)| is_started(id)).collect();
        let prove = async |(id, step): (&InstanceId, &Step)| {
            let Some(instance) = self.run.platform.declared.get(id) else { return Ok(()) };
            let Err(trouble) = self.run.await_steady(&step.id, instance).await else { return Ok(()) };
            let site =
                StepSite { instance: Some(instance), ..self.run.site(&step.id, EventSubject::Instance(id.clone())) };
            Err(site.halt(&trouble).await.amended(|report| {
                ALL_DONE.clone_into(&mut report.then);
                report.next = format!("esplan logs {id}    # shows why the process ends");
            }))
        };
        worst_of(stream::iter(last_steps).map(prove).buffered(PROCESSES_AT_ONCE).collect::<Vec<_>>().await)
    }

    /// Returns at the second interruption.
    async fn tell_interruptions(&self) {
        self.run.cancel.requested().await;
        if !self.run.cancel.is_forced() {
            self.run.tell(EventKind::Interrupting { forced: false }).await;
        }
        self.run.cancel.forced().await;
        self.run.tell(EventKind::Interrupting { forced: true }).await;
    }

    /// Does each step after those that it needs.
    pub(super) async fn do_all_steps(&self) -> RunEnd {
        let goes_on = self.run.mutated(Mutation::GoesOnAfterFailure);
        let mut steps = ReadySteps::new(&self.run.plan.steps, !self.run.mutated(Mutation::EdgeDropped));
        let mut running = FuturesUnordered::new();
        let mut failure = Ok(());
        loop {
            while running.len() < self.run.options.parallel.max(1) && (failure.is_ok() || goes_on) {
                let may_begin = |step: &Step| !self.run.cancel.is_requested() || self.run.must_finish(step);
                let Some(step) = steps.take(may_begin) else { break };
                running.push(async move { (step, self.step(step).await) });
            }
            let Some((step, result)) = running.next().await else { break };
            if result.is_ok() || goes_on {
                steps.done(&step.id);
                self.run.state().done_steps += 1;
            }
            // A step that was only left out changes nothing.
            if !matches!(result, Err(Halt::Halted)) {
                failure = worst_of([failure, result]);
            }
        }
        if failure.is_ok() { self.end_without_failure(&steps) } else { end_of(failure) }
    }

    fn end_without_failure(&self, steps: &ReadySteps<'_>) -> RunEnd {
        match steps.first_waiting() {
            None if steps.done_count() == self.run.plan.steps.len() && !self.run.state().has_skipped_gate => {
                RunEnd::Done
            }
            _ if self.run.cancel.is_requested() => RunEnd::Interrupted,
            waiting => {
                let step = waiting.map_or("none", |step| step.id.0.as_str());
                RunEnd::Wrong { why: format!("no step can begin: `{step}` waits for a step that never ends") }
            }
        }
    }
}
