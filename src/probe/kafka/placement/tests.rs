use super::{
    BrokerId, MOST_ARRIVING, MOST_MOVING, MoveObstacle, MovePlan, PartitionId, PlacedPartition, PlacementGoal,
};
use proptest::prelude::*;
use proptest::sample::subsequence;
use proptest::test_runner::RngSeed;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

fn partitions(all: impl IntoIterator<Item = Vec<BrokerId>>) -> Vec<PlacedPartition> {
    let partition = |(number, replicas): (i32, _)| {
        let id = PartitionId { topic: format!("t{}", number % 3), number: number / 3 };
        PlacedPartition { id, replicas, has_leader: true, arriving: None }
    };
    (0..).zip(all).map(partition).collect()
}

/// Partitions whose copies go round some brokers, as Kafka places them.
fn striped(count: i32, copies: i32, brokers: i32) -> Vec<PlacedPartition> {
    partitions((0..count).map(|first| (0..copies).map(|copy| 1 + (first + copy) % brokers).collect()))
}

fn goal(takers: RangeInclusive<BrokerId>, vacated: &[BrokerId]) -> PlacementGoal {
    PlacementGoal { takers: takers.collect(), vacated: vacated.iter().copied().collect(), ..PlacementGoal::default() }
}

fn in_racks(goal: PlacementGoal, racks: i32) -> PlacementGoal {
    PlacementGoal { racks: (1..=9).map(|id| (id, format!("r{}", id % racks))).collect(), ..goal }
}

fn targets(partitions: &[PlacedPartition], goal: &PlacementGoal) -> Vec<Vec<BrokerId>> {
    MovePlan::new(partitions, goal).moves.into_iter().map(|one| one.to).collect()
}

/// Plans anew in each round, as the probe does, while one of `pace` running moves ends. Returns the copies that were made.
fn carry_out(partitions: &mut [PlacedPartition], goal: &PlacementGoal, pace: usize) -> usize {
    let mut copies = 0;
    for _ in 0..10_000 {
        let before = partitions.to_vec();
        let plan = MovePlan::new(&before, goal);
        if plan.moves.is_empty() && before.iter().all(|one| one.arriving.is_none()) {
            return copies;
        }
        for one in plan.batch(&before) {
            let partition = partitions.iter_mut().find(|other| other.id == one.partition.id).unwrap();
            assert_eq!(partition.arriving, None, "a second plan for {}", partition.id);
            assert_eq!(one.to.iter().collect::<BTreeSet<_>>().len(), one.to.len(), "two copies on one broker");
            assert!(one.receivers().all(|broker| goal.takers.contains(&broker)));
            copies += one.receivers().count();
            (partition.replicas, partition.arriving) = (one.to.clone(), Some(one.receivers().collect()));
        }
        let arriving: Vec<&Vec<BrokerId>> = partitions.iter().filter_map(|one| one.arriving.as_ref()).collect();
        assert!(arriving.len() <= MOST_MOVING);
        for taker in &goal.takers {
            assert!(arriving.iter().filter(|brokers| brokers.contains(taker)).count() <= MOST_ARRIVING);
        }
        partitions.iter_mut().filter(|one| one.arriving.is_some()).step_by(pace).for_each(|one| one.arriving = None);
    }
    panic!("the moves do not end");
}

fn loads(partitions: &[PlacedPartition], goal: &PlacementGoal) -> Vec<usize> {
    let load = |taker: &BrokerId| partitions.iter().filter(|one| one.replicas.contains(taker)).count();
    goal.takers.iter().map(load).collect()
}

/// The fewest copies that even out these loads: the fullest brokers keep the remainder.
fn fewest_copies(mut loads: Vec<usize>) -> usize {
    loads.sort_unstable_by(|a, b| b.cmp(a));
    let (all, brokers) = (loads.iter().sum::<usize>(), loads.len());
    let share = |rank: usize| all / brokers + usize::from(rank < all % brokers);
    loads.iter().enumerate().map(|(rank, load)| load.saturating_sub(share(rank))).sum()
}

fn racks_of(replicas: &[BrokerId], goal: &PlacementGoal) -> usize {
    replicas.iter().map(|id| &goal.racks[id]).collect::<BTreeSet<_>>().len()
}

