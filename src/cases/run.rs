//! Runs one case.

use super::answer_targets::AnswerTargets;
use super::consequences::CaseChange;
use super::converged::converged;
use super::coverage::{Coverage, Decided};
use super::declaration::{self, CasePlatform, CasePlatforms};
use super::drift::CaseDrift;
use super::probed::CaseProbes;
use super::rendered::{self, RenderedParts};
use super::text::{Unmet, compare, compare_verdict, has};
use crate::desired::{ClientChoice, Instance, ModuleObjection, Platform};
use crate::diag::{Diag, Spanned};
use crate::inventory::{self, Inventory, Observation};
use crate::model::{Expectation, Expected, ExpectedVerdict, Expr, InstanceId, Module, ModuleCase, Name, UpgradeStep};
use crate::plan::{self, Plan, PlanInput, PlanOptions, PlanReport};
use crate::probe::{GivenAnswers, Prober, is_named};
use crate::render::{self, DiffStyle, TextOptions};
use std::sync::{Arc, OnceLock};

/// A case with its module.
pub(super) struct CaseRun<'a> {
    pub(super) module: &'a Module,
    pub(super) case: &'a ModuleCase,
}

/// An accepted declaration on its hosts.
struct CaseWorld {
    platform: Arc<Platform>,
    /// `None` without `before`.
    inventory: Option<Inventory>,
    /// The instances of the module, also removed ones and those without a process, by name.
    own_instances: Vec<InstanceId>,
    answers: Arc<GivenAnswers>,
    prober: Prober,
    plan: OnceLock<(Plan, PlanReport)>,
}

impl<'a> CaseRun<'a> {
    /// What is not as expected, each at its place.
    pub(super) async fn run(
        &self,
        platforms: &mut CasePlatforms<'a>,
        coverage: &mut Coverage<'_>,
        targets: &mut AnswerTargets,
    ) -> Vec<Spanned<String>> {
        let declared = platforms.of(self.case, &self.case.declaration);
        let refusals = declared.as_ref().map_or_else(Clone::clone, |declared| declared.platform.file_conflicts.diags());
        let of_case = |message| vec![Spanned::new(message, self.case.name.span)];
        let declared = match declared {
            _ if !self.case.refused.is_empty() => return self.compare_refusals(&refusals, coverage),
            Ok(declared) if refusals.is_empty() => declared,
            _ => return of_case(format!("the declaration is refused:\n{}", in_words(&refusals))),
        };
        // Such a rule would refuse every plan of this declaration, whatever the case is about.
        if let Some(failed) = declared.platform.objections.keys().find(|objection| objection.has_failed) {
            return of_case(format!("{}: {}", failed.name, failed.message));
        }
        coverage.accepted(&declared.loaded.cluster);
        let world = match self.world(&declared, platforms) {
            Ok(world) => world,
            Err(failure) => return vec![failure],
        };
        targets.note(self.case, |name| has_instance(&world.platform, name));
        let mut failures = Vec::new();
        for expectation in &self.case.expectations {
            let unmet = self.check(&world, expectation, coverage).await.err();
            failures.extend(unmet.map(|message| Spanned::new(message, expectation.span)));
        }
        failures
    }

    fn compare_refusals(&self, refusals: &[Diag], coverage: &mut Coverage<'_>) -> Vec<Spanned<String>> {
        let mut failures = Vec::new();
        for part in &self.case.refused {
            let says_it = |refusal: &&Diag| {
                has(&refusal.message, part) || refusal.help.as_ref().is_some_and(|help| has(help, part))
            };
            let message = match refusals.iter().find(says_it) {
                Some(refusal) => {
                    for rule in refusal.related.iter().filter_map(|related| related.span).chain(refusal.rule) {
                        coverage.decided(Decided::At(rule), false);
                    }
                    continue;
                }
                None if refusals.is_empty() => "the declaration should be refused, and is accepted".to_owned(),
                None => format!("the refusal should say `{}`, and says:\n{}", part.value, in_words(refusals)),
            };
            failures.push(Spanned::new(message, part.span));
        }
        failures
    }

