//! What rollouts of large services need of the simulator: watches on processes, hanging processes, and a count of requests.

use super::SimCluster;
use super::faults::GenerationFault;
use crate::host::{ProcessWatch, Question};
use crate::model::{InstanceId, ProbeOn, ServiceName};
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::Instant;

/// Longer than any run.
const FOR_EVER: Duration = Duration::from_hours(365 * 24);

/// A watch on one process.
struct SimWatch {
    cluster: SimCluster,
    instance: InstanceId,
    pid: u32,
}

impl ProcessWatch for SimWatch {
    fn is_running(&self) -> bool {
        self.cluster.lasting_process(&self.instance) == Some(self.pid)
    }
}

impl SimCluster {
    /// The process of an instance goes on running, and answers nothing.
    pub fn hang(&self, instance: &InstanceId) {
        self.by_hand(&instance.host, |machine| {
            let process = machine.instances.get_mut(instance.role.as_str()).and_then(|one| one.process.as_mut());
            if let Some(process) = process {
                // It is like one that never finishes its start.
                process.started = Instant::now() + FOR_EVER;
            }
        });
    }

    /// How many requests instances have got: probes, looks at their processes, and watches.
    pub fn requests(&self) -> usize {
        self.requests.load(Ordering::Relaxed)
    }

    pub(super) fn count_requests(&self, count: usize) {
        self.requests.fetch_add(count, Ordering::Relaxed);
    }

    /// Counts the requests of a question. A gate sends each of its probes to one member, or to each; `converged` counts like
    /// `healthy`.
    pub(super) fn count_question(&self, question: &Question) {
        self.count_requests(match question {
            Question::Service { service, members, .. } => self.requests_of_gate(service, members.len(), members.len()),
            Question::HealthySample { service, members, asked, .. } => {
                self.requests_of_gate(service, members.len(), asked.len())
            }
            _ => 1,
        });
    }

    fn requests_of_gate(&self, service: &ServiceName, members: usize, asked: usize) -> usize {
        let world = self.world();
        let Some(member) = world.members.values().find(|member| member.service == *service) else { return 0 };
        let (module, _) = &member.software;
        let requests = |on| match on {
            ProbeOn::Each => asked,
            ProbeOn::All | ProbeOn::Leader => members,
            _ => 1,
        };
        module.healthy.as_ref().map_or(asked, |gate| gate.probes.iter().map(|probe| requests(probe.on)).sum())
    }

    pub(super) fn watch(&self, instance: &InstanceId) -> Option<Box<dyn ProcessWatch>> {
        self.count_requests(1);
        let pid = self.lasting_process(instance)?;
        Some(Box::new(SimWatch { cluster: self.clone(), instance: instance.clone(), pid }))
    }

    /// The id of the instance's process, unless that has ended, keeps ending, or is on a lost host.
    fn lasting_process(&self, instance: &InstanceId) -> Option<u32> {
        let world = self.world();
        let process = world.process(instance).filter(|_| !world.is_unreachable(&instance.host))?;
        let has_ended = process.ends.is_some_and(|end| end <= Instant::now())
            || matches!(world.bad(&process), Some(GenerationFault::GivesUp | GenerationFault::CrashLoop));
        (!has_ended).then_some(process.pid)
    }
}
