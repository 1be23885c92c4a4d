//! A service's own file → parameters, free configuration, declared secrets, comments.

use super::carried_zone::CarriedZone;
use super::derived::{self, FileHost, FileScope};
use super::folders::data_line;
use super::free_values::{FreeValues, SECRET};
use super::in_effect::{InEffect, SettingsByKey, has_setting, in_effect, single_setting};
use super::params::{self, param_line};
use super::patterns::{names, own_settings, rule_for};
use super::quoted;
use super::secrets::{self, Declarations, is_secret};
use super::values::{plant, words};
use super::written::{behind, repeated};
use crate::model::{FileFormat, ImportSetting, ImportSpec, Module, Name, ParamType, Value, Version};
use crate::settings::{self, Setting};
use std::collections::{BTreeMap, BTreeSet};

/// The result for one file.
#[derive(Debug, Default, Clone)]
pub(crate) struct Carried {
    /// Lines of the role, by parameter.
    pub(crate) params: BTreeMap<String, String>,
    /// Words that a list has or lacks, by parameter.
    pub(crate) words: BTreeMap<String, BTreeMap<String, bool>>,
    /// Settings for `config { … }`, with what stands behind their names in KDL. A repeated one goes on in further lines.
    pub(crate) free: BTreeMap<String, String>,
    /// What it says of its zone. The setting is also among the others.
    pub(crate) zone: Option<CarriedZone>,
    /// Settings that the module computes itself.
    pub(crate) ours: Vec<String>,
    /// Keys that have no effect in the file.
    pub(crate) overruled: Vec<String>,
    /// What could not be imported.
    pub(crate) notes: Vec<String>,
    /// Why no role can do the same, such as a listener with TLS.
    pub(crate) refused: Vec<String>,
}

/// Where a file belongs, and its surroundings.
pub(crate) struct CarriedFile<'s> {
    pub(crate) path: &'s str,
    pub(crate) module: &'s Module,
    pub(crate) import: &'s ImportSpec,
    /// Modules that will have a role; `None` if that is not known.
    pub(crate) present: Option<&'s BTreeSet<&'s str>>,
    /// The folder in which the process was started. Relative paths are below it.
    pub(crate) started_in: Option<&'s str>,
    pub(crate) host: FileHost<'s>,
    /// The version of the software that reads it, if that is known.
    pub(crate) version: Option<&'s Version>,
}

/// Reads the settings of one process. Their secrets are declared.
pub(crate) fn carry_settings(
    source: &CarriedFile<'_>,
    settings: Vec<Setting>,
    format: FileFormat,
    secrets: &mut Declarations,
) -> Carried {
    let mut carried = read(source, Some(settings), FileScope::OneHost, format, Some(secrets));
    carried.notes.extend(std::mem::take(&mut carried.refused));
    carried
}

/// The settings in a text; none, with a note, if it can't be parsed.
pub(super) fn parsed(path: &str, format: FileFormat, text: &str, notes: &mut Vec<String>) -> Vec<Setting> {
    settings::parse(format, text).unwrap_or_else(|wrong| {
        notes.push(format!("{path}:{}: {}: the whole file is left out", wrong.line, wrong.why));
        Vec::new()
    })
}

/// Reads the settings of a file; `None` if there is no file. Their secrets are declared.
pub(super) fn read(
    source: &CarriedFile<'_>,
    settings: Option<Vec<Setting>>,
    scope: FileScope,
    format: FileFormat,
    secrets: Option<&mut Declarations>,
) -> Carried {
    let by_template = params::template_sets(source.module);
    let free_values = FreeValues { module: source.module, import: source.import, path: source.path, format, secrets };
    let mut reader =
        SettingsReader { source, format, free_values, by_template, carried: Carried::default(), maps: BTreeMap::new() };
    let has_file = settings.is_some();
    let InEffect { settings: mut said, repeated, overruled } =
        in_effect(source.module, source.import, settings.unwrap_or_default());
    for key in repeated {
        reader.carried.notes.push(format!("{} sets {key} twice: the last value is taken", source.path));
    }
    reader.carried.overruled = overruled;
    reader.add_signs(&said);
    let version = source.version.or(source.module.release.tested.first());
    let names = derived::names_for(&said, source.import, source.host, scope, version);
    reader.carried.zone = CarriedZone::of(source.import, &said, &names);
    if has_file {
        reader.add_derived(&mut said, &names);
    }
    reader.add_vendor_defaults(&mut said, has_file);
    reader.all(said);
    reader.carried
}

struct SettingsReader<'r, 's> {
    source: &'r CarriedFile<'s>,
    format: FileFormat,
    free_values: FreeValues<'r>,
    /// Settings that the module's template has.
    by_template: BTreeSet<String>,
    carried: Carried,
    /// Names and values of parameters that are maps.
    maps: BTreeMap<Name, Vec<String>>,
}

