//! A wave that the safety rules judge as a whole: its instances are chosen, their hooks `before-stop` run, and they are
//! judged once more. Then all stops begin. From there on each instance has its own roll, and its own way back.

use super::events::EventKind;
use super::roll::{Halt, InstanceRoll};
use super::run::Run;
use super::step_error::{Cause, StepError};
use super::stop_judge::{AFTER_HOOKS, StopJudge};
use super::stop_limits::{BrokenLimit, PartLimits};
use super::subject::EventSubject;
use super::wave_members::{MemberState, WaveMembers};
use crate::desired::Instance;
use crate::history::JournalRecord;
use crate::host::HookTime;
use crate::model::{InstanceId, ZoneName};
use crate::plan::{Action, ActionKind, Roll, Step};
use futures::future::join_all;
use std::sync::Arc;

/// How often a wave is chosen before the rollout stops, if it is unsafe after its hooks each time.
const TRIES: u32 = 3;

/// What the next wave is chosen from.
pub(crate) struct NextWave<'a> {
    pub(crate) step: &'a Step,
    /// Rolls of one role that may go together, the preferred ones first.
    pub(crate) candidates: &'a [&'a Roll],
    pub(crate) zone: Option<&'a ZoneName>,
    pub(crate) limits: PartLimits,
}

/// What failed before the stops of a wave. Nothing is disturbed yet.
struct WaveFailure {
    instance: InstanceId,
    action: Option<ActionKind>,
    trouble: StepError,
}

impl WaveFailure {
    fn of(instance: &InstanceId, action: Option<ActionKind>) -> impl FnOnce(StepError) -> Self {
        move |trouble| Self { instance: instance.clone(), action, trouble }
    }
}

