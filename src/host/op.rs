//! The operations that change a host.

use super::tls::TlsWork;
use crate::desired::{Description, DesiredHost, Instance, Software};
use crate::inventory::{DestroyRecord, Hold, MaintenanceRecord, UndoRecord};
use crate::model::{Digest, RoleId};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

/// An operation on a host. All are idempotent: one that is repeated after a crash ends in the same state.
#[derive(Debug, Clone)]
#[expect(missing_docs, reason = "the line of a variant says what its fields are")]
pub enum Op {
    /// Makes the prefix with its folders and the user; removes these leftovers.
    Prepare { host: Arc<DesiredHost>, instances: Vec<Arc<Instance>>, debris: Vec<String> },
    /// Copies missing bundles to `install/`, and verifies them.
    Fetch { host: Arc<DesiredHost>, software: Arc<Software> },
    /// Unpacks software into a temporary folder, writes the manifest, and renames the folder. An existing damaged one
    /// is moved away when the new one is ready.
    Assemble { host: Arc<DesiredHost>, software: Arc<Software> },
    /// Writes all files of a generation into a temporary folder, and renames it. A damaged generation of the same name
    /// is replaced.
    Render { host: Arc<DesiredHost>, instance: Arc<Instance> },
    /// Writes the supervisor's configuration and starts it when it is down. Writes the script that starts the instances
    /// at boot.
    Supervise { host: Arc<DesiredHost> },
    /// Sets kernel settings: `set` now, and `keep` in the file for the next boot (no file when it is empty).
    Provide { host: Arc<DesiredHost>, keep: BTreeMap<String, u64>, set: BTreeMap<String, u64> },
    /// Installs packages with the host's package manager.
    Install { host: Arc<DesiredHost>, packages: BTreeMap<String, BTreeSet<String>> },
    /// Writes the platform's description in place of the one before; removes it from a host that is to carry none.
    Describe { host: Arc<DesiredHost>, description: Arc<Description> },
    /// Ends supervisord when the file does not declare it and no instance runs under it.
    Retire { host: Arc<DesiredHost> },
    /// Switches to a generation: writes files outside its folder, copies files that the service itself changes, renames
    /// `current`, and installs the systemd unit.
    Switch { host: Arc<DesiredHost>, instance: Arc<Instance>, to: Digest },
    /// Requests a clean stop, and waits for the end of the process. An error of kind `Stuck` when the limit passes.
    Stop { host: Arc<DesiredHost>, instance: Arc<Instance>, within: Duration },
    /// The same for a process without a supervisor, by pid, start time and boot id. A `stranger` (pid and start time)
    /// was started by hand and has no record: one is written first, if its command line is also still the planned one.
    /// One in the unit that its role names is stopped through that unit, and the unit is recorded as its way back.
    StopUnsupervised { host: Arc<DesiredHost>, instance: Arc<Instance>, within: Duration, stranger: Option<(u32, u64)> },
    /// Stops a unit of another program if it still runs, and masks it. Whether it is enabled does not change.
    MaskUnit { host: Arc<DesiredHost>, instance: Arc<Instance>, unit: String, within: Duration },
    /// Takes the current generation from a stopped instance, so that nothing starts it. Then unmasks and starts the unit.
    ReturnToUnit { host: Arc<DesiredHost>, instance: Arc<Instance>, unit: String },
    /// Starts the process; returns when its record is written.
    Start { host: Arc<DesiredHost>, instance: Arc<Instance>, first: bool },
    /// Records that the current generation was seen healthy, and that a very first start or an adoption is over.
    Accept { host: Arc<DesiredHost>, instance: Arc<Instance> },
    /// Sends the reload signal and records that it was sent.
    Reload { host: Arc<DesiredHost>, instance: Arc<Instance> },
    /// Works on the key and the certificates of an instance.
    Tls { host: Arc<DesiredHost>, instance: Arc<Instance>, work: TlsWork },
    /// Writes an undo record and syncs it.
    WriteUndo { host: Arc<DesiredHost>, name: String, record: UndoRecord },
    /// Removes an undo record.
    RemoveUndo { host: Arc<DesiredHost>, name: String },
    /// Writes or removes the hold of an instance.
    Hold { host: Arc<DesiredHost>, instance: Arc<Instance>, held: Option<Hold> },
    /// Removes generations beyond the newest 3, and software and artifacts that neither they nor `keep` use.
    Collect { host: Arc<DesiredHost>, keep: BTreeSet<String> },
    /// Records that the drain of a removed instance is finished.
    Drained { host: Arc<DesiredHost>, instance: Arc<Instance> },
    /// Deletes the configuration of a removed instance, its records, and its start at boot. Keeps its data.
    Withdraw { host: Arc<DesiredHost>, instance: Arc<Instance> },
    /// Deletes the data of a removed role.
    Purge { host: Arc<DesiredHost>, role: RoleId },
    /// Writes or removes the record that the platform is being destroyed.
    RecordDestroy { host: Arc<DesiredHost>, record: Option<DestroyRecord> },
    /// Ends the supervisor and removes everything that es_cluster made; with `purge_data` also data, logs and these
    /// folders outside the prefix. Fails while an instance runs. `roles` are those that are known on the host.
    Destroy { host: Arc<DesiredHost>, roles: BTreeSet<RoleId>, purge_data: bool, folders: Vec<String> },
    /// Writes or removes the record of a maintenance. The stage `Begun` forgets the command of an earlier turn.
    RecordMaintenance { host: Arc<DesiredHost>, record: Option<MaintenanceRecord> },
    /// Starts the operator's command, unless it was started in this turn. It goes on when the connection is lost.
    BeginCommand { host: Arc<DesiredHost>, words: Vec<String> },
    /// Begins a reboot, unless the host has another boot id by now.
    Reboot { host: Arc<DesiredHost>, boot_id: String },
    /// Appends one line to a journal below `log/history/` and syncs it.
    Record { host: Arc<DesiredHost>, run: String, line: String },
}

impl Op {
    /// The host of the operation.
    pub const fn host(&self) -> &Arc<DesiredHost> {
        match self {
            Self::Prepare { host, .. }
            | Self::Fetch { host, .. }
            | Self::Assemble { host, .. }
            | Self::Render { host, .. }
            | Self::Supervise { host }
            | Self::Provide { host, .. }
            | Self::Install { host, .. }
            | Self::Retire { host }
            | Self::Describe { host, .. }
            | Self::Switch { host, .. }
            | Self::Stop { host, .. }
            | Self::StopUnsupervised { host, .. }
            | Self::MaskUnit { host, .. }
            | Self::ReturnToUnit { host, .. }
            | Self::Start { host, .. }
            | Self::Accept { host, .. }
            | Self::Reload { host, .. }
            | Self::Tls { host, .. }
            | Self::WriteUndo { host, .. }
            | Self::RemoveUndo { host, .. }
            | Self::Hold { host, .. }
            | Self::Drained { host, .. }
            | Self::Withdraw { host, .. }
            | Self::Purge { host, .. }
            | Self::Collect { host, .. }
            | Self::RecordDestroy { host, .. }
            | Self::Destroy { host, .. }
            | Self::RecordMaintenance { host, .. }
            | Self::BeginCommand { host, .. }
            | Self::Reboot { host, .. }
            | Self::Record { host, .. } => host,
        }
    }
}
