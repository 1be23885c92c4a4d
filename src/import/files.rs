//! Which files of a hand-made folder belong to a role and its hosts, and the role that they become.

use super::carry::{Carried, CarriedFile, parsed, read};
use super::derived::{FileHost, FileScope};
use super::folder::ConfigFolder;
use super::ids;
use super::line_file::LineFile;
use super::params::with_words;
use super::patterns::{format_of, names};
use super::review::OriginalFile;
use super::role::{ImportedRole, RoleBody};
use super::secrets::Declarations;
use super::shared_file::{is_per_host, mentions, origin};
use crate::model::{FileFormat, HostName, ImportList, ImportSpec, Module, Version};
use crate::settings::{self, Setting};
use std::collections::{BTreeMap, BTreeSet};

/// The files of a folder, while they are read.
pub(super) struct ImportFiles<'l> {
    legacy: &'l ConfigFolder,
    /// Modules that will have a role.
    present: &'l BTreeSet<&'l str>,
    /// Files from which a role was made.
    used: BTreeSet<String>,
    pub(super) secrets: Declarations,
    pub(super) originals: Vec<OriginalFile>,
    pub(super) notes: Vec<String>,
}

/// A list of hosts that becomes a role.
#[derive(Clone, Copy)]
pub(super) struct ListedRole<'m, 'h> {
    pub(super) module: &'m Module,
    pub(super) import: &'m ImportSpec,
    pub(super) list: &'m ImportList,
    pub(super) hosts: &'h [HostName],
    pub(super) version: Option<&'h Version>,
}

/// The service's own file of some hosts.
struct ServiceFile<'h> {
    path: String,
    /// `None` if the folder has no file.
    settings: Option<Vec<Setting>>,
    hosts: Vec<&'h HostName>,
    /// The host that it was written for.
    origin: Option<&'h HostName>,
}

impl<'l> ImportFiles<'l> {
    pub(super) fn new(legacy: &'l ConfigFolder, present: &'l BTreeSet<&'l str>) -> Self {
        let (used, secrets) = (BTreeSet::new(), Declarations::default());
        Self { legacy, present, used, secrets, originals: Vec::new(), notes: Vec::new() }
    }

    /// Reads the files of a role. `all_hosts` are those of the whole folder.
    pub(super) fn role<'m>(&mut self, listed: ListedRole<'m, '_>, all_hosts: &BTreeSet<HostName>) -> ImportedRole<'m> {
        let mut role = ImportedRole::new(listed.module, listed.list.label.as_deref(), listed.hosts.to_vec());
        let mut bodies = BTreeMap::new();
        let mut known_ids = BTreeMap::new();
        for file in self.service_files(listed) {
            for (host, mut carried) in self.carried_by_host(listed, &file) {
                self.add_lines_of_other_files(listed, host, &mut carried);
                self.notes.append(&mut carried.notes);
                add_new(&mut role.refused, std::mem::take(&mut carried.refused));
                add_new(&mut role.comments, comments(&file.path, &carried));
                role.zones.extend(carried.zone.take().map(|zone| (host.clone(), zone)));
                bodies.insert(host.clone(), body(listed, carried));
            }
            let Some(settings) = file.settings else { continue };
            known_ids.extend(ids::in_file(listed.module, &settings, listed.hosts, file.origin));
            self.originals.extend(file.origin.or(file.hosts.first().copied()).map(|host| OriginalFile {
                module: listed.module.name.value.clone(),
                label: listed.list.label.clone(),
                host: host.clone(),
                path: file.path,
                settings,
            }));
        }
        role.set_bodies(bodies);
        ids::declare(&mut role, all_hosts, &known_ids);
        role
    }

    /// The file of one host, or else that of its role, or else that of all roles of its module.
    fn find(&mut self, listed: ListedRole<'_, '_>, host: &HostName, file: &str) -> Option<(String, &'l [u8])> {
        let of_module = listed.module.name.as_str();
        let of_role = listed.list.label.as_ref().map(|label| format!("{of_module}/{label}"));
        let folders = [of_role.as_deref(), Some(of_module)].into_iter().flatten();
        let paths = folders.flat_map(|folder| [format!("{folder}/{host}/{file}"), format!("{folder}/{file}")]);
        let (path, bytes) = paths.into_iter().find_map(|path| self.legacy.configs.get_key_value(&path))?;
        self.used.insert(path.clone());
        Some((path.clone(), bytes))
    }

    fn service_files<'h>(&mut self, listed: ListedRole<'_, 'h>) -> Vec<ServiceFile<'h>> {
        let name = listed.module.free_config.as_ref().map_or("", |free| free.file.as_str());
        let mut hosts_by_file: BTreeMap<Option<(String, &[u8])>, Vec<&HostName>> = BTreeMap::new();
        for host in listed.hosts {
            hosts_by_file.entry(self.find(listed, host, name)).or_default().push(host);
        }
        let mut files = Vec::new();
        for (found, hosts) in hosts_by_file {
            let settings = found.as_ref().map(|(path, bytes)| self.settings(path, format_of(listed.module), bytes));
            let origin = match (hosts.as_slice(), &settings) {
                ([only], _) => Some(*only),
                (_, settings) => origin(listed.import, settings.as_deref().unwrap_or_default(), &hosts),
            };
            files.push(ServiceFile { path: found.unwrap_or_default().0, settings, hosts, origin });
        }
        files
    }

