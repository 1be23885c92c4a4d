//! The configuration of one broker: reads the values in force, and changes values while the broker runs (since 1.1).
//!
//! Since 2.3 a request names only the changes (`IncrementalAlterConfigs`). An older broker needs all values that were
//! ever set at runtime (`AlterConfigs`) and resets the others. So they are read first, and those of other tools are
//! repeated.

use super::AnswerBytes;
use super::encoder::Encoder;
use super::{api_versions_request, garbage, read_api_versions, send_request};
use crate::probe::answer::ProbeError;
use crate::remote::Stream;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use std::time::Duration;

/// Names with their new values; `None` resets a value that was set at runtime.
pub(in super::super) type ConfigChanges = Vec<(String, Option<String>)>;

pub(super) const DESCRIBE_CONFIGS: i16 = 32;
const ALTER_CONFIGS: i16 = 33;
const INCREMENTAL_ALTER_CONFIGS: i16 = 44;

/// The resource types of a broker and of a topic.
pub(super) const BROKER: i8 = 4;
pub(super) const TOPIC: i8 = 2;

/// The sources of a value that was set for this topic, or at runtime for this broker or for all brokers.
const SET_FOR_TOPIC: i8 = 1;
const SET_FOR_BROKER: i8 = 2;
const SET_FOR_ALL: i8 = 3;

/// The error for a topic that was just deleted.
pub(super) const UNKNOWN_TOPIC: i16 = 3;

/// A broker applies a change a moment after its answer: how often it is read again, and the pause between.
const READS: u32 = 40;
const READ_PAUSE: Duration = Duration::from_millis(50);

/// One entry of the configuration of a broker or a topic.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct ConfigEntry {
    /// `None` for a secret, which the broker does not show.
    value: Option<String>,
    /// Where the value is from.
    source: i8,
    /// The values that a broker has for it in all sources, also under other names.
    synonyms: Vec<ConfigSynonym>,
}

#[derive(Debug, PartialEq, Eq)]
struct ConfigSynonym {
    name: String,
    /// `None` for a secret.
    value: Option<String>,
    source: i8,
}

/// The values of one source, by name; `None` for a secret.
type RuntimeValues<'a> = BTreeMap<&'a str, Option<&'a str>>;

/// The values that one source has. The source of an entry does not tell: `log.retention.hours` has that of
/// `log.retention.ms`, and a value of the broker hides the one for all brokers.
fn set_in(entries: &Entries, source: i8) -> RuntimeValues<'_> {
    let synonyms = entries.values().flat_map(|entry| &entry.synonyms).filter(|synonym| synonym.source == source);
    synonyms.map(|synonym| (synonym.name.as_str(), synonym.value.as_deref())).collect()
}

impl ConfigEntry {
    /// The value, if it was set for this topic.
    pub(super) fn of_topic(&self) -> Option<&str> {
        self.value.as_deref().filter(|_| self.source == SET_FOR_TOPIC)
    }
}

pub(super) type Entries = BTreeMap<String, ConfigEntry>;

/// The name of the defaults that all brokers share, in place of a broker's id.
const ALL_BROKERS: &str = "";

/// The configuration of a broker, and changes to make first.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(in super::super) struct BrokerConfigs {
    /// The broker's id. It must be the probed one: no other broker knows its configuration.
    pub(in super::super) id: String,
    pub(in super::super) changes: ConfigChanges,
    /// Whether the changes are made to the defaults that all brokers share.
    pub(in super::super) for_all: bool,
}

