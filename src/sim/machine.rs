//! The state of one simulated host: its disk and its processes.

use crate::certificates::Certificate;
use crate::desired::DescriptionRecord;
use crate::host::{Claim, SigningRequests};
use crate::inventory::{
    CLibrary, DestroyRecord, Hold, HoldKind, MaintenanceRecord, SoftwareObservation, TlsFiles, TlsObservation,
    UndoRecord,
};
use crate::model::{Digest, SupervisorKind};
use std::collections::{BTreeMap, BTreeSet};
use tokio::time::Instant;

/// A host.
#[derive(Debug, Clone, Default)]
pub struct SimMachine {
    /// The folder that es_cluster writes to.
    pub prefix: String,
    /// Its processor, as `uname -m` names it.
    pub processor: Option<String>,
    /// Its C library.
    pub c_library: Option<CLibrary>,
    /// The folders and the user exist.
    pub prepared: bool,
    /// Files in `install/`.
    pub artifacts: BTreeSet<String>,
    /// Software folders.
    pub software: BTreeMap<String, SoftwareObservation>,
    /// Instances by role.
    pub instances: BTreeMap<String, SimInstance>,
    /// The supervisor's pid.
    pub supervisor: Option<u32>,
    /// sha256 of the supervisor's configuration on disk.
    pub supervisor_config: Option<Digest>,
    /// Units outside the prefix by name.
    pub units: BTreeMap<String, Digest>,
    /// What starts the instances at boot: the unit's name, and sha256 of script and unit.
    pub boot: Option<(String, Digest, Digest)>,
    /// Kernel settings now.
    pub kernel: BTreeMap<String, u64>,
    /// Programs in the path.
    pub commands: BTreeMap<String, bool>,
    /// Kernel settings that a file keeps for the next boot.
    pub kept: Option<BTreeMap<String, u64>>,
    /// How often it was rebooted.
    pub reboots: u32,
    /// Undo records by file name.
    pub undo: BTreeMap<String, UndoRecord>,
    /// Removed roles whose data is kept.
    pub left_data: BTreeSet<String>,
    /// Their data by folder.
    pub(super) left_copies: BTreeMap<String, BTreeMap<String, Data>>,
    /// Content of the prefix that es_cluster did not make.
    pub others: BTreeSet<String>,
    /// The record that the platform is being destroyed.
    pub destroying: Option<DestroyRecord>,
    /// The record of its last maintenance.
    pub maintenance: Option<MaintenanceRecord>,
    /// The command of that maintenance.
    pub command: Option<SimCommand>,
    /// The platform's description.
    pub description: Option<DescriptionRecord>,
    /// Leftovers of interrupted operations.
    pub debris: BTreeSet<String>,
    /// Journals by run.
    pub history: BTreeMap<String, Vec<String>>,
    /// The holder of the lock, with a number that tells two claims apart.
    pub lock: Option<(u64, Claim)>,
}

/// The operator's command.
#[derive(Debug, Clone, Copy)]
pub struct SimCommand {
    /// When it ends; `None` when a boot has cut it off.
    pub ends: Option<Instant>,
    /// Its exit status.
    pub status: u8,
}

impl SimMachine {
    /// Tells this boot from all others, also from those of other hosts.
    pub fn boot_id(&self) -> String {
        format!("boot of {}{}", self.prefix, ".again".repeat(self.reboots as usize))
    }

    /// Keeps these kernel settings for the next boot, and sets those.
    pub(super) fn provide(&mut self, keep: &BTreeMap<String, u64>, set: &BTreeMap<String, u64>) {
        self.kept = Some(keep.clone()).filter(|keep| !keep.is_empty());
        self.kernel.extend(set.clone());
    }

    /// Installs packages. Returns what it wrote.
    pub(super) fn install(&mut self, packages: &BTreeMap<String, BTreeSet<String>>) -> Vec<String> {
        self.commands.extend(packages.values().flatten().map(|name| (name.clone(), true)));
        packages.keys().map(|package| format!("package {package}")).collect()
    }
}

/// The data of an instance in one folder.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Data {
    /// How often it was written.
    pub writes: u64,
    /// Whether it is an unfinished copy.
    pub is_partial: bool,
}

/// An instance.
#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each is a fact of its own")]
pub struct SimInstance {
    /// Complete generations, newest first.
    pub generations: Vec<Generation>,
    /// Where `current` points.
    pub current: Option<Digest>,
    /// Where `current` pointed before.
    pub previous: Option<Digest>,
    /// The generation that it was switched to and was not seen healthy at yet.
    pub trial: Option<Digest>,
    /// Files outside the generation, by absolute path: digest, mode, text.
    pub placed: BTreeMap<String, (Digest, u32, String)>,
    /// Its process.
    pub process: Option<SimProcess>,
    /// The record of a process that died.
    pub dead: Option<Digest>,
    /// The unit that ran it before its adoption.
    pub old_unit: Option<SimUnit>,
    /// A hold.
    pub held: Option<Hold>,
    /// Whether it has data.
    pub has_data: bool,
    /// Its data by folder.
    pub data: BTreeMap<String, Data>,
    /// A run was lost while its data was copied.
    pub moving: bool,
    /// A process was started with older or partial data.
    pub went_on_from_older: bool,
    /// Whether a finished drain was recorded.
    pub drained: bool,
    /// Whether files changed since the process read them.
    pub reload_owed: bool,
    /// Its certificates.
    pub tls: SimTls,
}