    fn settings(&mut self, path: &str, format: FileFormat, bytes: &[u8]) -> Vec<Setting> {
        let text = settings::decode(format, bytes).unwrap_or_else(|why| {
            self.notes.push(format!("conf/{path}: {why}"));
            String::new()
        });
        parsed(path, format, &text, &mut self.notes)
    }

    /// What each host gets of a file: the host that it was written for everything, the others what suits all hosts.
    fn carried_by_host<'h>(
        &mut self,
        listed: ListedRole<'_, '_>,
        file: &ServiceFile<'h>,
    ) -> Vec<(&'h HostName, Carried)> {
        let ListedRole { module, import, version, .. } = listed;
        let (name, present) = (file.origin.map(HostName::as_str), Some(self.present));
        let host = FileHost { name, address: name, machine: None };
        let source = CarriedFile { path: &file.path, module, import, present, started_in: None, host, version };
        let scope = if file.hosts.len() > 1 { FileScope::SeveralHosts } else { FileScope::OneHost };
        let mut common = file.settings.clone();
        if let Some(settings) = common.as_mut().filter(|_| scope == FileScope::SeveralHosts) {
            self.notes.extend(settings.iter().filter_map(|setting| shared_setting_note(import, file, setting)));
            settings.retain(|setting| !is_per_host(import, setting));
        }
        let mut carry = |settings| read(&source, settings, scope, format_of(module), Some(&mut self.secrets));
        let of_origin = (common != file.settings && file.origin.is_some()).then(|| carry(file.settings.clone()));
        let of_others = carry(common);
        let of_host = |host: &HostName| of_origin.as_ref().filter(|_| file.origin == Some(host)).unwrap_or(&of_others);
        file.hosts.iter().map(|host| (*host, of_host(host).clone())).collect()
    }

    /// Adds the parameters that are lines of other files, such as the options of Java.
    fn add_lines_of_other_files(&mut self, listed: ListedRole<'_, '_>, host: &HostName, carried: &mut Carried) {
        let names: BTreeSet<&str> = listed.import.lines.iter().map(|(name, ..)| name.as_str()).collect();
        for name in names {
            let Some((path, bytes)) = self.find(listed, host, name) else { continue };
            match settings::decode(FileFormat::Lines, bytes) {
                Ok(text) => {
                    LineFile { module: listed.module, import: listed.import, name, path: &path }.carry(&text, carried);
                }
                Err(why) => carried.notes.push(format!("conf/{path}: {why}")),
            }
        }
    }

    /// Notes the files that no role uses.
    pub(super) fn note_unused(&mut self) {
        let unused = self.legacy.configs.keys().filter(|path| !self.used.contains(*path));
        self.notes.extend(unused.map(|path| format!("conf/{path} is left out: no role here reads it")));
    }
}

/// The TODO for a setting of a shared file that may not suit all hosts.
fn shared_setting_note(import: &ImportSpec, file: &ServiceFile<'_>, setting: &Setting) -> Option<String> {
    let (path, key) = (&file.path, setting.name());
    if is_per_host(import, setting) {
        let fate = file.origin.map_or_else(|| "is left out".to_owned(), |host| format!("stays on {host}"));
        return Some(format!(
            "{path}: {key} differs between hosts, and {fate}: write each host's value in `on \"HOST\" {{ … }}`"
        ));
    }
    let host = file.origin.filter(|host| mentions(setting, host))?;
    let names_others = file.hosts.iter().any(|other| *other != host && mentions(setting, other));
    let is_rewritten =
        import.own_patterns().chain(import.identity.iter().map(String::as_str)).any(|own| names(own, &key));
    (!names_others && !is_rewritten)
        .then(|| format!("all hosts get {key} of {path}, which names {host}: check that it suits them"))
}

/// The lines of a host: those of its file, and else those of its list.
fn body(listed: ListedRole<'_, '_>, carried: Carried) -> RoleBody {
    let of_list = listed.list.params.iter().map(|(name, text)| (name.to_string(), text.clone()));
    let mut lines: BTreeMap<String, String> = of_list.chain(carried.params).collect();
    for (param, words) in &carried.words {
        let line = with_words(listed.module, param, words, lines.get(param));
        lines.insert(param.clone(), line);
    }
    RoleBody { lines, free: carried.free }
}

/// Comments on the keys of a file that the role does not have.
fn comments(path: &str, carried: &Carried) -> Vec<String> {
    let lists = [("es_cluster sets these itself", &carried.ours), ("these keys are overruled", &carried.overruled)];
    let with_keys = lists.into_iter().filter(|(_, keys)| !keys.is_empty());
    with_keys.map(|(what, keys)| format!("{path}: {what}: {}", keys.join(", "))).collect()
}

/// Adds the texts that are not there yet.
pub(super) fn add_new(known: &mut Vec<String>, texts: Vec<String>) {
    for text in texts {
        if !known.contains(&text) {
            known.push(text);
        }
    }
}
