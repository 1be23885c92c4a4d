//! Declared topics: what differs from them, and the changes that make them so (brokers since 2.3).

use super::super::answer::ProbeError;
use super::configs::{ConfigChanges, Entries, TOPIC, alter, describe};
use super::encoder::Encoder;
use super::metadata::{ClusterMetadata, PartitionRow};
use super::{AnswerBytes, send_request};
use crate::remote::Stream;
use serde::Deserialize;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use std::time::Duration;

/// The numbers of the requests.
const CREATE_TOPICS: i16 = 19;
const DELETE_TOPICS: i16 = 20;
const CREATE_PARTITIONS: i16 = 37;

/// The errors when a topic exists already, or is deleted already.
const ALREADY_EXISTS: i16 = 36;
const UNKNOWN_TOPIC: i16 = 3;

/// How long the controller may take for one request, in milliseconds.
const WITHIN: i32 = 20_000;

/// Brokers learn of a change a moment after it: how often they are asked again, and the pause between.
const READS: u32 = 100;
const READ_PAUSE: Duration = Duration::from_millis(50);

/// Topics as a module declares them, in JSON.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub(in super::super) struct DeclaredTopics {
    /// The number of partitions of a topic that declares none.
    partitions: i32,
    /// The same for copies of each partition.
    replicas: i16,
    topics: Vec<DeclaredTopic>,
    /// In place of the differences, read the topics as they would have to be declared to take back a change of their settings.
    #[serde(default)]
    undo: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
struct DeclaredTopic {
    name: String,
    partitions: Option<i32>,
    replicas: Option<i16>,
    /// It must not exist.
    #[serde(default)]
    delete: bool,
    /// Settings of Kafka; `null` resets one.
    #[serde(default)]
    settings: Map<String, Value>,
}

/// One difference between a declared topic and the brokers' topics.
#[derive(Debug, PartialEq, Eq)]
enum TopicDifference<'a> {
    Missing(&'a DeclaredTopic),
    FewPartitions {
        topic: &'a str,
        is: i32,
        should: i32,
    },
    /// `present` has the topic's own values of the settings in `changes`.
    Settings {
        topic: &'a str,
        changes: ConfigChanges,
        present: Map<String, Value>,
    },
    NotDeleted {
        topic: &'a str,
    },
}

/// Reads the differences, as sentences. With `change` they are removed first.
pub(super) async fn exchange(
    stream: &mut dyn Stream,
    declared: &DeclaredTopics,
    change: bool,
) -> Result<Value, ProbeError> {
    let mut differences = declared.differences(stream).await?;
    if declared.undo {
        return Ok(differences.iter().filter_map(TopicDifference::undone).collect());
    }
    if change && !differences.is_empty() {
        declared.remove(stream, &differences).await?;
        for _ in 0..READS {
            differences = declared.differences(stream).await?;
            if differences.is_empty() {
                break;
            }
            tokio::time::sleep(READ_PAUSE).await;
        }
    }
    Ok(differences.iter().flat_map(TopicDifference::sentences).map(Value::String).collect())
}

