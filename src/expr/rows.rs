//! Functions for rows: those of an answer, which say what instance has which data, and instances themselves.

use super::functions::{field, items_of, text, url_host};
use super::row_index::{RowGroups, RowIndex, RowKeys, places_of_copy};
use super::table::Table;
use minijinja::value::ValueKind;
use minijinja::{Environment, Error, State, Value};
use std::collections::{BTreeMap, BTreeSet};

/// Registers them.
pub(super) fn add_to(engine: &mut Environment<'_>) {
    engine.add_function("none_of", none_of);
    engine.add_function("rows_at", rows_at);
    engine.add_function("only_copies", only_copies);
    engine.add_function("rows_losing", rows_losing);
    engine.add_function("moved_away", moved_away);
    engine.add_function("addresses", addresses);
    engine.add_filter("flatten", flatten);
    engine.add_filter("listed", listed);
}

/// How many items a message names.
const LISTED: usize = 5;

/// The items of several lists as one list.
fn flatten(state: &State, lists: &Value) -> Result<Value, Error> {
    Table::filtered(lists, "flatten", &[], || {
        let mut items = Vec::new();
        for list in items_of(lists)? {
            for item in items_of(&list)? {
                state.consume_fuel(1)?;
                items.push(item);
            }
        }
        Ok(Value::from(items))
    })
}

/// A list for a message: `a, b, c, d, e and 3 more`.
fn listed(state: &State, list: &Value) -> Result<String, Error> {
    let (mut named, mut more) = (Vec::new(), 0);
    for item in items_of(list)? {
        state.consume_fuel(1)?;
        if named.len() < LISTED {
            named.push(text(&item)?);
        } else {
            more += 1;
        }
    }
    let named = named.join(", ");
    Ok(if more == 0 { named } else { format!("{named} and {more} more") })
}

/// Instances as clients name them: `HOST:PORT,HOST:PORT`. `port` is the parameter with the port. `address` is used in place
/// of their own addresses; `{host}` in it is the name of the host.
fn addresses(state: &State, instances: &Value, port: &str, address: Option<&str>) -> Result<String, Error> {
    let mut addresses = Vec::new();
    for instance in instances.try_iter()? {
        state.consume_fuel(1)?;
        let host = match address {
            Some(address) => address.replace("{host}", &field(&instance, "host")?.to_string()),
            None => field(&instance, "address")?.to_string(),
        };
        addresses.push(format!("{}:{}", url_host(&host), field(&instance, port)?));
    }
    Ok(addresses.join(","))
}

/// Whether a list is empty.
fn none_of(list: &Value) -> Result<bool, Error> {
    Ok(items_of(list)?.next().is_none())
}

/// The rows at `name`: their field `place` is that name, has it as its first word, or is a list with it.
fn rows_at(state: &State, rows: &Value, place: &str, name: &Value) -> Result<Value, Error> {
    let table = Table::of(state, rows)?;
    let numbers = RowIndex::of(state, &table, place, RowKeys::Places)?.numbers(state, [name])?;
    Ok(numbers.into_iter().map(|number| table.rows[number].clone()).collect())
}

/// One name, or a list of them.
fn names_in(names: &Value) -> Result<BTreeSet<Value>, Error> {
    if names.kind() == ValueKind::String { Ok(BTreeSet::from([names.clone()])) } else { Ok(items_of(names)?.collect()) }
}

/// The rows at one of `names` without a copy elsewhere: no row at another place has the same keys. Rows without a place do
/// not count. A copy that moves has the place `FROM -> … TO`, and is at both.
fn only_copies(state: &State, rows: &Value, keys: &Value, place: &str, names: &Value) -> Result<Value, Error> {
    let keys: Vec<Value> = keys.try_iter()?.collect();
    let keys: Vec<&str> = keys.iter().filter_map(Value::as_str).collect();
    let (names, table) = (names_in(names)?, Table::of(state, rows)?);
    let groups = RowGroups::of(state, &table, &keys)?;
    let has_copy_elsewhere = |number: usize| {
        for copy in groups.with(number) {
            state.consume_fuel(1)?;
            let at = field(&table.rows[*copy], place)?;
            let is_here = places_of_copy(&at).any(|one| names.contains(&one));
            if !is_here && at.as_str().is_some_and(|at| !at.is_empty()) {
                return Ok(true);
            }
        }
        Ok::<_, Error>(false)
    };
    let mut found = Vec::new();
    for number in RowIndex::of(state, &table, place, RowKeys::Copies)?.numbers(state, &names)? {
        if !has_copy_elsewhere(number)? {
            found.push(table.rows[number].clone());
        }
    }
    Ok(Value::from(found))
}

