//! Chooses the next wave of a rollout by the safety rules. From its stop on each instance has its own roll, and its own way back.

use super::wave_members::{MemberState, WaveMembers};
use super::{Executor, InstanceRoll, RollWave, Scrutiny};
use crate::apply::judge::{BrokenLimit, PartLimits};
use crate::apply::report::{Cause, EventKind, Halt, StepError};
use crate::history::JournalRecord;
use crate::model::{InstanceId, ZoneName};
use crate::plan::{ActionKind, Roll, Step};
use futures::future::{join_all, try_join_all};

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

impl Executor<'_> {
    /// Waits until some of the candidates may stop together, and prepares their stops. Returns these instances.
    pub(super) async fn prepare_wave(&self, next: &NextWave<'_>) -> Result<Vec<InstanceId>, Halt> {
        let rolls = try_join_all(next.candidates.iter().map(|roll| self.instance_roll(next.step, roll))).await?;
        let Some(first) = rolls.first() else { return Ok(Vec::new()) };
        let candidates =
            RollWave { site: self.run.site(&next.step.id, first.subject()), rolls: rolls.iter().collect() };
        let (site, members, instances) = (&candidates.site, candidates.healthy_members(), candidates.instances());
        let _alone = self.safety.lock().await;
        let mut attempt = 1;
        loop {
            let choose = async || Ok(first.judge(members.as_deref()).safe_part(&instances, next.limits).await?);
            let part = site.act(ActionKind::CheckSafe, candidates.wait_until_safe(None, choose)).await?;
            let wave = candidates.only(|roll| part.instances.iter().any(|chosen| chosen.id == roll.instance.id));
            let instances: Vec<InstanceId> = wave.rolls.iter().map(|member| member.instance.id.clone()).collect();
            wave.each(async |member| self.run.look(&member.host.name).await).await?;
            if self.run.is_halting() {
                return Err(Halt::Halted);
            }
            if let Some((member, broken)) = wave.rolls.first().zip(part.split_by) {
                site.or_halt(member.tell_split(next, instances.len(), broken).await).await?;
            }
            // Nothing but the records of the stops comes after this.
            let Err(trouble) = wave.prepare_stops(Scrutiny::Full).await else {
                self.run.state().disturbed.extend(instances.iter().cloned());
                self.run.state().stopping.extend(instances.iter().cloned());
                let (step, service, zone) = (next.step.id.clone(), first.roll.service.clone(), next.zone.cloned());
                self.run.tell(EventKind::Wave { step, service, zone, instances: instances.clone() }).await;
                return Ok(instances);
            };
            wave.put_back_settings().await;
            if trouble.cause != Cause::Unsafe || attempt >= TRIES {
                return Err(site.halt(&trouble).await);
            }
            self.run.tell(EventKind::Retrying { subject: first.subject(), why: trouble.why, attempt, of: TRIES }).await;
            attempt += 1;
        }
    }

    /// Changes the instances of a prepared wave.
    pub(super) async fn roll_wave(&self, step: &Step, rolls: &[&Roll]) -> Vec<Result<(), Halt>> {
        let wave = &WaveMembers::new(rolls.iter().map(|roll| roll.instance.clone()));
        let results = rolls.iter().map(|roll| async move {
            let result = self.roll(step, roll, Some(wave)).await;
            let question = self.run.serves_running_version(&roll.instance);
            let serves = result.is_ok() || self.run.ask_with_retries(&question).await.holds();
            wave.set(&roll.instance, if serves { MemberState::Serves } else { MemberState::LeftDown });
            result
        });
        join_all(results).await
    }
}

impl InstanceRoll<'_> {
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
