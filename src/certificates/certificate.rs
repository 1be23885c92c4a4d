//! One certificate.

use super::names::{covers, distinguished_name, host_name, printable};
use super::pem::{pem_blocks, pem_text};
use crate::primitives::Digest;
use core::net::IpAddr;
use data_encoding::BASE64;
use serde::{Deserialize, Serialize};
use std::fmt;
use x509_parser::certificate::X509Certificate;
use x509_parser::error::X509Error;
use x509_parser::extensions::{GeneralName, ParsedExtension, X509Extension};
use x509_parser::time::ASN1Time;
use x509_parser::x509::SubjectPublicKeyInfo;

/// The facts of a certificate. In JSON it is its DER as one line of base64.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(with = "String", inline))]
#[serde(try_from = "String", into = "String")]
pub struct Certificate {
    /// As RFC 4514 and Java write it, the last part first: `CN=node1,OU=brokers,O=logs`.
    pub subject: String,
    /// The subject of the certificate that signed it.
    pub issuer: String,
    /// The `CN` of the subject.
    pub common_name: Option<String>,
    /// Its alternative names of the kind DNS, in lower case.
    pub dns_names: Vec<String>,
    /// Its alternative names of the kind IP.
    pub addresses: Vec<IpAddr>,
    /// The first second in which it is valid, since 1970.
    pub not_before: u64,
    /// The last second in which it is valid, since 1970.
    pub not_after: u64,
    /// The sides of a connection that may present it.
    pub usage: Usage,
    /// Whether it may sign certificates.
    pub is_ca: bool,
    /// The SHA-256 of its DER, which `openssl x509 -fingerprint -sha256` prints.
    pub digest: Digest,
    /// The SHA-256 of its public key, as `openssl pkey -pubout -outform DER` writes it.
    pub key_digest: Digest,
    /// The algorithm of its key.
    pub key_algorithm: KeyAlgorithm,
    key_id: Option<Vec<u8>>,
    issuer_key_id: Option<Vec<u8>>,
    der: Vec<u8>,
}

/// What the extended key usage allows. A certificate without one allows both.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Usage {
    /// `serverAuth`.
    pub server: bool,
    /// `clientAuth`.
    pub client: bool,
}

/// The algorithm of a public key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum KeyAlgorithm {
    /// RSA, with the bits of its modulus.
    Rsa(usize),
    /// ECDSA on the curve P-256.
    P256,
    /// ECDSA on the curve P-384.
    P384,
    /// ECDSA on the curve P-521.
    P521,
    /// Ed25519.
    Ed25519,
    /// Any other, by the object identifier of its curve or its algorithm.
    Other(String),
}

/// Why a text or some bytes are not a certificate.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BadCertificate {
    /// No block `CERTIFICATE`.
    #[error("it has no line `-----BEGIN CERTIFICATE-----`")]
    Missing,
    /// A block is cut off, or is not base64.
    #[error("a certificate in it is cut off or damaged")]
    Damaged,
    /// The bytes are something else.
    #[error("it is not an X.509 certificate")]
    NotX509,
}

impl Certificate {
    /// Reads one certificate. Bytes after its end are ignored.
    pub fn from_der(der: &[u8]) -> Result<Self, BadCertificate> {
        let (_, parsed) = x509_parser::parse_x509_certificate(der).map_err(|_| BadCertificate::NotX509)?;
        Self::of(&parsed).map_err(|_| BadCertificate::NotX509)
    }

    /// All certificates of a PEM text, in its order: at least one. Other blocks, and text between blocks, are skipped.
    pub fn all_from_pem(text: &str) -> Result<Vec<Self>, BadCertificate> {
        let blocks = pem_blocks(text).into_iter().filter(|block| block.label == "CERTIFICATE");
        let certificates = blocks.map(|block| Self::from_der(&block.der.ok_or(BadCertificate::Damaged)?));
        let certificates: Vec<Self> = certificates.collect::<Result<_, _>>()?;
        if certificates.is_empty() { Err(BadCertificate::Missing) } else { Ok(certificates) }
    }

    /// The first certificate of a PEM text.
    pub fn from_pem(text: &str) -> Result<Self, BadCertificate> {
        Self::all_from_pem(text)?.into_iter().next().ok_or(BadCertificate::Missing)
    }

