//! Which hosts have their turn next in a maintenance. Leaders move and data moves, so this is asked before each turn.

use super::events::EventKind;
use super::maintained_host::{MaintainedHost, MaintenanceRun};
use super::maintenance_safety::Scrutiny;
use super::roll::{Halt, InstanceRoll};
use crate::host::Question;
use crate::inventory::Verdict;
use crate::model::{Batch, HostName};
use futures::future::join_all;
use std::collections::BTreeSet;

/// Takes the hosts of the next turn from those that are left, which are sorted by name.
pub(super) async fn next_hosts<'a>(
    maintenance: &MaintenanceRun<'_>,
    left: &mut Vec<MaintainedHost<'a>>,
    is_canary: bool,
) -> Result<Vec<MaintainedHost<'a>>, Halt> {
    let (chosen, why) = choose(maintenance, left, is_canary).await?;
    let hosts: BTreeSet<HostName> = chosen.iter().map(|host| host.name().clone()).collect();
    let taken = left.extract_if(.., |host| hosts.contains(host.name())).collect();
    maintenance.run.tell(EventKind::Turn { hosts: hosts.into_iter().collect(), why }).await;
    Ok(taken)
}

async fn choose<'l, 'a>(
    maintenance: &MaintenanceRun<'_>,
    left: &'l [MaintainedHost<'a>],
    is_canary: bool,
) -> Result<(Vec<&'l MaintainedHost<'a>>, String), Halt> {
    let under_way: Vec<_> = left.iter().filter(|host| host.stage().is_under_way()).collect();
    if !under_way.is_empty() {
        return Ok((under_way, "an earlier run has begun there".to_owned()));
    }
    let platform = maintenance.run.platform;
    let batch = Some(platform.rollout.batch).filter(|batch| batch.asks_rules() && !is_canary);
    let by_zone = matches!(batch, Some(Batch::Zone { .. }));
    let most = batch.map_or(1, |batch| batch.most(platform.hosts.len()).max(1));
    let mut hosts: Vec<_> = left.iter().collect();
    hosts.sort_by_key(|host| host.host.zone.as_ref().filter(|_| by_zone));
    let groups: Vec<&[&MaintainedHost<'_>]> = if by_zone {
        hosts.chunk_by(|a, b| a.host.zone == b.host.zone).collect()
    } else {
        hosts.chunks(most).collect()
    };
    let (group, leads) = first_without_leader(maintenance, &groups).await;
    let zone = group.first().and_then(|host| host.host.zone.as_ref()).filter(|_| by_zone);
    let why = match zone {
        _ if is_canary => "the canary".to_owned(),
        Some(zone) => format!("zone {zone}"),
        None if leads => "only hosts with leaders are left".to_owned(),
        None => "by name".to_owned(),
    };
    let wanted = group.get(..most).unwrap_or(group);
    Ok(match safe_part(maintenance, wanted).await? {
        (part, None) => (part, why),
        (part, Some(objection)) => {
            let why = format!("{why}; only {} of {} hosts, because of {objection}", part.len(), wanted.len());
            (part, why)
        }
    })
}

/// The first group in which no instance leads; or else the first one, and `true`. A leader that is not known counts as none:
/// the order only saves elections.
async fn first_without_leader<'g, 'l, 'a>(
    maintenance: &MaintenanceRun<'_>,
    groups: &[&'g [&'l MaintainedHost<'a>]],
) -> (&'g [&'l MaintainedHost<'a>], bool) {
    for group in groups {
        let may_lead = rolls_of(group).into_iter().filter(|roll| !roll.instance.module.rolling.last.is_empty());
        let questions: Vec<Question> = may_lead.map(|roll| Question::GoesLast(roll.instance.id.clone())).collect();
        let verdicts = join_all(questions.iter().map(|question| maintenance.run.ask_with_retries(question))).await;
        if !verdicts.iter().any(Verdict::holds) {
            return (group, false);
        }
    }
    (groups.first().copied().unwrap_or_default(), true)
}

/// The first host and every further one that may stop with those before it, and the objection to all of them.
async fn safe_part<'l, 'a>(
    maintenance: &MaintenanceRun<'_>,
    hosts: &[&'l MaintainedHost<'a>],
) -> Result<(Vec<&'l MaintainedHost<'a>>, Option<String>), Halt> {
    let Some((first, others)) = hosts.split_first().filter(|(_, others)| !others.is_empty()) else {
        return Ok((hosts.to_vec(), None));
    };
    let mut part = vec![*first];
    // A service that still recovers from the last turn would split the next one without need.
    maintenance.await_safe(first, &rolls_of(&part), Scrutiny::Full).await?;
    let Err(objection) = maintenance.may_stop(&rolls_of(hosts), Scrutiny::Full).await else {
        return Ok((hosts.to_vec(), None));
    };
    for host in others {
        part.push(host);
        if maintenance.may_stop(&rolls_of(&part), Scrutiny::Rules).await.is_err() {
            part.pop();
        }
    }
    let is_split = part.len() < hosts.len();
    Ok((part, is_split.then_some(objection.says)))
}

fn rolls_of<'l, 'a>(hosts: &[&'l MaintainedHost<'a>]) -> Vec<&'l InstanceRoll<'a>> {
    hosts.iter().copied().flat_map(|host| &host.rolls).collect()
}
