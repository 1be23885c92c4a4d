//! `batch "zone"` and `batch "safe"` on simulated hosts: which instances stop together.

mod failures;
mod plans;
mod props;

use crate::held;
use crate::platform::declare::{CHANGED, host, service_name, setting};
use crate::platform::drive::{Applied, How, converge, left_to_do, paused, settle};
use crate::platform::zoned::{Zoned, node, piece, waves};
use es_cluster::apply::EventKind;
use es_cluster::history::{Journal, JournalText};
use es_cluster::model::Batch;
use es_cluster::plan::Request;
use es_cluster::sim::{Behaviour, Effect, SimCluster};
use std::time::Duration;

const NINE: &str = "aaabbbccc";

/// Applies a change to all instances, which has to succeed and to be safe.
async fn rolled(zoned: &Zoned, seed: u64) -> (SimCluster, Applied) {
    let (cluster, platform) = zoned.changed(Behaviour::default(), seed).await;
    let applied = converge(&cluster, &platform, &How::default()).await;
    applied.assert_done();
    assert_eq!(zoned.violations(&Behaviour::default(), &applied.trace), [""; 0], "{}", applied.report());
    assert_eq!(left_to_do(&cluster, &platform).await, [""; 0]);
    (cluster, applied)
}

/// The rule and its answer, of each wave that was split.
fn splits(applied: &Applied) -> Vec<String> {
    let splits = applied.events.iter().filter_map(|event| match &event.what {
        EventKind::Split { rule, says, .. } => Some(format!("{rule}: {says}")),
        _ => None,
    });
    splits.collect()
}

/// The number of the host that led before the first stop.
fn leader(zoned: &Zoned, applied: &Applied) -> u8 {
    let first = applied.trace.iter().find(|traced| traced.effect.disturbs().is_some()).expect("a stop");
    zoned.numbers().find(|number| first.leaders.contains(&node(*number))).expect("a leader")
}

#[test]
fn the_canary_goes_alone_and_then_each_zone_at_once() {
    let pieces = vec![piece("logs-0", [1, 2, 3], 2), piece("logs-1", [4, 8, 6], 2)];
    let (_, applied) = paused(rolled(&Zoned { pieces, ..Zoned::new("abcabcabc") }, 1));
    assert_eq!(waves(&applied), [vec![1], vec![4, 7], vec![2, 5, 8], vec![3, 6, 9]]);
    assert_eq!(splits(&applied), [""; 0]);
}

#[test]
fn a_wave_larger_than_the_steps_at_a_time_shares_its_hooks() {
    let (_, applied) = paused(rolled(&Zoned { canary: 0, ..Zoned::new(&"ab".repeat(10)) }, 1));
    assert_eq!(waves(&applied).iter().map(Vec::len).collect::<Vec<_>>(), [10, 10]);
    let hooks = applied.trace.iter().filter_map(|traced| match &traced.effect {
        Effect::Setting { value, .. } => Some((if *value == CHANGED { "set" } else { "restore" }, traced.ready.len())),
        Effect::Call { .. } => Some(("call", traced.ready.len())),
        _ => None,
    });
    // Each hook runs once for a wave, and only while all 20 instances serve.
    assert_eq!(hooks.collect::<Vec<_>>(), [("set", 20), ("call", 20), ("restore", 20)].repeat(2));
}

#[test]
fn badly_placed_data_splits_its_zone_and_is_named() {
    let zoned = Zoned { pieces: vec![piece("logs-0", [1, 4, 7], 2), piece("audit-0", [4, 5], 1)], ..Zoned::new(NINE) };
    let (cluster, applied) = paused(rolled(&zoned, 1));
    assert_eq!(waves(&applied), [vec![1], vec![2, 3], vec![4, 6], vec![5], vec![7, 8, 9]]);
    assert_eq!(splits(&applied), ["enough-copies: too few copies would remain: audit-0"]);
    let (run, lines) = cluster.machine(&host(4)).expect("a host").history.pop_last().expect("a journal");
    let journal = Journal::read(&host(4), &JournalText { run, lines, complete: true });
    let recorded: Vec<&str> = journal.splits.iter().map(|(_, why)| why.as_str()).collect();
    let why = "2 of 3 instances of alpha in zone b stop together: enough-copies: too few copies would remain: audit-0";
    assert_eq!(recorded, [why]);
}

