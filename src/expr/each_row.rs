//! The filters `where` and `each`, which evaluate a named expression for every row of a list.
//!
//! Jinja has no functions as values. So [`super::named`] writes the expression as a text into a call of [`FUNCTION`],
//! together with the names that it needs, and the filters compile that text.

use super::ExprError;
use super::compiled::CompiledTemplate;
use super::complete::COMPLETE;
use super::layers::{few_names, stacked};
use super::secret_filters::{IN_ROW, SECRET_MARKS};
use super::table::Table;
use minijinja::value::{Object, ValueKind};
use minijinja::{Environment, Error, ErrorKind, State, Value};
use std::sync::{Arc, Mutex, PoisonError};

/// The function that makes a [`RowExpression`].
pub(super) const FUNCTION: &str = "_row_expression";

/// The filters that take one.
pub(super) const FILTERS: [&str; 2] = ["where", "each"];

/// How deep the filters may be nested. An expression that passes itself on would overflow the stack.
const MAX_DEPTH: u64 = 4;

/// The variable that counts the depth.
const DEPTH: &str = "_depth";

/// An expression with one parameter.
#[derive(Debug)]
struct RowExpression {
    parameter: String,
    text: String,
    /// The other names in the expression, with their values.
    names: Value,
}

impl Object for RowExpression {}

impl RowExpression {
    fn of(argument: &Value) -> Result<&Self, Error> {
        let expression = argument.downcast_object_ref();
        expression.ok_or_else(|| failed("`where` and `each` take the name of a `let` with one parameter"))
    }

    /// All that its value for a row depends on.
    fn parts(&self) -> [Value; 3] {
        [self.parameter.as_str().into(), self.text.as_str().into(), self.names.clone()]
    }
}

/// Compiles a template with the engine that has these filters.
type Compile = fn(&str) -> Result<Arc<CompiledTemplate>, ExprError>;

/// Registers the filters.
pub(super) fn add_to(engine: &mut Environment<'_>, compile: Compile) {
    engine.add_function(FUNCTION, |parameter: String, text: String, names: Value| {
        Value::from_object(RowExpression { parameter, text, names })
    });
    engine.add_filter("each", move |state: &State, rows: &Value, expression: &Value| {
        let expression = RowExpression::of(expression)?;
        Table::filtered(rows, "each", &expression.parts(), || {
            Ok(evaluate(state, compile, rows, expression)?.into_iter().map(|(_, result)| result).collect())
        })
    });
    engine.add_filter("where", move |state: &State, rows: &Value, expression: &Value| {
        let expression = RowExpression::of(expression)?;
        Table::filtered(rows, "where", &expression.parts(), || {
            let results = evaluate(state, compile, rows, expression)?;
            Ok(results.into_iter().filter(|(_, result)| result.is_true()).map(|(row, _)| row).collect())
        })
    });
}

/// Each row with the value of the expression for it.
fn evaluate(
    state: &State,
    compile: Compile,
    rows: &Value,
    expression: &RowExpression,
) -> Result<Vec<(Value, Value)>, Error> {
    let RowExpression { parameter, text, names } = expression;
    // Missing data must not look like a list without offenders.
    if !matches!(rows.kind(), ValueKind::Seq | ValueKind::Iterable) {
        return Err(failed("`where` and `each` need a list"));
    }
    let depth = state.lookup(DEPTH).and_then(|depth| u64::try_from(depth).ok()).unwrap_or(0);
    if depth >= MAX_DEPTH || parameter.contains(|c: char| !c.is_ascii_alphanumeric() && c != '_') || parameter == DEPTH
    {
        return Err(failed("`where` and `each` can be nested four times at most"));
    }
    if rows.len() == Some(0) {
        return Ok(Vec::new());
    }
    let results = Arc::new(Mutex::new(Vec::new()));
    let kept = Arc::clone(&results);
    let keep = Value::from_function(move |row: Value, result: Value| {
        if result.is_undefined() {
            return Err(Error::new(ErrorKind::UndefinedError, "the expression is undefined for a row"));
        }
        kept.lock().unwrap_or_else(PoisonError::into_inner).push((row, result));
        Ok("")
    });
    // One loop for all rows, so that the engine counts the work of all of them together.
    let source = format!("{{% for {parameter} in _rows %}}{{{{ _keep({parameter}, ({text})) }}}}{{% endfor %}}");
    let compiled = compile(&source).map_err(|error| failed(&error.message))?;
    let inherited = [SECRET_MARKS, COMPLETE].map(|name| (name, state.lookup(name).unwrap_or_default()));
    let of_loop = [("_rows", rows.clone()), ("_keep", keep), (DEPTH, Value::from(depth + 1)), (IN_ROW, true.into())];
    let own = few_names(of_loop.into_iter().chain(inherited));
    let context = stacked(names.clone(), own);
    // A place in this loop is no place in the module's text, so the error is made anew.
    let without_place = |error: Error| Error::new(error.kind(), error.detail().unwrap_or("it fails").to_owned());
    let used = compiled.with_fuel(state.env().fuel(), |template| {
        Ok(template.render_captured(context)?.state().fuel_levels().map_or(0, |(used, _)| used))
    });
    state.consume_fuel(used.map_err(without_place)?)?;
    Ok(std::mem::take(&mut *results.lock().unwrap_or_else(PoisonError::into_inner)))
}

fn failed(message: &str) -> Error {
    Error::new(ErrorKind::InvalidOperation, message.to_owned())
}
