//! `exports` and `uses`: what a service tells its clients, and which services a module is a client of.

use super::kinds::{expr, module_name, template};
use super::names::{self, snake};
use super::scope::Scope;
use super::texts::{Expr, Template};
use crate::config::read::{Child, EntrySlot, Kind, Node, Part, arg, child, flag, name, node, parts, prop, span, text};
use crate::diag::{Code, Diag, Span, Spanned};
use crate::primitives::ModuleName;

node! {
    /// How an instance describes its endpoints. Whatever is `None` follows from the module's first port and its
    /// `connection`.
    #[derive(Debug, Clone, Default)]
    pub struct Exports(row: &[&'static str], all: &[&'static str]) in Scope {
        /// A list with one `row` for each endpoint, the best one first.
        each: Option<Expr> = prop("each", expr(&[])).optional("one endpoint"),
        /// The name of the endpoint.
        listener: Option<Template> = export("listener", arg("NAME", template(all)), "Without the node: `default`."),
        /// The address to connect to.
        address: Option<Template> = export("address", arg("ADDRESS", template(all)), "Without the node: the host's."),
        /// The port for clients.
        port: Option<Expr> = export("port", arg("EXPR", expr(row)), "Without the node: the first port."),
        /// The port that clients connect to, if it is forwarded to `port`.
        advertised_port: Option<Expr> =
            export("advertised-port", arg("EXPR", expr(all)), "Without the node: `port`."),
        /// The scheme of its URL.
        schemes: Option<Schemes> = child("scheme", parts! {
            /// Without the node: `http` if `ready` has such a probe, else `tcp`.
            plain = arg("SCHEME", text()).called("a scheme").needed(),
            /// The scheme with TLS.
            tls = prop("tls", text()).optional("`https` for `http`, else the same"),
            => Schemes::new(&plain, tls)
        }).optional(),
        /// Whether it has TLS.
        tls: Option<Expr> = export("tls", arg("EXPR", expr(all)), "A condition."),
        /// The CAs that clients trust.
        ca: Option<Template> = export("ca", arg("PEM", template(all)), "Their certificates."),
        /// The name in its certificate.
        server_name: Option<Template> = export("server-name", arg("NAME", template(all)), "Without any: its address."),
        /// How clients log in.
        login: Option<Template> =
            export("login", arg("KIND", template(all)), "`none`, `password`, `token` or `certificate`."),
        /// The SASL mechanism of clients.
        mechanism: Option<Template> =
            export("mechanism", arg("NAME", template(all)), "Without the node, or if it is empty: that of `connection`."),
        /// Whether clients need a certificate.
        client_certificate: Option<Expr> =
            export("client-certificate", arg("EXPR", expr(all)), "Without the node they need none."),
        /// The name of the software.
        product: Option<Template> =
            export("product", arg("NAME", template(all)), "Without the node: the module's name."),
        /// Where its metrics are.
        metrics: Option<Template> =
            export("metrics", arg("PATH", template(all)), "A path below its URL, or a whole URL."),
        /// Whether clients should send their requests to this instance.
        preferred: Option<Expr> = export("preferred", arg("EXPR", expr(all)), "Without the node all are."),
    }
}

fn export<T: 'static>(word: &'static str, value: EntrySlot<T, Scope>, about: &'static str) -> Part<Option<T>, Scope> {
    child(word, value.needed().about(about)).optional()
}

/// The content of `exports`. Its texts have `row` only with `each`.
pub(super) fn exports() -> Part<Exports, Scope> {
    // A `let` of `connection` can describe an endpoint too.
    let of_one = Exports::parts(&[], names::CONNECTION);
    let of_rows = Exports::parts(names::ROW, &[names::CONNECTION, names::ROW].concat());
    Part::new(of_one.table.clone(), move |node, scope: &Scope| {
        let exports = if node.has_prop("each") { &of_rows } else { &of_one }.read(node, scope)?;
        if exports.port.is_none() && !scope.has_port() {
            let diag = Diag::at(Code::Missing, node.span(), "`exports` needs a port, and the module has none");
            let help = "declare one in `params`, or add: port \"…\"";
            node.cx.report(diag.label("no parameter has the type port").help(help));
        }
        Some(exports)
    })
}

/// The scheme of a URL without TLS, and with it.
#[derive(Debug, Clone)]
pub struct Schemes {
    /// Without TLS.
    pub plain: String,
    /// With TLS.
    pub tls: String,
}

impl Schemes {
    /// Without a scheme for TLS it is `https` for `http`, and the same for others.
    pub fn new(plain: &str, tls: Option<String>) -> Self {
        let tls = tls.unwrap_or_else(|| if plain == "http" { "https" } else { plain }.to_owned());
        Self { plain: plain.to_owned(), tls }
    }
}

node! {
    /// A service that the module is a client of.
    #[derive(Debug, Clone)]
    pub struct UsedService in Scope {
        /// The name of its exports in templates.
        name: String = arg("NAME", template_name()).called("a name for the service").needed(),
        /// A module that can provide it; the first declared one does.
        modules: Vec<Spanned<ModuleName>> =
            arg("MODULE", module_name()).called("the module that provides the service").at_least_one(),
        /// Without such a service the name is `none`, and the role is not refused.
        optional: bool = flag("optional"),
        /// Which `listener` to take, if the service has several.
        prefer: Option<Expr> = prop("prefer", expr(names::LISTENER)).optional("the first one"),
        /// A name for the `user` and `password` that es_cluster has for the service.
        account: Option<String> = prop("account", template_name()).optional("none"),
        /// Place in the module's file.
        span: Span = span(),
    }
}

/// The nodes `uses`.
pub(super) fn used_service() -> Child<UsedService, Scope> {
    child("uses", UsedService::parts())
}

/// A name as templates have it.
pub(super) fn template_name() -> Kind<String, Scope> {
    name().map(|name| snake(name.as_str()))
}

/// Makes the names of `uses` known to the module's texts. Call it before any text is read.
pub(super) fn add_used_names(module: &Node<'_>, scope: &mut Scope) {
    for node in used_service().nodes(module) {
        scope.used_services.extend(node.first_text().map(snake));
        for entry in node.values().next().into_iter().chain(node.prop("account")) {
            add_free_name(entry.raw.value.as_string(), entry.span, scope);
        }
    }
}

/// Makes a name known to the module's texts, and reports one that has a meaning already.
pub(super) fn add_free_name(name: Option<&str>, span: Span, scope: &mut Scope) {
    let Some(called) = name.map(snake) else { return };
    if scope.is_taken(&called) || scope.lets.is_module(&called) {
        let message = format!("`{called}` is already a parameter, a variable or the name of another `uses`");
        let diag = Diag::at(Code::BadName, span, message).label("this name is taken");
        scope.cx.report(diag.help("choose another name; `esplan manual module-expressions` lists the variables"));
    }
    scope.add_name(called);
}
