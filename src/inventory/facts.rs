//! Facts about a host that its instances need: the questions and the answers.

use super::answer::{BadAnswer, Section};
use super::disks::{DataCopy, DiskFacts};
use super::names::HostAddresses;
use crate::desired::{DesiredHost, Instance, Software};
use crate::model::{Contents, Name, RequirementKind, TransportKind, Version, sh_quote};
use core::net::IpAddr;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::sync::Arc;

/// Facts about a host. A fact is absent if no instance needs it, or if the host has no answer.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HostFacts {
    /// The processor, as `uname -m` names it. It may be one that `cluster.kdl` can't declare.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub processor: Option<String>,
    /// The C library.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub c_library: Option<CLibrary>,
    /// `USER` or `USER:GROUP` of roles, where the user or the group does not exist.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub missing_users: BTreeSet<String>,
    /// Roles whose process keeps ending, with the number of its restarts by the supervisor.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub crash_loops: BTreeMap<String, u32>,
    /// Kernel settings by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub sysctl: BTreeMap<String, u64>,
    /// Kernel settings in our file for the next boot; absent without that file.
    #[serde(rename = "kept", default, skip_serializing_if = "Option::is_none")]
    pub next_boot_settings: Option<BTreeMap<String, u64>>,
    /// The hard limit of open files; `u64::MAX` is without limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub open_files: Option<u64>,
    /// Whether the hard limit allows a process to lock all its memory.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub locked_memory: Option<bool>,
    /// Whether there is swap.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub swap: Option<bool>,
    /// Whether transparent huge pages are used for everything.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub huge_pages: Option<bool>,
    /// The needed programs, and whether each is in the path.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub commands: BTreeMap<String, bool>,
    /// Whether the host has a package manager that we support; absent if no needed program has a package.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub installs: Option<bool>,
    /// The program of that package manager.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub installer: Option<String>,
    /// The version of each needed interpreter of Python, by path; `None` if it tells none. They are looked up only if an
    /// instance does not run its declared generation.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub pythons: BTreeMap<String, Option<Version>>,
    /// The interpreters that user 65534 may not start. The user of a service may be allowed to.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub denied_pythons: BTreeSet<String>,
    /// The path of its newest interpreter from 3.8 on, which is looked up with them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub newest_python: Option<String>,
    /// What its declared address means there, if that is a name.
    #[serde(default, skip_serializing_if = "HostAddresses::is_empty")]
    pub addresses: HostAddresses,
    /// Its time in seconds since 1970, until [`HostFacts::compare_clock`] takes it.
    #[serde(skip)]
    pub clock: Option<u64>,
    /// The seconds that its clock is ahead of the controller's; absent for a few seconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clock_ahead: Option<i64>,
    /// Whether the user of the services may open raw sockets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub raw_sockets: Option<bool>,
    /// Free bytes on the disk of the prefix; absent if no software must be unpacked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub free: Option<u64>,
    /// Ports of stopped instances that other processes listen to.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub taken: BTreeSet<u16>,
    /// Declared folders on its disks.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub disks: BTreeMap<String, DiskFacts>,
    /// Data that must be copied to them, by role.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub copies: BTreeMap<String, Vec<DataCopy>>,
    /// Folders with data that the declared folders neither include nor replace, by role.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub unused: BTreeMap<String, Vec<String>>,
    /// The file system of the prefix is mounted read-only. This and the following facts are looked up only if an
    /// instance must be started.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub read_only: bool,
    /// The file system of the prefix is mounted `noexec`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub no_exec: bool,
    /// `setpriv` is missing, or has no `--init-groups`. It is needed where services run as another user.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub old_setpriv: bool,
    /// The version of systemd, if it is older than 231.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub old_systemd: Option<u32>,
}

impl HostFacts {
    /// Whether no fact is known.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Compares the host's time with the controller's at the begin and the end of the observation.
    pub fn compare_clock(&mut self, began: u64, ended: u64) {
        let ahead = self.clock.take().and_then(|time| time.checked_signed_diff(time.max(began).min(ended)));
        self.clock_ahead = ahead.filter(|seconds| seconds.unsigned_abs() >= CLOCKS_AGREE_WITHIN);
    }
}