#[test]
fn copies_that_are_catching_up_delay_a_wave_and_do_not_split_it() {
    paused(async {
        let behaviour = Behaviour { copies: Duration::from_secs(20), ..Behaviour::default() };
        let zoned = Zoned { pieces: vec![piece("logs-0", [2, 4, 7], 2)], ..Zoned::new(NINE) };
        let (cluster, platform) = zoned.changed(behaviour.clone(), 1).await;
        let applied = converge(&cluster, &platform, &How::default()).await;
        assert_eq!(waves(&applied), [vec![1], vec![2, 3], vec![4, 5, 6], vec![7, 8, 9]]);
        assert_eq!(zoned.violations(&behaviour, &applied.trace), [""; 0]);
    });
}

#[test]
fn data_that_is_placed_during_the_hooks_counts() {
    paused(async {
        let (cluster, platform) = Zoned { canary: 0, ..Zoned::new("aabb") }.changed(Behaviour::default(), 1).await;
        let how = How::default();
        let place = async {
            // The clock is paused: this looks between any two operations of the controller.
            while cluster.setting(&service_name(0), &setting()) != CHANGED {
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
            cluster.place([piece("new-0", [1, 2], 1)]);
        };
        let (applied, ()) = tokio::join!(converge(&cluster, &platform, &how), place);
        applied.assert_done();
        assert_eq!(waves(&applied), [vec![1], vec![2], vec![3, 4]]);
        assert_eq!(left_to_do(&cluster, &platform).await, [""; 0]);
    });
}

#[test]
fn without_zones_a_wave_takes_those_that_are_safe_together() {
    let pieces = vec![piece("logs-0", [2, 3], 1), piece("logs-1", [2, 5, 9], 2)];
    let zoned = Zoned { batch: Batch::Safe { up_to: 4.into() }, pieces, ..Zoned::new("aaaaaaaaa") };
    let (_, applied) = paused(rolled(&zoned, 1));
    assert_eq!(waves(&applied), [vec![1], vec![2, 4, 6, 7], vec![3, 5, 8], vec![9]]);
}

#[test]
fn a_role_in_one_zone_keeps_an_instance() {
    let (_, applied) = paused(rolled(&Zoned { canary: 0, ..Zoned::new("aaa") }, 1));
    assert_eq!(waves(&applied), [vec![1, 2], vec![3]]);
    assert_eq!(splits(&applied), ["outage: no instance of alpha-a would serve"]);
}

#[test]
fn a_leader_without_a_vote_goes_with_its_zone_which_is_last() {
    for seed in 0..3 {
        let zoned = Zoned { has_leader: true, ..Zoned::new(NINE) };
        let (_, applied) = paused(rolled(&zoned, seed));
        let waves = waves(&applied);
        assert_eq!(waves.len(), 4, "{waves:?}");
        assert!(waves[3].len() > 1 && waves[3].contains(&leader(&zoned, &applied)), "{waves:?}");
    }
}

#[test]
fn a_leader_that_votes_goes_alone_after_its_zone() {
    for seed in 0..3 {
        let zoned = Zoned { has_leader: true, voters: [3, 6, 9].into(), ..Zoned::new(NINE) };
        let (_, applied) = paused(rolled(&zoned, seed));
        let (waves, leader) = (waves(&applied), leader(&zoned, &applied));
        assert_eq!((waves.len(), &waves[4]), (5, &vec![leader]), "{waves:?}");
        assert_eq!(zoned.zone_of(waves[3][0]), zoned.zone_of(leader), "{waves:?}");
    }
}

#[test]
fn a_zone_with_most_of_the_voters_is_split() {
    let (_, applied) = paused(rolled(&Zoned { voters: [1, 4, 5].into(), ..Zoned::new(NINE) }, 1));
    assert_eq!(waves(&applied), [vec![1], vec![2, 3], vec![4, 6], vec![5], vec![7, 8, 9]]);
    assert_eq!(splits(&applied), ["quorum: 2 of them vote, and the majority can spare 1"]);
}

#[test]
fn an_instance_that_is_down_in_another_zone_counts() {
    paused(async {
        let edit = |module: &mut es_cluster::model::Module| {
            module.rolling.max_unavailable = 2.into();
            module.safe_to_stop.retain(|rule| !rule.passes);
        };
        let zoned = Zoned { pieces: vec![piece("logs-0", [4, 5, 9], 1)], edit, ..Zoned::new(NINE) };
        let (cluster, platform) = zoned.changed(Behaviour::default(), 1).await;
        let stop = held::ask(&cluster, &zoned.platform(1), Request::Stop, &[node(9)], &How::default()).await;
        stop.expect("it may stop").assert_done();
        settle(&cluster).await;
        let applied = converge(&cluster, &platform, &How::default()).await;
        assert_eq!(waves(&applied), [vec![1], vec![2, 3], vec![4, 6], vec![5], vec![7, 8]], "{}", applied.report());
    });
}
