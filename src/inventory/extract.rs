//! Extracts: what rules of a module may know of a file whose text must stay on its host.
//!
//! An extract has every key of the file. It has a value only if that is known to be no secret: the module's template
//! writes the key without a secret, and a line follows that the template always writes. Free configuration comes after
//! all lines of the template, so none of its values is shown, whatever its key. `extract` in `observe.sh` does the same
//! on a host as [`ExtractRules::apply`].

use super::template_keys::{TemplateKeys, is_key_char};
use crate::desired::Instance;
use crate::model::{FileContent, FileFormat, FileSpec, Module, Param, ParamType};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The settings of a file without the values that may be secrets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Extract {
    /// One line for each setting, in the file's format.
    pub content: String,
}

impl Extract {
    /// Stands in place of a value that is left out.
    pub const WITHHELD: &str = "<withheld>";

    /// The extract of a text that an instance's module has rendered to a path; `None` if a host would give none.
    pub fn of(instance: &Instance, path: &str, text: &str) -> Option<Self> {
        let spec = files_of_rules(&instance.module).find(|spec| spec.path.0.value == path)?;
        ExtractRules::of(instance, spec)?.apply(text)
    }
}

/// The files of a generation that `upgrade`, `consequences` and `no-return` of a module name.
pub(super) fn files_of_rules(module: &Module) -> impl Iterator<Item = &FileSpec> {
    module.files.iter().filter(|spec| {
        let path = &spec.path.0.value;
        let steps = module.upgrade.steps.iter().flat_map(|step| [&step.when.0.value, &step.says.0.value]);
        let consequences = module.consequences.iter().map(|rule| &rule.condition.0.value);
        let mut rules =
            steps.chain(consequences).chain(module.rolling.no_return_of_files.iter().map(|rule| &rule.0.value));
        !path.starts_with('/') && rules.any(|rule| rule.contains(path.as_str()))
    })
}

/// The format of a module's file.
pub fn format_of(module: &Module, path: &str) -> Option<FileFormat> {
    let free = module.free_config.as_ref().filter(|free| free.file == path);
    free.map(|free| free.format).or_else(|| module.files.iter().find(|spec| spec.path.0.value == path)?.format)
}

/// How the extract of a file is made.
#[derive(Debug)]
pub(super) struct ExtractRules {
    /// The character between a key and its value.
    separator: char,
    keys: TemplateKeys,
    /// The keys that the file may have beside those of the template.
    others: Vec<String>,
}

impl ExtractRules {
    /// `None` for a format or a template in which secrets can't be told from the rest.
    pub(super) fn of(instance: &Instance, spec: &FileSpec) -> Option<Self> {
        let (module, path) = (&instance.module, spec.path.0.value.as_str());
        let format = format_of(module, path)?;
        let separator = match format {
            FileFormat::Properties => '=',
            FileFormat::Yaml => ':',
            FileFormat::KeyValue => ' ',
            FileFormat::Ini | FileFormat::Lines => return None,
        };
        let template = match &spec.content {
            FileContent::Inline(template) => template,
            FileContent::TemplateFile(name) => module.templates.get(name)?,
            FileContent::Given(_) | FileContent::ScheduledJobs => return None,
        };
        let keys = TemplateKeys::of(&template.0.value, names_with_secrets(instance))?;
        // A template may write a secret of several lines, whose rest looks like keys. Then only expected keys count.
        let mut others =
            if keys.secret.is_empty() { vec!["*".to_owned()] } else { declared_keys(instance, path, format) };
        // An escaped value stays on its line. The file may be older than the escaping, so a line of base64 is no key yet.
        others.extend(spec.escape.map(|_| "*.*".to_owned()));
        Some(Self { separator, keys, others })
    }

    /// The arguments of `extract` in `observe.sh`, from its separator on.
    pub(super) fn arguments(&self) -> Vec<String> {
        let patterns = self.patterns().map(|(key, is_open)| format!("{}{key}", if is_open { '+' } else { '-' }));
        [self.separator.to_string(), self.keys.always.join(" ")].into_iter().chain(patterns).collect()
    }

