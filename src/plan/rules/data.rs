//! Refuses to start an instance with data of another member, or with a part of its data missing.

use super::Safety;
use crate::desired::{DesiredFile, FilePlace};
use crate::inventory::{self, InstanceObservation, printable};
use crate::model::Find;
use crate::plan::Refusal;
use crate::plan::known::Known;
use crate::plan::known::facts::{ChangeLevel, Facts};

pub(in crate::plan) fn judge(known: &Known<'_>, safety: &mut Safety) {
    for facts in known.selected() {
        let Some(observed) = facts.observed else { continue };
        identities(facts, observed, safety);
        if facts.level >= ChangeLevel::Restart {
            folders(facts, observed, safety);
        }
    }
}

/// Refuses data whose identifying files differ from the declared ones.
fn identities(facts: &Facts<'_>, observed: &InstanceObservation, safety: &mut Safety) {
    for file in facts.declared.files.iter().filter(|file| file.identity) {
        let (FilePlace::Generation(path) | FilePlace::Absolute(path)) = &file.place;
        let Some(old) =
            observed.files.get(path).filter(|old| !file.is_same_on_host(old.sha256, old.content.as_deref()))
        else {
            continue;
        };
        let content = old.content.as_deref().filter(|_| !file.secret);
        let message = match content {
            Some(text) => {
                let (is, declared) = (printable(text, 60), printable(&file.content, 60));
                format!("{}: {path} has {is}, and {declared} is declared", facts.id())
            }
            None => format!("{}: {path} differs from the declared content", facts.id()),
        };
        let id = content.and_then(|content| id_in(content, file, facts.declared.ordinal));
        let declare = match id.map(|id| line_for(facts, id)) {
            Some(line) => format!("write {line}"),
            None => "declare the id that it has".to_owned(),
        };
        let help =
            format!("the data there belongs to another member: {declare}, or give the instance an empty data folder");
        safety.refuse(Refusal::ID_MISMATCH, message, &help);
    }
}

/// The id in a text, at the place where a declared file has its own.
fn id_in(content: &str, file: &DesiredFile, declared: i64) -> Option<u32> {
    let declared = declared.to_string();
    let mut before = file.content.lines().filter_map(|line| line.trim().strip_suffix(declared.as_str()));
    before.find_map(|before| content.lines().find_map(|line| line.trim().strip_prefix(before)?.parse().ok()))
}

/// The line that gives an instance an id, and where it belongs.
fn line_for(facts: &Facts<'_>, id: u32) -> String {
    let (role, host) = (&facts.id().role, &facts.id().host);
    // A module may have a parameter of that name, which goes first.
    if facts.declared.module.params.keys().any(|name| name.as_str() == "id") {
        return format!("`number={id}` at the host {host}");
    }
    format!("`on \"{host}\" {{ id {id}; }}` into the role {role}")
}

/// Refuses a start without the files of a folder that a parameter names. Without its transaction log, for example, a
/// service would start from its last snapshot and lose everything that was written since.
fn folders(facts: &Facts<'_>, observed: &InstanceObservation, safety: &mut Safety) {
    let (id, instance) = (facts.id(), facts.declared);
    for find in &instance.module.upgrade.finds {
        let Some(param) = &find.folder else { continue };
        let name = instance.module.rule(param.as_str());
        let folder = instance.named_folder(find).map(|(_, folder)| folder);
        let by_hand = observed.current.is_none() && instance.adopts.is_some();
        if let Some(folder) = folder.filter(|_| by_hand && !observed.found.contains(param)) {
            let message = format!("{id}: `{param}` names {folder}, which does not exist");
            safety.refuse(name.as_str(), message, "create the folder, and give it to the user that services run as");
            continue;
        }
        if folder.is_none() && inventory::declared_folder(instance, find).is_some() {
            continue; // free configuration names the folder, which was not observed
        }
        // Other files were found beside it, so the folder was observed and has data.
        let has_data =
            instance.module.upgrade.finds.iter().any(|one| one.folder.is_none() && observed.found.contains(&one.name));
        if has_data && !observed.found.contains(&find.name) && is_moved(facts, observed, find) {
            let place = instance.folder_of(find);
            let message = format!(
                "{id}: {place} has no {}, although the instance has data: it would start without its last writes",
                find.pattern
            );
            let help =
                format!("set `{param}` to the folder that has those files, or stop the instance and move them there");
            safety.refuse(name.as_str(), message, &help);
        }
    }
}

/// Whether the running generation has another folder, whose files a switch would not move because an earlier release
/// has written that generation. Of a hand-started process it is known only while it runs (`Adoption::elsewhere`).
fn is_moved(facts: &Facts<'_>, observed: &InstanceObservation, find: &Find) -> bool {
    if observed.current.is_none() {
        return facts.declared.adopts.is_some() && facts.running().is_none();
    }
    // A text is observed only where the file differs from the declared one.
    let file = facts.declared.module.free_config.as_ref().and_then(|free| observed.files.get(&free.file));
    let Some(text) = file.and_then(|file| file.content.as_deref()) else { return false };
    let was = inventory::folder_in(facts.declared, find, text);
    let is_known = find.folder.as_ref().and_then(|param| observed.parts.get(param)) == was.as_ref();
    was != inventory::declared_folder(facts.declared, find) && !is_known
}
