//! `esapply restore`: lists the snapshots of a service, or restores indices from one. A tool of the service's module does
//! the work.

use super::claim::claim;
use super::error::CliError;
use super::exit::Exit;
use super::flags::{CommonFlags, duration};
use super::host_locks::{HostLocker, hosts_of, interrupted};
use super::signals::cancel_on_signals;
use super::terminal::Terminal;
use super::tool::ChosenTool;
use super::tool_choice::ServiceTools;
use super::{load, selection};
use crate::apply::Cancel;
use crate::desired::{Instance, Platform};
use crate::model::BackupSection;
use clap::Args;
use std::collections::BTreeSet;
use std::io::IsTerminal as _;
use std::time::Duration;

/// The refusal to replace an index that can't be saved first.
const UNSAVED: &str = "unsaved";

/// A tool that has this refusal declares this variable as `refuse`. It is no option, because tools of earlier releases
/// reject options that they don't know.
const UNSAVED_VARIABLE: &str = "ES_CLUSTER_UNSAVED";

/// Flags of `esapply restore`.
#[derive(Debug, Clone, Args)]
pub struct RestoreFlags {
    /// Indices or data streams; `*` stands for any part of a name. Without any, nothing is restored.
    #[arg(value_name = "INDEX")]
    pub indices: Vec<String>,
    /// The snapshot. Without an index its content is listed.
    #[arg(long, value_name = "SNAPSHOT")]
    pub from: Option<String>,
    /// Restore one index under this name.
    #[arg(long = "as", value_name = "NAME", group = "names", requires = "indices")]
    pub new_name: Option<String>,
    /// Put this text in front of each name.
    #[arg(long, value_name = "TEXT", group = "names", requires = "indices")]
    pub prefix: Option<String>,
    /// Replace indices that exist. They are saved in a snapshot first.
    #[arg(long, requires = "indices")]
    pub replace: bool,
    /// Only show what would be restored and replaced.
    #[arg(long, requires = "indices")]
    pub dry_run: bool,
    /// The service, if several have backups.
    #[arg(long, value_name = "SERVICE")]
    pub service: Option<String>,
    /// Replace without confirmation. Only a terminal is asked for one.
    #[arg(long, short = 'y')]
    pub yes: bool,
    /// With --replace, also replace indices that can't be saved first; the reason is recorded.
    #[arg(long, value_name = "unsaved=REASON")]
    pub waive: Option<String>,
    /// With --replace, wait this long for a host that another run has locked, e.g. 10m.
    #[arg(long, value_name = "DURATION", value_parser = duration, default_value = "0s")]
    pub lock_timeout: Duration,
}

impl RestoreFlags {
    /// The arguments of the module's tool. No value can be taken for an option.
    fn arguments(&self) -> Vec<String> {
        let options = [("from", &self.from), ("as", &self.new_name), ("prefix", &self.prefix)];
        let options = options.into_iter().filter_map(|(name, value)| Some(format!("--{name}={}", value.as_ref()?)));
        let flags = [("--replace", self.replace), ("--dry-run", self.dry_run), ("--", !self.indices.is_empty())];
        let flags = flags.into_iter().filter(|(_, is_given)| *is_given).map(|(flag, _)| flag.to_owned());
        options.chain(flags).chain(self.indices.iter().cloned()).collect()
    }

    fn waives_unsaved(&self) -> Result<bool, CliError> {
        match selection::waivers(self.waive.as_slice())?.keys().next() {
            Some(name) if name.as_str() != UNSAVED => Err(CliError::with_help(
                format!("--waive {name}: a restore has no such refusal"),
                format!("to replace indices that can't be saved: --waive {UNSAVED}=\"reason\""),
            )),
            name => Ok(name.is_some()),
        }
    }
}

