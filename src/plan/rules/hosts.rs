//! The rules about hosts: ports, memory, supervisors and privileges.

use super::Safety;
use crate::desired::{DesiredHost, Supervisor, Supervisord};
use crate::inventory::{HostObservation, SupervisorObservation};
use crate::model::{Digest, HostName, RoleId, TransportKind, fold};
use crate::plan::{PlanInput, Refusal};
use std::cmp::Reverse;
use std::collections::BTreeMap;

pub(in crate::plan) fn judge(input: &PlanInput<'_>, safety: &mut Safety) {
    ports(input, safety);
    memory(input, safety);
    supervisors(input, safety);
    warn_without_boot(input, safety);
    privileges(input, safety);
    capabilities(input, safety);
    super::users::judge(input, safety);
}

/// Refuses two instances with one port on a host, unless that is reported with its place in the file already.
fn ports(input: &PlanInput<'_>, safety: &mut Safety) {
    if input.platform.file_conflicts.conflicts.iter().any(|conflict| conflict.name.as_str() == Refusal::PORT_CONFLICT) {
        return;
    }
    let mut users_by_port: BTreeMap<(&HostName, u16), Vec<String>> = BTreeMap::new();
    for instance in input.platform.declared.values() {
        for (param, port) in instance.ports.iter() {
            let user = format!("{} {param}", instance.id.role);
            users_by_port.entry((&instance.id.host, *port)).or_default().push(user);
        }
    }
    for ((host, port), users) in users_by_port.iter().filter(|(_, users)| users.len() > 1) {
        let message = format!("{host}: {} have the same port {port}", users.join(" and "));
        safety.refuse(Refusal::PORT_CONFLICT, message, "give one of them another port");
    }
}

/// The machine of a host. Local hosts share one: they have the same boot id.
pub(in crate::plan) fn machine_of(host: &DesiredHost, observed: &HostObservation) -> String {
    match host.transport {
        TransportKind::Local => format!("boot {}", observed.boot_id),
        TransportKind::Ssh => format!("host {}", host.name),
    }
}

/// The hosts of one machine, and the bytes of memory that their roles need and that the machine has.
struct MachineMemory<'a> {
    hosts: Vec<&'a str>,
    needed: BTreeMap<&'a RoleId, u64>,
    available: u64,
}

fn memory(input: &PlanInput<'_>, safety: &mut Safety) {
    let by_host = input.platform.by_host();
    let mut machines: BTreeMap<String, MachineMemory<'_>> = BTreeMap::new();
    for host in input.platform.hosts.values() {
        let Some(observed) = input.host(&host.name) else { continue };
        let machine = machines.entry(machine_of(host, observed)).or_insert_with(|| MachineMemory {
            hosts: Vec::new(),
            needed: BTreeMap::new(),
            available: observed.memory,
        });
        machine.hosts.push(host.name.as_str());
        for instance in by_host.get(&host.name).into_iter().flatten() {
            let of_role = machine.needed.entry(&instance.id.role).or_default();
            *of_role = of_role.saturating_add(instance.memory);
        }
    }
    for machine in machines.values().filter(|machine| machine.available > 0) {
        let needed = machine.needed.values().fold(0_u64, |sum, bytes| sum.saturating_add(*bytes));
        if needed <= machine.available {
            continue;
        }
        let mib = |bytes: u64| bytes / (1024 * 1024);
        let mut largest: Vec<(&RoleId, u64)> = machine.needed.iter().map(|(role, bytes)| (*role, *bytes)).collect();
        largest.sort_by_key(|(role, bytes)| (Reverse(*bytes), *role));
        let largest: Vec<String> = largest
            .iter()
            .take(3)
            .filter(|(_, bytes)| mib(*bytes) > 0)
            .map(|(role, bytes)| format!("{role} {} MiB", mib(*bytes)))
            .collect();
        let message = format!(
            "{}: the declared instances need {} MiB of memory, and there are {} MiB; most is for {}",
            machine.hosts.join(", "),
            mib(needed),
            mib(machine.available),
            largest.join(", ")
        );
        safety.refuse(Refusal::MEMORY, message, "give these roles less memory, or place them on more hosts");
    }
}

