//! `Metadata`: the live brokers, and the replicas of partitions.

use super::configs::UNKNOWN_TOPIC;
use super::encoder::Encoder;
use super::placement::{BrokerId, PartitionId};
use super::{AnswerBytes, METADATA, garbage, send_request};
use crate::expr::{RowShape, SharedValue};
use crate::probe::answer::{AnswerLimit, MAX_PARTITIONS, ProbeError};
use crate::remote::Stream;
use serde_json::json;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The version that every broker since 0.10 understands. It would create a topic that it names.
const EVERY_BROKER: i16 = 1;

/// The first version that can name topics without that, from 0.11 on.
const BY_NAME: i16 = 4;

/// The errors of a named topic that a list of all topics would not have: unknown, invalid, or not to be seen by us.
const NOT_LISTED: [i16; 3] = [UNKNOWN_TOPIC, 17, 29];

/// Kafka allows 249. Each partition gets a copy of the name.
const LONGEST_TOPIC: usize = 255;

/// The fields of a partition. It has `spare` only if the minimum of its topic is known.
const FIELDS: [&str; 7] = ["topic", "partition", "leader", "replicas", "isr", "error", "spare"];

/// `min.insync.replicas`, by topic.
pub(super) type TopicMinimums = BTreeMap<String, i64>;

#[derive(Debug, Default)]
pub(super) struct ClusterMetadata {
    pub(super) brokers: Vec<LiveBroker>,
    pub(super) controller: BrokerId,
    /// A topic that has an error and no partitions has a row with the number -1 and no leader, so that a gate over the
    /// partitions can't overlook it.
    pub(super) partitions: Vec<PartitionRow>,
}

#[derive(Debug, Default)]
pub(super) struct LiveBroker {
    pub(super) id: BrokerId,
    pub(super) host: String,
    pub(super) port: i32,
    pub(super) rack: Option<String>,
}

#[derive(Debug)]
pub(super) struct PartitionRow {
    pub(super) id: PartitionId,
    /// -1: there is none.
    pub(super) leader: BrokerId,
    /// While the partition moves: the old and the new ones.
    pub(super) replicas: Vec<BrokerId>,
    pub(super) in_sync: Vec<BrokerId>,
    pub(super) error: i16,
}

impl ClusterMetadata {
    /// With all topics: about 42 bytes for each partition.
    pub(super) async fn fetch(stream: &mut dyn Stream) -> Result<Self, ProbeError> {
        let request = Encoder::request(METADATA, EVERY_BROKER).null("topics").framed()?;
        Self::read(&send_request(stream, &request).await?, EVERY_BROKER)
    }

    /// The same without topics.
    pub(super) async fn fetch_brokers(stream: &mut dyn Stream) -> Result<Self, ProbeError> {
        let request = Encoder::request(METADATA, EVERY_BROKER).empty("topics").framed()?;
        Self::read(&send_request(stream, &request).await?, EVERY_BROKER)
    }

    /// The partitions of those of these topics that exist.
    pub(super) async fn fetch_partitions(
        stream: &mut dyn Stream,
        topics: &[&str],
    ) -> Result<Vec<PartitionRow>, ProbeError> {
        if topics.is_empty() {
            return Ok(Vec::new());
        }
        let request =
            Encoder::request(METADATA, BY_NAME).texts("topics", topics).flag("allow_auto_topic_creation", false);
        let mut rows = Self::read(&send_request(stream, &request.framed()?).await?, BY_NAME)?.partitions;
        rows.retain(|row| row.id.number >= 0 || !NOT_LISTED.contains(&row.error));
        Ok(rows)
    }

    fn read(bytes: &[u8], version: i16) -> Result<Self, ProbeError> {
        let mut bytes = AnswerBytes::of_answer(bytes)?;
        if version == BY_NAME {
            let _throttle_time = bytes.int32()?;
        }
        let brokers = bytes.array(|bytes| {
            Ok(LiveBroker {
                id: bytes.int32()?,
                host: bytes.text()?,
                port: bytes.int32()?,
                rack: bytes.optional_text()?,
            })
        })?;
        if version == BY_NAME {
            let _cluster_id = bytes.text()?;
        }
        let controller = bytes.int32()?;
        let mut partitions = Vec::new();
        let mut add = |row: PartitionRow| {
            if partitions.len() >= MAX_PARTITIONS {
                return Err(ProbeError::TooLarge(AnswerLimit::Partitions));
            }
            partitions.push(row);
            Ok(())
        };
        bytes.array(|bytes| {
            let (error, topic, _internal) = (bytes.int16()?, bytes.text()?, bytes.int8()?);
            if topic.len() > LONGEST_TOPIC {
                return Err(garbage("the name of a topic is too long"));
            }
            let rows = bytes.array(|bytes| {
                let (own, number, leader) = (bytes.int16()?, bytes.int32()?, bytes.int32()?);
                let (replicas, in_sync) = (bytes.array(AnswerBytes::int32)?, bytes.array(AnswerBytes::int32)?);
                let (id, error) = (PartitionId { topic: topic.clone(), number }, if own == 0 { error } else { own });
                add(PartitionRow { id, leader, replicas, in_sync, error })
            })?;
            if error != 0 && rows.is_empty() {
                let id = PartitionId { topic, number: -1 };
                add(PartitionRow { id, leader: -1, replicas: Vec::new(), in_sync: Vec::new(), error })?;
            }
            Ok(())
        })?;
        Ok(Self { brokers, controller, partitions })
    }

    pub(super) fn is_live(&self, id: BrokerId) -> bool {
        self.brokers.iter().any(|broker| broker.id == id)
    }

