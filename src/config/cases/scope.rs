//! What the nodes of a case can refer to, and parts that several of them have.

use crate::config::read::{EntrySlot, Kind, Part, child, map, of, text};
use crate::diag::Spanned;
use indexmap::IndexMap;
use serde_json::{Map, Value as Json};

/// The sections of a `cluster.kdl`, by name.
pub(super) type CaseSections = IndexMap<&'static str, String>;

/// What the nodes of a case can refer to.
#[derive(Default)]
pub(crate) struct CaseScope {
    /// The sections of the platforms in all files of the module's cases.
    pub(super) platforms: IndexMap<String, CaseSections>,
    /// The folder of the case's file.
    pub(super) folder: String,
    /// The texts of the files that its answers name. One that can't be read is reported, and missing here.
    pub(super) files: IndexMap<String, String>,
}

pub(super) fn target() -> Kind<Spanned<String>, CaseScope> {
    text().is("a host or an instance").spanned()
}

/// Properties whose names the author chooses.
pub(super) fn literals(placeholder: &'static str) -> Part<Map<String, Json>, CaseScope> {
    map(placeholder, of::<Json, _>()).map(Map::from_iter)
}

/// The values of all nodes with this name. Each node has at least one.
pub(super) fn values_of<T: 'static>(word: &'static str, values: EntrySlot<T, CaseScope>) -> Part<Vec<T>, CaseScope> {
    child(word, values.at_least_one()).many().flatten()
}