    fn world(&self, declared: &CasePlatform, platforms: &mut CasePlatforms<'a>) -> Result<CaseWorld, Spanned<String>> {
        let (loaded, mut platform) = (&declared.loaded, Arc::clone(&declared.platform));
        let mut inventory = None;
        if let Some(before) = &self.case.before {
            let refused = |refusals: Vec<Diag>| format!("`before` is refused:\n{}", in_words(&refusals));
            let before = platforms
                .of(self.case, before)
                .map_err(|refusals| Spanned::new(refused(refusals), self.case.name.span))?;
            let observed = self.observed(&before.platform);
            let earlier_module = |name: &_| before.loaded.modules.get(name).cloned();
            platform = Arc::new(Arc::unwrap_or_clone(platform).with_observed(&observed, &earlier_module, None));
            inventory = Some(observed);
        }
        // A platform may answer for an instance that the case does not declare.
        let own_answers = self.case.answers.iter().filter(|answer| answer.distance == 0);
        let targets = self.case.down.iter().chain(own_answers.flat_map(|answer| &answer.on));
        if let Some(unknown) = targets.into_iter().find(|name| !has_instance(&platform, name)) {
            return Err(Spanned::new(format!("`{}` names no instance of the case", unknown.value), unknown.span));
        }
        let roles = loaded.cluster.roles.iter().filter(|role| role.module.value == self.module.name.value);
        let declared =
            roles.flat_map(|role| role.hosts.iter().map(|host| InstanceId::new(role.id.clone(), host.value.clone())));
        let removed = platform.removed.values().filter(|one| one.module.name.value == self.module.name.value);
        let mut own_instances: Vec<InstanceId> = declared.chain(removed.map(|one| one.id.clone())).collect();
        own_instances.sort();
        let down = self.case.down.iter().map(|name| name.value.clone()).collect();
        let answers = Arc::new(GivenAnswers::new(self.case.answers.clone(), down));
        let prober = Prober::with_answers(Arc::clone(&platform), Arc::clone(&answers));
        for service in platform.services.values().filter(|one| one.module.name.value == self.module.name.value) {
            self.case.known_faults.iter().for_each(|known| prober.accept_known_fault(&service.name, known));
        }
        Ok(CaseWorld { platform, inventory, own_instances, answers, prober, plan: OnceLock::new() })
    }

    /// Hosts that run a platform, with the files that the case has found in its data.
    fn observed(&self, platform: &Platform) -> Inventory {
        let mut inventory = converged(platform);
        for host in inventory.hosts.values_mut() {
            let Observation::Seen(host) = host else { continue };
            host.instances.values_mut().for_each(|instance| instance.found.extend(self.case.found.iter().cloned()));
        }
        inventory
    }