/// Makes the changes, and reads the values in force (`configs`) and those that were set at runtime (`dynamic`).
pub(super) async fn exchange(
    stream: &mut dyn Stream,
    configs: &BrokerConfigs,
) -> Result<Map<String, Value>, ProbeError> {
    let BrokerConfigs { id: broker, changes, for_all } = configs;
    let mut now = describe_broker(stream, broker).await?;
    if !changes.is_empty() {
        let apis = read_api_versions(&send_request(stream, &api_versions_request()?).await?)?;
        let is_incremental = apis.get("44").is_some();
        let (target, source) = if *for_all { (ALL_BROKERS, SET_FOR_ALL) } else { (broker.as_str(), SET_FOR_BROKER) };
        // A broker prefers its own value to a new common one.
        let own = set_in(&now, SET_FOR_BROKER);
        let hiding =
            changes.iter().filter(|(name, value)| *for_all && value.is_some() && own.contains_key(name.as_str()));
        let hiding: ConfigChanges = hiding.map(|(name, _)| (name.clone(), None)).collect();
        for (target, source, changes) in [(broker.as_str(), SET_FOR_BROKER, &hiding), (target, source, changes)] {
            match (changes.is_empty(), is_incremental) {
                (true, _) => {}
                (false, true) => alter(stream, BROKER, target, changes).await?,
                (false, false) => {
                    accepted(&send_request(stream, &full_request(target, changes, &set_in(&now, source))?).await?)?;
                }
            }
        }
        for _ in 0..READS {
            now = describe_broker(stream, broker).await?;
            if changes.iter().all(|(name, value)| is_applied(&now, source, name, value.as_deref())) {
                break;
            }
            tokio::time::sleep(READ_PAUSE).await;
        }
    }
    let dynamic = json!({ "broker": set_in(&now, SET_FOR_BROKER), "default": set_in(&now, SET_FOR_ALL) });
    let in_force = now.into_iter().map(|(name, entry)| (name, Value::from(entry.value))).collect();
    Ok(Map::from_iter([("configs".to_owned(), in_force), ("dynamic".to_owned(), dynamic)]))
}

fn is_applied(now: &Entries, source: i8, name: &str, value: Option<&str>) -> bool {
    match value {
        Some(_) => now.get(name).is_some_and(|entry| entry.value.as_deref() == value),
        None => !set_in(now, source).contains_key(name),
    }
}

async fn describe_broker(stream: &mut dyn Stream, broker: &str) -> Result<Entries, ProbeError> {
    let mut described = describe(stream, BROKER, &[broker]).await?;
    described.remove(broker).ok_or_else(|| garbage("it does not answer for the broker of the request"))
}

/// The configuration of some brokers or topics, by name. Only a broker itself knows its values.
pub(super) async fn describe(
    stream: &mut dyn Stream,
    kind: i8,
    names: &[&str],
) -> Result<BTreeMap<String, Entries>, ProbeError> {
    read_entries(&send_request(stream, &describe_request(kind, names)?).await?)
}

/// `DescribeConfigs` v1, for all values.
fn describe_request(kind: i8, names: &[&str]) -> Result<Vec<u8>, ProbeError> {
    Encoder::request(DESCRIBE_CONFIGS, 1)
        .structures("resources", names, |entry, name| resource(entry, kind, name).null("configuration_keys"))
        .flag("include_synonyms", kind == BROKER)
        .framed()
}

/// Sets or resets what is named, and keeps everything else: `IncrementalAlterConfigs` v0.
pub(super) async fn alter(
    stream: &mut dyn Stream,
    kind: i8,
    name: &str,
    changes: &ConfigChanges,
) -> Result<(), ProbeError> {
    accepted(&send_request(stream, &alter_request(kind, &[(name, changes)])?).await?)
}

/// The same for several topics. One that does not exist is left out.
pub(super) async fn alter_topics(stream: &mut dyn Stream, topics: &[(&str, ConfigChanges)]) -> Result<(), ProbeError> {
    let topics: Vec<_> = topics.iter().map(|(topic, changes)| (*topic, changes)).collect();
    let answer = send_request(stream, &alter_request(TOPIC, &topics)?).await?;
    let (mut bytes, count) = resources(&answer)?;
    for _ in 0..count {
        let (code, why, _kind, topic) = (bytes.int16()?, bytes.text()?, bytes.int8()?, bytes.text()?);
        if code != 0 && code != UNKNOWN_TOPIC {
            return Err(ProbeError::Refused(format!("settings of {topic}: error {code}: {why}")));
        }
    }
    Ok(())
}

