//! Values of settings in a sentence for people: without `null`, braces or escapes.

use crate::inventory::printable;
use serde_json::Value;

/// Longest value, in characters.
const LONGEST: usize = 200;

/// A value in words; `None` if it is empty. A single text has quotes, and a list of sentences has none.
pub(super) fn in_words(value: &Value) -> Option<String> {
    let text = match value {
        Value::String(text) if !is_json(text) => Some(format!("\"{text}\"")),
        other => plain(other),
    };
    text.map(|text| printable(&text, LONGEST))
}

/// Whether a text is a JSON list or map, or its beginning.
pub(super) fn is_json(text: &str) -> bool {
    ["[\"", "[{", "[[", "{\""].iter().any(|beginning| text.starts_with(beginning))
}

fn plain(value: &Value) -> Option<String> {
    let text = match value {
        Value::Null => return None,
        Value::String(text) if is_json(text) => {
            return serde_json::from_str(text).map_or(Some(text.clone()), |v| plain(&v));
        }
        Value::String(text) => text.clone(),
        Value::Bool(_) | Value::Number(_) => value.to_string(),
        Value::Array(items) => items.iter().filter_map(plain).collect::<Vec<_>>().join("; "),
        Value::Object(fields) => {
            let entries = fields.iter().filter_map(|(name, value)| Some(format!("{name} {}", plain(value)?)));
            entries.collect::<Vec<_>>().join(", ")
        }
    };
    (!text.is_empty()).then_some(text)
}

#[cfg(test)]
mod tests {
    use super::in_words;
    use serde_json::json;

    #[test]
    fn values_have_no_null_braces_or_escapes() {
        for (value, words) in [
            (json!("off"), Some("\"off\"")),
            (json!(["app: new", "old: other roles"]), Some("app: new; old: other roles")),
            (json!({ "keeps": {}, "conflict": null }), None),
            (json!("{\"keeps\": {\"rate\": \"40mb\"}}"), Some("keeps rate 40mb")),
            (json!(null), None),
        ] {
            assert_eq!(in_words(&value).as_deref(), words);
        }
    }
}
