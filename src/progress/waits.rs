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

/// All waits of a run.
#[derive(Debug, Default)]
pub(super) struct Waits {
    /// Current waits: when they began, and the gate.
    open: BTreeMap<EventSubject, (Duration, String)>,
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
                if self.open.get(subject).is_some_and(|(_, known)| known != what) {
                    self.close(subject, event.at);
                }
                self.open.entry(subject.clone()).or_insert_with(|| (began, what.clone()));
            }
            EventKind::ActionEnded { subject, .. } | EventKind::StepEnded { subject, .. } => {
                self.soaking.remove(subject);
                self.close(subject, event.at);
            }
            EventKind::Failed { bundle, .. } => self.close(&bundle.subject, event.at),
            EventKind::Began { .. } | EventKind::Ended { .. } => {
                for subject in self.open.keys().cloned().collect::<Vec<_>>() {
                    self.close(&subject, event.at);
                }
            }
            _ => {}
        }
    }

    fn close(&mut self, subject: &EventSubject, at: Duration) {
        if let Some((began, what)) = self.open.remove(subject) {
            self.ended.push((at.saturating_sub(began), subject.clone(), what));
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
}
