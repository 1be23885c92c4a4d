//! Chooses the shell functions that a script needs. A host's shell takes longer to read all of them than to run most
//! scripts.

use std::collections::{BTreeMap, BTreeSet};

/// A script: what `calls` need of `library`, then `calls`.
///
/// `library` is our own text. A function in it begins with `NAME() {` or `NAME() (` in the first column. Unless it ends on
/// that line, it ends with the next line that has the closing bracket in the first column. A function is needed if its
/// name is a word of `calls`, of a line outside the functions, or of another needed function. So no name may be put
/// together from parts.
pub fn script_with_functions(library: &str, calls: &str) -> String {
    let pieces = pieces(library);
    let mut unused: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    let mut unread = vec![calls];
    for piece in &pieces {
        match piece.function {
            Some(name) => unused.entry(name).or_default().push(piece.text),
            None => unread.push(piece.text),
        }
    }
    while let Some(text) = unread.pop() {
        let words: BTreeSet<&str> = text.split(|c: char| !is_in_name(c)).filter(|word| !word.is_empty()).collect();
        unread.extend(words.into_iter().filter_map(|word| unused.remove(word)).flatten());
    }
    let needed = pieces.iter().filter(|piece| piece.function.is_none_or(|name| !unused.contains_key(name)));
    needed.map(|piece| piece.text).chain([calls]).collect()
}

/// A function, or a line outside the functions.
struct LibraryPiece<'a> {
    function: Option<&'a str>,
    text: &'a str,
}

const fn is_in_name(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}

/// The pieces in their order, without the comments between them.
fn pieces(library: &str) -> Vec<LibraryPiece<'_>> {
    let (mut pieces, mut rest) = (Vec::new(), library);
    while let Some(line) = rest.split_inclusive('\n').next() {
        let function = line.split_once("() ").filter(|(name, _)| !name.is_empty() && name.chars().all(is_in_name));
        let last_line = match function {
            Some((_, "{\n")) => rest.find("\n}").map(|before| before + 1),
            Some((_, "(\n")) => rest.find("\n)").map(|before| before + 1),
            _ => Some(0),
        };
        let end = last_line.and_then(|start| Some(start + rest.get(start..)?.find('\n')? + 1));
        let (text, after) = rest.split_at(end.unwrap_or(rest.len()));
        if !text.starts_with('#') && text != "\n" {
            pieces.push(LibraryPiece { function: function.map(|(name, _)| name), text });
        }
        rest = after;
    }
    pieces
}

#[cfg(test)]
mod tests {
    use super::script_with_functions;

    const LIBRARY: &str = "# About unused.\nset -e\nnl='\n'\nat_start\n\nat_start() { :; }\n\
        unused() {\n    inner\n}\n\
        outer() {\n    each inner\n    cat <<END\n$1\nEND\n} 2>/dev/null\n\
        each() (\n    \"$1\"\n)\n\
        inner() { outer; }\n\
        inner_too() { :; }\n";

    #[test]
    fn a_script_has_the_functions_that_it_can_reach() {
        let expected = "set -e\nnl='\n'\nat_start\nat_start() { :; }\n\
            outer() {\n    each inner\n    cat <<END\n$1\nEND\n} 2>/dev/null\n\
            each() (\n    \"$1\"\n)\ninner() { outer; }\nouter 'x'\n";
        assert_eq!(script_with_functions(LIBRARY, "outer 'x'\n"), expected);
    }

    #[test]
    fn calls_stay_as_they_are() {
        let calls = "echo '\n# text\nother() {\n\n'\n";
        assert_eq!(
            script_with_functions("other() { :; }\nmore() { :; }\n", calls),
            format!("other() {{ :; }}\n{calls}")
        );
    }
}
