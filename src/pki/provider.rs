//! The cryptography that rustls uses, for connections to services and for checks of certificates.

use std::sync::Arc;
use tokio_rustls::rustls::crypto::{CryptoProvider, ring};

/// The algorithms of `ring`. They include no post-quantum key exchange, so a service must offer a classical one too.
#[expect(deprecated, reason = "the alternative, `aws-lc-rs`, would add a second large C library to the build")]
pub fn crypto_provider() -> Arc<CryptoProvider> {
    Arc::new(ring::default_provider())
}
