//! Questions of one look that need the same answer: the request for it is sent once.

use super::answer::{Answer, ProbeError};
use super::exchange::Exchange;
use super::request::ProbeRequest;
use crate::model::{InstanceId, Parse};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::OnceCell;

/// The requests in flight. A question that needs the same answer meanwhile waits for it; a later one is sent anew.
///
/// Only for requests that change nothing, and not during changes: an answer may be as old as the first of its questions.
#[derive(Default)]
pub(super) struct SharedAnswers(Mutex<Vec<Arc<SharedRequest>>>);

struct SharedRequest {
    instance: InstanceId,
    request: ProbeRequest,
    parse: Parse,
    within: Duration,
    answer: OnceCell<Result<Answer, ProbeError>>,
}

impl SharedAnswers {
    /// Sends the request, unless it is on its way already.
    pub(super) async fn answer(&self, exchange: &Exchange<'_>, request: &ProbeRequest) -> Result<Answer, ProbeError> {
        let shared = self.request(exchange, request);
        let answer = shared.answer.get_or_init(|| exchange.answer(request)).await.clone();
        self.requests().retain(|other| !Arc::ptr_eq(other, &shared));
        answer
    }

    fn request(&self, exchange: &Exchange<'_>, request: &ProbeRequest) -> Arc<SharedRequest> {
        let Exchange { target, parse, within, .. } = *exchange;
        let mut requests = self.requests();
        let is_same = |other: &&Arc<SharedRequest>| {
            other.instance == target.instance.id
                && other.request == *request
                && (other.parse, other.within) == (parse, within)
        };
        if let Some(known) = requests.iter().find(is_same) {
            return Arc::clone(known);
        }
        let (instance, request) = (target.instance.id.clone(), request.clone());
        let new = Arc::new(SharedRequest { instance, request, parse, within, answer: OnceCell::new() });
        requests.push(Arc::clone(&new));
        new
    }

    fn requests(&self) -> MutexGuard<'_, Vec<Arc<SharedRequest>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