    /// The number of values in its partitions.
    pub(super) fn size(&self) -> usize {
        self.partitions.iter().map(|row| FIELDS.len() + row.replicas.len() + row.in_sync.len()).sum()
    }

    /// As the fields of `body` in `docs/module-gates.md`. Partitions that were not asked for are missing: an empty list would
    /// look healthy.
    pub(super) fn into_fields(self, with_partitions: bool, minimums: &TopicMinimums) -> Vec<(String, SharedValue)> {
        let broker = |one: &LiveBroker| json!({"id": one.id, "host": one.host, "port": one.port});
        let mut fields = vec![
            ("brokers".to_owned(), SharedValue::new(&self.brokers.iter().map(broker).collect())),
            ("controller".to_owned(), i64::from(self.controller).into()),
        ];
        let (shape, mut topic) = (RowShape::new(&FIELDS), Arc::<str>::from(""));
        let partition = |row: PartitionRow| {
            if *topic != *row.id.topic {
                topic = row.id.topic.into();
            }
            let copies = i64::try_from(row.replicas.len()).unwrap_or(i64::MAX);
            let spare = minimums.get(&*topic).map(|minimum| SharedValue::from(copies.saturating_sub(*minimum)));
            let values: [SharedValue; 6] = [
                Arc::clone(&topic).into(),
                i64::from(row.id.number).into(),
                i64::from(row.leader).into(),
                SharedValue::numbers(&row.replicas),
                SharedValue::numbers(&row.in_sync),
                i64::from(row.error).into(),
            ];
            shape.row(values.into_iter().chain(spare))
        };
        if with_partitions {
            fields.push(("partitions".to_owned(), SharedValue::table(self.partitions.into_iter().map(partition))));
        }
        fields
    }
}

#[cfg(test)]
mod tests {
    use super::{ClusterMetadata, EVERY_BROKER, MAX_PARTITIONS, ProbeError, TopicMinimums};
    use crate::expr::Context;
    use crate::probe::kafka::CORRELATION;
    use serde_json::{Value, json};

    fn body(bytes: &[u8], minimums: &TopicMinimums) -> Result<Value, ProbeError> {
        let fields = Context::of(ClusterMetadata::read(bytes, EVERY_BROKER)?.into_fields(true, minimums));
        Ok(json!({"brokers": fields.get("brokers"), "partitions": fields.get("partitions")}))
    }

    fn read_metadata(bytes: &[u8]) -> Result<Value, ProbeError> {
        body(bytes, &TopicMinimums::new())
    }

    fn head(brokers: i32) -> Vec<u8> {
        let mut bytes = Vec::from(CORRELATION.to_be_bytes());
        bytes.extend(brokers.to_be_bytes());
        bytes
    }

    fn text(bytes: &mut Vec<u8>, text: &str) {
        bytes.extend(i16::try_from(text.len()).unwrap().to_be_bytes());
        bytes.extend(text.as_bytes());
    }

    /// One broker, one topic with these partition count and error, and `tail` after the count.
    fn answer(error: i16, partitions: i32, tail: &[u8]) -> Vec<u8> {
        let mut bytes = head(1);
        bytes.extend(7i32.to_be_bytes());
        text(&mut bytes, "h");
        bytes.extend(9092i32.to_be_bytes());
        bytes.extend((-1i16).to_be_bytes());
        bytes.extend(7i32.to_be_bytes());
        bytes.extend(1i32.to_be_bytes());
        bytes.extend(error.to_be_bytes());
        text(&mut bytes, "t");
        bytes.push(0);
        bytes.extend(partitions.to_be_bytes());
        bytes.extend(tail);
        bytes
    }

    #[test]
    fn a_partition_has_spare_replicas_if_the_minimum_of_its_topic_is_known() {
        let answer = answer(0, 1, &[&[0; 10][..], &[0, 0, 0, 1, 0, 0, 0, 7, 0, 0, 0, 0]].concat());
        let spare = |topic: &str| body(&answer, &[(topic.to_owned(), 2)].into()).unwrap()["partitions"][0].clone();
        assert_eq!((spare("t").get("spare"), spare("other").get("spare")), (Some(&json!(-1)), None));
    }

    #[test]
    fn a_topic_with_an_error_and_no_partition_is_a_row_without_a_leader() {
        let body = read_metadata(&answer(5, 0, &[])).unwrap();
        assert_eq!(body["brokers"], json!([{"id": 7, "host": "h", "port": 9092}]));
        let row = json!({"topic": "t", "partition": -1, "leader": -1, "replicas": [], "isr": [], "error": 5});
        assert_eq!(body["partitions"], json!([row]));
    }

    #[test]
    fn truncated_metadata_and_invalid_lengths_are_errors() {
        let mut partition = Vec::from([0u8; 2]);
        partition.extend([0u8; 4]);
        partition.extend(7i32.to_be_bytes());
        partition.extend([0, 0, 0, 1, 0, 0, 0, 7, 0, 0, 0, 0]);
        let whole = answer(0, 1, &partition);
        assert_eq!(read_metadata(&whole).unwrap()["partitions"][0]["replicas"], json!([7]));
        for cut in 0..whole.len() {
            assert!(read_metadata(&whole[..cut]).is_err(), "cut at {cut}");
        }
        assert!(read_metadata(&head(i32::MAX)).is_err());
        assert!(read_metadata(&answer(0, i32::MAX, &partition)).is_err());
        let error = read_metadata(&answer(0, i32::MAX, &vec![0; 18 * (MAX_PARTITIONS + 1)])).unwrap_err().to_string();
        assert_eq!(error, "the answer has more than 500,000 partitions, which is the most that es_cluster reads");
        assert!(read_metadata(b"HTTP/1.1 400 Bad Request\r\n\r\n").is_err());
    }
}
