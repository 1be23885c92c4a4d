//! The test cases of a module: `modules/NAME/tests/*.kdl`.

use super::Name;
use crate::diag::{Span, Spanned};
use serde_json::{Map, Value as Json};

/// A small platform, what its services answer, and what the module must make of that.
#[derive(Debug, Clone)]
pub struct ModuleCase {
    /// What it shows, in words.
    pub name: Spanned<String>,
    /// The folder of its file. The files that its declaration names are there.
    pub folder: String,
    /// The text of its `cluster.kdl`.
    pub declaration: String,
    /// The `cluster.kdl` that the hosts were converged to before.
    pub before: Option<String>,
    /// Hosts and instances that refuse connections.
    pub down: Vec<Spanned<String>>,
    /// The names of the module's `find`s that match a file in the data.
    pub found: Vec<Name>,
    /// What the instances answer.
    pub answers: Vec<CaseAnswer>,
    /// Parts of the messages with which the declaration is refused. Without any it must be accepted.
    pub refused: Vec<Spanned<String>>,
    /// What must be true of an accepted declaration.
    pub expectations: Vec<Expectation>,
}

/// What instances answer.
#[derive(Debug, Clone)]
pub struct CaseAnswer {
    /// The host or instance that gives it; `None`: all that have none of their own.
    pub on: Option<Spanned<String>>,
    /// The answer.
    pub content: AnswerContent,
}

/// An answer of one protocol.
#[derive(Debug, Clone)]
pub enum AnswerContent {
    /// To an HTTP request, a line over TCP, or a program.
    Text {
        /// A part of the request. Of several answers that fit, the one with the longest part is given.
        to: String,
        /// The HTTP status or the exit code; `None`: a success.
        status: Option<i64>,
        /// HTTP headers.
        headers: Map<String, Json>,
        /// The text, a template over the names of the instance that answers.
        text: String,
    },
    /// To every request of the brokers' protocol.
    Metadata(GivenMetadata),
}

/// The state of a cluster of brokers.
#[derive(Debug, Clone, Default)]
pub struct GivenMetadata {
    /// The ids of the registered brokers.
    pub brokers: Vec<i64>,
    /// The id of the controller; -1: there is none.
    pub controller: i64,
    /// All partitions.
    pub partitions: Vec<GivenPartition>,
    /// The quorum of controllers.
    pub quorum: Option<GivenQuorum>,
    /// The newest version of each request, by its number.
    pub apis: Map<String, Json>,
    /// The configuration of the broker.
    pub configs: Map<String, Json>,
    /// What differs from the declared topics or permissions.
    pub differences: Vec<String>,
}

/// A partition with its replicas.
#[derive(Debug, Clone)]
pub struct GivenPartition {
    /// Its topic.
    pub topic: String,
    /// Its number.
    pub number: i64,
    /// The id of its leader; -1: there is none.
    pub leader: i64,
    /// The brokers with a replica.
    pub replicas: Vec<i64>,
    /// Those that are in sync.
    pub in_sync: Vec<i64>,
    /// `min.insync.replicas` of its topic.
    pub min_in_sync: i64,
}

/// A quorum of controllers.
#[derive(Debug, Clone)]
pub struct GivenQuorum {
    /// The id of its leader; -1: there is none.
    pub leader: i64,
    /// The ids of its voters.
    pub voters: Vec<i64>,
    /// The ids of members without a vote.
    pub observers: Vec<i64>,
    /// Members that the leader last heard a minute ago.
    pub silent: Vec<i64>,
    /// Members that the leader has never heard.
    pub unseen: Vec<i64>,
}

/// One thing that must be true.
#[derive(Debug, Clone)]
pub struct Expectation {
    /// The host or instance that it is about; `None`: the module's first instance.
    pub on: Option<Spanned<String>>,
    /// What must be true.
    pub expected: Expected,
    /// Place in the case's file.
    pub span: Span,
}

/// The kinds of expectations.
#[derive(Debug, Clone)]
pub enum Expected {
    /// A rendered file of the instance, or of one of its jobs. `text` is `None` if the file must not exist.
    File {
        /// Its path, or the end of an absolute one.
        path: String,
        /// The job.
        job: Option<Name>,
        /// What it has.
        text: Option<ExpectedText>,
    },
    /// The commands and the environment of the instance, or of one of its jobs.
    Command {
        /// The job.
        job: Option<Name>,
        /// What they have.
        text: ExpectedText,
    },
    /// Attributes of the instance's first endpoint.
    Exports(Map<String, Json>),
    /// The plan from `before` to the declaration, as `esplan` prints it.
    Plan(ExpectedText),
    /// The lines of `esplan status`.
    Status(ExpectedText),
    /// `ready`, `healthy` or `converged`.
    Gate(CaseGate, ExpectedVerdict),
    /// A rule of `safe-to-stop`, `drain`, a phase or `upgrade`.
    Rule(Name, ExpectedVerdict),
    /// Whether the instance changes last.
    Leads(bool),
    /// The value that a setting is read as.
    Reads(Name, Json),
    /// The request that writes a value of a setting, and whether the write succeeds.
    Writes {
        /// The setting.
        setting: Name,
        /// The value.
        value: Json,
        /// What the requests have.
        request: ExpectedText,
        /// Whether it succeeds.
        verdict: ExpectedVerdict,
    },
    /// Whether a setting is as `settled` wants it.
    Settled(Name, bool),
    /// What a drain sends and finds.
    Drain {
        /// How many items are left on the instance.
        left: u64,
        /// A part of the reason why they stay.
        says: Option<String>,
        /// What the requests that start the drain have.
        request: ExpectedText,
    },
    /// Whether a process with this configuration file can be adopted.
    Adopt(String, ExpectedVerdict),
}

/// A gate, by its name in modules.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "the names are those of the gates")]
pub enum CaseGate {
    Ready,
    Healthy,
    Converged,
}

impl CaseGate {
    /// All gates by their names.
    pub const WORDS: [(&str, Self); 3] =
        [("ready", Self::Ready), ("healthy", Self::Healthy), ("converged", Self::Converged)];
}

/// The verdict of a gate or rule.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ExpectedVerdict {
    /// It holds.
    Holds,
    /// It fails, and its message has this text. Without the text, a condition that can't be evaluated would pass.
    Fails(String),
}

/// What a text has and lacks.
#[derive(Debug, Clone, Default)]
pub struct ExpectedText {
    /// Parts that it has.
    pub has: Vec<String>,
    /// Parts that it lacks.
    pub lacks: Vec<String>,
    /// Settings as the service reads them, each with its value or the items of its list; `None`: it is not set.
    pub settings: Vec<(String, Option<Vec<String>>)>,
}
