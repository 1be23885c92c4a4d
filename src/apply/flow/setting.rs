//! The first write of a setting is a canary. It is on trial until heartbeats have arrived, and is put back if they stop.
//! After a lost run the next one ends the trial. Until that run has seen heartbeats from each host that worked before the
//! write, it removes no record of the setting, and writes no tried value again.

use super::FlowWatch;
use crate::apply::report::{Cause, Halt, NOTHING_ELSE, StepError};
use crate::apply::run::{EarlyEnd, StepSite, seconds_since_1970};
use crate::apply::settings::{SettingAccess, Undo, UndoLog};
use crate::inventory::{Observation, SettingTrial, UndoRecord};
use crate::model::{HostName, Name, named};
use crate::plan::{ActionKind, HeartbeatGate, Step};
use serde_json::Value;
use std::time::Duration;

/// How long after its write a setting is blamed for missing heartbeats. Later they may have any cause, and the way back
/// from a longer retention would delete more and more.
const BLAMED_FOR: Duration = Duration::from_hours(1);

/// A step that writes a setting, or ends its trial.
pub(crate) struct SettingCanary<'s> {
    /// `None` if the run waits for no heartbeats.
    pub(crate) watch: Option<&'s FlowWatch<'s>>,
    pub(crate) undo_log: &'s UndoLog<'s>,
    pub(crate) site: &'s StepSite<'s>,
    pub(crate) setting: SettingAccess<'s>,
}

