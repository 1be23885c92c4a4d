//! The differences in the short form: one line for all hosts or instances that have the same.

use crate::desired::Platform;
use crate::diff::{CertificateFlaw, Change, Edits, Origin, SupervisorChange};
use crate::inventory::{printable, visible};
use crate::model::{HostName, InstanceId, ServiceName};
use crate::plan::{Plan, PlanReport};
use crate::render::change_groups::without;
use crate::render::change_line::{self, ChangeLine, Diffs};
use crate::render::style::{Tone, wrapped};
use crate::render::text_writer::{DiffStyle, TextWriter};
use crate::render::{ShownPlan, fold, values, words};
use indexmap::{IndexMap, IndexSet};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

/// Most changed lines that are shown: of all declared changes together, and of each edit by hand.
const DIFF_LINES: usize = 12;

/// Most files that a line names.
const FILES: usize = 4;

/// One difference, with the changed lines of its file.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct BriefChange {
    sign: char,
    text: String,
    diff: Vec<String>,
}

/// The hosts, instances or service with one difference.
#[derive(Debug, Default)]
struct ChangeOwners<'a> {
    hosts: BTreeSet<&'a HostName>,
    instances: BTreeSet<&'a InstanceId>,
    services: BTreeSet<&'a ServiceName>,
}

/// What is broken, what is new, then all other differences.
pub(super) fn section(shown: &ShownPlan<'_>, writer: &TextWriter) -> String {
    let additions = Additions::of(shown.plan, shown.platform);
    let (broken, others): (Vec<_>, Vec<_>) =
        differences(shown, &additions, writer).into_iter().partition(|change| change.sign == '!');
    let new = additions.lines(shown.report).into_iter().map(|text| BriefChange { sign: '+', text, diff: Vec::new() });
    let mut text = String::new();
    for BriefChange { sign, text: line, diff } in broken.into_iter().chain(new).chain(others) {
        let sign = writer.paint(Tone::of_sign(sign), &sign.to_string());
        _ = writeln!(text, "  {sign} {}", wrapped(&printable(&line, usize::MAX), 4, 6, writer.width));
        for line in diff {
            let tone = line.chars().next().map_or(Tone::Quiet, Tone::of_sign);
            _ = writeln!(text, "      {}", writer.paint(tone, &visible(&line)));
        }
    }
    if text.is_empty() { text } else { format!("{}\n{text}", writer.paint(Tone::Strong, "on the hosts")) }
}

/// New instances and software, with all that only sets them up.
struct Additions<'a> {
    plan: &'a Plan,
    platform: &'a Platform,
    instances: BTreeSet<&'a InstanceId>,
    /// The hosts of these instances.
    hosts: BTreeSet<&'a HostName>,
    /// Those of them that run nothing yet.
    empty_hosts: BTreeSet<&'a HostName>,
}

impl<'a> Additions<'a> {
    fn of(plan: &'a Plan, platform: &'a Platform) -> Self {
        let is_new = |change: &&Change| matches!(change, Change::NewInstance { .. });
        let instances: BTreeSet<&InstanceId> =
            plan.changes.iter().filter(is_new).filter_map(Change::instance).collect();
        let hosts: BTreeSet<&HostName> = instances.iter().map(|id| &id.host).collect();
        let used = platform.declared.keys().filter(|id| !instances.contains(id)).map(|id| &id.host).collect();
        Self { plan, platform, empty_hosts: hosts.difference(&used).copied().collect(), instances, hosts }
    }

    /// Whether its lines stand for this difference.
    fn covers(&self, change: &Change) -> bool {
        let is_in_prefix =
            |host, path: &str| self.platform.hosts.get(host).is_some_and(|one| path.starts_with(&one.prefix));
        match change {
            Change::NewInstance { .. } | Change::SoftwareMissing { .. } => true,
            Change::Unprepared { host, .. } => self.hosts.contains(host),
            Change::Boot { host, path, .. } => self.hosts.contains(host) && is_in_prefix(host, path),
            Change::Supervisor { host, how: SupervisorChange::Down } | Change::Description { host, applied: None } => {
                self.empty_hosts.contains(host)
            }
            Change::Certificate { instance, flaw: CertificateFlaw::Missing, .. }
            | Change::Unit { instance, from: None, .. } => self.instances.contains(instance),
            _ => false,
        }
    }

