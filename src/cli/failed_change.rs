//! A run does not end with 0 while a declared change is held because it failed. The executor knows only the steps of the
//! plan, so the command corrects its outcome.

use super::error::CliError;
use super::exit::Exit;
use crate::apply::{ApplyOutcome, Event, EventKind, EventSubject, FailureReport, RunEnd};
use crate::inventory::Hold;
use crate::plan::{PlanReport, StepId, Warning};
use tokio::sync::mpsc;

/// The error of a run without steps.
pub(super) fn error(report: &PlanReport) -> Option<CliError> {
    failure(report).map(|failure| CliError::with_help(failure.why, failure.next).exiting(Exit::Unhealthy))
}

/// Runs the executor, and corrects the outcome that it returns and the one in its last event.
pub(super) async fn correcting(
    report: &PlanReport,
    shown: mpsc::Sender<Event>,
    execute: impl AsyncFnOnce(mpsc::Sender<Event>) -> ApplyOutcome,
) -> ApplyOutcome {
    let Some(failure) = failure(report) else { return execute(shown).await };
    let correct = |outcome: &mut ApplyOutcome| {
        if outcome.end == RunEnd::Done {
            outcome.end = RunEnd::Failed { bundle: Box::new(failure.clone()) };
        }
    };
    let (sender, mut events) = mpsc::channel::<Event>(shown.max_capacity());
    let forward = async {
        while let Some(mut event) = events.recv().await {
            if let EventKind::Ended { outcome } = &mut event.what {
                correct(outcome);
            }
            // A reader that is gone must not stop a rollout.
            _ = shown.send(event).await;
        }
    };
    let (mut outcome, ()) = tokio::join!(execute(sender), forward);
    correct(&mut outcome);
    outcome
}

fn failure(report: &PlanReport) -> Option<FailureReport> {
    let holds = &report.failed_changes;
    let first = holds.keys().next()?;
    let failures: Vec<String> = holds.iter().map(|(instance, hold)| hold.failure(instance)).collect();
    Some(FailureReport {
        step: StepId(Warning::FAILED_CHANGE.to_owned()),
        subject: EventSubject::Instance(first.clone()),
        action: None,
        why: failures.join("; "),
        network: Vec::new(),
        answer: None,
        life: None,
        errors: Vec::new(),
        log: Vec::new(),
        then: "this run did all of its steps, and did not try that change again".to_owned(),
        next: Hold::help_after_failure(holds.keys()),
    })
}

#[cfg(test)]
mod tests {
    use super::{Exit, error};
    use crate::inventory::{Hold, HoldKind};
    use crate::model::Digest;
    use crate::plan::tests::world::{converged, example_roles, id, of, platform_of};
    use crate::plan::{PlanInput, PlanOptions, Request, Target, plan};

    #[test]
    fn only_a_failure_of_the_declared_generation_fails_a_plain_run_of_its_role() {
        let platform = platform_of(&example_roles());
        let fails = |hold: &Hold, options: &PlanOptions| {
            let mut inventory = converged(&platform);
            of(&mut inventory, "coord@node1").held = Some(hold.clone());
            let (_, report) = plan(&PlanInput { platform: &platform, inventory: &inventory, options });
            error(&report).is_some_and(|error| error.exit() == Exit::Unhealthy)
        };
        let from = Some(platform.declared[&id("coord@node1")].content_generation);
        let hold =
            Hold { by: String::new(), why: String::new(), what: HoldKind::RolledBack, from, to: None, failed: true };
        let all = PlanOptions::default();
        let only = |one| PlanOptions { only: [Target::Instance(id(one))].into(), ..PlanOptions::default() };
        assert!(fails(&hold, &all) && fails(&hold, &only("coord@node2")));
        assert!(fails(&Hold { what: HoldKind::Stopped, ..hold.clone() }, &all));
        assert!(!fails(&Hold { failed: false, ..hold.clone() }, &all));
        assert!(!fails(&Hold { from: Some(Digest::of(b"corrected since")), ..hold.clone() }, &all));
        assert!(!fails(&hold, &only("view@node1")));
        assert!(!fails(&hold, &PlanOptions { request: Some(Request::Restart { since: 0 }), ..all }));
    }
}
