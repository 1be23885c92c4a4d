//! Texts of a module that are evaluated later.

use crate::diag::Spanned;

/// A minijinja template, syntax-checked when the module is read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Template(pub Spanned<String>);

impl Template {
    /// Whether it uses this name of its context.
    pub fn uses(&self, name: &str) -> bool {
        crate::expr::template_names(&self.0).is_ok_and(|used| used.contains(name))
    }
}

/// A minijinja expression, syntax-checked when the module is read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Expr(pub Spanned<String>);
