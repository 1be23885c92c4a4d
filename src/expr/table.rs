//! The long lists of an answer. Each remembers what was computed from it.
//!
//! A `let` is expanded in place, a message repeats the condition that failed, and a rule is evaluated for each instance on
//! the same answer. So the same filter meets the same 200,000 rows hundreds of times, and only the first time reads them.

use super::bounded::json_up_to;
use minijinja::value::{Enumerator, Object, ObjectRepr, ValueKind};
use minijinja::{Error, State, Value};
use std::any::Any;
use std::collections::BTreeMap;
use std::fmt;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

/// A shorter list is read again in less time than it takes to remember a result.
const LEAST_ROWS: usize = 256;

/// How many values may be remembered for each row of a list, also in the lists that come from it.
const ROOM_PER_ROW: usize = 32;

/// Longest arguments of a filter whose result is remembered, in bytes of JSON.
const LONGEST_ARGUMENTS: usize = 4 << 10;

pub(super) struct Table {
    pub(super) rows: Vec<Value>,
    /// How many more values may be remembered.
    room: Arc<AtomicUsize>,
    /// By a text that says how they were computed.
    results: Mutex<BTreeMap<String, Arc<dyn Any + Send + Sync>>>,
}

/// Something that a table can remember.
pub(super) trait TableResult: Any + Send + Sync {
    /// Its size, in values.
    fn size(&self) -> usize;
}

impl TableResult for Value {
    fn size(&self) -> usize {
        self.len().unwrap_or(1)
    }
}

impl Table {
    fn new(rows: Vec<Value>, room: Arc<AtomicUsize>) -> Self {
        Self { rows, room, results: Mutex::default() }
    }

    /// A list of an answer: a table if it is long.
    pub(super) fn list(rows: Vec<Value>) -> Value {
        if rows.len() < LEAST_ROWS {
            return rows.into();
        }
        let room = AtomicUsize::new(rows.len() * ROOM_PER_ROW);
        Value::from_object(Self::new(rows, Arc::new(room)))
    }

    /// Any list as a table. One that was no table before remembers nothing.
    pub(super) fn of(state: &State, list: &Value) -> Result<Arc<Self>, Error> {
        if let Some(table) = list.downcast_object() {
            return Ok(table);
        }
        let rows = list.try_iter()?.map(|row| state.consume_fuel(1).map(|()| row)).collect::<Result<_, _>>()?;
        Ok(Arc::new(Self::new(rows, Arc::default())))
    }

    /// The result of `compute`, from an earlier call with this key if there was one. Errors are not remembered.
    pub(super) fn remembered<T: TableResult>(
        &self,
        key: String,
        compute: impl FnOnce() -> Result<T, Error>,
    ) -> Result<Arc<T>, Error> {
        let results = || self.results.lock().unwrap_or_else(PoisonError::into_inner);
        let known = results().get(&key).cloned();
        if let Some(known) = known.and_then(|known| known.downcast().ok()) {
            return Ok(known);
        }
        let result = Arc::new(compute()?);
        let size = result.size() + key.len();
        if self.room.try_update(Ordering::Relaxed, Ordering::Relaxed, |room| room.checked_sub(size)).is_ok() {
            results().insert(key, result.clone());
        }
        Ok(result)
    }

    /// The result of a filter, which depends only on the list and on these arguments. A long result is a table again.
    pub(super) fn filtered(
        list: &Value,
        name: &str,
        arguments: &[Value],
        filter: impl FnOnce() -> Result<Value, Error>,
    ) -> Result<Value, Error> {
        let Some(table) = list.downcast_object_ref::<Self>() else { return filter() };
        let Some(arguments) = json_up_to(&Value::from(arguments.to_vec()), LONGEST_ARGUMENTS) else { return filter() };
        let result = table.remembered(format!("{name}{arguments}"), || {
            let result = filter()?;
            if result.kind() != ValueKind::Seq || result.len() < Some(LEAST_ROWS) {
                return Ok(result);
            }
            Ok(Value::from_object(Self::new(result.try_iter()?.collect(), Arc::clone(&table.room))))
        })?;
        Ok(Value::clone(&result))
    }
}

impl Object for Table {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Seq
    }

    fn get_value(self: &Arc<Self>, key: &Value) -> Option<Value> {
        self.rows.get(key.as_usize()?).cloned()
    }

    fn enumerate(self: &Arc<Self>) -> Enumerator {
        Enumerator::Seq(self.rows.len())
    }
}

impl fmt::Debug for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(&self.rows).finish()
    }
}
