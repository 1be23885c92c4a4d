//! `esplan recover`: a working folder from the description that every host carries.

mod named_hosts;
mod summary;

use super::description::plain;
use super::error::CliError;
use super::exit::Exit;
use super::flags::CommonFlags;
use super::load::{self, LoadedFiles};
use super::private_files;
use super::terminal::Terminal;
use crate::desired::Description;
use crate::inventory::printable;
use crate::model::{Cluster, HostSpec, SecretSource, SshOptions, TransportKind};
use crate::remote::{Local, NoDescription, SettingsError, Ssh, SshHosts, Transport, read_description};
use crate::render::count;
use futures::StreamExt as _;
use std::fmt::Write as _;
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use summary::{LONGEST, missing_files, summary};

/// Hosts that are asked at the same time.
const PARALLEL_HOSTS: usize = 64;

/// Most files that a question names.
const NAMED: usize = 5;

/// Flags of `esplan recover`.
#[derive(Debug, Clone, clap::Args)]
#[command(after_help = super::examples::RECOVER)]
pub struct RecoverFlags {
    /// Any host of the platform; on the host itself, the folder of the platform.
    #[arg(value_name = "[USER@]HOST[:PREFIX]|PREFIX")]
    pub from: String,
    /// A second host, written like the first, that must carry the same files.
    #[arg(long, value_name = "HOST")]
    pub witness: Option<String>,
    /// The new folder.
    #[arg(long, value_name = "DIR")]
    pub out: PathBuf,
    /// The state to take when hosts carry different ones: the first digits of its digest.
    #[arg(long, value_name = "DIGEST")]
    pub choose: Option<String>,
}

/// One state of the platform's files, and the hosts that carry it.
struct PlatformState {
    description: Description,
    hosts: Vec<String>,
}

/// Writes a working folder. Never overwrites one.
pub(crate) async fn recover(common: &CommonFlags, flags: &RecoverFlags, terminal: &Terminal) -> Result<Exit, CliError> {
    refuse_used(&flags.out)?;
    let named = read_named(flags).await?;
    let first = first_description(named.clone(), flags)?;
    let folder = written(&flags.out, &first)?;
    let cluster = match cluster_in(common, folder.path(), &first) {
        // It can't be read before the operator has added them.
        Err(_) if !first.record.left_out.is_empty() => {
            confirm_single_source(flags, &first, terminal)?;
            move_to(folder, &flags.out)?;
            terminal.print(&format!("{}: other hosts were not asked\n{}", flags.out.display(), missing_files(&first)));
            return Ok(Exit::Done);
        }
        cluster => cluster?,
    };
    let base = load::beside(&folder.path().join(&first.record.file), "");
    let (others, silent) = ask_all(&cluster, &base, terminal).await?;
    if flags.choose.is_none() {
        refuse_foreign(&flags.from, &first, &silent)?;
    }
    let states = states(named.into_iter().chain(others));
    let chosen = choose(states, flags, terminal)?;
    confirm_single_source(flags, &chosen.description, terminal)?;
    let folder = written(&flags.out, &chosen.description)?;
    let cluster = cluster_in(common, folder.path(), &chosen.description)?;
    ignore_secrets(folder.path(), &chosen.description, &cluster)?;
    move_to(folder, &flags.out)?;
    for (host, why) in &silent {
        let why = printable(&why.to_string(), LONGEST);
        terminal.complain(&format!("note: {host} did not say what it carries: {why}\n"));
    }
    terminal.print(&summary(&flags.out, &chosen.description, &cluster));
    Ok(Exit::Done)
}

/// The descriptions of the hosts on the command line.
async fn read_named(flags: &RecoverFlags) -> Result<Vec<(String, Description)>, CliError> {
    let mut named = vec![(flags.from.clone(), named_hosts::read(&flags.from).await?)];
    if let Some(witness) = &flags.witness {
        named_hosts::refuse_same(&flags.from, witness)?;
        named.push((witness.clone(), named_hosts::read(witness).await?));
    }
    Ok(named)
}

/// The description whose hosts are asked next. If the named hosts differ, there is no default: an intruder can claim the later date.
fn first_description(named: Vec<(String, Description)>, flags: &RecoverFlags) -> Result<Description, CliError> {
    let mut states = states(named.into_iter());
    let chosen = states.iter().position(|state| is_chosen(&state.description, flags.choose.as_deref()));
    match chosen.or((states.len() == 1).then_some(0)) {
        Some(index) => Ok(states.swap_remove(index).description),
        None => Err(CliError::with_help(
            format!("the two hosts carry different files:\n{}\nnothing was written", differences(&states)),
            "name another witness, or choose the state that you trust: --choose DIGEST",
        )),
    }
}

/// Whether `--choose` names a description.
fn is_chosen(description: &Description, digits: Option<&str>) -> bool {
    digits.is_some_and(|digits| !digits.is_empty() && description.record.contents.to_string().starts_with(digits))
}

