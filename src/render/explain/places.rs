//! Where each gate and each named rule of a module is written.

use crate::diag::{Sources, Span};
use crate::model::{Module, SafetyRule};

/// A row for each of them: its name, its node, and `FILE:LINE` of its condition.
pub(super) fn rows(module: &Module, sources: &Sources) -> Vec<Vec<String>> {
    let mut rows = Vec::new();
    let mut add = |name: &str, node: &str, span: Span| {
        let place = sources.place(span).map(|place| format!("{}:{}", place.file, place.line));
        rows.extend(place.map(|place| vec![name.to_owned(), node.to_owned(), place]));
    };
    for (name, gate) in [("ready", &module.ready), ("healthy", &module.healthy), ("converged", &module.converged)] {
        if let Some(gate) = gate {
            add(name, "gate", gate.span);
        }
    }
    let drain = module.drain.iter().flat_map(|drain| &drain.rules);
    let phases = module.phases.iter().flat_map(|phases| &phases.list).flat_map(|phase| &phase.before);
    let condition = |rule: &SafetyRule| rule.probe.until.as_ref().map_or(module.name.span, |until| until.0.span);
    module.safe_to_stop.iter().for_each(|rule| add(rule.name.as_str(), "safe-to-stop", condition(rule)));
    drain.for_each(|rule| add(rule.name.as_str(), "drain", condition(rule)));
    phases.for_each(|rule| add(rule.name.as_str(), "phases", condition(rule)));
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
