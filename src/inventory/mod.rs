//! Observations of hosts and services, as data. They may be old and incomplete: what could not be observed is an
//! [`Unseen`], never a guess.

mod answer;
mod claims;
mod disks;
mod durations;
mod extract;
mod facts;
mod first_look;
mod folders;
mod hand_started;
mod heartbeats;
mod instances;
mod job_reports;
mod life;
mod maintenance;
mod names;
mod network;
mod old_unit;
mod own_file;
mod parse;
mod printable;
mod readings;
mod records;
mod removed;
mod request;
mod root_causes;
mod same_settings;
mod services;
mod snapshot;
mod stat;
mod strangers;
mod template_keys;
mod tls;
mod traces;
mod unchanged;
mod verdict;
mod zone_loss;

pub use answer::{ANSWER_LIMIT, BadAnswer};
pub use claims::{ClaimCheck, VerifyChain, claim_name};
pub use disks::{DataCopy, DiskFacts};
pub use durations::{Durations, Typical};
pub use extract::{Extract, format_of};
pub use facts::{CLibrary, HostFacts};
pub use first_look::{FirstLook, first_look_request};
pub use folders::{below, folders, folders_of, is_debris, scheduler, temporary_names};
pub use hand_started::{FoundProcess, InstallationFiles, files_request, parse_seek, seek_request, version_in_paths};
pub use heartbeats::{
    ArrivedHeartbeats, HeartbeatArrivals, HeartbeatRange, HeartbeatState, HostHeartbeats, WrittenHeartbeat,
};
pub use job_reports::{JobReport, JobReports, JobRunState, ScheduledRun, parse_job_report};
pub use life::{life_request, parse_life};
pub use maintenance::{MaintenanceRecord, MaintenanceStage, UnfinishedMaintenance};
pub use names::{HostAddresses, is_only_local};
pub use network::{FirewallKind, NetworkFault, NetworkReport};
pub use old_unit::OldUnit;
pub use own_file::{declared_folder, folder_in, single_settings, unfit};
pub use parse::parse;
pub use printable::{is_hidden, printable, visible, visible_json};
pub use readings::{DiskUse, ValueReading};
pub use records::{CurrentRun, Hold, HoldKind, SettingTrial, UndoRecord};
pub use removed::FindModule;
pub use request::{ACCOUNT_FUNCTIONS, BadPath, OBSERVE_FUNCTIONS, request};
pub use root_causes::{CauseSubject, RootCause, root_causes};
pub use same_settings::{Difference, difference, reads_the_same};
pub use services::{GateAnswer, ServiceObservation};
pub use snapshot::{BadSnapshot, Snapshot};
pub use strangers::Adoption;
pub use tls::{TlsFiles, TlsObservation};
pub use traces::{DestroyRecord, Traces};
pub use unchanged::UnchangedFiles;
pub use verdict::{Doubt, Truth, Verdict};
pub use zone_loss::{ZoneLoss, lasting_rules, zone_losses};

use crate::desired::DescriptionRecord;
use crate::model::{Digest, HostName, Module, ModuleName, Name, Outline, ServiceName, SupervisorKind, Version};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// One observation of the whole platform.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Inventory {
    /// Hosts.
    pub hosts: BTreeMap<HostName, Observation<HostObservation>>,
    /// Services, observed through their own APIs.
    pub services: BTreeMap<ServiceName, ServiceObservation>,
    /// The controller's time, in seconds since 1970. Without it nothing is planned for certificates.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_at: Option<u64>,
    /// Durations of actions in earlier runs. They don't influence the plan.
    #[serde(default, skip_serializing_if = "Durations::is_empty")]
    pub durations: Durations,
    /// The files of the last apply, as a host carries them. They don't influence the plan.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub applied_files: Option<Outline>,
    /// Whether it comes from a snapshot that was taken with other files, and so answers the questions of those.
    #[serde(skip)]
    pub is_of_other_files: bool,
}

impl Inventory {
    /// The record of the description that was applied last, as far as the observed hosts know.
    pub fn last_applied(&self) -> Option<&DescriptionRecord> {
        let seen = self.hosts.values().filter_map(Observation::seen);
        seen.filter_map(|host| host.description.as_ref()).max_by_key(|record| (record.number, &record.at))
    }
}

/// An observation, or why there is none.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Observation<T> {
    /// Observed.
    Seen(T),
    /// Not observed.
    Unseen(NotObserved),
}

