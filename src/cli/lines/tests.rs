//! Following, over a store that shows lines in any order; the fields of queries.

use super::follow::LineFollower;
use super::store::{ArrivalSecond, FindLines, FoundLines, LineRequest, SearchFailure, StoredLine, WantedOfLines};
use futures::FutureExt as _;
use std::ops::ControlFlow;

const MINUTE: i64 = 60_000;

/// Two copies of a shard: one answers for summaries, the other for lines.
#[derive(Default)]
struct ShardCopies {
    summarised: Vec<StoredLine>,
    listed: Vec<StoredLine>,
    gaps: Vec<String>,
}

impl ShardCopies {
    /// Lines as ids and arrivals, in the order of arrival.
    fn with(lines: &[(u64, i64)]) -> Self {
        let line = |&(id, arrived): &(u64, i64)| StoredLine {
            id: id.to_string(),
            arrived,
            revision: id,
            position: arrived.into(),
            ..StoredLine::default()
        };
        let listed: Vec<_> = lines.iter().map(line).collect();
        Self { summarised: listed.clone(), listed, gaps: Vec::new() }
    }

    fn new_for(&self, follower: &mut LineFollower) -> Vec<u64> {
        let mut ids = Vec::new();
        let take = |lines: &[StoredLine]| {
            ids.extend(lines.iter().map(|line| line.revision));
            ControlFlow::<()>::Continue(())
        };
        assert!(follower.round(self, take).now_or_never().unwrap().unwrap().is_continue());
        ids
    }
}

impl FindLines for ShardCopies {
    fn find(&self, request: &LineRequest) -> impl Future<Output = Result<FoundLines, SearchFailure>> {
        let since = request.start.as_ref().map_or(request.since, serde_json::Value::as_i64).unwrap();
        let is_wanted = |line: &&StoredLine| (since..request.until.unwrap_or(i64::MAX)).contains(&line.arrived);
        let clock = self.summarised.last().map(|line| line.arrived);
        let mut found = FoundLines { clock, gaps: self.gaps.clone(), ..FoundLines::default() };
        if request.wants == WantedOfLines::Lines {
            found.lines = self.listed.iter().filter(is_wanted).take(request.size).cloned().collect();
        } else {
            let lines: Vec<_> = self.summarised.iter().filter(is_wanted).collect();
            let seconds = lines.chunk_by(|a, b| a.arrived / 1000 == b.arrived / 1000).map(|lines| ArrivalSecond {
                start: lines[0].arrived / 1000 * 1000,
                count: lines.len() as u64,
                revisions: lines.iter().map(|line| line.revision).sum(),
            });
            found.seconds = seconds.take(request.size).collect();
        }
        std::future::ready(Ok(found))
    }
}

#[test]
fn a_late_line_is_printed_also_when_a_repeated_one_leaves_its_second() {
    let follower = &mut LineFollower::new(None, 0, 100);
    assert_eq!(ShardCopies::with(&[(1, 10), (2, 15 * MINUTE)]).new_for(follower), [1, 2]);
    assert_eq!(ShardCopies::with(&[(3, 10), (2, 15 * MINUTE), (1, 16 * MINUTE)]).new_for(follower), [3]);
}

#[test]
fn a_copy_that_refreshes_later_hides_and_doubles_no_line() {
    let follower = &mut LineFollower::new(None, 0, 100);
    let (stale, fresh) = (ShardCopies::with(&[(2, 20)]), ShardCopies::with(&[(1, 10), (2, 20)]));
    let mixed = ShardCopies { summarised: fresh.listed.clone(), listed: stale.listed.clone(), gaps: Vec::new() };
    let printed = [&mixed, &fresh, &stale, &fresh].map(|store| store.new_for(follower));
    assert_eq!(printed, [vec![2], vec![1], vec![], vec![]]);
}

#[test]
fn the_lines_of_a_shard_that_was_away_for_an_hour_are_printed() {
    let follower = &mut LineFollower::new(None, 0, 100);
    let partial = ShardCopies { gaps: vec!["a shard".into()], ..ShardCopies::with(&[(2, 60 * MINUTE)]) };
    assert_eq!(partial.new_for(follower), [2]);
    assert_eq!(ShardCopies::with(&[(1, 10), (2, 60 * MINUTE)]).new_for(follower), [1]);
}

#[test]
fn more_lines_than_are_remembered_are_printed_once_and_reported() {
    let follower = &mut LineFollower::new(None, 0, 100);
    // Three lines share each position, also at the ends of pages.
    let lines: Vec<_> = (0..9000_u32).map(|id| (u64::from(id), i64::from(id / 3 * 1000))).collect();
    let store = ShardCopies::with(&lines);
    assert!(store.new_for(follower).into_iter().eq(0..9000));
    assert!(store.new_for(follower).is_empty() && follower.is_overrun);
}
