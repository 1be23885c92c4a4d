//! A CA whose key the controller has: makes one, and signs with it.

use super::{CertificateOrder, SigningError};
use crate::certificates::Certificate;
use crate::desired::CertificateSubject;
use crate::model::{Digest, Hidden};
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose, PKCS_ECDSA_P256_SHA256, PublicKeyData,
};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use time::OffsetDateTime;

/// A certificate is valid from this long before it was made, for hosts whose clock is behind.
const BACKDATED: Duration = Duration::from_hours(1);

/// How long a new CA is valid.
const CA_LIFETIME: Duration = Duration::from_hours(3653 * 24);

/// A new key with its certificate.
#[derive(Debug)]
pub struct KeyAndCertificate {
    /// The private key, as PKCS #8 in PEM.
    pub key: Hidden,
    /// The certificate and then its intermediates, in PEM.
    pub certificate: String,
}

/// Makes a key on the curve P-256, as hosts do.
pub(crate) fn new_key() -> Result<KeyPair, SigningError> {
    Ok(KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?)
}

/// Makes a CA for a cluster. Its name has a part of its key, so that two CAs of one cluster never have the same name.
pub fn new_authority(cluster: &str, now: SystemTime) -> Result<KeyAndCertificate, SigningError> {
    let key = new_key()?;
    let mut params = CertificateParams::default();
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::OrganizationName, cluster);
    let name = format!("es_cluster CA {}", Digest::of(key.public_key_raw()).short());
    params.distinguished_name.push(DnType::CommonName, name);
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    let now = seconds(now);
    (params.not_before, params.not_after) = (begin(now)?, date(now + CA_LIFETIME.as_secs())?);
    Ok(KeyAndCertificate { certificate: params.self_signed(&key)?.pem(), key: Hidden::new(&key.serialize_pem()) })
}

/// The key of a CA, with the certificates of its file.
#[derive(Debug)]
pub struct SigningKey {
    issuer: Issuer<'static, KeyPair>,
    /// The certificate of the key.
    own: Certificate,
    /// That one and those above it, without the root.
    intermediates: Vec<Certificate>,
}

impl SigningKey {
    /// The key that belongs to the first certificate of a PEM text.
    pub fn new(ca_pem: &str, key: &Hidden) -> Result<Self, SigningError> {
        let unusable = |why: &dyn std::fmt::Display| SigningError::BadAuthority(why.to_string());
        let all = Certificate::all_from_pem(ca_pem).map_err(|why| unusable(&why))?;
        let own = Certificate::from_pem(ca_pem).map_err(|why| unusable(&why))?;
        // The error is dropped, because it could contain parts of the key.
        let key = KeyPair::from_pem(key.expose()).map_err(|_| SigningError::BadKey)?;
        if Digest::of(&key.subject_public_key_info()) != own.key_digest {
            return Err(SigningError::OtherKey(own.subject));
        }
        let issuer = Issuer::from_ca_cert_der(&own.der().into(), key).map_err(|why| unusable(&why))?;
        let mut intermediates = chain_of(&own, &all);
        intermediates.retain(|certificate| !certificate.is_self_issued());
        Ok(Self { issuer, own, intermediates })
    }

    /// Makes a key, and a certificate that is only good for a client.
    pub fn client_certificate(
        &self,
        cluster: &str,
        name: &str,
        lifetime: Duration,
        now: SystemTime,
    ) -> Result<KeyAndCertificate, SigningError> {
        let key = new_key()?;
        let order = CertificateOrder::for_client(&CertificateSubject::of_client(cluster, name));
        let certificate = self.sign(&order, &key, lifetime, now)?.iter().map(Certificate::pem).collect();
        Ok(KeyAndCertificate { key: Hidden::new(&key.serialize_pem()), certificate })
    }

    /// The ordered certificate for a public key, with its intermediates. It ends with the CA at the latest.
    pub(super) fn sign(
        &self,
        order: &CertificateOrder,
        key: &impl PublicKeyData,
        lifetime: Duration,
        now: SystemTime,
    ) -> Result<Vec<Certificate>, SigningError> {
        let mut params = order.params()?;
        params.is_ca = IsCa::ExplicitNoCa;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.use_authority_key_identifier_extension = true;
        let now = seconds(now);
        let end = now.saturating_add(lifetime.as_secs()).min(self.own.not_after);
        (params.not_before, params.not_after) = (begin(now)?, date(end)?);
        let signed = params.signed_by(key, &self.issuer)?;
        let leaf = Certificate::from_der(signed.der()).map_err(|why| SigningError::Library(why.to_string()))?;
        Ok([leaf].into_iter().chain(self.intermediates.iter().cloned()).collect())
    }
}

impl CertificateOrder {
    /// The subject, the names and the uses, as rcgen takes them.
    pub fn params(&self) -> Result<CertificateParams, SigningError> {
        let mut params = CertificateParams::new(self.names.iter().cloned().collect::<Vec<_>>())?;
        params.distinguished_name = DistinguishedName::new();
        params.distinguished_name.push(DnType::OrganizationName, self.subject.organisation.as_str());
        params.distinguished_name.push(DnType::OrganizationalUnitName, self.subject.unit.as_str());
        params.distinguished_name.push(DnType::CommonName, self.subject.common_name.as_str());
        let as_server = self.is_for_server.then_some(ExtendedKeyUsagePurpose::ServerAuth);
        params.extended_key_usages = as_server.into_iter().chain([ExtendedKeyUsagePurpose::ClientAuth]).collect();
        Ok(params)
    }
}

/// A certificate, its issuer, that one's issuer and so on, as far as they are among the others.
pub(super) fn chain_of(first: &Certificate, others: &[Certificate]) -> Vec<Certificate> {
    let mut chain = vec![first.clone()];
    while let Some(issuer) =
        others.iter().find(|other| !chain.contains(other) && chain.last().is_some_and(|last| last.names_issuer(other)))
    {
        chain.push(issuer.clone());
    }
    chain
}

pub(super) fn seconds(time: SystemTime) -> u64 {
    time.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs()
}

fn begin(now: u64) -> Result<OffsetDateTime, SigningError> {
    date(now.saturating_sub(BACKDATED.as_secs()))
}

fn date(seconds: u64) -> Result<OffsetDateTime, SigningError> {
    let date = i64::try_from(seconds).ok().and_then(|seconds| OffsetDateTime::from_unix_timestamp(seconds).ok());
    date.ok_or_else(|| SigningError::Library("its end would be after the year 9999".to_owned()))
}
