//! The last gate of a run: the hosts whose heartbeats have arrived during it must still get them through. It finds what no
//! canary could show, such as a mistake in the files of a later instance.

use super::FlowWatch;
use super::wait::{AwaitedHeartbeats, HeartbeatDemand};
use crate::apply::report::{ALL_DONE, Cause, Halt, StepError};
use crate::apply::run::Wait;
use crate::inventory::WrittenHeartbeat;
use crate::model::HostName;
use crate::plan::ActionKind;

impl FlowWatch<'_> {
    /// Waits for new heartbeats after the last step, unless a canary has seen them since the last change.
    pub(crate) async fn prove(&self) -> Result<(), Halt> {
        let withheld = self.state().withheld.take();
        if let Some((step, why)) = withheld {
            let waiver = self.flow.service.module.heartbeats_waiver();
            let trouble = StepError::new(Cause::Gate, format!("{why} (to write it anyway: --waive {waiver}=REASON)"));
            let halt = self.run.site(&step, self.subject()).halt(&trouble).await;
            return Err(halt.amended(|report| "the other steps are done".clone_into(&mut report.then)));
        }
        let last_change = self.run.plan.steps.iter().rfind(|step| step.may_disturb_flow());
        let Some(step) = last_change.filter(|_| self.needs_proof()) else { return Ok(()) };
        let wait = self.wait(&step.id, self.subject());
        let Err(trouble) = self.await_new_heartbeats(&wait).await else { return Ok(()) };
        let trouble = self.explained(trouble, &wait, "at the end of the run").during(ActionKind::AwaitHeartbeats);
        let correct = "the hosts; correct cluster.kdl, or run esapply rollback";
        let advice = if trouble.is_slow() { "whether lines arrive" } else { correct };
        Err(self.run.site(&step.id, self.subject()).halt(&trouble).await.amended(|report| {
            ALL_DONE.clone_into(&mut report.then);
            report.next = format!("esplan status    # shows {advice}");
        }))
    }

    fn needs_proof(&self) -> bool {
        if self.run.plan.heartbeats.as_ref().is_none_or(|gates| !gates.at_end) {
            return false;
        }
        let flow = self.state();
        let has_worsened = flow.working.len() < flow.expected.len() || (flow.is_partial && !flow.was_partial_before());
        !flow.expected.is_empty() && (has_worsened || !flow.changed.is_empty())
    }

    async fn await_new_heartbeats(&self, wait: &Wait<'_>) -> Result<(), StepError> {
        let hosts: Vec<HostName> = self.state().expected.iter().cloned().collect();
        let takes_any = self.state().was_partial_before();
        let next = |(host, last): (HostName, WrittenHeartbeat)| {
            (host, AwaitedHeartbeats::up_to_next(last.number + 1, &last, !takes_any))
        };
        let by_host = self.read_writing(wait, &hosts).await?.into_iter().map(next).collect();
        let mut demand = HeartbeatDemand { by_host, takes_any };
        if !takes_any {
            self.add_bursts(wait, &mut demand).await?;
        }
        self.insist_on(wait, demand).await
    }
}
