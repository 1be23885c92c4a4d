//! The quorum of controllers in a service without ZooKeeper: its leader, and how long its members have been silent
//! or behind. Any broker passes the request on to the leader.

use super::encoder::Encoder;
use super::{AnswerBytes, garbage, newest_version, send_request};
use crate::probe::answer::ProbeError;
use crate::remote::Stream;
use serde_json::{Value, json};

/// `DescribeQuorum`. Version 1 is the first one with times.
const DESCRIBE_QUORUM: i16 = 55;
const VERSION: i16 = 1;

/// The partition of all metadata.
const TOPIC: &str = "__cluster_metadata";

/// A member of the quorum, or a broker that follows it.
struct Replica {
    id: i32,
    log_end: i64,
    /// When it has last asked for new metadata, in milliseconds by the clock of the leader.
    asked_at: i64,
    /// When it last had all that the leader had, by the same clock.
    caught_up_at: i64,
}

/// The quorum as `body.quorum`; null where the service has none.
pub(super) async fn read(stream: &mut dyn Stream, apis: &Value) -> Result<Value, ProbeError> {
    if newest_version(apis, DESCRIBE_QUORUM).is_none_or(|newest| newest < i64::from(VERSION)) {
        return Ok(Value::Null);
    }
    read_quorum(&send_request(stream, &request()?).await?)
}

/// One topic with one partition.
fn request() -> Result<Vec<u8>, ProbeError> {
    let partition = |partition: Encoder, number| partition.int32("partition_index", number);
    let topic = |topic: Encoder, name| topic.text("topic_name", name).structures("partitions", [0], partition);
    Encoder::compact_request(DESCRIBE_QUORUM, VERSION).structures("topics", [TOPIC], topic).framed()
}

fn read_quorum(bytes: &[u8]) -> Result<Value, ProbeError> {
    let mut bytes = AnswerBytes::of_compact_answer(bytes)?;
    refuse(bytes.int16()?)?;
    let topics = bytes.structures(|bytes| {
        let _topic = bytes.compact_text()?;
        bytes.structures(partition)
    })?;
    topics.into_iter().flatten().next().ok_or_else(|| garbage("it has no partition of metadata"))
}

fn partition(bytes: &mut AnswerBytes<'_>) -> Result<Value, ProbeError> {
    let _number = bytes.int32()?;
    refuse(bytes.int16()?)?;
    let (leader, _epoch, committed) = (bytes.int32()?, bytes.int32()?, bytes.int64()?);
    let (voters, observers) = (bytes.structures(replica)?, bytes.structures(replica)?);
    // The leader has asked itself just now.
    let now = voters.iter().map(|voter| voter.asked_at).max().unwrap_or(0);
    let end = voters.iter().map(|voter| voter.log_end).max().unwrap_or(0);
    let since = |time: i64| (time >= 0).then(|| now.saturating_sub(time).max(0));
    let shown = |all: Vec<Replica>| -> Value {
        let one = |replica: &Replica| {
            let (silent, behind) = (since(replica.asked_at), since(replica.caught_up_at));
            json!({"id": replica.id, "lag": end.saturating_sub(replica.log_end), "silent": silent, "behind": behind})
        };
        all.iter().map(one).collect()
    };
    // Without a majority it still names a leader, and nothing is committed.
    let leader = if committed < 0 { -1 } else { leader };
    Ok(json!({"leader": leader, "voters": shown(voters), "observers": shown(observers)}))
}

fn replica(bytes: &mut AnswerBytes<'_>) -> Result<Replica, ProbeError> {
    Ok(Replica { id: bytes.int32()?, log_end: bytes.int64()?, asked_at: bytes.int64()?, caught_up_at: bytes.int64()? })
}

fn refuse(code: i16) -> Result<(), ProbeError> {
    if code == 0 { Ok(()) } else { Err(ProbeError::Refused(format!("error {code}: the quorum is not known"))) }
}

#[cfg(test)]
mod tests {
    use super::read_quorum;
    use crate::probe::kafka::CORRELATION;
    use serde_json::json;

    /// A quorum of two voters, one of them silent for 9 s, and a broker that follows.
    fn answer(committed: i64) -> Vec<u8> {
        let replica = |id: i32, end: i64, at: i64| {
            let caught_up_at = at - 100 * (50 - end);
            [&id.to_be_bytes()[..], &end.to_be_bytes(), &at.to_be_bytes(), &caught_up_at.to_be_bytes(), &[0]].concat()
        };
        let mut bytes = CORRELATION.to_be_bytes().to_vec();
        bytes.extend([0, 0, 0, 2, 3, b'm', b'd', 2]);
        bytes.extend([0; 6]);
        bytes.extend(1i32.to_be_bytes());
        bytes.extend(7i32.to_be_bytes());
        bytes.extend(committed.to_be_bytes());
        bytes.push(3);
        bytes.extend([replica(1, 50, 20_000), replica(2, 40, 11_000)].concat());
        bytes.push(2);
        bytes.extend(replica(5, 50, 19_900));
        bytes.extend([0, 0, 0]);
        bytes
    }

    #[test]
    fn a_silent_controller_is_seen_by_its_last_request() {
        let quorum = read_quorum(&answer(40)).unwrap();
        assert_eq!(quorum["leader"], 1);
        assert_eq!(quorum["voters"][1], json!({"id": 2, "lag": 10, "silent": 9000, "behind": 10_000}));
        assert_eq!(quorum["observers"][0], json!({"id": 5, "lag": 0, "silent": 100, "behind": 100}));
        assert_eq!(read_quorum(&answer(-1)).unwrap()["leader"], -1, "nothing is committed without a majority");
    }

    #[test]
    fn a_truncated_quorum_is_an_error() {
        let whole = answer(40);
        for cut in 0..whole.len() - 2 {
            assert!(read_quorum(&whole[..cut]).is_err(), "cut at {cut}");
        }
    }
}
