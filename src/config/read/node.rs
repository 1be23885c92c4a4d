//! A KDL node with its file, and the collector of mistakes.

use super::report::{duplicate, unknown_name};
use super::table::{Absent, Spec, Times};
use super::values::{ExpectedValue, Raw, found};
use crate::diag::{Code, Diag, Diagnostics, SourceId, Span, Spanned, nearest};
use crate::syntax;
use indexmap::IndexMap;
use kdl::{KdlDocument, KdlEntry, KdlNode};
use std::cell::{Cell, RefCell};
use std::rc::Rc;

/// Limit of one KDL file, in bytes. Real ones have some kilobytes; the limit bounds time and memory.
pub(crate) const MOST_BYTES: u64 = 4 * 1024 * 1024;
/// Limit of reported mistakes: enough to work on, and a bound for hostile input.
const MOST_DIAGNOSTICS: usize = 200;

/// Collects the mistakes of a run. Its clones share them.
#[derive(Debug, Clone, Default)]
pub(crate) struct Cx {
    diagnostics: Rc<RefCell<Diagnostics>>,
    /// The files that were parsed, to find places inside their texts.
    files: Rc<RefCell<Vec<(SourceId, String)>>>,
}

impl Cx {
    pub(crate) fn report(&self, diag: Diag) {
        let mut diagnostics = self.diagnostics.borrow_mut();
        if diagnostics.len() < MOST_DIAGNOSTICS {
            diagnostics.push(diag);
        }
    }

    /// Reports a mistake after which there is no value.
    pub(crate) fn fail<T>(&self, diag: Diag) -> Option<T> {
        self.report(diag);
        None
    }

    /// Parses a text. `None` if it is not KDL; the mistakes are reported.
    pub(crate) fn parse(&self, name: &str, text: &str, source: SourceId) -> Option<KdlDocument> {
        self.files.borrow_mut().push((source, text.to_owned()));
        let parsed = syntax::parse(name, text, source, Code::Syntax);
        parsed.map_err(|found| found.into_iter().for_each(|diag| self.report(diag))).ok()
    }

    /// The text of a parsed file at a place.
    pub(crate) fn written(&self, place: Span) -> Option<String> {
        let files = self.files.borrow();
        let (_, text) = files.iter().find(|(source, _)| *source == place.source)?;
        text.get(place.start..place.start + place.len).map(str::to_owned)
    }

    pub(crate) fn count(&self) -> usize {
        self.diagnostics.borrow().len()
    }

    pub(crate) fn into_diagnostics(self) -> Diagnostics {
        self.diagnostics.take().sorted()
    }
}

/// Decodes UTF-8. Reports the first invalid byte.
pub(crate) fn utf8(path: &str, bytes: &[u8], from: Option<Span>, cx: &Cx) -> Option<String> {
    let valid = match std::str::from_utf8(bytes) {
        Ok(text) => return Some(text.to_owned()),
        Err(bad) => bad.valid_up_to(),
    };
    let line = bytes[..valid].split(|byte| *byte == b'\n').count();
    let message = format!("`{path}` is not UTF-8: line {line} has invalid bytes");
    let diag = match from {
        Some(span) => Diag::at(Code::Unreadable, span, message).label("this file"),
        None => Diag::nowhere(Code::Unreadable, message),
    };
    cx.fail(diag.help(format!("save the file as UTF-8; the first bad byte is byte {}", valid + 1)))
}

/// A value or a property as it stands in a file.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Entry<'a> {
    pub(crate) cx: &'a Cx,
    pub(crate) raw: Raw<'a>,
    /// The place of the value alone.
    pub(crate) span: Span,
}

impl Entry<'_> {
    /// Reads the value. A report calls it `subject`.
    pub(crate) fn read<T>(
        &self,
        subject: &str,
        read: impl FnOnce(&Raw<'_>) -> Result<T, ExpectedValue>,
    ) -> Option<Spanned<T>> {
        match read(&self.raw) {
            Ok(value) => Some(Spanned::new(value, self.span)),
            Err(expected) => {
                self.cx.fail(expected.report(self.span, format!("{subject} can't be {}", found(&self.raw))))
            }
        }
    }
}

/// A node with its file.
#[derive(Debug, Clone)]
pub(crate) struct Node<'a> {
    pub(crate) cx: &'a Cx,
    /// `None` for the top of a file, and for a node that the file does not have.
    kdl: Option<&'a KdlNode>,
    name_span: Span,
    /// The nodes that stand for its block, if several files contribute to it.
    block: Option<Rc<[Self]>>,
    values_taken: Cell<usize>,
    has_unknown_children: Cell<bool>,
}

