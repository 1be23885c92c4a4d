//! The drain of an instance before its removal. It may take hours, and events tell what is left. The instance is
//! stopped only when nothing is left on it.

use super::events::EventKind;
use super::gate::Wait;
use super::mutation::Mutation;
use super::progress_watch::ProgressWatch;
use super::run::Run;
use super::step_error::{Cause, StepError};
use super::subject::EventSubject;
use crate::desired::Instance;
use crate::host::{AwaitedWork, Op, Question, WorkLeft};
use crate::inventory::printable;
use crate::model::{Drain, DrainSetting};
use crate::plan::Step;
use serde_json::Value;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep, sleep_until};

/// How often the rest is read, if its answer comes quickly.
const EVERY: Duration = Duration::from_secs(1);

/// How long the rest must be unchanged before the module is asked for the reason.
const AGAIN: Duration = Duration::from_mins(1);

/// How often a request to tidy up is tried. Each try may start a slow tool.
const TIDY_TRIES: u32 = 3;

/// How many items of the rest are named.
const NAMED: usize = 5;

impl Run<'_> {
    /// Moves away what an instance keeps, and waits until nothing is left there.
    pub(crate) async fn drain(&self, step: &Step, instance: &Arc<Instance>, within: Duration) -> Result<(), StepError> {
        let Some(drain) = instance.module.drain.clone() else {
            return Err(StepError::new(Cause::Plan, format!("the module of {} has no `drain`", instance.id)));
        };
        if self.mutated(Mutation::DrainSkipped) {
            return Ok(());
        }
        self.may_drain(&drain, instance).await?;
        self.await_drained(step, &drain, instance, within).await?;
        for moved in instance.drain_settings(&drain.finish) {
            self.finish_drain(step, moved, instance).await?;
        }
        let host = self.desired_host(&instance.id.host)?;
        self.operate(&Op::Drained { host, instance: Arc::clone(instance) }).await
    }

    /// Tells the service to move the data away, until two looks in a row find nothing left.
    async fn await_drained(
        &self,
        step: &Step,
        drain: &Drain,
        instance: &Arc<Instance>,
        within: Duration,
    ) -> Result<(), StepError> {
        let services = self.connections.services();
        let subject = EventSubject::Instance(instance.id.clone());
        let wait = Wait { ends_when_halting: true, ..Wait::new(&step.id, subject, "drained", within) };
        let began = Instant::now();
        let mut watch = ProgressWatch::new(began, within);
        // Each is written again and again: new data may have come, or the service moves it in batches.
        let mut due: Vec<_> = instance.drain_settings(&drain.sets).into_iter().map(|moved| (moved, began)).collect();
        let (mut last_rest, mut changed_at) = (None, began);
        let mut was_empty = false;
        let mut why = String::new();
        loop {
            let asked = Instant::now();
            let rest = self.unless_interrupted(&wait, services.remaining_data(&instance.id)).await?;
            let next_look = wait.next_check(asked, EVERY);
            self.locks_held().await?;
            let now = Instant::now();
            if watch.is_due(now) {
                let reading = self.unless_interrupted(&wait, self.drain_work(instance, rest.as_deref().ok())).await?;
                watch.see(reading, now, Instant::now());
            }
            let is_late = now >= watch.deadline();
            let says = match &rest {
                Ok(rest) if rest.is_empty() && was_empty => return Ok(()),
                Ok(rest) => {
                    was_empty = rest.is_empty();
                    if !was_empty && due.iter().any(|(_, at)| *at <= Instant::now()) {
                        let moved = self.move_away(step, &mut due, instance).await;
                        why = moved.err().map(|trouble| trouble.why).unwrap_or_default();
                    }
                    if last_rest.as_ref() != Some(rest) {
                        (last_rest, changed_at) = (Some(rest.clone()), Instant::now());
                    } else if !was_empty && (is_late || changed_at.elapsed() >= AGAIN) {
                        why = services.why_data_remains(&instance.id, rest).await.unwrap_or(why);
                        changed_at = Instant::now();
                    }
                    describe_rest(rest, &why)
                }
                Err(why) => why.clone(),
            };
            if self.is_halting() {
                return Err(StepError::new(Cause::Halted, "the run ends").answered(says));
            }
            if is_late {
                return Err(wait.expired(&watch, began.elapsed(), says));
            }
            self.tell_progress(&wait, says, began.elapsed(), watch.report(Instant::now())).await;
            self.unless_interrupted(&wait, sleep_until(next_look.min(watch.deadline()))).await?;
        }
    }

    /// What the module's `progress` tells of a drain, and the number of items that are left, which every drain knows.
    async fn drain_work(&self, instance: &Instance, rest: Option<&[Value]>) -> WorkLeft {
        let mut work = self.connections.services().work_left(&AwaitedWork::Drain(instance.id.clone())).await;
        if let Some(rest) = rest {
            work.add("item", [(String::new(), rest.len() as u64)]);
        }
        work
    }

    /// The rules that must hold before a drain begins. A rule without an answer does not hold.
    async fn may_drain(&self, drain: &Drain, instance: &Instance) -> Result<(), StepError> {
        for rule in &drain.rules {
            let name = instance.module.rule(rule.name.as_str());
            if self.waived(name.as_str()) {
                continue;
            }
            let question = Question::Safe { instance: instance.id.clone(), rule: rule.name.clone() };
            let verdict = self.connections.services().ask(&question).await;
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
        let value = self.read_setting(&step.id, service, setting).await?;
        let to = instance.drained_value(moved, &value);
        let to = to.map_err(|error| StepError::new(Cause::Setting, format!("{setting} of {service}: {error}")))?;
        let Some(to) = to else { return Ok(()) };
        if moved.put_back {
            self.set(&step.id, instance, setting, &to).await
        } else {
            self.write_setting(&step.id, service, setting, &to).await
        }
    }

    /// Writes a setting of `finish`. With `to="value"` the write is a request to tidy up, such as to remove a throttle.
    /// The data is safe without it, so its failure does not keep the instance.
    async fn finish_drain(&self, step: &Step, moved: &DrainSetting, instance: &Arc<Instance>) -> Result<(), StepError> {
        if moved.to.0.value.trim() != "value" {
            return self.set_moved(step, moved, instance).await;
        }
        let (services, service, setting) = (self.connections.services(), &instance.service, &moved.setting);
        let mut why = String::new();
        for _ in 0..TIDY_TRIES {
            let written = async {
                let value = services.read_setting(service, setting).await?;
                services.write_setting(service, setting, &value).await
            };
            let Err(says) = written.await else { return Ok(()) };
            why = says;
            self.locks_held().await?;
            sleep(EVERY).await;
        }
        let text = format!("its data has moved, but the drain's `{setting}` may still be set: {why}");
        self.tell(EventKind::Warned { subject: EventSubject::Instance(instance.id.clone()), text }).await;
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
    let name = |item: &Value| match item {
        Value::Object(fields) => match fields.get("name") {
            Some(name) => word(name),
            None => fields.values().take(3).map(word).collect::<Vec<_>>().join(" "),
        },
        other => word(other),
    };
    let names: Vec<String> = rest.iter().take(NAMED).map(name).collect();
    let more = if rest.len() > NAMED { ", …" } else { "" };
    let text = match rest.len() {
        0 => "nothing is left to move".to_owned(),
        count => format!("{count} left to move: {}{more}", names.join(", ")),
    };
    printable(&if why.is_empty() { text } else { format!("{text}; {why}") }, 700)
}
