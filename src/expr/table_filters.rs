//! minijinja's filters for lists, so that a [`Table`] remembers their results.

use super::row_index::{RowIndex, RowKeys};
use super::table::Table;
use minijinja::value::{Rest, ValueOrKwargs};
use minijinja::{Environment, Error, State, Value, filters};

/// Registers them in place of minijinja's own.
pub(super) fn add_to(engine: &mut Environment<'_>) {
    let builtins = [
        ("map", Value::from_function(filters::map)),
        ("reject", Value::from_function(filters::reject)),
        ("rejectattr", Value::from_function(filters::rejectattr)),
        ("select", Value::from_function(filters::select)),
        ("selectattr", Value::from_function(filters::selectattr)),
        ("sum", Value::from_function(filters::sum)),
        ("unique", Value::from_function(filters::unique)),
    ];
    for (name, builtin) in builtins {
        engine.add_filter(name, move |state: &mut State, arguments: Rest<ValueOrKwargs>| {
            apply(state, name, &builtin, &arguments.into_values())
        });
    }
    engine.add_filter("list", list);
}

fn apply(state: &mut State, name: &str, builtin: &Value, arguments: &[Value]) -> Result<Value, Error> {
    let Some((list, others)) = arguments.split_first() else { return builtin.call(state, arguments) };
    Table::filtered(list, name, others, || {
        let found = if name == "selectattr" { rows_with_text(state, list, others) } else { None };
        found.map_or_else(|| builtin.call(state, arguments), Ok)
    })
}

/// `selectattr(FIELD, 'equalto', TEXT)` by an index, because it is often called with one text after the other. `None` for
/// other arguments, and unless every row has the field.
fn rows_with_text(state: &State, list: &Value, arguments: &[Value]) -> Option<Value> {
    let (table, [field, test, text]) = (list.downcast_object_ref::<Table>()?, arguments) else { return None };
    let is_name = field.as_str()?.chars().all(|c| c.is_alphabetic() || c == '_');
    if !is_name || test.as_str() != Some("equalto") || text.as_str().is_none() {
        return None;
    }
    let index = RowIndex::of(state, table, field.as_str()?, RowKeys::Whole).ok()?;
    Some(index.numbers(state, [text]).ok()?.into_iter().map(|number| table.rows[number].clone()).collect())
}

/// A copy of a table would not know what the table remembers.
fn list(state: &State, value: Value) -> Result<Value, Error> {
    if value.downcast_object_ref::<Table>().is_some() { Ok(value) } else { filters::list(state, value) }
}
