//! Refuses commands that would do more, or something else, than they say.

use super::Safety;
use crate::plan::known::Known;
use crate::plan::known::facts::{Facts, Obstacle};
use crate::plan::{Refusal, Request};

/// A restart or a start must not apply other changes, and an instance without a reload is not restarted instead.
pub(in crate::plan) fn judge(known: &Known<'_>, safety: &mut Safety) {
    let request = known.input.options.request.filter(|request| *request != Request::Rollback);
    let Some(request) = request else { return };
    let is_start = request == Request::Start;
    let has_other_changes = |facts: &Facts<'_>| {
        let differs = (facts.switch || facts.render) && !facts.launcher_waits;
        facts.obstacle == Obstacle::Free && facts.running().is_some() != is_start && differs
    };
    let differing = names(known, has_other_changes);
    if !differing.is_empty() {
        let command = if is_start { "start" } else { "restart" };
        let message = format!("{differing}: the declared configuration differs, and a {command} would apply it, too");
        let help = if is_start {
            "see the differences with `esplan`; to apply them, run `esapply release TARGET`, then `esapply`"
        } else {
            "see the differences with `esplan`, and apply them first: `esapply --only TARGET`"
        };
        safety.refuse(Refusal::DIFFERS, message, help);
    }
    let without_reload = names(known, |facts| !facts.declared.process.reloads());
    if request == Request::Reload && !without_reload.is_empty() {
        let message = format!("{without_reload}: the module defines no reload");
        safety.refuse(Refusal::NO_RELOAD, message, "restart instead: `esapply restart TARGET`");
    }
}

/// The names of the selected instances that something holds for.
fn names(known: &Known<'_>, holds: impl Fn(&Facts<'_>) -> bool) -> String {
    let names: Vec<String> =
        known.selected().filter(|facts| holds(facts)).map(|facts| facts.id().to_string()).collect();
    names.join(", ")
}
