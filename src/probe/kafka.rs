//! The requests of the Kafka protocol that modules need: the metadata of all topics, how many copies partitions can
//! lose, the API versions of a broker, its configuration, and moves of partitions.
//!
//! They are written by hand. The `kafka-protocol` crate allocates as much as an answer claims to have
//! (`Vec::with_capacity` of an untrusted length), which aborts on a garbage answer; it compiles all of Kafka's requests,
//! and lacks the one that unregisters a controller.

mod acls;
mod admin;
mod compact;
mod configs;
mod given;
mod leftovers;
mod limits;
mod metadata;
mod moves;
mod offsets;
mod peers;
mod placement;
mod quorum;
mod sasl;
mod spare;
mod stricter;
mod tasks;
mod throttles;
mod topics;

pub(super) use acls::DeclaredAcls;
pub(super) use configs::{BrokerConfigs, ConfigChanges};
pub(super) use given::given_body;
pub(super) use peers::BrokerPeers;
pub(super) use stricter::DeclaredLimits;
pub(super) use tasks::BrokerTask;
pub(super) use topics::DeclaredTopics;

use super::answer::{Answer, ProbeError};
use super::connection::ConnectionWay;
use crate::remote::Stream;
use metadata::{ClusterMetadata, metadata_request};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

/// Largest answer, in bytes: some 100,000 partitions.
const MAX_ANSWER: usize = 8 << 20;

/// The correlation id of every request; the answer repeats it.
const CORRELATION: i32 = 0x6573;

/// The metadata of topics and brokers.
const METADATA: i16 = 3;

/// `ApiVersions`, version 0: the requests that a broker understands.
fn api_versions_request() -> Vec<u8> {
    framed(18, 0, &[])
}

/// The highest version of a request that a broker understands.
fn newest_version(apis: &Value, key: i16) -> Option<i64> {
    apis.get(key.to_string())?.as_i64()
}

/// A request with its length: API key, version, correlation id, client id, and body.
fn framed(key: i16, version: i16, body: &[u8]) -> Vec<u8> {
    let mut message = Vec::new();
    message.extend(key.to_be_bytes());
    message.extend(version.to_be_bytes());
    message.extend(CORRELATION.to_be_bytes());
    message.extend(10i16.to_be_bytes());
    message.extend(b"es_cluster");
    message.extend(body);
    let mut framed = i32::try_from(message.len()).unwrap_or(i32::MAX).to_be_bytes().to_vec();
    framed.append(&mut message);
    framed
}

/// What a probe needs beside the metadata.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "each is a property that a module can write")]
pub(super) struct MetadataExtras {
    /// The versions of the requests that the broker understands.
    pub(super) apis: bool,
    /// How many copies each partition can lose.
    pub(super) spare: bool,
    /// The quorum of controllers.
    pub(super) quorum: bool,
    /// The configuration of the probed broker.
    pub(super) broker: Option<BrokerConfigs>,
    /// Topics, whose differences from these are read.
    pub(super) topics: Option<DeclaredTopics>,
    /// Permissions, whose differences from these are read.
    pub(super) acls: Option<DeclaredAcls>,
    /// Limits, of which those are read that are stricter than the present ones.
    pub(super) limits: Option<DeclaredLimits>,
    /// What is done in place of all this.
    pub(super) task: Option<BrokerTask>,
    /// Whether these differences are removed first, or the task changes anything.
    pub(super) change: bool,
}

/// Sends the requests and reads the answers. The caller bounds the time.
pub(super) async fn exchange(
    mut stream: Box<dyn Stream>,
    way: &ConnectionWay,
    extras: &MetadataExtras,
    peers: &BrokerPeers<'_>,
) -> Result<Answer, ProbeError> {
    if let Some(auth) = &way.auth {
        sasl::login(&mut *stream, auth, way).await?;
    }
    let apis = if extras.apis || extras.spare || extras.quorum || extras.task.is_some() {
        read_api_versions(&send_request(&mut *stream, &api_versions_request()).await?)?
    } else {
        Value::Null
    };
    if let Some(task) = &extras.task {
        return Ok(Answer { body: Some(task.run(stream, peers, &apis, extras.change).await?), ..Answer::default() });
    }
    // A controller knows no such request, and ends the connection.
    let mut body = if apis.is_null() || newest_version(&apis, METADATA).is_some() {
        read_metadata(&send_request(&mut *stream, &metadata_request()).await?)?
    } else {
        json!({"brokers": [], "controller": -1, "partitions": []})
    };
    if extras.spare {
        spare::add(&mut *stream, &mut body, &apis).await?;
    }
    let topics = match &extras.topics {
        Some(declared) => Some(topics::exchange(&mut *stream, declared, extras.change, &body).await?),
        None => None,
    };
    let acls = match &extras.acls {
        Some(declared) => Some(acls::exchange(&mut *stream, declared, extras.change).await?),
        None => None,
    };
    let limits = match &extras.limits {
        Some(declared) => Some(limits::exchange(&mut *stream, declared, &body).await?),
        None => None,
    };
    let Some(fields) = body.as_object_mut() else { return Err(garbage("the answer is empty")) };
    fields.extend(topics.map(|topics| ("topics".to_owned(), topics)));
    fields.extend(acls.map(|acls| ("acls".to_owned(), acls)));
    fields.extend(limits.map(|limits| ("limits".to_owned(), limits)));
    if extras.quorum {
        fields.insert("quorum".to_owned(), quorum::read(&mut *stream, &apis).await?);
    }
    if extras.apis {
        fields.insert("apis".to_owned(), apis);
    }
    if let Some(broker) = &extras.broker {
        fields.extend(configs::exchange(&mut *stream, broker).await?);
    }
    Ok(Answer { body: Some(body), ..Answer::default() })
}