/// Asks before files are taken on the word of one host. Without a terminal it warns, so that existing scripts still work.
fn confirm_single_source(flags: &RecoverFlags, taken: &Description, terminal: &Terminal) -> Result<(), CliError> {
    if flags.witness.is_some() || is_chosen(taken, flags.choose.as_deref()) {
        return Ok(());
    }
    let from = &flags.from;
    let risk = format!(
        "only {from} vouches for these files and for the list of other hosts. A plan of them runs their commands with your keys"
    );
    let help = "name a second server that must agree: --witness HOST";
    match terminal.ask(&format!("warning: {risk}\n  {help}\nType 'yes' if you trust {from}: ")) {
        Some(true) => {}
        Some(false) => return Err(CliError::with_help("not confirmed; nothing was written", help)),
        None => terminal.complain(&format!("warning: {risk}\n  {help}\n")),
    }
    Ok(())
}

/// Keeps the files of secrets, which the operator adds next, out of git. Writes nothing outside the new folder.
fn ignore_secrets(folder: &Path, description: &Description, cluster: &Cluster) -> Result<(), CliError> {
    let folder = plain(folder);
    let file = folder.join(&description.record.file);
    let sources = cluster.secrets.values().flat_map(|secret| secret.previous.iter().chain([&secret.source]));
    for path in sources.filter_map(SecretSource::file) {
        let path = plain(&load::beside(&file, path));
        if path.parent().is_some_and(|parent| parent.starts_with(&folder)) {
            private_files::ignore(&path)?;
        }
    }
    Ok(())
}

/// Refuses a host that carries another platform than the hosts in its description.
fn refuse_foreign(from: &str, first: &Description, silent: &[(String, NoDescription)]) -> Result<(), CliError> {
    let foreign = silent.iter().find(|(_, why)| matches!(why, NoDescription::Foreign(_)));
    let Some((host, why)) = foreign else { return Ok(()) };
    let record = &first.record;
    Err(CliError::with_help(
        format!("{from} carries the platform {}, but of {host}: {why}; nothing was written", record.cluster),
        format!("name a host of the platform that you want; or take this one: --choose {}", record.contents.short()),
    ))
}

/// The different descriptions with their hosts, the last applied one first.
fn states(carried: impl Iterator<Item = (String, Description)>) -> Vec<PlatformState> {
    let mut states: Vec<PlatformState> = Vec::new();
    for (host, description) in carried {
        match states.iter_mut().find(|state| state.description == description) {
            Some(state) => state.hosts.push(host),
            None => states.push(PlatformState { description, hosts: vec![host] }),
        }
    }
    let age = |state: &PlatformState| (state.description.record.number, state.description.record.at.clone());
    states.sort_by_key(|state| std::cmp::Reverse(age(state)));
    states
}

fn refuse_used(out: &Path) -> Result<(), CliError> {
    let is_used = match fs::read_dir(out) {
        Ok(mut entries) => entries.next().is_some(),
        Err(cause) => cause.kind() != ErrorKind::NotFound,
    };
    if !is_used {
        return Ok(());
    }
    let message = format!("{} exists and is not an empty folder; nothing was written", out.display());
    Err(CliError::with_help(message, "name a new folder: --out DIR"))
}

/// The files of a description in a temporary folder beside the new one.
fn written(out: &Path, description: &Description) -> Result<tempfile::TempDir, CliError> {
    let failed = |cause: std::io::Error| CliError::new(format!("{}: {cause}", out.display()));
    let parent = out.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let folder = tempfile::Builder::new().prefix(".recover-").tempdir_in(parent).map_err(failed)?;
    for (path, bytes) in &description.files {
        let path = folder.path().join(path);
        fs::create_dir_all(load::beside(&path, "")).map_err(failed)?;
        fs::write(&path, bytes).map_err(failed)?;
    }
    Ok(folder)
}

/// Reads the cluster's file of a written description: a part of one can't be used.
fn cluster_in(common: &CommonFlags, folder: &Path, description: &Description) -> Result<Cluster, CliError> {
    let record = &description.record;
    let modules = record.modules.as_ref().map(|modules| folder.join(modules));
    let modules = modules.or_else(|| common.modules.clone());
    let common = CommonFlags { file: folder.join(&record.file), modules, ..common.clone() };
    let LoadedFiles { loaded, .. } = load::read(&common)?;
    Ok(loaded.cluster)
}

/// The descriptions that hosts carry, and the hosts without an answer, each with the reason.
type Answers = (Vec<(String, Description)>, Vec<(String, NoDescription)>);

