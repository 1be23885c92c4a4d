//! Which instances of a service serve now.

use super::ServiceHealth;
use super::recent_answers::AnswerTopic;
use crate::desired::Instance;
use crate::host::Question;
use crate::inventory::{ProcessObservation, Verdict};
use crate::model::InstanceId;
use crate::plan::Refusal;
use futures::future::join_all;
use std::collections::BTreeSet;

impl ServiceHealth<'_> {
    pub(crate) fn is_other_of_service(&self, other: &InstanceId, instance: &Instance) -> bool {
        let other = self.run.platform.declared.get(other).filter(|other| other.id != instance.id);
        other.is_some_and(|other| other.service == instance.service)
    }

    /// The other instances of the service that exist already, or were started in this run.
    pub(crate) fn others_of_service(&self, instance: &Instance) -> Vec<&Instance> {
        let exists = |id: &InstanceId| {
            let Some(host) = self.run.observed(&id.host) else { return true };
            let Some(seen) = host.instances.get(id.role.as_str()) else { return false };
            seen.current.is_some() || seen.process != ProcessObservation::Absent
        };
        let ids = self.run.platform.services.get(&instance.service).map_or(&[][..], |service| &service.instances);
        let others = ids.iter().filter(|id| **id != instance.id).filter_map(|id| self.run.platform.declared.get(id));
        let started = &self.run.state().started;
        others.filter(|other| started.contains(&other.id) || exists(&other.id)).collect()
    }

    /// Those of these instances of one service that do not serve, or that this run has disturbed. Of a large service only
    /// a sample is asked.
    pub(crate) async fn down<'i>(&self, instances: &[&'i Instance]) -> BTreeSet<&'i InstanceId> {
        let service = instances.first().map(|one| &one.service);
        let Some(service) = service.filter(|service| self.relies_on_recent_answers(service)) else {
            return self.down_by_asking_all(instances).await;
        };
        let mut down = self.disturbed_among(instances);
        let undisturbed: Vec<&Instance> = instances.iter().copied().filter(|one| !down.contains(&one.id)).collect();
        let sample = self.sample(service, AnswerTopic::Serves, &undisturbed, &BTreeSet::new()).await;
        down.extend(self.not_serving(&sample.asked).await);
        self.recent_answers.keep(sample, |id| !down.contains(id));
        down.extend(self.disturbed_among(instances));
        down
    }

    /// The same without a sample, for a wave that may take down a whole zone.
    pub(crate) async fn down_by_asking_all<'i>(&self, instances: &[&'i Instance]) -> BTreeSet<&'i InstanceId> {
        let mut down = self.not_serving(instances).await;
        down.extend(self.disturbed_among(instances));
        down
    }

    /// Whether each of these instances serves.
    pub(crate) async fn ask_serving(&self, instances: &[&Instance]) -> Vec<Verdict> {
        let questions: Vec<Question> = instances.iter().map(|one| self.run.serves_running_version(&one.id)).collect();
        join_all(questions.iter().map(|question| self.run.ask_with_retries(question))).await
    }

    /// An instance whose state is unknown is among them: no stop may rely on it.
    async fn not_serving<'i>(&self, instances: &[&'i Instance]) -> BTreeSet<&'i InstanceId> {
        let verdicts = self.ask_serving(instances).await;
        instances.iter().zip(verdicts).filter(|(_, verdict)| !verdict.holds()).map(|(one, _)| &one.id).collect()
    }

    fn disturbed_among<'i>(&self, instances: &[&'i Instance]) -> BTreeSet<&'i InstanceId> {
        let state = self.run.state();
        instances.iter().map(|one| &one.id).filter(|id| state.disturbed.contains(id)).collect()
    }

    /// Whether the stop of an instance with this answer takes nothing away: by evidence, or by the operator's word.
    pub(crate) fn counts_as_broken(&self, serves: &Verdict) -> bool {
        serves.fails() || (serves.is_unknown() && self.run.plan.waives(Refusal::UNASKED))
    }

    /// Whether an instance has been placed, and neither runs nor has data: a run was lost before its first start.
    pub(crate) fn never_served(&self, id: &InstanceId) -> bool {
        let seen = self.run.inventory.instance(id).filter(|_| !self.run.state().started.contains(id));
        seen.is_some_and(|seen| !seen.has_data && seen.process == ProcessObservation::Absent)
    }
}
