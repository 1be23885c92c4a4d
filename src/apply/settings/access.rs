//! Reads and writes the settings of services, and tries again until the limit passes.

use crate::apply::report::{Cause, EventSubject, StepError, seconds};
use crate::apply::run::{EVEN_PAUSES, EarlyEnd, Run, Unmet, Wait};
use crate::host::WriteError;
use crate::model::{InstanceId, Name, ServiceName};
use crate::plan::StepId;
use serde_json::Value;
use std::time::Duration;

/// How long a setting may take to be read or written: a service may have to elect a new leader first.
const WITHIN: Duration = Duration::from_mins(1);

/// One setting of a service, or of one instance of it.
#[derive(Clone, Copy)]
pub(crate) struct SettingAccess<'a> {
    pub(crate) run: &'a Run<'a>,
    pub(crate) step: &'a StepId,
    pub(crate) service: &'a ServiceName,
    pub(crate) instance: Option<&'a InstanceId>,
    pub(crate) name: &'a Name,
    pub(crate) ends: EarlyEnd,
}

impl Run<'_> {
    /// A setting of a whole service. An interrupt does not end the access.
    pub(crate) const fn setting<'s>(
        &'s self,
        step: &'s StepId,
        service: &'s ServiceName,
        name: &'s Name,
    ) -> SettingAccess<'s> {
        SettingAccess { run: self, step, service, instance: None, name, ends: EarlyEnd::Never }
    }
}

impl SettingAccess<'_> {
    pub(crate) async fn read(self) -> Result<Value, StepError> {
        let services = self.run.connections.services();
        self.until_done("read", async || {
            let value = match self.instance {
                Some(instance) => services.read_own_setting(instance, self.name).await,
                None => services.read_setting(self.service, self.name).await,
            };
            value.map_err(Unmet::unanswered)
        })
        .await
    }

    pub(crate) async fn write(self, value: &Value) -> Result<(), StepError> {
        let services = self.run.connections.services();
        self.until_done("written", async || {
            let written = match self.instance {
                Some(instance) => services.write_own_setting(instance, self.name, value).await,
                None => services.write_setting(self.service, self.name, value).await,
            };
            written.map_err(|error| self.unwritten(error))
        })
        .await
    }

    fn unwritten(self, error: WriteError) -> Unmet {
        if !error.is_permanent {
            return Unmet::unanswered(error.why);
        }
        let why = format!("{}: {} can't be written: {error}", self.service, self.in_words());
        Unmet::Fatal(StepError::new(Cause::Module, why))
    }

    fn in_words(self) -> String {
        let name = self.name;
        self.instance.map_or_else(|| format!("setting {name}"), |id| format!("setting {name} of {id}"))
    }

    /// `done` is "read" or "written".
    async fn until_done<T>(self, done: &str, access: impl AsyncFn() -> Result<T, Unmet>) -> Result<T, StepError> {
        let Self { run, step, service, ends, .. } = self;
        let setting = self.in_words();
        let condition = format!("{setting} is {done}");
        let wait = Wait::new(step, EventSubject::Service(service.clone()), &condition, WITHIN);
        // A write that is cut off may still take effect, and heartbeats would never judge it.
        let finishes_check = run.plan.heartbeats.as_ref().is_some_and(|gates| gates.after.contains_key(step));
        let wait = Wait { pauses: EVEN_PAUSES, ends, finishes_check, ..wait };
        let result = run.wait_for(&wait, access).await;
        let why = |says: &str| format!("{service}: {setting} could not be {done} within {}: {says}", seconds(WITHIN));
        result.map_err(|trouble| trouble.expired_as(why).gate_as(Cause::Setting))
    }
}
