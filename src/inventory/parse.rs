//! Reads the answer to [`super::request`]. The answer is untrusted: every unexpected line is an error with its place.

use super::answer::{BadAnswer, Section, sections};
use super::folders::{below, folders};
use super::instances::{HostRecords, instance};
use super::request::BOOT_SCRIPT;
use super::stat::Stat;
use super::strangers::Strangers;
use super::{
    Adoption, Extract, FileObservation, HostObservation, InstanceObservation, ProcessObservation, Running,
    SoftwareObservation, SupervisorObservation, printable,
};
use crate::desired::{DescriptionRecord, DesiredHost, Instance, UNIT_FOLDER};
use crate::model::{Digest, is_name};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Longest text of a file that is kept for a diff, in bytes.
const LONGEST_TEXT: usize = 256 * 1024;
/// Required facts about the machine.
const MACHINE: [&str; 4] = ["boot", "uid", "memory", "uptime"];
/// Most reported paths of a damaged folder.
const DAMAGED_PATHS: usize = 8;

/// Reads the answer of a host.
///
/// # Errors
/// When the answer is incomplete or has an impossible line.
pub fn parse(answer: &[u8], host: &DesiredHost, instances: &[Arc<Instance>]) -> Result<HostObservation, BadAnswer> {
    let sections = sections(answer)?;
    let mut seen = HostObservation::default();
    let mut records = HostRecords::default();
    let mut strangers = Strangers::default();
    let mut owners = BTreeMap::new();
    let mut service_uid = None;
    let mut found_files = super::facts::FoundIn::new();
    for section in &sections {
        match section.name {
            "machine" => service_uid = machine(section, &mut seen, &mut records, &MACHINE)?,
            "software" => software(section, &mut seen)?,
            "instances" => records.take(section)?,
            "needs" => (seen.facts, found_files) = super::facts::facts(section)?,
            "strangers" => strangers.take(section)?,
            "traces" => seen.traces.take(section)?,
            "description" => seen.description = description(section)?,
            "files" => {
                let (stats, files) = files(section)?;
                seen.artifacts = artifacts(&stats, host);
                records.take_generations(&stats);
                owners = stats.into_iter().map(|stat| (stat.path, stat.owner)).collect();
                records.files = files;
            }
            "supervisor" => seen.supervisor = supervisor(section)?,
            "debris" => seen.debris = section.lines.iter().map(|line| (*line).to_owned()).collect(),
            "unprotected" => seen.unprotected = section.lines.iter().map(|line| printable(line, 200)).collect(),
            "boot" => seen.init.enabled = section.lines.contains(&"enabled"),
            "blocked" => return Err(BadAnswer::Blocked { prefix: host.prefix.clone() }),
            "observation 1" | "end" => {}
            _ => other(section, &mut seen, &mut records)?,
        }
    }
    seen.user_exists = host.user.is_none() || service_uid.is_some() || seen.uid != 0;
    records.accounts.extend(host.user.clone().zip(service_uid));
    seen.facts.missing_users = missing_users(instances, &records, seen.uid);
    seen.prepared = prepared(host, instances, &owners, &records, seen.uid);
    add_supervisor_files(&mut seen, &records, host);
    for wanted in instances {
        let role = wanted.id.role.as_str();
        let mut observation = instance(&records, host, role, Some(wanted), &seen)?;
        observation.found = found_files.remove(role).unwrap_or_default();
        if wanted.adopts.is_some() {
            for (path, file) in strangers.identities(wanted) {
                observation.files.entry(path).or_insert(file);
            }
            let user = uid_of(&host.account(wanted.run_as.as_ref()), &records, seen.uid);
            let (stranger, adoption) = strangers.of(host, wanted, &seen, records.uptime, user);
            add_adoption(&mut observation, stranger, adoption);
        }
        seen.instances.insert(wanted.id.role.to_string(), observation);
    }
    seen.facts.crash_loops = std::mem::take(&mut records.crash_loops);
    seen.leftover_data = std::mem::take(&mut records.kept);
    for role in records.roles.clone() {
        if !seen.instances.contains_key(&role) {
            let undeclared = instance(&records, host, &role, None, &seen)?;
            seen.instances.insert(role, undeclared);
        }
    }
    Ok(seen)
}

