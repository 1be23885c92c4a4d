//! A plan can see an instance in a crash loop between two of its starts, and then has no stop for it. If the supervisor
//! starts it again before the switch, that process has read the earlier generation.

use super::roll::InstanceRoll;
use super::step_error::{Cause, StepError};
use crate::host::ProcessState;
use crate::inventory::ProcessObservation;

impl InstanceRoll<'_> {
    /// After a switch: the plan is stale if it saw the process dead, and one may run now. The next plan sees which
    /// generation that process has, and judges its stop.
    pub(super) async fn check_not_restarted(&self) -> Result<(), StepError> {
        let (run, id) = (self.run, &self.instance.id);
        let observed = run.observed(&id.host).and_then(|host| host.instances.get(id.role.as_str()));
        let had_died = observed.is_some_and(|observed| matches!(observed.process, ProcessObservation::Dead { .. }));
        if !had_died || run.state().started.contains(id) {
            return Ok(());
        }
        let why = match run.host(&id.host)?.process_state(&self.instance).await {
            Ok(ProcessState::Down { .. }) => return Ok(()),
            Ok(ProcessState::Running { .. }) => format!("{id} was started again since the plan was made"),
            Err(error) => format!("{id} may have been started again since the plan was made ({error})"),
        };
        Err(StepError::new(Cause::Stale(id.host.clone()), why))
    }
}
