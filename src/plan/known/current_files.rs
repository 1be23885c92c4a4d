//! What the files of an instance's current generation say, for rules of modules: `was` has their texts, `earlier` their
//! settings. What a file has and the planner does not know is there as an unknown value: a rule that takes it fails.

use crate::desired::Instance;
use crate::expr::{Context, ExprError, SharedValue};
use crate::inventory::{Extract, FileObservation, InstanceObservation, format_of};
use crate::model::FileFormat;
use crate::settings::{self, Setting, SettingValue};
use indexmap::IndexMap;
use serde_json::json;

const HELP_EDITED: &str = "apply the files that were applied last, which undoes the edit; then make this change";
const HELP_PRIVATE: &str = "look at the file on the host, and waive this rule if the change is safe; a snapshot of an \
                            earlier release lacks the file: make a new one";
const HELP_WITHHELD: &str = "look at the setting on the host, and waive this rule if the change is safe";
const HELP_FORMAT: &str = "correct the file or its `format` in the module, or waive this rule if the change is safe";

/// The files of an instance's current generation.
pub(in crate::plan) struct CurrentFiles {
    /// `was` and `earlier`.
    pub(in crate::plan) names: Context,
    unknown: UnknownValues,
}

impl CurrentFiles {
    /// `declared` is the instance as the operator's file has it, not as a phase renders it: a host sends the text of a
    /// file only where it differs from that one.
    pub(in crate::plan) fn of(declared: &Instance, observed: Option<&InstanceObservation>) -> Self {
        let (mut was, mut earlier, mut unknown) = (Vec::new(), Vec::new(), UnknownValues::default());
        for (observed, (path, file)) in observed.iter().flat_map(|one| one.files.iter().map(move |file| (one, file))) {
            let (text, settings) = if let Some(text) = text_of(declared, observed, path, file) {
                let settings = settings_of(path, format_of(&declared.module, path), &text, &mut unknown);
                (SharedValue::new(&json!(text)), settings)
            } else if observed.applied.get(path).is_some_and(|written| *written != file.sha256) {
                let value = unknown.add(format!("{path} was edited on the host, and is not read"), HELP_EDITED);
                (value.clone(), value)
            } else {
                let value = unknown.add(format!("{path} may hold a secret, and is not read"), HELP_PRIVATE);
                (value.clone(), value)
            };
            was.push((path.clone(), text));
            earlier.push((path.clone(), settings));
        }
        let names = [("was".to_owned(), SharedValue::map(was)), ("earlier".to_owned(), SharedValue::map(earlier))];
        Self { names: Context::of(names), unknown }
    }

    /// The way out, if a rule has failed because it takes something that is not known.
    pub(in crate::plan) fn help_for(&self, error: &ExprError) -> Option<&'static str> {
        self.unknown.0.iter().find(|(message, _)| error.message.contains(message)).map(|(_, help)| *help)
    }
}

/// The messages of the unknown values, each with its way out.
#[derive(Default)]
struct UnknownValues(Vec<(String, &'static str)>);

impl UnknownValues {
    fn add(&mut self, message: String, help: &'static str) -> SharedValue {
        let value = SharedValue::unknown(&message);
        self.0.push((message, help));
        value
    }
}

/// The text of a file; of one with a secret, its extract.
fn text_of(declared: &Instance, observed: &InstanceObservation, path: &str, file: &FileObservation) -> Option<String> {
    if let Some(content) = &file.content {
        return Some(content.clone());
    }
    match declared.files.iter().find(|same| same.path() == path && same.sha256 == file.sha256) {
        Some(same) if same.secret => Extract::of(declared, path, &same.content).map(|extract| extract.content),
        Some(same) => Some(same.content.to_string()),
        None => observed.extracts.get(path).map(|extract| extract.content.clone()),
    }
}

/// The settings of a file by their whole names. The values of a repeated directive are lines of one text.
fn settings_of(path: &str, format: Option<FileFormat>, text: &str, unknown: &mut UnknownValues) -> SharedValue {
    let Some(format) = format else {
        return unknown.add(format!("the module gives no format for {path}"), HELP_FORMAT);
    };
    let settings = match settings::parse(format, text) {
        Ok(settings) => settings,
        Err(error) => return unknown.add(format!("line {} of {path} can't be parsed", error.line), HELP_FORMAT),
    };
    let mut values: IndexMap<String, Vec<String>> = IndexMap::new();
    for (name, value) in settings.iter().map(|setting| entry(setting, format)) {
        values.entry(name).or_default().push(value);
    }
    SharedValue::map(values.into_iter().map(|(name, values)| {
        let value = if values.iter().any(|value| value == Extract::WITHHELD) {
            unknown.add(format!("`{name}` in {path} may be a secret, and is not read"), HELP_WITHHELD)
        } else {
            SharedValue::new(&json!(values.join("\n")))
        };
        (name, value)
    }))
}

/// The name and the value of a setting. A line without a name is a name without a value.
fn entry(setting: &Setting, format: FileFormat) -> (String, String) {
    let value = as_text(&setting.value, if format == FileFormat::KeyValue { " " } else { "," });
    if format == FileFormat::Lines { (value, String::new()) } else { (setting.name(), value) }
}

fn as_text(value: &SettingValue, separator: &str) -> String {
    let parts: Vec<String> = match value {
        SettingValue::Scalar(scalar) => return scalar.text.clone(),
        SettingValue::List(items) => items.iter().map(|item| as_text(item, separator)).collect(),
        SettingValue::Map(entries) => {
            entries.iter().map(|(name, value)| format!("{name}={}", as_text(value, separator))).collect()
        }
    };
    parts.join(separator)
}
