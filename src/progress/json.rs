//! Events as lines of JSON, for programs that follow a run.

use crate::apply::{Event, EventKind};
use crate::render;
use serde_json::Value;
use std::io::Write;

/// An event as one line that is safe on a terminal. The last one has the exit code.
pub(super) fn line(event: &Event) -> String {
    // Events are plain data and always serialise.
    let mut value = serde_json::to_value(event).unwrap_or_default();
    if let (EventKind::Ended { outcome }, Value::Object(fields)) = (&event.what, &mut value) {
        fields.insert("exit_code".to_owned(), outcome.exit_code().into());
    }
    render::printable_json(&value.to_string())
}

/// Writes a line and flushes it.
pub(super) fn write(line: &str, out: &mut (dyn Write + Send)) {
    // A closed pipe must not stop a rollout.
    let _ = writeln!(out, "{line}").and_then(|()| out.flush());
}

#[cfg(test)]
mod tests {
    use super::line;
    use crate::apply::{ApplyOutcome, Event, EventKind, EventSubject, RunEnd};
    use crate::model::HostName;
    use serde_json::Value;
    use std::time::Duration;

    #[test]
    fn an_event_is_one_line_without_escapes() {
        let text = "a\u{1b}[2J\nb\u{202e}c\u{9b}".to_owned();
        let subject = EventSubject::Host(HostName::new("node1").expect("a name"));
        let what = EventKind::Warned { subject, text: text.clone() };
        let line = line(&Event { at: Duration::from_millis(1500), what });
        assert!(line.chars().all(|c| !c.is_control() && c != '\u{202e}'), "{line:?}");
        let read: Value = serde_json::from_str(&line).expect("JSON");
        assert_eq!((&read["at"], &read["event"], &read["text"]), (&1500.into(), &"warned".into(), &text.into()));
    }

    #[test]
    fn the_last_json_event_has_the_exit_code() {
        let outcome = ApplyOutcome::new(RunEnd::Interrupted, 1, 2);
        let line = line(&Event { at: Duration::ZERO, what: EventKind::Ended { outcome: Box::new(outcome) } });
        let read: Value = serde_json::from_str(&line).expect("JSON");
        assert_eq!((&read["exit_code"], &read["outcome"]["end"]["end"]), (&130.into(), &"interrupted".into()));
    }
}
