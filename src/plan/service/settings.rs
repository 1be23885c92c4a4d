//! Settings that a service keeps itself: those that an interrupted run left changed are restored, those that a finished
//! rollout should leave are repaired, and parameters that need no restart are set. A setting that deletes data comes
//! last.

use super::{Service, majority};
use crate::desired::DesiredService;
use crate::diff::Change;
use crate::inventory::{Observation, ServiceObservation};
use crate::model::{InstanceId, Name, ServiceName};
use crate::plan::known::Known;
use crate::plan::known::consequences::starts;
use crate::plan::known::facts::Facts;
use crate::plan::rules::Safety;
use crate::plan::sequence::{Sequence, StepDraft};
use crate::plan::{GateKind, Members, PlanInput, Reason, Request, StepKind};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

/// Adds the steps for the settings of a service, one after the other, because two changes of one setting must not race.
/// Settings of single instances are set on one instance first, and on the others once the service is healthy. `up` are
/// its instances that are up. Returns whether there are any steps.
pub(in crate::plan) fn add(
    known: &Known<'_>,
    service: &DesiredService,
    up: &BTreeSet<InstanceId>,
    sequence: &mut Sequence,
) -> bool {
    // Undo records come first: they restore what was there before.
    let has_own_turn = |change: &Change| {
        is_late(change, service)
            || is_after_rollout(change, service)
            || is_after_clients(change, service)
            || is_before_start(known, change, service)
    };
    let early = known.changes.iter().filter(|change| !has_own_turn(change) && !deletes(known, change));
    let early = early.filter(|change| !is_later_trial(known, change));
    let mut drafts: Vec<StepDraft> = early.clone().filter_map(|change| service_draft(change, service)).collect();
    drafts.extend(majority::early(&known.input, service, up));
    drafts.extend(known.changes.iter().filter_map(|change| keeping_draft(known, change, service)));
    let by_instance = instance_drafts(known, early, service);
    let has_steps = !drafts.is_empty() || !by_instance.is_empty();
    sequence.one_by_one(drafts);
    add_by_instance(by_instance, service, up, sequence);
    has_steps
}

/// Whether it is a trial that gets no step of its own. A command such as `restart` is not about settings, and heartbeats say
/// nothing about an instance that is down. If the setting is not as declared, the step that writes it ends the trial.
fn is_later_trial(known: &Known<'_>, change: &Change) -> bool {
    let Change::UndoLeft { host, record, on_trial: true, .. } = change else { return false };
    let Some(record) = known.input.host(host).and_then(|seen| seen.undo.get(record)) else { return false };
    let owner = record.owner().and_then(|id| known.instances.get(id));
    if known.input.options.request.is_some() || owner.is_some_and(|owner| !owner.is_up() || !known.selects(owner)) {
        return true;
    }
    known.changes.iter().any(|other| match other {
        Change::Setting { service, instance, setting, .. } => record.is_trial_of(service, instance.as_ref(), setting),
        _ => false,
    })
}

/// Adds the steps of single instances, with a gate after the first instance and after the last.
fn add_by_instance(
    by_instance: Vec<Vec<StepDraft>>,
    service: &DesiredService,
    up: &BTreeSet<InstanceId>,
    sequence: &mut Sequence,
) {
    let last = by_instance.len().saturating_sub(1);
    for (number, drafts) in by_instance.into_iter().enumerate() {
        sequence.one_by_one(drafts);
        if let Some(gate) = service.module.healthy.as_ref().filter(|_| number == 0 || number == last) {
            let (gate, within, members) = (GateKind::Healthy, gate.within, Members::of(up.iter().cloned()));
            let kind = StepKind::Gate { service: service.name.clone(), gate, members, within };
            sequence.group(vec![StepDraft::new(format!("{} healthy", service.name), kind, vec![Reason::Follows])]);
        }
    }
}

/// Adds the steps for settings that other services must have before an instance of this one starts.
pub(in crate::plan) fn add_before_start(known: &Known<'_>, service: &DesiredService, sequence: &mut Sequence) {
    let due = known.changes.iter().filter(|change| is_before_start(known, change, service));
    sequence.one_by_one(due.filter_map(|change| service_draft(change, service)).collect::<Vec<StepDraft>>());
}

/// Adds the steps for settings that a service can take once all its instances are as declared.
pub(in crate::plan) fn add_late(known: &Known<'_>, service: &DesiredService, sequence: &mut Sequence) -> bool {
    let late = known.changes.iter().filter(|change| is_late(change, service) && !deletes(known, change));
    let drafts: Vec<StepDraft> = late.filter_map(|change| service_draft(change, service)).collect();
    let has_steps = !drafts.is_empty();
    sequence.one_by_one(drafts);
    has_steps
}

