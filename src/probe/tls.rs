//! TLS over a tunnel. The certificate is always verified: against the CAs and for the name that the module declares.
//! There is no option to skip that. An instance with `tls` may also present the very certificate that its host has, and any
//! instance a self-signed one that is itself among the CAs.

use super::answer::ProbeError;
use super::known_certificates::KnownOrTrusted;
use crate::certificates::Certificate;
use crate::inventory::printable;
use crate::model::{Digest, Hidden};
use crate::pki::crypto_provider;
use crate::remote::Stream;
use std::collections::BTreeMap;
use std::error::Error;
use std::io;
use std::sync::Arc;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::client::WebPkiServerVerifier;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use tokio_rustls::rustls::{AlertDescription, CertificateError, ClientConfig, Error as TlsError, RootCertStore};

/// Most names of a certificate in a message.
const NAMES: usize = 6;

/// The TLS configuration for one instance.
pub(super) struct TlsSetup {
    config: Arc<ClientConfig>,
    name: ServerName<'static>,
    /// The parameter with the trusted certificates, for messages.
    ca: String,
    /// Whether the instance has `tls`, so that a run can replace its certificate.
    is_managed: bool,
}

/// The certificates and keys in PEM.
pub(super) struct Pem<'a> {
    /// The certificates of the trusted CAs.
    pub(super) ca: &'a str,
    /// The parameter that they come from, for messages.
    pub(super) ca_param: &'a str,
    /// Our own certificate with its key.
    pub(super) client: Option<(&'a str, &'a Hidden)>,
    /// For an instance with `tls`: the certificates that its host has, each by its digest and with its end.
    pub(super) known: Option<BTreeMap<Digest, u64>>,
}

