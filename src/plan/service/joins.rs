//! New voters of a service that keeps the list of its members itself. It counts a voter from the moment that it is told of
//! it, so the majority rises before that voter has started.

use super::Service;
use super::membership::{is_brought_up, is_member, refuse_several};
use super::roll::{self, READY_WITHIN};
use crate::desired::DesiredService;
use crate::model::InstanceId;
use crate::plan::known::Known;
use crate::plan::known::facts::Facts;
use crate::plan::known::removed::{self, RemovedInstance};
use crate::plan::rules::Safety;
use crate::plan::sequence::StepDraft;
use crate::plan::{Action, Refusal, StepKind, Wave};

/// Whether the service must be told of an instance before that starts.
pub(super) fn must_join(known: &Known<'_>, facts: &Facts<'_>) -> bool {
    let is_in_service = |other: &&Facts<'_>| other.declared.service == facts.declared.service;
    let has_removed_voter = || {
        let removed = removed::of_service(&known.input, &facts.declared.service);
        removed.iter().any(RemovedInstance::is_voting_member)
    };
    !facts.declared.joins().is_empty()
        && facts.is_down()
        && (!is_member(facts) || has_leftover_data(facts))
        && (known.instances.values().filter(is_in_service).any(has_served) || has_removed_voter())
}

/// Data without a generation is that of a removed member, unless the role adopts it.
fn has_leftover_data(facts: &Facts<'_>) -> bool {
    facts.declared.adopts.is_none()
        && facts.observed.is_some_and(|observed| observed.has_data && observed.current.is_none())
}

/// Until one instance has been seen healthy the service is still at its first start, which needs no joins.
fn has_served(facts: &Facts<'_>) -> bool {
    let is_first_trial = facts.observed.is_some_and(|observed| observed.on_trial && observed.previous.is_none());
    (facts.is_up() || is_member(facts) && !has_leftover_data(facts)) && !is_first_trial
}

/// Adds the step in which a voter joins, alone and while all others serve.
pub(super) fn add(service: &mut Service<'_, '_>, facts: &Facts<'_>) {
    service.up.insert(facts.id().clone());
    let mut roll = roll::roll(facts, service.members(), service.manner());
    if let Some(start) = roll.position(Action::is_start) {
        roll.actions.insert(start, Action::Join);
    }
    let within = facts.declared.module.ready.as_ref().map_or(READY_WITHIN, |gate| gate.within);
    roll.actions.insert(0, Action::AwaitOthers { within });
    let draft = StepDraft::new(format!("start {}", facts.id()), StepKind::Roll(roll), facts.reasons.clone());
    service.sequence.group(vec![draft.in_wave(Wave::Repair)]);
}

/// Refuses a new voter among instances that start after all have stopped: no member could be told of it.
pub(super) fn refuse_start_with_all(service: &mut Service<'_, '_>, started: &[&Facts<'_>]) {
    if let Some(new) = started.iter().find(|facts| must_join(service.known, facts)) {
        let message = format!("{} would join {} while all its instances restart", new.id(), service.declared.name);
        service.safety.refuse(Refusal::MEMBERSHIP, message, "apply the new member alone, then the other change");
    }
}

/// Refuses to raise a majority unless one voter joins, and all others are up and stay.
pub(in crate::plan) fn judge(known: &Known<'_>, safety: &mut Safety) {
    for service in known.input.platform.services.values().filter(|service| !service.module.members.joins.is_empty()) {
        judge_service(known, service, safety);
    }
}

fn judge_service(known: &Known<'_>, service: &DesiredService, safety: &mut Safety) {
    let voters = known.of_service(service).filter(|facts| facts.declared.votes);
    // A voter without data that stays down may be a member that has lost its disk.
    let (joining, members): (Vec<_>, Vec<_>) =
        voters.partition(|facts| must_join(known, facts) && is_brought_up(known, facts));
    let ids: Vec<&InstanceId> = joining.iter().map(|facts| facts.id()).collect();
    let Some(first) = ids.first() else { return };
    refuse_several(service, &ids, "join", safety);
    let name = &service.name;
    if let Some(down) = members.iter().find(|facts| !facts.is_up()) {
        let message = format!("{first} would join {name} while {} is not up, and raise the majority", down.id());
        let help = "declare the previous members, bring them up with `esapply` or `esapply start`, and make this change \
                    again; if an interrupted run has added it already: --waive membership=REASON";
        safety.refuse(Refusal::MEMBERSHIP, message, help);
    }
    if let Some(removed) = removed::of_service(&known.input, name).iter().find(|removed| removed.instance.votes) {
        let message = format!("{first} would join {name} before {} has left", removed.id());
        safety.refuse(Refusal::MEMBERSHIP, message, "apply the new member and the removal in two runs");
    }
    if let Some(id) = joining.iter().find(|facts| has_leftover_data(facts)).map(|facts| facts.id()) {
        let message = format!("{id} would join {name} with the data of a removed member");
        let help = format!(
            "unless {name} still lists that member, take its host out of the role, run `esapply --purge {id}`, and declare it again"
        );
        safety.refuse(Refusal::MEMBERSHIP, message, &help);
    }
    if members.len() == 1 {
        let message =
            format!("{name} has no majority from the join of {first} until that serves, and none if it fails");
        safety.refuse(
            Refusal::QUORUM_OUTAGE,
            message,
            "take a backup first: a second voter can't join without this risk",
        );
    }
}
