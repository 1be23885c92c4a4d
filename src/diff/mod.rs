//! What differs between the declared and the observed platform, as a list of typed changes. It decides nothing.

mod ca_rounds;
mod edits;
mod host;
mod instance;
mod kernel;
mod live;
mod overridden;
mod overrides;
pub(crate) mod packages;
mod phased_change;
mod settled;
mod spelling;
#[cfg(test)]
mod tests;
mod text;
mod tls;
mod unread;
mod upgrade_rounds;

pub use ca_rounds::{CaPhase, earlier_trusts};
pub use edits::{AppliedDescription, Edit, Edits, LastApply, edits};
pub use overridden::{Override, Protection, SourcePlace};
pub(crate) use phased_change::{ran_with, recorded_phase};
pub(crate) use settled::failed_setting_rules;
pub use settled::overridden;
pub use tls::{CertificateFlaw, TlsChanges, TlsDifference};
pub(crate) use unread::{unread_overrides, unread_settings};
pub use upgrade_rounds::{Round, Rounds, rounds};

use crate::desired::{Acceptance, Platform};
use crate::inventory::{Hold, HoldKind, Inventory};
use crate::model::{Digest, HostName, InstanceId, Name, OnChange, ServiceName, SupervisorKind, Version};
use crate::settings::SettingChange;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use text::DiffCache;

/// One difference.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case", tag = "change")]
#[expect(missing_docs, reason = "the line of a variant says what its fields are")]
pub enum Change {
    /// The host could not be observed.
    Unobserved { host: HostName, why: String },
    /// Folders or the user are missing.
    Unprepared { host: HostName, missing: Vec<String> },
    /// The supervisor does not run, or runs with another configuration.
    Supervisor { host: HostName, how: SupervisorChange },
    /// A file that starts the host's instances at boot differs. Without `from` it is missing, without `to` it is not
    /// declared.
    Boot { host: HostName, path: String, from: Option<Digest>, to: Option<Digest> },
    /// The host carries no description of the platform, or that of another state. `applied` says which.
    Description { host: HostName, applied: Option<AppliedDescription> },
    /// The host carries a description, and is declared to have none.
    UnwantedDescription { host: HostName },
    /// A software folder is missing.
    SoftwareMissing { host: HostName, folder: String, bytes: u64 },
    /// A software folder differs from its manifest.
    SoftwareDamaged { host: HostName, folder: String, paths: Vec<String> },
    /// The instance has no generation yet.
    NewInstance { instance: InstanceId },
    /// A rendered file differs between the current generation and the desired one.
    File {
        instance: InstanceId,
        path: String,
        on_change: OnChange,
        /// Absent when the file is new.
        from: Option<Digest>,
        /// Absent when the file goes away.
        to: Option<Digest>,
        /// Whether the only difference is an edit by hand: the file is not as its own generation has it.
        by_hand: bool,
        /// Where the difference comes from, when that is known.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        origin: Option<Origin>,
        /// The settings that differ, where the file's format is known and it holds no secret.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        settings: Vec<SettingChange>,
    },
    /// A file that was edited by hand is left as it is, because `accept` lists it with a reason and a date.
    Accepted { instance: InstanceId, path: String, acceptance: Acceptance },
    /// Permission bits differ.
    Mode { instance: InstanceId, path: String, from: u32, to: u32 },
    /// The process runs other software than the declared one.
    Software { instance: InstanceId, module: Name, from: Option<Version>, to: Version },
    /// Its data is copied to another folder while it is stopped.
    DataMoves { instance: InstanceId, from: String, to: String, bytes: u64 },
    /// A run was interrupted while it moved the data to other folders.
    MoveUnfinished { instance: InstanceId },
    /// A folder with an earlier copy of its data, which nothing uses.
    OlderCopy { instance: InstanceId, folder: String },
    /// The process does not run.
    NotRunning { instance: InstanceId, died: bool },
    /// The process runs, but was started with another restart generation than the one on disk.
    RestartPending { instance: InstanceId, running: Digest, wanted: Digest },
    /// The process definition (command, environment, limits) differs.
    ProcessDefinition { instance: InstanceId },
    /// This release of es_cluster has another launcher or supervisor entry for it, which starts the same process. It is
    /// written with the next change or restart of the instance.
    LauncherWaits { instance: InstanceId },
    /// The process runs without a supervisor.
    Unsupervised { instance: InstanceId, pid: u32 },
    /// A hand-started process is taken over: it restarts once as this instance. Its data stays where it is.
    Stranger { instance: InstanceId, pid: u32, data: Option<String> },
    /// The unit that ran the process before its adoption may still start. It is stopped, and masked by a link at `path`.
    OldUnit { instance: InstanceId, unit: String, path: String },
    /// The process runs under another supervisor than the declared one.
    OtherSupervisor { instance: InstanceId, from: SupervisorKind, to: SupervisorKind },
    /// The unit outside the prefix differs from that of the instance's generation. Without `from` it is missing,
    /// without `to` it is not declared.
    Unit { instance: InstanceId, path: String, from: Option<Digest>, to: Option<Digest> },
    /// Kernel settings that are needed and that `allow` lists: those that a file has for the next boot (`kept`), those
    /// that it will have (`keep`), and those that are set now.
    Kernel {
        host: HostName,
        path: String,
        kept: BTreeMap<String, u64>,
        keep: BTreeMap<String, u64>,
        set: BTreeMap<String, u64>,
    },
    /// Missing packages of the host's system that `allow` lists, each with the programs that are needed of it.
    Packages { host: HostName, packages: BTreeMap<String, BTreeSet<String>> },
    /// The process runs and does not serve.
    NotReady { instance: InstanceId, says: String },
    /// The process runs and can't be probed.
    Unasked { instance: InstanceId, says: String },
    /// Files changed, and the process was not told to read them again.
    ReloadOwed { instance: InstanceId },
    /// It needs another certificate of this CA.
    Certificate { instance: InstanceId, ca: Name, flaw: CertificateFlaw },
    /// It is to trust these CAs in addition, or to stop trusting those; each by its subject.
    Trust { instance: InstanceId, added: Vec<String>, removed: Vec<String> },
    /// An interrupted run has replaced its certificate or its CAs, and has not seen that the process read them.
    CertificateUnread { instance: InstanceId },
    /// An interrupted run had switched it, and had not seen it healthy.
    Unproven { instance: InstanceId },
    /// The instance is held.
    Held { instance: InstanceId, held: Hold },
    /// The hold of a rollback is obsolete: something else is declared than what failed.
    Lapsed { instance: InstanceId, held: Hold },
    /// `esapply rollback`: the instance returns to its previous generation; `software` lists other versions, `NAME FROM
    /// -> TO`.
    GoesBack { instance: InstanceId, to: Digest, software: Vec<String> },
    /// The service is not healthy.
    NotHealthy { service: ServiceName, says: String },
    /// A setting of the service that an interrupted run left changed; it is restored. One that is `on_trial` stays if
    /// heartbeats arrive.
    UndoLeft {
        service: ServiceName,
        host: HostName,
        record: String,
        setting: Name,
        value: serde_json::Value,
        #[serde(skip_serializing_if = "std::ops::Not::not", default)]
        on_trial: bool,
    },
    /// A setting of a service, or of one instance, is not as declared, or not as a finished rollout should leave it.
    Setting {
        service: ServiceName,
        #[serde(skip_serializing_if = "Option::is_none", default)]
        instance: Option<InstanceId>,
        setting: Name,
        observed: serde_json::Value,
        repair: serde_json::Value,
    },
    /// The service uses another value than the declared one, from a source that it prefers to its file.
    Overridden(Box<Override>),
    /// Left by an interrupted run.
    Debris { host: HostName, paths: Vec<String> },
    /// Files of es_cluster whose owner or mode gives other users of the host too many rights.
    Unprotected { host: HostName, paths: Vec<String> },
    /// A removed instance. `drained` says that its data has been moved away.
    Leaving { instance: InstanceId, service: ServiceName, running: bool, drained: bool },
    /// An undeclared instance that did not record enough to be removed.
    Orphan { host: HostName, role: String, running: bool },
    /// Leftover data of an undeclared role.
    Kept { host: HostName, role: String },
}

