//! Voters join or leave a service. During the change some members have the old list and some the new one, and the two
//! groups must never each count as a majority.

use super::Service;
use super::removal::judge_quorum;
use super::roll::{RollOptions, prepare_stop, start_process, stop_process};
use crate::desired::{About, DesiredService, Instance};
use crate::model::InstanceId;
use crate::plan::known::Known;
use crate::plan::known::facts::{ChangeLevel, Facts, InstanceState};
use crate::plan::known::majority_settings;
use crate::plan::known::removed::{self, RemovedInstance};
use crate::plan::rules::Safety;
use crate::plan::sequence::StepDraft;
use crate::plan::{Action, Reason, Refusal, Roll, StepKind, Wave};

/// Refuses changes of members that could split a service. This also holds for commands and `--canary-only`: they remove
/// nothing, but start instances with the new list.
pub(in crate::plan) fn judge(known: &Known<'_>, safety: &mut Safety) {
    for service in known.input.platform.services.values() {
        refuse_second_service(known, service, safety);
        let voters: Vec<&Facts<'_>> = known.of_service(service).filter(|facts| facts.declared.votes).collect();
        if majority_settings::has_any(&known.input, service) && !service.module.by_file {
            refuse_lone_election(known, service, &voters, safety);
        }
        if !service.module.by_file || known.of_service(service).all(|facts| facts.running().is_none()) {
            continue;
        }
        let (joining, leaving) = (joining(known, &voters), leaving(known, service));
        refuse_several(service, &joining, "join", safety);
        refuse_several(service, &leaving, "leave", safety);
        if joining.len() < 2 && leaving.len() < 2 {
            refuse_second_majority(known, service, &voters, safety);
        }
    }
}

/// Refuses a first start while a former voter has the service's data: the new voters would form an empty service. Where
/// voters are told of each other they get no first start, and `joins.rs` judges the change.
fn refuse_second_service(known: &Known<'_>, service: &DesiredService, safety: &mut Safety) {
    let voters: Vec<&Facts<'_>> = known.of_service(service).filter(|facts| facts.declared.votes).collect();
    let gets_first_start = service.module.members.joins.is_empty()
        && voters.iter().copied().all(has_never_run)
        && voters.iter().any(|facts| is_brought_up(known, facts));
    if !gets_first_start {
        return;
    }
    let name = &service.name;
    let removed = removed::of_service(&known.input, name);
    let removed_voter = removed.iter().find(|removed| removed.is_voting_member()).map(|removed| removed.instance);
    let former_voter = || known.of_service(service).find(|facts| has_voted(facts)).map(|facts| facts.declared);
    let Some(old) = removed_voter.or_else(former_voter) else { return };
    let message = format!("no voter of {name} stays, so the new ones would start without the data of {}", old.id);
    let mut help =
        "move one voter at a time: declare a new one beside the old ones and apply, then take an old one out"
            .to_owned();
    if removed_voter.is_some() && voters.iter().any(|facts| facts.id().host == old.id.host) {
        help = format!("if the role was only renamed, declare it as `{}` again; otherwise {help}", as_declared(old));
    }
    safety.refuse(Refusal::MEMBERSHIP, message, &help);
}

/// Whether an instance has data, and a generation in which it votes that is not the declared one.
fn has_voted(facts: &Facts<'_>) -> bool {
    let about = facts.observed.and_then(|observed| About::parse(observed.about.as_deref()?));
    is_member(facts) && about.is_some_and(|about| about.votes)
}

/// The role of an instance as in `cluster.kdl`: `opensearch "hot"`.
fn as_declared(instance: &Instance) -> String {
    let module = &instance.module;
    // With `continues`, the names on hosts begin with that of the other module.
    let mut prefixes = std::iter::once(&module.name).chain(&module.continues);
    let label = prefixes.find_map(|prefix| instance.id.role.as_str().strip_prefix(&format!("{prefix}-")));
    label.map_or_else(|| module.name.to_string(), |label| format!("{} \"{label}\"", module.name))
}

/// Whether the host of an instance was observed, and has neither a process nor data of it.
pub(super) fn has_never_run(facts: &Facts<'_>) -> bool {
    facts.state != InstanceState::Unseen && facts.running().is_none() && !is_member(facts)
}

/// An instance that never ran does not count as a member yet.
pub(super) fn is_member(facts: &Facts<'_>) -> bool {
    facts.observed.is_some_and(|observed| observed.has_data)
}

/// Whether an instance does not serve now, and the plan brings it up.
pub(super) fn is_brought_up(known: &Known<'_>, facts: &Facts<'_>) -> bool {
    !facts.is_up() && !facts.needs_nothing() && known.selects(facts)
}

/// The new voters that the plan starts.
fn joining<'f>(known: &Known<'_>, voters: &[&'f Facts<'_>]) -> Vec<&'f InstanceId> {
    // Without members there is no quorum yet that could split.
    if !voters.iter().copied().any(is_member) {
        return Vec::new();
    }
    let new_voters = voters.iter().copied().filter(|facts| facts.is_down() && !is_member(facts));
    new_voters.filter(|facts| is_brought_up(known, facts)).map(Facts::id).collect()
}

