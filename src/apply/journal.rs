//! The journal: one file per run on every host that the run changes, with a synced line before and after each action.
//! It is written for people and for estimates: a plan follows from the state of the hosts.

use super::events::EventKind;
use super::mutation::Mutation;
use super::outcome::{ApplyOutcome, RunEnd};
use super::run::Run;
use super::step_error::StepError;
use super::subject::EventSubject;
use crate::history::JournalRecord;
use crate::host::Op;
use crate::model::HostName;
use crate::plan::{ActionKind, StepId};
use futures::future::join_all;

impl Run<'_> {
    /// Does one action between its two records. `host` has the journal of this action.
    pub(crate) async fn recorded<T>(
        &self,
        host: &HostName,
        step: &StepId,
        subject: &EventSubject,
        action: ActionKind,
        work: impl Future<Output = Result<T, StepError>>,
    ) -> Result<T, StepError> {
        self.locks_held().await?;
        let begin = JournalRecord::Begin {
            at: self.millis(),
            step: step.clone(),
            subject: subject.to_string(),
            action: action.to_string(),
        };
        let is_late = self.mutated(Mutation::JournalAfterEffect);
        if !is_late {
            self.write(host, &begin).await?;
        }
        self.tell(EventKind::ActionBegan { step: step.clone(), subject: subject.clone(), action }).await;
        let started = tokio::time::Instant::now();
        let result = work.await;
        if is_late {
            self.write(host, &begin).await?;
        }
        let took = started.elapsed();
        let end = JournalRecord::End {
            at: self.millis(),
            step: step.clone(),
            subject: subject.to_string(),
            action: action.to_string(),
            took: u64::try_from(took.as_millis()).unwrap_or(u64::MAX),
            failed: result.as_ref().err().map(|trouble| trouble.why.clone()),
        };
        let written = self.write(host, &end).await;
        // The failure of the action counts more than that of its record.
        let value = result?;
        written?;
        self.tell(EventKind::ActionEnded { step: step.clone(), subject: subject.clone(), action, took }).await;
        Ok(value)
    }

    /// Appends one line. The first action on a host writes the header; all others wait for it.
    pub(super) async fn write(&self, host: &HostName, record: &JournalRecord) -> Result<(), StepError> {
        self.journal(host)?.get_or_try_init(|| self.open_journal(host)).await?;
        self.append(host, record).await
    }

    /// Writes the header.
    async fn open_journal(&self, host: &HostName) -> Result<(), StepError> {
        let waived = self.plan.refusals.iter();
        let waived = waived.filter_map(|refusal| Some((refusal.name.clone(), refusal.waived.clone()?))).collect();
        let header = JournalRecord::Run {
            cluster: self.plan.cluster.clone(),
            plan: self.plan_digest(),
            steps: self.plan.steps.len(),
            who: self.options.claim.who.clone(),
            why: self.options.claim.why.clone(),
            since: self.options.claim.since.clone(),
            waived,
        };
        self.append(host, &header).await
    }

    /// Deletes everything on a host, its journals too. From then on nothing is recorded there.
    pub(super) async fn destroy_with_journal(&self, op: &Op) -> Result<(), StepError> {
        self.operate(op).await?;
        self.state().without_journal.insert(op.host().name.clone());
        Ok(())
    }

    async fn append(&self, host: &HostName, record: &JournalRecord) -> Result<(), StepError> {
        if self.state().without_journal.contains(host) {
            return Ok(());
        }
        let line = serde_json::to_string(record).unwrap_or_default();
        let host = self.desired_host(host)?;
        self.operate(&Op::Record { host, run: self.options.run.clone(), line }).await
    }

    /// Writes the last line on every host that has a journal. On a lost host the journal stays without it.
    pub(crate) async fn close_journals(&self, outcome: &ApplyOutcome) {
        let end = match outcome.end {
            RunEnd::Done => "done",
            RunEnd::Refused { .. } => "refused",
            RunEnd::Locked { .. } => "locked",
            RunEnd::Unreachable { .. } => "unreachable",
            RunEnd::Stale { .. } => "stale",
            RunEnd::Failed { .. } => "failed",
            RunEnd::Interrupted => "interrupted",
            RunEnd::Wrong { .. } => "wrong",
        };
        let (done, steps) = (outcome.done, outcome.steps);
        let (end, exit) = (end.to_owned(), outcome.exit_code());
        let heartbeats = outcome.heartbeats.as_ref().map(|report| report.count);
        let record = JournalRecord::Outcome { at: self.millis(), end, exit, done, steps, heartbeats };
        for hosts in self.journals().chunks(self.options.parallel.max(1)) {
            let appended = join_all(hosts.iter().map(|host| self.append(host, &record))).await;
            for (host, trouble) in hosts.iter().zip(appended).filter_map(|(host, ended)| Some((host, ended.err()?))) {
                tracing::warn!(%host, "the outcome could not be recorded: {}", trouble.why);
            }
        }
    }
}
