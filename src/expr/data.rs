//! Answers as values of the engine. They are made once, without a tree of JSON in between, and rows share the names of
//! their fields: 200,000 rows need about 70 MiB.

use super::SharedValue;
use super::bounded::json_beginning;
use super::table::Table;
use minijinja::Value;
use minijinja::value::{Enumerator, Object, ObjectRepr};
use serde::de::{DeserializeSeed, Deserializer, MapAccess, SeqAccess, Visitor};
use std::fmt;
use std::sync::Arc;

/// In an object with more fields, a field is found by its hash.
const MOST_FIELDS: usize = 16;

impl SharedValue {
    /// Reads JSON; `None` if it is none, or nested too deeply.
    pub fn from_json(bytes: &[u8]) -> Option<Self> {
        let mut json = serde_json::Deserializer::from_slice(bytes);
        let value = JsonReader::default().deserialize(&mut json).ok()?;
        json.end().ok().map(|()| Self(value))
    }

    /// A list that remembers what expressions compute from it.
    pub fn table(rows: impl IntoIterator<Item = Self>) -> Self {
        Self(Table::list(rows.into_iter().map(|row| row.0).collect()))
    }

    /// A list of numbers, in little memory.
    pub fn numbers(numbers: &[i32]) -> Self {
        Self(Value::from_object(NumberList(numbers.into())))
    }

    /// The first bytes of its JSON.
    pub fn beginning(&self, bytes: usize) -> String {
        json_beginning(&self.0, bytes)
    }
}

impl From<i64> for SharedValue {
    fn from(number: i64) -> Self {
        Self(number.into())
    }
}

impl From<Arc<str>> for SharedValue {
    fn from(text: Arc<str>) -> Self {
        Self(text.into())
    }
}

impl fmt::Debug for SharedValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.beginning(200))
    }
}

/// The names of the fields that many rows have.
#[derive(Debug, Clone, Default)]
pub struct RowShape(Arc<[Value]>);

impl RowShape {
    /// Of these names.
    pub fn new(names: &[&str]) -> Self {
        Self(names.iter().map(|name| Value::from(*name)).collect())
    }

    /// A row with a value for each name, in order. With fewer values it lacks the last fields.
    pub fn row(&self, values: impl IntoIterator<Item = SharedValue>) -> SharedValue {
        let values = values.into_iter().map(|value| value.0).collect();
        SharedValue(Value::from_object(ShapedRow { shape: self.clone(), values }))
    }
}

#[derive(Debug)]
struct ShapedRow {
    shape: RowShape,
    values: Box<[Value]>,
}

impl Object for ShapedRow {
    fn get_value(self: &Arc<Self>, key: &Value) -> Option<Value> {
        self.get_value_by_str(key.as_str()?)
    }

    fn get_value_by_str(self: &Arc<Self>, key: &str) -> Option<Value> {
        self.values.get(self.shape.0.iter().position(|name| name.as_str() == Some(key))?).cloned()
    }

    fn enumerate(self: &Arc<Self>) -> Enumerator {
        Enumerator::Values(self.shape.0.iter().take(self.values.len()).cloned().collect())
    }
}

#[derive(Debug)]
struct NumberList(Box<[i32]>);

impl Object for NumberList {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Seq
    }

    fn get_value(self: &Arc<Self>, key: &Value) -> Option<Value> {
        self.0.get(key.as_usize()?).map(|number| Value::from(*number))
    }

    fn enumerate(self: &Arc<Self>) -> Enumerator {
        Enumerator::Seq(self.0.len())
    }
}

#[derive(Default)]
struct JsonReader {
    /// The shape of the last object with so many fields.
    shapes: [RowShape; MOST_FIELDS + 1],
    /// The names and the values of the objects that are being read, the innermost last.
    names: Vec<Value>,
    values: Vec<Value>,
}

impl JsonReader {
    /// Takes the fields from `first` on. Of a name that is repeated, the last value counts.
    fn object(&mut self, first: usize) -> Value {
        let (names, values) = (self.names.drain(first..), self.values.drain(first..));
        let all = names.as_slice();
        let is_repeated = |number: usize| all[..number].contains(&all[number]);
        match self.shapes.get_mut(all.len()) {
            Some(shape) if *shape.0 == *all => shape.row(values.map(SharedValue)).0,
            Some(shape) if !(0..all.len()).any(is_repeated) => {
                *shape = RowShape(all.into());
                shape.row(values.map(SharedValue)).0
            }
            _ => Value::from_pairs(names.zip(values)),
        }
    }
}

impl<'de> DeserializeSeed<'de> for &mut JsonReader {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, json: D) -> Result<Value, D::Error> {
        json.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for &mut JsonReader {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JSON")
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::from(()))
    }

    fn visit_bool<E>(self, value: bool) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_i64<E>(self, value: i64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_u64<E>(self, value: u64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_f64<E>(self, value: f64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_str<E>(self, value: &str) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Value, A::Error> {
        let mut items = Vec::new();
        while let Some(item) = list.next_element_seed(&mut *self)? {
            items.push(item);
        }
        items.shrink_to_fit();
        Ok(Table::list(items))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut object: A) -> Result<Value, A::Error> {
        let first = self.names.len();
        while let Some(name) = object.next_key_seed(&mut *self)? {
            let value = object.next_value_seed(&mut *self)?;
            self.names.push(name);
            self.values.push(value);
        }
        Ok(self.object(first))
    }
}
