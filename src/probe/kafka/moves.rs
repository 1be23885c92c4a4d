//! `body.moves`: what must move to reach a goal, and one round of the moves. A module repeats rounds until nothing is
//! left. Each round reads all that it needs from Kafka, so another run can continue after any of its requests.

use super::admin::{self, LIST_REASSIGNMENTS, NodeKind, Reassignments, UNREGISTER_BROKER};
use super::metadata::{ClusterMetadata, PartitionRow};
use super::newest_version;
use super::peers::BrokerPeers;
use super::placement::{
    BrokerId, MOST_MOVING, MoveObstacle, MovePlan, PartitionId, PartitionMove, PlacedPartition, PlacementGoal,
};
use super::throttles::{RateChange, TopicThrottles, change_rates};
use crate::probe::answer::ProbeError;
use crate::remote::Stream;
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// Most items of a list in the answer.
const LISTED: usize = 1000;

/// A goal as a module declares it, in JSON.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub(in super::super) struct MoveGoal {
    /// The declared brokers. Only they receive copies.
    brokers: BTreeSet<BrokerId>,
    /// Bytes per second, for each broker.
    rate: u64,
    vacate: Vacated,
    /// The least number of copies of some topics.
    #[serde(default)]
    replicas: Vec<(String, usize)>,
    #[serde(default)]
    balance: bool,
}

/// The brokers whose copies go to others.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Vacated {
    /// A partition that is on all declared brokers loses its copy there.
    Leaving(BrokerId),
    Undeclared,
    Down,
}

/// A cluster at one moment, in the terms of the planner.
pub(super) struct MoveSurvey {
    partitions: Vec<PlacedPartition>,
    goal: PlacementGoal,
    /// Vacated brokers that are down.
    lost: BTreeSet<BrokerId>,
    /// Brokers that keep their copies, and are down. Nothing is balanced without them.
    awaited: Vec<BrokerId>,
}

impl MoveSurvey {
    pub(super) fn new(declared: &MoveGoal, cluster: &ClusterMetadata, running: &Reassignments) -> Self {
        let placed = |row: &PartitionRow| PlacedPartition {
            id: row.id.clone(),
            replicas: running.get(&row.id).map_or(&row.replicas, |running| &running.target).clone(),
            has_leader: row.leader >= 0,
            arriving: running.get(&row.id).map(|running| running.adding.clone()),
        };
        let rows = cluster.partitions.iter().filter(|row| !row.replicas.is_empty());
        let partitions: Vec<PlacedPartition> = rows.map(placed).collect();
        let lists =
            partitions.iter().map(|one| &one.replicas).chain(cluster.partitions.iter().map(|row| &row.replicas));
        let with_copies: BTreeSet<BrokerId> = lists.flatten().copied().collect();
        let is_vacated = |id: &BrokerId| match declared.vacate {
            Vacated::Leaving(leaving) => *id == leaving,
            Vacated::Undeclared => !declared.brokers.contains(id),
            Vacated::Down => !cluster.is_live(*id),
        };
        let down = with_copies.iter().copied().filter(|id| !cluster.is_live(*id));
        let awaited: Vec<BrokerId> = down.clone().filter(|id| declared.balance && !is_vacated(id)).collect();
        let goal = PlacementGoal {
            takers: declared.brokers.iter().copied().filter(|id| cluster.is_live(*id) && !is_vacated(id)).collect(),
            vacated: with_copies.iter().copied().filter(is_vacated).collect(),
            racks: cluster.brokers.iter().filter_map(|broker| Some((broker.id, broker.rack.clone()?))).collect(),
            enough_copies: matches!(declared.vacate, Vacated::Leaving(_)).then_some(declared.brokers.len()),
            replicas: declared.replicas.iter().cloned().collect(),
            balance: declared.balance && awaited.is_empty(),
        };
        Self { lost: down.filter(is_vacated).collect(), partitions, goal, awaited }
    }

