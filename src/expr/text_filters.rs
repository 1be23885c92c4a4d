//! Filters and tests that read or write the small languages of services: patterns, lists of listeners, queries for lines,
//! and statements of the OpenTelemetry Collector.

use super::ExprError;
use super::compiled::ByText;
use super::line_query::{QueryOutline, query_fields};
use minijinja::value::Serde;
use minijinja::{Environment, Error, ErrorKind, State, Value};
use regex_lite::{Regex, RegexBuilder};
use serde::Serialize;

/// Limit of a compiled pattern, in bytes. The time of a match grows with this size times the length of the text.
const LARGEST_PATTERN: usize = 1 << 16;

/// Registers them. A function would hide a parameter or a `let` of the same name, so there is none.
pub(super) fn add_to(engine: &mut Environment<'_>) {
    engine.add_test("matching", matching);
    engine.add_filter("listeners", |text: &str| listeners(text).map(|listeners| Value::from(Serde(&listeners))));
    engine.add_filter("ottl_string", ottl_string);
    engine.add_filter("query_fields", |query: &str| Vec::from_iter(query_fields(query)));
    engine.add_filter("query_mistake", |query: &str| Value::from(Serde(&QueryOutline::of(query).mistake())));
    engine.add_filter("regex_mistake", regex_mistake);
}

/// Why a text is no regular expression; `None` if it is one. The patterns are for other programs, so they may be large, and may
/// have classes of Unicode, which our engine lacks. The names of those are not checked.
fn regex_mistake(pattern: &str) -> Option<String> {
    let (mut known, mut rest) = (String::new(), pattern.chars());
    while let Some(character) = rest.next() {
        known.push(character);
        if character == '\\' {
            known.extend(rest.next().map(|escaped| match escaped {
                'p' | 'P' if rest.next().is_some_and(|next| next != '{' || rest.any(|next| next == '}')) => 'w',
                other => other,
            }));
        }
    }
    Regex::new(&known).err().map(|error| error.to_string())
}

/// Whether a regular expression describes the whole text.
fn matching(state: &State, text: &str, pattern: &str) -> Result<bool, Error> {
    static PATTERNS: ByText<Regex> = ByText::new();
    let compile = |pattern: &str| RegexBuilder::new(pattern).size_limit(LARGEST_PATTERN).build();
    // Alone first: a pattern such as `a)|(b` would compile between the brackets, and leave them.
    let whole = PATTERNS.get(pattern, || {
        let whole = compile(pattern).and_then(|_| compile(&format!(r"\A(?:{pattern})\z")));
        whole.map_err(|error| ExprError::failed(&format!("`{pattern}` is no regular expression: {error}")))
    });
    state.consume_fuel((text.len() as u64).saturating_mul(pattern.len() as u64) / 64)?;
    Ok(whole.map_err(|error| failed(error.message))?.is_match(text))
}

/// An entry of Kafka's `listeners`.
#[derive(Debug, Serialize)]
struct ListenerEntry {
    /// In capitals, as Kafka compares it.
    name: String,
    /// Without the brackets of an IPv6 address; empty for the default interface.
    host: String,
    port: u16,
}

/// Reads `NAME://HOST:PORT,…`.
fn listeners(text: &str) -> Result<Vec<ListenerEntry>, Error> {
    let listener = |entry: &str| {
        let (name, address) = entry.split_once("://")?;
        let (host, port) = address.rsplit_once(':')?;
        let host = host.trim_matches(['[', ']']).to_owned();
        Some(ListenerEntry { name: name.to_uppercase(), host, port: port.parse().ok()? })
    };
    let entries = text.split(',').map(str::trim).filter(|entry| !entry.is_empty());
    entries.map(|entry| listener(entry).ok_or_else(|| failed(format!("`{entry}` is not NAME://HOST:PORT")))).collect()
}

/// A text as a literal in a statement of the Collector. That has Go's escapes, which include those that `serde_json` writes.
fn ottl_string(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

fn failed(message: String) -> Error {
    Error::new(ErrorKind::InvalidOperation, message)
}

#[cfg(test)]
mod tests {
    use crate::expr::eval;
    use serde_json::{Value, json};

    fn value(expression: &str, text: &str) -> Result<Value, String> {
        eval(expression, &json!({ "text": text })).map_err(|error| error.message)
    }

    #[test]
    fn a_pattern_describes_the_whole_text() {
        for (text, matches) in [("ab", true), ("c", true), ("abc", false), ("ab\n", false), ("", false)] {
            assert_eq!(value("text is matching('ab|c')", text), Ok(json!(matches)), "{text:?}");
        }
        for wrong in ["[a", "a)|(b", "(a{500}){500}"] {
            assert!(value("'a' is matching(text)", wrong).unwrap_err().contains("is no regular expression"), "{wrong}");
        }
        value("none is matching('.*')", "").expect_err("a missing value matches nothing");
    }

    #[test]
    fn a_wrong_pattern_has_a_cause() {
        for valid in [r"password=\S+", r"(?P<ms>\d{1,1000})", r"[\p{Greek}\pL]+\\p"] {
            assert_eq!(value("text | regex_mistake", valid), Ok(Value::Null), "{valid}");
        }
        for wrong in ["[a", "a)|(b", "a(?=b)", r"\p{L", "a\\"] {
            assert!(value("text | regex_mistake", wrong).unwrap().is_string(), "{wrong}");
        }
    }

    #[test]
    fn listeners_have_a_name_a_host_and_a_port() {
        let expected = json!([
            { "name": "INSIDE", "host": "::1", "port": 9092 },
            { "name": "SASL_SSL", "host": "", "port": 9093 },
        ]);
        assert_eq!(value("text | listeners", " inside://[::1]:9092 , SASL_SSL://:9093,"), Ok(expected));
        for wrong in ["host:9092", "A://host", "A://host:99999"] {
            assert!(value("text | listeners", wrong).unwrap_err().contains(&format!("`{wrong}` is not NAME://")));
        }
    }

    #[test]
    fn a_literal_can_not_end_its_statement() {
        assert_eq!(value("text | ottl_string", "a\") \\d\n"), Ok(json!(r#""a\") \\d\n""#)));
    }
}
