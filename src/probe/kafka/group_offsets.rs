//! Moves the committed offsets of a group whose members run.
//!
//! A coordinator takes offsets from outside only for a group without members. So the members are removed first, as Kafka's
//! `removeMembersFromConsumerGroup` does. They join again, and read the committed offsets. That needs an eager strategy
//! of assignment: with a cooperative one a member can keep its partitions, and its positions in them.

use super::batch::{accepted, code_of_one_partition, one_partition};
use super::encoder::Encoder;
use super::group_requests::{self, EMPTY, STABLE};
use super::metadata::ClusterMetadata;
use super::peers::BrokerPeers;
use super::placement::{BrokerId, PartitionId};
use super::{AnswerBytes, send_request};
use crate::probe::answer::ProbeError;
use crate::remote::Stream;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// The numbers of the requests.
const OFFSET_COMMIT: i16 = 8;
const FIND_COORDINATOR: i16 = 10;
const LEAVE_GROUP: i16 = 13;

const UNKNOWN_MEMBER: i16 = 25;

/// The errors of a commit after a member has joined again: `ILLEGAL_GENERATION`, this one, and `REBALANCE_IN_PROGRESS`.
const HAS_MEMBERS: [i16; 3] = [22, UNKNOWN_MEMBER, 27];

/// How often the members are removed for one commit.
const ATTEMPTS: usize = 10;

/// The longest wait for a rebalance. The first one of a group takes `group.initial.rebalance.delay.ms`, by default 3 seconds.
const LONGEST_REBALANCE: Duration = Duration::from_secs(8);

const PAUSE: Duration = Duration::from_millis(200);

pub(super) fn leader_of(cluster: &ClusterMetadata, partition: &PartitionId) -> Result<BrokerId, ProbeError> {
    let row = cluster.partitions.iter().find(|row| row.id == *partition);
    let leader = row.map(|row| row.leader).filter(|leader| cluster.is_live(*leader));
    leader.ok_or_else(|| ProbeError::Request(format!("{partition} does not exist, or has no leader")))
}

pub(super) async fn open(
    cluster: &ClusterMetadata,
    peers: &BrokerPeers<'_>,
    id: BrokerId,
) -> Result<Box<dyn Stream>, ProbeError> {
    let broker = cluster.brokers.iter().find(|broker| broker.id == id);
    peers.open_broker(broker.ok_or_else(|| ProbeError::Request(format!("broker {id} is down")))?).await
}

pub(super) async fn find_coordinator(stream: &mut dyn Stream, group: &str) -> Result<BrokerId, ProbeError> {
    let answer = send_request(stream, &Encoder::request(FIND_COORDINATOR, 0).text("key", group).framed()?).await?;
    let mut bytes = AnswerBytes::of_answer(&answer)?;
    accepted(&format!("finding the coordinator of {group}"), bytes.int16()?)?;
    bytes.int32()
}

pub(super) async fn move_offset(
    coordinator: &mut dyn Stream,
    group: &str,
    partition: &PartitionId,
    offset: i64,
) -> Result<(), ProbeError> {
    for _ in 0..ATTEMPTS {
        remove_members(coordinator, group).await?;
        let code = commit(coordinator, group, partition, offset).await?;
        if !HAS_MEMBERS.contains(&code) {
            return accepted(&format!("moving the offset of {group} in {partition}"), code);
        }
        await_rebalance(coordinator, group).await?;
    }
    Err(ProbeError::Request(format!("the members of {group} join again before its offset is moved; run it again")))
}

/// A member that is removed while it joins is told so, and joins again at once. One of a stable group learns it only from its
/// next heartbeat, which leaves time for a commit.
async fn await_rebalance(coordinator: &mut dyn Stream, group: &str) -> Result<(), ProbeError> {
    let deadline = Instant::now() + LONGEST_REBALANCE;
    while Instant::now() < deadline {
        sleep(PAUSE).await;
        let described = group_requests::describe(coordinator, &[group]).await?;
        if described.values().all(|described| [STABLE, EMPTY].contains(&described.state.as_str())) {
            break;
        }
    }
    Ok(())
}