/// Adds the digests of the supervisor's configuration, the boot script and our units.
fn add_supervisor_files(seen: &mut HostObservation, records: &HostRecords, host: &DesiredHost) {
    let digest = |path: &str| records.files.get(path).map(|file| file.sha256);
    let unit = |(path, file): (&String, &FileObservation)| {
        let name = path.strip_prefix(UNIT_FOLDER)?.strip_prefix('/')?;
        Some((name.to_owned(), file.sha256))
    };
    seen.supervisor.config = digest(&below(host, &host.supervisord().config));
    seen.init.units = records.files.iter().filter_map(unit).collect();
    seen.init.script = digest(BOOT_SCRIPT);
    seen.init.exemption = digest(&host.needrestart_file());
}

/// Adds the hand-started process of an instance, if its own process does not run.
fn add_adoption(observation: &mut InstanceObservation, stranger: Option<Running>, mut adoption: Adoption) {
    let runs = matches!(observation.process, ProcessObservation::Running(_));
    if runs {
        // The process that holds its ports is the instance's own.
        adoption.taken.clear();
        adoption.versions.clear();
        (adoption.unit, adoption.other_user) = (None, None);
    } else if let Some(stranger) = stranger {
        observation.process = ProcessObservation::Running(stranger);
    }
    observation.on_trial |=
        observation.current.is_some() && adoption.old_unit.as_ref().is_some_and(|unit| unit.on_trial);
    observation.has_data |= adoption.keeps.is_some();
    observation.adoption = Some(adoption);
}

/// Reads the facts about the machine; returns the numeric id of the user that services run as.
pub(super) fn machine(
    section: &Section<'_>,
    seen: &mut HostObservation,
    records: &mut HostRecords,
    needed: &[&str],
) -> Result<Option<u32>, BadAnswer> {
    let mut user = None;
    let mut missing: BTreeSet<&str> = needed.iter().copied().collect();
    for line in &section.lines {
        let (key, value) = line.split_once(' ').unwrap_or((line, ""));
        let number = || value.parse::<u64>().map_err(|_| section.garbage(line));
        let id = || value.parse::<u32>().map_err(|_| section.garbage(line));
        match key {
            "boot" if !value.is_empty() && value.len() <= 64 && value.bytes().all(is_boot_id) => {
                value.clone_into(&mut seen.boot_id);
            }
            "uid" => seen.uid = id()?,
            "memory" => seen.memory = number()?.saturating_mul(1024),
            "uptime" => records.uptime = number()?,
            "user" => user = Some(id()?),
            "account" => {
                let (uid, account) = value.split_once(' ').ok_or_else(|| section.garbage(line))?;
                records.accounts.insert(account.to_owned(), uid.parse().map_err(|_| section.garbage(line))?);
            }
            "closed" => seen.closed = Some(printable(value, 200)),
            "client" => seen.ssh_client = value == "ssh",
            "init" => seen.init.systemd = value == "systemd",
            "needrestart" => seen.init.has_needrestart = true,
            _ => return Err(section.garbage(line)),
        }
        missing.remove(key);
    }
    match missing.first() {
        Some(key) => Err(section.garbage(&format!("no {key}"))),
        None => Ok(user),
    }
}

fn is_boot_id(byte: u8) -> bool {
    byte.is_ascii_hexdigit() || byte == b'-'
}

/// Whether all needed folders exist with the right owner. A new user gets those of an instance only at its switch.
fn prepared(
    host: &DesiredHost,
    instances: &[Arc<Instance>],
    owners: &BTreeMap<&str, u32>,
    records: &HostRecords,
    own_uid: u32,
) -> bool {
    let owner_of = |instance: &Instance| {
        let current = records.users.get(instance.id.role.as_str()).copied().filter(|_| own_uid == 0);
        current.unwrap_or_else(|| uid_of(&host.account(instance.run_as.as_ref()), records, own_uid))
    };
    let mut needed = folders(host, instances).into_iter();
    let is_interrupted = instances.iter().any(|instance| records.handing.contains(instance.id.role.as_str()));
    !is_interrupted
        && needed.all(|(path, instance)| owners.get(path.as_str()) == Some(&instance.map_or(own_uid, owner_of)))
}

/// The numeric id that an account's files and processes have. Only root can give them to another user.
fn uid_of(account: &str, records: &HostRecords, own_uid: u32) -> u32 {
    records.accounts.get(account).copied().filter(|_| own_uid == 0).unwrap_or(own_uid)
}

/// The users of roles that root has to create, or whose group it has to create.
fn missing_users(instances: &[Arc<Instance>], records: &HostRecords, own_uid: u32) -> BTreeSet<String> {
    let declared = instances.iter().filter_map(|instance| instance.run_as.as_ref()).map(ToString::to_string);
    declared.filter(|account| own_uid == 0 && !records.accounts.contains_key(account)).collect()
}

