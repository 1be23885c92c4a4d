//! Replaces the names of expressions and of included files in a text by what they stand for.

use super::each_row;
use super::scan::{MAX_TEXT, Tag};
use std::collections::BTreeSet;
use std::ops::Range;

/// An expression that a name stands for.
#[derive(Debug, Clone, Copy)]
pub struct NamedExpression<'a> {
    /// The expression.
    pub text: &'a str,
    /// Its parameters, in order.
    pub parameters: &'a [String],
    /// The other names in it.
    pub needs: &'a BTreeSet<String>,
    /// Whether it needs no brackets where its name stands.
    pub stands_alone: bool,
}

/// Finds the expression of a name.
type FindNamed<'f, 'a> = &'f dyn Fn(&str) -> Option<NamedExpression<'a>>;

/// Replaces the variables that `find` knows. In a template, only tags have variables.
///
/// # Errors
/// When an expression does not get as many arguments as it has parameters, or the text grows too long.
pub fn with_named(text: &str, template: bool, find: FindNamed<'_, '_>) -> Result<String, String> {
    let (mut made, mut done) = (String::with_capacity(text.len()), 0);
    for variable in all_variables(text, template) {
        let name = &text[variable.clone()];
        // The arguments of a call were replaced with the call.
        let Some(named) = find(name).filter(|_| variable.start >= done) else { continue };
        made.push_str(&text[done..variable.start]);
        done = variable.end;
        match (named.parameters, arguments(&text[done..])) {
            ([], _) if named.stands_alone => made.push_str(named.text),
            ([], _) => made.extend(["(", named.text, ")"]),
            (parameters, Some((arguments, len))) if arguments.len() == parameters.len() => {
                made.extend(["(", &called(named, &arguments, find)?, ")"]);
                done += len;
            }
            ([parameter], None) if is_argument_of_row_filter(&made) => made.push_str(&for_each_row(parameter, named)),
            (parameters, _) => return Err(format!("`{name}` is called as {name}({})", parameters.join(", "))),
        }
        if made.len() > MAX_TEXT {
            return Err("it is longer than 1 MiB".to_owned());
        }
    }
    Ok(made + &text[done..])
}

/// Replaces each `{% include "FILE" %}` of a template by the text of that file, without its last line break.
pub fn with_included(text: &str, text_of: impl Fn(&str) -> String) -> String {
    let (mut made, mut done) = (String::with_capacity(text.len()), 0);
    for tag in tags(text) {
        let Some(statement) = text[tag.clone()].strip_suffix("%}") else { continue };
        let argument = statement.trim_matches('-').trim().strip_prefix("include").map(str::trim_start);
        let in_quotes = |quote| argument?.strip_prefix(quote)?.strip_suffix(quote).filter(|file| !file.contains(quote));
        let Some(file) = in_quotes('"').or_else(|| in_quotes('\'')) else { continue };
        let (before, included) = (&text[done..tag.start - "{%".len()], text_of(file));
        made.push_str(if statement.starts_with('-') { before.trim_end() } else { before });
        let included = included.trim_start_matches('\u{feff}');
        let lines = included.strip_suffix('\n').unwrap_or(included);
        made.push_str(lines.strip_suffix('\r').unwrap_or(lines));
        done = if statement.ends_with('-') { text.len() - text[tag.end..].trim_start().len() } else { tag.end };
    }
    made + &text[done..]
}

/// An expression with these arguments in place of its parameters.
fn called(named: NamedExpression<'_>, arguments: &[&str], find: FindNamed<'_, '_>) -> Result<String, String> {
    let arguments = arguments.iter().map(|argument| with_named(argument.trim(), false, find));
    let arguments = arguments.collect::<Result<Vec<_>, _>>()?;
    let argument = |name: &str| {
        let text = &arguments[named.parameters.iter().position(|parameter| parameter == name)?];
        Some(NamedExpression { text, parameters: &[], needs: const { &BTreeSet::new() }, stands_alone: false })
    };
    with_named(named.text, false, &argument)
}

