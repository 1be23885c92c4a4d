//! A batch of messages as Kafka stores it (format 2), and the requests that read and write one. Its messages stay compressed.

use super::encoder::Encoder;
use super::placement::PartitionId;
use super::{AnswerBytes, garbage, send_request};
use crate::probe::answer::ProbeError;
use crate::remote::Stream;

/// The numbers of the requests, with their first versions that allow zstd (Kafka 2.1).
const PRODUCE: (i16, i16) = (0, 7);
const FETCH: (i16, i16) = (1, 10);

/// How long the replicas may take for a batch, in milliseconds.
const COPIED_WITHIN: i32 = 20_000;

/// In place of a broker, an epoch, an offset or a producer.
const NONE: i8 = -1;

/// The bits of a batch's attributes that name its compression. The others tie it to a transaction or a broker's clock.
const COMPRESSION: i16 = 0b111;

const FORMAT: i8 = 2;

const READ_UNCOMMITTED: i8 = 0;

#[derive(Debug, PartialEq, Eq)]
pub(super) struct MessageBatch {
    first_offset: i64,
    compression: i16,
    last_offset_delta: i32,
    /// The times of its first and its newest message.
    times: [u8; 16],
    /// Their number, and the messages.
    messages: Vec<u8>,
}

impl MessageBatch {
    /// The batch that has the message at `offset`, from the partition's leader.
    pub(super) async fn fetch(stream: &mut dyn Stream, from: &PartitionId, offset: i64) -> Result<Self, ProbeError> {
        // A broker sends its first batch whole, whatever the limit.
        let request = Encoder::request(FETCH.0, FETCH.1)
            .int32("replica_id", NONE.into())
            .int32("max_wait_ms", 0)
            .int32("min_bytes", 1)
            .int32("max_bytes", 1)
            .int8("isolation_level", READ_UNCOMMITTED)
            .int32("session_id", 0)
            .int32("session_epoch", NONE.into());
        let request = one_partition(request, from, |entry| {
            entry
                .int32("current_leader_epoch", NONE.into())
                .int64("fetch_offset", offset)
                .int64("log_start_offset", NONE.into())
                .int32("partition_max_bytes", 1)
        });
        let answer = send_request(stream, &request.empty("forgotten_topics_data").framed()?).await?;
        let batch = Self::read_fetched(&answer, from)?;
        let last_offset = batch.first_offset.saturating_add(batch.last_offset_delta.into());
        if !(batch.first_offset..=last_offset).contains(&offset) {
            return Err(ProbeError::Request(format!("{from} has no message at offset {offset}")));
        }
        Ok(batch)
    }

    fn read_fetched(answer: &[u8], from: &PartitionId) -> Result<Self, ProbeError> {
        let what = format!("reading {from}");
        let mut bytes = AnswerBytes::of_answer(answer)?;
        let (_throttle_time, code, _session) = (bytes.int32()?, bytes.int16()?, bytes.int32()?);
        accepted(&what, code)?;
        accepted(&what, code_of_one_partition(&mut bytes)?)?;
        let (_end, _stable, _start) = (bytes.int64()?, bytes.int64()?, bytes.int64()?);
        let _aborted = bytes.array(AnswerBytes::take::<16>)?;
        let _length_of_all = bytes.int32()?;
        Self::read(bytes)
    }

    fn read(mut bytes: AnswerBytes<'_>) -> Result<Self, ProbeError> {
        let (first_offset, length) = (bytes.int64()?, bytes.int32()?);
        let whole = usize::try_from(length).ok().and_then(|length| bytes.0.get(..length));
        let mut bytes = AnswerBytes(whole.ok_or_else(|| garbage("it ends inside a batch"))?);
        let (_leader_epoch, format, checksum) = (bytes.int32()?, bytes.int8()?, bytes.take::<4>()?);
        if format != FORMAT {
            return Err(ProbeError::Request("the message has a format from before Kafka 0.11".to_owned()));
        }
        if checksum != crc32c(bytes.0).to_be_bytes() {
            return Err(garbage("the checksum of a batch is wrong"));
        }
        let (attributes, last_offset_delta, times) = (bytes.int16()?, bytes.int32()?, bytes.take()?);
        let (_producer, _epoch, _sequence) = (bytes.int64()?, bytes.int16()?, bytes.int32()?);
        let compression = attributes & COMPRESSION;
        Ok(Self { first_offset, compression, last_offset_delta, times, messages: bytes.0.to_vec() })
    }

    /// As a client without a producer's id writes it.
    fn bytes(&self) -> Result<Vec<u8>, ProbeError> {
        let checked = Encoder::new()
            .int16("attributes", self.compression)
            .int32("last_offset_delta", self.last_offset_delta)
            .raw("timestamps", &self.times)
            .int64("producer_id", NONE.into())
            .int16("producer_epoch", NONE.into())
            .int32("base_sequence", NONE.into())
            .raw("records", &self.messages)
            .into_bytes()?;
        let after_length = Encoder::new()
            .int32("partition_leader_epoch", NONE.into())
            .int8("magic", FORMAT)
            .int32("crc", crc32c(&checked).cast_signed())
            .raw("checked", &checked)
            .into_bytes()?;
        Encoder::new().int64("base_offset", 0).bytes("batch", &after_length).into_bytes()
    }

