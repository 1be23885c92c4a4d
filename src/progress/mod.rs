//! Shows the executor's events: as plain lines for logs and pipes, as live lines for terminals, as JSON lines for
//! programs. Text of hosts and services is escaped.

mod brief;
mod eta;
mod failure_digest;
mod json;
mod lines;
mod parts;
mod plain;
mod reminder;
mod report;
mod terminal;
mod waits;

pub use brief::BriefLines;
pub use eta::Eta;
pub use lines::{failure, outcome};
pub use report::RunReport;

use crate::apply::{Event, EventKind};
use std::io::Write;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::Instant;

/// How often the terminal is updated when nothing happens.
const REFRESH: Duration = Duration::from_millis(500);

/// How progress is shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProgressStyle {
    /// One line for each important event.
    Plain,
    /// The same lines, and below them a live line for each host, instance or service that changes now.
    Terminal,
    /// Only problems and the outcome.
    Quiet,
}

/// Shows events until the sender is gone. The last lines are the slowest waits and the outcome. Lines go to `out`, live
/// lines to standard error, and each event as a line of JSON to `json`. `eta` is for live lines. Without `brief` each
/// action has a line. Returns the report of the run.
pub async fn run(
    mut events: mpsc::Receiver<Event>,
    style: ProgressStyle,
    out: &mut (dyn Write + Send),
    mut json: Option<&mut (dyn Write + Send)>,
    mut eta: Option<Eta>,
    brief: Option<BriefLines>,
) -> RunReport {
    let mut report = RunReport::default();
    let mut waits = waits::Waits::default();
    let mut plain = plain::PlainLines::new(style == ProgressStyle::Quiet, brief);
    // The time of the last event in the run, and on this clock.
    let mut last = (Duration::ZERO, Instant::now());
    let mut live = (style == ProgressStyle::Terminal).then(terminal::LiveLines::new);
    loop {
        let event = match tokio::time::timeout(REFRESH, events.recv()).await {
            Ok(Some(event)) => event,
            Ok(None) => break,
            Err(_) => {
                match &mut live {
                    Some(live) => live.refresh(eta.as_ref()),
                    None => plain::write(&plain.tick(last.0 + last.1.elapsed()), out),
                }
                continue;
            }
        };
        last = (event.at, Instant::now());
        if let Some(eta) = &mut eta {
            eta.see(&event);
        }
        if let Some(json) = json.as_deref_mut() {
            json::write(&json::line(&event), json);
        }
        waits.see(&event);
        report.see(&event);
        let mut lines = plain.lines(&event);
        if matches!(event.what, EventKind::Ended { .. }) && style != ProgressStyle::Quiet {
            lines.splice(0..0, waits.line());
        }
        match &mut live {
            Some(live) => live.show(&event, &lines, out, eta.as_ref()),
            None => plain::write(&[plain.tick(event.at), lines].concat(), out),
        }
    }
    if let Some(mut live) = live {
        live.end();
    }
    report
}
