//! The copies that are not in sync, and how many messages each of them lacks.
//!
//! The sizes of their files would not tell: a follower that was down still has segments that its leader has deleted.

use super::metadata::{ClusterMetadata, PartitionRow};
use super::offsets::{PartitionNumbers, ends_of_copies};
use super::peers::BrokerPeers;
use super::placement::BrokerId;
use crate::probe::answer::ProbeError;
use crate::remote::Stream;
use futures::future::join_all;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::time::Duration;

/// Most copies that are listed. With the longest names they still fit into a value of an expression.
const LISTED: usize = 2500;

/// How long one broker may take. A silent one must not hide the others.
const ANSWER_WITHIN: Duration = Duration::from_secs(10);

/// The result for the present state of the cluster.
pub(super) async fn exchange(stream: &mut dyn Stream, peers: &BrokerPeers<'_>) -> Result<Value, ProbeError> {
    let cluster = ClusterMetadata::fetch(stream).await?;
    let mut wanted: BTreeMap<BrokerId, PartitionNumbers<'_>> = BTreeMap::new();
    for (row, follower) in out_of_sync(&cluster).take(LISTED) {
        if !cluster.is_live(follower) || !cluster.is_live(row.leader) {
            continue;
        }
        for broker in [follower, row.leader] {
            let numbers = wanted.entry(broker).or_default().entry(&row.id.topic).or_default();
            if numbers.last() != Some(&row.id.number) {
                numbers.push(row.id.number);
            }
        }
    }
    let mut requests = Vec::new();
    for (broker, partitions) in &wanted {
        requests.push(async move {
            let ends = async { ends_of_copies(&mut *peers.open(*broker, None).await?, partitions).await };
            let ends = tokio::time::timeout(ANSWER_WITHIN, ends).await;
            (*broker, ends.ok().and_then(Result::ok).unwrap_or_default())
        });
    }
    let ends: BTreeMap<_, _> = join_all(requests).await.into_iter().collect();
    let end = |row: &PartitionRow, broker| ends.get(&broker)?.get(&(row.id.topic.clone(), row.id.number)).copied();
    Ok(body(&cluster, |row, follower| Some(end(row, row.leader)?.saturating_sub(end(row, follower)?).max(0))))
}

/// `messages` tells what the copy on a broker lacks, if that is known.
pub(super) fn body(cluster: &ClusterMetadata, messages: impl Fn(&PartitionRow, BrokerId) -> Option<i64>) -> Value {
    let copy = |(row, broker): (&PartitionRow, BrokerId)| {
        let (topic, partition) = (&row.id.topic, row.id.number);
        json!({"topic": topic, "partition": partition, "broker": broker, "messages": messages(row, broker)})
    };
    let copies: Value = out_of_sync(cluster).take(LISTED).map(copy).collect();
    json!({"copies": copies, "more": out_of_sync(cluster).skip(LISTED).count()})
}

fn out_of_sync(cluster: &ClusterMetadata) -> impl Iterator<Item = (&PartitionRow, BrokerId)> {
    cluster.partitions.iter().flat_map(|row| {
        row.replicas.iter().filter(|broker| !row.in_sync.contains(broker)).map(move |broker| (row, *broker))
    })
}
