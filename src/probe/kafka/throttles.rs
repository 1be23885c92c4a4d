//! The throttles of moves: a rate on each broker, and lists of replicas on each topic. Only listed replicas are slowed.
//!
//! Ours carry a mark in Kafka itself, so any later run can remove them, and leaves those of other tools alone.

use super::configs::{self, BrokerConfigs, ConfigChanges, TOPIC};
use super::limits::describe;
use super::metadata::ClusterMetadata;
use super::peers::BrokerPeers;
use super::placement::{BrokerId, PartitionId, PartitionMove};
use crate::probe::answer::ProbeError;
use crate::remote::Stream;
use futures::future::{BoxFuture, FutureExt as _};
use futures::stream::StreamExt as _;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The settings for the brokers that send, and for those that receive.
const RATES: [&str; 2] = ["leader.replication.throttled.rate", "follower.replication.throttled.rate"];
const LISTS: [&str; 2] = ["leader.replication.throttled.replicas", "follower.replication.throttled.replicas"];

/// The last three digits of our rates. People choose round numbers.
const RATE_MARK: u64 = 373;

/// Our entries in a list stand between these two, which name brokers that do not exist.
const FIRST_MARK: &str = "0:2147483646";
const LAST_MARK: &str = "0:2147483647";

/// Topics in one request, and brokers that are asked at the same time.
const TOPICS_AT_ONCE: usize = 2000;
const BROKERS_AT_ONCE: usize = 16;

/// A broker learns of a change a moment after it: how often it is asked again, and the pause between.
const READS: u32 = 200;
const READ_PAUSE: Duration = Duration::from_millis(50);

/// One list of a topic. Kafka writes it as `PARTITION:BROKER,…`, or as `*` for all replicas.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct ThrottledReplicas {
    foreign: Vec<String>,
    ours: BTreeSet<(i32, BrokerId)>,
}

impl ThrottledReplicas {
    fn read(text: &str) -> Self {
        let (mut list, mut is_ours) = (Self::default(), false);
        for entry in text.split(',').map(str::trim).filter(|entry| !entry.is_empty()) {
            let numbers = entry.split_once(':').and_then(|(left, right)| left.parse().ok().zip(right.parse().ok()));
            match numbers {
                _ if entry == FIRST_MARK || entry == LAST_MARK => is_ours = entry == FIRST_MARK,
                Some(numbers) if is_ours => drop(list.ours.insert(numbers)),
                _ => list.foreign.push(entry.to_owned()),
            }
        }
        list
    }

    /// `None` for an empty list.
    fn text(&self) -> Option<String> {
        let mut entries = self.foreign.clone();
        if !self.ours.is_empty() {
            entries.push(FIRST_MARK.to_owned());
            entries.extend(self.ours.iter().map(|(partition, broker)| format!("{partition}:{broker}")));
            entries.push(LAST_MARK.to_owned());
        }
        (!entries.is_empty()).then(|| entries.join(","))
    }

    fn add(&mut self, partition: i32, broker: BrokerId) {
        let entry = format!("{partition}:{broker}");
        if !self.foreign.iter().any(|other| other == "*" || *other == entry) {
            self.ours.insert((partition, broker));
        }
    }
}

/// The lists of the topics that have any, in the order of [`LISTS`].
#[derive(Debug, Clone, Default)]
pub(super) struct TopicThrottles(BTreeMap<String, [ThrottledReplicas; 2]>);

impl TopicThrottles {
    pub(super) async fn fetch(stream: &mut dyn Stream, cluster: &ClusterMetadata) -> Result<Self, ProbeError> {
        let mut topics: Vec<&str> = cluster.partitions.iter().map(|row| row.id.topic.as_str()).collect();
        topics.dedup();
        let mut throttles = Self::fetch_topics(stream, &topics).await?;
        throttles.0.retain(|_, lists| lists.iter().any(|list| *list != ThrottledReplicas::default()));
        Ok(throttles)
    }