/// Refuses a supervisor that a host can't have, and warns where nothing starts at boot.
fn supervisors(input: &PlanInput<'_>, safety: &mut Safety) {
    for host in input.platform.hosts.values().filter(|host| !host.idle) {
        let Some(observed) = input.host(&host.name) else { continue };
        let name = &host.name;
        match &host.supervisor {
            Supervisor::Systemd if !observed.init.systemd => {
                let message = format!("{name} has not booted with systemd, which is its declared supervisor");
                safety.refuse(Refusal::SUPERVISOR, message, "write `supervisor \"supervisord\"`, which needs no root");
            }
            Supervisor::Systemd if !observed.may_write_units() => {
                let message =
                    format!("{name}: only root can write systemd units; commands there run as user {}", observed.uid);
                let help = "write `ssh user=\"root\"` or `ssh sudo=#true` into `cluster` to connect as root, or write \
                            `supervisor \"supervisord\"`";
                safety.refuse(Refusal::SUPERVISOR, message, help);
            }
            Supervisor::Supervisord(_) if host.boot.is_some() && !observed.may_write_units() => {
                let why = if observed.init.systemd {
                    format!("user {} can't write a systemd unit", observed.uid)
                } else {
                    "the host does not run systemd".to_owned()
                };
                let message = format!(
                    "{name}: services do not start at boot, because {why}; where the host has cron, add \
                     `@reboot /bin/sh {}/bin/boot` to the crontab",
                    host.prefix
                );
                safety.warn("boot", message);
            }
            Supervisor::Systemd | Supervisor::Supervisord(_) => {}
        }
        if let Some(own) = host.supervisor.supervisord() {
            warn_of_older(name, own, &observed.supervisor, safety);
        }
    }
}

/// Sandbox hosts are not meant to outlast a reboot.
fn warn_without_boot(input: &PlanInput<'_>, safety: &mut Safety) {
    let remote = input.platform.hosts.values().filter(|host| host.transport == TransportKind::Ssh && !host.idle);
    let hosts: Vec<&DesiredHost> = remote.filter(|host| host.boot.is_none()).collect();
    let Some(supervisor) = hosts.first().map(|host| host.supervisor.kind().word()) else { return };
    let message = format!(
        "{}: after a reboot no service starts; write `supervisor \"{supervisor}\" boot=#true` into `cluster`",
        fold::hosts(hosts.iter().map(|host| &host.name))
    );
    safety.warn("boot", message);
}

/// A running supervisord is never restarted: that would end the instances under it. So it may be older than declared.
fn warn_of_older(name: &HostName, declared: &Supervisord, observed: &SupervisorObservation, safety: &mut Safety) {
    let differs = observed.running_config.is_some_and(|config| config != Digest::of(declared.config.as_bytes()));
    let version = observed.version.as_deref().filter(|version| *version != declared.version.as_str());
    if observed.pid.is_some() && (differs || version.is_some()) {
        let previous =
            version.map_or_else(|| "its previous configuration".to_owned(), |version| format!("version {version}"));
        let message = format!(
            "{name}: supervisord still runs with {previous}; the declared one takes effect when supervisord starts \
             again, or after a change to supervisor \"systemd\" and back"
        );
        safety.warn("supervisor", message);
    }
}

/// Refuses a prefix that can't be set up, before the first step fails on it.
fn privileges(input: &PlanInput<'_>, safety: &mut Safety) {
    for host in input.platform.hosts.values().filter(|host| !host.idle) {
        let Some(observed) = input.host(&host.name) else { continue };
        let Some(folder) = observed.closed.as_ref().filter(|_| !observed.prepared) else { continue };
        let (name, prefix) = (&host.name, &host.prefix);
        let (message, help) = if observed.uid == 0 {
            let message = format!("{name}: root can't write {folder}, so {prefix} can't be set up");
            (message, "check whether its file system is mounted read-only, or full")
        } else {
            let message = format!("{name}: user {} can't write {folder}, so {prefix} can't be set up", observed.uid);
            let help = "give the prefix to that user, or connect as root: write `ssh user=\"root\"` or `ssh sudo=#true` \
                        into `cluster`";
            (message, help)
        };
        safety.refuse(Refusal::PRIVILEGE, message, help);
    }
}

/// Refuses capabilities that the login user can't grant: only root can.
fn capabilities(input: &PlanInput<'_>, safety: &mut Safety) {
    for (id, instance) in &input.platform.declared {
        let needed = instance.module.process.as_ref().map(|process| &process.limits.capabilities);
        let Some(needed) = needed.filter(|needed| !needed.is_empty()) else { continue };
        let Some(observed) = input.host(&id.host).filter(|observed| observed.uid != 0) else { continue };
        let message = format!(
            "{id} needs {}, which only root can grant; commands on {} run as user {}",
            needed.join(" and "),
            id.host,
            observed.uid
        );
        let help = "write `ssh user=\"root\"` or `ssh sudo=#true` into `cluster`: the service still runs as `user` of \
                    `cluster`, with these capabilities alone; or place the role on another host";
        safety.refuse(Refusal::PRIVILEGE, message, help);
    }
}
