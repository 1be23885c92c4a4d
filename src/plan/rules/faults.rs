//! What is wrong with a service before the run: the faults that its module knows, and a `healthy` that does not hold.

use super::Safety;
use crate::desired::DesiredService;
use crate::inventory::{HoldKind, ServiceObservation, Verdict};
use crate::model::{FaultRule, Module, Name, ServiceName};
use crate::plan::{Action, Plan, PlanInput, Roll, Step, Wave};
use std::collections::BTreeSet;

/// The waiver that lets the instances of an unhealthy service change one after the other.
pub fn health_waiver(module: &Module) -> Name {
    module.rule("healthy")
}

impl Plan {
    /// Whether it stops an instance of the service that serves, and waits for a healthy service before that.
    pub fn stops_serving_instance(&self, service: &ServiceName) -> bool {
        stops_serving_instance(&self.steps, service)
    }
}

/// A rollback does not count: the generation that it leaves may be the cause of the fault.
fn stops_serving_instance(steps: &[Step], service: &ServiceName) -> bool {
    let is_checked = |roll: &Roll| {
        roll.has(|action| matches!(action, Action::CheckSafe))
            && !roll.has(|action| matches!(action, Action::Hold { what: HoldKind::RolledBack, .. }))
    };
    let of_serving = steps.iter().filter(|step| !matches!(step.wave, Some(Wave::Repair | Wave::Recreate)));
    of_serving.flat_map(|step| step.kind.rolls()).any(|roll| roll.service == *service && is_checked(roll))
}

/// Names the faults of the selected services, and says what follows from them for the steps.
pub(super) fn judge(input: &PlanInput<'_>, fully_up: &BTreeSet<ServiceName>, steps: &[Step], safety: &mut Safety) {
    let rolls = steps.iter().flat_map(|step| step.kind.rolls());
    let disturbed: BTreeSet<&ServiceName> = rolls.filter(|roll| roll.stops()).map(|roll| &roll.service).collect();
    for (name, service) in &input.platform.services {
        let Some(observed) = input.inventory.services.get(name) else { continue };
        let is_disturbed = disturbed.contains(name);
        if !is_disturbed && !service.instances.iter().any(|id| input.options.selects(id, name)) {
            continue;
        }
        let stops = is_disturbed && stops_serving_instance(steps, name);
        let state = ServiceBeforeRun { input, service, observed, stops, is_fully_up: fully_up.contains(name) };
        for rule in &service.module.faults {
            state.judge_fault(rule, safety);
        }
        if is_disturbed || observed.healthy.as_ref().is_some_and(Verdict::is_unanswered) {
            state.judge_health(safety);
        }
    }
}

struct ServiceBeforeRun<'a> {
    input: &'a PlanInput<'a>,
    service: &'a DesiredService,
    observed: &'a ServiceObservation,
    /// Whether the plan stops an instance that serves.
    stops: bool,
    is_fully_up: bool,
}

impl ServiceBeforeRun<'_> {
    fn judge_fault(&self, rule: &FaultRule, safety: &mut Safety) {
        let (service, name) = (&self.service.name, self.service.module.rule(rule.name.as_str()));
        let message = match self.observed.faults.get(&rule.name) {
            Some(Ok(says)) => format!("{service}: {says}"),
            // An unhealthy service has its own warning, and may answer nothing.
            Some(Err(why)) if self.why_unhealthy().is_none() => {
                return safety.warn(name.as_str(), format!("{service}: {why}"));
            }
            _ => return,
        };
        if !rule.needs_waiver || !self.stops {
            let help = rule.help.as_ref().map_or_default(|help| format!("; {help}"));
            safety.warn(name.as_str(), message + &help);
        } else if self.is_fully_up || self.is_waived(&name) {
            let help = rule.help.as_deref().unwrap_or("correct this before an instance is stopped");
            safety.refuse(name.as_str(), message, help);
        } else {
            let waits = format!(
                "if that remains when all instances run, the next stop waits; --waive {name}=REASON accepts it"
            );
            safety.warn(name.as_str(), format!("{message}; {waits}"));
        }
    }

    fn judge_health(&self, safety: &mut Safety) {
        let Some(says) = self.why_unhealthy() else { return };
        let (service, waiver) = (&self.service.name, health_waiver(&self.service.module));
        let message = if self.observed.healthy.as_ref().is_some_and(Verdict::is_unknown) {
            format!("the health of {service} is unknown: {says}")
        } else {
            format!("{service} is not healthy now: {says}")
        };
        if self.stops && self.is_waived(&waiver) {
            let message = format!("{message}; its health will be checked only after its last change");
            safety.refuse(waiver.as_str(), message, "remove --waive to have it checked before each stop");
        } else if self.stops && self.is_fully_up && !self.is_refused_for_fault() {
            let way = format!("if this change is the cure, --waive {waiver}=REASON checks that only at the end");
            safety.warn("not-healthy", format!("{message}; the rollout waits until it is healthy; {way}"));
        } else {
            safety.warn("not-healthy", message);
        }
    }

    /// Such a fault has its own waiver, which lets the gates hold.
    fn is_refused_for_fault(&self) -> bool {
        let is_found = |rule: &FaultRule| self.observed.faults.get(&rule.name).is_some_and(Result::is_ok);
        self.service.module.faults.iter().any(|rule| rule.needs_waiver && is_found(rule))
    }

    fn why_unhealthy(&self) -> Option<&str> {
        self.observed.healthy.as_ref().filter(|verdict| !verdict.holds()).map(|verdict| verdict.says.as_str())
    }

    fn is_waived(&self, name: &Name) -> bool {
        self.input.options.waivers.contains_key(name)
    }
}
