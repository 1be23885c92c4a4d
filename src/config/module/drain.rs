//! `drain`: how the data of an instance is moved away before the instance is removed.

use super::drain_setting::DrainSetting;
use super::kinds::expr;
use super::older::{OlderDrainNodes, older_drain_nodes};
use super::probe::{Probe, Use, ValueProbe, one_probe, value_probe};
use super::rules::{SafetyRule, safety_rules};
use super::scope::Scope;
use super::texts::Expr;
use crate::config::read::{child, duration, later, node, of, prop};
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
        /// Empty once the module is read.
        older: OlderDrainNodes = older_drain_nodes(),
    }
}
