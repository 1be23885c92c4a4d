//! A setting that `drain` or `members` writes for one instance.

use super::kinds::{expr, setting_value};
use super::names;
use super::scope::Scope;
use super::texts::Expr;
use crate::config::read::{Part, node, prop};
use crate::primitives::Name;
use std::time::Duration;

node! {
    /// A setting whose new value depends on its current one.
    #[derive(Debug, Clone)]
    pub struct DrainSetting(put_back: Part<bool, Scope>, every: Part<Duration, Scope>) in Scope {
        /// A `setting` of the module.
        setting: Name = setting_value(),
        /// Over `value`, the current value, and `leaving`, the instance's name; `none` changes nothing.
        to: Expr = prop("to", expr(names::MOVED)).needed(),
        /// Restore the old value when the instance has stopped.
        put_back: bool = put_back,
        /// How often it is written again while data is left.
        every: Duration = every,
        /// Whether it applies to the instance.
        when: Option<Expr> = prop("when", expr(&[])).optional("always"),
    }
}
