//! `value` and `preview` in `status`: what `esplan status` reads of a service beside its health.

use super::kinds::{expr, template};
use super::probe::{ValueProbe, value_probe};
use super::scope::Scope;
use super::texts::{Expr, Template};
use crate::config::read::{Part, arg, child, name, node, prop};
use crate::primitives::Name;

node! {
    /// A named value of the service as a whole. Plans do not read it.
    #[derive(Debug, Clone)]
    pub struct StatusValue in Scope {
        /// Its key in the JSON of `esplan status`.
        name: Name = arg("NAME", name()).called("the value's name").needed(),
        /// It is read if this holds for an instance.
        when: Option<Expr> = prop("when", expr(&[])).optional("always"),
        /// Its lines for people, over `value`.
        show: Template = prop("show", template(&["value", "now"])).needed(),
        /// The request.
        read: ValueProbe = value_probe(),
    }
}

node! {
    /// A list of lines, which a plan that changes the service shows too, also before its first start.
    #[derive(Debug, Clone)]
    pub struct StatusPreview in Scope {
        /// It is read if this holds for an instance.
        when: Option<Expr> = prop("when", expr(&[])).optional("always"),
        /// The request.
        read: ValueProbe = value_probe(),
    }
}

/// The nodes `value`.
pub(super) fn status_values() -> Part<Vec<StatusValue>, Scope> {
    child("value", StatusValue::parts()).unique("the value", "give it another name").many()
}
