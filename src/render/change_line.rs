//! One difference in words: a sign, a sentence, and the diffs of its files. All formats show it.

use super::{certificates, values, words};
use crate::diff::{Change, FileDiff, Origin, Override, SupervisorChange, version_change};
use crate::inventory::{Hold, HoldKind, printable};
use crate::model::{Digest, InstanceId, OnChange, SupervisorKind};
use std::collections::BTreeMap;

/// Longest text of a host or service, in characters.
const LONGEST: usize = 200;

/// How many paths of a list are named.
const NAMED: usize = 3;

/// The kind of a difference, by which the HTML page is filtered.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Topic {
    /// Folders, the supervisor, what starts at boot, leftovers on disk.
    Host,
    /// Software and its versions.
    Software,
    /// Rendered files and their permissions.
    File,
    /// Processes and how they were started.
    Process,
    /// Instances that are not ready, and services that are not healthy.
    Health,
    /// Settings behind a service's API.
    Setting,
    /// Differences that the plan leaves as they are.
    Kept,
}

/// One difference in words. Ordered, so that equal differences can be grouped.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ChangeLine<'a> {
    /// `+` new, `-` goes away, `~` changes, `!` broken, `=` left as it is.
    pub(super) sign: char,
    pub(super) topic: Topic,
    /// The sentence.
    pub(super) text: String,
    /// Unified diffs; `None` for a file whose content is not shown.
    pub(super) diffs: Vec<Option<&'a str>>,
}

/// Texts of the diffs, by file.
pub(super) type Diffs<'a> = BTreeMap<(&'a InstanceId, &'a str), Option<&'a str>>;

/// The diffs of a plan by file.
pub(super) fn diffs(diffs: &[FileDiff]) -> Diffs<'_> {
    diffs.iter().map(|diff| ((&diff.instance, diff.path.as_str()), diff.text.as_deref())).collect()
}

