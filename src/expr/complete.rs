//! An undefined value in a list or a map is written as `null`, and modules may rely on that. A *complete* context refuses
//! it: a misspelt attribute would otherwise reach a service as a missing value.

use minijinja::Value;
use minijinja::value::ValueKind;

/// The name that is true in a complete context. No template can write it.
pub const COMPLETE: &str = "$complete";

/// Says which part of a list or a map is undefined, if the context is complete. `lookup` gives the names of the context.
/// The value must have been written as JSON before, which limits its size.
pub(super) fn check(value: &Value, lookup: impl FnOnce(&str) -> Option<Value>) -> Result<(), String> {
    if !has_parts(value) || !lookup(COMPLETE).is_some_and(|complete| complete.is_true()) {
        return Ok(());
    }
    let Some(path) = undefined_part(value) else { return Ok(()) };
    Err(format!("`{}` of the result is undefined", path.trim_start_matches('.')))
}

fn has_parts(value: &Value) -> bool {
    matches!(value.kind(), ValueKind::Map | ValueKind::Seq | ValueKind::Iterable)
}

/// The path of the first undefined value, such as `[0].size`.
fn undefined_part(value: &Value) -> Option<String> {
    if !has_parts(value) {
        return value.is_undefined().then(String::new);
    }
    let mut parts = value.try_iter().ok()?;
    if value.kind() == ValueKind::Map {
        return parts.find_map(|key| undefined_part(&value.get_item(&key).ok()?).map(|rest| format!(".{key}{rest}")));
    }
    parts.enumerate().find_map(|(index, item)| undefined_part(&item).map(|rest| format!("[{index}]{rest}")))
}
