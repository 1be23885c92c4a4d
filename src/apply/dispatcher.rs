//! The dispatcher: the one place that knows which steps are done, run, and may begin. Steps run as futures of this one
//! task, so dropping the apply ends all of them.

use super::events::EventKind;
use super::failure_report::ALL_DONE;
use super::mutation::Mutation;
use super::outcome::{ApplyOutcome, HeartbeatReport, RunEnd};
use super::ready_steps::ReadySteps;
use super::roll::Halt;
use super::run::Run;
use super::subject::EventSubject;
use crate::model::{HostName, InstanceId};
use crate::plan::Step;
use futures::StreamExt;
use futures::stream::{self, FuturesUnordered};
use std::collections::BTreeMap;

/// How many processes are looked at together at the end of a run.
const PROCESSES_AT_ONCE: usize = 64;

impl Run<'_> {
    /// The frame of every run: locks the hosts, does the work, proves its result, and records how it ended. The work
    /// counts its `steps` in the state, and may concern `more_hosts` than the plan.
    pub(crate) async fn execute(
        &self,
        steps: usize,
        more_hosts: impl IntoIterator<Item = HostName>,
        work: impl Future<Output = RunEnd>,
    ) -> ApplyOutcome {
        let mut hosts = self.hosts_of_plan();
        hosts.extend(more_hosts);
        let locked = hosts.iter().cloned().chain(self.hosts_of_jobs()).collect();
        if let Err(end) = self.lock_all(&locked).await {
            return ApplyOutcome::new(end, 0, steps);
        }
        let hosts = hosts.into_iter().collect();
        self.tell(EventKind::Began { run: self.options.run.clone(), steps, hosts }).await;
        let (end, heartbeats) = tokio::select! {
            biased;
            () = self.tell_interruptions() => (RunEnd::Interrupted, None),
            ended = self.extending_silences(Box::pin(self.do_and_prove(work))) => ended,
        };
        let (done, rolled_back) = {
            let state = self.state();
            (state.done_steps, state.rolled_back.clone())
        };
        let outcome = ApplyOutcome { end, done, steps, rolled_back, heartbeats };
        // An operator who interrupts twice does not want to wait.
        if !self.cancel.is_forced() {
            self.close_journals(&outcome).await;
        }
        outcome
    }

    async fn do_and_prove(&self, work: impl Future<Output = RunEnd>) -> (RunEnd, Option<HeartbeatReport>) {
        Box::pin(self.begin_heartbeat_count()).await;
        let mut end = work.await;
        if end == RunEnd::Done {
            end = end_of(Box::pin(self.prove_flow()).await);
        }
        if matches!(end, RunEnd::Failed { .. } | RunEnd::Stale { .. }) {
            Box::pin(self.start_recreated()).await;
        }
        self.end_all_silences(end == RunEnd::Done).await;
        let heartbeats = Box::pin(self.report_heartbeats(&end)).await;
        // Last of all, so that a process has had the most time to end.
        if end == RunEnd::Done {
            end = end_of(Box::pin(self.prove_processes()).await);
        }
        (end, heartbeats)
    }

    /// The processes that the run has started must still run.
    async fn prove_processes(&self) -> Result<(), Halt> {
        let is_started = |id: &InstanceId| {
            let state = self.state();
            state.started.contains(id) && state.processes.contains_key(id)
        };
        let rolls =
            self.plan.steps.iter().flat_map(|step| step.kind.rolls().iter().map(move |roll| (&roll.instance, step)));
        let last_steps: BTreeMap<&InstanceId, &Step> = rolls.filter(|(id, _)| is_started(id)).collect();
        let prove = async |(id, step): (&InstanceId, &Step)| {
            let Some(instance) = self.platform.declared.get(id) else { return Ok(()) };
            let Err(trouble) = self.await_steady(&step.id, instance).await else { return Ok(()) };
            let mut halt = self.halt(step, &EventSubject::Instance(id.clone()), None, Some(instance), trouble).await;
            if let Halt::Failed(report) = &mut halt {
                ALL_DONE.clone_into(&mut report.then);
                report.next = format!("esplan logs {id}    # shows why the process ends");
            }
            Err(halt)
        };
        let results: Vec<_> = stream::iter(last_steps).map(prove).buffered(PROCESSES_AT_ONCE).collect().await;
        let halts = results.into_iter().filter_map(Result::err);
        halts.min_by_key(|halt| matches!(halt, Halt::Halted)).map_or(Ok(()), Err)
    }

    /// Returns at the second interruption.
    async fn tell_interruptions(&self) {
        self.cancel.requested().await;
        if !self.cancel.is_forced() {
            self.tell(EventKind::Interrupting { forced: false }).await;
        }
        self.cancel.forced().await;
        self.tell(EventKind::Interrupting { forced: true }).await;
    }

    /// Does each step after those that it needs.
    pub(super) async fn do_all_steps(&self) -> RunEnd {
        let goes_on = self.mutated(Mutation::GoesOnAfterFailure);
        let mut steps = ReadySteps::new(&self.plan.steps, !self.mutated(Mutation::EdgeDropped));
        let mut running = FuturesUnordered::new();
        let mut failure: Option<RunEnd> = None;
        loop {
            while running.len() < self.options.parallel.max(1) && (failure.is_none() || goes_on) {
                let may_begin = |step: &Step| !self.cancel.is_requested() || self.must_finish(step);
                let Some(step) = steps.take(may_begin) else { break };
                running.push(async move { (step, self.step(step).await) });
            }
            let Some((step, result)) = running.next().await else { break };
            if result.is_ok() || goes_on {
                steps.done(&step.id);
                self.state().done_steps += 1;
            }
            // A failure counts before a stale host. A step that was only left out changes nothing.
            match (&failure, end_of(result)) {
                (None | Some(RunEnd::Stale { .. }), end @ RunEnd::Failed { .. })
                | (None, end @ RunEnd::Stale { .. }) => {
                    failure = Some(end);
                }
                _ => {}
            }
        }
        failure.unwrap_or_else(|| self.end_without_failure(&steps))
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

/// What the result of a step would mean for the run.
pub(super) fn end_of(result: Result<(), Halt>) -> RunEnd {
    match result {
        Ok(()) => RunEnd::Done,
        Err(Halt::Failed(bundle)) => RunEnd::Failed { bundle },
        Err(Halt::Stale(why)) => RunEnd::Stale { why },
        Err(Halt::Halted) => RunEnd::Interrupted,
    }
}
