//! `drain`: how the data of an instance is moved away before the instance is removed.

use super::kinds::{expr, setting_value};
use super::names;
use super::probe::{Probe, Use, ValueProbe, one_probe, value_probe};
use super::rules::{SafetyRule, safety_rules};
use super::scope::Scope;
use super::texts::Expr;
use crate::config::read::{Part, child, duration, later, node, of, prop};
use crate::primitives::Name;
use std::time::Duration;

node! {
    /// Moves the data of an instance to others before the instance is removed.
    #[derive(Debug, Clone)]
    pub struct Drain in Scope {
        /// How long it may take.
        within: Duration = prop("within", duration()).or("1h"),
        /// Which instances have data to move.
        when: Option<Expr> = prop("when", expr(&[])).optional("always"),
        /// A condition before the drain. It can be waived as `MODULE.NAME`.
        rules: Vec<SafetyRule> = safety_rules(later(), later()),
        /// Makes the service move the data.
        sets: Vec<DrainSetting> = child("set", DrainSetting::parts(
            prop("put-back", of()).or("#true"),
            prop("every", duration()).or("1m"),
        )).many(),
        /// The data that is still there: a list of texts, or of maps with a `name`.
        left: ValueProbe = child("left", value_probe()).needed(
            "`drain` has no `left`",
            "`left` is missing",
            "add left { http … value=\"…\"; }: the list of data that is still there",
        ),
        /// Why nothing moves, read about once a minute, over `left`.
        stuck: Option<Probe> = child("stuck", one_probe(Use::STUCK)).optional(),
        /// A setting that is written when nothing is left.
        finish: Vec<DrainSetting> = child("finish", DrainSetting::parts(later(), later())).many(),
        /// A setting by which a removed voter gives up its vote before its stop, also one without a drain. The others then
        /// need no majority with it.
        resign: Vec<DrainSetting> = child("resign", DrainSetting::parts(later(), later())).many(),
        /// A setting that is written when a removed instance has stopped, also one without a drain. Its failure is a
        /// warning.
        after_stop: Vec<DrainSetting> = child("after-stop", DrainSetting::parts(later(), later())).many(),
    }
}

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
