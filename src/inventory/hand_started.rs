//! Searches a host for hand-started processes of all software that modules recognise. A second request reads the files
//! that their settings name.

use super::answer::{BadAnswer, Section, sections};
use super::strangers::{ConfigPlaces, address_and_port};
use crate::model::{Module, Recognition, Version, VersionPlace, sh_quote};
use core::net::IpAddr;
use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::sync::Arc;

/// Shell functions that search. They need those of an observation.
const SEEK_FUNCTIONS: &str = concat!(include_str!("holders.sh"), include_str!("seek.sh"));

/// The end of both requests.
const END: &str = "say '[end]'\nflush\n";

/// Most processes in one answer.
const MOST: usize = 200;

/// Largest file that is read, in bytes.
const LONGEST: usize = 256 * 1024;

/// A hand-started process, with its configuration and data. All texts come from the host and are untrusted.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct FoundProcess {
    /// The module that recognised it; `-` if it only has the default port of one.
    pub module: String,
    /// Its process id; 0 stands for all that we may not inspect.
    pub pid: u32,
    /// Its user; a number if that has no name.
    pub user: String,
    /// Whether we have logged in as this user.
    pub user_is_login: bool,
    /// Its group, unless that is the primary one of its user.
    pub group: Option<String>,
    /// Its program; empty if we may not inspect the process.
    pub exe: String,
    /// The processor of its host, as `uname -m` names it.
    pub processor: String,
    /// Its working directory.
    pub cwd: String,
    /// The words of its command line.
    pub words: Vec<String>,
    /// Those of its parent, if that runs the same program.
    pub launcher_words: Vec<String>,
    /// Its environment, which may have secrets.
    pub environment: BTreeMap<String, String>,
    /// Its open files.
    pub opens: Vec<String>,
    /// The addresses and ports that it listens to.
    pub listens: Vec<(IpAddr, u16)>,
    /// Its systemd unit.
    pub unit: Option<String>,
    /// Whether that is a unit of a user, and not of the system.
    pub is_user_unit: bool,
    /// The program of the unit's main process, if that is another process.
    pub unit_program: Option<String>,
    /// The path of its configuration file, and its bytes if we may read it.
    pub config: Option<(String, Option<Vec<u8>>)>,
    /// The text of a file beside its program, which has a version.
    pub home: Option<String>,
    /// The path of its data folder, and whether that exists.
    pub data: Option<(String, bool)>,
    /// The file that identifies its data.
    pub id: Option<String>,
    /// The sizes of the files and folders beside its configuration file, by name.
    pub beside: BTreeMap<String, u64>,
    /// The wanted files that we may read, by path.
    pub files: BTreeMap<String, Vec<u8>>,
}

impl FoundProcess {
    /// Adds what the answer to [`files_request`] has about this process.
    pub fn add_files(&mut self, answer: &[Self]) {
        let Some(more) = answer.iter().find(|more| more.pid == self.pid && more.module == self.module) else { return };
        self.data.clone_from(&more.data);
        self.id.clone_from(&more.id);
        self.beside.clone_from(&more.beside);
        self.files.clone_from(&more.files);
    }
}

/// The files that the settings of a process name.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct InstallationFiles {
    /// Its data folder, or the first one of several.
    pub data: String,
    /// The file in it that identifies the data.
    pub id: String,
    /// The folder of its configuration file, which is listed.
    pub config_folder: String,
    /// Single files.
    pub paths: Vec<String>,
    /// Folders, each with a pattern of the module for files below it.
    pub patterns: Vec<(String, String)>,
}

/// The script that searches for processes of these modules, and for others on their default ports.
pub fn seek_request(modules: &[Arc<Module>]) -> String {
    let recognition_of = |name: &str| modules.iter().find(|module| module.name.as_str() == name)?.adopt.as_ref();
    let mut script = script_start() + "listening\n";
    let mut ports = String::new();
    for module in modules.iter().filter(|module| module.process.is_some()) {
        let own_name = [module.name.to_string()];
        let known = module.adopt.as_ref().filter(|known| !known.words.is_empty());
        let (words, places) = known.map_or((&own_name[..], &[][..]), |known| (&known.words, &known.config));
        let ConfigPlaces { ends, starts, file, paths } = ConfigPlaces::of(places);
        let home = home_file(module.requires.iter().filter_map(|required| recognition_of(required.module.as_str())));
        let given = [module.name.as_str(), &ends, starts, file, &paths, home];
        call(&mut script, "seek", given.into_iter().chain(words.iter().map(String::as_str)));
        for (_, port) in module.default_ports() {
            // Writing to a String can't fail.
            let _ = write!(ports, ":{port:04X} ");
        }
    }
    call(&mut script, "others", [ports.as_str()]);
    script + END
}

/// The script that reads files of processes that were found.
pub fn files_request<'a>(processes: impl IntoIterator<Item = (&'a FoundProcess, InstallationFiles)>) -> String {
    let mut script = script_start();
    for (found, wanted) in processes {
        let pid = found.pid.to_string();
        let given = [&found.module, &pid, &wanted.data, &wanted.id, &wanted.config_folder];
        call(&mut script, "files_of", given.map(String::as_str));
        for path in &wanted.paths {
            call(&mut script, "file_at", [path.as_str()]);
        }
        for (folder, pattern) in &wanted.patterns {
            call(&mut script, "files_in", [folder.as_str(), pattern]);
        }
    }
    script + END
}

fn script_start() -> String {
    format!("{}{SEEK_FUNCTIONS}say '[observation 1]'\n", super::OBSERVE_FUNCTIONS)
}

