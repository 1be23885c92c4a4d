//! The one judge of stops: whether a set of instances of one service may stop now, also a set of one, and which part of it
//! may. The service's data decides, through the rules of its module; the zones of the hosts prove nothing. A question
//! without an answer counts as unsafe.

mod budget;
mod limits;

pub(crate) use limits::{BrokenLimit, PartLimits, StopPurpose};

use super::health::ServiceHealth;
use super::run::Run;
use crate::desired::Instance;
use crate::host::Question;
use crate::inventory::Verdict;
use crate::model::InstanceId;
use crate::plan::{GateKind, Refusal};
use budget::already_down;
use limits::{ServiceNow, StopObjection};
use std::collections::BTreeSet;

/// Instances that may stop together now.
pub(crate) struct SafePart<'i> {
    pub(crate) instances: Vec<&'i Instance>,
    /// Why it has fewer than it could have.
    pub(crate) split_by: Option<BrokenLimit>,
}

/// Judges stops.
#[derive(Clone, Copy)]
pub(crate) struct StopJudge<'a> {
    pub(crate) run: &'a Run<'a>,
    pub(crate) health: &'a ServiceHealth<'a>,
    /// The members with which the service has to be healthy; `None` if it need not be.
    pub(crate) members: Option<&'a [InstanceId]>,
    pub(crate) purpose: StopPurpose,
    /// Whether a sample of a large service may answer for all its instances.
    pub(crate) takes_sample: bool,
}

impl<'a> StopJudge<'a> {
    /// Judges, once, whether these instances of one service may stop at the same time.
    pub(crate) async fn judge(self, instances: &[&Instance]) -> Result<(), StopObjection> {
        let (run, health) = (self.run, self.health);
        let Some(first) = instances.first() else { return Ok(()) };
        let is_judged_alone = |instance: &&Instance| {
            let is_listed = run.maintenance.is_some_and(|plan| plan.judged_alone.contains(&instance.id));
            is_listed && instance.id.host == first.id.host
        };
        if !instances.iter().all(is_judged_alone) {
            return self.judge_as_set(first, instances).await;
        }
        // Nothing can judge these as a set, which the operator has waived. Their votes still count together.
        if health.ask_serving(instances).await.iter().all(|serves| health.counts_as_broken(serves)) {
            return Ok(());
        }
        for instance in instances {
            self.judge_as_set(instance, &[instance]).await?;
        }
        let mut others = health.others_of_service(first);
        others.retain(|other| other.id.host != first.id.host);
        match run.check_quorum(instances, &others, &health.down(&others).await) {
            Err(says) if !run.plan.waives(Refusal::QUORUM) => Err(StopObjection::NotNow(Verdict::no(says))),
            _ => Ok(()),
        }
    }

    async fn judge_as_set(self, first: &Instance, instances: &[&Instance]) -> Result<(), StopObjection> {
        if self.purpose == StopPurpose::Care {
            // Health and rules may ask these very instances, and then would never let them be repaired.
            let verdicts = self.health.ask_serving(instances).await;
            if verdicts.iter().all(|verdict| self.health.counts_as_broken(verdict)) {
                return Ok(());
            }
            if verdicts.iter().all(|verdict| !verdict.holds()) {
                return self.look_at_service(first, instances).await.judge_hanging(first, instances).await;
            }
        }
        self.recovered_service(first, instances, instances).await?.judge(instances).await
    }

    /// Judges whether an instance may stop once more, for its rollback. Only budget and quorum count: health and rules may
    /// fail because of this very instance. Its `wave` may go back together, while the other members serve as they did.
    pub(crate) async fn judge_rollback(self, instance: &Instance, wave: &[InstanceId]) -> Result<(), String> {
        let (run, health) = (self.run, self.health);
        let is_broken = health.counts_as_broken(&run.ask_with_retries(&Question::Ready(instance.id.clone())).await);
        // When all instances are replaced together, no other one runs now.
        if is_broken || run.state().recreated.iter().any(|other| health.is_other_of_service(other, instance)) {
            return Ok(());
        }
        let others = health.others_of_service(instance);
        let down = health.down(&others).await;
        run.check_quorum(&[instance], &others, &down)?;
        let (of_wave, down): (BTreeSet<_>, BTreeSet<_>) = down.into_iter().partition(|id| wave.contains(id));
        if !of_wave.is_empty() && self.members.into_iter().flatten().any(|member| down.contains(member)) {
            return Err(format!("its wave was safe to stop while the other instances served{}", already_down(&down)));
        }
        run.check_budget(instance, &down)
    }

