//! Nodes of a role that have names of their own, for parameters of type `named`: `listener "clients" port=9094`.

use super::role::NamedNode;
use crate::config::module::names::snake;
use crate::config::module::{NamedNodes, Param, param_values};
use crate::config::read::report::duplicate;
use crate::config::read::values::FromKdl;
use crate::config::read::{Node, arg, name, text};
use crate::diag::{Code, Diag, Span, Spanned};
use crate::primitives::{Name, Value};
use indexmap::IndexMap;

/// Reads a node. `places` has the nodes that were read before for the same hosts.
pub(super) fn named_node(
    node: &Node<'_>,
    param: &Name,
    nodes: &NamedNodes,
    places: &mut IndexMap<String, Span>,
) -> Option<NamedNode> {
    let name = own_name(node, nodes);
    let (mut given, mut settings) = (IndexMap::new(), IndexMap::new());
    let is_setting = |key: &str| nodes.settings && key.contains('.');
    let known: Vec<&str> = nodes.props.keys().map(Name::as_str).collect();
    node.takes_values(1);
    node.takes_props(&known, |key| known.contains(&key) || is_setting(key));
    node.takes_no_block();
    for (key, entry) in node.props() {
        let subject = format!("`{key}`");
        if let Some(param) = declared(nodes, &key) {
            let value = entry.read(&subject, |raw| param_values::property(raw, &param.kind));
            given.extend(value.map(|value| (snake(&key), value.value)));
        } else if is_setting(&key) {
            settings.extend(entry.read(&subject, Value::from_kdl).map(|value| (key.to_string(), value.value)));
        }
    }
    for (key, declared) in &nodes.props {
        let is_needed = declared.default.is_none() && !declared.optional;
        if is_needed && !node.has_prop(key.as_str()) {
            let diag = Diag::at(Code::Missing, node.span(), format!("`{param}` needs `{key}=…`"));
            let help = format!("add `{key}=…` with {}", param_values::what(&declared.kind));
            node.cx.report(diag.label(format!("`{key}` is not set")).help(help));
        }
    }
    let name = name?;
    let mut value = by_default(&name.value, nodes);
    value.extend(given);
    value.extend(nodes.settings.then(|| (NamedNodes::SETTINGS.to_owned(), Value::Map(settings))));
    let named = NamedNode { param: param.clone(), name: Spanned::new(name.value, node.span()), value, host: None };
    if let Some(first) = places.get(&named.says()) {
        let what = format!("`{}`", named.says());
        node.cx.report(duplicate(&what, node.span(), *first, "keep one of them, or rename one"));
        return None;
    }
    places.insert(named.says(), node.span());
    Some(named)
}

/// A node without properties, as templates see it.
pub(super) fn by_default(name: &str, nodes: &NamedNodes) -> IndexMap<String, Value> {
    let value = |param: &Param| param.default.clone().unwrap_or(Value::Null);
    let props = nodes.props.iter().map(|(key, param)| (snake(key.as_str()), value(param)));
    [(NamedNodes::NAME.to_owned(), Value::Text(name.to_owned()))].into_iter().chain(props).collect()
}

fn declared<'n>(nodes: &'n NamedNodes, key: &str) -> Option<&'n Param> {
    nodes.props.iter().find(|(name, _)| name.as_str() == key).map(|(_, param)| param)
}

/// The node's name. One with a port becomes part of names on hosts.
fn own_name(node: &Node<'_>, nodes: &NamedNodes) -> Option<Spanned<String>> {
    if declared(nodes, NamedNodes::PORT).is_some() {
        return arg("NAME", name().map(String::from).spanned()).needed().read(node, &());
    }
    let name = arg("NAME", text().is("a name").spanned()).needed().read(node, &())?;
    if name.value.trim().is_empty() {
        let diag = Diag::at(Code::BadName, name.span, format!("the name of `{}` is empty", node.name()));
        node.cx.report(diag.label("expected a name").help(format!("write it in quotes: {} \"…\"", node.name())));
        return None;
    }
    Some(name)
}
