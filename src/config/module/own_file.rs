//! `config` and `defaults`: the file for a role's settings without a parameter, and the keys that are refused there.

use super::files::FileFormat;
use super::keys::KeyRules;
use super::kinds::{expr, only_expr, only_template, own_file};
use super::names;
use super::rules::RULE_TWICE;
use super::scope::Scope;
use super::texts::{Expr, Template};
use crate::config::read::{Part, arg, child, flag, later, name, node, of, one_of, parts, prop, text};
use crate::diag::Spanned;
use crate::primitives::{HostName, Name, Value};

node! {
    /// The file that the settings of a role's `config { … }` are appended to.
    #[derive(Debug, Clone)]
    pub struct FreeFormat in Scope {
        /// One of `files`.
        file: String = prop("file", own_file()).needed(),
        /// How it is written.
        format: FileFormat = prop("format", one_of(FileFormat::WITH_KEYS)).needed(),
        /// Settings with the addresses at which the process finds its service when it starts.
        seeds: Vec<Seeds> = child("seeds", Seeds::parts()).many(),
        /// Keys that no role may set in some versions; it can be waived as `MODULE.NAME`.
        refused: Vec<RefusedKeys> = child("refuse", RefusedKeys::parts()).unique("the rule", RULE_TWICE).many(),
        /// Settings that are written unless a role sets them.
        defaults: Vec<DefaultSetting> = later(),
        /// How the software reads the keys.
        keys: KeyRules = later(),
    }
}

impl FreeFormat {
    /// All keys of the setting that has this key, in order of precedence.
    pub fn keys_for<'k>(&'k self, key: &'k str) -> Vec<&'k str> {
        self.keys.keys_for(key)
    }
}

/// `config` with `defaults` and `keys`, which are sections of their own so that fragments can add to them.
pub(super) fn free_config() -> Part<Option<FreeFormat>, Scope> {
    parts! {
        /// The file for free `config { … }` of a role.
        config = child("config", FreeFormat::parts()).optional(),
        /// Settings at the end of the file of `config`, unless the `config` of a role has them.
        defaults = child("defaults", child("setting", default_setting()).many().about("One of them.")).or_empty(),
        /// How the software reads the keys of that file.
        keys = child("keys", KeyRules::parts()).or_empty(),
        => config.map(|config| FreeFormat { defaults, keys, ..config })
    }
}

node! {
    /// Settings with the addresses at which a process finds its service when it starts.
    #[derive(Debug, Clone)]
    pub struct Seeds in Scope {
        /// A setting. A change of it alone restarts nothing.
        keys: Vec<String> = arg("KEY", text()).called("a key").at_least_one(),
        /// The one of `files` that has them. It must have no secret.
        file: Option<String> = prop("file", own_file()).optional("that of `config`"),
        /// The process goes on using them. So it restarts if one goes away, and not for a new one.
        also_later: bool = flag("also-later"),
    }
}

node! {
    /// Keys of free configuration that are refused.
    #[derive(Debug, Clone)]
    pub struct RefusedKeys in Scope {
        /// The rule's name.
        name: Name = arg("NAME", name()).called("the rule's name").needed(),
        /// A key; a `*` at its end stands for anything.
        keys: Vec<String> = arg("KEY", text()).called("a key").at_least_one(),
        /// In which versions, over `version`.
        when: Expr = prop("if", only_expr(names::VERSION)).older("when").needed(),
        /// Why, over `version` and `key`.
        says: Template = prop("says", only_template(names::KEY)).needed(),
        /// The way out.
        help: String = prop("help", text()).needed(),
    }
}

impl RefusedKeys {
    /// Whether it refuses a key.
    pub fn names(&self, key: &str) -> bool {
        self.keys.iter().any(|known| stands_for(known, key))
    }
}

/// A setting that a role's `config` replaces.
#[derive(Debug, Clone)]
pub struct DefaultSetting {
    /// The setting, in the form of a role's own.
    pub entry: FreeEntry,
    /// The settings in its place; a `*` at the end stands for anything.
    pub unless: String,
    /// Whether an instance has it; `None`: always.
    pub when: Option<Expr>,
}

fn default_setting() -> Part<DefaultSetting, Scope> {
    parts! {
        /// Its name.
        key = arg("KEY", text().spanned()).called("the name of a setting").needed(),
        /// Its value.
        value = arg("VALUE", of()).called("its value").needed(),
        /// The settings in its place; a `*` at the end stands for anything.
        unless = prop("unless", text()).optional("KEY"),
        /// Whether an instance has it.
        when = prop("when", expr(&[])).optional("always"),
        => {
            let unless = unless.unwrap_or_else(|| key.value.clone());
            DefaultSetting { entry: FreeEntry { key, value, host: None }, unless, when }
        }
    }
}

impl DefaultSetting {
    /// Whether a key of a role takes its place.
    pub fn is_replaced_by(&self, key: &str) -> bool {
        stands_for(&self.unless, key)
    }
}

/// Whether a pattern stands for a key: the key itself, or its beginning before a `*`.
pub(super) fn stands_for(pattern: &str, key: &str) -> bool {
    pattern.strip_suffix('*').map_or(pattern == key, |begin| key.starts_with(begin))
}

/// One setting of a free `config { … }` block. A repeated directive has several entries.
#[derive(Debug, Clone)]
pub struct FreeEntry {
    /// The key, with dots.
    pub key: Spanned<String>,
    /// The value. The words of a directive are a list.
    pub value: Value,
    /// The only host that has it; `None`: all hosts.
    pub host: Option<HostName>,
}
