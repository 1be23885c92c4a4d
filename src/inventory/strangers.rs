//! Hand-started processes that an instance will replace. They have certain words in their command line, and listen to
//! the ports of the instance.

use super::answer::{BadAnswer, Section};
use super::instances::{Kernel, kernel};
use super::{FileObservation, HostObservation, OldUnit, Running, ServiceObservation, Verdict, own_file, printable};
use crate::desired::{DesiredHost, FilePlace, HandStartedProcess, Instance};
use crate::expr;
use crate::model::{
    ConfigPlace, Digest, InstanceId, Module, Name, Probe, TransportKind, VersionPlace, is_name, sh_quote,
};
use core::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::sync::Arc;

/// Shell functions that search for such processes.
const STRANGER_FUNCTIONS: &str = concat!(include_str!("holders.sh"), include_str!("stranger.sh"));

/// Observations for an instance with `adopt`, in addition to its process.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Adoption {
    /// Its ports that are held by a process that is not recognised, or that we may not inspect.
    pub taken: BTreeSet<u16>,
    /// The systemd unit of the recognised process.
    pub unit: Option<String>,
    /// The unit that the role names.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub old_unit: Option<OldUnit>,
    /// The user of the recognised process, if the instance would run as another one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub other_user: Option<String>,
    /// The versions in the names of the recognised process's files.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub versions: BTreeSet<String>,
    /// The target of the link at its data folder below the prefix; `.` if that is a real folder.
    pub linked: Option<String>,
    /// Whether the adopted data folder belongs to the user that services run as; absent if the folder does not exist.
    pub keeps: Option<bool>,
    /// Messages about settings in the process's file that can't be declared.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unfit: Vec<String>,
    /// Folders for parts of the data in the process's file that differ from the declared ones, by parameter.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub elsewhere: BTreeMap<Name, String>,
}

/// Names in expressions that don't depend on the name or the version of an instance.
const COMMON_NAMES: [&str; 7] = ["answers", "body", "kv", "members", "service", "status", "text"];

impl ServiceObservation {
    /// Whether a hand-started process fails or is silent. Its `ready` counts only if the condition does not
    /// depend on the instance's name or version, and holds for another instance of the service.
    pub fn hangs(&self, module: &Module, id: &InstanceId) -> bool {
        let is_common = |probe: &Probe| {
            let Some(until) = &probe.until else { return true };
            let names = expr::expression_names(&until.0);
            names.is_ok_and(|names| names.iter().all(|name| COMMON_NAMES.contains(&name.as_str())))
        };
        let fails = self.ready.get(id).is_some_and(|verdict| verdict.fails() || verdict.is_unanswered());
        fails
            && self.ready.values().any(Verdict::holds)
            && module.ready.as_ref().is_some_and(|gate| gate.probes.iter().all(is_common))
    }
}

/// The calls about instances with `adopt`.
pub(super) fn calls(host: &DesiredHost, instances: &[Arc<Instance>]) -> String {
    let mut calls = String::new();
    for instance in instances {
        let Some(HandStartedProcess { words, data, link, unit }) = &instance.adopts else { continue };
        if calls.is_empty() {
            calls.push_str(STRANGER_FUNCTIONS);
            calls.push_str("say '[strangers]'\n");
        }
        calls.push_str(&reads(&instance.module, !instance.disks.data.is_empty()));
        let _ = writeln!(calls, "versions={}", sh_quote(&texts_before_version(&instance.module)));
        if let Some(unit) = unit {
            let role = instance.id.role.as_str();
            let [role, unit, record] = [role, unit, &format!("{}/run/{role}.adopting", host.prefix)].map(sh_quote);
            let _ = writeln!(calls, "old_unit {role} {unit} {record}");
        }
        let ports = instance.ports.values().fold(String::new(), |ports, port| format!("{ports}:{port:04X} "));
        let given = [instance.id.role.as_str(), link, data.as_deref().unwrap_or_default(), &ports];
        calls.push_str("stranger");
        for word in given.into_iter().chain(words.iter().map(String::as_str)) {
            // Writing to a String can't fail.
            let _ = write!(calls, " {}", sh_quote(word));
        }
        calls.push('\n');
        for (number, file) in instance.files.iter().enumerate().filter(|(_, file)| file.identity) {
            let FilePlace::Absolute(path) = &file.place else { continue };
            let inside = path.strip_prefix(link).and_then(|rest| rest.strip_prefix('/'));
            let (Some(inside), Some(data)) = (inside, data) else { continue };
            let [role, data, inside] = [instance.id.role.as_str(), data, inside].map(sh_quote);
            let _ = writeln!(calls, "identity {role} {number} {data} {inside}");
        }
    }
    calls
}

