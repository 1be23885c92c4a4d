//! The requests of the Kafka protocol that modules need: the metadata of brokers and topics, how many copies partitions can
//! lose, the API versions of a broker, its configuration, accounts, and moves of partitions.
//!
//! They are written by hand. The `kafka-protocol` crate allocates as much as an answer claims to have
//! (`Vec::with_capacity` of an untrusted length), which aborts on a garbage answer; it compiles all of Kafka's requests,
//! and lacks the one that unregisters a controller.

mod accounts;
mod acls;
mod admin;
mod anchor;
mod batch;
mod compact;
mod configs;
mod credentials;
mod encoder;
mod folders;
mod given;
mod group_offsets;
mod group_requests;
mod groups;
mod lag;
mod leftovers;
mod limits;
mod metadata;
mod moves;
mod offsets;
mod peers;
mod placement;
mod quorum;
mod rewind;
mod sasl;
mod set_aside;
mod spare;
mod stalled;
mod stricter;
mod tasks;
mod throttles;
mod topics;
mod usage;

pub(super) use acls::DeclaredAcls;
pub(super) use configs::{BrokerConfigs, ConfigChanges};
pub(super) use given::given_body;
pub(super) use groups::WantedGroups;
pub(super) use peers::BrokerPeers;
pub(super) use stricter::DeclaredLimits;
pub(super) use tasks::BrokerTask;
pub(super) use topics::DeclaredTopics;

use super::answer::{Answer, AnswerLimit, MAX_BYTES, ProbeError};
use super::connection::ConnectionWay;
use crate::expr::SharedValue;
use crate::remote::Stream;
use encoder::Encoder;
use metadata::ClusterMetadata;
use serde_json::{Map, Value};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

/// The correlation id of every request; the answer repeats it.
const CORRELATION: i32 = 0x6573;

/// The metadata of topics and brokers.
const METADATA: i16 = 3;

const API_VERSIONS: i16 = 18;

/// `ApiVersions`, version 0: the requests that a broker understands.
fn api_versions_request() -> Result<Vec<u8>, ProbeError> {
    Encoder::request(API_VERSIONS, 0).framed()
}

/// The highest version of a request that a broker understands.
fn newest_version(apis: &Value, key: i16) -> Option<i64> {
    apis.get(key.to_string())?.as_i64()
}

/// What a probe needs beside the live brokers.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "a module can ask for each by itself")]
pub(super) struct MetadataExtras {
    /// All partitions.
    pub(super) partitions: bool,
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
        read_api_versions(&send_request(&mut *stream, &api_versions_request()?).await?)?
    } else {
        Value::Null
    };
    if let Some(task) = &extras.task {
        return Ok(Answer::of_body(&task.run(stream, peers, &apis, extras.change).await?));
    }
    let stream = &mut *stream;
    let mut cluster = if !apis.is_null() && newest_version(&apis, METADATA).is_none() {
        // A controller knows no such request, and ends the connection.
        ClusterMetadata { controller: -1, ..ClusterMetadata::default() }
    } else if extras.partitions && extras.limits.is_none() {
        ClusterMetadata::fetch(stream).await?
    } else {
        ClusterMetadata::fetch_brokers(stream).await?
    };
    let mut fields = Map::new();
    if let Some(declared) = &extras.topics {
        fields.insert("topics".to_owned(), topics::exchange(stream, declared, extras.change).await?);
    }
    if let Some(declared) = &extras.acls {
        fields.insert("acls".to_owned(), acls::exchange(stream, declared, extras.change).await?);
    }
    if let Some(declared) = &extras.limits {
        let (limits, compared) = limits::exchange(stream, declared).await?;
        fields.insert("limits".to_owned(), limits);
        cluster.partitions = compared;
    }
    let minimums = spare::minimums(stream, if extras.spare { &cluster.partitions } else { &[] }, &apis).await?;
    if extras.quorum {
        fields.insert("quorum".to_owned(), quorum::read(stream, &apis).await?);
    }
    if extras.apis {
        fields.insert("apis".to_owned(), apis);
    }
    if let Some(broker) = &extras.broker {
        fields.extend(configs::exchange(stream, broker).await?);
    }
    let size = cluster.size();
    let metadata = cluster.into_fields(extras.partitions, &minimums);
    let others = fields.into_iter().map(|(name, value)| (name, SharedValue::new(&value)));
    Ok(Answer { body: Some(SharedValue::map(metadata.into_iter().chain(others))), size, ..Answer::default() })
}

/// Sends one request and reads its answer.
async fn send_request(stream: &mut dyn Stream, request: &[u8]) -> Result<Vec<u8>, ProbeError> {
    write_requests(stream, request).await?;
    read_answer(stream).await
}

/// A broker answers the requests of a connection in their order.
async fn write_requests(stream: &mut dyn Stream, requests: &[u8]) -> Result<(), ProbeError> {
    stream.write_all(requests).await.map_err(ProbeError::lost)?;
    stream.flush().await.map_err(ProbeError::lost)
}

async fn read_answer(stream: &mut dyn Stream) -> Result<Vec<u8>, ProbeError> {
    let mut length = [0; 4];
    stream.read_exact(&mut length).await.map_err(ProbeError::lost)?;
    let length = usize::try_from(i32::from_be_bytes(length)).map_err(|_| garbage("a negative length"))?;
    if length > MAX_BYTES {
        return Err(ProbeError::TooLarge(AnswerLimit::Bytes));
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
    let mut all = Map::new();
    bytes.array(|bytes| {
        let (key, _least, most) = (bytes.int16()?, bytes.int16()?, bytes.int16()?);
        all.insert(key.to_string(), most.into());
        Ok(())
    })?;
    Ok(all.into())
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