/// Finds the service, and runs its tool.
pub(crate) async fn run(common: &CommonFlags, flags: &RestoreFlags, terminal: &Terminal) -> Result<Exit, CliError> {
    let is_waived = flags.waives_unsaved()?;
    let (platform, _) = load::declared(common, None).await?;
    let instances = with_backups(&platform, flags.service.as_ref())?;
    let service = only_service(&instances)?;
    let tools = ServiceTools::of(service, instances)?;
    let mut chosen = ChosenTool::choose(common, &platform, &tools, BackupSection::RESTORE_TOOL, terminal).await?;
    match chosen.tool.env.get_mut(UNSAVED_VARIABLE) {
        Some(value) if is_waived || flags.dry_run => "allow".clone_into(value),
        None if flags.replace => terminal.complain(&format!(
            "warning: the module of {service} may delete indices that it can't save, such as red or closed ones\n  \
             if it is pinned from an earlier release: esplan lock --update-modules\n"
        )),
        _ => {}
    }
    if !flags.replace || flags.dry_run || flags.from.is_none() {
        return chosen.run(&flags.arguments(), terminal).await;
    }
    let cancel = Cancel::new();
    let listener = tokio::spawn(cancel_on_signals(cancel.clone()));
    let result = replace(&chosen, flags, &cancel, terminal).await;
    listener.abort();
    result
}

/// Shows what is replaced, asks, locks the hosts, and restores. A script is not asked. Only a module that knows
/// [`UNSAVED_VARIABLE`] keeps it from losing data.
async fn replace(
    chosen: &ChosenTool<'_>,
    flags: &RestoreFlags,
    cancel: &Cancel,
    terminal: &Terminal,
) -> Result<Exit, CliError> {
    if !flags.yes && std::io::stdin().is_terminal() {
        let dry_run = RestoreFlags { dry_run: true, ..flags.clone() };
        match chosen.preview(&dry_run.arguments(), cancel).await? {
            0 => confirm(cancel, terminal).await?,
            status => return Ok(Exit::OfTool(status)),
        }
    }
    let ChosenTool { platform, connections, instance, .. } = chosen;
    // The loss of a host is a common reason for a restore.
    let locker = HostLocker { platform, connections, cancel, within: flags.lock_timeout, skips_broken: true };
    let _locks = locker.lock_all(hosts_of(platform, &[instance.service.clone()].into()), &claim(), terminal).await?;
    if cancel.is_requested() {
        return Err(interrupted());
    }
    chosen.run(&flags.arguments(), terminal).await
}

/// Asks in a thread of its own: signals are caught by now, so Ctrl-C does not end a read.
async fn confirm(cancel: &Cancel, terminal: &Terminal) -> Result<(), CliError> {
    let (send, answer) = tokio::sync::oneshot::channel();
    let terminal = terminal.clone();
    std::thread::spawn(move || send.send(terminal.ask("\nType 'yes' to restore: ")));
    tokio::select! {
        answer = answer => match answer {
            Ok(Some(true)) => Ok(()),
            _ => Err(CliError::new("not confirmed; nothing was restored")),
        },
        () = cancel.requested() => Err(interrupted()),
    }
}

/// The instances beside which a restore can run.
fn with_backups<'a>(platform: &'a Platform, target: Option<&String>) -> Result<Vec<&'a Instance>, CliError> {
    let mut instances = match target {
        Some(target) => selection::instances(std::slice::from_ref(target), platform)?,
        None => platform.declared.values().collect(),
    };
    instances.retain(|instance| instance.tools().any(|(name, _)| name.as_str() == BackupSection::RESTORE_TOOL));
    Ok(instances)
}

fn only_service<'a>(instances: &[&'a Instance]) -> Result<&'a str, CliError> {
    let services: BTreeSet<&str> = instances.iter().map(|instance| instance.service.as_str()).collect();
    match Vec::from_iter(services).as_slice() {
        [service] => Ok(service),
        [] => Err(CliError::with_help("no backups are declared", "declare a repository: esplan manual backup")),
        several => Err(CliError::with_help(
            format!("{} services have backups", several.len()),
            format!("name one of {} with --service", several.join(", ")),
        )),
    }
}
