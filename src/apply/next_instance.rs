//! The one choice that a plan leaves open: which instance is next. An unhealthy one goes first, because no healthy one is
//! stopped meanwhile, and its change may mend it. Leadership moves, so the leader is looked up before each batch. While it
//! is not known, no instance is stopped.

use super::events::EventKind;
use super::gate::Wait;
use super::mutation::Mutation;
use super::roll::Halt;
use super::run::Run;
use super::step_error::{Cause, StepError};
use super::subject::EventSubject;
use crate::host::Question;
use crate::inventory::Verdict;
use crate::model::{InstanceId, ServiceName};
use crate::plan::{ActionKind, PickRule, Roll, Step, StepId};
use futures::future::join_all;
use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};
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
}

/// The candidates from which the next batch is taken, and why. Unhealthy ones come first. Of the healthy ones, leaders are
/// taken only when no other candidate is left, and never together with others.
fn first_to_go<'a>(
    left: &[&'a Roll],
    unhealthy: &BTreeSet<InstanceId>,
    leaders: &BTreeSet<InstanceId>,
) -> (Vec<&'a Roll>, &'static str) {
    let (first, healthy): (Vec<_>, Vec<_>) = left.iter().partition(|roll| unhealthy.contains(&roll.instance));
    if !first.is_empty() {
        return (first, "it is unhealthy, so it goes first");
    }
    let (last, others): (Vec<_>, Vec<_>) = healthy.into_iter().partition(|roll| leaders.contains(&roll.instance));
    if others.is_empty() { (last, "it leads, so it goes last") } else { (others, "by name") }
}

impl Run<'_> {
    /// Rolls as many of the candidates as the plan says, batch by batch.
    pub(crate) async fn pick_next(&self, step: &Step, pick: &PickStep<'_>) -> Result<(), Halt> {
        let rolled = pick.except.and_then(|other| self.state().rolled.get(other).cloned()).unwrap_or_default();
        let mut left: Vec<&Roll> = pick.candidates.iter().filter(|roll| !rolled.contains(&roll.instance)).collect();
        let mut still_to_roll = usize::try_from(pick.take).unwrap_or(usize::MAX).min(left.len());
        while still_to_roll > 0 {
            if self.is_halting() {
                return Err(Halt::Halted);
            }
            let mut batch_size = usize::try_from(pick.budget).unwrap_or(usize::MAX).clamp(1, still_to_roll);
            if self.mutated(Mutation::BatchTooLarge) {
                batch_size = (batch_size + 1).min(left.len());
            }
            let leaders = match self.leaders_of(step, pick.rule, &left).await {
                Ok(leaders) => leaders,
                Err(trouble) => return Err(self.pick_failed(step, &left, trouble).await),
            };
            let unhealthy = self.unhealthy_of(&left).await;
            let (next, why) = first_to_go(&left, &unhealthy, &leaders);
            let batch: Vec<&Roll> = next.into_iter().take(batch_size).collect();
            for roll in &batch {
                self.state().rolled.entry(step.id.clone()).or_default().insert(roll.instance.clone());
                let (step, instance) = (step.id.clone(), roll.instance.clone());
                self.tell(EventKind::Picked { step, instance, why: why.to_owned() }).await;
            }
            let taken: BTreeSet<&InstanceId> = batch.iter().map(|roll| &roll.instance).collect();
            left.retain(|roll| !taken.contains(&roll.instance));
            still_to_roll = still_to_roll.saturating_sub(batch.len());
            // The whole batch ends before its first failure ends the step.
            let results = join_all(batch.into_iter().map(|roll| self.roll(step, roll))).await;
            results.into_iter().collect::<Result<Vec<()>, Halt>>()?;
        }
        Ok(())
    }

    /// The candidates that were unhealthy before the first change of their service.
    async fn unhealthy_of(&self, left: &[&Roll]) -> BTreeSet<InstanceId> {
        let Some(first) = left.first() else { return BTreeSet::new() };
        self.note_unhealthy(first).await;
        self.unhealthy_without_change(&first.service)
    }

    /// The candidates' leaders, where the rule needs them.
    async fn leaders_of(&self, step: &Step, rule: PickRule, left: &[&Roll]) -> Result<BTreeSet<InstanceId>, StepError> {
        let Some(first) = left.first() else { return Ok(BTreeSet::new()) };
        if rule == PickRule::ByName || left.len() == 1 || self.mutated(Mutation::LeaderNotLast) {
            return Ok(BTreeSet::new());
        }
        self.leaders(step, &first.service).await
    }

    /// The instances that lead a service. Asks every member, to tell "not this one" from "no answer"; waits until one
    /// leads.
    pub(crate) async fn leaders(&self, step: &Step, service: &ServiceName) -> Result<BTreeSet<InstanceId>, StepError> {
        let declared = self.platform.services.get(service).map_or(&[][..], |service| &service.instances);
        // A removed instance may lead until it is stopped.
        let removed = self.platform.removed_of(service).map(|instance| &instance.id);
        let members: Vec<&InstanceId> = declared.iter().chain(removed).collect();
        self.leaders_among(step, service, &members).await
    }

    /// Waits until one of these members leads.
    pub(crate) async fn leaders_among(
        &self,
        step: &Step,
        service: &ServiceName,
        members: &[&InstanceId],
    ) -> Result<BTreeSet<InstanceId>, StepError> {
        let leaders = Mutex::new(BTreeSet::new());
        let look = || async {
            let services = self.connections.services();
            let questions: Vec<_> = members.iter().map(|id| Question::GoesLast((*id).clone())).collect();
            let verdicts = join_all(questions.iter().map(|question| services.ask(question))).await;
            let leading: BTreeSet<InstanceId> = members
                .iter()
                .zip(&verdicts)
                .filter(|(_, verdict)| verdict.holds)
                .map(|(id, _)| (*id).clone())
                .collect();
            let holds = !leading.is_empty();
            let why = verdicts.into_iter().map(|verdict| verdict.says).find(|says| !says.is_empty());
            *leaders.lock().unwrap_or_else(PoisonError::into_inner) = leading;
            Verdict {
                holds,
                unknown: false,
                says: if holds { String::new() } else { why.unwrap_or_else(|| "no instance leads".to_owned()) },
            }
        };
        let subject = EventSubject::Service(service.clone());
        let wait = Wait::new(&step.id, subject, "able to name its leader", ELECTION);
        let known = self.wait_for(&Wait { ends_when_halting: true, ..wait }, look).await;
        known.map_err(|trouble| trouble.gate_as(Cause::Leader))?;
        Ok(leaders.into_inner().unwrap_or_else(PoisonError::into_inner))
    }

    async fn pick_failed(&self, step: &Step, left: &[&Roll], trouble: StepError) -> Halt {
        if trouble.cause == Cause::Halted {
            return Halt::Halted;
        }
        let service = left.first().map(|roll| EventSubject::Service(roll.service.clone()));
        match service {
            Some(subject) => self.halt(step, &subject, Some(ActionKind::PickNext), None, trouble).await,
            None => Halt::Halted,
        }
    }
}