    /// The lists of those of these topics that exist.
    async fn fetch_topics(stream: &mut dyn Stream, topics: &[&str]) -> Result<Self, ProbeError> {
        let mut throttles = BTreeMap::new();
        for chunk in topics.chunks(TOPICS_AT_ONCE) {
            for (topic, values) in describe(stream, TOPIC, chunk, &LISTS).await? {
                let list = |key: &str| ThrottledReplicas::read(values.get(key).map_or("", |value| &value.text));
                throttles.insert(topic, LISTS.map(list));
            }
        }
        Ok(Self(throttles))
    }

    /// The topics that have entries of ours.
    pub(super) fn our_topics(&self) -> impl Iterator<Item = &str> {
        self.0.iter().filter(|(_, lists)| lists.iter().any(|list| !list.ours.is_empty())).map(|(name, _)| name.as_str())
    }

    /// Whether a partition is throttled, by us or by another tool.
    pub(super) fn covers(&self, id: &PartitionId) -> bool {
        let is_ours = |list: &ThrottledReplicas| list.ours.iter().any(|(partition, _)| *partition == id.number);
        self.0.get(&id.topic).is_some_and(|lists| lists.iter().any(|list| is_ours(list) || !list.foreign.is_empty()))
    }

    /// The same lists, with our entries only for the partitions that are moving, and for these new moves.
    pub(super) fn only_for(&self, is_moving: impl Fn(&PartitionId) -> bool, batch: &[&PartitionMove<'_>]) -> Self {
        let mut topics = self.0.clone();
        for (topic, lists) in &mut topics {
            for list in lists {
                list.ours.retain(|(number, _)| is_moving(&PartitionId { topic: topic.clone(), number: *number }));
            }
        }
        for one in batch {
            let PartitionId { topic, number } = &one.partition.id;
            let [senders, receivers] = topics.entry(topic.clone()).or_default();
            // Any replica may become the leader during the move.
            one.partition.replicas.iter().for_each(|broker| senders.add(*number, *broker));
            one.receivers().for_each(|broker| receivers.add(*number, broker));
        }
        Self(topics)
    }

    /// The settings that make these lists the wanted ones, by topic.
    fn changes<'a>(&self, wanted: &'a Self) -> Vec<(&'a str, ConfigChanges)> {
        let none = <[ThrottledReplicas; 2]>::default();
        let of_topic = |(topic, wanted): (&'a String, &[ThrottledReplicas; 2])| {
            let pairs = LISTS.iter().zip(self.0.get(topic).unwrap_or(&none).iter().zip(wanted));
            let changed = pairs.filter(|(_, (now, wanted))| now.ours != wanted.ours);
            (topic.as_str(), changed.map(|(key, (_, wanted))| ((*key).to_owned(), wanted.text())).collect::<Vec<_>>())
        };
        wanted.0.iter().map(of_topic).filter(|(_, changes)| !changes.is_empty()).collect()
    }

    /// Writes the lists that differ, and waits until this broker shows them.
    pub(super) async fn change_to(&self, stream: &mut dyn Stream, wanted: &Self) -> Result<(), ProbeError> {
        let changes = self.changes(wanted);
        for chunk in changes.chunks(TOPICS_AT_ONCE) {
            configs::alter_topics(stream, chunk).await?;
        }
        let topics: Vec<&str> = changes.iter().map(|(topic, _)| *topic).collect();
        for _ in 0..READS {
            let now = Self::fetch_topics(stream, &topics).await?;
            if now.changes(wanted).iter().all(|(topic, _)| !now.0.contains_key(*topic)) {
                return Ok(());
            }
            tokio::time::sleep(READ_PAUSE).await;
        }
        Err(ProbeError::Refused("the broker does not show the throttles that were just written".to_owned()))
    }
}

/// What happens to our rates on a broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RateChange {
    Keep,
    /// Bytes per second.
    Set(u64),
    Remove,
}