/// Sends one request and reads its answer.
async fn send_request(stream: &mut dyn Stream, request: &[u8]) -> Result<Vec<u8>, ProbeError> {
    stream.write_all(request).await.map_err(ProbeError::lost)?;
    stream.flush().await.map_err(ProbeError::lost)?;
    let mut length = [0; 4];
    stream.read_exact(&mut length).await.map_err(ProbeError::lost)?;
    let length = usize::try_from(i32::from_be_bytes(length)).map_err(|_| garbage("a negative length"))?;
    if length > MAX_ANSWER {
        return Err(ProbeError::TooLarge(MAX_ANSWER));
    }
    // Grows with the bytes that arrive, not with the claimed length.
    let mut bytes = Vec::new();
    let claimed = u64::try_from(length).unwrap_or(u64::MAX);
    stream.take(claimed).read_to_end(&mut bytes).await.map_err(ProbeError::lost)?;
    if bytes.len() < length {
        return Err(garbage("it ends early"));
    }
    Ok(bytes)
}

/// `ApiVersions` v0: the highest version of each request, by its number.
fn read_api_versions(bytes: &[u8]) -> Result<Value, ProbeError> {
    let mut bytes = AnswerBytes::of_answer(bytes)?;
    let error = bytes.int16()?;
    if error != 0 {
        return Err(garbage("it does not tell which requests it understands"));
    }
    let mut all = serde_json::Map::new();
    bytes.array(|bytes| {
        let (key, _least, most) = (bytes.int16()?, bytes.int16()?, bytes.int16()?);
        all.insert(key.to_string(), most.into());
        Ok(())
    })?;
    Ok(all.into())
}

/// The answer to a request for metadata, as a `body`.
fn read_metadata(bytes: &[u8]) -> Result<Value, ProbeError> {
    Ok(ClusterMetadata::read(bytes)?.body())
}

/// The unread rest of an answer.
struct AnswerBytes<'a>(&'a [u8]);

impl<'a> AnswerBytes<'a> {
    /// An answer after its correlation id, which must be that of our requests.
    fn of_answer(bytes: &'a [u8]) -> Result<Self, ProbeError> {
        let mut bytes = Self(bytes);
        if bytes.int32()? != CORRELATION {
            return Err(garbage("the answer belongs to another request"));
        }
        Ok(bytes)
    }

    fn take<const N: usize>(&mut self) -> Result<[u8; N], ProbeError> {
        let (first, rest) = self.0.split_first_chunk().ok_or_else(|| garbage("it ends inside a field"))?;
        self.0 = rest;
        Ok(*first)
    }

    fn int8(&mut self) -> Result<i8, ProbeError> {
        self.take().map(i8::from_be_bytes)
    }

    fn int16(&mut self) -> Result<i16, ProbeError> {
        self.take().map(i16::from_be_bytes)
    }

    fn int32(&mut self) -> Result<i32, ProbeError> {
        self.take().map(i32::from_be_bytes)
    }

    /// A text; a missing one is empty.
    fn text(&mut self) -> Result<String, ProbeError> {
        self.optional_text().map(Option::unwrap_or_default)
    }

    /// A text, or `None` for length -1.
    fn optional_text(&mut self) -> Result<Option<String>, ProbeError> {
        let Ok(length) = usize::try_from(self.int16()?) else { return Ok(None) };
        let (text, rest) = self.0.split_at_checked(length).ok_or_else(|| garbage("it ends inside a text"))?;
        self.0 = rest;
        Ok(Some(String::from_utf8_lossy(text).into_owned()))
    }

    /// An array; length -1 is an empty one. Nothing is allocated ahead, so a claim of two thousand million elements
    /// ends with the bytes.
    fn array<T>(&mut self, mut element: impl FnMut(&mut Self) -> Result<T, ProbeError>) -> Result<Vec<T>, ProbeError> {
        let length = self.int32()?.max(0);
        (0..length).map(|_| element(self)).collect()
    }
}

fn garbage(what: &str) -> ProbeError {
    ProbeError::Garbage(what.to_owned())
}

#[cfg(test)]
mod tests {
    use super::metadata::MAX_PARTITIONS;
    use super::{CORRELATION, metadata_request, read_metadata};
    use serde_json::json;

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
    fn the_request_states_its_own_length() {
        let request = metadata_request();
        assert_eq!(request[..4], i32::try_from(request.len() - 4).unwrap().to_be_bytes());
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
        assert!(read_metadata(&answer(0, i32::MAX, &vec![0; 18 * (MAX_PARTITIONS + 1)])).is_err());
        assert!(read_metadata(b"HTTP/1.1 400 Bad Request\r\n\r\n").is_err());
    }
}
