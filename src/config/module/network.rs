//! `inbound` and `outbound`: who must reach the ports of an instance, and which ports it must reach.

use super::kinds::{expr, param_of, template};
use super::names;
use super::param_types::ParamType;
use super::scope::Scope;
use super::texts::{Expr, Template};
use crate::config::read::{arg, flag, node, one_of, prop};
use crate::primitives::Name;

node! {
    /// Who connects to some ports.
    #[derive(Debug, Clone)]
    pub struct InboundRule in Scope {
        /// A port. Without any: each port, as `to_port`.
        ports: Vec<Name> = arg("PORT", param_of(ParamType::Port, "port")).several(),
        /// `clients`: the roles that use it. `members`: also the other instances of its service. `outside`: also programs and
        /// people that `cluster.kdl` does not declare.
        from: Audience = prop("from", one_of(Audience::WORDS)).needed(),
        /// Whether the node applies.
        when: Option<Expr> = prop("when", expr(names::CONNECTION)).optional("always"),
        /// The `ADDRESS:PORT` that members connect to.
        at: Option<Template> = prop("at", template(names::CONNECTION)).optional("where it listens"),
        /// It also takes UDP.
        udp: bool = flag("udp"),
    }
}

/// Who connects to a port.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Audience {
    /// The roles that use the service, and the one that collects metrics.
    Clients,
    /// These, and the other instances of the service.
    Members,
    /// Programs and people that the platform does not know.
    Outside,
}

impl Audience {
    const WORDS: &[(&str, Self)] =
        &[("clients", Self::Clients), ("members", Self::Members), ("outside", Self::Outside)];
}
