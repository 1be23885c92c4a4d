//! A plan as a test report: each host, service, gate and refusal is a case. A host without differences has passed, one
//! with differences and every gate are skipped, a host that could not be observed is an error, a refusal is a failure.

use super::cases::{Case, CaseResult, report};
use super::change_line::{self, ChangeLine};
use super::fold;
use super::headline::headline;
use super::shown_plan::ShownPlan;
use super::words::{count, duration};
use crate::diff::Change;
use crate::inventory::{Hold, printable};
use crate::model::{HostName, InstanceId};
use crate::plan::{Action, GateKind, Plan, Refusal, Step, StepKind, Warning};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::time::Duration;

/// Longest message of a case, in characters.
const LONGEST: usize = 400;

/// Longest list of differences of a case, in lines.
const LINES: usize = 60;

/// The plan as JUnit XML.
pub(super) fn junit(shown: &ShownPlan<'_>) -> String {
    let plan = shown.plan;
    let services = services(plan).into_iter().chain(failed_changes(shown)).collect();
    let suites = [("hosts", hosts(shown)), ("services", services), ("gates", gates(plan)), ("rules", rules(plan))];
    report(&headline(plan), plan.cluster.as_str(), &suites)
}

/// Each host with its differences.
fn hosts(shown: &ShownPlan<'_>) -> Vec<Case> {
    let mut lines: BTreeMap<&HostName, Vec<String>> = BTreeMap::new();
    let mut unseen: BTreeMap<&HostName, &str> = BTreeMap::new();
    let no_diffs = BTreeMap::new();
    for change in &shown.plan.changes {
        match (change, change.host()) {
            (Change::Unobserved { host, why }, _) => _ = unseen.insert(host, why),
            (Change::NotHealthy { .. } | Change::Setting { instance: None, .. }, _) | (_, None) => {}
            (_, Some(host)) => {
                let instance = change.instance().map_or_else(String::new, |id| format!("{id}: "));
                let ChangeLine { sign, text, .. } = change_line::change_line(change, &no_diffs);
                lines.entry(host).or_default().push(format!("{instance}{sign} {text}"));
            }
        }
    }
    let refused = shown.plan.standing_refusals().any(|refusal| refusal.name.as_str() == Refusal::UNOBSERVED);
    let case = |host: &HostName| {
        let lines = lines.get(host).map_or(&[][..], Vec::as_slice);
        let verdict = match unseen.get(host) {
            Some(why) if refused => CaseResult::Error(format!("not observed: {}", printable(why, LONGEST))),
            // The plan was made without it, or the refusal is waived.
            Some(why) => {
                CaseResult::Skipped(format!("not observed, which this plan allows: {}", printable(why, LONGEST)))
            }
            None if lines.is_empty() => CaseResult::Passed,
            None => CaseResult::Skipped(count(lines.len(), "difference")),
        };
        Case { output: first(lines), ..Case::new(host.to_string(), verdict) }
    };
    shown.platform.hosts.keys().map(case).collect()
}

/// The first lines, and how many more there are.
fn first(lines: &[String]) -> String {
    let mut output = String::new();
    for line in lines.iter().take(LINES) {
        _ = writeln!(output, "{line}");
    }
    if let Some(rest) = lines.len().checked_sub(LINES).filter(|rest| *rest > 0) {
        _ = writeln!(output, "... {}", count(rest, "more line"));
    }
    output
}

/// Services that are not healthy, and their settings that differ.
fn services(plan: &Plan) -> Vec<Case> {
    let case = |change: &Change| match change {
        Change::NotHealthy { service, says } => {
            let (kind, message) = ("not-healthy".to_owned(), printable(says, LONGEST));
            let verdict = CaseResult::Failed { kind, message, help: String::new() };
            Some(Case::new(format!("{service} is healthy"), verdict))
        }
        Change::Setting { service, instance: None, setting, observed, repair } => {
            let text = |value: &serde_json::Value| printable(&value.to_string(), LONGEST);
            let verdict = CaseResult::Skipped(format!("{} -> {}", text(observed), text(repair)));
            Some(Case::new(format!("{setting} of {service}"), verdict))
        }
        Change::Overridden(found) if found.instance.is_none() => {
            let name = format!("{} of {}", printable(&found.key, LONGEST), found.service);
            Some(Case::new(name, CaseResult::Skipped(change_line::override_line(found))))
        }
        _ => None,
    };
    plan.changes.iter().filter_map(case).collect()
}

