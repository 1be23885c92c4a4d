//! Compares the settings that take effect in a hand-made file with those in the file that replaces it.

use super::derived::{FileHost, FileScope, names_for};
use super::folders::names_data;
use super::in_effect::{SettingsByKey, has_setting, in_effect, single_setting};
use super::params::{in_our_numbers, param_line};
use super::patterns::{format_of, keys_for, names, own_settings, rule_for};
use super::secrets::is_secret;
use super::values::{is_nothing, words};
use crate::desired::{FilePlace, Instance};
use crate::expr;
use crate::model::{EffectiveSetting, ImportSpec, Module, ParamType};
use crate::settings::{self, Setting};
use serde_json::Value;
use std::collections::BTreeMap;

/// A setting that would get another value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ChangedSetting {
    /// Its key in the hand-made file.
    pub(super) key: String,
    /// The rest of a sentence that begins with the key.
    pub(super) change: String,
}

/// The value of one setting, whichever key has it.
struct EffectiveValue<'m> {
    key: String,
    /// As the file has it.
    shown: String,
    /// The same for all spellings of a value.
    meaning: String,
    /// The file does not have the setting.
    is_default: bool,
    is_secret: bool,
    help: Option<&'m str>,
}

/// The settings of `original` that the instance would not have. `address` is that of its host.
pub(super) fn changes(original: &[Setting], instance: &Instance, address: &str) -> Vec<ChangedSetting> {
    let (Some(import), Some(rendered)) = (&instance.module.import, rendered_settings(instance)) else {
        return Vec::new();
    };
    let reader = ValueReader { module: &instance.module, import, instance, address };
    let (before, after) = (reader.values(original.to_vec()), reader.values(rendered));
    let mut changes = Vec::new();
    for (setting, old) in &before {
        let new = after.get(setting);
        // A secret that was carried over has no value here.
        let is_kept = |new: &EffectiveValue<'_>| new.meaning == old.meaning || new.shown.contains("<secret ");
        if !new.is_some_and(is_kept) {
            changes.push(ChangedSetting { key: old.key.clone(), change: sentence(old, new) });
        }
    }
    changes
}

/// Whether the instance has a file to compare with.
pub(super) fn is_comparable(instance: &Instance) -> bool {
    rendered_settings(instance).is_some()
}

/// The settings in the instance's own file. The data folders are those on the host, wherever the process learns of them.
fn rendered_settings(instance: &Instance) -> Option<Vec<Setting>> {
    let module = &instance.module;
    let place = FilePlace::Generation(module.free_config.as_ref()?.file.clone());
    let file = instance.files.iter().find(|file| file.place == place)?;
    let mut settings = settings::parse(format_of(module), &file.content).ok()?;
    let adopted = instance.adopts.as_ref().and_then(|adopts| adopts.data.clone());
    let folders = adopted.or_else(|| Some(instance.disks.data.join(",")).filter(|folders| !folders.is_empty()));
    if let Some((place, folders)) = module.adopt.as_ref().and_then(|adopt| adopt.data.as_ref()).zip(folders) {
        settings.retain(|setting| !names_data(module, &setting.name()));
        settings.push(single_setting(&place.setting, &folders));
    }
    Some(settings)
}

fn sentence(old: &EffectiveValue<'_>, new: Option<&EffectiveValue<'_>>) -> String {
    let shown = |value: &EffectiveValue<'_>| match value.shown.as_str() {
        _ if value.is_secret => "a secret".to_owned(),
        "" => "empty".to_owned(),
        text => text.to_owned(),
    };
    let by_default = if old.is_default { " by default" } else { "" };
    let future = match new {
        Some(new) if new.key == old.key => format!("becomes {}", shown(new)),
        Some(new) => format!("becomes {} {}", new.key, shown(new)),
        None => "is left out".to_owned(),
    };
    let help = old.help.map_or_default(|help| format!(": {help}"));
    format!("is {}{by_default}, and {future}{help}", shown(old))
}

/// Reads both files of an instance in the same way.
struct ValueReader<'m> {
    module: &'m Module,
    import: &'m ImportSpec,
    instance: &'m Instance,
    address: &'m str,
}

