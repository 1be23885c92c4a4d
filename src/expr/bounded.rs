//! Texts with a limited size.

use super::ExprError;
use minijinja::Value;
use std::io;

/// Longest rendered text and longest value of an expression, in bytes, unless the context has a large answer.
/// Configuration files are far below.
pub const MAX_OUTPUT: usize = 1 << 20;

/// The JSON text of a value.
///
/// # Errors
/// When it is not data (a function), or larger than `limit` bytes.
pub(super) fn to_json(value: &Value, limit: usize) -> Result<Vec<u8>, ExprError> {
    let mut output = BoundedText::new(limit);
    match serde_json::to_writer(&mut output, value) {
        Ok(()) => Ok(output.bytes),
        Err(_) if output.full => Err(output.too_large()),
        Err(error) => Err(ExprError::failed(&format!("the value is not data: {error}"))),
    }
}

/// The same as a text; `None` in place of an error.
pub(super) fn json_up_to(value: &Value, limit: usize) -> Option<String> {
    String::from_utf8(to_json(value, limit).ok()?).ok()
}

/// The first bytes of the JSON text of a value. The rest is never made.
pub(super) fn json_beginning(value: &Value, limit: usize) -> String {
    let mut output = BoundedText::new(limit);
    _ = serde_json::to_writer(&mut output, value);
    String::from_utf8_lossy(&output.bytes).into_owned()
}

/// A text that ends at a limit.
pub(super) struct BoundedText {
    pub(super) bytes: Vec<u8>,
    limit: usize,
    full: bool,
}

impl BoundedText {
    pub(super) const fn new(limit: usize) -> Self {
        Self { bytes: Vec::new(), limit, full: false }
    }

    /// The error of a rendering that wrote into this text.
    pub(super) fn explain(&self, error: &minijinja::Error) -> ExprError {
        if self.full {
            return ExprError { line: error.line(), range: error.range(), ..self.too_large() };
        }
        ExprError::from_engine(error)
    }

    fn too_large(&self) -> ExprError {
        ExprError::limit(&format!("its result is larger than {} MiB", self.limit >> 20))
    }
}

impl io::Write for BoundedText {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let fitting = bytes.len().min(self.limit - self.bytes.len());
        self.bytes.extend_from_slice(&bytes[..fitting]);
        if fitting < bytes.len() {
            self.full = true;
            return Err(io::Error::other("too large"));
        }
        Ok(fitting)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
