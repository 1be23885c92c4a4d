//! The hooks of a module around a restart.

use super::UndoLog;
use crate::apply::report::{Cause, EventKind, EventSubject, StepError};
use crate::desired::Instance;
use crate::host::HookTime;
use crate::model::{Expr, Hook, Probe, ProbeKind, ProbeOn};
use crate::plan::StepId;
use futures::future::join_all;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// The pause between two tries of a request.
const PAUSE: Duration = Duration::from_millis(500);

impl UndoLog<'_> {
    /// Runs one list of hooks for instances of one service, hook by hook. What is the same for several is done once.
    pub(crate) async fn run_hooks(
        &self,
        step: &StepId,
        instances: &[Arc<Instance>],
        when: HookTime,
    ) -> Result<(), StepError> {
        let hooks = instances.first().map_or_default(|first| when.hooks_of(&first.module));
        for (index, hook) in hooks.iter().enumerate() {
            match hook {
                Hook::Set { setting, to, when } => {
                    self.set(step, &concerned(when.as_ref(), instances)?, setting, to).await?;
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

    /// Sends one request.
    async fn call(
        &self,
        instance: &Arc<Instance>,
        when: HookTime,
        index: usize,
        tries: u32,
        best_effort: bool,
    ) -> Result<(), StepError> {
        let (services, subject) = (self.run.connections.services(), EventSubject::Instance(instance.id.clone()));
        for attempt in 1..tries {
            let Err(why) = services.call(&instance.id, when, index).await else { return Ok(()) };
            self.run.tell(EventKind::Retrying { subject: subject.clone(), why, attempt, of: tries }).await;
            tokio::time::sleep(PAUSE).await;
        }
        let Err(why) = services.call(&instance.id, when, index).await else { return Ok(()) };
        let request = format!("request of `{}`", when.word());
        if !best_effort {
            return Err(StepError::new(Cause::Setting, format!("a {request} for {} failed: {why}", instance.id)));
        }
        self.run.warn(subject, format!("a best-effort {request} failed, which is allowed: {why}")).await;
        Ok(())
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
    let Some(Expr(text)) = when else { return Ok(instances.iter().collect()) };
    let wrong = |error| StepError::new(Cause::Module, format!("`{}` can't be evaluated: {error}", text.value));
    let if_concerned = |one: &'i Arc<Instance>| Ok(one.context.eval_bool(&text.value).map_err(wrong)?.then_some(one));
    instances.iter().map(if_concerned).filter_map(Result::transpose).collect()
}
