//! A value that exists and is not known.

use super::SharedValue;
use minijinja::{Error, ErrorKind, Value};

impl SharedValue {
    /// An entry of a map whose value is not known. The map has its name. An expression that takes the value fails with
    /// this message, also in front of `default`.
    pub fn unknown(message: &str) -> Self {
        Self(Value::from(Error::new(ErrorKind::InvalidOperation, message.to_owned())))
    }
}