fn alter_request(kind: i8, resources: &[(&str, &ConfigChanges)]) -> Result<Vec<u8>, ProbeError> {
    const SET: i8 = 0;
    const DELETE: i8 = 1;
    let config = |config: Encoder, (name, value): &(String, Option<String>)| {
        let operation = if value.is_some() { SET } else { DELETE };
        config.text("name", name).int8("config_operation", operation).optional_text("value", value.as_deref())
    };
    Encoder::request(INCREMENTAL_ALTER_CONFIGS, 0)
        .structures("resources", resources, |entry, (name, changes)| {
            resource(entry, kind, name).structures("configs", *changes, config)
        })
        .flag("validate_only", false)
        .framed()
}

/// `AlterConfigs` v0: all values that are set at runtime after the change.
fn full_request(broker: &str, changes: &ConfigChanges, now: &RuntimeValues<'_>) -> Result<Vec<u8>, ProbeError> {
    let mut all: BTreeMap<&str, &str> = BTreeMap::new();
    let is_changed = |name: &str| changes.iter().any(|(other, _)| other == name);
    for (name, value) in now.iter().filter(|(name, _)| !is_changed(name)) {
        let lost = || {
            ProbeError::Refused(format!("the change would reset `{name}`, a secret that was set while the broker ran"))
        };
        all.insert(name, value.ok_or_else(lost)?);
    }
    all.extend(changes.iter().filter_map(|(name, value)| Some((name.as_str(), value.as_deref()?))));
    let config = |config: Encoder, (name, value): (&&str, &&str)| config.text("name", name).text("value", value);
    Encoder::request(ALTER_CONFIGS, 0)
        .structures("resources", [broker], |entry, name| {
            resource(entry, BROKER, name).structures("configs", &all, config)
        })
        .flag("validate_only", false)
        .framed()
}

/// Begins the entry of a broker or a topic.
pub(super) fn resource(entry: Encoder, kind: i8, name: &str) -> Encoder {
    entry.int8("resource_type", kind).text("resource_name", name)
}

/// Reads the beginning of an answer. Returns the rest, and the number of resources in it.
fn resources(bytes: &[u8]) -> Result<(AnswerBytes<'_>, i32), ProbeError> {
    let mut bytes = AnswerBytes::of_answer(bytes)?;
    let _throttle_time = bytes.int32()?;
    let count = bytes.int32()?;
    Ok((bytes, count))
}

/// Reads the error of a resource, and what it is about.
fn about(bytes: &mut AnswerBytes<'_>) -> Result<String, ProbeError> {
    let (code, why) = (bytes.int16()?, bytes.text()?);
    let (_kind, name) = (bytes.int8()?, bytes.text()?);
    if code != 0 {
        return Err(ProbeError::Refused(format!("error {code}: {why}")));
    }
    Ok(name)
}

/// Reads the answer to a change of one resource. An error code is an error.
fn accepted(bytes: &[u8]) -> Result<(), ProbeError> {
    let (mut bytes, count) = resources(bytes)?;
    if count != 1 {
        return Err(garbage("it does not answer for the one change of the request"));
    }
    about(&mut bytes).map(drop)
}

/// Reads the answer to `DescribeConfigs` v1.
fn read_entries(bytes: &[u8]) -> Result<BTreeMap<String, Entries>, ProbeError> {
    let (mut bytes, count) = resources(bytes)?;
    let mut all = BTreeMap::new();
    for _ in 0..count {
        let name = about(&mut bytes)?;
        let mut entries = Entries::new();
        bytes.array(|bytes| {
            let (name, value) = (bytes.text()?, bytes.optional_text()?);
            let (_read_only, source, is_secret) = (bytes.int8()?, bytes.int8()?, bytes.int8()?);
            let unless_secret = |value: Option<String>| value.filter(|_| is_secret == 0);
            let synonyms = bytes.array(|bytes| {
                Ok(ConfigSynonym {
                    name: bytes.text()?,
                    value: unless_secret(bytes.optional_text()?),
                    source: bytes.int8()?,
                })
            })?;
            entries.insert(name, ConfigEntry { value: unless_secret(value), source, synonyms });
            Ok(())
        })?;
        all.insert(name, entries);
    }
    Ok(all)
}

#[cfg(test)]
mod tests;
