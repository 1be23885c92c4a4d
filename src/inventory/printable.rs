//! Makes text from hosts and services safe for a terminal.

use std::fmt::Write as _;

/// An untrusted text as one line. Control characters, line ends, invisible characters and those that change the
/// direction are escaped. After `limit` characters it ends with `…`.
pub fn printable(text: &str, limit: usize) -> String {
    let mut line = String::with_capacity(text.len().min(limit));
    let mut length = 0;
    for c in text.trim_end().chars() {
        let before = line.len();
        match c {
            '\n' => line.push_str("\\n"),
            '\r' => line.push_str("\\r"),
            '\t' => line.push_str("\\t"),
            c if is_hidden(c) => _ = write!(line, "\\u{{{:x}}}", u32::from(c)),
            c => line.push(c),
        }
        length += line[before..].chars().count();
        if length > limit {
            line.truncate(before);
            line.push('…');
            break;
        }
    }
    line
}

/// An untrusted text with several lines. Each control character and each invisible one becomes `\u{fffd}`; line ends
/// and tabs stay.
pub fn visible(text: &str) -> String {
    text.chars().map(|c| if is_hidden(c) && !matches!(c, '\n' | '\t') { '\u{fffd}' } else { c }).collect()
}

/// Untrusted data as one line of JSON, with an escape for each character that a terminal does not show.
pub fn visible_json(value: &serde_json::Value) -> String {
    let mut line = String::new();
    for c in value.to_string().chars() {
        if is_hidden(c) {
            c.encode_utf16(&mut [0; 2]).iter().for_each(|unit| _ = write!(line, "\\u{unit:04x}"));
        } else {
            line.push(c);
        }
    }
    line
}

/// Whether a terminal does not show the character.
pub fn is_hidden(c: char) -> bool {
    let invisible = matches!(u32::from(c),
        0x00ad | 0x061c | 0x180e | 0x200b..=0x200f | 0x2028..=0x202e | 0x2060..=0x206f | 0xfe00..=0xfe0f | 0xfeff
        | 0xfff9..=0xfffb | 0xe0000..=0xe0fff);
    c.is_control() || invisible
}

#[cfg(test)]
mod tests {
    use super::{printable, visible};

    #[test]
    fn control_and_text_direction_characters_are_escaped() {
        assert_eq!(printable("a\u{1b}[2Jb\r\n\tc\u{202e}d\u{9b}e\0\n", 80), r"a\u{1b}[2Jb\r\n\tc\u{202e}d\u{9b}e\u{0}");
        assert_eq!(printable("größe 水 ok", 80), "größe 水 ok");
    }

    #[test]
    fn text_without_control_characters_keeps_its_line_breaks() {
        assert_eq!(visible("a\tb\u{1b}[2J\r\nc\u{202e}d"), "a\tb\u{fffd}[2J\u{fffd}\nc\u{fffd}d");
    }

    #[test]
    fn it_is_never_longer_than_asked() {
        assert_eq!(printable("abcdef", 6), "abcdef");
        assert_eq!(printable("abcdefg", 6), "abcdef…");
        assert_eq!(printable(&"\u{1b}".repeat(1_000_000), 12), r"\u{1b}\u{1b}…");
        assert_eq!(printable("", 0), "");
    }
}
