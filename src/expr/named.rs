//! Replaces the names of expressions in a text by what they stand for.

use super::each_row;
use super::scan::MAX_TEXT;
use super::variables::{all_variables, arguments, word_length};
use std::collections::BTreeSet;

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
            (parameters, Some((arguments, len)))
                if arguments.len() == parameters.len() && !arguments.iter().any(|one| is_named_argument(one)) =>
            {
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

/// An expression in which the variables that `new_name` knows have their new names.
///
/// # Errors
/// When the text grows too long.
pub fn with_renamed<'a>(text: &str, new_name: impl Fn(&str) -> Option<&'a str>) -> Result<String, String> {
    let needs = const { &BTreeSet::new() };
    with_named(text, false, &|name| {
        Some(NamedExpression { text: new_name(name)?, parameters: &[], needs, stands_alone: true })
    })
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

/// Whether an argument is written as `name=value`.
fn is_named_argument(argument: &str) -> bool {
    let argument = argument.trim_start();
    let after_name = argument[word_length(argument)..].trim_start();
    after_name.starts_with('=') && !after_name.starts_with("==")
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

#[cfg(test)]
mod tests {
    use super::{NamedExpression, on_one_line, with_named};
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
        for wrong in ["times", "times(1)", "times(1, 2, 3)", "times(b=1, a=2)", "x | where(times)"] {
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
    fn an_expression_comes_onto_one_line() {
        assert_eq!(on_one_line("\n  f(\n    a, 'b\n  c'\n  )\n  | list\n"), "f(a, 'b\n  c') | list");
    }
}
