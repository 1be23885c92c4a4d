//! A folder of `conf/*.list` files → `cluster.kdl`. Pure: the folder was read already, and is not trusted.
//!
//! No service is named here: the `import` node of its module has everything about it.

mod carried_zone;
mod carry;
mod compare;
mod crontab;
mod derived;
mod files;
mod folder;
mod folders;
mod free_values;
mod ids;
mod in_effect;
mod line_file;
mod outline;
mod params;
mod patterns;
mod review;
mod role;
mod secrets;
mod shared_file;
mod validator;
mod values;
mod versions;
mod written;
mod zones;

pub(crate) use crate::config::is_folder;
use crate::diag::SourceId;
use crate::layout;
use crate::model::{HostName, Module, Name, ParamType, Value};
pub(crate) use carried_zone::CarriedZone;
pub(crate) use carry::{Carried, CarriedFile, carry_settings};
pub use crontab::is_crontab;
pub(crate) use derived::FileHost;
use files::{ImportFiles, ListedRole, add_new};
pub use folder::ConfigFolder;
pub(crate) use ids::{GivenId, Ids, ListedMember, members, takes_ids};
pub(crate) use params::{list_line, param_line, with_words};
pub(crate) use review::{OriginalFile, reviewed};
use role::ImportedRole;
pub(crate) use secrets::{Declarations, by_form, by_name};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::sync::Arc;
pub use validator::Validator;
use versions::ImportedVersions;
pub(crate) use written::{comment, quoted, quoted_key};
pub(crate) use zones::{HostZones, ZonedInstance, agreed_zones, with_zones, zones_todo};

/// The result.
#[derive(Debug, Clone)]
pub struct Imported {
    /// `cluster.kdl`.
    pub text: String,
    /// How many things could not be carried over; each is a comment that begins with `TODO`.
    pub todo_count: usize,
}

/// The list of all hosts.
const ALL: &str = "cluster";

/// The supervisor, which no such folder names.
const SUPERVISOR: &str = "\
// Not in the folder: systemd is on most hosts, starts everything at boot, and needs root or sudo there.\n\
// Without root: \"supervisord\", with its version in `versions` and Python 3 on the hosts.\n\
supervisor \"systemd\"\n";

/// Writes the file. It passes `esplan validate`: what would not is written as a comment.
pub fn import(legacy: &ConfigFolder, modules: &[Arc<Module>], validator: &Validator<'_>) -> Imported {
    let mut notes: Vec<String> = legacy.unread.clone();
    let lists = host_lists(legacy, modules, &mut notes);
    let hosts: BTreeSet<HostName> = lists.values().flatten().cloned().collect();
    let mut versions = ImportedVersions::in_archives(&legacy.archives, modules);
    let listed = listed_roles(modules, &lists, &versions);
    let present: BTreeSet<&str> = listed.iter().map(|role| role.module.name.as_str()).collect();
    let mut files = ImportFiles::new(legacy, &present);
    let mut drafts: Vec<ImportedRole<'_>> = listed.into_iter().map(|role| files.role(role, &hosts)).collect();
    let mut ports: BTreeMap<HostName, BTreeSet<i64>> = BTreeMap::new();
    for draft in &mut drafts {
        free_ports(draft, &mut ports);
    }
    let jobs = crontab::roles(&legacy.crontabs, modules, &drafts, &hosts, &mut files.notes);
    drafts.extend(jobs);
    needs(&mut drafts);
    let zones = take_zones(&mut drafts, &mut files.notes);
    let hosts = ids::hosts(&hosts, &zones);
    files.note_unused();
    add_new(&mut notes, files.notes);
    let written: Vec<&String> =
        drafts.iter().filter(|draft| draft.refused.is_empty()).flat_map(ImportedRole::texts).collect();
    let secrets = files.secrets.lines(|name| written.iter().any(|text| text.contains(&quoted(name))));
    let with_versions = |versions: &ImportedVersions<'_>| sections(legacy, &hosts, versions, &drafts, &secrets);
    versions.keep_used(&drafts);
    versions.assume_missing(&drafts, |versions| validator.mistakes(&with_versions(versions)).len());
    notes.extend(versions.notes(&legacy.archives));
    let text = heading(&notes) + &with_versions(&versions);
    let laid_out = layout::canonical("cluster.kdl", &text, SourceId(0)).unwrap_or(text);
    let text = reviewed(laid_out, &files.originals, validator);
    Imported { todo_count: text.matches("// TODO").count(), text }
}

/// The hosts of each list, by its name.
fn host_lists<'l>(
    legacy: &'l ConfigFolder,
    modules: &[Arc<Module>],
    notes: &mut Vec<String>,
) -> BTreeMap<&'l str, Vec<HostName>> {
    let lists: BTreeMap<&str, Vec<HostName>> =
        legacy.lists.iter().map(|(name, text)| (name.as_str(), host_names(name, text, notes))).collect();
    let of_modules = modules.iter().filter_map(|module| module.import.as_ref()).flat_map(|import| &import.lists);
    let known: BTreeSet<&str> = of_modules.map(|list| list.name.as_str()).chain([ALL]).collect();
    for (name, members) in lists.iter().filter(|(name, members)| !known.contains(**name) && !members.is_empty()) {
        let members: Vec<&str> = members.iter().map(HostName::as_str).collect();
        notes.push(format!("conf/{name}.list: no module for it; its hosts are {}", members.join(" ")));
    }
    lists
}