/// The arguments in the brackets that a text begins with, and the length up to the closing bracket.
fn arguments(text: &str) -> Option<(Vec<&str>, usize)> {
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

/// Whether a text ends with `where(` or `each(`.
fn is_argument_of_row_filter(before: &str) -> bool {
    let filter = before.trim_end().strip_suffix('(').map(str::trim_end);
    filter.is_some_and(|filter| each_row::FILTERS.iter().any(|name| filter.ends_with(name)))
}

/// An expression as the value that `where` and `each` take.
fn for_each_row(parameter: &str, named: NamedExpression<'_>) -> String {
    let names: Vec<String> = named.needs.iter().map(|name| format!("'{name}': {name}")).collect();
    format!("{}('{parameter}', {}, {{{}}})", each_row::FUNCTION, serde_json::Value::from(named.text), names.join(", "))
}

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

fn all_variables(text: &str, template: bool) -> Vec<Range<usize>> {
    let whole = 0..text.len();
    let code = if template { tags(text) } else { vec![whole] };
    code.into_iter().flat_map(|code| variables(text, code)).collect()
}

fn word_length(text: &str) -> usize {
    text.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(text.len())
}

/// Puts an expression on one line. Outside of strings, white space becomes one blank. Directly inside brackets it is
/// removed.
pub fn on_one_line(expression: &str) -> String {
    let (mut line, mut quote, mut escaped) = (String::with_capacity(expression.len()), None, false);
    for c in expression.trim().chars() {
        if let Some(open) = quote {
            quote = if c == open && !escaped { None } else { quote };
            escaped = c == '\\' && !escaped;
        } else if c.is_whitespace() {
            if !line.ends_with([' ', '(', '[', '{']) {
                line.push(' ');
            }
            continue;
        } else if matches!(c, ')' | ']' | '}') {
            line.truncate(line.trim_end_matches(' ').len());
        } else if matches!(c, '\'' | '"') {
            quote = Some(c);
        }
        line.push(c);
    }
    line
}

/// The insides of a template's tags, without those in comments and `raw` blocks.
fn tags(text: &str) -> Vec<Range<usize>> {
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
fn string(text: &str, quote: char) -> usize {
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
    use super::{NamedExpression, on_one_line, with_included, with_named};
    use std::collections::BTreeSet;

    fn replaced(text: &str, template: bool) -> Result<String, String> {
        let (needs, parameters) = (BTreeSet::new(), ["a".to_owned(), "b".to_owned()]);
        let named = |text, parameters| NamedExpression { text, parameters, needs: &needs, stands_alone: false };
        with_named(text, template, &|name| match name {
            "rows" => Some(named("body | list", &[])),
            "times" => Some(named("a * b.a", &parameters)),
            _ => None,
        })
    }

    fn named(text: &str, template: bool) -> String {
        replaced(text, template).expect("replaced")
    }

    #[test]
    fn arguments_take_the_place_of_parameters() {
        assert_eq!(named("times(b + 1, f(a, ',)'))", false), "((b + 1) * (f(a, ',)')).a)");
        assert_eq!(named("times(times(1, 2), rows) + a", false), "((((1) * (2).a)) * ((body | list)).a) + a");
        for wrong in ["times", "times(1)", "times(1, 2, 3)", "x | where(times)"] {
            assert_eq!(replaced(wrong, false), Err("`times` is called as times(a, b)".to_owned()), "{wrong}");
        }
    }

    #[test]
    fn a_name_is_replaced_where_it_is_a_variable() {
        assert_eq!(named("rows[0].rows + x", false), "(body | list)[0].rows + x");
        assert_eq!(
            named("a is rows and a is not rows and rows == 1", false),
            "a is rows and a is not rows and (body | list) == 1"
        );
        assert_eq!(
            named("'rows \\' rows' ~ f(rows=rows) | rows", false),
            "'rows \\' rows' ~ f(rows=(body | list)) | rows"
        );
        assert_eq!(named("rows2 + my_rows + 2rows", false), "rows2 + my_rows + 2rows");
    }

    #[test]
    fn only_tags_of_a_template_have_variables() {
        let text =
            "rows {{ rows | length }}{# {{ rows }} #}{% raw %}{{ rows }}{% endraw %}{% for r in rows %}{% endfor %}";
        let want = "rows {{ (body | list) | length }}{# {{ rows }} #}{% raw %}{{ rows }}{% endraw %}{% for r in (body | list) %}{% endfor %}";
        assert_eq!(named(text, true), want);
    }

    #[test]
    fn an_include_stands_for_the_lines_of_its_file() {
        let whole = |text| with_included(text, |file| format!("\u{feff}<{file}>\n"));
        assert_eq!(whole("a\n{% include \"b.yml\" %}\nc {%- include 'd' -%} e"), "a\n<b.yml>\nc<d>e");
        let others = "{%\traw %}endraw {% include 'a' %}{% endraw %}{# {% include 'a' %} #}{% include 'a' ~ 'b' %}";
        assert_eq!(whole(others), others);
    }

    #[test]
    fn an_expression_comes_onto_one_line() {
        assert_eq!(on_one_line("\n  f(\n    a, 'b\n  c'\n  )\n  | list\n"), "f(a, 'b\n  c') | list");
    }
}
