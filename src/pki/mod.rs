//! Private keys and signatures on the controller: new CAs, certificates for the keys that hosts have made, and the
//! users' own certificates and keys.

mod authority;
mod declared;
mod own;
mod own_checks;
mod own_key;
mod own_uses;
mod provider;
mod request;
mod sign_program;
mod signers;
mod traditional;

#[cfg(feature = "sim")]
pub(crate) use authority::new_key;
pub use authority::{KeyAndCertificate, SigningKey, new_authority};
pub use declared::check_authorities;
pub use own::{OwnCertificates, RecordedSecrets, key_secrets};
pub use own_key::{OwnKey, UnreadableKey};
pub use provider::crypto_provider;
pub use request::CertificateOrder;
pub use signers::{Signers, is_valid_chain};

/// Why no certificate was made.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SigningError {
    /// The certificates of the CA can't be read.
    #[error("the CA's certificate can't be used: {0}")]
    BadAuthority(String),
    /// The key of the CA can't be read.
    #[error(
        "the CA's key is not an unencrypted private key in PEM (PKCS #8) of the kinds RSA, P-256, P-384 or Ed25519"
    )]
    BadKey,
    /// The key belongs to another certificate.
    #[error("the CA's key does not belong to {0}, the first certificate in its file")]
    OtherKey(String),
    /// The run has not read the key.
    #[error("the key of the CA `{0}` is not known here")]
    NoKey(String),
    /// A host has sent another request than it was told to make.
    #[error("its host has sent a request that {0}; nothing was signed")]
    BadRequest(String),
    /// The program that signs has failed.
    #[error("{program} {why}")]
    Program {
        /// Its path, as it is declared.
        program: String,
        /// What it did.
        why: String,
    },
    /// The new certificate is not the ordered one.
    #[error("the new certificate {0}; it was not installed")]
    BadCertificate(String),
    /// The library has failed.
    #[error("the certificate can't be made: {0}")]
    Library(String),
}

impl From<rcgen::Error> for SigningError {
    fn from(error: rcgen::Error) -> Self {
        Self::Library(error.to_string())
    }
}
