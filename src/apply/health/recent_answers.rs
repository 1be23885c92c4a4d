//! Which instances of a large service a check has to ask. Asking all of them before each stop would make the work of a
//! rollout grow with the square of the service's size.
//!
//! A good answer counts again while the process that gave it is known to run: its host reports the end of the process
//! without being asked. A process that hangs does not end, so each check also renews the oldest answers, and answers expire.

use crate::apply::run::locked;
use crate::desired::Instance;
use crate::host::ProcessWatch;
use crate::model::{HostName, InstanceId, RoleId, ServiceName};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::time::Instant;

/// How many of the oldest answers of each role a check renews.
const RENEWED: usize = 6;

/// An answer expires after this time for each instance of the service. So expiry costs two requests a second, whatever the
/// size, and a service whose instances are slow to restart is asked in full.
const VALID_PER_INSTANCE: Duration = Duration::from_millis(500);

/// What an instance is asked.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum AnswerTopic {
    /// Whether it serves.
    Serves,
    /// What the gate `healthy` asks of each instance.
    Healthy,
}

/// The good answers of a run, and the watches that they rely on.
#[derive(Default)]
pub(super) struct RecentAnswers(Mutex<AnswerLedger>);

#[derive(Default)]
struct AnswerLedger {
    answers: BTreeMap<AnswerTopic, BTreeMap<InstanceId, GoodAnswer>>,
    watches: BTreeMap<InstanceId, Arc<dyn ProcessWatch>>,
    /// Hosts that can't watch a process. Each check asks their instances.
    without_watch: BTreeSet<HostName>,
    /// Topics whose last check has not held. The next one asks the same instances again in place of the oldest,
    /// or a long wait would soon ask all of them each time.
    repeated: BTreeSet<(ServiceName, AnswerTopic)>,
}

struct GoodAnswer {
    asked_at: Instant,
    /// It began before the question, so the answer is from this process.
    watch: Arc<dyn ProcessWatch>,
}

/// The instances that one check asks.
pub(super) struct Sample<'i> {
    pub(super) service: ServiceName,
    pub(super) topic: AnswerTopic,
    pub(super) asked: Vec<&'i Instance>,
    pub(super) began: Instant,
    /// The watches on their processes, from before the check.
    pub(super) watches: BTreeMap<&'i InstanceId, Arc<dyn ProcessWatch>>,
}

impl RecentAnswers {
    /// The members that a check has to ask: those without a valid answer, and those with the oldest ones. Their answers
    /// are forgotten, so a check that fails or is dropped leaves them for the next one.
    pub(super) fn take_due<'i>(
        &self,
        service: &ServiceName,
        topic: AnswerTopic,
        members: &[&'i Instance],
        is_required: impl Fn(&Instance) -> bool,
    ) -> Vec<&'i Instance> {
        let valid_for = VALID_PER_INSTANCE.saturating_mul(u32::try_from(members.len()).unwrap_or(u32::MAX));
        let is_valid = |answer: &&GoodAnswer| answer.watch.is_running() && answer.asked_at.elapsed() < valid_for;
        let mut ledger = locked(&self.0);
        let last_has_held = ledger.repeated.insert((service.clone(), topic));
        let answers = ledger.answers.entry(topic).or_default();
        let mut due: Vec<&Instance> = Vec::new();
        let mut answered: BTreeMap<&RoleId, Vec<(Instant, &Instance)>> = BTreeMap::new();
        for member in members.iter().copied() {
            match answers.get(&member.id).filter(is_valid).filter(|_| !is_required(member)) {
                Some(answer) => answered.entry(&member.id.role).or_default().push((answer.asked_at, member)),
                None => due.push(member),
            }
        }
        for (role, mut of_role) in answered {
            let repeated = if last_has_held { 0 } else { due.iter().filter(|one| one.id.role == *role).count() };
            of_role.sort_by_key(|(asked_at, _)| *asked_at);
            due.extend(of_role.into_iter().take(RENEWED.saturating_sub(repeated)).map(|(_, member)| member));
        }
        for member in &due {
            answers.remove(&member.id);
        }
        due
    }

    /// Ends a check that has a verdict for each of its instances, and keeps the good answers.
    pub(super) fn keep(&self, sample: Sample<'_>, is_good: impl Fn(&InstanceId) -> bool) {
        let Sample { service, topic, asked, began, watches } = sample;
        let good = watches.into_iter().filter(|(id, _)| is_good(id));
        let good = good.map(|(id, watch)| (id.clone(), GoodAnswer { asked_at: began, watch }));
        let mut ledger = locked(&self.0);
        ledger.answers.entry(topic).or_default().extend(good);
        // An instance that fails one topic is asked for the other one, too.
        for failed in asked.iter().filter(|member| !is_good(&member.id)) {
            for answers in ledger.answers.values_mut() {
                answers.remove(&failed.id);
            }
        }
        ledger.repeated.remove(&(service, topic));
    }

    /// The watch on an instance's process, while that runs.
    pub(super) fn watch_of(&self, id: &InstanceId) -> Option<Arc<dyn ProcessWatch>> {
        locked(&self.0).watches.get(id).filter(|watch| watch.is_running()).cloned()
    }

    pub(super) fn add_watch(&self, id: &InstanceId, watch: &Arc<dyn ProcessWatch>) {
        locked(&self.0).watches.insert(id.clone(), Arc::clone(watch));
    }

    pub(super) fn can_watch(&self, host: &HostName) -> bool {
        !locked(&self.0).without_watch.contains(host)
    }

    pub(super) fn note_host_without_watch(&self, host: &HostName) {
        locked(&self.0).without_watch.insert(host.clone());
    }
}
