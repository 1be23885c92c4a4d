//! Collects the facts about every instance from the observation and the changes.

use super::facts::{ChangeLevel, Facts, InstanceState, Obstacle};
use super::{certificates, request};
use crate::desired::{FilePlace, Instance};
use crate::diff::{Change, Round, version_change};
use crate::inventory::{HoldKind, InstanceObservation};
use crate::model::{InstanceId, OnChange, RoleId, Version};
use crate::plan::{FileSetting, PlanInput, Reason};
use std::collections::{BTreeMap, BTreeSet};

/// The facts about every declared instance.
pub(super) fn collect<'a>(
    input: &PlanInput<'a>,
    changes: &[Change],
    round: &Round<'a>,
) -> BTreeMap<InstanceId, Facts<'a>> {
    let mut by_instance: BTreeMap<&InstanceId, Vec<&Change>> = BTreeMap::new();
    for change in changes {
        if let Some(instance) = change.instance() {
            by_instance.entry(instance).or_default().push(change);
        }
    }
    let facts_of = |declared: &'a Instance| {
        let changes = by_instance.get(&declared.id).map_or(&[][..], Vec::as_slice);
        (declared.id.clone(), facts(input, declared, changes, round))
    };
    let mut all: BTreeMap<InstanceId, Facts<'a>> = input.platform.declared.values().map(facts_of).collect();
    // The stop of a failed canary must not free its change for the others.
    let blocks_role = |facts: &&Facts<'_>| {
        let hold = facts.observed.and_then(|observed| observed.held.as_ref());
        facts.has_failed() || hold.is_some_and(|hold| hold.has_failed(facts.declared.content_generation))
    };
    let failed_roles: BTreeSet<RoleId> =
        all.values().filter(blocks_role).map(|facts| facts.id().role.clone()).collect();
    for facts in all.values_mut() {
        if facts.obstacle == Obstacle::Free && failed_roles.contains(&facts.id().role) {
            block(facts);
        }
        request::restrict(input, facts);
        facts.reloads_files = facts.level == ChangeLevel::Reload;
        if facts.obstacle != Obstacle::Held {
            certificates::add(input, facts);
        }
    }
    all
}

fn facts<'a>(input: &PlanInput<'a>, declared: &'a Instance, changes: &[&Change], round: &Round<'a>) -> Facts<'a> {
    let is_host_seen = input.host(&declared.id.host).is_some();
    let observed = input.instance(&declared.id);
    let hold = observed.and_then(|observed| observed.held.as_ref());
    let hold = hold.filter(|hold| hold.holds(declared.content_generation));
    let rolls_back_to = hold.filter(|hold| hold.what == HoldKind::RolledBack).and_then(|hold| hold.to);
    let mut facts = Facts {
        declared,
        after_all_phases: round.declared.declared.get(&declared.id).unwrap_or(declared),
        observed,
        state: if is_host_seen { InstanceState::of(input, declared, observed) } else { InstanceState::Unseen },
        level: ChangeLevel::Nothing,
        render: false,
        switch: false,
        target: rolls_back_to.unwrap_or(declared.content_generation),
        obstacle: match hold.map(|hold| &hold.what) {
            None => Obstacle::Free,
            Some(HoldKind::Stopped) => Obstacle::Held,
            Some(HoldKind::RolledBack) => Obstacle::Failed,
        },
        upgrade: upgrade(declared, changes),
        reasons: reasons(declared, changes),
        launcher_waits: changes.iter().any(|change| matches!(change, Change::LauncherWaits { .. })),
        by_command: false,
        crosses: round.crosses(&declared.id),
        tls: None,
        reloads_files: false,
    };
    if facts.state == InstanceState::Unseen || (hold.is_some() && rolls_back_to.is_none()) {
        return facts;
    }
    let current = observed.and_then(|observed| observed.current);
    let differs_beside_generation = changes.iter().any(|change| {
        matches!(change, Change::Unit { .. } | Change::MoveUnfinished { .. }) || is_placed_file(declared, change)
    });
    let has_other_generation = current != Some(facts.target) && !facts.launcher_waits;
    facts.switch = has_other_generation || (differs_beside_generation && rolls_back_to.is_none());
    facts.render =
        rolls_back_to.is_none() && (facts.switch || !facts.launcher_waits) && must_render(declared, observed, changes);
    facts.level = change_level(input, &facts, changes);
    request::apply(input, &mut facts);
    if facts.launcher_waits && facts.level >= ChangeLevel::Restart {
        (facts.switch, facts.render) = (true, true);
    }
    facts
}