/// The needed artifacts that the host has with their full length.
fn artifacts(stats: &[Stat<'_>], host: &DesiredHost) -> BTreeSet<String> {
    let parts = host.software.values().flat_map(|software| &software.parts);
    let needed: BTreeMap<String, u64> = parts.map(|part| (part.file_name(), part.size)).collect();
    let sizes = stats.iter().filter_map(|stat| Some((stat.path.strip_prefix("install/")?, stat.size)));
    sizes.filter(|(name, size)| needed.get(*name) == Some(size)).map(|(name, _)| name.to_owned()).collect()
}

fn is_folder_name(text: &str) -> bool {
    let allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '+' | '-');
    !text.is_empty() && text.len() <= 255 && !text.starts_with('.') && text.chars().all(allowed)
}

fn software(section: &Section<'_>, seen: &mut HostObservation) -> Result<(), BadAnswer> {
    for line in &section.lines {
        if !is_folder_name(line) {
            return Err(section.garbage(line));
        }
        seen.software.insert((*line).to_owned(), SoftwareObservation::Intact);
    }
    Ok(())
}

/// The paths in the lines that differ between a folder and its manifest.
fn damaged(folder: &str, section: &Section<'_>) -> Result<SoftwareObservation, BadAnswer> {
    let bytes = section.bytes()?;
    let text = String::from_utf8_lossy(&bytes);
    let mut paths = BTreeSet::new();
    for line in text.lines() {
        let path = match line.split_once("  ") {
            Some((digest, path)) if Digest::parse(digest.trim_start_matches('\\')).is_ok() => path,
            _ => without_facts(line),
        };
        let inside = path.strip_prefix(folder).and_then(|rest| rest.strip_prefix('/'));
        paths.extend(inside.map(|path| printable(path, 200)));
    }
    if paths.is_empty() {
        paths.insert(".".to_owned());
    }
    Ok(SoftwareObservation::Damaged(paths.into_iter().take(DAMAGED_PATHS).collect()))
}

/// The path in a line of a manifest; see `listing` in `observe.sh`. After the path, GNU's find prints kind and mode
/// (`d755`), and for files also size, two times and inode. stat prints a hexadecimal mode, and for files also size, two
/// times of three words each, and inode.
fn without_facts(line: &str) -> &str {
    let before_inode = line.rsplit(' ').nth(1);
    let words = match before_inode {
        Some(zone) if zone.starts_with(['+', '-']) => 9,
        Some(seconds) if seconds.contains('.') && seconds.parse::<f64>().is_ok() => 5,
        _ => 1,
    };
    line.rsplitn(words + 1, ' ').last().unwrap_or(line)
}

/// Reads the lines about single paths, and the regular files by path with digest and permission bits.
fn files<'a>(section: &Section<'a>) -> Result<(Vec<Stat<'a>>, BTreeMap<String, FileObservation>), BadAnswer> {
    let (mut stats, mut modes, mut files) = (Vec::new(), BTreeMap::new(), BTreeMap::new());
    for line in &section.lines {
        if let Some(rest) = line.strip_prefix("stat ") {
            stats.push(Stat::read(rest).ok_or_else(|| section.garbage(line))?);
        } else if let Some(rest) = line.strip_prefix("mode ") {
            let mut words = rest.splitn(3, ' ');
            let mode = words.next().and_then(|mode| u32::from_str_radix(mode, 8).ok());
            let (mode, path) = mode.zip(words.nth(1)).ok_or_else(|| section.garbage(line))?;
            modes.insert(path, mode);
        } else {
            let (digest, path) = line.split_once("  ").ok_or_else(|| section.garbage(line))?;
            let sha256 = Digest::parse(digest).map_err(|_| section.garbage(line))?;
            // Without a mode the file has appeared during the observation. The next one reports it.
            if let Some(mode) = modes.get(path) {
                files.insert(path.to_owned(), FileObservation { sha256, mode: *mode, content: None });
            }
        }
    }
    Ok((stats, files))
}

fn supervisor(section: &Section<'_>) -> Result<SupervisorObservation, BadAnswer> {
    let mut seen = SupervisorObservation::default();
    for line in &section.lines {
        let (key, value) = line.split_once(' ').unwrap_or((line, ""));
        match key {
            "pid" => seen.pid = Some(value.parse().map_err(|_| section.garbage(line))?),
            "other-user" => seen.runs_as_other_user = true,
            // The record may be absent or old.
            "config" => seen.running_config = Digest::parse(value).ok(),
            "version" => seen.version = is_folder_name(value).then(|| value.to_owned()),
            _ => return Err(section.garbage(line)),
        }
    }
    Ok(seen)
}

