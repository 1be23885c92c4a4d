//! The work on a host whose instances are stopped: the operator's command, and the reboot.

use super::host::MaintainedHost;
use crate::apply::report::{Cause, EventKind, Halt, StepError, seconds};
use crate::apply::run::{EVEN_PAUSES, EarlyEnd, Unmet, Wait, retried};
use crate::host::{CommandState, FailureKind, Op};
use crate::inventory::{MaintenanceStage, printable};
use crate::plan::{ActionKind, MaintenanceWork};
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// How long a command has to be silent before the wait for it is shown.
const SILENCE: Duration = Duration::from_secs(5);

/// How many of the last lines of a failed command are in its report.
const LAST_LINES: usize = 20;

/// Longest line of a command, in characters.
const LINE: usize = 500;

/// How the work on a host has ended.
pub(super) enum WorkEnd {
    Done,
    /// The command has failed. The host's next turn runs it again.
    CommandFailed(Halt),
    /// Something else has failed; instances can start.
    Failed(Halt),
    /// The command still runs, or the host has not returned: its instances stay down.
    Away(Halt),
}

/// What a command has printed so far.
#[derive(Default)]
pub(super) struct CommandOutput {
    read: u64,
    printed_at: Option<Instant>,
    last_lines: VecDeque<String>,
}

