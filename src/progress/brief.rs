//! The short form of a run: a line for each instance or wave, and for a long wait a line at growing intervals.

use super::failure_digest::digest;
use super::lines::{self, about, short};
use super::parts::{RunPart, RunParts};
use super::reminder::Reminder;
use crate::apply::{ApplyOutcome, Event, EventKind, EventSubject, FailureReport, RunEnd};
use crate::inventory::printable;
use crate::model::InstanceId;
use crate::plan::{ActionKind, Plan, StepId};
use crate::render::{count, instances};
use std::collections::BTreeMap;
use std::time::Duration;

/// Longest reason in the line of a failure, in characters. The report at the end has all of it.
const REASON: usize = 160;

/// Chooses and folds the lines of one plan's run.
#[derive(Debug)]
pub struct BriefLines {
    parts: RunParts,
    /// The instances that each step has picked last.
    batches: BTreeMap<StepId, PickedBatch>,
    /// By the part or the step that waits, and the gate.
    waits: BTreeMap<(Result<usize, StepId>, String), Reminder>,
    /// The reminder of the staging, while that goes on.
    staging: Option<Reminder>,
    /// What has failed, by the reason without the name of the host.
    failures: BTreeMap<String, Vec<EventSubject>>,
}

/// Instances that a step changes at the same time.
#[derive(Debug)]
struct PickedBatch {
    instances: Vec<InstanceId>,
    remark: String,
    began: Duration,
    /// The end of their last action so far.
    ended: Option<Duration>,
}

impl BriefLines {
    /// For a run of this plan.
    pub fn new(plan: &Plan) -> Self {
        let (batches, waits, failures) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
        Self { parts: RunParts::of(plan), batches, waits, staging: None, failures }
    }

    /// The lines of an event; most events have none.
    pub(super) fn lines(&mut self, event: &Event) -> Vec<String> {
        let at = event.at;
        match &event.what {
            EventKind::StepBegan { step, .. } => {
                if self.parts.begin(step, at).is_some_and(RunPart::is_staging) {
                    self.staging.get_or_insert_with(|| Reminder::new(at));
                }
                Vec::new()
            }
            EventKind::StepEnded { step, .. } if self.parts.index(step).is_some() => self.step_ended(step, at),
            EventKind::Picked { step, instance, .. } => self.picked(step, std::slice::from_ref(instance), "", at),
            EventKind::Wave { step, zone, instances, .. } => {
                let zone = zone.as_ref().map_or_default(|zone| format!(", zone {zone}"));
                self.picked(step, instances, &zone, at)
            }
            EventKind::ActionEnded { action: ActionKind::Command | ActionKind::Reboot, .. } => lines::lines(event),
            EventKind::ActionEnded { step, subject, .. } => {
                if let (Some(batch), EventSubject::Instance(_)) = (self.batches.get_mut(step), subject) {
                    batch.ended = Some(at);
                }
                Vec::new()
            }
            EventKind::Waiting { step, what, says, waited, .. } => {
                let key = (self.parts.index(step).ok_or_else(|| step.clone()), what.clone());
                // The steps of a large part begin in batches, and share their reminder.
                let of_part = self.parts.get(step).filter(|part| part.steps > 1).and_then(|part| part.began);
                let began = of_part.unwrap_or(at.saturating_sub(*waited));
                let reminder = self.waits.entry(key).or_insert_with(|| Reminder::new(began));
                if reminder.is_due_for(began, at, says) { lines::lines(event) } else { Vec::new() }
            }
            EventKind::Failed { bundle, .. } => self.failed(bundle, at),
            EventKind::Ended { outcome } => self.ended(outcome),
            _ => lines::lines(event),
        }
    }

    /// A line if the staging has gone on for long. It has no waits that would tell.
    pub(super) fn tick(&mut self, at: Duration) -> Option<String> {
        self.staging.as_mut()?.is_due(at).then_some(())?;
        let RunPart { subject, steps, done, .. } = self.parts.staging()?;
        Some(about(at, subject, &format!("staging goes on, {done} of {} done", count(*steps, "step"))))
    }

    fn step_ended(&mut self, step: &StepId, at: Duration) -> Vec<String> {
        let of_batch = self.end_batch(step, at);
        let Some(part) = self.parts.end(step) else { return of_batch };
        if part.is_staging() {
            self.staging = None;
        }
        of_batch.into_iter().chain(part.line(at)).collect()
    }

    /// A step picks again only after its last batch has got through.
    fn picked(&mut self, step: &StepId, picked: &[InstanceId], remark: &str, at: Duration) -> Vec<String> {
        let has_acted = self.batches.get(step).is_some_and(|batch| batch.ended.is_some());
        let lines = if has_acted { self.end_batch(step, at) } else { Vec::new() };
        let new = || PickedBatch { instances: Vec::new(), remark: remark.to_owned(), began: at, ended: None };
        self.batches.entry(step.clone()).or_insert_with(new).instances.extend_from_slice(picked);
        lines
    }

    fn end_batch(&mut self, step: &StepId, at: Duration) -> Vec<String> {
        let (Some(batch), Some(part)) = (self.batches.remove(step), self.parts.get(step)) else { return Vec::new() };
        let took = short(batch.ended.unwrap_or(at).saturating_sub(batch.began));
        vec![about(at, &instances(&batch.instances), &format!("{} in {took}{}", part.deed, batch.remark))]
    }

    /// The same failure on further hosts is named at the end.
    fn failed(&mut self, report: &FailureReport, at: Duration) -> Vec<String> {
        let host = match &report.subject {
            EventSubject::Host(host) | EventSubject::Instance(InstanceId { host, .. }) => Some(host.as_str()),
            EventSubject::Service(_) | EventSubject::Network {} => None,
        };
        let reason = host.map_or_else(|| report.why.clone(), |host| report.why.replace(host, ""));
        let subjects = self.failures.entry(reason).or_default();
        subjects.push(report.subject.clone());
        self.staging = None;
        let line = about(at, &report.subject, &format!("FAILED: {}", printable(&report.why, REASON)));
        if subjects.len() == 1 { vec![line] } else { Vec::new() }
    }

    fn ended(&self, outcome: &ApplyOutcome) -> Vec<String> {
        let mut outcome = outcome.clone();
        outcome.heartbeats.take_if(|report| report.count.sent == 0 && report.notes.is_empty());
        if let RunEnd::Failed { bundle } = &mut outcome.end {
            **bundle = digest(bundle);
        }
        let repeated = self.failures.values().filter(|subjects| subjects.len() > 1);
        let repeated = repeated.map(|subjects| format!("the same failure: {}", names(subjects)));
        repeated.chain(lines::outcome(&outcome)).collect()
    }
}

fn names(subjects: &[EventSubject]) -> String {
    let (mut hosts, mut ids, mut others) = (Vec::new(), Vec::new(), Vec::new());
    for subject in subjects {
        match subject {
            EventSubject::Host(host) => hosts.push(host),
            EventSubject::Instance(id) => ids.push(id),
            other => others.push(other.to_string()),
        }
    }
    let names = [crate::render::hosts(hosts), instances(ids)].into_iter().chain(others);
    names.filter(|name| !name.is_empty()).collect::<Vec<_>>().join(", ")
}