    /// Appends it at the partition's leader, and waits for all replicas that are in sync.
    pub(super) async fn produce(&self, stream: &mut dyn Stream, to: &PartitionId) -> Result<(), ProbeError> {
        const ALL_REPLICAS: i16 = -1;
        let batch = self.bytes()?;
        let request = Encoder::request(PRODUCE.0, PRODUCE.1)
            .optional_text("transactional_id", None)
            .int16("acks", ALL_REPLICAS)
            .int32("timeout_ms", COPIED_WITHIN);
        let request = one_partition(request, to, |entry| entry.bytes("records", &batch));
        let answer = send_request(stream, &request.framed()?).await?;
        accepted(&format!("writing to {to}"), code_of_one_partition(&mut AnswerBytes::of_answer(&answer)?)?)
    }
}

/// Adds a list with one topic and one partition of it, whose further fields `write` adds.
pub(super) fn one_partition(request: Encoder, id: &PartitionId, write: impl Fn(Encoder) -> Encoder) -> Encoder {
    let partition = |partition: Encoder, number| write(partition.int32("partition_index", number));
    request.structures("topics", [id], |topic, id| {
        topic.text("name", &id.topic).structures("partitions", [id.number], partition)
    })
}

/// Reads such a list of an answer, up to the partition's error code.
pub(super) fn code_of_one_partition(bytes: &mut AnswerBytes<'_>) -> Result<i16, ProbeError> {
    let (topics, _topic, partitions, _number) = (bytes.int32()?, bytes.text()?, bytes.int32()?, bytes.int32()?);
    if (topics, partitions) != (1, 1) {
        return Err(garbage("it is not about one partition"));
    }
    bytes.int16()
}

pub(super) fn accepted(what: &str, code: i16) -> Result<(), ProbeError> {
    let why = match code {
        0 => return Ok(()),
        10 => "the batch is larger than `max.message.bytes` of the topic".to_owned(),
        19 | 20 => "too few replicas are in sync".to_owned(),
        29..=31 => "the login has no permission".to_owned(),
        _ => format!("error {code}"),
    };
    Err(ProbeError::Refused(format!("{what}: {why}")))
}

/// CRC-32C (RFC 3720), bit by bit: it is needed for one batch at a time.
fn crc32c(bytes: &[u8]) -> u32 {
    const REVERSED_POLYNOMIAL: u32 = 0x82f6_3b78;
    let shift = |crc: u32, _| (crc >> 1) ^ ((crc & 1) * REVERSED_POLYNOMIAL);
    !bytes.iter().fold(u32::MAX, |crc, byte| (0..8).fold(crc ^ u32::from(*byte), shift))
}

#[cfg(test)]
mod tests {
    use super::{AnswerBytes, MessageBatch, crc32c};

    #[test]
    fn the_checksum_is_that_of_the_standard() {
        assert_eq!(crc32c(b"123456789"), 0xe306_9283);
    }

    /// A batch at offset 40 with three messages, which producer 7 has compressed with zstd in a transaction.
    fn stored() -> Vec<u8> {
        let producer = [&7i64.to_be_bytes()[..], &[0, 1], &[0, 0, 0, 9]].concat();
        let checked = [&[0, 0x14, 0, 0, 0, 2][..], &[5; 16], &producer, b"\0\0\0\x03abc"].concat();
        let rest = [&[0, 0, 0, 6, 2][..], &crc32c(&checked).to_be_bytes(), &checked].concat();
        [&40i64.to_be_bytes()[..], &i32::try_from(rest.len()).unwrap().to_be_bytes(), &rest].concat()
    }

    #[test]
    fn a_copy_keeps_the_messages_and_loses_its_producer() {
        let followed = [stored(), b"a part of the next batch".to_vec()].concat();
        let batch = MessageBatch::read(AnswerBytes(&followed)).unwrap();
        assert_eq!((batch.first_offset, batch.last_offset_delta, batch.compression), (40, 2, 4));
        let copy = batch.bytes().unwrap();
        assert_eq!((copy.len(), &copy[43..57]), (stored().len(), &[0xff; 14][..]));
        assert_eq!(MessageBatch::read(AnswerBytes(&copy)).unwrap(), MessageBatch { first_offset: 0, ..batch });
    }

    #[test]
    fn a_damaged_batch_gets_no_new_checksum() {
        let mut damaged = stored();
        assert!((0..damaged.len()).all(|cut| MessageBatch::read(AnswerBytes(&damaged[..cut])).is_err()));
        *damaged.last_mut().unwrap() ^= 1;
        assert!(MessageBatch::read(AnswerBytes(&damaged)).unwrap_err().to_string().contains("checksum"));
    }
}