/// A difference in words.
pub(super) fn change_line<'a>(change: &Change, diffs: &Diffs<'a>) -> ChangeLine<'a> {
    let topic = topic(change);
    let line = |sign: char, text: &str| ChangeLine { sign, topic, text: text.to_owned(), diffs: Vec::new() };
    let file_outside_prefix = |path: &str, from: Option<Digest>, to: Option<Digest>, purpose: &str| {
        line(sign(from, to), &format!("{}, {purpose}", printable(path, LONGEST)))
    };
    match change {
        Change::Unobserved { why, .. } => line('!', &format!("not observed: {}", printable(why, LONGEST))),
        Change::Unprepared { host, missing } => {
            let missing: Vec<String> = missing.iter().map(|path| path.replace(host.as_str(), "*")).collect();
            line('+', &format!("folders: {}", list(&missing)))
        }
        Change::Supervisor { how: SupervisorChange::Down, .. } => line('!', "the supervisor does not run"),
        Change::Supervisor { how: SupervisorChange::Config, .. } => line('~', "configuration of the supervisor"),
        Change::Supervisor { how: SupervisorChange::Superseded, .. } => line('-', "an unused supervisor still runs"),
        Change::Description { applied: None, .. } => {
            line('+', "the platform's description: the files that can bring it back from any host")
        }
        Change::Description { applied: Some(applied), .. } => {
            let (by, at) = (printable(&applied.by, LONGEST), printable(&applied.at, LONGEST));
            line('~', &format!("the platform's description, in place of the one that {by} applied at {at}"))
        }
        Change::UnwantedDescription { .. } => line('-', "the platform's description"),
        Change::Boot { host, path, from, to } => {
            let is_exemption = path.starts_with(crate::desired::NEEDRESTART_FOLDER);
            let purpose =
                if is_exemption { "keeps updates from restarting services" } else { "starts everything at boot" };
            file_outside_prefix(&path.replace(host.as_str(), "*"), *from, *to, purpose)
        }
        Change::Kernel { host, path, kept, keep, set } => {
            line('~', &kernel(&path.replace(host.as_str(), "*"), kept, keep, set))
        }
        Change::Packages { packages, .. } => {
            let named: Vec<String> = packages.keys().cloned().collect();
            line('+', &format!("{}: {}", if named.len() == 1 { "package" } else { "packages" }, list(&named)))
        }
        Change::SoftwareMissing { folder, bytes: 0, .. } => line('+', &format!("software {folder}")),
        Change::SoftwareMissing { folder, bytes, .. } => {
            line('+', &format!("software {folder}, {} to copy", words::bytes(*bytes)))
        }
        Change::SoftwareDamaged { folder, paths, .. } => {
            line('!', &format!("software {folder} differs from what was unpacked: {}", list(paths)))
        }
        Change::NewInstance { .. } => line('+', "new"),
        Change::File { instance, path, on_change, from, to, by_hand, origin, .. } => {
            let by_hand_text = match origin {
                Some(Origin::Both) => ", edited by hand and declared anew",
                Some(Origin::Host) => ", edited by hand",
                Some(Origin::Declared) | None if *by_hand => ", edited by hand",
                Some(Origin::Declared) | None => "",
            };
            let effect = match on_change {
                _ if *by_hand => "",
                OnChange::Restart => ", needs a restart",
                OnChange::Reload => ", needs a reload",
                OnChange::Nothing => "",
            };
            let mut change_line = line(sign(*from, *to), &format!("{path}{by_hand_text}{effect}"));
            change_line.diffs = of_files(instance, &[path], diffs);
            change_line
        }
        Change::Accepted { instance, path, acceptance } => {
            let (until, reason) = (&acceptance.until, printable(&acceptance.reason, LONGEST));
            let mut change_line = line('=', &format!("{path}, edited by hand, accepted until {until}: {reason}"));
            change_line.diffs = of_files(instance, &[path], diffs);
            change_line
        }
        Change::Mode { path, from, to, .. } => line('~', &format!("{path}: mode {from:04o} -> {to:04o}")),
        Change::Software { module, from: Some(from), to, .. } => line('~', &version_change(module, from, to)),
        Change::Software { module, from: None, to, .. } => line('+', &format!("{module} {to}")),
        Change::DataMoves { from, to, bytes, .. } => {
            line('~', &format!("its data ({}) is copied from {from} to {to} while it is stopped", words::bytes(*bytes)))
        }
        Change::MoveUnfinished { .. } => {
            line('!', "an earlier run did not finish copying its data to another folder; it is copied again")
        }
        Change::OlderCopy { instance, folder } => {
            line('=', &format!("an earlier copy of its data is in {folder}; `esapply --purge {instance}` deletes it"))
        }
        Change::NotRunning { died: true, .. } => line('!', "does not run: its process died"),
        Change::NotRunning { died: false, .. } => line('!', "does not run"),
        Change::RestartPending { .. } => {
            line('!', "restart pending: it still runs an older generation than the one on disk")
        }
        Change::ProcessDefinition { instance } => {
            let mut change_line = line('~', "process definition, needs a restart");
            let entries = [SupervisorKind::Supervisord.entry(), SupervisorKind::Systemd.entry()];
            change_line.diffs = of_files(instance, &["launch", entries[0], entries[1]], diffs);
            change_line
        }
        Change::LauncherWaits { .. } => line('=', "a newer launcher is written with its next change or restart"),
        Change::Unsupervised { pid, .. } => {
            line('!', &format!("unsupervised: process {pid} runs without a supervisor"))
        }
        Change::OldUnit { unit, path, .. } => line('~', &format!("{unit} is stopped and masked ({path})")),
        Change::Stranger { pid, data, .. } => {
            let data = data.as_ref().map_or_default(|data| format!("; its data stays in {data}"));
            line(
                '~',
                &format!(
                    "restarts once: becomes managed by es_cluster; process {pid}, started by hand, is stopped{data}"
                ),
            )
        }
        Change::OtherSupervisor { from, to, .. } => {
            line('~', &format!("moves from {} to {}, needs a restart", from.word(), to.word()))
        }
        Change::Unit { path, from, to, .. } => file_outside_prefix(path, *from, *to, "outside the prefix"),
        Change::NotReady { says, .. } => line('!', &format!("does not serve: {}", printable(says, LONGEST))),
        Change::Unasked { says, .. } => {
            line('!', &format!("state unknown, can't be probed: {}", printable(says, LONGEST)))
        }
        Change::Unproven { .. } => line('!', "changed by an earlier run that never saw it healthy"),
        Change::ReloadOwed { .. } => line('!', "reload pending: it has not read its changed files"),
        Change::Certificate { ca, flaw, .. } => {
            let (sign, text) = certificates::flaw_line(ca, flaw);
            line(sign, &text)
        }
        Change::Trust { added, removed, .. } => line('~', &certificates::trust_line(added, removed)),
        Change::CertificateUnread { .. } => line('!', "reload pending: it was not seen to read its new certificates"),
        Change::Held { instance, held } if held.what == HoldKind::RolledBack => {
            let role = &instance.role;
            line('=', &format!("{}; to try again: `esapply release {role}`, then `esapply`", kept(held)))
        }
        Change::Held { held, .. } => line('=', &kept(held)),
        Change::Lapsed { held, .. } => line('~', &format!("{}; cluster.kdl has changed since", kept(held))),
        Change::GoesBack { to, software, .. } => {
            let first = format!("rolls back to generation {}", to.short());
            let software = software.iter().map(|name| printable(name, LONGEST));
            let parts: Vec<String> =
                [first].into_iter().chain(software).chain(["needs a restart".to_owned()]).collect();
            line('~', &parts.join(", "))
        }
        Change::NotHealthy { says, .. } => line('!', &format!("not healthy: {}", printable(says, LONGEST))),
        Change::UndoLeft { service, setting, value, on_trial, .. } => {
            let value = values::written(value);
            let says = if *on_trial {
                format!(
                    "an earlier run has not ended its trial of {setting} of {service}; the value before was {value}"
                )
            } else {
                format!("an interrupted run left {setting} of {service} changed; it is set back to {value}")
            };
            line('!', &says)
        }
        Change::Setting { setting, observed, repair, .. } => {
            let repair = values::written(repair);
            match values::observed(observed) {
                Some(observed) => line('~', &format!("{setting}: {observed} -> {repair}")),
                None => line('~', &format!("{setting}: is set to {repair}")),
            }
        }
        Change::Overridden(found) => line(if found.accepted.is_some() { '=' } else { '~' }, &override_line(found)),
        Change::Debris { paths, .. } => line('-', &format!("left behind by an interrupted run: {}", list(paths))),
        Change::Unprotected { paths, .. } => line('~', &format!("owner and mode of {}", list(paths))),
        Change::Leaving { running, drained, .. } => {
            let how = match (running, drained) {
                (true, _) => "still runs",
                (false, true) => "drained and stopped",
                (false, false) => "does not run",
            };
            line('-', &format!("is removed: not declared, {how}"))
        }
        Change::Kept { host, role } => {
            let role = printable(role, LONGEST);
            line('=', &format!("data of {role} is kept; `esapply --purge {role}@{host}` deletes it"))
        }
        Change::Orphan { role, running, .. } => {
            let runs = if *running { "runs here" } else { "is here" };
            line('=', &format!("{} {runs} and is not declared", printable(role, LONGEST)))
        }
    }
}

