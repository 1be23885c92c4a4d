//! Finds the variables in the text of a template or expression.

use super::scan::Tag;
use std::collections::BTreeSet;
use std::ops::Range;

/// The variables of a text, each followed by its attributes: `a.b[0].c` has the places of `a`, `b` and `c`.
pub fn attribute_paths(text: &str, template: bool) -> Vec<Vec<Range<usize>>> {
    let path = |variable: Range<usize>| {
        let (mut at, mut path) = (variable.end, vec![variable]);
        loop {
            let rest = &text[at..];
            let index = rest.strip_prefix('[').map(|index| index.trim_start_matches(|c: char| c.is_ascii_digit()));
            if let Some(after) = index.and_then(|index| index.strip_prefix(']')) {
                at = text.len() - after.len();
            } else if let Some(attribute) = rest.strip_prefix('.') {
                path.push(at + 1..at + 1 + word_length(attribute));
                at += 1 + word_length(attribute);
            } else {
                return path;
            }
        }
    };
    all_variables(text, template).into_iter().map(path).collect()
}

/// The names that a template gives to variables of its own: with `set`, `for` and `with`, and as parameters of a macro.
pub fn own_variables(template: &str) -> BTreeSet<String> {
    let statements = tags(template).into_iter().filter(|tag| template[..tag.start].ends_with("{%"));
    let insides = statements.filter_map(|tag| template[tag].strip_suffix("%}"));
    insides.flat_map(|inside| targets(inside.trim_matches(['-', '+']).trim())).collect()
}

/// The variables that a statement makes.
fn targets(statement: &str) -> Vec<String> {
    let (keyword, rest) = statement.split_at(word_length(statement));
    let rest = rest.trim_start();
    // `set counter.total = …` changes an attribute.
    let names =
        |text| words(text).take_while(|word| *word != "in").filter(|word| !word.contains('.')).map(str::to_owned);
    let parameters = |list: &str| -> Vec<String> {
        let each = arguments(list).into_iter().flat_map(|(arguments, _)| arguments);
        each.flat_map(|parameter| words(before_value(parameter)).map(str::to_owned)).collect()
    };
    match keyword {
        "for" => names(rest).chain(["loop".to_owned()]).collect(),
        "set" => names(before_value(rest)).collect(),
        "with" => parameters(&format!("({rest})")),
        "call" => parameters(rest),
        "macro" => names(rest).take(1).chain(parameters(&rest[word_length(rest)..])).collect(),
        _ => Vec::new(),
    }
}

/// The left side of `a, b = …`, or of `a | filter`.
fn before_value(assignment: &str) -> &str {
    assignment.split(['=', '|']).next().unwrap_or_default()
}

/// Names, each with its attributes.
fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric() && !matches!(c, '_' | '.')).filter(|word| !word.is_empty())
}

/// The arguments in the brackets that a text begins with, and the length up to the closing bracket.
pub(super) fn arguments(text: &str) -> Option<(Vec<&str>, usize)> {
    let open = text.len() - text.trim_start().strip_prefix('(')?.len();
    let (mut found, mut start, mut at, mut depth) = (Vec::new(), open, open, 0_usize);
    while let Some(c) = text[at..].chars().next() {
        match c {
            '(' | '[' | '{' => depth += 1,
            ')' if depth == 0 => {
                found.extend(Some(&text[start..at]).filter(|last| !last.trim().is_empty()));
                return Some((found, at + 1));
            }
            ')' | ']' | '}' => depth = depth.saturating_sub(1),
            ',' if depth == 0 => {
                found.push(&text[start..at]);
                start = at + 1;
            }
            _ => {}
        }
        at += if matches!(c, '\'' | '"') { string(&text[at..], c) } else { c.len_utf8() };
    }
    None
}

pub(super) fn all_variables(text: &str, template: bool) -> Vec<Range<usize>> {
    code(text, template).into_iter().flat_map(|code| variables(text, code)).collect()
}

/// The parts of a text that are evaluated: the tags of a template, or all of an expression.
pub(super) fn code(text: &str, template: bool) -> Vec<Range<usize>> {
    let whole = 0..text.len();
    if template { tags(text) } else { vec![whole] }
}

pub(super) fn word_length(text: &str) -> usize {
    text.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(text.len())
}

/// The insides of a template's tags, without those in comments and `raw` blocks.
pub(super) fn tags(text: &str) -> Vec<Range<usize>> {
    let (mut found, mut at) = (Vec::new(), 0);
    while let Some(open) = text[at..].find('{').map(|open| at + open) {
        let inside = open + 2;
        let close: &[u8] = match text.as_bytes().get(open + 1) {
            Some(b'{') => b"}}",
            Some(b'%') => b"%}",
            Some(b'#') => {
                at = text[inside..].find("#}").map_or(text.len(), |end| inside + end + 2);
                continue;
            }
            _ => {
                at = open + 1;
                continue;
            }
        };
        at = (inside + Tag::read(&text[inside..], close).len).min(text.len());
        if text[inside..at].trim_matches(['-', '+', '%', '}']).trim() == "raw" {
            let is_in_tag = |end: &usize| text[..*end].trim_end().trim_end_matches(['-', '+']).ends_with("{%");
            at = text[at..].match_indices("endraw").map(|(end, _)| at + end).find(is_in_tag).unwrap_or(text.len());
            continue;
        }
        found.push(inside..at);
    }
    found
}

/// The words that can be variables: not attributes, filters, tests, names of arguments or parts of a string.
fn variables(text: &str, code: Range<usize>) -> Vec<Range<usize>> {
    let (mut found, mut at, mut sign, mut test) = (Vec::new(), code.start, ' ', false);
    while let Some(c) = text[at..code.end].chars().next() {
        if matches!(c, '\'' | '"') {
            at += string(&text[at..code.end], c);
            (sign, test) = (c, false);
        } else if c.is_alphanumeric() || c == '_' {
            let rest = &text[at..code.end];
            let len = word_length(rest);
            let (word, rest) = (&rest[..len], rest[len..].trim_start());
            let assigned = rest.starts_with('=') && !rest.starts_with("==");
            if !matches!(sign, '.' | '|') && !test && !assigned && !c.is_numeric() {
                found.push(at..at + len);
            }
            test = word == "is" || test && word == "not";
            at += len;
            sign = ' ';
        } else {
            if !c.is_whitespace() {
                (sign, test) = (c, false);
            }
            at += c.len_utf8();
        }
    }
    found
}

/// The length of a string with its quotes.
pub(super) fn string(text: &str, quote: char) -> usize {
    let mut escaped = false;
    for (at, c) in text.char_indices().skip(1) {
        if c == quote && !escaped {
            return at + 1;
        }
        escaped = c == '\\' && !escaped;
    }
    text.len()
}

#[cfg(test)]
mod tests {
    use super::own_variables;

    #[test]
    fn statements_make_variables() {
        let template = "{%- for (a, b) in(x) if y %}{% set c, d = z == 1 %}{% set e | upper -%}{% set n.f = 1 %}\
                        {% with g = [0, x(1)], h={'y': 1}%}{% macro m(i, j=range(0, z)) %}{% call(k) m(x) %}{% call m(y) %}\
                        {% if x %}{{ set }}{# {% set z = 1 %} #}";
        let names = ["a", "b", "c", "d", "e", "g", "h", "i", "j", "k", "loop", "m"];
        assert_eq!(Vec::from_iter(own_variables(template)), names);
    }
}
