//! The last gate of a run: the hosts whose heartbeats have arrived during it must still get them through. It finds what no
//! canary could show, such as a mistake in the files of a later instance.

use super::flow_wait::{ARRIVE, AwaitedHeartbeats, HeartbeatDemand};
use super::flow_watch::FlowWatch;
use super::gate::Wait;
use super::roll::Halt;
use super::run::Run;
use super::step_error::StepError;
use super::subject::EventSubject;
use crate::inventory::WrittenHeartbeat;
use crate::model::HostName;
use crate::plan::{ActionKind, Step};

impl Run<'_> {
    /// Waits for new heartbeats after the last step, unless a canary has seen them since the last change.
    pub(super) async fn prove_flow(&self) -> Result<(), Halt> {
        let Some(watch) = self.flow_watch().filter(FlowWatch::needs_proof) else { return Ok(()) };
        let Some(step) = self.plan.steps.iter().rfind(|step| step.may_disturb_flow()) else { return Ok(()) };
        let subject = EventSubject::Service(watch.flow.service.name.clone());
        let arrived = tokio::select! {
            biased;
            () = self.cancel.requested() => return Err(Halt::Halted),
            arrived = watch.await_new_heartbeats(step, &subject) => arrived,
        };
        let Err(trouble) = arrived else { return Ok(()) };
        let mut halt = self.halt(step, &subject, Some(ActionKind::AwaitHeartbeats), None, trouble).await;
        if let Halt::Failed(report) = &mut halt {
            "all steps are done, and nothing was rolled back".clone_into(&mut report.then);
            "esplan status    # shows the hosts; correct cluster.kdl, or run esapply rollback"
                .clone_into(&mut report.next);
        }
        Err(halt)
    }
}

impl FlowWatch<'_> {
    fn needs_proof(&self) -> bool {
        if self.is_waived() || self.run.plan.has_stops() {
            return false;
        }
        let flow = &self.run.state().flow;
        let has_worsened =
            flow.working.len() < flow.have_worked.len() || (flow.is_partial && !flow.was_partial_before());
        !flow.have_worked.is_empty() && (has_worsened || !flow.changed.is_empty())
    }

    async fn await_new_heartbeats(&self, step: &Step, subject: &EventSubject) -> Result<(), StepError> {
        let hosts: Vec<HostName> = self.run.state().flow.have_worked.iter().cloned().collect();
        let takes_any = self.run.state().flow.was_partial_before();
        let next = |(host, last): (HostName, WrittenHeartbeat)| {
            (host, AwaitedHeartbeats::up_to_next(last.number + 1, &last, !takes_any))
        };
        let by_host = self.read_writing(&hosts, subject).await.into_iter().map(next).collect();
        let mut demand = HeartbeatDemand { by_host, takes_any };
        if !takes_any {
            self.add_bursts(&mut demand).await;
        }
        let wait = Wait::new(&step.id, subject.clone(), ARRIVE, self.flow.within);
        self.insist_on(&wait, &demand, "at the end of the run").await.map(drop)
    }
}
