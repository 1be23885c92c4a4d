//! The platform's description: the files that it is made from, which the hosts carry. The last one also tells
//! whether a plan would undo what another operator has applied since, and which hosts were deleted from the file.

use super::provide;
use crate::desired::{DescriptionRecord, DesiredHost};
use crate::model::{HostName, InstanceId};
use crate::plan::rules::Safety;
use crate::plan::sequence::StepDraft;
use crate::plan::{CommitOrder, PlanInput, Reason, Refusal, StepKind, Warning};
use std::collections::{BTreeMap, BTreeSet};

/// Compares the files with those that were applied last.
pub(in crate::plan) fn judge(input: &PlanInput<'_>, safety: &mut Safety) {
    refuse_outdated(input, safety);
    warn_of_undeclared_hosts(input, safety);
}

/// Names the hosts that had roles at the last apply, and that the file lacks. No plan observes or changes them.
pub(in crate::plan) fn warn_of_undeclared_hosts(input: &PlanInput<'_>, safety: &mut Safety) {
    let Some(applied) = input.inventory.last_applied() else { return };
    let mut hosts_by_roles: BTreeMap<Vec<&str>, Vec<String>> = BTreeMap::new();
    for (host, roles) in applied.roles_by_host() {
        if !input.platform.hosts.contains_key(&host) {
            hosts_by_roles.entry(roles).or_default().push(host.to_string());
        }
    }
    for (roles, hosts) in hosts_by_roles {
        let (subject, verb, pronoun) = if hosts.len() == 1 { ("it", "is", "it") } else { ("they", "are", "them") };
        let (hosts, roles) = (hosts.join(", "), roles.join(", "));
        let message = format!(
            "{hosts} {verb} no longer declared, and may still run {roles}; unless {subject} {verb} lost, keep \
             {pronoun} in `hosts` without roles for one run of esapply"
        );
        safety.warn(Warning::UNDECLARED_HOST, message);
    }
}

/// The declared hosts that had roles at the last apply and have none now, with those roles. It lacks the hosts of `--without`.
pub(in crate::plan) fn former_hosts<'a>(input: &PlanInput<'a>) -> BTreeMap<HostName, Vec<&'a str>> {
    let mut hosts = input.inventory.last_applied().map_or_default(DescriptionRecord::roles_by_host);
    let is_idle = |host: &HostName| input.platform.hosts.get(host).is_some_and(|host| host.idle);
    hosts.retain(|host, _| is_idle(host) && !input.options.without.contains(host));
    hosts
}

/// Whether `--only` or `--canary-only` may leave an instance on a former host. The hosts then keep their description, so that
/// later plans still have to observe that host. `moved` has the instances that the plan removes.
pub(in crate::plan) fn leaves_former_host(input: &PlanInput<'_>, moved: &BTreeSet<InstanceId>) -> bool {
    let stays = |id: &InstanceId| !moved.contains(id) && input.instance(id).is_some_and(|seen| seen.current.is_some());
    let may_keep_instance = |host: &HostName| {
        input.host(host).is_none() || input.platform.removed.keys().any(|id| id.host == *host && stays(id))
    };
    let is_partial = !input.options.only.is_empty() || input.options.canary_only;
    is_partial && former_hosts(input).keys().any(may_keep_instance)
}

/// Whether the hosts get the description with their staged files, so that they have it after a failed run. That holds until
/// a platform has come up. Later the description is written last: after a failure the hosts keep the files that have worked,
/// and the next plan is compared with these.
pub(in crate::plan) fn is_staged(input: &PlanInput<'_>) -> bool {
    let Some(applied) = input.inventory.last_applied() else { return true };
    let described = applied.roles_by_host();
    let has_never_worked = |id: &InstanceId| {
        let is_described = described.get(&id.host).is_some_and(|roles| roles.contains(&id.role.as_str()));
        // A host without the description is a replacement, and tells nothing about the first run.
        let carries_it = input.host(&id.host).is_some_and(|host| host.description.is_some());
        let has_worked = input
            .instance(id)
            .is_some_and(|seen| seen.current.is_some() && (!seen.on_trial || seen.previous.is_some()));
        is_described && carries_it && !has_worked
    };
    let keeps_roles = |host: &HostName| input.platform.hosts.get(host).is_some_and(|host| !host.idle);
    input.platform.declared.keys().any(has_never_worked) && described.keys().all(keeps_roles)
}