impl TlsSetup {
    /// For an instance whose certificate must have this name.
    pub(super) fn new(name: &str, pem: &Pem<'_>) -> Result<Self, ProbeError> {
        let ca = pem.ca_param;
        let wrong = |what: String| ProbeError::Request(what);
        let server = ServerName::try_from(name.to_owned())
            .map_err(|_| wrong(format!("`{name}` can't be the name of a certificate")))?;
        let mut roots = RootCertStore::empty();
        for certificate in
            certificates(pem.ca).map_err(|why| wrong(format!("`{ca}` is not a certificate in PEM: {why}")))?
        {
            roots.add(certificate).map_err(|why| wrong(format!("a certificate of `{ca}` can't be used: {why}")))?;
        }
        if roots.is_empty() && pem.known.is_none() {
            return Err(wrong(format!("`{ca}` holds no certificate in PEM, so nothing can be verified with it")));
        }
        let provider = crypto_provider();
        let builder = ClientConfig::builder_with_provider(Arc::clone(&provider))
            .with_safe_default_protocol_versions()
            .map_err(|why| wrong(why.to_string()))?;
        let known = pem.known.clone().into_iter().flatten().chain(self_signed_for(name, pem.ca)).collect();
        let algorithms = provider.signature_verification_algorithms;
        // Without a CA it can't be built.
        let trusted = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), provider).build().ok();
        let verifier = KnownOrTrusted { known, trusted, algorithms };
        let builder = builder.dangerous().with_custom_certificate_verifier(Arc::new(verifier));
        let config = match pem.client {
            None => builder.with_no_client_auth(),
            Some((chain, key)) => {
                let chain = certificates(chain).map_err(|why| wrong(format!("our client certificate: {why}")))?;
                // The parser's error is dropped, because it could contain parts of the key.
                let key = PrivateKeyDer::from_pem_slice(without_mark(key.expose()))
                    .map_err(|_| wrong("the key of our client certificate is not a private key in PEM".to_owned()))?;
                builder
                    .with_client_auth_cert(chain, key)
                    .map_err(|why| wrong(format!("our client certificate: {why}")))?
            }
        };
        Ok(Self { config: Arc::new(config), name: server, ca: ca.to_owned(), is_managed: pem.known.is_some() })
    }

    /// Opens TLS over a stream. The caller bounds the time.
    pub(super) async fn connect(&self, stream: Box<dyn Stream>) -> Result<Box<dyn Stream>, ProbeError> {
        let connector = TlsConnector::from(Arc::clone(&self.config));
        match connector.connect(self.name.clone(), stream).await {
            Ok(stream) => Ok(Box::new(stream)),
            Err(error) => Err(self.refused(&error).unwrap_or_else(|| {
                ProbeError::Garbage(format!("the connection ended during the TLS handshake: {error}"))
            })),
        }
    }

    /// The error of TLS inside another error, if there is one. A server that requires a client certificate reports it
    /// only after the first bytes.
    pub(super) fn refused(&self, error: &(dyn Error + 'static)) -> Option<ProbeError> {
        tls_error(error).map(|error| match error {
            TlsError::InvalidCertificate(CertificateError::Expired | CertificateError::ExpiredContext { .. })
                if self.is_managed =>
            {
                ProbeError::Expired
            }
            error => ProbeError::Unknown(self.explain(error)),
        })
    }

    fn explain(&self, error: &TlsError) -> String {
        let (name, ca) = (self.name.to_str(), &self.ca);
        match error {
            TlsError::InvalidCertificate(why) => match why {
                CertificateError::Expired | CertificateError::ExpiredContext { .. } => {
                    "its certificate has expired: renew it".to_owned()
                }
                CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. } => {
                    "its certificate is not valid yet: check the clocks of this machine and of the one that signed it"
                        .to_owned()
                }
                CertificateError::UnknownIssuer => format!(
                    "its certificate is signed by a CA that `{ca}` does not contain: add that CA and its intermediates \
                     to `{ca}`; while you replace a CA, keep both"
                ),
                CertificateError::ApplicationVerificationFailure => {
                    "it presents another certificate than the one in its files".to_owned()
                }
                CertificateError::NotValidForName => {
                    format!("its certificate is not for {name}: issue one with that name (subjectAltName)")
                }
                CertificateError::NotValidForNameContext { presented, .. } => {
                    let mut names: Vec<String> = presented.iter().take(NAMES).map(|name| printable(name, 80)).collect();
                    names.extend((presented.len() > NAMES).then(|| "…".to_owned()));
                    let names = if names.is_empty() { "no name at all".to_owned() } else { names.join(", ") };
                    format!(
                        "its certificate is not for {name} but for {names}: issue one with that name (subjectAltName), \
                         or declare the name that it has"
                    )
                }
                CertificateError::Other(other) if other.to_string().contains("CaUsedAsEndEntity") => {
                    format!(
                        "its certificate is that of a CA: let a CA sign one for {name}, or add a self-signed one for {name} to `{ca}`"
                    )
                }
                other => format!("its certificate is refused: {other}"),
            },
            TlsError::AlertReceived(
                AlertDescription::CertificateRequired
                | AlertDescription::BadCertificate
                | AlertDescription::UnknownCA
                | AlertDescription::CertificateUnknown
                | AlertDescription::CertificateExpired
                | AlertDescription::AccessDenied,
            ) => format!("it rejects our client certificate, or requires one: {error}"),
            TlsError::InvalidMessage(_) => {
                "it does not speak TLS on this port; it may still run with its previous configuration".to_owned()
            }
            other => format!("TLS: {other}"),
        }
    }
}

/// The self-signed certificates among these CAs that have a name, each with its end. `openssl req -x509` marks them as CAs,
/// and rustls takes no CA for a server.
fn self_signed_for(name: &str, cas: &str) -> impl Iterator<Item = (Digest, u64)> {
    let now = UnixTime::now().as_secs();
    let self_signed = Certificate::all_from_pem(cas).into_iter().flatten().filter(Certificate::is_self_signed);
    let named =
        self_signed.filter(move |one| one.is_valid_at(now) && (one.is_for(name) || one.has_only_common_name(name)));
    named.map(|one| (one.digest, one.not_after))
}

/// The parser does not find a block behind a byte-order mark.
fn without_mark(pem: &str) -> &[u8] {
    pem.trim_start_matches('\u{feff}').as_bytes()
}

fn certificates(text: &str) -> Result<Vec<CertificateDer<'static>>, String> {
    let certificates: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(without_mark(text)).collect();
    certificates.map_err(|error| error.to_string())
}

/// Finds the error of TLS inside an error and its sources.
fn tls_error<'e>(error: &'e (dyn Error + 'static)) -> Option<&'e TlsError> {
    let mut next = Some(error);
    while let Some(error) = next {
        if let Some(tls_error) = error.downcast_ref::<TlsError>() {
            return Some(tls_error);
        }
        let inner = error.downcast_ref::<io::Error>().and_then(io::Error::get_ref);
        next = match inner {
            Some(inner) => Some(inner as &(dyn Error + 'static)),
            None => error.source(),
        };
    }
    None
}
