//! The nodes of a case that say what must be true.

use super::super::reader::Node;
use super::super::values::Literal;
use super::answers::literals;
use super::words;
use crate::diag::{Code, Diag};
use crate::model::{CaseGate, Expectation, Expected, ExpectedText, ExpectedVerdict, Name};
use serde_json::Value as Json;

pub(super) fn read(node: &Node<'_>) -> Option<Expectation> {
    let on = if node.name() == "plan" { None } else { node.prop::<String>("on") };
    let name = || node.arg::<Name>(0, "a name").map(|name| name.value);
    let job = || node.prop::<Name>("job").map(|job| job.value);
    let holds = || node.need_prop::<bool>("holds").map(|holds| holds.value);
    let expected = match node.name() {
        "file" => {
            let (path, job) = (node.arg::<String>(0, "a path"), job());
            let exists = node.prop::<bool>("exists").is_none_or(|exists| exists.value);
            let text = exists.then(|| text(node));
            path.map(|path| Expected::File { path: path.value, job, text })
        }
        "command" => Some(Expected::Command { job: job(), text: needed_text(node) }),
        "exports" => exports(node),
        "plan" => Some(Expected::Plan(needed_text(node))),
        "status" => Some(Expected::Status(needed_text(node))),
        "gate" => node.choice(&CaseGate::WORDS).zip(verdict(node)).map(|(gate, verdict)| Expected::Gate(gate, verdict)),
        "rule" => name().zip(verdict(node)).map(|(rule, verdict)| Expected::Rule(rule, verdict)),
        "last" => holds().map(Expected::Leads),
        "reads" => name().zip(value(node)).map(|(setting, value)| Expected::Reads(setting, value)),
        "writes" => match (name(), value(node), text(node), verdict(node)) {
            (Some(setting), Some(value), request, Some(verdict)) => {
                Some(Expected::Writes { setting, value, request, verdict })
            }
            _ => None,
        },
        "settled" => name().zip(holds()).map(|(setting, holds)| Expected::Settled(setting, holds)),
        "drain" => {
            let (says, request) = (node.prop::<String>("says").map(|says| says.value), text(node));
            node.need_prop::<u64>("left").map(|left| Expected::Drain { left: left.value, says, request })
        }
        _ => {
            let file = node.arg::<String>(0, "the text of a configuration file");
            file.zip(verdict(node)).map(|(file, verdict)| Expected::Adopt(file.value, verdict))
        }
    };
    node.finish();
    Some(Expectation { on, expected: expected?, span: node.span() })
}

fn verdict(node: &Node<'_>) -> Option<ExpectedVerdict> {
    let (holds, says) = (node.need_prop::<bool>("holds"), node.prop::<String>("says"));
    let (message, help) = match (holds?.value, says) {
        (true, None) => return Some(ExpectedVerdict::Holds),
        (false, Some(says)) if !says.trim().is_empty() => return Some(ExpectedVerdict::Fails(says.value)),
        (true, Some(_)) => ("what holds has no message", "remove `says`, or write holds=#false"),
        (false, _) => {
            ("what fails needs its message", "add says=\"…\": without it, a condition with a mistake would pass")
        }
    };
    node.cx.report(Diag::at(Code::Missing, node.span(), message).label("expected here").help(help));
    None
}

/// `value="text"`, or `json="[1, 2]"` for lists and maps.
fn value(node: &Node<'_>) -> Option<Json> {
    let Some(json) = node.prop::<String>("json") else {
        return node.need_prop::<Literal>("value").map(|value| value.value.0);
    };
    let value = serde_json::from_str(&json.value).map_err(|error| {
        let diag = Diag::at(Code::WrongType, json.span, "this is not JSON").label(error.to_string());
        node.cx.report(diag.help("write it in a raw string: json=#\"{\"name\": 1}\"#"));
    });
    value.ok()
}

fn exports(node: &Node<'_>) -> Option<Expected> {
    let mut attributes = literals(node);
    attributes.remove("on");
    if attributes.is_empty() {
        node.cx.report(expects_nothing(node, "add an attribute of the endpoint, such as url=\"…\""));
        return None;
    }
    Some(Expected::Exports(attributes))
}

fn needed_text(node: &Node<'_>) -> ExpectedText {
    if node.children().is_empty() {
        node.cx.report(expects_nothing(node, "add a block: { has \"…\"; }"));
    }
    text(node)
}

fn expects_nothing(node: &Node<'_>, help: &str) -> Diag {
    Diag::at(Code::Missing, node.span(), format!("`{}` expects nothing", node.name())).label("it can't fail").help(help)
}

fn text(node: &Node<'_>) -> ExpectedText {
    let mut body = node.body();
    let mut texts =
        |name| words::<String>(&body.many(name), "a text").into_iter().map(|text| text.value).collect::<Vec<_>>();
    let (has, lacks, unset) = (texts("has"), texts("lacks"), texts("unset"));
    let set = body.many("setting");
    let settings = set.iter().filter_map(setting).chain(unset.into_iter().map(|name| (name, None))).collect();
    ExpectedText { has, lacks, settings }
}

fn setting(node: &Node<'_>) -> Option<(String, Option<Vec<String>>)> {
    let name = node.arg::<String>(0, "the name of a setting");
    let as_text = |value: Json| if let Json::String(text) = value { text } else { value.to_string() };
    let values = node.args::<Literal>(1, "a value").into_iter().map(|value| as_text(value.value.0)).collect();
    node.finish();
    Some((name?.value, Some(values)))
}