impl RateChange {
    /// The changes for a broker with these settings of its own. A rate that is not ours stays.
    fn of(self, settings: &Value) -> ConfigChanges {
        let change = |key: &str| {
            let now = settings.get(key);
            let new = match self {
                Self::Set(rate) if now.is_none_or(is_our_rate) => Some((rate / 1000 * 1000 + RATE_MARK).to_string()),
                Self::Remove if now.is_some_and(is_our_rate) => None,
                _ => return None,
            };
            (now.and_then(Value::as_str) != new.as_deref()).then(|| (key.to_owned(), new))
        };
        RATES.into_iter().filter_map(change).collect()
    }
}

fn is_our_rate(value: &Value) -> bool {
    value.as_str().and_then(|text| text.parse::<u64>().ok()).is_some_and(|rate| rate % 1000 == RATE_MARK)
}

/// Changes the rates of some brokers. Returns for each one whether it had a rate of ours.
pub(super) async fn change_rates(
    peers: &BrokerPeers<'_>,
    brokers: impl IntoIterator<Item = BrokerId>,
    change: RateChange,
) -> BTreeMap<BrokerId, Result<bool, ProbeError>> {
    let request = |id| async move { (id, change_rate(peers, id, change).await) }.boxed();
    let requests: Vec<BoxFuture<'_, _>> = brokers.into_iter().map(request).collect();
    futures::stream::iter(requests).buffer_unordered(BROKERS_AT_ONCE).collect().await
}

async fn change_rate(peers: &BrokerPeers<'_>, id: BrokerId, change: RateChange) -> Result<bool, ProbeError> {
    let mut stream = peers.open(id, None).await?;
    let mut broker = BrokerConfigs { id: id.to_string(), ..BrokerConfigs::default() };
    let now = Value::Object(configs::exchange(&mut *stream, &broker).await?);
    let own = &now["dynamic"]["broker"];
    broker.changes = change.of(own);
    if !broker.changes.is_empty() {
        configs::exchange(&mut *stream, &broker).await?;
    }
    Ok(RATES.iter().any(|key| is_our_rate(&own[key])))
}

#[cfg(test)]
mod tests {
    use super::{LISTS, RATES, RateChange, ThrottledReplicas, TopicThrottles};
    use crate::probe::kafka::placement::{PartitionId, PartitionMove, PlacedPartition};
    use serde_json::json;

    fn of_logs(senders: &str, receivers: &str) -> TopicThrottles {
        TopicThrottles([("logs".to_owned(), [senders, receivers].map(ThrottledReplicas::read))].into())
    }

    #[test]
    fn a_move_adds_marked_entries_to_the_lists_of_others() {
        let id = PartitionId { topic: "logs".to_owned(), number: 7 };
        let partition = PlacedPartition { id, replicas: vec![1, 4], has_leader: true, arriving: None };
        let now = of_logs("7:1,8:2", "*");
        let wanted = now.only_for(|_| false, &[&PartitionMove { partition: &partition, to: vec![1, 2] }]);
        let senders = (LISTS[0].to_owned(), Some("7:1,8:2,0:2147483646,7:4,0:2147483647".to_owned()));
        assert_eq!(now.changes(&wanted), [("logs", vec![senders])]);
    }

    #[test]
    fn only_our_entries_of_ended_moves_are_removed() {
        let now = of_logs("1:1,0:2147483646,7:4,8:4,0:2147483647,2:2", "0:2147483646,7:2,0:2147483647");
        let wanted = now.only_for(|id| id.number == 8, &[]);
        let senders = (LISTS[0].to_owned(), Some("1:1,2:2,0:2147483646,8:4,0:2147483647".to_owned()));
        assert_eq!(now.changes(&wanted), [("logs", vec![senders, (LISTS[1].to_owned(), None)])]);
    }

    #[test]
    fn a_rate_of_another_tool_is_neither_replaced_nor_removed() {
        let own = json!({ RATES[0]: "52428800", RATES[1]: "1048373" });
        assert_eq!(RateChange::Set(2 << 20).of(&own), [(RATES[1].to_owned(), Some("2097373".to_owned()))]);
        assert_eq!(RateChange::Set(1 << 20).of(&own), []);
        assert_eq!(RateChange::Remove.of(&own), [(RATES[1].to_owned(), None)]);
        assert_eq!(RateChange::Set(1000).of(&json!({})).len(), 2);
    }
}
