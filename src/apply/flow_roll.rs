//! The heartbeats at the end of a roll.

use super::roll::InstanceRoll;
use super::step_error::StepError;
use crate::plan::ActionKind;

impl InstanceRoll<'_> {
    /// Waits for heartbeats, if the instance is a canary or carries some. In a maintenance every roll has a soak, and
    /// only one of the first hosts `may_be_canary`.
    pub(super) async fn await_heartbeats(&self, may_be_canary: bool) -> Result<(), StepError> {
        let Some(watch) = self.run.flow_watch() else { return Ok(()) };
        let Some(gate) = watch.gate_after(self.step, self.roll, may_be_canary) else { return Ok(()) };
        self.recorded(ActionKind::AwaitHeartbeats, watch.pass(&self.step.id, &gate)).await
    }
}
