//! The events of an apply, as one stream of data.

use super::{ApplyOutcome, EventSubject, FailureReport};
use crate::model::{HostName, InstanceId, ServiceName, ZoneName, size_in_words};
use crate::plan::{ActionKind, StepId};
use serde::{Serialize, Serializer};
use std::time::Duration;

/// One event.
#[derive(Debug, Clone, Serialize)]
pub struct Event {
    /// Time since the apply began.
    #[serde(serialize_with = "millis")]
    pub at: Duration,
    /// What happened.
    #[serde(flatten)]
    pub what: EventKind,
}

/// The kinds of events.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "kebab-case", tag = "event")]
#[expect(missing_docs, reason = "the line of a variant says what its fields are")]
pub enum EventKind {
    /// All locks are held; this many steps follow.
    Began { run: String, steps: usize, hosts: Vec<HostName> },
    /// A step begins.
    StepBegan { step: StepId, subject: EventSubject },
    /// One action of a step begins (`stop`, `switch`, `start`, `await ready`, …).
    ActionBegan { step: StepId, subject: EventSubject, action: ActionKind },
    /// The action succeeded.
    ActionEnded {
        step: StepId,
        subject: EventSubject,
        action: ActionKind,
        #[serde(serialize_with = "millis")]
        took: Duration,
    },
    /// A step waits until `what` is true of the subject; `says` is the last answer. With `progress`, the limit counts from
    /// the last progress, and `waited` may be longer.
    Waiting {
        step: StepId,
        subject: EventSubject,
        what: String,
        says: String,
        #[serde(serialize_with = "millis")]
        waited: Duration,
        #[serde(serialize_with = "millis")]
        limit: Duration,
        #[serde(skip_serializing_if = "Option::is_none")]
        progress: Option<WaitProgress>,
    },
    /// An operation failed and is tried again.
    Retrying { subject: EventSubject, why: String, attempt: u32, of: u32 },
    /// The next instance of a batch was chosen.
    Picked { step: StepId, instance: InstanceId, why: String },
    /// These instances were judged safe to stop together, and their stops begin.
    Wave { step: StepId, service: ServiceName, zone: Option<ZoneName>, instances: Vec<InstanceId> },
    /// Only `stopping` instances go in the next wave: for all `of` them `rule` does not hold, and `says` why.
    Split {
        step: StepId,
        service: ServiceName,
        zone: Option<ZoneName>,
        stopping: usize,
        of: usize,
        rule: String,
        says: String,
    },
    /// These hosts have their turn in a maintenance.
    Turn { hosts: Vec<HostName>, why: String },
    /// The command of a maintenance has printed these lines.
    Printed { step: StepId, subject: EventSubject, lines: Vec<String> },
    /// A step succeeded.
    StepEnded {
        step: StepId,
        subject: EventSubject,
        #[serde(serialize_with = "millis")]
        took: Duration,
    },
    /// A warning; the run goes on.
    Warned { subject: EventSubject, text: String },
    /// A step failed.
    Failed { step: StepId, bundle: Box<FailureReport> },
    /// A failed instance goes back to its previous generation.
    RollingBack { instance: InstanceId },
    /// It runs its previous generation and is healthy again.
    RolledBack { instance: InstanceId },
    /// The operator asked to stop.
    Interrupting { forced: bool },
    /// The end.
    Ended { outcome: Box<ApplyOutcome> },
}

/// How far the work is that a step waits for.
#[derive(Debug, Clone, Serialize)]
pub struct WaitProgress {
    /// The time since the last progress, or since the wait began.
    #[serde(serialize_with = "millis")]
    pub idle: Duration,
    /// What is left.
    pub left: Vec<MeasuredWork>,
    /// How long that takes at the rates so far.
    #[serde(serialize_with = "optional_millis")]
    pub time_left: Option<Duration>,
}

/// The work of one unit.
#[derive(Debug, Clone, Serialize)]
pub struct MeasuredWork {
    /// What is counted, in the singular.
    pub unit: String,
    /// How much is left.
    pub left: u64,
    /// The mean rate so far; `None` before the first progress.
    pub per_hour: Option<u64>,
}

impl MeasuredWork {
    /// An amount of this unit in words: `1.5 GiB`, `3 shards`.
    pub fn amount(&self, amount: u64) -> String {
        match self.unit.as_str() {
            "byte" => size_in_words(amount),
            unit if amount == 1 => format!("1 {unit}"),
            unit => format!("{amount} {unit}s"),
        }
    }

    pub(crate) fn time_left(&self) -> Option<Duration> {
        let seconds = (u128::from(self.left) * 3600).checked_div(self.per_hour?.into())?;
        u64::try_from(seconds).ok().map(Duration::from_secs)
    }
}

#[expect(clippy::ref_option, reason = "serde passes a reference to the field")]
fn optional_millis<S: Serializer>(value: &Option<Duration>, serializer: S) -> Result<S::Ok, S::Error> {
    match value {
        Some(value) => millis(value, serializer),
        None => serializer.serialize_none(),
    }
}

/// Durations as whole milliseconds.
fn millis<S: Serializer>(value: &Duration, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_u64(u64::try_from(value.as_millis()).unwrap_or(u64::MAX))
}

/// A duration in messages: `90s`, `0.5s`.
pub(crate) fn seconds(duration: Duration) -> String {
    if duration.subsec_millis() == 0 {
        format!("{}s", duration.as_secs())
    } else {
        format!("{:.1}s", duration.as_secs_f64())
    }
}
