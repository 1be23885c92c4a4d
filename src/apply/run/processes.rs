//! Follows processes through the gates of a run and to its end. One that keeps ending does not serve, whatever it answers
//! between two of its ends.

use super::{EVEN_PAUSES, Run, SeenProcess, Unmet, Wait, retried};
use crate::apply::report::{EventSubject, StepError};
use crate::desired::Instance;
use crate::host::ProcessState;
use crate::inventory::{ProcessObservation, Verdict};
use crate::model::InstanceId;
use crate::plan::StepId;
use std::time::Duration;
use tokio::time::Instant;

/// How long a process has to run before it counts as steady, where there is a reason to doubt that.
const STEADY_AFTER: Duration = Duration::from_secs(10);

/// The same for one that the plan has found in a crash loop, and that the run only waits for.
const RECOVERED_AFTER: Duration = Duration::from_secs(30);

/// How long the end of a run waits for a steady process.
const STEADY_WITHIN: Duration = Duration::from_mins(1);

impl Run<'_> {
    /// Whether an instance has a process now.
    pub(crate) async fn runs(&self, instance: &Instance) -> Result<bool, StepError> {
        let host = self.host(&instance.id.host)?;
        let state = retried(async || host.process_state(instance).await).await?;
        Ok(matches!(state, ProcessState::Running { .. }))
    }

    /// How often gates have seen the process restart by itself since its last start by this run.
    pub(super) fn restarts_of(&self, id: &InstanceId) -> u32 {
        self.state().processes.get(id).map_or(0, |seen| seen.restarts)
    }

    /// Whether the process runs steadily enough for a gate with this limit. An error when it will not start again, or has
    /// restarted too often.
    pub(super) async fn look_at_process(
        &self,
        instance: &Instance,
        most_restarts: u32,
        limit: Duration,
    ) -> Result<Verdict, String> {
        let host = self.host(&instance.id.host).map_err(|trouble| trouble.why)?;
        let identity = match host.process_state(instance).await {
            Ok(ProcessState::Running { pid, start_time }) => (pid, start_time),
            Ok(ProcessState::Down { gave_up: true, why }) => {
                return Err(format!("the process does not run, and the supervisor gave up: {why}"));
            }
            Ok(ProcessState::Down { why, .. }) => return Ok(Verdict::no(format!("the process does not run: {why}"))),
            Err(error) => return Ok(Verdict::unanswered(format!("the state of the process can't be read: {error}"))),
        };
        let new = SeenProcess { identity, since: Instant::now(), restarts: 0 };
        let mut state = self.state();
        let (id, is_started) = (&instance.id, state.started.contains(&instance.id));
        let seen = state.processes.entry(id.clone()).or_insert(new);
        if seen.identity != identity {
            *seen = SeenProcess { restarts: seen.restarts + 1, ..new };
        }
        if seen.restarts > most_restarts {
            return Err(restarted(seen.restarts));
        }
        let earlier = self.observed(&id.host).and_then(|host| host.facts.crash_loops.get(id.role.as_str()));
        if let Some(earlier) = earlier.filter(|_| !is_started) {
            let has_recovered = seen.since.elapsed() >= RECOVERED_AFTER.min(limit / 2);
            return Ok(Verdict::known(has_recovered, restarted(earlier.saturating_add(seen.restarts))));
        }
        let is_steady = seen.restarts == 0 || seen.since.elapsed() >= STEADY_AFTER.min(limit / 2);
        Ok(Verdict::known(is_steady, restarted(seen.restarts)))
    }

    /// At the end of the run: waits until a process that the run has started is steady, and warns if it has ended meanwhile.
    pub(crate) async fn await_steady(&self, step: &StepId, instance: &Instance) -> Result<(), StepError> {
        let (id, subject) = (&instance.id, EventSubject::Instance(instance.id.clone()));
        // Without a probe, only time shows that the cause of its absence is gone.
        let has_probe = instance.module.ready.as_ref().is_some_and(|gate| !gate.probes.is_empty());
        let installed = self.inventory.instance(id).filter(|seen| seen.current.is_some());
        let was_down = installed.is_some_and(|seen| !matches!(seen.process, ProcessObservation::Running(_)));
        let was_looping =
            self.observed(&id.host).is_some_and(|host| host.facts.crash_loops.contains_key(id.role.as_str()));
        let needs_time = was_looping || (was_down && !has_probe);
        let is_young = || self.state().processes.get(id).is_some_and(|seen| seen.since.elapsed() < STEADY_AFTER);
        let check = async || {
            if needs_time && is_young() { Err(Unmet::not_yet("it has just started")) } else { Ok(()) }
        };
        let wait = Wait::new(step, subject.clone(), "running steadily", STEADY_WITHIN);
        self.wait_for(&Wait { process: Some(instance), pauses: EVEN_PAUSES, finishes_check: true, ..wait }, check)
            .await?;
        let restarts = self.restarts_of(id);
        if restarts > 0 {
            self.warn(subject, format!("{}; `esplan logs {id}` shows why", restarted(restarts))).await;
        }
        Ok(())
    }
}

fn restarted(times: u32) -> String {
    let times = if times == 1 { "once".to_owned() } else { format!("{times} times") };
    format!("the process has ended and was restarted {times}")
}