impl DeclaredTopics {
    async fn differences(&self, stream: &mut dyn Stream) -> Result<Vec<TopicDifference<'_>>, ProbeError> {
        let names: Vec<&str> = self.topics.iter().map(|topic| topic.name.as_str()).collect();
        let rows = ClusterMetadata::fetch_partitions(stream, &names).await?;
        let partitions = partitions(&rows);
        let is_there = |topic: &&DeclaredTopic| partitions.contains_key(topic.name.as_str());
        let with_settings =
            self.topics.iter().filter(is_there).filter(|topic| !topic.delete && !topic.settings.is_empty());
        let names: Vec<&str> = with_settings.map(|topic| topic.name.as_str()).collect();
        let settings = if names.is_empty() { BTreeMap::new() } else { describe(stream, TOPIC, &names).await? };
        let mut differences = Vec::new();
        for topic in &self.topics {
            let name = topic.name.as_str();
            match (partitions.get(name), topic.delete) {
                (None, true) => {}
                (Some(_), true) => differences.push(TopicDifference::NotDeleted { topic: name }),
                (None, false) => differences.push(TopicDifference::Missing(topic)),
                (Some(is), false) => {
                    // Partitions can't be taken away, so more of them are no difference.
                    let should = topic.partitions.unwrap_or(*is);
                    if *is < should {
                        differences.push(TopicDifference::FewPartitions { topic: name, is: *is, should });
                    }
                    let changes = settings.get(name).map_or_default(|own| topic.changed_settings(own));
                    if !changes.is_empty() {
                        let own = |setting: &String| settings.get(name)?.get(setting)?.of_topic();
                        let present =
                            changes.iter().map(|(setting, _)| (setting.clone(), own(setting).into())).collect();
                        differences.push(TopicDifference::Settings { topic: name, changes, present });
                    }
                }
            }
        }
        Ok(differences)
    }

    async fn remove(&self, stream: &mut dyn Stream, differences: &[TopicDifference<'_>]) -> Result<(), ProbeError> {
        for difference in differences {
            match difference {
                TopicDifference::Missing(topic) => {
                    let answer = send_request(stream, &self.create_request(topic)?).await?;
                    accepted(&answer, &topic.name, ALREADY_EXISTS)?;
                }
                TopicDifference::FewPartitions { topic, should, .. } => {
                    let answer = send_request(stream, &partitions_request(topic, *should)?).await?;
                    accepted(&answer, topic, 0)?;
                }
                TopicDifference::Settings { topic, changes, .. } => alter(stream, TOPIC, topic, changes).await?,
                TopicDifference::NotDeleted { topic } => {
                    let answer = send_request(stream, &delete_request(topic)?).await?;
                    accepted(&answer, topic, UNKNOWN_TOPIC)?;
                }
            }
        }
        Ok(())
    }

    /// `CreateTopics` v2, for one topic.
    fn create_request(&self, topic: &DeclaredTopic) -> Result<Vec<u8>, ProbeError> {
        let settings: Vec<(&String, String)> =
            topic.settings.iter().filter_map(|(name, value)| Some((name, setting_text(value)?))).collect();
        let entry = |entry: Encoder, topic: &DeclaredTopic| {
            entry
                .text("name", &topic.name)
                .int32("num_partitions", topic.partitions.unwrap_or(self.partitions))
                .int16("replication_factor", topic.replicas.unwrap_or(self.replicas))
                .empty("assignments") // the controller places the copies
                .structures("configs", &settings, |config, (name, value)| {
                    config.text("name", name).text("value", value)
                })
        };
        let request = Encoder::request(CREATE_TOPICS, 2).structures("topics", [topic], entry);
        request.int32("timeout_ms", WITHIN).flag("validate_only", false).framed()
    }
}

/// `CreatePartitions` v0, for one topic.
fn partitions_request(topic: &str, partitions: i32) -> Result<Vec<u8>, ProbeError> {
    // Without assignments the controller places the copies.
    let entry = |entry: Encoder, name| entry.text("name", name).int32("count", partitions).null("assignments");
    let request = Encoder::request(CREATE_PARTITIONS, 0).structures("topics", [topic], entry);
    request.int32("timeout_ms", WITHIN).flag("validate_only", false).framed()
}

/// `DeleteTopics` v1, for one topic.
fn delete_request(topic: &str) -> Result<Vec<u8>, ProbeError> {
    Encoder::request(DELETE_TOPICS, 1).texts("topic_names", &[topic]).int32("timeout_ms", WITHIN).framed()
}

