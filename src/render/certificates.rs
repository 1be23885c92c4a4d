//! Certificates in words: their differences in a plan, and their ends in `status`.

use super::style::{Style, Tone};
use super::{fold, words};
use crate::certificates::{Certificate, utc_date};
use crate::desired::{CertificateOrigin, DesiredService, Instance, Platform};
use crate::diff::CertificateFlaw;
use crate::inventory::{Inventory, printable};
use crate::model::{InstanceId, Name, ParamType, Value};
use serde::Serialize;
use std::collections::BTreeMap;

/// Longest subject or name, in characters.
const LONGEST: usize = 200;

/// Seconds before the end of a certificate in a parameter from which `status` warns.
const WARN_BEFORE: u64 = 30 * 24 * 3600;

/// The sign and the sentence for a certificate that is replaced.
pub(super) fn flaw_line(ca: &Name, flaw: &CertificateFlaw) -> (char, String) {
    let new = |why: String| format!("new certificate of the CA {ca}: {why}");
    match flaw {
        CertificateFlaw::Missing => ('+', format!("certificate of the CA {ca}")),
        CertificateFlaw::Damaged => ('!', new("its key or certificate was changed on the host".to_owned())),
        CertificateFlaw::InParameters => ('~', "its certificate and key move out of the generation".to_owned()),
        CertificateFlaw::Superseded => ('~', new("another one is declared".to_owned())),
        CertificateFlaw::Expired { at } => ('!', new(format!("the present one has expired on {}", utc_date(*at)))),
        CertificateFlaw::Due { at } => ('~', new(format!("the present one expires on {}", utc_date(*at)))),
        CertificateFlaw::OtherIssuer { issuer } => ('~', new(format!("the present one is from {}", shown(issuer)))),
        CertificateFlaw::OtherSubject { subject } => ('~', new(format!("the present one is for {}", shown(subject)))),
        CertificateFlaw::OtherNames { missing, undeclared } => {
            ('~', new(format!("the present one {}", both("lacks", missing, "also has", undeclared))))
        }
        CertificateFlaw::NoClient => ('~', new("es_cluster needs a client certificate".to_owned())),
    }
}

/// The sentence for other trusted CAs.
pub(super) fn trust_line(added: &[String], removed: &[String]) -> String {
    both("trusts", added, "stops trusting", removed)
}

/// Two lists, each after its verb. An empty one is left out.
fn both(first_verb: &str, first: &[String], second_verb: &str, second: &[String]) -> String {
    let part =
        |(verb, list): (&str, &[String])| (!list.is_empty()).then(|| format!("{verb} {}", shown(&words::and(list))));
    [(first_verb, first), (second_verb, second)].into_iter().filter_map(part).collect::<Vec<_>>().join("; ")
}

fn shown(text: &str) -> String {
    printable(text, LONGEST)
}

/// A certificate that instances of a service present or trust.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct CertificateStatus {
    /// `tls`, `ca NAME`, or `parameter NAME`.
    pub source: String,
    /// Its subject.
    pub subject: String,
    /// The instances that have it.
    pub instances: Vec<InstanceId>,
    /// Its end, in seconds since 1970.
    pub expires_at: u64,
    /// Seconds until then; 0 when it has expired.
    pub seconds_left: u64,
    /// How near that is.
    pub state: CertificateState,
    /// Whether `esapply` renews it.
    pub is_renewed: bool,
}

impl CertificateStatus {
    /// Its end, as the first one of a platform.
    pub(super) fn first_end(&self) -> String {
        format!("the first one expires on {}, in {}", utc_date(self.expires_at), time_left(self.seconds_left))
    }
}

/// How near the end of a certificate is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum CertificateState {
    /// It has expired.
    Expired,
    /// It should be replaced now.
    Due,
    /// Nothing needs to be done.
    Valid,
}

/// A certificate of one instance.
struct WatchedCertificate {
    source: String,
    certificate: Certificate,
    /// From when on it should be replaced.
    due_at: u64,
    is_renewed: bool,
}

/// The certificates of a service, the first to expire first.
pub(super) fn statuses(platform: &Platform, service: &DesiredService, inventory: &Inventory) -> Vec<CertificateStatus> {
    let Some(now) = inventory.observed_at else { return Vec::new() };
    let mut all = BTreeMap::new();
    let mut parsed = BTreeMap::new();
    for instance in service.instances.iter().filter_map(|id| platform.declared.get(id)) {
        for watched in of_tls(instance, inventory).into_iter().chain(of_parameters(instance, &mut parsed)) {
            let WatchedCertificate { source, certificate, due_at, is_renewed } = watched;
            let end = certificate.not_after;
            let state = match now {
                now if now > end => CertificateState::Expired,
                now if now >= due_at => CertificateState::Due,
                _ => CertificateState::Valid,
            };
            let status = all.entry((end, source.clone(), certificate.digest)).or_insert_with(|| CertificateStatus {
                source,
                subject: shown(&certificate.subject),
                instances: Vec::new(),
                expires_at: end,
                seconds_left: end.saturating_sub(now),
                state,
                is_renewed,
            });
            status.instances.push(instance.id.clone());
        }
    }
    all.into_values().collect()
}

