//! What differs at one instance: its files, its software, its process.

use super::text::DiffCache;
use super::{Change, FileDiff, Origin, TlsDifference};
use crate::desired::{
    DesiredFile, DesiredHost, FilePlace, Instance, LAUNCHER, Software, UNIT_FOLDER, definition, marks_phase,
};
use crate::inventory::{
    Difference, FileObservation, HoldKind, HostObservation, InstanceObservation, Inventory, ProcessObservation,
    Running, difference, printable, version_in, version_of,
};
use crate::model::{Digest, Name, OnChange, SupervisorKind, Version};
use crate::settings::SettingChange;
use std::collections::BTreeMap;

/// Files of a generation that define the process.
const PROCESS_FILES: [&str; 3] = [LAUNCHER, SupervisorKind::Supervisord.entry(), SupervisorKind::Systemd.entry()];

/// Most characters of a setting's value that are shown.
const LONGEST_VALUE: usize = 80;

/// Files that are written with every generation and never part of it.
const RECORDS: [&str; 5] = ["es_cluster.folders", "manifest", "restart-generation", "secrets", "software"];

/// Compares one instance with its observation.
pub(super) fn compare(
    host: &DesiredHost,
    declared: &Instance,
    observed_host: &HostObservation,
    inventory: &Inventory,
    texts: &mut DiffCache,
    changes: &mut Vec<Change>,
    diffs: &mut Vec<FileDiff>,
) {
    let id = &declared.id;
    let nothing = InstanceObservation::default();
    let observed = observed_host.instances.get(id.role.as_str()).unwrap_or(&nothing);
    let held = observed.held.as_ref().filter(|held| held.holds(declared.content_generation));
    if let Some(held) = held {
        changes.push(Change::Held { instance: id.clone(), held: held.clone() });
        let target = held.to.filter(|_| held.what == HoldKind::RolledBack);
        if let Some(to) = target {
            rolled_back(declared, observed, to, inventory, changes);
            if observed.tls_in_use().is_some() {
                certificates(declared, observed, inventory, changes);
            }
        }
        return;
    }
    changes.extend(observed.held.clone().map(|held| Change::Lapsed { instance: id.clone(), held }));
    let stranger = matches!(&observed.process, ProcessObservation::Running(running) if running.stranger);
    if observed.current.is_none() {
        // A hand-started process is reported as a takeover, and not as a new instance.
        changes.extend((!stranger).then(|| Change::NewInstance { instance: id.clone() }));
    } else {
        let before = changes.len();
        software(host, declared, observed, changes);
        files(declared, observed, texts, changes, diffs);
        if changes.len() == before && observed.current_restart != Some(declared.restart_generation) {
            changes.push(Change::ProcessDefinition { instance: id.clone() });
        } else if changes.len() == before && observed.current != Some(declared.content_generation) {
            changes.push(Change::LauncherWaits { instance: id.clone() });
        }
    }
    data(declared, observed, observed_host, changes);
    unit(declared, observed_host, changes);
    certificates(declared, observed, inventory, changes);
    process(declared, observed, inventory, changes);
    if let Some(unit) = observed.old_unit().filter(|unit| unit.may_start) {
        let (unit, path) = (unit.name.clone(), format!("{UNIT_FOLDER}/{}", unit.name));
        changes.push(Change::OldUnit { instance: id.clone(), unit, path });
    }
    let to = host.supervisor.kind();
    if let ProcessObservation::Running(running) = &observed.process
        && let Some(from) = running.supervised.filter(|from| *from != to)
    {
        changes.push(Change::OtherSupervisor { instance: id.clone(), from, to });
    }
    if observed.on_trial {
        changes.push(Change::Unproven { instance: id.clone() });
    }
}

fn certificates(declared: &Instance, observed: &InstanceObservation, inventory: &Inventory, changes: &mut Vec<Change>) {
    if let Some(difference) = inventory.observed_at.and_then(|now| TlsDifference::of(declared, Some(observed), now)) {
        difference.list(declared, changes);
    }
}

/// Data that has to move, and earlier copies of it.
fn data(
    declared: &Instance,
    observed: &InstanceObservation,
    observed_host: &HostObservation,
    changes: &mut Vec<Change>,
) {
    let id = &declared.id;
    if observed.moving {
        changes.push(Change::MoveUnfinished { instance: id.clone() });
    }
    let copies =
        observed_host.facts.copies.get(id.role.as_str()).into_iter().flatten().filter(|_| !declared.disks.refill);
    changes.extend(copies.map(|copy| Change::DataMoves {
        instance: id.clone(),
        from: copy.from.clone(),
        to: copy.to.clone(),
        bytes: copy.size,
    }));
    let older = observed.older.iter().map(|folder| printable(folder, LONGEST_VALUE));
    changes.extend(older.map(|folder| Change::OlderCopy { instance: id.clone(), folder }));
}

