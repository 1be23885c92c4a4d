//! `live`: parameters that take effect without a restart.

use super::kinds::{expr, param_name, setting_name};
use super::names::snake;
use super::scope::Scope;
use super::texts::Expr;
use crate::config::read::{Node, arg, flag, node, prop};
use crate::diag::{Code, Diag, Spanned};
use crate::primitives::Name;

node! {
    /// Parameters that are set through the service's API, in addition to its files.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct LiveSetting in Scope {
        /// Its name.
        params: Vec<Name> = arg("PARAMETER", param_name()).several(),
        /// The `setting` of the module that reads and writes it.
        setting: Name = prop("setting", setting_name()).needed(),
        // `none` removes a setting that was declared before.
        /// What the setting should be; `none` leaves it as it is.
        value: Expr = prop("value", expr(&[])).optional("the parameter").and_then(or_the_parameter),
        /// When the service supports it. Otherwise a change restarts the process.
        when: Option<Expr> = prop("when", expr(&[])).optional("always"),
        /// Each instance has its own value.
        each: bool = flag("each"),
        /// The value is a map of settings that are written together; an entry that is `none` is left as it is.
        by_entry: bool = flag("by-entry"),
        /// A value of the whole service needs the declared files on all instances: it is set last, also at the first start,
        /// and removed first.
        after_rollout: bool = flag("after-rollout"),
    }
}

fn or_the_parameter(value: Option<Expr>, node: &Node<'_>, _: &Scope) -> Option<Expr> {
    value.or_else(|| {
        if let [only] = node.values().collect::<Vec<_>>()[..] {
            return Some(Expr(Spanned::new(snake(node.first_text()?), only.span)));
        }
        let diag = Diag::at(Code::Missing, node.span(), "the value of the setting is missing");
        node.cx.fail(diag.label("no `value`").help("add value=\"…\": an expression over the parameters"))
    })
}
