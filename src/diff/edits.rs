//! What the operator has edited since the last apply, in the words of the cluster's file.

use crate::model::{Outline, OutlineNode};
use serde::{Deserialize, Serialize};

/// The description that a host carries.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct AppliedDescription {
    /// Who applied it.
    pub by: String,
    /// When.
    pub at: String,
}

/// The last apply, whose files differ from the present ones.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LastApply {
    /// Its operator and time.
    pub applied: AppliedDescription,
    /// What was edited since; `None` if no host has delivered its files.
    pub edits: Option<Edits>,
}

/// The differences between two outlines.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Edits {
    /// Those of the cluster's file and its includes.
    pub nodes: Vec<Edit>,
    /// Other files that are new or changed, such as the lock and modules.
    pub files: Vec<String>,
}

/// A node or a property that is new, removed or changed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Edit {
    /// The nodes around it, the outermost first: `roles`, `store "hot"`.
    pub place: Vec<String>,
    /// Its name.
    pub name: String,
    /// What followed the name; `None` if it is new.
    pub before: Option<String>,
    /// What follows the name now; `None` if it is removed.
    pub after: Option<String>,
}

/// Compares the files of the last apply with the present ones. The order of nodes and properties does not count.
pub fn edits(applied: &Outline, declared: &Outline) -> Edits {
    let is_changed = |(path, digest): &(&String, _)| applied.other_files.get(*path) != Some(*digest);
    let files = declared.other_files.iter().filter(is_changed).map(|(path, _)| path.clone()).collect();
    Edits { nodes: of_block(&[], &applied.sections, &declared.sections), files }
}

fn of_block(place: &[String], before: &[OutlineNode], after: &[OutlineNode]) -> Vec<Edit> {
    let is_only = |name: &str, block: &[OutlineNode]| block.iter().filter(|node| node.name == name).count() == 1;
    let mut removed: Vec<&OutlineNode> = before.iter().collect();
    let mut take = |is_wanted: &dyn Fn(&OutlineNode) -> bool| {
        removed.iter().position(|node| is_wanted(node)).map(|index| removed.remove(index))
    };
    // Unchanged nodes go first, so that none of them is taken for the earlier form of a namesake.
    let edited: Vec<&OutlineNode> = after.iter().filter(|new| take(&|old| old == *new).is_none()).collect();
    let mut edits = Vec::new();
    for new in edited {
        let has_no_namesake = is_only(&new.name, before) && is_only(&new.name, after);
        match take(&|old| old.name == new.name && (has_no_namesake || old.arguments == new.arguments)) {
            Some(old) => edits.extend(of_node(place, old, new)),
            None => edits.push(Edit::new(place, &new.name, None, Some(after_name(new)))),
        }
    }
    edits.extend(removed.into_iter().map(|old| Edit::new(place, &old.name, Some(after_name(old)), None)));
    edits
}

fn of_node(place: &[String], old: &OutlineNode, new: &OutlineNode) -> Vec<Edit> {
    let mut edits = Vec::new();
    if old.arguments != new.arguments {
        let arguments = |node: &OutlineNode| Some(format!(" {}", node.arguments.join(" ")));
        edits.push(Edit::new(place, &new.name, arguments(old), arguments(new)));
    }
    let inside = [place, &[new.title()]].concat();
    let value = |node: &OutlineNode, name: &str| {
        node.properties.iter().rfind(|(known, _)| known == name).map(|(_, value)| format!("={value}"))
    };
    let removed = old.properties.iter().filter(|(name, _)| value(new, name).is_none());
    for (name, _) in new.properties.iter().chain(removed).filter(|(name, _)| value(old, name) != value(new, name)) {
        edits.push(Edit::new(&inside, name, value(old, name), value(new, name)));
    }
    edits.extend(of_block(&inside, &old.children, &new.children));
    edits
}

fn after_name(node: &OutlineNode) -> String {
    node.line().split_off(node.name.len())
}

impl Edit {
    fn new(place: &[String], name: &str, before: Option<String>, after: Option<String>) -> Self {
        Self { place: place.to_vec(), name: name.to_owned(), before, after }
    }
}
