//! `backup`: how a service is backed up before a step that has no way back.

use super::kinds::{expr, setting_value};
use super::probe::{Probe, Use, one_probe};
use super::scope::Scope;
use super::texts::Expr;
use crate::config::read::{arg, child, duration, node, prop};
use crate::primitives::Name;
use std::time::Duration;

node! {
    /// The backups of a service. Its probes see `value`: the time at which the backup was started, in seconds since 1970.
    #[derive(Debug, Clone)]
    pub struct BackupSection in Scope {
        /// Whether the service takes backups.
        when: Option<Expr> = prop("when", expr(&[])).optional("always"),
        /// How long one may take.
        within: Duration = prop("within", duration()).or("1h"),
        /// The setting that prepares the service. It takes no backup until that is as `settled` wants it.
        "needs" {
            /// A `setting` of the module.
            needs: Option<Name> = setting_value().or_none(),
        }
        /// The folder of the backups on the hosts. A place that es_cluster may delete is refused.
        "folder" {
            /// Its path, or `none`.
            folder: Option<Expr> = arg("EXPR", expr(&[])).needed().or_none(),
        }
        /// Must hold just before each attempt of `start`, such as: all hosts have mounted the folder.
        check: Option<Probe> = child("check", one_probe(Use::WRITE)).optional(),
        /// Starts a backup. It is repeated until it holds.
        start: Probe = child("start", one_probe(Use::WRITE))
            .needed("a backup needs `start`", "no `start`", "add start { http … }"),
        /// Holds when the backup has ended, in any way.
        ended: Probe = child("ended", one_probe(Use::WRITE))
            .needed("a backup needs `ended`", "no `ended`", "add ended { http … }"),
        /// Holds if the backup that has ended lacks nothing.
        whole: Probe = child("whole", one_probe(Use::WRITE))
            .needed("a backup needs `whole`", "no `whole`", "add whole { http … }"),
    }
}

impl BackupSection {
    /// The module's job that takes and deletes backups, and the rule that an operator waives to go on without one.
    pub const NAME: &str = "backup";
    /// The module's tool that `esapply restore` runs.
    pub const RESTORE_TOOL: &str = "restore";

    /// The probe of a stage.
    pub const fn probe(&self, stage: BackupStage) -> &Probe {
        match stage {
            BackupStage::Start => &self.start,
            BackupStage::Ended => &self.ended,
            BackupStage::Whole => &self.whole,
        }
    }
}

/// The stages of one backup, in their order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "the names are those of the probes")]
pub enum BackupStage {
    Start,
    Ended,
    Whole,
}

impl BackupStage {
    /// All stages by their names.
    pub const WORDS: [(&str, Self); 3] = [("start", Self::Start), ("ended", Self::Ended), ("whole", Self::Whole)];
}
