//! Services whose instances are all stopped before the first one starts. After a first interruption the run
//! still starts them as planned. After a rollback the others start at the generation that they had.

use super::roll::InstanceRoll;
use super::run::Run;
use super::step_error::{Cause, StepError};
use super::subject::EventSubject;
use crate::host::HookTime;
use crate::model::{InstanceId, ServiceName};
use crate::plan::{ActionKind, Reason, Roll, Step, StepKind, Wave};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// How long an instance may take to be ready again when its module has no limit.
const WITHIN: Duration = Duration::from_mins(10);

/// Whether a step stops or starts an instance of a service with the strategy `recreate`.
pub(super) fn is_part_of_recreate(step: &Step) -> bool {
    step.reason.iter().any(|reason| matches!(reason, Reason::Recreate))
}

impl Run<'_> {
    /// Notes that a roll disturbs its instance. The first one of a recreate commits the run to all others.
    pub(crate) fn note_disturbance(&self, step: &Step, roll: &Roll) {
        if is_part_of_recreate(step) {
            self.state().recreating.insert(roll.service.clone());
        }
    }

    /// Notes a stop. From now on the service itself shows that the instance is missing.
    pub(crate) fn stopped(&self, step: &Step, roll: &Roll) {
        let mut state = self.state();
        state.stopping.remove(&roll.instance);
        state.processes.remove(&roll.instance);
        if step.wave == Some(Wave::Recreate) {
            state.recreated.insert(roll.instance.clone());
        }
    }

    /// Whether an interrupted run still has to do this step, because instances may stay down without it.
    pub(crate) fn must_finish(&self, step: &Step) -> bool {
        let state = self.state();
        let is_owed = match &step.kind {
            StepKind::Roll(roll) if is_part_of_recreate(step) => state.recreating.contains(&roll.service),
            // An outage starts the instances that it has stopped, and stops no further one.
            StepKind::Roll(roll) => state.recreated.contains(&roll.instance),
            // It changes nothing, and starts may wait behind it.
            StepKind::Barrier => true,
            _ => false,
        };
        is_owed && !state.halting
    }

    /// Whether a step goes on although an interruption has ended its wait for heartbeats.
    pub(super) fn goes_on_after(&self, step: &Step, trouble: &StepError) -> bool {
        trouble.cause == Cause::Halted && self.must_finish(step)
    }

    /// After a failure: starts the instances that are still down, at the generation that they had. An instance stays
    /// down when another one of its service runs the new generation, since the two can't be mixed.
    pub(crate) async fn start_recreated(&self) {
        let down = self.state().recreated.clone();
        // Before anything is started here: what this loop starts is not new.
        let upgraded_services = self.upgraded_services();
        for id in down {
            let Some(recreated) = self.recreated_roll(&id) else { continue };
            if upgraded_services.contains(&recreated.instance.service) {
                let text = "it stays down: other instances of its service already run the new version".to_owned();
                self.warn(EventSubject::Instance(id), text).await;
                continue;
            }
            let within = recreated.instance.module.ready.as_ref().map_or(WITHIN, |gate| gate.within);
            let work = async {
                recreated.start(false).await?;
                recreated.await_ready(within).await?;
                recreated.hooks(HookTime::AfterReady).await
            };
            if let Err(trouble) = recreated.recorded(ActionKind::StartAgain, work).await {
                let text = format!("it could not be started again at its previous generation: {}", trouble.why);
                self.warn(EventSubject::Instance(id), text).await;
            }
        }
    }

    /// The roll of the plan that recreates an instance, with the instance as it is declared.
    fn recreated_roll(&self, id: &InstanceId) -> Option<InstanceRoll<'_>> {
        let instance = self.instance(id).ok()?;
        self.plan.steps.iter().find_map(|step| match &step.kind {
            StepKind::Roll(roll) if roll.instance == *id && step.wave == Some(Wave::Recreate) => {
                Some(InstanceRoll { run: self, step, roll, instance: Arc::clone(&instance), wave: None })
            }
            _ => None,
        })
    }

    /// Services of which this run has started an instance and not rolled it back.
    fn upgraded_services(&self) -> BTreeSet<ServiceName> {
        let state = self.state();
        let upgraded = state.started.iter().filter(|id| !state.rolled_back.contains(id));
        upgraded.filter_map(|id| Some(self.platform.declared.get(id)?.service.clone())).collect()
    }
}