    pub(super) fn plan(&self) -> MovePlan<'_> {
        MovePlan::new(&self.partitions, &self.goal)
    }

    /// As `body.moves` of `docs/module-gates.md`.
    pub(super) fn body(&self, plan: &MovePlan<'_>) -> Value {
        let brokers = |ids: &[BrokerId]| ids.iter().map(ToString::to_string).collect::<Vec<_>>().join(",");
        let planned = plan
            .moves
            .iter()
            .map(|one| format!("{}: {} -> {}", one.partition.id, brokers(&one.partition.replicas), brokers(&one.to)));
        let stuck = plan.stuck.iter().map(|(id, obstacle)| match obstacle {
            MoveObstacle::NoLeader => format!("{id} has no leader to copy from"),
            MoveObstacle::NoTaker => format!("{id} needs another broker"),
        });
        let awaited = self.awaited.iter().map(|id| format!("broker {id} is down"));
        let shrinking = plan.moves.iter().filter(|one| one.to.len() < one.partition.replicas.len());
        json!({
            "moving": self.partitions.iter().filter(|one| one.arriving.is_some()).count(),
            "waiting": plan.moves.len(),
            "planned": planned.take(LISTED).collect::<Value>(),
            "stuck": awaited.chain(stuck).take(LISTED).collect::<Value>(),
            "shrinking": shrinking.map(|one| one.partition.id.to_string()).take(LISTED).collect::<Value>(),
        })
    }

    /// The moves that can never end, because they wait for a lost broker.
    fn doomed(&self) -> impl Iterator<Item = &PartitionId> {
        let waits_for_lost = |one: &&PlacedPartition| one.arriving.iter().flatten().any(|id| self.lost.contains(id));
        self.partitions.iter().filter(waits_for_lost).map(|one| &one.id)
    }

    /// The lost brokers that no partition counts on, once these moves have started.
    fn replaced(&self, started: &[&PartitionMove<'_>]) -> BTreeSet<BrokerId> {
        let targets: BTreeMap<&PartitionId, _> = started.iter().map(|one| (&one.partition.id, &one.to)).collect();
        let needed = self.partitions.iter().flat_map(|one| targets.get(&one.id).copied().unwrap_or(&one.replicas));
        &self.lost - &needed.copied().collect()
    }
}

/// Reads what is left. With `change` it then does one round.
pub(super) async fn exchange(
    stream: &mut dyn Stream,
    peers: &BrokerPeers<'_>,
    apis: &Value,
    declared: &MoveGoal,
    change: bool,
) -> Result<Value, ProbeError> {
    if newest_version(apis, LIST_REASSIGNMENTS).is_none() {
        return Err(ProbeError::Request(
            "the broker runs a version before 2.4, which has no requests for moves".into(),
        ));
    }
    // In this order a move that ends in between still counts as running.
    let running = admin::reassignments(stream).await?;
    // A drain writes this every second. In a large cluster, planning a few more moves is not worth reading all partitions.
    if change && matches!(declared.vacate, Vacated::Leaving(_)) && running.len() > MOST_MOVING / 2 {
        return Ok(json!({"moving": running.len(), "waiting": 0, "planned": [], "stuck": [], "shrinking": []}));
    }
    let cluster = ClusterMetadata::fetch(stream).await?;
    let survey = MoveSurvey::new(declared, &cluster, &running);
    let plan = survey.plan();
    if change {
        let cancelled: Vec<_> = survey.doomed().map(|id| (id, None)).collect();
        admin::reassign(stream, &cancelled).await?;
        let round = MoveRound { peers, cluster: &cluster, running: &running, survey: &survey, rate: declared.rate };
        let started = round.start(stream, plan.batch(&survey.partitions)).await?;
        // Before 4.0 nothing names a lost broker after its last move, so it can't be unregistered later.
        if newest_version(apis, UNREGISTER_BROKER).is_some() {
            for id in survey.replaced(&started) {
                admin::unregister(stream, NodeKind::Broker, id).await?;
            }
        }
    }
    Ok(survey.body(&plan))
}

struct MoveRound<'a> {
    peers: &'a BrokerPeers<'a>,
    cluster: &'a ClusterMetadata,
    running: &'a Reassignments,
    survey: &'a MoveSurvey,
    rate: u64,
}

