//! How many instances of a service may be down at once. The planner and the executor both count here.

use super::Safety;
use crate::desired::DesiredService;
use crate::model::{InstanceId, Per, Rolling};
use crate::plan::Refusal;
use crate::plan::known::Known;
use crate::plan::known::facts::Facts;
use std::collections::BTreeSet;

/// `max-unavailable` of one service.
#[derive(Debug, Clone, Copy)]
pub struct Budget {
    per: Per,
    /// How many instances or hosts may be down.
    pub allowed: usize,
}

impl Budget {
    /// The budget of a service with these instances.
    pub fn new(rolling: &Rolling, instances: &[InstanceId]) -> Self {
        Self { per: rolling.per, allowed: rolling.max_unavailable.of(count(rolling.per, instances)) }
    }

    /// How much of it these instances use.
    pub fn used_by<'i>(self, instances: impl IntoIterator<Item = &'i InstanceId>) -> usize {
        count(self.per, instances)
    }
}

fn count<'i>(per: Per, instances: impl IntoIterator<Item = &'i InstanceId>) -> usize {
    let instances = instances.into_iter();
    match per {
        Per::Instance => instances.count(),
        Per::Host => instances.map(|id| &id.host).collect::<BTreeSet<_>>().len(),
    }
}

/// The voters of one service.
#[derive(Debug, Clone, Copy)]
pub struct Voters {
    /// How many there are.
    pub total: usize,
    /// How many of them are up.
    pub up: usize,
}

impl Voters {
    pub(in crate::plan) fn of(known: &Known<'_>, service: &DesiredService, up: &BTreeSet<InstanceId>) -> Self {
        let voters = || known.of_service(service).filter(|facts| facts.declared.votes);
        Self { total: voters().count(), up: voters().filter(|facts| up.contains(facts.id())).count() }
    }

    const fn majority(self) -> usize {
        self.total / 2 + 1
    }

    /// How many more may be down without losing the majority.
    pub const fn spare(self) -> usize {
        self.up.saturating_sub(self.majority())
    }

    /// One or two voters have no majority without one of them: each restart is an outage.
    pub const fn are_too_few(self) -> bool {
        self.total <= 2
    }
}

/// Refuses to stop any of the candidates when too many instances are down already. Returns how many of them may be stopped
/// together while the instances in `up` are up: at least 1, so that a refused plan can be shown.
pub(in crate::plan) fn judge_budget(
    known: &Known<'_>,
    service: &DesiredService,
    up: &BTreeSet<InstanceId>,
    candidates: &[&Facts<'_>],
    batch: u32,
    safety: &mut Safety,
) -> u32 {
    let budget = Budget::new(&service.module.rolling, &service.instances);
    let down: Vec<&InstanceId> = service.instances.iter().filter(|id| !up.contains(id)).collect();
    let (max, down_count) = (budget.allowed, budget.used_by(down.iter().copied()));
    if down_count >= max {
        let names: Vec<String> = down.iter().map(ToString::to_string).collect();
        let already = if stops_earlier(known, &down) {
            "this command also stops".to_owned()
        } else {
            format!("and {down_count} already {}:", is_or_are(down_count))
        };
        let message = format!("{}: at most {max} may be down, {already} {}", service.name, names.join(", "));
        safety.refuse(Refusal::MAX_UNAVAILABLE, message, &way_out(known, &down));
    }
    let mut room = max.saturating_sub(down_count);
    if candidates.iter().any(|facts| facts.declared.votes) {
        room = room.min(spare_voters(known, service, up, safety));
    }
    u32::try_from(room).unwrap_or(u32::MAX).min(batch).max(1)
}

/// How many more voters may be down without losing the majority.
fn spare_voters(known: &Known<'_>, service: &DesiredService, up: &BTreeSet<InstanceId>, safety: &mut Safety) -> usize {
    let voters = Voters::of(known, service, up);
    let (total, majority, spare) = (voters.total, voters.majority(), voters.spare());
    let name = &service.name;
    if spare == 0 && voters.are_too_few() {
        let message = match total {
            1 => format!("{name} has one voter: the service is down while that is replaced"),
            _ => format!("{name} has only {total} voters: the service is down while one of them is replaced"),
        };
        safety.refuse(Refusal::QUORUM_OUTAGE, message, "place it on three hosts");
    } else if spare == 0 {
        let is_down_voter = |facts: &&Facts<'_>| facts.declared.votes && !up.contains(facts.id());
        let down: Vec<&InstanceId> = known.of_service(service).filter(is_down_voter).map(Facts::id).collect();
        let (up, are) = (voters.up, is_or_are(voters.up));
        let when = if stops_earlier(known, &down) { "would still be" } else { are };
        let message =
            format!("{name}: {up} of {total} voters {when} up, and {majority} are needed: none may be stopped");
        safety.refuse(Refusal::QUORUM, message, &way_out(known, &down));
    }
    spare
}

/// Whether one of the instances that will be down is up now, and the same command stops it before.
fn stops_earlier(known: &Known<'_>, down: &[&InstanceId]) -> bool {
    down.iter().filter_map(|id| known.instances.get(*id)).any(Facts::is_up)
}

/// How to have fewer instances down.
fn way_out(known: &Known<'_>, down: &[&InstanceId]) -> String {
    if stops_earlier(known, down) {
        return "stop fewer of them".to_owned();
    }
    if let Some(id) = down.iter().find(|id| known.instances.get(**id).is_some_and(Facts::is_unanswered)) {
        return format!("{id} does not answer and counts as down: try again, or run `esapply restart {id}` first");
    }
    let lost = down.iter().find(|id| known.input.host(&id.host).is_none());
    match (lost, down.first()) {
        (Some(id), _) => format!("bring {0} back; if it is lost, give {0} the address of a new machine", id.host),
        (None, Some(id)) => format!("run `esapply start {id}` first"),
        (None, None) => "start the other instances first".to_owned(),
    }
}

const fn is_or_are(count: usize) -> &'static str {
    if count == 1 { "is" } else { "are" }
}
