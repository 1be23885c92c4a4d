//! Judges the users' own certificates: form, dates, key, names, usage and chain.
//!
//! Each finding is an objection, as those of a module are: it refuses a plan that starts or changes the instance, warns
//! otherwise, and can be waived. The plan compares the dates with the time of its observation.

use super::own::OwnCertificates;
use super::own_key::UnreadableKey;
use super::own_uses::{CertificateUse, TrustedCas};
use super::provider::crypto_provider;
use crate::certificates::{Certificate, CertificateFile, KeyAlgorithm, KeyFacts, utc_date};
use crate::config::Loaded;
use crate::desired::{Instance, Logins, ModuleObjection, ObjectionTime, Objections, Platform};
use crate::diag::Span;
use crate::model::{InstanceId, RoleId};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio_rustls::rustls::client::verify_server_cert_signed_by_trust_anchor;
use tokio_rustls::rustls::pki_types::{CertificateDer, UnixTime};
use tokio_rustls::rustls::server::ParsedCertificate;
use tokio_rustls::rustls::{CertificateError, Error as TlsError, RootCertStore};

/// Most names in a message.
const NAMED: usize = 5;
/// The smallest RSA key that probes accept, in bits.
const SMALLEST_RSA: usize = 2048;

/// What is wrong with a certificate.
struct CertificateFinding {
    /// Without the module's name.
    rule: &'static str,
    message: String,
    help: String,
    is_warning: bool,
    time: ObjectionTime,
}

impl CertificateFinding {
    fn new(rule: &'static str, message: String, help: &str) -> Self {
        Self { rule, message, help: help.to_owned(), is_warning: false, time: ObjectionTime::Always }
    }

    fn objection(self, instance: &Instance) -> ModuleObjection {
        let Self { rule, message, help, is_warning, time } = self;
        let name = instance.module.rule(rule);
        ModuleObjection {
            name,
            message,
            help: Some(help),
            is_warning,
            has_failed: false,
            login: Logins::Any,
            rule: usize::MAX,
            time,
        }
    }
}

/// The instances that share a certificate which lacks their names.
struct UncoveredNames<'a> {
    instance: &'a Instance,
    certificate: &'a Certificate,
    names: BTreeSet<String>,
    instances: BTreeMap<InstanceId, Span>,
}

impl OwnCertificates {
    /// What stands against the certificates of the declared instances.
    pub fn objections(&self, loaded: &Loaded, platform: &Platform) -> Objections {
        let mut objections = Objections::new();
        let mut uncovered: BTreeMap<(&RoleId, &str), UncoveredNames<'_>> = BTreeMap::new();
        let with_files: BTreeSet<&RoleId> = loaded.certificate_paths.keys().map(|place| &place.role).collect();
        for role in loaded.cluster.roles.iter().filter(|role| with_files.contains(&role.id)) {
            for instance in platform.declared.values().filter(|instance| instance.id.role == role.id) {
                let cas = instance.module.ca_params().into_iter();
                let cas = cas.filter_map(|param| self.file_of(loaded, instance, Some(param)));
                let empty_cas = cas.filter(|(_, file)| file.certificates.is_empty());
                let mut findings: Vec<_> = empty_cas.map(|(path, file)| unreadable(path, file)).collect();
                for used in self.uses(loaded, platform, role, instance) {
                    let chain = used.file.chain();
                    let Some(&certificate) = chain.first().filter(|_| !used.file.is_damaged) else {
                        findings.push(unreadable(used.path, used.file));
                        continue;
                    };
                    let has_members =
                        platform.services.get(&instance.service).is_some_and(|all| all.instances.len() > 1);
                    findings.extend(dates(&used, &chain));
                    findings.extend(key(&used, certificate));
                    findings.extend(algorithm(&used, certificate));
                    findings.extend(usage(&used, certificate, has_members));
                    findings.extend(only_common_name(&used, certificate));
                    findings.extend(issuers(&used, &chain));
                    for name in used.ports.names.iter().filter(|name| !is_covered(&used, certificate, name)) {
                        let (names, instances) = (BTreeSet::new(), BTreeMap::new());
                        let empty = UncoveredNames { instance, certificate, names, instances };
                        let shared = uncovered.entry((&role.id, used.path)).or_insert(empty);
                        shared.names.insert(name.clone());
                        shared.instances.insert(instance.id.clone(), role.span);
                    }
                }
                for finding in findings {
                    objections.entry(finding.objection(instance)).or_default().insert(instance.id.clone(), role.span);
                }
            }
        }
        for ((_, path), shared) in uncovered {
            objections.entry(names(path, &shared).objection(shared.instance)).or_default().extend(shared.instances);
        }
        objections
    }
}

