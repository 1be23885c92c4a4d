//! Numbers, durations and lists as people write them.

pub use crate::model::size_in_words as bytes;
use std::fmt::Write as _;
use std::time::Duration;

/// A duration: `200ms`, `30s`, `1m30s`, `2h`, `3d4h`.
pub fn duration(value: Duration) -> String {
    let seconds = value.as_secs();
    if seconds == 0 {
        return format!("{}ms", value.subsec_millis());
    }
    let units = [(86_400, "d"), (3_600, "h"), (60, "m"), (1, "s")];
    let first = units.iter().position(|(length, _)| seconds >= *length).unwrap_or(units.len() - 1);
    let mut left = seconds;
    let mut text = String::new();
    for (length, unit) in units.iter().skip(first).take(2) {
        let count = left / length;
        left %= length;
        if count > 0 {
            _ = write!(text, "{count}{unit}");
        }
    }
    text
}

/// `1 change`, `2 changes`.
pub fn count(number: usize, unit: &str) -> String {
    if number == 1 { format!("1 {unit}") } else { format!("{number} {unit}s") }
}

/// `a`, `a and b`, `a, b and c`.
pub(super) fn and(items: &[String]) -> String {
    match items {
        [] => String::new(),
        [one] => one.clone(),
        [first @ .., last] => format!("{} and {last}", first.join(", ")),
    }
}
