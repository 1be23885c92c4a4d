//! The declared platform: every instance with its rendered files, software, process and generations.

mod about;
mod adoption;
mod boot;
mod client;
mod consequences;
mod context;
mod declaration;
mod description;
mod disks;
mod draft;
mod escape;
mod expand;
mod exports;
mod external;
mod file;
mod files;
mod flow;
mod free;
mod generations;
mod hook_secrets;
mod host_certificates;
mod host_lists;
mod host_logs;
mod host_requirements;
mod hosts;
mod incomplete;
mod job;
mod jobs;
mod json_line;
mod keys;
mod launch;
mod limits;
mod live;
mod logs;
mod metrics;
mod metrics_files;
mod missing_secrets;
mod needrestart;
mod needs;
mod neighbours;
mod network;
mod open_ports;
mod overrides;
mod overruled_keys;
mod paths;
mod phase_rendering;
mod platform;
mod port_address;
mod probed;
mod process;
mod process_definition;
mod refusals;
mod render;
mod replaced_params;
mod resources;
mod scheduled;
mod software;
mod supervisor;
mod systemd;
#[cfg(test)]
mod tests;
mod tls;
mod tls_names;
mod tool;
mod used_services;

pub use about::About;
pub use adoption::HandStartedProcess;
pub use client::{ClientAccess, ClientChoice, NoAccess};
pub use description::{Description, DescriptionOrigin, DescriptionRecord, NewerDescription};
pub use disks::{DiskPart, Disks};
pub use expand::{expand, expand_for_checks, without_refusals};
pub use external::ExternalInstance;
pub use file::{DesiredFile, FilePlace, FileSettings};
pub use flow::{HeartbeatFlow, HeartbeatSender};
pub use host_requirements::HostRequirement;
pub use incomplete::{IncompleteSoftware, with_parts_of_plugins};
pub use job::{DesiredJob, JobDeletion};
pub use launch::{LAUNCHER, definition};
pub use live::LiveSettingsCache;
pub use logs::InstanceLogs;
pub use needrestart::NEEDRESTART_FOLDER;
pub use network::{ClientGroup, FirewallPort, InboundPort, Network, NetworkPath, OtherClients, PathEnd};
pub use open_ports::OpenPort;
pub use overrides::{FileValues, value_text};
pub use phase_rendering::{PhaseRenderer, RanWith, UpgradePhase, marks_phase, phase_of_file};
pub use port_address::PortAddress;
pub use process::{DesiredProcess, RotatedLog};
pub use refusals::{Logins, ModuleObjection, ObjectionTime, Objections};
pub use resources::entries_by_name;
pub use software::Software;
pub use supervisor::SupervisordPaths;
pub use tls::{
    CertificateOrigin, CertificateSubject, DeclaredCa, EarlierTrust, EarlierTrusts, InstanceTls, ObservedCertificates,
    ServedPort, leads_to,
};
pub use tool::DesiredTool;

use crate::expr::Context;
use crate::model::{
    Digest, FileConflicts, HostName, InstanceId, Module, Name, Processor, RoleId, Rollout, RunAs, Secret, ServiceName,
    SshOptions, SupervisorKind, TransportKind, Value, Version, ZoneName,
};
use indexmap::IndexMap;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The whole platform: declared instances, and undeclared ones that still run. Everything is sorted by name, so the
/// order in the operator's file does not matter.
#[derive(Debug, Clone)]
pub struct Platform {
    /// The cluster's name.
    pub cluster: Name,
    /// The settings for rollouts.
    pub rollout: Rollout,
    /// Digests of the inputs of a plan.
    pub inputs: Inputs,
    /// All declared hosts.
    pub hosts: BTreeMap<HostName, DesiredHost>,
    /// Declared instances: every role with a process, on each of its hosts.
    pub declared: BTreeMap<InstanceId, Instance>,
    /// Removed instances, from the `about.json` of their generations; see [`Platform::with_observed`].
    pub removed: BTreeMap<InstanceId, Instance>,
    /// Removed instances that only their own hosts vouch for, with their services. Without a waiver they are not in `removed`.
    pub unconfirmed: BTreeMap<InstanceId, ServiceName>,
    /// Declared instances that still run on other ports, with these ports; see [`Platform::with_observed`].
    pub running_elsewhere: BTreeMap<InstanceId, Instance>,
    /// The instances of external roles.
    pub external: BTreeMap<InstanceId, ExternalInstance>,
    /// The certificates of instances with `tls` on their hosts; see [`Platform::with_observed`].
    pub observed_certificates: BTreeMap<InstanceId, ObservedCertificates>,
    /// Services by name. A service with only removed instances has an empty list.
    pub services: BTreeMap<ServiceName, DesiredService>,
    /// Roles that come with others, and that the file does not name.
    pub helper_roles: BTreeSet<RoleId>,
    /// The declared secrets by name.
    pub secrets: BTreeMap<String, Secret>,
    /// The jobs of `esapply run`, by role, name and host.
    pub jobs: Vec<DesiredJob>,
    /// The ports that roles connect to, beside those of their own services.
    pub clients: Vec<ClientGroup>,
    /// The files of `esplan metrics` by name; none unless a role collects metrics.
    pub metrics_files: BTreeMap<String, String>,
    /// Accepted drift: files that were changed on their hosts, by path, and overriding settings, by key.
    pub accepted: BTreeMap<InstanceId, BTreeMap<String, Acceptance>>,
    /// Contradictions in the file that block a plan.
    pub file_conflicts: FileConflicts,
    /// What modules refuse in a plan, or warn of.
    pub objections: Objections,
    /// Renders services in the phases of a change; `None` when no module has phases, and no CA is declared.
    pub phase_renderer: Option<Arc<dyn PhaseRenderer>>,
    /// The files that it was made from, which every host carries; `None` when hosts are not to carry them.
    pub description: Option<Arc<Description>>,
}

