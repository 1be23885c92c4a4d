//! The hosts of a platform, with the software and the supervisor that they need.

use super::boot::BootOrder;
use super::declaration::Declaration;
use super::draft::{self, InstanceDraft};
use super::software::ModuleSoftware;
use super::supervisor::{self, SupervisordPaths, Supervisors};
use super::{DesiredHost, Software, Supervisor, host_logs, host_requirements, systemd};
use crate::diag::Diagnostics;
use crate::model::{HostName, InstanceId, RunAs, SshOptions, TransportKind, sh_word};
use core::net::IpAddr;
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

    /// How to declare an IP address in place of its name, while SSH goes on using the name.
    pub fn advice_for_address(&self, address: Option<IpAddr>) -> String {
        let address = address.map_or_else(|| "IP-ADDRESS".to_owned(), |address| address.to_string());
        let line = format!("in `hosts` give {} `address=\"{address}\"`", self.name);
        match self.ssh.host {
            Some(_) => line,
            None => format!("{line} and the block `{{ ssh host=\"{}\"; }}`", self.address),
        }
    }

    /// The command for the operator's shell that runs a command as root on this host. That one has no quotes.
    pub fn as_root(&self, command: &str) -> String {
        if self.transport == TransportKind::Local {
            return format!("sudo {command}");
        }
        let SshOptions { host, user, port, identity, known_hosts, proxy_jump, sudo, .. } = &self.ssh;
        let known_hosts = known_hosts.as_ref().map(|file| format!("UserKnownHostsFile={file}"));
        let options = [("-p", port.map(|port| port.to_string())), ("-i", identity.clone()), ("-J", proxy_jump.clone())];
        let options = options.into_iter().chain([("-o", known_hosts), ("-l", user.clone())]);
        let mut words = vec!["ssh".to_owned()];
        words.extend(options.filter_map(|(flag, value)| Some(format!("{flag} {}", sh_word(&value?)))));
        words.push(sh_word(host.as_ref().unwrap_or(&self.address)));
        // The manual's line in `sudoers` allows only this shell.
        words.push(if *sudo == Some(true) { format!("\"sudo /bin/sh -c '{command}'\"") } else { command.to_owned() });
        words.join(" ")
    }

    /// Name of the unit that starts its instances at boot.
    pub fn boot_unit(&self) -> String {
        format!("{}.service", self.units)
    }

    /// The name of its files in the folders of the system, without an ending.
    pub(super) fn file_stem(&self) -> String {
        self.units.chars().map(|c| if c.is_ascii_alphanumeric() { c } else { '-' }).collect()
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
            python: cluster.python.clone(),
            tools: host_requirements::tools(cluster),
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
