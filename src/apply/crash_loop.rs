//! A plan can see an instance in a crash loop between two of its starts, and then has no stop for it. A process that the
//! supervisor started before the switch would have read the earlier generation.

use super::roll::InstanceRoll;
use super::step_error::{Cause, StepError};
use crate::host::Op;
use crate::inventory::ProcessObservation;
use std::sync::Arc;

impl InstanceRoll<'_> {
    /// Before a switch: keeps the supervisor from starting a process that the plan saw dead. If one runs by now, it may
    /// serve, so the plan is stale. The next plan judges its stop.
    pub(super) async fn end_crash_loop(&self) -> Result<(), StepError> {
        let (run, id) = (self.run, &self.instance.id);
        let observed = run.inventory.instance(id);
        let had_died = observed.is_some_and(|observed| matches!(observed.process, ProcessObservation::Dead { .. }));
        if !had_died || run.state().started.contains(id) {
            return Ok(());
        }
        let why = match run.runs(&self.instance).await {
            Ok(false) => {
                let (host, instance) = (run.desired_host(&id.host)?, Arc::clone(&self.instance));
                return run.operate(&Op::Stop { host, instance, within: self.instance.process.stop_within }).await;
            }
            Ok(true) => format!("{id} was started again since the plan was made"),
            Err(trouble) => format!("{id} may have been started again since the plan was made ({})", trouble.why),
        };
        Err(StepError::new(Cause::Stale(id.host.clone()), why))
    }
}