    fn of(parsed: &X509Certificate<'_>) -> Result<Self, X509Error> {
        let alternative_names =
            parsed.subject_alternative_name()?.map_or(&[][..], |names| names.value.general_names.as_slice());
        let (dns_names, addresses): (Vec<_>, Vec<_>) =
            alternative_names.iter().partition(|name| matches!(name, GeneralName::DNSName(_)));
        let usage = parsed.extended_key_usage()?.map_or(Usage { server: true, client: true }, |usage| Usage {
            server: usage.value.any || usage.value.server_auth,
            client: usage.value.any || usage.value.client_auth,
        });
        let signs_certificates = parsed.key_usage()?.is_none_or(|usage| usage.value.key_cert_sign());
        let seconds = |time: ASN1Time| u64::try_from(time.timestamp()).unwrap_or(0);
        let common_name = parsed.subject().iter_common_name().last();
        let extensions = || parsed.extensions().iter().map(X509Extension::parsed_extension);
        Ok(Self {
            subject: distinguished_name(parsed.subject()),
            issuer: distinguished_name(parsed.issuer()),
            common_name: common_name.and_then(|name| name.as_str().ok()).map(printable),
            dns_names: dns_names.into_iter().filter_map(host_name).collect(),
            addresses: addresses.into_iter().filter_map(|name| host_name(name)?.parse().ok()).collect(),
            not_before: seconds(parsed.validity().not_before),
            not_after: seconds(parsed.validity().not_after),
            usage,
            is_ca: parsed.is_ca() && signs_certificates,
            digest: Digest::of(parsed.as_raw()),
            key_digest: Digest::of(parsed.public_key().raw),
            key_algorithm: KeyAlgorithm::of(parsed.public_key()),
            key_id: extensions().find_map(|extension| match extension {
                ParsedExtension::SubjectKeyIdentifier(id) => Some(id.0.to_vec()),
                _ => None,
            }),
            issuer_key_id: extensions().find_map(|extension| match extension {
                ParsedExtension::AuthorityKeyIdentifier(key) => key.key_identifier.as_ref().map(|id| id.0.to_vec()),
                _ => None,
            }),
            der: parsed.as_raw().to_vec(),
        })
    }

    /// Its bytes.
    pub fn der(&self) -> &[u8] {
        &self.der
    }

    /// Its PEM text, which ends with a line end.
    pub fn pem(&self) -> String {
        pem_text("CERTIFICATE", &self.der)
    }

    /// Its alternative names: DNS names, then addresses.
    pub fn names(&self) -> Vec<String> {
        self.dns_names.iter().cloned().chain(self.addresses.iter().map(IpAddr::to_string)).collect()
    }

    /// Whether one of its alternative names covers a host's name or IP address. The `CN` does not count.
    pub fn is_for(&self, host: &str) -> bool {
        match host.parse::<IpAddr>() {
            Ok(address) => self.addresses.contains(&address),
            Err(_) => self.dns_names.iter().any(|name| covers(name, host)),
        }
    }

    /// Whether it has no alternative names, and this `CN`. `openssl req -x509` makes such certificates.
    pub fn has_only_common_name(&self, name: &str) -> bool {
        let is_common_name = self.common_name.as_ref().is_some_and(|common| common.eq_ignore_ascii_case(name));
        is_common_name && self.dns_names.is_empty() && self.addresses.is_empty()
    }

    /// Whether it is its own issuer.
    pub fn is_self_signed(&self) -> bool {
        self.subject == self.issuer
    }

    /// Whether it is valid at a time, in seconds since 1970.
    pub fn is_valid_at(&self, time: u64) -> bool {
        (self.not_before..=self.not_after).contains(&time)
    }

    /// Whether it names this issuer: by subject, and by the identifier of the key where both have one.
    pub fn names_issuer(&self, issuer: &Self) -> bool {
        let same_key = self.issuer_key_id.as_ref().zip(issuer.key_id.as_ref()).is_none_or(|(named, id)| named == id);
        self.issuer.eq_ignore_ascii_case(&issuer.subject) && same_key
    }

    /// Whether it names itself as its issuer, as a root does.
    pub fn is_self_issued(&self) -> bool {
        self.names_issuer(self)
    }
}

impl KeyAlgorithm {
    fn of(key: &SubjectPublicKeyInfo<'_>) -> Self {
        if let Ok(x509_parser::public_key::PublicKey::RSA(rsa)) = key.parsed() {
            let mut digits = rsa.modulus.iter().skip_while(|byte| **byte == 0);
            let first_bits = digits.next().map_or(0, |byte| 8 - byte.leading_zeros() as usize);
            return Self::Rsa(first_bits + 8 * digits.count());
        }
        let curve = key.algorithm.parameters.as_ref().and_then(|parameters| parameters.as_oid().ok());
        let identifier = curve.map_or_else(|| key.algorithm.algorithm.to_id_string(), |curve| curve.to_id_string());
        match identifier.as_str() {
            "1.2.840.10045.3.1.7" => Self::P256,
            "1.3.132.0.34" => Self::P384,
            "1.3.132.0.35" => Self::P521,
            "1.3.101.112" => Self::Ed25519,
            _ => Self::Other(identifier),
        }
    }
}

impl TryFrom<String> for Certificate {
    type Error = BadCertificate;
    fn try_from(text: String) -> Result<Self, BadCertificate> {
        Self::from_der(&BASE64.decode(text.as_bytes()).map_err(|_| BadCertificate::Damaged)?)
    }
}

impl From<Certificate> for String {
    fn from(certificate: Certificate) -> String {
        BASE64.encode(&certificate.der)
    }
}

impl fmt::Debug for Certificate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({:?})", self.subject, self.digest)
    }
}
