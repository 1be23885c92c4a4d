//! Verifies the certificate of an instance. With `tls` it may be one that was observed on its host, although that is not as
//! declared: otherwise a wrong certificate could never be replaced with a canary. The observation came over the same
//! authenticated connection as the tunnel does, and the handshake proves that the instance has the key.

use crate::model::Digest;
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio_rustls::rustls::client::WebPkiServerVerifier;
use tokio_rustls::rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use tokio_rustls::rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use tokio_rustls::rustls::{CertificateError, DigitallySignedStruct, Error, SignatureScheme};

/// Accepts some certificates until they expire, and others if they are from a trusted CA.
#[derive(Debug)]
pub(super) struct KnownOrTrusted {
    /// The end of each known certificate in seconds since 1970, by its digest.
    pub(super) known: BTreeMap<Digest, u64>,
    /// `None`: only the known ones are accepted.
    pub(super) trusted: Option<Arc<WebPkiServerVerifier>>,
    pub(super) algorithms: WebPkiSupportedAlgorithms,
}

impl ServerCertVerifier for KnownOrTrusted {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        match (self.known.get(&Digest::of(leaf)), &self.trusted) {
            (Some(end), _) if now.as_secs() <= *end => Ok(ServerCertVerified::assertion()),
            (Some(_), _) => Err(CertificateError::Expired.into()),
            (None, Some(trusted)) => trusted.verify_server_cert(leaf, intermediates, name, ocsp, now),
            (None, None) => Err(CertificateError::ApplicationVerificationFailure.into()),
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, leaf, signature, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, leaf, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
