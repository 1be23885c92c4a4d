//! Earlier runs, from the journals on the hosts, and how long their actions took.
//!
//! Every host has the journal of what a run did there. The history needs no controller and no particular host.

mod durations;
mod forecast;
mod journal;
mod record;
mod run;

pub use durations::{about, durations, typical};
pub use forecast::{Forecast, StepProgress, TimeLeft, instances};
pub use journal::{Header, Journal, JournalEntry, JournalText, Recorded};
pub use record::{HeartbeatCount, JournalRecord, TOOL_RUN_ENDING};
pub use run::{PastRun, PastStep, runs};

#[cfg(test)]
mod tests;
