//! The answer to one question about a service: it holds, it fails, or it is unknown.

use serde::{Deserialize, Serialize};

/// The result of checking a gate or a rule once.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "StoredVerdict", into = "StoredVerdict")]
pub struct Verdict {
    /// What the check has shown.
    pub truth: Truth,
    /// The condition and the answer in one line, made safe for a terminal.
    pub says: String,
}

/// What a check has shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Truth {
    /// The condition holds.
    Holds,
    /// There is evidence against the condition.
    Fails,
    /// There is no evidence either way. This passes no gate, and makes no instance broken.
    Unknown(Doubt),
}

/// Why a check has shown nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Doubt {
    /// No answer came in time, or the way to the instance failed. The next try may get one.
    Unanswered,
    /// The instance rejects our credentials, or its certificate fails verification. It may serve its clients.
    Rejected,
}

impl Verdict {
    /// The condition holds.
    pub fn yes(says: impl Into<String>) -> Self {
        Self::known(true, says)
    }

    /// The condition fails.
    pub fn no(says: impl Into<String>) -> Self {
        Self::known(false, says)
    }

    /// The condition holds or fails.
    pub fn known(holds: bool, says: impl Into<String>) -> Self {
        Self { truth: if holds { Truth::Holds } else { Truth::Fails }, says: says.into() }
    }

    /// See [`Doubt::Unanswered`].
    pub fn unanswered(says: impl Into<String>) -> Self {
        Self { truth: Truth::Unknown(Doubt::Unanswered), says: says.into() }
    }

    /// See [`Doubt::Rejected`].
    pub fn rejected(says: impl Into<String>) -> Self {
        Self { truth: Truth::Unknown(Doubt::Rejected), says: says.into() }
    }

    /// Whether the condition is known to hold.
    pub const fn holds(&self) -> bool {
        matches!(self.truth, Truth::Holds)
    }

    /// Whether the condition is known to fail.
    pub const fn fails(&self) -> bool {
        matches!(self.truth, Truth::Fails)
    }

    /// Whether neither is known.
    pub const fn is_unknown(&self) -> bool {
        matches!(self.truth, Truth::Unknown(_))
    }

    /// Whether it is unknown, and another try may help.
    pub const fn is_unanswered(&self) -> bool {
        matches!(self.truth, Truth::Unknown(Doubt::Unanswered))
    }
}

/// A verdict in snapshots and other JSON. `unknown` without `unanswered` is a rejection.
#[derive(Serialize, Deserialize)]
struct StoredVerdict {
    holds: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    unknown: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    unanswered: bool,
    says: String,
}

impl From<StoredVerdict> for Verdict {
    fn from(stored: StoredVerdict) -> Self {
        if stored.unanswered {
            Self::unanswered(stored.says)
        } else if stored.unknown {
            Self::rejected(stored.says)
        } else {
            Self::known(stored.holds, stored.says)
        }
    }
}

impl From<Verdict> for StoredVerdict {
    fn from(verdict: Verdict) -> Self {
        let (holds, unknown, unanswered) = (verdict.holds(), verdict.is_unknown(), verdict.is_unanswered());
        Self { holds, unknown, unanswered, says: verdict.says }
    }
}

#[cfg(test)]
mod tests {
    use super::Verdict;

    #[test]
    fn json_keeps_the_fields_of_earlier_releases() {
        for (verdict, json) in [
            (Verdict::yes("a"), r#"{"holds":true,"says":"a"}"#),
            (Verdict::no("a"), r#"{"holds":false,"says":"a"}"#),
            (Verdict::rejected("a"), r#"{"holds":false,"unknown":true,"says":"a"}"#),
            (Verdict::unanswered("a"), r#"{"holds":false,"unknown":true,"unanswered":true,"says":"a"}"#),
        ] {
            assert_eq!(serde_json::to_string(&verdict).expect("JSON"), json);
            assert_eq!(serde_json::from_str::<Verdict>(json).expect("a verdict"), verdict);
        }
    }
}
