//! Checks what `ca` and `tls` name, and that no role uses the key of a CA.

use super::authorities::Authority;
use super::platform::Cluster;
use super::role::Role;
use super::tls::RoleTls;
use crate::config::read::Cx;
use crate::config::read::report::suggest;
use crate::diag::{Code, Diag, Span};
use crate::primitives::Name;

pub(super) fn check(cluster: &Cluster, cx: &Cx) {
    for key in cluster.authorities.values().filter_map(Authority::key) {
        if !cluster.secrets.contains_key(key.as_str()) {
            let diag = Diag::at(Code::Unresolved, key.span, format!("there is no secret `{key}`"));
            let help = format!("declare it at the top of the file: secret \"{key}\" \"PATH\" from=\"file\"");
            cx.report(diag.label("not declared").help(help));
        }
    }
    for role in cluster.roles.iter().chain(&cluster.external) {
        if let Some(tls) = &role.tls {
            check_role(cluster, role, tls, cx);
        }
    }
}

fn check_role(cluster: &Cluster, role: &Role, tls: &RoleTls, cx: &Cx) {
    let ca = &tls.ca;
    if !role.external.is_empty() {
        let diag = Diag::at(Code::Unsupported, tls.span, "an external role can't have `tls`");
        let help = format!("describe its TLS with parameters; `esplan explain {}` lists them", role.module);
        cx.report(diag.label("es_cluster does not manage its certificates").help(help));
        return;
    }
    match cluster.authorities.get(&ca.value) {
        None => {
            let known: Vec<&str> = cluster.authorities.keys().map(Name::as_str).collect();
            let diag = Diag::at(Code::Unresolved, ca.span, format!("there is no CA `{ca}`"));
            cx.report(if known.is_empty() {
                let help =
                    format!("declare it at the top of the file: ca \"{ca}\" certificate=\"ca.pem\" key=\"SECRET\"");
                diag.label("not declared").help(help)
            } else {
                suggest(diag, ca.as_str(), &known, "not declared")
            });
        }
        Some(authority) if authority.signer.is_none() && tls.own.is_none() => {
            let diag =
                Diag::at(Code::Missing, ca.span, format!("es_cluster can't get certificates from the CA `{ca}`"));
            let help = "add key=\"SECRET\" or sign=\"PROGRAM\" to the CA, or certificate=\"FILE\" to this line";
            cx.report(diag.label("it has neither `key` nor `sign`").help(help));
        }
        Some(_) => {}
    }
}

/// Reports the key of a CA in a role, which would send it to hosts.
pub(super) fn check_secret_of_role(cluster: &Cluster, secret: &str, span: Span, cx: &Cx) {
    if let Some(authority) = cluster.authority_with_key(secret) {
        let message = format!("the secret `{secret}` is the key of the CA `{}`, which no host may get", authority.name);
        let diag = Diag::at(Code::Unsupported, span, message).label("a role uses it");
        cx.report(diag.help("give the role a secret of its own"));
    }
}

impl Cluster {
    /// The CA whose key a secret is.
    pub fn authority_with_key(&self, secret: &str) -> Option<&Authority> {
        self.authorities.values().find(|authority| authority.key().is_some_and(|key| key.as_str() == secret))
    }

    /// Whether a secret is the passphrase of another one.
    pub fn is_passphrase(&self, secret: &str) -> bool {
        self.secrets.values().filter_map(|spec| spec.passphrase.as_ref()).any(|passphrase| passphrase.value == secret)
    }
}
