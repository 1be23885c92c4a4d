//! `Metadata`, version 1: the live brokers, and the replicas of all partitions. Every broker since 0.10 understands it.

use super::placement::{BrokerId, PartitionId};
use super::{AnswerBytes, METADATA, framed, garbage, send_request};
use crate::probe::answer::ProbeError;
use crate::remote::Stream;
use serde_json::{Value, json};

/// Most partitions; a small answer can claim many.
pub(super) const MAX_PARTITIONS: usize = 200_000;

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

/// A null array asks for all topics. Other than naming topics, that can't create one.
pub(super) fn metadata_request() -> Vec<u8> {
    framed(METADATA, 1, &(-1i32).to_be_bytes())
}

impl ClusterMetadata {
    pub(super) async fn fetch(stream: &mut dyn Stream) -> Result<Self, ProbeError> {
        Self::read(&send_request(stream, &metadata_request()).await?)
    }

    /// The same without topics.
    pub(super) async fn fetch_brokers(stream: &mut dyn Stream) -> Result<Self, ProbeError> {
        Self::read(&send_request(stream, &framed(METADATA, 1, &0i32.to_be_bytes())).await?)
    }

    pub(super) fn read(bytes: &[u8]) -> Result<Self, ProbeError> {
        let mut bytes = AnswerBytes::of_answer(bytes)?;
        let brokers = bytes.array(|bytes| {
            Ok(LiveBroker {
                id: bytes.int32()?,
                host: bytes.text()?,
                port: bytes.int32()?,
                rack: bytes.optional_text()?,
            })
        })?;
        let controller = bytes.int32()?;
        let mut partitions = Vec::new();
        bytes.array(|bytes| {
            let (error, topic, _internal) = (bytes.int16()?, bytes.text()?, bytes.int8()?);
            let before = partitions.len();
            bytes.array(|bytes| {
                if partitions.len() >= MAX_PARTITIONS {
                    return Err(garbage("more than 200000 partitions"));
                }
                let (own, number, leader) = (bytes.int16()?, bytes.int32()?, bytes.int32()?);
                let (replicas, in_sync) = (bytes.array(AnswerBytes::int32)?, bytes.array(AnswerBytes::int32)?);
                let (id, error) = (PartitionId { topic: topic.clone(), number }, if own == 0 { error } else { own });
                partitions.push(PartitionRow { id, leader, replicas, in_sync, error });
                Ok(())
            })?;
            if error != 0 && partitions.len() == before && before < MAX_PARTITIONS {
                let id = PartitionId { topic, number: -1 };
                partitions.push(PartitionRow { id, leader: -1, replicas: Vec::new(), in_sync: Vec::new(), error });
            }
            Ok(())
        })?;
        Ok(Self { brokers, controller, partitions })
    }

    pub(super) fn is_live(&self, id: BrokerId) -> bool {
        self.brokers.iter().any(|broker| broker.id == id)
    }

    /// As the `body` of `docs/modules.md`.
    pub(super) fn body(&self) -> Value {
        let broker = |one: &LiveBroker| json!({"id": one.id, "host": one.host, "port": one.port});
        let partition = |row: &PartitionRow| {
            json!({
                "topic": row.id.topic, "partition": row.id.number, "leader": row.leader, "replicas": row.replicas,
                "isr": row.in_sync, "error": row.error,
            })
        };
        let mut body =
            json!({"brokers": self.brokers.iter().map(broker).collect::<Value>(), "controller": self.controller});
        body["partitions"] = self.partitions.iter().map(partition).collect();
        body
    }
}