fn unreadable(path: &str, file: &CertificateFile) -> CertificateFinding {
    let (why, help) = if file.is_damaged {
        ("holds a certificate that is cut off or damaged", UnreadableKey::Damaged.help())
    } else if file.holds_request {
        ("holds a request for a certificate, and no certificate", "send it to your CA, and name the file that you get")
    } else {
        ("holds no certificate", "name a file with certificates in PEM, DER, PKCS #7 or PKCS #12")
    };
    CertificateFinding::new("certificate-form", format!("`{path}` {why}"), help)
}

/// The dates of the certificate and of the CAs above it.
fn dates(used: &CertificateUse<'_>, chain: &[&Certificate]) -> Vec<CertificateFinding> {
    let path = used.path;
    let anchor = used.trusted.as_ref().and_then(|trusted| Some((trusted, anchor(chain, trusted)?)));
    // A client stops at the first CA that it trusts, so the certificates after that don't count.
    let length = anchor.map_or(chain.len(), |(_, (length, _))| length);
    let in_file = chain.iter().take(length).enumerate().map(|(index, certificate)| match index {
        0 => (format!("the certificate in `{path}`"), *certificate),
        _ => (format!("the CA {} in `{path}`", certificate.subject), *certificate),
    });
    let anchor = anchor.filter(|(_, (_, ca))| Some(ca) != chain.first());
    let anchor = anchor.map(|(trusted, (_, ca))| (format!("{} in {}", ca.subject, trusted.name), ca));
    let both_dates = |(what, certificate): (String, &Certificate)| {
        let finding = |time, message, help| CertificateFinding {
            time,
            ..CertificateFinding::new("certificate-dates", message, help)
        };
        let (begin, end) = (certificate.not_before, certificate.not_after);
        [
            finding(
                ObjectionTime::After(end),
                format!("{what} expired at {}", utc_date(end)),
                "replace it by a new one",
            ),
            finding(
                ObjectionTime::Before(begin),
                format!("{what} is not valid before {}", utc_date(begin)),
                "apply it after that time, or check the clock of this machine",
            ),
        ]
    };
    in_file.chain(anchor).flat_map(both_dates).collect()
}

/// The trusted CA that a chain leads to, and the number of certificates below it. Of a CA that was renewed, the newest.
fn anchor<'t>(chain: &[&Certificate], trusted: &TrustedCas<'t>) -> Option<(usize, &'t Certificate)> {
    chain.iter().enumerate().find_map(|(index, certificate)| {
        let issuers = trusted.certificates.iter().filter(|ca| certificate.names_issuer(ca));
        Some((index + 1, issuers.max_by_key(|ca| ca.not_after)?))
    })
}

fn key(used: &CertificateUse<'_>, certificate: &Certificate) -> Option<CertificateFinding> {
    let (name, facts) = used.key?;
    let bad_key = |why: UnreadableKey| (format!("secret \"{name}\" {why}"), why.help());
    let (message, help) = match facts {
        KeyFacts::Public(public) if public != certificate.key_digest => (
            format!("secret \"{name}\" is not the key of the certificate in `{}`, {}", used.path, certificate.subject),
            "give the key that the request for this certificate was made with",
        ),
        KeyFacts::Encrypted if !used.has_own_passphrase => bad_key(UnreadableKey::Encrypted),
        KeyFacts::Missing => (format!("secret \"{name}\" holds no whole private key"), UnreadableKey::Missing.help()),
        KeyFacts::Public(_) | KeyFacts::Encrypted | KeyFacts::Foreign => return None,
    };
    Some(CertificateFinding::new("certificate-key", message, help))
}

