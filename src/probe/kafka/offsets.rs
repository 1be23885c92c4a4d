//! How much a broker has in the partitions that it leads: messages by their age (`ListOffsets`), and bytes
//! (`DescribeLogDirs`, brokers since 2.0).

use super::encoder::Encoder;
use super::{AnswerBytes, send_request};
use crate::probe::answer::ProbeError;
use crate::remote::Stream;
use std::collections::BTreeMap;

/// The numbers of the requests.
const LIST_OFFSETS: i16 = 2;
const DESCRIBE_LOG_DIRS: i16 = 35;

/// In place of a time: the offset of the first message, and the one after the last.
pub(super) const EARLIEST: i64 = -2;
pub(super) const LATEST: i64 = -1;

/// In place of a broker's id: only the leader answers.
const CLIENT: i32 = -1;

/// In place of a broker's id: a follower answers, too (`ListOffsetsRequest.DEBUGGING_REPLICA_ID`).
const DEBUGGING_REPLICA: i32 = -2;

/// The numbers of some partitions, by topic.
pub(super) type PartitionNumbers<'a> = BTreeMap<&'a str, Vec<i32>>;

/// A number for each topic and partition.
pub(super) type ByPartition = BTreeMap<(String, i32), i64>;

/// How many messages are older than a time, in milliseconds since 1970; without one, all messages. Gaps that compaction
/// has left count, too.
pub(super) async fn messages_before(
    stream: &mut dyn Stream,
    partitions: &PartitionNumbers<'_>,
    time: Option<i64>,
) -> Result<i64, ProbeError> {
    let first = offsets(stream, partitions, EARLIEST).await?;
    let first_kept = offsets(stream, partitions, time.map_or(LATEST, |time| time.max(0))).await?;
    let end = offsets(stream, partitions, LATEST).await?;
    Ok(messages_between(&first, &first_kept, &end))
}

/// The offsets after the last messages of the broker's copies, also of those that it only follows. A copy that it does not
/// have yet is left out.
pub(super) async fn ends_of_copies(
    stream: &mut dyn Stream,
    partitions: &PartitionNumbers<'_>,
) -> Result<ByPartition, ProbeError> {
    offsets_for(DEBUGGING_REPLICA, stream, partitions, LATEST).await
}

/// An offset of each partition, as consumers see it. A partition that the broker does not lead is left out.
pub(super) async fn known_offsets(
    stream: &mut dyn Stream,
    partitions: &PartitionNumbers<'_>,
    which: i64,
) -> Result<ByPartition, ProbeError> {
    offsets_for(CLIENT, stream, partitions, which).await
}

/// Partitions with an error are left out.
async fn offsets_for(
    asker: i32,
    stream: &mut dyn Stream,
    partitions: &PartitionNumbers<'_>,
    which: i64,
) -> Result<ByPartition, ProbeError> {
    let answer = send_request(stream, &offsets_request(asker, partitions, which)?).await?;
    let mut ends = ByPartition::new();
    AnswerBytes::of_answer(&answer)?.array(|bytes| {
        let topic = bytes.text()?;
        bytes.array(|bytes| {
            let (partition, code, _time, offset) = (bytes.int32()?, bytes.int16()?, int64(bytes)?, int64(bytes)?);
            ends.extend((code == 0).then(|| ((topic.clone(), partition), offset)));
            Ok(())
        })
    })?;
    Ok(ends)
}

/// A partition without a message after the time has no such offset, and keeps nothing.
fn messages_between(first: &ByPartition, first_kept: &ByPartition, end: &ByPartition) -> i64 {
    let lost = first.iter().filter_map(|(partition, first)| {
        let kept = first_kept.get(partition).filter(|offset| **offset >= 0).or_else(|| end.get(partition))?;
        Some(kept.saturating_sub(*first).max(0))
    });
    lost.fold(0, i64::saturating_add)
}

/// `ListOffsets` v1: the first offset at or after a time.
pub(super) async fn offsets(
    stream: &mut dyn Stream,
    partitions: &PartitionNumbers<'_>,
    time: i64,
) -> Result<ByPartition, ProbeError> {
    read_offsets(&send_request(stream, &offsets_request(CLIENT, partitions, time)?).await?)
}

/// The time of each partition's first message, in milliseconds since 1970; -1 if it has none.
pub(super) async fn first_times(
    stream: &mut dyn Stream,
    partitions: &PartitionNumbers<'_>,
) -> Result<ByPartition, ProbeError> {
    read_listed(&send_request(stream, &offsets_request(CLIENT, partitions, 0)?).await?, |time, _| time)
}

fn read_offsets(bytes: &[u8]) -> Result<ByPartition, ProbeError> {
    read_listed(bytes, |_, offset| offset)
}

