//! Begins a check that asks only some instances of a large service, and has their hosts watch their processes.

use super::ServiceHealth;
use super::recent_answers::{AnswerTopic, Sample};
use crate::desired::Instance;
use crate::host::{FailureKind, ProcessWatch};
use crate::model::{InstanceId, ServiceName};
use futures::future::join_all;
use std::collections::BTreeSet;
use std::sync::Arc;
use tokio::time::Instant;

/// Each check asks all instances of a service that has at most this many.
const SMALL_SERVICE: usize = 12;

impl ServiceHealth<'_> {
    /// Whether checks of a service may rely on recent answers. After a failure they ask everything.
    pub(super) fn relies_on_recent_answers(&self, service: &ServiceName) -> bool {
        let size = self.run.platform.services.get(service).map_or(0, |service| service.instances.len());
        size > SMALL_SERVICE && !self.run.state().halting
    }

    /// Begins a check of these members of a service. It always asks voters and the `required` ones.
    pub(super) async fn sample<'i>(
        &self,
        service: &ServiceName,
        topic: AnswerTopic,
        members: &[&'i Instance],
        required: &BTreeSet<InstanceId>,
    ) -> Sample<'i> {
        let is_required = |member: &Instance| member.votes || required.contains(&member.id);
        let asked = self.recent_answers.take_due(service, topic, members, is_required);
        let watched = asked.iter().copied().filter(|member| !member.votes);
        let watches = watched.map(|member| async move { Some((&member.id, self.watch(member).await?)) });
        let watches = join_all(watches).await.into_iter().flatten().collect();
        Sample { service: service.clone(), topic, asked, began: Instant::now(), watches }
    }

    /// A watch on the process that an instance has now.
    async fn watch(&self, instance: &Instance) -> Option<Arc<dyn ProcessWatch>> {
        let (answers, id) = (&self.recent_answers, &instance.id);
        let running = answers.watch_of(id);
        if running.is_some() || !answers.can_watch(&id.host) {
            return running;
        }
        match self.run.host(&id.host).ok()?.watch(instance).await {
            Ok(watch) => watch.map(Arc::from).inspect(|watch| answers.add_watch(id, watch)),
            Err(error) => {
                tracing::debug!("{error}");
                if error.kind == FailureKind::Stop {
                    answers.note_host_without_watch(&id.host);
                }
                None
            }
        }
    }
}
