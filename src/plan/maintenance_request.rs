//! What `esapply maintain` is asked to do.

use crate::model::sh_word;
use std::collections::BTreeSet;
use std::time::Duration;

/// The command line of `esapply maintain`.
#[derive(Debug, Clone)]
pub struct MaintenanceRequest {
    /// The work on each host; `None` to abandon an unfinished maintenance.
    pub work: Option<MaintenanceWork>,
    /// The maintenance of an earlier plan of the same command. If another run has finished that since, nothing is left to do.
    pub number: Option<u64>,
    /// The boot id of the machine that es_cluster runs on, if its system has one.
    pub controller_boot_id: Option<String>,
    /// How long the command is waited for on each host.
    pub command_within: Duration,
    /// How long each host may take to boot.
    pub boot_within: Duration,
    /// Whether the run ends after the canary hosts, and leaves the maintenance unfinished.
    pub canary_only: bool,
}

/// The work on each host, while its instances are stopped.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MaintenanceWork {
    /// The targets, as they were typed.
    pub targets: BTreeSet<String>,
    /// The words of the command; empty if there is none.
    pub command: Vec<String>,
    /// Whether the host is rebooted after it.
    pub reboot: bool,
}

impl MaintenanceWork {
    /// The command line that asks for this work, ready to paste.
    pub fn words(&self) -> String {
        let targets: Vec<String> = self.targets.iter().map(|target| sh_word(target)).collect();
        let reboot = if self.reboot { " --reboot" } else { "" };
        let command = if self.command.is_empty() { String::new() } else { format!(" -- {}", self.command_line()) };
        format!("esapply maintain {}{reboot}{command}", targets.join(" "))
    }

    /// The command, as one types it into a shell.
    pub fn command_line(&self) -> String {
        self.command.iter().map(|word| sh_word(word)).collect::<Vec<_>>().join(" ")
    }
}