/// Checks the answer to a request about one topic. An error that means that it is done already is none.
fn accepted(bytes: &[u8], topic: &str, done: i16) -> Result<(), ProbeError> {
    let mut bytes = AnswerBytes::of_answer(bytes)?;
    let (_throttle_time, _count, _name) = (bytes.int32()?, bytes.int32()?, bytes.text()?);
    let code = bytes.int16()?;
    if code == 0 || code == done {
        return Ok(());
    }
    // Not every answer has a text.
    let why = bytes.text().unwrap_or_default();
    Err(ProbeError::Refused(format!("topic {topic}: error {code}: {why}")))
}

/// The number of partitions of each topic.
fn partitions(rows: &[PartitionRow]) -> BTreeMap<&str, i32> {
    let mut partitions: BTreeMap<&str, i32> = BTreeMap::new();
    for row in rows {
        *partitions.entry(&row.id.topic).or_default() += i32::from(row.id.number >= 0);
    }
    partitions
}

/// A value as Kafka writes it; `None` resets the setting.
pub(super) fn setting_text(value: &Value) -> Option<String> {
    match value {
        Value::Null => None,
        Value::String(text) => Some(text.clone()),
        other => Some(other.to_string()),
    }
}

impl DeclaredTopic {
    fn changed_settings(&self, own: &Entries) -> ConfigChanges {
        let declared = self.settings.iter().map(|(name, value)| (name.clone(), setting_text(value)));
        declared.filter(|(name, value)| own.get(name).and_then(|entry| entry.of_topic()) != value.as_deref()).collect()
    }
}

impl TopicDifference<'_> {
    /// The declaration that restores the present settings. Topics and partitions that are added can't be taken away.
    fn undone(&self) -> Option<Value> {
        let Self::Settings { topic, present, .. } = self else { return None };
        Some(json!({ "name": topic, "settings": present }))
    }

    fn sentences(&self) -> Vec<String> {
        match self {
            Self::Missing(topic) => vec![format!("{} does not exist", topic.name)],
            Self::FewPartitions { topic, is, should } => vec![format!("{topic} has {is} partitions, not {should}")],
            Self::Settings { topic, changes, .. } => {
                let sentence = |(name, value): &(String, Option<String>)| match value {
                    Some(value) => format!("{topic} does not have {name}={value}"),
                    None => format!("{topic} has its own {name}"),
                };
                changes.iter().map(sentence).collect()
            }
            Self::NotDeleted { topic } => vec![format!("{topic} still exists")],
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{DeclaredTopics, PartitionRow, partitions, partitions_request};
    use crate::probe::kafka::placement::PartitionId;
    use serde_json::json;

    #[test]
    fn partitions_are_counted_by_topic() {
        let row = |topic: &str, number: i32| {
            let id = PartitionId { topic: topic.to_owned(), number };
            PartitionRow { id, leader: -1, replicas: Vec::new(), in_sync: Vec::new(), error: 0 }
        };
        assert_eq!(partitions(&[row("a", 0), row("b", -1), row("a", 1)]), [("a", 2), ("b", 0)].into());
    }

    #[test]
    fn requests_have_the_layout_of_the_protocol() {
        let declared = json!({ "partitions": 6, "replicas": 3, "topics": [
            { "name": "logs", "partitions": null, "replicas": 2, "delete": false, "settings": { "a.b": 7, "c.d": null } },
        ] });
        let declared: DeclaredTopics = serde_json::from_value(declared).unwrap();
        let created = declared.create_request(&declared.topics[0]).unwrap();
        let expected: Vec<u8> = [
            &[0, 0, 0, 1, 0, 4][..],
            b"logs",
            &[0, 0, 0, 6, 0, 2, 0, 0, 0, 0, 0, 0, 0, 1, 0, 3],
            b"a.b",
            &[0, 1],
            b"7",
            &[0, 0, 0x4e, 0x20, 0],
        ]
        .concat();
        assert!(created.ends_with(&expected), "{created:?}");
        let more = partitions_request("logs", 9).unwrap();
        assert!(more.ends_with(&[0, 0, 0, 9, 0xff, 0xff, 0xff, 0xff, 0, 0, 0x4e, 0x20, 0]), "{more:?}");
    }
}