/// Each role whose declared change is held because it failed.
fn failed_changes(shown: &ShownPlan<'_>) -> Vec<Case> {
    let case = |(instance, hold): (&InstanceId, &Hold)| {
        let (message, help) = (hold.failure(instance), Hold::help_after_failure([instance]));
        let verdict = CaseResult::Failed { kind: Warning::FAILED_CHANGE.to_owned(), message, help };
        Case::new(format!("{} is as declared", instance.role), verdict)
    };
    shown.report.failed_changes.iter().map(case).collect()
}

/// Each gate that the plan would wait for.
fn gates(plan: &Plan) -> Vec<Case> {
    let (mut cases, mut names_so_far) = (Vec::new(), BTreeSet::new());
    let mut add = |name: String, within: Duration| {
        let verdict = CaseResult::Skipped(format!("waits at most {} when the plan is applied", duration(within)));
        // The canary and the rest of a role may have the same candidates.
        if names_so_far.insert(name.clone()) {
            cases.push(Case::new(name, verdict));
        }
    };
    for step in &plan.steps {
        if let StepKind::Gate { service, gate, within, .. } = &step.kind {
            let what = match gate {
                GateKind::Healthy => "healthy",
                GateKind::Converged => "in its final state",
            };
            let phase = step.phase.as_ref().map_or_default(|phase| format!(" ({phase})"));
            add(format!("{service} is {what}{phase}"), *within);
        }
        if let StepKind::Before { service, rules, within, .. } = &step.kind {
            for rule in rules {
                add(format!("{service}: {rule}"), *within);
            }
        }
        for (what, within) in awaited(step) {
            let names: BTreeSet<&InstanceId> = step.kind.rolls().iter().map(|roll| &roll.instance).collect();
            let phase = step.phase.as_ref().map_or_default(|phase| format!(" ({phase})"));
            add(format!("{} {what}{phase}", fold::instances(names)), within);
        }
    }
    cases
}

/// The gates of a step that changes instances.
fn awaited(step: &Step) -> Vec<(&'static str, Duration)> {
    let actions = step.kind.rolls().first().map_or(&[][..], |roll| roll.actions.as_slice());
    let gate = |action: &Action| match action {
        Action::AwaitReady { within } => Some(("ready", *within)),
        Action::AwaitHealthy { within } => Some(("healthy", *within)),
        Action::Soak { for_ } if !for_.is_zero() => Some(("stays healthy", *for_)),
        _ => None,
    };
    actions.iter().filter_map(gate).collect()
}

/// Each refusal, and what the plan deletes.
fn rules(plan: &Plan) -> Vec<Case> {
    let case = |refusal: &Refusal| {
        let message = printable(&refusal.message_with_place(), LONGEST);
        let verdict = match &refusal.waived {
            Some(why) => CaseResult::Skipped(format!("waived: {}", printable(why, LONGEST))),
            None => CaseResult::Failed {
                kind: refusal.name.to_string(),
                message: message.clone(),
                help: refusal.help.clone(),
            },
        };
        let output = if refusal.waived.is_some() { format!("{message}\n") } else { String::new() };
        let name = format!("{}: {}", refusal.name, printable(&refusal.message, 100));
        Case { output, ..Case::new(name, verdict) }
    };
    let deletion = |sentence| Case::new(format!("point of no return: {sentence}"), CaseResult::Skipped(sentence));
    plan.refusals.iter().map(case).chain(super::deletions::of_plan(plan).into_iter().map(deletion)).collect()
}
