//! The values and properties of a node, and what applies without them.

use super::kind::{Kind, choices, of};
use super::node::{Entry, Node};
use super::part::Part;
use super::report::duplicate;
use super::table::{Absent, Called, Field, Spec};
use super::values::Raw;
use crate::diag::{Code, Diag, Spanned};
use indexmap::IndexMap;
use kdl::KdlValue;

/// A value or a property. It becomes a [`Part`] by saying what applies without it.
pub(crate) struct EntrySlot<T, S> {
    name: &'static str,
    is_prop: bool,
    kind: Kind<T, S>,
    about: &'static str,
    called: Option<&'static str>,
    older: Option<(&'static str, Kind<T, S>)>,
}

/// The next value of the node. The reference shows the placeholder.
pub(crate) fn arg<T, S>(placeholder: &'static str, kind: Kind<T, S>) -> EntrySlot<T, S> {
    EntrySlot { name: placeholder, is_prop: false, kind, about: "", called: None, older: None }
}

/// A property.
pub(crate) fn prop<T, S>(name: &'static str, kind: Kind<T, S>) -> EntrySlot<T, S> {
    EntrySlot { is_prop: true, ..arg(name, kind) }
}

/// A property that is `#false` unless it is given.
pub(crate) fn flag<S: 'static>(name: &'static str) -> Part<bool, S> {
    prop(name, of()).or("#false")
}

/// A property that only older files have.
pub(crate) fn older<T: 'static, S: 'static>(name: &'static str, kind: Kind<T, S>) -> Part<Option<T>, S> {
    prop(name, kind).if_given(Absent::Older)
}

/// Properties whose names the author chooses.
pub(crate) fn props<T: 'static, S: 'static>(
    placeholder: &'static str,
    kind: Kind<T, S>,
) -> Part<Vec<(Spanned<String>, T)>, S> {
    let slot = prop(placeholder, kind);
    Part::new(slot.table(Absent::Several), move |node, scope| {
        let read = |(name, entry): (Spanned<&str>, Entry<'_>)| {
            Some((name.map(str::to_owned), (slot.kind.read)(&entry, &format!("`{name}`"), scope)?))
        };
        Some(node.props().filter_map(read).collect())
    })
}

/// Like [`props`], without the places of the names.
pub(crate) fn map<T: 'static, S: 'static>(placeholder: &'static str, kind: Kind<T, S>) -> Part<IndexMap<String, T>, S> {
    props(placeholder, kind).map(|pairs| pairs.into_iter().map(|(name, value)| (name.value, value)).collect())
}

/// Exactly one of two properties.
pub(crate) fn either<T: 'static, S: 'static>(one: EntrySlot<T, S>, other: EntrySlot<T, S>) -> Part<T, S> {
    let (one_name, other_name) = (one.name, other.name);
    let (one, other) = (one.needed_unless(other_name), other.if_given(Absent::Other(one_name)));
    Part::new(Spec::join([&one.table, &other.table]), move |node, scope| {
        if let Some(second) = node.prop(other_name).filter(|_| node.has_prop(one_name)) {
            let message = format!("`{}` can't have both `{one_name}` and `{other_name}`", node.name());
            let diag = Diag::at(Code::WrongType, second.span, message).label("one too many");
            return node.cx.fail(diag.help("keep one of them"));
        }
        one.read(node, scope)?.or(other.read(node, scope)?)
    })
}

/// What a node has for a [`EntrySlot`].
enum Given<T> {
    Nothing,
    /// The mistake is reported.
    Wrong,
    Value(T),
}

impl<T: 'static, S: 'static> EntrySlot<T, S> {
    /// What reports call a value, in place of its node's name or its kind.
    pub(crate) fn called(self, called: &'static str) -> Self {
        Self { called: Some(called), ..self }
    }

    /// Sets its text in the reference, if the field that it belongs to has several.
    pub(crate) fn about(self, about: &'static str) -> Self {
        Self { about, ..self }
    }

    /// The name that the property has in older files.
    pub(crate) fn older(self, name: &'static str) -> Self {
        let kind = self.kind.copy();
        self.older_as(name, kind)
    }

    /// Like [`EntrySlot::older`], if the older property is read in another way.
    pub(crate) fn older_as(self, name: &'static str, kind: Kind<T, S>) -> Self {
        Self { older: Some((name, kind)), ..self }
    }

    /// It is required.
    pub(crate) fn needed(self) -> Part<T, S> {
        Part::new(self.table(Absent::Mistake), move |node, scope| self.require(node, scope))
    }

    /// It is required, unless this other property is given.
    pub(crate) fn needed_unless(self, other: &'static str) -> Part<Option<T>, S> {
        Part::new(self.table(Absent::Other(other)), move |node, scope| {
            Some(if node.has_prop(other) { self.value(node, scope) } else { self.require(node, scope) })
        })
    }

    /// It is required in its node, and has this value without the node.
    pub(crate) fn without_node(self, default: &'static str) -> Part<T, S> {
        Part::new(self.table(Absent::WithoutNode(default)), move |node, scope| {
            if node.is_absent() { self.default(default, node, scope) } else { self.require(node, scope) }
        })
    }

