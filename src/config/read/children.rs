//! The nodes in a block, and how often they occur.

use super::node::Node;
use super::part::Part;
use super::report::duplicate;
use super::table::{Called, Spec, Times};
use crate::diag::{Code, Diag, Span};
use indexmap::IndexMap;

/// A node in a block. It becomes a [`Part`] of the block's node by saying how often it occurs.
pub(crate) struct Child<T, S> {
    content: Part<T, S>,
    unique: Option<Uniqueness>,
}

/// Nodes of a kind must differ in their first value, or in their name if the author chooses it.
struct Uniqueness {
    what: &'static str,
    help: &'static str,
    marks_whole_node: bool,
}

/// The node with this name.
pub(crate) fn child<T, S>(word: &'static str, mut content: Part<T, S>) -> Child<T, S> {
    content.table.name = Called::Word(word);
    Child { content, unique: None }
}

/// Nodes whose names the author chooses. The reference shows the placeholder.
pub(crate) fn any_child<T, S>(placeholder: &'static str, mut content: Part<T, S>) -> Child<T, S> {
    (content.table.name, content.table.times) = (Called::Any(placeholder), Times::Many);
    Child { content, unique: None }
}

impl<T: 'static, S: 'static> Child<T, S> {
    /// Sets its text in the reference.
    pub(crate) fn about(mut self, about: &'static str) -> Self {
        self.content.table.about = about.trim();
        self
    }

    /// Says in the reference how often it occurs, for a node that other code counts.
    pub(crate) fn times(mut self, times: Times) -> Self {
        self.content.table.times = times;
        self
    }

    /// No two of these nodes have the same name. `what` is a phrase such as "the rule".
    pub(crate) fn unique(self, what: &'static str, help: &'static str) -> Self {
        Self { unique: Some(Uniqueness { what, help, marks_whole_node: false }), ..self }
    }

    /// Like [`Child::unique`]. The report marks the nodes, not only their names.
    pub(crate) fn unique_node(self, what: &'static str, help: &'static str) -> Self {
        Self { unique: Some(Uniqueness { what, help, marks_whole_node: true }), ..self }
    }

    pub(crate) const fn spec(&self) -> &Spec {
        &self.content.table
    }

    /// These nodes in the block of `parent`.
    pub(crate) fn nodes<'a>(&self, parent: &Node<'a>) -> Vec<Node<'a>> {
        parent.children().into_iter().filter(|node| self.spec().name.fits(node.name())).collect()
    }

    /// Reads one of these nodes.
    pub(crate) fn read(&self, node: &Node<'_>, scope: &S) -> Option<T> {
        self.content.read_whole(node, scope)
    }

    fn into_part<U: 'static>(
        self,
        read: impl Fn(&Self, &Node<'_>, &S) -> Option<U> + Send + Sync + 'static,
    ) -> Part<U, S> {
        let table = Spec { block: vec![self.spec().clone()], ..Spec::default() };
        Part::new(table, move |parent, scope| read(&self, parent, scope))
    }

    /// The first of these nodes. A second one is a mistake.
    pub(crate) fn single<'a>(&self, parent: &Node<'a>) -> Option<Node<'a>> {
        let mut nodes = self.nodes(parent).into_iter();
        let first = nodes.next()?;
        for more in nodes {
            parent.cx.report(duplicate(&format!("`{}`", first.name()), more.span(), first.span(), "keep one of them"));
        }
        Some(first)
    }

    /// It occurs at most once.
    pub(crate) fn optional(self) -> Part<Option<T>, S> {
        self.into_part(|this, parent, scope| Some(this.single(parent).and_then(|node| this.read(&node, scope))))
    }

    /// It occurs at most once. Without it the value is empty.
    pub(crate) fn or_empty(self) -> Part<T, S>
    where
        T: Default,
    {
        self.optional().map(Option::unwrap_or_default)
    }

    /// It occurs at most once. Without it, its own defaults apply.
    pub(crate) fn or_defaults(self) -> Part<T, S> {
        self.into_part(|this, parent, scope| {
            let given = this.single(parent).and_then(|node| this.read(&node, scope));
            given.or_else(|| this.content.read(&Node::absent(parent.cx, parent.name_span()), scope))
        })
    }

    /// It occurs exactly once. The texts are those of the report without it.
    pub(crate) fn needed(self, message: &'static str, label: &'static str, help: &'static str) -> Part<T, S> {
        self.times(Times::Needed).into_part(move |this, parent, scope| match this.single(parent) {
            Some(node) => this.read(&node, scope),
            None => parent.cx.fail(Diag::at(Code::Missing, parent.span(), message).label(label).help(help)),
        })
    }

    /// It occurs any number of times. Nodes with mistakes are left out.
    pub(crate) fn many(self) -> Part<Vec<T>, S> {
        self.times(Times::Many).into_part(|this, parent, scope| {
            let mut places = IndexMap::new();
            let nodes = this.nodes(parent).into_iter().filter(|node| this.is_new(node, &mut places));
            Some(nodes.filter_map(|node| this.read(&node, scope)).collect())
        })
    }

    /// Whether no earlier node has the name of this one. Reports a repeated name.
    fn is_new<'a>(&self, node: &Node<'a>, places: &mut IndexMap<&'a str, Span>) -> bool {
        let Some(Uniqueness { what, help, marks_whole_node }) = self.unique else { return true };
        let named = match self.spec().name {
            Called::Any(_) => Some((node.name(), node.name_span())),
            Called::Word(_) => node.first_text().zip(node.values().next().map(|entry| entry.span)),
        };
        let Some((name, name_span)) = named else { return true };
        let span = if marks_whole_node { node.span() } else { name_span };
        let Some(first) = places.get(name) else { return places.insert(name, span).is_none() };
        node.cx.report(duplicate(&format!("{what} `{name}`"), span, *first, help));
        false
    }
}

