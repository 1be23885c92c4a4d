//! `silence`: how a service that sends alerts is told to hold back those that a run causes.

use super::kinds::expr;
use super::names;
use super::probe::{Probe, Use, ValueProbe, one_probe, value_probe_for};
use super::scope::Scope;
use super::texts::Expr;
use crate::config::read::{Part, arg, child, name, node, prop};
use crate::primitives::Name;

node! {
    /// One kind of silence. A run makes one for each instance that it stops, and for each host that it reboots.
    #[derive(Debug, Clone)]
    pub struct SilenceRule in Scope {
        /// Its name.
        name: Name = arg("NAME", name()).called("the name of the silence").needed(),
        /// Whether it is made, over `silence`.
        when: Option<Expr> = prop("when", expr(names::SILENCE)).optional("always"),
        /// Makes it, or gives the one with `silence.id` another end. The value is its id.
        set: ValueProbe = child("set", value_probe_for(Use::SILENCE)).needed(
            "the silence has no `set`",
            "`set` is missing",
            "add set { http … value=\"…\"; }: the request that makes it, and its id in the answer",
        ),
        /// Ends it at once.
        end: Probe = child("end", one_probe(Use::SILENCE)).needed(
            "the silence has no `end`",
            "`end` is missing",
            "add end { http …; }: the request that ends the silence with `silence.id`",
        ),
    }
}

/// The nodes `silence` of a module.
pub(super) fn silence_rules() -> Part<Vec<SilenceRule>, Scope> {
    child("silence", SilenceRule::parts()).unique("the silence", "give it another name").many()
}
