//! Keys and certificates on a simulated host. They are real ones, so that the controller's checks and signatures are, too.

use super::SimCluster;
use super::host::SimHost;
use super::machine::SimInstance;
use super::trace::Effect;
use super::world::SimWorld;
use crate::certificates::Certificate;
use crate::desired::{About, Instance};
use crate::host::{FailureKind, HostError, SigningRequests, TlsWork};
use crate::inventory::{TlsFiles, TlsObservation};
use crate::model::{Digest, InstanceId, TLS};
use crate::pki::{CertificateOrder, SigningError, new_key};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// The time of day at which a simulated platform is made: 2030-01-01, in seconds since 1970.
const EPOCH: u64 = 1_893_456_000;

impl SimCluster {
    /// The time of day at which every simulated platform is made.
    pub fn epoch() -> SystemTime {
        UNIX_EPOCH + Duration::from_secs(EPOCH)
    }

    /// The time of day, in seconds since 1970.
    pub fn now(&self) -> u64 {
        self.world().now()
    }
}

impl SimInstance {
    fn uses_tls(&self, generation: Option<Digest>) -> bool {
        let about = generation.and_then(|generation| About::parse(&self.generation(&generation)?.about));
        about.is_some_and(|about| about.names.get(TLS).is_some_and(|tls| !tls.is_null()))
    }

    pub(super) fn observed_tls(&self) -> Option<TlsObservation> {
        let folder = self.tls.folder.clone()?;
        Some(TlsObservation {
            is_in_use: self.uses_tls(self.current),
            was_in_use: self.uses_tls(self.previous),
            ..folder
        })
    }

    fn install_tls(&mut self, trusted: &[Certificate], certificate: bool) {
        let is_read = self.process.is_some() && self.uses_tls(self.current);
        let folder = self.tls.folder.get_or_insert_default();
        folder.replaced = is_read.then(|| folder.replaced.take().unwrap_or_else(|| folder.files.clone()));
        folder.files.trusted = trusted.to_vec();
        if let Some((chain, client)) = self.tls.next.take_if(|_| certificate) {
            (folder.files.chain, folder.client, folder.is_intact) = (chain, client, true);
        }
    }
}

impl SimWorld {
    pub(super) fn now(&self) -> u64 {
        EPOCH + self.age().as_secs()
    }

    fn simulated(&self, id: &InstanceId) -> Option<&SimInstance> {
        self.hosts.get(&id.host)?.instances.get(id.role.as_str())
    }

    /// The process of an instance reads its certificate and its CAs, if it has any.
    pub(super) fn read_tls(&mut self, id: &InstanceId) {
        let module = self.members.get(id).map(|member| &member.software.0).filter(|module| module.tls.is_some());
        let Some((module, simulated)) = module.zip(self.simulated(id)) else { return };
        let of_parameters = || TlsFiles::of_parameters(module, &simulated.generation(&simulated.current?)?.about);
        let files = simulated.observed_tls().filter(|tls| tls.is_in_use).map(|tls| tls.files).or_else(of_parameters);
        if let Some(files) = &files {
            self.note(Effect::ReadTls { instance: id.clone(), files: files.clone() });
        }
        if let Some(simulated) = self.hosts.get_mut(&id.host).and_then(|host| host.instances.get_mut(id.role.as_str()))
        {
            simulated.tls.read = files;
        }
    }

    /// The same after a reload, unless the instance ignores those.
    pub(super) fn reload_tls(&mut self, id: &InstanceId) {
        if !self.faults.ignores_reloads.contains(id) {
            self.read_tls(id);
        }
    }

    pub(super) fn presents_expired(&self, id: &InstanceId) -> bool {
        let files = self.simulated(id).and_then(|simulated| simulated.tls.read.as_ref());
        files.is_some_and(|files| !files.is_usable_at(self.now()))
    }

    /// An error when an instance presents another certificate.
    pub(super) fn presents(&self, id: &InstanceId, certificate: Digest) -> Result<(), String> {
        let leaf = self.simulated(id).and_then(|simulated| simulated.tls.read.as_ref()?.leaf());
        if leaf.is_some_and(|leaf| leaf.digest == certificate) {
            Ok(())
        } else {
            Err(format!("{id} presents another certificate"))
        }
    }
}

impl SimHost {
    pub(super) fn tls_work(&self, instance: &Instance, work: &TlsWork) -> Result<(), HostError> {
        let stop = |why: &dyn std::fmt::Display| self.error(FailureKind::Stop, why.to_string());
        let mut world = self.cluster.world();
        let wanted_name = world.faults.asks_for_name.get(&self.name).cloned();
        let tls = instance.tls.as_ref().ok_or_else(|| stop(&"its role has no `tls`"))?;
        let machine = world.settled().hosts.get_mut(&self.name).ok_or_else(|| stop(&"no such host"))?;
        let simulated = machine.instances.entry(instance.id.role.to_string()).or_default();
        match work {
            TlsWork::MakeKeys { instance: own, client } => {
                let mut own = own.clone();
                own.names.extend(wanted_name);
                let client = client.as_ref().map(request).transpose().map_err(|why| stop(&why))?.unwrap_or_default();
                simulated.tls.requests = SigningRequests { instance: request(&own).map_err(|why| stop(&why))?, client };
                simulated.tls.next = None;
            }
            TlsWork::StageSigned { chain, client } => {
                simulated.tls.next = Some((chain.clone(), client.as_ref().and_then(|chain| chain.first().cloned())));
            }
            TlsWork::StageOwn { chain, .. } | TlsWork::StageOfParameters { chain, .. } => {
                simulated.tls.next = Some((chain.clone(), chain.first().filter(|_| tls.client.is_some()).cloned()));
            }
            TlsWork::Install { certificate } => simulated.install_tls(&tls.trusted, *certificate),
            TlsWork::Accept => simulated.tls.folder.iter_mut().for_each(|folder| folder.replaced = None),
        }
        world.note(Effect::Wrote { host: self.name.clone(), paths: vec![tls.folder.clone()] });
        Ok(())
    }

    pub(super) fn requests_of(&self, instance: &Instance) -> SigningRequests {
        self.cluster.world().simulated(&instance.id).map_or_default(|simulated| simulated.tls.requests.clone())
    }
}

/// A request with a new key.
fn request(order: &CertificateOrder) -> Result<String, SigningError> {
    Ok(order.params()?.serialize_request(&new_key()?)?.pem()?)
}
