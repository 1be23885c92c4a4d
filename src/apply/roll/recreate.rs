//! Services whose instances are all stopped before the first one starts. After a first interruption the run
//! still starts them as planned. After a rollback the others start at the generation that they had.

use super::{Executor, InstanceRoll};
use crate::apply::report::EventSubject;
use crate::apply::run::limit_of;
use crate::host::HookTime;
use crate::model::{InstanceId, ServiceName};
use crate::plan::{ActionKind, Wave};
use std::collections::BTreeSet;
use std::sync::Arc;

impl Executor<'_> {
    /// After a failure: starts the instances that are still down, at the generation that they had. An instance stays
    /// down when another one of its service runs the new generation, since the two can't be mixed.
    pub(crate) async fn start_recreated(&self) {
        let down = self.run.state().recreated.clone();
        // Before anything is started here: what this loop starts is not new.
        let upgraded_services = self.upgraded_services();
        for id in down {
            let Some(recreated) = self.recreated_roll(&id).await else { continue };
            if upgraded_services.contains(&recreated.instance.service) {
                let text = "it stays down: other instances of its service already run the new version".to_owned();
                self.run.warn(EventSubject::Instance(id), text).await;
                continue;
            }
            let within = limit_of(recreated.instance.module.ready.as_ref());
            let work = async {
                recreated.start(false).await?;
                recreated.await_ready(within).await?;
                recreated.hooks(HookTime::AfterReady).await
            };
            if let Err(trouble) = recreated.site().recorded(ActionKind::StartAgain, work).await {
                let text = format!("it could not be started again at its previous generation: {}", trouble.why);
                self.run.warn(EventSubject::Instance(id), text).await;
            }
        }
    }

    /// The roll of the plan that recreates an instance, with the instance as it is declared.
    async fn recreated_roll(&self, id: &InstanceId) -> Option<InstanceRoll<'_>> {
        let mut rolls = self.run.plan.rolls();
        let (step, roll) = rolls.find(|(step, roll)| roll.instance == *id && step.wave == Some(Wave::Recreate))?;
        let instance = Arc::new(self.run.platform.instance(id)?.clone());
        Some(InstanceRoll { instance, ..self.instance_roll(step, roll).await.ok()? })
    }

    /// Services of which this run has started an instance and not rolled it back.
    fn upgraded_services(&self) -> BTreeSet<ServiceName> {
        let state = self.run.state();
        let upgraded = state.started.iter().filter(|id| !state.rolled_back.contains(id));
        upgraded.filter_map(|id| Some(self.run.platform.declared.get(id)?.service.clone())).collect()
    }
}
