//! `body.limits`: reads the limits that a broker and its topics have (since 1.1), and what stricter ones would delete.

use super::configs::{BROKER, DESCRIBE_CONFIGS, TOPIC, UNKNOWN_TOPIC, resource};
use super::encoder::Encoder;
use super::metadata::{ClusterMetadata, PartitionRow};
use super::offsets::{self, PartitionNumbers};
use super::stricter::{
    BYTES, DeclaredLimits, MINIMUM, POLICY, StricterLimit, TIME, ValueInForce, ValuesInForce, WHOLE_TOPIC,
};
use super::topics::setting_text;
use super::{AnswerBytes, garbage, send_request};
use crate::model::GivenMetadata;
use crate::probe::answer::ProbeError;
use crate::remote::Stream;
use serde_json::{Map, Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::time::{SystemTime, UNIX_EPOCH};

/// The sources of values that were set for a topic, for one running broker, or for all of them.
const SET_FOR_TOPIC: &[i8] = &[1];
const SET_FOR_BROKERS: &[i8] = &[2, 3];

/// The settings of a broker for the time, each with its milliseconds. The first one with a value counts.
const BROKER_TIMES: [(&str, i64); 3] =
    [("log.retention.ms", 1), ("log.retention.minutes", 60_000), ("log.retention.hours", 3_600_000)];

/// Its other settings, each with the name that it has in a topic.
const BROKER_LIMITS: [(&str, &str); 3] =
    [("log.retention.bytes", BYTES), ("log.cleanup.policy", POLICY), (MINIMUM, MINIMUM)];

/// The stricter limits, and the partitions of the topics that were compared.
pub(super) async fn exchange(
    stream: &mut dyn Stream,
    declared: &DeclaredLimits,
) -> Result<(Value, Vec<PartitionRow>), ProbeError> {
    let id = declared.broker.to_string();
    let keys: Vec<&str> =
        BROKER_TIMES.map(|(key, _)| key).into_iter().chain(BROKER_LIMITS.map(|(key, _)| key)).collect();
    let broker = describe(stream, BROKER, &[&id], &keys).await?.remove(&id);
    let broker = by_topic_names(&broker.ok_or_else(|| garbage("it does not answer for the broker of the request"))?);

    // Most plans change no default, and need not read thousands of topics.
    let partitions = if declared.of_broker(&broker, &BTreeMap::new()).is_empty() {
        ClusterMetadata::fetch_partitions(stream, &declared.limited_topics()).await?
    } else {
        ClusterMetadata::fetch(stream).await?.partitions
    };
    let names: BTreeSet<&str> = partitions.iter().map(|row| row.id.topic.as_str()).collect();
    let names: Vec<&str> = names.into_iter().collect();
    let topics = describe(stream, TOPIC, &names, &[TIME, BYTES, POLICY, MINIMUM]).await?;

    let mut rows = [declared.of_broker(&broker, &topics), declared.of_topics(&topics)].concat();
    for row in &mut rows {
        measure(stream, row, &partitions, declared.broker).await;
    }
    Ok((json!(rows), partitions))
}

/// Adds what a limit would delete. The limit is stricter also if the broker does not tell that.
async fn measure(stream: &mut dyn Stream, row: &mut StricterLimit, partitions: &[PartitionRow], broker: i32) {
    let topics: BTreeSet<&str> = row.topics.iter().map(String::as_str).collect();
    let mut led = PartitionNumbers::new();
    for PartitionRow { id, leader, .. } in partitions {
        if *leader == broker && topics.contains(id.topic.as_str()) {
            led.entry(id.topic.as_str()).or_default().push(id.number);
        }
    }
    match (row.setting, row.to.trim().parse::<i64>()) {
        (TIME, Ok(age)) => {
            let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_millis();
            let time = i64::try_from(now).unwrap_or(i64::MAX).saturating_sub(age);
            row.messages = offsets::messages_before(stream, &led, Some(time)).await.ok();
        }
        (BYTES, Ok(limit)) => row.bytes = offsets::bytes_beyond(stream, &led, limit).await.ok(),
        (WHOLE_TOPIC, _) => row.messages = offsets::messages_before(stream, &led, None).await.ok(),
        _ => {}
    }
}

/// The values of a broker, by the names that they have in topics.
fn by_topic_names(broker: &ValuesInForce) -> ValuesInForce {
    let time = BROKER_TIMES.iter().find_map(|(key, unit)| {
        let value = broker.get(*key)?;
        let millis = value.text.parse::<i64>().ok()?.saturating_mul(*unit).max(-1);
        Some((TIME.to_owned(), ValueInForce { text: millis.to_string(), ..*value }))
    });
    let others = BROKER_LIMITS.iter().filter_map(|(key, name)| Some(((*name).to_owned(), broker.get(*key)?.clone())));
    time.into_iter().chain(others).collect()
}

/// `DescribeConfigs` v1: some values of brokers or topics, by name.
pub(super) async fn describe(
    stream: &mut dyn Stream,
    kind: i8,
    names: &[&str],
    keys: &[&str],
) -> Result<BTreeMap<String, ValuesInForce>, ProbeError> {
    if names.is_empty() {
        return Ok(BTreeMap::new());
    }
    let request = Encoder::request(DESCRIBE_CONFIGS, 1)
        .structures("resources", names, |entry, name| resource(entry, kind, name).texts("configuration_keys", keys))
        .flag("include_synonyms", false);
    let set_sources = if kind == TOPIC { SET_FOR_TOPIC } else { SET_FOR_BROKERS };
    read_values(&send_request(stream, &request.framed()?).await?, set_sources)
}

fn read_values(bytes: &[u8], set_sources: &[i8]) -> Result<BTreeMap<String, ValuesInForce>, ProbeError> {
    let mut bytes = AnswerBytes::of_answer(bytes)?;
    let _throttle_time = bytes.int32()?;
    let resources = bytes.array(|bytes| {
        let (code, why, _kind, name) = (bytes.int16()?, bytes.text()?, bytes.int8()?, bytes.text()?);
        let values = bytes.array(|bytes| {
            let (key, text) = (bytes.text()?, bytes.optional_text()?);
            let (_read_only, source, _secret) = (bytes.int8()?, bytes.int8()?, bytes.int8()?);
            bytes.array(|bytes| Ok((bytes.text()?, bytes.text()?, bytes.int8()?)))?;
            Ok(text.map(|text| (key, ValueInForce { text, is_set: set_sources.contains(&source) })))
        })?;
        match code {
            0 => Ok(Some((name, values.into_iter().flatten().collect()))),
            UNKNOWN_TOPIC => Ok(None),
            _ => Err(ProbeError::Refused(format!("settings of {name}: error {code}: {why}"))),
        }
    })?;
    Ok(resources.into_iter().flatten().collect())
}

/// The rows for a cluster that a test case describes. Each limit deletes all that the case gives a partition.
pub(super) fn given_limits(declared: &DeclaredLimits, given: &GivenMetadata) -> Value {
    let in_force = |settings: &Map<String, Value>, is_set: bool| -> ValuesInForce {
        let value =
            |(key, value): (&String, &Value)| Some((key.clone(), ValueInForce { text: setting_text(value)?, is_set }));
        settings.iter().filter_map(value).collect()
    };
    let broker = by_topic_names(&in_force(&given.configs, false));
    let mut topics: BTreeMap<String, ValuesInForce> =
        given.partitions.iter().map(|partition| (partition.topic.clone(), broker.clone())).collect();
    for (name, settings) in &given.topics {
        topics.entry(name.clone()).or_default().extend(in_force(settings, true));
    }
    let mut rows = [declared.of_broker(&broker, &topics), declared.of_topics(&topics)].concat();
    for row in &mut rows {
        let is_led = |leader: i64| leader == i64::from(declared.broker);
        let led = given.partitions.iter().filter(|one| is_led(one.leader) && row.topics.contains(&one.topic));
        match row.setting {
            TIME | WHOLE_TOPIC => row.messages = Some(led.map(|one| one.messages).sum()),
            BYTES => row.bytes = Some(led.map(|one| one.bytes).sum()),
            _ => {}
        }
    }
    json!(rows)
}