fn algorithm(used: &CertificateUse<'_>, certificate: &Certificate) -> Option<CertificateFinding> {
    let (is_probed, module) = (!used.ports.probed_names.is_empty(), &used.instance.module);
    let (key, reader) = match &certificate.key_algorithm {
        KeyAlgorithm::Ed25519 if module.runs_on_java() => ("an Ed25519 key".to_owned(), module.name.as_str()),
        KeyAlgorithm::Rsa(bits) if is_probed && *bits < SMALLEST_RSA => {
            (format!("an RSA key of {bits} bits"), "es_cluster")
        }
        KeyAlgorithm::P521 if is_probed => ("a key on the curve P-521".to_owned(), "es_cluster"),
        KeyAlgorithm::Other(id) if is_probed => (format!("a key of the algorithm or curve {id}"), "es_cluster"),
        _ => return None,
    };
    let message = format!("the certificate in `{}` has {key}, which {reader} does not accept", used.path);
    let help = "get a certificate for a key of RSA with 2048 bits or more, or on the curve P-256 or P-384";
    Some(CertificateFinding::new("certificate-key", message, help))
}

fn usage(used: &CertificateUse<'_>, certificate: &Certificate, has_members: bool) -> Option<CertificateFinding> {
    let finding = |why: &str, help| {
        CertificateFinding::new("certificate-usage", format!("the certificate in `{}` {why}", used.path), help)
    };
    let both_uses = "get one with extendedKeyUsage=serverAuth,clientAuth";
    if !used.ports.names.is_empty() && !certificate.usage.server {
        Some(finding("is not for servers: it lacks serverAuth", both_uses))
    } else if !used.ports.probed_names.is_empty() && certificate.is_ca && !certificate.is_self_signed() {
        Some(finding(
            "is that of a CA, which es_cluster does not accept from a server",
            "let it sign one for the service",
        ))
    } else if certificate.usage.client {
        None
    } else if used.is_for_clients || used.ports.is_mutual == Some(true) {
        Some(finding("lacks clientAuth, and this role also presents it as a client", both_uses))
    } else {
        let may_be_mutual = used.ports.is_mutual.is_none() && !used.ports.probed_names.is_empty();
        let finding = finding("lacks clientAuth, so members that ask each other for certificates reject it", both_uses);
        (may_be_mutual && has_members && used.instance.votes)
            .then_some(CertificateFinding { is_warning: true, ..finding })
    }
}

/// Most clients take the `CN` of a certificate without DNS names. Probes do so only for one that is trusted itself.
fn is_covered(used: &CertificateUse<'_>, certificate: &Certificate, name: &str) -> bool {
    let is_common_name = certificate.common_name.as_ref().is_some_and(|common| common.eq_ignore_ascii_case(name));
    let takes_common_name = certificate.dns_names.is_empty() && !used.ports.probed_names.contains(name);
    certificate.is_for(name)
        || is_common_name && takes_common_name
        || is_trusted_by_common_name(used, certificate, name)
}

fn is_trusted_itself(used: &CertificateUse<'_>, certificate: &Certificate) -> bool {
    certificate.is_self_signed()
        && used.trusted.as_ref().is_some_and(|trusted| trusted.certificates.contains(certificate))
}

fn is_trusted_by_common_name(used: &CertificateUse<'_>, certificate: &Certificate, name: &str) -> bool {
    is_trusted_itself(used, certificate) && certificate.has_only_common_name(name)
}

/// Programs in Go, such as the shipper, ignore the `CN`.
fn only_common_name(used: &CertificateUse<'_>, certificate: &Certificate) -> Option<CertificateFinding> {
    let name = used.ports.probed_names.iter().find(|name| is_trusted_by_common_name(used, certificate, name))?;
    let message =
        format!("the certificate in `{}` has {name} only as its CN, which many clients do not accept", used.path);
    let help = format!("add -addext subjectAltName={} to `openssl req -x509`", alternative_name(name));
    Some(CertificateFinding { is_warning: true, ..CertificateFinding::new("certificate-name", message, &help) })
}

fn alternative_name(name: &str) -> String {
    format!("{}:{name}", if name.parse::<std::net::IpAddr>().is_ok() { "IP" } else { "DNS" })
}

