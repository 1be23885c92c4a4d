//! The places of roles, their lines and their `config` keys in a written `cluster.kdl`, and changes at these places.

use super::written::comment;
use crate::diag::{Code, SourceId};
use crate::syntax;
use kdl::KdlNode;
use std::collections::BTreeMap;
use std::ops::Range;

/// A role in the text.
pub(super) struct WrittenRole {
    pub(super) module: String,
    pub(super) label: Option<String>,
    pub(super) place: Range<usize>,
    /// The keys of its `config`, also those for single hosts.
    pub(super) keys: Vec<(String, Range<usize>)>,
    /// Its other nodes with their offsets, also those for single hosts.
    pub(super) lines: Vec<(String, usize)>,
}

impl WrittenRole {
    /// As its first line begins.
    pub(super) fn title(&self) -> String {
        self.label.as_ref().map_or_else(|| self.module.clone(), |label| format!("{} \"{label}\"", self.module))
    }
}

/// The roles that are no comments.
pub(super) fn roles(text: &str) -> Vec<WrittenRole> {
    let Ok(document) = syntax::parse("cluster.kdl", text, SourceId(0), Code::Syntax) else { return Vec::new() };
    let sections = document.nodes().iter().filter(|node| node.name().value() == "roles");
    let role = |node: &KdlNode| WrittenRole {
        module: node.name().value().to_owned(),
        label: node.get(0).and_then(|label| label.as_string()).map(str::to_owned),
        place: place(node),
        keys: config_keys(node),
        lines: lines(node),
    };
    sections.flat_map(KdlNode::iter_children).map(role).collect()
}

fn config_keys(block: &KdlNode) -> Vec<(String, Range<usize>)> {
    let of_child = |child: &KdlNode| match child.name().value() {
        "config" => child.iter_children().map(|key| (key.name().value().to_owned(), place(key))).collect(),
        "on" => config_keys(child),
        _ => Vec::new(),
    };
    block.iter_children().flat_map(of_child).collect()
}

fn lines(block: &KdlNode) -> Vec<(String, usize)> {
    let of_child = |child: &KdlNode| match child.name().value() {
        "on" => lines(child),
        name => vec![(name.to_owned(), place(child).start)],
    };
    block.iter_children().flat_map(of_child).collect()
}

fn place(node: &KdlNode) -> Range<usize> {
    node.name().span().offset()..node.span().offset() + node.span().len()
}

/// TODOs to write above nodes, by the offsets of these. A node must be the first one in its line.
#[derive(Default)]
pub(super) struct Remarks(BTreeMap<usize, NodeRemarks>);

#[derive(Default)]
struct NodeRemarks {
    todos: Vec<String>,
    /// The node becomes a comment.
    is_left_out: bool,
}

impl Remarks {
    pub(super) fn todo(&mut self, offset: usize, text: String) {
        let todos = &mut self.0.entry(offset).or_default().todos;
        if !todos.contains(&text) {
            todos.push(text);
        }
    }

    pub(super) fn leave_out(&mut self, offset: usize, why: String) {
        self.todo(offset, why);
        self.0.entry(offset).or_default().is_left_out = true;
    }

    pub(super) fn leave_out_any(&self) -> bool {
        self.0.values().any(|remarks| remarks.is_left_out)
    }

    pub(super) fn written_into(self, mut text: String) -> String {
        for (offset, remarks) in self.0.into_iter().rev() {
            let Some(before) = text.get(..offset) else { continue };
            let indent = " ".repeat(before.len() - before.trim_end_matches(' ').len());
            let mut added: Vec<String> =
                remarks.todos.iter().map(|todo| format!("// TODO {}\n{indent}", comment(todo))).collect();
            added.extend(remarks.is_left_out.then(|| "/- ".to_owned()));
            text.insert_str(offset, &added.concat());
        }
        text
    }
}
