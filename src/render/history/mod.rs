//! Earlier runs: a list of them, and the report of one.

mod list;
mod report;

use super::heartbeats::heartbeat_count;
use super::style::{Style, Tone, wrapped};
use super::words::count;
use crate::history::{PastRun, Recorded};
use crate::inventory::printable;
use crate::model::HostName;
use serde_json::{Value, json};
use std::fmt::Write as _;
use std::time::Duration;

/// Most damaged journals that are listed for one run.
const PROBLEMS: usize = 5;

/// Earlier runs, from the journals that could be read.
#[derive(Debug, Clone, PartialEq, Eq)]
#[must_use = "a history has to be shown"]
pub struct History {
    /// The cluster's name.
    pub cluster: String,
    /// The runs, the newest first.
    pub runs: Vec<PastRun>,
    /// Hosts whose journals could not be read, and why.
    pub unread: Vec<(HostName, String)>,
}

/// How a run ended, in a few words.
fn ended(run: &PastRun) -> String {
    match &run.outcome {
        Some(Recorded { end, exit: 0, .. }) => end.clone(),
        Some(Recorded { end, exit, .. }) => format!("{end} ({exit})"),
        None => "no end recorded".to_owned(),
    }
}

/// `3 of 9 steps in 2m`; `None` without an outcome.
fn done(run: &PastRun) -> Option<String> {
    let Recorded { done, steps, took, .. } = run.outcome.as_ref()?;
    Some(format!("{done} of {} in {}", count(*steps, "step"), took_words(*took)))
}

/// `45 sent, 0 missing, longest delay 12s`; `None` if the run has counted no heartbeats.
fn heartbeats(run: &PastRun) -> Option<String> {
    run.outcome.as_ref()?.heartbeats.as_ref().map(heartbeat_count)
}

/// A duration with tenths where they matter: `0.3s`, `12s`, `1m30s`.
fn took_words(took: Duration) -> String {
    match took.as_millis() {
        0 => "0s".to_owned(),
        millis @ 1..10_000 => format!("{}.{}s", millis / 1000, millis / 100 % 10),
        _ => super::words::duration(took),
    }
}

fn millis(took: Duration) -> u64 {
    u64::try_from(took.as_millis()).unwrap_or(u64::MAX)
}

/// A run as JSON, without its steps.
fn about(run: &PastRun) -> Value {
    let header = run.header.as_ref();
    let waived = header.map_or(&[][..], |header| &header.waived);
    let outcome = run.outcome.as_ref().map(|outcome| {
        let mut fields = json!({
            "end": outcome.end,
            "exit_code": outcome.exit,
            "done": outcome.done,
            "steps": outcome.steps,
            "took": millis(outcome.took),
        });
        if let Some((fields, count)) = fields.as_object_mut().zip(outcome.heartbeats) {
            fields.insert("heartbeats".to_owned(), json!(count));
        }
        fields
    });
    json!({
        "run": run.run,
        "since": header.map(|header| &header.since),
        "who": header.map(|header| &header.who),
        "why": header.map(|header| &header.why),
        "plan": header.map(|header| header.plan),
        "hosts": run.hosts,
        "waived": waived.iter().map(|(name, reason)| json!({ "name": name, "reason": reason })).collect::<Vec<_>>(),
        "outcome": outcome,
        "problems": run.problems,
    })
}

fn unread(history: &History) -> Value {
    history.unread.iter().map(|(host, why)| json!({ "host": host, "why": why })).collect()
}

/// The damaged journals of a run as indented lines.
fn problems(run: &PastRun, style: Style, width: usize) -> String {
    let mut text = String::new();
    for problem in run.problems.iter().take(PROBLEMS) {
        let line = format!("incomplete journal: {problem}");
        _ = writeln!(text, "  {}", style.paint(Tone::Bad, &wrapped(&line, 2, 4, width)));
    }
    let more = run.problems.len().saturating_sub(PROBLEMS);
    if more > 0 {
        _ = writeln!(text, "  and {}", count(more, "more journal"));
    }
    text
}

/// A text as code in a Markdown table, which it can't leave. An empty text is an empty cell.
fn cell(text: impl AsRef<str>) -> String {
    let text: String = text.as_ref().chars().map(|c| if matches!(c, '`' | '|') { '\'' } else { c }).collect();
    let text = printable(&text, 400);
    if text.trim().is_empty() { String::new() } else { format!("`{}`", text.trim()) }
}

fn pretty(value: &Value) -> String {
    super::printable_json(&serde_json::to_string_pretty(value).unwrap_or_default()) + "\n"
}
