//! `answer` and `metadata` in a case.

use super::super::Files;
use super::super::body::Body;
use super::super::reader::Node;
use super::super::report::duplicate;
use super::super::values::{ExpectedValue, FromKdl, Literal, Raw};
use super::{read_text, words};
use crate::diag::{Code, Diag};
use crate::model::{AnswerContent, CaseAnswer, GivenMetadata, GivenPartition, GivenQuorum};
use serde_json::{Map, Value as Json};

/// Stands for no broker.
const NO_ID: i64 = -1;

/// The text of an answer. Unlike other texts it can have control characters, such as the `\r\n` of many protocols.
struct AnswerText(String);

impl FromKdl for AnswerText {
    const WHAT: &'static str = String::WHAT;
    fn from_kdl(raw: &Raw<'_>) -> Result<Self, ExpectedValue> {
        raw.value.as_string().map_or_else(|| String::from_kdl(raw), |text| Ok(text.to_owned())).map(Self)
    }
}

pub(super) fn read(body: &mut Body<'_>, folder: &str, files: &dyn Files) -> Vec<CaseAnswer> {
    let with_host = |node: &Node<'_>, content: Option<AnswerContent>| {
        let on = node.prop::<String>("on");
        node.finish();
        Some(CaseAnswer { on, content: content? })
    };
    let mut answers: Vec<_> =
        body.many("answer").iter().filter_map(|node| with_host(node, text(node, folder, files))).collect();
    answers.extend(body.many("metadata").iter().filter_map(|node| with_host(node, Some(metadata(node)))));
    answers
}

fn text(node: &Node<'_>, folder: &str, files: &dyn Files) -> Option<AnswerContent> {
    let to = node.arg::<String>(0, "a part of the request");
    let status = node.prop::<i64>("status").map(|status| status.value);
    let headers = node.body().one("headers").map(|headers| literals(&headers)).unwrap_or_default();
    let text = match (node.opt_arg::<AnswerText>(1, "the answer"), node.prop::<String>("file")) {
        (Some(text), Some(file)) => {
            node.cx.report(duplicate("the answer", file.span, text.span, "keep the text or the file"));
            None
        }
        (None, Some(file)) => read_text(files, &format!("{folder}/{}", file.value), Some(file.span), node.cx),
        (text, None) => Some(text.map(|text| text.value.0).unwrap_or_default()),
    };
    Some(AnswerContent::Text { to: to?.value, status, headers, text: text? })
}

fn metadata(node: &Node<'_>) -> AnswerContent {
    let mut body = node.body();
    let brokers = ids(node, "brokers").unwrap_or_default();
    let differences = words::<String>(&body.many("differences"), "a difference");
    AnswerContent::Metadata(GivenMetadata {
        controller: id_or_first(node, "controller", &brokers),
        partitions: body.many("partition").iter().filter_map(partition).collect(),
        quorum: body.one("quorum").map(|node| quorum(&node)),
        apis: body.one("apis").map(|node| literals(&node)).unwrap_or_default(),
        configs: body.one("configs").map(|node| literals(&node)).unwrap_or_default(),
        differences: differences.into_iter().map(|text| text.value).collect(),
        brokers,
    })
}

fn partition(node: &Node<'_>) -> Option<GivenPartition> {
    let (topic, number) = (node.arg::<String>(0, "a topic"), node.arg::<i64>(1, "the partition's number"));
    let replicas = needed_ids(node, "replicas");
    let in_sync = ids(node, "isr").unwrap_or_else(|| replicas.clone());
    let leader = id_or_first(node, "leader", &in_sync);
    let min_in_sync = node.prop::<i64>("min-insync").map_or(1, |minimum| minimum.value);
    node.finish();
    Some(GivenPartition { topic: topic?.value, number: number?.value, leader, replicas, in_sync, min_in_sync })
}

fn quorum(node: &Node<'_>) -> GivenQuorum {
    let voters = needed_ids(node, "voters");
    let [observers, silent, unseen] = ["observers", "silent", "unseen"].map(|name| ids(node, name).unwrap_or_default());
    let leader = id_or_first(node, "leader", &voters);
    node.finish();
    GivenQuorum { leader, voters, observers, silent, unseen }
}

/// The properties of a node, whose names the author chooses.
pub(super) fn literals(node: &Node<'_>) -> Map<String, Json> {
    let values = node.props::<Literal>().into_iter().map(|(name, value)| (name.value, value.value.0)).collect();
    node.finish();
    values
}

fn id_or_first(node: &Node<'_>, name: &'static str, ids: &[i64]) -> i64 {
    node.prop::<i64>(name).map(|id| id.value).or(ids.first().copied()).unwrap_or(NO_ID)
}

fn needed_ids(node: &Node<'_>, name: &'static str) -> Vec<i64> {
    if !node.has_prop(name) {
        node.need_prop::<String>(name);
    }
    ids(node, name).unwrap_or_default()
}

/// A property such as `replicas="1 2 3"`.
fn ids(node: &Node<'_>, name: &'static str) -> Option<Vec<i64>> {
    let text = node.prop::<String>(name)?;
    let ids = text.split([' ', ',']).filter(|id| !id.is_empty()).map(str::parse).collect::<Result<_, _>>();
    if ids.is_err() {
        let diag = Diag::at(Code::WrongType, text.span, format!("`{name}` takes ids")).label("expected whole numbers");
        node.cx.report(diag.help(format!("write {name}=\"1 2 3\"")));
    }
    ids.ok()
}
