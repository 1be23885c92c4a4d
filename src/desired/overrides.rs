//! What an instance declares for the keys that its service can override while it runs.

use super::Instance;
use crate::expr::ExprError;
use crate::model::OverrideSource;
use crate::settings::{self, SettingValue};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The beginning of what a rendered file has in place of a secret.
const SECRET: &str = "<secret ";

/// The settings in the file of an instance's `config`, as texts.
#[derive(Debug)]
pub struct FileValues<'a> {
    instance: &'a Instance,
    values: BTreeMap<String, String>,
}

impl Instance {
    /// Whether it prefers a source to its file.
    pub fn uses_source(&self, source: &OverrideSource) -> bool {
        let setting = self.module.settings.get(&source.setting);
        // If the condition fails, the source is read: the plan reports one that can't be.
        let applies = source.when.as_ref().is_none_or(|when| self.context.eval_bool(&when.0).unwrap_or(true));
        applies && setting.is_some_and(|setting| self.is_probed_by(&setting.read.probe))
    }

    /// The settings in its declared file of `config`.
    pub fn declared_values(&self) -> FileValues<'_> {
        let path = self.module.free_config.as_ref().map(|config| config.file.as_str());
        let file = self.files.iter().find(|file| Some(file.path()) == path);
        self.values_in(file.map_or("", |file| &file.content))
    }

    /// The settings in a text of that file; none if it can't be parsed.
    pub fn values_in(&self, text: &str) -> FileValues<'_> {
        let parsed = self.module.free_config.as_ref().and_then(|config| settings::parse(config.format, text).ok());
        let values = parsed.into_iter().flatten().map(|setting| {
            let text = match &setting.value {
                SettingValue::Scalar(scalar) => scalar.text.clone(),
                list => list.words().join(","),
            };
            (setting.name(), text)
        });
        FileValues { instance: self, values: values.collect() }
    }
}

impl FileValues<'_> {
    /// The value for a key of a source: that of the key itself, or else of its synonym.
    ///
    /// # Errors
    /// When the expression of the synonym fails.
    pub fn of_key(&self, key: &str) -> Result<Option<String>, ExprError> {
        if let Some(own) = self.values.get(key) {
            return Ok(Some(own.clone()));
        }
        let Some(synonym) = self.instance.module.overrides.synonym_of(key) else { return Ok(None) };
        let context = self.instance.context.with(&json!({ "key": key, "settings": self.values }));
        Ok(value_text(&context.eval(&synonym.0)?))
    }

    /// Whether the value for a key comes from a secret.
    pub fn is_secret(&self, key: &str) -> bool {
        self.of_key(key).is_ok_and(|value| value.is_some_and(|value| value.contains(SECRET)))
    }
}

/// A value of a service as a file has it: a list has commas. `None` for `null`.
pub fn value_text(value: &Value) -> Option<String> {
    match value {
        Value::Null => None,
        Value::String(text) => Some(text.clone()),
        Value::Array(items) => Some(items.iter().filter_map(value_text).collect::<Vec<_>>().join(",")),
        other => Some(other.to_string()),
    }
}
