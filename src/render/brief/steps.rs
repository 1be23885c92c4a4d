//! The steps in the short form. The canary and the rest of a role are one entry, and so are settings that get one value. The
//! usual actions and gates are left out.

use super::reasons::reason;
use crate::inventory::printable;
use crate::model::{InstanceId, Name, ServiceName};
use crate::plan::{Action, Plan, Reason, Roll, Step, StepKind, Wave};
use crate::render::actions::verb;
use crate::render::service_steps::head_of_settings;
use crate::render::step_group::{GroupKind, Pace, StepGroup};
use crate::render::step_groups::step_groups;
use crate::render::steps::details;
use crate::render::style::{Tone, wrapped};
use crate::render::text_writer::TextWriter;
use crate::render::{ShownPlan, fold, words};
use indexmap::{IndexMap, IndexSet};
use serde_json::Value;
use std::collections::BTreeSet;
use std::fmt::Write as _;

/// A numbered line, and the lines below it.
struct BriefStep {
    head: String,
    details: Vec<String>,
}

/// All steps that a reviewer must know.
pub(super) fn section(shown: &ShownPlan<'_>, writer: &TextWriter) -> String {
    let (plan, helpers) = (shown.plan, &shown.platform.helper_roles);
    let rolled: BTreeSet<&ServiceName> = plan.rolls().map(|(_, roll)| &roll.service).collect();
    let mut groups = step_groups(plan);
    groups.retain(|group| {
        !matches!(group.kind, GroupKind::Gate(_)) || group.service.is_none_or(|one| !rolled.contains(one))
    });
    groups.retain(|group| {
        !group.step.is_some_and(|step| {
            step.reason == [Reason::Follows] && step.kind.rolls().first().is_some_and(Roll::only_waits)
        })
    });
    // The differences list new helpers, and their start disturbs nothing.
    groups.retain(|group| {
        let is_new = group.step.is_some_and(|step| step.reason == [Reason::New]);
        !(is_new
            && group.instances.iter().all(|id| helpers.contains(&id.role))
            && group.points_of_no_return().is_empty())
    });
    let mut text = String::new();
    for (index, alike) in groups.chunk_by(belong_together).enumerate() {
        let Some(BriefStep { head, mut details }) = brief_step(alike, shown) else { continue };
        details.extend(points_of_no_return(alike));
        let number = writer.paint(Tone::Quiet, &format!("{:>3}", index + 1));
        _ = writeln!(text, "{number} {}", writer.paint(Tone::Strong, &wrapped(&head, 4, 6, writer.width)));
        for line in details {
            _ = writeln!(text, "      {}", wrapped(&printable(&line, usize::MAX), 6, 8, writer.width));
        }
    }
    if text.is_empty() {
        return text;
    }
    let waits_for_heartbeats = plan.heartbeats.as_ref().is_some_and(|gates| gates.at_end);
    let heading = if waits_for_heartbeats { "steps; the run ends when new heartbeats have arrived" } else { "steps" };
    format!("{}\n{text}", writer.paint(Tone::Strong, heading))
}

fn belong_together(one: &StepGroup<'_>, next: &StepGroup<'_>) -> bool {
    let role = |group: &StepGroup<'_>| group.instances.first().map(|id| id.role.clone());
    let are_rolls = matches!(one.kind, GroupKind::Roll(Some(Wave::Canary | Wave::Rest)))
        && next.kind == GroupKind::Roll(Some(Wave::Rest))
        && role(one) == role(next)
        && usual_verb(one).is_some()
        && usual_verb(one) == usual_verb(next);
    let are_settings = plain_setting(one).zip(plain_setting(next)).is_some_and(|(one, next)| one.1 == next.1);
    one.service == next.service && one.phase == next.phase && (are_rolls || are_settings)
}