/// A file that is new, goes away or changes.
fn sign(from: Option<Digest>, to: Option<Digest>) -> char {
    match (from, to) {
        (None, _) => '+',
        (_, None) => '-',
        _ => '~',
    }
}

fn topic(change: &Change) -> Topic {
    match change {
        Change::Unprepared { .. }
        | Change::Supervisor { .. }
        | Change::Boot { .. }
        | Change::Description { .. }
        | Change::UnwantedDescription { .. }
        | Change::Kernel { .. }
        | Change::Packages { .. }
        | Change::Debris { .. }
        | Change::Unprotected { .. }
        | Change::Unobserved { .. } => Topic::Host,
        Change::SoftwareMissing { .. } | Change::SoftwareDamaged { .. } | Change::Software { .. } => Topic::Software,
        Change::File { .. } | Change::Mode { .. } | Change::Certificate { .. } | Change::Trust { .. } => Topic::File,
        Change::NewInstance { .. }
        | Change::NotRunning { .. }
        | Change::Leaving { .. }
        | Change::GoesBack { .. }
        | Change::RestartPending { .. }
        | Change::ProcessDefinition { .. }
        | Change::Unsupervised { .. }
        | Change::Stranger { .. }
        | Change::OldUnit { .. }
        | Change::OtherSupervisor { .. }
        | Change::Unit { .. }
        | Change::Unproven { .. }
        | Change::DataMoves { .. }
        | Change::MoveUnfinished { .. }
        | Change::CertificateUnread { .. }
        | Change::ReloadOwed { .. } => Topic::Process,
        Change::NotReady { .. } | Change::Unasked { .. } | Change::NotHealthy { .. } => Topic::Health,
        Change::Overridden(found) if found.accepted.is_some() => Topic::Kept,
        Change::UndoLeft { .. } | Change::Setting { .. } | Change::Overridden(_) => Topic::Setting,
        Change::Held { .. }
        | Change::Lapsed { .. }
        | Change::Accepted { .. }
        | Change::LauncherWaits { .. }
        | Change::OlderCopy { .. }
        | Change::Kept { .. }
        | Change::Orphan { .. } => Topic::Kept,
    }
}

