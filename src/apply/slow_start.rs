//! An instance that runs and does not serve looks broken, and may only be starting slowly. A stop would throw that work
//! away, and may make the next start longer.

use super::retry::retried;
use super::roll::InstanceRoll;
use super::step_error::{Cause, StepError};
use super::wait::{EarlyEnd, Wait};
use crate::host::AwaitedWork;
use crate::plan::Wave;

impl InstanceRoll<'_> {
    /// Before a repair: if the instance is at work on its start, waits until it serves or is stuck.
    pub(crate) async fn await_slow_start(&self) -> Result<(), StepError> {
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
}
