//! Collects what is known about a failure at once, so that an operator sees the reason without a login on the host.

use super::log_cause::first_errors;
use super::{Run, StepSite};
use crate::apply::report::{Cause, FailureReport, NOTHING_ELSE, StepError};
use crate::host::{FailureKind, ProcessState};
use crate::inventory::{NetworkFault, printable};
use crate::model::InstanceId;
use crate::plan::ActionKind;
use std::time::Duration;
use tokio::time::timeout;

/// How many lines of each log are shown.
const LINES: usize = 20;

/// The longest line that is shown.
const WIDTH: usize = 500;

impl StepSite<'_> {
    /// Collects what is known now. It never fails and takes 30 s at most: missing facts are left out.
    pub(super) async fn collect_report(&self, trouble: &StepError) -> FailureReport {
        let limit = Duration::from_secs(10);
        let (mut life, mut errors, mut log) = (None, Vec::new(), Vec::new());
        if let Some(instance) = self.instance
            && let Some(host) = self.run.connections.host(&instance.id.host)
        {
            let look = async { tokio::join!(host.process_state(instance), host.tail(instance, LINES)) };
            let search = first_errors(&*host, instance, self.run.started.elapsed());
            let (looked, found) = tokio::join!(timeout(limit, look), timeout(limit, search));
            errors = found.unwrap_or_default();
            if let Ok((state, lines)) = looked {
                life = state.ok().map(|life| process_state(&life));
                log = lines.unwrap_or_default();
            }
        }
        let network = self.faults_of_network(trouble).await;
        FailureReport {
            step: self.step.clone(),
            subject: self.subject.clone(),
            action: trouble.action,
            why: printable(&trouble.why, WIDTH),
            network,
            answer: trouble.answer.as_ref().map(|answer| printable(answer, WIDTH)),
            life,
            errors: errors.iter().map(|line| printable(line, WIDTH)).collect(),
            log: log.into_iter().take(LINES * 4).map(|line| printable(&line, WIDTH)).collect(),
            then: NOTHING_ELSE.to_owned(),
            next: next_after(self.run, trouble),
        }
    }

    async fn faults_of_network(&self, trouble: &StepError) -> Vec<NetworkFault> {
        let may_be_network = match &trouble.cause {
            Cause::Network(faults) => return faults.clone(),
            Cause::Gate | Cause::Unsafe | Cause::Leader => true,
            // A process that can't reach its peers may end so quickly that no gate is asked.
            Cause::Host(FailureKind::Stop) => trouble.action == Some(ActionKind::Start),
            _ => false,
        };
        if !may_be_network {
            return Vec::new();
        }
        Box::pin(self.run.closed_paths_behind(&self.subject, trouble.action)).await
    }
}

fn process_state(life: &ProcessState) -> String {
    match life {
        ProcessState::Running { pid, .. } => format!("runs, pid {pid}"),
        ProcessState::Down { gave_up: true, why } => format!("down, the supervisor gave up: {}", printable(why, WIDTH)),
        ProcessState::Down { gave_up: false, why } => format!("down: {}", printable(why, WIDTH)),
    }
}

fn next_after(run: &Run<'_>, trouble: &StepError) -> String {
    let goes_on = |command: &str| format!("{command}    # goes on where this run stopped");
    if let Some(maintenance) = run.maintenance {
        let abandon = "esapply maintain --abandon    # again; `esapply stop` keeps an instance that can't start";
        return maintenance.request.work.as_ref().map_or_else(|| abandon.to_owned(), |work| goes_on(&work.words()));
    }
    if let Some(purge_data) = run.plan.destroys() {
        return goes_on(if purge_data { "esapply destroy --purge-data" } else { "esapply destroy" });
    }
    match trouble.limit() {
        Some(limit) if trouble.is_slow() => format!("esapply          # it may only be slow: first raise {limit}"),
        Some(limit) => format!("{}; if it is only slow, raise {limit}", next_command(&trouble.cause)),
        None => next_command(&trouble.cause).to_owned(),
    }
}

/// The next command after a rollback. Another limit changes no generation, so it does not end the hold.
pub(crate) fn next_after_rollback(trouble: &StepError, id: &InstanceId) -> String {
    let correct = "esplan --diff full    # correct cluster.kdl, then run esapply again";
    match trouble.limit() {
        Some(limit) if trouble.is_slow() => {
            format!("esapply release {id} && esapply    # it may only be slow: first raise {limit}")
        }
        Some(limit) => format!("{correct}; if it is only slow, raise {limit}, and run esapply release {id} first"),
        None => correct.to_owned(),
    }
}

const fn next_command(cause: &Cause) -> &'static str {
    match cause {
        Cause::Gate => "esplan status    # shows what is wrong; correct cluster.kdl, then run esapply again",
        Cause::Unsafe | Cause::Leader => "esplan status    # wait until the service is healthy, then run esapply again",
        Cause::Host(FailureKind::Stuck) => {
            "esplan status    # wait until the process has ended, then run esapply again; `limits stop=` in its role gives it more time"
        }
        Cause::Host(FailureKind::Unreachable) | Cause::LockLost => {
            "esplan           # when the host is back, or with --without HOST"
        }
        Cause::Host(_) | Cause::Setting => "esplan           # shows what is left to do; esapply does it",
        Cause::Module => "esapply          # correct the module first",
        Cause::Network(_) => {
            "esapply          # when that is mended; `--waive network=REASON` goes on without the check"
        }
        Cause::Signing => "esapply          # when the CA signs what cluster.kdl declares",
        Cause::Stale(_) | Cause::Plan | Cause::Halted => "esplan           # makes a new plan",
    }
}
