//! What a run tells, as data: its events, its failures and its outcome.

mod events;
mod failure;
mod outcome;
mod step_error;
mod subject;

pub(crate) use events::seconds;
pub use events::{Event, EventKind, MeasuredWork, WaitProgress};
pub use failure::FailureReport;
pub(crate) use failure::{ALL_DONE, NOTHING_ELSE};
pub use outcome::{ApplyOutcome, HeartbeatReport, RunEnd};
pub(crate) use outcome::{Halt, end_of, worst_of};
pub(crate) use step_error::{Cause, Expiry, StepError, StepWork};
pub use subject::EventSubject;