    fn lines(&self, report: &PlanReport) -> Vec<String> {
        let (helpers, named): (Vec<&InstanceId>, Vec<&InstanceId>) =
            self.instances.iter().partition(|id| self.platform.helper_roles.contains(&id.role));
        let users: IndexSet<&str> =
            report.needs.iter().filter(|need| need.is_new_user()).map(|need| need.wants.as_str()).collect();
        let is_unit = |change: &&Change| matches!(change, Change::Unit { .. }) && self.covers(change);
        let units = self.plan.changes.iter().filter(is_unit).count();
        let lines = [
            (!named.is_empty()).then(|| format!("new: {}", fold::instances(named))),
            (!helpers.is_empty()).then(|| format!("new helpers: {}", fold::instances(helpers))),
            self.software(),
            (!users.is_empty()).then(|| format!("users: {}", Vec::from_iter(users).join(", "))),
            (units > 0).then(|| format!("{}, outside the prefix", words::count(units, "systemd unit"))),
        ];
        lines.into_iter().flatten().collect()
    }

    /// `software: coord 3.4.10, store 6.4.2; up to 80 MiB for a host`.
    fn software(&self) -> Option<String> {
        let (mut names, mut sizes) = (BTreeSet::new(), BTreeMap::<&HostName, u64>::new());
        for change in &self.plan.changes {
            let Change::SoftwareMissing { host, folder, bytes } = change else { continue };
            let software = self.platform.hosts.get(host).and_then(|host| host.software.get(folder));
            names.insert(software.map_or_else(|| folder.clone(), |one| format!("{} {}", one.module, one.version)));
            let size = sizes.entry(host).or_default();
            *size = size.saturating_add(*bytes);
        }
        let largest = sizes.values().copied().max()?;
        let size = if largest > 0 { format!("; up to {} for a host", words::bytes(largest)) } else { String::new() };
        Some(format!("software on {}: {}{size}", fold::hosts(sizes.into_keys()), Vec::from_iter(names).join(", ")))
    }
}

/// The differences that no other line of the plan tells, each with its owners in front.
fn differences(shown: &ShownPlan<'_>, additions: &Additions<'_>, writer: &TextWriter) -> Vec<BriefChange> {
    let plan = shown.plan;
    let later = plan.later.iter().map(|round| (&round.changes, &round.diffs));
    let is_helper = |id: &InstanceId| shown.platform.helper_roles.contains(&id.role);
    let (mut lines, mut files) = (Vec::new(), Vec::new());
    for (changes, diffs) in std::iter::once((&plan.changes, &plan.diffs)).chain(later) {
        let diffs = change_line::diffs(diffs);
        for change in
            changes.iter().filter(|change| !additions.covers(change) && !is_told_elsewhere(change, shown.report))
        {
            match declared_file(change) {
                Some((id, _)) if is_helper(id) => {}
                None if matches!(change, Change::Software { instance, from: None, .. } if is_helper(instance)) => {}
                Some((_, name)) => files.push((change, BriefChange::of(change, &diffs, writer).named(name))),
                None => lines.push((change, BriefChange::of(change, &diffs, writer).cut())),
            }
        }
    }
    let with_diffs = folded(files.clone());
    let is_small = with_diffs.iter().map(|file| file.diff.len().max(1)).sum::<usize>() <= DIFF_LINES;
    let mut all = if is_small { with_diffs } else { folded(file_lists(&files)) };
    all.splice(0..0, folded(lines));
    all
}

/// The edits stand for a changed description, and the steps for a setting of which no present value is known.
fn is_told_elsewhere(change: &Change, report: &PlanReport) -> bool {
    match change {
        Change::Description { applied: Some(_), .. } => {
            report.last_apply.as_ref().is_some_and(|last| last.edits != Some(Edits::default()))
        }
        Change::Setting { observed, .. } => values::observed(observed).is_none(),
        _ => false,
    }
}

