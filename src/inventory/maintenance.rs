//! How far `esapply maintain` has come on a host.

use super::{Inventory, printable};
use crate::model::HostName;
use serde::{Deserialize, Serialize};

/// Longest name or time that is shown, in characters.
const SHOWN: usize = 120;

/// The record of the last maintenance on a host (`run/maintenance.json`). It stays after the end: removing it from many
/// hosts could be interrupted, and would then look like a maintenance that has not reached them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MaintenanceRecord {
    /// One more than the highest number on any host when it began.
    pub number: u64,
    /// The command that continues it. Only the same words mean the same work.
    pub words: String,
    /// The operator who began it.
    pub by: String,
    /// When it began, RFC 3339.
    pub since: String,
    /// How far it has come on this host.
    #[serde(flatten)]
    pub stage: MaintenanceStage,
}

/// The stages of one host, in their order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "stage")]
pub enum MaintenanceStage {
    /// Its turn has not come.
    Waiting,
    /// Its instances may be stopped, and the command may run.
    Begun,
    /// The command has succeeded, or there is none.
    Patched {
        /// The boot id at that time. Any other one shows that the host has booted since.
        boot_id: String,
    },
    /// Its instances run again, and their services were healthy.
    Done,
}

impl MaintenanceStage {
    /// Whether instances of the host may be down for it.
    pub const fn is_under_way(&self) -> bool {
        matches!(self, Self::Begun | Self::Patched { .. })
    }
}

/// A maintenance that some hosts have not finished.
#[derive(Debug, Clone)]
pub struct UnfinishedMaintenance<'a> {
    /// The record of the newest one.
    pub record: &'a MaintenanceRecord,
    /// The hosts that are not done, with their records.
    pub hosts: Vec<(&'a HostName, &'a MaintenanceRecord)>,
}

impl Inventory {
    /// The records of all observed hosts.
    pub fn maintenance_records(&self) -> impl Iterator<Item = (&HostName, &MaintenanceRecord)> {
        self.hosts.iter().filter_map(|(name, host)| Some((name, host.seen()?.maintenance.as_ref()?)))
    }

    /// The unfinished maintenance, as far as the observed hosts know.
    pub fn unfinished_maintenance(&self) -> Option<UnfinishedMaintenance<'_>> {
        let hosts: Vec<_> =
            self.maintenance_records().filter(|(_, record)| record.stage != MaintenanceStage::Done).collect();
        let record = hosts.iter().map(|(_, record)| *record).max_by_key(|record| record.number)?;
        Some(UnfinishedMaintenance { record, hosts })
    }
}

impl UnfinishedMaintenance<'_> {
    /// Who began it, and what is left; safe for a terminal.
    pub fn state(&self) -> String {
        let (by, since) = (printable(&self.record.by, SHOWN), printable(&self.record.since, SHOWN));
        let left = match self.hosts.as_slice() {
            [(host, _)] => format!("{host} is"),
            hosts => format!("{} hosts are", hosts.len()),
        };
        let mut under_way = self.hosts.iter().filter(|(_, record)| record.stage.is_under_way());
        let stopped = under_way.next().map(|(host, _)| {
            let others = if under_way.next().is_some() { " and others" } else { "" };
            format!(", and instances on {host}{others} may be stopped")
        });
        format!("a maintenance is unfinished: {by} began it at {since}, {left} left{}", stopped.unwrap_or_default())
    }

    /// The two commands that end it; safe for a terminal.
    pub fn ways_out(&self) -> String {
        let words = printable(&self.record.words, MaintenanceRecord::LONGEST_WORDS);
        format!("give it up with `esapply maintain --abandon`, or continue it with `{words}`")
    }
}

impl MaintenanceRecord {
    /// Longest command line, in bytes. It is also in the claim of each lock, of which hosts read 4096 bytes.
    pub const LONGEST_WORDS: usize = 1800;
}