/// Nodes that can stand in each other's place. They are read in the order of the file.
pub(crate) struct Kinds<T, S> {
    what: &'static str,
    kinds: Vec<Child<T, S>>,
}

/// The kinds of something, such as a `probe`.
pub(crate) fn kinds_of<T: 'static, S: 'static>(what: &'static str, mut kinds: Vec<Child<T, S>>) -> Kinds<T, S> {
    for kind in &mut kinds {
        (kind.content.table.kind_of, kind.content.table.times) = (Some(what), Times::Many);
    }
    Kinds { what, kinds }
}

impl<T: 'static, S: 'static> Kinds<T, S> {
    /// Any number of them.
    pub(crate) fn many(self) -> Part<Vec<T>, S> {
        Part::new(self.table(), move |parent, scope| Some(self.read(&self.nodes(parent), scope)))
    }

    /// One or more. `help` is that of the report without any.
    pub(crate) fn at_least_one(self, help: &'static str) -> Part<Vec<T>, S> {
        Part::new(self.table(), move |parent, scope| Some(self.read(&self.needed_nodes(parent, help), scope)))
    }

    /// Exactly one.
    pub(crate) fn one(self, help: &'static str) -> Part<T, S> {
        Part::new(self.table(), move |parent, scope| {
            let nodes = self.needed_nodes(parent, help);
            let (first, more) = nodes.split_at_checked(1)?;
            for node in more {
                let message = format!("`{}` takes one {}", parent.name(), self.what);
                let diag = Diag::at(Code::UnknownName, node.span(), message).label("one too many");
                parent.cx.report(diag.help(format!("keep one {}", self.what)));
            }
            self.read(first, scope).pop()
        })
    }

    fn table(&self) -> Spec {
        Spec { block: self.kinds.iter().map(|kind| kind.spec().clone()).collect(), ..Spec::default() }
    }

    fn kind_of(&self, node: &Node<'_>) -> Option<&Child<T, S>> {
        self.kinds.iter().find(|kind| kind.spec().name.fits(node.name()))
    }

    fn nodes<'a>(&self, parent: &Node<'a>) -> Vec<Node<'a>> {
        parent.children().into_iter().filter(|node| self.kind_of(node).is_some()).collect()
    }

    fn needed_nodes<'a>(&self, parent: &Node<'a>, help: &str) -> Vec<Node<'a>> {
        let nodes = self.nodes(parent);
        // An unknown child is most likely a misspelt one.
        if nodes.is_empty() && !parent.has_unknown_children() {
            let diag = Diag::at(Code::Missing, parent.span(), format!("`{}` has no {}", parent.name(), self.what));
            parent.cx.report(diag.label(format!("expected a {} in its block", self.what)).help(help));
        }
        nodes
    }

    fn read(&self, nodes: &[Node<'_>], scope: &S) -> Vec<T> {
        nodes.iter().filter_map(|node| self.kind_of(node)?.read(node, scope)).collect()
    }
}
