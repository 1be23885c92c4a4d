//! The values of probes and gates that are one of a few words.

use serde::Serialize;

/// Which instances of the service a probe is sent to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum ProbeOn {
    /// The instance in question.
    SelfInstance,
    /// The first instance of the service that answers.
    Any,
    /// Every instance of the service; each answer must satisfy the expression.
    Each,
    /// The instance that became ready last in this run, or else as `Any`. Its answer counts as that of each instance.
    Latest,
    /// Every instance of the service; one expression checks all answers, as the list `answers`.
    All,
    /// The instance for which `last` of `rolling` holds.
    Leader,
}

impl ProbeOn {
    pub(super) const WORDS: &[(&str, Self)] = &[
        ("self", Self::SelfInstance),
        ("any", Self::Any),
        ("each", Self::Each),
        ("latest", Self::Latest),
        ("all", Self::All),
        ("leader", Self::Leader),
    ];
}

/// How the text of an answer becomes data.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Parse {
    /// `text` alone; for HTTP also `body` when it is JSON.
    #[default]
    Auto,
    /// Lines of `key: value`, `key=value` or `key<blank>value` become the map `kv`.
    KeyValue,
    /// JSON becomes `body`.
    Json,
}

impl Parse {
    pub(super) const WORDS: &[(&str, Self)] = &[("kv", Self::KeyValue), ("json", Self::Json)];
}

/// The verb of an HTTP request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "UPPERCASE")]
#[expect(missing_docs, reason = "the names are HTTP's own")]
pub enum HttpMethod {
    Get,
    Put,
    Post,
    Patch,
    Delete,
}

impl HttpMethod {
    pub(super) const WORDS: &[(&str, Self)] = &[
        ("GET", Self::Get),
        ("PUT", Self::Put),
        ("POST", Self::Post),
        ("PATCH", Self::Patch),
        ("DELETE", Self::Delete),
    ];
}

/// Whose heartbeats an instance carries.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HeartbeatOrigin {
    /// Those of its own host.
    Host,
    /// Those of all hosts.
    All,
}

impl HeartbeatOrigin {
    pub(super) const WORDS: &[(&str, Self)] = &[("host", Self::Host), ("all", Self::All)];
}
