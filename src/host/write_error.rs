//! Why a setting of a service was not written.

/// The failure of a write, in one line that is safe for a terminal.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{why}")]
pub struct WriteError {
    /// The cause.
    pub why: String,
    /// The module can't render the request, so another try would fail too.
    pub is_permanent: bool,
}

impl From<String> for WriteError {
    fn from(why: String) -> Self {
        Self { why, is_permanent: false }
    }
}

impl From<WriteError> for String {
    fn from(error: WriteError) -> Self {
        error.why
    }
}