/// The texts that the software's version follows in paths, a line each.
fn texts_before_version(module: &Module) -> String {
    let places = module.adopt.iter().flat_map(|known| &known.versions);
    let texts =
        places.filter_map(|place| if let VersionPlace::After(text) = place { Some(text.as_str()) } else { None });
    texts.collect::<Vec<_>>().join("\n")
}

/// Adds the versions that these numbers stand for in a distribution that has its own.
fn with_renumbered(module: &Module, numbers: &BTreeSet<String>) -> BTreeSet<String> {
    let mut versions = numbers.clone();
    for place in module.adopt.iter().flat_map(|known| &known.versions) {
        let VersionPlace::Renumbered { releases, .. } = place else { continue };
        let running = releases.iter().filter(|(start, _)| numbers.iter().any(|number| number.starts_with(*start)));
        versions.extend(running.map(|(_, version)| version.clone()));
    }
    versions
}

/// Variables with the places of a process's configuration file, if its content matters.
fn reads(module: &Module, on_disks: bool) -> String {
    let folders = module.upgrade.finds.iter().any(|find| find.folder.is_some());
    let known = module.adopt.as_ref().filter(|known| on_disks || folders || !known.unfit.is_empty());
    let Some(places) = known.map(|known| ConfigPlaces::of(&known.config)) else { return "reads=\n".to_owned() };
    let ConfigPlaces { ends, starts, file, paths } = places;
    let [ends, starts, file, paths] = [&ends, starts, file, &paths].map(sh_quote);
    format!("reads=yes ends={ends} starts={starts} file={file} places={paths}\n")
}

/// The places of configuration files, in the form of the shell function `config_of`.
#[derive(Default)]
pub(super) struct ConfigPlaces<'a> {
    /// With blanks between.
    pub(super) ends: String,
    pub(super) starts: &'a str,
    pub(super) file: &'a str,
    /// With blanks between.
    pub(super) paths: String,
}

impl<'a> ConfigPlaces<'a> {
    pub(super) fn of(known: &'a [ConfigPlace]) -> Self {
        let (mut places, mut ends, mut paths) = (Self::default(), Vec::new(), Vec::new());
        for place in known {
            match place {
                ConfigPlace::Ends(text) => ends.push(text.as_str()),
                ConfigPlace::Folder(text, name) => (places.starts, places.file) = (text, name),
                ConfigPlace::At(path) => paths.push(path.as_str()),
            }
        }
        Self { ends: ends.join(" "), paths: paths.join(" "), ..places }
    }
}

/// The contents of an answer about hand-started processes, by role.
#[derive(Debug, Default)]
pub(super) struct Strangers {
    listens: BTreeMap<String, Vec<Listener>>,
    /// Sockets by process.
    holds: BTreeMap<String, BTreeMap<u32, BTreeSet<u64>>>,
    born: BTreeMap<(String, u32), Kernel>,
    units: BTreeMap<(String, u32), String>,
    /// Id and name of each process's user.
    users: BTreeMap<(String, u32), (u32, String)>,
    versions: BTreeMap<(String, u32), BTreeSet<String>>,
    old_units: BTreeMap<String, OldUnit>,
    /// Texts of files that identify data, by their number among the wanted files.
    identities: BTreeMap<(String, usize), String>,
    linked: BTreeMap<String, String>,
    keeps: BTreeMap<String, u32>,
    /// Their own configuration files, if these matter.
    configs: BTreeMap<(String, u32), Vec<u8>>,
    /// The process whose configuration file is being read.
    reading: Option<(String, u32)>,
}

