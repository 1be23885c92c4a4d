//! The meaning of a piece of text, and the colour for it.

/// The meaning of a piece of text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Tone {
    /// A heading or a name.
    Strong,
    /// Something new.
    Added,
    /// Something that goes away.
    Removed,
    /// Something that changes.
    Changed,
    /// A problem.
    Bad,
    /// Less important.
    Quiet,
}

impl Tone {
    /// The tone of the sign in front of a difference.
    pub(super) const fn of_sign(sign: char) -> Self {
        match sign {
            '+' => Self::Added,
            '-' => Self::Removed,
            '~' => Self::Changed,
            '!' => Self::Bad,
            _ => Self::Quiet,
        }
    }
}

/// Whether there is colour.
#[derive(Debug, Clone, Copy)]
pub(super) struct Style {
    pub(super) colour: bool,
}

impl Style {
    /// The text in its tone; without colour the text alone.
    pub(super) fn paint(self, tone: Tone, text: &str) -> String {
        if !self.colour || text.is_empty() {
            return text.to_owned();
        }
        let code = match tone {
            Tone::Strong => "1",
            Tone::Added => "32",
            Tone::Removed => "31",
            Tone::Changed => "33",
            Tone::Bad => "1;31",
            Tone::Quiet => "2",
        };
        format!("\u{1b}[{code}m{text}\u{1b}[0m")
    }
}

/// Breaks text at blanks into lines of at most `width` columns. `first` columns of the first line are used already; the
/// others are indented by `indent`. Long words are not broken, nor is text in backticks, which people paste.
pub fn wrapped(text: &str, first: usize, indent: usize, width: usize) -> String {
    let mut result = String::new();
    let mut column = first;
    for (index, word) in unbreakable(text).enumerate() {
        let length = word.chars().count();
        if index > 0 && column + 1 + length > width && column > indent {
            result.push('\n');
            result.push_str(&" ".repeat(indent));
            column = indent;
        } else if index > 0 {
            result.push(' ');
            column += 1;
        }
        result.push_str(word);
        column += length;
    }
    result
}

/// The text between the blanks outside backticks.
fn unbreakable(text: &str) -> impl Iterator<Item = &str> {
    let has_pairs = text.matches('`').count().is_multiple_of(2);
    let mut is_quoted = false;
    text.split(move |character| {
        is_quoted ^= has_pairs && character == '`';
        character == ' ' && !is_quoted
    })
}