/// Where a difference comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum Origin {
    /// The declaration changed since the file was written.
    Declared,
    /// The file was edited on the host since it was written.
    Host,
    /// Both.
    Both,
}

/// What is wrong with a supervisor.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum SupervisorChange {
    /// It does not run.
    Down,
    /// Its configuration on disk differs.
    Config,
    /// It still runs, and another one is declared.
    Superseded,
}

/// A unified diff of one file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct FileDiff {
    /// The instance that the file belongs to.
    pub instance: InstanceId,
    /// Its path.
    pub path: String,
    /// The diff; `None` when it is masked (secret) or the old text was not available.
    pub text: Option<Arc<str>>,
}

/// Everything that differs, host by host, then service by service, and the unified diffs of files. For a host that
/// could not be observed, and for a held instance, that is the only difference.
pub fn diff(platform: &Platform, inventory: &Inventory) -> (Vec<Change>, Vec<FileDiff>) {
    let (mut changes, mut diffs) = (Vec::new(), Vec::new());
    let by_host = platform.by_host();
    let mut texts = DiffCache::default();
    for host in platform.hosts.values() {
        let instances = by_host.get(&host.name).map_or(&[][..], Vec::as_slice);
        let before = changes.len();
        host::compare(platform, host, instances, inventory, &mut texts, &mut changes, &mut diffs);
        changes.iter_mut().skip(before).for_each(|change| accept(platform, change));
    }
    for service in platform.services.values() {
        settled::compare(platform, service, inventory, &mut changes);
    }
    if is_change_held_back(platform, &changes) {
        changes.retain(|change| !matches!(change, Change::Description { .. }));
    }
    (changes, diffs)
}

