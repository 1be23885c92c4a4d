//! Finds the lines that are new in the store.
//!
//! Lines do not become visible in the order of their arrival: a request can wait for its shard, and each copy of a shard
//! refreshes at its own time. So there is no cursor. Each round gets a summary of every recent second of arrival, and reads
//! the seconds whose summary differs from what has been read.

use super::store::{ArrivalSecond, FindLines, LinePages, LineRequest, SearchFailure, StoredLine, WantedOfLines};
use std::collections::{BTreeMap, HashSet, VecDeque};
use std::hash::{BuildHasher as _, RandomState};
use std::ops::ControlFlow;

const SECOND: i64 = 1000;
/// How long a second is watched. The longest attempt to store a line takes 16 minutes.
const WATCHED: i64 = 20 * 60 * SECOND;
const SECONDS_IN_A_PAGE: usize = 2000;

pub(super) struct LineFollower {
    query: Option<String>,
    /// The first second that is watched.
    floor: i64,
    /// What the last reading of each watched second has found.
    read: BTreeMap<i64, ArrivalSecond>,
    /// Hashes of the ids of the last printed lines, and the same in order, each with its second.
    printed: HashSet<u64>,
    printed_order: VecDeque<(u64, i64)>,
    most_remembered: usize,
    hasher: RandomState,
    /// The store's clock at the last round.
    clock: i64,
    /// Lines have come so fast that a second was given up early.
    pub(super) is_overrun: bool,
}

impl LineFollower {
    pub(super) fn new(query: Option<String>, since: i64, most_remembered: usize) -> Self {
        Self {
            query,
            floor: second_of(since),
            read: BTreeMap::new(),
            printed: HashSet::new(),
            printed_order: VecDeque::new(),
            most_remembered,
            hasher: RandomState::new(),
            clock: 0,
            is_overrun: false,
        }
    }

    /// Passes on the new lines, and returns why some may be missing. A later round finds those, also after a failure.
    pub(super) async fn round<B>(
        &mut self,
        store: &impl FindLines,
        mut take: impl FnMut(&[StoredLine]) -> ControlFlow<B>,
    ) -> Result<ControlFlow<B, Vec<String>>, SearchFailure> {
        let (changed, mut gaps) = self.changed_ranges(store).await?;
        for (since, until) in changed {
            let mut pages = LinePages::new(self.request(since, Some(until)), usize::MAX);
            let mut read: BTreeMap<i64, ArrivalSecond> = BTreeMap::new();
            while let Some(mut page) = pages.next(store).await? {
                for line in &page.lines {
                    let start = second_of(line.arrived);
                    let second = read.entry(start).or_insert(ArrivalSecond { start, count: 0, revisions: 0 });
                    second.count += 1;
                    second.revisions = second.revisions.wrapping_add(line.revision);
                }
                page.lines.retain(|line| self.remember(line));
                if let ControlFlow::Break(end) = take(&page.lines) {
                    return Ok(ControlFlow::Break(end));
                }
                if gaps.is_empty() {
                    gaps = page.gaps;
                }
                self.forget_oldest(!gaps.is_empty());
            }
            self.read.extend(read);
        }
        if gaps.is_empty() {
            // A node whose clock is far ahead must not move the floor past the lines.
            let newest = self.read.last_key_value().map_or(self.floor, |(start, _)| *start);
            self.floor = self.floor.max(second_of(self.clock.min(newest).saturating_sub(WATCHED)));
        }
        self.read = self.read.split_off(&self.floor);
        Ok(ControlFlow::Continue(gaps))
    }

    fn request(&self, since: i64, until: Option<i64>) -> LineRequest {
        LineRequest { query: self.query.clone(), since: Some(since), until, by_arrival: true, ..LineRequest::default() }
    }

    /// The ranges of arrival to read, and the gaps of their summaries.
    async fn changed_ranges(
        &mut self,
        store: &impl FindLines,
    ) -> Result<(Vec<(i64, i64)>, Vec<String>), SearchFailure> {
        let (mut ranges, mut gaps) = (Vec::<(i64, i64)>::new(), Vec::new());
        let (mut since, mut follows_changed) = (self.floor, false);
        loop {
            let request =
                LineRequest { wants: WantedOfLines::Seconds, size: SECONDS_IN_A_PAGE, ..self.request(since, None) };
            let found = store.find(&request).await?;
            self.clock = found.clock.unwrap_or(self.clock);
            for second in &found.seconds {
                if second.start < since {
                    return Err(SearchFailure::Stuck);
                }
                since = second.start.saturating_add(SECOND);
                // Without one of the shards every summary differs.
                let differs = |read: &ArrivalSecond| {
                    if found.gaps.is_empty() { read != second } else { read.count < second.count }
                };
                let has_changed = self.read.get(&second.start).is_none_or(differs);
                match ranges.last_mut() {
                    Some((_, until)) if has_changed && follows_changed => *until = since,
                    _ if has_changed => ranges.push((second.start, since)),
                    _ => {}
                }
                follows_changed = has_changed;
            }
            gaps.extend(found.gaps);
            if found.seconds.len() < SECONDS_IN_A_PAGE {
                return Ok((ranges, gaps));
            }
        }
    }

    /// Whether the line is new.
    fn remember(&mut self, line: &StoredLine) -> bool {
        let hash = self.hasher.hash_one(&line.id);
        let is_new = line.arrived >= self.floor && self.printed.insert(hash);
        if is_new {
            self.printed_order.push_back((hash, second_of(line.arrived)));
        }
        is_new
    }

    /// The second of a forgotten line is not read again, or the line would be printed twice.
    fn forget_oldest(&mut self, has_gaps: bool) {
        let excess = self.printed_order.len().saturating_sub(self.most_remembered);
        for (hash, second) in self.printed_order.drain(..excess) {
            self.printed.remove(&hash);
            if second >= self.floor {
                self.floor = second.saturating_add(SECOND);
                self.is_overrun |= has_gaps || second > self.clock.saturating_sub(WATCHED);
            }
        }
    }
}

const fn second_of(time: i64) -> i64 {
    time.saturating_sub(time.rem_euclid(SECOND))
}
