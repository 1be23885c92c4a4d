//! `progress`: how a wait finds out that the service is at work.

use super::kinds::expr;
use super::names;
use super::probe::{Probe, Use, one_probe};
use super::scope::Scope;
use super::texts::Expr;
use crate::config::read::{arg, child, name, node, one_of, prop};
use crate::diag::{Code, Diag};
use crate::primitives::Name;

node! {
    /// A request that tells how much work is left. The limit of a wait counts from the last time that it got less.
    #[derive(Debug, Clone)]
    pub struct ProgressProbe in Scope {
        /// A wait that reads it. The wait before a stop counts as `healthy`.
        waits: Vec<WaitKind> = arg("WAIT", one_of(&WaitKind::WORDS)).called("a wait").at_least_one(),
        /// The request.
        probe: Probe = one_probe(Use::GATE),
        /// An amount of work in the answer.
        measures: Vec<ProgressMeasure> = child("left", ProgressMeasure::parts()).many().check(|measures, node, _| {
            if measures.is_empty() && node.children().iter().all(|child| child.name() != "left") {
                let diag = Diag::at(Code::Missing, node.span(), "`progress` has no `left`").label("`left` is missing");
                node.cx.report(diag.help("add left unit=\"byte\" value=\"…\": how much work is left"));
            }
        }),
    }
}

node! {
    /// An amount of work that is left.
    #[derive(Debug, Clone)]
    pub struct ProgressMeasure in Scope {
        /// What it counts, in the singular. `byte` is shown as a size.
        unit: Name = prop("unit", name()).needed(),
        /// A whole number, or a list with a pair of name and number for each piece of work.
        value: Expr = prop("value", expr(names::ANSWER)).needed(),
    }
}

/// The waits that can make progress.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "the names are those of the module's nodes")]
pub enum WaitKind {
    Ready,
    Healthy,
    Converged,
    Drain,
}

impl WaitKind {
    /// All of them by their names.
    pub const WORDS: [(&str, Self); 4] =
        [("ready", Self::Ready), ("healthy", Self::Healthy), ("converged", Self::Converged), ("drain", Self::Drain)];
}