/// A change of versions in words. A version of earlier software names it.
pub fn version_change(module: &Name, from: &Version, to: &Version) -> String {
    if from.is_of_earlier_software() { format!("{from} -> {module} {to}") } else { format!("{module} {from} -> {to}") }
}

/// Whether an instance is held at its previous generation, or was stopped after the declared one had failed. Then the
/// declared files are not applied everywhere, and the hosts keep the description that they have.
pub fn is_change_held_back(platform: &Platform, changes: &[Change]) -> bool {
    changes.iter().any(|change| {
        let Change::Held { instance, held } = change else { return false };
        held.what == HoldKind::RolledBack
            || platform.declared.get(instance).is_some_and(|declared| held.has_failed(declared.content_generation))
    })
}

/// An edit by hand that `accept` lists is left as it is. When the instance changes for another reason the edit is
/// reported again, because the next generation would overwrite it.
fn accept(platform: &Platform, change: &mut Change) {
    let Change::File { instance, path, by_hand: true, .. } = change else { return };
    let accepted = platform.accepted.get(instance).and_then(|files| files.get(path));
    if let Some(acceptance) = accepted.cloned() {
        *change = Change::Accepted { instance: instance.clone(), path: path.clone(), acceptance };
    }
}

impl Change {
    /// The host that it is about, when it is about one.
    pub fn host(&self) -> Option<&HostName> {
        match self {
            Self::Unobserved { host, .. }
            | Self::Unprepared { host, .. }
            | Self::Supervisor { host, .. }
            | Self::Boot { host, .. }
            | Self::Description { host, .. }
            | Self::UnwantedDescription { host }
            | Self::Kernel { host, .. }
            | Self::Packages { host, .. }
            | Self::SoftwareMissing { host, .. }
            | Self::SoftwareDamaged { host, .. }
            | Self::UndoLeft { host, .. }
            | Self::Debris { host, .. }
            | Self::Unprotected { host, .. }
            | Self::Kept { host, .. }
            | Self::Orphan { host, .. } => Some(host),
            _ => self.instance().map(|instance| &instance.host),
        }
    }

    /// The instance that it is about, when it is about one.
    pub fn instance(&self) -> Option<&InstanceId> {
        match self {
            Self::NewInstance { instance }
            | Self::File { instance, .. }
            | Self::Accepted { instance, .. }
            | Self::Mode { instance, .. }
            | Self::Software { instance, .. }
            | Self::DataMoves { instance, .. }
            | Self::MoveUnfinished { instance }
            | Self::OlderCopy { instance, .. }
            | Self::NotRunning { instance, .. }
            | Self::RestartPending { instance, .. }
            | Self::ProcessDefinition { instance }
            | Self::LauncherWaits { instance }
            | Self::Unsupervised { instance, .. }
            | Self::Stranger { instance, .. }
            | Self::OldUnit { instance, .. }
            | Self::OtherSupervisor { instance, .. }
            | Self::Unit { instance, .. }
            | Self::NotReady { instance, .. }
            | Self::Unasked { instance, .. }
            | Self::ReloadOwed { instance }
            | Self::Certificate { instance, .. }
            | Self::Trust { instance, .. }
            | Self::CertificateUnread { instance }
            | Self::Unproven { instance }
            | Self::Leaving { instance, .. }
            | Self::GoesBack { instance, .. }
            | Self::Lapsed { instance, .. }
            | Self::Held { instance, .. } => Some(instance),
            Self::Setting { instance, .. } => instance.as_ref(),
            Self::Overridden(found) => found.instance.as_ref(),
            Self::Unobserved { .. }
            | Self::Unprepared { .. }
            | Self::Supervisor { .. }
            | Self::Boot { .. }
            | Self::Description { .. }
            | Self::UnwantedDescription { .. }
            | Self::Kernel { .. }
            | Self::Packages { .. }
            | Self::SoftwareMissing { .. }
            | Self::SoftwareDamaged { .. }
            | Self::NotHealthy { .. }
            | Self::UndoLeft { .. }
            | Self::Debris { .. }
            | Self::Unprotected { .. }
            | Self::Kept { .. }
            | Self::Orphan { .. } => None,
        }
    }

    /// Whether it is only shown, and changes nothing.
    pub fn only_shown(&self) -> bool {
        if let Self::Overridden(found) = self {
            return found.accepted.is_some();
        }
        matches!(
            self,
            Self::Unobserved { .. }
                | Self::Held { .. }
                | Self::Accepted { .. }
                | Self::LauncherWaits { .. }
                | Self::OlderCopy { .. }
                | Self::NotHealthy { .. }
                | Self::Kept { .. }
                | Self::Orphan { .. }
        )
    }
}