impl SettingCanary<'_> {
    /// Writes the setting, and has heartbeats judge it where they can.
    pub(crate) async fn write(&self, step: &Step, value: &Value) -> Result<(), Halt> {
        let is_unproven = || self.is_suspected() || !self.unseen_hosts().is_empty();
        let is_refused = || is_unproven() && self.tried().iter().any(|trial| trial.value == *value);
        if is_refused() {
            self.end_trials().await?;
        }
        if let Some(watch) = self.watch.filter(|_| is_refused()) {
            let why = format!("{} was not written: not all heartbeats were seen since that value's trial", self.name());
            watch.warn(why.clone()).await;
            watch.state().withheld = Some((step.id.clone(), why));
            return Ok(());
        }
        let follows_trial = self.is_suspected();
        if let Some(watch) = self.watch.filter(|_| follows_trial) {
            self.tried().iter().for_each(|trial| watch.expect_hosts_of(trial));
        } else if !is_unproven() {
            self.accept(&self.trials()).await?;
        }
        let suspects = self.trials();
        let is_judged = self.site.or_halt(self.begin_trial(step, value).await).await?;
        if let Err(trouble) = self.site.recorded(ActionKind::Repair, self.setting.write(value)).await {
            let then = if trouble.cause == Cause::Module {
                "this request was not sent; earlier requests of this step, if any, may have taken effect"
            } else {
                "a write that failed may still have taken effect; the next esapply finds that out"
            };
            let halt = self.site.halt(&StepError { action: None, ..trouble }).await;
            return Err(halt.amended(|report| report.then = format!("{then}; {NOTHING_ELSE}")));
        }
        if is_judged || !suspects.is_empty() { self.judge(&suspects, follows_trial).await } else { Ok(()) }
    }

    /// Ends the trials that earlier runs have left. One that was put back stays until heartbeats arrive.
    pub(crate) async fn end_trials(&self) -> Result<(), Halt> {
        let trials = self.trials();
        if !self.is_suspected() {
            return self.accept(&trials).await;
        }
        let is_open = trials.iter().any(|undo| undo.record.open_trial().is_some());
        if is_open { self.judge(&trials, true).await } else { Ok(()) }
    }

    fn name(&self) -> String {
        let SettingAccess { service, instance, name, .. } = self.setting;
        format!("the setting {name} of {}", instance.map_or_else(|| service.to_string(), ToString::to_string))
    }

    /// The trials of the setting, the oldest one first.
    fn trials(&self) -> Vec<Undo> {
        let SettingAccess { service, instance, name, .. } = self.setting;
        self.undo_log.find(|undo| undo.record.is_trial_of(service, instance, name))
    }

    /// The trials of the setting on all instances.
    fn tried(&self) -> Vec<SettingTrial> {
        let of_service = self.undo_log.find(|undo| undo.record.service == *self.setting.service);
        let trials = of_service.into_iter().filter_map(|undo| undo.record.trial);
        trials.filter(|trial| trial.written == *self.setting.name).collect()
    }

    fn is_suspected(&self) -> bool {
        self.watch.is_some_and(|watch| self.tried().iter().any(|trial| watch.state().lacks_heartbeats_since(trial)))
    }

    /// The hosts that worked before an earlier run wrote the setting, and not at the last check, for whatever reason.
    fn unseen_hosts(&self) -> Vec<HostName> {
        let (Some(watch), run) = (self.watch, self.site.run) else { return Vec::new() };
        let records = run.inventory.hosts.values().filter_map(Observation::seen).flat_map(|seen| seen.undo.values());
        let mut earlier = self.tried();
        earlier.retain(|trial| records.clone().any(|record| record.trial.as_ref() == Some(trial)));
        let is_awaited = |host: &&HostName| earlier.iter().any(|trial| watch.state().awaits(host, trial));
        let is_established = |host: &&HostName| run.observed(host).is_none() || !watch.is_new(host);
        watch.flow.senders.keys().copied().filter(is_awaited).filter(is_established).cloned().collect()
    }

    /// Records what would put the setting back, if anything does. Returns whether heartbeats judge the write.
    async fn begin_trial(&self, step: &Step, new: &Value) -> Result<bool, StepError> {
        let Some((watch, gate)) = self.watch.zip(self.site.run.plan.heartbeat_gate(step)) else { return Ok(false) };
        let is_in_doubt = watch.unexplained_doubt().is_some();
        if watch.state().working.is_empty() && !is_in_doubt && self.tried().is_empty() {
            return Ok(false);
        }
        match if step.no_return { None } else { self.read_reversal(new).await? } {
            Some((setting, value)) => self.record_trial(setting, value, new).await.map(|()| true),
            // Such as a new password, which the carriers get later in this run. To halt between the two would keep the flow broken.
            None if gate == HeartbeatGate::CanaryIfReversible => {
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
    async fn record_trial(&self, setting: Name, value: Value, new: &Value) -> Result<(), StepError> {
        let SettingAccess { run, service, instance: owner, name, .. } = self.setting;
        let first_installed = run.members_of(service).find(|id| run.is_installed(id));
        let Some(instance) = owner.or(first_installed).cloned() else { return Ok(()) };
        let owned_by = owner.map_or(service.as_str(), |id| id.role.as_str());
        let file = format!("{owned_by}.{name}.trial-{:04}.json", self.trials().len() + 1);
        let (written, of_instance, since) = (name.clone(), owner.is_some(), seconds_since_1970());
        let (unexpected, unseen) = (self.watch.into_iter().flat_map(FlowWatch::unexpected_hosts), self.unseen_hosts());
        let excused = unexpected.filter(|host| !unseen.contains(host)).collect();
        let trial = Some(SettingTrial { written, of_instance, value: new.clone(), since, excused, is_put_back: false });
        self.undo_log.save(file, UndoRecord { service: service.clone(), instance, setting, value, trial }).await
    }

    /// Waits for heartbeats, and accepts the setting or puts it back. `suspects` are its trials of earlier runs.
    /// `follows_trial`: heartbeats were missing before this step, and the setting had a trial on any instance.
    async fn judge(&self, suspects: &[Undo], follows_trial: bool) -> Result<(), Halt> {
        let (Some(watch), site, mut trials) = (self.watch, self.site, self.trials()) else { return Ok(()) };
        let excuse = trials.iter().find_map(|undo| watch.why_not_blamed(undo.record.open_trial()?));
        if let Some(why) = excuse.filter(|_| follows_trial) {
            watch.warn(format!("{} stays on trial, because {why}", self.name())).await;
            return Ok(());
        }
        let gate = watch.gate_of_setting(site.subject.clone(), follows_trial || watch.unexplained_doubt().is_some());
        let Err(trouble) = site.recorded(ActionKind::AwaitHeartbeats, watch.pass(site.step, &gate)).await else {
            return self.accept(&trials).await;
        };
        let (halt, is_interrupted) = (site.halt(&trouble).await, trouble.cause == Cause::Halted);
        // Without evidence the run takes back only what it has written itself, and its count proves no recovery.
        if !trouble.has_expired_with_answer() {
            trials.drain(..suspects.len());
        }
        trials.retain(|undo| undo.record.open_trial().is_some());
        let goes_back = is_interrupted || (trouble.cause == Cause::Gate && site.run.rolls_back());
        let left = if !goes_back || (trials.is_empty() && !suspects.is_empty()) {
            "was left as it is".to_owned()
        } else if trials.is_empty() {
            "can't be put back: declare what it was, and run esapply again".to_owned()
        } else if let Err(trouble) = self.put_back(&trials).await {
            format!("could not be put back: {}", trouble.why)
        } else {
            watch.state().put_back.extend(trials.into_iter().filter(|_| trouble.has_expired_with_answer()));
            "was put back".to_owned()
        };
        if is_interrupted {
            watch.warn(format!("{} {left}", self.name())).await;
        }
        Err(halt.amended(|report| report.then = format!("{} {left}; {NOTHING_ELSE}", self.name())))
    }

    async fn accept(&self, trials: &[Undo]) -> Result<(), Halt> {
        let unseen = self.unseen_hosts();
        if let Some(watch) = self.watch.filter(|_| !trials.is_empty() && !unseen.is_empty()) {
            watch.warn(format!("the trial of {} waits for heartbeats from {}", self.name(), named(unseen))).await;
            return Ok(());
        }
        for undo in trials.iter().rev() {
            self.site.act(ActionKind::Accept, self.undo_log.discard(undo)).await?;
        }
        Ok(())
    }

    /// The records stay while the flow recovers: the next run would take the backlog for an older fault.
    async fn put_back(&self, trials: &[Undo]) -> Result<(), StepError> {
        for Undo { name, record, .. } in trials.iter().rev().cloned() {
            self.site.recorded(ActionKind::PutBack, self.undo_log.write_saved(self.site.step, &record)).await?;
            let trial = record.trial.map(|trial| SettingTrial { is_put_back: true, ..trial });
            // Without this mark the next run only puts it back once more.
            _ = self.undo_log.save(name, UndoRecord { trial, ..record }).await;
        }
        Ok(())
    }
}

impl FlowWatch<'_> {
    /// When all heartbeats have arrived: removes the records of the settings that were put back. One that stays is in the next plan.
    pub(crate) async fn close_trials(&self, undo_log: &UndoLog<'_>) {
        let put_back = std::mem::take(&mut self.state().put_back);
        for undo in put_back.iter().rev() {
            _ = undo_log.discard(undo).await;
        }
    }

    fn unexpected_hosts(&self) -> impl Iterator<Item = HostName> {
        self.flow.senders.keys().copied().filter(|host| !self.state().expected.contains(*host)).cloned()
    }

    /// While a setting is on trial, missing heartbeats of these hosts are no older fault.
    pub(super) fn expect_hosts_of(&self, trial: &SettingTrial) {
        let hosts = self.hosts().into_iter().filter(|host| !self.is_new(host) && !trial.excused.contains(host));
        self.state().expected.extend(hosts);
    }

    /// Why the trial of an earlier run is not put back, although heartbeats are missing. The end of the run still needs them.
    fn why_not_blamed(&self, trial: &SettingTrial) -> Option<&'static str> {
        let is_old = seconds_since_1970().abs_diff(trial.since) > BLAMED_FOR.as_secs();
        let is_down = self.run.platform.services.values().any(|service| self.had_broken_instance(service))
            || !self.hosts().iter().any(|host| self.has_way(host));
        let reasons = [
            (self.state().doubt.is_some(), "heartbeats can't be read"),
            (is_down, "instances are down"),
            (is_old, "it is more than an hour old; to take it back, declare what it was"),
            (!self.run.rolls_back(), "`on-failure` rolls nothing back"),
        ];
        reasons.into_iter().find_map(|(applies, why)| applies.then_some(why))
    }
}
