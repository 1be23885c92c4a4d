//! The last gate of a run: the hosts whose heartbeats have arrived during it must still get them through. It finds what no
//! canary could show, such as a mistake in the files of a later instance.

use super::failure_report::ALL_DONE;
use super::flow_wait::{AwaitedHeartbeats, HeartbeatDemand};
use super::flow_watch::FlowWatch;
use super::roll::Halt;
use super::run::Run;
use super::step_error::StepError;
use super::wait::Wait;
use crate::inventory::WrittenHeartbeat;
use crate::model::HostName;
use crate::plan::ActionKind;

impl Run<'_> {
    /// Waits for new heartbeats after the last step, unless a canary has seen them since the last change.
    pub(super) async fn prove_flow(&self) -> Result<(), Halt> {
        let Some(watch) = self.flow_watch().filter(FlowWatch::needs_proof) else { return Ok(()) };
        let Some(step) = self.plan.steps.iter().rfind(|step| step.may_disturb_flow()) else { return Ok(()) };
        let wait = watch.wait(&step.id, watch.subject());
        let Err(trouble) = watch.await_new_heartbeats(&wait).await else { return Ok(()) };
        let trouble = watch.explained(trouble, &wait, "at the end of the run");
        let is_slow = trouble.is_slow();
        let mut halt = self.halt(step, &wait.subject, Some(ActionKind::AwaitHeartbeats), None, trouble).await;
        if let Halt::Failed(report) = &mut halt {
            ALL_DONE.clone_into(&mut report.then);
            let advice = if is_slow {
                "whether lines arrive"
            } else {
                "the hosts; correct cluster.kdl, or run esapply rollback"
            };
            report.next = format!("esplan status    # shows {advice}");
        }
        Err(halt)
    }
}

impl FlowWatch<'_> {
    fn needs_proof(&self) -> bool {
        if self.run.plan.heartbeats.as_ref().is_none_or(|gates| !gates.at_end) {
            return false;
        }
        let flow = &self.run.state().flow;
        let has_worsened = flow.working.len() < flow.expected.len() || (flow.is_partial && !flow.was_partial_before());
        !flow.expected.is_empty() && (has_worsened || !flow.changed.is_empty())
    }

    async fn await_new_heartbeats(&self, wait: &Wait<'_>) -> Result<(), StepError> {
        let hosts: Vec<HostName> = self.run.state().flow.expected.iter().cloned().collect();
        let takes_any = self.run.state().flow.was_partial_before();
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