/// The text of a file in hexadecimal digits; `None` if it is too long, or not UTF-8.
fn file_text(section: &Section<'_>) -> Result<Option<String>, BadAnswer> {
    let bytes = section.bytes()?;
    Ok(if bytes.len() > LONGEST_TEXT { None } else { String::from_utf8(bytes).ok() })
}

/// A text in hexadecimal digits; `None` unless it is one line of printable ASCII.
fn one_line(section: &Section<'_>) -> Result<Option<String>, BadAnswer> {
    let text = String::from_utf8(section.bytes()?).ok();
    let line = text.as_deref().map(str::trim_end).filter(|line| line.len() <= LONGEST_TEXT);
    Ok(line.filter(|line| line.chars().all(|c| matches!(c, ' '..='~'))).map(str::to_owned))
}

/// Reads the sections about a single file, role or folder.
fn other(section: &Section<'_>, seen: &mut HostObservation, records: &mut HostRecords) -> Result<(), BadAnswer> {
    let bad_record = |path: String| BadAnswer::BadRecord { path };
    if let Some(folder) = section.about("damaged").filter(|folder| is_folder_name(folder)) {
        seen.software.insert(folder.to_owned(), damaged(folder, section)?);
    } else if let Some(path) = section.about("content") {
        let text = file_text(section)?;
        if let Some(file) = records.files.get_mut(path) {
            file.content = text;
        }
    } else if let Some((role, path)) = section.about("extract").and_then(|words| words.split_once(' ')) {
        let extract = file_text(section)?.map(|content| (path.to_owned(), Extract { content }));
        records.extracts.entry(role.to_owned()).or_default().extend(extract);
    } else if let Some(role) = section.about("was").filter(|role| is_name(role)) {
        records.reloaded.insert(role.to_owned(), digests(section)?);
    } else if let Some(role) = section.about("applied").filter(|role| is_name(role)) {
        records.applied.insert(role.to_owned(), digests(section)?);
    } else if let Some(role) = section.about("about").filter(|role| is_name(role)) {
        records.about.extend(one_line(section)?.map(|line| (role.to_owned(), line)));
    } else if let Some(role) = section.about("earlier").filter(|role| is_name(role)) {
        records.earlier.extend(one_line(section)?.map(|line| (role.to_owned(), line)));
    } else if let Some(role) = section.about("held").filter(|role| is_name(role)) {
        let held = serde_json::from_slice(&section.bytes()?).map_err(|_| bad_record(format!("run/{role}.held")))?;
        records.held.insert(role.to_owned(), held);
    } else if let Some(words) = section.about("tls") {
        super::tls::take(section, words, &mut records.tls)?;
    } else if section.name == "run" {
        // It may have ended meanwhile.
        seen.run = serde_json::from_slice(&section.bytes()?).ok();
    } else if section.name == "destroy" {
        let record = serde_json::from_slice(&section.bytes()?).map_err(|_| bad_record("run/destroy".to_owned()))?;
        seen.traces.destroying = Some(record);
    } else if section.name == "maintenance" {
        let record = serde_json::from_slice(&section.bytes()?);
        seen.maintenance = Some(record.map_err(|_| bad_record("run/maintenance.json".to_owned()))?);
    } else if let Some(name) = section.about("undo").filter(|name| is_folder_name(name)) {
        let undo = serde_json::from_slice(&section.bytes()?).map_err(|_| bad_record(format!("run/undo/{name}")))?;
        seen.undo.insert(name.to_owned(), undo);
    } else {
        return Err(section.garbage(section.name));
    }
    Ok(())
}

/// Reads the record of the platform's description. A damaged one counts as missing, because the next run writes it anew.
fn description(section: &Section<'_>) -> Result<Option<DescriptionRecord>, BadAnswer> {
    let line = section.lines.first().copied().unwrap_or_default();
    DescriptionRecord::read(line).map_err(|newer| BadAnswer::NewerFormat { found: newer.found })
}

/// Reads digests by path, in the format of `sha256sum`.
fn digests(section: &Section<'_>) -> Result<BTreeMap<String, Digest>, BadAnswer> {
    let mut digests = BTreeMap::new();
    for line in &section.lines {
        let (digest, path) = line.split_once("  ").ok_or_else(|| section.garbage(line))?;
        let digest = Digest::parse(digest).map_err(|_| section.garbage(line))?;
        digests.insert(path.to_owned(), digest);
    }
    Ok(digests)
}