/// Accepted drift of a file or a setting.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Acceptance {
    /// The last day, `YYYY-MM-DD`.
    pub until: String,
    /// The reason.
    pub reason: String,
}

impl Platform {
    /// The hosts with scheduled jobs that work on one of these services.
    pub fn hosts_of_jobs_on(&self, services: &BTreeSet<ServiceName>) -> BTreeSet<HostName> {
        let scheduled = self.jobs.iter().filter(|job| job.schedule.is_some());
        let on_these = scheduled.filter(|job| job.needs.iter().any(|service| services.contains(service)));
        on_these.map(|job| job.host.clone()).collect()
    }

    /// Declared instances by host.
    pub fn by_host(&self) -> BTreeMap<&HostName, Vec<&Instance>> {
        let mut hosts: BTreeMap<&HostName, Vec<&Instance>> = BTreeMap::new();
        for instance in self.declared.values() {
            hosts.entry(&instance.id.host).or_default().push(instance);
        }
        hosts
    }
}

/// Digests of the inputs of a plan.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Inputs {
    /// The file with its includes.
    pub file: Digest,
    /// The modules in use with their templates.
    pub modules: Digest,
    /// `cluster.lock`.
    pub lock: Digest,
}

/// A host with everything that es_cluster puts on it.
#[derive(Debug, Clone)]
pub struct DesiredHost {
    /// Its name.
    pub name: HostName,
    /// The address that services bind.
    pub address: String,
    /// Over SSH, or as a sandbox host on this machine.
    pub transport: TransportKind,
    /// SSH options of the host, then those of the cluster.
    pub ssh: SshOptions,
    /// Absolute path of the folder that has everything of es_cluster.
    pub prefix: String,
    /// The user that services run as, if we are root on the host.
    pub user: Option<String>,
    /// The group of all its log folders, by which a shipper reads those of other users.
    pub log_group: Option<String>,
    /// `python` of the cluster.
    pub python: Option<String>,
    /// The programs that es_cluster itself runs there.
    pub tools: Vec<HostRequirement>,
    /// The declared processor, which its software is for.
    pub processor: Processor,
    /// The zone that it is in.
    pub zone: Option<ZoneName>,
    /// Software by folder name.
    pub software: BTreeMap<String, Arc<Software>>,
    /// The supervisor of its processes.
    pub supervisor: Supervisor,
    /// The prefix of its unit names, `es_cluster-CLUSTER:HOST`. Names have no colon, so prefixes of two hosts differ.
    pub units: String,
    /// Starts its instances at boot; `None` if `boot` is off.
    pub boot: Option<Boot>,
    /// It has no role, so it is not prepared.
    pub idle: bool,
    /// Whether it carries the platform's description.
    pub carries_description: bool,
}

/// The supervisor of a host's processes.
#[derive(Debug, Clone)]
#[expect(clippy::large_enum_variant, reason = "one for each host; the large one is the usual one")]
pub enum Supervisor {
    /// Our own process, below the prefix.
    Supervisord(Supervisord),
    /// The host's systemd.
    Systemd,
}

