//! Indexes of a [`Table`]. With them a rule reads the rows of one instance, and not those of all.

use super::functions::{field, items_of};
use super::table::{Table, TableResult};
use indexmap::IndexMap;
use minijinja::value::ValueKind;
use minijinja::{Error, State, Value};
use std::sync::Arc;

/// The memory of a key or a group beside its rows, in values.
const KEY_SIZE: usize = 4;

/// Under which keys a row is found.
#[derive(Debug, Clone, Copy)]
pub(super) enum RowKeys {
    /// The value of its field.
    Whole,
    /// The items of its field, which must be a list.
    Items,
    /// The items of a list, the first word of a text, or any other value.
    Places,
    /// The value of its field, and both ends of a move.
    Copies,
}

/// Where a copy is. One that moves has the place `FROM -> … TO`, and is at both.
pub(super) fn places_of_copy(place: &Value) -> impl Iterator<Item = Value> {
    let ends = place.as_str().and_then(|text| text.split_once(" -> "));
    let ends = ends.into_iter().flat_map(|(from, rest)| [from, rest.rsplit(' ').next().unwrap_or(rest)]);
    ends.map(Value::from).chain([place.clone()])
}

/// The numbers of the rows, by one of their fields.
pub(super) struct RowIndex(IndexMap<Value, Vec<usize>>);

impl RowIndex {
    pub(super) fn of(state: &State, table: &Table, name: &str, keys: RowKeys) -> Result<Arc<Self>, Error> {
        table.remembered(format!("index {keys:?} {name}"), || {
            let mut index: IndexMap<Value, Vec<usize>> = IndexMap::new();
            for (number, row) in table.rows.iter().enumerate() {
                let mut add = |key: Value| {
                    index.entry(key).or_default().push(number);
                    state.consume_fuel(1)
                };
                let value = field(row, name)?;
                match (keys, value.kind()) {
                    (RowKeys::Items, _) | (RowKeys::Places, ValueKind::Seq | ValueKind::Iterable) => {
                        items_of(&value)?.try_for_each(add)?;
                    }
                    (RowKeys::Places, ValueKind::String) => {
                        add(value.as_str().and_then(|text| text.split(' ').next()).unwrap_or_default().into())?;
                    }
                    (RowKeys::Copies, _) => places_of_copy(&value).try_for_each(add)?,
                    _ => add(value)?,
                }
            }
            Ok(Self(index))
        })
    }

    /// The rows with one of these keys, in the order of the table.
    pub(super) fn numbers<'k>(
        &self,
        state: &State,
        keys: impl IntoIterator<Item = &'k Value>,
    ) -> Result<Vec<usize>, Error> {
        let mut numbers: Vec<usize> = keys.into_iter().filter_map(|key| self.0.get(key)).flatten().copied().collect();
        state.consume_fuel(numbers.len() as u64)?;
        numbers.sort_unstable();
        numbers.dedup();
        Ok(numbers)
    }
}

impl TableResult for RowIndex {
    fn size(&self) -> usize {
        self.0.values().map(|numbers| KEY_SIZE + numbers.len()).sum()
    }
}

/// The rows that have the same values in some fields, such as the copies of one shard.
pub(super) struct RowGroups {
    groups: Vec<Vec<usize>>,
    group_of_row: Vec<usize>,
}

impl RowGroups {
    pub(super) fn of(state: &State, table: &Table, names: &[&str]) -> Result<Arc<Self>, Error> {
        table.remembered(format!("groups {names:?}"), || {
            let mut groups: IndexMap<Vec<Value>, Vec<usize>> = IndexMap::new();
            let mut group_of_row = Vec::with_capacity(table.rows.len());
            for (number, row) in table.rows.iter().enumerate() {
                state.consume_fuel(1 + names.len() as u64)?;
                let group = groups.entry(names.iter().map(|name| field(row, name)).collect::<Result<_, _>>()?);
                group_of_row.push(group.index());
                group.or_default().push(number);
            }
            Ok(Self { groups: groups.into_values().collect(), group_of_row })
        })
    }

    /// The numbers of the rows in the group of this one.
    pub(super) fn with(&self, number: usize) -> &[usize] {
        &self.groups[self.group_of_row[number]]
    }
}

impl TableResult for RowGroups {
    fn size(&self) -> usize {
        self.group_of_row.len() + KEY_SIZE * self.groups.len()
    }
}