impl<'a> Node<'a> {
    pub(crate) fn new(cx: &'a Cx, source: SourceId, kdl: &'a KdlNode) -> Self {
        Self { kdl: Some(kdl), ..Self::absent(cx, span_in(source, kdl.name().span())) }
    }

    /// Stands for a node that the file does not have. Its defaults get this place.
    pub(crate) fn absent(cx: &'a Cx, name_span: Span) -> Self {
        Self { cx, kdl: None, name_span, block: None, values_taken: Cell::new(0), has_unknown_children: false.into() }
    }

    /// The top of a file, as a node without a name.
    pub(crate) fn top(cx: &'a Cx, nodes: Vec<Self>) -> Self {
        Self::absent(cx, Span::default()).with_block(nodes)
    }

    /// The top of a parsed file.
    pub(crate) fn of_file(cx: &'a Cx, source: SourceId, document: &'a KdlDocument) -> Self {
        Self::top(cx, document.nodes().iter().map(|kdl| Self::new(cx, source, kdl)).collect())
    }

    /// The same node with these children in place of its own.
    pub(crate) fn with_block(&self, nodes: Vec<Self>) -> Self {
        Self { block: Some(nodes.into()), ..self.clone() }
    }

    /// The same node with more children, from another file. If one of the two files has a section, a node with a block and
    /// nothing else that may occur once, its content is added to the node of the same name in the other.
    pub(crate) fn joined(&self, others: Vec<Self>, table: &Spec) -> Self {
        let is_section = |node: &Self| {
            let is_single = table.child(node.name()).is_some_and(|spec| spec.times == Times::Once);
            is_single && node.entries().is_empty() && node.has_block()
        };
        let mut children = self.children();
        for other in others {
            let is_same = |own: &&mut Self| own.name() == other.name() && (is_section(own) || is_section(&other));
            match children.iter_mut().find(is_same) {
                Some(own) if is_section(&other) => *own = own.with_block([own.children(), other.children()].concat()),
                Some(own) => *own = other.with_block([other.children(), own.children()].concat()),
                None => children.push(other),
            }
        }
        self.with_block(children)
    }

    pub(crate) fn is_absent(&self) -> bool {
        self.kdl.is_none() && self.block.is_none()
    }

