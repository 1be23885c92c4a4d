//! The requests about consumer groups. A broker answers them for the groups that it coordinates. Brokers from 0.10.2 on
//! understand these versions.

use super::encoder::Encoder;
use super::offsets::ByPartition;
use super::{AnswerBytes, garbage, newest_version, read_answer, send_request, write_requests};
use crate::probe::answer::ProbeError;
use crate::remote::Stream;
use serde_json::Value;
use std::collections::BTreeMap;

/// The numbers of the requests.
const OFFSET_FETCH: i16 = 9;
const DESCRIBE_GROUPS: i16 = 15;
const LIST_GROUPS: i16 = 16;

/// The first version of `ListGroups` with states (Kafka 2.6).
const WITH_STATES: i16 = 4;

/// The kinds of groups that commit offsets. One whose consumers choose their partitions themselves has no kind.
const CONSUMING: [&str; 3] = ["consumer", "streams", ""];

/// The state of a group that the coordinator does not know.
pub(super) const DEAD: &str = "Dead";

/// The state of a group without members.
pub(super) const EMPTY: &str = "Empty";

/// The state of a group whose members have their partitions.
pub(super) const STABLE: &str = "Stable";

/// Groups in one request, or requests that are sent before the first answer is read.
const AT_ONCE: usize = 200;

/// The state of a group, and its members.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct GroupMembers {
    pub(super) state: String,
    /// Their ids.
    pub(super) members: Vec<String>,
}

/// The groups of consumers, each with its state if the broker tells it.
pub(super) async fn list(stream: &mut dyn Stream, apis: &Value) -> Result<Vec<(String, Option<String>)>, ProbeError> {
    let has_states = newest_version(apis, LIST_GROUPS) >= Some(WITH_STATES.into());
    let request = if has_states {
        Encoder::compact_request(LIST_GROUPS, WITH_STATES).empty("states_filter")
    } else {
        Encoder::request(LIST_GROUPS, 0)
    };
    read_list(&send_request(stream, &request.framed()?).await?, has_states)
}

fn read_list(answer: &[u8], has_states: bool) -> Result<Vec<(String, Option<String>)>, ProbeError> {
    let (code, groups) = if has_states {
        let mut bytes = AnswerBytes::of_compact_answer(answer)?;
        let (_throttle_time, code) = (bytes.int32()?, bytes.int16()?);
        (
            code,
            bytes
                .structures(|bytes| Ok((bytes.compact_text()?, bytes.compact_text()?, Some(bytes.compact_text()?))))?,
        )
    } else {
        let mut bytes = AnswerBytes::of_answer(answer)?;
        (bytes.int16()?, bytes.array(|bytes| Ok((bytes.text()?, bytes.text()?, None)))?)
    };
    if code != 0 {
        return Err(ProbeError::Refused(error_in_words(code)));
    }
    let consuming = groups.into_iter().filter(|(_, kind, _)| CONSUMING.contains(&kind.as_str()));
    Ok(consuming.map(|(name, _, state)| (name, state)).collect())
}

/// The members of those of these groups that the broker describes. It does not describe a group with the protocol of
/// Kafka 4.
pub(super) async fn describe(
    stream: &mut dyn Stream,
    groups: &[&str],
) -> Result<BTreeMap<String, GroupMembers>, ProbeError> {
    let mut described = BTreeMap::new();
    for some in groups.chunks(AT_ONCE) {
        let request = Encoder::request(DESCRIBE_GROUPS, 0).texts("groups", some).framed()?;
        described.extend(read_members(&send_request(stream, &request).await?)?);
    }
    Ok(described)
}

fn read_members(answer: &[u8]) -> Result<Vec<(String, GroupMembers)>, ProbeError> {
    let groups = AnswerBytes::of_answer(answer)?.array(|bytes| {
        let (code, name, state) = (bytes.int16()?, bytes.text()?, bytes.text()?);
        let (_kind, _protocol) = (bytes.text()?, bytes.text()?);
        let members = bytes.array(|bytes| {
            let (id, _client, _host) = (bytes.text()?, bytes.text()?, bytes.text()?);
            // Its subscription, and its assignment.
            skip_bytes(bytes).and_then(|()| skip_bytes(bytes)).map(|()| id)
        })?;
        Ok((code == 0 && state != DEAD).then_some((name, GroupMembers { state, members })))
    })?;
    Ok(groups.into_iter().flatten().collect())
}

fn skip_bytes(bytes: &mut AnswerBytes<'_>) -> Result<(), ProbeError> {
    let length = usize::try_from(bytes.int32()?).unwrap_or(0);
    bytes.0 = bytes.0.get(length..).ok_or_else(|| garbage("it ends inside a field"))?;
    Ok(())
}

