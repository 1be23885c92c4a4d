//! Has the stop of a roll judged. An unsafe stop is waited for, and never forced.

use super::wave_members::WaveMembers;
use super::{InstanceRoll, RollWave};
use crate::apply::judge::{StopJudge, StopPurpose};
use crate::apply::report::{Cause, StepError};
use crate::apply::run::Mutation;
use crate::host::ProcessState;
use crate::inventory::Verdict;
use crate::model::InstanceId;
use crate::plan::{Action, Wave};
use futures::future::join_all;
use std::fmt::Write as _;

impl InstanceRoll<'_> {
    /// Waits until the instance may be stopped, and reserves its place in the budget.
    pub(super) async fn check_safe(&self) -> Result<(), StepError> {
        self.await_slow_start().await?;
        // A broken instance does not queue: the one whose turn it is may be waiting for this repair.
        let is_broken = self.is_repaired_with_others() && self.is_broken().await;
        let _alone = if is_broken { None } else { Some(self.executor.safety.lock().await) };
        if !is_broken && !self.run.mutated(Mutation::SafetyIgnored) {
            RollWave { site: self.site(), rolls: vec![self] }
                .wait_until_safe(None, async || self.may_stop().await)
                .await?;
        }
        let mut state = self.run.state();
        state.disturbed.insert(self.roll.instance.clone());
        state.stopping.insert(self.roll.instance.clone());
        Ok(())
    }

    /// Whether the plan found the instance broken, and gates its service only after several repairs.
    fn is_repaired_with_others(&self) -> bool {
        self.step.wave == Some(Wave::Repair)
            && !self.roll.has(|action| matches!(action, Action::CheckSafe | Action::AwaitHealthy { .. }))
    }

    /// The plan is stale if one of these members is down for good: a lost run may have been stopping it when it was
    /// observed. Once this run has changed one of them, the change may be the cause, and must not spread by a new plan.
    pub(super) async fn require_none_stopped(&self, members: &[InstanceId]) -> Result<(), StepError> {
        let run = self.run;
        if members.iter().any(|id| run.state().started.contains(id) || run.state().disturbed.contains(id)) {
            return Ok(());
        }
        let stopped = members.iter().map(|id| async move {
            let instance = run.platform.declared.get(id)?;
            let state = run.host(&id.host).ok()?.process_state(instance).await.ok()?;
            matches!(state, ProcessState::Down { gave_up: true, .. }).then_some(id)
        });
        let Some(id) = join_all(stopped).await.into_iter().flatten().next() else { return Ok(()) };
        Err(StepError::new(Cause::Stale(id.host.clone()), format!("{id} has stopped since the plan was made")))
    }

    async fn may_stop(&self) -> Result<(), Verdict> {
        if !self.run.runs(&self.instance).await.map_err(|trouble| Verdict::unanswered(trouble.why))? {
            return Ok(());
        }
        let keeps_data = self.roll.has(|action| matches!(action, Action::Drain { .. } | Action::Start { .. }));
        let purpose = match self.step.wave {
            Some(Wave::Repair | Wave::Stop) => StopPurpose::Care,
            Some(Wave::Recreate) => StopPurpose::Recreate,
            _ if self.hands_over() => StopPurpose::HandOver,
            Some(Wave::Leave) if self.instance.module.drain.is_some() && !keeps_data => StopPurpose::Discard,
            _ => StopPurpose::Change,
        };
        // Before a canary stops, all others are asked, and their hosts begin no watch: the waves that may follow need none.
        let (members, takes_sample) = (self.members_before_stop(), self.step.wave != Some(Wave::Canary));
        let judge = StopJudge { purpose, takes_sample, ..self.judge(members.as_deref()) };
        let Err(mut verdict) = judge.judge(&[&self.instance]).await.map_err(Verdict::from) else { return Ok(()) };
        // A repair with the declared list would not help: its members do not follow this leader.
        if self.hands_over() {
            let id = &self.instance.id;
            _ = write!(verdict.says, "; to repair other members first, declare {id} again and run `esapply`");
        }
        Err(verdict)
    }

    /// A judge that asks all instances, and wants the service healthy with these members.
    pub(super) fn judge<'j>(&'j self, members: Option<&'j [InstanceId]>) -> StopJudge<'j> {
        let purpose = if self.run.maintenance.is_some() { StopPurpose::Care } else { StopPurpose::Change };
        StopJudge { run: self.run, health: &self.executor.health, members, purpose, takes_sample: false }
    }

    async fn is_broken(&self) -> bool {
        let serves = self.run.ask_with_retries(&self.run.serves_running_version(&self.instance.id)).await;
        self.executor.health.counts_as_broken(&serves)
    }

    /// The members with which the service has to be healthy; `None` if it need not be.
    fn members_before_stop(&self) -> Option<Vec<InstanceId>> {
        let instance = &self.instance;
        // One of several broken instances has recovered if its service is asked. No gate stands between their repairs.
        let is_repaired =
            matches!(self.step.wave, Some(Wave::Repair | Wave::Recreate)) && !self.is_repaired_with_others();
        let is_in_batch =
            self.run.state().disturbed.iter().any(|other| self.executor.health.is_other_of_service(other, instance));
        // The generation that a rollback leaves may be why the service is unhealthy.
        if is_repaired || is_in_batch || self.goes_back() {
            return None;
        }
        let mut members = self.roll.members.to_vec();
        // A removed voter is no member for the others once their configuration does not name it, unless it still leads.
        let is_removed_voter = self.step.wave == Some(Wave::Leave) && instance.votes && instance.module.by_file;
        if (!is_removed_voter || self.hands_over()) && !members.contains(&instance.id) {
            members.push(instance.id.clone());
        }
        Some(members)
    }

    /// Whether the instance is stopped only because it leads.
    pub(super) fn hands_over(&self) -> bool {
        matches!(self.roll.actions.first(), Some(Action::IfLeads))
    }

    pub(super) async fn may_go_back(&self) -> Result<(), StepError> {
        let wave = self.wave.map_or_default(WaveMembers::ids);
        let judged = self.judge(Some(&self.roll.members)).judge_rollback(&self.instance, &wave).await;
        judged.map_err(|why| StepError::new(Cause::Unsafe, format!("the service still needs it: {why}")))
    }
}
