//! Reads the part of a host's answer about instances and their processes.

use super::answer::{BadAnswer, Section};
use super::folders::below;
use super::stat::Stat;
use super::{
    Extract, FileObservation, Hold, HostObservation, InstanceObservation, Previous, ProcessObservation, Running,
    TlsObservation,
};
use crate::desired::{DesiredHost, FilePlace, Instance};
use crate::model::{Digest, Name, OnChange, SupervisorKind, is_name, slow};
use std::collections::{BTreeMap, BTreeSet};

/// Clock ticks of `/proc` in a second: a constant of the Linux ABI on x86 and ARM.
pub(super) const TICKS: u64 = 100;
/// Files that are written with every generation and describe it.
const RECORDS: [&str; 6] =
    ["es_cluster.folders", "about.json", "manifest", "restart-generation", "secrets", "software"];
/// Most files with secrets in an answer.
const SEALED: usize = 256;
/// The folder in a generation with the files for other folders.
const PLACED: &str = ".placed/";

/// The contents of an answer, by role. [`instance`] combines them.
#[derive(Debug, Default)]
pub(super) struct HostRecords {
    /// Seconds since the machine was started.
    pub(super) uptime: u64,
    /// Numeric ids of the users that roles declare, by `USER` or `USER:GROUP`.
    pub(super) accounts: BTreeMap<String, u32>,
    /// Numeric ids of the users of current generations, by role.
    pub(super) users: BTreeMap<String, u32>,
    /// Roles whose folders were being given to another user when a run ended.
    pub(super) handing: BTreeSet<String>,
    /// Regular files by path below the prefix.
    pub(super) files: BTreeMap<String, FileObservation>,
    /// Holds by role.
    pub(super) held: BTreeMap<String, Hold>,
    /// Files that a reload reads, in the generation of the last reload, by role.
    pub(super) reloaded: BTreeMap<String, BTreeMap<String, Digest>>,
    /// The manifest of the current generation, if it is not the declared one, by role.
    pub(super) applied: BTreeMap<String, BTreeMap<String, Digest>>,
    /// Extracts of files of the current generation, by role and path.
    pub(super) extracts: BTreeMap<String, BTreeMap<String, Extract>>,
    /// `about.json` of the current generation, if the instance or the generation is not declared, by role.
    pub(super) about: BTreeMap<String, String>,
    /// `about.json` of the previous generation, if the module has parameters that need no restart, by role.
    pub(super) earlier: BTreeMap<String, String>,
    /// The folders `tls/ROLE`, by role.
    pub(super) tls: BTreeMap<String, TlsObservation>,
    /// Folders of parts of their data, by role and parameter.
    parts: BTreeMap<String, BTreeMap<Name, String>>,
    /// Roles with an interrupted copy of data to other folders.
    moving: BTreeSet<String>,
    /// Folders with earlier copies of their data.
    older: BTreeMap<String, Vec<String>>,
    /// Roles that were drained completely.
    drained: BTreeSet<String>,
    /// Roles with data and without an instance.
    pub(super) kept: BTreeSet<String>,
    /// Restarts of processes that keep ending, by role.
    pub(super) crash_loops: BTreeMap<String, u32>,
    /// Roles that have a folder.
    pub(super) roles: BTreeSet<String>,
    generations: BTreeMap<String, Vec<Digest>>,
    current: BTreeMap<String, Digest>,
    restart: BTreeMap<String, Digest>,
    uses: BTreeMap<String, Vec<String>>,
    previous: BTreeMap<String, Digest>,
    /// Roles whose previous generation is one of a phase.
    phased: BTreeSet<String>,
    used: BTreeMap<String, Vec<String>>,
    /// Restart generations of previous generations.
    restarted: BTreeMap<String, Digest>,
    trial: BTreeMap<String, Digest>,
    data: BTreeSet<String>,
    /// Written files with secrets, by path: the digest of their bytes, and the keyed digest.
    sealed: BTreeMap<String, (Digest, Digest)>,
    processes: BTreeMap<String, ProcessRecord>,
    kernel: BTreeMap<String, Kernel>,
    /// Control groups by role.
    groups: BTreeMap<String, Vec<String>>,
}