fn names(path: &str, uncovered: &UncoveredNames<'_>) -> CertificateFinding {
    let has = uncovered.certificate.names();
    let has = if has.is_empty() { "it has no subjectAltName".to_owned() } else { format!("it names {}", listed(&has)) };
    let missing: Vec<String> = uncovered.names.iter().cloned().collect();
    let entries: Vec<String> = missing.iter().take(NAMED).map(|name| alternative_name(name)).collect();
    let more = if missing.len() > NAMED { ",…" } else { "" };
    let help = format!("get one with subjectAltName={}{more}, or declare a name that it has", entries.join(","));
    let message = format!("the certificate in `{path}` is not valid for {}: {has}", listed(&missing));
    CertificateFinding::new("certificate-name", message, &help)
}

fn listed(names: &[String]) -> String {
    let named = names.iter().take(NAMED).map(String::as_str).collect::<Vec<_>>().join(", ");
    if names.len() > NAMED { format!("{named} and {} more", names.len() - NAMED) } else { named }
}

/// Whether the chain leads to a trusted CA. Clients of a port that no probe uses may trust other CAs.
fn issuers(used: &CertificateUse<'_>, chain: &[&Certificate]) -> Option<CertificateFinding> {
    let is_used = !used.ports.names.is_empty();
    let trusted = used.trusted.as_ref().filter(|trusted| is_used && !trusted.certificates.is_empty())?;
    let (path, cas, is_probed) = (used.path, &trusted.name, !used.ports.probed_names.is_empty());
    if anchor(chain, trusted).is_none() {
        let issuer = &chain.last()?.issuer;
        let message = format!("the certificate in `{path}` does not lead to {cas}: its issuer {issuer} is not trusted");
        let help = format!("if that is an intermediate CA, add it to `{path}`; if it is a root, add it to {cas}");
        return Some(CertificateFinding {
            is_warning: !is_probed,
            ..CertificateFinding::new("certificate-chain", message, &help)
        });
    }
    let first = chain.first().filter(|first| is_probed && !is_trusted_itself(used, first))?;
    // The others have their own finding.
    let has_right_usage = first.usage.server && (!first.is_ca || first.is_self_signed());
    let why = has_right_usage.then(|| why_rejected(chain, trusted.certificates))??;
    let message = format!("the certificate in `{path}` can't be verified with {cas}: {why}");
    Some(CertificateFinding::new(
        "certificate-chain",
        message,
        "check that the CA is the right one, or get a new certificate from it",
    ))
}

/// Verifies as a probe will, at the first time at which the whole chain is valid.
fn why_rejected(chain: &[&Certificate], trusted: &[Certificate]) -> Option<String> {
    let time = UnixTime::since_unix_epoch(Duration::from_secs(chain.iter().map(|one| one.not_before).max()?));
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(trusted.iter().map(|ca| CertificateDer::from(ca.der())));
    let chain: Vec<CertificateDer<'_>> = chain.iter().map(|certificate| certificate.der().into()).collect();
    let (first, intermediates) = chain.split_first()?;
    let algorithms = crypto_provider().signature_verification_algorithms.all;
    let verified = ParsedCertificate::try_from(first)
        .and_then(|first| verify_server_cert_signed_by_trust_anchor(&first, &roots, intermediates, time, algorithms));
    let why = match verified.err()? {
        TlsError::InvalidCertificate(why) => why,
        other => return Some(other.to_string()),
    };
    Some(match why {
        CertificateError::Expired | CertificateError::ExpiredContext { .. } => return None,
        CertificateError::BadSignature => "another CA with the same name has signed it".to_owned(),
        CertificateError::UnsupportedSignatureAlgorithmContext { .. }
        | CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => {
            "es_cluster does not accept the algorithm of a signature in it, such as SHA-1".to_owned()
        }
        CertificateError::Other(other) if other.to_string().contains("CaUsedAsEndEntity") => {
            "it is self-signed, and another certificate with the same subject is trusted".to_owned()
        }
        CertificateError::Other(other) if other.to_string().contains("UnsupportedCertVersion") => {
            "it has version 1 of X.509, which has no extensions".to_owned()
        }
        other => other.to_string(),
    })
}