/// The unit outside the prefix, a copy of the one in the generation. An undeclared one that may not be removed is left.
fn unit(declared: &Instance, observed_host: &HostObservation, changes: &mut Vec<Change>) {
    let entry = |file: &&DesiredFile| path_of(&file.place) == SupervisorKind::Systemd.entry();
    let to = declared.files.iter().find(entry).map(|file| file.sha256);
    let from = observed_host.init.units.get(&declared.unit).copied();
    if from != to && (to.is_some() || observed_host.may_write_units()) {
        let path = format!("{UNIT_FOLDER}/{}", declared.unit);
        changes.push(Change::Unit { instance: declared.id.clone(), path, from, to });
    }
}

/// What is left to do of an interrupted rollback, which is finished although the instance is held.
fn rolled_back(
    declared: &Instance,
    observed: &InstanceObservation,
    to: Digest,
    inventory: &Inventory,
    changes: &mut Vec<Change>,
) {
    let id = &declared.id;
    match &observed.process {
        ProcessObservation::Running(running) => {
            let recorded = observed.current_restart.unwrap_or(to);
            if observed.current != Some(to) || running.restart_generation != recorded {
                let (instance, running) = (id.clone(), running.restart_generation);
                changes.push(Change::RestartPending { instance, running, wanted: recorded });
            }
            serving(declared, running, inventory, changes);
        }
        ProcessObservation::Dead { .. } => changes.push(Change::NotRunning { instance: id.clone(), died: true }),
        ProcessObservation::Absent => changes.push(Change::NotRunning { instance: id.clone(), died: false }),
    }
}

fn process(declared: &Instance, observed: &InstanceObservation, inventory: &Inventory, changes: &mut Vec<Change>) {
    let id = &declared.id;
    let running = match &observed.process {
        ProcessObservation::Running(running) => running,
        ProcessObservation::Dead { .. } => {
            changes.push(Change::NotRunning { instance: id.clone(), died: true });
            return;
        }
        ProcessObservation::Absent => {
            if observed.current.is_some() {
                changes.push(Change::NotRunning { instance: id.clone(), died: false });
            }
            return;
        }
    };
    if observed.current_restart == Some(declared.restart_generation)
        && running.restart_generation != declared.restart_generation
    {
        changes.push(Change::RestartPending {
            instance: id.clone(),
            running: running.restart_generation,
            wanted: declared.restart_generation,
        });
    }
    if running.reload_owed {
        changes.push(Change::ReloadOwed { instance: id.clone() });
    }
    serving(declared, running, inventory, changes);
}

/// Whether a running process has a supervisor and is ready.
fn serving(declared: &Instance, running: &Running, inventory: &Inventory, changes: &mut Vec<Change>) {
    let id = &declared.id;
    if running.stranger {
        // A hand-started process need not answer the probes of the instance, for its name or its version.
        let data = declared.adopts.as_ref().and_then(|adopts| adopts.data.clone());
        changes.push(Change::Stranger { instance: id.clone(), pid: running.pid, data });
        return;
    }
    if running.supervised.is_none() {
        changes.push(Change::Unsupervised { instance: id.clone(), pid: running.pid });
    }
    let ready = inventory.services.get(&declared.service).and_then(|service| service.ready.get(id));
    if let Some(verdict) = ready.filter(|verdict| !verdict.holds()) {
        let (instance, says) = (id.clone(), verdict.says.clone());
        changes.push(if verdict.is_unknown() {
            Change::Unasked { instance, says }
        } else {
            Change::NotReady { instance, says }
        });
    }
}

fn software(host: &DesiredHost, declared: &Instance, observed: &InstanceObservation, changes: &mut Vec<Change>) {
    for (software, old) in replaced(host, declared, observed) {
        let Ok(module) = Name::new(software.module.as_str()) else { continue };
        let from = old.and_then(|folder| version_of_software(declared, software, folder));
        changes.push(Change::Software { instance: declared.id.clone(), module, from, to: software.version.clone() });
    }
}

/// The version in a folder of the same software, or of the earlier software that the instance's own continues.
fn version_of_software(declared: &Instance, software: &Software, folder: &String) -> Option<Version> {
    if software.module == declared.module.name.value {
        version_of(&declared.module, std::slice::from_ref(folder))
    } else {
        version_in(software.module.as_str(), folder)
    }
}

/// Declared software that the current generation does not use, with the folder that it uses instead.
fn replaced<'a>(
    host: &'a DesiredHost,
    declared: &'a Instance,
    observed: &'a InstanceObservation,
) -> impl Iterator<Item = (&'a Software, Option<&'a String>)> {
    let unknown = observed.software.is_empty();
    let folders = declared.software.iter().filter(move |folder| !unknown && !observed.software.contains(folder));
    folders.filter_map(|folder| host.software.get(folder)).map(|software| {
        let same = |old: &&String| version_of_software(declared, software, old).is_some();
        (software.as_ref(), observed.software.iter().find(same))
    })
}