fn brief_step(groups: &[StepGroup<'_>], shown: &ShownPlan<'_>) -> Option<BriefStep> {
    let first = groups.first()?;
    let phase = first.phase.map_or_default(|phase| format!(" ({phase})"));
    if let Some(verb) = usual_verb(first) {
        let instances: BTreeSet<&InstanceId> = groups.iter().flat_map(|group| &group.instances).copied().collect();
        let is_helper = |id: &InstanceId| shown.platform.helper_roles.contains(&id.role);
        // A helper follows the roles that change with it.
        let follows =
            instances.iter().all(|id| is_helper(id)) && shown.plan.rolls().any(|(_, roll)| !is_helper(&roll.instance));
        let mut by_reason: IndexMap<String, Vec<&InstanceId>> = IndexMap::new();
        for group in groups.iter().filter(|_| !follows) {
            let why = group.step.filter(|step| step.reason != [Reason::New]).and_then(|step| reason(step, shown));
            if let Some(why) = why {
                by_reason.entry(why).or_default().extend(&group.instances);
            }
        }
        let with_owners = |(why, ids): (&String, &Vec<&InstanceId>)| {
            if by_reason.len() == 1 && ids.len() >= instances.len() {
                why.clone()
            } else {
                format!("{}: {why}", fold::instances(ids.iter().copied()))
            }
        };
        let head = format!(
            "{verb} {}{}{phase}",
            fold::instances(instances.iter().copied()),
            order(groups, instances.len(), shown.plan)
        );
        return Some(BriefStep { head, details: by_reason.iter().map(with_owners).collect() });
    }
    if groups.len() > 1 {
        let names: IndexSet<String> =
            groups.iter().filter_map(plain_setting).map(|(name, _)| name.to_string()).collect();
        let owners: Vec<&InstanceId> = groups.iter().filter_map(owner_of_setting).collect();
        let owner = if owners.len() == groups.len() { fold::instances(owners) } else { first.service?.to_string() };
        let head = format!("{}{phase}", head_of_settings(&Vec::from_iter(names), &owner, plain_setting(first)?.1));
        return Some(BriefStep { head, details: Vec::new() });
    }
    let details = if plain_setting(first).is_some() { Vec::new() } else { details(first) };
    Some(BriefStep { head: first.head.clone(), details })
}

/// `restart`, for a canary, a rest or a start that does nothing out of the ordinary.
fn usual_verb(group: &StepGroup<'_>) -> Option<&'static str> {
    let is_unusual = |action: &Action| {
        matches!(
            action,
            Action::IfLeads
                | Action::Drain { .. }
                | Action::Withdraw
                | Action::Hold { .. }
                | Action::Release
                | Action::StopUnsupervised { .. }
                | Action::MaskUnit { .. }
        )
    };
    let is_usual_wave = matches!(group.kind, GroupKind::Roll(Some(Wave::Canary | Wave::Rest | Wave::Bootstrap)));
    let roll: &Roll = group.step?.kind.rolls().first().filter(|_| is_usual_wave)?;
    (!roll.has(is_unusual)).then(|| verb(roll).0)
}

/// The name and the new value of a setting whose write neither deletes data nor removes an override.
fn plain_setting<'a>(group: &StepGroup<'a>) -> Option<(&'a Name, &'a Value)> {
    let Step { kind: StepKind::Repair { setting, value, .. }, reason, deletes, .. } = group.step? else { return None };
    (deletes.is_empty() && !reason.contains(&Reason::Overrides)).then_some((setting, value))
}

fn owner_of_setting<'a>(group: &StepGroup<'a>) -> Option<&'a InstanceId> {
    if let StepKind::Repair { instance, .. } = &group.step?.kind { instance.as_ref() } else { None }
}

/// `: a canary, then one after the other, the leader last`.
fn order(groups: &[StepGroup<'_>], instances: usize, plan: &Plan) -> String {
    if instances == 1 {
        return String::new();
    }
    let (canaries, rest): (Vec<_>, Vec<_>) =
        groups.iter().partition(|group| group.kind == GroupKind::Roll(Some(Wave::Canary)));
    let canaries = canaries.iter().map(|group| match group.take {
        1 => "a canary".to_owned(),
        several => format!("{several} canaries"),
    });
    let is_picked =
        |group: &StepGroup<'_>| group.step.is_some_and(|step| matches!(step.kind, StepKind::PickNext { .. }));
    let rest = rest.chunk_by(|one, next| !is_picked(one) && !is_picked(next)).map(|alike| match alike {
        [group] if is_picked(group) => pace_of_picked(group),
        named => pace_of_named(named, plan),
    });
    let taken: usize = groups.iter().map(|group| group.take).sum();
    let only = if taken < instances { format!("only {taken} of them, ") } else { String::new() };
    let leader = groups.iter().rfind(|group| group.leader_last && only.is_empty()).map_or("", turn_of_leader);
    format!(": {only}{}{leader}", canaries.chain(rest).collect::<Vec<_>>().join(", then "))
}

/// When the leader changes. One without a vote may be in any wave of its zone.
fn turn_of_leader(group: &StepGroup<'_>) -> &'static str {
    if group.zones.is_empty() { ", the leader last" } else { ", the leader's zone last" }
}

/// The pace of instances that the run chooses. The number of waves depends on which one leads, so it is left out then.
fn pace_of_picked(group: &StepGroup<'_>) -> String {
    let by_zone = if group.zones.is_empty() { "" } else { "zone by zone in " };
    match (group.pace, group.step.map(|step| &step.kind)) {
        (Pace::Waves(_), Some(StepKind::PickNext { budget, .. })) if group.leader_last => {
            format!("{by_zone}waves of up to {budget}")
        }
        (Pace::Waves(waves), _) => format!("{by_zone}{}", words::count(waves, "wave")),
        (Pace::Some(budget), _) => format!("{budget} at a time"),
        (Pace::One | Pace::All, _) => pace_of_waves(&vec![1; group.take]),
    }
}

/// The pace of instances that each have a step. Steps that wait for the same ones are a wave, whatever their entries are.
fn pace_of_named(groups: &[&StepGroup<'_>], plan: &Plan) -> String {
    let first = groups.first().and_then(|group| group.step);
    let steps = plan.steps.iter().skip_while(|step| first.is_some_and(|first| first.id != step.id));
    let rolls = steps.filter(|step| matches!(step.kind, StepKind::Roll(_)));
    let rolls: Vec<&Step> = rolls.take(groups.iter().map(|group| group.take).sum()).collect();
    pace_of_waves(&rolls.chunk_by(|one, next| one.after == next.after).map(<[_]>::len).collect::<Vec<_>>())
}

fn pace_of_waves(sizes: &[usize]) -> String {
    match (sizes.len(), sizes.iter().max()) {
        (1, Some(1)) => "one more".to_owned(),
        (1, _) => "together".to_owned(),
        (waves, Some(largest @ 2..)) => format!("{waves} waves of up to {largest}"),
        _ => "one after the other".to_owned(),
    }
}

fn points_of_no_return(groups: &[StepGroup<'_>]) -> Vec<String> {
    StepGroup::points_of_no_return_in(groups).iter().map(|meaning| format!("POINT OF NO RETURN: {meaning}")).collect()
}