/// The lists that a module knows and that have hosts.
fn listed_roles<'m, 'h>(
    modules: &'m [Arc<Module>],
    lists: &'h BTreeMap<&str, Vec<HostName>>,
    versions: &'h ImportedVersions<'_>,
) -> Vec<ListedRole<'m, 'h>> {
    let mut roles = Vec::new();
    for module in modules {
        let Some(import) = &module.import else { continue };
        for list in &import.lists {
            let Some(hosts) = lists.get(list.name.as_str()).filter(|hosts| !hosts.is_empty()) else { continue };
            roles.push(ListedRole { module, import, list, hosts, version: versions.of(module) });
        }
    }
    roles
}

/// Hosts of a list: one on each line, or several with commas between.
fn host_names(list: &str, text: &str, notes: &mut Vec<String>) -> Vec<HostName> {
    let mut names: Vec<HostName> = Vec::new();
    for (number, line) in text.lines().enumerate() {
        let line = line.split('#').next().unwrap_or_default();
        // Some lists were saved by a spreadsheet, with separators and quotes.
        let beside = |c: char| c.is_whitespace() || matches!(c, '"' | '\'' | '\u{200b}' | '\u{feff}');
        for word in line.split([',', ';']).map(|word| word.trim_matches(beside)).filter(|word| !word.is_empty()) {
            match HostName::new(&word.to_ascii_lowercase()) {
                Ok(name) if names.contains(&name) => {}
                Ok(name) => names.push(name),
                // The rest of the line may be a password.
                Err(_) => notes.push(format!(
                    "conf/{list}.list:{}: this is not a host name: write only one host name on each line",
                    number + 1
                )),
            }
        }
    }
    names.sort();
    names
}

/// Refuses a role that can't do without another module, if no role has that module.
fn needs(drafts: &mut [ImportedRole<'_>]) {
    loop {
        let there: BTreeSet<String> =
            drafts.iter().filter(|draft| draft.refused.is_empty()).map(|draft| draft.module.name.to_string()).collect();
        let mut changed = false;
        for draft in drafts.iter_mut().filter(|draft| draft.refused.is_empty()) {
            let without = draft.module.import.iter().flat_map(|import| &import.needs).find(|need| {
                !there.contains(&need.module)
                    && !need.unless.iter().any(|param| draft.common.lines.contains_key(param.as_str()))
            });
            if let Some(need) = without {
                let params: Vec<String> = need.unless.iter().map(|param| format!("`{param}`")).collect();
                let or = if params.is_empty() { String::new() } else { format!(", or write {}", params.join(" or ")) };
                draft.refused.push(format!("it needs {}, but no role here has it: add one{or}", need.module));
                changed = true;
            }
        }
        if !changed {
            return;
        }
    }
}

/// Moves the zones out of the roles, if all agree on them.
fn take_zones(drafts: &mut [ImportedRole<'_>], notes: &mut Vec<String>) -> HostZones {
    let instances: Vec<ZonedInstance<'_>> = drafts.iter().flat_map(ImportedRole::zoned_instances).collect();
    let zones = agreed_zones(&instances).map_err(|why| notes.push(zones_todo(&why))).unwrap_or_default();
    for draft in drafts {
        draft.leave_to_hosts(&zones);
    }
    zones
}

/// Gives an instance the next free port if another one on its host has the same, as services do by themselves.
fn free_ports(draft: &mut ImportedRole<'_>, taken: &mut BTreeMap<HostName, BTreeSet<i64>>) {
    // An imported role has its metrics off.
    let switched = draft.module.metrics.iter().filter(|metrics| metrics.switch.is_some());
    let closed: Vec<_> = switched.flat_map(|metrics| &metrics.ports).collect();
    let ports =
        draft.module.params.iter().filter(|(name, param)| param.kind == ParamType::Port && !closed.contains(name));
    for (name, param) in ports {
        let said = draft.common.lines.get(name.as_str()).and_then(|line| line.split_whitespace().nth(1)?.parse().ok());
        let default = match &param.default {
            Some(Value::Int(port)) => Some(*port),
            _ => None,
        };
        let Some(wanted) = said.or(default) else { continue };
        let is_taken =
            |port: &i64| draft.hosts.iter().any(|host| taken.get(host).is_some_and(|used| used.contains(port)));
        let port = (wanted..=65535).find(|port| !is_taken(port)).unwrap_or(wanted);
        if port != wanted {
            let line = format!("{name} {port} // {wanted} is in use on one of its hosts: this is the next free port");
            draft.common.lines.insert(name.to_string(), line);
        }
        for host in &draft.hosts {
            taken.entry(host.clone()).or_default().insert(port);
        }
    }
}

fn heading(notes: &[String]) -> String {
    let mut text = String::from("// Written by `esplan import`. Each TODO marks what it could not take over.\n");
    // Writing to a String can't fail.
    for note in notes {
        _ = writeln!(text, "// TODO {}", comment(note));
    }
    text
}

fn sections(
    legacy: &ConfigFolder,
    hosts: &str,
    versions: &ImportedVersions<'_>,
    drafts: &[ImportedRole<'_>],
    secrets: &str,
) -> String {
    let name = Name::new(&legacy.name.to_ascii_lowercase());
    let name = quoted(name.as_ref().map_or("imported", Name::as_str));
    let versions = versions.lines();
    let roles: String = drafts.iter().map(ImportedRole::text).collect();
    format!(
        "\ncluster {name} {{\n{SUPERVISOR}}}\n\n{secrets}\nversions {{\n{versions}}}\n\n\
         hosts {{\n{hosts}}}\n\nroles {{\n{roles}}}\n"
    )
}
