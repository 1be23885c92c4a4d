//! Values of parameters, typed by what the module declares.

use super::param_types::{ParamType, SizeUnit};
use crate::config::read::values::{self, ExpectedValue, FromKdl, Raw, safe_path, whole};
use crate::config::read::{Node, map, of};
use crate::diag::{Code, Diag, Spanned, nearest};
use crate::primitives::{SecretRef, Value, Version};
use kdl::KdlValue;

/// The expected value of a parameter, with its article, for messages.
pub(crate) fn what(kind: &ParamType) -> String {
    match kind {
        ParamType::Port => u16::WHAT.to_owned(),
        ParamType::Size { unit: SizeUnit::Byte } => "a size such as \"512m\"".to_owned(),
        ParamType::Size { unit: SizeUnit::Kib } => "a size in KiB, such as \"512k\"".to_owned(),
        ParamType::Size { unit: SizeUnit::Mib } => "a size in MiB, such as \"512m\"".to_owned(),
        ParamType::Duration => "a duration such as \"30s\"".to_owned(),
        ParamType::Path => "an absolute path".to_owned(),
        ParamType::Bool => bool::WHAT.to_owned(),
        ParamType::Int { min: Some(min), max: Some(max) } => format!("a whole number, {min} to {max}"),
        ParamType::Int { min: Some(min), max: None } => format!("a whole number, {min} or more"),
        ParamType::Int { min: None, max: Some(max) } => format!("a whole number, at most {max}"),
        ParamType::Int { min: None, max: None } => i64::WHAT.to_owned(),
        ParamType::Text => String::WHAT.to_owned(),
        ParamType::Enum(words) => format!("one of {}", words.join(", ")),
        ParamType::List(words) if words.is_empty() => "a list of words".to_owned(),
        ParamType::List(words) => format!("some of {}", words.join(", ")),
        ParamType::Version => Version::WHAT.to_owned(),
        ParamType::Map => "properties such as key=\"value\"".to_owned(),
        ParamType::Secret => "the name of a declared secret".to_owned(),
        ParamType::File => "the path of a file".to_owned(),
        ParamType::Files => "paths of files beside this one, or of folders with a `/` at the end".to_owned(),
        ParamType::Named(_) => "a name and properties".to_owned(),
    }
}

/// An example of a value.
fn example(kind: &ParamType) -> String {
    match kind {
        ParamType::Port => "9200".to_owned(),
        ParamType::Size { .. } => "\"512m\"".to_owned(),
        ParamType::Duration => "\"30s\"".to_owned(),
        ParamType::Path => "\"/srv/data\"".to_owned(),
        ParamType::File => "\"ca.pem\"".to_owned(),
        ParamType::Bool => "#true".to_owned(),
        ParamType::Int { min, max } => min.or(*max).unwrap_or(1).to_string(),
        ParamType::Text | ParamType::Secret | ParamType::Named(_) => "\"…\"".to_owned(),
        ParamType::Enum(words) | ParamType::List(words) => {
            format!("\"{}\"", words.first().map_or("…", String::as_str))
        }
        ParamType::Version => "\"1.2.3\"".to_owned(),
        ParamType::Map => "key=\"value\"".to_owned(),
        ParamType::Files => "\"rules/\"".to_owned(),
    }
}

