//! The one choice that a plan leaves open: which instances are next. An unhealthy one goes first, because no healthy one is
//! stopped meanwhile, and its change may mend it. Leadership moves, so the leader is looked up before each batch. While it
//! is not known, no instance is stopped. Zones go by name, and the leader's zone goes last.

use super::Executor;
use super::next_wave::NextWave;
use crate::apply::judge::PartLimits;
use crate::apply::report::{Cause, EventKind, EventSubject, Halt, StepError, worst_of};
use crate::apply::run::{Mutation, Unmet, Wait, locked};
use crate::host::Question;
use crate::inventory::Verdict;
use crate::model::{InstanceId, ServiceName, ZoneName};
use crate::plan::{ActionKind, PickRule, Roll, Step, StepId, Together};
use futures::future::join_all;
use std::collections::BTreeSet;
use std::time::Duration;

/// How long a service may be without a leader (an election) before the rollout stops.
const ELECTION: Duration = Duration::from_mins(1);

/// The fields of a `PickNext` step.
pub(crate) struct PickStep<'a> {
    pub(crate) candidates: &'a [Roll],
    pub(crate) rule: PickRule,
    pub(crate) budget: u32,
    pub(crate) take: u32,
    pub(crate) except: Option<&'a StepId>,
    pub(crate) together: Option<&'a Together>,
}

impl PickStep<'_> {
    fn zone_of(&self, id: &InstanceId) -> Option<&ZoneName> {
        self.together?.zone_of(id)
    }

    /// The candidates that are in the first zone, by name, that has any. Zones of leaders come after all others.
    fn of_next_zone<'r>(&self, mut candidates: Vec<&'r Roll>, leaders: &BTreeSet<InstanceId>) -> Vec<&'r Roll> {
        let led: BTreeSet<&ZoneName> = leaders.iter().filter_map(|leader| self.zone_of(leader)).collect();
        let zones = candidates.iter().filter_map(|roll| self.zone_of(&roll.instance));
        if let Some(next) = zones.min_by_key(|zone| (led.contains(zone), *zone)) {
            candidates.retain(|roll| self.zone_of(&roll.instance) == Some(next));
        }
        candidates
    }
}

/// The candidates from which the next batch is taken, the preferred ones first, and why.
struct NextCandidates<'a> {
    rolls: Vec<&'a Roll>,
    why: &'static str,
}

