//! Gets the certificates of one run from their CAs, and checks each before a host gets it.

use super::authority::{chain_of, seconds};
use super::provider::crypto_provider;
use super::sign_program::SignProgram;
use super::{CertificateOrder, SigningError, SigningKey};
use crate::certificates::Certificate;
use crate::desired::DeclaredCa;
use crate::model::{AuthoritySigner, Digest, Hidden, Name};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use tokio::time::Instant;
use tokio_rustls::rustls::RootCertStore;
use tokio_rustls::rustls::pki_types::{CertificateDer, UnixTime};
use tokio_rustls::rustls::server::WebPkiClientVerifier;

/// How far the clock of a CA may be ahead, in seconds. The certificate is used no sooner than after the staging.
const CLOCK_AHEAD: u64 = 5;

/// The keys of the CAs that a run signs with, and the folder of their programs.
#[derive(Debug)]
pub struct Signers {
    keys: BTreeMap<Name, SigningKey>,
    folder: PathBuf,
    /// The time of day at an instant. The simulator has its own clock.
    clock: (SystemTime, Instant),
    /// Programs sign one at a time: `openssl ca` keeps its serial number in a file.
    program: tokio::sync::Mutex<()>,
}

impl Signers {
    /// Without keys. `folder` is that of `cluster.kdl`.
    pub fn new(folder: PathBuf, now: SystemTime) -> Self {
        Self { keys: BTreeMap::new(), folder, clock: (now, Instant::now()), program: tokio::sync::Mutex::new(()) }
    }

    /// Adds the key of a CA, if it belongs to its certificate.
    pub fn add_key(&mut self, ca: &DeclaredCa, key: &Hidden) -> Result<(), SigningError> {
        self.keys.insert(ca.name.clone(), SigningKey::new(&ca.text, key)?);
        Ok(())
    }

    fn now(&self) -> SystemTime {
        self.clock.0 + self.clock.1.elapsed()
    }

    /// The ordered certificate for the key of a host's request, with its intermediates.
    pub async fn sign(
        &self,
        ca: &DeclaredCa,
        order: &CertificateOrder,
        request: &str,
    ) -> Result<Vec<Certificate>, SigningError> {
        let request = order.check(request)?;
        let answer = if let Some(AuthoritySigner::Program(path)) = &ca.signer {
            let _alone = self.program.lock().await;
            SignProgram { path, folder: &self.folder }.sign(order, &request.pem, ca.lifetime).await?
        } else {
            let key = self.keys.get(&ca.name).ok_or_else(|| SigningError::NoKey(ca.name.to_string()))?;
            key.sign(order, &rcgen::SubjectPublicKeyInfo::from_der(&request.public_key)?, ca.lifetime, self.now())?
        };
        let chain = checked_chain(&answer, ca, order, Digest::of(&request.public_key), seconds(self.now()));
        chain.map_err(SigningError::BadCertificate)
    }
}

/// The certificate for the key and its intermediates, in order, if it is the ordered one and from the CA.
fn checked_chain(
    answer: &[Certificate],
    ca: &DeclaredCa,
    order: &CertificateOrder,
    key: Digest,
    now: u64,
) -> Result<Vec<Certificate>, String> {
    let leaf = answer.iter().find(|certificate| certificate.key_digest == key).ok_or("is for another key")?;
    if leaf.subject != order.subject.to_string() {
        return Err(format!("has the subject {} in place of {}", leaf.subject, order.subject));
    }
    let names: BTreeSet<String> = leaf.names().into_iter().collect();
    // Some CAs repeat the common name. As a name it is harmless in a certificate that no server can use.
    let is_harmless = |name: &String| !leaf.usage.server && *name == order.subject.common_name;
    if let Some(other) = names.symmetric_difference(&order.names).find(|name| !is_harmless(name)) {
        return Err(format!("{} the name {other}", if names.contains(other) { "also has" } else { "lacks" }));
    }
    if leaf.is_ca {
        return Err("may sign other certificates".to_owned());
    }
    if !leaf.usage.client || (order.is_for_server && !leaf.usage.server) {
        return Err(format!("does not have the uses {}", order.uses()));
    }
    let mut chain = chain_of(leaf, &[answer, &ca.certificates[..]].concat());
    chain.retain(|certificate| certificate == leaf || !certificate.is_self_issued());
    let time = if leaf.not_before <= now + CLOCK_AHEAD { now.max(leaf.not_before) } else { now };
    verify(&chain, &ca.certificates, time).map_err(|why| format!("is not valid for the CA `{}`: {why}", ca.name))?;
    Ok(chain)
}

/// Whether a chain that was signed for a node leads to one of these CAs, and is valid at a time in seconds since 1970.
pub fn is_valid_chain(chain: &[Certificate], cas: &[Certificate], time: u64) -> bool {
    verify(chain, cas, time).is_ok()
}

/// Verifies signatures, dates and constraints as a TLS server does for a client, which needs no name.
fn verify(chain: &[Certificate], cas: &[Certificate], time: u64) -> Result<(), String> {
    let der = |certificate: &Certificate| CertificateDer::from(certificate.der().to_vec());
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(cas.iter().map(der));
    let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), crypto_provider());
    let verifier = verifier.build().map_err(|why| why.to_string())?;
    let chain: Vec<CertificateDer<'_>> = chain.iter().map(der).collect();
    let (leaf, intermediates) = chain.split_first().ok_or("there is none")?;
    let time = UnixTime::since_unix_epoch(Duration::from_secs(time));
    verifier.verify_client_cert(leaf, intermediates, time).map(|_| ()).map_err(|why| why.to_string())
}
