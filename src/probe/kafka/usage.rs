//! `body.usage`: the limits of one topic, the size and age of its partitions, and the room on the disks of their brokers.

use super::configs::TOPIC;
use super::limits::describe;
use super::metadata::{ClusterMetadata, PartitionRow};
use super::offsets::{PartitionNumbers, first_times, sizes};
use super::peers::BrokerPeers;
use super::placement::BrokerId;
use super::stricter::{BYTES, TIME};
use super::topics::setting_text;
use super::{folders, garbage};
use crate::model::GivenMetadata;
use crate::probe::answer::ProbeError;
use crate::remote::Stream;
use futures::future::try_join_all;
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// The time of the first message in each partition of a case: a day before the case's `now`.
const GIVEN_FIRST_TIME: i64 = 1_767_139_200_000;

/// Fails unless every broker with a copy answers: the one that is missing may have the fullest disk.
pub(super) async fn exchange(
    stream: &mut dyn Stream,
    peers: &BrokerPeers<'_>,
    apis: &Value,
    topic: &str,
) -> Result<Value, ProbeError> {
    let live = ClusterMetadata::fetch_brokers(stream).await?.brokers;
    let rows = ClusterMetadata::fetch_partitions(stream, &[topic]).await?;
    if rows.is_empty() || rows.iter().any(|row| row.leader < 0) {
        return Err(ProbeError::Refused(format!("{topic} does not exist, or has a partition without a leader")));
    }
    let limits = describe(stream, TOPIC, &[topic], &[TIME, BYTES]).await?.remove(topic).unwrap_or_default();
    let limit = |name: &str| {
        let number = limits.get(name).and_then(|value| value.text.parse::<i64>().ok());
        number.ok_or_else(|| garbage("it does not tell the limits of the topic"))
    };
    let ids: BTreeSet<BrokerId> = rows.iter().flat_map(|row| row.replicas.iter().copied()).collect();
    let mut requests = Vec::new();
    for id in ids {
        let broker = live.iter().find(|broker| broker.id == id);
        let broker = broker.ok_or_else(|| ProbeError::Refused(format!("broker {id} is down")))?;
        let led: Vec<&PartitionRow> = rows.iter().filter(|row| row.leader == id).collect();
        requests.push(async move {
            let mut stream = peers.open_broker(broker).await?;
            let partitions = led_partitions(&mut *stream, topic, &led).await?;
            let folders = folders::exchange(&mut *stream, apis).await?;
            Ok::<_, ProbeError>((partitions, json!({"id": id, "folders": folders})))
        });
    }
    let (partitions, brokers): (Vec<Vec<Value>>, Vec<Value>) = try_join_all(requests).await?.into_iter().unzip();
    Ok(body(limit(TIME)?, limit(BYTES)?, &partitions.concat(), &brokers))
}

async fn led_partitions(stream: &mut dyn Stream, topic: &str, led: &[&PartitionRow]) -> Result<Vec<Value>, ProbeError> {
    if led.is_empty() {
        return Ok(Vec::new());
    }
    let numbers = PartitionNumbers::from([(topic, led.iter().map(|row| row.id.number).collect())]);
    let (sizes, times) = (sizes(stream, &numbers).await?, first_times(stream, &numbers).await?);
    let partition = |row: &&PartitionRow| {
        let key = (topic.to_owned(), row.id.number);
        let (bytes, time) = sizes.get(&key).zip(times.get(&key)).ok_or_else(|| garbage("it leaves out a partition"))?;
        let since = (*time >= 0).then_some(time);
        Ok(json!({"partition": row.id.number, "replicas": row.replicas, "bytes": bytes, "since": since}))
    };
    led.iter().map(partition).collect()
}

fn body(millis: i64, bytes: i64, partitions: &[Value], brokers: &[Value]) -> Value {
    json!({"retention_ms": millis, "retention_bytes": bytes, "partitions": partitions, "brokers": brokers})
}

/// The result for a cluster that a test case describes. A limit that the case does not give the topic is none.
pub(super) fn given_usage(given: &GivenMetadata, topic: &str) -> Value {
    let settings = given.topics.iter().find(|(name, _)| *name == topic).map(|(_, settings)| settings);
    let limit = |name: &str| settings.and_then(|all| setting_text(all.get(name)?)?.parse().ok()).unwrap_or(-1);
    let mut partitions = Vec::new();
    for one in given.partitions.iter().filter(|one| one.topic == topic) {
        let since = (one.bytes > 0).then_some(GIVEN_FIRST_TIME);
        partitions.push(json!({"partition": one.number, "replicas": one.replicas, "bytes": one.bytes, "since": since}));
    }
    let folders: Vec<Value> =
        given.folders.iter().map(|one| folders::row(&one.path, one.offline, one.size, one.free)).collect();
    let brokers: Vec<Value> = given.brokers.iter().map(|id| json!({"id": id, "folders": folders})).collect();
    body(limit(TIME), limit(BYTES), &partitions, &brokers)
}