/// Adds the steps for settings that delete data, when everything else of the service is done. Those of the whole service
/// come first: they may protect a part of the data from those of its instances.
pub(in crate::plan) fn add_deleting(service: &mut Service<'_, '_>) -> bool {
    let (known, declared) = (service.known, service.declared);
    // What is declared has failed on a canary, or is being rolled back.
    let is_halted = service.instances().any(|facts| facts.is_blocked() || facts.has_failed());
    let is_due = |change: &&Change| {
        let facts = change.instance().and_then(|id| known.instances.get(id));
        deletes(known, change) && (!is_halted || facts.is_some_and(Facts::has_failed))
    };
    let due = known.changes.iter().filter(is_due);
    let drafts: Vec<StepDraft> = due.clone().filter_map(|change| service_draft(change, declared)).collect();
    let by_instance = instance_drafts(known, due, declared);
    if (drafts.is_empty() && by_instance.is_empty()) || known.input.options.request == Some(Request::Start) {
        return false;
    }
    service.add_gate_before_deleting();
    service.sequence.one_by_one(drafts);
    add_by_instance(by_instance, declared, &service.up, service.sequence);
    true
}

/// Whether it is a setting whose new value deletes data.
fn deletes(known: &Known<'_>, change: &Change) -> bool {
    let Change::Setting { service, instance, setting, .. } = change else { return false };
    known.consequences.iter().any(|one| one.rule.deletes() && one.is_made_by(service, instance.as_ref(), setting))
}

/// The step that writes the present value of a setting, where an instance restarts with files whose value deletes data.
/// Otherwise the canary would delete it before it is known to be healthy.
fn keeping_draft(known: &Known<'_>, change: &Change, service: &DesiredService) -> Option<StepDraft> {
    let Change::Setting { service: name, instance: Some(id), setting, observed, .. } = change else { return None };
    let facts = known.instances.get(id).filter(|facts| *name == service.name && known.selects(facts))?;
    (facts.is_up() && starts(facts) && deletes(known, change)).then(|| {
        let (setting, value) = (setting.clone(), observed.clone());
        let step = format!("keep {setting} of {id}");
        let kind = StepKind::Repair { service: name.clone(), instance: Some(id.clone()), setting, value };
        StepDraft::new(step, kind, vec![Reason::UntilRolled])
    })
}

/// Whether the service gets a setting, such as its accounts, only after its own instances have changed.
pub(in crate::plan) fn has_late(known: &Known<'_>, service: &DesiredService) -> bool {
    let is_own = |change: &&Change| matches!(change, Change::Setting { service: name, .. } if *name == service.name);
    known.changes.iter().filter(is_own).any(|change| is_late(change, service))
}

/// Whether a service that starts needs the setting, too. Then its instances may have to change first.
fn is_late(change: &Change, service: &DesiredService) -> bool {
    let Change::Setting { instance: None, setting, .. } = change else { return false };
    service.module.settled.iter().any(|rule| rule.at_start && !rule.after_clients && rule.setting == *setting)
}

/// Whether the service is down, and needs the setting for its start.
fn is_before_start(known: &Known<'_>, change: &Change, service: &DesiredService) -> bool {
    let Change::Setting { instance: None, setting, .. } = change else { return false };
    service.module.settled.iter().any(|rule| rule.before_start && rule.setting == *setting)
        && !known.of_service(service).any(Facts::is_up)
}

/// Whether it gives a value to a setting of this service that needs the declared files on all instances.
pub(in crate::plan) fn is_after_rollout(change: &Change, service: &DesiredService) -> bool {
    let Change::Setting { service: name, instance: None, setting, repair, .. } = change else { return false };
    let mut rules = service.module.live.iter().filter(|rule| rule.after_rollout);
    *name == service.name && !repair.is_null() && rules.any(|rule| rule.setting == *setting)
}

/// Whether it deletes logins of this service that its clients may still use.
pub(in crate::plan) fn is_after_clients(change: &Change, service: &DesiredService) -> bool {
    let Change::Setting { service: name, instance: None, setting, .. } = change else { return false };
    *name == service.name && service.module.settled.iter().any(|rule| rule.after_clients && rule.setting == *setting)
}

/// The step for a setting of the service as a whole.
pub(in crate::plan) fn service_draft(change: &Change, service: &DesiredService) -> Option<StepDraft> {
    match change {
        Change::UndoLeft { service: name, host, record, setting, on_trial, .. } if *name == service.name => {
            let (host, record) = (host.clone(), record.clone());
            let id = if *on_trial {
                format!("end the trial of {setting} of {name}")
            } else {
                format!("undo {record} on {host}")
            };
            let kind =
                StepKind::Undo { host, record, service: name.clone(), setting: setting.clone(), on_trial: *on_trial };
            Some(StepDraft::new(id, kind, vec![Reason::Leftover]))
        }
        Change::Setting { service: name, instance: None, setting, repair, .. }
            if *name == service.name && !majority::is_majority(service, setting) =>
        {
            let (setting, value) = (setting.clone(), repair.clone());
            let id = format!("repair {setting} of {name}");
            let kind = StepKind::Repair { service: name.clone(), instance: None, setting, value };
            Some(StepDraft::new(id, kind, vec![Reason::NotSettled]))
        }
        _ => None,
    }
}

