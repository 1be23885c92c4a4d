//! Writes generations of rendered files, and switches to them by one rename.

use super::Transport;
use super::calls::Calls;
use super::machine::RemoteHost;
use crate::desired::{DesiredHost, FilePlace, Instance};
use crate::host::{FailureKind, HostError};
use crate::inventory::{below, folders_of};
use crate::model::Digest;
use std::collections::BTreeMap;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// Writing a few small files, and a sync of a loaded disk.
const RENDER_WITHIN: Duration = Duration::from_mins(5);
/// Copying data to another folder, or giving it to another user: an instance may have terabytes on slow disks.
const COPY_WITHIN: Duration = Duration::from_hours(7 * 24);
/// A switch without copying. The instance is down meanwhile.
const SWITCH_WITHIN: Duration = Duration::from_mins(1);

impl<T: Transport> RemoteHost<T> {
    /// Writes all files of a generation to a temporary folder, and renames it.
    pub(super) async fn render(&self, host: &DesiredHost, instance: &Instance) -> Result<(), HostError> {
        let (role, generation) = (instance.id.role.as_str(), instance.content_generation.to_string());
        let archive = archive(host, instance).map_err(|why| self.error(FailureKind::Stop, format!("{role}: {why}")))?;
        let (owned, account) = (self.service_owned(instance)?, host.account(instance.run_as.as_ref()));
        let mut calls = Calls::one("current_user", [role, account.as_str()]);
        calls.add("render", [role, &generation, account.as_str()]);
        if let Some(tls) = &instance.tls {
            calls.add("link_tls", [generation.as_str(), tls.folder.as_str()]);
        }
        if !owned.is_empty() {
            calls.add("keep_owned", [generation.as_str(), account.as_str()].into_iter().chain(owned));
        }
        if !instance.process.check.is_empty() {
            // The check runs with the temporary folder: rejected files never get the name of a generation.
            let (current, aside) = (format!("{}/current", instance.conf_dir), format!(".tmp-{generation}"));
            let tested = format!("{}/{aside}", instance.conf_dir);
            let words: Vec<String> =
                instance.process.check.iter().map(|word| word.replace(&current, &tested)).collect();
            let folder_and_user = [aside.as_str(), account.as_str()];
            calls.add("tested", folder_and_user.into_iter().chain(words.iter().map(String::as_str)));
        }
        calls.add("rendered", [generation.as_str()]);
        let action = format!("writing the files of {role}");
        self.change(&action, &host.prefix, &calls, archive, RENDER_WITHIN).await.map(|_| ())
    }

    /// Switches to a generation: gives the folders to its user, moves data to its folders, copies the service's own files,
    /// writes placed files, and points `current` at it.
    pub(super) async fn switch(&self, host: &DesiredHost, instance: &Instance, to: Digest) -> Result<(), HostError> {
        let (role, generation) = (instance.id.role.as_str(), to.to_string());
        let (owned, account) = (self.service_owned(instance)?, host.account(instance.run_as.as_ref()));
        let folders = folders_of(host, instance);
        let script = |may_take_long: &str| {
            let mut calls = Calls::default();
            calls.raw(may_take_long);
            // An earlier generation may have another user than the declared one.
            calls.add("user_of", [format!("conf/{role}/{generation}").as_str(), account.as_str()]);
            calls.add("hand_over", [role].into_iter().chain(folders.iter().map(String::as_str)));
            if let Some(group) = &host.log_group {
                calls.add("share_logs", [group.as_str(), &below(host, &instance.log_dir)]);
            }
            calls.add("move_data", [role, generation.as_str()]);
            calls.add("carry", [role, generation.as_str()].into_iter().chain(owned.iter().copied()));
            calls.add("place", [role, generation.as_str()]);
            calls.add("point", [role, generation.as_str()]);
            calls.add("close_generations", [role, account.as_str()]);
            calls.add("handed_over", [role]);
            if instance.module.scheduled_jobs().is_some() {
                calls.raw("protect_lock \"$runs_as\"\n");
            }
            calls.add("take_unit", [role, generation.as_str(), instance.unit.as_str()]);
            calls.add("moved", [role]);
            calls
        };
        let action = format!("switching {role}");
        let answer = self.units(&action, &host.prefix, &script("long=\n"), Vec::new(), SWITCH_WITHIN).await?;
        if answer.starts_with(b"long") {
            self.units(&action, &host.prefix, &script("long=yes\n"), Vec::new(), COPY_WITHIN).await?;
        }
        Ok(())
    }

