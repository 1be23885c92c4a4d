//! The requests that the controller carries out: reassignments, elections of leaders, and registrations of nodes.

use super::encoder::Encoder;
use super::placement::{BrokerId, PartitionId};
use super::{AnswerBytes, send_request};
use crate::probe::answer::ProbeError;
use crate::remote::Stream;
use std::collections::BTreeMap;

/// The numbers of the requests. The first three exist from 2.4 on.
pub(super) const ELECT_LEADERS: i16 = 43;
const ALTER_REASSIGNMENTS: i16 = 45;
pub(super) const LIST_REASSIGNMENTS: i16 = 46;
pub(super) const DESCRIBE_CLUSTER: i16 = 60;
pub(super) const UNREGISTER_BROKER: i16 = 64;
pub(super) const UNREGISTER_CONTROLLER: i16 = 94;

/// Errors that leave nothing to do.
const UNKNOWN_TOPIC: i16 = 3;
const PREFERRED_LEADER_NOT_AVAILABLE: i16 = 80;
const ELECTION_NOT_NEEDED: i16 = 84;
const NO_REASSIGNMENT: i16 = 85;
const BROKER_NOT_REGISTERED: i16 = 102;

/// How long the controller may take for one request, in milliseconds.
const WITHIN: i32 = 20_000;

/// A move that runs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Reassignment {
    /// The replicas when it has ended.
    pub(super) target: Vec<BrokerId>,
    pub(super) adding: Vec<BrokerId>,
}

pub(super) type Reassignments = BTreeMap<PartitionId, Reassignment>;

/// All moves that run, also those that other tools have started.
pub(super) async fn reassignments(stream: &mut dyn Stream) -> Result<Reassignments, ProbeError> {
    let request =
        Encoder::compact_request(LIST_REASSIGNMENTS, 0).int32("timeout_ms", WITHIN).null("topics").framed()?;
    read_reassignments(&send_request(stream, &request).await?)
}

fn read_reassignments(bytes: &[u8]) -> Result<Reassignments, ProbeError> {
    let mut bytes = accepted(bytes, "listing the moves", &[])?;
    let topics = bytes.structures(|bytes| {
        let topic = bytes.compact_text()?;
        bytes.structures(|bytes| {
            let id = PartitionId { topic: topic.clone(), number: bytes.int32()? };
            let mut brokers = || bytes.compact_array(AnswerBytes::int32);
            let (mut target, adding, removing) = (brokers()?, brokers()?, brokers()?);
            target.retain(|broker| !removing.contains(broker));
            Ok((id, Reassignment { target, adding }))
        })
    })?;
    Ok(topics.into_iter().flatten().collect())
}

/// Starts moves to these replicas. `None` cancels the partition's move.
pub(super) async fn reassign(
    stream: &mut dyn Stream,
    targets: &[(&PartitionId, Option<&[BrokerId]>)],
) -> Result<(), ProbeError> {
    if targets.is_empty() {
        return Ok(());
    }
    let topics = by_topic(targets.iter().map(|(id, target)| (*id, (id.number, *target))));
    let partition = |partition: Encoder, (number, target): (i32, Option<&[BrokerId]>)| {
        let partition = partition.int32("partition_index", number);
        match target {
            Some(brokers) => partition.numbers("replicas", brokers),
            None => partition.null("replicas"),
        }
    };
    let request = Encoder::compact_request(ALTER_REASSIGNMENTS, 0).int32("timeout_ms", WITHIN).structures(
        "topics",
        topics,
        |topic, (name, partitions)| topic.text("name", name).structures("partitions", partitions, partition),
    );
    let answer = send_request(stream, &request.framed()?).await?;
    each_accepted(accepted(&answer, "moving partitions", &[])?, &[UNKNOWN_TOPIC, NO_REASSIGNMENT])
}

/// Makes the first replica of each partition its leader, where that is in sync.
pub(super) async fn elect_preferred(stream: &mut dyn Stream, partitions: &[&PartitionId]) -> Result<(), ProbeError> {
    const PREFERRED: i8 = 0;
    let topics = by_topic(partitions.iter().map(|id| (*id, id.number)));
    let request = Encoder::compact_request(ELECT_LEADERS, 2)
        .int8("election_type", PREFERRED)
        .structures("topic_partitions", topics, |topic, (name, numbers)| {
            topic.text("topic", name).numbers("partitions", &numbers)
        })
        .int32("timeout_ms", WITHIN);
    let answer = send_request(stream, &request.framed()?).await?;
    let mut bytes = AnswerBytes::of_compact_answer(&answer)?;
    let (_throttle_time, code) = (bytes.int32()?, bytes.int16()?);
    refuse("electing leaders", code, "", &[])?;
    each_accepted(bytes, &[UNKNOWN_TOPIC, PREFERRED_LEADER_NOT_AVAILABLE, ELECTION_NOT_NEEDED])
}

/// The two kinds of registrations. A node that is both has one of each.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum NodeKind {
    Broker,
    Controller,
}

