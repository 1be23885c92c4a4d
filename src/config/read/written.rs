//! Finds the place of a part of a text in the file. A KDL string has quotes, escapes and indentation that its value
//! does not have.

use super::node::Cx;
use crate::diag::{Span, Spanned};
use std::ops::Range;

impl Cx {
    /// The place of a part of a text, or of the whole text if the part can't be found.
    pub(crate) fn place_in(&self, text: &Spanned<String>, part: &Range<usize>) -> Span {
        let written = self.written(text.span);
        let place = match written {
            Some(written) => place_of(&written, &text.value, part),
            None => Some(part.clone()).filter(|part| part.end <= text.span.len),
        };
        place.map_or(text.span, |at| Span { start: text.span.start + at.start, len: at.len(), ..text.span })
    }

    /// The place of the first use of a name.
    pub(crate) fn word_in(&self, text: &Spanned<String>, name: &str) -> Span {
        let word =
            |c: Option<char>| c.is_some_and(|c| c.is_alphanumeric() || c == '_' || c == '.' || c == '\'' || c == '"');
        let found = text.value.match_indices(name).map(|(at, _)| at).find(|at| {
            let before = text.value[..*at].chars().next_back();
            let after = text.value[at + name.len()..].chars().next();
            !word(before) && !after.is_some_and(|c| c.is_alphanumeric() || c == '_')
        });
        found.map_or(text.span, |at| self.place_in(text, &(at..at + name.len())))
    }
}

/// One character of a string's value, and its bytes in the file.
struct Letter {
    value: char,
    written: Range<usize>,
}

/// The bytes of a part of a value in its KDL string, counted from the first quote. `None` if the string has another
/// value.
pub(crate) fn place_of(written: &str, value: &str, part: &Range<usize>) -> Option<Range<usize>> {
    let letters = letters(written)?;
    let (mut start, mut end, mut at) = (None, None, 0);
    for letter in &letters {
        if !value.get(at..)?.starts_with(letter.value) {
            return None;
        }
        if at >= part.start {
            start.get_or_insert(letter.written.start);
        }
        at += letter.value.len_utf8();
        if at <= part.end {
            end = Some(letter.written.end);
        }
    }
    let last = letters.last().map_or(0, |letter| letter.written.end);
    let start = start.unwrap_or(last);
    (at == value.len()).then(|| start..end.unwrap_or(start).max(start))
}

fn letters(written: &str) -> Option<Vec<Letter>> {
    let hashes = written.bytes().take_while(|byte| *byte == b'#').count();
    let inside = written.get(hashes..written.len().checked_sub(hashes)?)?;
    if let Some(lines) = inside.strip_prefix("\"\"\"").filter(|lines| lines.starts_with(['\n', '\r'])) {
        let lines = lines.strip_suffix("\"\"\"")?;
        let first = hashes + 3 + lines.find('\n')? + 1;
        // The last line has only the quotes. The blanks before them are cut from the beginning of every other line.
        let last = hashes + 3 + lines.rfind('\n')?;
        let indent = written.get(last + 1..hashes + 3 + lines.len())?;
        let end = if written[..last].ends_with('\r') { last - 1 } else { last };
        return read(written, first..end.max(first), hashes == 0, Some(indent));
    }
    match inside.strip_prefix('"').and_then(|text| text.strip_suffix('"')) {
        Some(text) => read(written, hashes + 1..hashes + 1 + text.len(), hashes == 0, None),
        None => read(written, 0..written.len(), false, None),
    }
}

fn read(written: &str, part: Range<usize>, escapes: bool, indent: Option<&str>) -> Option<Vec<Letter>> {
    let text = written.get(..part.end)?;
    let (mut letters, mut at) = (Vec::new(), part.start);
    let mut line_begins = indent.is_some();
    while at < part.end {
        if let Some(indent) = indent.filter(|_| std::mem::take(&mut line_begins)) {
            let line = text[at..].split('\n').next().unwrap_or_default().trim_end_matches('\r');
            at += if line.trim().is_empty() { line.len() } else { line.strip_prefix(indent).map(|_| indent.len())? };
            continue;
        }
        let rest = &text[at..];
        let (value, len) = match rest.chars().next()? {
            '\\' if escapes => escape(rest)?,
            '\r' if rest.starts_with("\r\n") => (Some('\n'), 2),
            c => (Some(c), c.len_utf8()),
        };
        line_begins = indent.is_some() && rest[..len].ends_with('\n') && value.is_some();
        letters.extend(value.map(|value| Letter { value, written: at..at + len }));
        at += len;
    }
    Some(letters)
}

/// The character of an escape, and the escape's length. White space after a backslash is not part of the value.
fn escape(text: &str) -> Option<(Option<char>, usize)> {
    let value = match text.chars().nth(1)? {
        'n' => '\n',
        'r' => '\r',
        't' => '\t',
        'b' => '\u{8}',
        'f' => '\u{c}',
        's' => ' ',
        'u' => {
            let hex = text.strip_prefix("\\u{")?.split('}').next()?;
            return Some((Some(char::from_u32(u32::from_str_radix(hex, 16).ok()?)?), hex.len() + 4));
        }
        c if c.is_whitespace() => return Some((None, text.len() - text[1..].trim_start().len())),
        c => c,
    };
    Some((Some(value), 2))
}

#[cfg(test)]
mod tests {
    use super::place_of;

    /// The text of the string at a word of its value.
    fn found(written: &str, word: &str) -> Option<String> {
        let text = format!("a {written}\n");
        let document = kdl::KdlDocument::parse_v2(&text).unwrap_or_else(|error| panic!("{written}: {error:?}"));
        let value = document.nodes()[0].entries()[0].value().as_string().expect("a text").to_owned();
        let start = value.find(word).unwrap_or_else(|| panic!("{value:?} has no {word}"));
        place_of(written, &value, &(start..start + word.len())).map(|place| written[place].to_owned())
    }

    #[test]
    fn text_in_a_string_is_located_in_every_string_syntax() {
        for written in [
            "\"one two\"",
            "#\"one two\"#",
            "\"\\u{e9} \\\"one\\\"\\ttwo\"",
            "\"one \\\n     two\"",
            "\"\"\"\n  one\n  two\n  \"\"\"",
            "\"\"\"\n\n    one\n \n      ö two\n  \"\"\"",
            "##\"\"\"\n  one\\n\n  two\n  \"\"\"##",
        ] {
            assert_eq!(found(written, "two").as_deref(), Some("two"), "{written}");
        }
        assert_eq!(found("\"a\\tb\"", "\t").as_deref(), Some("\\t"));
        assert_eq!(place_of("\"one\"", "two", &(0..1)), None, "the value of another string");
    }
}
