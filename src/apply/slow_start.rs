//! An instance that runs and does not serve looks broken, and may only be starting slowly. A stop would throw that work
//! away, and may make the next start longer.

use super::gate::Wait;
use super::roll::InstanceRoll;
use super::step_error::{Cause, StepError};
use crate::host::{AwaitedWork, ProcessState};
use crate::plan::Wave;

impl InstanceRoll<'_> {
    /// Before a repair: if the instance is at work on its start, waits until it serves or is stuck.
    pub(crate) async fn await_slow_start(&self) -> Result<(), StepError> {
        let (run, instance) = (self.run, &self.instance);
        let Some(gate) = instance.module.ready.as_ref().filter(|_| self.step.wave == Some(Wave::Repair)) else {
            return Ok(());
        };
        if run.connections.services().work_left(&AwaitedWork::Start(instance.id.clone())).await.is_empty() {
            return Ok(());
        }
        if let Ok(ProcessState::Down { .. }) = run.host(&instance.id.host)?.process_state(instance).await {
            return Ok(());
        }
        let wait = Wait { ends_when_halting: true, ..self.wait("done with its start", gate.within) };
        match run.wait(&wait, &run.serves_running_version(&instance.id)).await {
            // It is broken after all, and its change may mend it.
            Err(trouble) if trouble.cause == Cause::Gate => Ok(()),
            result => result,
        }
    }
}