/// `choose` gets the time and the offset of a partition's message.
fn read_listed(bytes: &[u8], choose: fn(i64, i64) -> i64) -> Result<ByPartition, ProbeError> {
    let mut offsets = ByPartition::new();
    AnswerBytes::of_answer(bytes)?.array(|bytes| {
        let topic = bytes.text()?;
        bytes.array(|bytes| {
            let (partition, code, time, offset) = (bytes.int32()?, bytes.int16()?, int64(bytes)?, int64(bytes)?);
            if code != 0 {
                return Err(ProbeError::Refused(format!("offsets of {topic}-{partition}: error {code}")));
            }
            offsets.insert((topic.clone(), partition), choose(time, offset));
            Ok(())
        })
    })?;
    Ok(offsets)
}

/// How many bytes the partitions have beyond a limit for each.
pub(super) async fn bytes_beyond(
    stream: &mut dyn Stream,
    partitions: &PartitionNumbers<'_>,
    limit: i64,
) -> Result<i64, ProbeError> {
    let sizes = sizes(stream, partitions).await?;
    Ok(sizes.values().map(|size| size.saturating_sub(limit).max(0)).fold(0, i64::saturating_add))
}

/// The bytes of the broker's copies.
pub(super) async fn sizes(
    stream: &mut dyn Stream,
    partitions: &PartitionNumbers<'_>,
) -> Result<ByPartition, ProbeError> {
    let request = Encoder::request(DESCRIBE_LOG_DIRS, 1).structures("topics", partitions, |topic, (name, numbers)| {
        topic.text("topic", name).numbers("partitions", numbers)
    });
    read_sizes(&send_request(stream, &request.framed()?).await?)
}

/// `DescribeLogDirs` v1. The copy of a partition that moves to another folder does not count.
fn read_sizes(bytes: &[u8]) -> Result<ByPartition, ProbeError> {
    let mut bytes = AnswerBytes::of_answer(bytes)?;
    let _throttle_time = bytes.int32()?;
    let mut sizes = ByPartition::new();
    let folders = bytes.array(|bytes| {
        let (_code, _folder) = (bytes.int16()?, bytes.text()?);
        bytes.array(|bytes| {
            let topic = bytes.text()?;
            bytes.array(|bytes| {
                let (partition, size, _lag, is_copy) = (bytes.int32()?, int64(bytes)?, int64(bytes)?, bytes.int8()?);
                sizes.extend((is_copy == 0).then(|| ((topic.clone(), partition), size)));
                Ok(())
            })
        })
    })?;
    // That is the answer to a user without the permission.
    if folders.is_empty() {
        return Err(ProbeError::Refused("it does not describe its folders".to_owned()));
    }
    Ok(sizes)
}

fn offsets_request(asker: i32, partitions: &PartitionNumbers<'_>, time: i64) -> Result<Vec<u8>, ProbeError> {
    let partition =
        |partition: Encoder, number: &i32| partition.int32("partition_index", *number).int64("timestamp", time);
    Encoder::request(LIST_OFFSETS, 1)
        .int32("replica_id", asker)
        .structures("topics", partitions, |topic, (name, numbers)| {
            topic.text("name", name).structures("partitions", numbers, partition)
        })
        .framed()
}

fn int64(bytes: &mut AnswerBytes<'_>) -> Result<i64, ProbeError> {
    bytes.take().map(i64::from_be_bytes)
}

#[cfg(test)]
mod tests {
    use super::{ByPartition, messages_between, read_offsets};
    use crate::probe::kafka::CORRELATION;

    fn offsets(offsets: [i64; 3]) -> ByPartition {
        (0..).zip(offsets).map(|(partition, offset)| (("logs".to_owned(), partition), offset)).collect()
    }

    #[test]
    fn a_partition_without_newer_messages_loses_all_of_them() {
        let (first, first_kept, end) = (offsets([10, 0, 5]), offsets([40, -1, 5]), offsets([90, 100, 70]));
        assert_eq!(messages_between(&first, &first_kept, &end), 30 + 100);
    }

    #[test]
    fn an_error_or_a_truncated_answer_gives_no_amount() {
        let answer = |code: i16| {
            let head = [&CORRELATION.to_be_bytes()[..], &[0, 0, 0, 1, 0, 4], b"logs", &[0, 0, 0, 1, 0, 0, 0, 2]];
            [&head.concat()[..], &code.to_be_bytes(), &[0; 8], &7i64.to_be_bytes()].concat()
        };
        assert_eq!(read_offsets(&answer(0)).unwrap(), [(("logs".to_owned(), 2), 7)].into());
        assert!(read_offsets(&answer(6)).is_err());
        assert!((0..answer(0).len()).all(|cut| read_offsets(&answer(0)[..cut]).is_err()));
    }
}
