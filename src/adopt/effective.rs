//! The settings that a process runs with: its file, then its command line, with the values of variables.

use crate::import::by_name;
use crate::inventory::{FoundProcess, printable};
use crate::model::{FileFormat, Overriding, Recognition};
use crate::settings::{self, Scalar, Setting, SettingValue};
use std::collections::BTreeMap;

/// Settings, and what could not be read.
#[derive(Debug, Clone, Default)]
pub(super) struct EffectiveSettings {
    pub(super) all: Vec<Setting>,
    /// The text of the file.
    pub(super) file: Option<String>,
    pub(super) problems: Vec<String>,
    /// Settings that are left out, because their values are not known or are secret.
    pub(super) unknown: Vec<String>,
}

impl EffectiveSettings {
    pub(super) fn of(found: &FoundProcess, known: &Recognition, format: FileFormat) -> Self {
        let mut effective = Self::default();
        if let Err(why) = effective.read_file(found, format) {
            effective.problems.push(format!("{why}, so its settings are missing here"));
        }
        if let Some(overriding) = &known.overriding {
            for (name, text) in overrides(found, overriding) {
                effective.set(name, text, format);
            }
        }
        if let Some(start) = &known.variable_start {
            effective.fill_variables(start, &found.environment);
        }
        effective
    }

    fn read_file(&mut self, found: &FoundProcess, format: FileFormat) -> Result<(), String> {
        let (path, bytes) = found.config.as_ref().ok_or("its configuration file was not found")?;
        let path = printable(path, 200);
        let bytes = bytes.as_ref().ok_or_else(|| format!("{path} could not be read"))?;
        let text = self.file.insert(settings::decode(format, bytes).map_err(|why| format!("{path}: {why}"))?);
        self.all = settings::parse(format, text).map_err(|wrong| format!("{path}:{}: {}", wrong.line, wrong.why))?;
        Ok(())
    }

    /// Sets a value in place of the one in the file.
    pub(super) fn set(&mut self, name: &str, text: &str, format: FileFormat) {
        self.remove(name);
        let value = SettingValue::Scalar(Scalar { text: text.to_owned(), plain: format == FileFormat::Yaml });
        self.all.push(Setting { path: vec![name.to_owned()], value, line: 0 });
    }

    pub(super) fn remove(&mut self, name: &str) {
        self.all.retain(|setting| setting.name() != name);
    }

    /// The words of a list, or of a text with commas.
    pub(super) fn words(&self, name: &str) -> Vec<String> {
        self.all.iter().rfind(|setting| setting.name() == name).map_or_default(|setting| setting.value.words())
    }

    /// The values as texts, by name. A list has commas between its words.
    pub(super) fn texts(&self) -> BTreeMap<String, String> {
        let text = |value: &SettingValue| match value {
            SettingValue::Scalar(scalar) => scalar.text.clone(),
            SettingValue::List(_) | SettingValue::Map(_) => value.words().join(","),
        };
        self.all.iter().map(|setting| (setting.name(), text(&setting.value))).collect()
    }

    fn fill_variables(&mut self, start: &str, environment: &BTreeMap<String, String>) {
        let others = self.texts();
        for mut setting in std::mem::take(&mut self.all) {
            let name = setting.name();
            let variables = VariableValues { start, environment, others: &others, setting: &name };
            match variables.fill(&mut setting.value) {
                Ok(()) => self.all.push(setting),
                Err(why) => {
                    self.problems.push(format!("{} is left out: {why}", printable(&name, 120)));
                    self.unknown.push(name);
                }
            }
        }
    }
}

/// The names and values on the command line, in order.
fn overrides<'f>(found: &'f FoundProcess, overriding: &Overriding) -> Vec<(&'f str, &'f str)> {
    let mut words = found.launcher_words.iter().chain(&found.words).map(String::as_str);
    let mut overrides = Vec::new();
    while let Some(word) = words.next() {
        let given = match word.strip_prefix(overriding.starts.as_str()) {
            Some("") => words.next(),
            rest => rest.map(|rest| rest.trim_start_matches('=')),
        };
        let setting = given.and_then(|given| given.split_once('='));
        overrides.extend(setting.filter(|(name, _)| !overriding.dotted || name.contains('.')));
    }
    overrides
}

/// What the variables in one setting stand for.
struct VariableValues<'v> {
    /// The text before the name of a variable.
    start: &'v str,
    environment: &'v BTreeMap<String, String>,
    /// A variable may also name another setting.
    others: &'v BTreeMap<String, String>,
    setting: &'v str,
}

impl VariableValues<'_> {
    fn fill(&self, value: &mut SettingValue) -> Result<(), String> {
        match value {
            SettingValue::Scalar(scalar) => self.filled(&scalar.text, 0).map(|text| scalar.text = text),
            SettingValue::List(values) => values.iter_mut().try_for_each(|value| self.fill(value)),
            SettingValue::Map(entries) => entries.iter_mut().try_for_each(|(_, value)| self.fill(value)),
        }
    }

    /// `depth` counts the settings that have led to this text.
    fn filled(&self, text: &str, depth: usize) -> Result<String, String> {
        /// Limits for settings that name each other.
        const DEEPEST: usize = 4;
        const MOST_VARIABLES: usize = 16;
        const LONGEST: usize = 64 * 1024;
        if depth > DEEPEST || text.matches(self.start).count() > MOST_VARIABLES {
            return Err("it has too many variables, or they name each other".to_owned());
        }
        let (mut filled, mut rest) = (String::new(), text);
        while let Some((before, (variable, after))) =
            rest.split_once(self.start).and_then(|(before, from)| Some((before, from.split_once('}')?)))
        {
            filled.extend([before, &self.value(variable, depth)?]);
            rest = after;
            if filled.len() > LONGEST {
                return Err("its variables make it too long".to_owned());
            }
        }
        Ok(filled + rest)
    }

    /// The value for `NAME` or `NAME:DEFAULT`.
    fn value(&self, variable: &str, depth: usize) -> Result<String, String> {
        let (name, default) = variable.split_once(':').map_or((variable, None), |(name, rest)| (name, Some(rest)));
        let shown = printable(name, 80);
        let value = match (self.environment.get(name), self.others.get(name), default) {
            (Some(value), ..) => value.clone(),
            (None, Some(other), _) => self.filled(other, depth + 1)?,
            (None, None, Some(default)) => default.to_owned(),
            (None, None, None) => {
                return Err(format!("the environment of the process has no {shown}: write the value"));
            }
        };
        if by_name(name, &value) && !by_name(self.setting, &value) {
            return Err(format!("{shown} is a secret: declare it with `secret`, and write the setting into `config`"));
        }
        Ok(value)
    }
}