    /// Names of the files that the service itself writes into its generation.
    pub(super) fn service_owned<'a>(&self, instance: &'a Instance) -> Result<Vec<&'a str>, HostError> {
        let names: Vec<&str> = instance.module.service_owned.iter().map(String::as_str).collect();
        match names.iter().find(|name| !is_inside(name)) {
            Some(name) => {
                Err(self
                    .error(FailureKind::Stop, format!("`service-owned {name}` of the module leads out of its folder")))
            }
            None => Ok(names),
        }
    }
}

/// Whether a path stays inside the folder that it is relative to.
pub(super) fn is_inside(path: &str) -> bool {
    let plain = |part: &str| !matches!(part, "" | "." | "..") && !part.chars().any(char::is_control);
    path.split('/').all(plain)
}

/// Joins lines; each gets a line end.
fn lines(lines: &[String]) -> String {
    lines.iter().flat_map(|line| [line.as_str(), "\n"]).collect()
}

/// A tar whose files have the current time.
pub(super) struct Archive {
    tar: tar::Builder<Vec<u8>>,
    /// Seconds since 1970.
    now: u64,
}

impl Archive {
    pub(super) fn new() -> Self {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs());
        Self { tar: tar::Builder::new(Vec::new()), now }
    }

    pub(super) fn add(&mut self, path: &str, mode: u32, bytes: &[u8]) -> Result<(), String> {
        let mut header = tar::Header::new_gnu();
        header.set_size(bytes.len() as u64);
        header.set_mode(mode & 0o777);
        header.set_mtime(self.now);
        header.set_entry_type(tar::EntryType::Regular);
        self.tar.append_data(&mut header, path, bytes).map_err(|error| format!("{path}: {error}"))
    }

    /// Its bytes.
    pub(super) fn finish(self) -> Result<Vec<u8>, String> {
        self.tar.into_inner().map_err(|error| error.to_string())
    }

    /// Adds the records about the instance itself.
    fn add_records(&mut self, instance: &Instance) -> Result<(), String> {
        if let Some(record) = instance.disks.record() {
            self.add("es_cluster.folders", 0o644, record.as_bytes())?;
        }
        self.add("restart-generation", 0o644, format!("{}\n", instance.restart_generation).as_bytes())?;
        self.add("about.json", 0o644, format!("{}\n", instance.about()).as_bytes())?;
        self.add("software", 0o644, lines(&instance.software).as_bytes())
    }
}

/// A generation as one tar: its rendered files, the files for other folders in `.placed/`, and the records that
/// describe it.
fn archive(host: &DesiredHost, instance: &Instance) -> Result<Vec<u8>, String> {
    let mut archive = Archive::new();
    let (mut manifest, mut index, mut sealed) = (BTreeMap::new(), Vec::new(), Vec::new());
    for (number, file) in instance.files.iter().enumerate() {
        let bytes = file.bytes().ok_or("its files need a secret whose value is not known on this machine")?;
        if file.secret {
            // An observation reports the keyed digest instead of the plain one. The service's user can't change this record.
            let path = match &file.place {
                FilePlace::Generation(path) => format!("conf/{}/current/{path}", instance.id.role),
                FilePlace::Absolute(path) => below(host, path),
            };
            sealed.push(format!("{} {} {path}", Digest::of(bytes.as_bytes()), file.sha256));
        }
        match &file.place {
            FilePlace::Generation(path) if is_inside(path) && !path.starts_with(".placed/") => {
                archive.add(path, file.mode, bytes.as_bytes())?;
                manifest.insert(path, file.sha256);
            }
            FilePlace::Absolute(path) if is_inside(&below(host, path)) || instance.disks.hold(path) => {
                let (path, identity) = (below(host, path), u8::from(file.identity));
                archive.add(&format!(".placed/{number}"), 0o600, bytes.as_bytes())?;
                let mode = file.mode & 0o777;
                index.push(format!("{number}\t{mode:o}\t{identity}\t{path}"));
            }
            FilePlace::Generation(path) | FilePlace::Absolute(path) => {
                return Err(format!("{path:?} is not below the prefix"));
            }
        }
    }
    if !index.is_empty() {
        archive.add(".placed/index", 0o600, lines(&index).as_bytes())?;
    }
    if !sealed.is_empty() {
        archive.add("secrets", 0o600, lines(&sealed).as_bytes())?;
    }
    let manifest: Vec<String> = manifest.iter().map(|(path, sha256)| format!("{sha256}  {path}")).collect();
    archive.add("manifest", 0o644, lines(&manifest).as_bytes())?;
    archive.add_records(instance)?;
    archive.finish()
}