/// The running voters that the plan removes.
fn leaving<'a>(known: &Known<'a>, service: &'a DesiredService) -> Vec<&'a InstanceId> {
    if !removed::removes_instances(&known.input) {
        return Vec::new();
    }
    let removed = removed::selected(&known.input, service);
    removed.iter().filter(|removed| removed.instance.votes && removed.runs()).map(RemovedInstance::id).collect()
}

pub(super) fn refuse_several(service: &DesiredService, voters: &[&InstanceId], verb: &str, safety: &mut Safety) {
    let [first, _, ..] = voters else { return };
    let ids: Vec<String> = voters.iter().map(ToString::to_string).collect();
    let (ids, name) = (ids.join(", "), &service.name);
    let message = format!("{ids} would {verb} {name} at the same time; its members can only change one at a time");
    let help = format!("declare and apply the change of {first} alone, then the next one");
    safety.refuse(Refusal::MEMBERSHIP, message, &help);
}

/// Voters with a majority setting look for a leader among the declared ones, and until they find one, their files give the
/// majority. So while removed voters have a leader, a declared one must serve whenever another starts.
fn refuse_lone_election(known: &Known<'_>, service: &DesiredService, voters: &[&Facts<'_>], safety: &mut Safety) {
    if !voters.iter().any(|facts| facts.is_up()) {
        refuse_second_majority(known, service, voters, safety);
    } else if let [only] = voters
        && known.selects(only)
        && only.level >= ChangeLevel::Restart
    {
        refuse_restart_of_only_voter(known, service, only.id(), safety);
    }
}

fn refuse_restart_of_only_voter(known: &Known<'_>, service: &DesiredService, only: &InstanceId, safety: &mut Safety) {
    let removed = removed::running(&known.input, &service.name).into_iter().filter(|instance| instance.votes);
    let removed: Vec<String> = removed.map(|instance| instance.id.to_string()).collect();
    // A single removed voter has no majority during that restart.
    let [first, _, ..] = removed.as_slice() else { return };
    let (name, removed) = (&service.name, removed.join(", "));
    let message = format!("{only} could elect itself leader of {name} at its restart, beside the leader of {removed}");
    let help = format!("declare {first} again and apply; then take it out, too");
    safety.refuse(Refusal::MEMBERSHIP, message, &help);
}

/// Refuses to bring up a majority of the new list while a removed voter still serves in a majority of the old one.
fn refuse_second_majority(known: &Known<'_>, service: &DesiredService, voters: &[&Facts<'_>], safety: &mut Safety) {
    let removed = removed::of_service(&known.input, &service.name);
    let Some(serving) = removed.iter().find(|removed| removed.instance.votes && removed.is_up()) else { return };
    let starts_a_voter = voters.iter().any(|facts| is_brought_up(known, facts));
    // A voter that runs without serving may be waiting for others with the new list.
    let electors = voters.iter().filter(|facts| is_brought_up(known, facts) || facts.runs_unready());
    let electors: Vec<String> = electors.map(|facts| facts.id().to_string()).collect();
    if !starts_a_voter || !voters.iter().copied().any(is_member) || electors.len() * 2 <= voters.len() {
        return;
    }
    let (electors, name, serving) = (electors.join(", "), &service.name, serving.id());
    let message = format!(
        "{electors} could elect a second leader of {name} with the new list of members, while {serving} serves with \
         the old one"
    );
    let help = "declare the previous members and run `esapply`, which repairs them; then make this change again";
    safety.refuse(Refusal::MEMBERSHIP, message, help);
}

/// Restarts a removed voter if it is the leader, before the other members get a list without it: they would not follow
/// it then.
pub(in crate::plan) fn hand_over_leadership(service: &mut Service<'_, '_>) {
    let (known, declared) = (service.known, service.declared);
    let module = &declared.module;
    let has_listed_leader = module.by_file && !module.rolling.last.is_empty();
    if !removed::removes_instances(&known.input) || !has_listed_leader || service.up.len() < 2 {
        return;
    }
    // A member that an interrupted run left down must not block the plan that starts it. The removed voter rarely leads
    // then; if it does, the safety check of the run counts that member as down.
    let repaired = service.instances().filter(|facts| is_member(facts) && is_brought_up(known, facts));
    let up_or_repaired = service.up.iter().chain(repaired.map(Facts::id)).cloned().collect();
    let removed = removed::selected(&known.input, declared);
    for removed in removed.iter().filter(|removed| removed.instance.votes && removed.is_up()) {
        judge_quorum(&known.input, declared, removed, &up_or_repaired, service.safety);
        let mut actions = vec![Action::IfLeads];
        prepare_stop(module, &mut actions);
        actions.push(stop_process(removed.instance, removed.running()));
        start_process(module, RollOptions::default(), &mut actions);
        let (instance, members) = (removed.id().clone(), service.members());
        let roll = Roll { instance, service: declared.name.clone(), actions, members, rollback: None };
        let draft = StepDraft::new(format!("hand over {}", removed.id()), StepKind::Roll(roll), vec![Reason::Leads]);
        service.sequence.group(vec![draft.in_wave(Wave::Leave)]);
    }
}
