//! Refuses changes of certificates that would part the instances of a service, and warns of CAs that expire.

use super::Safety;
use crate::certificates::{Certificate, utc_date};
use crate::desired::{CertificateOrigin, DeclaredCa, DesiredService, InstanceTls, leads_to};
use crate::diff::{CertificateFlaw, earlier_trusts};
use crate::inventory::TlsFiles;
use crate::model::{InstanceId, Name, Value};
use crate::plan::Refusal;
use crate::plan::known::Known;
use crate::plan::known::facts::Facts;
use std::collections::BTreeMap;

pub(in crate::plan) fn judge(known: &Known<'_>, safety: &mut Safety) {
    let input = &known.input;
    let Some(now) = input.inventory.observed_at else { return };
    let of_selected = known.selected().filter_map(|facts| facts.declared.tls.as_ref());
    let cas: BTreeMap<&Name, &DeclaredCa> = of_selected.map(|tls| (&tls.ca.name, &*tls.ca)).collect();
    for ca in cas.values() {
        judge_dates(known, ca, now, safety);
    }
    for service in input.platform.services.values() {
        refuse_untrusted(known, service, now, safety);
        refuse_partial_move(known, service, safety);
    }
    if let Some(upgraded) = known.round.phases.keys().next().filter(|_| known.round.ca_phase.is_none()) {
        for service in earlier_trusts(known.round.declared, input.inventory).keys() {
            let message = format!("the CA of {service} can't be replaced during the phases of a change of {upgraded}");
            safety.refuse(Refusal::CA_CHANGE, message, "apply one of the two changes first, then the other");
        }
    }
}

fn judge_dates(known: &Known<'_>, ca: &DeclaredCa, now: u64, safety: &mut Safety) {
    let signs_now = known.selected().any(|facts| gets_certificate(facts).is_some_and(|tls| tls.ca.name == ca.name));
    let help = "name a new CA's certificate and key in its line; `esapply` replaces the old one in phases";
    for certificate in &ca.certificates {
        let (name, subject, date) = (&ca.name, &certificate.subject, utc_date(certificate.not_after));
        if certificate.not_after < now {
            let message = format!("the certificate {subject} of the CA `{name}` has expired on {date}");
            if signs_now && ca.issuers().iter().all(|issuer| issuer.not_after < now) {
                safety.refuse(Refusal::CA_EXPIRED, message, help);
            } else {
                safety.warn(Refusal::CA_EXPIRED, format!("{message}; some services refuse a file that has it"));
            }
        } else if certificate.not_after < now.saturating_add(ca.lifetime.as_secs()) {
            let message = format!("the certificate {subject} of the CA `{name}` expires on {date}: replace the CA");
            safety.warn("ca-expires", message);
        }
    }
}

/// `tls` of an instance that gets its declared certificate in this round.
fn gets_certificate<'a>(facts: &Facts<'a>) -> Option<&'a InstanceTls> {
    let flaw = facts.tls.as_ref()?.flaw.as_ref()?;
    facts.declared.tls.as_deref().filter(|_| *flaw != CertificateFlaw::InParameters)
}

/// Refuses to give an instance a certificate that another one, which works, does not trust yet. Phases prevent that for
/// instances with a usable certificate; this is about new ones, and those whose certificate has expired.
fn refuse_untrusted(known: &Known<'_>, service: &DesiredService, now: u64, safety: &mut Safety) {
    let selected = known.of_service(service).filter(|facts| known.selects(facts));
    // One instance of each CA is enough: services can have thousands.
    let by_ca: BTreeMap<&Name, (&InstanceId, &InstanceTls)> =
        selected.filter_map(|facts| gets_certificate(facts).map(|tls| (&tls.ca.name, (facts.id(), tls)))).collect();
    for (name, (id, tls)) in by_ca {
        let issuers: &[Certificate] = match &tls.origin {
            CertificateOrigin::Own { chain, .. } => chain,
            CertificateOrigin::Signed | CertificateOrigin::NotRead => tls.ca.issuers(),
        };
        let distrusts = |files: &TlsFiles| {
            let is_trusted = leads_to(issuers, &files.trusted) || issuers.iter().any(|ca| files.trusted.contains(ca));
            files.is_usable_at(now) && leads_to(&files.chain, &files.trusted) && !is_trusted
        };
        let mut others = known.of_service(service).filter(|other| other.id() != id && other.is_up());
        let files_of = |other: &Facts<'_>| other.observed.map(|seen| seen.possible_tls_files(&service.module));
        if let Some(other) = others.find(|other| files_of(other).iter().flatten().any(distrusts)) {
            let message =
                format!("{id} needs a certificate of the CA `{name}`, which {} does not trust yet", other.id());
            let help =
                "apply the new CA first and add instances afterwards; or renew the certificate with the old CA first";
            safety.refuse(Refusal::CA_CHANGE, message, help);
        }
    }
}

/// Refuses to give a role `tls` while another role of its service keeps a certificate in its parameters. That role takes no
/// part in the phases, so neither would accept the other.
fn refuse_partial_move(known: &Known<'_>, service: &DesiredService, safety: &mut Safety) {
    let Some(replaced) = service.module.tls.as_ref().and_then(|section| section.replaces.as_ref()) else { return };
    let begins = |facts: &&Facts<'_>| known.selects(facts) && facts.tls.as_ref().is_some_and(|tls| !tls.is_in_use);
    let stays = |facts: &&Facts<'_>| {
        facts.declared.tls.is_none() && matches!(facts.declared.params.get(&replaced.certificate), Some(Value::Text(_)))
    };
    if let Some((moved, kept)) = known.of_service(service).find(begins).zip(known.of_service(service).find(stays)) {
        let (moved, kept, param) = (&moved.id().role, &kept.id().role, &replaced.certificate);
        let message = format!("{moved} gets `tls` while {kept} keeps `{param}`, so they would not accept each other");
        safety.refuse(Refusal::CA_CHANGE, message, "give all roles of the service the line `tls` in the same edit");
    }
}
