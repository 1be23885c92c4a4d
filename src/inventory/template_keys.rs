//! The keys that a template can write, in any of its branches, and which of them may get a secret. The template is read
//! and not rendered, because the file in question was rendered from a declaration that is gone.

use std::collections::BTreeSet;

/// Stands for the output of a tag in a line, and for any text in a key.
const ANY: char = '*';

/// The keys of a template. A `*` in a key stands for any text.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct TemplateKeys {
    /// Keys whose value may have a secret.
    pub(super) secret: Vec<String>,
    /// Keys whose value has none.
    pub(super) open: Vec<String>,
    /// Keys that every rendering has.
    pub(super) always: Vec<String>,
}

impl TemplateKeys {
    /// Reads a template with one setting on each line. `secrets` are the names that may have a secret. `None` if a secret
    /// may be written elsewhere than behind a key of its own line.
    pub(super) fn of(template: &str, secrets: BTreeSet<String>) -> Option<Self> {
        let pieces = pieces(template);
        let secrets = with_variables(&pieces, secrets)?;
        let mut keys = Self::default();
        let (mut is_continuation, mut last_key) = (false, None);
        for line in lines(&pieces, &secrets)? {
            let is_continued = line.text.ends_with('\\');
            if std::mem::replace(&mut is_continuation, is_continued) && !line.has_secret_after_block {
                if line.first_secret.is_some() {
                    keys.secret.push(last_key.clone()?);
                }
                continue;
            }
            let end = line.text.find(|c: char| !is_key_char(c) && c != ANY).unwrap_or(line.text.len());
            let key = line.text[..end].to_owned();
            let has_key = key.starts_with(is_key_char) && end < line.text.len();
            last_key = has_key.then(|| key.clone());
            match line.first_secret {
                Some(at) if !has_key || at < end || line.has_secret_after_block => return None,
                Some(_) => keys.secret.push(key.clone()),
                None if has_key => keys.open.push(key.clone()),
                None => continue,
            }
            if line.is_unconditional && !key.contains(ANY) {
                keys.always.push(key);
            }
        }
        Some(keys)
    }
}

/// Whether a key of a plain entry can have this character. `observe.sh` has the same list.
pub(super) fn is_key_char(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '/' | '-')
}

/// A part of a template.
enum TemplatePiece<'a> {
    Text(&'a str),
    /// The inside of `{{ … }}`.
    Output(&'a str),
    /// The inside of `{% … %}`.
    Statement(&'a str),
}

/// The parts of a template, without comments and without the white space that a `-` in a tag removes.
fn pieces(template: &str) -> Vec<TemplatePiece<'_>> {
    let (mut pieces, mut rest) = (Vec::new(), template);
    let opens_tag = |text: &str| matches!(text.as_bytes(), [b'{', b'{' | b'%' | b'#', ..]);
    while let Some((start, _)) = rest.match_indices('{').find(|(at, _)| opens_tag(&rest[*at..])) {
        let (text, kind, tag) = (&rest[..start], &rest[start..start + 2], &rest[start + 2..]);
        let (inside, after) = tag.split_at(tag_length(kind, tag));
        let after = after.get(2..).unwrap_or_default();
        pieces.push(TemplatePiece::Text(if inside.starts_with('-') { text.trim_end() } else { text }));
        match kind {
            "{{" => pieces.push(TemplatePiece::Output(inside)),
            "{%" => pieces.push(TemplatePiece::Statement(inside)),
            _ => {}
        }
        rest = if inside.ends_with('-') { after.trim_start() } else { after };
    }
    pieces.push(TemplatePiece::Text(rest));
    pieces
}

/// The length of a tag's inside. Strings and maps in it may have the characters that close it.
fn tag_length(kind: &str, tag: &str) -> usize {
    if kind == "{#" {
        return tag.find("#}").unwrap_or(tag.len());
    }
    let close = if kind == "{{" { "}}" } else { "%}" };
    let (mut quote, mut is_escaped, mut maps) = (None, false, 0_usize);
    for (at, c) in tag.char_indices() {
        match (quote, c) {
            (Some(open), _) if c == open && !is_escaped => quote = None,
            (None, _) if maps == 0 && tag[at..].starts_with(close) => return at,
            (None, '\'' | '"') => quote = Some(c),
            (None, '{') => maps += 1,
            (None, '}') => maps = maps.saturating_sub(1),
            _ => {}
        }
        is_escaped = c == '\\' && !is_escaped;
    }
    tag.len()
}

fn words(code: &str) -> impl Iterator<Item = &str> {
    code.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|word| !word.is_empty())
}

fn names_any(code: &str, names: &BTreeSet<String>) -> bool {
    words(code).any(|word| names.contains(word))
}