/// The C library of a host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CLibrary {
    /// The GNU C library, with its version.
    Glibc(Version),
    /// musl, without a loader for programs that need glibc.
    Musl,
}

/// Seconds by which clocks that agree may differ. Observations of such hosts are equal.
const CLOCKS_AGREE_WITHIN: u64 = 5;

/// The bit of `CAP_NET_RAW` in a set of capabilities.
const NET_RAW: u32 = 13;

/// Shell functions that look up the facts.
pub(super) const NEED_FUNCTIONS: &str = include_str!("needs.sh");

/// Calls that look for the files of the module's `find` in the data folder. The shell expands the patterns, so they are
/// not quoted: the reader of the module has checked them.
fn finds(instance: &Instance) -> String {
    let mut calls = String::new();
    for find in &instance.module.upgrade.finds {
        let (role, data) = (sh_quote(instance.id.role.as_str()), sh_quote(instance.folder_of(find)));
        // Writing to a String can't fail.
        _ = writeln!(calls, "need_finds {role} {} {data}/{}", find.name, find.pattern);
        if let Some((param, _)) = instance.named_folder(find) {
            _ = writeln!(calls, "need_finds {role} {param} {data}/.");
        }
    }
    calls
}

/// Calls about the folders of an instance outside the prefix, and about data that must be copied.
fn disks(host: &DesiredHost, instance: &Instance) -> String {
    let role = instance.id.role.as_str();
    let user = host.account(instance.run_as.as_ref());
    let mut calls = String::new();
    for folder in instance.disks.all() {
        calls.push_str(&line(&["need_disk", role, folder, &instance.log_dir, &user]));
    }
    let default_folder = format!("data/{role}");
    let data: Vec<&str> = instance.disks.data.iter().map(String::as_str).collect();
    let data = if data.is_empty() { vec![default_folder.as_str()] } else { data };
    calls + &line(&[&["need_copies", role], data.as_slice()].concat())
}

/// All calls. They run also when the prefix does not exist yet.
pub(super) fn calls(host: &DesiredHost, instances: &[Arc<Instance>]) -> String {
    let mut kinds: BTreeSet<&RequirementKind> = BTreeSet::new();
    let of_instances = instances.iter().flat_map(|instance| instance.requirements.iter());
    kinds.extend(of_instances.chain(host.own_requirements()).map(|need| &need.kind));
    let mut calls = String::from("say '[needs]'\nneed_processor\n") + &pythons(host, &kinds, instances);
    let mut call = |words: &[&str]| calls.push_str(&line(words));
    if host.transport == TransportKind::Ssh {
        call(&["need_clock"]);
        if host.address.parse::<IpAddr>().is_err() {
            call(&["need_own_name", &host.address]);
        }
    }
    if host.software.values().any(|software| may_need_glibc(software)) {
        call(&["need_c_library"]);
    }
    call(&["need_kept", &host.kernel_file()]);
    let kernel: BTreeSet<String> = kinds.iter().filter_map(|kind| kernel_path(kind)).collect();
    call(&[&["need_sysctl"], kernel.iter().map(String::as_str).collect::<Vec<_>>().as_slice()].concat());
    let commands: BTreeSet<&str> = kinds.iter().filter_map(|kind| kind.program()).collect();
    for name in commands {
        call(&["need_program", name]);
    }
    if kinds.iter().any(|kind| matches!(kind, RequirementKind::Command { package: Some(_), .. })) {
        call(&["need_installer"]);
    }
    for kind in kinds {
        match kind {
            RequirementKind::Sysctl { .. } | RequirementKind::Command { .. } | RequirementKind::Python { .. } => {}
            RequirementKind::OpenFiles(_) => call(&["need_openfiles"]),
            RequirementKind::LockedMemory => call(&["need_lockedmemory"]),
            RequirementKind::NoSwap => call(&["need_swap"]),
            RequirementKind::NoHugePages => call(&["need_hugepages"]),
            RequirementKind::RawSockets => call(&["need_capabilities"]),
        }
    }
    for instance in instances {
        calls.push_str(&finds(instance));
        calls.push_str(&disks(host, instance));
    }
    calls.push_str(&room(host, instances));
    let mut call = |words: &[&str]| calls.push_str(&line(words));
    let roles = instances.iter().map(|instance| instance.id.role.as_str());
    let any_user = host.account(instances.iter().find_map(|instance| instance.run_as.as_ref()));
    let to_start = ["need_to_start", host.prefix.as_str(), &any_user];
    call(&to_start.into_iter().chain(roles).collect::<Vec<_>>());
    if let Ok(address) = host.address.parse::<IpAddr>() {
        let places = places(address);
        for instance in instances.iter().filter(|instance| instance.adopts.is_none() && !instance.ports.is_empty()) {
            let ports: BTreeSet<String> = instance.ports.values().map(|port| format!("{port:04X}")).collect();
            let ports: Vec<String> = ports.into_iter().collect();
            call(&["need_binds", instance.id.role.as_str(), &format!("({places}):({})", ports.join("|"))]);
        }
        calls.push_str("need_listening\n");
    }
    calls
}

