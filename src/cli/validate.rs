//! `esplan validate`: the file and all modules, no host.

use super::error::CliError;
use super::exit::Exit;
use super::flags::CommonFlags;
use super::format::Findings;
use super::load::{self, LoadedFiles};
use super::sealed_file::StoredSecrets;
use super::selection;
use super::terminal::Terminal;
use crate::config::{Loaded, Reach};
use crate::desired::{DesiredService, Logins, ModuleObjection, Platform};
use crate::diag::{Code, Diag, Sources};
use crate::render::{count, findings};
use crate::{cases, plan};

/// Prints the findings. A format for programs goes to standard output, and the text for people to standard error.
pub(crate) fn validate(
    common: &CommonFlags,
    waive: &[String],
    format: Findings,
    terminal: &Terminal,
) -> Result<Exit, CliError> {
    let waivers = selection::waivers(waive)?;
    let checked = load::read_reach(common, Reach::All).and_then(|LoadedFiles { loaded, mut sources, .. }| {
        let (lock, _) = load::read_lock(common, &mut sources)?;
        StoredSecrets::of_cluster(&common.file, &loaded.cluster)?;
        let (platform, mistakes) = cases::expand_alone(&loaded, &lock);
        let Some(platform) = platform else {
            return Err(CliError::Diagnostics([loaded.declared.diags(), mistakes.into_reports(&sources)].concat()));
        };
        let blocks = |objection: &ModuleObjection| !objection.is_warning && !waivers.contains_key(&objection.name);
        let refusals = [refusals(&loaded, &platform, &sources), objections(&platform, blocks, &sources)].concat();
        if !refusals.is_empty() {
            return Err(CliError::Diagnostics(refusals));
        }
        let of_file = loaded.warnings.iter().map(|warning| warning.clone().with_sources(&sources));
        let warnings: Vec<Diag> = of_file.chain(objections(&platform, |one| !blocks(one), &sources)).collect();
        Ok((loaded, warnings))
    });
    let (mistakes, warnings) = match &checked {
        Ok((_, warnings)) => (&[][..], warnings.as_slice()),
        Err(CliError::Diagnostics(mistakes)) => (mistakes.as_slice(), &[][..]),
        Err(CliError::Plain { .. }) => (&[][..], &[][..]),
    };
    if !matches!(checked, Err(CliError::Plain { .. })) {
        match format {
            Findings::Text => {}
            Findings::Json => terminal.print(&findings::json(mistakes, warnings)),
            Findings::Github => terminal.print(&findings::github(mistakes, warnings)),
            Findings::Sarif => terminal.print(&findings::sarif(mistakes, warnings, env!("CARGO_PKG_VERSION"))),
        }
    }
    let (loaded, warnings) = checked?;
    for warning in &warnings {
        terminal.complain(&format!("warning: {}\n", warning.message));
    }
    if format == Findings::Text {
        let cluster = &loaded.cluster;
        let instances: usize = cluster.roles.iter().map(|role| role.hosts.len()).sum();
        terminal.print(&format!(
            "{}: {}, {}, {}, {}: valid\n",
            cluster.name,
            count(cluster.hosts.len(), "host"),
            count(cluster.roles.len(), "role"),
            count(instances, "instance"),
            count(loaded.modules.len(), "module"),
        ));
    }
    Ok(Exit::Done)
}

/// The named `refuse` and the `warn` of modules that need no host, each at the first role that it is about.
fn objections(platform: &Platform, is_wanted: impl Fn(&ModuleObjection) -> bool, sources: &Sources) -> Vec<Diag> {
    let wanted = platform.objections.iter().filter(|(one, _)| one.login == Logins::Any && is_wanted(one));
    let reports = wanted.filter_map(|(objection, roles)| {
        let message = format!("{} ({})", objection.message, objection.name);
        let report = Diag::at(Code::Unsupported, *roles.values().next()?, message);
        Some(objection.help.iter().fold(report, Diag::help).with_sources(sources))
    });
    reports.collect()
}

/// The planner's own refusals that need no host.
fn refusals(loaded: &Loaded, platform: &Platform, sources: &Sources) -> Vec<Diag> {
    let declared_twice = |service: &DesiredService| {
        let refusal = plan::declared_twice(service)?;
        let role = loaded.cluster.roles.iter().rfind(|role| role.service == service.name)?;
        Some(Diag::at(Code::Unsupported, role.span, refusal.message).help(refusal.help).with_sources(sources))
    };
    let mut refusals = platform.file_conflicts.diags();
    refusals.extend(platform.services.values().filter_map(declared_twice));
    refusals
}