    /// As many of these instances of one service as may stop together now, and at least one. Earlier ones are preferred.
    pub(crate) async fn safe_part<'i>(
        self,
        candidates: &[&'i Instance],
        limits: PartLimits,
    ) -> Result<SafePart<'i>, StopObjection> {
        let wanted = candidates.get(..limits.instances).unwrap_or(candidates);
        let whole = || SafePart { instances: wanted.to_vec(), split_by: None };
        let Some(first) = wanted.first() else { return Ok(whole()) };
        let service = self.recovered_service(first, wanted, &[]).await?;
        let broken = match service.judge_within(wanted, limits).await {
            Ok(()) => return Ok(whole()),
            Err(StopObjection::TooMany(broken)) if candidates.len() > 1 => broken,
            Err(objection) => return Err(objection),
        };
        let mut instances = service.largest_part(candidates, limits).await;
        if instances.is_empty() {
            // None may stop even alone. The objection to the first one says why.
            instances.extend(candidates.first());
        }
        self.judge(&instances).await?;
        let split_by = (instances.len() < wanted.len()).then_some(broken);
        Ok(SafePart { instances, split_by })
    }

    /// The service of the instances, if it is healthy and the rules that pass by themselves hold.
    async fn recovered_service(
        self,
        first: &'a Instance,
        instances: &[&Instance],
        unasked: &[&Instance],
    ) -> Result<ServiceNow<'a>, StopObjection> {
        self.check_healthy(first, instances).await?;
        // Two instances that are safe to stop alone may not be safe to stop together. The rules see the other one once it is down.
        let stopping = self.run.state().stopping.iter().find(|id| self.health.is_other_of_service(id, first)).cloned();
        if let Some(other) = stopping.filter(|_| !first.module.safe_to_stop.is_empty()) {
            return Err(StopObjection::NotNow(Verdict::no(format!("{other} is being stopped"))));
        }
        let service = self.look_at_service(first, unasked).await;
        let passing = service.check_rules(first, instances, |rule| rule.passes).await;
        passing.map_err(|objection| StopObjection::NotNow(objection.into()))?;
        Ok(service)
    }

    /// Finds the instances that are down. The `unasked` ones stop in any case.
    async fn look_at_service(self, first: &'a Instance, unasked: &[&Instance]) -> ServiceNow<'a> {
        let Self { run, health, purpose, .. } = self;
        let mut existing = health.others_of_service(first);
        existing.retain(|other| match purpose {
            StopPurpose::HandOver => !other.votes || !health.never_served(&other.id),
            _ => purpose != StopPurpose::Recreate,
        });
        existing.push(first);
        existing.retain(|one| unasked.iter().all(|stopping| stopping.id != one.id));
        let down =
            if self.takes_sample { health.down(&existing).await } else { health.down_by_asking_all(&existing).await };
        let services = run.connections.services();
        ServiceNow { run, purpose, services: services.for_one_look().unwrap_or(services), existing, down }
    }

    /// An unhealthy service is not disturbed further, unless the change may mend all of these instances.
    async fn check_healthy(self, first: &Instance, instances: &[&Instance]) -> Result<(), StopObjection> {
        let (run, service) = (self.run, first.service.clone());
        // The operator has waived the majority, and without one the service can't be healthy.
        let lacks_majority = instances.len() == 1 && first.votes && run.plan.waives(Refusal::QUORUM);
        let Some(members) = self.members.filter(|_| first.module.healthy.is_some() && !lacks_majority) else {
            return Ok(());
        };
        let mut unhealthy = self.health.unhealthy_without_change(&service);
        if !instances.iter().all(|instance| unhealthy.contains(&instance.id)) {
            unhealthy.clear();
        }
        let question = if self.health.waives_health(&service) && instances.len() == 1 {
            run.serves_running_version(&first.id)
        } else {
            Question::Service { service, gate: GateKind::Healthy, members: members.to_vec(), unhealthy }
        };
        let verdict = if self.takes_sample {
            self.health.ask_healthy(&question, BTreeSet::new()).await
        } else {
            run.ask(&question).await
        };
        let state = if verdict.is_unknown() { "not known to be healthy" } else { "not healthy" };
        let says = format!("{} is {state}: {}", first.service, verdict.says);
        if verdict.holds() { Ok(()) } else { Err(StopObjection::NotNow(Verdict { says, ..verdict })) }
    }
}