/// What an instance needs. It restarts if its process was started from another restart generation than the wanted one, or
/// does not run under the wanted supervisor. `request::apply` adds the restarts that a command asks for.
fn change_level(input: &PlanInput<'_>, facts: &Facts<'_>, changes: &[&Change]) -> ChangeLevel {
    let Some(running) = facts.running() else { return ChangeLevel::Start };
    let becomes_declared = facts.target == facts.declared.content_generation;
    let restart_generation = if becomes_declared {
        Some(facts.declared.restart_generation)
    } else if facts.switch {
        facts.restart_generation_of_rollback()
    } else {
        facts.observed.and_then(|observed| observed.current_restart)
    };
    // An instance that returns to its previous generation may return to another supervisor.
    let supervisor = input.platform.hosts.get(&facts.declared.id.host).map(|host| host.supervisor.kind());
    let is_supervised = match supervisor.filter(|_| becomes_declared) {
        Some(supervisor) => running.supervised == Some(supervisor),
        None => running.supervised.is_some(),
    };
    let needs_reload = |change: &&Change| {
        matches!(change, Change::ReloadOwed { .. } | Change::File { on_change: OnChange::Reload, .. })
    };
    let is_unmasked = |change: &&Change| matches!(change, Change::OldUnit { .. });
    if restart_generation != Some(running.restart_generation) || !is_supervised {
        ChangeLevel::Restart
    } else if changes.iter().any(needs_reload) || (!becomes_declared && facts.switch && may_reload(facts.declared)) {
        ChangeLevel::Reload
    } else if facts.switch {
        ChangeLevel::Place
    } else if facts.runs_unready() || facts.on_trial() || changes.iter().any(is_unmasked) {
        ChangeLevel::Wait
    } else {
        ChangeLevel::Nothing
    }
}

/// Whether the process reads some of its files again on a signal. Which files a rollback changes is not known.
fn may_reload(declared: &Instance) -> bool {
    declared.files.iter().any(|file| file.on_change == OnChange::Reload)
}

/// Keeps an instance at its current generation, because the declared one has failed on another instance of its role.
fn block(facts: &mut Facts<'_>) {
    let current = facts.observed.and_then(|observed| observed.current);
    if current == Some(facts.declared.content_generation) || facts.level == ChangeLevel::Nothing {
        return;
    }
    facts.obstacle = Obstacle::Blocked;
    (facts.render, facts.switch, facts.upgrade) = (false, false, None);
    let recorded = facts.observed.and_then(|observed| observed.current_restart);
    facts.level = match (current, facts.running()) {
        (None, _) => ChangeLevel::Nothing,
        (Some(_), None) => ChangeLevel::Start,
        (_, Some(running)) if running.supervised.is_none() || Some(running.restart_generation) != recorded => {
            ChangeLevel::Restart
        }
        _ if facts.runs_unready() || facts.on_trial() => ChangeLevel::Wait,
        _ => ChangeLevel::Nothing,
    };
    facts.target = current.unwrap_or(facts.target);
    let is_about_declared = |reason: &Reason| {
        matches!(
            reason,
            Reason::Files(_)
                | Reason::Settings(_)
                | Reason::Software(_)
                | Reason::ByHand(_)
                | Reason::ProcessDefinition
        )
    };
    facts.reasons.retain(|reason| !is_about_declared(reason));
}

/// Whether a file outside the generation differs. One that identifies data is never overwritten.
fn is_placed_file(declared: &Instance, change: &Change) -> bool {
    let (Change::File { path, .. } | Change::Mode { path, .. }) = change else { return false };
    declared.files.iter().any(|file| matches!(&file.place, FilePlace::Absolute(place) if place == path))
}

