//! Holds: the record that an instance is kept stopped or rolled back, and the wait for the instances that remain.

use super::InstanceRoll;
use crate::apply::report::{EventSubject, FailureReport, NOTHING_ELSE, StepError};
use crate::apply::run::{EarlyEnd, Mutation, Unmet, Wait};
use crate::host::Op;
use crate::inventory::{Hold, HoldKind, Verdict};
use crate::model::Digest;
use crate::plan::Action;
use std::time::Duration;

/// The reason of a rollback hold that a stop had replaced.
const ROLLED_BACK_BEFORE: &str = "it was rolled back before it was stopped";

impl InstanceRoll<'_> {
    /// Records that the instance is held. After a rollback: from which content generation to which.
    pub(super) async fn hold(&self, what: HoldKind, from: Option<Digest>, to: Option<Digest>) -> Result<(), StepError> {
        if self.run.mutated(Mutation::HoldForgotten) {
            return Ok(());
        }
        if self.run.maintenance.is_some() {
            return self.write_hold(Some(self.hold_for_maintenance(what, from, to))).await;
        }
        // The end of a maintenance would release its own hold.
        let existing = self.existing_hold().filter(|held| !held.is_for_maintenance());
        if existing.as_ref().is_some_and(|held| (held.what, held.from, held.to) == (what, from, to)) {
            // The existing record keeps its author and reason.
            return Ok(());
        }
        let (claim, failed) = (&self.run.options.claim, self.has_failed_with(from));
        let why = if existing.is_some_and(|held| held.what == HoldKind::Stopped && held.what != what) {
            ROLLED_BACK_BEFORE.to_owned()
        } else {
            self.run.options.why.clone().unwrap_or_else(|| claim.why.clone())
        };
        self.write_hold(Some(Hold { by: claim.who.clone(), why, what, from, to, failed })).await
    }

    /// The hold for the maintenance of its host, or the hold of its rollback that it gets back.
    fn hold_for_maintenance(&self, what: HoldKind, from: Option<Digest>, to: Option<Digest>) -> Hold {
        let (by, failed) = (self.run.options.claim.who.clone(), self.has_failed_with(from));
        match (what, self.existing_hold()) {
            (HoldKind::Stopped, _) => Hold { by, why: Hold::FOR_MAINTENANCE.to_owned(), what, from, to, failed },
            (HoldKind::RolledBack, Some(earlier)) if earlier.what == what => earlier,
            (HoldKind::RolledBack, _) => Hold { by, why: ROLLED_BACK_BEFORE.to_owned(), what, from, to, failed },
        }
    }

    /// Removes the hold of a rollback after a switch to any other generation than the held one. The hold of a stopped
    /// instance is removed by an action of its own.
    pub(super) async fn release_rollback(&self, switched_to: Digest) -> Result<(), StepError> {
        let rolled_back = self.existing_hold().filter(|held| held.what == HoldKind::RolledBack);
        if rolled_back.is_none_or(|held| held.to == Some(switched_to)) {
            return Ok(());
        }
        self.write_hold(None).await
    }

    /// Waits until all other instances serve, after this one was stopped on purpose. The service need not be healthy:
    /// one that wants all its copies in sync never is while an instance is kept down.
    pub(super) async fn await_others(&self, within: Duration) -> Result<(), StepError> {
        if self.run.mutated(Mutation::OthersIgnored) {
            return Ok(());
        }
        let subject = EventSubject::Service(self.roll.service.clone());
        let wait = Wait::new(&self.step.id, subject, "serving with the remaining instances", within);
        self.run.wait_for(&Wait { ends: EarlyEnd::AtInterrupt, ..wait }, async || self.others_serve().await).await
    }

    async fn others_serve(&self) -> Result<(), Unmet> {
        for other in self.roll.members.iter().filter(|other| **other != self.roll.instance) {
            let verdict = self.run.ask(&self.run.serves_running_version(other)).await;
            self.run.require(Verdict { says: format!("{other}: {}", verdict.says), ..verdict })?;
        }
        Ok(())
    }

    /// Changes the report of a failure that came after the hold of a stop was written: the instance is held by then.
    pub(super) fn report_hold(&self, failed: &Action, report: &mut FailureReport) {
        let hold = self.roll.position(Action::holds_stopped);
        let failed_at = self.roll.actions.iter().position(|action| action == failed);
        if hold.zip(failed_at).is_none_or(|(hold, failed_at)| hold >= failed_at) {
            return;
        }
        let id = &self.roll.instance;
        let (now, next) = if failed.is_stop() {
            ("is held, and may still run", "starts it again; or repeat the stop")
        } else {
            ("is stopped and held", "starts it again if the service needs it")
        };
        report.then = format!("{id} {now}; {NOTHING_ELSE}");
        report.next = format!("esapply start {id}    # {next}");
    }

    /// Whether the existing hold records that this generation has failed.
    fn has_failed_with(&self, generation: Option<Digest>) -> bool {
        self.existing_hold().is_some_and(|held| held.failed && held.from == generation)
    }

    pub(super) async fn write_hold(&self, held: Option<Hold>) -> Result<(), StepError> {
        let (host, instance) = self.operands();
        self.run.operate(&Op::Hold { host, instance, held }).await
    }

    /// The hold that the instance had when the plan was made.
    pub(crate) fn existing_hold(&self) -> Option<Hold> {
        self.run.inventory.instance(&self.instance.id)?.held.clone()
    }
}
