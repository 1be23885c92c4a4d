//! The answers of a module's test case, in place of those of running services.

use super::answer::{Answer, ProbeError};
use super::dial::DialError;
use super::kafka;
use super::request::ProbeRequest;
use crate::desired::Instance;
use crate::inventory::Verdict;
use crate::model::{AnswerContent, CaseAnswer, InstanceId, Parse, Probe};
use std::cmp::Reverse;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// How the message begins for a request that a case does not answer.
const NO_ANSWER: &str = "the case has no";

/// Answers probes as a case describes it, and records what was asked.
#[derive(Debug)]
pub struct GivenAnswers {
    answers: Vec<CaseAnswer>,
    down: Vec<String>,
    record: Mutex<ProbeRecord>,
}

/// What happened to the probes of a case.
#[derive(Debug, Default)]
pub struct ProbeRecord {
    /// The requests, in full.
    pub requests: Vec<String>,
    /// Why requests got no answer although their instance is not down: mistakes of the case.
    pub unanswered: Vec<String>,
    /// Why requests could not be rendered: mistakes of the module.
    pub unrendered: Vec<String>,
    /// Each probe whose answer was judged, with the verdict.
    pub judged: Vec<(Probe, Verdict)>,
}

/// Whether a case means this instance by a name: that of its host, of its role, or its own.
pub fn is_named(instance: &InstanceId, name: &str) -> bool {
    instance.host.as_str() == name || instance.role.as_str() == name || instance.to_string() == name
}

impl GivenAnswers {
    /// `now` in the expressions of every case, in milliseconds: 2026-01-01T00:00:00Z.
    pub const NOW: u64 = 1_767_225_600_000;

    /// `down` are the names of instances that refuse connections.
    pub fn new(answers: Vec<CaseAnswer>, down: Vec<String>) -> Self {
        Self { answers, down, record: Mutex::default() }
    }

    /// Whether an instance refuses connections.
    pub fn is_down(&self, instance: &InstanceId) -> bool {
        self.down.iter().any(|name| is_named(instance, name))
    }

    /// Whether a probe has failed with this message because the case has no answer for it.
    pub fn is_missing(failure: &str) -> bool {
        failure.contains(NO_ANSWER)
    }

    /// What happened since the last call.
    pub fn take_record(&self) -> ProbeRecord {
        std::mem::take(&mut self.record())
    }

    pub(super) fn judged(&self, probe: &Probe, verdict: &Verdict) {
        self.record().judged.push((probe.clone(), verdict.clone()));
    }

    pub(super) fn note_unrendered(&self, error: &ProbeError) {
        self.record().unrendered.push(error.to_string());
    }

    /// Like [`super::exchange::Exchange::answer`].
    pub(super) fn answer(
        &self,
        instance: &Instance,
        request: &ProbeRequest,
        parse: Parse,
    ) -> Result<Answer, ProbeError> {
        if self.is_down(&instance.id) {
            return Err(DialError::Refused.into());
        }
        let in_full = request.in_full();
        self.record().requests.push(in_full.clone());
        let answer = self.find(instance, request, &in_full, parse).map_err(|why| {
            self.record().unanswered.push(format!("{}: {why}", instance.id));
            ProbeError::Request(why)
        })?;
        let Some(further) = request.further().filter(|_| answer.is_plain_success()) else { return Ok(answer) };
        Ok(answer.followed_by(self.answer(instance, &further, parse)?))
    }

    fn find(&self, instance: &Instance, request: &ProbeRequest, in_full: &str, parse: Parse) -> Result<Answer, String> {
        let fit = |answer: &CaseAnswer| match (&answer.content, request) {
            (AnswerContent::Metadata(_), ProbeRequest::Kafka { .. }) => Some(0),
            (AnswerContent::Metadata(_), _) | (_, ProbeRequest::Kafka { .. }) => None,
            (AnswerContent::Text { to, .. }, _) => in_full.contains(to.as_str()).then_some(to.len()),
        };
        let own =
            self.answers.iter().filter(|answer| answer.on.as_ref().is_none_or(|name| is_named(&instance.id, name)));
        let fitting = own.filter_map(|answer| {
            Some(((Reverse(answer.distance), fit(answer)?, answer.on.is_some()), &answer.content))
        });
        match (fitting.max_by_key(|(rank, _)| *rank).map(|(_, content)| content), request) {
            (Some(AnswerContent::Metadata(metadata)), ProbeRequest::Kafka { port, extras }) => {
                Ok(Answer::of_body(&kafka::given_body(metadata, *port, extras)))
            }
            (Some(AnswerContent::Text { status, headers, text, .. }), _) => {
                let text =
                    instance.context.render(text).map_err(|error| format!("the answer can't be rendered: {error}"))?;
                let is_http = matches!(request, ProbeRequest::Http { .. });
                let headers = headers.iter().map(|(name, value)| (name.to_lowercase(), value.clone()));
                let status = match request {
                    ProbeRequest::Http { .. } => Some(status.unwrap_or(200)),
                    ProbeRequest::Exec { .. } => Some(status.unwrap_or(0)),
                    _ => None,
                };
                let answer = Answer { status, headers: is_http.then(|| headers.collect()), ..Answer::default() };
                Ok(answer.read(text.as_bytes(), parse, is_http))
            }
            (_, ProbeRequest::Kafka { .. }) => Err(format!("{NO_ANSWER} `metadata`")),
            _ => Err(format!("{NO_ANSWER} `answer` to `{}`", in_full.trim_end())),
        }
    }

    fn record(&self) -> MutexGuard<'_, ProbeRecord> {
        self.record.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
