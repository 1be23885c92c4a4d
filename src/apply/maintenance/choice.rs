//! Which hosts have their turn next in a maintenance. Leaders move and data moves, so this is asked before each turn.

use super::host::MaintainedHost;
use super::turn::MaintenanceTurn;
use crate::apply::report::Halt;
use crate::apply::roll::Scrutiny;
use crate::apply::run::EarlyEnd;
use crate::host::Question;
use crate::inventory::Verdict;
use crate::model::Batch;
use futures::future::join_all;

impl MaintenanceTurn<'_> {
    /// Those of these hosts that go next, and why.
    pub(super) async fn choose(&self, is_canary: bool) -> Result<(Self, String), Halt> {
        if !self.under_way().hosts.is_empty() {
            return Ok((self.under_way(), "an earlier run has begun there".to_owned()));
        }
        let (run, platform) = (self.site.run, self.site.run.platform);
        let batch = Some(platform.rollout.batch).filter(|batch| batch.asks_rules() && !is_canary);
        let by_zone = matches!(batch, Some(Batch::Zone { .. }));
        let most = batch.map_or(1, |batch| batch.most(platform.hosts.len()).max(1));
        let mut hosts = self.hosts.clone();
        hosts.sort_by_key(|host| host.host.zone.as_ref().filter(|_| by_zone));
        let zones = hosts.chunk_by(|a, b| a.host.zone == b.host.zone);
        let groups: Vec<_> = if by_zone { zones.collect() } else { hosts.chunks(most).collect() };
        let without_leader = run.unless_interrupted(EarlyEnd::AtInterrupt, self.first_without_leader(&groups)).await;
        let without_leader = self.site.or_halt(without_leader).await?;
        let group = groups.get(without_leader.unwrap_or(0)).copied().unwrap_or_default();
        let mut why = match group.first().and_then(|host| host.host.zone.as_ref()).filter(|_| by_zone) {
            _ if is_canary => "the canary".to_owned(),
            Some(zone) => format!("zone {zone}"),
            None if without_leader.is_none() => "only hosts with leaders are left".to_owned(),
            None => "by name".to_owned(),
        };
        let wanted = group.get(..most).unwrap_or(group);
        let (part, objection) = self.with(wanted).safe_part().await?;
        if let Some(Verdict { says, .. }) = objection.filter(|_| part.hosts.len() < wanted.len()) {
            why = format!("{why}; only {} of {} hosts, because of {says}", part.hosts.len(), wanted.len());
        }
        Ok((part, why))
    }

    /// The place of the first group in which no instance leads. A leader that is not known counts as none: the order only
    /// saves elections.
    async fn first_without_leader(&self, groups: &[&[&MaintainedHost<'_>]]) -> Option<usize> {
        for (place, group) in groups.iter().enumerate() {
            let instances = group.iter().flat_map(|host| &host.rolls).map(|roll| &roll.instance);
            let may_lead = instances.filter(|instance| !instance.module.rolling.last.is_empty());
            let questions: Vec<_> = may_lead.map(|instance| Question::GoesLast(instance.id.clone())).collect();
            let verdicts = join_all(questions.iter().map(|question| self.site.run.ask_with_retries(question))).await;
            if !verdicts.iter().any(Verdict::holds) {
                return Some(place);
            }
        }
        None
    }

    /// The first host and every further one that may stop with those before it, and the objection to all of them.
    async fn safe_part(self) -> Result<(Self, Option<Verdict>), Halt> {
        let [first, _, ..] = self.hosts[..] else { return Ok((self, None)) };
        let mut part = self.with(&[first]);
        // A service that still recovers from the last turn would split the next one without need.
        part.wave().await_safe().await?;
        let added = self.site.run.unless_interrupted(EarlyEnd::AtInterrupt, async {
            let objection = self.wave().may_stop(Scrutiny::Full).await.err()?;
            for host in self.hosts.iter().skip(1) {
                part.hosts.push(host);
                if part.wave().may_stop(Scrutiny::Rules).await.is_err() {
                    part.hosts.pop();
                }
            }
            Some(objection)
        });
        let objection = self.site.or_halt(added.await).await?;
        Ok((if objection.is_some() { part } else { self }, objection))
    }
}
