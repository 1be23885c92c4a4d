//! One process → the lines of its role.

use super::attachments::Attachments;
use super::certificates::CertificateReader;
use super::installation::Installation;
use super::java::OptionSorter;
use super::notes::AdoptionNotes;
use super::{ports, software, starter, todos};
use crate::import::{
    Carried, CarriedFile, CarriedZone, FileHost, ListedMember, carry_settings, is_folder, list_line, members,
    param_line, quoted, takes_ids, with_words,
};
use crate::inventory::{FoundProcess, printable, single_settings, unfit};
use crate::model::{Cluster, FileFormat, HostName, HostSpec, Module, ModuleName, Name, ParamType, Version};
use crate::settings::Setting;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// A process that becomes an instance.
#[derive(Clone)]
pub(super) struct AdoptedInstance<'m> {
    pub(super) module: &'m Module,
    pub(super) host: HostName,
    /// The port that tells its role from other roles of its module.
    pub(super) port: u16,
    /// The name or id of its cluster, which tells its service from other services of its module.
    pub(super) service: Option<String>,
    /// Lines of the role, by parameter.
    pub(super) lines: BTreeMap<String, String>,
    /// Settings that stay settings, with their values as KDL.
    pub(super) free: BTreeMap<String, String>,
    /// What its settings say of its zone.
    pub(super) zone: Option<CarriedZone>,
    /// Settings and Java options that the module makes itself.
    pub(super) ours: BTreeSet<String>,
    /// Its data folder, if it has exactly one.
    pub(super) data: Option<String>,
    /// The unit of systemd that is there for it.
    pub(super) unit: Option<String>,
    /// The id in its data, or else in its own file.
    pub(super) id: Option<u32>,
    /// The members of its service that its file lists.
    pub(super) listed: Vec<ListedMember>,
    /// Versions of its software and of what that requires.
    pub(super) versions: BTreeMap<ModuleName, Version>,
    pub(super) plugins: BTreeMap<Name, Version>,
    /// The path of its configuration file, and its settings.
    pub(super) original: Option<(String, Vec<Setting>)>,
}

/// Reads what was found on one host.
pub(super) struct HostReader<'r, 'm> {
    pub(super) host: &'r HostSpec,
    pub(super) cluster: &'r Cluster,
    pub(super) modules: &'m [Arc<Module>],
    pub(super) notes: &'r mut AdoptionNotes,
    pub(super) attachments: &'r mut Attachments,
}

impl<'m> HostReader<'_, 'm> {
    /// Reads a process. `None` if it can't be taken over.
    pub(super) fn instance(&mut self, found: &FoundProcess) -> Option<AdoptedInstance<'m>> {
        let installation = Installation::of(found, self.modules)?;
        let (module, host) = (installation.module.name.as_str(), &self.host.name.value);
        let mut notes = installation.settings.problems.clone();
        let instance = self.read(&installation, &mut notes);
        for note in &notes {
            self.notes.about(module, host, note);
        }
        instance.map_err(|why| self.notes.left_out(module, host, &why)).ok()
    }

    /// The error says why no role can take the process over.
    fn read(
        &mut self,
        installation: &Installation<'_, 'm>,
        notes: &mut Vec<String>,
    ) -> Result<AdoptedInstance<'m>, String> {
        let (found, module, file) = (installation.found, installation.module, installation.settings.file.as_deref());
        let reasons = [unfit(module, file, None), todos::reasons_to_leave_out(installation)].concat();
        if !reasons.is_empty() {
            return Err(reasons.join("; "));
        }
        let mut folders = data_folders(installation)?;
        let versions = software::versions(installation, self.modules);
        let mut settings = installation.settings.clone();
        let (host, attachments) = (&self.host.name.value, &mut *self.attachments);
        let certificates = CertificateReader { installation, host, attachments, notes }.lines(&mut settings);
        // Without the file the vendor's defaults would be declared as if it had them.
        let path = found.config.as_ref().filter(|_| file.is_some()).map(|(path, _)| printable(path, 200));
        let original = path.map(|path| (path, settings.all));
        let carried = self.carried(installation, original.as_ref(), versions.get(&module.name.value));
        let (mut lines, mut ours) = (carried.params, BTreeSet::from_iter(carried.ours));
        lines.extend(certificates);
        for (param, words) in &carried.words {
            lines.insert(param.clone(), with_words(module, param, words, lines.get(param)));
        }
        if folders.len() > 1 {
            let all: Vec<String> = folders.drain(..).map(|folder| quoted(&folder)).collect();
            lines.insert("data".to_owned(), format!("data {}", all.join(" ")));
        }
        lines.extend(arguments(installation, notes));
        if let Some(java) = &installation.known.java {
            let required = module.requires.first().and_then(|need| versions.get(&need.module.value));
            let major = required.map(|version| version.parts()[0]);
            let sorted =
                OptionSorter { found, module, known: installation.known, java, major }.sort(&installation.options);
            let param = java.param.as_ref().filter(|_| !sorted.declared.is_empty());
            lines.extend(param.and_then(|param| list_line(module, param, &sorted.declared)));
            ours.extend(sorted.ours);
            notes.extend(sorted.notes);
        }
        let listed = file.map_or_default(|text| members(module, text));
        let id = self.id(installation, &listed, notes);
        if let Some(own) = listed.iter().find(|member| Some(member.id) == id) {
            said_of_member(module, own, &mut lines);
        }
        plain_paths(module, &lines)?;
        notes.extend(todos::notes(installation, &mut lines, self.attachments));
        lines.extend(starter::run_as(found, self.cluster, notes).map(|line| ("run-as".to_owned(), line)));
        Ok(AdoptedInstance {
            module,
            host: self.host.name.value.clone(),
            port: ports::main_port(found, module, &mut lines),
            service: installation.known.service_key.as_ref().and_then(|key| identifying(installation, key)),
            lines,
            free: carried.free,
            zone: carried.zone,
            ours,
            data: folders.pop(),
            unit: starter::unit(found, notes),
            id,
            listed,
            plugins: software::plugins(installation, versions.get(&module.name.value), notes),
            versions,
            original,
        })
    }

    /// Reads its settings.
    fn carried(
        &mut self,
        installation: &Installation<'_, '_>,
        original: Option<&(String, Vec<Setting>)>,
        version: Option<&Version>,
    ) -> Carried {
        let module = installation.module;
        let Some((path, settings)) = original else { return Carried::default() };
        let Some(import) = &module.import else {
            self.notes
                .add(format!("{path}: {} has no `import`, so these settings are missing here", module.name.value));
            return Carried::default();
        };
        let started_in = Some(installation.found.cwd.as_str());
        let host = FileHost {
            name: Some(self.host.name.as_str()),
            address: Some(self.host.address.as_str()),
            machine: installation.found.environment.get("HOSTNAME").map(String::as_str),
        };
        let source = CarriedFile { path, module, import, present: None, started_in, host, version };
        let mut carried =
            carry_settings(&source, settings.clone(), installation.format, &mut self.attachments.in_settings);
        carried.notes.drain(..).for_each(|note| self.notes.add(note));
        carried
    }

    /// Its id: from its data, else from its settings, else from the list of members there.
    fn id(&self, installation: &Installation<'_, '_>, listed: &[ListedMember], notes: &mut Vec<String>) -> Option<u32> {
        let (file, keys) = installation.known.id.as_ref()?;
        let (name, address) = (&self.host.name.value, &self.host.address.value);
        let own = match keys {
            None => installation.found.id.as_ref().and_then(|text| text.trim().parse().ok()),
            Some(keys) => keys.split_whitespace().find_map(|key| identifying(installation, key)?.parse().ok()),
        };
        let id = own.or_else(|| listed.iter().find(|member| member.is_on(name, address)).map(|member| member.id));
        match id {
            None => notes.push(format!("{file} could not be read: compare its number with the one on the host")),
            Some(id) if Some(id) != self.host.number && !takes_ids(installation.module) => notes.push(format!(
                "it has the number {id} in {file}: write `{name} number={id}` above, in the line with its address"
            )),
            Some(_) => {}
        }
        id
    }
}

