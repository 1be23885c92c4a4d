//! The journal: one file per run on every host that the run changes, with a synced line before and after each action.
//! It is written for people and for estimates: a plan follows from the state of the hosts.

use super::{Mutation, Run, StepSite};
use crate::apply::report::{ApplyOutcome, Cause, EventKind, RunEnd, StepError, StepWork};
use crate::history::JournalRecord;
use crate::host::Op;
use crate::model::HostName;
use crate::plan::ActionKind;
use futures::future::join_all;

impl StepSite<'_> {
    /// Does one action between its two records. Those about a service are on its first host.
    pub(crate) async fn recorded<T>(&self, action: ActionKind, work: impl StepWork<T>) -> Result<T, StepError> {
        self.between_records(action, Box::pin(work)).await.map_err(|trouble| trouble.during(action))
    }

    async fn between_records<T>(&self, kind: ActionKind, work: impl StepWork<T>) -> Result<T, StepError> {
        let (run, step) = (self.run, || self.step.clone());
        let unobserved = || StepError::new(Cause::Plan, format!("no host of {} was observed", self.subject));
        let host = run.hosts_of(&self.subject).pop_first().ok_or_else(unobserved)?;
        run.locks_held().await?;
        let (subject, action) = (|| self.subject.to_string(), || kind.to_string());
        let begin = JournalRecord::Begin { at: run.millis(), step: step(), subject: subject(), action: action() };
        let is_late = run.mutated(Mutation::JournalAfterEffect);
        if !is_late {
            run.write(&host, &begin).await?;
        }
        run.tell(EventKind::ActionBegan { step: step(), subject: self.subject.clone(), action: kind }).await;
        let started = tokio::time::Instant::now();
        let result = work.await;
        if is_late {
            run.write(&host, &begin).await?;
        }
        let (at, took) = (run.millis(), started.elapsed());
        let failed = result.as_ref().err().map(|trouble| trouble.why.clone());
        let millis = u64::try_from(took.as_millis()).unwrap_or(u64::MAX);
        let end = JournalRecord::End { at, step: step(), subject: subject(), action: action(), took: millis, failed };
        let written = run.write(&host, &end).await;
        // The failure of the action counts more than that of its record.
        let value = result?;
        written?;
        run.tell(EventKind::ActionEnded { step: step(), subject: self.subject.clone(), action: kind, took }).await;
        Ok(value)
    }
}

impl Run<'_> {
    /// Appends one line. The first action on a host writes the header; all others wait for it.
    pub(crate) async fn write(&self, host: &HostName, record: &JournalRecord) -> Result<(), StepError> {
        self.host_in_run(host)?.journal.get_or_try_init(|| self.open_journal(host)).await?;
        self.append(host, record).await
    }

    /// Writes the header.
    async fn open_journal(&self, host: &HostName) -> Result<(), StepError> {
        let waived = self.plan.refusals.iter();
        let waived = waived.filter_map(|refusal| Some((refusal.name.clone(), refusal.waived.clone()?))).collect();
        let header = JournalRecord::Run {
            cluster: self.plan.cluster.clone(),
            plan: *self.digest.get_or_init(|| self.plan.digest()),
            steps: self.plan.steps.len(),
            who: self.options.claim.who.clone(),
            why: self.options.claim.why.clone(),
            since: self.options.claim.since.clone(),
            waived,
        };
        self.append(host, &header).await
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
        let with_journal = self.hosts.iter().filter(|(_, host)| host.journal.initialized());
        let with_journal: Vec<&HostName> = with_journal.map(|(name, _)| name).collect();
        for hosts in with_journal.chunks(self.options.parallel.max(1)) {
            let appended = join_all(hosts.iter().map(|host| self.append(host, &record))).await;
            for (host, trouble) in hosts.iter().zip(appended).filter_map(|(host, ended)| Some((host, ended.err()?))) {
                tracing::warn!(%host, "the outcome could not be recorded: {}", trouble.why);
            }
        }
    }
}
