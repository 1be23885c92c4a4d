//! When a long wait gets another line.

use std::collections::BTreeSet;
use std::time::Duration;

/// The time before the first line. Each interval is twice the one before it.
const FIRST: Duration = Duration::from_secs(15);

/// The longest interval: a pipeline may end a job that prints nothing for ten minutes.
const LONGEST: Duration = Duration::from_mins(8);

/// The least time before the line of a new answer.
const NEW_ANSWER: Duration = Duration::from_secs(10);

/// The lines of one wait so far. Times count from the beginning of the run.
#[derive(Debug)]
pub(super) struct Reminder {
    interval: Duration,
    due: Duration,
    last_line: Option<Duration>,
    last_seen: Duration,
    /// The answers that had a line, without their numbers.
    answers: BTreeSet<String>,
}

impl Reminder {
    pub(super) fn new(began: Duration) -> Self {
        Self { interval: FIRST, due: began + FIRST, last_line: None, last_seen: began, answers: BTreeSet::new() }
    }

    /// Whether the interval has passed. If so, the next one begins.
    pub(super) fn is_due(&mut self, at: Duration) -> bool {
        if at < self.due {
            return false;
        }
        self.interval = (self.interval * 2).min(LONGEST);
        (self.due, self.last_line) = (at + self.interval, Some(at));
        true
    }

    /// The same, or whether the answer is a new one. A wait that `began` after the last answer starts again.
    pub(super) fn is_due_for(&mut self, began: Duration, at: Duration, answer: &str) -> bool {
        if began > self.last_seen {
            *self = Self::new(began);
        }
        self.last_seen = at;
        let answer = answer.replace(|c: char| c.is_ascii_digit(), "");
        let is_news = self.last_line.is_some_and(|last| at >= last + NEW_ANSWER) && !self.answers.contains(&answer);
        if !self.is_due(at) && !is_news {
            return false;
        }
        self.last_line = Some(at);
        self.answers.insert(answer);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::{Duration, Reminder};

    /// The seconds of the lines of a wait that is asked once a second.
    fn lines(seconds: u64, answer: impl Fn(u64) -> String) -> Vec<u64> {
        let mut reminder = Reminder::new(Duration::ZERO);
        (0..seconds).filter(|at| reminder.is_due_for(Duration::ZERO, Duration::from_secs(*at), &answer(*at))).collect()
    }

    #[test]
    fn a_wait_has_lines_at_growing_intervals_and_when_its_state_changes() {
        assert_eq!(lines(1500, |at| format!("{at} shards left")), [15, 45, 105, 225, 465, 945, 1425]);
        assert_eq!(lines(100, |at| if at < 60 { "refused" } else { "red" }.to_owned()), [15, 45, 60]);
        assert_eq!(lines(100, |at| if at % 2 == 0 { "refused" } else { "red" }.to_owned()), [15, 26, 45]);
    }
}
