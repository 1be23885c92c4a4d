//! The answer of a service, as data for expressions and as a few words for messages.

use super::dial::DialError;
use crate::expr::ExprError;
use crate::expr::SharedValue;
use crate::inventory::{Doubt, Truth, printable};
use crate::model::Parse;
use serde_json::{Map, Value, json};
use std::borrow::Cow;
use std::error::Error;
use std::io;
use std::sync::Arc;
use std::time::Duration;

/// Largest answer over HTTP or the Kafka protocol. A table of 200,000 shards has 28 MiB.
pub(super) const MAX_BYTES: usize = 64 << 20;

/// Most values in an answer; they decide how much memory it takes. That table has 1.4 million.
pub(super) const MAX_VALUES: usize = 4_000_000;

/// Most partitions in an answer of the Kafka protocol.
pub(super) const MAX_PARTITIONS: usize = 500_000;

/// Longest excerpt of an answer in a message, in characters.
const EXCERPT: usize = 240;

/// Longest explanation of why an instance can't be probed, in characters.
const EXPLAINED: usize = 400;

/// Most of `text` that is kept beside a JSON `body`, in bytes: expressions then use the body.
const TEXT_BESIDE_BODY: usize = 64 << 10;

/// One answer. Its clones share what may be large.
#[derive(Debug, Clone, Default)]
pub(super) struct Answer {
    /// HTTP status or exit code.
    pub(super) status: Option<i64>,
    /// HTTP headers, names in lower case.
    pub(super) headers: Option<Map<String, Value>>,
    /// The text.
    pub(super) text: Arc<str>,
    /// The JSON in it.
    pub(super) body: Option<SharedValue>,
    /// The JSON of the request that followed.
    pub(super) also: Option<SharedValue>,
    /// The pairs in it.
    pub(super) kv: Option<SharedValue>,
    /// Standard error of a program, for messages.
    pub(super) stderr: String,
    /// About how many values it has.
    pub(super) size: usize,
}

impl Answer {
    /// An answer that is only this small `body`.
    pub(super) fn of_body(body: &Value) -> Self {
        Self { body: Some(SharedValue::new(body)), ..Self::default() }
    }

    /// Reads the text of an answer as the probe declares. `may_be_json`: with `Parse::Auto`, JSON is tried.
    pub(super) fn read(self, bytes: &[u8], parse: Parse, may_be_json: bool) -> Self {
        let body = match parse {
            Parse::Json => SharedValue::from_json(bytes),
            Parse::Auto if may_be_json => SharedValue::from_json(bytes),
            _ => None,
        };
        let kept = if body.is_some() { &bytes[..bytes.len().min(TEXT_BESIDE_BODY)] } else { bytes };
        let text: Arc<str> = String::from_utf8_lossy(kept).into();
        let kv = (parse == Parse::KeyValue).then(|| SharedValue::new(&pairs(&text).into()));
        Self { text, body, kv, size: count_values(bytes), ..self }
    }

    /// This answer with that of the request that followed it. If the second one is no success, only it counts.
    pub(super) fn followed_by(self, second: Self) -> Self {
        if second.is_plain_success() {
            Self { also: second.body, size: self.size + second.size, ..self }
        } else {
            second
        }
    }

    /// Whether the service reports that it can't serve now: a server error, or 429 of one that is overloaded.
    pub(super) fn is_unavailable(&self) -> bool {
        self.headers.is_some() && self.status.is_some_and(|status| status == 429 || status >= 500)
    }

    /// Whether the shell could not find or execute the program.
    pub(super) const fn was_not_run(&self) -> bool {
        self.headers.is_none() && matches!(self.status, Some(126 | 127))
    }

    /// Whether it is a success by its status or exit code.
    pub(super) fn is_plain_success(&self) -> bool {
        match (self.status, &self.headers) {
            (Some(status), Some(_)) => (200..300).contains(&status),
            (Some(code), None) => code == 0,
            (None, _) => true,
        }
    }

    /// The names that expressions see; only those that this answer has.
    pub(super) fn names(&self) -> impl Iterator<Item = (String, SharedValue)> + use<> {
        let parts = [
            ("status", self.status.map(SharedValue::from)),
            ("headers", self.headers.clone().map(|headers| SharedValue::new(&headers.into()))),
            ("body", self.body.clone()),
            ("also", self.also.clone()),
            ("kv", self.kv.clone()),
            ("text", Some(Arc::clone(&self.text).into())),
        ];
        parts.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?)))
    }

    /// The status with a space before it, or nothing: ` 200`.
    pub(super) fn code(&self) -> String {
        self.status.map_or_default(|status| format!(" {status}"))
    }

    /// A short excerpt that is safe for a terminal: `200 {"status":"yellow"…`.
    pub(super) fn excerpt(&self) -> String {
        let status = self.status.map_or_default(|status| format!("{status} "));
        let text: &str = if self.text.is_empty() { &self.stderr } else { &self.text };
        let content: Cow<'_, str> = match (text.trim(), &self.body) {
            // In one line. A character has at most four bytes.
            (_, Some(body)) => Cow::Owned(body.beginning(4 * (EXCERPT + 2))),
            ("", None) => "nothing".into(),
            (text, None) => text.into(),
        };
        format!("{status}{}", printable(&content, EXCERPT))
    }
}

/// At least as many as the values of JSON, or the lines of another text.
pub(super) fn count_values(bytes: &[u8]) -> usize {
    bytes.iter().filter(|byte| matches!(byte, b',' | b'[' | b'{' | b'\n')).count() + 1
}

