//! The one judge of stops: whether a set of instances of one service may stop now, also a set of one, and which part of it
//! may. The service's data decides, through the rules of its module; the zones of the hosts prove nothing. A question
//! without an answer counts as unsafe.

use super::run::Run;
use super::stop_limits::{BrokenLimit, PartLimits, ServiceNow, StopObjection, StopPurpose};
use crate::desired::Instance;
use crate::host::Question;
use crate::inventory::{ProcessObservation, Verdict};
use crate::model::InstanceId;
use crate::plan::{GateKind, Refusal};
use std::collections::BTreeSet;
use std::time::Duration;

/// The limit of a wait for a safe stop, when the module has no `healthy` gate to take it from.
const WITHIN: Duration = Duration::from_mins(10);

/// How long a stop may be unsafe after its hooks. Then they are undone: their settings may be what keeps the service from
/// recovering.
pub(super) const AFTER_HOOKS: Duration = Duration::from_mins(1);

/// How long the service of an instance may be unhealthy, or the instance unsafe to stop, before the rollout stops.
pub(super) fn health_limit(instance: &Instance) -> Duration {
    instance.module.healthy.as_ref().map_or(WITHIN, |gate| gate.within)
}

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
    /// The members with which the service has to be healthy; `None` if it need not be.
    pub(crate) members: Option<&'a [InstanceId]>,
    pub(crate) purpose: StopPurpose,
    /// Whether a sample of a large service may answer for all its instances.
    pub(crate) takes_sample: bool,
}

impl<'a> StopJudge<'a> {
    /// Judges a change, and asks all instances.
    pub(crate) const fn new(run: &'a Run<'a>, members: Option<&'a [InstanceId]>) -> Self {
        Self { run, members, purpose: StopPurpose::Change, takes_sample: false }
    }

    /// Judges, once, whether these instances of one service may stop at the same time.
    pub(crate) async fn judge(self, instances: &[&Instance]) -> Result<(), StopObjection> {
        let Some(first) = instances.first() else { return Ok(()) };
        if self.purpose == StopPurpose::Care {
            // Health and rules may ask these very instances, and then would never let them be repaired.
            let verdicts = self.run.ask_serving(instances).await;
            if verdicts.iter().all(|verdict| self.run.counts_as_broken(verdict)) {
                return Ok(());
            }
            if verdicts.iter().all(|verdict| !verdict.holds()) {
                return self.look_at_service(first, instances).await.judge_hanging(first, instances).await;
            }
        }
        self.recovered_service(first, instances, instances).await?.judge(instances).await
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
        let stopping = self.run.state().stopping.iter().find(|id| self.run.is_other_of_service(id, first)).cloned();
        if let Some(other) = stopping.filter(|_| !first.module.safe_to_stop.is_empty()) {
            return Err(StopObjection::NotNow(Verdict::no(format!("{other} is being stopped"))));
        }
        let service = self.look_at_service(first, unasked).await;
        let passing = service.check_rules(first, instances, |rule| rule.passes).await;
        passing.map_err(|objection| StopObjection::NotNow(objection.into_verdict()))?;
        Ok(service)
    }

    /// Finds the instances that are down. The `unasked` ones stop in any case.
    async fn look_at_service(self, first: &'a Instance, unasked: &[&Instance]) -> ServiceNow<'a> {
        let Self { run, purpose, .. } = self;
        let mut existing = run.others_of_service(first);
        existing.retain(|other| match purpose {
            StopPurpose::HandOver => !other.votes || !run.never_served(&other.id),
            _ => purpose != StopPurpose::Recreate,
        });
        existing.push(first);
        existing.retain(|one| unasked.iter().all(|stopping| stopping.id != one.id));
        let down = if self.takes_sample { run.down(&existing).await } else { run.down_by_asking_all(&existing).await };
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
        let mut unhealthy = run.unhealthy_without_change(&service);
        if !instances.iter().all(|instance| unhealthy.contains(&instance.id)) {
            unhealthy.clear();
        }
        let question = if run.waives_health(&service) && instances.len() == 1 {
            run.serves_running_version(&first.id)
        } else {
            Question::Service { service, gate: GateKind::Healthy, members: members.to_vec(), unhealthy }
        };
        let verdict = if self.takes_sample {
            run.ask_healthy(&question, BTreeSet::new()).await
        } else {
            run.ask(&question).await
        };
        let state = if verdict.is_unknown() { "not known to be healthy" } else { "not healthy" };
        let says = format!("{} is {state}: {}", first.service, verdict.says);
        if verdict.holds() { Ok(()) } else { Err(StopObjection::NotNow(Verdict { says, ..verdict })) }
    }
}

impl Run<'_> {
    /// Whether the stop of an instance with this answer takes nothing away: by evidence, or by the operator's word.
    pub(super) fn counts_as_broken(&self, serves: &Verdict) -> bool {
        serves.fails() || (serves.is_unknown() && self.plan.waives(Refusal::UNASKED))
    }

    /// Whether an instance has been placed, and neither runs nor has data: a run was lost before its first start.
    fn never_served(&self, id: &InstanceId) -> bool {
        let seen = self.inventory.instance(id).filter(|_| !self.state().started.contains(id));
        seen.is_some_and(|seen| !seen.has_data && seen.process == ProcessObservation::Absent)
    }
}
