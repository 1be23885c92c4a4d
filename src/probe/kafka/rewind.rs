//! Lets a group read the messages of a topic again, from a time on.

use super::group_offsets::{find_coordinator, leader_of, move_offset, open};
use super::group_requests;
use super::metadata::ClusterMetadata;
use super::offsets::{EARLIEST, offsets};
use super::peers::BrokerPeers;
use super::placement::PartitionId;
use crate::probe::answer::ProbeError;
use crate::remote::Stream;
use serde::{Deserialize, Serialize};

/// The group and the time as a module declares them, in JSON.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub(in super::super) struct GroupRewind {
    group: String,
    topic: String,
    /// Milliseconds since 1970.
    time: u64,
}

/// What a group reads again in one partition.
#[derive(Debug, PartialEq, Eq, Serialize)]
pub(super) struct RewoundPartition {
    partition: i32,
    time: u64,
    offset: i64,
    messages: i64,
    /// Retention has deleted all messages before `offset`, and some of them may have been later than `time`.
    may_lack_messages: bool,
}

#[derive(Clone, Copy)]
struct PartitionOffsets {
    start: i64,
    /// The first message at or after the time.
    wanted: Option<i64>,
    committed: i64,
}

impl GroupRewind {
    /// A group never moves forward: it would skip messages.
    fn in_partition(&self, partition: i32, offsets: PartitionOffsets) -> Option<RewoundPartition> {
        let PartitionOffsets { start, wanted, committed } = offsets;
        let offset = wanted.unwrap_or(committed).min(committed);
        let (messages, may_lack_messages) = (committed.saturating_sub(offset), start > 0 && offset <= start);
        let rewound = RewoundPartition { partition, time: self.time, offset, messages, may_lack_messages };
        (messages > 0 || may_lack_messages).then_some(rewound)
    }
}

/// Reads all partitions before it moves an offset, so one without a leader changes nothing.
pub(super) async fn exchange(
    stream: &mut dyn Stream,
    peers: &BrokerPeers<'_>,
    rewind: &GroupRewind,
    change: bool,
) -> Result<Vec<RewoundPartition>, ProbeError> {
    let GroupRewind { group, topic, time } = rewind;
    let cluster = ClusterMetadata::fetch(stream).await?;
    let mut coordinator = open(&cluster, peers, find_coordinator(stream, group).await?).await?;
    let committed = group_requests::committed(&mut *coordinator, &[group]).await?.pop();
    let committed = committed.transpose().map_err(ProbeError::Refused)?.unwrap_or_default();
    let mut rewound = Vec::new();
    for ((_, number), committed) in committed.into_iter().filter(|((name, _), _)| name == topic) {
        let partition = PartitionId { topic: topic.clone(), number };
        let mut leader = open(&cluster, peers, leader_of(&cluster, &partition)?).await?;
        let start = offset_at(&mut *leader, &partition, EARLIEST).await?;
        let wanted = offset_at(&mut *leader, &partition, i64::try_from(*time).unwrap_or(i64::MAX)).await?;
        let wanted = (wanted >= 0).then_some(wanted);
        rewound.extend(rewind.in_partition(number, PartitionOffsets { start, wanted, committed }));
    }
    for row in rewound.iter().filter(|row| change && row.messages > 0) {
        let partition = PartitionId { topic: topic.clone(), number: row.partition };
        move_offset(&mut *coordinator, group, &partition, row.offset).await?;
    }
    Ok(rewound)
}

/// Negative if no message is that late.
async fn offset_at(leader: &mut dyn Stream, partition: &PartitionId, time: i64) -> Result<i64, ProbeError> {
    let found = offsets(leader, &[(partition.topic.as_str(), vec![partition.number])].into(), time).await?;
    found.into_values().next().ok_or_else(|| ProbeError::Refused(format!("it tells no offset of {partition}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rewound(start: i64, wanted: Option<i64>, committed: i64) -> Option<(i64, bool)> {
        let rewind = GroupRewind { group: "group".to_owned(), topic: "lines".to_owned(), time: 1 };
        let row = rewind.in_partition(0, PartitionOffsets { start, wanted, committed })?;
        Some((row.messages, row.may_lack_messages))
    }

    #[test]
    fn a_group_moves_back_and_never_forward() {
        assert_eq!(rewound(0, Some(0), 50), Some((50, false)));
        assert_eq!(rewound(10, Some(20), 50), Some((30, false)));
        assert_eq!(rewound(10, Some(70), 50), None);
        assert_eq!(rewound(10, None, 50), None);
    }

    #[test]
    fn a_time_before_the_oldest_kept_message_is_reported() {
        assert_eq!(rewound(10, Some(10), 50), Some((40, true)));
        assert_eq!(rewound(50, None, 50), Some((0, true)));
    }
}
