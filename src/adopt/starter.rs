//! What has started a process, and as which user.

use crate::import::quoted;
use crate::inventory::{FoundProcess, printable};
use crate::model::Cluster;

/// Programs that only start another one and wait for it.
const WRAPPERS: &[&str] = &["sh", "bash", "dash", "busybox", "su", "sudo", "runuser", "nohup", "timeout"];
/// Units that start any command of the operator, and have no main process afterwards.
const SHARED_UNITS: &[&str] = &["rc-local.service", "cloud-final.service"];

pub(super) fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

pub(super) fn is_wrapper(program: &str) -> bool {
    WRAPPERS.contains(&file_name(program))
}

/// The unit that is there for this process alone, so that it may be stopped and masked. Any other unit gets a note.
pub(super) fn unit(found: &FoundProcess, notes: &mut Vec<String>) -> Option<String> {
    let unit = found.unit.as_ref()?;
    let is_name = unit.starts_with(|c: char| c.is_ascii_alphanumeric())
        && unit.chars().all(|c| c.is_ascii_alphanumeric() || "@._-:".contains(c));
    let runs_another = found.unit_program.as_ref().is_some_and(|main| *main != found.exe && !is_wrapper(main));
    if is_name && !found.is_user_unit && !runs_another && !SHARED_UNITS.contains(&unit.as_str()) {
        return Some(unit.clone());
    }
    let unit = printable(unit, 80);
    notes.push(format!(
        "it was started by {unit}, which es_cluster will not stop: make sure that nothing starts it again"
    ));
    None
}

/// The line `run-as`, if the process has another user or group than the services of the platform.
pub(super) fn run_as(found: &FoundProcess, cluster: &Cluster, notes: &mut Vec<String>) -> Option<String> {
    let user = found.user.as_str();
    let is_usual = match &cluster.user {
        Some(usual) => usual == user && !cluster.has_user_per_service,
        None => found.user_is_login || user == "root",
    };
    if user.is_empty() || (is_usual && (found.group.is_none() || user == "root")) {
        return None;
    }
    if user == "root" || !is_account_name(user) || !found.group.as_deref().is_none_or(is_account_name) {
        let group = found.group.as_ref().map(|group| format!(" in the group {}", printable(group, 40)));
        notes.push(format!(
            "it runs as {}{}, which `run-as` can't name: give its data to another user, and declare that one",
            printable(user, 40),
            group.unwrap_or_default()
        ));
        return None;
    }
    let group = found.group.as_ref().map(|group| format!(" group={}", quoted(group)));
    Some(format!("run-as {}{}", quoted(user), group.unwrap_or_default()))
}

fn is_account_name(name: &str) -> bool {
    name.starts_with(|c: char| c.is_ascii_lowercase() || c == '_')
        && name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || matches!(c, '_' | '-'))
}
