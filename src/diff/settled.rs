//! What differs in a service as a whole: its health and its settings.

use super::{Change, Override, live, overrides};
use crate::desired::{DesiredService, Instance, Platform};
use crate::expr::ExprError;
use crate::inventory::{Inventory, ServiceObservation};
use crate::model::{Name, Repair, Settled};
use serde_json::{Value, json};

/// Compares one service with what it answered.
pub(super) fn compare(platform: &Platform, service: &DesiredService, inventory: &Inventory, changes: &mut Vec<Change>) {
    live::compare(platform, service, inventory, changes);
    overrides::compare(platform, service, inventory, changes);
    let observed = inventory.services.get(&service.name);
    let healthy = observed.and_then(|observed| observed.healthy.as_ref());
    if let Some(verdict) = healthy.filter(|verdict| !verdict.holds() && !verdict.is_unanswered()) {
        changes.push(Change::NotHealthy { service: service.name.clone(), says: verdict.says.clone() });
    }
    // Instances that listen elsewhere were asked with their earlier parameters, which may need nothing of a setting.
    let was_asked_as_before = service.instances.iter().any(|id| platform.running_elsewhere.contains_key(id));
    for rule in &service.module.settled {
        let value = SettledValue::of(platform, service, rule, inventory, changes);
        let after_restart = (rule.at_start && was_asked_as_before).then_some(SettledValue::BeforeStart);
        let change = |observed: Value| {
            // A value on which the rule fails is not overwritten; see `failed_setting_rules`.
            let repair = repair(platform, service, rule, &observed).ok()??;
            let (service, setting) = (service.name.clone(), rule.setting.clone());
            Some(Change::Setting { service, instance: None, setting, observed, repair })
        };
        changes.extend(value.into_iter().chain(after_restart).map(SettledValue::into_json).find_map(change));
    }
}

/// The declared values that a service does not use.
pub fn overridden(platform: &Platform, service: &DesiredService, inventory: &Inventory) -> Vec<Override> {
    let mut changes = Vec::new();
    compare(platform, service, inventory, &mut changes);
    let overridden = |change| if let Change::Overridden(found) = change { Some(*found) } else { None };
    changes.into_iter().filter_map(overridden).collect()
}

/// The rules of `settled`, `live` and `overrides` that can't be evaluated, by setting. `changes` lack whatever differs in these.
pub(crate) fn failed_setting_rules<'a>(
    platform: &Platform,
    service: &'a DesiredService,
    inventory: &Inventory,
    changes: &[Change],
) -> Vec<(&'a Name, ExprError)> {
    let settled = service.module.settled.iter().filter_map(|rule| {
        let SettledValue::Known(value) = SettledValue::of(platform, service, rule, inventory, changes)? else {
            return None;
        };
        Some((&rule.setting, repair(platform, service, rule, &value).err()?))
    });
    let live = service.module.live.iter().filter_map(|rule| {
        let mut members = service.instances.iter().filter_map(|id| platform.declared.get(id));
        Some((&rule.setting, members.find_map(|member| member.live_value(rule).err())?))
    });
    settled.chain(live).chain(overrides::failed_synonym(platform, service, inventory)).collect()
}

/// Whether the operator has stopped all instances that could tell a setting, such as one tier or a used service.
pub(super) fn is_kept_stopped(
    platform: &Platform,
    service: &DesiredService,
    inventory: &Inventory,
    setting: &Name,
) -> bool {
    let Some(probe) = service.module.settings.get(setting).map(|setting| &setting.read.probe) else { return false };
    let member = service.instances.iter().find_map(|id| platform.declared.get(id));
    let used = probe.of.as_ref().and_then(|name| member?.used_service(name));
    let keeper = used.map_or(Some(service), |name| platform.services.get(&name));
    keeper.is_some_and(|keeper| {
        let members = keeper.instances.iter().filter_map(|id| platform.declared.get(id));
        members.filter(|one| one.listens_for(probe)).all(|one| live::is_stopped(inventory, one))
    })
}

/// The value that a rule of `settled` judges.
enum SettledValue {
    /// The service has it, or gets it back from an undo record.
    Known(Value),
    /// The service is down or has not told the value, and needs the setting when it starts.
    BeforeStart,
}

impl SettledValue {
    /// `None` when the service has given no value.
    fn of(
        platform: &Platform,
        service: &DesiredService,
        rule: &Settled,
        inventory: &Inventory,
        changes: &[Change],
    ) -> Option<Self> {
        // An undo record says which value will be restored; the last record of a setting is restored last.
        let undone = changes.iter().rev().find_map(|change| match change {
            Change::UndoLeft { service: of, setting, value, on_trial: false, .. }
                if *of == service.name && *setting == rule.setting =>
            {
                Some(value)
            }
            _ => None,
        });
        let observed = inventory.services.get(&service.name);
        let read = observed.and_then(|observed| observed.settings.get(&rule.setting));
        let answered = read.and_then(|read| read.as_ref().ok());
        let is_down = observed.is_none_or(|observed| observed.ready.is_empty());
        let is_unread =
            read.is_some_and(Result::is_err) && !is_kept_stopped(platform, service, inventory, &rule.setting);
        let serves = observed.is_some_and(ServiceObservation::serves);
        let is_needed = (is_down || is_unread) && (rule.at_start || (rule.before_start && !serves));
        undone.or(answered).cloned().map(Self::Known).or(is_needed.then_some(Self::BeforeStart))
    }

    fn into_json(self) -> Value {
        match self {
            Self::Known(value) => value,
            Self::BeforeStart => Value::Null,
        }
    }
}

/// The value to set; `None` when the rule accepts this one.
fn repair(
    platform: &Platform,
    service: &DesiredService,
    rule: &Settled,
    value: &Value,
) -> Result<Option<Value>, ExprError> {
    let setting = service.module.settings.get(&rule.setting);
    let is_asked = |member: &&Instance| {
        setting.is_none_or(|setting| member.is_probed_by(&setting.read.probe) && member.stands_for_service_in(setting))
    };
    let member = service.instances.iter().filter_map(|id| platform.declared.get(id)).find(is_asked);
    let Some(context) = member.map(|member| member.context.with(&json!({ "value": value }))) else { return Ok(None) };
    if context.eval_bool(&rule.expect.0)? {
        return Ok(None);
    }
    match &rule.repair {
        Repair::To(value) => Ok(Some(value.clone())),
        Repair::Worked(value) => context.eval(&value.0).map(Some),
    }
}