fn call<'a>(script: &mut String, function: &str, words: impl IntoIterator<Item = &'a str>) {
    script.push_str(function);
    for word in words {
        // A shell can't be given a NUL, and no path has one.
        let _ = write!(script, " {}", sh_quote(&word.replace('\0', "?")));
    }
    script.push('\n');
}

/// Reads the answer to [`seek_request`] or to [`files_request`].
///
/// # Errors
/// When the answer is incomplete or has an impossible line.
pub fn parse_seek(answer: &[u8]) -> Result<Vec<FoundProcess>, BadAnswer> {
    let mut processes: Vec<FoundProcess> = Vec::new();
    for section in &sections(answer)? {
        if let Some(about) = section.about("process") {
            let (module, pid) = about.split_once(' ').ok_or_else(|| section.garbage(about))?;
            let pid = pid.parse().map_err(|_| section.garbage(about))?;
            processes.push(FoundProcess { module: module.to_owned(), pid, ..FoundProcess::default() });
            if processes.len() > MOST {
                return Err(section.garbage("too many processes"));
            }
        }
        match (section.name, processes.last_mut()) {
            ("observation 1" | "end", _) => {}
            (_, Some(last)) => take_section(last, section)?,
            (other, None) => return Err(section.garbage(other)),
        }
    }
    Ok(processes)
}

fn take_section(process: &mut FoundProcess, section: &Section<'_>) -> Result<(), BadAnswer> {
    if section.name == "details" || section.about("process").is_some() {
        return section.lines.iter().try_for_each(|line| take(process, line).ok_or_else(|| section.garbage(line)));
    }
    let bytes = Some(section.bytes()?).filter(|bytes| bytes.len() <= LONGEST);
    let text = || bytes.as_deref().map(|bytes| String::from_utf8_lossy(bytes).into_owned());
    let words = || text().iter().flat_map(|text| text.split_terminator('\0')).map(str::to_owned).collect::<Vec<_>>();
    match (section.name, section.about("file")) {
        (_, Some(path)) => process.files.extend(bytes.map(|bytes| (path.to_owned(), bytes))),
        ("config", _) => process.config.as_mut().ok_or_else(|| section.garbage("no path"))?.1 = bytes,
        ("command", _) => process.words = words(),
        ("launcher", _) => process.launcher_words = words(),
        ("environment", _) => {
            let variable = |word: &String| word.split_once('=').map(|(name, value)| (name.into(), value.into()));
            process.environment = words().iter().filter_map(variable).collect();
        }
        ("id", _) => process.id = text(),
        ("home", _) => process.home = text(),
        (other, _) => return Err(section.garbage(other)),
    }
    Ok(())
}

fn take(process: &mut FoundProcess, line: &str) -> Option<()> {
    let (key, value) = line.split_once(' ')?;
    let text = value.to_owned();
    match key {
        "exe" => process.exe = text,
        "processor" => process.processor = text,
        "cwd" => process.cwd = text,
        "user" => process.user = text,
        "user-is" => process.user_is_login = true,
        "group" => process.group = Some(text),
        "unit" => process.unit = Some(text),
        "unit-of" => process.is_user_unit = true,
        "unit-runs" => process.unit_program = Some(text),
        "opens" => process.opens.push(text),
        "config" => process.config = Some((text, None)),
        "data" => process.data = Some((text, false)),
        "data-is" => process.data.as_mut()?.1 = true,
        "listens" => process.listens.push(address_and_port(value)?),
        "beside" => {
            let (size, name) = value.split_once(' ')?;
            process.beside.insert(name.to_owned(), size.parse().ok()?);
        }
        _ => return None,
    }
    Some(())
}

/// The first file beside a program that has a version.
fn home_file<'a>(known: impl IntoIterator<Item = &'a Recognition>) -> &'a str {
    let files = known.into_iter().flat_map(|known| &known.versions);
    let mut files = files.filter_map(|place| match place {
        VersionPlace::File { file, .. } => Some(file.as_str()),
        VersionPlace::After(_) | VersionPlace::Renumbered { .. } => None,
    });
    files.next().unwrap_or_default()
}

/// The version that the paths of a process tell: its program, its open files, the words of its command line. The first
/// place that is in one of them decides. The name of a file counts before that of a folder, which may be older than its
/// content.
pub fn version_in_paths(places: &[VersionPlace], paths: &[&str]) -> Option<Version> {
    let numbers_after = |text: &str| {
        let rests = paths.iter().flat_map(|path| path.split(':')).flat_map(|path| path.split(text).skip(1));
        let mut found: Vec<(&str, &str)> = rests.filter_map(leading_number).collect();
        found.sort_by_key(|(_, rest)| rest.contains('/'));
        found
    };
    for place in places {
        match place {
            VersionPlace::After(text) => {
                if let Some(version) = numbers_after(text).iter().find_map(|(number, _)| Version::parse(number).ok()) {
                    return Some(version);
                }
            }
            VersionPlace::Renumbered { after, before, releases } => {
                if let Some((number, _)) = numbers_after(after).iter().find(|(_, rest)| rest.starts_with(before)) {
                    let (_, version) = releases.iter().find(|(start, _)| number.starts_with(*start))?;
                    return Version::parse(version).ok();
                }
            }
            VersionPlace::File { .. } => {}
        }
    }
    None
}

/// `3.9.2.jar` → `3.9.2`, `.jar`.
fn leading_number(text: &str) -> Option<(&str, &str)> {
    let end = text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len());
    let number = text.get(..end)?.trim_end_matches('.');
    text.split_at_checked(number.len()).filter(|_| !number.is_empty())
}
