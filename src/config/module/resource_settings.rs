//! The later stages know a resource as the settings `NAME`, `undeclared-NAME` and `retired-NAME`. Their values are the
//! differences, so they are planned, shown, ordered and undone like every other setting.

use super::consequences::{ConsequenceKind, ConsequenceRule};
use super::definition::Module;
use super::lets::placeless;
use super::probe::{Probe, ValueProbe};
use super::probe_words::ProbeOn;
use super::resource::{EntryState, Ownership, Resource, ResourceEntries, retired_name, undeclared_name};
use super::settings::{Repair, ServiceSetting, Settled};
use super::texts::{Expr, Template};
use crate::diag::Spanned;
use crate::primitives::Name;
use std::sync::Arc;

/// Adds the settings and rules of the module's resources. Entries are written in the order of the resources, and deleted in
/// the opposite one, so a resource may refer to earlier ones.
pub(super) fn add_settings_of_resources(module: &mut Module) {
    let (mut writes, mut deletions) = (Vec::new(), Vec::new());
    for resource in module.resources.iter().cloned().map(Arc::new) {
        let declared = ResourceEntries::Declared(Arc::clone(&resource));
        module.settings.insert(resource.name.clone(), resource.setting(declared, &resource.create));
        writes.push(resource.rule_for_declared());
        module.consequences.extend(resource.ours.as_ref().and_then(|ours| resource.refusal(ours)));
        let Some((delete, ours)) = resource.delete.as_ref().zip(resource.ours.as_ref()) else { continue };
        let deletion = |entries| ServiceSetting { undo: None, ..resource.setting(entries, delete) };
        if let Some(name) = undeclared_name(&resource.name) {
            module.settings.insert(name.clone(), deletion(ResourceEntries::Undeclared(Arc::clone(&resource))));
            deletions.push(rule_for_undeclared(name, ours));
        }
        if let Some(name) = retired_name(&resource.name).filter(|_| resource.after_clients.is_some()) {
            module.settings.insert(name.clone(), deletion(ResourceEntries::Retired(Arc::clone(&resource))));
            deletions.push(Settled { at_start: false, after_clients: true, ..rule_for_undeclared(name, ours) });
        }
    }
    let own = std::mem::take(&mut module.settled);
    module.settled = writes.into_iter().chain(deletions.into_iter().rev()).chain(own).collect();
}

impl Probe {
    /// As a request of a resource. That is of the whole service, so any member can answer for it.
    #[must_use]
    pub fn of_service(&self) -> Self {
        let on = if self.on == ProbeOn::SelfInstance { ProbeOn::Any } else { self.on };
        Self { on, ..self.clone() }
    }
}

impl Resource {
    fn setting(&self, entries: ResourceEntries, write: &Probe) -> ServiceSetting {
        ServiceSetting {
            when: self.when.clone(),
            differences: true,
            undo: self.undo.clone(),
            read: ValueProbe { probe: self.read.probe.of_service(), value: self.read.value.clone() },
            write: write.of_service(),
            entries: Some(entries),
            span: self.span,
        }
    }

    /// A service that is down, or has no such API yet, needs the declared ones.
    fn rule_for_declared(&self) -> Settled {
        let when = self.when.as_ref().map_or("true", |when| when.0.as_str());
        let holds = format!("not value if value is not none else not ({when}) or not ({})", self.wanted.0.value);
        Settled {
            setting: self.name.clone(),
            expect: Expr(placeless(holds, &self.wanted.0, false)),
            repair: Repair::To("as declared".into()),
            majority: false,
            at_start: !self.before_start,
            before_start: self.before_start,
            after_clients: false,
            waiver: None,
        }
    }

    /// The rule about declared entries that others made. `None` if a condition is `true`: no case could cover it.
    fn refusal(&self, ours: &Ownership) -> Option<ConsequenceRule> {
        let mut permissions = [&ours.condition].into_iter().chain(&ours.take_over).chain(&ours.accept);
        if permissions.any(|condition| condition.0.trim() == "true") {
            return None;
        }
        let name = ours.rule.clone().or_else(|| Name::new(&format!("foreign-{}", self.name)).ok())?;
        let foreign = format!(
            "(observed if observed is mapping else {{}}) | items | selectattr('1', 'equalto', '{}') | map('first') | list",
            EntryState::Foreign.word()
        );
        let says = format!("es_cluster did not make these declared {}: {{{{ {foreign} | listed }}}}", self.name);
        let help = format!("{{{{ {} }}}}", serde_json::Value::from(ours.help.as_str()));
        Some(ConsequenceRule {
            answer: Name::new(&format!("refuse.{name}")).ok()?,
            name,
            kind: ConsequenceKind::Refuse,
            when: None,
            each: false,
            at_start: false,
            condition: Expr(Spanned::new(foreign, self.span)),
            says: Template(Spanned::new(says, self.span)),
            help: Template(Spanned::new(help, self.span)),
            settings: vec![self.name.clone()],
            read: None,
        })
    }
}

/// Only a plan that has seen an undeclared entry deletes one.
fn rule_for_undeclared(setting: Name, ours: &Ownership) -> Settled {
    Settled {
        setting,
        expect: Expr(placeless("not value".to_owned(), &ours.condition.0, false)),
        repair: Repair::To("deleted".into()),
        majority: false,
        at_start: true,
        before_start: false,
        after_clients: false,
        waiver: None,
    }
}