/// The committed offsets of each of these groups, or why the broker does not tell them.
pub(super) async fn committed(
    stream: &mut dyn Stream,
    groups: &[&str],
) -> Result<Vec<Result<ByPartition, String>>, ProbeError> {
    let mut offsets = Vec::new();
    // A request is about one group. Over SSH, thousands of them can't each wait for the answer before.
    for some in groups.chunks(AT_ONCE) {
        let mut requests = Vec::new();
        for group in some {
            requests.extend(Encoder::request(OFFSET_FETCH, 2).text("group_id", group).null("topics").framed()?);
        }
        write_requests(stream, &requests).await?;
        for _ in some {
            offsets.push(read_committed(&read_answer(stream).await?)?);
        }
    }
    Ok(offsets)
}

fn read_committed(answer: &[u8]) -> Result<Result<ByPartition, String>, ProbeError> {
    let mut bytes = AnswerBytes::of_answer(answer)?;
    let mut offsets = ByPartition::new();
    bytes.array(|bytes| {
        let topic = bytes.text()?;
        bytes.array(|bytes| {
            let (partition, offset, _note, code) = (bytes.int32()?, bytes.int64()?, bytes.text()?, bytes.int16()?);
            offsets.extend((code == 0 && offset >= 0).then(|| ((topic.clone(), partition), offset)));
            Ok(())
        })
    })?;
    Ok(match bytes.int16()? {
        0 => Ok(offsets),
        code => Err(error_in_words(code)),
    })
}

fn error_in_words(code: i16) -> String {
    match code {
        14 => "the coordinator is still loading its groups".to_owned(),
        15 | 16 => "the coordinator is changing".to_owned(),
        30 | 31 => "the login has no permission".to_owned(),
        _ => format!("error {code}"),
    }
}

#[cfg(test)]
mod tests {
    use super::{GroupMembers, read_committed, read_list, read_members};
    use crate::probe::kafka::CORRELATION;

    fn answer(parts: &[&[u8]]) -> Vec<u8> {
        [&CORRELATION.to_be_bytes()[..], &parts.concat()].concat()
    }

    #[test]
    fn only_groups_of_consumers_are_listed() {
        let old = answer(&[b"\0\0\0\0\0\x03", b"\0\x01a\0\x08consumer", b"\0\x01b\0\x07connect", b"\0\x01c\0\0"]);
        assert_eq!(read_list(&old, false).unwrap(), [("a".to_owned(), None), ("c".to_owned(), None)]);
        assert!((0..old.len()).all(|cut| read_list(&old[..cut], false).is_err()));
        let new = answer(&[&[0; 7], b"\x02", b"\x02a\x09consumer\x06Empty\0"]);
        assert_eq!(read_list(&new, true).unwrap(), [("a".to_owned(), Some("Empty".to_owned()))]);
        let loading = read_list(&answer(&[b"\0\x0e\0\0\0\0"]), false).unwrap_err().to_string();
        assert!(loading.contains("still loading"), "{loading}");
    }

    #[test]
    fn a_group_that_is_described_as_dead_has_no_number_of_members() {
        let member: &[u8] = b"\0\x01m\0\x01c\0\x01h\0\0\0\x02xx\xff\xff\xff\xff";
        let stable = [b"\0\0\0\x01a\0\x06Stable\0\0\0\0\0\0\0\x02", member, member].concat();
        let whole = answer(&[b"\0\0\0\x02", &stable, b"\0\0\0\x01b\0\x04Dead\0\0\0\0\0\0\0\0"]);
        let expected = GroupMembers { state: "Stable".to_owned(), members: vec!["m".to_owned(); 2] };
        assert_eq!(read_members(&whole).unwrap(), [("a".to_owned(), expected)]);
        assert!((0..whole.len()).all(|cut| read_members(&whole[..cut]).is_err()));
    }

    #[test]
    fn a_partition_without_a_commit_has_no_offset() {
        let partition = |number: i32, offset: i64| [&number.to_be_bytes()[..], &offset.to_be_bytes(), &[0; 4]].concat();
        let with = |code: &[u8]| answer(&[b"\0\0\0\x01\0\x01t\0\0\0\x02", &partition(0, 7), &partition(1, -1), code]);
        assert_eq!(read_committed(&with(&[0, 0])).unwrap(), Ok([(("t".to_owned(), 0), 7)].into()));
        assert_eq!(read_committed(&with(&[0, 30])).unwrap(), Err("the login has no permission".to_owned()));
        assert!(read_committed(&with(&[])).is_err());
    }
}
