//! A host that reports a removed instance claims that it belongs to a service. It would then be sent the service's login, and
//! the service would be drained for it. So for a secured service the claim needs evidence that the host can't make itself.

use super::{Inventory, Observation};
use crate::certificates::Certificate;
use crate::desired::{CertificateSubject, Instance, Platform};
use crate::model::{Digest, HostName, ServiceName, Value, is_name};
use std::collections::BTreeSet;

/// Whether a chain of certificates is signed by one of some CAs, and valid at a time in seconds since 1970.
pub type VerifyChain = fn(chain: &[Certificate], cas: &[Certificate], time: u64) -> bool;

/// What judges claims, besides the observation.
#[derive(Debug, Clone, Copy)]
pub struct ClaimCheck<'a> {
    /// The operator's waivers. One with the [`claim_name`] of a claim replaces its evidence.
    pub waived: &'a BTreeSet<String>,
    /// Signatures need a library that the pure stages lack.
    pub verify: VerifyChain,
}

/// The name of the refusal of a claim. Its waiver vouches for no other host or service.
pub fn claim_name(service: &ServiceName, host: &HostName) -> String {
    let name = format!("{service}.ran-on-{host}");
    if is_name(&name) { name } else { format!("ran-on-{}", Digest::of(name.as_bytes()).short()) }
}

/// A removed instance, as its host reports it.
pub(super) struct RemovedClaim<'a> {
    pub(super) platform: &'a Platform,
    pub(super) inventory: &'a Inventory,
    pub(super) instance: &'a Instance,
}

impl RemovedClaim<'_> {
    pub(super) fn lacks_evidence(&self, verify: VerifyChain) -> bool {
        self.needs_evidence() && !self.has_witness() && !self.has_certificate(verify)
    }

    fn declared_members(&self) -> impl Iterator<Item = &Instance> {
        self.platform.declared_members(&self.instance.service)
    }

    /// The declaration decides this, and nothing that the host reports of TLS or secrets.
    fn needs_evidence(&self) -> bool {
        let has_secret = |instance: &Instance| instance.params.values().any(|value| !value.secrets().is_empty());
        let module = &self.instance.module;
        let gets_logins = module.connection.is_some() || !module.settings.is_empty();
        let is_secured = self.declared_members().any(|member| member.tls.is_some() || has_secret(member));
        // An external service is reached through the host of its client.
        let used = module.uses.iter().filter_map(|used| self.instance.used_service(&used.name));
        let mut external = used.flat_map(|service| self.platform.external_of(&service));
        (gets_logins && is_secured) || external.any(has_secret)
    }

    /// Only a host that has the instance's secrets already can vouch for it: by its description, or by being the same host.
    fn has_witness(&self) -> bool {
        let Instance { id, service, params, .. } = self.instance;
        let secrets = || params.iter().filter(|(_, value)| matches!(value, Value::Secret(_)));
        let has_same_secrets =
            |member: &&Instance| secrets().all(|(name, value)| member.params.get(name) == Some(value));
        let lists_it = |host: &HostName| {
            let seen = self.inventory.hosts.get(host).and_then(Observation::seen);
            seen.and_then(|seen| seen.description.as_ref()).is_some_and(|record| record.lists(id, service))
        };
        self.declared_members()
            .filter(has_same_secrets)
            .any(|member| member.id.host == id.host || lists_it(&member.id.host))
    }

    /// Whether the service's CA has certified the host as a node. The host need not prove that it has the key: the subject
    /// names it, and its answer came over an authenticated connection.
    fn has_certificate(&self, verify: VerifyChain) -> bool {
        let Instance { id, service, .. } = self.instance;
        // Its certificate for another role of the service has the same subject.
        if self.declared_members().any(|member| member.id.host == id.host) {
            return false;
        }
        let observed = self.inventory.instance(id).and_then(|observed| observed.tls.as_ref());
        let Some((observed, now)) = observed.zip(self.inventory.observed_at) else { return false };
        let subject = CertificateSubject::of_node(self.platform.cluster.as_str(), service, id.host.as_str());
        let declared = self.declared_members().find_map(|member| member.tls.as_ref());
        observed.files.leaf().is_some_and(|leaf| leaf.subject == subject.to_string())
            && declared.is_some_and(|tls| verify(&observed.files.chain, &tls.trusted, now))
    }
}

impl Platform {
    /// The declared instances of a service.
    pub(super) fn declared_members<'a>(
        &'a self,
        service: &ServiceName,
    ) -> impl Iterator<Item = &'a Instance> + use<'a> {
        let ids = self.services.get(service).into_iter().flat_map(|service| &service.instances);
        ids.filter_map(|id| self.declared.get(id))
    }
}
