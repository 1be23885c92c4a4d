//! Which job `esapply run` means, and on which host.

use super::error::CliError;
use crate::desired::{DesiredJob, Platform};
use crate::diag::nearest;
use std::collections::BTreeSet;

/// The job with this name, and the same job on the hosts that take over if its host can't be reached. Only a job that works
/// through the API of its service has those: it does the same from any host and role.
pub(super) fn find<'a>(
    platform: &'a Platform,
    wanted: &str,
    host: Option<&str>,
) -> Result<(&'a DesiredJob, Vec<&'a DesiredJob>), CliError> {
    let (role, name) = wanted.split_once('/').map_or((None, wanted), |(role, name)| (Some(role), name));
    let matches = |job: &&DesiredJob| job.name.as_str() == name && role.is_none_or(|role| job.role.as_str() == role);
    let candidates: Vec<&DesiredJob> = platform.jobs.iter().filter(matches).collect();
    let Some((&first, others)) = candidates.split_first() else { return Err(unknown_job(platform, wanted)) };
    let are_alike = first.repeats.is_some() && others.iter().all(|job| job.repeats == first.repeats);
    let roles: BTreeSet<&str> = candidates.iter().map(|job| job.role.as_str()).collect();
    if roles.len() > 1 && !are_alike {
        let choices: Vec<String> = roles.iter().map(|role| format!("{role}/{name}")).collect();
        let message = format!("several roles have a job `{name}`");
        return Err(CliError::with_help(message, format!("name one of {}", choices.join(", "))));
    }
    let Some(host) = host else { return Ok((first, if are_alike { others.to_vec() } else { Vec::new() })) };
    candidates.iter().find(|job| job.host.as_str() == host).map(|job| (*job, Vec::new())).ok_or_else(|| {
        let hosts: Vec<&str> = candidates.iter().map(|job| job.host.as_str()).collect();
        let message = format!("--on: the role {} is not on `{host}`", first.role);
        CliError::with_help(message, format!("name one of its hosts: {}", hosts.join(", ")))
    })
}

fn unknown_job(platform: &Platform, wanted: &str) -> CliError {
    let full_names: BTreeSet<String> = platform.jobs.iter().map(|job| format!("{}/{}", job.role, job.name)).collect();
    let short_names: BTreeSet<&str> = platform.jobs.iter().map(|job| job.name.as_str()).collect();
    let message = format!("no role of the file has a job `{wanted}`");
    let full_names: Vec<&str> = full_names.iter().map(String::as_str).collect();
    match nearest(wanted, full_names.iter().copied().chain(short_names)) {
        Some(nearest) => CliError::with_help(message, format!("did you mean `{nearest}`?")),
        None if full_names.is_empty() => CliError::new(format!("{message}: its modules have no jobs")),
        None => CliError::with_help(message, format!("name one of {}", full_names.join(", "))),
    }
}
