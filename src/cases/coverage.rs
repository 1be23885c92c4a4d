//! Which gates and rules of a module the cases make hold, and which they make fail.

use crate::diag::{Place, Sources, Span};
use crate::model::{BackupStage, CaseGate, Cluster, Gate, Module, ModuleName, Probe, SafetyRule};

/// A gate or rule that no case makes both hold and fail.
#[derive(Debug, Clone)]
pub struct Uncovered {
    /// The gate or rule, in words.
    pub name: String,
    /// Its place in the module.
    pub place: Option<Place>,
    /// Whether a case makes it hold.
    pub holds: bool,
    /// Whether a case makes it fail.
    pub fails: bool,
    /// Whether it is a `refuse` in any section. It fails when it refuses, although its `if` holds then.
    pub is_refusal: bool,
}

/// How a condition is recognised when a case has decided it.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Decided<'m> {
    /// By the probe that was judged.
    Probe(&'m Probe),
    /// By the place of its expression.
    At(Span),
}

struct CoveredCondition<'m> {
    name: String,
    by: Decided<'m>,
    span: Span,
    holds: bool,
    fails: bool,
    is_refusal: bool,
}

impl<'m> CoveredCondition<'m> {
    const fn new(name: String, by: Decided<'m>, span: Span) -> Self {
        Self { name, by, span, holds: false, fails: false, is_refusal: false }
    }
}

/// The conditions of one module.
pub(super) struct Coverage<'m> {
    module: &'m Module,
    conditions: Vec<CoveredCondition<'m>>,
}

/// A gate of a module.
pub(super) const fn gate_of(module: &Module, gate: CaseGate) -> Option<&Gate> {
    match gate {
        CaseGate::Ready => module.ready.as_ref(),
        CaseGate::Healthy => module.healthy.as_ref(),
        CaseGate::Converged => module.converged.as_ref(),
    }
}

/// The rules of a module that ask an instance before it is stopped or removed.
pub(super) fn stop_rules(module: &Module) -> impl Iterator<Item = &SafetyRule> {
    module.safe_to_stop.iter().chain(module.drain.iter().flat_map(|drain| &drain.rules))
}

impl<'m> Coverage<'m> {
    pub(super) fn new(module: &'m Module) -> Self {
        let mut coverage = Self { module, conditions: Vec::new() };
        for (word, gate) in CaseGate::WORDS {
            let probes = gate_of(module, gate).map_or(&[][..], |gate| &gate.probes);
            for (number, probe) in (1..).zip(probes) {
                let which = if probes.len() > 1 { format!(", probe {number}") } else { String::new() };
                let place = gate_of(module, gate).map_or(module.name.span, |gate| gate.span);
                coverage.add_probe_at(format!("gate \"{word}\"{which}"), probe, place);
            }
        }
        let before_phases = module.phases.iter().flat_map(|phases| &phases.list).flat_map(|phase| &phase.before);
        for rule in stop_rules(module).chain(before_phases) {
            coverage.add_probe(format!("rule \"{}\"", rule.name), &rule.probe);
        }
        if let Some(backup) = &module.backup {
            for (word, stage) in BackupStage::WORDS {
                coverage.add_probe(format!("backup \"{word}\""), backup.probe(stage));
            }
        }
        let steps = module.upgrade.steps.iter().map(|step| (format!("step \"{}\"", step.name), &step.when));
        let outages = module.upgrade.outages.iter().map(|rule| (format!("outage \"{}\"", rule.name), &rule.condition));
        let steps = steps.chain(outages);
        let settled = module.settled.iter().map(|rule| (format!("settled \"{}\"", rule.setting), &rule.expect));
        let protected =
            module.overrides.protected.iter().map(|rule| (format!("protect \"{}\"", rule.name), &rule.when));
        let compat = module.compat.iter().map(|rule| (format!("compat \"{}\"", rule.name), &rule.must));
        let refusals = module.refusals.mistakes.iter().map(|rule| ("refuse".to_owned(), &rule.when));
        let objections = module.refusals.named.iter().map(|rule| (format!("rule \"{}\"", rule.name), &rule.when));
        let keys = module.free_config.iter().flat_map(|free| &free.refused);
        let keys = keys.map(|rule| (format!("refuse \"{}\" of `config`", rule.name), &rule.when));
        let plugins = module.plugins.iter().flat_map(|plugins| &plugins.accepts);
        let plugins = plugins.map(|accepts| ("refuse of `plugins`".to_owned(), accepts));
        let unfit =
            module.adopt.iter().flat_map(|adopt| &adopt.unfit).map(|rule| ("refuse of `adopt`".to_owned(), &rule.when));
        let faults = module.faults.iter().map(|rule| (format!("fault \"{}\"", rule.name), &rule.find.value));
        for (name, expr) in steps.chain(faults).chain(settled).chain(protected).chain(compat).chain(objections) {
            coverage.conditions.push(CoveredCondition::new(name, Decided::At(expr.0.span), expr.0.span));
        }
        let consequences = module.consequences.iter().map(|rule| (format!("rule \"{}\"", rule.name), &rule.condition));
        for (name, expr) in consequences.chain(refusals).chain(keys).chain(plugins).chain(unfit) {
            let condition = CoveredCondition::new(name, Decided::At(expr.0.span), expr.0.span);
            coverage.conditions.push(CoveredCondition { is_refusal: true, ..condition });
        }
        coverage
    }

