//! `esplan try`: shows the documents that the lines of a source would become. It changes no host.

mod report;
mod workshop;

use super::error::CliError;
use super::exit::Exit;
use super::flags::CommonFlags;
use super::format::PlainFormat;
use super::terminal::Terminal;
use super::{load, planning, selection};
use crate::desired::{Instance, Platform};
use crate::host::Masker;
use crate::inventory::{printable, visible_json};
use crate::model::TrySection;
use clap::Args;
use futures::StreamExt as _;
use report::TryReport;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::path::PathBuf;
use workshop::TriedInput;

/// Hosts that are asked for a sample at the same time.
const PARALLEL_HOSTS: usize = 4;
/// Hosts without a sample that are named.
const MOST_NAMED: usize = 5;
/// Longest message of a host, in characters.
const MESSAGE: usize = 600;

/// Flags of `esplan try`.
#[derive(Debug, Args)]
#[command(after_help = super::examples::TRY)]
pub struct TryFlags {
    /// The name of a source of lines in the cluster file.
    #[arg(value_name = "SOURCE")]
    pub source: String,
    /// A file on this machine, or - for standard input. Without it: the last lines of the source on a host.
    #[arg(value_name = "FILE")]
    pub input: Option<PathBuf>,
    /// Take the settings and the lines of this host or role. By default: of the first host that has lines.
    #[arg(long, value_name = "TARGET")]
    pub on: Option<String>,
    /// The form of the output; JSON has all documents.
    #[arg(long, value_enum, default_value_t)]
    pub format: PlainFormat,
}

/// An instance that has the source.
#[derive(Clone, Copy)]
struct SourceOwner<'a> {
    instance: &'a Instance,
    section: &'a TrySection,
}

/// Prints documents and counts.
pub(crate) async fn try_source(common: &CommonFlags, flags: &TryFlags, terminal: &Terminal) -> Result<Exit, CliError> {
    let (platform, _) = load::declared(common, None).await?;
    let masker = Masker::of(&platform.secrets);
    let printed = documents(common, flags, &platform, terminal).await.map_err(|error| error.masked(&masker))?;
    let report: TryReport = serde_json::from_slice(&printed)
        .and_then(|report| serde_json::from_value(masker.masked_json(report)))
        .map_err(|error| CliError::new(format!("the module's program has printed no report: {error}")))?;
    terminal.print(&match flags.format {
        PlainFormat::Text => report.text(terminal.detail()),
        PlainFormat::Json => visible_json(&json!(report)) + "\n",
    });
    for hint in &report.hints {
        terminal.complain(&format!("help: {}\n", printable(hint, MESSAGE)));
    }
    Ok(Exit::Done)
}

async fn documents(
    common: &CommonFlags,
    flags: &TryFlags,
    platform: &Platform,
    terminal: &Terminal,
) -> Result<Vec<u8>, CliError> {
    let owners = owners(flags, platform)?;
    let (owner, input) = match &flags.input {
        Some(path) => (owners[0], TriedInput::File(path)),
        None => sample(common, &flags.source, platform, &owners, terminal).await?,
    };
    workshop::run(platform, owner.instance, &owner.section.run, &flags.source, input).await
}

/// There is at least one.
fn owners<'a>(flags: &TryFlags, platform: &'a Platform) -> Result<Vec<SourceOwner<'a>>, CliError> {
    let instances = match &flags.on {
        Some(target) => selection::instances(std::slice::from_ref(target), platform)?,
        None => platform.declared.values().collect(),
    };
    let (mut owners, mut known) = (Vec::new(), BTreeSet::new());
    for instance in instances {
        let Some(section) = &instance.module.try_source else { continue };
        let names = instance.context.eval(&section.sources.0).map_err(|error| error.to_string());
        let names: Vec<String> = names
            .and_then(|names| serde_json::from_value(names).map_err(|error| error.to_string()))
            .map_err(|why| CliError::new(format!("`sources` of {} fails: {why}", instance.id)))?;
        if names.contains(&flags.source) {
            owners.push(SourceOwner { instance, section });
        }
        known.extend(names);
    }
    if !owners.is_empty() {
        return Ok(owners);
    }
    let help = if known.is_empty() {
        "declare one as `esplan manual try` shows; with modules of an earlier release, run `esplan lock --update-modules`"
            .into()
    } else {
        format!("name one of: {}", Vec::from_iter(known).join(", "))
    };
    let place = flags.on.as_deref().unwrap_or("the platform");
    Err(CliError::with_help(format!("{place} has no source `{}` to try", flags.source), help))
}

/// The sample of the first host that has lines.
async fn sample<'a>(
    common: &CommonFlags,
    source: &str,
    platform: &Platform,
    owners: &[SourceOwner<'a>],
    terminal: &Terminal,
) -> Result<(SourceOwner<'a>, TriedInput<'static>), CliError> {
    let prober = &planning::connect(common, platform)?.prober(platform);
    let requests = owners.iter().map(|&owner| async move {
        (owner, prober.requested(owner.instance, &owner.section.sample, json!({ "source": source })).await)
    });
    let mut answers = futures::stream::iter(requests).buffered(PARALLEL_HOSTS);
    let mut reasons = Vec::new();
    while let Some((owner, answer)) = answers.next().await {
        match answer {
            Ok(Value::String(why)) => reasons.push(format!("{}: {}", owner.instance.id, printable(&why, MESSAGE))),
            Ok(sample) => {
                for reason in reasons.iter_mut().take(MOST_NAMED) {
                    Masker::of(&platform.secrets).mask(reason);
                    terminal.complain(&format!("warning: {reason}\n"));
                }
                return Ok((owner, TriedInput::Sample(sample)));
            }
            Err(failure) => reasons.push(failure.to_string()),
        }
    }
    if reasons.len() > MOST_NAMED {
        let more = reasons.split_off(MOST_NAMED).len();
        reasons.push(format!("and {more} more"));
    }
    let message = format!("no lines of `{source}` could be read\n  {}", reasons.join("\n  "));
    let help = format!("mend the cause, or try a file of this machine: esplan try {source} FILE");
    Err(CliError::with_help(message, help).exiting(Exit::Unobserved))
}
