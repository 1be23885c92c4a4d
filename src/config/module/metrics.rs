//! `metrics`, `alert` and `collects-metrics`: where an instance serves its metrics, which values are worth an alert, and
//! the module that reads them.

use super::job::{JobFile, plain_file};
use super::kinds::{module_name, named_param, param_name, param_of};
use super::names;
use super::param_types::ParamType;
use super::requires::{Requirement, requirement};
use super::scope::Scope;
use crate::config::read::{Child, Kind, Node, Part, arg, child, duration, flag, node, one_of, prop, text};
use crate::diag::Spanned;
use crate::primitives::{ModuleName, Name};
use indexmap::IndexMap;
use std::time::Duration;

node! {
    /// Where an instance serves its metrics, if not at its port for clients.
    #[derive(Debug, Clone)]
    pub struct MetricsSection in Scope {
        /// It becomes true in a platform that collects metrics, unless the role sets it. While it is false the section has
        /// no effect.
        switch: Option<Name> = prop("switch", param_of(ParamType::Bool, "bool")).optional("the metrics are always there"),
        /// The port, at the address of the host and without TLS.
        ports: Vec<Name> = child("port", port_params()).needed(
            "`metrics` has no `port`",
            "`port` is missing",
            "add port \"metrics-port\", with a parameter of that name",
        ),
        /// The path of the request.
        path: Option<String> =
            child("path", arg("PATH", url_path()).needed().about("Without the node: `/metrics`.")).optional(),
        /// Software that the process needs only for its metrics.
        requires: Vec<Requirement> = requirement().many(),
        /// Another process serves the port. Each role gets a role `ROLE-exporter` on the same hosts.
        exporter: Option<MetricsExporter> = child("exporter", MetricsExporter::parts()).optional(),
    }
}

node! {
    /// A process that reads the metrics of one instance, and serves them.
    #[derive(Debug, Clone)]
    pub struct MetricsExporter in Scope {
        /// Its module. The parameter `for-role` of that gets the name of the role.
        module: Spanned<ModuleName> = arg("MODULE", module_name()).needed(),
        /// Parameters that both modules have. The exporter gets the values that the role sets, and listens on the ports.
        takes: Vec<Name> = child("takes", arg("PARAM", param_name()).several().about("A parameter.")).many().flatten(),
    }
}

impl MetricsExporter {
    /// The parameter of an exporter's module that names the role whose metrics it serves.
    pub const FOR_ROLE: &str = "for-role";
}

node! {
    /// A condition over metrics that an operator must hear of.
    #[derive(Debug, Clone)]
    pub struct AlertRule in Scope {
        /// Its name, in letters and digits.
        name: String = arg("NAME", alert_name()).called("the alert's name").needed(),
        /// How urgent it is.
        severity: &'static str =
            prop("severity", one_of(&[("critical", "critical"), ("warning", "warning")])).or("warning"),
        /// How long the condition must hold.
        holds_for: Duration = prop("for", duration()).or("5m"),
        /// It is about a whole service, and every restart of an instance raises it.
        in_restarts: bool = flag("in-restarts"),
        /// A parameter of the type `named`. Each of its nodes makes an alert of its own name, which is `$name` in the query.
        named_by: Option<Name> = prop("named-by", named_param()).optional("one alert, called NAME"),
        /// The condition, in the language of the module that collects metrics.
        query: String = child("query", text_of("QUERY", "`$module` selects the instances of this module.")).needed(
            "the alert has no `query`",
            "`query` is missing",
            "add the condition: query \"queue_length{$module} > 100\"",
        ),
        /// What is wrong.
        says: String = child("says", text_of("TEXT", "`{LABEL}` and `{value}` are replaced.")).needed(
            "the alert has no `says`",
            "`says` is missing",
            "add what is wrong: says \"{instance} has {value} waiting requests\"",
        ),
        /// The command to run next.
        next: String = child("next", text_of("COMMAND", "`{LABEL}` is replaced.")).needed(
            "the alert has no `next`",
            "`next` is missing",
            "add the command to run: next \"esplan logs {instance} --errors\"",
        ),
    }
}

node! {
    /// The module reads the metrics of all others. Its texts have the name `monitored`.
    #[derive(Debug, Clone)]
    pub struct MetricsCollector in Scope {
        /// A file that `esplan metrics` writes. It sees the parameters of the role, `cluster` and `monitored`.
        files: IndexMap<String, JobFile> = child("file", plain_file(&[])).many().collect(),
        /// A module that serves the metrics of instances whose modules have none, at `/metrics?role=ROLE` of its first port.
        /// Its role needs no declaration.
        others: Option<Spanned<ModuleName>> =
            child("others", arg("MODULE", module_name()).needed().about("It runs on the hosts of these instances.")).optional(),
    }
}

/// The node `metrics`.
pub(super) fn metrics_section() -> Child<MetricsSection, Scope> {
    child("metrics", MetricsSection::parts())
}

/// The node `collects-metrics`.
pub(super) fn collector_section() -> Child<MetricsCollector, Scope> {
    child("collects-metrics", MetricsCollector::parts())
}

/// The nodes `alert` of a module.
pub(super) fn alert_rules() -> Part<Vec<AlertRule>, Scope> {
    child("alert", AlertRule::parts()).unique("the alert", "give it another name").many()
}

/// Makes `monitored` and the software of `metrics` known to the module's texts. Call it before any text is read.
pub(super) fn add_metrics_names(module: &Node<'_>, scope: &mut Scope) {
    if !collector_section().nodes(module).is_empty() {
        scope.add_name(names::MONITORED.to_owned());
    }
    for section in metrics_section().nodes(module) {
        for required in requirement().nodes(&section).iter().filter_map(Node::first_text) {
            scope.add_name(names::snake(required));
        }
    }
}

fn port_params() -> Part<Vec<Name>, Scope> {
    let about = "A parameter. Of several, the first one that the instance listens on counts.";
    arg("PORT", param_of(ParamType::Port, "port")).at_least_one().about(about)
}

fn text_of(placeholder: &'static str, about: &'static str) -> Part<String, Scope> {
    arg(placeholder, text()).needed().about(about)
}

fn alert_name() -> Kind<String, Scope> {
    text().restricted("letters and digits", "write it as in \"QueueIsFull\"", |name| {
        name.starts_with(|c: char| c.is_ascii_alphabetic()) && name.chars().all(|c| c.is_ascii_alphanumeric())
    })
}

fn url_path() -> Kind<String, Scope> {
    text().restricted("a path that begins with `/`", "write it as in \"/metrics\"", |path| path.starts_with('/'))
}