impl<T> Observation<T> {
    /// The observation, if there is one.
    pub fn seen(&self) -> Option<&T> {
        match self {
            Self::Seen(value) => Some(value),
            Self::Unseen(_) => None,
        }
    }
}

/// Why something was not observed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NotObserved {
    /// The reason, made safe for a terminal.
    pub why: String,
}

/// One host.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct HostObservation {
    /// `/proc/sys/kernel/random/boot_id`.
    pub boot_id: String,
    /// Our numeric user id on the host.
    pub uid: u32,
    /// Total memory in bytes.
    pub memory: u64,
    /// Whether the prefix and its folders exist with the right owner.
    pub prepared: bool,
    /// A folder that we may not write: the prefix, or its nearest existing parent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub closed: Option<String>,
    /// Whether the declared user exists. Also true if no user is needed: none is declared, or we are not root.
    pub user_exists: bool,
    /// File names in `install/` whose size is right.
    pub artifacts: BTreeSet<String>,
    /// Software folders by name.
    pub software: BTreeMap<String, SoftwareObservation>,
    /// Declared and found instances, by role id.
    pub instances: BTreeMap<String, InstanceObservation>,
    /// Our own supervisor.
    pub supervisor: SupervisorObservation,
    /// systemd and our units.
    #[serde(default)]
    pub init: InitObservation,
    /// Whether it has an SSH client, so that it can send artifacts to other hosts.
    #[serde(default)]
    pub ssh_client: bool,
    /// The run that changes it right now.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub run: Option<CurrentRun>,
    /// Undo records in `run/undo/`, by file name.
    pub undo: BTreeMap<String, UndoRecord>,
    /// Facts that its instances need.
    #[serde(default, skip_serializing_if = "HostFacts::is_empty")]
    pub facts: HostFacts,
    /// Removed roles whose data is still there.
    #[serde(rename = "kept", default, skip_serializing_if = "BTreeSet::is_empty")]
    pub leftover_data: BTreeSet<String>,
    /// What a destruction of the platform would find.
    #[serde(default, skip_serializing_if = "Traces::is_empty")]
    pub traces: Traces,
    /// The record of its last maintenance.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub maintenance: Option<MaintenanceRecord>,
    /// The platform's description that it carries.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub description: Option<DescriptionRecord>,
    /// Leftovers of interrupted runs: paths below the prefix of half-unpacked software and temporary files.
    pub debris: Vec<String>,
    /// Paths whose owner or mode lets another user hold the lock or forge a record, or keeps a shipper from reading logs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unprotected: Vec<String>,
}

impl HostObservation {
    /// Whether the host has systemd and we are root.
    pub const fn may_write_units(&self) -> bool {
        self.init.systemd && self.uid == 0
    }
}

/// One software folder.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SoftwareObservation {
    /// Equal to its manifest.
    Intact,
    /// Different from its manifest; with the first few differing paths.
    Damaged(Vec<String>),
}

/// One instance's folder and process.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "each is a separate observation")]
pub struct InstanceObservation {
    /// The content generation that `conf/<role>/current` names.
    pub current: Option<Digest>,
    /// Complete generations that exist, newest first.
    pub generations: Vec<Digest>,
    /// The restart generation recorded beside the current content generation.
    pub current_restart: Option<Digest>,
    /// Files of the current generation and placed files, by path (relative, or absolute for placed ones).
    pub files: BTreeMap<String, FileObservation>,
    /// The manifest of the current generation (digests of its files when they were written), if it is not the declared
    /// one. A file with another digest was changed on the host.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub applied: BTreeMap<String, Digest>,
    /// Extracts of the files that rules of its module read, where their text stays on the host.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub extracts: BTreeMap<String, Extract>,
    /// Its process.
    pub process: ProcessObservation,
    /// Observations about a hand-started process, if the role has `adopt`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub adoption: Option<Adoption>,
    /// `about.json` of its current generation, if the instance or the generation is not declared; see
    /// [`crate::desired::About`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub about: Option<String>,
    /// Whether it was drained before it was stopped.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub drained: bool,
    /// Folders of parts of its data in the current generation, by parameter.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub parts: BTreeMap<Name, String>,
    /// Whether a run was lost while it copied the data to other folders.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub moving: bool,
    /// Folders with earlier copies of its data, which nothing uses.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub older: Vec<String>,
    /// Its hold, if it was stopped or rolled back on purpose.
    pub held: Option<Hold>,
    /// Whether its data folder has more content than the files that we place there (such as `myid`).
    pub has_data: bool,
    /// Software folders of the current generation, its own first: the lines of the generation's file `software`.
    #[serde(default)]
    pub software: Vec<String>,
    /// Names of the module's `find` whose files exist in its data folder.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub found: BTreeSet<Name>,
    /// The generation before the last switch; absent after a rollback.
    #[serde(default)]
    pub previous: Option<Previous>,
    /// Whether the current generation has not been healthy yet.
    #[serde(default)]
    pub on_trial: bool,
    /// Its key and certificates, if it has or had `tls`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<TlsObservation>,
}

