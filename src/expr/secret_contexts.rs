//! What a context does with secrets: it opens them for a text that is never shown, and finds placeholders that are left.

use super::engine::Context;
use super::functions::url_part;
use super::secret_filters::{HASH_OF, MARKS, OPEN, VALUES, VISIBLE};
use serde_json::json;

impl Context {
    /// This context for a text that is never shown: in it `reveal` gives values, and `bcrypt` hashes.
    #[must_use]
    pub fn opened(&self) -> Self {
        self.with(&json!({ OPEN: true }))
    }

    /// This context for a part of a request that messages or process lists show. If the context knows secrets, `reveal` and
    /// `bcrypt` fail there.
    #[must_use]
    pub fn for_visible_text(&self) -> Self {
        self.with(&json!({ VISIBLE: self.shared(MARKS).is_some() }))
    }

    /// The placeholder of a secret or a hash in a text that this context has rendered, if the context knows secrets.
    pub fn placeholder_in(&self, text: &str) -> Option<String> {
        let serde_json::Value::Object(marks) = self.get(MARKS)? else { return None };
        if contains_in_any_form(text, HASH_OF) {
            return Some(format!("{HASH_OF}…>"));
        }
        // The secrets of a test case have no values, so there `reveal` gives the placeholder.
        let revealed = self.shared(OPEN).and_then(|_| self.get(VALUES)).unwrap_or_default();
        let mut placeholders = marks.into_iter().map(|(placeholder, _)| placeholder);
        placeholders
            .find(|placeholder| contains_in_any_form(text, placeholder) && revealed[placeholder] != *placeholder)
    }
}

/// Whether a text has a placeholder as it is, or encoded for a URL or for XML.
fn contains_in_any_form(text: &str, placeholder: &str) -> bool {
    let in_xml = placeholder.replace('<', "&lt;").replace('>', "&gt;");
    [placeholder, &url_part(placeholder), &in_xml].into_iter().any(|form| text.contains(form))
}
