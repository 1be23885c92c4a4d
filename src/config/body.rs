//! The nodes of a block, taken by name. Unknown names are reported.

use super::grammar::Spec;
use super::reader::Node;
use super::report::duplicate;
use crate::diag::nearest;

impl<'a> Node<'a> {
    /// The children by name. An unknown name is reported with the nearest known one.
    pub(crate) fn body(&self) -> Body<'a> {
        Body::new(self.children(), self.spec, &format!("in `{}`", self.name()))
    }
}

/// The children of a node, by name, in the order of the file.
#[derive(Debug)]
pub(crate) struct Body<'a> {
    nodes: Vec<Node<'a>>,
    /// The known names that the unknown ones most likely mean.
    misspelt: Vec<&'static str>,
}

impl<'a> Body<'a> {
    pub(crate) fn new(nodes: Vec<Node<'a>>, within: &'static Spec, place: &str) -> Self {
        let known: Vec<&'static str> = within.words().collect();
        let (nodes, strangers): (Vec<_>, Vec<_>) = nodes.into_iter().partition(|node| known.contains(&node.name()));
        let mut misspelt = Vec::new();
        for stranger in strangers {
            stranger.unknown(place, known.iter().copied());
            misspelt.extend(nearest(stranger.name(), known.iter().copied()));
        }
        Self { nodes, misspelt }
    }

    /// Adds the nodes of another file. If one of the files has a section, a node with a block and nothing else, its content is
    /// added to the node of the same name in the other.
    pub(crate) fn join(&mut self, nodes: Vec<Node<'a>>) {
        for mut node in nodes {
            let is_same = |own: &&mut Node<'a>| own.name() == node.name() && (own.is_section() || node.is_section());
            match self.nodes.iter_mut().find(is_same) {
                Some(own) if node.is_section() => own.add_block_of(&node),
                Some(own) => {
                    node.add_block_of(own);
                    *own = node;
                }
                None => self.nodes.push(node),
            }
        }
    }

    /// Whether an unknown name most likely means this one. Then this one must not be reported as missing, too.
    pub(crate) fn misspells(&self, name: &str) -> bool {
        self.misspelt.contains(&name)
    }

    /// The child with this name. A second one is a mistake; the report shows both places.
    pub(crate) fn one(&mut self, name: &str) -> Option<Node<'a>> {
        let mut all = self.many(name).into_iter();
        let first = all.next()?;
        for more in all {
            let what = format!("`{name}`");
            first.cx.report(duplicate(&what, more.span(), first.span(), "keep one of them"));
        }
        Some(first)
    }

    /// All children with this name.
    pub(crate) fn many(&mut self, name: &str) -> Vec<Node<'a>> {
        let (wanted, rest) = std::mem::take(&mut self.nodes).into_iter().partition(|node| node.name() == name);
        self.nodes = rest;
        wanted
    }

    /// Whether a child with this name is left.
    pub(crate) fn has(&self, name: &str) -> bool {
        self.nodes.iter().any(|node| node.name() == name)
    }

    /// The children that are left, in order.
    pub(crate) fn rest(self) -> Vec<Node<'a>> {
        self.nodes
    }
}
