//! How many copies each partition can lose before its topic rejects writes: its replicas minus `min.insync.replicas`.
//! Each topic may have its own minimum, so the values of all topics are read; any broker knows them.

use super::configs::{DESCRIBE_CONFIGS, TOPIC, resource};
use super::encoder::Encoder;
use super::metadata::{PartitionRow, TopicMinimums};
use super::{AnswerBytes, newest_version, send_request};
use crate::probe::answer::ProbeError;
use crate::remote::Stream;
use serde_json::Value;
use std::collections::BTreeSet;

const MINIMUM: &str = "min.insync.replicas";

/// The minimums of the topics of these partitions.
pub(super) async fn minimums(
    stream: &mut dyn Stream,
    partitions: &[PartitionRow],
    apis: &Value,
) -> Result<TopicMinimums, ProbeError> {
    let topics: BTreeSet<&str> = partitions.iter().map(|row| row.id.topic.as_str()).collect();
    if topics.is_empty() {
        return Ok(TopicMinimums::new());
    }
    let has_synonyms = newest_version(apis, DESCRIBE_CONFIGS).is_some_and(|newest| newest > 0);
    read_minimums(&send_request(stream, &read_request(&topics, has_synonyms)?).await?, has_synonyms)
}

/// `DescribeConfigs`: one value of each topic. Brokers before 1.1 know only version 0, and those from 4.0 on do not.
fn read_request(topics: &BTreeSet<&str>, has_synonyms: bool) -> Result<Vec<u8>, ProbeError> {
    let request =
        Encoder::request(DESCRIBE_CONFIGS, i16::from(has_synonyms)).structures("resources", topics, |entry, topic| {
            resource(entry, TOPIC, topic).texts("configuration_keys", &[MINIMUM])
        });
    if has_synonyms { request.flag("include_synonyms", false) } else { request }.framed()
}

/// The minimum of each topic. A topic that was just deleted has an error instead.
fn read_minimums(bytes: &[u8], has_synonyms: bool) -> Result<TopicMinimums, ProbeError> {
    let mut bytes = AnswerBytes::of_answer(bytes)?;
    let _throttle_time = bytes.int32()?;
    let mut minimums = TopicMinimums::new();
    bytes.array(|bytes| {
        let (code, _why) = (bytes.int16()?, bytes.text()?);
        let (_kind, topic) = (bytes.int8()?, bytes.text()?);
        bytes.array(|bytes| {
            let (name, value) = (bytes.text()?, bytes.optional_text()?);
            let (_read_only, _source, _secret) = (bytes.int8()?, bytes.int8()?, bytes.int8()?);
            if has_synonyms {
                bytes.array(|bytes| Ok((bytes.text()?, bytes.text()?, bytes.int8()?)))?;
            }
            if let (0, MINIMUM, Some(minimum)) = (code, name.as_str(), value.and_then(|value| value.parse().ok())) {
                minimums.insert(topic.clone(), minimum);
            }
            Ok(())
        })?;
        Ok(())
    })?;
    Ok(minimums)
}

#[cfg(test)]
mod tests {
    use super::{MINIMUM, PartitionRow, TopicMinimums, minimums};
    use crate::probe::kafka::CORRELATION;
    use crate::probe::kafka::encoder::add_text;
    use crate::probe::kafka::placement::PartitionId;
    use serde_json::json;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    /// What a broker says of topics: an error, and the value.
    fn says(topics: &[(&str, i16, &str)]) -> Vec<u8> {
        let mut bytes = CORRELATION.to_be_bytes().to_vec();
        bytes.extend(0i32.to_be_bytes());
        bytes.extend(i32::try_from(topics.len()).unwrap().to_be_bytes());
        for (topic, code, least) in topics {
            bytes.extend(code.to_be_bytes());
            add_text(&mut bytes, None);
            bytes.push(2);
            add_text(&mut bytes, Some(topic));
            bytes.extend(i32::from(*code == 0).to_be_bytes());
            if *code == 0 {
                add_text(&mut bytes, Some(MINIMUM));
                add_text(&mut bytes, Some(least));
                bytes.extend([0, 5, 0]);
                bytes.extend(0i32.to_be_bytes());
            }
        }
        bytes
    }

    /// The minimums for partitions of these topics when a broker answers this, and the one request that it gets.
    async fn read(topics: &[&str], answer: Vec<u8>) -> (Result<TopicMinimums, String>, Vec<u8>) {
        let (mut ours, mut theirs) = tokio::io::duplex(1 << 16);
        let broker = tokio::spawn(async move {
            let mut request = vec![0; usize::try_from(theirs.read_i32().await.unwrap()).unwrap()];
            theirs.read_exact(&mut request).await.unwrap();
            theirs.write_i32(i32::try_from(answer.len()).unwrap()).await.unwrap();
            theirs.write_all(&answer).await.unwrap();
            request
        });
        let row = |topic: &&str| {
            let id = PartitionId { topic: (*topic).to_owned(), number: 0 };
            PartitionRow { id, leader: 1, replicas: vec![1], in_sync: vec![1], error: 0 }
        };
        let done = minimums(&mut ours, &topics.iter().map(row).collect::<Vec<_>>(), &json!({"32": 4})).await;
        (done.map_err(|why| why.to_string()), broker.await.unwrap())
    }

    #[tokio::test]
    async fn each_topic_that_exists_has_a_minimum() {
        let answer = says(&[("a", 0, "2"), ("b", 0, "1"), ("gone", 3, "")]);
        let (done, request) = read(&["a", "a", "b", "gone"], answer).await;
        assert_eq!(done.unwrap(), [("a".to_owned(), 2), ("b".to_owned(), 1)].into());
        assert_eq!(request[..4], [0, 32, 0, 1], "DescribeConfigs, version 1");
        assert_eq!(
            request.windows(MINIMUM.len()).filter(|part| *part == MINIMUM.as_bytes()).count(),
            3,
            "each topic once"
        );
    }

    #[tokio::test]
    async fn truncated_answers_are_errors_and_an_invalid_minimum_is_ignored() {
        let whole = says(&[("a", 0, "2")]);
        for cut in 0..whole.len() {
            assert!(read(&["a"], whole[..cut].to_vec()).await.0.is_err(), "cut at {cut}");
        }
        let (done, _) = read(&["a"], says(&[("a", 0, "many")])).await;
        assert!(done.unwrap().is_empty());
    }
}
