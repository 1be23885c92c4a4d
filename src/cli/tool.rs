//! `esapply tool`: runs a tool of a module beside an instance. It takes no lock, so it also works during a rollout.

use super::claim::{claim, run_name};
use super::error::CliError;
use super::exit::Exit;
use super::flags::CommonFlags;
use super::job::JobJournal;
use super::signals::cancel_on_signals;
use super::terminal::Terminal;
use super::tool_streams::OperatorStreams;
use super::world::LiveConnections;
use super::{load, planning, selection, tool_choice};
use crate::apply::Cancel;
use crate::desired::{DesiredHost, DesiredTool, Instance, Platform};
use crate::history::{JournalRecord, TOOL_RUN_ENDING};
use crate::host::{Claim, Connections as _, FailureKind, Host, HostError, Masker};
use crate::inventory::printable;
use crate::model::Digest;
use crate::plan::StepId;
use clap::Args;
use std::sync::Arc;
use tokio::time::Instant;

/// Longest command line in a journal, in characters.
const RECORDED: usize = 2000;

/// Flags of `esapply tool`.
#[derive(Debug, Clone, Args)]
pub struct ToolFlags {
    /// A service or a role; role@host chooses the instance.
    #[arg(value_name = "SERVICE")]
    pub service: String,
    /// The tool and its arguments; everything after its name goes to the tool. Without it the tools are listed.
    #[arg(value_name = "TOOL", trailing_var_arg = true)]
    pub words: Vec<String>,
}

/// Lists the tools of a service, or runs one.
pub(crate) async fn run(common: &CommonFlags, flags: &ToolFlags, terminal: &Terminal) -> Result<Exit, CliError> {
    let (platform, _) = load::declared(common, None).await?;
    let instances = selection::instances(std::slice::from_ref(&flags.service), &platform)?;
    let tools = tool_choice::ServiceTools::of(&flags.service, instances)?;
    let Some((wanted, arguments)) = flags.words.split_first() else {
        terminal.print(&tools.list());
        return Ok(Exit::Done);
    };
    ChosenTool::choose(common, &platform, &tools, wanted, terminal).await?.run(arguments, terminal).await
}

/// A tool, and the instance that it runs beside.
pub(super) struct ChosenTool<'a> {
    pub(super) platform: &'a Platform,
    pub(super) connections: LiveConnections,
    pub(super) instance: &'a Instance,
    pub(super) tool: DesiredTool,
}

impl<'a> ChosenTool<'a> {
    pub(super) async fn choose(
        common: &CommonFlags,
        platform: &'a Platform,
        tools: &tool_choice::ServiceTools<'a>,
        wanted: &str,
        terminal: &Terminal,
    ) -> Result<Self, CliError> {
        let (name, spec) = tools.named(wanted)?;
        let connections = planning::connect(common, platform)?;
        let instance = tools.instance_for(name, spec, &connections, terminal).await?;
        let tool = instance.tool(name, spec, &platform.secrets).map_err(CliError::new)?;
        Ok(Self { platform, connections, instance, tool })
    }

    /// Runs it with further arguments, and records that in a journal.
    pub(super) async fn run(&self, arguments: &[String], terminal: &Terminal) -> Result<Exit, CliError> {
        let digest = Digest::of_parts(self.tool.command.iter().map(String::as_bytes));
        let (machine, host) = self.host()?;
        let claim = claim();
        let journal = JobJournal { machine, host: Arc::new(host.clone()), run: run_name(&claim) + TOOL_RUN_ENDING };
        journal.record(header(self.platform, claim, digest)).await?;
        run_recorded(&journal, self.instance, &self.with(arguments), terminal).await
    }

    /// Runs it with arguments under which it changes nothing, so without a journal. It gets no input: the next line of the
    /// operator answers a question. Returns its exit code.
    pub(super) async fn preview(&self, arguments: &[String], cancel: &Cancel) -> Result<u8, CliError> {
        let (machine, host) = self.host()?;
        let (operator, streams) = OperatorStreams::open(std::io::empty());
        let ended = operator.attend(machine.tool(host, &self.with(arguments), streams), cancel).await;
        ended.map_err(|error| {
            let exit = if error.kind == FailureKind::Unreachable { Exit::Unobserved } else { Exit::Error };
            CliError::new(error.to_string()).exiting(exit)
        })
    }

    fn with(&self, arguments: &[String]) -> DesiredTool {
        let mut tool = self.tool.clone();
        tool.command.extend_from_slice(arguments);
        tool
    }

    fn host(&self) -> Result<(Arc<dyn Host>, &DesiredHost), CliError> {
        let name = &self.instance.id.host;
        let host = self.connections.host(name).zip(self.platform.hosts.get(name));
        host.ok_or_else(|| CliError::new(format!("{name}: there is no connection")))
    }
}

/// The operator's arguments may have a password in them.
fn header(platform: &Platform, claim: Claim, plan: Digest) -> JournalRecord {
    let Claim { who, mut why, since, .. } = claim;
    Masker::of(&platform.secrets).mask(&mut why);
    let why = printable(&why, RECORDED);
    JournalRecord::Run { cluster: platform.cluster.clone(), plan, steps: 1, who, why, since, waived: Vec::new() }
}

async fn run_recorded(
    journal: &JobJournal,
    instance: &Instance,
    tool: &DesiredTool,
    terminal: &Terminal,
) -> Result<Exit, CliError> {
    let cancel = Cancel::new();
    let listener = tokio::spawn(cancel_on_signals(cancel.clone()));
    let began = Instant::now();
    let (operator, streams) = OperatorStreams::open(std::io::stdin());
    let ended = operator.attend(journal.machine.tool(&journal.host, tool, streams), &cancel).await;
    let (exit, failed) = match &ended {
        Ok(0) => (Exit::Done, None),
        Ok(status) => (Exit::OfTool(*status), Some(format!("it ended with exit code {status}"))),
        Err(HostError { kind: FailureKind::Unreachable, message, .. }) => (Exit::Unobserved, Some(message.clone())),
        Err(error) => (Exit::Error, Some(error.message.clone())),
    };
    let is_done = failed.is_none();
    let end = if is_done { "done" } else { "failed" };
    let end = if cancel.is_requested() { "interrupted" } else { end }.to_owned();
    let took = u64::try_from(began.elapsed().as_millis()).unwrap_or(u64::MAX);
    let (step, subject) = (StepId(format!("tool {}", tool.name)), instance.id.to_string());
    let record_end = async {
        journal.record(JournalRecord::End { at: took, step, subject, action: "run".to_owned(), took, failed }).await?;
        let done = usize::from(is_done);
        journal
            .record(JournalRecord::Outcome { at: took, end, exit: exit.code(), done, steps: 1, heartbeats: None })
            .await
    };
    if exit != Exit::Unobserved {
        let recorded = tokio::select! {
            biased;
            () = cancel.forced() => Ok(()),
            recorded = record_end => recorded,
        };
        if recorded.is_err() {
            terminal.complain(&format!("warning: {} could not record the end of the tool\n", instance.id.host));
        }
    }
    listener.abort();
    ended.map(|_| exit).map_err(|error| CliError::new(error.to_string()).exiting(exit))
}
