//! `brings`: roles that come with a role of the module, and need no declaration.

use super::kinds::module_name;
use super::names::snake;
use super::scope::Scope;
use super::texts::Expr;
use crate::config::read::{Kind, Node, arg, node, one_of, prop, range, text};
use crate::diag::{Code, Diag, Spanned};
use crate::primitives::ModuleName;

node! {
    /// A role that comes with each role of this module. A declared role of its module sets its parameters.
    #[derive(Debug, Clone)]
    pub struct BroughtRole in Scope {
        /// Its module.
        module: Spanned<ModuleName> = arg("MODULE", module_name()).needed(),
        /// `all`: it runs on every host that has a role.
        on_all_hosts: bool = prop("on", one_of(&[("all", true)])).or_empty("the hosts of this role"),
        /// It runs on the hosts of these modules' roles.
        beside: Vec<ModuleName> = prop("beside", module_list()).or_empty("the hosts of this role"),
        /// Over the parameters of this role.
        when: Option<Expr> = prop("when", over_params()).optional("always"),
    }
}

/// Reports a node with both `on` and `beside`.
pub(super) fn has_one_place(brought: &BroughtRole, node: &Node<'_>, _: &Scope) {
    if brought.on_all_hosts && !brought.beside.is_empty() {
        let diag = Diag::at(Code::Duplicate, node.span(), "`brings` has `on` or `beside`, and not both");
        node.cx.report(diag.label("two places").help("keep one of them"));
    }
}

fn module_list() -> Kind<Vec<ModuleName>, Scope> {
    text().is("modules separated by blanks").and_then(|list, _, scope: &Scope| {
        let names = range::parts(&list).into_iter().map(|(_, name)| name);
        let known = names.filter(|name| scope.has_module(name, list.span));
        Some(known.filter_map(|name| ModuleName::new(name).ok()).collect())
    })
}

/// Roles are placed before there are instances, so the condition can't see those.
pub(super) fn over_params() -> Kind<Expr, Scope> {
    text().is("an expression").and_then(|text, _, scope: &Scope| {
        let names: Vec<String> = scope.params.keys().map(|name| snake(name.as_str())).collect();
        Some(scope.only_expr(text, &names.iter().map(String::as_str).collect::<Vec<_>>()))
    })
}
