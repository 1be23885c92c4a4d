//! Templates and expressions: minijinja with strict names and limits, and without access to anything but the context.
//!
//! Templates come from modules, and contexts have answers of services. Neither is trusted, so work and output are
//! limited. A failure is an error and never an empty text. The caller decides what an error means: *not yet* in a gate,
//! *unsafe* in a safety rule.

mod bounded;
mod compiled;
mod complete;
mod data;
mod each_row;
mod engine;
mod error;
mod functions;
mod included;
mod layers;
mod line_query;
mod named;
mod pieces;
mod row_index;
mod rows;
mod scan;
mod secret_contexts;
mod secret_filters;
mod slices;
mod table;
mod table_filters;
#[cfg(test)]
mod table_tests;
#[cfg(test)]
mod tests;
mod text_filters;
mod unknown;
mod variables;
mod watch;

pub use bounded::MAX_OUTPUT;
pub use complete::COMPLETE;
pub use data::RowShape;
pub use engine::{Context, SharedValue, is_only_sliced};
pub use error::{ExprError, ExprErrorKind};
pub use functions::{loopback, url_host};
pub use included::with_included;
pub use line_query::{QueryMistake, QueryOutline, query_fields};
pub use named::{NamedExpression, on_one_line, with_named, with_renamed};
pub use pieces::RenderedPiece;
pub use secret_filters::{SECRET_MARKS, SECRET_VALUES, contains_in_any_form};
pub use variables::{attribute_paths, own_variables};
pub use watch::{Memo, ReadMark, Watched};

use serde_json::Value;
use std::collections::BTreeSet;

/// Compiles a template and renders nothing.
///
/// # Errors
/// When the text is not a template; the error says where.
pub fn check_template(text: &str) -> Result<(), ExprError> {
    engine::template_names(text).map(drop)
}

/// Compiles an expression and evaluates nothing.
///
/// # Errors
/// When the text is not an expression; the error says where.
pub fn check_expression(text: &str) -> Result<(), ExprError> {
    engine::expression_names(text).map(drop)
}

/// The names that a template uses from its context, without functions. Each must be a parameter or a documented
/// variable.
///
/// # Errors
/// When the text is not a template.
pub fn template_names(text: &str) -> Result<BTreeSet<String>, ExprError> {
    engine::template_names(text)
}

/// The names that an expression uses from its context, without functions.
///
/// # Errors
/// When the text is not an expression.
pub fn expression_names(text: &str) -> Result<BTreeSet<String>, ExprError> {
    engine::expression_names(text)
}

/// The attributes of a name that a template uses: for `services` and `{{ services.zones }}`, it is `zones`. Empty if
/// the text is not a template.
pub fn attributes(text: &str, name: &str) -> BTreeSet<String> {
    engine::attributes(text, name).unwrap_or_default()
}

/// Renders a template. A single final line end is kept.
///
/// # Errors
/// When it does not compile, takes an undefined value, fails, or exceeds its limits.
pub fn render(text: &str, context: &Value) -> Result<String, ExprError> {
    Context::new(context).render(text)
}

/// Evaluates an expression.
///
/// # Errors
/// When it does not compile, is undefined, fails, or exceeds its limits.
pub fn eval(text: &str, context: &Value) -> Result<Value, ExprError> {
    Context::new(context).eval(text)
}

/// Evaluates a condition. `false`, `none`, 0 and empty values are false.
///
/// # Errors
/// When it can't be evaluated. Callers treat that as *not yet* or *unsafe*, never as true.
pub fn eval_bool(text: &str, context: &Value) -> Result<bool, ExprError> {
    Context::new(context).eval_bool(text)
}
