//! `DescribeLogDirs` without topics: whether each log folder of a broker is online, and the room on its disk.

use super::encoder::Encoder;
use super::{AnswerBytes, garbage, newest_version, send_request};
use crate::probe::answer::ProbeError;
use crate::remote::Stream;
use serde_json::{Value, json};

const DESCRIBE_LOG_DIRS: i16 = 35;

/// The first version with the sizes of the disk (Kafka 3.3).
const WITH_SIZES: i16 = 4;

/// The rows of `body.folders`.
pub(super) async fn exchange(stream: &mut dyn Stream, apis: &Value) -> Result<Vec<Value>, ProbeError> {
    match newest_version(apis, DESCRIBE_LOG_DIRS) {
        None => Ok(Vec::new()),
        Some(newest) if newest >= WITH_SIZES.into() => {
            let request = Encoder::compact_request(DESCRIBE_LOG_DIRS, WITH_SIZES).empty("topics").framed()?;
            read_with_sizes(&send_request(stream, &request).await?)
        }
        Some(newest) => {
            let request = Encoder::request(DESCRIBE_LOG_DIRS, i16::from(newest > 0)).empty("topics").framed()?;
            read_without_sizes(&send_request(stream, &request).await?)
        }
    }
}

/// Sizes are in bytes, and negative if the broker does not know them.
pub(super) fn row(path: &str, offline: bool, size: i64, free: i64) -> Value {
    let is_known = size > 0 && free >= 0;
    json!({"path": path, "offline": offline, "size": is_known.then_some(size), "free": is_known.then_some(free)})
}

/// Versions 0 and 1.
fn read_without_sizes(answer: &[u8]) -> Result<Vec<Value>, ProbeError> {
    let mut bytes = AnswerBytes::of_answer(answer)?;
    let _throttled = bytes.int32()?;
    bytes.array(|bytes| {
        let (error, path) = (bytes.int16()?, bytes.text()?);
        bytes.array(unasked_topic)?;
        Ok(row(&path, error != 0, -1, -1))
    })
}

fn read_with_sizes(answer: &[u8]) -> Result<Vec<Value>, ProbeError> {
    let mut bytes = AnswerBytes::of_compact_answer(answer)?;
    let (_throttled, error) = (bytes.int32()?, bytes.int16()?);
    if error != 0 {
        return Err(ProbeError::Refused(format!("the broker does not describe its folders (error {error})")));
    }
    bytes.structures(|bytes| {
        let (error, path) = (bytes.int16()?, bytes.compact_text()?);
        // Some versions list the topics of the folder, each without partitions.
        bytes.structures(|bytes| bytes.compact_text().and_then(|_| bytes.compact_array(unasked_partition)))?;
        Ok(row(&path, error != 0, bytes.int64()?, bytes.int64()?))
    })
}

fn unasked_topic(bytes: &mut AnswerBytes<'_>) -> Result<(), ProbeError> {
    bytes.text()?;
    bytes.array(unasked_partition).map(drop)
}

fn unasked_partition(_: &mut AnswerBytes<'_>) -> Result<(), ProbeError> {
    Err(garbage("it describes a partition that was not asked for"))
}

#[cfg(test)]
mod tests {
    use super::{read_with_sizes, read_without_sizes};
    use crate::probe::kafka::CORRELATION;
    use serde_json::json;

    #[test]
    fn a_folder_with_an_error_is_offline() {
        let online: &[u8] = b"\0\0\0\x02/a\0\0\0\x01\0\x01t\0\0\0\0";
        let answer =
            [&CORRELATION.to_be_bytes(), &[0; 4][..], &[0, 0, 0, 2], online, b"\0\x38\0\x02/b\0\0\0\0"].concat();
        let row = |path: &str, offline: bool| json!({"path": path, "offline": offline, "size": null, "free": null});
        assert_eq!(read_without_sizes(&answer).unwrap(), [row("/a", false), row("/b", true)]);
        assert!((0..answer.len()).all(|cut| read_without_sizes(&answer[..cut]).is_err()));
    }

    #[test]
    fn newer_brokers_tell_the_room_on_the_disk() {
        let head = [&CORRELATION.to_be_bytes(), &[0; 7][..], b"\x02\0\0\x03/a\x02\x02t\x01\0"].concat();
        let answer = [&head[..], &900i64.to_be_bytes(), &30i64.to_be_bytes(), &[0]].concat();
        assert_eq!(
            read_with_sizes(&answer).unwrap(),
            [json!({"path": "/a", "offline": false, "size": 900, "free": 30})]
        );
        assert!((0..answer.len()).all(|cut| read_with_sizes(&answer[..cut]).is_err()));
    }
}
