//! Probes that a command of the operator fills in.

use super::answer::{AnswerLimit, MAX_VALUES};
use super::services::Prober;
use super::values::ERROR;
use crate::desired::Instance;
use crate::inventory::printable;
use crate::model::ValueProbe;
use serde::de::DeserializeOwned;
use serde_json::Value;

/// Why a request has no value, as one safe line.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct RequestFailure(String);

impl RequestFailure {
    /// Whether a request for less may succeed.
    pub fn is_too_large(&self) -> bool {
        [AnswerLimit::Bytes, AnswerLimit::Values].iter().any(|limit| self.0.contains(&format!("more than {limit}")))
    }
}

impl Prober {
    /// The value of an instance's probe whose texts see `request`. Secrets are not masked in it.
    pub async fn requested<T: DeserializeOwned>(
        &self,
        instance: &Instance,
        question: &ValueProbe,
        request: Value,
    ) -> Result<T, RequestFailure> {
        let (_, mut scope) = self.scope_of(&instance.id).map_err(RequestFailure)?;
        scope.names.insert("request".to_owned(), request);
        let result = scope.judge_for(&question.probe, &question.value.0).await;
        let context = result.context.filter(|_| result.verdict.holds()).ok_or(RequestFailure(result.verdict.says))?;
        // Log lines are few values with many bytes, so they get the limits of the largest answer.
        let value = context.with_answer([], MAX_VALUES).eval(&question.value.0).map_err(|error| error.to_string());
        value.and_then(|value| serde_json::from_value(value).map_err(|error| error.to_string())).map_err(|why| {
            RequestFailure(printable(&format!("{}; no value can be read from that: {why}", result.answer_text), ERROR))
        })
    }
}
