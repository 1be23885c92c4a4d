//! Nodes of a role that have names of their own, for parameters of type `named`: `listener "clients" port=9094`.

use crate::config::module::snake;
use crate::config::reader::Node;
use crate::config::report::{duplicate, unknown_name};
use crate::config::typed;
use crate::config::values::{Free, FromKdl, Raw};
use crate::diag::{Code, Diag, Span, Spanned};
use crate::model::{Module, Name, NamedNode, NamedNodes, Param, ParamType, Value};
use indexmap::IndexMap;

/// The parameter of type `named` that a node of a role is about.
pub(crate) fn param_of<'m>(node: &Node<'_>, module: Option<&'m Module>) -> Option<(&'m Name, &'m NamedNodes)> {
    let (name, param) = module?.params.iter().find(|(name, _)| name.as_str() == node.name())?;
    match &param.kind {
        ParamType::Named(nodes) => Some((name, nodes)),
        _ => None,
    }
}

/// Reads a node. `places` has the nodes that were read before for the same hosts.
pub(crate) fn read(
    node: &Node<'_>,
    param: &Name,
    nodes: &NamedNodes,
    places: &mut IndexMap<String, Span>,
) -> Option<NamedNode> {
    let name = name(node, nodes);
    let (mut given, mut settings) = (IndexMap::new(), IndexMap::new());
    let is_setting = |key: &str| nodes.settings && key.contains('.');
    let read = |key: &str, raw: &Raw<'_>| match prop(nodes, key) {
        Some(param) => typed::property(raw, &param.kind).map(Some),
        None if is_setting(key) => Free::from_kdl(raw).map(|free| Some(free.0)),
        None => Ok(None),
    };
    for (key, value) in node.props_with(read) {
        match value.value {
            Some(value) if prop(nodes, &key).is_some() => _ = given.insert(snake(&key), value),
            Some(value) => _ = settings.insert(key.value, value),
            None => {
                let known: Vec<&str> = nodes.props.keys().map(Name::as_str).collect();
                let message = format!("`{param}` has no property `{}`", key.value);
                node.cx.report(unknown_name(message, key.span, &key, &known));
            }
        }
    }
    for (key, declared) in &nodes.props {
        let is_needed = declared.default.is_none() && !declared.optional;
        if is_needed && !node.has_prop(key.as_str()) {
            let diag = Diag::at(Code::Missing, node.span(), format!("`{param}` needs `{key}=…`"));
            let help = format!("add `{key}=…` with {}", typed::what(&declared.kind));
            node.cx.report(diag.label(format!("`{key}` is not set")).help(help));
        }
    }
    node.finish();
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
pub(crate) fn by_default(name: &str, nodes: &NamedNodes) -> IndexMap<String, Value> {
    let value = |param: &Param| param.default.clone().unwrap_or(Value::Null);
    let props = nodes.props.iter().map(|(key, param)| (snake(key.as_str()), value(param)));
    [(NamedNodes::NAME.to_owned(), Value::Text(name.to_owned()))].into_iter().chain(props).collect()
}

fn prop<'n>(nodes: &'n NamedNodes, key: &str) -> Option<&'n Param> {
    nodes.props.iter().find(|(name, _)| name.as_str() == key).map(|(_, param)| param)
}

/// The node's name. One with a port becomes part of names on hosts.
fn name(node: &Node<'_>, nodes: &NamedNodes) -> Option<Spanned<String>> {
    if prop(nodes, NamedNodes::PORT).is_some() {
        return node.arg::<Name>(0, "a name").map(|name| name.map(|name| name.to_string()));
    }
    let name = node.arg::<String>(0, "a name")?;
    if name.value.trim().is_empty() {
        let diag = Diag::at(Code::BadName, name.span, format!("the name of `{}` is empty", node.name()));
        node.cx.report(diag.label("expected a name").help(format!("write it in quotes: {} \"…\"", node.name())));
        return None;
    }
    Some(name)
}