impl SettingsReader<'_, '_> {
    fn add_signs(&mut self, said: &SettingsByKey) {
        for sign in self.source.import.signs.iter().filter(|sign| said.keys().any(|key| names(&sign.setting, key))) {
            if let Some(line) = param_line(self.source.module, &sign.param, &sign.value, "") {
                self.carried.params.extend(line);
            } else {
                let why = format!("{}: `{}` can't be {}", self.source.path, sign.param, sign.value);
                self.carried.refused.push(why);
            }
        }
    }

    /// Adds the lines of `derive`, and takes their settings out of `said`.
    fn add_derived(&mut self, said: &mut SettingsByKey, names: &serde_json::Value) {
        let CarriedFile { path, import, .. } = *self.source;
        for derived in &import.derived {
            match derived::lines(derived, said, names) {
                Ok(lines) => {
                    self.carried.params.extend(lines.params);
                    self.carried.notes.extend(lines.notes.iter().map(|note| format!("{path}: {note}")));
                }
                Err(why) => self.carried.refused.push(format!("{path}: {why}")),
            }
        }
    }

    /// A setting that the file leaves out has the vendor's default, and the module's may be another one.
    fn add_vendor_defaults(&self, said: &mut SettingsByKey, has_file: bool) {
        let module = self.source.module;
        for (key, rule) in &self.source.import.settings {
            let can_be_declared = rule.param.is_some() || (has_file && self.is_replaceable(key));
            if let Some(vendor) = rule.vendor.as_ref().filter(|_| can_be_declared && !has_setting(module, said, key)) {
                said.insert(key.clone(), vec![single_setting(key, vendor)]);
            }
        }
    }

    /// Whether the template has the key, and `config` may replace it.
    fn is_replaceable(&self, key: &str) -> bool {
        self.source.module.free_config.iter().flat_map(|free| &free.keys.replaceable).any(|known| known == key)
    }

    fn all(&mut self, mut said: SettingsByKey) {
        let import = self.source.import;
        // A setting for a whole list leaves nothing to decide for the settings of its words.
        let whole_lists = import.settings.iter().filter(|(key, rule)| rule.word.is_none() && said.contains_key(*key));
        let whole_lists: Vec<&Name> = whole_lists.filter_map(|(_, rule)| rule.param.as_ref()).collect();
        let is_decided = |rule: &ImportSetting| {
            rule.word.is_some() && rule.param.as_ref().is_some_and(|param| whole_lists.contains(&param))
        };
        said.retain(|key, _| !import.settings.get(key).is_some_and(is_decided));
        let nested = self.format == FileFormat::Yaml && !import.yaml.dotted;
        let mut trees: BTreeMap<String, Value> = BTreeMap::new();
        for (key, again) in said {
            let stays = self.one(&key, &again);
            if stays.is_empty() {
                continue;
            }
            if nested {
                again.into_iter().zip(stays).for_each(|(setting, value)| plant(&mut trees, &setting.path, value));
            } else {
                self.carried.free.insert(key.clone(), repeated(&key, &stays));
            }
        }
        self.carried.free.extend(trees.into_iter().map(|(key, value)| (key, behind(&value))));
        for (param, entries) in std::mem::take(&mut self.maps) {
            self.carried.params.insert(param.to_string(), format!("{param} {}", entries.join(" ")));
        }
    }

    /// Reads a setting; a directive may be there several times. Returns the values for `config { … }`.
    fn one(&mut self, key: &str, again: &[Setting]) -> Vec<Value> {
        let (import, is_adopted) = (self.source.import, self.source.started_in.is_some());
        match again.last().and_then(|last| data_line(self.source.module, key, &last.value, is_adopted)) {
            Some(Ok(line)) => {
                self.carried.params.insert("data".to_owned(), line);
                return Vec::new();
            }
            Some(Err(why)) => {
                self.note(key, &why);
                return Vec::new();
            }
            None => {}
        }
        let rule = rule_for(import, key);
        let all_text: Vec<String> = again.iter().flat_map(|setting| words(&setting.value)).collect();
        let left_to_us = |module: &String| {
            self.source.present.is_none_or(|present| present.contains(module.as_str()))
                && !all_text.iter().any(|text| text.contains("https://"))
        };
        let mut is_ours = own_settings(self.source.module, key).is_some();
        is_ours |= rule.as_ref().is_some_and(|(_, rule)| rule.unless.as_ref().is_some_and(left_to_us));
        if !is_ours && rule.is_none() && self.by_template.contains(key) && !self.is_replaceable(key) {
            self.note(key, "is set by es_cluster: check whether a parameter does the same");
            return Vec::new();
        }
        if is_ours {
            if all_text.iter().any(|text| secrets::has_login(text)) {
                let why = "has a login, but es_cluster sets it itself: declare the login where the service takes it";
                self.note(key, why);
            }
            self.carried.ours.push(key.to_owned());
            return Vec::new();
        }
        if let Some(todo) = rule.and_then(|(_, rule)| rule.todo.as_ref()) {
            self.note(key, &format!("is left out: {todo}"));
            return Vec::new();
        }
        if import.yaml.variables && all_text.iter().any(|text| text.contains("${")) {
            self.note(key, "is left out: it has a variable, which the process would not get; write its value");
            return Vec::new();
        }
        if let Some((name, rule)) = &rule
            && let Some(param) = &rule.param
            && let Some(last) = again.last()
        {
            self.mapped(key, name, param, rule, last);
            return Vec::new();
        }
        if let (Some((_, rule)), [text]) = (&rule, all_text.as_slice())
            && rule.vendor.as_ref() == Some(text)
            && !self.is_replaceable(key)
        {
            return Vec::new();
        }
        let values: Vec<Option<Value>> = again.iter().map(|setting| self.free(key, setting)).collect();
        values.into_iter().flatten().collect()
    }

