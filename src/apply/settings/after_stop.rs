//! Tells a service that a removed instance has stopped, so that the service can forget it.

use crate::apply::report::{EventSubject, StepError};
use crate::apply::run::{EVEN_PAUSES, EarlyEnd, Run, Unmet, Wait};
use crate::desired::Instance;
use crate::model::DrainSetting;
use crate::plan::Step;
use std::time::Duration;

/// A service may need a moment to notice the stop.
const WITHIN: Duration = Duration::from_secs(20);

impl Run<'_> {
    /// Writes the settings of `after-stop`. The instance is gone either way, so a failure is a warning.
    pub(crate) async fn after_stop(&self, step: &Step, instance: &Instance) -> Result<(), StepError> {
        let wait = Wait::new(&step.id, EventSubject::Instance(instance.id.clone()), "forgotten by its service", WITHIN);
        let wait = Wait { pauses: EVEN_PAUSES, ends: EarlyEnd::Never, ..wait };
        for setting in instance.drain_settings(&instance.module.members.after_stop) {
            let write = async || self.write_after_stop(instance, setting).await.map_err(Unmet::unanswered);
            match self.wait_for(&wait, write).await {
                Err(StepError { expiry: Some(_), answer: Some(why), .. }) => {
                    let text = format!("it has stopped, but {} may still list it: {why}", instance.service);
                    self.warn(wait.subject.clone(), text).await;
                }
                result => result?,
            }
        }
        Ok(())
    }

    async fn write_after_stop(&self, instance: &Instance, setting: &DrainSetting) -> Result<(), String> {
        let services = self.connections.services();
        let value = services.read_setting(&instance.service, &setting.setting).await?;
        match instance.drained_value(setting, &value).map_err(|error| error.to_string())? {
            Some(to) => services.write_setting(&instance.service, &setting.setting, &to).await.map_err(String::from),
            None => Ok(()),
        }
    }
}
