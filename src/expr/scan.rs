//! Checks a text before the engine parses it. The engine limits nesting, but not chains (`a.b.b.b…`, `1+1+1…`, `elif`
//! after `elif`). The syntax tree of a chain is as deep as the chain is long, and a long one would overflow the stack.

use super::{ExprError, ExprErrorKind};
use std::ops::Range;

/// Longest template or expression, in bytes.
pub(super) const MAX_TEXT: usize = 1 << 20;

/// Limit of a line in bytes, and of the number of lines: the engine counts both with 16 bits.
const MAX_LINE: usize = 60_000;

/// Limit of words and signs in a chain, see [`Chain`].
const MAX_TOKENS: usize = 600;

/// Limit of `elif` branches in one template.
const MAX_BRANCHES: usize = 200;

/// Checks a template.
pub(super) fn template(text: &str) -> Result<(), ExprError> {
    size(text)?;
    let mut branches = 0;
    let mut at = 0;
    while let Some(start) = text[at..].find('{').map(|open| at + open) {
        let kind = text.as_bytes().get(start + 1).copied().unwrap_or_default();
        if !matches!(kind, b'{' | b'%' | b'#') {
            at = start + 1;
            continue;
        }
        let inside = start + 2;
        let tag = match kind {
            b'#' => {
                at = text[inside..].find("#}").map_or(text.len(), |end| inside + end + 2);
                continue;
            }
            b'{' => Tag::read(&text[inside..], b"}}"),
            _ => Tag::read(&text[inside..], b"%}"),
        };
        let range = start..(inside + tag.len).min(text.len());
        at = range.end;
        if tag.tokens > MAX_TOKENS {
            return Err(wrong(text, range, "it is too long: use `set` to name parts of it"));
        }
        let body = text[inside..range.end].trim_start_matches(['-', '+']).trim_start();
        branches += usize::from(body.starts_with("elif"));
        if branches > MAX_BRANCHES {
            return Err(wrong(text, range, "the template has more than 200 `elif` branches"));
        }
        if kind == b'%' && grows(body) {
            let message =
                "an attribute can only be set to a number or a text; use `set name =` for lists, calls and filters";
            return Err(wrong(text, range, message));
        }
    }
    Ok(())
}

/// Whether a template has anything to evaluate. Most words of a command and most paths have not.
pub(super) fn has_tags(text: &str) -> bool {
    let next = |(at, _): (usize, &str)| text.as_bytes().get(at + 1).copied();
    text.match_indices('{').filter_map(next).any(|next| matches!(next, b'{' | b'%' | b'#'))
}

/// Checks an expression.
pub(super) fn expression(text: &str) -> Result<(), ExprError> {
    size(text)?;
    if Tag::read(text, b"").tokens > MAX_TOKENS {
        return Err(wrong(text, 0..text.len(), "the expression is too long"));
    }
    Ok(())
}

fn size(text: &str) -> Result<(), ExprError> {
    if text.len() > MAX_TEXT {
        return Err(ExprError::limit("it is longer than 1 MiB"));
    }
    // A text that is no longer than a line may be has neither too many lines nor too long ones.
    let is_long = text.len() > MAX_LINE;
    if is_long && (text.lines().count() > MAX_LINE || text.lines().any(|line| line.len() > MAX_LINE)) {
        return Err(ExprError::limit("it has more than 60000 lines, or a line of more than 60000 bytes"));
    }
    Ok(())
}

fn wrong(text: &str, range: Range<usize>, message: &str) -> ExprError {
    let line = Some(text[..range.start].matches('\n').count() + 1);
    ExprError { kind: ExprErrorKind::Syntax, message: message.to_owned(), line, range: Some(range) }
}

/// The inside of a tag: its length, including the end of the tag, and the words and signs of its longest chain.
pub(super) struct Tag {
    pub(super) len: usize,
    tokens: usize,
}

impl Tag {
    /// Reads up to the first `end` outside of strings and braces. If `end` is empty (for an expression), reads
    /// everything.
    pub(super) fn read(text: &str, end: &[u8]) -> Self {
        let (mut chain, mut depth, mut quote, mut word) = (Chain::default(), 0usize, None, false);
        let bytes = text.as_bytes();
        let mut at = 0;
        while let Some(&byte) = bytes.get(at) {
            if let Some(open) = quote {
                at += usize::from(byte == b'\\');
                if byte == open {
                    quote = None;
                }
            } else if depth == 0 && !end.is_empty() && bytes[at..].starts_with(end) {
                return Self { len: at + end.len(), tokens: chain.longest() };
            } else {
                match byte {
                    b'\'' | b'"' => quote = Some(byte),
                    b'{' => depth += 1,
                    b'}' => depth = depth.saturating_sub(1),
                    _ => {}
                }
                let part = byte.is_ascii_alphanumeric() || byte == b'_' || !byte.is_ascii();
                if !(byte.is_ascii_whitespace() || part && word) {
                    chain.add(byte);
                }
                word = part;
            }
            at += 1;
        }
        Self { len: text.len(), tokens: chain.longest() }
    }
}

/// Bounds the depth of a syntax tree: the words and signs along the longest way into its brackets. Brackets that stand side
/// by side, and the elements of a list, don't add up.
#[derive(Default)]
struct Chain {
    /// The levels around the current one.
    outer: Vec<BracketLevel>,
    current: BracketLevel,
}

#[derive(Default, Clone, Copy)]
struct BracketLevel {
    /// The words and signs since the last comma.
    tokens: usize,
    /// The longest chain in the brackets among them.
    inner: usize,
    /// The longest chain before that comma.
    earlier: usize,
}

impl BracketLevel {
    fn longest(self) -> usize {
        self.earlier.max(self.tokens + self.inner)
    }

    fn around(self, inner: Self) -> Self {
        Self { inner: self.inner.max(inner.longest()), ..self }
    }
}

impl Chain {
    /// Adds a sign, or a word by its first byte.
    fn add(&mut self, byte: u8) {
        if matches!(byte, b')' | b']' | b'}')
            && let Some(outer) = self.outer.pop()
        {
            self.current = outer.around(self.current);
        }
        self.current.tokens += 1;
        match byte {
            b'(' | b'[' | b'{' => self.outer.push(std::mem::take(&mut self.current)),
            b',' => self.current = BracketLevel { earlier: self.current.longest(), ..BracketLevel::default() },
            _ => {}
        }
    }

    fn longest(&self) -> usize {
        self.outer.iter().rev().fold(self.current, |inner, outer| outer.around(inner)).longest()
    }
}

/// Whether a statement could build an ever larger structure in a loop. Fuel limits the steps of the loop, but not the
/// work to walk the result. Only `set name.attribute` keeps its value after a round, so it can count and join text, but
/// not build structures.
fn grows(body: &str) -> bool {
    let Some((target, value)) = body.strip_prefix("set").and_then(|statement| statement.split_once('=')) else {
        return false;
    };
    let calls = value.match_indices('(').any(|(at, _)| value[..at].trim_end().ends_with(char::is_alphanumeric));
    target.contains('.') && (calls || value.contains(['[', '{', '|']))
}