fn files(
    declared: &Instance,
    observed: &InstanceObservation,
    texts: &mut DiffCache,
    changes: &mut Vec<Change>,
    diffs: &mut Vec<FileDiff>,
) {
    let from = changes.len();
    let id = &declared.id;
    let marks = |path: &str| marks_phase(&declared.module, path);
    let same_generation = observed.current == Some(declared.content_generation);
    let recorded = same_generation && observed.current_restart == Some(declared.restart_generation);
    let by_path: BTreeMap<&str, &DesiredFile> =
        declared.files.iter().map(|file| (path_of(&file.place), file)).collect();
    for (path, file) in &by_path {
        let old = observed.files.get(*path);
        let process_file = PROCESS_FILES.contains(path) && !same_generation;
        let in_generation = matches!(file.place, FilePlace::Generation(_));
        let (unnoticed, settings) = match difference(declared, file, observed) {
            Difference::Nothing => (file.on_change == OnChange::Restart, Vec::new()),
            Difference::Settings(settings) => (false, settings.into_iter().map(shown).collect()),
            Difference::Something => (false, Vec::new()),
        };
        match old {
            Some(old) if file.is_same_on_host(old.sha256, old.content.as_deref()) => {
                if old.mode != file.mode && !file.identity {
                    let (instance, path) = (id.clone(), (*path).to_owned());
                    changes.push(Change::Mode { instance, path, from: old.mode, to: file.mode });
                }
                continue;
            }
            // A file that only marks the phase of a version change is no difference by itself.
            _ if !same_generation && marks(path) => continue,
            // An entry of the same supervisor starts the same process.
            Some(_) if process_file && *path != LAUNCHER => continue,
            _ if process_file && !definition_differs(declared, observed, file, old) => continue,
            _ if process_file => {
                let change = Change::ProcessDefinition { instance: id.clone() };
                if !changes[from..].contains(&change) {
                    changes.push(change);
                }
            }
            _ => changes.push(Change::File {
                instance: id.clone(),
                path: (*path).to_owned(),
                on_change: if unnoticed { OnChange::Nothing } else { file.on_change },
                settings,
                from: old.map(|old| old.sha256),
                to: Some(file.sha256),
                by_hand: recorded || (same_generation && in_generation),
                origin: origin(observed, path, file, recorded || (same_generation && in_generation)),
            }),
        }
        let old_text = match old {
            Some(old) => old.content.as_deref(),
            None => Some(""),
        };
        let text = old_text.filter(|_| !file.secret).and_then(|old| texts.unified(path, old, file));
        diffs.push(FileDiff { instance: id.clone(), path: (*path).to_owned(), text });
    }
    gone(declared, observed, &by_path, changes);
}

/// Where the difference of a file comes from, by what was written last.
fn origin(observed: &InstanceObservation, path: &str, file: &DesiredFile, by_hand: bool) -> Option<Origin> {
    if by_hand {
        return Some(Origin::Host);
    }
    // Placed files are in no manifest.
    if observed.applied.is_empty() || matches!(file.place, FilePlace::Absolute(_)) {
        return None;
    }
    let (written, is) = (observed.applied.get(path), observed.files.get(path).map(|old| old.sha256));
    match (written != Some(&file.sha256), written.copied() != is) {
        (true, true) => Some(Origin::Both),
        (true, false) => Some(Origin::Declared),
        (false, true) => Some(Origin::Host),
        (false, false) => None,
    }
}

/// Files of the current generation that are not declared.
fn gone(
    declared: &Instance,
    observed: &InstanceObservation,
    by_path: &BTreeMap<&str, &DesiredFile>,
    changes: &mut Vec<Change>,
) {
    let kept = |path: &str| {
        by_path.contains_key(path)
            || RECORDS.contains(&path)
            || PROCESS_FILES.contains(&path)
            || declared.module.service_owned.iter().any(|owned| owned == path)
    };
    let same_generation = observed.current == Some(declared.content_generation);
    let gone =
        |path: &str| !kept(path) && !path.starts_with('/') && (same_generation || !marks_phase(&declared.module, path));
    for (path, old) in observed.files.iter().filter(|(path, _)| gone(path)) {
        changes.push(Change::File {
            instance: declared.id.clone(),
            path: path.clone(),
            on_change: OnChange::Nothing,
            settings: Vec::new(),
            from: Some(old.sha256),
            to: None,
            by_hand: same_generation,
            origin: None,
        });
    }
}

/// Whether the launcher runs another process, apart from the names of the software folders in it.
fn definition_differs(
    declared: &Instance,
    observed: &InstanceObservation,
    file: &DesiredFile,
    old: Option<&FileObservation>,
) -> bool {
    let Some(old) = old.and_then(|old| old.content.as_deref()) else {
        // Its text is not known: the software explains it, or else the definition does.
        return *observed.software == *declared.software;
    };
    let mut text = definition(old);
    for (old, new) in observed.software.iter().zip(declared.software.iter()) {
        text = text.replace(old, new);
    }
    text != definition(&file.content)
}

/// A setting as a plan may show it. Its earlier value comes from a host and is not trusted.
fn shown(change: SettingChange) -> SettingChange {
    let short = |value: Option<String>| value.map(|value| printable(&value, LONGEST_VALUE));
    SettingChange { name: printable(&change.name, LONGEST_VALUE), from: short(change.from), to: short(change.to) }
}

fn path_of(place: &FilePlace) -> &str {
    match place {
        FilePlace::Generation(path) | FilePlace::Absolute(path) => path,
    }
}
