//! Which instances of a service serve now.

use super::recent_answers::AnswerTopic;
use super::run::Run;
use crate::desired::Instance;
use crate::host::Question;
use crate::inventory::{ProcessObservation, Verdict};
use crate::model::InstanceId;
use futures::future::join_all;
use std::collections::BTreeSet;

impl Run<'_> {
    /// The question whether an instance serves, at the version that it runs: the declared one once this run has started
    /// it.
    pub(crate) fn serves_running_version(&self, id: &InstanceId) -> Question {
        if self.state().started.contains(id) {
            return self.serves_current_generation(id);
        }
        let module = self.platform.declared.get(id).map(|instance| &instance.module);
        let seen = self.inventory.instance(id);
        let version = module.zip(seen).and_then(|(module, seen)| seen.version_of(module));
        Question::Serves { instance: id.clone(), version }
    }

    pub(crate) fn is_other_of_service(&self, other: &InstanceId, instance: &Instance) -> bool {
        let other = self.platform.declared.get(other).filter(|other| other.id != instance.id);
        other.is_some_and(|other| other.service == instance.service)
    }

    /// The other instances of the service that exist already, or were started in this run.
    pub(crate) fn others_of_service(&self, instance: &Instance) -> Vec<&Instance> {
        let exists = |id: &InstanceId| {
            let Some(host) = self.observed(&id.host) else { return true };
            let Some(seen) = host.instances.get(id.role.as_str()) else { return false };
            seen.current.is_some() || seen.process != ProcessObservation::Absent
        };
        let ids = self.platform.services.get(&instance.service).map_or(&[][..], |service| &service.instances);
        let others = ids.iter().filter(|id| **id != instance.id).filter_map(|id| self.platform.declared.get(id));
        let started = &self.state().started;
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
    pub(super) async fn ask_serving(&self, instances: &[&Instance]) -> Vec<Verdict> {
        let questions: Vec<Question> = instances.iter().map(|one| self.serves_running_version(&one.id)).collect();
        join_all(questions.iter().map(|question| self.ask_with_retries(question))).await
    }

    /// An instance whose state is unknown is among them: no stop may rely on it.
    async fn not_serving<'i>(&self, instances: &[&'i Instance]) -> BTreeSet<&'i InstanceId> {
        let verdicts = self.ask_serving(instances).await;
        instances.iter().zip(verdicts).filter(|(_, verdict)| !verdict.holds()).map(|(one, _)| &one.id).collect()
    }

    fn disturbed_among<'i>(&self, instances: &[&'i Instance]) -> BTreeSet<&'i InstanceId> {
        let state = self.state();
        instances.iter().map(|one| &one.id).filter(|id| state.disturbed.contains(id)).collect()
    }
}
