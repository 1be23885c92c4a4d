//! Decides whether a wait makes progress, from readings of the work that is left.
//!
//! Progress is a new lowest amount of one piece of work, or its end. So work that fails and begins again counts only once
//! it gets further than before. The pieces that appear within the first limit are the wait's own. A later piece counts
//! only if it appears within one limit after progress of an own piece, as the next recovery of a queue does while the
//! number of shards falls. So work that never ceases to come can't keep a wait alive: each wait ends.

use crate::apply::report::{MeasuredWork, WaitProgress};
use crate::host::{WorkLeft, WorkPieces};
use indexmap::IndexMap;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::Instant;

/// The longest pause between two readings. A shorter limit gets four of them.
const READ_EVERY: Duration = Duration::from_secs(10);

/// A pause is this many times as long as the requests before it took, so that a large service is asked less often.
pub(super) const PAUSE_FACTOR: u32 = 4;

/// How many pieces of each unit are named.
const NAMED: usize = 3;

/// The progress of one wait.
#[derive(Debug)]
pub(super) struct ProgressWatch {
    began: Instant,
    limit: Duration,
    /// The last progress of any piece, and of an own one.
    advanced: Option<Instant>,
    own_advanced: Instant,
    next_reading: Instant,
    by_unit: IndexMap<String, UnitWatch>,
    /// Why the last reading is incomplete.
    failure: Option<String>,
}

#[derive(Debug, Default)]
struct UnitWatch {
    /// The last reading.
    left: WorkPieces,
    followed: BTreeMap<String, FollowedPiece>,
    /// The first reading that had work, and the last reading.
    measured: Option<(Instant, Instant)>,
    /// The progress between them.
    done: u64,
}

#[derive(Debug)]
struct FollowedPiece {
    lowest: u64,
    is_own: bool,
    /// It was missing in a reading. That counts once, and leaves `lowest` as it is: the piece may come back.
    has_ended: bool,
}

impl FollowedPiece {
    /// The progress that a reading shows.
    fn see(&mut self, left: Option<u64>) -> u64 {
        let before = self.lowest;
        match left {
            Some(left) => {
                self.lowest = before.min(left);
                before - self.lowest
            }
            None if std::mem::replace(&mut self.has_ended, true) => 0,
            None => before,
        }
    }
}

impl ProgressWatch {
    pub(super) fn new(began: Instant, limit: Duration) -> Self {
        let next_reading = began + reading_pause(limit);
        Self {
            began,
            limit,
            advanced: None,
            own_advanced: began,
            next_reading,
            by_unit: IndexMap::new(),
            failure: None,
        }
    }

    /// When the wait fails, unless there is progress before.
    pub(super) fn deadline(&self) -> Instant {
        self.advanced.unwrap_or(self.began) + self.limit
    }

    /// Whether the work must be read now. No wait fails without a last reading.
    pub(super) fn is_due(&self, now: Instant) -> bool {
        now >= self.next_reading.min(self.deadline())
    }

    /// Adds a reading that was asked for at one time, and is there now.
    pub(super) fn see(&mut self, reading: WorkLeft, asked: Instant, now: Instant) {
        self.next_reading = now + reading_pause(self.limit).max(now.duration_since(asked) * PAUSE_FACTOR);
        self.failure = reading.failure;
        for (unit, left) in &reading.by_unit {
            let watch = self.by_unit.entry(unit.clone()).or_default();
            for (name, piece) in &mut watch.followed {
                let done = piece.see(left.get(name).copied());
                if done > 0 {
                    watch.done = watch.done.saturating_add(done);
                    self.advanced = Some(now);
                    if piece.is_own {
                        self.own_advanced = now;
                    }
                }
            }
        }
        let (is_own, admits) = (asked < self.began + self.limit, asked < self.own_advanced + self.limit);
        for (unit, left) in reading.by_unit {
            let watch = self.by_unit.entry(unit).or_default();
            for (name, amount) in left.iter().filter(|_| admits) {
                let piece = FollowedPiece { lowest: *amount, is_own, has_ended: false };
                watch.followed.entry(name.clone()).or_insert(piece);
            }
            let first = watch.measured.map(|(first, _)| first).or_else(|| (!left.is_empty()).then_some(now));
            watch.measured = first.map(|first| (first, now));
            watch.left = left;
        }
    }

    /// Whether there was progress.
    pub(crate) const fn has_advanced(&self) -> bool {
        self.advanced.is_some()
    }

    /// For events; `None` if the readings have shown neither work nor progress.
    pub(super) fn report(&self, now: Instant) -> Option<WaitProgress> {
        let left: Vec<MeasuredWork> = self.by_unit.iter().filter_map(|(unit, watch)| watch.report(unit)).collect();
        if left.is_empty() && !self.has_advanced() {
            return None;
        }
        let idle = now.duration_since(self.advanced.unwrap_or(self.began));
        let time_left = left.iter().filter_map(MeasuredWork::time_left).max();
        Some(WaitProgress { idle, left, time_left })
    }

