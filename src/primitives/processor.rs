//! The kinds of processors that software is built for.

use std::fmt;

/// A host's processor, named as `uname -m` names it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Processor {
    /// Intel and AMD, 64 bits.
    #[default]
    X86_64,
    /// ARM, 64 bits.
    Aarch64,
}

impl Processor {
    /// Every name of a processor: ours, then Debian's.
    pub const NAMES: [(&str, Self); 4] =
        [("x86_64", Self::X86_64), ("aarch64", Self::Aarch64), ("amd64", Self::X86_64), ("arm64", Self::Aarch64)];

    /// The processor with this name.
    pub fn named(name: &str) -> Option<Self> {
        Self::NAMES.into_iter().find_map(|(known, processor)| (known == name).then_some(processor))
    }

    /// Its name.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::X86_64 => "x86_64",
            Self::Aarch64 => "aarch64",
        }
    }

    /// Whether hosts have it unless the file names another one.
    pub fn is_default(self) -> bool {
        self == Self::default()
    }
}

impl fmt::Display for Processor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}