/// Reads one KDL value as a value of a type; for a list, as one element.
pub(crate) fn value(raw: &Raw<'_>, kind: &ParamType) -> Result<Value, ExpectedValue> {
    let wrong = || ExpectedValue::new(what(kind));
    match kind {
        ParamType::Port => u16::from_kdl(raw).map(|port| Value::Int(port.into())),
        ParamType::Size { unit } => match raw.value.as_integer() {
            Some(number) => u64::try_from(number).ok().filter(|n| i64::try_from(*n).is_ok()),
            None => raw.value.as_string().and_then(values::size),
        }
        .filter(|bytes| unit.divides(*bytes))
        .map(Value::Size)
        .ok_or_else(|| wrong().help("write a number and its unit in quotes: k, m, g or t (powers of 1024)")),
        ParamType::Duration => raw
            .value
            .as_string()
            .and_then(values::duration)
            .map(Value::Duration)
            .ok_or_else(|| wrong().help("write a number and its unit in quotes: ms, s, m, h or d")),
        ParamType::Path => safe_path(&String::from_kdl(raw)?).map(Value::Text),
        ParamType::Bool => bool::from_kdl(raw).map(Value::Bool),
        ParamType::Int { min, max } => raw
            .value
            .as_integer()
            .and_then(|n| i64::try_from(n).ok())
            .filter(|n| min.is_none_or(|min| *n >= min) && max.is_none_or(|max| *n <= max))
            .map(Value::Int)
            .ok_or_else(|| whole(raw, what(kind))),
        // Of a file this is the path. Its text replaces it when all modules are known.
        ParamType::Text | ParamType::File | ParamType::Files => String::from_kdl(raw).map(Value::Text),
        ParamType::List(words) if words.is_empty() => String::from_kdl(raw).map(Value::Text),
        ParamType::Enum(words) | ParamType::List(words) => word(raw, words, wrong),
        ParamType::Version => Version::from_kdl(raw).map(|version| Value::Text(version.as_str().to_owned())),
        ParamType::Map => Value::from_kdl(raw),
        ParamType::Named(_) => Err(wrong()),
        ParamType::Secret => String::from_kdl(raw).map(|name| Value::Secret(SecretRef(name))),
    }
}

/// Reads the value of a property. The words of a list are separated by blanks.
pub(crate) fn property(raw: &Raw<'_>, kind: &ParamType) -> Result<Value, ExpectedValue> {
    if !matches!(kind, ParamType::List(_)) {
        return value(raw, kind);
    }
    let text = raw.value.as_string().ok_or_else(|| ExpectedValue::new("words separated by blanks"))?;
    let word = |word: &str| {
        let word = KdlValue::String(word.to_owned());
        value(&Raw { value: &word, repr: raw.repr }, kind)
    };
    text.split_whitespace().map(word).collect::<Result<_, _>>().map(Value::List)
}

fn word(raw: &Raw<'_>, words: &[String], wrong: impl Fn() -> ExpectedValue) -> Result<Value, ExpectedValue> {
    let text = raw.value.as_string().ok_or_else(&wrong)?;
    if words.iter().any(|word| word == text) {
        return Ok(Value::Text(text.to_owned()));
    }
    Err(match nearest(text, words.iter().map(String::as_str)) {
        Some(near) => wrong().help(format!("did you mean \"{near}\"?")),
        None => wrong(),
    })
}

/// The value that a role gives to a parameter: `heap "1g"`, `node-roles "data" "ingest"`, `attr box_type="hot"`.
pub(crate) fn from_node(node: &Node<'_>, kind: &ParamType) -> Option<Spanned<Value>> {
    let subject = format!("`{}`", node.name());
    let is_map = *kind == ParamType::Map;
    node.takes_props(&[], |_| is_map);
    node.takes_no_block();
    if node.values().next().is_none() && (!is_map || node.props().next().is_none()) {
        let diag = Diag::at(Code::Missing, node.span(), format!("{subject} has no value"));
        let help = format!("write it after the name, such as: {} {}", node.name(), example(kind));
        return node.cx.fail(diag.label(format!("expected {}", what(kind))).help(help));
    }
    let all = match kind {
        ParamType::Map => {
            let help = format!("write `{} {}`", node.name(), example(kind));
            for entry in node.values() {
                entry.read(&subject, |_| ExpectedValue::new(what(kind)).help(&help).unless(false));
            }
            Value::Map(map("KEY", of()).read(node, &())?)
        }
        // One empty word is an empty list: `node-roles ""` is a node without a role.
        ParamType::List(words) if !words.is_empty() && node.values().count() == 1 && node.first_text() == Some("") => {
            Value::List(Vec::new())
        }
        ParamType::List(_) | ParamType::Files => {
            let items: Vec<_> = node.values().map(|entry| entry.read(&subject, |raw| value(raw, kind))).collect();
            Value::List(items.into_iter().map(|item| Some(item?.value)).collect::<Option<_>>()?)
        }
        _ => {
            node.takes_values(1);
            return node.values().next()?.read(&subject, |raw| value(raw, kind));
        }
    };
    Some(Spanned::new(all, node.span()))
}