    /// The work of the last reading in words; `None` if there is none.
    pub(super) fn stuck(&self) -> Option<String> {
        let mut named: Vec<&str> = Vec::new();
        let mut parts = Vec::new();
        for (unit, watch) in &self.by_unit {
            let Some(work) = watch.report(unit) else { continue };
            let mut pieces: Vec<_> = watch.left.iter().filter(|(name, _)| !name.is_empty()).collect();
            pieces.sort_by_key(|(_, amount)| std::cmp::Reverse(**amount));
            let names: Vec<&str> = pieces.iter().take(NAMED).map(|(name, _)| name.as_str()).collect();
            if names.iter().all(|name| named.contains(name)) {
                parts.push(work.amount(work.left));
                continue;
            }
            let more = if pieces.len() > NAMED { ", …" } else { "" };
            parts.push(format!("{} ({}{more})", work.amount(work.left), names.join(", ")));
            named.extend(names);
        }
        (!parts.is_empty()).then(|| parts.join(", "))
    }

    /// Why the last reading is incomplete.
    pub(super) fn failure(&self) -> Option<&str> {
        self.failure.as_deref()
    }
}

impl UnitWatch {
    fn report(&self, unit: &str) -> Option<MeasuredWork> {
        let left = self.left.values().copied().reduce(u64::saturating_add)?;
        let (first, last) = self.measured?;
        let per_hour = (u128::from(self.done) * 3_600_000).checked_div(last.duration_since(first).as_millis());
        let per_hour = per_hour.and_then(|rate| u64::try_from(rate).ok()).filter(|rate| *rate > 0);
        Some(MeasuredWork { unit: unit.to_owned(), left, per_hour })
    }
}

fn reading_pause(limit: Duration) -> Duration {
    READ_EVERY.min(limit / 4)
}

#[cfg(test)]
mod tests {
    use super::{Duration, Instant, ProgressWatch, WorkLeft};

    const LIMIT: u64 = 60;

    /// The number of shards, and the bytes of named recoveries.
    fn work(shards: u64, bytes: &[(&str, u64)]) -> WorkLeft {
        let mut left = WorkLeft::default();
        left.add("byte", bytes.iter().map(|(name, amount)| ((*name).to_owned(), *amount)));
        left.add("shard", [(String::new(), shards)]);
        left
    }

    /// Reads when it is due. Returns the second in which the wait fails, if that is among the first thousand.
    fn watched(at: impl Fn(u64) -> WorkLeft) -> (Option<u64>, ProgressWatch) {
        let began = Instant::now();
        let mut watch = ProgressWatch::new(began, Duration::from_secs(LIMIT));
        let failed = (0..1000).find(|second| {
            let now = began + Duration::from_secs(*second);
            if watch.is_due(now) {
                watch.see(at(*second), now, now);
            }
            now >= watch.deadline()
        });
        (failed, watch)
    }

    #[test]
    fn a_queue_of_recoveries_that_each_take_three_limits_goes_on() {
        let queue = |second: u64| work(10 - second / 180, &[(&format!("shard {}", second / 180), 1800 - second % 180)]);
        assert_eq!(watched(queue).0, None);
    }

    #[test]
    fn work_that_stands_still_ends_the_wait_one_limit_after_its_last_progress() {
        let (failed, watch) = watched(|second| work(2, &[("a", 4096 - second.min(200)), ("b", 9000)]));
        assert_eq!(failed, Some(200 + LIMIT));
        assert_eq!(watch.stuck().as_deref(), Some("12 KiB (b, a), 2 shards"));
    }

    #[test]
    fn a_recovery_that_fails_and_begins_again_counts_once() {
        let again = |second: u64| work(1, &[("a", if second % 50 < 40 { 1000 - second % 50 } else { 0 })]);
        assert_eq!(watched(again).0, Some(40 + LIMIT));
    }

    #[test]
    fn unrelated_recoveries_that_never_cease_do_not_keep_the_wait_alive() {
        let moves = |second: u64| work(3, &[("stuck", 5), (&format!("move {}", second / 30), 100 - second % 30)]);
        assert!(watched(moves).0.is_some_and(|second| second <= 4 * LIMIT));
    }

    #[test]
    fn a_piece_that_one_reading_misses_is_still_followed() {
        let gap = |second: u64| work(1, &[("a", if second == 30 { 0 } else { 5000 - second })]);
        assert_eq!(watched(gap).0, None);
    }

    #[test]
    fn failed_readings_are_no_progress() {
        let failed = || WorkLeft { failure: Some("refused".to_owned()), ..WorkLeft::default() };
        let (end, watch) = watched(|second| if second <= 10 { work(1, &[]) } else { failed() });
        assert_eq!((end, watch.failure()), (Some(LIMIT), Some("refused")));
    }

    #[test]
    fn the_rate_gives_the_time_that_is_left() {
        let (_, watch) = watched(|second| work(1, &[("a", 4000 - 2 * second)]));
        let report = watch.report(Instant::now()).expect("progress");
        assert_eq!((report.left[0].left, report.left[0].per_hour, report.left[1].per_hour), (2020, Some(7200), None));
        assert_eq!(report.time_left, Some(Duration::from_secs(1010)));
    }
}
