//! The name of a zone. Services and their clients compare it as a text, so it keeps the spelling that they know.

use serde::{Deserialize, Serialize};
use std::fmt;
use std::sync::Arc;

/// Why a text can't be the name of a zone.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("the name of a zone has 1 to 63 characters from A-Z, a-z, 0-9, '-', '_', '.', ':' and '/'")]
pub struct BadZoneName;

/// Hosts that can fail together, such as `eu-west-1a`, `DC1` or `/dc1/rack2`. It is no safe part of a path.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(with = "String", inline))]
#[serde(try_from = "String", into = "String")]
pub struct ZoneName(Arc<str>);

impl ZoneName {
    /// What a zone has in front of it in a selector or a target.
    pub const PREFIX: &str = "zone:";

    /// Checks a text. Commas and blanks are left out, because they separate zones in lists.
    ///
    /// # Errors
    /// When it is not the name of a zone.
    pub fn new(text: &str) -> Result<Self, BadZoneName> {
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.' | ':' | '/');
        let is_valid = (1..=63).contains(&text.len()) && text.chars().all(is_allowed);
        if is_valid { Ok(Self(text.into())) } else { Err(BadZoneName) }
    }

    /// The text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl TryFrom<String> for ZoneName {
    type Error = BadZoneName;
    fn try_from(text: String) -> Result<Self, BadZoneName> {
        Self::new(&text)
    }
}

impl From<ZoneName> for String {
    fn from(zone: ZoneName) -> Self {
        zone.as_str().to_owned()
    }
}

impl fmt::Display for ZoneName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_of_real_racks_are_kept_and_separators_are_refused() {
        for name in ["eu-west-1a", "1", "DC1", "/dc1/rack2", "use1:az_2.b"] {
            assert_eq!(ZoneName::new(name).unwrap().as_str(), name);
        }
        for name in ["", "a,b", "rack 1", "${ZONE}", "a\n", "zöne", &"a".repeat(64)] {
            assert_eq!(ZoneName::new(name), Err(BadZoneName), "{name}");
        }
    }
}