/// The previous generation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Previous {
    /// Its name.
    pub generation: Digest,
    /// Its software folders.
    pub software: Vec<String>,
    /// Whether it belongs to a phase of a version change.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub phased: bool,
    /// Its restart generation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restart: Option<Digest>,
    /// Its `about.json`, if the instance has parameters that need no restart, or a certificate in one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub about: Option<String>,
}

impl InstanceObservation {
    /// The version of a module's software in the current generation.
    pub fn version_of(&self, module: &Module) -> Option<Version> {
        version_of(module, &self.software)
    }
}

/// The version of a module's software, or else of the earlier software that it continues, among software folders.
pub fn version_of(module: &Module, folders: &[String]) -> Option<Version> {
    let version = |module: &ModuleName| folders.iter().find_map(|folder| version_in(module.as_str(), folder));
    let earlier = || module.continues.as_ref().and_then(|earlier| Some(version(earlier)?.of(earlier)));
    version(&module.name).or_else(earlier)
}

/// The version in the name of a software folder of a module (`NAME-VERSION-HASH12`).
pub fn version_in(module: &str, folder: &str) -> Option<Version> {
    let (version, _) = folder.strip_prefix(module)?.strip_prefix('-')?.rsplit_once('-')?;
    Version::parse(version).ok()
}

/// One file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileObservation {
    /// sha256 of its bytes; for a file with a secret a keyed digest.
    pub sha256: Digest,
    /// Permission bits.
    pub mode: u32,
    /// Its text, if it differs from the declared one, is not secret, and has at most 256 KiB.
    pub content: Option<String>,
}

/// The process of an instance.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "state")]
pub enum ProcessObservation {
    /// There is no record of a process: it has never run, or was stopped cleanly.
    #[default]
    Absent,
    /// There is a record, but the process has ended.
    Dead {
        /// Its restart generation.
        restart_generation: Option<Digest>,
    },
    /// The recorded process runs: pid, start time and boot id match.
    Running(Running),
}

/// A running process.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Running {
    /// Process id on its host.
    pub pid: u32,
    /// Start time in clock ticks since boot (field 22 of `/proc/PID/stat`).
    pub start_time: u64,
    /// Seconds since it was started.
    pub uptime: u64,
    /// The restart generation that it was started with.
    pub restart_generation: Digest,
    /// Its current supervisor: supervisord if that is its parent, systemd if it is in its own unit.
    pub supervised: Option<SupervisorKind>,
    /// Whether files changed since the process last read them.
    pub reload_owed: bool,
    /// Whether it was started by hand, and the instance will replace it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub stranger: bool,
}

/// Our own supervisor on a host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SupervisorObservation {
    /// Its process id, if it runs.
    pub pid: Option<u32>,
    /// sha256 of its configuration on disk.
    pub config: Option<Digest>,
    /// sha256 of the configuration that it was started with.
    pub running_config: Option<Digest>,
    /// Its version.
    pub version: Option<String>,
    /// Whether another user than our login has started it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub runs_as_other_user: bool,
}

/// systemd on a host, and our units.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct InitObservation {
    /// Whether systemd runs.
    pub systemd: bool,
    /// sha256 of our units, by name.
    pub units: BTreeMap<String, Digest>,
    /// Whether the boot unit is enabled.
    pub enabled: bool,
    /// Whether needrestart is installed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_needrestart: bool,
    /// sha256 of our file that keeps it from our units.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub exemption: Option<Digest>,
    /// sha256 of the boot script.
    pub script: Option<Digest>,
}

#[cfg(test)]
mod tests;
