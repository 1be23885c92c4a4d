//! Lists of names in messages.

use std::fmt::Display;

/// A whole fleet would push the rest out of a message.
const NAMED: usize = 5;

/// `a, b, c, d, e and 3 more`.
pub fn named(names: impl IntoIterator<Item = impl Display>) -> String {
    let mut names = names.into_iter().fuse();
    let first: Vec<String> = names.by_ref().take(NAMED).map(|name| name.to_string()).collect();
    match names.count() {
        0 => first.join(", "),
        others => format!("{} and {others} more", first.join(", ")),
    }
}
