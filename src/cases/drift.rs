//! The expectation `drift`: the plan for a service whose settings are read from the answers of the case.

use super::coverage::{Coverage, Decided};
use super::text::{Unmet, compare};
use crate::desired::Platform;
use crate::diff::Change;
use crate::host::Services as _;
use crate::inventory::{Inventory, Observation, SupervisorObservation};
use crate::model::{ExpectedText, Module, Name};
use crate::plan::{self, Plan, PlanInput, PlanOptions, StepKind};
use crate::probe::{GivenAnswers, Prober, observe_services_once};
use crate::render::{self, DiffStyle, TextOptions};

/// A platform on its hosts, and the answers of its services.
pub(super) struct CaseDrift<'a> {
    pub(super) module: &'a Module,
    pub(super) platform: &'a Platform,
    pub(super) prober: &'a Prober,
    pub(super) answers: &'a GivenAnswers,
}

impl CaseDrift<'_> {
    /// Compares the plan, followed by the requests of its steps that write settings.
    pub(super) async fn check(&self, hosts: Inventory, expected: &ExpectedText, coverage: &mut Coverage<'_>) -> Unmet {
        let inventory = self.with_settings(hosts).await;
        let input = PlanInput { platform: self.platform, inventory: &inventory, options: &PlanOptions::default() };
        let (plan, report) = plan::plan(&input);
        let text = render::text(&plan, &report, &TextOptions { diff: DiffStyle::None, ..TextOptions::default() });
        compare("the plan", &format!("{text}\n{}", self.requests(&plan).await?.join("\n")), None, expected)?;
        self.note_rules(&plan, coverage);
        Ok(())
    }

    /// Gates keep holding, and a setting or fault without an answer is not read.
    async fn with_settings(&self, mut inventory: Inventory) -> Inventory {
        for (name, read) in observe_services_once(self.platform, &inventory.hosts, self.prober).await {
            let observed = inventory.services.entry(name.clone()).or_default();
            (observed.settings, observed.own) = (read.settings, read.own);
            let Some(service) = self.platform.services.get(&name) else { continue };
            for answers in std::iter::once(&mut observed.settings).chain(observed.own.values_mut()) {
                answers.retain(|setting, value| {
                    value.as_ref().err().is_none_or(|why| goes_into_plan(&service.module, setting, why))
                });
            }
            observed.faults = read.faults.into_iter().filter(|(_, says)| says.is_ok()).collect();
        }
        // A host without a role runs no supervisor.
        for host in self.platform.hosts.values().filter(|host| host.idle) {
            if let Some(Observation::Seen(seen)) = inventory.hosts.get_mut(&host.name) {
                seen.supervisor = SupervisorObservation::default();
            }
        }
        // The case compares only the requests of the steps.
        self.answers.take_record();
        inventory
    }

    /// The requests of the steps that write settings, and why a resource was not written. A request that can't be
    /// rendered fails the case, whatever the case expects.
    async fn requests(&self, plan: &Plan) -> Result<Vec<String>, String> {
        let mut lines = Vec::new();
        for step in &plan.steps {
            let StepKind::Repair { service, instance, setting, value } = &step.kind else { continue };
            let written = match instance {
                Some(instance) => self.prober.write_own_setting(instance, setting, value).await,
                None => self.prober.write_setting(service, setting, value).await,
            };
            let record = self.answers.take_record();
            if let Some(why) = record.unrendered.first().filter(|_| written.is_err()) {
                return Err(format!("{setting} of {service}: {why}"));
            }
            lines.extend(record.requests);
            // For other settings only the request counts; `writes` tests what is made of its answer.
            let failure = written.err().filter(|error| is_failed_resource(self.module, setting, &error.why));
            lines.extend(failure.map(|why| format!("{setting} is not written: {why}")));
        }
        Ok(lines)
    }

    /// Notes the rules of `protect` that have judged a value.
    fn note_rules(&self, plan: &Plan, coverage: &mut Coverage<'_>) {
        for change in &plan.changes {
            let Change::Overridden(found) = change else { continue };
            for rule in self.module.overrides.rules_of(&found.key).filter(|_| found.accepted.is_none()) {
                let name = self.module.rule(rule.name.as_str());
                let refuses = found.protects.as_ref().is_some_and(|protection| protection.rule == name);
                coverage.decided(Decided::At(rule.when.0.span), !refuses);
                if refuses {
                    break;
                }
            }
        }
    }
}

/// Whether a failed read goes into the plan. A rule of `consequences` decides itself what follows without its answer.
fn goes_into_plan(module: &Module, setting: &Name, failure: &str) -> bool {
    module.consequences.iter().any(|rule| rule.answer == *setting) || is_failed_resource(module, setting, failure)
}

/// Whether a setting stands for a resource, and has failed although the case answers its requests.
fn is_failed_resource(module: &Module, setting: &Name, failure: &str) -> bool {
    module.settings.get(setting).is_some_and(|setting| setting.entries.is_some()) && !GivenAnswers::is_missing(failure)
}
