//! `esapply stop` and `esapply release`: instances are held or released, and nothing that is declared changes.

use super::parts::PlanParts;
use super::{platform_rules, stop};
use crate::diff::{Change, rounds};
use crate::model::{InstanceId, ServiceName};
use crate::plan::known::Known;
use crate::plan::rules::{Safety, stops};
use crate::plan::sequence::Sequence;
use crate::plan::service::settings;
use crate::plan::steps::releases;
use crate::plan::{Note, Plan, PlanInput, PlanReport, Reason, Request};

/// The plan of `esapply stop`.
pub(super) fn plan_stop(input: &PlanInput<'_>) -> (Plan, PlanReport) {
    plan(input, |known, sequence, safety| {
        sequence.one_by_one(settings::undo_drafts(known));
        stop::add(known, sequence, safety);
    })
}

/// The plan of `esapply release`: removes all records of holds, also obsolete ones.
pub(super) fn plan_release(input: &PlanInput<'_>) -> (Plan, PlanReport) {
    plan(input, |known, sequence, _| {
        let platform = known.input.platform;
        let instances = platform.declared.values().chain(platform.removed.values());
        let held = instances.filter(|instance| {
            let observed = known.input.instance(&instance.id);
            observed.is_some_and(|observed| observed.held.is_some()) && known.input.selects(instance)
        });
        sequence.group(held.map(|instance| releases::release(instance, Reason::Asked)).collect());
    })
}

fn plan(input: &PlanInput<'_>, add: impl Fn(&Known<'_>, &mut Sequence, &mut Safety)) -> (Plan, PlanReport) {
    let (mut safety, mut sequence) = (Safety::default(), Sequence::default());
    let rounds = rounds(input.platform, input.inventory);
    let known = Known::at_first(*input, &rounds.first);
    platform_rules::judge_hold_command(&known, &mut safety);
    let fully_up = stops::fully_up(&known);
    add(&known, &mut sequence, &mut safety);
    let steps = sequence.finish();
    stops::judge(input, &fully_up, &steps, &mut safety);
    let mut changes = known.changes;
    changes.retain(|change| concerns_command(input, change));
    let notes = changes.iter().filter_map(|change| match change {
        Change::Held { instance, held } => Some(Note::Held { instance: instance.clone(), held: held.clone() }),
        Change::Unobserved { host, why } => Some(Note::Unobserved { host: host.clone(), why: why.clone() }),
        _ => None,
    });
    let report = PlanReport { notes: notes.collect(), ..PlanReport::default() };
    let parts = PlanParts { steps, changes, diffs: Vec::new(), later: Vec::new() };
    (parts.into_plan(input, safety), report)
}

/// The plan lists only changes that the command is about.
fn concerns_command(input: &PlanInput<'_>, change: &Change) -> bool {
    let is_selected = |id: &InstanceId| input.platform.instance(id).is_some_and(|instance| input.selects(instance));
    let is_undone =
        |service: &ServiceName| input.options.request == Some(Request::Stop) && settings::can_be_set(input, service);
    match change {
        Change::Held { instance, .. } | Change::Lapsed { instance, .. } => is_selected(instance),
        Change::Unobserved { .. } => true,
        Change::UndoLeft { service, on_trial: false, .. } => is_undone(service),
        _ => false,
    }
}
