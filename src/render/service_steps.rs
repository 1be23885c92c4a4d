//! Entries of steps that wait for a service, change its settings, or choose among its instances.

use super::step_group::{GroupKind, Pace, StepGroup, wave_name};
use super::waves::ShownWaves;
use super::{fold, values, words};
use crate::inventory::printable;
use crate::model::{HostName, InstanceId, Name, ServiceName};
use crate::plan::{GateKind, PickRule, Plan, Reason, Roll, Step, StepKind, Wave};
use std::time::Duration;

const LEADER_LAST: &str = "the leader goes last; esapply looks up the leader before each one";

/// The entry of a step; `None` for steps that have no entry of their own.
pub(super) fn group(step: &Step) -> Option<StepGroup<'_>> {
    let group = match &step.kind {
        StepKind::PickNext { candidates, budget, take, .. } => pick_next(step, candidates, *budget, *take),
        StepKind::Gate { service, gate, members, within } => wait_until(service, *gate, members.len(), *within),
        StepKind::Before { service, rules, within, .. } => check_rules(service, rules, *within),
        StepKind::Backup { service, within } => {
            let note = format!("before its point of no return; it must be whole within {}", words::duration(*within));
            StepGroup::without_instances(GroupKind::Backup, format!("back up {service}"), Some(service), note)
        }
        StepKind::Purge { host, role } => {
            let head = format!("delete the data of {role} on {host}");
            let note = "named by --purge; deleted data can't be restored".to_owned();
            StepGroup::without_instances(GroupKind::Purge, head, None, note)
        }
        StepKind::Undo { host, service, setting, on_trial: true, .. } => {
            let head = format!("end the trial of {setting} of {service}");
            let note =
                format!("it may go back to the value that {host} has recorded; for a retention, that may delete data");
            StepGroup::without_instances(GroupKind::Setting, head, Some(service), note)
        }
        StepKind::Undo { host, service, setting, .. } => {
            let head = format!("restore {setting} of {service}");
            let note = format!("an interrupted run changed it; {host} has its original value");
            StepGroup::without_instances(GroupKind::Setting, head, Some(service), note)
        }
        StepKind::Repair { service, instance, setting, value } => {
            set_setting(step, service, instance.as_ref(), setting, value)
        }
        // `staged_steps` shows these, or `step_groups` as one entry.
        StepKind::Barrier
        | StepKind::Roll(_)
        | StepKind::Prepare { .. }
        | StepKind::Fetch { .. }
        | StepKind::Assemble { .. }
        | StepKind::Render { .. }
        | StepKind::Certify { .. }
        | StepKind::Supervise { .. }
        | StepKind::Retire { .. }
        | StepKind::Provide { .. }
        | StepKind::Install { .. }
        | StepKind::TryPaths { .. }
        | StepKind::BeginDestroy { .. }
        | StepKind::CancelDestroy { .. }
        | StepKind::Describe { .. }
        | StepKind::Destroy { .. }
        | StepKind::Collect { .. } => return None,
    };
    Some(StepGroup { step: Some(step), phase: step.phase.as_ref(), deletes: step.deletes.iter().collect(), ..group })
}

/// One entry for all steps that stop unused supervisors.
pub(super) fn retire(plan: &Plan) -> StepGroup<'_> {
    let host = |step: &'_ Step| match &step.kind {
        StepKind::Retire { host } => Some(host.clone()),
        _ => None,
    };
    let hosts: Vec<HostName> = plan.steps.iter().filter_map(host).collect();
    let head = format!("stop the unused supervisor on {}", fold::hosts(hosts.iter()));
    StepGroup::without_instances(GroupKind::Retire, head, None, "it runs no instance".to_owned())
}

fn wait_until(service: &ServiceName, gate: GateKind, members: usize, within: Duration) -> StepGroup<'_> {
    let state = match gate {
        GateKind::Healthy => "healthy",
        GateKind::Converged => "in its final state",
    };
    let head = format!("wait until {service} is {state} with {}", words::count(members, "instance"));
    StepGroup::without_instances(GroupKind::Gate(gate), head, Some(service), at_most(within))
}

