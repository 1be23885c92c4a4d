//! minijinja lists the names that a text uses, but skips whatever is sliced: it finds no name in `row.name[:4]`.
//! So it gets a copy of the text in which each slice is an index.

use super::variables::{code, string};

/// The text with `x[''[a:b]]` for each `x[a:b]`; `None` if it has no slice. The copy is not for evaluation.
pub(super) fn as_indices(text: &str, template: bool) -> Option<String> {
    let mut insertions = Vec::new();
    for code in code(text, template) {
        for (open, close) in brackets_of_slices(&text[code.clone()]) {
            insertions.extend([(code.start + open, "[''"), (code.start + close, "]")]);
        }
    }
    if insertions.is_empty() {
        return None;
    }
    insertions.sort_unstable();
    let (mut copy, mut copied) = (String::new(), 0);
    for (at, insertion) in insertions {
        copy.extend([&text[copied..at], insertion]);
        copied = at;
    }
    Some(copy + &text[copied..])
}

struct OpenBracket {
    at: usize,
    has_colon: bool,
}

/// The places of each `[` and `]` with a colon directly between them. A list can't have one there.
fn brackets_of_slices(code: &str) -> Vec<(usize, usize)> {
    let (mut found, mut open, mut at) = (Vec::new(), Vec::new(), 0);
    while let Some(c) = code[at..].chars().next() {
        match c {
            '(' | '[' | '{' => open.push(OpenBracket { at, has_colon: false }),
            ':' => {
                if let Some(innermost) = open.last_mut() {
                    innermost.has_colon = true;
                }
            }
            ']' => found.extend(open.pop().filter(|bracket| bracket.has_colon).map(|bracket| (bracket.at, at))),
            ')' | '}' => _ = open.pop(),
            _ => {}
        }
        at += if matches!(c, '\'' | '"') { string(&code[at..], c) } else { c.len_utf8() };
    }
    found
}
