//! `esapply restore`: lists the snapshots of a service, or restores indices from one. A tool of the service's module does
//! the work.

use super::error::CliError;
use super::exit::Exit;
use super::flags::CommonFlags;
use super::terminal::Terminal;
use super::tool_choice::ServiceTools;
use super::{load, selection, tool};
use crate::desired::{Instance, Platform};
use crate::model::BackupSection;
use clap::Args;
use std::collections::BTreeSet;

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
    /// Replace indices that exist. Those that can be read are saved in a snapshot first.
    #[arg(long, requires = "indices")]
    pub replace: bool,
    /// Only show what would be restored and replaced.
    #[arg(long, requires = "indices")]
    pub dry_run: bool,
    /// The service, if several have backups.
    #[arg(long, value_name = "SERVICE")]
    pub service: Option<String>,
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
}

/// Finds the service, and runs its tool.
pub(crate) async fn run(common: &CommonFlags, flags: &RestoreFlags, terminal: &Terminal) -> Result<Exit, CliError> {
    let (platform, _) = load::declared(common, None).await?;
    let instances = with_backups(&platform, flags.service.as_ref())?;
    let service = only_service(&instances)?;
    let tools = ServiceTools::of(service, instances)?;
    tool::run_named(common, &platform, &tools, BackupSection::RESTORE_TOOL, &flags.arguments(), terminal).await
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
