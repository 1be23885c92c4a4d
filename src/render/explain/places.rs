//! Where each gate and each named rule of a module is written.

use crate::diag::{Sources, Span};
use crate::model::{Gate, Module, SafetyRule};

/// A row for each of them: its name, its node, and `FILE:LINE` of its condition.
pub(super) fn rows(module: &Module, sources: &Sources) -> Vec<Vec<String>> {
    let mut rows = Vec::new();
    let mut add = |name: &str, node: &str, span: Span| {
        let place = sources.place(span).map(|place| format!("{}:{}", place.file, place.line));
        rows.extend(place.map(|place| vec![name.to_owned(), node.to_owned(), place]));
    };
    gates(module).for_each(|(name, gate)| add(name, "gate", gate.span));
    let condition = |rule: &SafetyRule| rule.probe.until.as_ref().map_or(module.name.span, |until| until.0.span);
    safety_rules(module).for_each(|(node, rule)| add(rule.name.as_str(), node, condition(rule)));
    module.upgrade.steps.iter().for_each(|rule| add(rule.name.as_str(), "upgrade", rule.when.0.span));
    module.upgrade.outages.iter().for_each(|rule| add(rule.name.as_str(), "upgrade", rule.condition.0.span));
    module.compat.iter().for_each(|rule| add(rule.name.as_str(), "compat", rule.must.0.span));
    module.refusals.named.iter().for_each(|rule| add(rule.name.as_str(), "declaration", rule.when.0.span));
    let keys = module.free_config.iter().flat_map(|free| &free.refused);
    keys.for_each(|rule| add(rule.name.as_str(), "config", rule.when.0.span));
    module.overrides.protected.iter().for_each(|rule| add(rule.name.as_str(), "overrides", rule.when.0.span));
    module.consequences.iter().for_each(|rule| add(rule.name.as_str(), "consequences", rule.condition.0.span));
    let waivers = module.settled.iter().filter_map(|rule| rule.waiver.as_ref());
    waivers.for_each(|waiver| add(waiver.name.as_str(), "settled", waiver.says.0.span));
    module.faults.iter().for_each(|rule| add(rule.name.as_str(), "fault", rule.find.value.0.span));
    rows
}

/// The gates with their names.
pub(super) fn gates(module: &Module) -> impl Iterator<Item = (&'static str, &Gate)> {
    let gates = [("ready", &module.ready), ("healthy", &module.healthy), ("converged", &module.converged)];
    gates.into_iter().filter_map(|(name, gate)| Some((name, gate.as_ref()?)))
}

/// The rules that ask the service, each with the name of its node.
pub(super) fn safety_rules(module: &Module) -> impl Iterator<Item = (&'static str, &SafetyRule)> {
    let of_stops = module.safe_to_stop.iter().map(|rule| ("safe-to-stop", rule));
    let of_drain = module.drain.iter().flat_map(|drain| &drain.rules).map(|rule| ("drain", rule));
    let phases = module.phases.iter().flat_map(|phases| &phases.list);
    of_stops.chain(of_drain).chain(phases.flat_map(|phase| &phase.before).map(|rule| ("phases", rule)))
}