/// An entry of `answers`: every name is there, so that a list with members that did not answer can be filtered.
pub(super) fn entry(instance: &str, outcome: &Result<Answer, ProbeError>) -> SharedValue {
    let error = outcome.as_ref().err().map(ToString::to_string);
    let defaults = [
        ("instance", json!(instance)),
        ("error", json!(error)),
        ("status", Value::Null),
        ("headers", json!({})),
        ("text", json!("")),
        ("body", Value::Null),
        ("kv", json!({})),
    ];
    let defaults = defaults.into_iter().map(|(name, value)| (name.to_owned(), SharedValue::new(&value)));
    SharedValue::map(defaults.chain(outcome.iter().flat_map(Answer::names)))
}

/// Lines of `key: value`, `key=value`, `key<tab>value` or `key value`, by whichever separator comes first. Comments
/// and lines without a separator are left out; of a key that comes twice the last value counts.
fn pairs(text: &str) -> Map<String, Value> {
    let split = |line: &str| {
        let at = line.find([':', '=', '\t']).or_else(|| line.find(' '))?;
        let (key, value) = (line[..at].trim(), line[at + 1..].trim());
        (!key.is_empty()).then(|| (key.to_owned(), Value::from(value)))
    };
    text.lines().map(str::trim).filter(|line| !line.starts_with('#')).filter_map(split).collect()
}

/// Why there is no answer. Every message is one safe line.
#[derive(Debug, Clone, thiserror::Error)]
pub(super) enum ProbeError {
    /// An instance answers and can't be probed: it rejects our credentials, or its certificate is not valid.
    #[error("{}", printable(.0, EXPLAINED))]
    Unknown(String),
    /// The certificate of an instance with `tls` has expired, so no client can connect to it.
    #[error("its certificate has expired")]
    Expired,
    /// The connection was lost.
    #[error("the connection was lost: {}", printable(&.0.to_string(), EXCERPT))]
    Lost(Arc<dyn Error + Send + Sync>),
    /// Not reached.
    #[error("{}", printable(&.0.to_string(), EXCERPT))]
    Dial(#[from] DialError),
    /// The limit has passed.
    #[error("no complete answer within {} ms", .0.as_millis())]
    TooLong(Duration),
    /// Too large.
    #[error("the answer has more than {0}, which is the most that es_cluster reads")]
    TooLarge(AnswerLimit),
    /// The answer breaks the protocol.
    #[error("not an answer of this protocol: {}", printable(.0, EXCERPT))]
    Garbage(String),
    /// The instance refuses the request.
    #[error("the request was refused: {}", printable(.0, EXCERPT))]
    Refused(String),
    /// The request can't be made.
    #[error("the request can't be made: {}", printable(.0, EXCERPT))]
    Request(String),
}

/// The limit that an answer exceeds.
#[derive(Debug, Clone, Copy, thiserror::Error)]
pub(super) enum AnswerLimit {
    #[error("{} MiB", MAX_BYTES >> 20)]
    Bytes,
    #[error("{} million values", MAX_VALUES / 1_000_000)]
    Values,
    #[error("{},000 partitions", MAX_PARTITIONS / 1000)]
    Partitions,
}

impl ProbeError {
    pub(super) fn lost(cause: io::Error) -> Self {
        Self::Lost(Arc::new(cause))
    }

    /// A template or an expression has failed. Its text is left out: with its `let`s it can fill a screen.
    pub(super) fn of_module(error: &ExprError) -> Self {
        Self::Request(format!("an expression of its module fails: {error}"))
    }

    /// What it shows of the instance. Silence, or a failure on the way there, is no evidence against it.
    pub(super) const fn truth(&self) -> Truth {
        match self {
            Self::Unknown(_) => Truth::Unknown(Doubt::Rejected),
            Self::TooLong(_) | Self::Dial(DialError::TooLong(_) | DialError::Unreachable(_) | DialError::Failed(_)) => {
                Truth::Unknown(Doubt::Unanswered)
            }
            Self::Dial(DialError::Refused | DialError::TooMuch(_))
            | Self::Expired
            | Self::Lost(_)
            | Self::TooLarge(_)
            | Self::Garbage(_)
            | Self::Refused(_)
            | Self::Request(_) => Truth::Fails,
        }
    }

    /// Whether an instance answers that can't be probed.
    pub(super) const fn is_unknown(&self) -> bool {
        matches!(self, Self::Unknown(_))
    }
}

#[cfg(test)]
mod tests {
    use super::{Answer, pairs};
    use crate::model::Parse;
    use serde_json::json;

    #[test]
    fn pairs_are_read_in_every_common_form() {
        let text =
            "version: 3.4, built on 03/23 10:13\nstate\tleader\na=b:c\nrole:master\r\n# note: no\nfree 12\n:x\nalone\n";
        let expected = json!({
            "version": "3.4, built on 03/23 10:13", "state": "leader", "a": "b:c", "role": "master", "free": "12",
        });
        assert_eq!(serde_json::Value::Object(pairs(text)), expected);
    }

    #[test]
    fn an_excerpt_is_short_and_safe() {
        let answer = Answer { status: Some(200), ..Answer::default() };
        assert_eq!(answer.clone().read(b"{\n \"a\" : 1 }", Parse::Auto, true).excerpt(), r#"200 {"a":1}"#);
        assert_eq!(answer.clone().read(b"\x1b[2J\n", Parse::Auto, true).excerpt(), r"200 \u{1b}[2J");
        assert_eq!(answer.clone().read(b"", Parse::Auto, true).excerpt(), "200 nothing");
        assert!(answer.read(&[b'x'; 9000], Parse::Auto, true).excerpt().chars().count() < 260);
    }

    #[test]
    fn deeply_nested_json_is_not_parsed() {
        let deep = "[".repeat(100_000);
        assert!(Answer::default().read(deep.as_bytes(), Parse::Json, false).body.is_none());
    }
}
