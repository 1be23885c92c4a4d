//! The slowest waits of a run.

use super::lines::short;
use crate::apply::{Event, EventKind, EventSubject};
use crate::plan::ActionKind;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// How many waits are listed.
const NAMED: usize = 3;

/// Shorter waits are not listed.
const SHORTEST: Duration = Duration::from_secs(5);

/// A wait that may still go on. Times count from the beginning of the run.
#[derive(Debug)]
struct OpenWait {
    gate: String,
    began: Duration,
    last_seen: Duration,
}

/// All waits of a run.
#[derive(Debug, Default)]
pub(super) struct Waits {
    open: BTreeMap<EventSubject, OpenWait>,
    /// Subjects that soak: their waits are not counted.
    soaking: BTreeSet<EventSubject>,
    ended: Vec<(Duration, EventSubject, String)>,
}

impl Waits {
    /// Updates the waits.
    pub(super) fn see(&mut self, event: &Event) {
        match &event.what {
            EventKind::ActionBegan { subject, action, .. } => {
                self.close(subject, event.at);
                if *action == ActionKind::Soak {
                    self.soaking.insert(subject.clone());
                }
            }
            EventKind::Waiting { subject, what, waited, .. } if !self.soaking.contains(subject) => {
                let began = event.at.saturating_sub(*waited);
                if self.open.get(subject).is_some_and(|open| open.gate != *what || began > open.last_seen) {
                    self.close_when_last_seen(subject);
                }
                let new = || OpenWait { gate: what.clone(), began, last_seen: event.at };
                self.open.entry(subject.clone()).or_insert_with(new).last_seen = event.at;
            }
            EventKind::ActionEnded { subject, .. } | EventKind::StepEnded { subject, .. } => {
                self.soaking.remove(subject);
                self.close(subject, event.at);
            }
            EventKind::Failed { bundle, .. } => self.close(&bundle.subject, event.at),
            EventKind::Began { .. } | EventKind::Ended { .. } => {
                for subject in self.open.keys().cloned().collect::<Vec<_>>() {
                    self.close_when_last_seen(&subject);
                }
            }
            _ => {}
        }
    }

    fn close(&mut self, subject: &EventSubject, at: Duration) {
        if let Some(OpenWait { gate, began, .. }) = self.open.remove(subject) {
            self.ended.push((at.saturating_sub(began), subject.clone(), gate));
        }
    }

    /// For a wait outside any action, such as one for heartbeats: no event tells its end.
    fn close_when_last_seen(&mut self, subject: &EventSubject) {
        if let Some(open) = self.open.get(subject) {
            self.close(subject, open.last_seen);
        }
    }

    /// The slowest waits in one line; `None` when all were short.
    pub(super) fn line(&self) -> Option<String> {
        let mut waits: Vec<_> = self.ended.iter().filter(|(took, ..)| *took >= SHORTEST).collect();
        waits.sort_by(|a, b| b.0.cmp(&a.0).then_with(|| (&a.1, &a.2).cmp(&(&b.1, &b.2))));
        let wait_text =
            |(took, subject, what): &&(Duration, EventSubject, String)| format!("{subject} {what} {}", short(*took));
        let named: Vec<String> = waits.iter().take(NAMED).map(wait_text).collect();
        (!named.is_empty()).then(|| format!("slowest waits: {}", named.join(", ")))
    }
}

#[cfg(test)]
mod tests {
    use super::{Duration, Event, EventKind, EventSubject, Waits};
    use crate::model::ServiceName;
    use crate::plan::ActionKind;
    use crate::plan::StepId;

    fn subject(name: &str) -> EventSubject {
        EventSubject::Service(ServiceName::new(name).expect("a name"))
    }

    fn at(at: u64, what: EventKind) -> Event {
        Event { at: Duration::from_secs(at), what }
    }

    fn waiting(seconds: u64, name: &str, waited: u64) -> Event {
        let (step, says, limit) = (StepId("s".into()), String::new(), Duration::from_mins(1));
        let waited = Duration::from_secs(waited);
        at(
            seconds,
            EventKind::Waiting {
                step,
                subject: subject(name),
                what: "healthy".into(),
                says,
                waited,
                limit,
                progress: None,
            },
        )
    }

    fn began(seconds: u64, name: &str, action: ActionKind) -> Event {
        at(seconds, EventKind::ActionBegan { step: StepId("s".into()), subject: subject(name), action })
    }

    fn ended(seconds: u64, name: &str) -> Event {
        let took = Duration::ZERO;
        at(seconds, EventKind::StepEnded { step: StepId("s".into()), subject: subject(name), took })
    }

    #[test]
    fn the_slowest_waits_come_first_and_soaks_do_not_count() {
        let mut waits = Waits::default();
        let events = [
            waiting(10, "b", 0),
            waiting(20, "b", 10),
            ended(52, "b"),
            waiting(60, "a", 8),
            ended(61, "a"),
            waiting(62, "quick", 1),
            ended(63, "quick"),
            began(70, "c", ActionKind::Soak),
            waiting(70, "c", 0),
            ended(600, "c"),
        ];
        for event in &events {
            waits.see(event);
        }
        assert_eq!(waits.line().as_deref(), Some("slowest waits: b healthy 42s, a healthy 9s"));
        assert_eq!(Waits::default().line(), None);
    }

    #[test]
    fn the_time_between_two_waits_for_the_same_gate_does_not_count() {
        let mut waits = Waits::default();
        for event in [waiting(2, "a", 0), waiting(8, "a", 6), waiting(90, "a", 0), waiting(96, "a", 6), ended(97, "a")]
        {
            waits.see(&event);
        }
        assert_eq!(waits.line().as_deref(), Some("slowest waits: a healthy 7s, a healthy 6s"));
    }
}