/// An overriding value, with its acceptance.
pub(super) fn override_line(found: &Override) -> String {
    let accepted = found
        .accepted
        .as_ref()
        .map(|acceptance| format!("; accepted until {}: {}", acceptance.until, printable(&acceptance.reason, LONGEST)));
    found.sentence() + &accepted.unwrap_or_default()
}

/// The diffs of some files, where they are known.
fn of_files<'a>(instance: &InstanceId, paths: &[&str], diffs: &Diffs<'a>) -> Vec<Option<&'a str>> {
    paths.iter().filter_map(|path| diffs.get(&(instance, *path)).copied()).collect()
}

fn kept(held: &Hold) -> String {
    let how = match held.what {
        HoldKind::Stopped => "stopped",
        HoldKind::RolledBack => "rolled back",
    };
    format!("held, {how} by {}: {}", printable(&held.by, LONGEST), printable(&held.why, LONGEST))
}

/// Kernel settings that are set now, and the file with those for the next boot.
fn kernel(
    path: &str,
    kept: &BTreeMap<String, u64>,
    keep: &BTreeMap<String, u64>,
    set: &BTreeMap<String, u64>,
) -> String {
    let path = printable(path, LONGEST);
    let assignments = |values: &BTreeMap<String, u64>| {
        let named: Vec<String> = values.iter().map(|(name, value)| format!("{name}={value}")).collect();
        named.join(", ")
    };
    let file = match (keep.is_empty(), keep == kept) {
        (true, _) => format!("{path} is deleted; its settings stay until the next boot"),
        (_, true) => format!("kept in {path}"),
        (_, false) if keep == set => format!("and kept in {path}"),
        (_, false) => format!("{path} keeps {}", assignments(keep)),
    };
    if set.is_empty() { format!("kernel: {file}") } else { format!("kernel: {} set, {file}", assignments(set)) }
}

/// The first few of some paths.
fn list(paths: &[String]) -> String {
    let mut named: Vec<String> = paths.iter().take(NAMED).map(|path| printable(path, LONGEST)).collect();
    if paths.len() > NAMED {
        named.push(format!("{} more", paths.len() - NAMED));
    }
    named.join(", ")
}