    async fn check(&self, world: &CaseWorld, expectation: &Expectation, coverage: &mut Coverage<'_>) -> Unmet {
        let platform = &*world.platform;
        let id = || world.subject(expectation);
        let instance = || id().and_then(|id| platform.instance(id).ok_or_else(|| format!("{id} has no process")));
        let probes = || {
            instance().map(|instance| CaseProbes { platform, prober: &world.prober, answers: &world.answers, instance })
        };
        if let Expected::Rule(name, verdict) = &expectation.expected
            && let Some(rule) = self.module.consequences.iter().find(|rule| rule.name == *name)
        {
            let (inventory, prober, answers) = (world.before()?, &world.prober, &*world.answers);
            let change = CaseChange { platform, inventory, prober, answers, instance: instance()? };
            return change.rule(rule, verdict, coverage).await;
        }
        if let Expected::Rule(name, verdict) = &expectation.expected
            && let Some(rule) = self.module.upgrade.outages.iter().find(|rule| rule.name == *name)
        {
            return self.refusal(world, name, &rule.condition, verdict, coverage);
        }
        match &expectation.expected {
            Expected::File { path, job, text } => {
                RenderedParts::of(platform, id()?, job.as_ref())?.file(path, text.as_ref())
            }
            Expected::Command { job, text } => RenderedParts::of(platform, id()?, job.as_ref())?.commands(text),
            Expected::Tool(name, text) => rendered::tool(platform, instance()?, name, text.as_ref()),
            Expected::Exports(attributes) => rendered::exports(instance()?, attributes),
            Expected::Client { account, listener, text } => {
                let choice = ClientChoice { account: account.as_deref(), listener: listener.as_deref() };
                compare("the client", &rendered::client(platform, instance()?, choice)?, None, text)
            }
            Expected::OpenPorts(text) => {
                compare("the list of open ports", &render::open_ports(&platform.open_ports()).join("\n"), None, text)
            }
            Expected::Plan(text) => {
                let (plan, report) = world.plan()?;
                let options = TextOptions { diff: DiffStyle::None, ..TextOptions::default() };
                compare("the plan", &render::text(plan, report, &options), None, text)
            }
            Expected::Drift(text) => {
                let drift = CaseDrift { module: self.module, platform, prober: &world.prober, answers: &world.answers };
                drift.check(world.inventory.clone().unwrap_or_else(|| converged(platform)), text, coverage).await
            }
            Expected::Status(text) => probes()?.status(text).await,
            Expected::Gate(gate, verdict) => probes()?.gate(*gate, verdict, coverage).await,
            Expected::Rule(name, verdict) if self.module.refusals.named.iter().any(|rule| rule.name == *name) => {
                self.objection(platform, id()?, name, verdict, coverage)
            }
            Expected::Rule(name, verdict) => match self.module.upgrade.steps.iter().find(|step| step.name == *name) {
                Some(step) => self.step(world, step, verdict, coverage),
                None => probes()?.rule(name, verdict, coverage).await,
            },
            Expected::RuleTogether(name, others, verdict) => {
                let others = others.iter().map(|other| world.named(other).cloned()).collect::<Result<_, _>>()?;
                probes()?.rule_together(name, others, verdict, coverage).await
            }
            Expected::Fault(name, text) => probes()?.fault(name, text.as_ref(), coverage).await,
            Expected::Backup(stage, verdict, request) => probes()?.backup(*stage, verdict, request, coverage).await,
            Expected::Heartbeats(text) => probes()?.heartbeats(text).await,
            Expected::Leads(leads) => probes()?.leads(*leads).await,
            Expected::Reads(setting, value) => probes()?.reads(setting, value).await,
            Expected::Writes { setting, value, request, verdict } => {
                probes()?.writes(setting, value, request, verdict).await
            }
            Expected::Settled(setting, holds) => probes()?.settled(setting, *holds, coverage).await,
            Expected::Drain { left, says, request } => probes()?.drain(*left, says.as_deref(), request).await,
            Expected::Joins(text) => probes()?.joins(text).await,
            Expected::Leaves(text) => probes()?.leaves(text).await,
            Expected::Progress(wait, text) => probes()?.progress(*wait, text).await,
            Expected::Adopt(file, verdict) => self.adopt(instance()?, file, verdict, coverage),
        }
    }

    /// A named `refuse` or a `warn` holds if no node of that name objects to the instance. The login is root.
    fn objection(
        &self,
        platform: &Platform,
        id: &InstanceId,
        name: &Name,
        expected: &ExpectedVerdict,
        coverage: &mut Coverage<'_>,
    ) -> Unmet {
        let whole_name = self.module.rule(name.as_str());
        let of_instance = platform.objections.iter().filter(|(_, ids)| ids.contains_key(id)).map(|(one, _)| one);
        let found: Vec<&ModuleObjection> =
            of_instance.filter(|one| one.name == whole_name && one.login.include(0)).collect();
        let with_help =
            |one: &&ModuleObjection| format!("{}; help: {}", one.message, one.help.as_deref().unwrap_or("none"));
        let messages = found.iter().map(with_help).collect::<Vec<_>>().join("\n");
        compare_verdict("the rule", (!found.is_empty()).then_some(&messages), expected)?;
        for (index, rule) in self.module.refusals.named.iter().enumerate().filter(|(_, rule)| rule.name == *name) {
            coverage.decided(Decided::At(rule.when.0.span), found.iter().all(|one| one.rule != index));
        }
        Ok(())
    }

    /// A step of `upgrade` holds if the plan is not refused for it.
    fn step(
        &self,
        world: &CaseWorld,
        step: &UpgradeStep,
        expected: &ExpectedVerdict,
        coverage: &mut Coverage<'_>,
    ) -> Unmet {
        world.before()?;
        if !world.own_instances.iter().any(|id| world.is_judged_by(id, step)) {
            let change = if step.same_version { "a file" } else { "the version" };
            return Err(format!("the step is not evaluated: `before` must differ in {change}"));
        }
        self.refusal(world, &step.name, &step.when, expected, coverage)
    }