/// A value in the file that identifies its data, or else in its settings.
fn identifying(installation: &Installation<'_, '_>, key: &str) -> Option<String> {
    let in_data = installation.found.id.as_ref().and_then(|text| single_settings(FileFormat::Properties, text).ok());
    in_data.and_then(|mut settings| settings.remove(key)).or_else(|| installation.settings.texts().remove(key))
}

/// Its data folders; none for a module that knows of no data. The error says why a role can't name them.
fn data_folders(installation: &Installation<'_, '_>) -> Result<Vec<String>, String> {
    let Some(place) = &installation.known.data else { return Ok(Vec::new()) };
    let (folders, most) = (installation.data_folders(), installation.module.folders.most.max(1) as usize);
    let exists = matches!(installation.found.data, Some((_, true)));
    if exists && (1..=most).contains(&folders.len()) && folders.iter().all(|folder| is_folder(folder)) {
        return Ok(folders);
    }
    let said = if folders.is_empty() { "no folder".to_owned() } else { printable(&folders.join(","), 200) };
    let needed = if most == 1 { "one existing folder" } else { "existing folders" };
    Err(format!("{} names {said}, but its data must be in {needed} with a plain path", place.setting))
}

/// The lines for the words of its command line that are parameters.
fn arguments(installation: &Installation<'_, '_>, notes: &mut Vec<String>) -> BTreeMap<String, String> {
    let is_java = installation.known.java.is_some();
    let words = if is_java { &installation.options } else { &installation.found.words };
    let mut lines = BTreeMap::new();
    for (starts, param) in &installation.known.arguments {
        let said = words.iter().filter_map(|word| word.strip_prefix(starts.as_str())).next_back();
        match said.map(|value| param_line(installation.module, param, value, "")) {
            Some(Some(line)) => lines.extend(line),
            Some(None) => notes.push(format!("{starts} has a value that `{param}` does not take: write `{param}`")),
            None if is_java => notes.push(format!("it runs without {starts}, so Java has chosen: write `{param}`")),
            None => {}
        }
    }
    lines
}

/// Adds what the list of members says about one: the ports after the module's first one, and a word of an enum.
pub(super) fn said_of_member(module: &Module, member: &ListedMember, lines: &mut BTreeMap<String, String>) {
    let ports = module.params.iter().filter(|(_, param)| param.kind == ParamType::Port).skip(1);
    for ((name, _), port) in ports.zip(&member.ports) {
        lines.extend(param_line(module, name, &port.to_string(), "").flatten());
    }
    for (name, param) in &module.params {
        let ParamType::Enum(known) = &param.kind else { continue };
        for word in member.words.iter().filter(|word| known.contains(word)) {
            lines.extend(param_line(module, name, word, "").flatten());
        }
    }
}

/// Refuses folders whose paths a role can't contain.
fn plain_paths(module: &Module, lines: &BTreeMap<String, String>) -> Result<(), String> {
    for (name, _) in module.params.iter().filter(|(_, param)| param.kind == ParamType::Path) {
        let Some(path) = lines.get(name.as_str()).and_then(|line| line.split('"').nth(1)) else { continue };
        if !is_folder(path) {
            return Err(format!("{} can't be the folder of `{name}`", printable(path, 200)));
        }
    }
    Ok(())
}
