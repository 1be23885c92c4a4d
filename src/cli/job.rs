//! `esapply run`: runs one job of a role, on one host. It locks hosts like an apply, and runs only while the services
//! that the job works on are healthy and no interrupted rollout has left them changed.

use super::claim::{claim, run_name};
use super::error::CliError;
use super::exit::Exit;
use super::flags::{CommonFlags, duration, since};
use super::host_locks::{HostLocker, hosts_of};
use super::job_choice::find;
use super::job_rounds::JobRounds;
use super::signals::cancel_on_signals;
use super::terminal::Terminal;
use super::world::LiveConnections;
use super::{load, observe, planning};
use crate::apply::Cancel;
use crate::desired::{DesiredHost, DesiredJob, Platform};
use crate::history::JournalRecord;
use crate::host::{Claim, Connections as _, FailureKind, Host, HostError, JobEnd, Op, Question};
use crate::inventory::{HostObservation, Inventory, SoftwareObservation, printable, visible};
use crate::model::{HostName, InstanceId, ServiceName};
use crate::plan::{GateKind, StepId};
use clap::Args;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use tokio::time::{Instant, sleep};

/// Longest message of a host or service, in characters.
const MESSAGE: usize = 400;
/// How often an unhealthy service is probed: a single bad answer must not cancel the work of a night.
const HEALTH_PROBES: usize = 5;
/// Pause between two such probes.
const PROBE_PAUSE: Duration = Duration::from_secs(1);

/// Flags of `esapply run`.
#[derive(Debug, Clone, Args)]
pub struct JobFlags {
    /// A job, or ROLE/JOB where several roles have a job of that name.
    #[arg(value_name = "JOB")]
    pub name: String,
    /// Run it on this host of its role; by default on the first one.
    #[arg(long, value_name = "HOST")]
    pub on: Option<String>,
    /// For a job such as replay: begin this long ago or at this time, e.g. 2h, 2026-01-31T18:00:00Z.
    #[arg(long, value_name = "WHEN", value_parser = since)]
    pub since: Option<SystemTime>,
    /// Only show what the job would do.
    #[arg(long)]
    pub dry_run: bool,
    /// Run without confirmation.
    #[arg(long, short = 'y')]
    pub yes: bool,
    /// Wait this long for a host that another run has locked, e.g. 10m. For a scheduled job it is always at least 10m.
    #[arg(long, value_name = "DURATION", value_parser = duration, default_value = "0s")]
    pub lock_timeout: Duration,
}

/// Finds the job, asks for confirmation, and runs it.
pub(crate) async fn run(common: &CommonFlags, flags: &JobFlags, terminal: &Terminal) -> Result<Exit, CliError> {
    let (platform, _) = load::declared(common, None).await?;
    let (job, substitutes) = find(&platform, &flags.name, flags.on.as_deref())?;
    if flags.dry_run && job.dry_run.is_empty() && job.repeats.is_none() {
        return Err(CliError::new(format!("{job} can't show what it would do: its module has no `dry-run` for it")));
    }
    check_since(job, flags.since)?;
    if !flags.dry_run && !flags.yes {
        confirm(job, terminal)?;
    }
    let connections = planning::connect(common, &platform)?;
    let cancel = Cancel::new();
    let listener = tokio::spawn(cancel_on_signals(cancel.clone()));
    let mut job_run = JobRun { platform: &platform, connections: &connections, job, flags, cancel };
    let mut result = job_run.run(terminal).await;
    for substitute in substitutes {
        if result.as_ref().is_err_and(|error| error.exit() == Exit::Unobserved) {
            terminal
                .complain(&format!("{} can't be reached; the job runs from {}\n", job_run.job.host, substitute.host));
            job_run.job = substitute;
            result = job_run.run(terminal).await;
        }
    }
    listener.abort();
    result
}

fn check_since(job: &DesiredJob, since: Option<SystemTime>) -> Result<(), CliError> {
    let (message, help) = match since {
        None if job.needs_since => (format!("{job} needs a time"), "add --since 2h, or --since 2026-01-31T18:00:00Z"),
        Some(_) if !job.needs_since => (format!("{job} takes no time"), "remove --since"),
        Some(time) if time > SystemTime::now() => {
            (format!("--since {} is in the future", humantime::format_rfc3339_seconds(time)), "write the time in UTC")
        }
        _ => return Ok(()),
    };
    Err(CliError::with_help(message, help))
}

fn confirm(job: &DesiredJob, terminal: &Terminal) -> Result<(), CliError> {
    let doc = if job.doc.is_empty() { String::new() } else { format!(": {}", job.doc) };
    match terminal.ask(&format!("{job}{doc}\nType 'yes' to run it: ")) {
        Some(true) => Ok(()),
        Some(false) => Err(CliError::new("not confirmed; nothing was run")),
        None => Err(CliError::with_help(
            "no terminal to confirm on; nothing was run",
            "pass --yes to run it without confirmation, or --dry-run to see what it would do",
        )),
    }
}

/// One run of a job.
struct JobRun<'a> {
    platform: &'a Platform,
    connections: &'a LiveConnections,
    job: &'a DesiredJob,
    flags: &'a JobFlags,
    cancel: Cancel,
}

