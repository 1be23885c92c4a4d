//! The planner's rules about CAs.

use super::cases::{Case, at, of};
use es_cluster::certificates::Certificate;
use es_cluster::desired::{CertificateOrigin, CertificateSubject, DeclaredCa, InstanceTls, Platform};
use es_cluster::inventory::{TlsFiles, TlsObservation};
use es_cluster::model::Name;
use es_cluster::plan::Refusal;
use std::sync::Arc;
use std::time::Duration;

/// 2030-01-01.
const NOW: u64 = 1_893_456_000;

/// A certificate that has signed itself, and ends at the beginning of a year.
fn self_signed(name: &str, year: i32) -> Certificate {
    let mut params = rcgen::CertificateParams::default();
    params.distinguished_name.push(rcgen::DnType::CommonName, name);
    params.not_after = rcgen::date_time_ymd(year, 1, 1);
    let signed = params.self_signed(&rcgen::KeyPair::generate().expect("a key")).expect("signed");
    Certificate::from_der(signed.der()).expect("a certificate")
}

/// Gives Redis the line `tls`.
fn declare(platform: &mut Platform, ca: &Certificate) {
    let ca = Arc::new(DeclaredCa {
        name: Name::new("internal").expect("a name"),
        text: ca.pem(),
        certificates: vec![ca.clone()],
        signer: None,
        key: None,
        passphrase: None,
        lifetime: Duration::from_hours(24),
        renew_before: Duration::from_hours(8),
    });
    platform.phase_renderer = None;
    for instance in platform.declared.values_mut().filter(|instance| instance.service.as_str() == "redis") {
        instance.tls = Some(Arc::new(InstanceTls {
            folder: "/opt/golden/tls/redis".to_owned(),
            ca: Arc::clone(&ca),
            origin: CertificateOrigin::Signed,
            subject: CertificateSubject::of_node("golden", &instance.service, instance.id.host.as_str()),
            names: [instance.id.host.to_string()].into(),
            client: None,
            trusted: ca.certificates.clone().into(),
            served: Vec::new(),
            keeps_earlier_certificate: false,
        }));
    }
}

pub(super) fn cases() -> Vec<Case> {
    vec![
        Case::new("a CA that has expired would sign", Refusal::CA_EXPIRED).when(|platform, inventory| {
            inventory.observed_at = Some(NOW);
            declare(platform, &self_signed("old", 2029));
        }),
        Case::new("a new certificate for a host whose clock is behind", Refusal::CLOCK).when(|platform, inventory| {
            inventory.observed_at = Some(NOW);
            declare(platform, &self_signed("new", 2040));
            at(inventory, "node1").facts.clock_ahead = Some(-7200);
        }),
        Case::new("a first certificate of a CA that another instance does not trust", Refusal::CA_CHANGE).when(
            |platform, inventory| {
                inventory.observed_at = Some(NOW);
                declare(platform, &self_signed("new", 2040));
                let old = vec![self_signed("old", 2040)];
                let files = TlsFiles { chain: old.clone(), trusted: old };
                let folder = TlsObservation { files, is_intact: true, is_in_use: true, ..TlsObservation::default() };
                of(inventory, "redis", "node1").tls = Some(folder);
            },
        ),
    ]
}
