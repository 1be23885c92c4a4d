//! The hooks of a module around a restart. Before a setting is changed, its value is written to a record on the host
//! and synced, so that the next run can put it back after a crash.

use super::events::EventKind;
use super::mutation::Mutation;
use super::run::{Run, Undo};
use super::step_error::{Cause, StepError};
use super::subject::EventSubject;
use crate::desired::Instance;
use crate::host::{HookTime, Op};
use crate::inventory::UndoRecord;
use crate::model::{Expr, Hook, HostName, InstanceId, Name, Probe, ProbeKind, ProbeOn, ServiceName};
use crate::plan::{Step, StepId};
use futures::future::join_all;
use serde_json::Value;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// The pause between two tries of a request.
const PAUSE: Duration = Duration::from_millis(500);

impl Run<'_> {
    /// Runs one list of hooks of an instance.
    pub(crate) async fn hooks(&self, step: &StepId, instance: &Arc<Instance>, when: HookTime) -> Result<(), StepError> {
        self.hooks_together(step, std::slice::from_ref(instance), when).await
    }

    /// Runs one list of hooks for instances of one service, hook by hook. What is the same for several is done once.
    pub(crate) async fn hooks_together(
        &self,
        step: &StepId,
        instances: &[Arc<Instance>],
        when: HookTime,
    ) -> Result<(), StepError> {
        let hooks = instances.first().map(|first| when.hooks_of(&first.module)).unwrap_or_default();
        for (index, hook) in hooks.iter().enumerate() {
            match hook {
                Hook::Set { setting, to, when } => {
                    self.set_for_all(step, &concerned(when.as_ref(), instances)?, setting, to).await?;
                }
                Hook::Restore { setting } => {
                    for instance in instances {
                        self.restore(step, instance, setting).await?;
                    }
                }
                Hook::Call { probe, best_effort, tries, when: condition } => {
                    let mut callers = concerned(condition.as_ref(), instances)?;
                    let mut requests = BTreeSet::new();
                    callers.retain(|one| request_to_service(probe, one).is_none_or(|request| requests.insert(request)));
                    let calls = callers.into_iter().map(|one| self.call(one, when, index, *tries, *best_effort));
                    join_all(calls).await.into_iter().collect::<Result<(), _>>()?;
                }
            }
        }
        Ok(())
    }

    /// Changes a setting once. It stays changed until the last of the instances restores it.
    async fn set_for_all(
        &self,
        step: &StepId,
        instances: &[&Arc<Instance>],
        setting: &Name,
        to: &Value,
    ) -> Result<(), StepError> {
        let Some((first, others)) = instances.split_first() else { return Ok(()) };
        self.set(step, first, setting, to).await?;
        if let Some(undo) = self.state().undo.get_mut(&(first.service.clone(), setting.clone())) {
            undo.users.extend(others.iter().map(|other| other.id.clone()));
        }
        Ok(())
    }

    /// Changes a setting, after its record was written.
    pub(crate) async fn set(
        &self,
        step: &StepId,
        instance: &Arc<Instance>,
        setting: &Name,
        to: &Value,
    ) -> Result<(), StepError> {
        let _alone = self.settings.lock().await;
        let key = (instance.service.clone(), setting.clone());
        let is_changed = self.state().undo.get_mut(&key).map(|undo| undo.users.insert(instance.id.clone())).is_some();
        if !is_changed {
            let value = self.setting(step, &key.0, setting).read().await?;
            if value == *to {
                return Ok(());
            }
            let (host, name) = (self.desired_host(&instance.id.host)?, format!("{}.{setting}.json", key.0));
            let record = UndoRecord {
                service: key.0.clone(),
                instance: instance.id.clone(),
                setting: setting.clone(),
                value: value.clone(),
            };
            if !self.mutated(Mutation::UndoForgotten) {
                self.operate(&Op::WriteUndo { host, name: name.clone(), record }).await?;
            }
            let undo = Undo { host: instance.id.host.clone(), name, value, users: [instance.id.clone()].into() };
            self.state().undo.insert(key.clone(), undo);
        }
        self.setting(step, &key.0, setting).write(to).await
    }

    /// Puts a setting back, unless the roll of another instance still needs the change.
    pub(crate) async fn restore(
        &self,
        step: &StepId,
        instance: &Arc<Instance>,
        setting: &Name,
    ) -> Result<(), StepError> {
        if self.mutated(Mutation::RestoreForgotten) {
            return Ok(());
        }
        let _alone = self.settings.lock().await;
        let key = (instance.service.clone(), setting.clone());
        let undo = {
            let mut state = self.state();
            let Some(undo) = state.undo.get_mut(&key) else { return Ok(()) };
            undo.users.remove(&instance.id);
            undo.clone()
        };
        if undo.users.is_empty() { self.put_back(step, &key.0, setting, &undo).await } else { Ok(()) }
    }

    /// Writes the saved value, then removes the record. In this order, a crash between the two only repeats the write.
    async fn put_back(
        &self,
        step: &StepId,
        service: &ServiceName,
        setting: &Name,
        undo: &Undo,
    ) -> Result<(), StepError> {
        self.setting(step, service, setting).write(&undo.value).await?;
        let host = self.desired_host(&undo.host)?;
        self.operate(&Op::RemoveUndo { host, name: undo.name.clone() }).await?;
        self.state().undo.remove(&(service.clone(), setting.clone()));
        Ok(())
    }

    /// Puts back a setting that an interrupted run has left changed.
    pub(crate) async fn undo_left(
        &self,
        step: &StepId,
        host: &HostName,
        record: &str,
        service: &ServiceName,
        setting: &Name,
    ) -> Result<(), StepError> {
        let saved = self.observed(host).and_then(|host| host.undo.get(record));
        let Some(saved) = saved else {
            return Err(StepError::new(Cause::Plan, format!("{host} has no undo record {record}")));
        };
        let users = BTreeSet::new();
        let undo = Undo { host: host.clone(), name: record.to_owned(), value: saved.value.clone(), users };
        self.put_back(step, service, setting, &undo).await
    }

    /// Puts back the settings that this instance's roll has changed, when the roll ends early. Where that fails, the
    /// record stays and the next plan has a step for it.
    pub(crate) async fn put_back_of(&self, step: &StepId, instance: &InstanceId) {
        let _alone = self.settings.lock().await;
        let unused: Vec<_> = {
            let mut state = self.state();
            let unused = state.undo.iter_mut().filter_map(|(key, undo)| {
                let was_last_user = undo.users.remove(instance) && undo.users.is_empty();
                was_last_user.then(|| (key.clone(), undo.clone()))
            });
            unused.collect()
        };
        for ((service, setting), undo) in unused {
            if let Err(trouble) = self.put_back(step, &service, &setting, &undo).await {
                let text = format!(
                    "setting {setting} of {service} could not be put back: {}; the next esapply tries again",
                    trouble.why
                );
                self.warn(EventSubject::Instance(instance.clone()), text).await;
            }
        }
    }

    /// Puts back the settings that this instance's roll has changed and no other roll needs.
    pub(crate) async fn put_back_all(&self, step: &Step, instance: &Arc<Instance>) -> Result<(), StepError> {
        let changed: Vec<Name> = {
            let state = self.state();
            let of_service = state.undo.iter().filter(|((service, _), _)| *service == instance.service);
            of_service
                .filter(|(_, undo)| undo.users.contains(&instance.id))
                .map(|((_, name), _)| name.clone())
                .collect()
        };
        for setting in changed {
            self.restore(&step.id, instance, &setting).await?;
        }
        Ok(())
    }

    /// Sends one request.
    async fn call(
        &self,
        instance: &Arc<Instance>,
        when: HookTime,
        index: usize,
        tries: u32,
        best_effort: bool,
    ) -> Result<(), StepError> {
        let services = self.connections.services();
        let list = when.word();
        let mut attempt = 1;
        loop {
            let Err(why) = services.call(&instance.id, when, index).await else { return Ok(()) };
            if attempt >= tries {
                if best_effort {
                    let text = format!("a best-effort request of `{list}` failed, which is allowed: {why}");
                    self.warn(EventSubject::Instance(instance.id.clone()), text).await;
                    return Ok(());
                }
                let why = format!("a request of `{list}` for {} failed: {why}", instance.id);
                return Err(StepError::new(Cause::Setting, why));
            }
            let subject = EventSubject::Instance(instance.id.clone());
            self.tell(EventKind::Retrying { subject, why, attempt, of: tries }).await;
            tokio::time::sleep(PAUSE).await;
            attempt += 1;
        }
    }
}

/// The path and the body of a request that goes to the service as a whole, if the instance alone tells them.
fn request_to_service(probe: &Probe, instance: &Instance) -> Option<Vec<String>> {
    let ProbeKind::Http { path, body, .. } = &probe.kind else { return None };
    if probe.on == ProbeOn::SelfInstance {
        return None;
    }
    std::iter::once(path).chain(body).map(|template| instance.context.render(&template.0).ok()).collect()
}

/// The instances for which the condition of a hook holds.
fn concerned<'i>(when: Option<&Expr>, instances: &'i [Arc<Instance>]) -> Result<Vec<&'i Arc<Instance>>, StepError> {
    let if_concerned = |instance: &'i Arc<Instance>| Ok(applies(when, instance)?.then_some(instance));
    instances.iter().map(if_concerned).filter_map(Result::transpose).collect()
}

/// Whether a hook's condition holds for an instance.
fn applies(when: Option<&Expr>, instance: &Instance) -> Result<bool, StepError> {
    let Some(Expr(text)) = when else { return Ok(true) };
    let wrong = |error| StepError::new(Cause::Setting, format!("`{}` can't be evaluated: {error}", text.value));
    instance.context.eval_bool(&text.value).map_err(wrong)
}
