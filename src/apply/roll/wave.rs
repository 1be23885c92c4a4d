//! Instances that stop together: in a rollout those of one service, in a maintenance all on some hosts. They are judged,
//! their hooks `before-stop` run, and they are judged once more. Those of one service are always judged as a set.

use super::InstanceRoll;
use crate::apply::report::{Cause, Halt, StepError, worst_of};
use crate::apply::run::{StepSite, Wait, limit_of};
use crate::desired::Instance;
use crate::host::{AwaitedWork, HookTime};
use crate::inventory::Verdict;
use crate::model::InstanceId;
use crate::plan::{Action, ActionKind, Wave};
use futures::future::join_all;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// How long a stop may be unsafe after its hooks. Then they are undone: their settings may be what keeps the service from
/// recovering.
const AFTER_HOOKS: Duration = Duration::from_mins(1);

/// How much is asked of a service: everything, or all but its health, which was just seen.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Scrutiny {
    Full,
    Rules,
}

/// The rolls of a wave.
pub(crate) struct RollWave<'w> {
    /// Where the wave waits and fails as a whole.
    pub(crate) site: StepSite<'w>,
    /// Those of one service are next to each other.
    pub(crate) rolls: Vec<&'w InstanceRoll<'w>>,
}

impl<'w> RollWave<'w> {
    pub(crate) fn only(&self, is_wanted: impl Fn(&InstanceRoll<'_>) -> bool) -> Self {
        Self { site: self.site.clone(), rolls: self.rolls.iter().copied().filter(|roll| is_wanted(roll)).collect() }
    }

    /// Splits the wave where the key changes.
    pub(crate) fn split_by<K: PartialEq>(&self, key: impl Fn(&'w Instance) -> K) -> Vec<Self> {
        let parts = self.rolls.chunk_by(|a, b| key(&a.instance) == key(&b.instance));
        parts.map(|rolls| Self { site: self.site.clone(), rolls: rolls.to_vec() }).collect()
    }

    pub(crate) fn by_service(&self) -> Vec<Self> {
        self.split_by(|instance| &instance.service)
    }

    pub(super) fn instances(&self) -> Vec<&'w Instance> {
        self.rolls.iter().map(|roll| &*roll.instance).collect()
    }

    /// Judges once. The error names the first service that objects.
    pub(crate) async fn may_stop(&self, scrutiny: Scrutiny) -> Result<(), Verdict> {
        let judge = async |of_service: Self| {
            let Some(first) = of_service.rolls.first() else { return Ok(()) };
            let members = of_service.healthy_members().filter(|_| scrutiny == Scrutiny::Full);
            let judged = first.judge(members.as_deref()).judge(&of_service.instances()).await.map_err(Verdict::from);
            judged.map_err(|verdict| Verdict { says: format!("{}: {}", first.roll.service, verdict.says), ..verdict })
        };
        join_all(self.by_service().into_iter().map(judge)).await.into_iter().collect()
    }

    /// The members with which the one service of the wave has to be healthy. `None` for a rollback, whose generation may be
    /// why the service is not, and for a maintenance with that waiver.
    pub(super) fn healthy_members(&self) -> Option<Vec<InstanceId>> {
        let first = self.rolls.first()?;
        let is_waived = first.executor.health.waives_health(&first.roll.service);
        let is_excused = if first.run.maintenance.is_some() { is_waived } else { first.goes_back() };
        let members: BTreeSet<&InstanceId> = self.rolls.iter().flat_map(|one| one.roll.members.iter()).collect();
        (!is_excused).then(|| members.into_iter().cloned().collect())
    }

    /// Waits until a judgement allows the stops, for the longest limit of `healthy` unless another one is given. Ends early
    /// when another member has stopped: no step of this plan would start it, so the plan is stale.
    pub(super) async fn wait_until_safe<T>(
        &self,
        limit: Option<Duration>,
        judge: impl AsyncFn() -> Result<T, Verdict>,
    ) -> Result<T, StepError> {
        let limits = self.rolls.iter().map(|roll| limit_of(roll.instance.module.healthy.as_ref()));
        let within = limit.or(limits.max()).unwrap_or_default();
        let services: BTreeSet<_> = self.rolls.iter().map(|one| one.roll.service.clone()).collect();
        let wait = Wait::new(self.site.step, self.site.subject.clone(), "safe to stop", within);
        let wait = services.into_iter().map(AwaitedWork::Recovery).fold(wait, Wait::for_work);
        let wait = Wait { raised_by: wait.raised_by.filter(|_| limit.is_none()), ..wait };
        let check = async || {
            let judged = judge().await;
            if let (Err(_), Some(first)) = (&judged, self.rolls.first())
                && matches!(first.step.wave, Some(Wave::Canary | Wave::Rest))
            {
                first.require_none_stopped(&first.roll.members).await?;
            }
            Ok(judged?)
        };
        let waited = self.site.run.wait_for(&wait, check).await;
        waited.map_err(|trouble| trouble.gate_as(Cause::Unsafe).during(ActionKind::CheckSafe))
    }

    /// Waits until the whole wave may stop.
    pub(crate) async fn await_safe(&self) -> Result<(), Halt> {
        let is_safe = self.wait_until_safe(None, async || self.may_stop(Scrutiny::Full).await);
        if self.rolls.is_empty() { Ok(()) } else { self.site.act(ActionKind::CheckSafe, is_safe).await }
    }

    /// Runs the hooks of the one service of the wave. They may take a while, so the judgement after them is the one that counts.
    pub(crate) async fn prepare_stops(&self, scrutiny: Scrutiny) -> Result<(), StepError> {
        if let Some(first) = self.rolls.first().filter(|first| first.roll.actions.contains(&Action::BeforeStop)) {
            let instances: Vec<_> = self.rolls.iter().map(|roll| Arc::clone(&roll.instance)).collect();
            let hooks = first.executor.undo_log.run_hooks(&first.step.id, &instances, HookTime::BeforeStop);
            first.site().recorded(ActionKind::BeforeStop, hooks).await?;
        }
        self.wait_until_safe(Some(AFTER_HOOKS), async || self.may_stop(scrutiny).await).await
    }

    /// Does a part of each roll, all rolls at the same time.
    pub(crate) async fn each(
        &self,
        part: impl AsyncFn(&InstanceRoll<'_>) -> Result<(), StepError>,
    ) -> Result<(), Halt> {
        worst_of(join_all(self.rolls.iter().map(async |roll| roll.site().or_halt(part(roll).await).await)).await)
    }

    pub(crate) async fn do_actions(&self, is_wanted: fn(&Action) -> bool) -> Result<(), Halt> {
        let do_wanted = async |roll: &InstanceRoll<'_>| {
            for action in roll.roll.actions.iter().filter(|action| is_wanted(action)) {
                roll.site().recorded(action.kind(), roll.perform(action)).await?;
            }
            Ok(())
        };
        self.each(do_wanted).await
    }

    /// When the wave ends early.
    pub(crate) async fn put_back_settings(&self) {
        for roll in &self.rolls {
            roll.put_back_settings().await;
        }
    }
}
