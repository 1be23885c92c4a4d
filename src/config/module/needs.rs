//! `needs`, `logs-in` and `provides`: what a client needs of a service, such as a topic or an account, and what a service
//! makes for its clients. Only the modules know what the keys mean.

use super::exports::{add_free_name, template_name};
use super::kinds::{expr, param_of, used_service_name};
use super::names::snake;
use super::param_types::ParamType;
use super::scope::Scope;
use super::texts::Expr;
use crate::config::read::{Child, Node, Part, arg, child, map, node, prop};
use crate::primitives::Name;
use indexmap::IndexMap;

node! {
    /// What a client needs of a service.
    #[derive(Debug, Clone)]
    pub struct ClientNeed in Scope {
        /// The name that `uses` gives to it.
        service: String = arg("SERVICE", used_service_name()).called("the name of a `uses`").needed(),
        /// Whether the role needs it.
        when: Option<Expr> = prop("when", expr(&[])).optional("always"),
        /// A list of what it needs. The service's module `provides` the key.
        lists: IndexMap<String, Expr> = lists(),
    }
}

fn lists() -> Part<IndexMap<String, Expr>, Scope> {
    map("KEY", expr(&[]))
        .map(|all| all.into_iter().filter(|(key, _)| key != "when").map(|(key, list)| (snake(&key), list)).collect())
}

node! {
    /// How a client logs in to a service.
    #[derive(Debug, Clone)]
    pub struct ClientLogin in Scope {
        /// The name that `uses` gives to it.
        service: String = arg("SERVICE", used_service_name()).called("the name of a `uses`").needed(),
        /// The name of the login in templates. It has `user` and `password`, or is `none`.
        name: String = prop("as", template_name()).needed(),
        /// The parameter in which a role can name a user of its own.
        user: Option<Name> = prop("user", param_of(ParamType::Text, "text")).optional("the login is always derived"),
        /// The parameter with the password of that user.
        password: Option<Name> = prop("password", param_of(ParamType::Secret, "secret")).optional("the same"),
    }
}

/// The nodes `logs-in`.
pub(super) fn client_login() -> Child<ClientLogin, Scope> {
    child("logs-in", ClientLogin::parts())
}

node! {
    /// The value that a secret had before its change.
    #[derive(Debug, Clone)]
    pub struct PreviousSecret in Scope {
        /// The parameter that names the secret.
        param: Name = arg("PARAMETER", param_of(ParamType::Secret, "secret")).called("a parameter's name").needed(),
        /// The name of the value in templates. It is `none` unless the secret has `previous`, with another value.
        name: String = prop("as", template_name()).needed(),
    }
}

/// The nodes `previous`.
pub(super) fn previous_secret() -> Child<PreviousSecret, Scope> {
    child("previous", PreviousSecret::parts())
}

/// Makes the names of logins and of previous secrets known to the module's texts. Call it before any text is read.
pub(super) fn add_login_names(module: &Node<'_>, scope: &mut Scope) {
    for node in client_login().nodes(module).into_iter().chain(previous_secret().nodes(module)) {
        if let Some(entry) = node.prop("as") {
            add_free_name(entry.raw.value.as_string(), entry.span, scope);
        }
    }
}

node! {
    /// What a service makes for its clients.
    #[derive(Debug, Clone)]
    pub struct Provision in Scope {
        /// A key of their `needs`. Each row of `service.needs` has it.
        keys: Vec<String> = arg("KEY", template_name()).called("a key of `needs`").at_least_one(),
        /// It makes the accounts in `logins` of these rows. Passwords that no role names are derived from this parameter.
        logins_from: Option<Name> =
            prop("logins-from", param_of(ParamType::Secret, "secret")).optional("it makes no accounts"),
        /// Whether it can. The condition sees what `exports` see.
        when: Option<Expr> = prop("when", expr(&[])).optional("always"),
    }
}
