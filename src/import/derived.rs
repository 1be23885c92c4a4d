//! Lines of a role that follow from several settings together, such as listeners and their protocols.

use super::in_effect::SettingsByKey;
use super::patterns::names;
use super::secrets::is_secret;
use super::values::words;
use crate::expr::{self, ExprError};
use crate::model::{DerivedLines, DerivedText, ImportSpec, Version};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

/// The hosts that get the settings of a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum FileScope {
    /// The host that it was written for.
    OneHost,
    /// Other hosts, too.
    SeveralHosts,
}

/// The host that a file was written for, as far as it is known.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct FileHost<'h> {
    /// Its name in `cluster.kdl`.
    pub(crate) name: Option<&'h str>,
    pub(crate) address: Option<&'h str>,
    /// The name that the machine gives itself.
    pub(crate) machine: Option<&'h str>,
}

/// What a module makes of some settings.
#[derive(Default)]
pub(super) struct RoleLines {
    /// Lines of the role, by parameter. Nodes with names have several.
    pub(super) params: BTreeMap<String, String>,
    pub(super) notes: Vec<String>,
}

/// The names in `derive` and `effective`. Secrets are left out.
pub(super) fn names_for(
    settings: &SettingsByKey,
    import: &ImportSpec,
    host: FileHost<'_>,
    scope: FileScope,
    version: Option<&Version>,
) -> Value {
    let mut texts = Map::new();
    for (key, all) in settings {
        let text = all.last().map_or_default(|setting| words(&setting.value).join(","));
        if !is_secret(import, key, &text) {
            let parts: Vec<String> = text.trim().split("${HOSTNAME}").map(plain).collect();
            texts.insert(key.clone(), parts.join("{host}").into());
        }
    }
    let address = host.address.unwrap_or_default();
    json!({
        "settings": texts,
        "address": address,
        "host": {
            "name": host.name.unwrap_or_default(),
            "address": address,
            "machine": plain(host.machine.unwrap_or_default()),
            "shares_file": scope == FileScope::SeveralHosts,
        },
        "version": version.map_or("0", Version::as_str),
    })
}

/// The texts stand in lines of KDL, and their author must not write lines of their own.
fn plain(text: &str) -> String {
    text.replace(|c: char| c.is_control() || matches!(c, '"' | '\\' | '{' | '}' | ';' | '#'), "?")
}

/// Takes the settings of a `derive` out of `settings`, and makes its lines. The error says why they can't be read.
pub(super) fn lines(
    derived: &DerivedLines,
    settings: &mut SettingsByKey,
    context: &Value,
) -> Result<RoleLines, String> {
    let is_taken = |key: &&String| derived.settings.iter().any(|pattern| names(pattern, key));
    let taken: Vec<String> = settings.keys().filter(is_taken).cloned().collect();
    settings.retain(|key, _| !taken.contains(key));
    let text = text_of(derived, !taken.is_empty(), context)
        .map_err(|why| format!("{} can't be read: {why}", taken.join(", ")))?;
    let mut lines = RoleLines::default();
    for line in text.lines().map(str::trim).filter(|line| !line.is_empty()) {
        if let Some(note) = line.strip_prefix("//") {
            lines.notes.push(note.trim().to_owned());
            continue;
        }
        let param = line.split_whitespace().next().unwrap_or_default().to_owned();
        let known = lines.params.entry(param).or_default();
        if !known.is_empty() {
            known.push('\n');
        }
        known.push_str(line);
    }
    Ok(lines)
}

/// All lines; those of TODOs begin with `//`.
fn text_of(derived: &DerivedLines, has_settings: bool, context: &Value) -> Result<String, ExprError> {
    let mut lines = Vec::new();
    if let Some(template) = derived.template.as_ref().filter(|_| has_settings) {
        lines.push(expr::render(&template.0.value, context)?);
    }
    for line in &derived.lines {
        lines.extend(texts(line, context)?);
    }
    for todo in &derived.todos {
        lines.extend(texts(todo, context)?.into_iter().map(|text| format!("// {text}")));
    }
    Ok(lines.join("\n"))
}

/// The text for each row that its condition holds for.
pub(super) fn texts(derived: &DerivedText, context: &Value) -> Result<Vec<String>, ExprError> {
    let rows = match derived.each.as_ref().map(|each| expr::eval(&each.0.value, context)).transpose()? {
        Some(Value::Array(rows)) => rows,
        single => vec![single.unwrap_or_default()],
    };
    let mut texts = Vec::new();
    for row in rows {
        let mut with_row = context.as_object().cloned().unwrap_or_default();
        with_row.insert("row".to_owned(), row);
        let with_row = Value::Object(with_row);
        if derived.when.as_ref().map_or(Ok(true), |when| expr::eval_bool(&when.0.value, &with_row))? {
            texts.push(expr::render(&derived.text.0.value, &with_row)?);
        }
    }
    Ok(texts)
}
