//! The plan that leads to what is declared, as a page of steps: what is known is collected once, judged, and passed on.

use super::parts::PlanParts;
use super::{notes, platform_rules};
use crate::diff::rounds;
use crate::inventory::root_causes;
use crate::model::ServiceName;
use crate::plan::known::{Known, predict, removed};
use crate::plan::rules::{Safety, clocks, names, objections, stops};
use crate::plan::service::{overrides, settings};
use crate::plan::steps::{AllRounds, backups, continued_services, round};
use crate::plan::{Note, Plan, PlanInput, PlanReport, Refusal, requirements};
use std::borrow::Cow;
use std::collections::BTreeSet;

/// Plans everything that differs from what is declared. `safety` has the refusals that are known already.
pub(super) fn converge(input: &PlanInput<'_>, mut safety: Safety) -> (Plan, PlanReport) {
    // A version change may need several rounds. Most plans have one.
    let rounds = rounds(input.platform, input.inventory);
    for error in &rounds.errors {
        safety.refuse(Refusal::PHASES, error.clone(), "correct `phases` in the module");
    }

    // Everything that is known is collected and judged before the first step is planned.
    let first_input = PlanInput { platform: &rounds.first.platform, ..*input };
    let known = Known::at_first(first_input, &rounds.first);
    let mut notes = notes::notes(&known);
    let failed_changes = notes::failed_changes(&known, &mut safety);
    platform_rules::judge(&known, &mut safety);
    overrides::refuse_protected(&known, &mut safety);
    let fully_up = stops::fully_up(&known);

    // The first round is about all services.
    let mut all_rounds = AllRounds::default();
    let mut completed = plan_round(&known, &mut all_rounds, &mut safety, &mut notes);
    completed.retain(|service| !removed::outlasts_plan(&known.input, service));
    let Known { changes, diffs, .. } = known;

    // Each further round is about the services that have completed their last one, as they will be then.
    let mut later = Vec::new();
    let mut previous = &rounds.first;
    let mut inventory = Cow::Borrowed(input.inventory);
    for round in &rounds.further {
        let continued = continued_services(round, &completed, input.options.request.is_some(), &mut notes);
        if continued.is_empty() {
            break;
        }
        inventory = Cow::Owned(predict::after(&previous.platform, &inventory, &continued));
        let round_input = PlanInput { platform: &round.platform, inventory: &inventory, options: input.options };
        let known = Known::at_next_phase(round_input, round, continued.clone());
        // A service that sits this round out may have a phase in a later one.
        completed.retain(|service| !continued.contains(service));
        completed
            .extend(plan_round(&known, &mut all_rounds, &mut safety, &mut notes).intersection(&continued).cloned());
        later.push(known.into_later());
        previous = round;
    }

    // What is stopped and started is known only now.
    let mut steps = all_rounds.finish(input, &changes, &mut safety);
    backups::add(input, &mut steps, &mut safety);
    if input.options.request.is_none() {
        backups::refuse_deletable_folders(input, &mut safety);
    }
    stops::judge(input, &fully_up, &steps, &mut safety);
    stops::judge_phases(input, &fully_up, &steps, &mut safety);
    let needs = requirements::requirement_checks(input);
    requirements::judge(&needs, &steps, &mut safety);
    names::judge(input, &steps, &mut safety);
    clocks::judge(input, &steps, &mut safety);
    objections::judge(input, &steps, &mut safety);
    settings::warn_of_unknown(input, &mut safety);
    settings::refuse_irreversible(input, &changes, &mut safety);
    let previews = notes::previews(input.inventory, &steps);
    let plan = PlanParts { steps, changes, diffs, later }.into_plan(input, safety);
    let causes = root_causes(input.platform, input.inventory);
    (plan, PlanReport { notes, needs, failed_changes, previews, causes, ..PlanReport::default() })
}

/// Plans one round; returns the services that it completes.
fn plan_round(
    known: &Known<'_>,
    all_rounds: &mut AllRounds,
    safety: &mut Safety,
    notes: &mut Vec<Note>,
) -> BTreeSet<ServiceName> {
    round::plan(known, safety, notes).map_or_default(|steps| all_rounds.add(known, steps))
}