/// The names with secrets, and the variables that the template makes of them. `None` if it names a secret and has a
/// statement, such as `macro`, that could take it anywhere.
fn with_variables(pieces: &[TemplatePiece<'_>], mut secrets: BTreeSet<String>) -> Option<BTreeSet<String>> {
    let mut assignments = Vec::new();
    let (mut names_secret, mut is_simple) = (false, true);
    for piece in pieces {
        let (TemplatePiece::Output(code) | TemplatePiece::Statement(code)) = piece else { continue };
        names_secret |= names_any(code, &secrets);
        if matches!(piece, TemplatePiece::Output(_)) {
            continue;
        }
        let assignment = match words(code).next() {
            Some("if" | "elif" | "else" | "endif" | "endfor") => continue,
            Some("set") => code.split_once('='),
            Some("for") => code.split_once(" in "),
            _ => None,
        };
        is_simple &= assignment.is_some();
        assignments.extend(assignment);
    }
    // In a loop a variable may get its value from a later line.
    for _ in 0..assignments.len() {
        for (variables, value) in &assignments {
            if names_any(value, &secrets) {
                secrets.extend(words(variables).skip(1).map(str::to_owned));
            }
        }
    }
    (is_simple || !names_secret).then_some(secrets)
}

/// A line that a template can write.
#[derive(Default)]
struct TemplateLine {
    /// With a `*` for the output of each tag.
    text: String,
    /// It is outside of all conditions and loops.
    is_unconditional: bool,
    /// The place of its first secret in `text`.
    first_secret: Option<usize>,
    /// A block or a branch in which the line began has ended. The rest may belong to the line of another branch.
    is_after_block: bool,
    has_secret_after_block: bool,
}

/// The lines of a template; `None` if it closes a block that it has not opened.
fn lines(pieces: &[TemplatePiece<'_>], secrets: &BTreeSet<String>) -> Option<Vec<TemplateLine>> {
    let (mut lines, mut line) = (Vec::new(), TemplateLine::default());
    let (mut depth, mut depth_at_start) = (0_usize, 0);
    for piece in pieces {
        match piece {
            TemplatePiece::Text(text) => {
                for (number, part) in text.split('\n').enumerate() {
                    if number > 0 {
                        lines.push(std::mem::take(&mut line));
                        depth_at_start = depth;
                    }
                    if line.text.is_empty() {
                        line.is_unconditional = depth == 0;
                    }
                    line.text.push_str(part);
                }
            }
            TemplatePiece::Output(code) => {
                if names_any(code, secrets) {
                    line.first_secret.get_or_insert(line.text.len());
                    line.has_secret_after_block |= line.is_after_block;
                }
                line.text.push(ANY);
            }
            TemplatePiece::Statement(code) => {
                let statement = words(code).next().unwrap_or_default();
                let ends = statement.starts_with("end");
                if line.text.is_empty() {
                    depth_at_start = depth;
                } else if ends || matches!(statement, "else" | "elif") {
                    line.is_after_block |= depth <= depth_at_start;
                }
                let opens = match statement {
                    "set" => !code.contains('='),
                    other => matches!(other, "if" | "for" | "macro" | "call" | "filter" | "with" | "raw" | "block"),
                };
                depth = (depth + usize::from(opens)).checked_sub(usize::from(ends))?;
                if line.text.is_empty() {
                    depth_at_start = depth;
                }
            }
        }
    }
    lines.push(line);
    Some(lines)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The keys as `secret / open / always`.
    fn keys(template: &str) -> Option<String> {
        let keys = TemplateKeys::of(template, BTreeSet::from(["password".to_owned()]))?;
        Some([keys.secret, keys.open, keys.always].map(|keys| keys.join(" ")).join(" / "))
    }

    #[test]
    fn keys_of_all_branches_are_found() {
        let template = "# {{ name }}\n{%- if password %}\na=1\n{%- else %}\nb={{ x }}\n{%- endif %}\nc = 3\n\
                        {% for one in all %}server.{{ one.id }}=h\n{% endfor %}{# d=4 #}";
        assert_eq!(keys(template).as_deref(), Some(" / a b c server.* / c"));
    }

    #[test]
    fn a_secret_is_followed_through_variables_and_joined_lines() {
        for template in [
            "a={{ password }}",
            "a={{ {'x': {'y': '}}'}} ~ password }}",
            "{% set one = password | upper %}{% for two in [one] %}{% set three = two %}{% endfor %}a={{ three }}",
            "a=1\n{%- if x %} {{ password }}{% endif %}",
            "a={% if x %}1{% else %}{{ password }}{% endif %}",
        ] {
            assert_eq!(keys(template).as_deref(), Some("a /  / a"), "{template}");
        }
        assert_eq!(keys("a=login \\\n  b=\"{{ password }}\";\nc=1").as_deref(), Some("a / a c / a c"));
    }

    #[test]
    fn a_secret_without_a_key_of_its_own_makes_the_template_unreadable() {
        for template in [
            "{{ password }}",
            "a.{{ password }}=1",
            "# {{ password }}",
            "{% if x %}\na={% else %}\nb={% endif %}{{ password }}",
            "{% if x %}a={% else %}b={% endif %}{{ password }}",
            "{% macro it() %}{{ password }}{% endmacro %}a={{ it() }}",
            "{% set it %}\nb={{ password }}\n{% endset %}a={{ it }}",
        ] {
            assert_eq!(keys(template), None, "{template}");
        }
    }
}