impl MoveRound<'_> {
    /// Throttles and starts a batch, and removes the throttles of moves that have ended. Returns the started moves.
    async fn start<'b, 'c>(
        &self,
        stream: &mut dyn Stream,
        batch: Vec<&'b PartitionMove<'c>>,
    ) -> Result<Vec<&'b PartitionMove<'c>>, ProbeError> {
        self.set_rates(&batch).await?;
        let throttles = TopicThrottles::fetch(stream, self.cluster).await?;
        throttles.change_to(stream, &throttles.only_for(|id| self.running.contains_key(id), &batch)).await?;
        if batch.is_empty() {
            if !self.running.keys().any(|id| throttles.covers(id)) {
                // A rate without a list slows nothing, and the next plan finds one that stays.
                change_rates(self.peers, self.live_brokers(), RateChange::Remove).await;
            }
            return Ok(batch);
        }
        // The broker shows the new throttles, so it also knows all that the controller did before.
        let basis = PlanBasis::new(self.survey, &batch);
        if basis.differs_from(&ClusterMetadata::fetch_partitions(stream, &basis.topics()).await?) {
            return Ok(Vec::new());
        }
        let targets: Vec<_> = batch.iter().map(|one| (&one.partition.id, Some(&one.to[..]))).collect();
        admin::reassign(stream, &targets).await?;
        Ok(batch)
    }

    fn live_brokers(&self) -> Vec<BrokerId> {
        self.cluster.brokers.iter().map(|broker| broker.id).collect()
    }

    /// Sets the rate on the live brokers of these moves. Only those that receive must take it: they bound the move, and
    /// the host of one that sends may have left the file.
    async fn set_rates(&self, batch: &[&PartitionMove<'_>]) -> Result<(), ProbeError> {
        let receivers: BTreeSet<BrokerId> = batch.iter().flat_map(|one| one.receivers()).collect();
        let senders: BTreeSet<BrokerId> = batch.iter().flat_map(|one| &one.partition.replicas).copied().collect();
        let mut brokers = self.live_brokers();
        brokers.retain(|id| receivers.contains(id) || senders.contains(id));
        let results = change_rates(self.peers, brokers, RateChange::Set(self.rate)).await;
        results.into_iter().filter(|(id, _)| receivers.contains(id)).try_for_each(|(_, result)| result.map(drop))
    }
}

/// The replicas that a batch was planned from. A broker that has not heard of the end of a move lists the old and the new
/// replicas. A plan from those would add a copy, or take one from a broker that is not too full.
struct PlanBasis<'a>(BTreeMap<&'a PartitionId, &'a [BrokerId]>);

impl<'a> PlanBasis<'a> {
    /// Balancing counts all copies, so it depends on every partition. A moving one is left out: the controller gave its target.
    fn new(survey: &'a MoveSurvey, batch: &[&PartitionMove<'a>]) -> Self {
        let listed = |one: &'a PlacedPartition| (&one.id, &one.replicas[..]);
        if survey.goal.balance {
            Self(survey.partitions.iter().filter(|one| one.arriving.is_none()).map(listed).collect())
        } else {
            Self(batch.iter().map(|one| listed(one.partition)).collect())
        }
    }

    fn topics(&self) -> Vec<&str> {
        let mut topics: Vec<&str> = self.0.keys().map(|id| id.topic.as_str()).collect();
        topics.dedup();
        topics
    }

    /// The replicas of a topic that is answered with an error are unknown, so they count as changed.
    fn differs_from(&self, rows: &[PartitionRow]) -> bool {
        let is_unknown = |row: &PartitionRow| row.id.number < 0;
        let has_changed = |row: &PartitionRow| self.0.get(&row.id).is_some_and(|replicas| *replicas != row.replicas);
        rows.iter().any(|row| is_unknown(row) || has_changed(row))
    }
}

#[cfg(test)]
mod tests {
    use super::{MoveGoal, MoveSurvey, PlanBasis};
    use crate::probe::kafka::admin::{Reassignment, Reassignments};
    use crate::probe::kafka::metadata::{ClusterMetadata, LiveBroker, PartitionRow};
    use crate::probe::kafka::placement::PartitionId;
    use serde_json::json;

    fn id(number: i32) -> PartitionId {
        PartitionId { topic: "logs".to_owned(), number }
    }

