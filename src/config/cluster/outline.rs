//! The operator's files without comments and layout. Two outlines show what was edited, in the operator's own words.

use super::includes::FileTree;
use crate::config::Files;
use crate::config::read::Cx;
use crate::diag::Sources;
use crate::primitives::Digest;
use kdl::{KdlNode, KdlValue};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The cluster's file with its includes, and the other files of a platform.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outline {
    /// The sections. One that several files have is one node.
    pub sections: Vec<OutlineNode>,
    /// The digests of the other files, such as the lock and modules. Their paths begin at the folder of the cluster's file.
    pub other_files: BTreeMap<String, Digest>,
}

/// A node of the cluster's file. Its values are written as in KDL.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct OutlineNode {
    /// Its name.
    pub name: String,
    /// Its arguments.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub arguments: Vec<String>,
    /// Its properties with their names, in the order of the file.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub properties: Vec<(String, String)>,
    /// Its block.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub children: Vec<Self>,
}

impl Outline {
    /// Reads the files of a description, of which `path` is the cluster's file. `None` if that is missing or no KDL.
    pub fn read(files: &BTreeMap<String, Vec<u8>>, path: &str) -> Option<Self> {
        let cx = Cx::default();
        let tree =
            FileTree::read(&DescribedFiles(files), path, &cx, &mut Sources::new()).filter(|_| cx.count() == 0)?;
        let mut sections: Vec<OutlineNode> = Vec::new();
        for node in tree.sections().map(OutlineNode::of) {
            match sections.iter_mut().find(|known| known.head() == node.head()) {
                Some(known) => known.children.extend(node.children),
                None => sections.push(node),
            }
        }
        let others = files.iter().filter(|(path, _)| tree.texts.iter().all(|(read, _)| read != *path));
        let with_digest = |(other, bytes): (&String, &Vec<u8>)| (seen_from(path, other), Digest::of(bytes));
        Some(Self { sections, other_files: others.map(with_digest).collect() })
    }

    /// Changes each name and value, such as to mask secrets.
    pub fn change_texts(&mut self, change: &dyn Fn(&mut String)) {
        let mut nodes: Vec<&mut OutlineNode> = self.sections.iter_mut().collect();
        while let Some(OutlineNode { name, arguments, properties, children }) = nodes.pop() {
            let of_properties = properties.iter_mut().flat_map(|(name, value)| [name, value]);
            arguments.iter_mut().chain(of_properties).chain([name]).for_each(change);
            nodes.extend(children);
        }
    }
}

impl OutlineNode {
    /// The parser limits how deep nodes are nested.
    fn of(node: &KdlNode) -> Self {
        let mut outline = Self { name: node.name().value().to_owned(), ..Self::default() };
        for entry in node.entries() {
            let value = match entry.value() {
                KdlValue::String(text) => format!("\"{text}\""),
                other => other.to_string(),
            };
            match entry.name() {
                Some(name) => outline.properties.push((name.value().to_owned(), value)),
                None => outline.arguments.push(value),
            }
        }
        outline.children = node.iter_children().map(Self::of).collect();
        outline
    }

    /// Its name and arguments: `account "admin"`.
    pub fn title(&self) -> String {
        std::iter::once(&self.name).chain(&self.arguments).cloned().collect::<Vec<_>>().join(" ")
    }

    /// The node with its block, on one line.
    pub fn line(&self) -> String {
        let children: Vec<String> = self.children.iter().map(Self::line).collect();
        if children.is_empty() { self.head() } else { format!("{} {{ {} }}", self.head(), children.join("; ")) }
    }

    fn head(&self) -> String {
        let properties = self.properties.iter().map(|(name, value)| format!("{name}={value}"));
        std::iter::once(self.title()).chain(properties).collect::<Vec<_>>().join(" ")
    }
}

/// The way from the folder of `file` to `other`: `../ca.pem`. Both paths begin at the same folder.
fn seen_from(file: &str, other: &str) -> String {
    let folders: Vec<&str> = file.split_inclusive('/').filter(|part| part.ends_with('/')).collect();
    let shared = folders.iter().zip(other.split_inclusive('/')).take_while(|(own, part)| *own == part).count();
    let below: String = other.split_inclusive('/').skip(shared).collect();
    "../".repeat(folders.len() - shared) + &below
}

struct DescribedFiles<'a>(&'a BTreeMap<String, Vec<u8>>);

impl Files for DescribedFiles<'_> {
    fn read(&self, path: &str, limit: u64) -> Result<Vec<u8>, String> {
        let bytes = self.0.get(path).filter(|bytes| bytes.len() as u64 <= limit);
        bytes.cloned().ok_or_else(|| "it is missing or too large".to_owned())
    }

    fn list(&self, _: &str) -> Result<Vec<String>, String> {
        Ok(Vec::new())
    }
}