/// The registered brokers, also those that are down (from 4.0 on); or, from a controller's own port, the registered
/// controllers (from 3.7 on).
pub(super) async fn registered(stream: &mut dyn Stream, kind: NodeKind) -> Result<Vec<BrokerId>, ProbeError> {
    const BROKERS: i8 = 1;
    const CONTROLLERS: i8 = 2;
    let begin = |version| {
        Encoder::compact_request(DESCRIBE_CLUSTER, version).flag("include_cluster_authorized_operations", false)
    };
    let request = match kind {
        NodeKind::Broker => begin(2).int8("endpoint_type", BROKERS).flag("include_fenced_brokers", true),
        NodeKind::Controller => begin(1).int8("endpoint_type", CONTROLLERS),
    };
    let answer = send_request(stream, &request.framed()?).await?;
    let mut bytes = accepted(&answer, "listing the registered nodes", &[])?;
    let (_kind, _cluster, _controller) = (bytes.int8()?, bytes.compact_text()?, bytes.int32()?);
    bytes.structures(|bytes| {
        let (id, _host, _port, _rack) = (bytes.int32()?, bytes.compact_text()?, bytes.int32()?, bytes.compact_text()?);
        if kind == NodeKind::Broker {
            let _is_fenced = bytes.int8()?;
        }
        Ok(id)
    })
}

/// Removes a registration. A node that starts again registers anew.
pub(super) async fn unregister(stream: &mut dyn Stream, kind: NodeKind, id: BrokerId) -> Result<(), ProbeError> {
    let key = if kind == NodeKind::Broker { UNREGISTER_BROKER } else { UNREGISTER_CONTROLLER };
    let answer = send_request(stream, &Encoder::compact_request(key, 0).int32("id", id).framed()?).await?;
    accepted(&answer, &format!("unregistering node {id}"), &[BROKER_NOT_REGISTERED]).map(drop)
}

fn by_topic<'a, T>(rows: impl Iterator<Item = (&'a PartitionId, T)>) -> BTreeMap<&'a str, Vec<T>> {
    let mut topics: BTreeMap<&str, Vec<T>> = BTreeMap::new();
    rows.for_each(|(id, row)| topics.entry(&id.topic).or_default().push(row));
    topics
}

/// Checks the error at the beginning of an answer, and returns the rest.
fn accepted<'a>(answer: &'a [u8], what: &str, harmless: &[i16]) -> Result<AnswerBytes<'a>, ProbeError> {
    let mut bytes = AnswerBytes::of_compact_answer(answer)?;
    let (_throttle_time, code, why) = (bytes.int32()?, bytes.int16()?, bytes.compact_text()?);
    refuse(what, code, &why, harmless).map(|()| bytes)
}

/// Checks the error of each partition of each topic.
fn each_accepted(mut bytes: AnswerBytes<'_>, harmless: &[i16]) -> Result<(), ProbeError> {
    let topics = bytes.structures(|bytes| {
        let topic = bytes.compact_text()?;
        bytes.structures(|bytes| {
            let (number, code, why) = (bytes.int32()?, bytes.int16()?, bytes.compact_text()?);
            refuse(&format!("{topic}-{number}"), code, &why, harmless)
        })
    });
    topics.map(drop)
}

fn refuse(what: &str, code: i16, why: &str, harmless: &[i16]) -> Result<(), ProbeError> {
    if code == 0 || harmless.contains(&code) {
        return Ok(());
    }
    let why = if why.is_empty() { String::new() } else { format!(": {why}") };
    Err(ProbeError::Refused(format!("{what}: error {code}{why}")))
}

#[cfg(test)]
mod tests {
    use super::{NO_REASSIGNMENT, Reassignment, accepted, each_accepted, read_reassignments};
    use crate::probe::kafka::CORRELATION;

    /// An answer without an error of its own, about partition 7 of the topic `t`.
    fn answer(fields: &[u8]) -> Vec<u8> {
        [&CORRELATION.to_be_bytes()[..], &[0; 8], &[2, 2, b't', 2, 0, 0, 0, 7], fields, &[0, 0, 0]].concat()
    }

    #[test]
    fn the_target_of_a_move_lacks_the_replicas_that_leave() {
        let whole = answer(&[4, 0, 0, 0, 3, 0, 0, 0, 1, 0, 0, 0, 4, 2, 0, 0, 0, 3, 2, 0, 0, 0, 4]);
        let (id, running) = read_reassignments(&whole).unwrap().pop_first().unwrap();
        assert_eq!((id.to_string(), running), ("t-7".to_owned(), Reassignment { target: vec![3, 1], adding: vec![3] }));
        for cut in 0..whole.len() - 1 {
            assert!(read_reassignments(&whole[..cut]).is_err(), "cut at {cut}");
        }
    }

    #[test]
    fn the_error_of_one_partition_is_an_error_unless_it_leaves_nothing_to_do() {
        let judged = |code: u8| {
            let answer = answer(&[0, code, 3, b'n', b'o']);
            each_accepted(accepted(&answer, "", &[]).unwrap(), &[NO_REASSIGNMENT]).map_err(|error| error.to_string())
        };
        assert_eq!(judged(85), Ok(()));
        assert_eq!(judged(39), Err("the request was refused: t-7: error 39: no".to_owned()));
    }
}