    fn add_probe(&mut self, name: String, probe: &'m Probe) {
        self.add_probe_at(name, probe, self.module.name.span);
    }

    /// `place` stands for a probe without a condition.
    fn add_probe_at(&mut self, name: String, probe: &'m Probe, place: Span) {
        let span = probe.until.as_ref().map_or(place, |until| until.0.span);
        self.conditions.push(CoveredCondition::new(name, Decided::Probe(probe), span));
    }

    /// Notes that a case has made a condition hold or fail, as it expected.
    pub(super) fn decided(&mut self, by: Decided<'_>, holds: bool) {
        for condition in self.conditions.iter_mut().filter(|condition| condition.by == by) {
            condition.holds |= holds;
            condition.fails |= !holds;
        }
    }

    /// Notes the rules that were evaluated for an accepted declaration.
    pub(super) fn accepted(&mut self, cluster: &Cluster) {
        let module = self.module;
        let own_roles = || cluster.roles.iter().filter(|role| role.module.value == module.name.value);
        let has_role =
            |name: &ModuleName| cluster.roles.iter().chain(&cluster.external).any(|role| role.module.value == *name);
        let has_plugins = cluster.versions.get(&module.name.value).is_some_and(|spec| !spec.plugins.is_empty());
        let refusals = module.refusals.mistakes.iter().filter(|_| own_roles().next().is_some()).map(|rule| &rule.when);
        let compat = module.compat.iter().filter(|rule| has_role(&rule.with.value)).map(|rule| &rule.must);
        let keys = module.free_config.iter().flat_map(|free| &free.refused);
        // A key that a module refuses in every version holds where a role has other keys.
        let keys = keys.filter(|_| own_roles().any(|role| !role.free.is_empty()));
        let plugins = module.plugins.iter().flat_map(|plugins| &plugins.accepts).filter(|_| has_plugins);
        for expr in refusals.chain(compat).chain(keys.map(|rule| &rule.when)).chain(plugins) {
            self.decided(Decided::At(expr.0.span), true);
        }
    }

    /// `sources` has the texts of the module.
    pub(super) fn uncovered(self, sources: &Sources) -> Vec<Uncovered> {
        let open = self.conditions.into_iter().filter(|condition| !(condition.holds && condition.fails));
        open.map(|one| Uncovered {
            name: one.name,
            place: sources.place(one.span),
            holds: one.holds,
            fails: one.fails,
            is_refusal: one.is_refusal,
        })
        .collect()
    }
}