/// Whether the declared generation is absent, incomplete, edited, or recorded with another restart generation.
fn must_render(declared: &Instance, observed: Option<&InstanceObservation>, changes: &[&Change]) -> bool {
    let Some(observed) = observed else { return true };
    if observed.current != Some(declared.content_generation) {
        // A generation that an interrupted run has staged is written again: it was never compared.
        return true;
    }
    let is_edited = |change: &&Change| {
        matches!(change, Change::File { .. } | Change::Mode { .. }) && !is_placed_file(declared, change)
    };
    observed.current_restart != Some(declared.restart_generation) || changes.iter().any(is_edited)
}

fn upgrade(declared: &Instance, changes: &[&Change]) -> Option<(Version, Version)> {
    changes.iter().find_map(|change| match change {
        Change::Software { module, from: Some(from), to, .. }
            if module.as_str() == declared.module.name.as_str() && from != to =>
        {
            Some((from.clone(), to.clone()))
        }
        _ => None,
    })
}

/// Why an instance changes: software first, then files and settings, then its process.
fn reasons(declared: &Instance, changes: &[&Change]) -> Vec<Reason> {
    let (mut software, mut files, mut settings) = (Vec::new(), Vec::new(), Vec::new());
    let (mut by_hand, mut process) = (Vec::new(), Vec::new());
    for change in changes {
        match change {
            Change::File { path, by_hand: true, .. } => by_hand.push(shown_path(declared, path)),
            Change::File { path, settings: changed, .. } => {
                let file = shown_path(declared, path);
                let in_file =
                    changed.iter().map(|setting| FileSetting { file: file.clone(), setting: setting.clone() });
                settings.extend(in_file);
                files.push(file);
            }
            Change::Mode { path, .. } => files.push(shown_path(declared, path)),
            Change::Software { module, from: Some(from), to, .. } => software.push(version_change(module, from, to)),
            Change::Software { module, from: None, to, .. } => software.push(format!("{module} {to}")),
            Change::ProcessDefinition { .. } => process.push(Reason::ProcessDefinition),
            Change::RestartPending { .. } => process.push(Reason::RestartPending),
            Change::NotRunning { .. } => process.push(Reason::NotRunning),
            Change::NotReady { says, .. } => process.push(Reason::NotReady(says.clone())),
            Change::Unasked { says, .. } => process.push(Reason::Unknown(says.clone())),
            Change::Unsupervised { .. } => process.push(Reason::Unsupervised),
            Change::Stranger { .. } => process.push(Reason::Stranger),
            Change::OtherSupervisor { from, to, .. } => process.push(Reason::OtherSupervisor { from: *from, to: *to }),
            Change::OldUnit { unit, .. } => process.push(Reason::OldUnit(unit.clone())),
            Change::Unit { .. } => process.push(Reason::Unit),
            Change::ReloadOwed { .. } => process.push(Reason::ReloadOwed),
            Change::Unproven { .. } => process.push(Reason::Unproven),
            _ => {}
        }
    }
    // A change of the supervisor explains the other two.
    if process.iter().any(|reason| matches!(reason, Reason::OtherSupervisor { .. })) {
        process.retain(|reason| !matches!(reason, Reason::ProcessDefinition | Reason::Unit));
    }
    let mut reasons = Vec::new();
    reasons.extend((!software.is_empty()).then_some(Reason::Software(software)));
    reasons.extend((!files.is_empty()).then_some(Reason::Files(files)));
    reasons.extend((!settings.is_empty()).then_some(Reason::Settings(settings)));
    reasons.extend((!by_hand.is_empty()).then_some(Reason::ByHand(by_hand)));
    reasons.extend(process);
    reasons
}

/// A file's path as people know it: relative to its folder.
fn shown_path(declared: &Instance, path: &str) -> String {
    let in_data = path.strip_prefix(declared.data_dir.as_str()).and_then(|rest| rest.strip_prefix('/'));
    in_data.map_or_else(|| path.to_owned(), |rest| format!("data/{rest}"))
}