    /// It has this value unless it is given. The default is read like a value in a file.
    pub(crate) fn or(self, default: &'static str) -> Part<T, S> {
        Part::new(self.table(Absent::Value(default)), move |node, scope| {
            self.value(node, scope).or_else(|| self.default(default, node, scope))
        })
    }

    /// It is `None` unless it is given. The words say in the reference what that means.
    pub(crate) fn optional(self, means: &'static str) -> Part<Option<T>, S> {
        self.if_given(Absent::Means(means))
    }

    /// Like [`EntrySlot::optional`], with an empty value.
    pub(crate) fn or_empty(self, means: &'static str) -> Part<T, S>
    where
        T: Default,
    {
        self.optional(means).map(Option::unwrap_or_default)
    }

    /// All further values of the node.
    pub(crate) fn several(self) -> Part<Vec<T>, S> {
        self.rest(false)
    }

    /// All further values of the node. If the node is there, it needs one.
    pub(crate) fn at_least_one(self) -> Part<Vec<T>, S> {
        self.rest(true)
    }

    fn rest(self, needs_one: bool) -> Part<Vec<T>, S> {
        Part::new(self.table(Absent::Several), move |node, scope| {
            let entries: Vec<Entry<'_>> = node.take_value().collect();
            if needs_one && entries.is_empty() {
                self.report_missing(node);
            }
            let subject = self.subject(node);
            Some(entries.iter().filter_map(|entry| (self.kind.read)(entry, &subject, scope)).collect())
        })
    }

    fn if_given(self, absent: Absent) -> Part<Option<T>, S> {
        Part::new(self.table(absent), move |node, scope| Some(self.value(node, scope)))
    }

    fn table(&self, absent: Absent) -> Spec {
        let field = |name, absent| Field { name, kind: self.kind.what.clone(), absent, about: self.about };
        let name = if absent == Absent::Several { Called::Any(self.name) } else { Called::Word(self.name) };
        let mut fields = vec![field(name, absent)];
        fields.extend(self.older.as_ref().map(|(name, _)| field(Called::Word(name), Absent::Older)));
        if self.is_prop { Spec { props: fields, ..Spec::default() } } else { Spec { args: fields, ..Spec::default() } }
    }

    fn subject(&self, node: &Node<'_>) -> String {
        let name = if self.is_prop { self.name } else { node.name() };
        self.called.map_or_else(|| format!("`{name}`"), str::to_owned)
    }

    fn given(&self, node: &Node<'_>, scope: &S) -> Given<T> {
        let own = if self.is_prop { node.prop(self.name) } else { node.take_value().next() };
        let older = self.older.as_ref().and_then(|(name, kind)| Some((node.prop(name)?, name, kind)));
        let value = match (own, older) {
            (None, None) => return Given::Nothing,
            (Some(entry), None) => (self.kind.read)(&entry, &self.subject(node), scope),
            (None, Some((entry, name, kind))) => (kind.read)(&entry, &format!("`{name}`"), scope),
            (Some(own), Some((older, ..))) => {
                node.cx.fail(duplicate("the condition", own.span, older.span, &format!("keep `{}`", self.name)))
            }
        };
        value.map_or(Given::Wrong, Given::Value)
    }

    fn value(&self, node: &Node<'_>, scope: &S) -> Option<T> {
        match self.given(node, scope) {
            Given::Value(value) => Some(value),
            Given::Nothing | Given::Wrong => None,
        }
    }

    fn require(&self, node: &Node<'_>, scope: &S) -> Option<T> {
        match self.given(node, scope) {
            Given::Value(value) => return Some(value),
            Given::Nothing => self.report_missing(node),
            Given::Wrong => {}
        }
        None
    }

    fn default(&self, written: &str, node: &Node<'_>, scope: &S) -> Option<T> {
        let value = match (written, written.parse::<i128>()) {
            ("#true" | "#false", _) => KdlValue::Bool(written == "#true"),
            // Permission bits such as 0640 are a text.
            (_, Ok(number)) if number.to_string() == written => KdlValue::Integer(number),
            _ => KdlValue::String(written.to_owned()),
        };
        let entry = Entry { cx: node.cx, raw: Raw { value: &value, repr: written }, span: node.name_span() };
        (self.kind.read)(&entry, "the default", scope)
    }

    fn report_missing(&self, node: &Node<'_>) {
        if node.is_absent() {
            return;
        }
        let (owner, name, kind) = (node.name(), self.name, self.kind.what.as_str());
        let is_text = matches!(kind, "a text" | "a template" | "an expression");
        let missing = |what: &str| Diag::at(Code::Missing, node.span(), format!("`{owner}` needs {what}"));
        node.cx.report(if self.is_prop {
            let help = match self.kind.words.as_slice() {
                [] if is_text => format!("add `{name}=\"…\"`"),
                [] => format!("add `{name}=…` with {kind}"),
                words => format!("add {name}={}", choices(words, '"')),
            };
            missing(&format!("`{name}=…`")).label(format!("`{name}` is not set")).help(help)
        } else {
            let label = if is_text { "nothing follows".to_owned() } else { format!("expected {kind}") };
            let help = format!("write {} after `{owner}`", self.called.unwrap_or(kind));
            missing(self.called.unwrap_or("a value")).label(label).help(help)
        });
    }
}
