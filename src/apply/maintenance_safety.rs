//! Whether all instances of some hosts may stop now. Those of one service are judged as a set.

use super::maintained_host::{MaintainedHost, MaintenanceRun};
use super::roll::{Halt, InstanceRoll};
use super::step_error::Cause;
use super::stop_judge::{AFTER_HOOKS, StopJudge, health_limit};
use super::stop_limits::{StopObjection, StopPurpose};
use super::wait::Wait;
use crate::desired::Instance;
use crate::host::AwaitedWork;
use crate::inventory::Verdict;
use crate::model::{InstanceId, ServiceName};
use crate::plan::{ActionKind, Refusal};
use futures::future::join_all;
use std::collections::{BTreeMap, BTreeSet};

/// How much is asked of a service.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Scrutiny {
    /// Its health, its rules, its budget and its quorum.
    Full,
    /// All but its health, which was just seen.
    Rules,
}

impl MaintenanceRun<'_> {
    /// Waits until the instances may stop together. The wait is an action of this host.
    pub(super) async fn await_safe(
        &self,
        host: &MaintainedHost<'_>,
        rolls: &[&InstanceRoll<'_>],
        scrutiny: Scrutiny,
    ) -> Result<(), Halt> {
        let Some(slowest) = rolls.iter().max_by_key(|roll| health_limit(&roll.instance)) else { return Ok(()) };
        let within = if scrutiny == Scrutiny::Full { health_limit(&slowest.instance) } else { AFTER_HOOKS };
        let services: BTreeSet<&ServiceName> = rolls.iter().map(|roll| &roll.instance.service).collect();
        let work = services.into_iter().cloned().map(AwaitedWork::Recovery).collect();
        let wait = Wait { work, ..Wait::new(&host.step, host.subject(), "safe to stop", within) };
        let check = async || Ok(self.may_stop(rolls, scrutiny).await?);
        let safe = async { self.run.wait_for(&wait, check).await.map_err(|trouble| trouble.gate_as(Cause::Unsafe)) };
        host.recorded(ActionKind::CheckSafe, safe).await
    }

    /// Judges once. The error names the first service that objects.
    pub(super) async fn may_stop(&self, rolls: &[&InstanceRoll<'_>], scrutiny: Scrutiny) -> Result<(), Verdict> {
        let mut by_service: BTreeMap<&ServiceName, Vec<&InstanceRoll<'_>>> = BTreeMap::new();
        for roll in rolls {
            by_service.entry(&roll.instance.service).or_default().push(roll);
        }
        let judged = by_service.iter().map(|(service, rolls)| async move {
            let judged = self.service_may_stop(rolls, scrutiny).await.map_err(StopObjection::into_verdict);
            judged.map_err(|verdict| Verdict { says: format!("{service}: {}", verdict.says), ..verdict })
        });
        join_all(judged).await.into_iter().collect()
    }

    async fn service_may_stop(&self, rolls: &[&InstanceRoll<'_>], scrutiny: Scrutiny) -> Result<(), StopObjection> {
        let run = self.run;
        let instances: Vec<&Instance> = rolls.iter().map(|roll| &*roll.instance).collect();
        let members: BTreeSet<&InstanceId> = rolls.iter().flat_map(|roll| roll.roll.members.iter()).collect();
        let members: Vec<InstanceId> = members.into_iter().cloned().collect();
        let is_waived = instances.iter().any(|instance| run.waives_health(&instance.service));
        let members = (scrutiny == Scrutiny::Full && !is_waived).then_some(members.as_slice());
        let on_one_host = instances.windows(2).all(|pair| matches!(pair, [a, b] if a.id.host == b.id.host));
        let judge = StopJudge { purpose: StopPurpose::Care, ..StopJudge::new(run, members) };
        if !on_one_host || instances.iter().any(|instance| !self.plan.judged_alone.contains(&instance.id)) {
            return judge.judge(&instances).await;
        }
        // Nothing can judge these as a set, which the operator has waived. Their votes still count together.
        if run.ask_serving(&instances).await.iter().all(|serves| run.counts_as_broken(serves)) {
            return Ok(());
        }
        for instance in &instances {
            judge.judge(&[instance]).await?;
        }
        let Some(first) = instances.first().filter(|_| !run.plan.waives(Refusal::QUORUM)) else { return Ok(()) };
        let mut others = run.others_of_service(first);
        others.retain(|other| other.id.host != first.id.host);
        let quorum = run.check_quorum(&instances, &others, &run.down(&others).await);
        quorum.map_err(|says| StopObjection::NotNow(Verdict::no(says)))
    }
}
