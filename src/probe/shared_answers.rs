//! The answers of one look: a request that several of its questions need is sent once, and its answer is decoded once.

use super::answer::{Answer, ProbeError};
use super::dial::DialError;
use super::exchange::Exchange;
use super::request::ProbeRequest;
use super::traffic::Traffic;
use crate::model::{InstanceId, Parse};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::OnceCell;

/// How many values the kept answers may have together: three lists of 200,000 partitions. Further answers are shared only
/// by the questions that wait for them.
const MOST_KEPT: usize = 8_000_000;

/// Only for requests that change nothing, and not across changes: an answer is as old as the first of its questions.
#[derive(Default)]
pub(super) struct SharedAnswers(Mutex<LookRecord>);

#[derive(Default)]
struct LookRecord {
    requests: BTreeMap<InstanceId, Vec<Arc<SharedRequest>>>,
    /// The values in the answers that are kept.
    kept: usize,
    /// Instances that were still silent when another one answered.
    late: BTreeSet<InstanceId>,
}

pub(super) struct SharedRequest {
    request: ProbeRequest,
    parse: Parse,
    within: Duration,
    pub(super) traffic: Arc<Traffic>,
    answer: OnceCell<Result<Answer, ProbeError>>,
}

impl SharedAnswers {
    /// This request as the look knows it. One with a shorter time limit does not stand for it.
    pub(super) fn request(&self, exchange: &Exchange<'_>, request: &ProbeRequest) -> Arc<SharedRequest> {
        let Exchange { target, parse, within, .. } = *exchange;
        let mut record = self.record();
        let requests = record.requests.entry(target.instance.id.clone()).or_default();
        let is_same =
            |other: &&Arc<SharedRequest>| other.request == *request && other.parse == parse && other.within >= within;
        if let Some(known) = requests.iter().find(is_same) {
            return Arc::clone(known);
        }
        let request = request.clone();
        let new = Arc::new(SharedRequest { request, parse, within, traffic: Arc::default(), answer: OnceCell::new() });
        requests.push(Arc::clone(&new));
        new
    }

    /// Sends the request, unless it is on its way or answered.
    pub(super) async fn answer(
        &self,
        exchange: &Exchange<'_>,
        shared: &Arc<SharedRequest>,
    ) -> Result<Answer, ProbeError> {
        let fetch = || async {
            let exchange = Exchange { within: shared.within, ..*exchange };
            let answer = exchange.answer(&shared.request, &shared.traffic).await;
            // An external instance is asked again from another host.
            let is_unreachable = matches!(answer, Err(ProbeError::Dial(DialError::Unreachable(_))));
            let is_kept = !is_unreachable || !exchange.platform.external.contains_key(&exchange.target.instance.id);
            let size = answer.as_ref().map_or(0, |answer| answer.size);
            let mut record = self.record();
            if is_kept && record.kept + size <= MOST_KEPT {
                record.kept += size;
            } else if let Some(requests) = record.requests.get_mut(&exchange.target.instance.id) {
                requests.retain(|other| !Arc::ptr_eq(other, shared));
            }
            answer
        };
        shared.answer.get_or_init(fetch).await.clone()
    }

    pub(super) fn note_late(&self, instance: &InstanceId) {
        self.record().late.insert(instance.clone());
    }

    pub(super) fn is_late(&self, instance: &InstanceId) -> bool {
        self.record().late.contains(instance)
    }

    fn record(&self) -> MutexGuard<'_, LookRecord> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
