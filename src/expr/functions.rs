//! The functions and filters that modules may use beside minijinja's own; `docs/modules.md` lists them.

use super::bounded;
use crate::primitives::{Digest, Version};
use core::net::{IpAddr, Ipv6Addr};
use minijinja::value::ValueKind;
use minijinja::{Environment, Error, ErrorKind, State, Value};
use std::collections::BTreeSet;

/// Registers them. The comparisons are also tests: `version is version_below("7")`.
pub(super) fn add_to(engine: &mut Environment<'_>) {
    engine.add_function("version_at_least", version_at_least);
    engine.add_function("version_below", version_below);
    engine.add_function("version_starts", version_starts);
    engine.add_function("loopback", loopback);
    engine.add_function("only_copies", only_copies);
    engine.add_test("version_at_least", version_at_least);
    engine.add_test("version_below", version_below);
    engine.add_test("version_starts", version_starts);
    engine.add_test("loopback", loopback);
    engine.add_test("containing", containing);
    engine.add_filter("kib", |size: &Value| whole(size, 1 << 10, "KiB"));
    engine.add_filter("mib", |size: &Value| whole(size, 1 << 20, "MiB"));
    engine.add_filter("gib", |size: &Value| whole(size, 1 << 30, "GiB"));
    engine.add_filter("seconds", |duration: &Value| whole(duration, 1000, "seconds"));
    engine.add_filter("millis", |duration: &Value| whole(duration, 1, "milliseconds"));
    engine.add_filter("tojson", to_json);
    engine.add_filter("url_host", url_host);
    engine.add_filter("uuid", uuid);
    engine.add_filter("string", string);
    engine.remove_filter("pprint"); // prints Rust's spelling of values
}

fn version(text: &str) -> Result<Version, Error> {
    Version::parse_named(text).map_err(|error| failed(format!("`{text}`: {error}")))
}

fn version_at_least(a: &str, b: &str) -> Result<bool, Error> {
    Ok(version(a)? >= version(b)?)
}

fn version_below(a: &str, b: &str) -> Result<bool, Error> {
    Ok(version(a)? < version(b)?)
}

fn version_starts(a: &str, prefix: &str) -> Result<bool, Error> {
    Ok(version(a)?.starts_with(&version(prefix)?))
}

/// Whether an address is a loopback address.
fn loopback(address: &str) -> bool {
    address == "localhost" || address.parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
}

/// A UUID that follows from a text, in 22 characters: URL-safe base64, which does not begin with `-`.
fn uuid(text: &str) -> String {
    let mut bytes = Digest::of(text.as_bytes()).bytes();
    bytes[0] &= 0x7f;
    data_encoding::BASE64URL_NOPAD.encode(&bytes[..16])
}

/// An address for `host:port` and for URLs, where IPv6 addresses have brackets.
pub fn url_host(address: &str) -> String {
    if address.parse::<Ipv6Addr>().is_ok() { format!("[{address}]") } else { address.to_owned() }
}

/// Whether a list has an element. It is the reverse of `in`, for `selectattr`.
fn containing(list: &Value, element: &Value) -> Result<bool, Error> {
    Ok(list.try_iter()?.any(|one| one == *element))
}

/// The rows at `name` without a copy elsewhere: no row at another place has the same keys. Rows without a place do not
/// count.
fn only_copies(state: &State, rows: &Value, keys: &Value, place: &str, name: &str) -> Result<Value, Error> {
    let keys: Vec<Value> = keys.try_iter()?.collect();
    let keys: Vec<&str> = keys.iter().filter_map(Value::as_str).collect();
    let mut elsewhere = BTreeSet::new();
    let mut here = Vec::new();
    for row in rows.try_iter()? {
        state.consume_fuel(1 + keys.len() as u64)?;
        let id = keys.iter().map(|key| field(&row, key)).collect::<Result<Vec<_>, _>>()?;
        let at = field(&row, place)?;
        match at.as_str() {
            Some(at) if at == name => here.push((id, row)),
            Some(at) if !at.is_empty() => drop(elsewhere.insert(id)),
            _ => {}
        }
    }
    Ok(here.into_iter().filter(|(id, _)| !elsewhere.contains(id)).map(|(_, row)| row).collect())
}

pub(super) fn field(row: &Value, key: &str) -> Result<Value, Error> {
    let value = row.get_attr(key)?;
    if value.is_undefined() {
        return Err(Error::new(ErrorKind::UndefinedError, format!("a row has no `{key}`")));
    }
    Ok(value)
}

fn whole(value: &Value, unit: i64, name: &str) -> Result<i64, Error> {
    let number = value.as_i64().filter(|number| value.is_integer() && *number >= 0);
    let number = number.ok_or_else(|| failed(format!("{value} is not a number of {name}")))?;
    if number % unit != 0 {
        return Err(failed(format!("{number} is not a whole number of {name}")));
    }
    Ok(number / unit)
}

/// A value as text in a file: `true`, not `True`; lists and maps as JSON. `none` is an error, because a template must
/// leave out a missing value itself.
pub(super) fn text(value: &Value) -> Result<String, Error> {
    match value.kind() {
        // `{{ x if y }}` without `else`. All other undefined values are errors before this.
        ValueKind::Undefined => Ok(String::new()),
        ValueKind::None => Err(failed("the value is none: use `default`, or leave the line out with `if`".to_owned())),
        ValueKind::Bool => Ok(value.is_true().to_string()),
        ValueKind::String | ValueKind::Number => Ok(value.to_string()),
        _ => json(value),
    }
}

fn string(value: &Value) -> Result<String, Error> {
    if value.is_undefined() {
        return Err(Error::new(ErrorKind::UndefinedError, "the value is undefined"));
    }
    text(value)
}

fn json(value: &Value) -> Result<String, Error> {
    let json = bounded::to_json(value).map_err(|error| failed(error.message))?;
    String::from_utf8(json).map_err(|_| failed("the JSON is not UTF-8".to_owned()))
}

/// Plain JSON on one line, without the escapes that HTML would need.
fn to_json(state: &State, value: &Value) -> Result<String, Error> {
    let json = json(value)?;
    state.consume_fuel(json.len() as u64 / 16)?;
    Ok(json)
}

fn failed(message: String) -> Error {
    Error::new(ErrorKind::InvalidOperation, message)
}