#[derive(Debug)]
struct Listener {
    address: IpAddr,
    port: u16,
    socket: u64,
}

impl Strangers {
    /// Reads the lines of the section.
    pub(super) fn take(&mut self, section: &Section<'_>) -> Result<(), BadAnswer> {
        for line in &section.lines {
            self.line(line).ok_or_else(|| section.garbage(line))?;
        }
        Ok(())
    }

    fn line(&mut self, line: &str) -> Option<()> {
        if let Some(bytes) = line.strip_prefix(' ') {
            let known = self.configs.get_mut(self.reading.as_ref()?)?;
            for word in bytes.split_ascii_whitespace() {
                known.push(u8::from_str_radix(word, 16).ok()?);
            }
            return Some(());
        }
        let (key, rest) = line.split_once(' ')?;
        let (role, value) = rest.split_once(' ')?;
        let role = Some(role).filter(|role| is_name(role))?.to_owned();
        let of_process = || {
            let (pid, value) = value.split_once(' ')?;
            Some((pid.parse::<u32>().ok().filter(|pid| *pid > 1)?, value))
        };
        match key {
            "linked" => _ = self.linked.insert(role, value.to_owned()),
            "keeps" => _ = self.keeps.insert(role, value.parse().ok()?),
            "identity" => {
                let (number, text) = value.split_once(' ')?;
                let known = self.identities.entry((role, number.parse().ok()?)).or_default();
                let _ = writeln!(known, "{text}");
            }
            "listens" => self.listens.entry(role).or_default().push(listener(value)?),
            "holds" => {
                let (pid, socket) = of_process()?;
                self.holds.entry(role).or_default().entry(pid).or_default().insert(socket.parse().ok()?);
            }
            "born" => {
                let (pid, fields) = of_process()?;
                // Without these fields the process has just ended.
                self.born.extend(kernel(fields).map(|kernel| ((role, pid), kernel)));
            }
            "old-unit" => self.old_units.entry(role).or_default().take(value)?,
            "runs-as" => {
                let (pid, user) = of_process()?;
                // Without a user the process has just ended.
                let user = user.split_once(' ').and_then(|(id, name)| Some((id.parse().ok()?, printable(name, 40))));
                self.users.extend(user.map(|user| ((role, pid), user)));
            }
            "version" => {
                let (pid, version) = of_process()?;
                self.versions.entry((role, pid)).or_default().insert(printable(version, 40));
            }
            "config" => {
                let process = (role, of_process()?.0);
                self.configs.insert(process.clone(), Vec::new());
                self.reading = Some(process);
            }
            "unit" => {
                let (pid, path) = of_process()?;
                let unit = path.rsplit('/').find(|part| part.ends_with(".service"));
                self.units.extend(unit.map(|unit| ((role, pid), unit.to_owned())));
            }
            _ => return None,
        }
        Some(())
    }

    /// The files that identify adopted data. They are read in the adopted folder, because the link to it may not exist
    /// yet.
    pub(super) fn identities(&self, instance: &Instance) -> BTreeMap<String, FileObservation> {
        let role = instance.id.role.as_str();
        let files = instance.files.iter().enumerate().filter_map(|(number, file)| {
            let FilePlace::Absolute(path) = &file.place else { return None };
            let text = self.identities.get(&(role.to_owned(), number))?;
            let sha256 = Digest::of(text.as_bytes());
            Some((path.clone(), FileObservation { sha256, mode: file.mode, content: Some(text.clone()) }))
        });
        files.collect()
    }

