//! Requests to a stand-in for a broker, which gives prepared answers.

use super::{BrokerConfigs, ConfigChanges, exchange, full_request, read_entries};
use crate::probe::answer::ProbeError;
use crate::probe::kafka::CORRELATION;
use crate::probe::kafka::encoder::add_text;
use serde_json::json;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream};

/// Name, value, where it is from, whether it is a secret.
type BrokerSetting<'a> = (&'a str, &'a str, i8, bool);

fn head(code: i16) -> Vec<u8> {
    let mut bytes = CORRELATION.to_be_bytes().to_vec();
    bytes.extend(0i32.to_be_bytes());
    bytes.extend(1i32.to_be_bytes());
    bytes.extend(code.to_be_bytes());
    add_text(&mut bytes, (code != 0).then_some("not so"));
    bytes.push(4);
    add_text(&mut bytes, Some("7"));
    bytes
}

fn says(entries: &[BrokerSetting<'_>]) -> Vec<u8> {
    let mut bytes = head(0);
    bytes.extend(i32::try_from(entries.len()).unwrap().to_be_bytes());
    for (name, value, from, secret) in entries {
        add_text(&mut bytes, Some(name));
        add_text(&mut bytes, (!secret).then_some(*value));
        bytes.extend([0, from.to_be_bytes()[0], u8::from(*secret)]);
        // As a broker does, it names the key that has the value: that of `a.hours` is `a.ms`.
        bytes.extend(1i32.to_be_bytes());
        add_text(&mut bytes, Some(&name.replace(".hours", ".ms")));
        let in_force = entries.iter().find(|(other, ..)| *other == name.replace(".hours", ".ms")).unwrap().1;
        add_text(&mut bytes, (!secret).then_some(in_force));
        bytes.push(from.to_be_bytes()[0]);
    }
    bytes
}

/// A broker that gives these answers in turn; the requests that it got.
async fn broker(mut stream: DuplexStream, answers: Vec<Vec<u8>>) -> Vec<Vec<u8>> {
    let mut got = Vec::new();
    for answer in answers {
        let length = stream.read_i32().await.unwrap();
        let mut request = vec![0; usize::try_from(length).unwrap()];
        stream.read_exact(&mut request).await.unwrap();
        got.push(request);
        stream.write_i32(i32::try_from(answer.len()).unwrap()).await.unwrap();
        stream.write_all(&answer).await.unwrap();
    }
    got
}

fn apis(keys: &[i16]) -> Vec<u8> {
    let mut bytes = CORRELATION.to_be_bytes().to_vec();
    bytes.extend(0i16.to_be_bytes());
    bytes.extend(i32::try_from(keys.len()).unwrap().to_be_bytes());
    for key in keys {
        bytes.extend([*key, 0, 1].map(i16::to_be_bytes).concat());
    }
    bytes
}

async fn ran(set: &ConfigChanges, answers: Vec<Vec<u8>>) -> (Result<serde_json::Value, ProbeError>, Vec<Vec<u8>>) {
    ran_for(set, answers, false).await
}

async fn ran_for(
    set: &ConfigChanges,
    answers: Vec<Vec<u8>>,
    for_all: bool,
) -> (Result<serde_json::Value, ProbeError>, Vec<Vec<u8>>) {
    let (mut ours, theirs) = tokio::io::duplex(1 << 16);
    let configs = BrokerConfigs { id: "7".to_owned(), changes: set.clone(), for_all };
    let (body, requests) = tokio::join!(exchange(&mut ours, &configs), broker(theirs, answers));
    (body.map(Into::into), requests)
}

fn contains(request: &[u8], text: &str) -> bool {
    request.windows(text.len()).any(|part| part == text.as_bytes())
}

fn some(name: &str, value: Option<&str>) -> ConfigChanges {
    vec![(name.to_owned(), value.map(str::to_owned))]
}

#[tokio::test]
async fn broker_settings_are_read_without_their_secrets() {
    let (read, _) = ran(&ConfigChanges::new(), vec![says(&[("a.b", "1", 5, false), ("c", "x", 2, true)])]).await;
    assert_eq!(
        read.unwrap(),
        json!({"configs": {"a.b": "1", "c": null}, "dynamic": {"broker": {"c": null}, "default": {}}})
    );
}

#[tokio::test]
async fn a_broker_change_sends_one_setting_and_waits_until_it_is_visible() {
    let before = || says(&[("a.b", "1", 5, false), ("c", "x", 2, true)]);
    let after = says(&[("a.b", "2", 2, false), ("c", "x", 2, true)]);
    let answers = vec![before(), apis(&[32, 44]), head(0), before(), after];
    let (set, got) = ran(&some("a.b", Some("2")), answers).await;
    assert_eq!(set.unwrap()["configs"]["a.b"], "2");
    assert_eq!(got[2][..2], 44i16.to_be_bytes());
    assert!(contains(&got[2], "a.b") && !contains(&got[2], "c\0"), "{got:?}");
}

#[tokio::test]
async fn a_change_for_all_brokers_replaces_the_own_value_of_one() {
    let before = says(&[("a.b", "1", 2, false)]);
    let after = says(&[("a.b", "2", 3, false)]);
    let answers = vec![before, apis(&[32, 44]), head(0), head(0), after];
    let (set, got) = ran_for(&some("a.b", Some("2")), answers, true).await;
    assert_eq!(set.unwrap()["configs"]["a.b"], "2");
    // The third request is about the broker 7, the fourth about all of them.
    assert!(contains(&got[2], "\u{4}\0\u{1}7") && contains(&got[3], "\u{4}\0\0\0"), "{got:?}");
}

#[tokio::test]
async fn a_change_on_an_older_broker_keeps_its_other_runtime_settings() {
    let before = says(&[("a.b", "1", 4, false), ("others", "9", 2, false), ("file", "5", 4, false)]);
    let after = says(&[("a.b", "2", 2, false), ("others", "9", 2, false)]);
    let (set, got) = ran(&some("a.b", Some("2")), vec![before, apis(&[32, 33]), head(0), after]).await;
    assert_eq!(set.unwrap()["configs"]["others"], "9");
    assert_eq!(got[2][..2], 33i16.to_be_bytes());
    assert!(contains(&got[2], "others") && !contains(&got[2], "file"), "{got:?}");
}

#[tokio::test]
async fn an_older_broker_loses_one_common_value_and_gets_no_key_that_only_has_a_synonym() {
    let before =
        says(&[("a.b", "1", 3, false), ("a.ms", "9", 3, false), ("a.hours", "168", 3, false), ("own", "1", 2, false)]);
    let after = says(&[("a.b", "0", 4, false), ("a.ms", "9", 3, false), ("a.hours", "168", 3, false)]);
    let (set, got) = ran_for(&some("a.b", None), vec![before, apis(&[32, 33]), head(0), after], true).await;
    assert_eq!(set.unwrap()["dynamic"]["default"], json!({"a.ms": "9"}));
    assert!(contains(&got[2], "\u{4}\0\0\0") && contains(&got[2], "a.ms"), "{got:?}");
    assert!(["a.b", "a.hours", "own"].iter().all(|name| !contains(&got[2], name)), "{got:?}");
}

#[tokio::test]
async fn a_refused_change_shows_the_message_of_the_broker() {
    let before = says(&[("a.b", "1", 4, false)]);
    let (set, _) = ran(&some("a.b", Some("-9")), vec![before, apis(&[33]), head(40)]).await;
    assert_eq!(set.unwrap_err().to_string(), "the request was refused: error 40: not so");
}

#[test]
fn a_change_that_would_erase_a_secret_is_refused() {
    let now = [("key", None)].into();
    assert!(matches!(full_request("7", &some("a", Some("1")), &now), Err(ProbeError::Refused(_))));
    assert!(full_request("7", &some("key", None), &now).is_ok());
}

#[test]
fn truncated_broker_settings_are_errors() {
    let whole = says(&[("a.b", "1", 5, false), ("c", "x", 2, true)]);
    assert!(read_entries(&whole).is_ok());
    for cut in 0..whole.len() {
        assert!(read_entries(&whole[..cut]).is_err(), "cut at {cut}");
    }
}
