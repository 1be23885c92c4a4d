//! Sealed secrets: the values of a platform's secrets in one file, encrypted with age for the public keys of its operators.
//!
//! The file names its operators and its secrets in clear, for reviewers and for commands that have no key. The encrypted
//! part repeats these lists, so only an operator can change them.

mod file;
mod operator;
mod private_key;

pub use file::{SealedEntry, SealedFile, SealedIndex, SealedSecrets, SealedValue};
pub use operator::{BadPublicKey, NamedRecipient};
pub use private_key::{OperatorKey, PrivateKeyPlace};

use std::path::PathBuf;

/// Why a sealed file can't be read, opened or made. Each message follows the name of the file.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SealError {
    /// It is not what es_cluster has written.
    #[error("is damaged: {0}")]
    Damaged(String),
    /// Git has written two versions into it.
    #[error("has a merge conflict")]
    Conflict,
    /// A newer release has written it.
    #[error("has format {0}, which only a newer release reads")]
    NewerFormat(u32),
    /// The operator has no key that it is sealed for.
    #[error("is sealed for {operators}, and {searched}")]
    NotAnOperator {
        /// The names of its operators.
        operators: String,
        /// Where no such key was found.
        searched: PrivateKeyPlace,
    },
    /// The file of the private key can't be read.
    #[error("can't be opened with {}: {why}", .key.display())]
    UnusableKey {
        /// The file of the key.
        key: PathBuf,
        /// What is wrong with it.
        why: String,
    },
    /// The private key has a passphrase, and that is not known.
    #[error("can't be opened with {}: {why}", .key.display())]
    LockedKey {
        /// The file of the key.
        key: PathBuf,
        /// Why there is no passphrase.
        why: String,
    },
    /// age does not mix these with other keys, because the others would weaken them.
    #[error("can't be sealed for post-quantum keys and for other keys at once")]
    MixedKeys,
    /// The library has failed.
    #[error("can't be sealed: {0}")]
    Encryption(String),
}
