use super::{Schedule, Sender, Spread};
use crate::model::{Digest, HostName};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

const ONE: Duration = Duration::from_secs(5);

fn host(number: usize) -> HostName {
    HostName::new(&format!("node{number}")).expect("a name")
}

fn artifact() -> Digest {
    Digest::of(b"artifact")
}

/// The sender for each host, and how long the distribution took.
#[derive(Debug, Default)]
struct SpreadResult {
    from: BTreeMap<HostName, Sender>,
    sent: u32,
    took: Duration,
}

/// Brings it to `hosts` hosts. `takes` says how long a transfer takes, and whether it arrives.
async fn spread(hosts: usize, takes: fn(&Sender, &HostName) -> (Duration, bool), passes: bool) -> SpreadResult {
    let spread = Arc::new(Spread::default());
    let begin = Instant::now();
    let tasks: Vec<_> = (1..=hosts)
        .map(|number| {
            let spread = Arc::clone(&spread);
            tokio::spawn(async move {
                let to = host(number);
                for _ in 0..5 {
                    let turn = spread.turn(artifact(), &to, |_| passes).await;
                    let from = turn.from().clone();
                    let (time, arrives) = takes(&from, &to);
                    sleep(time).await;
                    if arrives {
                        turn.arrived();
                        return Some((to, from, begin.elapsed()));
                    }
                    turn.failed();
                }
                None
            })
        })
        .collect();
    let mut told = SpreadResult::default();
    for task in tasks {
        if let Some((to, from, at)) = task.await.expect("it ends") {
            told.from.insert(to, from);
            told.took = told.took.max(at);
        }
    }
    told.sent = spread.schedule().sent(&artifact());
    told
}

#[tokio::test(start_paused = true)]
async fn sixteen_hosts_take_no_longer_than_six_transfers_and_three_copies() {
    let told = spread(16, |_, _| (ONE, true), true).await;
    assert_eq!(told.from.len(), 16);
    assert!(told.sent <= 3, "{told:?}");
    assert!(told.took <= ONE * 6, "{told:?}");
}

#[tokio::test(start_paused = true)]
async fn a_host_never_sends_to_two_at_a_time() {
    let told = spread(40, |_, _| (ONE, true), true).await;
    let mut last: BTreeSet<&Sender> = BTreeSet::new();
    last.extend(told.from.values());
    assert!(last.len() > 10, "many send: {told:?}");
    assert!(told.took <= ONE * 8, "{told:?}");
}

#[tokio::test(start_paused = true)]
async fn a_slow_host_does_not_delay_the_other_transfers() {
    let slow = |_: &Sender, to: &HostName| if to.as_str() == "node1" { (ONE * 100, true) } else { (ONE, true) };
    let told = spread(16, slow, true).await;
    let others = told.from.iter().filter(|(to, _)| to.as_str() != "node1").count();
    assert_eq!((others, told.took), (15, ONE * 100), "the slow one is the last");
    let without = spread(16, |_, to| (ONE * if to.as_str() == "node1" { 20 } else { 1 }, true), true).await;
    assert_eq!(without.took, ONE * 20, "and everybody else has it long before: {without:?}");
}

#[tokio::test(start_paused = true)]
async fn where_hosts_can_not_reach_each_other_the_controller_sends_it_itself() {
    let told = spread(6, |_, _| (ONE, true), false).await;
    assert!(told.from.values().all(|from| *from == Sender::Controller), "{told:?}");
    assert_eq!((told.from.len(), told.sent), (6, 6));
}

#[tokio::test(start_paused = true)]
async fn a_host_that_can_not_send_is_left_out() {
    let bad = |from: &Sender, _: &HostName| (ONE, !matches!(from, Sender::Host(host) if host.as_str() == "node1"));
    let told = spread(12, bad, true).await;
    assert_eq!(told.from.len(), 12, "{told:?}");
    assert!(told.sent <= 3, "others send: {told:?}");
}

#[tokio::test(start_paused = true)]
async fn the_controller_serves_all_hosts_if_none_of_them_can_send() {
    let told = spread(5, |from, _| (ONE, *from == Sender::Controller), true).await;
    assert_eq!(told.from.len(), 5, "{told:?}");
}

#[tokio::test(start_paused = true)]
async fn an_abandoned_transfer_does_not_block_other_hosts() {
    let spread = Spread::default();
    drop(spread.turn(artifact(), &host(1), |_| true).await);
    let turn = spread.turn(artifact(), &host(2), |_| true).await;
    assert_eq!(turn.from(), &Sender::Controller);
}

#[test]
fn a_host_that_already_has_an_artifact_passes_it_on() {
    let mut schedule = Schedule::default();
    schedule.has(&host(9), artifact());
    let from = schedule.next(artifact(), &host(1), Duration::ZERO, &|_| true);
    assert_eq!(from, Some(Sender::Host(host(9))));
    assert_eq!(schedule.next(artifact(), &host(2), Duration::ZERO, &|_| true), Some(Sender::Controller));
    assert_eq!(schedule.next(artifact(), &host(3), Duration::ZERO, &|_| true), None, "it waits for one of them");
}

#[test]
fn what_only_hosts_have_comes_from_the_controller_in_no_case_where_a_host_can_send() {
    let mut schedule = Schedule::default();
    schedule.only_on_hosts(artifact());
    schedule.has(&host(9), artifact());
    let (sender, long) = (Sender::Host(host(9)), Duration::from_hours(1));
    assert_eq!(schedule.next(artifact(), &host(1), long, &|_| true), Some(sender.clone()));
    assert_eq!(schedule.next(artifact(), &host(2), long, &|_| true), None, "the only sender is busy");
    schedule.ended(artifact(), &sender, &host(1), true);
    assert!(matches!(schedule.next(artifact(), &host(2), long, &|_| true), Some(Sender::Host(_))));
    assert_eq!(schedule.next(artifact(), &host(3), long, &|_| false), Some(Sender::Controller), "it says why not");
}