impl MaintainedHost<'_> {
    /// Does what is left of the work.
    pub(super) async fn work(&self, work: &MaintenanceWork) -> WorkEnd {
        if self.stage() == MaintenanceStage::Begun {
            let end = if work.command.is_empty() { WorkEnd::Done } else { self.run_command(&work.command).await };
            let WorkEnd::Done = end else { return end };
            let boot_id = self.observed_boot_id().to_owned();
            if let Err(halt) = self.reach(MaintenanceStage::Patched { boot_id }).await {
                return WorkEnd::Failed(halt);
            }
        }
        match self.stage() {
            MaintenanceStage::Patched { boot_id } if self.has_work_left(work) => self.reboot(&boot_id).await,
            _ => WorkEnd::Done,
        }
    }

    /// Starts the command, unless a lost run has done that, and waits for its end.
    async fn run_command(&self, words: &[String]) -> WorkEnd {
        let (mut output, mut has_failed, mut may_run) = (CommandOutput::default(), false, false);
        let command = async {
            let op = Op::BeginCommand { host: Arc::clone(&self.host), words: words.to_vec() };
            may_run = true;
            self.maintenance.run.operate(&op).await?;
            let state = self.follow_command(&mut output).await?;
            may_run = false;
            let why = match state {
                CommandState::Ended(0) => return Ok(()),
                CommandState::Ended(status) => format!("the command ended with exit code {status}"),
                _ => "the command was cut off: the host has booted meanwhile, or the command was killed".to_owned(),
            };
            has_failed = true;
            Err(StepError::new(Cause::Gate, why))
        };
        let Err(halt) = self.site().act(ActionKind::Command, command).await else { return WorkEnd::Done };
        let halt = halt.amended(|report| report.log = output.last_lines.into());
        match (may_run, has_failed) {
            (true, _) => WorkEnd::Away(halt),
            (false, true) => WorkEnd::CommandFailed(halt),
            (false, false) => WorkEnd::Failed(halt),
        }
    }

    /// Shows the output of the command while it runs. A command is never killed.
    pub(super) async fn follow_command(&self, output: &mut CommandOutput) -> Result<CommandState, StepError> {
        let run = self.maintenance.run;
        let within = self.maintenance.plan.request.command_within;
        let (host, began) = (run.host(self.name())?, Instant::now());
        let check = async || {
            // An upgrade may restart the network or sshd, so an error is only waited for.
            let progress = host.command_progress(&self.host.prefix, output.read).await;
            let progress = progress.map_err(|error| Unmet::unanswered(error.message))?;
            output.read = progress.next;
            self.show(&progress.printed, progress.left_out, output).await;
            let is_told = output.printed_at.unwrap_or(began).elapsed() >= SILENCE || began.elapsed() >= within;
            match progress.state {
                CommandState::Runs => Err(Unmet::not_yet(if is_told { "it still runs" } else { "" })),
                ended => Ok(ended),
            }
        };
        let why =
            |says: &str| format!("the command has not ended within {} (--command-timeout): {says}", seconds(within));
        let ended = run.wait_for(&self.wait("done with the command", within), check).await;
        ended.map_err(|trouble| trouble.expired_as(why))
    }

    /// A wait while the instances are down. It does not slow down after a slow answer: that is a host which is still away.
    fn wait<'w>(&'w self, condition: &'w str, within: Duration) -> Wait<'w> {
        Wait { pauses: EVEN_PAUSES, ends: EarlyEnd::Never, ..Wait::new(&self.step, self.subject(), condition, within) }
    }

    async fn show(&self, printed: &str, left_out: u64, output: &mut CommandOutput) {
        let gap = (left_out > 0).then(|| format!("… {left_out} bytes are in {}/run/maintenance.out", self.host.prefix));
        // A progress bar draws its line again after a carriage return.
        let last_drawn = printed.lines().filter_map(|line| line.trim_end().rsplit('\r').next());
        let lines: Vec<String> = gap.into_iter().chain(last_drawn.map(|line| printable(line, LINE))).collect();
        if lines.is_empty() {
            return;
        }
        output.printed_at = Some(Instant::now());
        output.last_lines.extend(lines.iter().cloned());
        output.last_lines.drain(..output.last_lines.len().saturating_sub(LAST_LINES));
        let printed = EventKind::Printed { step: self.step.clone(), subject: self.subject(), lines };
        self.maintenance.run.tell(printed).await;
    }

    /// Reboots the host and locks it again. Meanwhile the locks of the other hosts keep other runs out.
    async fn reboot(&self, boot_id: &str) -> WorkEnd {
        let run = self.maintenance.run;
        let mut is_away = false;
        let reboot = async {
            let requested =
                run.operate(&Op::Reboot { host: Arc::clone(&self.host), boot_id: boot_id.to_owned() }).await;
            if requested.as_ref().is_err_and(|trouble| trouble.cause == Cause::Host(FailureKind::Stop)) {
                return requested;
            }
            is_away = true;
            run.free_lock(self.name());
            self.await_new_boot(boot_id).await?;
            is_away = false;
            Ok(())
        };
        match self.site().act(ActionKind::Reboot, reboot).await {
            Ok(()) => WorkEnd::Done,
            Err(halt) if is_away => WorkEnd::Away(halt),
            Err(halt) => WorkEnd::Failed(halt),
        }
    }

    async fn await_new_boot(&self, boot_id: &str) -> Result<(), StepError> {
        let (run, within) = (self.maintenance.run, self.maintenance.plan.request.boot_within);
        let check = async || {
            self.lock_new_boot(boot_id).await.map_err(|trouble| match trouble.cause {
                Cause::Host(FailureKind::Unreachable) => Unmet::unanswered(trouble.why),
                _ => Unmet::not_yet(trouble.why),
            })
        };
        let Err(trouble) = run.wait_for(&self.wait("back from its reboot", within), check).await else { return Ok(()) };
        let (host, limit) = (self.name(), seconds(within));
        let is_silent = trouble.expiry.as_ref().is_some_and(|expiry| expiry.is_unanswered);
        run.state().without_journal.extend(is_silent.then(|| host.clone()));
        Err(trouble
            .expired_as(|says| format!("{host} was not back from its reboot within {limit} (--boot-timeout): {says}")))
    }

    async fn lock_new_boot(&self, boot_id: &str) -> Result<(), StepError> {
        let run = self.maintenance.run;
        let seen = run.observe(self.name(), false).await?;
        if seen.boot_id == boot_id {
            return Err(StepError::new(Cause::Gate, "it has not gone down yet"));
        }
        // sshd may answer before the disk of the prefix is mounted.
        if seen.maintenance.is_none() {
            return Err(StepError::new(Cause::Gate, format!("it has booted, and {} is not there", self.host.prefix)));
        }
        Ok(run.take_lock(self.name()).await?)
    }

    /// Starts supervisord if it is down. The boot script does not, while all instances are held.
    pub(super) async fn start_supervisor(&self) -> Result<(), Halt> {
        if self.host.supervisor.supervisord().is_none() {
            return Ok(());
        }
        let seen = retried(async || self.maintenance.run.observe(self.name(), false).await).await;
        if self.site().or_halt(seen).await?.supervisor.pid.is_some() {
            return Ok(());
        }
        let op = Op::Supervise { host: Arc::clone(&self.host) };
        self.site().act(ActionKind::Supervise, self.maintenance.run.operate(&op)).await
    }
}
