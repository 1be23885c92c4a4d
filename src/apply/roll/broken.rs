//! An instance that the plan has found broken may only be starting slowly, or be between two starts of a crash loop.

use super::InstanceRoll;
use crate::apply::report::{Cause, StepError};
use crate::apply::run::{EarlyEnd, Wait, retried};
use crate::host::AwaitedWork;
use crate::inventory::ProcessObservation;
use crate::plan::Wave;

impl InstanceRoll<'_> {
    /// Before a repair: if the instance is at work on its start, waits until it serves or is stuck. A stop would throw
    /// that work away, and may make the next start longer.
    pub(super) async fn await_slow_start(&self) -> Result<(), StepError> {
        let (run, instance) = (self.run, &self.instance);
        let Some(gate) = instance.module.ready.as_ref().filter(|_| self.step.wave == Some(Wave::Repair)) else {
            return Ok(());
        };
        let start = AwaitedWork::Start(instance.id.clone());
        let has_work = retried(async || {
            let left = run.connections.services().work_left(&start).await;
            if left.is_empty() { left.failure.map_or(Ok(false), Err) } else { Ok(true) }
        });
        if has_work.await != Ok(true) || !run.runs(instance).await? {
            return Ok(());
        }
        let wait = Wait { ends: EarlyEnd::AtHalt, ..self.wait("done with its start", gate.within).for_work(start) };
        match run.wait(&wait, &run.serves_running_version(&instance.id)).await {
            // It is broken after all, and its change may mend it.
            Err(trouble) if trouble.cause == Cause::Gate => Ok(()),
            result => result,
        }
    }

    /// Before a switch: keeps the supervisor from starting a process that the plan saw dead, which would read the
    /// earlier generation. If one runs by now, it may serve, so the plan is stale. The next plan judges its stop.
    pub(super) async fn end_crash_loop(&self) -> Result<(), StepError> {
        let (run, id) = (self.run, &self.instance.id);
        let observed = run.inventory.instance(id);
        let had_died = observed.is_some_and(|observed| matches!(observed.process, ProcessObservation::Dead { .. }));
        if !had_died || run.state().started.contains(id) {
            return Ok(());
        }
        let why = match run.runs(&self.instance).await {
            Ok(false) => return self.end_process().await,
            Ok(true) => format!("{id} was started again since the plan was made"),
            Err(trouble) => format!("{id} may have been started again since the plan was made ({})", trouble.why),
        };
        Err(StepError::new(Cause::Stale(id.host.clone()), why))
    }
}