impl Executor<'_> {
    /// Rolls as many of the candidates as the plan says, batch by batch.
    pub(crate) async fn pick_next(&self, step: &Step, pick: &PickStep<'_>) -> Result<(), Halt> {
        let rolled = pick.except.and_then(|other| locked(&self.state).rolled.get(other).cloned()).unwrap_or_default();
        let mut left: Vec<&Roll> = pick.candidates.iter().filter(|roll| !rolled.contains(&roll.instance)).collect();
        let mut still_to_roll = usize::try_from(pick.take).unwrap_or(usize::MAX).min(left.len());
        while let Some(first) = left.first().copied().filter(|_| still_to_roll > 0) {
            if self.run.is_halting() {
                return Err(Halt::Halted);
            }
            let mut batch_size = usize::try_from(pick.budget).unwrap_or(usize::MAX).clamp(1, still_to_roll);
            if self.run.mutated(Mutation::BatchTooLarge) {
                batch_size = (batch_size + 1).min(left.len());
            }
            let found = self.run.before_change(step, async {
                let leaders = self.leaders_of(step, pick.rule, &left).await?;
                self.health.note_unhealthy(first).await;
                Ok(leaders)
            });
            let site = self.run.site(&step.id, EventSubject::Service(first.service.clone()));
            let leaders = site.or_halt(found.await.map_err(|trouble| trouble.during(ActionKind::PickNext))).await?;
            let unhealthy = self.health.unhealthy_without_change(&first.service);
            let next = self.first_to_go(pick, &left, &unhealthy, &leaders);
            let by_rules = pick.together.filter(|together| together.by_rules);
            let taken = match by_rules {
                Some(together) => {
                    let zone = next.rolls.first().and_then(|roll| together.zone_of(&roll.instance));
                    let voters = together.voters.and_then(|voters| usize::try_from(voters).ok());
                    let limits = PartLimits { instances: batch_size, voters: voters.unwrap_or(batch_size) };
                    self.prepare_wave(&NextWave { step, candidates: &next.rolls, zone, limits }).await?
                }
                None => self.take_batch(step, pick, &next, batch_size).await,
            };
            let batch: Vec<&Roll> = left.extract_if(.., |roll| taken.contains(&roll.instance)).collect();
            locked(&self.state).rolled.entry(step.id.clone()).or_default().extend(taken);
            still_to_roll = still_to_roll.saturating_sub(batch.len());
            // The whole batch ends before its first failure ends the step.
            first_failure(match by_rules {
                Some(_) => self.roll_wave(step, &batch).await,
                None => join_all(batch.into_iter().map(|roll| self.roll(step, roll, None))).await,
            })?;
        }
        Ok(())
    }

    /// Unhealthy candidates come before healthy ones. Among either, leaders are taken only when no other candidate is left,
    /// and never together with others. Only a healthy leader without a vote goes with the last wave: the voters, which
    /// appoint the next one, all stay up.
    fn first_to_go<'r>(
        &self,
        pick: &PickStep<'_>,
        left: &[&'r Roll],
        unhealthy: &BTreeSet<InstanceId>,
        leaders: &BTreeSet<InstanceId>,
    ) -> NextCandidates<'r> {
        let (were_unhealthy, healthy): (Vec<_>, Vec<_>) =
            left.iter().partition(|roll| unhealthy.contains(&roll.instance));
        let is_leader = |roll: &&Roll| leaders.contains(&roll.instance);
        if !were_unhealthy.is_empty() {
            let (last, others): (Vec<_>, Vec<_>) = were_unhealthy.into_iter().partition(is_leader);
            let rolls = pick.of_next_zone(if others.is_empty() { last } else { others }, leaders);
            return NextCandidates { rolls, why: "it was unhealthy before the run" };
        }
        let (last, others): (Vec<_>, Vec<_>) = healthy.into_iter().partition(is_leader);
        if others.is_empty() {
            return NextCandidates { rolls: pick.of_next_zone(last, leaders), why: "it leads, so it goes last" };
        }
        let votes =
            |roll: &&Roll| self.run.platform.declared.get(&roll.instance).is_some_and(|instance| instance.votes);
        let may_join = pick.together.is_some_and(|together| together.by_rules) && !last.iter().any(votes);
        let rolls = if may_join { [others, last].concat() } else { others };
        NextCandidates { rolls: pick.of_next_zone(rolls, leaders), why: "by name" }
    }

    /// The first candidates. Each of them is judged alone, before its own stop.
    async fn take_batch(
        &self,
        step: &Step,
        pick: &PickStep<'_>,
        next: &NextCandidates<'_>,
        size: usize,
    ) -> Vec<InstanceId> {
        let mut taken = Vec::new();
        for instance in next.rolls.iter().take(size).map(|roll| &roll.instance) {
            let zone = pick.zone_of(instance).map_or_else(String::new, |zone| format!("zone {zone}, "));
            let why = format!("{zone}{}", next.why);
            self.run.tell(EventKind::Picked { step: step.id.clone(), instance: instance.clone(), why }).await;
            taken.push(instance.clone());
        }
        taken
    }

    /// The candidates' leaders, where the rule needs them.
    async fn leaders_of(&self, step: &Step, rule: PickRule, left: &[&Roll]) -> Result<BTreeSet<InstanceId>, StepError> {
        let Some(first) = left.first() else { return Ok(BTreeSet::new()) };
        if rule == PickRule::ByName || left.len() == 1 || self.run.mutated(Mutation::LeaderNotLast) {
            return Ok(BTreeSet::new());
        }
        // To ask every member before every batch would take a time that grows with the square of their number.
        let last_leader = locked(&self.state).last_leader.remove(&first.service);
        let leaders = match last_leader {
            Some(id) if self.run.ask(&Question::GoesLast(id.clone())).await.holds() => [id].into(),
            _ => self.leaders(step, &first.service).await?,
        };
        if let Some(only) = leaders.first().filter(|_| leaders.len() == 1) {
            locked(&self.state).last_leader.insert(first.service.clone(), only.clone());
        }
        Ok(leaders)
    }

    /// The instances that lead a service. Asks every member, to tell "not this one" from "no answer"; waits until one
    /// leads.
    pub(super) async fn leaders(&self, step: &Step, service: &ServiceName) -> Result<BTreeSet<InstanceId>, StepError> {
        // A removed instance may lead until it is stopped.
        self.leaders_among(step, service, &self.run.members_of(service).collect::<Vec<_>>()).await
    }

    /// Waits until one of these members leads.
    pub(super) async fn leaders_among(
        &self,
        step: &Step,
        service: &ServiceName,
        members: &[&InstanceId],
    ) -> Result<BTreeSet<InstanceId>, StepError> {
        let questions: Vec<_> = members.iter().map(|id| Question::GoesLast((*id).clone())).collect();
        let look = async || {
            let verdicts = join_all(questions.iter().map(|question| self.run.ask(question))).await;
            let leading = members.iter().zip(&verdicts).filter(|(_, verdict)| verdict.holds());
            let leaders: BTreeSet<InstanceId> = leading.map(|(id, _)| (*id).clone()).collect();
            if !leaders.is_empty() {
                return Ok(leaders);
            }
            // A member without an answer may be the leader, so it is named first.
            let why = verdicts.into_iter().filter(|verdict| !verdict.says.is_empty()).min_by_key(Verdict::fails);
            Err(why.map_or_else(|| Unmet::not_yet("no instance leads"), Unmet::from))
        };
        let wait = Wait::new(&step.id, EventSubject::Service(service.clone()), "able to name its leader", ELECTION);
        self.run.wait_for(&wait, look).await.map_err(|trouble| trouble.gate_as(Cause::Leader))
    }
}

/// How a batch ends its step.
fn first_failure(results: Vec<Result<(), Halt>>) -> Result<(), Halt> {
    let changed = results.iter().filter(|result| result.is_ok()).count();
    let failed = results.iter().filter(|result| matches!(result, Err(Halt::Failed(_)))).count();
    if results.len() == 1 {
        return worst_of(results);
    }
    worst_of(results).map_err(|halt| halt.amended(|report| report.add_others_of_wave(failed - 1, changed)))
}
