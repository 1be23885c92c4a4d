//! Chooses the events that become plain lines.

use super::brief::BriefLines;
use super::lines;
use crate::apply::{Event, EventKind, EventSubject};
use std::collections::BTreeMap;
use std::io::Write;
use std::time::Duration;

/// A wait with the same answer is shown again this often.
const SAME_ANSWER: Duration = Duration::from_secs(10);

/// A wait with a new answer is shown at most this often.
const NEW_ANSWER: Duration = Duration::from_secs(2);

/// Remembers the last line of each wait.
#[derive(Debug)]
pub(super) struct PlainLines {
    quiet: bool,
    /// The short form; without it each action has a line.
    brief: Option<BriefLines>,
    shown: BTreeMap<(EventSubject, String), (Duration, String)>,
}

impl PlainLines {
    pub(super) const fn new(quiet: bool, brief: Option<BriefLines>) -> Self {
        Self { quiet, brief, shown: BTreeMap::new() }
    }

    /// The lines of an event; most events have none.
    pub(super) fn lines(&mut self, event: &Event) -> Vec<String> {
        let problem = matches!(
            event.what,
            EventKind::Warned { .. }
                | EventKind::Failed { .. }
                | EventKind::RollingBack { .. }
                | EventKind::RolledBack { .. }
                | EventKind::Interrupting { .. }
                | EventKind::Ended { .. }
        );
        if self.quiet && !problem {
            return Vec::new();
        }
        if let Some(brief) = &mut self.brief {
            return brief.lines(event);
        }
        if self.is_news(event) { lines::lines(event) } else { Vec::new() }
    }

    /// A line about long work that sends no events.
    pub(super) fn tick(&mut self, at: Duration) -> Vec<String> {
        Vec::from_iter(self.brief.as_mut().and_then(|brief| brief.tick(at)))
    }

    fn is_news(&mut self, event: &Event) -> bool {
        let EventKind::Waiting { subject, what, says, .. } = &event.what else { return true };
        let key = (subject.clone(), what.clone());
        let news = self.shown.get(&key).is_none_or(|(at, before)| {
            let since = event.at.saturating_sub(*at);
            since >= SAME_ANSWER || (since >= NEW_ANSWER && before != says)
        });
        if news {
            self.shown.insert(key, (event.at, says.clone()));
        }
        news
    }
}

/// Writes lines.
pub(super) fn write(lines: &[String], out: &mut dyn Write) {
    for line in lines {
        // A closed pipe must not stop a rollout.
        let _ = writeln!(out, "{line}");
    }
    let _ = out.flush();
}

#[cfg(test)]
mod tests {
    use super::{EventKind, EventSubject, PlainLines};
    use crate::apply::Event;
    use crate::model::{HostName, InstanceId, RoleId};
    use crate::plan::StepId;
    use std::time::Duration;

    fn waiting(at: u64, says: &str) -> Event {
        let instance = InstanceId::new(RoleId::new("db").expect("name"), HostName::new("node1").expect("name"));
        let (waited, limit) = (Duration::from_secs(at), Duration::from_mins(1));
        let (step, what) = (StepId("roll db@node1".into()), "ready".to_owned());
        let subject = EventSubject::Instance(instance);
        let what = EventKind::Waiting { step, subject, what, says: says.to_owned(), waited, limit, progress: None };
        Event { at: Duration::from_secs(at), what }
    }

    #[test]
    fn unchanged_waits_are_printed_rarely_and_new_answers_soon() {
        let mut plain = PlainLines::new(false, None);
        let told: Vec<u64> = (0..25).filter(|at| !plain.lines(&waiting(*at, "refused")).is_empty()).collect();
        assert_eq!(told, [0, 10, 20]);
        assert!(plain.lines(&waiting(21, "503")).is_empty(), "not more often than every two seconds");
        let line = plain.lines(&waiting(22, "\u{1b}[2Jno")).join("\n");
        assert!(line.contains("db@node1") && line.contains("ready") && line.contains("22s of 60s"), "{line}");
        assert!(!line.contains('\u{1b}'), "{line:?}");
    }

    #[test]
    fn quiet_output_has_no_lines_about_waits() {
        assert_eq!(PlainLines::new(true, None).lines(&waiting(0, "refused")), [""; 0]);
    }
}
