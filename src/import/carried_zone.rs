//! The zone in one service's file, and how the lines of its role change when the host declares that zone.

use super::derived;
use super::in_effect::SettingsByKey;
use super::secrets::is_secret;
use super::values::words;
use crate::expr;
use crate::model::{ImportSpec, ZoneName};
use serde_json::Value;
use std::collections::BTreeMap;

/// The setting that a module would write from the zone of the host.
#[derive(Debug, Clone)]
pub(crate) struct CarriedZone {
    pub(super) key: String,
    /// `None` if the file lacks the setting, or its value can't be the name of a zone.
    pub(crate) zone: Option<ZoneName>,
    /// The lines that the role needs with a zone, by parameter.
    pub(crate) lines: BTreeMap<String, String>,
    /// The parameter that has the setting as one of its entries, and the text of that entry.
    pub(super) entry: Option<(String, String)>,
}

impl CarriedZone {
    /// `names` are those of `derive`. `None` for an instance that ignores zones.
    pub(super) fn of(import: &ImportSpec, settings: &SettingsByKey, names: &Value) -> Option<Self> {
        let spec = import.zone.as_ref()?;
        let key = expr::eval(&spec.key.0.value, names).ok()?.as_str()?.to_owned();
        let value = settings.get(&key).and_then(|all| all.last()).map(|setting| words(&setting.value).join(","));
        let zone = value.filter(|text| !is_secret(import, &key, text)).and_then(|text| ZoneName::new(text.trim()).ok());
        let lines = spec.lines.iter().flat_map(|line| derived::texts(line, names).unwrap_or_default());
        let by_param = |line: String| (line.split_whitespace().next().unwrap_or_default().to_owned(), line);
        Some(Self { key, zone, lines: lines.map(by_param).collect(), entry: None })
    }

    /// The same for an instance whose file is not known.
    pub(crate) fn without_value(&self) -> Self {
        Self { zone: None, ..self.clone() }
    }

    /// Takes the setting out of the parameters and the `config` of a role.
    pub(crate) fn remove_from(&self, lines: &mut BTreeMap<String, String>, free: &mut BTreeMap<String, String>) {
        free.remove(&self.key);
        let Some((param, entry)) = &self.entry else { return };
        let Some(line) = lines.remove(param) else { return };
        let rest = line.replacen(&format!(" {entry}"), "", 1);
        if rest != *param {
            lines.insert(param.clone(), rest);
        }
    }
}
