//! The connections of this run: to every host, and to the services on them.

use super::error::CliError;
use crate::artifact::{Cache, ensure_part};
use crate::desired::{Description, DesiredHost, Platform};
use crate::host::{Connections, Host, MaskedHost, MaskedServices, Masker, Services};
use crate::model::Bundle;
use crate::model::{HostName, TransportKind};
use crate::probe::{Prober, Tunnels};
use crate::remote::{
    BundleSource, Courier, Local, Rate, RemoteHost, SettingsError, Ssh, SshHosts, Transport, read_description,
};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

/// Connections over the declared transports.
pub(crate) struct LiveConnections {
    hosts: BTreeMap<HostName, Arc<dyn Host>>,
    transports: BTreeMap<HostName, Arc<dyn Transport>>,
    tunnels: Arc<Tunnels>,
    services: Arc<dyn Services>,
    rate: Option<Arc<Rate>>,
    ssh: Vec<Arc<Ssh>>,
}

impl LiveConnections {
    /// Limits the bytes that are sent per second, over all hosts together.
    pub(crate) fn limit(&self, per_second: u64) {
        if let Some(rate) = &self.rate {
            rate.limit(per_second);
        }
    }

    /// A list of known hosts with the public keys of all hosts over SSH.
    pub(crate) fn host_keys(&self) -> String {
        let lines: BTreeSet<String> = self.ssh.iter().flat_map(|ssh| ssh.key_lines()).collect();
        lines.iter().flat_map(|line| [line.as_str(), "\n"]).collect()
    }

    /// Prepares connections to all hosts, and contacts none yet. Relative paths of SSH files begin at `base`.
    pub(crate) fn new(platform: &Platform, cache: Cache, base: &Path) -> Result<Self, CliError> {
        let bundles: Arc<dyn BundleSource> =
            Arc::new(move |part: &Bundle| ensure_part(&cache, part).map_err(|error| error.to_string()));
        let mut hosts: BTreeMap<HostName, Arc<dyn Host>> = BTreeMap::new();
        let mut transports: BTreeMap<HostName, Arc<dyn Transport>> = BTreeMap::new();
        let mut ssh_hosts: Option<SshHosts> = None;
        let mut ssh_transports = BTreeMap::new();
        let mut courier = Courier::default();
        let mut roles = roles_by_host(platform);
        for (name, host) in platform.hosts.iter().filter(|(_, host)| host.transport == TransportKind::Ssh) {
            let ssh_hosts = match &mut ssh_hosts {
                Some(ssh_hosts) => ssh_hosts,
                none => none.insert(SshHosts::of_operator(base).map_err(|error| unusable(&error))?),
            };
            let transport =
                ssh_hosts.host(name.as_str(), &host.address, &host.ssh).map_err(|error| unusable(&error))?;
            let transport = Arc::new(transport);
            if host.ssh.pass_on != Some(false) {
                courier.add(name.clone(), Arc::clone(&transport), &host.prefix, roles.remove(name).unwrap_or_default());
            }
            ssh_transports.insert(name, transport);
        }
        let courier = Arc::new(courier);
        let ssh = ssh_transports.values().cloned().collect();
        for (name, host) in &platform.hosts {
            let python = host.python.clone();
            if let Some(transport) = ssh_transports.remove(name) {
                let machine = RemoteHost::new(name.clone(), Arc::clone(&transport), bundles.clone());
                transports.insert(name.clone(), transport);
                hosts.insert(name.clone(), Arc::new(machine.with_python(python).supplied_by(Arc::clone(&courier))));
            } else {
                let local = Arc::new(Local);
                transports.insert(name.clone(), local.clone());
                let machine = RemoteHost::new(name.clone(), local, bundles.clone());
                hosts.insert(name.clone(), Arc::new(machine.with_python(python).supplied_by(Arc::clone(&courier))));
            }
        }
        let tunnels = Arc::new(Tunnels::new(transports.clone()));
        let services = services(platform, &tunnels);
        let masker = Masker::of(&platform.secrets);
        if !masker.is_empty() {
            let mask = |(name, host)| (name, Arc::new(MaskedHost::new(host, masker.clone())) as Arc<dyn Host>);
            hosts = hosts.into_iter().map(mask).collect();
        }
        Ok(Self { hosts, transports, tunnels, services, rate: ssh_hosts.map(|ssh_hosts| ssh_hosts.rate()), ssh })
    }

    /// The description that a host carries, if it is whole. Secrets are not masked in it.
    pub(crate) async fn description(&self, host: &DesiredHost) -> Option<Description> {
        read_description(&**self.transports.get(&host.name)?, &host.prefix).await.ok()
    }

    /// A prober over these connections. Its caller masks the secrets in answers.
    pub(crate) fn prober(&self, platform: &Platform) -> Prober {
        Prober::new(Arc::new(platform.clone()), self.tunnels.clone())
    }

    /// Probes the instances of this platform from now on, over the same connections.
    pub(crate) fn probe_instances_of(&mut self, platform: &Platform) {
        self.services = services(platform, &self.tunnels);
    }
}

/// The declared roles of each host, also those that have only jobs.
fn roles_by_host(platform: &Platform) -> BTreeMap<&HostName, BTreeSet<String>> {
    let of_instances = platform.declared.keys().map(|id| (&id.host, &id.role));
    let of_jobs = platform.jobs.iter().map(|job| (&job.host, &job.role));
    let mut roles: BTreeMap<&HostName, BTreeSet<String>> = BTreeMap::new();
    for (host, role) in of_instances.chain(of_jobs) {
        roles.entry(host).or_default().insert(role.to_string());
    }
    roles
}

/// The controller's cache of artifacts.
pub(crate) fn open_cache() -> Result<Cache, CliError> {
    Cache::default_dir().and_then(Cache::open).map_err(|error| CliError::new(error.to_string()))
}

fn services(platform: &Platform, tunnels: &Arc<Tunnels>) -> Arc<dyn Services> {
    let services: Arc<dyn Services> = Arc::new(Prober::new(Arc::new(platform.clone()), tunnels.clone()));
    let masker = Masker::of(&platform.secrets);
    if masker.is_empty() { services } else { Arc::new(MaskedServices::new(services, masker)) }
}

fn unusable(error: &SettingsError) -> CliError {
    CliError::new(error.to_string())
}

impl Connections for LiveConnections {
    fn host(&self, name: &HostName) -> Option<Arc<dyn Host>> {
        self.hosts.get(name).cloned()
    }

    fn services(&self) -> Arc<dyn Services> {
        self.services.clone()
    }
}