    /// The patterns of keys, each with whether its value may be shown. The first one that fits decides.
    fn patterns(&self) -> impl Iterator<Item = (&String, bool)> {
        let secret = self.keys.secret.iter().map(|key| (key, false));
        let open = self.keys.open.iter().map(|key| (key, true));
        secret.chain(open).chain(self.others.iter().map(|key| (key, false)))
    }

    /// The extract of a text; `None` if one of its lines is no plain entry, or has an unexpected key.
    pub(super) fn apply(&self, text: &str) -> Option<Extract> {
        // The entries since the last key that the template always writes: with their open values, and without values.
        let (mut content, mut with_values, mut without_values) = (String::new(), String::new(), String::new());
        let mut is_continued = false;
        if text.contains('\r') {
            return None;
        }
        for line in text.lines() {
            let was_continued = is_continued;
            if !was_continued && (line.is_empty() || line.starts_with('#')) {
                continue;
            }
            let backslashes = line.len() - line.trim_end_matches('\\').len();
            is_continued = self.separator == '=' && backslashes % 2 == 1;
            if was_continued {
                continue;
            }
            let key = self.key_of(line)?;
            let (_, is_open) = self.patterns().find(|(pattern, _)| fits(pattern, key))?;
            let withheld = format!("{key}{} {}", self.separator, Extract::WITHHELD);
            with_values.extend([if is_open && !is_continued { line } else { &withheld }, "\n"]);
            without_values.extend([&withheld, "\n"]);
            if self.keys.always.iter().any(|always| always == key) {
                content.push_str(&std::mem::take(&mut with_values));
                without_values.clear();
            }
        }
        Some(Extract { content: content + &without_values })
    }

    /// The key of a plain entry. A map of YAML is none: its keys are in its value.
    fn key_of<'a>(&self, line: &'a str) -> Option<&'a str> {
        let (key, rest) = line.split_at(line.find(|c| !is_key_char(c))?);
        let separated = |rest: &'a str| rest.strip_prefix(self.separator);
        let value = separated(rest).or_else(|| separated(rest.strip_prefix(' ')?))?;
        let is_map = self.separator == ':' && value.starts_with(" {");
        (!key.is_empty() && !is_map).then_some(key)
    }
}

/// Whether a key fits a pattern in which `*` stands for any text.
fn fits(pattern: &str, key: &str) -> bool {
    let Some((begin, rest)) = pattern.split_once('*') else { return pattern == key };
    key.strip_prefix(begin).is_some_and(|key| (0..=key.len()).any(|skipped| fits(rest, &key[skipped..])))
}

/// The names in templates that can have a secret, in any declaration.
fn names_with_secrets(instance: &Instance) -> BTreeSet<String> {
    fn can_have_secret(param: &Param) -> bool {
        match &param.kind {
            ParamType::Secret | ParamType::Map => true,
            ParamType::Named(nodes) => nodes.settings || nodes.props.values().any(can_have_secret),
            _ => false,
        }
    }
    let by_type = instance.module.params.iter().filter(|(_, param)| can_have_secret(param)).map(|(name, _)| name);
    let by_value = instance.params.iter().filter(|(_, value)| !value.secrets().is_empty()).map(|(name, _)| name);
    let accounts = instance.module.uses.iter().filter_map(|used| used.account.clone());
    let accounts = accounts.chain(instance.module.logins.iter().map(|login| login.name.clone()));
    by_type.chain(by_value).map(|name| name.as_str().replace(['-', '.'], "_")).chain(accounts).collect()
}

/// The keys of the declared file.
fn declared_keys(instance: &Instance, path: &str, format: FileFormat) -> Vec<String> {
    let file = instance.files.iter().find(|file| file.path() == path);
    let settings = file.and_then(|file| crate::settings::parse(format, &file.content).ok()).unwrap_or_default();
    settings.iter().map(crate::settings::Setting::name).filter(|key| key.chars().all(is_key_char)).collect()
}

#[cfg(test)]
mod tests;
