//! Services whose instances are all stopped before the first one starts. However the run ends, they are not left down:
//! a run that is interrupted after the last stop starts them as planned. After an earlier interruption, or a rollback,
//! they start at the generation that they had.

use super::events::EventKind;
use super::roll::InstanceRoll;
use super::run::Run;
use super::subject::EventSubject;
use crate::host::HookTime;
use crate::model::{InstanceId, ServiceName};
use crate::plan::{ActionKind, Roll, Step, StepKind, Wave};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// How long an instance may take to be ready again when its module has no limit.
const WITHIN: Duration = Duration::from_mins(10);

impl Run<'_> {
    /// Notes a stop. From now on the service itself shows that the instance is missing.
    pub(crate) fn stopped(&self, step: &Step, roll: &Roll) {
        let mut state = self.state();
        state.stopping.remove(&roll.instance);
        if step.wave == Some(Wave::Recreate) {
            state.recreated.insert(roll.instance.clone());
        }
    }

    /// Whether the plan stops all instances of a service. Steps of their own start them again.
    pub(crate) fn recreates(&self, service: &ServiceName) -> bool {
        let mut stops = self.plan.steps.iter().filter(|step| step.wave == Some(Wave::Recreate));
        stops.any(|step| matches!(&step.kind, StepKind::Roll(roll) if roll.service == *service))
    }

    /// Whether an interrupted run still has to start this instance, which is down together with its whole service.
    pub(crate) fn must_finish(&self, instance: &InstanceId) -> bool {
        let state = self.state();
        state.recreated.contains(instance) && !state.halting
    }

    /// Whether an interrupted run still has to do this step.
    pub(crate) fn must_finish_step(&self, step: &Step) -> bool {
        matches!(&step.kind, StepKind::Roll(roll) if self.must_finish(&roll.instance))
    }

    /// After a failure or an interruption: starts the instances that are still down, at the generation that they had.
    /// An instance stays down when another one of its service runs the new generation, since the two can't be mixed.
    pub(crate) async fn start_recreated(&self) {
        let down = self.state().recreated.clone();
        // Before anything is started here: what this loop starts is not new.
        let upgraded_services = self.upgraded_services();
        for id in down {
            let Some(recreated) = self.recreated_roll(&id) else { continue };
            if upgraded_services.contains(&recreated.instance.service) {
                let text = "it stays down: other instances of its service already run the new version".to_owned();
                self.tell(EventKind::Warned { subject: EventSubject::Instance(id), text }).await;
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
                self.tell(EventKind::Warned { subject: EventSubject::Instance(id), text }).await;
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