fn check_rules<'a>(service: &'a ServiceName, rules: &[Name], within: Duration) -> StepGroup<'a> {
    let rules: Vec<String> = rules.iter().map(ToString::to_string).collect();
    let head = format!("check before {service} begins this phase: {}", words::and(&rules));
    StepGroup::without_instances(GroupKind::Before, head, Some(service), at_most(within))
}

fn at_most(within: Duration) -> String {
    format!("at most {} without progress", words::duration(within))
}

fn set_setting<'a>(
    step: &Step,
    service: &'a ServiceName,
    instance: Option<&InstanceId>,
    setting: &Name,
    value: &serde_json::Value,
) -> StepGroup<'a> {
    let owner = instance.map_or_else(|| service.to_string(), ToString::to_string);
    if let Some(removed) = value.as_object().filter(|_| step.reason.contains(&Reason::Overrides)) {
        let keys: Vec<String> = removed.keys().map(|key| printable(key, 200)).collect();
        let head = format!("remove {} from {setting} of {owner}", words::and(&keys));
        let note = "without a restart: the declared values take effect".to_owned();
        return StepGroup::without_instances(GroupKind::Setting, head, Some(service), note);
    }
    let head = head_of_settings(&[setting.to_string()], &owner, value);
    let note = match step.reason.first() {
        Some(Reason::UntilLeft) => "kept at this value until the removed instances are gone",
        Some(Reason::UntilRolled) => "it has this value now, and keeps it until all instances have restarted",
        Some(Reason::Phase) => "without a restart: the instances of this phase need it",
        Some(Reason::Follows) => "without a restart: the number of voting members changes",
        _ => "without a restart: it has another value",
    };
    StepGroup::without_instances(GroupKind::Setting, head, Some(service), note.to_owned())
}

/// The `resource` whose entries a write deletes. It does that through the setting `undeclared-NAME`.
pub fn deleted_resource<'a>(setting: &'a str, value: &serde_json::Value) -> Option<&'a str> {
    setting.strip_prefix("undeclared-").filter(|_| value == "deleted")
}

/// The headline of settings that get one value.
pub(super) fn head_of_settings(settings: &[String], owner: &str, value: &serde_json::Value) -> String {
    let resource = |setting: &String| deleted_resource(setting, value).map(str::to_owned);
    match settings.iter().map(resource).collect::<Option<Vec<_>>>() {
        Some(resources) => format!("delete the undeclared {} of {owner}", words::and(&resources)),
        None => format!("set {} of {owner} to {}", words::and(settings), values::written(value)),
    }
}

/// `take` of the candidates, at most `budget` at a time. esapply chooses them when the step begins.
fn pick_next<'a>(step: &'a Step, candidates: &'a [Roll], budget: u32, take: u32) -> StepGroup<'a> {
    let names = fold::instances(candidates.iter().map(|roll| &roll.instance));
    let taken = usize::try_from(take).unwrap_or(usize::MAX).min(candidates.len());
    let how_many = match step.wave {
        _ if taken >= candidates.len() => String::new(),
        Some(Wave::Rest) if take == 1 => "the other one of ".to_owned(),
        Some(Wave::Rest) => format!("the other {take} of "),
        _ => format!("{take} of "),
    };
    let head = format!("{} {how_many}{names}", wave_name(step.wave));
    let leader_last = matches!(step.kind, StepKind::PickNext { rule: PickRule::LeaderLast, .. });
    let group = StepGroup { take: taken, leader_last, ..StepGroup::of_rolls(step, candidates) };
    // Zones that go one by one are only an order.
    if let Some(ShownWaves { count, zones, notes }) = ShownWaves::of(&step.kind).filter(|_| budget > 1 && take > 1) {
        let head = format!("{head}, in {}", words::count(count, "wave"));
        return StepGroup { head, zones, notes, pace: Pace::Waves(count), ..group };
    }
    let pace = match (take, budget) {
        (0 | 1, _) => String::new(),
        (_, 0 | 1) => ", one after the other".to_owned(),
        (_, budget) => format!(", {budget} at a time"),
    };
    StepGroup {
        head: head + &pace,
        notes: Vec::from_iter(leader_last.then(|| LEADER_LAST.to_owned())),
        pace: if budget > 1 && take > 1 { Pace::Some(budget) } else { Pace::One },
        ..group
    }
}