/// The calls for the versions of Python. A host on which nothing will start is spared these processes,
/// unless the cluster names an interpreter: a wrong one would show only at the next boot.
fn pythons(host: &DesiredHost, kinds: &BTreeSet<&RequirementKind>, instances: &[Arc<Instance>]) -> String {
    let paths =
        kinds.iter().filter_map(|kind| if let RequirementKind::Python { path, .. } = kind { Some(path) } else { None });
    let calls: BTreeSet<String> = paths.map(|path| line(&["need_python", path])).collect();
    if calls.is_empty() || host.python.is_some() {
        return String::from_iter(calls);
    }
    let generations = instances.iter().flat_map(|one| [one.id.role.to_string(), one.content_generation.to_string()]);
    let words: Vec<String> = ["all_current".to_owned()].into_iter().chain(generations).collect();
    let all_current = line(&words.iter().map(String::as_str).collect::<Vec<_>>());
    format!("if [ -z \"$lives\" ] || ! {all_current}then\n{}fi\n", String::from_iter(calls))
}

/// Whether software has native code, or the lock does not say.
fn may_need_glibc(software: &Software) -> bool {
    let has_programs = |contents: &Contents| !contents.programs.is_empty();
    !software.parts.is_empty() && software.contents.as_ref().is_none_or(has_programs)
}

/// The call for the free room. Software of the host itself never has a folder, so it counts as missing only while an
/// instance does not run.
fn room(host: &DesiredHost, instances: &[Arc<Instance>]) -> String {
    let need_room = |is_wanted: fn(&Software) -> bool| {
        let folders = host.software.values().filter(|one| is_wanted(one)).map(|one| one.folder.as_str());
        line(&["need_room", host.prefix.as_str()].into_iter().chain(folders).collect::<Vec<_>>())
    };
    let roles = instances.iter().map(|instance| instance.id.role.as_str());
    let all_run = line(&["all_run"].into_iter().chain(roles).collect::<Vec<_>>());
    format!("if {all_run}then {}else {}fi\n", need_room(|one| !one.parts.is_empty()), need_room(|_| true))
}

/// The file of a kernel setting.
fn kernel_path(kind: &RequirementKind) -> Option<String> {
    match kind {
        RequirementKind::Sysctl { name, .. } => Some(format!("/proc/sys/{}", name.replace('.', "/"))),
        _ => None,
    }
}

/// A call of a function with quoted words.
fn line(words: &[&str]) -> String {
    let quoted = |(number, word): (usize, &&str)| if number == 0 { (*word).to_owned() } else { sh_quote(word) };
    let words: Vec<String> = words.iter().enumerate().map(quoted).collect();
    words.join(" ") + "\n"
}

/// The addresses on which another listener keeps us from binding `address`: itself and "any". The kernel writes them in
/// groups of four bytes, the last byte first.
fn places(address: IpAddr) -> String {
    let word = |bytes: &[u8]| bytes.iter().rev().fold(String::new(), |text, byte| format!("{text}{byte:02X}"));
    let own = match address {
        IpAddr::V4(v4) => word(&v4.octets()),
        IpAddr::V6(v6) => v6.octets().chunks(4).map(word).collect(),
    };
    format!("{own}|0000000000000000FFFF0000{own}|00000000|{}", "0".repeat(32))
}

