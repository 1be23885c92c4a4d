//! The partitions in which a group with members does not get past a message.
//!
//! Kafka does not tell when an offset was committed, so the offsets are watched. That ends as soon as each has moved.

use super::group_requests::STABLE;
use super::groups::{self, WantedGroups};
use super::peers::BrokerPeers;
use crate::probe::answer::ProbeError;
use crate::remote::Stream;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// Consumers commit about once a second.
const PAUSE: Duration = Duration::from_secs(1);

/// The group to watch as a module declares it, in JSON.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub(in super::super) struct WatchedGroup {
    group: String,
    topic: String,
    /// How long an offset must stand still.
    millis: u64,
}

/// Where a message is in its topic.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct MessagePlace {
    pub(super) partition: i32,
    pub(super) offset: i64,
}

impl WatchedGroup {
    pub(super) fn wanted(&self) -> WantedGroups {
        WantedGroups::One { name: self.group.clone(), topic: Some(self.topic.clone()) }
    }

    /// The next message of each partition that has one, from the `body` of [`groups`]. A group without members, or one
    /// that rebalances, tries no message.
    pub(super) fn next_messages(&self, body: &Value) -> BTreeSet<MessagePlace> {
        let group = &body["groups"][0];
        let next = |row: &Value| {
            // Retention may have deleted the messages up to a later offset than the committed one.
            let offset = row["committed"].as_i64().max(row["start"].as_i64())?;
            let partition = i32::try_from(row["partition"].as_i64()?).ok()?;
            (row["topic"] == *self.topic && offset < row["end"].as_i64()?).then_some(MessagePlace { partition, offset })
        };
        let partitions = group["partitions"].as_array().filter(|_| group["state"] == STABLE);
        partitions.into_iter().flatten().filter_map(next).collect()
    }
}

/// The messages that were the next ones of their partitions for the whole time.
pub(super) async fn exchange(
    stream: &mut dyn Stream,
    peers: &BrokerPeers<'_>,
    apis: &Value,
    watched: &WatchedGroup,
) -> Result<Value, ProbeError> {
    let wanted = watched.wanted();
    let mut standing = watched.next_messages(&groups::exchange(stream, peers, apis, &wanted).await?);
    let began = Instant::now();
    while !standing.is_empty() && began.elapsed() < Duration::from_millis(watched.millis) {
        sleep(PAUSE).await;
        let now = watched.next_messages(&groups::exchange(stream, peers, apis, &wanted).await?);
        standing.retain(|message| now.contains(message));
    }
    Ok(json!(standing))
}
