//! Finds out whether the running and the declared generation differ for the process. It compares the files on the host,
//! because earlier releases of es_cluster computed the hashes of generations in another way.

use super::{InstanceObservation, Inventory, Observation};
use crate::desired::{DesiredFile, FilePlace, Instance, LAUNCHER, Platform, definition, marks_phase};
use crate::model::{FileContent, OnChange, SupervisorKind};
use crate::settings::{self, SettingChange};
use std::collections::BTreeSet;

/// The difference between two versions of a file, as the process reads them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Difference {
    /// None that it notices: only comments, order and quotes, parameters that change without a restart, or addresses that it
    /// needs when it starts.
    Nothing,
    /// These settings.
    Settings(Vec<SettingChange>),
    /// Unknown: the settings can't be parsed, or the earlier text is not known.
    Something,
}

/// Compares a declared file with that of the current generation.
pub fn difference(declared: &Instance, file: &DesiredFile, observed: &InstanceObservation) -> Difference {
    let path = file.path();
    let Some(old) = observed.files.get(path) else { return Difference::Something };
    if file.is_same_on_host(old.sha256, old.content.as_deref()) {
        return Difference::Nothing;
    }
    // The file was edited on the host after the process had read it.
    if observed.applied.get(path).is_some_and(|written| *written != old.sha256) {
        let as_written = observed.applied.get(path) == Some(&file.sha256);
        return if as_written { Difference::Nothing } else { Difference::Something };
    }
    let Some(text) = old.content.as_deref().filter(|_| !file.secret) else { return Difference::Something };
    if path == LAUNCHER {
        let same = definition(text) == definition(&file.content);
        return if same { Difference::Nothing } else { Difference::Something };
    }
    let changes = file.settings.and_then(|known| settings::changes(known.format, text, &file.content).ok());
    let Some(mut changes) = changes else { return Difference::Something };
    changes.retain(|change| !waits_for_next_start(declared, path, change));
    if !changes.is_empty() && !declared.module.live.is_empty() {
        let live = declared.live_settings(path);
        changes.retain(|change| !live.contains(&change.name));
    }
    if changes.is_empty() { Difference::Nothing } else { Difference::Settings(changes) }
}

/// Whether a changed setting can wait for the next start: it has addresses that the process only needs then, or more of
/// those that it uses.
fn waits_for_next_start(declared: &Instance, path: &str, change: &SettingChange) -> bool {
    let Some(config) = &declared.module.free_config else { return false };
    let mut in_file = config.seeds.iter().filter(|seeds| seeds.file.as_ref().unwrap_or(&config.file) == path);
    let seeds = in_file.find(|seeds| seeds.keys.contains(&change.name));
    let (Some(seeds), Some(from), Some(to)) = (seeds, &change.from, &change.to) else { return false };
    !seeds.also_later || keeps_addresses(from, to)
}

/// Whether each address of a list is also in another one. In `a:2181,b:2181/path` the path belongs to all of them.
fn keeps_addresses(from: &str, to: &str) -> bool {
    let parts = |list: &str| -> (BTreeSet<String>, Option<String>) {
        let (addresses, path) = match list.split_once('/').filter(|_| !list.contains("://")) {
            Some((addresses, path)) => (addresses, Some(path.to_owned())),
            None => (list, None),
        };
        let addresses = addresses.split([',', ' ']).filter(|address| !address.is_empty());
        (addresses.map(str::to_owned).collect(), path)
    };
    let ((from, old_path), (to, new_path)) = (parts(from), parts(to));
    old_path == new_path && from.is_subset(&to)
}

/// Whether a process that was started from the current generation has read the same as from the declared one.
pub fn reads_the_same(declared: &Instance, observed: &InstanceObservation) -> bool {
    if observed.current == Some(declared.content_generation) {
        return true;
    }
    let restarts = |file: &&DesiredFile| file.on_change == OnChange::Restart;
    *observed.software == *declared.software
        && declared
            .files
            .iter()
            .filter(restarts)
            .all(|file| difference(declared, file, observed) == Difference::Nothing)
        && observed.files.keys().all(|path| !would_be_missed(declared, path))
}

/// Whether the process may have read a file of the current generation that is not declared.
fn would_be_missed(declared: &Instance, path: &str) -> bool {
    let entries = [SupervisorKind::Supervisord.entry(), SupervisorKind::Systemd.entry()];
    if path.starts_with('/') || entries.contains(&path) || marks_phase(&declared.module, path) {
        return false;
    }
    let is_declared = |file: &DesiredFile| matches!(&file.place, FilePlace::Generation(known) if known == path);
    let from = declared.module.files.iter().find(|spec| {
        let name = spec.path.0.value.as_str();
        let inside = matches!(spec.content, FileContent::Given(_) | FileContent::ScheduledJobs)
            && path.strip_prefix(name).is_some_and(|rest| rest.starts_with('/'));
        name == path || inside
    });
    !declared.files.iter().any(is_declared) && from.is_none_or(|spec| spec.on_change == OnChange::Restart)
}

impl Instance {
    /// Uses the recorded restart generation of its host if the process has read the same: so a new release that
    /// computes the hash in another way restarts nothing.
    pub fn keep_recorded_restart_generation(&mut self, observed: &InstanceObservation) {
        let Some(recorded) = observed.current_restart.filter(|recorded| *recorded != self.restart_generation) else {
            return;
        };
        if reads_the_same(self, observed) {
            self.restart_generation = recorded;
        }
    }
}

impl Platform {
    /// [`Instance::keep_recorded_restart_generation`] for all instances.
    pub(super) fn keep_recorded_restart_generations(mut self, inventory: &Inventory) -> Self {
        for instance in self.declared.values_mut() {
            let host = inventory.hosts.get(&instance.id.host).and_then(Observation::seen);
            if let Some(observed) = host.and_then(|host| host.instances.get(instance.id.role.as_str())) {
                instance.keep_recorded_restart_generation(observed);
            }
        }
        self
    }
}
