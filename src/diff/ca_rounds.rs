//! The rounds in which a CA is replaced: all trust both, all get new certificates, the old one goes. A move from parameters
//! to `tls` takes the same rounds.
//!
//! Nothing records how far a change has come. All three rounds are planned while an instance has an earlier certificate,
//! and what is done already is no difference in them. After that, dropping the old CA is an ordinary change.

use super::tls::needs_phases;
use crate::certificates::Certificate;
use crate::desired::{DesiredService, EarlierTrust, EarlierTrusts, Instance, Platform, leads_to};
use crate::inventory::{Inventory, Observation, TlsFiles};
use crate::model::{InstanceId, Name, ServiceName};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The names of the phases, in order.
const PHASES: [&str; 3] = ["both-trusted", "new-certificates", "old-ca-out"];

/// A phase of the replacement of CAs. All of its services finish it before any begins the next one.
#[derive(Debug, Clone)]
pub struct CaPhase {
    /// Its name.
    pub name: Name,
    /// The services whose certificates change, and those whose files have their CAs.
    pub services: BTreeSet<ServiceName>,
}

/// The services that have to accept earlier CAs or subjects for a while.
pub fn earlier_trusts(platform: &Platform, inventory: &Inventory) -> EarlierTrusts {
    let Some(now) = inventory.observed_at else { return EarlierTrusts::new() };
    let of_service =
        |service: &DesiredService| Some((service.name.clone(), earlier_trust(platform, inventory, service, now)?));
    platform.services.values().filter_map(of_service).collect()
}

fn earlier_trust(
    platform: &Platform,
    inventory: &Inventory,
    service: &DesiredService,
    now: u64,
) -> Option<EarlierTrust> {
    let instances = service.instances.iter().filter_map(|id| platform.declared.get(id));
    let instances: Vec<_> = instances.filter_map(|instance| Some((instance, instance.tls.as_deref()?))).collect();
    let declared = &instances.first()?.1.trusted;
    let mut held = Vec::new();
    for (instance, tls) in &instances {
        let files = inventory.instance(&instance.id).map(|seen| seen.possible_tls_files(&instance.module));
        held.extend(files.into_iter().flatten().filter(|files| files.is_usable_at(now)).map(|files| (*tls, files)));
    }
    let mut cas = trusted_by_all(held.iter().map(|(_, files)| files));
    cas.retain(|ca| !declared.contains(ca) && now <= ca.not_after);
    let is_accepted = |files: &TlsFiles| leads_to(&files.chain, &cas) || leads_to(&files.chain, declared);
    let earlier = held.iter().filter(|(tls, files)| needs_phases(tls, files, now) && is_accepted(files));
    let earlier: Vec<_> = earlier.filter_map(|(tls, files)| Some((tls, files.leaf()?))).collect();
    // An instance on a host that was not observed may still have a certificate of an earlier CA.
    let is_unseen = |instance: &Instance| inventory.hosts.get(&instance.id.host).and_then(Observation::seen).is_none();
    let may_have_earlier = !cas.is_empty() && instances.iter().any(|(instance, _)| is_unseen(instance));
    let other_subjects = earlier.iter().filter(|(tls, leaf)| leaf.subject != tls.declared_subject());
    let subjects = other_subjects.map(|(_, leaf)| leaf.subject.clone()).collect();
    (!earlier.is_empty() || may_have_earlier).then_some(EarlierTrust { cas, subjects })
}

/// Only a CA that every instance trusts is passed on, so a single host can't make the others trust one of its own.
fn trusted_by_all<'f>(mut all: impl Iterator<Item = &'f TlsFiles>) -> Vec<Certificate> {
    let mut common = all.next().map_or_default(|first| first.trusted.clone());
    for files in all {
        common.retain(|ca| files.trusted.contains(ca));
    }
    // The files of the phases must not depend on which host is asked first.
    common.sort_by_key(|ca| ca.digest);
    common.dedup();
    common
}

/// Each phase with the platform as it leaves it. Nothing if no CA is being replaced.
pub(super) fn phases(
    platform: &Platform,
    inventory: &Inventory,
    earlier: &EarlierTrusts,
) -> Result<Vec<(CaPhase, Platform)>, String> {
    let Some(renderer) = platform.phase_renderer.as_ref().filter(|_| !earlier.is_empty()) else {
        return Ok(Vec::new());
    };
    let rendered = renderer.render_with_trust(earlier);
    let mut instances =
        rendered.map_err(|why| format!("the files with the old and the new CA can't be rendered: {why}"))?;
    let mut services: BTreeSet<ServiceName> = earlier.keys().cloned().collect();
    for instance in instances.values_mut() {
        let declared = platform.declared.get(&instance.id);
        if declared.is_none_or(|declared| declared.content_generation != instance.content_generation) {
            services.insert(instance.service.clone());
        }
        if let Some(seen) = inventory.instance(&instance.id) {
            instance.keep_recorded_restart_generation(seen);
        }
    }
    let with_new_certificates = Platform { declared: instances, ..platform.clone() };
    let mut both_trusted = with_new_certificates.clone();
    keep_earlier_certificates(&mut both_trusted.declared, earlier);
    let phases = PHASES.iter().filter_map(|name| Name::new(name).ok());
    let phases = phases.map(|name| CaPhase { name, services: services.clone() });
    Ok(phases.zip([both_trusted, with_new_certificates, platform.clone()]).collect())
}

/// Keeps instances from getting certificates of the new CA before all trust it.
pub(super) fn keep_earlier_certificates(instances: &mut BTreeMap<InstanceId, Instance>, earlier: &EarlierTrusts) {
    for instance in instances.values_mut().filter(|instance| earlier.contains_key(&instance.service)) {
        instance.tls.iter_mut().for_each(|tls| Arc::make_mut(tls).keeps_earlier_certificate = true);
    }
}
