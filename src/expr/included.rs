//! `{% include "FILE" %}`, which is replaced when a module is read.

use super::variables::tags;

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

#[cfg(test)]
mod tests {
    use super::with_included;

    #[test]
    fn an_include_stands_for_the_lines_of_its_file() {
        let whole = |text| with_included(text, |file| format!("\u{feff}<{file}>\n"));
        assert_eq!(whole("a\n{% include \"b.yml\" %}\nc {%- include 'd' -%} e"), "a\n<b.yml>\nc<d>e");
        let others = "{%\traw %}endraw {% include 'a' %}{% endraw %}{# {% include 'a' %} #}{% include 'a' ~ 'b' %}";
        assert_eq!(whole(others), others);
    }
}
