//! The last step of an import or adoption: the written file is rendered. Each setting that would change gets a TODO, and
//! whatever `esplan validate` would refuse becomes a comment.

use super::compare::{ChangedSetting, changes, is_comparable};
use super::outline::{self, Remarks, WrittenRole};
use super::validator::{Invalid, Validator};
use crate::config::Loaded;
use crate::desired::Instance;
use crate::model::{HostName, ModuleName};
use crate::settings::Setting;
use indexmap::IndexMap;

/// The hand-made file of an instance.
#[derive(Debug, Clone)]
pub(crate) struct OriginalFile {
    pub(crate) module: ModuleName,
    /// The label of its role.
    pub(crate) label: Option<String>,
    pub(crate) host: HostName,
    pub(crate) path: String,
    pub(crate) settings: Vec<Setting>,
}

/// The text with its TODOs. Each role and each key of `config` must begin a line.
pub(crate) fn reviewed(mut text: String, originals: &[OriginalFile], validator: &Validator<'_>) -> String {
    let mut is_compared = false;
    // Each round but the last makes a comment of at least one node.
    loop {
        let roles = outline::roles(&text);
        let mut remarks = Remarks::default();
        let declared = if is_compared { None } else { validator.instances(&text) };
        if let Some((loaded, instances)) = &declared {
            for role in &roles {
                for todo in todos_of(role, originals, &Rendering { text: &text, loaded, instances }) {
                    remarks.todo(role.place.start, todo);
                }
            }
            is_compared = true;
        }
        let mut unplaced = validator.mistakes(&text);
        unplaced.retain(|mistake| !leave_out(mistake, &roles, is_compared, &mut remarks));
        if !remarks.leave_out_any() {
            for mistake in unplaced {
                remarks.todo(0, format!("`esplan validate` refuses this file: {}", mistake.why));
            }
            return remarks.written_into(text);
        }
        text = remarks.written_into(text);
    }
}

/// Why a role has no TODOs for its settings.
const NOT_COMPARED: &str = "its settings were not compared with those that es_cluster would write: check each of them";

/// Leaves out the key or the optional parameter that a mistake is about, or all roles of its module. Returns whether there are any.
fn leave_out(mistake: &Invalid, roles: &[WrittenRole], is_compared: bool, remarks: &mut Remarks) -> bool {
    let is_in = |place: &std::ops::Range<usize>| mistake.offset.is_some_and(|offset| place.contains(&offset));
    if let Some((key, place)) = roles.iter().flat_map(|role| &role.keys).find(|(_, place)| is_in(place)) {
        remarks.leave_out(place.start, format!("{key} is left out: {}", mistake.why));
        return true;
    }
    let role = roles.iter().find(|role| is_in(&role.place));
    if let Some((role, param)) = role.zip(mistake.optional.as_ref()) {
        let lines: Vec<_> = role.lines.iter().filter(|(name, _)| name == param.as_str()).collect();
        for (_, offset) in &lines {
            remarks.leave_out(*offset, format!("{param} is left out: {}", mistake.why));
        }
        if !lines.is_empty() {
            return true;
        }
    }
    let of_place = role.map(|role| role.module.as_str());
    let module = of_place.or_else(|| mistake.module.as_ref().map(ModuleName::as_str));
    // A part of a service must not be applied alone.
    let refused: Vec<&WrittenRole> = roles.iter().filter(|role| Some(role.module.as_str()) == module).collect();
    for role in &refused {
        let why = format!("{} is left out: {}. Then remove the `/-`", role.title(), mistake.why);
        remarks.leave_out(role.place.start, why);
        if !is_compared {
            remarks.todo(role.place.start, format!("{}: {NOT_COMPARED}", role.title()));
        }
    }
    !refused.is_empty()
}

/// A written file, and what it declares.
struct Rendering<'r> {
    text: &'r str,
    loaded: &'r Loaded,
    instances: &'r [Instance],
}

impl Rendering<'_> {
    /// The instance that replaces a file, and the address of its host.
    fn successor(&self, original: &OriginalFile) -> Option<(&Instance, &str)> {
        let cluster = &self.loaded.cluster;
        let role =
            cluster.roles.iter().find(|role| role.module.value == original.module && role.label == original.label)?;
        let instance = self.instances.iter().find(|one| one.id.role == role.id && one.id.host == original.host)?;
        is_comparable(instance).then_some((instance, cluster.hosts.get(&original.host)?.address.as_str()))
    }

    /// Whether the text already tells that a key of a file was not carried over.
    fn has_todo(&self, path: &str, key: &str) -> bool {
        self.text.contains(&format!("// TODO {path}: {key} "))
    }
}

/// One TODO for each setting that changes, with the values of the first host that it changes on.
fn todos_of(role: &WrittenRole, originals: &[OriginalFile], rendering: &Rendering<'_>) -> Vec<String> {
    let of_role = |original: &&OriginalFile| original.module.as_str() == role.module && original.label == role.label;
    let files: Vec<&OriginalFile> = originals.iter().filter(of_role).collect();
    let mut changed: IndexMap<String, (String, Vec<&str>)> = IndexMap::new();
    for original in &files {
        let Some((instance, address)) = rendering.successor(original) else {
            return vec![format!("{}: {NOT_COMPARED}", role.title())];
        };
        for ChangedSetting { key, change } in changes(&original.settings, instance, address) {
            if !rendering.has_todo(&original.path, &key) {
                let todo = format!("{}: {key} {change}", original.path);
                changed.entry(key).or_insert((todo, Vec::new())).1.push(original.host.as_str());
            }
        }
    }
    let with_hosts = |(todo, hosts): (String, Vec<&str>)| match hosts.as_slice() {
        [only] if files.len() > 1 => format!("on {only}, {todo}"),
        [first, others @ ..] if !others.is_empty() => format!("on {first} (also on {}), {todo}", listed(others)),
        _ => todo,
    };
    changed.into_values().map(with_hosts).collect()
}

fn listed(hosts: &[&str]) -> String {
    if hosts.len() > 3 { format!("{} other hosts", hosts.len()) } else { hosts.join(", ") }
}
