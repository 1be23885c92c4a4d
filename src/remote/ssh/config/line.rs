//! One line of a client configuration, split as OpenSSH does it.

/// The blanks of OpenSSH inside a line.
const BLANKS: [char; 4] = [' ', '\t', '\r', '\n'];

/// A line with a keyword.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ConfigLine {
    /// Its number, from 1.
    pub(super) number: usize,
    /// In lower case.
    pub(super) keyword: String,
    /// Everything after the keyword, for values that are commands.
    pub(super) rest: String,
    /// The words after the keyword; `None` when a quote is not closed.
    pub(super) words: Option<Vec<String>>,
    /// Whether it has bytes that are not UTF-8.
    pub(super) garbled: bool,
}

/// The lines of a file that have a keyword. Other encodings are an error only in a value that is used.
pub(super) fn lines(text: &[u8]) -> Vec<ConfigLine> {
    let numbered = text.split(|byte| *byte == b'\n').enumerate();
    numbered.filter_map(|(index, bytes)| line(index + 1, bytes)).collect()
}

fn line(number: usize, bytes: &[u8]) -> Option<ConfigLine> {
    let garbled = std::str::from_utf8(bytes).is_err();
    let text = String::from_utf8_lossy(bytes);
    // OpenSSH treats a form feed as a blank only at the end.
    let text = text.trim_end_matches(|c| BLANKS.contains(&c) || c == '\x0c').trim_start_matches(BLANKS);
    let (keyword, rest) = match text.strip_prefix('"') {
        Some(quoted) => quoted.split_once('"')?,
        None => text.split_at(text.find(|c| BLANKS.contains(&c) || c == '=').unwrap_or(text.len())),
    };
    if keyword.is_empty() || keyword.starts_with('#') {
        return None;
    }
    let rest = rest.trim_start_matches(BLANKS);
    let rest = rest.strip_prefix('=').unwrap_or(rest).trim_start_matches(BLANKS);
    Some(ConfigLine { number, keyword: keyword.to_lowercase(), rest: rest.to_owned(), words: words(rest), garbled })
}

/// Splits at blanks. Both kinds of quotes protect blanks; a backslash escapes a quote, a backslash or a blank; `#` at
/// the start of a word begins a comment.
fn words(text: &str) -> Option<Vec<String>> {
    let mut words = Vec::new();
    let mut chars = text.chars().peekable();
    loop {
        while chars.next_if(|c| matches!(c, ' ' | '\t')).is_some() {}
        if matches!(chars.peek(), None | Some('#')) {
            return Some(words);
        }
        let (mut word, mut quote) = (String::new(), None);
        while let Some(c) = chars.next_if(|c| quote.is_some() || !matches!(c, ' ' | '\t')) {
            match (c, quote) {
                ('\\', _) => {
                    let escapes = |next: &char| matches!(next, '\'' | '"' | '\\') || (quote.is_none() && *next == ' ');
                    word.push(chars.next_if(escapes).unwrap_or('\\'));
                }
                (c, Some(open)) if c == open => quote = None,
                ('"' | '\'', None) => quote = Some(c),
                (c, _) => word.push(c),
            }
        }
        if quote.is_some() {
            return None;
        }
        words.push(word);
    }
}

#[cfg(test)]
mod tests {
    use super::lines;

    /// The keyword and the words of a text's only line.
    fn taken_apart(text: &str) -> (String, Option<Vec<String>>) {
        let line = lines(text.as_bytes()).pop().unwrap();
        (line.keyword, line.words)
    }

    fn words(text: &str) -> Vec<String> {
        taken_apart(text).1.unwrap()
    }

    #[test]
    fn keywords_end_at_a_blank_or_one_equals_sign() {
        for text in ["User ops", "\tUSER=ops\r", " user = ops \x0c", "\"User\" ops # who", "User=  ops"] {
            assert_eq!(taken_apart(text), ("user".to_owned(), Some(vec!["ops".to_owned()])), "{text:?}");
        }
        assert_eq!(words("User ==ops"), ["=ops"]);
        assert_eq!(lines(b"\n  # comment\n\t\n#\n"), []);
    }

    #[test]
    fn quotes_and_backslashes() {
        assert_eq!(words(r#"x "a b"c 'd "e' f\ g h\"i \j"#), ["a bc", "d \"e", "f g", "h\"i", "\\j"]);
        assert_eq!(words("x a#b #c"), ["a#b"]);
        assert_eq!(words("x \"\""), [""]);
        assert_eq!(taken_apart("x \"a").1, None);
    }

    #[test]
    fn other_encodings_are_noticed_line_by_line() {
        let lines = lines(b"# B\xfcro\nUser ops\nUser J\xf6rg\n");
        assert_eq!(lines.iter().map(|line| (line.number, line.garbled)).collect::<Vec<_>>(), [(2, false), (3, true)]);
    }
}
