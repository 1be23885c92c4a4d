//! `config { … }` of a role: settings that the module does not name, for the service's own file.

use crate::config::reader::Node;
use crate::config::report::duplicate;
use crate::config::values::{Free, FromKdl};
use crate::diag::{Code, Diag, Span, Spanned};
use crate::model::{FileFormat, FreeEntry, Module, Name, SecretRef, Value};
use indexmap::IndexMap;

/// Reads a block. `places` has the keys that earlier blocks set for the same hosts.
pub(crate) fn read(
    node: &Node<'_>,
    module: Option<&Module>,
    places: &mut IndexMap<String, Span>,
    entries: &mut Vec<FreeEntry>,
) {
    let children = node.children();
    node.finish();
    if let Some(module) = module.filter(|module| module.free_config.is_none()) {
        let message = format!("`{}` takes no free `config`", module.name);
        let help = "the module names no file for it (`config file=… format=…`): use its parameters";
        node.cx.report(Diag::at(Code::UnknownName, node.name_span(), message).label("not supported").help(help));
        return;
    }
    let format = module.and_then(|module| module.free_config.as_ref()).map(|free| free.format);
    for child in children {
        let Some(value) = value(&child) else { continue };
        let key = Spanned::new(child.name().to_owned(), child.name_span());
        if let Some(first) = places.get(&key.value).filter(|_| format != Some(FileFormat::KeyValue)) {
            let what = format!("the key `{}`", key.value);
            child.cx.report(duplicate(&what, key.span, *first, "keep one of them"));
            continue;
        }
        places.insert(key.value.clone(), key.span);
        entries.push(FreeEntry { key, value, host: None });
    }
}

/// The value of a setting: the arguments of its node, or the list or map in its block.
fn value(node: &Node<'_>) -> Option<Value> {
    let name = format!("`{}`", node.name());
    let given = node.arg_count() + usize::from(node.has_prop("secret"));
    let mut values: Vec<Value> = node.args::<Free>(0, &name).into_iter().map(|free| free.value.0).collect();
    let secret = node.prop::<Name>("secret");
    values.extend(secret.map(|secret| Value::Secret(SecretRef(secret.value.to_string()))));
    let is_list = node.flag("list");
    if node.has_block() {
        let block = block(node);
        node.finish();
        if given > 0 || is_list {
            let diag = Diag::at(Code::WrongType, node.name_span(), format!("{name} has a value and a block"));
            node.cx.report(diag.label("two values").help("keep one of them; a block is a list (`-`) or a map"));
            return None;
        }
        return block;
    }
    node.finish();
    if given == 0 && !is_list {
        let diag = Diag::at(Code::Missing, node.span(), format!("{name} has no value"));
        node.cx.report(diag.label("expected a value").help(format!("write {} after the name", Free::WHAT)));
        return None;
    }
    match values.len() {
        count if count != given => None,
        1 if !is_list => values.pop(),
        _ => Some(Value::List(values)),
    }
}

/// `{ - 1; - 2; }` is a list, `{ a 1; b 2; }` a map.
fn block(node: &Node<'_>) -> Option<Value> {
    let children = node.children();
    let elements = children.iter().filter(|child| child.name() == "-").count();
    if elements > 0 && elements == children.len() {
        return children.iter().map(value).collect::<Option<Vec<Value>>>().map(Value::List);
    }
    let mut places: IndexMap<&str, Span> = IndexMap::new();
    let mut map = IndexMap::new();
    for child in &children {
        if child.name() == "-" {
            let diag =
                Diag::at(Code::WrongType, child.name_span(), format!("`{}` is both a list and a map", node.name()));
            child.cx.report(
                diag.label("an element of a list").help("write `- VALUE` for each element, or a name for each value"),
            );
            return None;
        }
        if let Some(first) = places.insert(child.name(), child.name_span()) {
            let what = format!("the key `{}`", child.name());
            child.cx.report(duplicate(&what, child.name_span(), first, "keep one of them"));
            return None;
        }
        map.insert(child.name().to_owned(), value(child)?);
    }
    Some(Value::Map(map))
}
