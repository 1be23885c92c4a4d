//! The drain of an instance before its removal. It may take hours, and events tell what is left. The instance is
//! stopped only when nothing is left on it.

use super::UndoLog;
use crate::apply::report::{Cause, EventSubject, StepError};
use crate::apply::run::{Mutation, Unmet, Wait, retried};
use crate::desired::Instance;
use crate::host::{AwaitedWork, Op, Question};
use crate::inventory::printable;
use crate::model::{Drain, DrainSetting};
use crate::plan::Step;
use serde_json::Value;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The pauses between two looks. A look may start a slow tool, and the next batch should not wait four times as long.
const PAUSES: RangeInclusive<Duration> = Duration::from_secs(1)..=Duration::from_secs(5);

/// How long the rest must be unchanged before the module is asked for the reason.
const AGAIN: Duration = Duration::from_mins(1);

/// How many items of the rest are named.
const NAMED: usize = 5;

impl UndoLog<'_> {
    /// Moves away what an instance keeps, and waits until nothing is left there.
    pub(crate) async fn drain(&self, step: &Step, instance: &Arc<Instance>, within: Duration) -> Result<(), StepError> {
        let Some(drain) = instance.module.drain.clone() else {
            return Err(StepError::new(Cause::Plan, format!("the module of {} has no `drain`", instance.id)));
        };
        if self.run.mutated(Mutation::DrainSkipped) {
            return Ok(());
        }
        self.may_drain(&drain, instance).await?;
        self.await_drained(step, &drain, instance, within).await?;
        for moved in instance.drain_settings(&drain.finish) {
            self.finish_drain(step, moved, instance).await?;
        }
        let host = self.run.desired_host(&instance.id.host)?;
        self.run.operate(&Op::Drained { host, instance: Arc::clone(instance) }).await
    }

    /// Tells the service to move the data away, until two looks in a row find nothing left.
    async fn await_drained(
        &self,
        step: &Step,
        drain: &Drain,
        instance: &Arc<Instance>,
        within: Duration,
    ) -> Result<(), StepError> {
        let services = self.run.connections.services();
        let subject = EventSubject::Instance(instance.id.clone());
        let wait = Wait::new(&step.id, subject, "drained", within).for_work(AwaitedWork::Drain(instance.id.clone()));
        let wait = Wait { pauses: PAUSES, twice: true, finishes_check: true, ..wait };
        let began = Instant::now();
        // Each is written again and again: new data may have come, or the service moves it in batches.
        let mut due: Vec<_> = instance.drain_settings(&drain.sets).into_iter().map(|moved| (moved, began)).collect();
        let (mut last_rest, mut changed_at, mut why) = (Vec::new(), began, String::new());
        let mut failure = None;
        let check = async || {
            let rest = self.run.unless_interrupted(wait.ends, services.remaining_data(&instance.id)).await?;
            let rest = rest.map_err(Unmet::unanswered)?;
            if rest.is_empty() {
                return Ok(());
            }
            if due.iter().any(|(_, at)| *at <= Instant::now()) {
                failure = self.move_away(step, &mut due, instance).await.err().map(|trouble| trouble.why);
            }
            if rest != last_rest {
                (last_rest, changed_at, why) = (rest, Instant::now(), String::new());
            } else if changed_at.elapsed() >= AGAIN.min(within / 2) {
                why = services.why_data_remains(&instance.id, &last_rest).await.unwrap_or_default();
                changed_at = Instant::now();
            }
            let says = describe_rest(&last_rest, failure.as_deref().filter(|_| why.is_empty()).unwrap_or(&why));
            Err(Unmet::with_work(says, "item", [(String::new(), last_rest.len() as u64)]))
        };
        self.run.wait_for(&wait, check).await
    }

    /// The rules that must hold before a drain begins. A rule without an answer does not hold.
    async fn may_drain(&self, drain: &Drain, instance: &Instance) -> Result<(), StepError> {
        for rule in &drain.rules {
            let name = instance.module.rule(rule.name.as_str());
            if self.run.plan.waives(name.as_str()) {
                continue;
            }
            let question = Question::Safe { instance: instance.id.clone(), rule: rule.name.clone() };
            let verdict = self.run.ask_with_retries(&question).await;
            if !verdict.holds() {
                let why = format!("{} can't be drained (rule {}): {}", instance.id, rule.name, verdict.says);
                return Err(StepError::new(Cause::Gate, why).answered(verdict.says));
            }
        }
        Ok(())
    }

    /// Writes those settings that move the data away whose time has come, and notes their next time. After a failure the
    /// later ones wait for theirs, too.
    async fn move_away(
        &self,
        step: &Step,
        due: &mut [(&DrainSetting, Instant)],
        instance: &Arc<Instance>,
    ) -> Result<(), StepError> {
        let (now, mut result) = (Instant::now(), Ok(()));
        for (moved, at) in due.iter_mut().filter(|(_, at)| *at <= now) {
            if result.is_ok() {
                result = self.set_moved(step, moved, instance).await;
            }
            *at = Instant::now() + moved.every;
        }
        result
    }

    /// Computes a new value of a setting from its value now, and writes it.
    async fn set_moved(&self, step: &Step, moved: &DrainSetting, instance: &Arc<Instance>) -> Result<(), StepError> {
        let (service, setting) = (&instance.service, &moved.setting);
        let value = self.run.setting(&step.id, service, setting).read().await?;
        let to = instance.drained_value(moved, &value);
        let to = to.map_err(|error| StepError::new(Cause::Setting, format!("{setting} of {service}: {error}")))?;
        let Some(to) = to else { return Ok(()) };
        if moved.put_back {
            self.set(&step.id, &[instance], setting, &to).await
        } else {
            self.run.setting(&step.id, service, setting).write(&to).await
        }
    }

    /// Writes a setting of `finish`. With `to="value"` the write is a request to tidy up, such as to remove a throttle.
    /// The data is safe without it, so its failure does not keep the instance.
    async fn finish_drain(&self, step: &Step, moved: &DrainSetting, instance: &Arc<Instance>) -> Result<(), StepError> {
        if moved.to.0.value.trim() != "value" {
            return self.set_moved(step, moved, instance).await;
        }
        let (services, service, setting) = (self.run.connections.services(), &instance.service, &moved.setting);
        let written = retried(async || {
            self.run.locks_held().await.map_err(|trouble| trouble.why)?;
            let value = services.read_setting(service, setting).await?;
            services.write_setting(service, setting, &value).await.map_err(String::from)
        });
        let Err(why) = written.await else { return Ok(()) };
        self.run.locks_held().await?;
        let text = format!("its data has moved, but the drain's `{setting}` may still be set: {why}");
        self.run.warn(EventSubject::Instance(instance.id.clone()), text).await;
        Ok(())
    }

    /// Writes the settings of `join`.
    pub(crate) async fn join(&self, step: &Step, instance: &Arc<Instance>) -> Result<(), StepError> {
        for join in instance.joins() {
            self.set_moved(step, join, instance).await?;
        }
        Ok(())
    }

    /// Writes the settings of `leave`. The others may have no majority without that, so a failure keeps the instance.
    pub(crate) async fn resign(&self, step: &Step, instance: &Arc<Instance>) -> Result<(), StepError> {
        for leave in instance.leaves().collect::<Vec<_>>() {
            self.set_moved(step, &leave.setting, instance).await?;
        }
        Ok(())
    }

    /// Puts back the settings that a drain has changed.
    pub(crate) async fn undrain(&self, step: &Step, instance: &Arc<Instance>) -> Result<(), StepError> {
        let drain = instance.module.drain.iter().flat_map(|drain| &drain.sets);
        for moved in drain.filter(|moved| moved.put_back) {
            self.restore(&step.id, instance, &moved.setting).await?;
        }
        Ok(())
    }
}

/// The rest in words, with the reason why it does not get less, if that is known.
fn describe_rest(rest: &[Value], why: &str) -> String {
    let word = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let name = |item: &Value| match (item.get("name"), item.as_object()) {
        (Some(name), _) => word(name),
        (None, Some(fields)) => fields.values().take(3).map(word).collect::<Vec<_>>().join(" "),
        (None, None) => word(item),
    };
    let names: Vec<String> = rest.iter().take(NAMED).map(name).collect();
    let more = if rest.len() > NAMED { ", …" } else { "" };
    let text = format!("{} left to move: {}{more}", rest.len(), names.join(", "));
    printable(&if why.is_empty() { text } else { format!("{text}; {why}") }, 700)
}