/// How a job ended.
struct JobOutcome {
    exit: Exit,
    /// The word of the journal.
    end: &'static str,
    /// Why it failed.
    failure: Option<String>,
}

/// Writes the journal of a job or a tool on its host.
pub(super) struct JobJournal {
    pub(super) machine: Arc<dyn Host>,
    pub(super) host: Arc<DesiredHost>,
    pub(super) run: String,
}

impl JobJournal {
    pub(super) async fn record(&self, record: JournalRecord) -> Result<(), CliError> {
        let line = serde_json::to_string(&record).unwrap_or_default();
        let op = Op::Record { host: Arc::clone(&self.host), run: self.run.clone(), line };
        self.machine.run(&op).await.map_err(|error| CliError::new(error.to_string()))
    }
}

impl JobRun<'_> {
    /// Locks the hosts, checks the platform, and runs the job.
    async fn run(&self, terminal: &Terminal) -> Result<Exit, CliError> {
        let claim = claim();
        let hosts = self.hosts();
        let Self { platform, connections, cancel, flags, .. } = self;
        let locker = HostLocker { platform, connections, cancel, within: flags.lock_timeout, skips_broken: false };
        let locks = locker.lock_all(hosts.clone(), &claim, terminal).await?;
        let others = self.platform.hosts.keys().filter(|host| !hosts.contains(*host)).cloned().collect();
        let inventory = observe::inventory(self.platform, self.connections, &others, false).await;
        self.refuse_unfinished_rollout(&inventory, &hosts)?;
        self.refuse_missing_software(&inventory)?;
        self.refuse_unhealthy().await?;
        let machine =
            self.connections.host(&self.job.host).ok_or_else(|| self.unreachable("there is no connection"))?;
        let host = self.platform.hosts.get(&self.job.host);
        let host = host.ok_or_else(|| self.unreachable("the host is not in the file"))?;
        let journal = JobJournal { machine, host: Arc::new(host.clone()), run: run_name(&claim) };
        let still_locked = || locks.iter().all(|lock| lock.is_held());
        self.run_recorded(&journal, claim, still_locked, terminal).await
    }

    /// Runs the job between the records of its journal. Times of records are milliseconds since the beginning.
    async fn run_recorded(
        &self,
        journal: &JobJournal,
        claim: Claim,
        still_locked: impl Fn() -> bool,
        terminal: &Terminal,
    ) -> Result<Exit, CliError> {
        let (step, subject) = (StepId(format!("job {}", self.job.name)), self.job.to_string());
        let action = if self.flags.dry_run { "dry run" } else { "run" }.to_owned();
        let header = JournalRecord::Run {
            cluster: self.platform.cluster.clone(),
            plan: self.job.digest(),
            steps: 1,
            who: claim.who,
            why: claim.why,
            since: claim.since,
            waived: Vec::new(),
        };
        journal.record(header).await?;
        let began = Instant::now();
        let begin =
            JournalRecord::Begin { at: 0, step: step.clone(), subject: subject.clone(), action: action.clone() };
        journal.record(begin).await?;
        let JobOutcome { exit, end, failure } = tokio::select! {
            outcome = self.work(journal, still_locked, terminal) => outcome,
            () = self.cancel.requested() => {
                let what = if self.job.repeats.is_some() { "; what it has begun goes on" } else { " and ended" };
                let failure = Some(format!("{} was interrupted{what}", self.job));
                JobOutcome { exit: Exit::Interrupted, end: "interrupted", failure }
            }
        };
        let failed = failure.map(|why| printable(&why, MESSAGE));
        let took = u64::try_from(began.elapsed().as_millis()).unwrap_or(u64::MAX);
        journal.record(JournalRecord::End { at: took, step, subject, action, took, failed: failed.clone() }).await?;
        let done = usize::from(failed.is_none());
        let outcome = JournalRecord::Outcome {
            at: took,
            end: end.to_owned(),
            exit: exit.code(),
            done,
            steps: 1,
            heartbeats: None,
        };
        journal.record(outcome).await?;
        match failed {
            None => Ok(exit),
            Some(why) => Err(CliError::new(why).exiting(exit)),
        }
    }

    /// Runs the command on the host, or the rounds from here.
    async fn work(&self, journal: &JobJournal, still_locked: impl Fn() -> bool, terminal: &Terminal) -> JobOutcome {
        let Some((service, setting)) = &self.job.repeats else {
            let ended = journal.machine.job(&journal.host, self.job, self.flags.dry_run).await;
            return self.outcome(ended, still_locked(), terminal);
        };
        let services = self.connections.services();
        let rounds = JobRounds { services: &*services, service, setting, since: self.flags.since, terminal };
        let ended = if self.flags.dry_run {
            rounds.show().await
        } else if self.job.has_one_round {
            rounds.run_once().await
        } else {
            rounds.run(self.job.within, still_locked).await
        };
        match ended {
            Ok(()) => JobOutcome { exit: Exit::Done, end: "done", failure: None },
            Err(why) => JobOutcome { exit: Exit::Error, end: "failed", failure: Some(format!("{}: {why}", self.job)) },
        }
    }

    /// The job's host, those of the services that it works on, and those whose scheduled jobs work on them.
    fn hosts(&self) -> BTreeSet<HostName> {
        let mut hosts = hosts_of(self.platform, &self.job.needs.iter().cloned().collect());
        hosts.insert(self.job.host.clone());
        hosts
    }

    fn unreachable(&self, why: &str) -> CliError {
        CliError::new(format!("{}: {why}; nothing was run", self.job.host)).exiting(Exit::Unobserved)
    }

    fn refuse_unfinished_rollout(&self, inventory: &Inventory, hosts: &BTreeSet<HostName>) -> Result<(), CliError> {
        for name in hosts {
            let Some(host) = observed(inventory, name) else {
                let message = format!("{name} could not be observed; nothing was run");
                return Err(CliError::new(message).exiting(Exit::Unobserved));
            };
            if host.traces.destroying.is_some() {
                let message = format!("{name} records that the platform is being destroyed; nothing was run");
                return Err(CliError::with_help(message, "finish that: esapply destroy").exiting(Exit::Refused));
            }
            let mut of_restarts =
                host.undo.values().filter(|record| record.trial.is_none() && record.belongs_on(name, self.platform));
            let unfinished = of_restarts.find(|record| self.job.needs.contains(&record.service));
            if let Some(record) = unfinished {
                let (service, setting) = (&record.service, &record.setting);
                let message = format!("an interrupted rollout left {setting} of {service} changed; nothing was run");
                return Err(CliError::with_help(message, "finish it first: esapply").exiting(Exit::Refused));
            }
        }
        Ok(())
    }

    /// A job that uses none of the software also runs before an upgrade is applied.
    fn refuse_missing_software(&self, inventory: &Inventory) -> Result<(), CliError> {
        if !self.job.uses_software() {
            return Ok(());
        }
        let host = &self.job.host;
        let installed = observed(inventory, host).map(|host| &host.software);
        let is_missing = |folder: &&String| {
            // Software that the host's system has is in no folder of ours.
            let declared = self.platform.hosts.get(host).and_then(|host| host.software.get(*folder));
            declared.is_some_and(|software| !software.parts.is_empty())
                && installed.and_then(|software| software.get(*folder)) != Some(&SoftwareObservation::Intact)
        };
        let Some(folder) = self.job.software.iter().find(is_missing) else { return Ok(()) };
        let message = format!("{folder} is missing or damaged on {host}; nothing was run");
        Err(CliError::with_help(message, format!("install it: esapply --only {host}")))
    }

    async fn refuse_unhealthy(&self) -> Result<(), CliError> {
        for name in &self.job.needs {
            let Some(service) = self.platform.services.get(name) else { continue };
            if let Some(answer) = self.unhealthy(name, service.instances.clone()).await {
                let message = format!("{name} is not healthy: {answer}; nothing was run");
                return Err(CliError::with_help(message, "look at it: esplan status").exiting(Exit::Unhealthy));
            }
        }
        Ok(())
    }

    /// The last answer of a service that was unhealthy at every probe; `None` when it is healthy.
    async fn unhealthy(&self, name: &ServiceName, members: Vec<InstanceId>) -> Option<String> {
        let question = Question::of_service(name.clone(), GateKind::Healthy, members);
        let mut answer = String::new();
        for probe in 0..HEALTH_PROBES {
            if probe > 0 {
                sleep(PROBE_PAUSE).await;
            }
            let verdict = self.connections.services().ask(&question).await;
            if verdict.holds() {
                return None;
            }
            answer = printable(&verdict.says, MESSAGE);
        }
        Some(if answer.is_empty() { "it gives no reason".to_owned() } else { answer })
    }

    /// Prints the output of the job, and tells how it ended.
    fn outcome(&self, ended: Result<JobEnd, HostError>, still_locked: bool, terminal: &Terminal) -> JobOutcome {
        let JobEnd { status, printed } = match ended {
            Err(error) => {
                let unreachable = error.kind == FailureKind::Unreachable;
                let (exit, end) = if unreachable { (Exit::Unobserved, "unreachable") } else { (Exit::Error, "failed") };
                return JobOutcome { exit, end, failure: Some(error.to_string()) };
            }
            Ok(end) => end,
        };
        let printed = visible(&printed);
        if !printed.trim().is_empty() {
            terminal.print(&format!("{}\n", printed.trim_end()));
        }
        let failure = match status {
            Some(0) if still_locked => return JobOutcome { exit: Exit::Done, end: "done", failure: None },
            Some(0) => "its lock was lost, so another run may have changed the platform meanwhile".to_owned(),
            Some(code) => format!("it ended with exit code {code}"),
            None => "a signal ended it".to_owned(),
        };
        JobOutcome { exit: Exit::Error, end: "failed", failure: Some(format!("{}: {failure}", self.job)) }
    }
}

fn observed<'a>(inventory: &'a Inventory, host: &HostName) -> Option<&'a HostObservation> {
    inventory.hosts.get(host)?.seen()
}