async fn remove_members(coordinator: &mut dyn Stream, group: &str) -> Result<(), ProbeError> {
    let described = group_requests::describe(coordinator, &[group]).await?;
    for member in described.into_values().flat_map(|described| described.members) {
        let request = Encoder::request(LEAVE_GROUP, 0).text("group_id", group).text("member_id", &member);
        let answer = send_request(coordinator, &request.framed()?).await?;
        let code = AnswerBytes::of_answer(&answer)?.int16()?;
        if code != UNKNOWN_MEMBER {
            accepted(&format!("removing a member of {group}"), code)?;
        }
    }
    Ok(())
}

/// `OffsetCommit` v2, as no member of the group. Returns the error code.
async fn commit(
    coordinator: &mut dyn Stream,
    group: &str,
    partition: &PartitionId,
    offset: i64,
) -> Result<i16, ProbeError> {
    const NO_GENERATION: i32 = -1;
    const USUAL_RETENTION: i64 = -1;
    let request = Encoder::request(OFFSET_COMMIT, 2)
        .text("group_id", group)
        .int32("generation_id", NO_GENERATION)
        .text("member_id", "")
        .int64("retention_time_ms", USUAL_RETENTION);
    let request = one_partition(request, partition, |entry| {
        entry.int64("committed_offset", offset).optional_text("committed_metadata", None)
    });
    let answer = send_request(coordinator, &request.framed()?).await?;
    code_of_one_partition(&mut AnswerBytes::of_answer(&answer)?)
}

#[cfg(test)]
mod tests {
    use super::super::{CORRELATION, read_answer};
    use super::{
        Duration, Encoder, Instant, LEAVE_GROUP, OFFSET_COMMIT, PartitionId, STABLE, UNKNOWN_MEMBER, move_offset,
    };
    use tokio::io::{AsyncWriteExt as _, DuplexStream};

    /// A stand-in for a coordinator whose group has one member that is joining. Its rebalance begins anew at each removal.
    async fn coordinate(mut stream: DuplexStream, rebalance: Duration) {
        let (mut stable_at, mut has_member) = (Instant::now() + rebalance, true);
        while let Ok(request) = read_answer(&mut stream).await {
            let is_stable = Instant::now() >= stable_at;
            let answer = Encoder::new().int32("correlation_id", CORRELATION);
            let answer = match i16::from_be_bytes([request[0], request[1]]) {
                LEAVE_GROUP => {
                    (stable_at, has_member) = (Instant::now() + rebalance, !is_stable);
                    answer.int16("error_code", 0)
                }
                OFFSET_COMMIT => {
                    let partition =
                        answer.int32("topics", 1).text("name", "t").int32("partitions", 1).int32("index", 0);
                    partition.int16("error_code", if has_member { UNKNOWN_MEMBER } else { 0 })
                }
                _ => {
                    let group = answer.int32("groups", 1).int16("error_code", 0).text("group_id", "g");
                    let group = group.text("state", if is_stable { STABLE } else { "PreparingRebalance" });
                    let members = group.text("type", "consumer").text("protocol", "").int32("members", 1);
                    let member = members.text("id", "m").text("client", "").text("host", "");
                    member.bytes("subscription", &[]).bytes("assignment", &[])
                }
            };
            stream.write_all(&answer.framed().unwrap()).await.unwrap();
        }
    }

    #[tokio::test(start_paused = true)]
    async fn an_offset_is_moved_after_a_rebalance_unless_that_never_ends() {
        for (seconds, is_moved) in [(3, true), (3600, false)] {
            let (mut ours, theirs) = tokio::io::duplex(1 << 16);
            tokio::spawn(coordinate(theirs, Duration::from_secs(seconds)));
            let moved = move_offset(&mut ours, "g", &PartitionId { topic: "t".to_owned(), number: 0 }, 7).await;
            assert_eq!(moved.is_ok(), is_moved, "{moved:?}");
        }
    }
}