/// `run/<role>.proc`.
#[derive(Debug, Default)]
struct ProcessRecord {
    pid: Option<u32>,
    start_time: Option<u64>,
    boot_id: String,
    restart_generation: Option<Digest>,
}

/// The kernel's information about a process id.
#[derive(Debug)]
pub(super) struct Kernel {
    state: char,
    parent: u32,
    pub(super) start_time: u64,
}

impl Kernel {
    /// Whether it is not a zombie.
    pub(super) const fn lives(&self) -> bool {
        !matches!(self.state, 'Z' | 'X' | 'x')
    }
}

impl HostRecords {
    /// Reads the lines about instances.
    pub(super) fn take(&mut self, section: &Section<'_>) -> Result<(), BadAnswer> {
        for line in &section.lines {
            let (key, rest) = line.split_once(' ').ok_or_else(|| section.garbage(line))?;
            let (role, value) = rest.split_once(' ').unwrap_or((rest, ""));
            if !is_name(role) {
                // Other folders in `data/` are not ours.
                if key == "kept" {
                    continue;
                }
                return Err(section.garbage(line));
            }
            let role = role.to_owned();
            let digest = || Digest::parse(value).map_err(|_| section.garbage(line));
            match key {
                "role" => _ = self.roles.insert(role),
                // A link to another folder counts as no current generation.
                "current" => _ = Digest::parse(value).map(|digest| self.current.insert(role, digest)),
                "restart" => _ = self.restart.insert(role, digest()?),
                "restarted" => _ = self.restarted.insert(role, digest()?),
                "uses" if !value.is_empty() => self.uses.entry(role).or_default().push(value.to_owned()),
                "previous" => _ = Digest::parse(value).map(|digest| self.previous.insert(role, digest)),
                "trial" => _ = Digest::parse(value).map(|digest| self.trial.insert(role, digest)),
                "phased" => _ = self.phased.insert(role),
                "used" if !value.is_empty() => self.used.entry(role).or_default().push(value.to_owned()),
                "uses" | "used" => {}
                "data" => _ = self.data.insert(role),
                "kept" => _ = self.kept.insert(role),
                "part" => {
                    let (name, folder) = value.split_once(' ').ok_or_else(|| section.garbage(line))?;
                    let name = Name::new(name).map_err(|_| section.garbage(line))?;
                    self.parts.entry(role).or_default().insert(name, folder.to_owned());
                }
                "crashes" => _ = self.crash_loops.insert(role, value.parse().map_err(|_| section.garbage(line))?),
                "owner" => _ = self.users.insert(role, value.parse().map_err(|_| section.garbage(line))?),
                "handing" => _ = self.handing.insert(role),
                "moving" => _ = self.moving.insert(role),
                "older" if value.starts_with('/') => self.older.entry(role).or_default().push(value.to_owned()),
                "drained" => _ = self.drained.insert(role),
                "about" => _ = self.about.insert(role, value.to_owned()),
                "sealed" => self.take_sealed(value).ok_or_else(|| section.garbage("sealed"))?,
                "record" => self.take_record(&role, value, section, line)?,
                "group" => self.groups.entry(role).or_default().push(value.to_owned()),
                "kernel" => _ = self.kernel.insert(role, kernel(value).ok_or_else(|| section.garbage(line))?),
                _ => return Err(section.garbage(line)),
            }
        }
        Ok(())
    }

    /// Reads `DIGEST KEYED-DIGEST PATH`. `None` for another line, or too many of them: each may need a slow digest.
    fn take_sealed(&mut self, value: &str) -> Option<()> {
        let mut words = value.splitn(3, ' ');
        let (bytes, keyed) = (Digest::parse(words.next()?).ok()?, Digest::parse(words.next()?).ok()?);
        self.sealed.insert(words.next()?.to_owned(), (bytes, keyed));
        (self.sealed.len() <= SEALED).then_some(())
    }

    /// The observation of a file that may leave this stage. A file with secrets has the keyed digest and no text; after
    /// a change on the host it has a digest that is slow to compute, so that nobody can find the secret by trying.
    fn without_secrets(&self, path: &str, file: &FileObservation, secret: bool) -> FileObservation {
        let sha256 = match self.sealed.get(path) {
            Some((bytes, keyed)) if *bytes == file.sha256 => *keyed,
            Some((_, keyed)) => slow(keyed, file.sha256.to_string().as_bytes()),
            None if secret => slow(&Digest::of(path.as_bytes()), file.sha256.to_string().as_bytes()),
            None => return file.clone(),
        };
        FileObservation { sha256, mode: file.mode, content: None }
    }

