//! `params`: the parameters that a module declares.

use super::names::{self, snake};
use super::param_types::{NamedNodes, NodeOfPort, Param, ParamType, SizeUnit};
use super::param_values;
use super::texts::Expr;
use crate::config::read::report::suggest;
use crate::config::read::values::{ExpectedValue, FromKdl, Raw};
use crate::config::read::{
    Cx, Kind, Node, Part, Unread, any_child, child, choices, flag, later, node, node_name, of, one_of, parts, prop,
    text, unread, word_list,
};
use crate::diag::{Code, Diag, Spanned};
use crate::primitives::{Name, Value};
use indexmap::IndexMap;

/// Words in a role that can't be names of parameters.
pub(crate) const RESERVED: &[&str] = &["version", "config", "on", "adopt"];

const TYPES: &[&str] = &[
    "bool", "duration", "enum", "file", "files", "int", "list", "map", "named", "path", "port", "secret", "size",
    "text", "version",
];

node! {
    /// A parameter as it is written. Most properties belong to one type.
    struct ParamNode(properties: Part<IndexMap<Name, Param>, ()>) in () {
        /// The type of its value.
        kind: Spanned<String> = prop("type", text().is(&choices(TYPES, '`')).spanned()).needed(),
        /// Its value if the role has none.
        default: Option<Unread> =
            prop("default", unread("a value of the type")).optional("it must be set, or is optional"),
        /// It may be absent, and is `none` in templates then.
        optional: bool = flag("optional"),
        /// The words of an enum or a list.
        words: Vec<String> = prop("of", word_list("words separated by blanks")).or_empty("any"),
        /// The smallest value of an int.
        min: Option<i64> = prop("min", of()).optional("none"),
        /// The largest value of an int.
        max: Option<i64> = prop("max", of()).optional("none"),
        /// The unit of a size. The value is a whole number of KiB or MiB then.
        unit: SizeUnit = prop("unit", one_of(&[("k", SizeUnit::Kib), ("m", SizeUnit::Mib)])).or_empty("bytes"),
        // It is checked when all names of the module are known.
        /// Whether an instance listens on a port, over the parameters and `version`. Otherwise no probe is sent there.
        when: Option<Expr> = prop("when", text().is("an expression").spanned().map(Expr)).optional("always"),
        /// The node with this port, if the role has none. Each node has `of`, the parameter with its port.
        node: Option<NodeOfPort> = prop("node", node_of_port()).optional("none"),
        /// The same for a role with `tls`. Words such as `protocol=ssl` after the name are its properties.
        tls_node: Option<NodeOfPort> = prop("tls-node", node_of_port()).optional("`node`"),
        /// What it does, for `esplan explain`.
        doc: String = prop("doc", text()).or_empty("none"),
        /// Nodes of type `named` also take settings of the service as properties; each has a dot in its name.
        settings: bool = flag("settings"),
        /// A node of type `named` counts for all roles of its service. Its `declared_here` is true in the role that has it.
        shared: bool = flag("shared"),
        /// A property of the nodes of type `named`. It takes what a parameter takes.
        properties: IndexMap<Name, Param> = properties,
    }
}

/// The properties that only some types have.
const PROPERTIES_OF_TYPES: &[(&str, &[&str])] = &[
    ("of", &["enum", "list"]),
    ("min", &["int"]),
    ("max", &["int"]),
    ("unit", &["size"]),
    ("when", &["port"]),
    ("node", &["port"]),
    ("tls-node", &["port"]),
    ("settings", &["named"]),
    ("shared", &["named"]),
];

fn param(properties: Part<IndexMap<Name, Param>, ()>) -> Part<Param, ()> {
    ParamNode::parts(properties).and_then(|written, node, ()| written.param(node))
}

impl ParamNode {
    fn param(self, node: &Node<'_>) -> Option<Param> {
        let word = self.kind.as_str();
        for (name, _) in PROPERTIES_OF_TYPES.iter().filter(|(_, types)| !types.contains(&word)) {
            node.takes_no_prop(name, &format!("for the type {word}"));
        }
        let kind = match word {
            "bool" => ParamType::Bool,
            "duration" => ParamType::Duration,
            "enum" if self.words.is_empty() => {
                let diag = Diag::at(Code::Missing, node.span(), format!("`{}` needs `of=…`", node.name()));
                let help = "list the words, separated by blanks: of=\"info warn\"";
                return node.cx.fail(diag.label("an enum without words").help(help));
            }
            "enum" => ParamType::Enum(self.words),
            "file" => ParamType::File,
            "files" => ParamType::Files,
            "int" => ParamType::Int { min: self.min, max: self.max },
            "list" => ParamType::List(self.words),
            "map" => ParamType::Map,
            "named" => {
                ParamType::Named(NamedNodes { props: self.properties, settings: self.settings, shared: self.shared })
            }
            "path" => ParamType::Path,
            "port" => ParamType::Port,
            "secret" => ParamType::Secret,
            "size" => ParamType::Size { unit: self.unit },
            "text" => ParamType::Text,
            "version" => ParamType::Version,
            other => {
                let diag = Diag::at(Code::WrongType, self.kind.span, format!("there is no type `{other}`"));
                return node.cx.fail(suggest(diag, other, TYPES, "not a type"));
            }
        };
        let empty = match kind {
            ParamType::Map | ParamType::Files if !self.optional => Some(Value::Map(IndexMap::new())),
            ParamType::Named(_) => Some(Value::List(Vec::new())),
            _ => None,
        };
        let default = self.default.and_then(|given| given.read(node.cx, |raw| default(raw, &kind))).or(empty);
        let Self { optional, when, node: node_of_port, tls_node, doc, .. } = self;
        Some(Param { kind, default, optional, when, node: node_of_port, tls_node, doc, span: node.span() })
    }
}