    /// Compares whether the plan is refused for a rule of `upgrade`.
    fn refusal(
        &self,
        world: &CaseWorld,
        rule: &Name,
        condition: &Expr,
        expected: &ExpectedVerdict,
        coverage: &mut Coverage<'_>,
    ) -> Unmet {
        let (plan, _) = world.plan()?;
        let name = self.module.rule(rule.as_str());
        let refusals = plan.refusals.iter().filter(|refusal| refusal.name == name);
        let messages: Vec<String> =
            refusals.map(|refusal| format!("{}; help: {}", refusal.message, refusal.help)).collect();
        compare_verdict("the step", (!messages.is_empty()).then(|| messages.join("\n")).as_deref(), expected)?;
        coverage.decided(Decided::At(condition.0.span), messages.is_empty());
        Ok(())
    }

    fn adopt(&self, instance: &Instance, file: &str, expected: &ExpectedVerdict, coverage: &mut Coverage<'_>) -> Unmet {
        let recognition = self.module.adopt.as_ref().ok_or("the module has no `adopt`")?;
        let mut messages = Vec::new();
        let mut decided = Vec::new();
        // One rule at a time, to learn which one refuses.
        for rule in &recognition.unfit {
            let mut module = self.module.clone();
            module.adopt.iter_mut().for_each(|adopt| adopt.unfit = vec![rule.clone()]);
            let refused = inventory::unfit(&module, Some(file), Some(&instance.ports));
            decided.push((rule.when.0.span, refused.is_empty()));
            messages.extend(refused);
        }
        compare_verdict("the adoption", (!messages.is_empty()).then(|| messages.join("\n")).as_deref(), expected)?;
        for (rule, holds) in decided {
            coverage.decided(Decided::At(rule), holds);
        }
        Ok(())
    }
}

impl CaseWorld {
    /// The instance that an expectation is about.
    fn subject(&self, expectation: &Expectation) -> Result<&InstanceId, String> {
        match &expectation.on {
            Some(name) => self.named(name),
            None => self.own_instances.first().ok_or_else(|| "the case has no role of the module".to_owned()),
        }
    }

    fn named(&self, name: &Spanned<String>) -> Result<&InstanceId, String> {
        // The files of a client show what the module exports to it.
        let mut instances = self.own_instances.iter().chain(self.platform.declared.keys());
        instances.find(|id| is_named(id, name)).ok_or_else(|| format!("`{}` names no instance of the case", name.value))
    }

    fn before(&self) -> Result<&Inventory, String> {
        self.inventory.as_ref().ok_or_else(|| "this needs `before`: what the hosts run".to_owned())
    }

    fn plan(&self) -> Result<&(Plan, PlanReport), String> {
        let input = PlanInput { platform: &self.platform, inventory: self.before()?, options: &PlanOptions::default() };
        Ok(self.plan.get_or_init(|| plan::plan(&input)))
    }

    /// Whether the planner evaluates a step for an instance.
    fn is_judged_by(&self, id: &InstanceId, step: &UpgradeStep) -> bool {
        let host = self.inventory.as_ref().and_then(|inventory| inventory.hosts.get(&id.host)?.seen());
        let observed = host.and_then(|host| host.instances.get(id.role.as_str()));
        let Some((observed, declared)) = observed.zip(self.platform.declared.get(id)) else { return false };
        let is_upgraded = observed.version_of(&declared.module).is_some_and(|version| version != declared.version);
        is_upgraded || step.same_version && observed.current != Some(declared.content_generation)
    }
}

/// Reports with their help, one on each line.
fn in_words(reports: &[Diag]) -> String {
    let line = |report: &Diag| {
        let label = if report.label.is_empty() { String::new() } else { format!(" ({})", report.label) };
        // The declaration is put together from the case and its platform, so its lines are those of no file.
        let place = report.place().filter(|place| !place.file.ends_with(declaration::FILE));
        let place = place.map_or_default(|place| format!("{}:{}: ", place.file, place.line));
        let help = report.help.as_ref().map_or_default(|help| format!("; help: {help}"));
        format!("  {place}{}{label}{help}", report.message)
    };
    reports.iter().map(line).collect::<Vec<_>>().join("\n")
}

fn has_instance(platform: &Platform, name: &Spanned<String>) -> bool {
    platform.declared.keys().chain(platform.removed.keys()).any(|id| is_named(id, name))
}
