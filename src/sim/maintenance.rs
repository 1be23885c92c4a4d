//! The command and the reboot of a maintenance on a simulated host.

use super::host::SimHost;
use super::machine::SimCommand;
use super::trace::Effect;
use crate::host::{CommandProgress, CommandState};
use crate::inventory::{MaintenanceRecord, MaintenanceStage};
use std::time::Duration;
use tokio::time::Instant;

/// How long a command runs.
const COMMAND: Duration = Duration::from_secs(3);

impl SimHost {
    pub(super) fn record_maintenance(&self, record: Option<&MaintenanceRecord>) {
        self.cluster.by_hand(&self.name, |machine| {
            if record.is_some_and(|record| record.stage == MaintenanceStage::Begun) {
                machine.command = None;
            }
            machine.maintenance = record.cloned();
        });
    }

    /// Starts the command, unless it was started before.
    pub(super) fn begin_command(&self) {
        let mut world = self.cluster.world();
        let status = u8::from(world.faults.failing_command.contains(&self.name));
        if world.hosts.get(&self.name).is_some_and(|machine| machine.command.is_none()) {
            world.settled().note(Effect::Command { host: self.name.clone() });
            let command = SimCommand { ends: Some(Instant::now() + COMMAND), status };
            world.hosts.entry(self.name.clone()).or_default().command = Some(command);
        }
    }

    /// The state of the command. It prints one line when it ends.
    pub(super) fn follow_command(&self, from: u64) -> CommandProgress {
        let command = self.cluster.world().hosts.get(&self.name).and_then(|machine| machine.command);
        let state = match command {
            None => CommandState::NotBegun,
            Some(SimCommand { ends: None, .. }) => CommandState::CutOff,
            Some(SimCommand { ends: Some(ends), status }) if ends <= Instant::now() => CommandState::Ended(status),
            Some(_) => CommandState::Runs,
        };
        let printed = if matches!(state, CommandState::Ended(_)) && from == 0 { "patched\n" } else { "" };
        CommandProgress { state, printed: printed.to_owned(), left_out: 0, next: from + printed.len() as u64 }
    }

    /// Reboots, unless that boot is over.
    pub(super) fn reboot_from(&self, boot_id: &str) {
        let mut world = self.cluster.world();
        if world.hosts.get(&self.name).is_none_or(|machine| machine.boot_id() != boot_id) {
            return;
        }
        world.settled().note(Effect::Reboot { host: self.name.clone() });
        if world.faults.never_boots.contains(&self.name) {
            world.faults.unreachable.insert(self.name.clone(), Duration::ZERO);
        }
        world.hosts.entry(self.name.clone()).or_default().lock = None;
        drop(world);
        self.cluster.reboot(&self.name);
    }
}