/// The instance and the name of a file that changes only because the declaration does.
fn declared_file(change: &Change) -> Option<(&InstanceId, &str)> {
    match change {
        Change::File { instance, path, by_hand: false, origin: None | Some(Origin::Declared), .. } => {
            Some((instance, path))
        }
        Change::ProcessDefinition { instance } => Some((instance, "its process definition")),
        _ => None,
    }
}

/// One line for all files of an instance, without diffs.
fn file_lists<'a>(files: &[(&'a Change, BriefChange)]) -> Vec<(&'a Change, BriefChange)> {
    let mut by_instance: IndexMap<Option<&InstanceId>, (&Change, IndexSet<&str>)> = IndexMap::new();
    for (change, file) in files {
        by_instance.entry(change.instance()).or_insert_with(|| (change, IndexSet::new())).1.insert(&file.text);
    }
    let line = |(change, names): (&'a Change, IndexSet<&str>)| {
        let more = (names.len() > FILES).then(|| words::count(names.len() - FILES, "more file"));
        let names: Vec<String> = names.iter().take(FILES).map(ToString::to_string).chain(more).collect();
        (change, BriefChange { sign: '~', text: words::and(&names), diff: Vec::new() })
    };
    by_instance.into_values().map(line).collect()
}

/// Differences that are the same but for the name of their host become one, with `*` for that name.
fn folded(lines: Vec<(&Change, BriefChange)>) -> Vec<BriefChange> {
    let mut groups: IndexMap<BriefChange, (BriefChange, ChangeOwners<'_>)> = IndexMap::new();
    for (change, line) in lines {
        let host = change.instance().map(|id| &id.host).or(change.host());
        let pattern = host.map_or_else(|| line.clone(), |host| line.without(host));
        let (shown, owners) = groups.entry(pattern.clone()).or_insert_with(|| (line.clone(), ChangeOwners::default()));
        if *shown != line {
            *shown = pattern;
        }
        match (change, change.instance()) {
            (_, Some(id)) => _ = owners.instances.insert(id),
            (Change::NotHealthy { service, .. } | Change::Setting { service, .. }, None) => {
                owners.services.insert(service);
            }
            (Change::Overridden(found), None) => _ = owners.services.insert(&found.service),
            (_, None) => owners.hosts.extend(host),
        }
    }
    let with_owners = |(line, owners): (BriefChange, ChangeOwners<'_>)| {
        let services = owners.services.iter().map(ToString::to_string);
        let names = [fold::hosts(owners.hosts), fold::instances(owners.instances)].into_iter().chain(services);
        let names: Vec<String> = names.filter(|name| !name.is_empty()).collect();
        BriefChange { text: format!("{}: {}", names.join(", "), line.text), ..line }
    };
    groups.into_values().map(with_owners).collect()
}

impl BriefChange {
    fn of(change: &Change, diffs: &Diffs<'_>, writer: &TextWriter) -> Self {
        let ChangeLine { sign, text, diffs, .. } = change_line::change_line(change, diffs);
        let shown = diffs.into_iter().flatten().filter(|_| writer.diff != DiffStyle::None);
        let hunks = shown.flat_map(|diff| diff.lines().skip_while(|line| !line.starts_with("@@")));
        Self { sign, text, diff: hunks.filter(|line| line.starts_with(['+', '-'])).map(str::to_owned).collect() }
    }

    fn named(self, name: &str) -> Self {
        Self { text: name.to_owned(), ..self }
    }

    fn cut(mut self) -> Self {
        if self.diff.len() > DIFF_LINES {
            let more = words::count(self.diff.len() - DIFF_LINES, "more line");
            self.diff.truncate(DIFF_LINES);
            self.diff.push(format!("... {more}, shown by --diff full"));
        }
        self
    }

    fn without(&self, host: &HostName) -> Self {
        let diff = self.diff.iter().map(|line| without(line, host.as_str())).collect();
        Self { sign: self.sign, text: without(&self.text, host.as_str()), diff }
    }
}
