//! The quorum of controllers in a service without ZooKeeper: its leader, and how long its members have been silent.
//! Any broker passes the request on to the leader.

use super::{AnswerBytes, framed, garbage, newest_version, send_request};
use crate::probe::answer::ProbeError;
use crate::remote::Stream;
use serde_json::{Value, json};

/// `DescribeQuorum`. Version 1 is the first one with times.
const DESCRIBE_QUORUM: i16 = 55;
const VERSION: i16 = 1;

/// The partition of all metadata.
const TOPIC: &[u8] = b"__cluster_metadata";

/// A member of the quorum, or a broker that follows it.
struct Replica {
    id: i32,
    log_end: i64,
    /// When it has last asked for new metadata, in milliseconds by the clock of the leader.
    asked_at: i64,
}

/// The quorum as `body.quorum`; null where the service has none.
pub(super) async fn read(stream: &mut dyn Stream, apis: &Value) -> Result<Value, ProbeError> {
    if newest_version(apis, DESCRIBE_QUORUM).is_none_or(|newest| newest < i64::from(VERSION)) {
        return Ok(Value::Null);
    }
    read_quorum(&send_request(stream, &request()).await?)
}

/// One topic with one partition. This request has the newer encoding: lengths are one higher and have a variable size,
/// and each structure ends with a count of tagged fields.
fn request() -> Vec<u8> {
    let mut body = vec![0]; // tagged fields of the header
    body.push(2);
    body.push(u8::try_from(TOPIC.len() + 1).unwrap_or(u8::MAX));
    body.extend(TOPIC);
    body.push(2);
    body.extend(0i32.to_be_bytes());
    body.extend([0, 0, 0]);
    framed(DESCRIBE_QUORUM, VERSION, &body)
}

fn read_quorum(bytes: &[u8]) -> Result<Value, ProbeError> {
    let mut bytes = AnswerBytes::of_answer(bytes)?;
    bytes.skip_tagged()?;
    refuse(bytes.int16()?)?;
    let topics = bytes.compact_array(|bytes| {
        bytes.skip_compact_text()?;
        let partitions = bytes.compact_array(partition)?;
        bytes.skip_tagged()?;
        Ok(partitions)
    })?;
    topics.into_iter().flatten().next().ok_or_else(|| garbage("it has no partition of metadata"))
}

fn partition(bytes: &mut AnswerBytes<'_>) -> Result<Value, ProbeError> {
    let _number = bytes.int32()?;
    refuse(bytes.int16()?)?;
    let (leader, _epoch, committed) = (bytes.int32()?, bytes.int32()?, bytes.int64()?);
    let (voters, observers) = (bytes.compact_array(replica)?, bytes.compact_array(replica)?);
    bytes.skip_tagged()?;
    // The leader has asked itself just now.
    let now = voters.iter().map(|voter| voter.asked_at).max().unwrap_or(0);
    let end = voters.iter().map(|voter| voter.log_end).max().unwrap_or(0);
    let shown = |all: Vec<Replica>| -> Value {
        let one = |replica: &Replica| {
            let silent = if replica.asked_at < 0 { Value::Null } else { (now - replica.asked_at).max(0).into() };
            json!({"id": replica.id, "lag": end - replica.log_end, "silent": silent})
        };
        all.iter().map(one).collect()
    };
    // Without a majority it still names a leader, and nothing is committed.
    let leader = if committed < 0 { -1 } else { leader };
    Ok(json!({"leader": leader, "voters": shown(voters), "observers": shown(observers)}))
}

fn replica(bytes: &mut AnswerBytes<'_>) -> Result<Replica, ProbeError> {
    let replica = Replica { id: bytes.int32()?, log_end: bytes.int64()?, asked_at: bytes.int64()? };
    let _caught_up_at = bytes.int64()?;
    bytes.skip_tagged()?;
    Ok(replica)
}

fn refuse(code: i16) -> Result<(), ProbeError> {
    if code == 0 { Ok(()) } else { Err(ProbeError::Refused(format!("error {code}: the quorum is not known"))) }
}

impl AnswerBytes<'_> {
    fn int64(&mut self) -> Result<i64, ProbeError> {
        self.take().map(i64::from_be_bytes)
    }

    /// A number of variable size: seven bits in each byte, the lowest first.
    fn varint(&mut self) -> Result<u32, ProbeError> {
        let mut number = 0u32;
        for shift in [0, 7, 14, 21, 28] {
            let [byte] = self.take::<1>()?;
            number |= u32::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Ok(number);
            }
        }
        Err(garbage("a number is too long"))
    }

    /// An array in the newer encoding. Nothing is allocated ahead.
    fn compact_array<T>(
        &mut self,
        mut element: impl FnMut(&mut Self) -> Result<T, ProbeError>,
    ) -> Result<Vec<T>, ProbeError> {
        let length = self.varint()?.saturating_sub(1);
        (0..length).map(|_| element(self)).collect()
    }

    fn skip_compact_text(&mut self) -> Result<(), ProbeError> {
        let length = self.varint()?.saturating_sub(1);
        self.skip(length)
    }

    fn skip_tagged(&mut self) -> Result<(), ProbeError> {
        for _ in 0..self.varint()? {
            let (_tag, length) = (self.varint()?, self.varint()?);
            self.skip(length)?;
        }
        Ok(())
    }

    fn skip(&mut self, length: u32) -> Result<(), ProbeError> {
        let length = usize::try_from(length).unwrap_or(usize::MAX);
        self.0 = self.0.get(length..).ok_or_else(|| garbage("it ends inside a field"))?;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::read_quorum;
    use crate::probe::kafka::CORRELATION;
    use serde_json::json;

    /// A quorum of two voters, one of them silent for 9 s, and a broker that follows.
    fn answer(committed: i64) -> Vec<u8> {
        let replica = |id: i32, end: i64, at: i64| {
            [&id.to_be_bytes()[..], &end.to_be_bytes(), &at.to_be_bytes(), &at.to_be_bytes(), &[0]].concat()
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
        assert_eq!(quorum["voters"][1], json!({"id": 2, "lag": 10, "silent": 9000}));
        assert_eq!(quorum["observers"][0], json!({"id": 5, "lag": 0, "silent": 100}));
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
