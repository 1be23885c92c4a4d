//! `lines` and `try`: how to search the log lines that instances store, and how to see what they make of a line.

use super::kinds::expr;
use super::probe::{Use, ValueProbe, value_probe_for};
use super::scope::Scope;
use super::texts::Expr;
use super::tool::Tool;
use crate::config::read::{Part, child, node, prop};

node! {
    /// The requests of `esplan lines`. Each sees what is asked as `request`.
    #[derive(Debug, Clone)]
    pub struct LinesSection in Scope {
        /// The place in which the instance stores lines, or `none`.
        store: Expr = prop("store", expr(&[])).needed(),
        /// The fields that a query can name.
        fields: ValueProbe = request("fields"),
        /// A page of the lines that match, or their counts.
        find: ValueProbe = request("find"),
    }
}

node! {
    /// The steps of `esplan try`.
    #[derive(Debug, Clone)]
    pub struct TrySection in Scope {
        /// The names of the instance's sources of lines.
        sources: Expr = prop("sources", expr(&[])).needed(),
        /// The last lines of `request.source` on the instance's host: a map, or a text that says why there are none.
        sample: ValueProbe = request("sample"),
        /// The program that makes documents of them. It is written like a `tool`, and runs on the controller.
        run: Tool = child("run", Tool::parts()).needed("`try` needs `run`", "no `run`", "add run { command \"…\"; }"),
    }
}

fn request(word: &'static str) -> Part<ValueProbe, Scope> {
    child(word, value_probe_for(Use::REQUEST)).needed(
        "this section lacks a request",
        "incomplete",
        "`lines` needs `fields` and `find`, and `try` needs `sample`",
    )
}
