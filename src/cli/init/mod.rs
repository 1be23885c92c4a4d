//! `esplan init`: a first `cluster.kdl` and its lock.

mod hosts;
mod secure;
mod software;
mod text;

use super::error::CliError;
use super::exit::Exit;
use super::flags::CommonFlags;
use super::format::write;
use super::lock::{LockFlags, lock};
use super::modules;
use super::terminal::Terminal;
use crate::diag::nearest;
use crate::model::{Module, is_name};
use std::path::Path;
use std::sync::Arc;
use text::{FirstPlatform, FirstService};

/// Flags of `esplan init`.
#[derive(Debug, Clone, clap::Args)]
#[command(after_help = super::examples::INIT)]
pub struct InitFlags {
    /// Three hosts on this machine, to try it out; each is a folder with its own loopback address.
    #[arg(long, conflicts_with = "hosts")]
    pub sandbox: bool,
    /// Hosts that are reached over SSH: names or addresses, separated by commas. init looks at them, and changes nothing.
    #[arg(long, value_name = "HOST,…", value_delimiter = ',')]
    pub hosts: Vec<String>,
    /// The services, separated by commas; `esplan modules` lists them. `logs` is the whole way from files to the index.
    #[arg(long, value_name = "MODULE,…", value_delimiter = ',')]
    pub with: Vec<String>,
    /// Give every port TLS and a login: also writes a CA, and passwords into a folder that git ignores.
    #[arg(long)]
    pub secure: bool,
    /// Seal the secrets for this public key, of SSH or age, so that git and the hosts carry them. Can be given several times.
    #[arg(long, value_name = "KEY", requires = "secure")]
    pub seal_for: Vec<String>,
}

/// Writes the file and its lock. Never overwrites a file.
pub(crate) async fn init(common: &CommonFlags, flags: &InitFlags, terminal: &Terminal) -> Result<Exit, CliError> {
    if common.file.exists() {
        return Err(CliError::with_help(
            format!("{} exists already; nothing was written", common.file.display()),
            "run it in an empty folder, or name another file with --file",
        ));
    }
    if !flags.sandbox && flags.hosts.is_empty() {
        return Err(CliError::with_help(
            "no hosts are named; nothing was written",
            "name them: --hosts node1,node2,node3; or try it out on this machine: --sandbox",
        ));
    }
    let modules = modules::all(common)?;
    let mut first = FirstPlatform {
        cluster: cluster_name(&common.file),
        services: services(&modules, &flags.with, flags.secure)?.into_iter().map(FirstService::new).collect(),
        hosts: if flags.sandbox { None } else { Some(hosts::named(&flags.hosts)?) },
        is_secured: flags.secure,
        sealed_for: None,
    };
    if flags.secure {
        secure::refuse_obstacles(&common.file, &first, &modules)?;
        first.sealed_for = secure::operators(&common.file, &flags.seal_for)?;
    }
    if let Some(list) = &mut first.hosts {
        hosts::look_at(list, &common.file, terminal).await;
    }
    if flags.secure {
        secure::init(common, first, terminal).await?;
        terminal
            .print("Next: `esplan` shows the plan, `esapply` applies it, `esplan client SERVICE` sets up a client.\n");
        return Ok(Exit::Done);
    }
    write(&common.file, &first.text())?;
    terminal.print(&format!("{}: written\n", common.file.display()));
    if !flags.sandbox {
        terminal.complain(
            "warning: this platform has neither TLS nor logins: everybody who reaches the hosts can read and delete its data\n  \
             for a secured one, run the same command with --secure in an empty folder\n",
        );
    }
    lock(common, &LockFlags::default(), terminal).await?;
    terminal.print("Next: `esplan` shows the plan, `esapply` applies it.\n");
    Ok(Exit::Done)
}

/// The modules of the services, each after those that it can't do without.
fn services(modules: &[Arc<Module>], wanted: &[String], is_secured: bool) -> Result<Vec<Arc<Module>>, CliError> {
    let usual = |module: &&Arc<Module>| module.release.starter.as_ref().is_some_and(|starter| starter.usual);
    let mut names: Vec<String> = wanted.iter().map(|name| name.trim().to_owned()).collect();
    if names.is_empty() {
        names = modules.iter().filter(usual).map(|module| module.name.value.to_string()).collect();
    }
    let mut services = Vec::new();
    for name in &names {
        add_service(name, modules, is_secured, &mut services)?;
    }
    Ok(services)
}

fn add_service(
    name: &str,
    modules: &[Arc<Module>],
    is_secured: bool,
    services: &mut Vec<Arc<Module>>,
) -> Result<(), CliError> {
    let by_alias = || modules.iter().find(|module| alias(module) == Some(name));
    let Some(module) = modules.iter().find(|module| module.name.as_str() == name).or_else(by_alias) else {
        let near = nearest(name, usable_names(modules, is_secured)).map(|near| format!("did you mean `{near}`? "));
        let help = format!("{}{}", near.unwrap_or_default(), usable_names_help(modules, is_secured));
        return Err(CliError::with_help(format!("there is no module `{name}`"), help));
    };
    let Some(starter) = &module.release.starter else {
        return Err(CliError::with_help(
            format!("{name} needs parameters or downloads that init can't choose; nothing was written"),
            format!("{}; then add {name} to the file: `esplan explain {name}`", usable_names_help(modules, is_secured)),
        ));
    };
    if services.iter().any(|service| service.name.value == module.name.value) {
        return Ok(());
    }
    for needed in &starter.with {
        add_service(needed.as_str(), modules, is_secured, services)?;
    }
    services.push(Arc::clone(module));
    Ok(())
}

/// The names that `--with` takes.
fn usable_names(modules: &[Arc<Module>], is_secured: bool) -> Vec<&str> {
    let is_usable =
        |module: &&Module| module.release.starter.is_some() && (!is_secured || secure::obstacle(module).is_none());
    let usable = modules.iter().map(Arc::as_ref).filter(is_usable);
    usable.clone().map(|module| module.name.as_str()).chain(usable.filter_map(alias)).collect()
}

fn usable_names_help(modules: &[Arc<Module>], is_secured: bool) -> String {
    let command = if is_secured { "init --secure" } else { "init" };
    format!("{command} can use {}", usable_names(modules, is_secured).join(", "))
}

fn alias(module: &Module) -> Option<&str> {
    Some(module.release.starter.as_ref()?.alias.as_ref()?.as_str())
}

/// The name of the folder that the file is in, if a cluster can have it.
fn cluster_name(file: &Path) -> String {
    let folder = std::path::absolute(file).ok().and_then(|path| path.parent().map(Path::to_path_buf));
    let name = folder.and_then(|folder| folder.file_name().map(|name| name.to_string_lossy().to_ascii_lowercase()));
    name.filter(|name| is_name(name)).unwrap_or_else(|| "logs".to_owned())
}