impl Run<'_> {
    /// Waits until some of the candidates may stop together, and prepares their stops. Returns these instances.
    pub(crate) async fn prepare_wave(&self, next: &NextWave<'_>) -> Result<Vec<InstanceId>, Halt> {
        match self.reserve_wave(next).await {
            Ok(wave) => Ok(wave),
            Err(WaveFailure { instance, action, trouble }) => {
                Err(self.halt(next.step, &EventSubject::Instance(instance), action, None, trouble).await)
            }
        }
    }

    /// Changes the instances of a prepared wave.
    pub(crate) async fn roll_wave(&self, step: &Step, rolls: &[&Roll]) -> Vec<Result<(), Halt>> {
        let wave = &WaveMembers::new(rolls.iter().map(|roll| roll.instance.clone()));
        let results = rolls.iter().map(|roll| async move {
            let result = self.roll_in(step, roll, Some(wave)).await;
            let question = self.serves_running_version(&roll.instance);
            let serves = result.is_ok() || self.ask_with_retries(&question).await.holds();
            wave.set(&roll.instance, if serves { MemberState::Serves } else { MemberState::LeftDown });
            result
        });
        join_all(results).await
    }

    async fn reserve_wave(&self, next: &NextWave<'_>) -> Result<Vec<InstanceId>, WaveFailure> {
        let mut candidates = Vec::new();
        for roll in next.candidates {
            let instance =
                self.instance_of(next.step, &roll.instance).map_err(WaveFailure::of(&roll.instance, None))?;
            candidates.push(InstanceRoll { run: self, step: next.step, roll, instance, wave: None });
        }
        let Some(first) = candidates.first() else { return Ok(Vec::new()) };
        let instances: Vec<&Instance> = candidates.iter().map(|candidate| &*candidate.instance).collect();
        let _alone = self.safety.lock().await;
        let mut attempt = 1;
        loop {
            let choose = async || first.wave_judge().safe_part(&instances, next.limits).await;
            let chosen = first.recorded(ActionKind::CheckSafe, first.wait_until_safe(None, choose)).await;
            let part = chosen.map_err(WaveFailure::of(&first.roll.instance, Some(ActionKind::CheckSafe)))?;
            let is_chosen = |one: &&InstanceRoll<'_>| part.instances.iter().any(|chosen| chosen.id == one.instance.id);
            let wave: Vec<&InstanceRoll<'_>> = candidates.iter().filter(is_chosen).collect();
            let ids: Vec<InstanceId> = wave.iter().map(|member| member.roll.instance.clone()).collect();
            let Err(failure) = self.prepare_stops(next, &wave, part.split_by).await else {
                let (step, service) = (next.step.id.clone(), first.roll.service.clone());
                self.tell(EventKind::Wave { step, service, zone: next.zone.cloned(), instances: ids.clone() }).await;
                let mut state = self.state();
                state.disturbed.extend(ids.iter().cloned());
                state.stopping.extend(ids.iter().cloned());
                return Ok(ids);
            };
            for id in &ids {
                self.put_back_of(&next.step.id, id).await;
            }
            if failure.trouble.cause != Cause::Unsafe || attempt >= TRIES {
                return Err(failure);
            }
            let (subject, why) = (EventSubject::Instance(failure.instance), failure.trouble.why);
            self.tell(EventKind::Retrying { subject, why, attempt, of: TRIES }).await;
            attempt += 1;
        }
    }

    /// Everything that takes time between the choice of a wave and its stops, and then the judgement that counts.
    async fn prepare_stops(
        &self,
        next: &NextWave<'_>,
        wave: &[&InstanceRoll<'_>],
        split_by: Option<BrokenLimit>,
    ) -> Result<(), WaveFailure> {
        let Some(first) = wave.first() else { return Ok(()) };
        let failed = |action| WaveFailure::of(&first.roll.instance, action);
        let looks = wave.iter().map(|member| async move {
            self.look(&member.roll.instance.host).await.map_err(WaveFailure::of(&member.roll.instance, None))
        });
        join_all(looks).await.into_iter().collect::<Result<(), _>>()?;
        if self.is_halting() {
            return Err(failed(None)(StepError::halted()));
        }
        if let Some(broken) = split_by {
            first.tell_split(next, wave.len(), broken).await.map_err(failed(None))?;
        }
        let instances: Vec<Arc<Instance>> = wave.iter().map(|member| Arc::clone(&member.instance)).collect();
        if first.has(|action| matches!(action, Action::BeforeStop)) {
            let hooks = self.hooks_together(&next.step.id, &instances, HookTime::BeforeStop);
            first.recorded(ActionKind::BeforeStop, hooks).await.map_err(failed(Some(ActionKind::BeforeStop)))?;
        }
        let instances: Vec<&Instance> = instances.iter().map(Arc::as_ref).collect();
        // Nothing but the records of the stops comes after this judgement.
        let judge = async || first.wave_judge().judge(&instances).await;
        first.wait_until_safe(Some(AFTER_HOOKS), judge).await.map_err(failed(Some(ActionKind::CheckSafe)))
    }
}

impl InstanceRoll<'_> {
    /// The service need not be healthy for a rollback: the generation that it leaves may be why it is not.
    fn wave_judge(&self) -> StopJudge<'_> {
        StopJudge::new(self.run, (!self.goes_back()).then_some(&self.roll.members))
    }

    /// Says in the output and in the journal why only `stopping` of the candidates go now.
    async fn tell_split(&self, next: &NextWave<'_>, stopping: usize, broken: BrokenLimit) -> Result<(), StepError> {
        let (step, service, zone) = (self.step.id.clone(), self.roll.service.clone(), next.zone.cloned());
        let (of, BrokenLimit { rule, says }) = (next.candidates.len().min(next.limits.instances), broken);
        let place = zone.as_ref().map_or_else(String::new, |zone| format!(" in zone {zone}"));
        let why = format!("{stopping} of {of} instances of {service}{place} stop together: {rule}: {says}");
        let record = JournalRecord::Split { at: self.run.millis(), step: step.clone(), why };
        self.run.tell(EventKind::Split { step, service, zone, stopping, of, rule, says }).await;
        self.run.write(&self.roll.instance.host, &record).await
    }
}
