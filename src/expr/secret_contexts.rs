//! What a context does with secrets: it opens them for a text that is never shown, and finds placeholders that are left.

use super::engine::Context;
use super::secret_filters::{HASH_OF, OPEN, SECRET_MARKS, SECRET_VALUES, VISIBLE, contains_in_any_form};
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
        self.with(&json!({ VISIBLE: self.shared(SECRET_MARKS).is_some() }))
    }

    /// The placeholder of a secret or a hash in a text that this context has rendered, if the context knows secrets.
    pub fn placeholder_in(&self, text: &str) -> Option<String> {
        let serde_json::Value::Object(marks) = self.get(SECRET_MARKS)? else { return None };
        if contains_in_any_form(text, HASH_OF) {
            return Some(format!("{HASH_OF}…>"));
        }
        marks
            .into_iter()
            .map(|(placeholder, _)| placeholder)
            .find(|placeholder| contains_in_any_form(text, placeholder))
    }

    /// Whether `reveal` works once this context is opened.
    pub fn has_values_of_secrets(&self) -> bool {
        self.shared(SECRET_VALUES).is_some()
    }

    /// Gives the secrets of a test case the value `made up`. Their value is otherwise their placeholder, so a body with
    /// `reveal` would look the same as one without it.
    #[must_use]
    pub fn with_made_up_values(&self) -> Self {
        let Some(serde_json::Value::Object(mut values)) = self.get(SECRET_VALUES) else { return self.clone() };
        for (placeholder, value) in &mut values {
            if value == placeholder {
                *value = "made up".into();
            }
        }
        self.with(&json!({ SECRET_VALUES: values }))
    }
}