/// The steps for settings of single instances. An instance with an open trial is first: its value may be what stops the
/// heartbeats, and a write to another instance would get the blame.
fn instance_drafts<'c>(
    known: &Known<'_>,
    changes: impl Iterator<Item = &'c Change>,
    service: &DesiredService,
) -> Vec<Vec<StepDraft>> {
    let mut by_instance: BTreeMap<InstanceId, Vec<StepDraft>> = BTreeMap::new();
    for change in changes {
        let Change::Setting { service: name, instance: Some(id), setting, repair, .. } = change else { continue };
        let is_reachable = matches!(known.input.inventory.hosts.get(&id.host), Some(Observation::Seen(_)));
        if *name != service.name || !known.input.options.selects(id, name) || !is_reachable {
            continue;
        }
        let (setting, value) = (setting.clone(), repair.clone());
        let step = format!("set {setting} of {id}");
        let kind = StepKind::Repair { service: name.clone(), instance: Some(id.clone()), setting, value };
        by_instance.entry(id.clone()).or_default().push(StepDraft::new(step, kind, vec![Reason::NotSettled]));
    }
    let mut ordered: Vec<_> = by_instance.into_iter().collect();
    ordered.sort_by_key(|(id, _)| !has_open_trial(known, id));
    ordered.into_iter().map(|(_, drafts)| drafts).collect()
}

fn has_open_trial(known: &Known<'_>, id: &InstanceId) -> bool {
    let mut records = known.input.host(&id.host).into_iter().flat_map(|seen| seen.undo.values());
    records.any(|record| record.owner() == Some(id) && record.open_trial().is_some())
}

/// Whether a service is selected, and an instance of it is up.
pub(in crate::plan) fn can_be_set(input: &PlanInput<'_>, name: &ServiceName) -> bool {
    let answers = input.inventory.services.get(name);
    let is_up = answers.is_some_and(ServiceObservation::serves);
    let service = input.platform.services.get(name);
    is_up && service.is_some_and(|service| service.instances.iter().any(|id| input.options.selects(id, name)))
}

/// The steps that restore what an interrupted run left changed in selected services.
pub(in crate::plan) fn undo_drafts(known: &Known<'_>) -> Vec<StepDraft> {
    let draft = |change: &Change| match change {
        Change::UndoLeft { service, on_trial: false, .. } if can_be_set(&known.input, service) => {
            service_draft(change, known.input.platform.services.get(service)?)
        }
        _ => None,
    };
    known.changes.iter().filter_map(draft).collect()
}

/// Refuses repairs that can't be taken back. An operator waives the rule for them.
pub(in crate::plan) fn refuse_irreversible(input: &PlanInput<'_>, changes: &[Change], safety: &mut Safety) {
    for change in changes {
        let Change::Setting { service: name, instance: None, setting, observed, .. } = change else { continue };
        let Some(service) = input.platform.services.get(name) else { continue };
        let waivers = service.module.settled.iter().filter(|rule| rule.setting == *setting);
        let member = service.instances.iter().find_map(|id| input.platform.declared.get(id));
        for waiver in waivers.filter_map(|rule| rule.waiver.as_ref()) {
            let context = member.map(|member| member.context.with(&json!({ "value": observed })));
            let says = context.and_then(|context| context.render(&waiver.says.0).ok());
            let says = says.unwrap_or_else(|| format!("the repair of {setting} can't be taken back"));
            let help = "make sure that nothing needs it";
            safety.refuse(service.module.rule(waiver.name.as_str()).as_str(), format!("{name}: {says}"), help);
        }
    }
}

/// Warns of settings that could not be read.
pub(in crate::plan) fn warn_of_unknown(input: &PlanInput<'_>, safety: &mut Safety) {
    for (name, answers) in &input.inventory.services {
        let Some(service) = input.platform.services.get(name) else { continue };
        let mut warn = |owner: &dyn Display, answers: &BTreeMap<Name, Result<Value, String>>| {
            // A rule of `consequences` decides itself what follows without its answer.
            let of_settings = answers
                .iter()
                .filter(|(setting, _)| service.module.consequences.iter().all(|rule| rule.answer != **setting));
            for (setting, why) in of_settings.filter_map(|(setting, value)| Some((setting, value.as_ref().err()?))) {
                safety.warn("setting-unread", format!("{setting} of {owner} could not be read: {why}"));
            }
        };
        warn(name, &answers.settings);
        answers.own.iter().for_each(|(instance, answers)| warn(instance, answers));
    }
}
