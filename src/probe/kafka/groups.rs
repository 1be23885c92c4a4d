//! Consumer groups, and how many messages each of them has not read.
//!
//! Every broker is asked for its groups. `FindCoordinator` would be less work for one group, but it creates the topic of
//! the offsets, and a probe must write nothing.

use super::group_requests::{self, DEAD, EMPTY};
use super::metadata::{ClusterMetadata, LiveBroker};
use super::offsets::{ByPartition, EARLIEST, LATEST, PartitionNumbers, known_offsets};
use super::peers::BrokerPeers;
use crate::probe::answer::ProbeError;
use crate::remote::Stream;
use futures::future::join_all;
use serde_json::{Value, json};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The leader of each of its partitions coordinates some of the groups.
const OFFSETS_TOPIC: &str = "__consumer_offsets";

/// Most bytes of the listed groups, as JSON. They have to fit into the value of an expression.
const LISTED_BYTES: usize = 900_000;

/// How long one broker may take for its groups, and for its offsets. A silent one must not hide the others.
const ANSWER_WITHIN: Duration = Duration::from_secs(10);

/// The groups that a probe is about.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in super::super) enum WantedGroups {
    All,
    /// One group with its partitions. Those of `topic` count also before its first commit.
    One {
        name: String,
        topic: Option<String>,
    },
}

impl WantedGroups {
    pub(super) fn has(&self, group: &str) -> bool {
        !matches!(self, Self::One { name, .. } if name != group)
    }

    fn topic(&self) -> Option<&str> {
        if let Self::One { topic, .. } = self { topic.as_deref() } else { None }
    }
}

/// A group, as its coordinator knows it.
#[derive(Debug)]
pub(super) struct ConsumerGroup {
    pub(super) name: String,
    pub(super) state: String,
    /// `None` if the broker does not tell.
    pub(super) members: Option<usize>,
    pub(super) committed: Result<ByPartition, String>,
}

/// What the brokers have told.
#[derive(Debug, Default)]
pub(super) struct GroupSurvey {
    pub(super) groups: Vec<ConsumerGroup>,
    /// The offsets of the first messages; only for one group.
    pub(super) starts: ByPartition,
    /// The offsets after the last messages that consumers can read.
    pub(super) ends: ByPartition,
    /// Why groups may be missing.
    pub(super) problems: Vec<String>,
}

/// A partition that a group reads.
struct ReadPartition<'a> {
    topic: &'a str,
    number: i32,
    committed: Option<i64>,
    start: Option<i64>,
    end: Option<i64>,
}

impl ReadPartition<'_> {
    fn lag(&self) -> Option<i64> {
        Some(self.end?.saturating_sub(self.committed.or(self.start)?).max(0))
    }
}

/// The `body` for the present state of the cluster.
pub(super) async fn exchange(
    stream: &mut dyn Stream,
    peers: &BrokerPeers<'_>,
    apis: &Value,
    wanted: &WantedGroups,
) -> Result<Value, ProbeError> {
    let cluster = ClusterMetadata::fetch(stream).await?;
    let mut survey = GroupSurvey::default();
    let answers = join_all(cluster.brokers.iter().map(|broker| in_time(groups_of(broker, peers, apis, wanted)))).await;
    // A broker that is silent is not waited for again. One that refuses may still tell its offsets.
    let mut answering = Vec::new();
    for (broker, answer) in cluster.brokers.iter().zip(answers) {
        if matches!(answer, Ok(_) | Err(ProbeError::Refused(_))) {
            answering.push(broker);
        }
        match answer {
            Ok(groups) => survey.groups.extend(groups),
            Err(error) => survey.problems.push(format!("broker {}: {error}", broker.id)),
        }
    }
    if cluster.partitions.iter().any(|row| row.id.topic == OFFSETS_TOPIC && !cluster.is_live(row.leader)) {
        survey.problems.push(format!("partitions of {OFFSETS_TOPIC} have no leader"));
    }
    if survey.groups.is_empty() && !survey.problems.is_empty() {
        return Err(ProbeError::Request(survey.problems.join("; ")));
    }
    // After the commits, so that no commit is beyond its end.
    survey.ends = survey.offsets(&cluster, &answering, peers, wanted, LATEST).await;
    if *wanted != WantedGroups::All {
        survey.starts = survey.offsets(&cluster, &answering, peers, wanted, EARLIEST).await;
    }
    Ok(survey.body(&cluster, wanted))
}

async fn in_time<T>(work: impl Future<Output = Result<T, ProbeError>>) -> Result<T, ProbeError> {
    tokio::time::timeout(ANSWER_WITHIN, work).await.unwrap_or(Err(ProbeError::TooLong(ANSWER_WITHIN)))
}

/// The wanted groups that a broker coordinates.
async fn groups_of(
    broker: &LiveBroker,
    peers: &BrokerPeers<'_>,
    apis: &Value,
    wanted: &WantedGroups,
) -> Result<Vec<ConsumerGroup>, ProbeError> {
    let mut stream = peers.open_broker(broker).await?;
    let mut listed = group_requests::list(&mut *stream, apis).await?;
    listed.retain(|(name, _)| wanted.has(name));
    let names: Vec<&str> = listed.iter().map(|(name, _)| name.as_str()).collect();
    let committed = group_requests::committed(&mut *stream, &names).await?;
    let active = listed.iter().filter(|(_, state)| state.as_deref() != Some(EMPTY));
    let active: Vec<&str> = active.map(|(name, _)| name.as_str()).collect();
    let mut described = group_requests::describe(&mut *stream, &active).await?;
    let mut groups = Vec::new();
    for ((name, state), committed) in listed.into_iter().zip(committed) {
        let (state, members) = match (described.remove(&name), state) {
            (Some(described), _) => (described.state, Some(described.members.len())),
            (None, Some(state)) if state == EMPTY => (state, Some(0)),
            (None, state) => (state.unwrap_or_else(|| DEAD.to_owned()), None),
        };
        groups.push(ConsumerGroup { name, state, members, committed });
    }
    Ok(groups)
}

