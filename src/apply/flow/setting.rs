//! The first write of a setting is a canary. It is on trial until heartbeats have arrived, and is put back if they stop.
//! After a lost run the next one ends the trial.

use super::FlowWatch;
use crate::apply::report::{Cause, Halt, NOTHING_ELSE, StepError};
use crate::apply::run::{EarlyEnd, StepSite};
use crate::apply::settings::{SettingAccess, Undo, UndoLog};
use crate::desired::Instance;
use crate::history::HeartbeatCount;
use crate::inventory::{SettingTrial, UndoRecord, Verdict};
use crate::model::Name;
use crate::plan::{ActionKind, HeartbeatGate, Step};
use serde_json::Value;

/// A step that writes a setting, or ends its trial.
pub(crate) struct SettingCanary<'s> {
    /// `None` if the plan has no wait for heartbeats after the step.
    pub(crate) watch: Option<&'s FlowWatch<'s>>,
    pub(crate) undo_log: &'s UndoLog<'s>,
    pub(crate) site: &'s StepSite<'s>,
    pub(crate) setting: SettingAccess<'s>,
}

impl SettingCanary<'_> {
    /// Writes the setting, and has heartbeats judge it where they can.
    pub(crate) async fn write(&self, step: &Step, value: &Value) -> Result<(), Halt> {
        let lost = self.trials();
        let is_judged = self.site.or_halt(self.begin_trial(step, value).await).await?;
        let written = self.site.recorded(ActionKind::Repair, self.setting.write(value)).await;
        if let Err(trouble) = written {
            let then = "a write without an answer may have taken effect; the next esapply finds that out";
            let halt = self.site.halt(&StepError { action: None, ..trouble }).await;
            return Err(halt.amended(|report| report.then = format!("{then}; {NOTHING_ELSE}")));
        }
        if is_judged || !lost.is_empty() { self.end_trial(lost.len()).await } else { Ok(()) }
    }

    /// The open trials of the setting, the oldest one first.
    pub(crate) fn trials(&self) -> Vec<Undo> {
        let SettingAccess { service, instance, name, .. } = self.setting;
        self.undo_log.find(|undo| undo.record.is_trial_of(service, instance, name))
    }

    /// Records what would put the setting back, if anything does. Returns whether heartbeats judge the write.
    async fn begin_trial(&self, step: &Step, new: &Value) -> Result<bool, StepError> {
        let Some(watch) = self.watch else { return Ok(false) };
        let is_in_doubt = watch.unexplained_doubt().is_some();
        if watch.state().working.is_empty() && !is_in_doubt {
            return Ok(false);
        }
        match if step.no_return { None } else { self.read_reversal(new).await? } {
            Some((setting, value)) => self.record_trial(setting, value).await.map(|()| true),
            // Such as a new password, which the carriers get later in this run. To halt between the two would keep the flow broken.
            None if watch.run.plan.heartbeat_gate(step) == Some(HeartbeatGate::CanaryIfReversible) => {
                watch.state().may_await_carriers = true;
                Ok(false)
            }
            // The setting may be what makes heartbeats readable. Without a way back, the end of the run decides.
            None => Ok(!is_in_doubt),
        }
    }

    /// The `undo` of the setting, or else a live setting itself, with its present value. An empty list takes nothing back.
    async fn read_reversal(&self, new: &Value) -> Result<Option<(Name, Value)>, StepError> {
        let SettingAccess { run, service, name, .. } = self.setting;
        let Some(service) = run.platform.services.get(service) else { return Ok(None) };
        let undo = service.module.settings.get(name).and_then(|setting| setting.undo.as_ref());
        let live = service.module.live.iter().find(|live| live.setting == *name);
        let Some(name) = undo.or(live.map(|live| &live.setting)) else { return Ok(None) };
        let mut value = SettingAccess { name, ends: EarlyEnd::AtHalt, ..self.setting }.read().await?;
        if undo.is_some() && value.as_array().is_some_and(Vec::is_empty) {
            return Ok(None);
        }
        if let Some(entries) = new.as_object().filter(|_| undo.is_none() && live.is_some_and(|live| live.by_entry)) {
            let before = |name: &String| (name.clone(), value.get(name).cloned().unwrap_or_default());
            value = Value::Object(entries.keys().map(before).collect());
        }
        Ok(Some((name.clone(), value)))
    }

    /// The record of a whole service is on the host of its first installed instance.
    async fn record_trial(&self, setting: Name, value: Value) -> Result<(), StepError> {
        let SettingAccess { run, service, instance: owner, name, .. } = self.setting;
        let Some(instance) = owner.or(run.members_of(service).find(|id| run.is_installed(id))).cloned() else {
            return Ok(());
        };
        let owned_by = owner.map_or(service.as_str(), |id| id.role.as_str());
        let file = format!("{owned_by}.{name}.trial-{:04}.json", self.trials().len() + 1);
        let trial = Some(SettingTrial { written: name.clone(), of_instance: owner.is_some() });
        run.look(&instance.host).await?;
        let record = UndoRecord { service: service.clone(), instance, setting, value, trial };
        run.locks_held().await?;
        self.undo_log.save(file, record).await
    }

    /// Waits for heartbeats, and accepts the setting or puts it back. The first `lost` trials are those of earlier runs.
    pub(crate) async fn end_trial(&self, lost: usize) -> Result<(), Halt> {
        let (site, mut trials) = (self.site, self.trials());
        let setting = format!("the setting {} of {}", self.setting.name, self.setting.service);
        let Some(watch) = self.watch else { return site.or_halt(self.accept(&trials).await).await };
        if lost > 0 && watch.is_broken_by_instances() {
            watch.warn(format!("{setting} stays on trial while instances are down; the next esapply judges it")).await;
            return Ok(());
        }
        let gate = watch.gate_of_canary(site.subject.clone(), lost > 0 || watch.unexplained_doubt().is_some());
        let Err(trouble) = site.recorded(ActionKind::AwaitHeartbeats, watch.pass(site.step, &gate)).await else {
            return site.or_halt(self.accept(&trials).await).await;
        };
        let (halt, is_interrupted) = (site.halt(&trouble).await, trouble.cause == Cause::Halted);
        // An interrupt takes back only what this run has written.
        trials.drain(..if is_interrupted { lost } else { 0 });
        let goes_back = is_interrupted || (trouble.cause == Cause::Gate && site.run.rolls_back());
        let left = if !goes_back || (trials.is_empty() && lost > 0) {
            "was left as it is".to_owned()
        } else if trials.is_empty() {
            "can't be put back: declare what it was, and run esapply again".to_owned()
        } else if let Err(trouble) = self.put_back(&trials).await {
            format!("could not be put back: {}", trouble.why)
        } else {
            let blamed = if lost > 0 { watch.hosts() } else { Vec::new() };
            watch.state().expected.extend(blamed);
            watch.state().put_back.extend(trials);
            "was put back".to_owned()
        };
        if is_interrupted {
            watch.warn(format!("{setting} {left}")).await;
        }
        Err(halt.amended(|report| report.then = format!("{setting} {left}; {NOTHING_ELSE}")))
    }

    async fn accept(&self, trials: &[Undo]) -> Result<(), StepError> {
        for undo in trials.iter().rev() {
            self.site.run.look(&undo.host).await?;
            self.site.recorded(ActionKind::Accept, self.undo_log.discard(undo)).await?;
        }
        Ok(())
    }

    /// The records stay while the flow recovers: after a kill, the next run would take the backlog for an older fault.
    async fn put_back(&self, trials: &[Undo]) -> Result<(), StepError> {
        for undo in trials.iter().rev() {
            self.site.recorded(ActionKind::PutBack, self.undo_log.write_saved(self.site.step, &undo.record)).await?;
        }
        Ok(())
    }
}

impl FlowWatch<'_> {
    /// After the count of heartbeats, which waits for the flow unless it is interrupted: removes the records of the settings
    /// that were put back.
    pub(crate) async fn close_trials(&self, undo_log: &UndoLog<'_>, count: HeartbeatCount) -> Result<(), StepError> {
        let put_back = std::mem::take(&mut self.state().put_back);
        for undo in put_back.iter().rev().filter(|_| count.missing == Some(0) || !self.run.cancel.is_requested()) {
            self.run.locks_held().await?;
            undo_log.discard(undo).await?;
        }
        Ok(())
    }

    /// Whether heartbeats were missing at the last check, and the plan has found an instance down that may be why.
    fn is_broken_by_instances(&self) -> bool {
        let (inventory, state) = (self.run.inventory, self.state());
        let is_down = |instance: &Instance| {
            let ready = inventory.services.get(&instance.service).and_then(|seen| seen.ready.get(&instance.id));
            self.run.is_installed(&instance.id) && ready.is_none_or(Verdict::fails)
        };
        (state.is_partial || state.is_stopped()) && self.run.platform.declared.values().any(is_down)
    }
}
