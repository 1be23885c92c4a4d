//! `config { … }` of a role: settings that the module does not name, for the service's own file.

use crate::config::module::{FileFormat, FreeEntry, Module};
use crate::config::read::report::duplicate;
use crate::config::read::values::FromKdl;
use crate::config::read::{Cx, Node, Part, any_child, arg, child, flag, name, node, of, parts, prop};
use crate::diag::{Code, Diag, Span, Spanned};
use crate::primitives::{Name, SecretRef, Value};
use indexmap::IndexMap;
use std::sync::LazyLock;

/// The name of an element of a list.
const ELEMENT: &str = "-";

node! {
    /// A setting, an element of a list or a name of a map, without its block.
    struct SettingNode in () {
        /// Its value; several make a list.
        values: Vec<Value> = arg("VALUE", of()).several(),
        /// The secret that supplies the last value.
        secret: Option<Name> = prop("secret", name().is("the name of a declared secret")).optional("none"),
        /// Write a list, even with one value or none.
        is_list: bool = flag("list"),
    }
}

/// A setting. Lists and maps nest to any depth, so their nodes are read as settings too. The table shows two levels.
static SETTING: LazyLock<Part<Value, ()>> = LazyLock::new(|| {
    let names =
        || any_child("NAME", SettingNode::parts()).many().about("A name of a map, in the lists and maps of its file.");
    let element = parts! { own = SettingNode::parts(), names = names(), => (own, names) };
    let elements =
        child(ELEMENT, element).many().about("An element of a list, if one of them is a secret, a list or a map.");
    let setting =
        parts! { own = SettingNode::parts(), _elements = elements.listed(), _names = names().listed(), => own };
    setting.and_then(|setting, node, ()| setting.value(node))
});

/// The block of `config`.
pub(super) fn free_entries<S: 'static>() -> Part<Vec<FreeEntry>, S> {
    let entry = Part::new(SETTING.table.clone(), |node, _: &S| {
        let key = Spanned::new(node.name().to_owned(), node.name_span());
        Some(FreeEntry { key, value: SETTING.read(node, &())?, host: None })
    });
    let about =
        "A setting; dots separate the parts of its name. Repeat the node for a directive that the file repeats.";
    any_child("KEY", entry).many().about(about)
}

/// Reports keys that are set twice for the same hosts, unless the module's file repeats its directives.
pub(super) fn check_keys<'a>(entries: impl Iterator<Item = &'a FreeEntry>, module: Option<&Module>, cx: &Cx) {
    if module.and_then(|module| module.free_config.as_ref()).is_some_and(|free| free.format == FileFormat::KeyValue) {
        return;
    }
    let mut places: IndexMap<&str, Span> = IndexMap::new();
    for FreeEntry { key, .. } in entries {
        let first = *places.entry(key).or_insert(key.span);
        if first != key.span {
            cx.report(duplicate(&format!("the key `{key}`"), key.span, first, "keep one of them"));
        }
    }
}

impl SettingNode {
    /// The values of the node, or the list or map in its block.
    fn value(mut self, node: &Node<'_>) -> Option<Value> {
        let has_value = node.values().next().is_some() || node.has_prop("secret") || self.is_list;
        self.values.extend(self.secret.map(|secret| Value::Secret(SecretRef(secret.to_string()))));
        match (has_value, node.has_block()) {
            (true, false) if self.values.len() == 1 && !self.is_list => self.values.pop(),
            (true, false) => Some(Value::List(self.values)),
            (false, true) => block(node),
            (true, true) => {
                let message = format!("`{}` has a value and a block", node.name());
                let diag = Diag::at(Code::WrongType, node.name_span(), message).label("two values");
                node.cx.fail(diag.help("keep one of them; a block is a list (`-`) or a map"))
            }
            (false, false) => {
                let diag = Diag::at(Code::Missing, node.span(), format!("`{}` has no value", node.name()));
                node.cx.fail(diag.label("expected a value").help(format!("write {} after the name", Value::WHAT)))
            }
        }
    }
}

/// `{ - 1; - 2; }` is a list, `{ a 1; b 2; }` a map.
fn block(node: &Node<'_>) -> Option<Value> {
    let children = node.children();
    if !children.is_empty() && children.iter().all(|child| child.name() == ELEMENT) {
        return children.iter().map(|child| SETTING.read_whole(child, &())).collect::<Option<_>>().map(Value::List);
    }
    let mut places: IndexMap<&str, Span> = IndexMap::new();
    let mut map = IndexMap::new();
    for child in &children {
        if child.name() == ELEMENT {
            let message = format!("`{}` is both a list and a map", node.name());
            let diag = Diag::at(Code::WrongType, child.name_span(), message).label("an element of a list");
            return node.cx.fail(diag.help("write `- VALUE` for each element, or a name for each value"));
        }
        if let Some(first) = places.insert(child.name(), child.name_span()) {
            let what = format!("the key `{}`", child.name());
            return node.cx.fail(duplicate(&what, child.name_span(), first, "keep one of them"));
        }
        map.insert(child.name().to_owned(), SETTING.read_whole(child, &())?);
    }
    Some(Value::Map(map))
}
