//! Secrets: their values are only written into files on hosts. Everywhere else a mark stands for them.

use super::Digest;
use std::fmt;
use std::sync::Arc;

/// Memory in KiB, passes and lanes of Argon2id. So one guess of a value takes a few hundredths of a second.
const COST: (u32, u32, u32) = (19 * 1024, 2, 1);

/// A text that is never shown: it has no `Display` and no `Serialize`, and its `Debug` is masked.
#[derive(Clone, PartialEq, Eq)]
pub struct Hidden(Arc<str>);

impl Hidden {
    /// Wraps a text.
    pub fn new(text: &str) -> Self {
        Self(text.into())
    }

    /// The text: only for writing it into a file that is marked secret, and for masking it elsewhere.
    pub fn expose(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Hidden {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("<secret>")
    }
}

/// A secret: its value, if it is known, and its mark.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Secret {
    value: Option<Hidden>,
    previous: Option<Hidden>,
    mark: Digest,
    /// Whether clients get passwords that are derived from it.
    is_source: bool,
    /// The name of the secret that it is derived from.
    source: Option<Arc<str>>,
}

impl Secret {
    /// The characters that a source of derived passwords should have.
    pub const SHORTEST_SOURCE: usize = 16;

    /// A secret with a known value. Its mark depends on `cluster` and `name`, so that equal values have different
    /// marks.
    pub fn new(cluster: &str, name: &str, value: &str) -> Self {
        let salt = Digest::of_parts([b"secret", cluster.as_bytes(), name.as_bytes()]);
        Self { value: Some(Hidden::new(value)), ..Self::unknown(slow(&salt, value.as_bytes())) }
    }

    /// A secret with an unknown value.
    pub const fn unknown(mark: Digest) -> Self {
        Self { value: None, previous: None, mark, is_source: false, source: None }
    }

    /// The value, if it is known.
    pub const fn value(&self) -> Option<&Hidden> {
        self.value.as_ref()
    }

    /// The same secret with its previous value. Instances that still run with it are probed with it. The mark does
    /// not depend on it.
    #[must_use]
    pub fn with_previous(self, previous: &str) -> Self {
        Self { previous: Some(Hidden::new(previous)), ..self }
    }

    /// Drops its previous value.
    pub fn forget_previous(&mut self) {
        self.previous = None;
    }

    /// Its previous value, if the file names a source.
    pub const fn previous(&self) -> Option<&Hidden> {
        self.previous.as_ref()
    }

    /// The secret as it was with its previous value; `None` if it has no other one.
    pub fn as_previous(&self, cluster: &str, name: &str) -> Option<Self> {
        let previous = self.previous.as_ref().filter(|previous| self.value.as_ref() != Some(previous))?;
        Some(Self::new(cluster, name, previous.expose()))
    }

    /// The name under which files have the previous value of a secret.
    pub fn name_of_previous(name: &str) -> String {
        format!("{name}, previous")
    }

    /// Another secret for a purpose, such as the password of a client. Its value is as slow to compute as a mark, so it
    /// allows no quicker guesses of this one. `name` is the name of this one.
    #[must_use]
    pub fn derived(&self, name: &str, purpose: &str) -> Self {
        let of = |kind: &str| Digest::of_parts([kind.as_bytes(), &self.mark.bytes()[..], purpose.as_bytes()]);
        let derive = |value: &Hidden| Hidden::new(&slow(&of("derived value"), value.expose().as_bytes()).to_string());
        Self { value: self.value.as_ref().map(derive), source: Some(name.into()), ..Self::unknown(of("derived mark")) }
    }

    /// The name of the secret that it is derived from.
    pub fn source(&self) -> Option<&str> {
        self.source.as_deref()
    }

    /// Notes that clients get passwords that are derived from it.
    pub const fn use_as_source(&mut self) {
        self.is_source = true;
    }

    /// Whether a client's host could find its value, by trying short ones until one gives the client's password.
    pub fn is_guessable_source(&self) -> bool {
        self.is_source
            && self.value.as_ref().is_some_and(|value| value.expose().chars().count() < Self::SHORTEST_SOURCE)
    }

    /// A digest that replaces the value in plans and other digests. It is public: another value has another mark, and
    /// [`slow`] makes guesses expensive.
    pub const fn mark(&self) -> Digest {
        self.mark
    }
}

/// A digest that is slow to compute (Argon2id), so that the text can't be guessed.
pub fn slow(salt: &Digest, bytes: &[u8]) -> Digest {
    let mut out = [0_u8; 32];
    let (memory, passes, lanes) = COST;
    let made = argon2::Params::new(memory, passes, lanes, Some(out.len())).and_then(|params| {
        let argon2 = argon2::Argon2::new(argon2::Algorithm::Argon2id, argon2::Version::V0x13, params);
        argon2.hash_password_into(bytes, salt.to_string().as_bytes(), &mut out)
    });
    // This can't fail: the parameters are valid constants, and no text is too long.
    if made.is_err() {
        out = [0; 32];
    }
    Digest::from_bytes(out)
}

#[cfg(test)]
mod tests {
    use super::Secret;

    #[test]
    fn a_derived_secret_follows_from_the_value_and_the_purpose() {
        let source = Secret::new("logs", "broker", "hunter2");
        let derived = source.derived("broker", "shipper");
        assert_eq!(derived, source.derived("broker", "shipper"));
        for other in
            [source.derived("broker", "indexer"), Secret::new("logs", "broker", "hunter3").derived("broker", "shipper")]
        {
            assert_ne!(derived.value(), other.value());
            assert_ne!(derived.mark(), other.mark());
        }
    }

    #[test]
    fn a_mark_gives_the_derived_mark_and_no_value() {
        let source = Secret::new("logs", "broker", "hunter2");
        let derived = source.derived("broker", "shipper");
        let without_value = Secret::unknown(source.mark()).derived("broker", "shipper");
        assert_eq!((without_value.mark(), without_value.value()), (derived.mark(), None));
        let guessed = Secret { mark: source.mark(), ..Secret::new("logs", "broker", "a guess") };
        assert_ne!(guessed.derived("broker", "shipper").value(), derived.value());
    }
}
