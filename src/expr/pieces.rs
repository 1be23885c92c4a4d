//! Renders a template into its own text and the values of its tags, so that the caller can escape each value for its
//! place.

use super::functions::{ASKS_FOR_PIECES, MARK};
use super::layers::few_names;
use super::{Context, ExprError};

/// A part of a rendered template.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RenderedPiece {
    /// Text of the template itself, or the value of a tag that ends with `| safe`. It is never empty.
    Verbatim(String),
    /// The value of a tag.
    Value(serde_json::Value),
}

impl Context {
    /// Renders a template into pieces.
    ///
    /// # Errors
    /// As [`Context::render`], and when a value has a NUL character.
    pub fn render_pieces(&self, text: &str) -> Result<Vec<RenderedPiece>, ExprError> {
        let marked = self.under(few_names([(ASKS_FOR_PIECES, true.into())])).render(text)?;
        let mut pieces = Vec::new();
        for (number, part) in marked.split(MARK).enumerate().filter(|(_, part)| !part.is_empty()) {
            pieces.push(if number % 2 == 0 {
                RenderedPiece::Verbatim(part.to_owned())
            } else {
                let value = serde_json::from_str(part);
                RenderedPiece::Value(value.map_err(|_| ExprError::failed("the text has a NUL character"))?)
            });
        }
        Ok(pieces)
    }
}
