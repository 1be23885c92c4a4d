//! How a step and an apply ended, and what that means for the exit code.

use super::FailureReport;
use crate::history::HeartbeatCount;
use crate::model::{HostName, InstanceId};
use serde::Serialize;

/// How an apply ended.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[must_use = "the outcome decides the exit code"]
pub struct ApplyOutcome {
    /// The way it ended.
    pub end: RunEnd,
    /// Steps that were done.
    pub done: usize,
    /// Steps of the plan.
    pub steps: usize,
    /// Instances that were rolled back and are healthy again.
    pub rolled_back: Vec<InstanceId>,
    /// What the run has cost the flow of the platform, if it has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub heartbeats: Option<HeartbeatReport>,
}

/// The heartbeats of a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct HeartbeatReport {
    /// The figures.
    #[serde(flatten)]
    pub count: HeartbeatCount,
    /// The hosts whose heartbeats are missing or unknown, in words.
    pub notes: Vec<String>,
}

/// The ways to end.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case", tag = "end")]
#[expect(missing_docs, reason = "the line of a variant says what its fields are")]
pub enum RunEnd {
    /// Everything was done, or there was nothing to do.
    Done,
    /// The plan has refusals without a waiver, or the independent check found violations. Nothing was done.
    Refused { why: Vec<String> },
    /// Another run holds a host's lock. Nothing was done.
    Locked { host: HostName, holder: String },
    /// A host could not be reached before anything was done.
    Unreachable { host: HostName, why: String },
    /// A host has changed since the plan was made. Steps on other hosts may have been done.
    Stale { why: String },
    /// The rollout stopped: a gate, an operation, a host.
    Failed { bundle: Box<FailureReport> },
    /// The operator stopped it.
    Interrupted,
    /// A mistake of the caller or of the plan, such as a plan for another cluster. Nothing was done.
    Wrong { why: String },
}

impl ApplyOutcome {
    /// Of a run that has rolled nothing back, and counted no heartbeats.
    pub const fn new(end: RunEnd, done: usize, steps: usize) -> Self {
        Self { end, done, steps, rolled_back: Vec::new(), heartbeats: None }
    }

    /// The exit code of both programs.
    pub const fn exit_code(&self) -> u8 {
        match self.end {
            RunEnd::Done => 0,
            RunEnd::Wrong { .. } => 1,
            RunEnd::Unreachable { .. } => 3,
            RunEnd::Failed { .. } => 4,
            RunEnd::Stale { .. } => 5,
            RunEnd::Locked { .. } => 6,
            RunEnd::Refused { .. } => 7,
            RunEnd::Interrupted => 130,
        }
    }
}

/// How a step ends the run.
#[derive(Debug)]
pub(crate) enum Halt {
    /// It failed.
    Failed(Box<FailureReport>),
    /// A host has changed since the plan was made.
    Stale(String),
    /// The run ends for another reason; this step has disturbed nothing.
    Halted,
}

impl Halt {
    /// Changes the report of a failure.
    pub(crate) fn amended(mut self, amend: impl FnOnce(&mut FailureReport)) -> Self {
        if let Self::Failed(report) = &mut self {
            amend(report);
        }
        self
    }
}

/// The halt that counts among several results: a failure before a stale host, and that before a step that was left out.
pub(crate) fn worst_of(results: impl IntoIterator<Item = Result<(), Halt>>) -> Result<(), Halt> {
    let halts = results.into_iter().filter_map(Result::err);
    halts.min_by_key(|halt| (matches!(halt, Halt::Halted), matches!(halt, Halt::Stale(_)))).map_or(Ok(()), Err)
}

/// What the result of a step would mean for the run.
pub(crate) fn end_of(result: Result<(), Halt>) -> RunEnd {
    match result {
        Ok(()) => RunEnd::Done,
        Err(Halt::Failed(bundle)) => RunEnd::Failed { bundle },
        Err(Halt::Stale(why)) => RunEnd::Stale { why },
        Err(Halt::Halted) => RunEnd::Interrupted,
    }
}
