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
pub fn own_variables(template: &str) -> BTreeSet<&str> {
    let mut names = BTreeSet::new();
    for tag in tags(template).into_iter().filter(|tag| template[..tag.start].ends_with("{%")) {
        let statement = template[tag].trim_matches(['-', '+', '%', '}']).trim();
        let (keyword, rest) = statement.split_at(word_length(statement));
        let targets = match keyword {
            "for" => rest.split_whitespace().take_while(|word| *word != "in").chain(["loop"]).collect(),
            "set" => rest.split(['=', '|']).take(1).collect(),
            "with" | "macro" | "call" => before_each_default(rest),
            _ => Vec::new(),
        };
        let words = targets.into_iter().flat_map(|target| target.split([',', '(', ')'])).map(str::trim);
        // `set counter.total = …` changes an attribute.
        names.extend(words.filter(|word| !word.is_empty() && word_length(word) == word.len()));
    }
    names
}

/// The parts of `a = 1, b, c = 2` without their values. Commas in a value give further parts.
fn before_each_default(list: &str) -> Vec<&str> {
    list.split(',').filter_map(|part| part.split('=').next()).collect()
}

pub(super) fn all_variables(text: &str, template: bool) -> Vec<Range<usize>> {
    let whole = 0..text.len();
    let code = if template { tags(text) } else { vec![whole] };
    code.into_iter().flat_map(|code| variables(text, code)).collect()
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
        let template = "{%- for (a, b) in x if y %}{% set c, d = z == 1 %}{% set e | upper -%}{% set n.f = 1 %}\
                        {% with g = x, h=y %}{% macro m(i, j=z) %}{% if x %}{{ set }}{# {% set k = 1 %} #}";
        assert_eq!(Vec::from_iter(own_variables(template)), ["a", "b", "c", "d", "e", "g", "h", "i", "j", "loop", "m"]);
    }
}
