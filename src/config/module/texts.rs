//! Texts of a module that are evaluated later.

use crate::diag::Spanned;

/// A minijinja template, syntax-checked when the module is read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Template(pub Spanned<String>);

/// A minijinja expression, syntax-checked when the module is read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Expr(pub Spanned<String>);