/// The names of the module's `find` whose files exist, by role.
pub(super) type FoundIn = BTreeMap<String, BTreeSet<Name>>;

/// Reads the answers.
pub(super) fn facts(section: &Section<'_>) -> Result<(HostFacts, FoundIn), BadAnswer> {
    let (mut facts, mut found_files) = (HostFacts::default(), FoundIn::new());
    for line in &section.lines {
        let (key, value) = line.split_once(' ').unwrap_or((line, ""));
        let (name, rest) = value.split_once(' ').unwrap_or((value, ""));
        let garbage = || section.garbage(line);
        match key {
            "processor" => facts.processor = Some(super::printable(value, 20)),
            "glibc" => facts.c_library = Version::parse(value).ok().map(CLibrary::Glibc),
            "musl" => facts.c_library = Some(CLibrary::Musl),
            // Some settings have several numbers, or words: these are not needed.
            "sysctl" => _ = rest.trim().parse().map(|number| facts.sysctl.insert(name.replace('/', "."), number)),
            "keeps" => _ = facts.next_boot_settings.get_or_insert_default(),
            // `u64::MAX` marks a line that we have not written: it differs from every wanted value.
            "kept" => {
                let (name, number) = value.split_once('=').unwrap_or((value, ""));
                facts
                    .next_boot_settings
                    .get_or_insert_default()
                    .insert(name.to_owned(), number.parse().unwrap_or(u64::MAX));
            }
            "openfiles" if value == "unlimited" => facts.open_files = Some(u64::MAX),
            "openfiles" => facts.open_files = value.parse().ok(),
            "lockedmemory" if value == "unlimited" => facts.locked_memory = Some(true),
            "lockedmemory" => facts.locked_memory = value.parse::<u64>().ok().map(|_| false),
            "installer" if value == "no" => facts.installs = Some(false),
            "installer" => (facts.installs, facts.installer) = (Some(true), Some(super::printable(value, 20))),
            "python" if name == "none" => _ = facts.pythons.insert(rest.to_owned(), None),
            "python" if name == "unknown" => _ = facts.denied_pythons.insert(rest.to_owned()),
            "python" => facts.pythons.extend(Version::parse(name).ok().map(|version| (rest.to_owned(), Some(version)))),
            "newest-python" => facts.newest_python = Some(super::printable(value, 40)),
            "name" => facts.addresses.take_name(value),
            "lookup-failed" => facts.addresses.lookup_failed = true,
            "addresses" => facts.addresses.take_own(value),
            "clock" => facts.clock = value.parse().ok(),
            "swap" => facts.swap = Some(value == "on"),
            "hugepages" => facts.huge_pages = Some(value.contains("[always]")),
            "program" => _ = facts.commands.insert(name.to_owned(), rest == "yes"),
            "capabilities" => {
                let set = u64::from_str_radix(value, 16).map_err(|_| garbage())?;
                facts.raw_sockets = Some(set >> NET_RAW & 1 == 1);
            }
            "found" => {
                let find = Name::new(rest).map_err(|_| garbage())?;
                found_files.entry(name.to_owned()).or_default().insert(find);
            }
            "free" => facts.free = Some(value.parse::<u64>().map_err(|_| garbage())?.saturating_mul(1024)),
            "mounted" if value == "read-only" => facts.read_only = true,
            "mounted" if value == "noexec" => facts.no_exec = true,
            "setpriv" if value == "old" => facts.old_setpriv = true,
            "systemd" => facts.old_systemd = Some(value.parse().map_err(|_| garbage())?),
            "disk" => {
                let (key, value) = rest.split_once(' ').unwrap_or((rest, ""));
                facts.disks.entry(name.to_owned()).or_default().take(key, value).ok_or_else(garbage)?;
            }
            "copies" => {
                facts.copies.entry(name.to_owned()).or_default().push(DataCopy::read(rest).ok_or_else(garbage)?);
            }
            "unused" => facts.unused.entry(name.to_owned()).or_default().push(super::printable(rest, 255)),
            "taken" => _ = facts.taken.insert(u16::from_str_radix(value, 16).map_err(|_| garbage())?),
            _ => return Err(garbage()),
        }
    }
    Ok((facts, found_files))
}
