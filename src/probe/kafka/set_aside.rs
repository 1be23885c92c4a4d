//! Copies messages that a group does not get past to another topic, and lets the group go on after them.

use super::batch::MessageBatch;
use super::group_offsets::{find_coordinator, leader_of, move_offset, open};
use super::group_requests;
use super::metadata::ClusterMetadata;
use super::peers::BrokerPeers;
use super::placement::PartitionId;
use super::stalled::MessagePlace;
use crate::probe::answer::ProbeError;
use crate::remote::Stream;
use serde::Deserialize;
use std::fmt;

/// The messages as a module declares them, in JSON.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub(in super::super) struct SkippedMessages {
    group: String,
    topic: String,
    /// The topic whose first partition gets the copies.
    to: String,
    pub(super) messages: Vec<MessagePlace>,
}

/// `lines-1 at 40, lines-2 at 7`.
impl fmt::Display for SkippedMessages {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let places = self.messages.iter().map(|one| format!("{}-{} at {}", self.topic, one.partition, one.offset));
        f.write_str(&places.collect::<Vec<_>>().join(", "))
    }
}

/// Returns how many messages it has set aside. One that the group has passed meanwhile is left alone.
pub(super) async fn exchange(
    stream: &mut dyn Stream,
    peers: &BrokerPeers<'_>,
    skipped: &SkippedMessages,
) -> Result<usize, ProbeError> {
    let SkippedMessages { group, topic, to, messages } = skipped;
    let cluster = ClusterMetadata::fetch(stream).await?;
    let mut coordinator = open(&cluster, peers, find_coordinator(stream, group).await?).await?;
    let committed = group_requests::committed(&mut *coordinator, &[group]).await?.pop();
    let committed = committed.transpose().map_err(ProbeError::Refused)?.unwrap_or_default();
    let target = PartitionId { topic: to.clone(), number: 0 };
    let mut copied = Vec::new();
    for message in messages {
        if committed.get(&(topic.clone(), message.partition)).is_some_and(|next| *next > message.offset) {
            continue;
        }
        let source = PartitionId { topic: topic.clone(), number: message.partition };
        let mut leader = open(&cluster, peers, leader_of(&cluster, &source)?).await?;
        let batch = MessageBatch::fetch(&mut *leader, &source, message.offset).await?;
        let mut leader = open(&cluster, peers, leader_of(&cluster, &target)?).await?;
        batch.produce(&mut *leader, &target).await?;
        copied.push((source, message.offset.saturating_add(1)));
    }
    for (partition, next) in &copied {
        move_offset(&mut *coordinator, group, partition, *next).await?;
    }
    Ok(copied.len())
}
