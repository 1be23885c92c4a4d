//! Whatever a run changes in a service for a while: for a restart, for a drain, or on trial. The earlier value is in a synced
//! record on a host before the change, and until it is put back or accepted. So the next run finishes what a lost one began.

mod access;
mod after_stop;
mod drain;
mod hooks;

pub(crate) use access::SettingAccess;

use super::report::StepError;
use super::run::{Mutation, Run, locked};
use crate::desired::{DesiredHost, Instance};
use crate::host::Op;
use crate::inventory::UndoRecord;
use crate::model::{HostName, InstanceId, Name, ServiceName};
use crate::plan::StepId;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

/// The settings that this run or a lost one has changed.
pub(crate) struct UndoLog<'a> {
    run: &'a Run<'a>,
    /// By the file name of the record, and its host.
    open: Mutex<BTreeMap<(String, HostName), Undo>>,
    /// Only one setting at a time is changed or put back, so that no roll saves the value that another one has set.
    alone: tokio::sync::Mutex<()>,
}

/// One record on a host.
#[derive(Debug, Clone)]
pub(crate) struct Undo {
    pub(crate) host: HostName,
    /// Its file name.
    pub(crate) name: String,
    pub(crate) record: UndoRecord,
    /// The instances whose rolls need the change.
    pub(crate) users: BTreeSet<InstanceId>,
}

impl Undo {
    fn restores(&self, service: &ServiceName, setting: &Name) -> bool {
        self.record.trial.is_none() && self.record.service == *service && self.record.setting == *setting
    }
}

impl<'a> UndoLog<'a> {
    pub(crate) fn new(run: &'a Run<'a>) -> Self {
        let log = Self { run, open: Mutex::default(), alone: tokio::sync::Mutex::default() };
        for (host, observation) in &run.inventory.hosts {
            let records = observation.seen().into_iter().flat_map(|seen| &seen.undo);
            for (name, record) in records.filter(|(_, record)| record.belongs_on(host, run.platform)) {
                log.note(host.clone(), name.clone(), record.clone());
            }
        }
        log
    }

    fn note(&self, host: HostName, name: String, record: UndoRecord) {
        locked(&self.open).insert((name.clone(), host.clone()), Undo { host, name, record, users: BTreeSet::new() });
    }

    /// Some of the open records, by name.
    pub(crate) fn find(&self, is_wanted: impl Fn(&Undo) -> bool) -> Vec<Undo> {
        locked(&self.open).values().filter(|undo| is_wanted(undo)).cloned().collect()
    }

    /// Writes a record on the host of its instance.
    pub(crate) async fn save(&self, name: String, record: UndoRecord) -> Result<(), StepError> {
        let host = self.writable(&record.instance.host).await?;
        if !self.run.mutated(Mutation::UndoForgotten) {
            self.run.operate(&Op::WriteUndo { host, name: name.clone(), record: record.clone() }).await?;
        }
        self.note(record.instance.host.clone(), name, record);
        Ok(())
    }

    /// Writes the saved value, then removes the record. In this order, a crash between the two only repeats the write.
    pub(crate) async fn put_back(&self, step: &StepId, undo: &Undo) -> Result<(), StepError> {
        self.write_saved(step, &undo.record).await?;
        self.discard(undo).await
    }

    pub(crate) async fn write_saved(&self, step: &StepId, record: &UndoRecord) -> Result<(), StepError> {
        let of_service = self.run.setting(step, &record.service, &record.setting);
        SettingAccess { instance: record.owner(), ..of_service }.write(&record.value).await
    }

    /// Removes a record, and leaves its setting as it is.
    pub(crate) async fn discard(&self, undo: &Undo) -> Result<(), StepError> {
        self.run.operate(&Op::RemoveUndo { host: self.writable(&undo.host).await?, name: undo.name.clone() }).await?;
        locked(&self.open).remove(&(undo.name.clone(), undo.host.clone()));
        Ok(())
    }

    /// Records are a part of a host's fingerprint, so the host is compared with the plan before they change.
    async fn writable(&self, host: &HostName) -> Result<Arc<DesiredHost>, StepError> {
        if self.run.plan.fingerprints.contains_key(host) {
            self.run.look(host).await?;
        }
        self.run.locks_held().await?;
        self.run.desired_host(host)
    }

    /// Changes a setting once for these instances. It stays changed until the last of them restores it.
    async fn set(&self, step: &StepId, users: &[&Arc<Instance>], setting: &Name, to: &Value) -> Result<(), StepError> {
        let Some(first) = users.first() else { return Ok(()) };
        let _alone = self.alone.lock().await;
        let access = self.run.setting(step, &first.service, setting);
        if self.find(|undo| undo.restores(&first.service, setting)).is_empty() {
            let (service, instance, value) = (first.service.clone(), first.id.clone(), access.read().await?);
            if value == *to {
                return Ok(());
            }
            let name = format!("{service}.{setting}.json");
            self.save(name, UndoRecord { service, instance, setting: setting.clone(), value, trial: None }).await?;
        }
        if let Some(undo) = locked(&self.open).values_mut().find(|undo| undo.restores(&first.service, setting)) {
            undo.users.extend(users.iter().map(|user| user.id.clone()));
        }
        access.write(to).await
    }

    /// Puts a setting back, unless the roll of another instance still needs the change.
    async fn restore(&self, step: &StepId, instance: &Instance, setting: &Name) -> Result<(), StepError> {
        if self.run.mutated(Mutation::RestoreForgotten) {
            return Ok(());
        }
        let _alone = self.alone.lock().await;
        let mut unused = None;
        if let Some(undo) = locked(&self.open).values_mut().find(|undo| undo.restores(&instance.service, setting)) {
            undo.users.remove(&instance.id);
            unused = undo.users.is_empty().then(|| undo.clone());
        }
        if let Some(undo) = unused { self.put_back(step, &undo).await } else { Ok(()) }
    }

    /// Restores all settings that the roll of an instance has changed. A failure does not keep the others changed.
    pub(crate) async fn restore_all(&self, step: &StepId, instance: &Instance) -> Result<(), StepError> {
        let mut result = Ok(());
        for undo in self.find(|undo| undo.users.contains(&instance.id)) {
            result = result.and(self.restore(step, instance, &undo.record.setting).await);
        }
        result
    }
}
