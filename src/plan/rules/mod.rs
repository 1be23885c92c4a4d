//! The rules that refuse a plan or warn of it. [`Safety`] owns the refusals and warnings, and applies the waivers.
//!
//! These rules make no steps. A rule about one kind of step, such as a removal, is in the file that plans the step.

pub(super) mod adoptions;
pub(super) mod budget;
pub(super) mod certificates;
pub(super) mod claims;
pub(super) mod clocks;
pub(super) mod data;
pub(super) mod disks;
pub(super) mod failed_rules;
pub(super) mod faults;
pub(super) mod hosts;
pub(super) mod known_secrets;
pub(super) mod names;
pub(super) mod objections;
pub(super) mod requests;
pub(super) mod singleton;
pub(super) mod stops;
pub(super) mod unanswered;
pub(super) mod unfinished_maintenance;
mod users;
pub(super) mod versions;

use super::{PlanInput, Refusal, Warning};
use crate::diag::Place;
use crate::model::{Module, ModuleName, Name};
use std::collections::{BTreeMap, BTreeSet};

/// Refusals and warnings so far. Each message is reported once.
#[derive(Debug, Default)]
pub(super) struct Safety {
    refusals: Vec<Refusal>,
    warnings: Vec<Warning>,
    reported: BTreeSet<(Name, String)>,
}

impl Safety {
    pub(super) fn refuse(&mut self, name: &str, message: String, help: &str) {
        self.refuse_at(name, message, help, None);
    }

    /// Refuses what the operator's file says at a place.
    pub(super) fn refuse_at(&mut self, name: &str, message: String, help: &str, place: Option<&Place>) {
        let Some(mut refusal) = Refusal::called(name, message, help.to_owned()) else { return };
        refusal.at = place.map(|place| format!("{}:{}:{}", place.file, place.line, place.column));
        if self.reported.insert((refusal.name.clone(), refusal.message.clone())) {
            self.refusals.push(refusal);
        }
    }

    pub(super) fn warn(&mut self, name: &str, message: String) {
        let Ok(name) = Name::new(name) else { return };
        if self.reported.insert((name.clone(), message.clone())) {
            self.warnings.push(Warning { name, message });
        }
    }

    /// The refusals, with the reasons of those that are waived, and the warnings.
    pub(super) fn finish(mut self, input: &PlanInput<'_>) -> (Vec<Refusal>, Vec<Warning>) {
        let waivers = &input.options.waivers;
        self.report_waived_rules(input);
        for refusal in self.refusals.iter_mut().filter(|refusal| refusal.can_be_waived()) {
            refusal.waived = waivers.get(&refusal.name).cloned();
        }
        let is_refused = |name: &Name| self.refusals.iter().any(|refusal| refusal.name == *name);
        let without_effect: Vec<&Name> = waivers.keys().filter(|name| !is_refused(name)).collect();
        for name in without_effect {
            self.warn("waiver", format!("--waive {name} has no effect: the plan has no such refusal"));
        }
        (self.refusals, self.warnings)
    }

    /// Rules that are checked before each stop may be waived before anything is refused. The plan has a refusal for
    /// each of them, so that the waiver is in it.
    fn report_waived_rules(&mut self, input: &PlanInput<'_>) {
        let services = input.platform.services.values();
        let modules: BTreeMap<&ModuleName, &Module> =
            services.map(|service| (&service.module.name.value, &*service.module)).collect();
        for module in modules.values() {
            for name in module.safe_to_stop.iter().map(|rule| module.rule(rule.name.as_str())) {
                let is_refused = self.refusals.iter().any(|refusal| refusal.name == name);
                if !is_refused && input.options.waivers.contains_key(&name) {
                    let message = format!("the waived rule {name} will not be checked before each stop");
                    self.refuse(name.as_str(), message, "remove --waive to have it checked");
                }
            }
            let name = module.heartbeats_waiver();
            if module.heartbeats.is_some() && input.options.waivers.contains_key(&name) {
                let message = "no gate will wait for heartbeats; the run only counts them".to_owned();
                self.refuse(name.as_str(), message, "remove --waive to have them checked");
            }
        }
    }
}