impl<'m> ValueReader<'m> {
    /// The values by a name that all keys of a setting share.
    fn values(&self, written: Vec<Setting>) -> BTreeMap<String, EffectiveValue<'m>> {
        let mut settings = in_effect(self.module, self.import, written).settings;
        let host = FileHost { name: Some(self.instance.id.host.as_str()), address: Some(self.address), machine: None };
        let context = names_for(&settings, self.import, host, FileScope::OneHost, Some(&self.instance.version));
        let mut values = BTreeMap::new();
        for effective in &self.import.effective {
            values.extend(computed(effective, &settings, &context).map(|value| (value.key.clone(), value)));
        }
        for (key, rule) in &self.import.settings {
            if let Some(vendor) = rule.vendor.as_ref().filter(|_| !has_setting(self.module, &settings, key)) {
                settings.insert(key.clone(), vec![single_setting(key, vendor)]);
            }
        }
        let patterns = self.import.effective.iter().flat_map(|effective| &effective.names);
        settings.retain(|key, _| !patterns.clone().any(|pattern| names(pattern, key)));
        for (key, all) in &settings {
            let (setting, value) = self.value(key, all);
            // Without a rule of precedence two keys for one parameter both count.
            let setting = if values.contains_key(&setting) { key.clone() } else { setting };
            values.insert(setting, value);
        }
        values
    }

    /// The name of a key's setting, and its value.
    fn value(&self, key: &str, all: &[Setting]) -> (String, EffectiveValue<'m>) {
        let with_value = all.iter().filter(|setting| !is_nothing(&setting.value));
        let texts: Vec<String> = with_value.flat_map(|setting| words(&setting.value)).collect();
        let shown = texts.join(",").trim().to_owned();
        let first_key = keys_for(self.module, key).first().map_or(key, |first| first).to_owned();
        let (setting, meaning) = self.as_param(key, &shown).unwrap_or_else(|| (first_key, self.as_words(key, &shown)));
        let value = EffectiveValue {
            key: key.to_owned(),
            is_secret: texts.iter().any(|text| is_secret(self.import, key, text)),
            shown,
            meaning,
            is_default: all.iter().all(|setting| setting.line == 0),
            help: own_settings(self.module, key).and_then(|own| own.help.as_deref()),
        };
        (setting, value)
    }

    /// The parameter of a setting that is a number or a truth value, and its line: the same for all units.
    fn as_param(&self, key: &str, text: &str) -> Option<(String, String)> {
        let (_, rule) = rule_for(self.import, key)?;
        let name = rule.param.as_ref().filter(|_| rule.after.is_none() && rule.from.is_none())?;
        let kind = &self.module.params.get(name)?.kind;
        if !matches!(kind, ParamType::Duration | ParamType::Size { .. } | ParamType::Port | ParamType::Bool) {
            return None;
        }
        let meaning = match param_line(self.module, name, &in_our_numbers(rule, text), &rule.unit) {
            Some(line) => line.map_or_default(|(_, line)| line),
            None => text.to_owned(),
        };
        Some((format!("the parameter {name}"), meaning))
    }

    /// In the lists that the module writes itself the order does not matter, nor does a slash at the end of a folder.
    fn as_words(&self, key: &str, text: &str) -> String {
        let is_folder = names_data(self.module, key);
        let mut words: Vec<&str> = text.split(',').map(str::trim).collect();
        if is_folder {
            words = words.into_iter().map(|folder| folder.trim_end_matches('/')).collect();
        }
        if is_folder || own_settings(self.module, key).is_some() {
            words.sort_unstable();
        }
        words.join(",")
    }
}

/// The value of a node `effective`; `None` if its settings have no effect.
fn computed<'m>(
    effective: &'m EffectiveSetting,
    settings: &SettingsByKey,
    context: &Value,
) -> Option<EffectiveValue<'m>> {
    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let shown = match expr::eval(&effective.value.0.value, context) {
        Ok(Value::Null) => return None,
        Ok(Value::Array(values)) => {
            let mut texts: Vec<String> = values.iter().map(text).collect();
            texts.sort();
            texts.dedup();
            texts.join(",")
        }
        Ok(value) => text(&value),
        Err(why) => format!("unreadable ({why})"),
    };
    Some(EffectiveValue {
        key: effective.names.first()?.clone(),
        meaning: shown.clone(),
        shown,
        is_default: !settings.keys().any(|key| effective.names.iter().any(|pattern| names(pattern, key))),
        is_secret: false,
        help: effective.help.as_deref(),
    })
}