/// Up to 120 partitions with one to three copies on the brokers 1 to 5.
fn any_partitions() -> impl Strategy<Value = Vec<PlacedPartition>> {
    let replicas = subsequence(vec![1, 2, 3, 4, 5], 1..=3).prop_shuffle();
    prop::collection::vec(replicas, 0..120).prop_map(partitions)
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 64, rng_seed: RngSeed::Fixed(46), failure_persistence: None, ..ProptestConfig::default()
    })]

    #[test]
    fn only_the_copies_of_vacated_brokers_move(before in any_partitions(), last in 3..=4, pace in 1..4usize) {
        let goal = goal(1..=last, &(last + 1..=5).collect::<Vec<_>>());
        let mut after = before.clone();
        let copies = carry_out(&mut after, &goal, pace);
        prop_assert_eq!(copies, before.iter().flat_map(|one| &one.replicas).filter(|id| **id > last).count());
        for (old, new) in before.iter().zip(&after) {
            prop_assert_eq!(old.replicas.len(), new.replicas.len());
            prop_assert!(old.replicas.iter().zip(&new.replicas).all(|(old, new)| *new <= last && (old == new || *old > last)));
        }
    }

    #[test]
    fn brokers_are_evened_out_with_the_fewest_copies(before in any_partitions(), last in 5..=9, pace in 1..4usize) {
        let goal = PlacementGoal { balance: true, ..goal(1..=last, &[]) };
        let mut after = before.clone();
        prop_assert_eq!(carry_out(&mut after, &goal, pace), fewest_copies(loads(&before, &goal)));
        prop_assert_eq!(fewest_copies(loads(&after, &goal)), 0);
        prop_assert!(before.iter().zip(&after).all(|(old, new)| old.replicas.len() == new.replicas.len()));
    }

    #[test]
    fn a_drain_leaves_no_partition_in_fewer_racks(before in any_partitions(), racks in 2..=3) {
        let goal = in_racks(goal(2..=6, &[1]), racks);
        let mut after = before.clone();
        carry_out(&mut after, &goal, 2);
        for (old, new) in before.iter().zip(&after) {
            prop_assert!(racks_of(&new.replicas, &goal) >= racks_of(&old.replicas, &goal), "{old:?} {new:?}");
        }
    }

    #[test]
    fn after_a_spread_each_partition_is_in_as_many_racks_as_it_can(
        mut all in any_partitions(), last in 5..=9, racks in 1..=4, pace in 1..4usize,
    ) {
        let replicas = BTreeMap::from([("t0".to_owned(), 3)]);
        let goal = in_racks(PlacementGoal { balance: true, replicas, ..goal(2..=last, &[1]) }, racks);
        carry_out(&mut all, &goal, pace);
        for one in &all {
            prop_assert!(!one.replicas.contains(&1) && (one.id.topic != "t0" || one.replicas.len() == 3));
            let most = one.replicas.len().min(usize::try_from(racks).unwrap());
            prop_assert_eq!(racks_of(&one.replicas, &goal), most, "{:?}", one);
        }
    }
}

#[test]
fn a_new_broker_gets_its_share_of_copies_leaders_and_topics() {
    let (mut all, goal) = (striped(600, 2, 3), PlacementGoal { balance: true, ..goal(1..=4, &[]) });
    assert_eq!(carry_out(&mut all, &goal, 2), 300);
    let leaders = all.iter().filter(|one| one.replicas[0] == 4).count();
    assert!((135..=165).contains(&leaders), "{leaders} of 600");
    for topic in ["t0", "t1", "t2"] {
        let copies = all.iter().filter(|one| one.id.topic == topic && one.replicas.contains(&4)).count();
        assert!((70..=130).contains(&copies), "{copies} of {topic}");
    }
}

#[test]
fn a_batch_is_bounded_also_with_many_takers() {
    let (all, goal) = (striped(1000, 1, 1), goal(2..=21, &[1]));
    assert_eq!(MovePlan::new(&all, &goal).batch(&all).len(), MOST_MOVING);
}

#[test]
fn partitions_with_the_fewest_copies_left_go_first() {
    let all = partitions([vec![1, 2, 5], vec![5, 1]]);
    assert_eq!(targets(&all, &goal(1..=3, &[5])), [vec![2, 1], vec![1, 2, 3]]);
}

#[test]
fn a_partition_without_a_leader_or_a_free_broker_is_named_and_stays() {
    let mut all = partitions([vec![3], vec![1, 2, 3]]);
    all[0].has_leader = false;
    let goal = goal(1..=2, &[3]);
    let plan = MovePlan::new(&all, &goal);
    assert_eq!(plan.moves, []);
    assert_eq!(plan.stuck, [(&all[0].id, MoveObstacle::NoLeader), (&all[1].id, MoveObstacle::NoTaker)]);
}

#[test]
fn a_copy_is_dropped_only_where_enough_stay() {
    let all = partitions([vec![1, 2, 4]]);
    assert_eq!(targets(&all, &PlacementGoal { enough_copies: Some(2), ..goal(1..=2, &[4]) }), [[1, 2]]);
    // The third broker that stays is down.
    assert_eq!(targets(&all, &PlacementGoal { enough_copies: Some(3), ..goal(1..=2, &[4]) }), [[0; 0]; 0]);
}

#[test]
fn racks_count_only_if_every_taker_has_one() {
    let racks = BTreeMap::from([(1, "a".to_owned()), (2, "a".to_owned()), (3, "b".to_owned())]);
    let all = partitions([vec![1, 2]]);
    let spread = |last| PlacementGoal { balance: true, racks: racks.clone(), ..goal(1..=last, &[]) };
    assert_eq!(targets(&all, &spread(3)), [[1, 3]]);
    assert_eq!(targets(&all, &spread(4)), [[0; 0]; 0]);
}

#[test]
fn copies_that_share_a_rack_are_parted_with_one_move_each() {
    for (brokers, copies) in [(6, 2), (6, 3), (9, 2), (9, 3), (12, 3)] {
        let racks = (1..=brokers).map(|id| (id, format!("r{}", (id - 1) * 3 / brokers))).collect();
        let goal = PlacementGoal { balance: true, racks, ..goal(1..=brokers, &[]) };
        // Each topic goes round the brokers with another stride, so the loads are even at first.
        let strides = [1, 2, 5, 1, 4].into_iter().filter(|stride| stride * (copies - 1) % brokers != 0);
        let round = |stride: i32| {
            (0..brokers).map(move |first| (0..copies).map(|copy| 1 + (first + copy * stride) % brokers).collect())
        };
        let mut all = partitions(strides.flat_map(round));
        let misplaced: usize = all.iter().map(|one| one.replicas.len() - racks_of(&one.replicas, &goal)).sum();
        assert_eq!(carry_out(&mut all, &goal, 2), misplaced, "{copies} copies on {brokers} brokers");
        assert!(all.iter().all(|one| racks_of(&one.replicas, &goal) == one.replicas.len()));
        assert_eq!(fewest_copies(loads(&all, &goal)), 0);
    }
}
