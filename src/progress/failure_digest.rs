//! The report of a failure in a few lines.

use crate::apply::{EventSubject, FailureReport};
use crate::inventory::printable;

/// Most lines of a log.
const LINES: usize = 4;

/// Longest line of a log, and longest cause in the last line, in characters.
const LOG_LINE: usize = 240;
const CAUSE: usize = 120;

/// The report with the lines of the log that tell most, the command for the others, and the cause beside the next command.
pub(super) fn digest(report: &FailureReport) -> FailureReport {
    let (mut errors, mut log) = if report.errors.is_empty() {
        (Vec::new(), last_messages(&report.log))
    } else {
        (first_and_innermost(&report.errors), Vec::new())
    };
    let quoted = if errors.is_empty() { &mut log } else { &mut errors };
    if let (EventSubject::Instance(id), false) = (&report.subject, quoted.is_empty()) {
        quoted.push(format!("(more: esplan logs {id})"));
    }
    let cause = printable(report.network.first().map_or(&report.why, |fault| &fault.message), CAUSE);
    let next = match report.next.split_once("# ") {
        Some((command, advice)) => format!("{command}# {cause}; {advice}"),
        None => report.next.clone(),
    };
    FailureReport { errors, log, next, ..report.clone() }
}

/// The first error is the cause of most later ones. Java names the innermost cause of an exception last.
fn first_and_innermost(errors: &[String]) -> Vec<String> {
    let (first, later) = errors.split_at(errors.len().min(LINES - 1));
    let innermost = later.iter().rfind(|line| line.starts_with("Caused by")).or(later.first());
    first.iter().chain(innermost).map(|line| printable(line, LOG_LINE)).collect()
}

/// The last lines of the first log, which is the console, without the frames of stack traces.
fn last_messages(log: &[String]) -> Vec<String> {
    let is_heading = |line: &&String| line.starts_with("--- ");
    let first_log = log.iter().skip_while(is_heading).take_while(|line| !is_heading(line));
    let is_message =
        |line: &&String| !line.is_empty() && !line.trim_start_matches("\\t").trim_start().starts_with("at ");
    let messages: Vec<&String> = first_log.filter(is_message).collect();
    messages.iter().skip(messages.len().saturating_sub(LINES)).map(|line| printable(line, LOG_LINE)).collect()
}
