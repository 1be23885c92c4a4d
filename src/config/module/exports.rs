//! `exports` and `uses`: the interface between modules.

use super::super::body::Body;
use super::super::reader::Node;
use super::super::report::no_module;
use super::names::{self, snake};
use super::scope::TemplateScope;
use crate::diag::{Code, Diag, Spanned};
use crate::model::{Exports, ModuleName, Name, Schemes, UsedService};

pub(super) fn exports(node: &Node<'_>, scope: &TemplateScope<'_>) -> Exports {
    let each = node.prop::<String>("each").map(|text| scope.expr(text, &[]));
    // A `let` of `connection` can describe an endpoint too.
    let more = [names::CONNECTION, if each.is_some() { names::ROW } else { &[] }].concat();
    let row = &more[names::CONNECTION.len()..];
    let mut body = node.body();
    let expr = |body: &mut Body<'_>, name, more| text(body, name, "an expression").map(|text| scope.expr(text, more));
    let template = |body: &mut Body<'_>, name| text(body, name, "a template").map(|text| scope.template(text, &more));
    let exports = Exports {
        listener: template(&mut body, "listener"),
        address: template(&mut body, "address"),
        port: expr(&mut body, "port", row),
        schemes: body.one("scheme").and_then(|node| schemes(&node)),
        tls: expr(&mut body, "tls", &more),
        ca: template(&mut body, "ca"),
        server_name: template(&mut body, "server-name"),
        login: template(&mut body, "login"),
        client_certificate: expr(&mut body, "client-certificate", &more),
        product: template(&mut body, "product"),
        metrics: template(&mut body, "metrics"),
        preferred: expr(&mut body, "preferred", &more),
        each,
    };
    if exports.port.is_none() && !scope.has_port() {
        let diag = Diag::at(Code::Missing, node.span(), "`exports` needs a port, and the module has none");
        node.cx
            .report(diag.label("no parameter has the type port").help("declare one in `params`, or add: port \"…\""));
    }
    node.finish();
    exports
}

fn text(body: &mut Body<'_>, name: &str, what: &str) -> Option<Spanned<String>> {
    let node = body.one(name)?;
    let text = node.arg::<String>(0, what);
    node.finish();
    text
}

fn schemes(node: &Node<'_>) -> Option<Schemes> {
    let (plain, tls) = (node.arg::<String>(0, "a scheme"), node.prop::<String>("tls"));
    node.finish();
    Some(Schemes::new(&plain?.value, tls.map(|tls| tls.value)))
}

/// Makes the names of `uses` known to the module's texts. Call it before any text is read.
pub(super) fn add_names(nodes: &[Node<'_>], scope: &mut TemplateScope<'_>) {
    for node in nodes {
        let service = node.arg::<Name>(0, "a name for the service");
        scope.used_services.extend(service.iter().map(|name| snake(name.as_str())));
        for name in service.into_iter().chain(node.prop::<Name>("account")) {
            let called = snake(name.as_str());
            if scope.is_taken(&called) || scope.lets.has(&called) {
                let message = format!("`{called}` is already a parameter, a variable or the name of another `uses`");
                let diag = Diag::at(Code::BadName, name.span, message).label("this name is taken");
                node.cx.report(diag.help("choose another name; `esplan manual modules` lists the variables"));
            }
            scope.add_name(called);
        }
    }
}

/// Reads the rest of a `uses`, after [`add_names`] has reported the mistakes in its names.
pub(super) fn uses(node: &Node<'_>, known: &[&str], scope: &TemplateScope<'_>) -> Option<UsedService> {
    if node.arg_count() == 1 {
        node.arg::<ModuleName>(1, "the module that provides the service");
    }
    let mut modules = node.args::<ModuleName>(1, "the name of a module");
    for module in modules.extract_if(.., |module| !known.contains(&module.as_str())) {
        node.cx.report(no_module(module.as_str(), module.span, known));
    }
    let optional = node.flag("optional");
    let prefer = node.prop::<String>("prefer").map(|text| scope.expr(text, names::LISTENER));
    let account = node.prop::<Name>("account").map(|name| snake(name.as_str()));
    node.finish();
    Some(UsedService { name: snake(node.peek_arg()?), modules, optional, prefer, account, span: node.span() })
}
