//! Lays out the text of `esplan explain`, and leaves out what only `-v` shows.

use super::long_expressions::{self, FOLDED};
use super::sentences::{inline, probe, versions};
use crate::model::{Expr, Probe};
use crate::render::style::wrapped;

/// Columns of a line.
const WIDTH: usize = 110;

#[derive(Debug)]
pub(super) struct ExplainPage {
    text: String,
    verbose: bool,
}

impl ExplainPage {
    pub(super) fn new(verbose: bool) -> Self {
        Self { text: String::new(), verbose }
    }

    pub(super) fn head(&mut self, title: &str) {
        self.text.push('\n');
        self.line(0, title);
    }

    pub(super) fn line(&mut self, indent: usize, text: &str) {
        self.text.push_str(&" ".repeat(indent));
        self.text.push_str(&wrapped(&self.shown(text), indent, indent + 4, WIDTH));
        self.text.push('\n');
    }

    fn shown(&self, text: &str) -> String {
        if self.verbose { text.to_owned() } else { long_expressions::folded(text) }
    }

    pub(super) fn finish(mut self) -> String {
        if self.text.contains(FOLDED) {
            self.head(&format!("{FOLDED} stands for a long expression; -v shows it."));
        }
        self.text
    }

    /// An optional condition, after what it is about.
    pub(super) fn when_some(&self, condition: Option<&Expr>) -> String {
        condition.map_or_else(String::new, |condition| self.when(condition))
    }

    /// A condition, after what it is about. Most expressions are only shown to readers who ask for them.
    pub(super) fn when(&self, condition: &Expr) -> String {
        match versions(condition) {
            Some(versions) => format!(", {versions}"),
            None if self.verbose => format!(", when {}", inline(condition)),
            None => ", in some cases".to_owned(),
        }
    }

    /// A condition of the service, after what it is for.
    pub(super) fn condition(&mut self, indent: usize, what: &str, condition: &Probe) {
        self.line(indent, &format!("{what}{}", probe(condition)));
        if let Some(until) = condition.until.as_ref().filter(|_| self.verbose && condition.doc.is_some()) {
            self.line(indent + 4, &inline(until));
        }
    }

    /// The expression of a condition that stands there in words.
    pub(super) fn expression(&mut self, condition: &Expr) {
        if self.verbose {
            self.line(6, &inline(condition));
        }
    }

    /// Rows of two columns or more, the last one wrapped.
    pub(super) fn rows(&mut self, rows: &[Vec<String>]) {
        let columns = rows.iter().map(Vec::len).max().unwrap_or(0);
        let width =
            |column: usize| rows.iter().filter_map(|row| row.get(column)).map(|cell| cell.chars().count()).max();
        for row in rows {
            let mut line = "  ".to_owned();
            let mut start = 2;
            for (column, cell) in row.iter().enumerate() {
                if column + 1 == columns {
                    line.push_str(&wrapped(&self.shown(cell), start, start, WIDTH));
                } else {
                    let width = width(column).unwrap_or(0) + 2;
                    line.push_str(cell);
                    line.push_str(&" ".repeat(width.saturating_sub(cell.chars().count())));
                    start += width;
                }
            }
            self.text.push_str(line.trim_end());
            self.text.push('\n');
        }
    }
}