impl GroupSurvey {
    /// An offset of each partition in the topics that the groups read, if one of `brokers` leads it and answers.
    async fn offsets(
        &self,
        cluster: &ClusterMetadata,
        brokers: &[&LiveBroker],
        peers: &BrokerPeers<'_>,
        wanted: &WantedGroups,
        which: i64,
    ) -> ByPartition {
        let mut topics: BTreeSet<&str> = wanted.topic().into_iter().collect();
        for committed in self.groups.iter().filter_map(|group| group.committed.as_ref().ok()) {
            topics.extend(committed.keys().map(|(topic, _)| topic.as_str()));
        }
        let mut by_leader: BTreeMap<_, PartitionNumbers<'_>> = BTreeMap::new();
        for row in cluster.partitions.iter().filter(|row| topics.contains(row.id.topic.as_str())) {
            by_leader.entry(row.leader).or_default().entry(&row.id.topic).or_default().push(row.id.number);
        }
        let mut requests = Vec::new();
        for &broker in brokers {
            let Some(led) = by_leader.get(&broker.id) else { continue };
            requests
                .push(in_time(async move { known_offsets(&mut *peers.open_broker(broker).await?, led, which).await }));
        }
        join_all(requests).await.into_iter().flatten().flatten().collect()
    }

    /// The groups with the largest lag come first.
    pub(super) fn body(mut self, cluster: &ClusterMetadata, wanted: &WantedGroups) -> Value {
        if let (WantedGroups::One { name, .. }, []) = (wanted, self.groups.as_slice()) {
            let (name, state, committed) = (name.clone(), DEAD.to_owned(), Ok(ByPartition::new()));
            self.groups.push(ConsumerGroup { name, state, members: Some(0), committed });
        }
        let existing: BTreeSet<(&str, i32)> =
            cluster.partitions.iter().map(|row| (row.id.topic.as_str(), row.id.number)).collect();
        let row = |group| Self::row(group, &self.partitions_of(group, &existing, wanted), wanted);
        let mut rows: Vec<Value> = self.groups.iter().map(row).collect();
        rows.sort_by_cached_key(|row| (Reverse(row["lag"].as_i64()), row["group"].to_string()));
        let mut bytes = 0;
        let fitting = rows.iter().take_while(|row| {
            bytes += row.to_string().len();
            bytes <= LISTED_BYTES
        });
        let listed = fitting.count().max(1);
        let more = rows.len().saturating_sub(listed);
        rows.truncate(listed);
        json!({"groups": rows, "more": more, "problems": self.problems})
    }

    /// Commits outlive their topic for a while, and those do not count.
    fn partitions_of<'a>(
        &self,
        group: &'a ConsumerGroup,
        existing: &BTreeSet<(&'a str, i32)>,
        wanted: &WantedGroups,
    ) -> Vec<ReadPartition<'a>> {
        let Ok(committed) = &group.committed else { return Vec::new() };
        let mut read: BTreeSet<(&str, i32)> =
            committed.keys().map(|(topic, number)| (topic.as_str(), *number)).collect();
        read.retain(|partition| existing.contains(partition));
        if let Some(wanted) = wanted.topic() {
            read.extend(existing.iter().filter(|(topic, _)| *topic == wanted));
        }
        let with_offsets = |(topic, number): (&'a str, i32)| {
            let key = (topic.to_owned(), number);
            let [committed, start, end] = [committed, &self.starts, &self.ends].map(|all| all.get(&key).copied());
            ReadPartition { topic, number, committed, start, end }
        };
        read.into_iter().map(with_offsets).collect()
    }

    fn row(group: &ConsumerGroup, partitions: &[ReadPartition<'_>], wanted: &WantedGroups) -> Value {
        let lag = |partitions: &[ReadPartition<'_>]| {
            partitions.iter().filter_map(ReadPartition::lag).fold(0, i64::saturating_add)
        };
        let by_topic = partitions.chunk_by(|a, b| a.topic == b.topic);
        let topics = by_topic.map(|same| json!({"topic": same.first().map(|one| one.topic), "lag": lag(same)}));
        let error = match (&group.committed, partitions.iter().filter(|one| one.lag().is_none()).count()) {
            (Err(why), _) => Some(why.clone()),
            (Ok(_), 0) => None,
            (Ok(_), unknown) => Some(format!("no leader answers for {unknown} of its partitions")),
        };
        let mut row = json!({
            "group": group.name, "state": group.state, "members": group.members, "lag": lag(partitions),
            "topics": topics.collect::<Value>(), "error": error,
        });
        if *wanted != WantedGroups::All {
            let listed = partitions.iter().map(|one| {
                json!({
                    "topic": one.topic, "partition": one.number, "committed": one.committed, "start": one.start,
                    "end": one.end, "lag": one.lag(),
                })
            });
            row["partitions"] = listed.collect();
        }
        row
    }
}
