//! How text is written for people: diffs, width and colour.

use super::style::{Style, Tone};

/// How much of the diffs of files is shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum DiffStyle {
    /// Full unified diffs.
    #[default]
    Full,
    /// The first lines of each diff.
    Short,
    /// File names only.
    None,
}

/// How much an output for people says.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Detail {
    /// What people must know or decide. Things that are alike are folded.
    Brief,
    /// Everything.
    Full,
}

/// Options of text for people.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TextOptions {
    /// The short or the full form.
    pub detail: Detail,
    /// How much of the diffs is shown.
    pub diff: DiffStyle,
    /// Columns of the terminal. Lines of files are never broken.
    pub width: usize,
    /// Whether the terminal shows colour.
    pub colour: bool,
}

impl Default for TextOptions {
    fn default() -> Self {
        Self { detail: Detail::Full, diff: DiffStyle::Full, width: 80, colour: false }
    }
}

/// The options as the sections of a text use them.
#[derive(Debug, Clone, Copy)]
pub(super) struct TextWriter {
    pub(super) style: Style,
    pub(super) width: usize,
    pub(super) diff: DiffStyle,
    pub(super) detail: Detail,
}

impl TextWriter {
    pub(super) fn new(options: &TextOptions) -> Self {
        Self {
            style: Style { colour: options.colour },
            width: options.width.max(40),
            diff: options.diff,
            detail: options.detail,
        }
    }

    pub(super) fn paint(&self, tone: Tone, text: &str) -> String {
        self.style.paint(tone, text)
    }
}