/// Asks all hosts of a cluster that carry its description. `base` has the keys that they are known by.
async fn ask_all(cluster: &Cluster, base: &Path, terminal: &Terminal) -> Result<Answers, CliError> {
    let carriers = cluster.hosts.iter().filter(|(_, host)| host.carries_description);
    terminal.complain(&format!("comparing with {}\n", count(carriers.clone().count(), "host")));
    let unusable = |error: SettingsError| CliError::new(error.to_string());
    let mut ssh_hosts = SshHosts::of_operator(base).map_err(unusable)?;
    let mut asked = Vec::new();
    for (name, host) in carriers {
        let prefix = host.prefix.as_ref().unwrap_or(&cluster.prefix).trim_end_matches('/').to_owned();
        let ssh = match host.transport {
            TransportKind::Local => None,
            TransportKind::Ssh => Some(connection(&mut ssh_hosts, cluster, host).map_err(unusable)?),
        };
        asked.push(async move {
            let answer = match ssh {
                None => carried(&Local, &prefix, cluster).await,
                Some(ssh) => carried(&ssh, &prefix, cluster).await,
            };
            (name.to_string(), answer)
        });
    }
    let answers: Vec<_> = futures::stream::iter(asked).buffer_unordered(PARALLEL_HOSTS).collect().await;
    let (mut others, mut silent) = (Vec::new(), Vec::new());
    for (host, answer) in answers {
        match answer {
            Ok(description) => others.push((host, description)),
            Err(why) => silent.push((host, why)),
        }
    }
    others.sort_by(|(a, _), (b, _)| a.cmp(b));
    silent.sort_by(|(a, _), (b, _)| a.cmp(b));
    Ok((others, silent))
}

fn connection(ssh_hosts: &mut SshHosts, cluster: &Cluster, host: &HostSpec) -> Result<Ssh, SettingsError> {
    // The description is read without root.
    let options = SshOptions { sudo: None, ..host.ssh.clone().or(&cluster.ssh) };
    ssh_hosts.host(host.name.as_str(), &host.address.value, &options)
}

async fn carried(transport: &impl Transport, prefix: &str, cluster: &Cluster) -> Result<Description, NoDescription> {
    let description = read_description(transport, prefix).await?;
    if description.record.cluster == cluster.name.value {
        return Ok(description);
    }
    Err(NoDescription::Foreign(description.record.cluster.to_string()))
}

/// The state to recover. Where hosts differ, only the operator can tell whether one was down or was tampered with.
fn choose(
    mut states: Vec<PlatformState>,
    flags: &RecoverFlags,
    terminal: &Terminal,
) -> Result<PlatformState, CliError> {
    if let Some(wanted) = flags.choose.as_deref() {
        // The digest covers the files and not their record, so of several states with it that of the named host counts.
        states.sort_by_key(|state| !state.hosts.contains(&flags.from));
        let found = states.iter().position(|state| is_chosen(&state.description, Some(wanted)));
        return found.map(|index| states.swap_remove(index)).ok_or_else(|| {
            let known: Vec<String> = states.iter().map(|state| state.description.record.contents.short()).collect();
            CliError::with_help(
                format!("no host carries {wanted}; nothing was written"),
                format!("--choose takes one of {}", known.join(", ")),
            )
        });
    }
    if states.len() > 1 {
        let message = format!("the hosts carry different files:\n{}", differences(&states));
        let question = format!("{message}\nType 'yes' to take the last applied ones, of the first line: ");
        // A plain "yes" must not let a third host with a later date overrule the two named ones.
        let answer = if flags.witness.is_none() { terminal.ask(&question) } else { None };
        match answer {
            Some(true) => {}
            Some(false) => return Err(CliError::new("not confirmed; nothing was written")),
            None => {
                return Err(CliError::with_help(
                    format!("{message}\nnothing was written"),
                    "choose the state that you trust: --choose DIGEST",
                ));
            }
        }
    }
    Ok(states.swap_remove(0))
}

/// A line for each state, and the files that differ from the first one.
fn differences(states: &[PlatformState]) -> String {
    let mut text = String::new();
    for state in states {
        let record = &state.description.record;
        _ = writeln!(
            text,
            "  {}  applied by {} at {}, on {}",
            record.contents.short(),
            printable(&record.by, LONGEST),
            printable(&record.at, LONGEST),
            state.hosts.join(", ")
        );
        let Some(first) = states.first().map(|first| &first.description.files) else { continue };
        let own = &state.description.files;
        let mut differ: Vec<&String> = first.keys().chain(own.keys()).collect();
        differ.retain(|path| first.get(*path) != own.get(*path));
        differ.sort();
        differ.dedup();
        if !differ.is_empty() {
            let named: Vec<String> = differ.iter().take(NAMED).map(|path| printable(path, LONGEST)).collect();
            let more = differ.len().saturating_sub(NAMED);
            let more = if more > 0 { format!(" and {more} more") } else { String::new() };
            _ = writeln!(text, "      other files there: {}{more}", named.join(", "));
        }
    }
    text
}

fn move_to(folder: tempfile::TempDir, out: &Path) -> Result<(), CliError> {
    let failed = |cause: std::io::Error| CliError::new(format!("{}: {cause}", out.display()));
    if out.exists() {
        fs::remove_dir(out).map_err(failed)?;
    }
    let made = folder.keep();
    fs::rename(&made, out).map_err(|cause| {
        _ = fs::remove_dir_all(&made);
        failed(cause)
    })
}