/// The folder `tls/ROLE` of an instance, and what its process has read.
#[derive(Debug, Clone, Default)]
pub struct SimTls {
    /// The files in place. Whether generations use them is worked out when they are observed.
    pub folder: Option<TlsObservation>,
    /// What its process has read, from that folder or from its generation.
    pub read: Option<TlsFiles>,
    pub(super) requests: SigningRequests,
    /// The prepared certificate, and the client certificate.
    pub(super) next: Option<(Vec<Certificate>, Option<Certificate>)>,
}

/// A unit of another program, which is enabled.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SimUnit {
    /// Its name.
    pub name: String,
    /// Whether it is masked.
    pub masked: bool,
    /// Whether it is recorded as the instance's way back.
    pub on_trial: bool,
    /// Whether it and es_cluster have both started a process on the data.
    pub ran_twice: bool,
}

/// A rendered generation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Generation {
    /// Its content generation, which names it.
    pub content: Digest,
    /// Its restart generation.
    pub restart: Digest,
    /// Its files by path: digest, mode, text.
    pub files: BTreeMap<String, (Digest, u32, String)>,
    /// Software folders that it uses, its own first.
    pub software: Vec<String>,
    /// The description of the instance that it was written for.
    pub about: String,
    /// The data folder that it names.
    pub data: String,
}

impl SimMachine {
    /// Records that nothing is left on an instance.
    pub(super) fn drained(&mut self, role: &str) {
        self.instances.entry(role.to_owned()).or_default().drained = true;
    }
}

/// The pid of the host's init.
pub(super) const INIT: u32 = 1;

/// The parent of processes that have lost their supervisor.
pub(super) const NOBODY: u32 = 0;

/// The parent of processes that were started by hand.
pub(super) const BY_HAND: u32 = 2;

impl Generation {
    /// The supervisor that runs it.
    pub fn supervisor(&self) -> SupervisorKind {
        let systemd = self.files.contains_key(SupervisorKind::Systemd.entry());
        if systemd { SupervisorKind::Systemd } else { SupervisorKind::Supervisord }
    }
}

/// A process.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SimProcess {
    /// Its pid.
    pub pid: u32,
    /// When it was started.
    pub started: Instant,
    /// The content generation that it runs.
    pub content: Digest,
    /// Its restart generation.
    pub restart: Digest,
    /// The supervisor's pid when it was started; [`INIT`] for one that systemd started.
    pub parent: u32,
    /// When it ends.
    pub ends: Option<Instant>,
}

impl SimMachine {
    /// Reboots, with these process ids for its supervisor and its instances.
    pub(super) fn reboot(&mut self, supervisor: u32, pids: &[u32]) {
        self.reboots += 1;
        if let Some(command) = &mut self.command {
            command.ends = command.ends.filter(|ends| *ends <= Instant::now());
        }
        let starts_at_boot = self.boot.is_some();
        let had_supervisor = self.supervisor.take().is_some();
        // The script starts the supervisor that was declared when it was written.
        self.supervisor = (starts_at_boot && had_supervisor).then_some(supervisor);
        for (instance, pid) in self.instances.values_mut().zip(pids) {
            instance.die();
            instance.start_old_unit(*pid);
            let stopped = instance.held.as_ref().is_some_and(|held| held.what == HoldKind::Stopped);
            let Some(generation) =
                instance.current.and_then(|current| instance.generation(&current)).filter(|_| !stopped)
            else {
                continue;
            };
            let parent = match generation.supervisor() {
                SupervisorKind::Systemd => Some(INIT),
                SupervisorKind::Supervisord => self.supervisor,
            };
            let Some(parent) = parent.filter(|_| starts_at_boot) else { continue };
            let (content, restart) = (generation.content, generation.restart);
            let process = SimProcess { pid: *pid, started: Instant::now(), content, restart, parent, ends: None };
            (instance.process, instance.dead, instance.reload_owed) = (Some(process), None, false);
            instance.write();
        }
    }
}

impl SimInstance {
    /// A generation by name.
    pub fn generation(&self, content: &Digest) -> Option<&Generation> {
        self.generations.iter().find(|generation| generation.content == *content)
    }

    /// Makes the running process one that was started by hand: es_cluster has written nothing here.
    pub fn start_by_hand(&mut self) {
        let Some(process) = &mut self.process else { return };
        let other = Digest::of(b"not started by es_cluster");
        (process.parent, process.content, process.restart) = (BY_HAND, other, other);
        let (process, placed) = (self.process, std::mem::take(&mut self.placed));
        *self = Self { process, placed, has_data: self.has_data, ..Self::default() };
    }

    /// The process dies and is not restarted.
    pub fn die(&mut self) {
        if let Some(process) = self.process.take() {
            self.dead = Some(process.restart);
        }
    }
}