    fn take_record(&mut self, role: &str, value: &str, section: &Section<'_>, line: &str) -> Result<(), BadAnswer> {
        let bad = || BadAnswer::BadRecord { path: format!("run/{role}.proc") };
        let (key, value) = value.split_once(' ').unwrap_or((value, ""));
        let record = self.processes.entry(role.to_owned()).or_default();
        match key {
            "pid" => record.pid = Some(value.parse().map_err(|_| bad())?),
            "start_time" => record.start_time = Some(value.parse().map_err(|_| bad())?),
            "boot_id" => value.clone_into(&mut record.boot_id),
            "restart_generation" => record.restart_generation = Some(Digest::parse(value).map_err(|_| bad())?),
            // The launcher renames a complete record, so an incomplete one was damaged later.
            "end" if record.pid.is_none() || record.start_time.is_none() || record.boot_id.is_empty() => {
                return Err(bad());
            }
            "end" => {}
            _ => return Err(section.garbage(line)),
        }
        Ok(())
    }

    /// Reads the manifests of generations, newest first.
    pub(super) fn take_generations(&mut self, stats: &[Stat<'_>]) {
        let mut stats: Vec<(&str, &str)> = stats.iter().map(|stat| (stat.time, stat.path)).collect();
        stats.sort_unstable_by(|a, b| b.cmp(a));
        for (_, path) in stats {
            let mut parts = path.split('/');
            let (Some("conf"), Some(role), Some(generation), Some("manifest")) =
                (parts.next(), parts.next(), parts.next(), parts.next())
            else {
                continue;
            };
            // Other folders are not ours.
            if let Ok(digest) = Digest::parse(generation) {
                self.generations.entry(role.to_owned()).or_default().push(digest);
            }
        }
    }
}

/// Reads the fields of `/proc/PID/stat` after the name. The first is the state, the second the parent, the twentieth
/// the start time.
pub(super) fn kernel(text: &str) -> Option<Kernel> {
    let fields: Vec<&str> = text.split_ascii_whitespace().collect();
    let state = fields.first()?.chars().next()?;
    Some(Kernel { state, parent: fields.get(1)?.parse().ok()?, start_time: fields.get(19)?.parse().ok()? })
}

/// Combines the observations of one instance.
pub(super) fn instance(
    records: &HostRecords,
    host: &DesiredHost,
    role: &str,
    declared: Option<&Instance>,
    seen: &HostObservation,
) -> Result<InstanceObservation, BadAnswer> {
    let files = declared.map_or_default(|declared| files(records, host, declared));
    let owed = declared.is_some_and(|declared| reload_owed(records, declared));
    let mut extracts = records.extracts.get(role).cloned().unwrap_or_default();
    extracts.retain(|path, _| files.get(path).is_some_and(|file| file.content.is_none()));
    Ok(InstanceObservation {
        current: records.current.get(role).copied(),
        generations: records.generations.get(role).cloned().unwrap_or_default(),
        current_restart: records.restart.get(role).copied(),
        files,
        extracts,
        applied: records.applied.get(role).cloned().unwrap_or_default(),
        process: process(records, role, owed, seen, Some(&host.unit_of(role)))?,
        adoption: None,
        about: records.about.get(role).cloned(),
        parts: records.parts.get(role).cloned().unwrap_or_default(),
        moving: records.moving.contains(role),
        older: records.older.get(role).cloned().unwrap_or_default(),
        drained: records.drained.contains(role),
        held: records.held.get(role).cloned(),
        has_data: records.data.contains(role),
        found: BTreeSet::new(),
        software: records.uses.get(role).cloned().unwrap_or_default(),
        on_trial: records.trial.get(role).is_some_and(|trial| records.current.get(role) == Some(trial)),
        tls: records.tls.get(role).cloned(),
        previous: records.previous.get(role).map(|generation| Previous {
            generation: *generation,
            software: records.used.get(role).cloned().unwrap_or_default(),
            phased: records.phased.contains(role),
            restart: records.restarted.get(role).copied(),
            about: records.earlier.get(role).cloned(),
        }),
    })
}

/// The files of the current generation, except records and files of the service itself; and placed files.
fn files(records: &HostRecords, host: &DesiredHost, declared: &Instance) -> BTreeMap<String, FileObservation> {
    let folder = format!("conf/{}/current/", declared.id.role);
    let secret_places: BTreeSet<&FilePlace> =
        declared.files.iter().filter(|file| file.secret).map(|file| &file.place).collect();
    let owned = |path: &str| declared.module.service_owned.iter().any(|owned| owned == path);
    let secret = |declared: &FilePlace| secret_places.contains(declared);
    let applied = records.applied.get(declared.id.role.as_str());
    let rendered = records.files.iter().filter_map(|(full_path, file)| {
        let path = full_path.strip_prefix(&folder)?;
        let is_rendered = !RECORDS.contains(&path) && !path.starts_with(PLACED) && !owned(path);
        let secret = secret(&FilePlace::Generation(path.to_owned()));
        // It had no secret when it was written, and is unchanged. Only the declared file has one.
        let was_open = applied.and_then(|applied| applied.get(path)) == Some(&file.sha256);
        let observed = if secret && was_open {
            FileObservation { content: None, ..file.clone() }
        } else {
            records.without_secrets(full_path, file, secret)
        };
        is_rendered.then(|| (path.to_owned(), observed))
    });
    let placed = declared.files.iter().filter_map(|file| match &file.place {
        FilePlace::Absolute(path) => {
            let place = below(host, path);
            Some((path.clone(), records.without_secrets(&place, records.files.get(&place)?, file.secret)))
        }
        FilePlace::Generation(_) => None,
    });
    rendered.chain(placed).collect()
}

/// Whether a file that a reload reads has changed since the last reload or start.
fn reload_owed(records: &HostRecords, declared: &Instance) -> bool {
    let role = declared.id.role.as_str();
    let Some(last_read) = records.reloaded.get(role) else { return false };
    declared.files.iter().filter(|file| file.on_change == OnChange::Reload).any(|file| match &file.place {
        FilePlace::Generation(path) => {
            let current = records.files.get(&format!("conf/{role}/current/{path}"));
            current.map(|file| file.sha256) != last_read.get(path).copied()
        }
        // The old generation has no copy of a placed file, so we reload in any case.
        FilePlace::Absolute(_) => true,
    })
}

/// The recorded process. It runs only if process id, start time and boot id match a running process. Without `unit` the
/// result does not say whether systemd supervises it.
pub(super) fn process(
    records: &HostRecords,
    role: &str,
    reload_owed: bool,
    seen: &HostObservation,
    unit: Option<&str>,
) -> Result<ProcessObservation, BadAnswer> {
    let Some(record) = records.processes.get(role) else { return Ok(ProcessObservation::Absent) };
    let dead = ProcessObservation::Dead { restart_generation: record.restart_generation };
    let (Some(pid), Some(start_time)) = (record.pid, record.start_time) else { return Ok(dead) };
    let kernel = records.kernel.get(role).filter(|kernel| kernel.lives());
    let Some(kernel) = kernel.filter(|kernel| kernel.start_time == start_time && record.boot_id == seen.boot_id) else {
        return Ok(dead);
    };
    let Some(restart_generation) = record.restart_generation else {
        return Err(BadAnswer::BadRecord { path: format!("run/{role}.proc") });
    };
    Ok(ProcessObservation::Running(Running {
        pid,
        start_time,
        uptime: records.uptime.saturating_sub(start_time / TICKS),
        restart_generation,
        supervised: supervised(records, role, kernel, seen, unit),
        reload_owed,
        stranger: false,
    }))
}

fn supervised(
    records: &HostRecords,
    role: &str,
    kernel: &Kernel,
    seen: &HostObservation,
    unit: Option<&str>,
) -> Option<SupervisorKind> {
    let in_unit = |path: &String| path.split('/').any(|part| Some(part) == unit);
    if seen.init.systemd && records.groups.get(role).is_some_and(|groups| groups.iter().any(in_unit)) {
        return Some(SupervisorKind::Systemd);
    }
    (seen.supervisor.pid == Some(kernel.parent)).then_some(SupervisorKind::Supervisord)
}