    /// The process that an instance will replace, and the other observations. `service` is the user that services run
    /// as.
    pub(super) fn of(
        &self,
        host: &DesiredHost,
        instance: &Instance,
        seen: &HostObservation,
        uptime: u64,
        service: u32,
    ) -> (Option<Running>, Adoption) {
        let role = instance.id.role.as_str();
        let ports: BTreeSet<u16> = instance.ports.values().copied().collect();
        let has_own_port = |listener: &&Listener| ports.contains(&listener.port) && is_of(host, listener.address);
        let listeners: Vec<&Listener> = self.listens.get(role).into_iter().flatten().filter(has_own_port).collect();
        let holding = self.holds.get(role).into_iter().flatten().filter(|(pid, sockets)| {
            seen.supervisor.pid != Some(**pid) && listeners.iter().any(|listener| sockets.contains(&listener.socket))
        });
        let holding: Vec<(u32, &BTreeSet<u64>)> = holding.map(|(pid, sockets)| (*pid, sockets)).collect();
        let key = |pid: u32| (role.to_owned(), pid);
        let known = match holding.as_slice() {
            // We can't replace several processes that share the ports.
            [(pid, sockets)] => {
                self.born.get(&key(*pid)).filter(|kernel| kernel.lives()).map(|kernel| (*pid, *sockets, kernel))
            }
            _ => None,
        };
        let is_known = |listener: &&&Listener| known.is_some_and(|(_, sockets, _)| sockets.contains(&listener.socket));
        let file = known.and_then(|(pid, ..)| str::from_utf8(self.configs.get(&key(pid))?).ok());
        let user = known.and_then(|(pid, ..)| self.users.get(&key(pid)));
        let declared_unit = instance.adopts.as_ref().and_then(|adopts| adopts.unit.clone());
        let adoption = Adoption {
            old_unit: declared_unit
                .map(|name| OldUnit { name, ..self.old_units.get(role).cloned().unwrap_or_default() }),
            other_user: user.filter(|(id, _)| *id != service).map(|(_, name)| name.clone()),
            versions: known
                .and_then(|(pid, ..)| self.versions.get(&key(pid)))
                .map_or_default(|numbers| with_renumbered(&instance.module, numbers)),
            taken: listeners.iter().filter(|listener| !is_known(listener)).map(|listener| listener.port).collect(),
            unit: known.and_then(|(pid, ..)| self.units.get(&key(pid)).cloned()),
            linked: self.linked.get(role).cloned(),
            keeps: self.keeps.get(role).map(|owner| *owner == service),
            unfit: if known.is_some() {
                own_file::unfit(&instance.module, file, Some(&instance.ports))
            } else {
                Vec::new()
            },
            elsewhere: file.map_or_default(|text| own_file::elsewhere(instance, text)),
        };
        let running = known.map(|(pid, _, kernel)| Running {
            pid,
            start_time: kernel.start_time,
            uptime: uptime.saturating_sub(kernel.start_time / super::instances::TICKS),
            restart_generation: Digest::of(b"not started by es_cluster"),
            supervised: None,
            reload_owed: false,
            stranger: true,
        });
        (running, adoption)
    }
}

/// Whether an address belongs to a host. Sandbox hosts share a machine, and each has its own address.
fn is_of(host: &DesiredHost, address: IpAddr) -> bool {
    let own = host.address.parse::<IpAddr>();
    host.transport == TransportKind::Ssh || address.is_unspecified() || own.is_ok_and(|own| own == address)
}

/// Reads `0100007F:0885:12345`: address and port in the form of `/proc/net/tcp` and `tcp6`, and the socket's inode.
fn listener(text: &str) -> Option<Listener> {
    let (place, socket) = text.rsplit_once(':')?;
    let (address, port) = address_and_port(place)?;
    Some(Listener { address, port, socket: socket.parse().ok()? })
}

/// Reads `0100007F:0885`.
pub(super) fn address_and_port(text: &str) -> Option<(IpAddr, u16)> {
    let (digits, port) = text.split_once(':')?;
    if digits.len() % 8 != 0 {
        return None;
    }
    // Each word has the machine's byte order.
    let mut bytes = Vec::new();
    for start in (0..digits.len()).step_by(8) {
        let word = u32::from_str_radix(digits.get(start..start + 8)?, 16).ok()?;
        bytes.extend(word.to_ne_bytes());
    }
    let address = match (<[u8; 4]>::try_from(bytes.as_slice()), <[u8; 16]>::try_from(bytes.as_slice())) {
        (Ok(four), _) => IpAddr::V4(Ipv4Addr::from(four)),
        (_, Ok(sixteen)) => Ipv6Addr::from(sixteen).to_canonical(),
        _ => return None,
    };
    Some((address, u16::from_str_radix(port, 16).ok()?))
}
