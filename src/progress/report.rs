//! A run as a test report: the run itself, each host and each gate is a case.

use super::lines;
use crate::apply::{ApplyOutcome, Event, EventKind, EventSubject, FailureReport, HeartbeatReport, RunEnd};
use crate::model::HostName;
use crate::plan::ActionKind;
use crate::render::cases::{Case, CaseResult, report};
use crate::render::heartbeat_count;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Collects the cases from the events of a run.
#[derive(Debug, Default)]
pub struct RunReport {
    hosts: Vec<HostName>,
    /// Hosts on which steps have ended, with the sum of their times.
    done: BTreeMap<HostName, Duration>,
    gates: Vec<Case>,
    failed: BTreeSet<HostName>,
    outcome: Option<ApplyOutcome>,
    took: Duration,
}

impl RunReport {
    /// Updates the report.
    pub(super) fn see(&mut self, event: &Event) {
        self.took = event.at;
        match &event.what {
            // After a new plan the report begins again.
            EventKind::Began { hosts, .. } => *self = Self { hosts: hosts.clone(), ..Self::default() },
            EventKind::ActionEnded { subject, action, took, .. } => {
                if let Some(gate) = gate(*action) {
                    self.passed(format!("{subject} {gate}"), *took);
                }
            }
            EventKind::StepEnded { step, subject, took } => match subject {
                EventSubject::Service(_) | EventSubject::Network {} => self.passed(step.0.clone(), *took),
                EventSubject::Host(host) => *self.done.entry(host.clone()).or_default() += *took,
                EventSubject::Instance(id) => *self.done.entry(id.host.clone()).or_default() += *took,
            },
            EventKind::Failed { bundle, .. } => self.failed(bundle),
            EventKind::Ended { outcome } => self.outcome = Some((**outcome).clone()),
            _ => {}
        }
    }

    fn passed(&mut self, name: String, took: Duration) {
        self.gates.push(Case { took, ..Case::new(name, CaseResult::Passed) });
    }

    fn failed(&mut self, bundle: &FailureReport) {
        let what = bundle.action.map_or(bundle.step.0.as_str(), |action| gate(action).unwrap_or(action.name()));
        let lines = lines::failure(bundle, "").join("\n");
        let (kind, message, help) = ("failed".to_owned(), bundle.why.clone(), bundle.next.clone());
        let verdict = CaseResult::Failed { kind, message, help };
        self.gates.push(Case { output: lines, ..Case::new(format!("{} {what}", bundle.subject), verdict) });
        match &bundle.subject {
            EventSubject::Host(host) => _ = self.failed.insert(host.clone()),
            EventSubject::Instance(id) => _ = self.failed.insert(id.host.clone()),
            EventSubject::Service(_) | EventSubject::Network {} => {}
        }
    }

    /// The report as JUnit XML; `None` when no run has ended.
    pub fn junit(&self, cluster: &str) -> Option<String> {
        let outcome = self.outcome.as_ref()?;
        let outcome_lines = lines::outcome(outcome);
        let first = outcome_lines.iter().find(|line| !line.is_empty()).cloned().unwrap_or_default();
        let completed = outcome.end == RunEnd::Done;
        let host = |host: &HostName| {
            let verdict = if self.failed.contains(host) {
                let (kind, message) = ("failed".to_owned(), first.clone());
                CaseResult::Failed { kind, message, help: String::new() }
            } else if completed || self.done.contains_key(host) {
                CaseResult::Passed
            } else {
                CaseResult::Skipped("nothing was done on this host before the run ended".to_owned())
            };
            let took = self.done.get(host).copied().unwrap_or_default();
            Case { took, ..Case::new(host.to_string(), verdict) }
        };
        let verdict = if completed {
            CaseResult::Passed
        } else {
            let (kind, message) = (format!("exit code {}", outcome.exit_code()), first.clone());
            CaseResult::Failed { kind, message, help: String::new() }
        };
        let run =
            Case { output: outcome_lines.join("\n"), took: self.took, ..Case::new("the run".to_owned(), verdict) };
        let hosts = self.hosts.iter().map(host).collect();
        let run = std::iter::once(run).chain(outcome.heartbeats.as_ref().map(heartbeats)).collect();
        let suites = [("run", run), ("hosts", hosts), ("gates", self.gates.clone())];
        Some(report(&format!("{cluster}: {first}"), cluster, &suites))
    }
}

/// The heartbeats of a run as a case. It fails unless all are known to have arrived.
fn heartbeats(report: &HeartbeatReport) -> Case {
    let verdict = if report.count.missing == Some(0) {
        CaseResult::Passed
    } else {
        let (kind, message) = ("missing".to_owned(), heartbeat_count(&report.count));
        CaseResult::Failed { kind, message, help: "esplan status".to_owned() }
    };
    Case { output: lines::heartbeats(report).join("\n"), ..Case::new("heartbeats".to_owned(), verdict) }
}

/// The gate of an action; `None` for other actions.
const fn gate(action: ActionKind) -> Option<&'static str> {
    match action {
        ActionKind::AwaitReady => Some("ready"),
        ActionKind::AwaitHealthy => Some("healthy"),
        ActionKind::Soak => Some("stays healthy"),
        ActionKind::AwaitHeartbeats => Some("heartbeats arrive"),
        _ => None,
    }
}

#[cfg(test)]
mod tests;