    pub(crate) fn name(&self) -> &'a str {
        self.kdl.map_or("", |kdl| kdl.name().value())
    }

    pub(crate) const fn name_span(&self) -> Span {
        self.name_span
    }

    /// The place of name, values and properties, without the block.
    pub(crate) fn span(&self) -> Span {
        let end = self.entries().last().map(|entry| entry.span().offset() + entry.span().len());
        end.map_or(self.name_span, |end| Span { len: end.saturating_sub(self.name_span.start), ..self.name_span })
    }

    /// The node's text in the file.
    pub(crate) fn text(&self) -> String {
        self.kdl.map_or_default(ToString::to_string).trim().trim_end_matches(';').trim_end().to_owned()
    }

    fn entries(&self) -> &'a [KdlEntry] {
        self.kdl.map_or(&[], KdlNode::entries)
    }

    fn place(&self, span: miette::SourceSpan) -> Span {
        span_in(self.name_span.source, span)
    }

    fn entry(&self, entry: &'a KdlEntry) -> Entry<'a> {
        let (whole, repr) = (self.place(entry.span()), entry.format().map(|format| format.value_repr.as_str()));
        let len = repr.map_or(whole.len, |repr| repr.len().min(whole.len));
        let span = Span { start: whole.start + whole.len - len, len, ..whole };
        Entry { cx: self.cx, raw: Raw { value: entry.value(), repr: repr.unwrap_or_default() }, span }
    }

    /// Its values, in order.
    pub(crate) fn values(&self) -> impl Iterator<Item = Entry<'a>> + '_ {
        self.entries().iter().filter(|entry| entry.name().is_none()).map(|entry| self.entry(entry))
    }

    /// Its values from the first one that no part has taken. Takes one of them.
    pub(super) fn take_value(&self) -> impl Iterator<Item = Entry<'a>> + '_ {
        self.values().skip(self.values_taken.replace(self.values_taken.get() + 1))
    }

    /// Its first value, if that is a text.
    pub(crate) fn first_text(&self) -> Option<&'a str> {
        self.values().next()?.raw.value.as_string()
    }

    /// Its properties, in order.
    pub(crate) fn props(&self) -> impl Iterator<Item = (Spanned<&'a str>, Entry<'a>)> + '_ {
        self.entries().iter().filter_map(|entry| {
            let name = entry.name()?;
            Some((Spanned::new(name.value(), self.place(name.span())), self.entry(entry)))
        })
    }

    /// A property, valid or not.
    pub(crate) fn prop(&self, name: &str) -> Option<Entry<'a>> {
        self.props().filter(|(own, _)| own.value == name).last().map(|(_, entry)| entry)
    }

    pub(crate) fn has_prop(&self, name: &str) -> bool {
        self.prop(name).is_some()
    }

    pub(crate) fn has_block(&self) -> bool {
        self.kdl.is_some_and(|kdl| kdl.children().is_some())
    }

    /// The nodes in its block, in order.
    pub(crate) fn children(&self) -> Vec<Self> {
        if let Some(block) = &self.block {
            return block.to_vec();
        }
        let own = self.kdl.and_then(KdlNode::children).map_or(&[][..], KdlDocument::nodes);
        own.iter().map(|kdl| Self::new(self.cx, self.name_span.source, kdl)).collect()
    }

    /// Reports the children that the table does not have. `place` is a phrase such as "at the top of the file".
    pub(crate) fn check_children(&self, table: &Spec, place: &str) {
        let common_kind = table.block.iter().map(|spec| spec.kind_of).min().flatten();
        for child in self.children().iter().filter(|child| table.child(child.name()).is_none()) {
            self.has_unknown_children.set(true);
            let message = match common_kind {
                Some(kind) => format!("`{}` is not a kind of {kind}", child.name()),
                None => format!("`{}` is not known {place}", child.name()),
            };
            self.cx.report(unknown_name(message, child.name_span, child.name(), &table.words().collect::<Vec<_>>()));
        }
    }

    /// Whether [`Node::check_children`] has reported one.
    pub(crate) fn has_unknown_children(&self) -> bool {
        self.has_unknown_children.get()
    }

    /// Whether an unknown child most likely means this word. Then the word must not be reported as missing, too.
    pub(crate) fn misspells(&self, word: &str, table: &Spec) -> bool {
        let means_it = |name| table.child(name).is_none() && nearest(name, table.words()) == Some(word);
        self.children().iter().map(Self::name).any(means_it)
    }

    /// Reports the values, properties and block that the table does not have.
    pub(crate) fn check_entries(&self, table: &Spec) {
        if table.args.iter().all(|field| field.absent != Absent::Several) {
            self.takes_values(table.args.len());
        }
        let known: Vec<&str> = table.fields().filter_map(|field| field.name.word()).collect();
        self.takes_props(&known, |name| table.props.iter().any(|field| field.name.fits(name)));
        if table.block.is_empty() {
            self.takes_no_block();
        }
    }

    /// Reports the values after the first `most`.
    pub(crate) fn takes_values(&self, most: usize) {
        for entry in self.entries().iter().filter(|entry| entry.name().is_none()).skip(most) {
            let values = match most {
                0 => "no value".to_owned(),
                1 => "one value".to_owned(),
                more => format!("{more} values"),
            };
            let message =
                format!("`{}` takes {values}, {} is one too many", self.name(), found(&self.entry(entry).raw));
            let diag = Diag::at(Code::UnknownName, self.place(entry.span()), message).label("not expected here");
            self.cx.report(diag.help("remove it"));
        }
    }

    /// Reports properties that are not accepted, or given twice. The report suggests one of `known`.
    pub(crate) fn takes_props(&self, known: &[&str], accepts: impl Fn(&str) -> bool) {
        for (name, _) in self.props().filter(|(name, _)| !accepts(name)) {
            let message = format!("`{}` has no property `{name}`", self.name());
            self.cx.report(unknown_name(message, name.span, &name, known));
        }
        let mut seen: IndexMap<&str, Span> = IndexMap::new();
        for entry in self.entries() {
            let Some(name) = entry.name().map(kdl::KdlIdentifier::value) else { continue };
            let span = self.place(entry.span());
            let first = *seen.entry(name).or_insert(span);
            if first != span {
                self.cx.report(duplicate(&format!("the property `{name}`"), span, first, "remove one of them"));
            }
        }
    }

    /// Reports a block.
    pub(crate) fn takes_no_block(&self) {
        if self.has_block() || self.block.is_some() {
            let span = self.children().first().map_or(self.name_span, Self::name_span);
            let diag = Diag::at(Code::UnknownName, span, format!("`{}` takes no block", self.name()));
            self.cx.report(diag.label("not expected here").help("remove the block"));
        }
    }

    /// Reports a property that its node can have, but not `here`: a phrase such as "for the type map".
    pub(crate) fn takes_no_prop(&self, name: &str, here: &str) {
        if let Some(entry) = self.prop(name) {
            let diag = Diag::at(Code::UnknownName, entry.span, format!("`{name}` has no meaning {here}"));
            self.cx.report(diag.label("not expected here").help("remove it"));
        }
    }
}

fn span_in(source: SourceId, span: miette::SourceSpan) -> Span {
    Span { source, start: span.offset(), len: span.len() }
}