/// The certificate on the host of an instance, and the certificates of its CA.
fn of_tls(instance: &Instance, inventory: &Inventory) -> Vec<WatchedCertificate> {
    let Some(tls) = &instance.tls else { return Vec::new() };
    let files = inventory.instance(&instance.id).map(|seen| seen.possible_tls_files(&instance.module));
    let leaf = files.iter().flatten().filter_map(|files| files.leaf()).min_by_key(|leaf| leaf.not_after);
    let own = leaf.map(|leaf| WatchedCertificate {
        source: "tls".to_owned(),
        certificate: leaf.clone(),
        due_at: tls.ca.renewal_time(leaf),
        is_renewed: matches!(tls.origin, CertificateOrigin::Signed) && tls.ca.can_extend(leaf),
    });
    let of_ca = tls.ca.certificates.iter().map(|certificate| WatchedCertificate {
        source: format!("ca {}", tls.ca.name),
        certificate: certificate.clone(),
        due_at: certificate.not_after.saturating_sub(tls.ca.lifetime.as_secs().max(WARN_BEFORE)),
        is_renewed: false,
    });
    own.into_iter().chain(of_ca).collect()
}

/// The first certificate in each file that a parameter names. `parsed` has those of other instances, by their text.
fn of_parameters<'a>(
    instance: &'a Instance,
    parsed: &mut BTreeMap<&'a str, Option<Certificate>>,
) -> Vec<WatchedCertificate> {
    let is_file = |name: &Name| instance.module.params.get(name).is_some_and(|param| param.kind == ParamType::File);
    let watched = instance.params.iter().filter(|(name, _)| is_file(name)).filter_map(|(name, value)| {
        let Value::Text(text) = value else { return None };
        let certificate = parsed.entry(text.as_str()).or_insert_with(|| Certificate::from_pem(text).ok()).clone()?;
        let due_at = certificate.not_after.saturating_sub(WARN_BEFORE);
        Some(WatchedCertificate { source: format!("parameter {name}"), certificate, due_at, is_renewed: false })
    });
    watched.collect()
}

/// Whether an instance presents a certificate that has expired.
pub(super) fn has_expired(statuses: &[CertificateStatus]) -> bool {
    statuses.iter().any(|status| status.source == "tls" && status.state == CertificateState::Expired)
}

/// One line for each source and state: the first end, and what to do about it.
pub(super) fn status_lines(statuses: &[CertificateStatus], style: Style) -> Vec<String> {
    let mut groups: BTreeMap<_, Vec<&CertificateStatus>> = BTreeMap::new();
    for status in statuses {
        groups
            .entry((status.state, status.source != "tls", &status.source, status.is_renewed))
            .or_default()
            .push(status);
    }
    groups.values().filter_map(|group| status_line(group, style)).collect()
}

fn status_line(group: &[&CertificateStatus], style: Style) -> Option<String> {
    let first = group.first()?;
    let owner = match first.source.as_str() {
        "tls" => fold::instances(group.iter().flat_map(|status| &status.instances)),
        source => source.to_owned(),
    };
    let (what, date) = (if group.len() == 1 { "certificate" } else { "first certificate" }, utc_date(first.expires_at));
    let help = if first.is_renewed { "`esapply` renews it" } else { "replace it, then run `esapply`" };
    let expires = format!("{what} of {owner} expires on {date}, in {}", time_left(first.seconds_left));
    let line = match first.state {
        CertificateState::Valid => expires,
        CertificateState::Due => style.paint(Tone::Changed, &format!("{expires}: {help}")),
        CertificateState::Expired => {
            style.paint(Tone::Bad, &format!("{what} of {owner} has expired on {date}: {help}"))
        }
    };
    Some(format!("  {line}\n"))
}

fn time_left(seconds: u64) -> String {
    let units = [(86_400, "day"), (3600, "hour"), (60, "minute")];
    let (length, unit) = units.into_iter().find(|(length, _)| seconds >= 2 * length).unwrap_or((1, "second"));
    words::count(usize::try_from(seconds / length).unwrap_or(usize::MAX), unit)
}