/// The rows that lose too much with `names`: all of their list `place`, or more of it than their field `spare` allows.
fn rows_losing(state: &State, rows: &Value, place: &str, names: &Value, spare: Option<&str>) -> Result<Value, Error> {
    items_of(rows).map(drop)?;
    let (names, table) = (names_in(names)?, Table::of(state, rows)?);
    let mut found = Vec::new();
    for number in RowIndex::of(state, &table, place, RowKeys::Items)?.numbers(state, &names)? {
        let row = &table.rows[number];
        let (mut lost, mut kept) = (0_i64, 0_i64);
        for one in items_of(&field(row, place)?)? {
            *(if names.contains(&one) { &mut lost } else { &mut kept }) += 1;
        }
        let loses_too_much = match spare {
            Some(spare) => lost > i64::try_from(field(row, spare)?)?,
            None => kept == 0,
        };
        if loses_too_much {
            found.push(row.clone());
        }
    }
    Ok(Value::from(found))
}

/// The rows with `name` in their list `place`. In each, one of `others` replaces `name`: of those that the list does
/// not have yet, the one in the fewest rows. Without such a one, `name` is only removed.
fn moved_away(state: &State, rows: &Value, place: &str, name: &Value, others: &Value) -> Result<Value, Error> {
    let others: Vec<Value> = others.try_iter()?.filter(|one| one != name).collect();
    let mut load: BTreeMap<String, usize> = BTreeMap::new();
    let mut lists = Vec::new();
    for row in rows.try_iter()? {
        let list: Vec<Value> = field(&row, place)?.try_iter()?.collect();
        state.consume_fuel(1 + list.len() as u64)?;
        for one in &list {
            *load.entry(one.to_string()).or_default() += 1;
        }
        if list.contains(name) {
            lists.push((row, list));
        }
    }
    let mut moved = Vec::new();
    for (row, list) in lists {
        state.consume_fuel(1 + others.len() as u64)?;
        let free = others.iter().filter(|one| !list.contains(one));
        let taker = free.min_by_key(|one| load.get(&one.to_string()).copied().unwrap_or(0)).cloned();
        if let Some(taker) = &taker {
            *load.entry(taker.to_string()).or_default() += 1;
        }
        let list: Vec<Value> =
            list.into_iter().filter_map(|one| if one == *name { taker.clone() } else { Some(one) }).collect();
        let mut fields: BTreeMap<String, Value> = BTreeMap::new();
        for key in row.try_iter()? {
            fields.insert(key.to_string(), row.get_item(&key)?);
        }
        fields.insert(place.to_owned(), Value::from(list));
        moved.push(Value::from_pairs(fields));
    }
    Ok(Value::from(moved))
}

#[cfg(test)]
mod tests {
    use crate::expr::eval;
    use serde_json::json;

    fn rows() -> serde_json::Value {
        json!({ "rows": [
            { "id": "a", "at": [1, 2] }, { "id": "b", "at": [2, 3] }, { "id": "c", "at": [1, 3] }, { "id": "d", "at": [1, 2, 3] },
        ] })
    }

    #[test]
    fn none_of_holds_only_for_an_empty_list() {
        let data = json!({ "empty": [], "rows": [1], "text": "", "map": {}, "nothing": null });
        assert_eq!(eval("none_of(empty) and none_of(rows | select('gt', 1))", &data), Ok(json!(true)));
        assert_eq!(eval("none_of(rows)", &data), Ok(json!(false)));
        for other in ["text", "map", "nothing", "absent", "1"] {
            eval(&format!("none_of({other})"), &data).expect_err(other);
        }
    }

    #[test]
    fn rows_are_found_by_a_name_a_first_word_or_a_list() {
        let shards = json!({ "rows": [
            { "id": "a", "at": "node1" }, { "id": "b", "at": "node10" }, { "id": "c", "at": "node1 -> node2" }, { "id": "d", "at": null },
        ] });
        let ids = |text: &str, data| eval(text, data).expect("a list");
        assert_eq!(ids("rows_at(rows, 'at', 'node1') | map(attribute='id') | list", &shards), json!(["a", "c"]));
        assert_eq!(ids("rows_at(rows, 'at', 3) | map(attribute='id') | list", &rows()), json!(["b", "c", "d"]));
        eval("rows_at(rows, 'nowhere', 3)", &rows()).expect_err("no such field");
    }

    #[test]
    fn moved_away_places_copies_on_the_least_loaded_other_members() {
        let moved = eval("moved_away(rows, 'at', 3, [1, 2, 4])", &rows()).expect("rows");
        assert_eq!(
            moved,
            json!([{ "id": "b", "at": [2, 4] }, { "id": "c", "at": [1, 4] }, { "id": "d", "at": [1, 2, 4] }])
        );
        // Without another place there is one copy less.
        let moved = eval("moved_away(rows, 'at', 3, [1, 2, 3])", &rows()).expect("rows");
        assert_eq!(
            moved,
            json!([{ "id": "b", "at": [2, 1] }, { "id": "c", "at": [1, 2] }, { "id": "d", "at": [1, 2] }])
        );
    }
}