/// Refuses files that would undo a newer apply. A command that changes nothing declared goes on.
fn refuse_outdated(input: &PlanInput<'_>, safety: &mut Safety) {
    let Some(declared) = input.platform.description.as_ref().filter(|_| input.options.request.is_none()) else {
        return;
    };
    let Some(applied) = input.inventory.last_applied() else { return };
    let declared = &declared.record;
    // An operator who edits a folder back to what it was does so on purpose.
    let from_elsewhere = (&applied.by, &applied.from) != (&declared.by, &declared.from);
    let is_older = match input.options.commits {
        CommitOrder::Older => true,
        CommitOrder::Newer => false,
        CommitOrder::Unknown => from_elsewhere && applied.had_before(declared.meaning),
    };
    if applied.meaning == declared.meaning || !is_older {
        return;
    }
    let message =
        format!("these files are older than those that {}; this plan would undo their changes", told(applied));
    let help = "get the newer files from version control, or from a host: esplan recover HOST --out DIR";
    safety.refuse(Refusal::OUTDATED, message, help);
}

/// `ops@laptop applied at 2026-01-31T12:00:00Z (commit 0123456789ab)`.
fn told(applied: &DescriptionRecord) -> String {
    let commit =
        applied.commit.as_ref().and_then(|commit| commit.get(..12)).map(|commit| format!(" (commit {commit})"));
    format!("{} applied at {}{}", applied.by, applied.at, commit.unwrap_or_default())
}

/// Writes the description to all hosts when one of them lacks it, or when another operator applies the same files: then all
/// carry the same bytes, and know who applied last. It comes after the steps in `before`, which may prepare new hosts.
/// The same step removes it from a host that is declared to have none.
pub(in crate::plan) fn write<'a>(input: &PlanInput<'_>, before: &'a [StepDraft]) -> Vec<StepDraft> {
    let Some(declared) = input.platform.description.as_ref() else {
        return Vec::new();
    };
    let prepares = |draft: &'a StepDraft| match &draft.kind {
        StepKind::Prepare { host, .. } => Some(host),
        _ => None,
    };
    let new: BTreeSet<&HostName> = before.iter().filter_map(prepares).collect();
    let is_prepared =
        |host: &HostName| new.contains(host) || input.host(host).is_some_and(|observed| observed.prepared);
    let hosts = input.platform.hosts.values().filter(|host| !host.idle && provide::may(input, &host.name));
    let hosts = hosts.filter(|host| is_prepared(&host.name));
    let (mut carriers, others): (Vec<&DesiredHost>, Vec<&DesiredHost>) =
        hosts.partition(|host| host.carries_description);
    let carried = |host: &HostName| input.host(host).and_then(|observed| observed.description.as_ref());
    let lacks_it = |host: &&DesiredHost| {
        carried(&host.name).is_none_or(|record| {
            let is_own = (&record.by, &record.from) == (&declared.record.by, &declared.record.from);
            // Such a record confirms no removed instance. A plain run right after the update prepares every host.
            let is_of_earlier_release = !record.has_services_of(&declared.record);
            // Neither the operator's name nor the release alone makes a plan.
            record.meaning != declared.record.meaning
                || (!before.is_empty() && !is_own)
                || (!new.is_empty() && is_of_earlier_release)
        })
    };
    if !carriers.iter().any(lacks_it) {
        carriers.clear();
    }
    let step = |host: &DesiredHost| {
        let missing = Reason::Missing(vec!["the platform's description".to_owned()]);
        let reason = if host.carries_description { missing } else { Reason::Undeclared };
        StepDraft::new(format!("describe {}", host.name), StepKind::Describe { host: host.name.clone() }, vec![reason])
    };
    let unwanted = others.into_iter().filter(|host| carried(&host.name).is_some());
    unwanted.chain(carriers).map(step).collect()
}

#[cfg(test)]
mod tests;
