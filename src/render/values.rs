//! Values of settings in a sentence for people: without `null`, braces or escapes.

use crate::inventory::printable;
use serde_json::Value;

/// Longest value, in characters.
const LONGEST: usize = 200;

/// What a service has answered; `None` if that is empty. Entries without a value are left out.
pub(super) fn observed(value: &Value) -> Option<String> {
    in_words(value, None)
}

/// What is written to a service. `null` removes a setting or an entry, so that its default holds.
pub(super) fn written(value: &Value) -> String {
    let words = in_words(value, Some("default")).filter(|_| !value.is_null());
    words.unwrap_or_else(|| if value.is_null() { "its default" } else { "an empty value" }.to_owned())
}

/// Whether a text is a JSON list or map, or its beginning.
pub(super) fn is_json(text: &str) -> bool {
    ["[\"", "[{", "[[", "{\""].iter().any(|beginning| text.starts_with(beginning))
}

/// A single text has quotes, and a list of sentences has none. `null` is the word for that value, if it has one.
fn in_words(value: &Value, null: Option<&str>) -> Option<String> {
    let text = match value {
        Value::String(text) if !is_json(text) => Some(format!("\"{text}\"")),
        other => unquoted(other, null),
    };
    text.map(|text| printable(&text, LONGEST))
}

fn unquoted(value: &Value, null: Option<&str>) -> Option<String> {
    let entry = |(name, value): (&String, &Value)| {
        let separator = if value.is_object() { ": " } else { "=" };
        Some(format!("{name}{separator}{}", unquoted(value, null)?))
    };
    let text = match value {
        Value::Null => null?.to_owned(),
        Value::String(text) => match serde_json::from_str(text) {
            Ok(inner) if is_json(text) => unquoted(&inner, null)?,
            _ => text.clone(),
        },
        Value::Bool(_) | Value::Number(_) => value.to_string(),
        Value::Array(items) => items.iter().filter_map(|item| unquoted(item, null)).collect::<Vec<_>>().join("; "),
        Value::Object(fields) => fields.iter().filter_map(entry).collect::<Vec<_>>().join(", "),
    };
    (!text.is_empty()).then_some(text)
}

#[cfg(test)]
mod tests {
    use super::{observed, written};
    use serde_json::json;

    #[test]
    fn values_have_no_null_braces_or_escapes() {
        for (value, words) in [
            (json!("off"), Some("\"off\"")),
            (json!(["app: new", "old: other roles"]), Some("app: new; old: other roles")),
            (json!({ "keeps": {}, "conflict": null }), None),
            (json!("{\"keeps\": {\"rate\": \"40mb\"}}"), Some("keeps: rate=40mb")),
            (json!(null), None),
        ] {
            assert_eq!(observed(&value).as_deref(), words);
        }
    }

    #[test]
    fn a_removal_is_named() {
        assert_eq!(
            [json!(null), json!({ "a": 1, "b": null })].each_ref().map(written),
            ["its default", "a=1, b=default"]
        );
    }
}