    /// The brokers 1 to 3 are live, and 4 is down. The first replica of a partition leads it.
    fn cluster(replicas: &[&[i32]]) -> ClusterMetadata {
        let row = |(number, replicas): (i32, &&[i32])| {
            let leader = if replicas[0] == 4 { -1 } else { replicas[0] };
            PartitionRow { id: id(number), leader, replicas: replicas.to_vec(), in_sync: Vec::new(), error: 0 }
        };
        let brokers = (1..=3).map(|id| LiveBroker { id, ..LiveBroker::default() }).collect();
        ClusterMetadata { brokers, controller: 1, partitions: (0..).zip(replicas).map(row).collect() }
    }

    fn survey(replicas: &[&[i32]], running: &Reassignments) -> MoveSurvey {
        let goal: MoveGoal =
            serde_json::from_value(json!({"brokers": [1, 2, 3, 4], "rate": 1, "vacate": "down"})).unwrap();
        MoveSurvey::new(&goal, &cluster(replicas), running)
    }

    /// Whether the batch that balances the `listed` replicas is held back when the broker then lists those of `now`.
    fn is_held_back(listed: &[&[i32]], running: &Reassignments, now: &[&[i32]]) -> bool {
        let goal = json!({"brokers": [1, 2, 3], "rate": 1, "vacate": "undeclared", "balance": true});
        let survey = MoveSurvey::new(&serde_json::from_value(goal).unwrap(), &cluster(listed), running);
        let plan = survey.plan();
        let batch = plan.batch(&survey.partitions);
        assert!(!batch.is_empty() && batch.iter().all(|one| one.partition.id != id(0)), "{batch:?}");
        PlanBasis::new(&survey, &batch).differs_from(&cluster(now).partitions)
    }

    #[test]
    fn no_copy_moves_because_a_broker_still_lists_the_old_copy_of_another_partition() {
        let (late, current) = ([&[2, 1][..], &[1], &[1], &[3]], [&[2][..], &[1], &[1], &[3]]);
        assert!(is_held_back(&late, &Reassignments::new(), &current));
        assert!(!is_held_back(&late, &Reassignments::new(), &late));
    }

    #[test]
    fn a_topic_that_is_answered_with_an_error_holds_back_the_batch() {
        let survey = survey(&[&[1, 4]], &Reassignments::new());
        let plan = survey.plan();
        let basis = PlanBasis::new(&survey, &plan.batch(&survey.partitions));
        let unanswered = PartitionRow { id: id(-1), leader: -1, replicas: Vec::new(), in_sync: Vec::new(), error: 5 };
        assert!(basis.differs_from(&[unanswered]));
        assert!(!basis.differs_from(&[]), "a deleted topic has no row");
    }

    #[test]
    fn a_running_move_holds_back_no_batch_when_it_goes_on_or_ends() {
        let running = [(id(0), Reassignment { target: vec![2], adding: vec![2] })].into();
        let (moving, ended) = ([&[2, 1][..], &[1], &[1], &[1]], [&[2][..], &[1], &[1], &[1]]);
        assert!(!is_held_back(&moving, &running, &moving));
        assert!(!is_held_back(&moving, &running, &ended));
    }

    #[test]
    fn a_move_to_a_lost_broker_is_cancelled_before_the_partition_gets_another() {
        let running = [(id(0), Reassignment { target: vec![1, 4], adding: vec![4] })].into();
        let survey = survey(&[&[1, 4, 2]], &running);
        assert_eq!(survey.doomed().collect::<Vec<_>>(), [&id(0)]);
        assert_eq!(survey.plan().batch(&survey.partitions).len(), 0);
    }

    #[test]
    fn a_lost_broker_is_unregistered_only_when_no_partition_counts_on_it() {
        let replaced = |replicas: &[&[i32]]| {
            let survey = survey(replicas, &Reassignments::new());
            let plan = survey.plan();
            assert!(survey.replaced(&[]).is_empty());
            survey.replaced(&plan.batch(&survey.partitions)).contains(&4)
        };
        assert!(replaced(&[&[1, 4]]));
        assert!(!replaced(&[&[1, 4], &[4]]), "it has the only copy of a partition");
    }
}
