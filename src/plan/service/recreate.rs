//! A service whose versions can't be mixed: all instances stop, one starts alone, then the others.

use super::roll::{self, RollOptions};
use super::{Service, ServiceProgress, joins};
use crate::desired::DesiredService;
use crate::model::Strategy;
use crate::plan::known::facts::{ChangeLevel, Facts};
use crate::plan::sequence::StepDraft;
use crate::plan::{Reason, StepKind, Wave};

/// The instances that are replaced together, in the order of their starts; none when the versions can be mixed. `work`
/// are those that need something. An instance that an interrupted run has stopped is one of them: it must not start
/// beside the old version.
pub(in crate::plan) fn replaced<'f, 'a>(service: &DesiredService, work: &[&'f Facts<'a>]) -> Vec<&'f Facts<'a>> {
    let free = || work.iter().copied().filter(|facts| facts.is_free());
    let is_upgraded = free().any(|facts| facts.upgrade.is_some());
    let is_restarted = free().any(|facts| facts.level == ChangeLevel::Restart && !facts.is_only_unsupervised());
    let must_recreate = match service.module.strategy {
        Strategy::Rolling => false,
        Strategy::Recreate { on_version_only: false } => is_upgraded || is_restarted,
        Strategy::Recreate { on_version_only: true } => is_upgraded,
    };
    if !must_recreate {
        return Vec::new();
    }
    let mut replaced: Vec<&'f Facts<'a>> =
        free().filter(|facts| matches!(facts.level, ChangeLevel::Restart | ChangeLevel::Start)).collect();
    let tiers = &service.module.order.start;
    replaced.sort_by_key(|facts| tiers.iter().position(|tier| *tier == facts.declared.tier).unwrap_or(tiers.len()));
    replaced
}

/// Stops all of them that run, starts the first one alone, then the others.
pub(in crate::plan) fn plan<'a>(service: &mut Service<'_, 'a>, replaced: &[&Facts<'a>]) -> ServiceProgress {
    joins::refuse_start_with_all(service, replaced);
    for facts in replaced {
        service.up.remove(facts.id());
    }
    let members = service.members();
    let stop = |facts: &&Facts<'_>| {
        let kind = StepKind::Roll(roll::stop_only(facts, members.clone()));
        StepDraft::new(format!("stop {}", facts.id()), kind, reasons(facts)).in_wave(Wave::Recreate)
    };
    let running = replaced.iter().filter(|facts| facts.level == ChangeLevel::Restart);
    service.sequence.group(running.map(stop).collect());
    let (canary, rest) = replaced.split_at(replaced.len().min(1));
    let manner = service.manner();
    let soak = Some(service.known.input.platform.rollout.soak);
    start(service, canary, Wave::Canary, RollOptions { soak, ..manner });
    for batch in rest.chunks(service.batch()) {
        start(service, batch, Wave::Rest, manner);
    }
    ServiceProgress::Complete
}

fn reasons(facts: &Facts<'_>) -> Vec<Reason> {
    [vec![Reason::Recreate], facts.reasons.clone()].concat()
}

fn start(service: &mut Service<'_, '_>, batch: &[&Facts<'_>], wave: Wave, manner: RollOptions) {
    service.up.extend(batch.iter().map(|facts| facts.id().clone()));
    let members = service.members();
    let draft = |facts: &&Facts<'_>| {
        let kind = StepKind::Roll(roll::start_only(facts, members.clone(), manner));
        let mut draft = StepDraft::new(format!("start {}", facts.id()), kind, reasons(facts)).in_wave(wave);
        draft.no_return = facts.no_return();
        draft
    };
    service.sequence.group(batch.iter().map(draft).collect());
}
