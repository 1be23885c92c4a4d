//! Removed instances: they run on a host, and are not declared.

use super::facts::InstanceState;
use crate::desired::{DesiredService, Instance};
use crate::inventory::{InstanceObservation, ProcessObservation, Running};
use crate::model::{Drain, InstanceId, ServiceName};
use crate::plan::PlanInput;
use std::cmp::Reverse;
use std::collections::BTreeSet;

/// One removed instance.
#[derive(Clone, Copy)]
pub(in crate::plan) struct RemovedInstance<'a> {
    pub(in crate::plan) instance: &'a Instance,
    pub(in crate::plan) observed: &'a InstanceObservation,
    pub(in crate::plan) state: InstanceState,
}

impl<'a> RemovedInstance<'a> {
    fn of(input: &PlanInput<'a>, instance: &'a Instance) -> Option<Self> {
        let observed = input.instance(&instance.id)?;
        Some(Self { instance, observed, state: InstanceState::of(input, instance, Some(observed)) })
    }

    pub(in crate::plan) fn id(&self) -> &'a InstanceId {
        &self.instance.id
    }

    pub(in crate::plan) fn running(&self) -> Option<&'a Running> {
        match &self.observed.process {
            ProcessObservation::Running(running) => Some(running),
            _ => None,
        }
    }

    pub(in crate::plan) fn runs(&self) -> bool {
        self.running().is_some()
    }

    pub(in crate::plan) fn is_up(&self) -> bool {
        self.state == InstanceState::Up
    }

    /// Whether it votes, and runs or has the data to run.
    pub(in crate::plan) fn is_voting_member(&self) -> bool {
        self.instance.votes && (self.runs() || self.observed.has_data)
    }

    /// Whether its module can take its vote away in this state.
    pub(in crate::plan) fn can_leave(&self) -> bool {
        self.instance.can_resign() && (self.is_up() || self.instance.leaves().all(|leave| !leave.only_if_up))
    }
}

/// The removed instances of a service that were observed.
pub(in crate::plan) fn of_service<'a>(input: &PlanInput<'a>, service: &'a ServiceName) -> Vec<RemovedInstance<'a>> {
    input.platform.removed_of(service).filter_map(|instance| RemovedInstance::of(input, instance)).collect()
}

/// Whether a removed instance of a service runs, and this plan leaves it. It takes no part in further phases.
pub(in crate::plan) fn outlasts_plan(input: &PlanInput<'_>, service: &ServiceName) -> bool {
    let stays = |removed: &RemovedInstance<'_>| !removes_instances(input) || !input.selects(removed.instance);
    of_service(input, service).iter().any(|removed| removed.runs() && stays(removed))
}

/// The selected removed instances of a service in the order of their removal: the last tier to start first.
pub(in crate::plan) fn selected<'a>(input: &PlanInput<'a>, service: &'a DesiredService) -> Vec<RemovedInstance<'a>> {
    let mut selected = of_service(input, &service.name);
    selected.retain(|removed| input.selects(removed.instance));
    let tiers = &service.module.order.start;
    let place = |tier: &str| tiers.iter().position(|name| *name == tier).unwrap_or(tiers.len());
    selected.sort_by_key(|removed| Reverse(place(&removed.instance.tier)));
    selected
}

/// Removed instances of a service that run.
pub(in crate::plan) fn running<'a>(input: &PlanInput<'a>, service: &'a ServiceName) -> Vec<&'a Instance> {
    of_service(input, service).iter().filter(|removed| removed.runs()).map(|removed| removed.instance).collect()
}

/// Removed instances of a service that are up and that its gates may wait for. Voters of a service whose members are
/// listed in files do not count: they may find no leader once the leader has a file without them.
pub(in crate::plan) fn up(input: &PlanInput<'_>, service: &ServiceName) -> BTreeSet<InstanceId> {
    let removed = of_service(input, service);
    let is_unlisted_voter = |instance: &Instance| instance.votes && instance.module.by_file;
    let counted = removed.iter().filter(|removed| removed.is_up() && !is_unlisted_voter(removed.instance));
    counted.map(|removed| removed.id().clone()).collect()
}

/// Whether this plan removes voters of a service that run.
pub(in crate::plan) fn voters_are_removed(input: &PlanInput<'_>, service: &DesiredService) -> bool {
    removes_instances(input) && selected(input, service).iter().any(|removed| removed.instance.votes && removed.runs())
}

/// Whether the plan may remove instances at all: a command, or a plan for the canary alone, does not.
pub(in crate::plan) fn removes_instances(input: &PlanInput<'_>) -> bool {
    input.options.request.is_none() && !input.options.canary_only
}

/// How the data of an instance is moved away before it is removed; `None` when it has none.
pub(in crate::plan) fn drain(instance: &Instance) -> Option<&Drain> {
    let drain = instance.module.drain.as_ref()?;
    // An expression that fails counts as true: the instance may have data.
    let has_data = drain.when.as_ref().is_none_or(|when| instance.context.eval_bool(&when.0).unwrap_or(true));
    has_data.then_some(drain)
}
