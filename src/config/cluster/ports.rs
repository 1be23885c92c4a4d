//! The ports that an instance listens on, which follow from its parameters.

use super::named;
use crate::config::module::names::snake;
use crate::config::module::{Expr, Module, NamedNodes, Param, ParamType};
use crate::expr::{Context, ExprError};
use crate::primitives::{Name, Value, Version};
use indexmap::IndexMap;
use serde_json::{Map, Value as Json};

/// Parameters by their names in templates. A secret is only its name.
pub fn template_params(params: &IndexMap<Name, Value>) -> Map<String, Json> {
    let named =
        |(name, value): (&Name, &Value)| (snake(name.as_str()), serde_json::to_value(value).unwrap_or(Json::Null));
    params.iter().map(named).collect()
}

fn listens(when: &Expr, params: &IndexMap<Name, Value>, version: Option<&Version>) -> Result<bool, ExprError> {
    let mut names = template_params(params);
    names.insert("version".to_owned(), version.map(Version::as_str).into());
    Context::new(&names.into()).eval_bool(&when.0)
}

/// The conditions of ports that can't be evaluated. They are mistakes in the file.
pub(super) fn failing_conditions<'m>(
    module: &'m Module,
    params: &IndexMap<Name, Value>,
    version: Option<&Version>,
) -> Vec<(&'m Expr, ExprError)> {
    let with_value = module.params.iter().filter(|(name, _)| matches!(params.get(*name), Some(Value::Int(_))));
    let conditions = with_value.filter_map(|(_, param)| param.when.as_ref());
    conditions.filter_map(|when| Some((when, listens(when, params, version).err()?))).collect()
}

/// The ports that an instance listens on, by parameter. Loading refuses a declared instance with a condition that can't be
/// evaluated. For any other instance such a port counts.
pub fn ports_of(module: &Module, params: &IndexMap<Name, Value>, version: Option<&Version>) -> IndexMap<Name, u16> {
    let listens = |when: &Expr| listens(when, params, version).unwrap_or(true);
    let port = |(name, param): (&Name, &Param)| match params.get(name) {
        Some(Value::Int(number)) if param.kind == ParamType::Port && param.when.as_ref().is_none_or(listens) => {
            Some((name.clone(), u16::try_from(*number).ok()?))
        }
        _ => None,
    };
    let mut ports: IndexMap<Name, u16> =
        module.params.iter().filter(|(name, _)| !module.gives_to_exporter(name)).filter_map(port).collect();
    let mut described: Vec<u16> = ports.values().copied().collect();
    for (param, number) in ports_of_nodes(params) {
        // The first node with the port of a parameter describes that port, and is no other one.
        match described.iter().position(|port| *port == number) {
            Some(place) => _ = described.remove(place),
            None => _ = ports.insert(param, number),
        }
    }
    ports
}

/// Adds to the parameters of type `named` the nodes of ports that have none, and to each node `of`: the parameter with its
/// port. `ports` are those that the instance listens on.
pub fn with_nodes_of_ports(
    module: &Module,
    mut params: IndexMap<Name, Value>,
    ports: &IndexMap<Name, u16>,
    has_tls: bool,
) -> IndexMap<Name, Value> {
    for (param, declared) in &module.params {
        let (ParamType::Named(kind), Some(Value::List(nodes))) = (&declared.kind, params.get_mut(param)) else {
            continue;
        };
        if kind.props.keys().all(|prop| prop.as_str() != NamedNodes::PORT) {
            continue;
        }
        for (port, number) in ports {
            let Some(declared) = module.params.get(port) else { continue };
            let Some(of_port) = declared.tls_node.as_ref().filter(|_| has_tls).or(declared.node.as_ref()) else {
                continue;
            };
            let has_port = |node: &&mut Value| {
                matches!(node, Value::Map(node) if !node.contains_key(OF)
                && node.get(NamedNodes::PORT) == Some(&Value::Int(i64::from(*number))))
            };
            let of = Value::Text(snake(port.as_str()));
            if let Some(Value::Map(node)) = nodes.iter_mut().find(has_port) {
                node.insert(OF.to_owned(), of);
            } else if of_port.param == *param {
                let mut node = named::by_default(&of_port.name, kind);
                node.extend(of_port.props.iter().cloned());
                node.insert(NamedNodes::PORT.to_owned(), Value::Int(i64::from(*number)));
                node.insert(OF.to_owned(), of);
                nodes.push(Value::Map(node));
            }
        }
        for node in nodes.iter_mut() {
            if let Value::Map(node) = node {
                node.entry(OF.to_owned()).or_insert(Value::Null);
            }
        }
        nodes.sort_by(|a, b| name_of(a).cmp(name_of(b)));
    }
    params
}

/// The field of a node with the parameter that has its port.
const OF: &str = "of";

fn name_of(node: &Value) -> &str {
    match node {
        Value::Map(node) => match node.get(NamedNodes::NAME) {
            Some(Value::Text(name)) => name,
            _ => "",
        },
        _ => "",
    }
}

/// The ports of nodes with names: that of `listener "clients" port=9094` is `listener.clients`.
fn ports_of_nodes(params: &IndexMap<Name, Value>) -> Vec<(Name, u16)> {
    let nodes = params.iter().filter_map(|(name, value)| match value {
        Value::List(nodes) => Some(nodes.iter().map(move |node| (name, node))),
        _ => None,
    });
    let port = |(param, node): (&Name, &Value)| match node {
        Value::Map(node) => match (node.get(NamedNodes::NAME), node.get(NamedNodes::PORT)) {
            (Some(Value::Text(name)), Some(Value::Int(port))) => {
                Some((Name::new(&format!("{param}.{name}")).ok()?, u16::try_from(*port).ok()?))
            }
            _ => None,
        },
        _ => None,
    };
    nodes.flatten().filter_map(port).collect()
}