/// Starts the instances of a host at boot.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Boot {
    /// The script `bin/boot` below the prefix.
    pub script: String,
    /// The unit that runs it.
    pub unit: String,
}

/// Our own supervisor on a host, from a module.
#[derive(Debug, Clone)]
pub struct Supervisord {
    /// The words that start it. It puts itself into the background.
    pub command: Vec<String>,
    /// Its requirements on the host.
    pub requirements: Vec<HostRequirement>,
    /// Followed by `start PROGRAM`, these words start a program; empty if its module has none.
    pub control: Vec<String>,
    /// Environment of [`Supervisord::command`] and [`Supervisord::control`].
    pub env: BTreeMap<String, String>,
    /// Its version.
    pub version: Version,
    /// Absolute path of its configuration.
    pub config_path: String,
    /// Its configuration.
    pub config: String,
    /// Absolute path of its control socket.
    pub socket: String,
    /// Absolute path of its pid file.
    pub pidfile: String,
}

/// The folder of units, outside every prefix.
pub const UNIT_FOLDER: &str = "/etc/systemd/system";

impl Supervisor {
    /// Its kind.
    pub const fn kind(&self) -> SupervisorKind {
        match self {
            Self::Supervisord(_) => SupervisorKind::Supervisord,
            Self::Systemd => SupervisorKind::Systemd,
        }
    }

    /// Our own supervisor; `None` with systemd.
    pub const fn supervisord(&self) -> Option<&Supervisord> {
        match self {
            Self::Supervisord(own) => Some(own),
            Self::Systemd => None,
        }
    }
}

/// All instances that form one cluster of one module.
#[derive(Debug, Clone)]
pub struct DesiredService {
    /// Its name.
    pub name: ServiceName,
    /// Its module.
    pub module: Arc<Module>,
    /// Its instances.
    pub instances: Vec<InstanceId>,
}

/// One role on one host.
#[derive(Debug, Clone)]
pub struct Instance {
    /// Its id.
    pub id: InstanceId,
    /// Its service.
    pub service: ServiceName,
    /// Its module.
    pub module: Arc<Module>,
    /// The version of its own software.
    pub version: Version,
    /// The number that identifies it in its service.
    pub ordinal: i64,
    /// Its tier: the tiers of a service start in order.
    pub tier: String,
    /// Whether it counts for the quorum.
    pub votes: bool,
    /// Parameters, including defaults.
    pub params: Arc<IndexMap<Name, Value>>,
    /// Ports it binds on its host, by parameter.
    pub ports: Arc<BTreeMap<Name, u16>>,
    /// Its memory, in bytes; 0 if the module does not declare it.
    pub memory: u64,
    /// Its other requirements on the host.
    pub requirements: Arc<[HostRequirement]>,
    /// Bytes that must be free on the disk after all software is unpacked.
    pub free_disk: u64,
    /// The names in templates and expressions (`docs/module-expressions.md`). Of secrets it has only the names.
    pub context: Context,
    /// Folder names in [`DesiredHost::software`]; its own first.
    pub software: Arc<[String]>,
    /// Rendered files, sorted by place. Instances with the same files share them.
    pub files: Arc<[DesiredFile]>,
    /// Clones share it, so reset it in a clone that gets other parameters or templates.
    pub live_settings_cache: LiveSettingsCache,
    /// The process.
    pub process: Arc<DesiredProcess>,
    /// Name of its systemd unit.
    pub unit: String,
    /// Absolute path of its first data folder.
    pub data_dir: String,
    /// Its folders outside the prefix.
    pub disks: Arc<Disks>,
    /// How to recognise a hand-started process that it replaces; `None` without `adopt`.
    pub adopts: Option<HandStartedProcess>,
    /// Its certificate and the CAs that it trusts, if its role has the line `tls`.
    pub tls: Option<Arc<InstanceTls>>,
    /// The user that its role declares; see [`DesiredHost::account`].
    pub run_as: Option<RunAs>,
    /// Absolute path of its log folder.
    pub log_dir: String,
    /// Absolute path of `conf/<role>`.
    pub conf_dir: String,
    /// Hash of everything that is rendered; the name of the generation's folder.
    pub content_generation: Digest,
    /// Hash of everything that the process reads only at its start. Once hosts are observed, it is the recorded hash where
    /// the process reads the same: `src/inventory/same_settings.rs`.
    pub restart_generation: Digest,
}
