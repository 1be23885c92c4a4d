//! The hosts of a platform, with the software and the supervisor that they need.

use super::boot::BootOrder;
use super::declaration::Declaration;
use super::draft::{self, InstanceDraft};
use super::software::ModuleSoftware;
use super::supervisor::{self, SupervisordPaths, Supervisors};
use super::{DesiredHost, Software, Supervisor, host_logs, systemd};
use crate::diag::Diagnostics;
use crate::model::{HostName, InstanceId, RunAs};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

impl DesiredHost {
    /// Paths of supervisord's files. With systemd: the default paths, where an old supervisord may still be.
    pub fn supervisord(&self) -> SupervisordPaths {
        match &self.supervisor {
            Supervisor::Supervisord(own) => SupervisordPaths {
                config: own.config_path.clone(),
                socket: own.socket.clone(),
                pidfile: own.pidfile.clone(),
            },
            Supervisor::Systemd => supervisor::usual_paths(&self.prefix),
        }
    }

    /// Name of the unit that starts its instances at boot.
    pub fn boot_unit(&self) -> String {
        format!("{}.service", self.units)
    }

    /// Name of the unit of a role.
    pub fn unit_of(&self, role: &str) -> String {
        format!("{}:{role}.service", self.units)
    }

    /// `USER` or `USER:GROUP` of a role's processes and files, if we are root: the role's own, or else the cluster's.
    /// Empty for the login user.
    pub fn account(&self, of_role: Option<&RunAs>) -> String {
        of_role.map(RunAs::to_string).or_else(|| self.user.clone()).unwrap_or_default()
    }
}

/// Every declared host.
pub(super) fn all(
    declaration: Declaration<'_>,
    drafts: &BTreeMap<InstanceId, InstanceDraft<'_>>,
    mistakes: &mut Diagnostics,
) -> BTreeMap<HostName, DesiredHost> {
    let cluster = declaration.cluster;
    let mut software: BTreeMap<&HostName, BTreeMap<String, Arc<Software>>> = BTreeMap::new();
    for draft in drafts.values() {
        let folders = draft.common.used.all().map(|software| (software.folder.clone(), Arc::clone(software)));
        software.entry(&draft.id.host).or_default().extend(folders);
    }
    let busy: BTreeSet<&HostName> = software.keys().copied().collect();
    for name in cluster.hosts.keys() {
        software.entry(name).or_default();
    }
    let mut supervisors = Supervisors::new(declaration);
    let boot = cluster.boot.then(|| BootOrder::of(drafts));
    let shipping_hosts = host_logs::hosts_that_ship_logs(drafts);
    let mut hosts = BTreeMap::new();
    for (name, mut software) in software {
        let Some(host) = cluster.hosts.get(name) else { continue };
        let Some((supervisor, used)) = supervisors.of(host, mistakes) else { continue };
        let used = used.into_iter().flat_map(ModuleSoftware::all);
        software.extend(used.map(|software| (software.folder.clone(), Arc::clone(software))));
        let mut desired = DesiredHost {
            name: name.clone(),
            address: host.address.value.clone(),
            transport: host.transport,
            ssh: host.ssh.clone().or(&cluster.ssh),
            prefix: draft::prefix(cluster, host),
            user: cluster.user.clone(),
            log_group: cluster.user.clone().filter(|_| cluster.has_user_per_service && shipping_hosts.contains(name)),
            processor: host.processor,
            zone: host.zone.clone(),
            software,
            supervisor,
            units: systemd::units(cluster, name),
            boot: None,
            idle: !busy.contains(name),
            carries_description: host.carries_description,
        };
        desired.boot = boot.as_ref().filter(|_| !desired.idle).map(|boot| boot.boot(&desired));
        hosts.insert(name.clone(), desired);
    }
    hosts
}
