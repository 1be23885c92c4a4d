//! Conflicts in the file. They are not mistakes of the file: a plan is refused for them, and they can be waived.

use crate::diag::{Diag, Place};
use crate::primitives::{ModuleName, Name, RoleId};
use std::collections::BTreeMap;

/// The conflicts in the file, and places for reports.
#[derive(Debug, Clone, Default)]
pub struct FileConflicts {
    /// The conflicts.
    pub conflicts: Vec<Conflict>,
    /// The place of the version of a role's own software.
    pub places: BTreeMap<RoleId, Place>,
}

impl FileConflicts {
    /// The conflicts as mistakes of the file.
    pub fn diags(&self) -> Vec<Diag> {
        self.conflicts.iter().map(|conflict| conflict.diag.clone()).collect()
    }
}

/// Versions, ports or keys that do not go together.
#[derive(Debug, Clone)]
pub struct Conflict {
    /// The rule's name, by which it can be waived: `MODULE.RULE` for a rule of a module.
    pub name: Name,
    /// The modules that it is about.
    pub between: Vec<ModuleName>,
    /// The report, with the source texts attached.
    pub diag: Diag,
}
