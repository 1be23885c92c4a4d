//! The first write of a setting is a canary: if heartbeats stop arriving after it, the setting is put back.

use super::failure_report::NOTHING_ELSE;
use super::flow_watch::FlowWatch;
use super::roll::Halt;
use super::run::Run;
use super::settings::SettingAccess;
use super::step_error::{Cause, StepError};
use super::subject::EventSubject;
use super::wait::EarlyEnd;
use crate::model::{InstanceId, Name, ServiceName};
use crate::plan::{ActionKind, HeartbeatGate, Step, StepKind};
use serde_json::Value;

/// A write of a setting that takes back another one.
struct SettingReversal {
    setting: Name,
    value: Value,
}

/// A step that writes a setting while heartbeats arrive.
pub(super) struct SettingCanary<'s> {
    watch: FlowWatch<'s>,
    step: &'s Step,
    service: &'s ServiceName,
    instance: Option<&'s InstanceId>,
    setting: &'s Name,
    /// `None` if it can't be put back.
    reversal: Option<SettingReversal>,
}

impl Run<'_> {
    /// If the step is the canary of a setting, reads what would put the setting back.
    pub(super) async fn setting_canary<'s>(&'s self, step: &'s Step) -> Result<Option<SettingCanary<'s>>, StepError> {
        let StepKind::Repair { service, instance, setting, value } = &step.kind else { return Ok(None) };
        let Some((watch, gate)) = self.flow_watch().zip(self.plan.heartbeat_gate(step)) else { return Ok(None) };
        let is_in_doubt = watch.unexplained_doubt().is_some();
        if self.state().flow.working.is_empty() && !is_in_doubt {
            return Ok(None);
        }
        let canary = SettingCanary { watch, step, service, instance: instance.as_ref(), setting, reversal: None };
        let reversal = if step.no_return { None } else { canary.read_reversal(value).await? };
        // Such as a new password, which the carriers get later in this run. To halt between the two would keep the flow broken.
        if reversal.is_none() && gate == HeartbeatGate::CanaryIfReversible {
            self.state().flow.may_await_carriers = true;
            return Ok(None);
        }
        // The setting may be what makes heartbeats readable, so it is tried. Without a way back, the end of the run decides.
        Ok((reversal.is_some() || !is_in_doubt).then(|| SettingCanary { reversal, ..canary }))
    }
}

impl SettingCanary<'_> {
    /// The `undo` of the setting, or else the present value of a live one. An empty list takes nothing back.
    async fn read_reversal(&self, new: &Value) -> Result<Option<SettingReversal>, StepError> {
        let run = self.watch.run;
        let Some(module) = run.platform.services.get(self.service).map(|service| &service.module) else {
            return Ok(None);
        };
        let undo = module.settings.get(self.setting).and_then(|setting| setting.undo.as_ref());
        let live = module.live.iter().find(|live| live.setting == *self.setting);
        let Some(setting) = undo.or(live.map(|live| &live.setting)) else { return Ok(None) };
        let mut value = SettingAccess {
            instance: self.instance,
            ends: EarlyEnd::AtHalt,
            ..run.setting(&self.step.id, self.service, setting)
        }
        .read()
        .await?;
        if undo.is_some() && value.as_array().is_some_and(Vec::is_empty) {
            return Ok(None);
        }
        if let Some(entries) = new.as_object().filter(|_| undo.is_none() && live.is_some_and(|live| live.by_entry)) {
            let before = |name: &String| (name.clone(), value.get(name).cloned().unwrap_or_default());
            value = Value::Object(entries.keys().map(before).collect());
        }
        Ok(Some(SettingReversal { setting: setting.clone(), value }))
    }

    /// Waits for the heartbeats after the write. An interrupt puts the setting back, too: the next run could not tell its
    /// effect from an older fault.
    pub(super) async fn soak(&self) -> Result<(), Halt> {
        let (run, step) = (self.watch.run, self.step);
        let subject = EventSubject::Service(self.service.clone());
        let gate = self.watch.gate_of_canary(subject.clone(), self.watch.unexplained_doubt().is_some());
        let soaked = async {
            let passed = self.watch.pass(&step.id, &gate);
            run.recorded(&run.journal_host(step)?, &step.id, &subject, ActionKind::AwaitHeartbeats, passed).await
        };
        let Err(trouble) = soaked.await else { return Ok(()) };
        let goes_back = trouble.cause == Cause::Halted || (trouble.cause == Cause::Gate && run.rolls_back());
        let mut halt = run.halt(step, &subject, Some(ActionKind::AwaitHeartbeats), None, trouble).await;
        let left = if goes_back { self.put_back(&subject).await } else { "was left as it is".to_owned() };
        let then = format!("the setting {} of {} {left}", self.setting, self.service);
        match &mut halt {
            Halt::Failed(report) => report.then = format!("{then}; {NOTHING_ELSE}"),
            Halt::Stale(_) | Halt::Halted => self.watch.warn(then).await,
        }
        Err(halt)
    }

    /// Returns what became of the setting.
    async fn put_back(&self, subject: &EventSubject) -> String {
        let (run, step) = (self.watch.run, self.step);
        let Some(SettingReversal { setting, value }) = &self.reversal else {
            return "can't be put back: declare what it was, and run esapply again".to_owned();
        };
        let written = async {
            let write =
                SettingAccess { instance: self.instance, ..run.setting(&step.id, self.service, setting) }.write(value);
            run.recorded(&run.journal_host(step)?, &step.id, subject, ActionKind::PutBack, write).await
        };
        match written.await {
            Ok(()) => {
                run.state().flow.has_put_back = true;
                "was put back".to_owned()
            }
            Err(trouble) => format!("could not be put back: {}", trouble.why),
        }
    }
}
