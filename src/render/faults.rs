//! The faults of a service in `esplan status`.

use super::style::{Style, Tone};
use crate::inventory::{ServiceObservation, Verdict, printable};
use crate::model::{FaultRule, Module};
use serde::Serialize;

/// Longest message, in characters: it has the service's own reasons.
const LONGEST: usize = 2000;

/// A fault that a service has, or that could not be read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct FaultStatus {
    /// Its name in the module.
    pub fault: String,
    /// Whether the service counts as healthy with it.
    pub healthy: bool,
    /// What has it and why, or why that is not known.
    pub says: String,
    /// What to do about it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub help: Option<String>,
    /// Whether it could not be read.
    #[serde(skip)]
    pub(super) is_unread: bool,
}

/// The faults in the order of the module. A service that fails its gate may answer nothing, which its verdict says already.
pub(super) fn fault_statuses(module: &Module, observed: &ServiceObservation) -> Vec<FaultStatus> {
    let passes_gate = observed.healthy.as_ref().is_some_and(Verdict::holds);
    let status = |rule: &FaultRule| {
        let (says, healthy, help) = match observed.faults.get(&rule.name)? {
            Ok(says) => (says, !rule.unhealthy, rule.help.clone()),
            Err(why) if rule.needs_answer => (why, false, None),
            Err(why) if passes_gate => (why, true, None),
            Err(_) => return None,
        };
        Some(FaultStatus {
            fault: rule.name.to_string(),
            healthy,
            says: printable(says, LONGEST),
            help,
            is_unread: observed.faults.get(&rule.name)?.is_err(),
        })
    };
    module.faults.iter().filter_map(status).collect()
}

impl FaultStatus {
    /// Its lines below the verdict of its service.
    pub(super) fn text(&self, style: Style) -> String {
        let name = style.paint(if self.healthy { Tone::Changed } else { Tone::Bad }, &self.fault);
        let help = self.help.as_ref().map_or_default(|help| format!("    help: {help}\n"));
        format!("  {name}: {}\n{help}", self.says)
    }
}
