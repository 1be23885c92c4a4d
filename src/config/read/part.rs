//! A part of a node: its rows in the table, and the function that reads them. Neither exists without the other.

use super::node::{Cx, Node};
use super::table::{Absent, Spec, Times};
use crate::diag::{Span, Spanned};
use std::sync::Arc;

/// Reads a part of a node. `None` after a mistake, and if an absent node lacks a required part.
type ReadNode<T, S> = Arc<dyn Fn(&Node<'_>, &S) -> Option<T> + Send + Sync>;

/// Some values, properties and children of a node, which are read as a `T`. The scope `S` has what they may refer to.
pub(crate) struct Part<T, S> {
    pub(crate) table: Spec,
    read: ReadNode<T, S>,
}

impl<T: 'static, S: 'static> Part<T, S> {
    pub(crate) fn new(table: Spec, read: impl Fn(&Node<'_>, &S) -> Option<T> + Send + Sync + 'static) -> Self {
        Self { table, read: Arc::new(read) }
    }

    /// Reads this part of a node, and leaves the rest alone.
    pub(crate) fn read(&self, node: &Node<'_>, scope: &S) -> Option<T> {
        (self.read)(node, scope)
    }

    /// Reads a node that has this part and nothing else.
    pub(crate) fn read_whole(&self, node: &Node<'_>, scope: &S) -> Option<T> {
        if !self.table.block.is_empty() {
            node.check_children(&self.table, &format!("in `{}`", node.name()));
        }
        let value = self.read(node, scope);
        node.check_entries(&self.table);
        value
    }

    /// Sets the text in the reference, for all of its rows that have none.
    pub(crate) fn about(mut self, about: &'static str) -> Self {
        let Spec { args, props, block, .. } = &mut self.table;
        let of_fields = args.iter_mut().chain(props).map(|field| &mut field.about);
        for own in of_fields.chain(block.iter_mut().map(|child| &mut child.about)).filter(|own| own.is_empty()) {
            *own = about.trim();
        }
        self
    }

    /// Leaves its nodes out of the reference and of suggestions.
    pub(crate) fn older(mut self) -> Self {
        self.table.block.iter_mut().for_each(|child| child.is_older = true);
        self
    }

    fn then<U: 'static>(
        self,
        next: impl Fn(Option<T>, &Node<'_>, &S) -> Option<U> + Send + Sync + 'static,
    ) -> Part<U, S> {
        let first = self.read;
        Part::new(self.table, move |node, scope| next(first(node, scope), node, scope))
    }

    pub(crate) fn map<U: 'static>(self, convert: fn(T) -> U) -> Part<U, S> {
        self.then(move |value, _, _| value.map(convert))
    }

    /// Goes on with a function that reports its own mistakes: for a model that has another shape than the node.
    pub(crate) fn and_then<U: 'static>(self, next: fn(T, &Node<'_>, &S) -> Option<U>) -> Part<U, S> {
        self.then(move |value, node, scope| next(value?, node, scope))
    }

    /// Shows the value to a function that reports mistakes in it.
    pub(crate) fn check(self, check: fn(&T, &Node<'_>, &S)) -> Self {
        self.then(move |value, node, scope| value.inspect(|value| check(value, node, scope)))
    }

    /// `None` without the node, and after a mistake. The rest of the node is still read.
    pub(crate) fn or_none(self) -> Part<Option<T>, S> {
        self.then(|value, _, _| Some(value))
    }

    /// Properties or children that belong together. A node has none of them, or all that are required.
    pub(crate) fn together(self) -> Part<Option<T>, S> {
        let mut table = self.table.clone();
        for field in table.props.iter_mut().filter(|field| field.absent == Absent::Mistake) {
            field.absent = Absent::Means("none");
        }
        for child in table.block.iter_mut().filter(|child| child.times == Times::Needed) {
            child.times = Times::Once;
        }
        Part::new(table, move |node, scope| {
            let has_prop = self.table.props.iter().any(|field| node.has_prop(field.name.shown()));
            let has_child = node.children().iter().any(|child| self.table.child(child.name()).is_some());
            if has_prop || has_child { self.read(node, scope).map(Some) } else { Some(None) }
        })
    }

    /// The value of a node that is not there: all its defaults.
    #[expect(
        clippy::expect_used,
        reason = "it does not depend on any input, and every test that loads a file reads it"
    )]
    pub(crate) fn defaults(&self) -> T
    where
        S: Default,
    {
        self.read(&Node::absent(&Cx::default(), Span::default()), &S::default()).expect("each field has a default")
    }

    /// Only the rows of a part that is read at another time, because one of the two needs the other.
    pub(crate) fn listed<Other: 'static>(self) -> Part<(), Other> {
        Part::new(self.table, |_, _| Some(()))
    }
}

impl<T: 'static, S: 'static> Part<Vec<T>, S> {
    pub(crate) fn collect<All: FromIterator<T> + 'static>(self) -> Part<All, S> {
        self.map(|items| items.into_iter().collect())
    }

    /// One collection of the items of all nodes.
    pub(crate) fn flatten<All: FromIterator<T::Item> + 'static>(self) -> Part<All, S>
    where
        T: IntoIterator,
    {
        self.map(|lists| lists.into_iter().flatten().collect())
    }
}

/// The values of several parts, in their order.
pub(crate) fn all<T: 'static, S: 'static>(parts: Vec<Part<T, S>>) -> Part<Vec<T>, S> {
    Part::new(Spec::join(parts.iter().map(|part| &part.table)), move |node, scope| {
        Some(parts.iter().filter_map(|part| part.read(node, scope)).collect())
    })
}

/// The place of the node.
pub(crate) fn span<S: 'static>() -> Part<Span, S> {
    Part::new(Spec::default(), |node, _| Some(node.span()))
}

/// The name of a node that the author has chosen.
pub(crate) fn node_name<S: 'static>() -> Part<Spanned<String>, S> {
    Part::new(Spec::default(), |node, _| Some(Spanned::new(node.name().to_owned(), node.name_span())))
}

/// A field that the node does not have. It is empty until other code fills it.
pub(crate) fn later<T: Default + 'static, S: 'static>() -> Part<T, S> {
    Part::new(Spec::default(), |_, _| Some(T::default()))
}