    /// A setting that is a parameter of the module.
    fn mapped(&mut self, key: &str, name: &str, param: &Name, rule: &ImportSetting, setting: &Setting) {
        let kind = self.source.module.params.get(param).map(|param| &param.kind);
        let text = words(&setting.value).join(" ");
        if let Some(word) = &rule.word {
            let path = self.source.path;
            match text.as_str() {
                "true" | "false" => {
                    self.carried.words.entry(param.to_string()).or_default().insert(word.clone(), text == "true");
                }
                _ => self.carried.notes.push(format!("{path}: {key} is neither true nor false")),
            }
            return;
        }
        match kind {
            Some(ParamType::Secret) if text.is_empty() => {}
            Some(ParamType::Secret) => {
                if let Some(Value::Secret(secret)) = self.free_values.secret(key, &text, setting.line, 1) {
                    self.carried.params.insert(param.to_string(), format!("{param} {}", quoted(&secret.0)));
                } else {
                    self.note(key, SECRET);
                }
            }
            _ if is_secret(self.source.import, key, &text) => {
                self.note(key, "has a secret, which its parameter can't hold");
            }
            Some(ParamType::Map) => {
                let rest = key.strip_prefix(name.trim_end_matches('*')).unwrap_or(key);
                let entry = format!("{}={}", quoted(rest), quoted(&text));
                if let Some(zone) = self.carried.zone.as_mut().filter(|zone| zone.key == key) {
                    zone.entry = Some((param.to_string(), entry.clone()));
                }
                self.maps.entry(param.clone()).or_default().push(entry);
            }
            _ => self.param(key, param, rule, &setting.value),
        }
    }

    fn param(&mut self, key: &str, param: &Name, rule: &ImportSetting, value: &settings::SettingValue) {
        let (module, path) = (self.source.module, self.source.path);
        let Some(kind) = module.params.get(param).map(|param| &param.kind) else { return };
        if let ParamType::List(known) = kind {
            let words = value.words();
            let (taken, others): (Vec<String>, Vec<String>) =
                words.into_iter().partition(|word| known.is_empty() || known.contains(word));
            if !others.is_empty() {
                self.carried.notes.push(format!("{path}: {key} has words that `{param}` does not take"));
            }
            if !taken.is_empty() || others.is_empty() {
                self.carried.params.extend(params::list_line(module, param, &taken));
            }
            return;
        }
        let text = words(value).join(" ");
        let text = match (&rule.after, &rule.from) {
            (Some(after), _) => text.rsplit_once(after.as_str()).map_or(text.as_str(), |(_, rest)| rest),
            (_, Some(from)) => text.find(from.as_str()).map_or("", |at| &text[at..]),
            _ => &text,
        };
        let text = params::in_our_numbers(rule, text);
        let text = match self.source.started_in {
            Some(folder) if *kind == ParamType::Path && !text.starts_with('/') => format!("{folder}/{text}"),
            _ => text,
        };
        match param_line(module, param, &text, &rule.unit) {
            Some(line) => self.carried.params.extend(line),
            // With the module's default port it would be another service.
            None if *kind == ParamType::Port => {
                self.carried.refused.push(format!("{path}: {key} is no port that `{param}` takes"));
            }
            None => self.carried.notes.push(format!("{path}: {key} has a value that `{param}` does not take")),
        }
    }

    fn note(&mut self, key: &str, why: &str) {
        self.carried.notes.push(format!("{}: {key} {why}", self.source.path));
    }

    /// A setting for `config { … }`; `None` if it can't be written there.
    fn free(&mut self, key: &str, setting: &Setting) -> Option<Value> {
        self.free_values.of(key, setting).map_err(|why| self.note(&super::comment(key), why)).ok()
    }
}