fn default(raw: &Raw<'_>, kind: &ParamType) -> Result<Value, ExpectedValue> {
    match kind {
        ParamType::Files => Err(ExpectedValue::new("no default: there are no files unless a role names them")),
        ParamType::Map => Err(ExpectedValue::new("no default: a map is empty unless a role fills it")),
        ParamType::Secret => Err(ExpectedValue::new("no default for a secret").help("use optional=#true")),
        ParamType::File => Err(ExpectedValue::new("no default for a file").help("use optional=#true")),
        ParamType::Named(_) => Err(ExpectedValue::new("no default: there are no nodes unless a role has some")),
        _ => param_values::property(raw, kind),
    }
}

/// The node `params`.
pub(super) fn params_section() -> Part<IndexMap<Name, Param>, ()> {
    let param = parts! {
        name = node_name().and_then(|name, node, ()| param_name(&name, node.cx)),
        param = param(properties()).check(|param, node, ()| only_named_has_block(param, node)),
        => (name, param)
    };
    let params = any_child("PARAMETER", param).unique("the parameter", "keep one of them").many();
    let params = params.about("A parameter. Without a default and not optional, every role must set it.");
    child("params", params.and_then(|params, node, ()| Some(distinct_in_templates(params, node.cx)))).or_empty()
}

fn only_named_has_block(param: &Param, node: &Node<'_>) {
    if !matches!(param.kind, ParamType::Named(_)) {
        node.takes_no_block();
    }
}

fn param_name(name: &Spanned<String>, cx: &Cx) -> Option<Spanned<Name>> {
    let refuse = |message: String, label: &str, help: &str| {
        cx.fail(Diag::at(Code::BadName, name.span, message).label(label).help(help))
    };
    let Some(valid) = Name::new(name).ok().filter(|_| name.starts_with(|c: char| c.is_ascii_lowercase())) else {
        let label = "expected lowercase letters, digits and '-', and a letter first";
        return refuse(format!("`{name}` can't be a parameter's name"), label, "such as `heap` or `http-port`");
    };
    if RESERVED.contains(&name.as_str()) {
        let help = format!("choose another name for the parameter, such as `own-{name}`");
        return refuse(format!("`{name}` has another meaning in a role"), "expected another name", &help);
    }
    let snake = snake(name);
    if names::INSTANCE.contains(&snake.as_str()) || names::ANSWER.contains(&snake.as_str()) {
        let help = "choose another name; `esplan manual module-expressions` lists the variables";
        return refuse(format!("templates already have a variable `{snake}`"), "expected another name", help);
    }
    Some(Spanned::new(valid, name.span))
}

/// Leaves out and reports parameters that have the name of an earlier one in templates.
fn distinct_in_templates(params: Vec<(Spanned<Name>, Param)>, cx: &Cx) -> IndexMap<Name, Param> {
    let mut seen: IndexMap<String, Spanned<Name>> = IndexMap::new();
    let mut distinct = IndexMap::new();
    for (name, param) in params {
        let snake = snake(name.as_str());
        if let Some(first) = seen.get(&snake) {
            let message = format!("`{first}` and `{name}` are both `{snake}` in templates");
            let other = Diag::at(Code::BadName, first.span, "the other one").label(format!("`{snake}` in templates"));
            let diag = Diag::at(Code::BadName, name.span, message).label(format!("`{snake}` in templates, too"));
            cx.report(diag.help("rename one of them").also(other));
            continue;
        }
        distinct.insert(name.value.clone(), param);
        seen.insert(snake, name);
    }
    distinct
}

/// The properties of the nodes of a parameter of type `named`.
fn properties() -> Part<IndexMap<Name, Param>, ()> {
    let property = parts! {
        name = node_name().and_then(|name, node, ()| property_name(&name, node.cx)),
        property = param(later()).check(|property, node, ()| has_single_values(property, node)),
        => (name, property)
    };
    any_child("PROPERTY", property).unique_node("the property", "keep one of them").many().collect()
}

fn property_name(name: &Spanned<String>, cx: &Cx) -> Option<Name> {
    Name::new(name).ok().filter(|_| ![NamedNodes::NAME, NamedNodes::SETTINGS].contains(&name.as_str())).or_else(|| {
        let diag = Diag::at(Code::BadName, name.span, format!("`{name}` can't be the name of a property"));
        cx.fail(diag.label("expected another name").help("use lowercase letters, digits and `-`, such as `port`"))
    })
}

fn has_single_values(property: &Param, node: &Node<'_>) {
    if matches!(property.kind, ParamType::Map | ParamType::File | ParamType::Files | ParamType::Named(_)) {
        let message = format!("`{}` has a type that is not for properties", node.name());
        let diag = Diag::at(Code::WrongType, node.span(), message).label("expected a type of single values");
        node.cx.report(diag.help("use a parameter of its own for it"));
    }
}

/// `node="listener plaintext"`.
fn node_of_port() -> Kind<NodeOfPort, ()> {
    const WHAT: &str = "a parameter of type `named`, and a name";
    Kind::new(WHAT, |raw| {
        let text = String::from_kdl(raw)?;
        let mut words = text.split_whitespace();
        let [param, name] = [words.next(), words.next()].map(|word| Name::new(word?).ok());
        let prop = |word: &str| word.split_once('=').map(|(key, value)| (snake(key), Value::Text(value.to_owned())));
        match (param, name, words.map(prop).collect()) {
            (Some(param), Some(name), Some(props)) => Ok(NodeOfPort { param, name: name.to_string(), props }),
            _ => Err(ExpectedValue::new(WHAT).help("such as node=\"listener plaintext\"")),
        }
    })
}
