//! Why a plan has a step, as a sentence.

use super::{values, words};
use crate::plan::{FileSetting, Reason, Step};
use crate::settings::SettingChange;
use indexmap::IndexMap;
use std::collections::BTreeSet;

/// `because it is new and coord.cfg changes`; `None` when the step only follows from the one before it.
pub(super) fn reason(step: &Step) -> Option<String> {
    let clauses = clauses(&step.reason);
    (!clauses.is_empty()).then(|| format!("because {}", words::and(&clauses)))
}

/// Each reason once, in words.
pub(super) fn clauses(reasons: &[Reason]) -> Vec<String> {
    let settings = ChangedSettings::of(reasons);
    let mut clauses: Vec<String> = Vec::new();
    for reason in reasons {
        let sentence = match reason {
            Reason::Settings(_) => settings.sentence(),
            _ => sentence(reason, &settings),
        };
        clauses.extend(sentence.filter(|sentence| !clauses.contains(sentence)));
    }
    clauses
}

/// Most settings that a reason names.
const NAMED: usize = 3;

/// The earlier and the new value of a setting.
type ChangedValue<'a> = (Option<&'a str>, Option<&'a str>);

/// The settings that a step changes on all its instances, by file and name. The values of one may differ between them.
struct ChangedSettings<'a>(IndexMap<(&'a str, &'a str), BTreeSet<ChangedValue<'a>>>);

impl<'a> ChangedSettings<'a> {
    fn of(reasons: &'a [Reason]) -> Self {
        let mut settings: IndexMap<_, BTreeSet<_>> = IndexMap::new();
        for reason in reasons {
            let Reason::Settings(changed) = reason else { continue };
            for FileSetting { file, setting: SettingChange { name, from, to } } in changed {
                // Lines without names are told apart by their texts.
                let name = if name.is_empty() { from.as_ref().or(to.as_ref()).unwrap_or(name) } else { name };
                settings.entry((file.as_str(), name.as_str())).or_default().insert((from.as_deref(), to.as_deref()));
            }
        }
        Self(settings)
    }

    fn has_file(&self, path: &str) -> bool {
        self.0.keys().any(|(file, _)| *file == path)
    }

    /// The first few settings with their values, file by file.
    fn sentence(&self) -> Option<String> {
        let mut named: Vec<String> =
            self.0.iter().take(NAMED).map(|((file, name), values)| changed_setting(file, name, values)).collect();
        if self.0.len() > NAMED {
            named.push(words::count(self.0.len() - NAMED, "more setting"));
        }
        (!named.is_empty()).then(|| words::and(&named))
    }
}

/// A list or a map is no value for a sentence: the diff shows it.
fn changed_setting(file: &str, name: &str, changed: &BTreeSet<ChangedValue<'_>>) -> String {
    match changed.first() {
        Some((from, to)) if changed.len() == 1 && !from.iter().chain(to).any(|value| values::is_json(value)) => {
            match (from, to) {
                (Some(line), None) if *line == name => format!("`{line}` is removed from {file}"),
                (None, Some(line)) if *line == name => format!("`{line}` is added to {file}"),
                (Some(from), Some(to)) => format!("`{name}` in {file} changes from {from} to {to}"),
                (Some(from), None) => format!("`{name}` ({from}) is removed from {file}"),
                (None, to) => format!("`{name}` in {file} is set to {}", to.unwrap_or_default()),
            }
        }
        _ => format!("`{name}` in {file} changes"),
    }
}

fn sentence(reason: &Reason, settings: &ChangedSettings<'_>) -> Option<String> {
    let text = match reason {
        Reason::New => "it is new".to_owned(),
        Reason::Revived => "no instance of it runs, and it has data".to_owned(),
        Reason::Files(paths) => {
            // Files whose settings are listed are left out.
            let paths: Vec<String> = paths.iter().filter(|path| !settings.has_file(path)).cloned().collect();
            match paths.as_slice() {
                [] => return None,
                [path] => format!("{path} changes"),
                paths => format!("{} change", words::and(paths)),
            }
        }
        Reason::Software(changes) => changes.join(", "),
        Reason::ByHand(paths) => {
            let verb = if paths.len() == 1 { "was" } else { "were" };
            format!("{} {verb} edited by hand", words::and(paths))
        }
        Reason::ProcessDefinition => "its process definition changes".to_owned(),
        Reason::Unproven => "an earlier run changed it and never saw it healthy".to_owned(),
        Reason::ReloadOwed => "it has not reloaded its changed files".to_owned(),
        Reason::Certificate => "it needs another certificate".to_owned(),
        Reason::CertificateDue => "its certificate is due for renewal".to_owned(),
        Reason::CertificateExpired => "its certificate has expired".to_owned(),
        Reason::CertificateUnread => "it was not seen to read its new certificates".to_owned(),
        Reason::Trust => "the CAs that it trusts change".to_owned(),
        Reason::RestartPending => "it still runs an older generation than the one on disk".to_owned(),
        Reason::NotRunning => "it does not run".to_owned(),
        Reason::Unknown(_) => "its state is unknown".to_owned(),
        Reason::NotReady(_) => "it does not serve".to_owned(),
        Reason::Unsupervised => "it runs without a supervisor".to_owned(),
        Reason::Stranger => "it was started by hand: it restarts once and becomes managed by es_cluster".to_owned(),
        Reason::OtherSupervisor { from, to } => format!("it moves from {} to {}", from.word(), to.word()),
        Reason::OldUnit(unit) => format!("{unit} could start a second process"),
        Reason::Unit => "its systemd unit differs".to_owned(),
        Reason::SoftwareDamaged => "its software is damaged".to_owned(),
        Reason::Missing(what) => format!("{} is missing", words::and(what)),
        Reason::Leftover => "an interrupted run left it".to_owned(),
        Reason::NotSettled => "this setting should not stay changed after a rollout".to_owned(),
        Reason::Overrides => "it overrides a declared value".to_owned(),
        Reason::Phase => "the instances of this phase need it".to_owned(),
        Reason::UntilRolled => "it must keep this value until all instances have restarted".to_owned(),
        Reason::UntilLeft => "it must keep this value until the removed instances are gone".to_owned(),
        Reason::Recreate => "its versions can't be mixed".to_owned(),
        Reason::Outage => "its instances can't change one after the other".to_owned(),
        Reason::Undeclared => "it is not declared".to_owned(),
        Reason::Leads => "it is removed, and the remaining members need another leader".to_owned(),
        Reason::Lapsed => "cluster.kdl has changed since it was rolled back".to_owned(),
        Reason::Asked => "it was requested".to_owned(),
        Reason::Settings(_) | Reason::Follows => return None,
    };
    Some(text)
}
