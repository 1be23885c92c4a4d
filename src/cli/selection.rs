//! What `--only`, `--without`, `--waive` and `--purge` name, checked against the platform.

use super::error::CliError;
use super::flags::Selection;
use crate::desired::{Instance, Platform};
use crate::model::{HostName, InstanceId, Name, RoleId};
use crate::plan::{PlanOptions, Target};
use std::collections::{BTreeMap, BTreeSet};

/// Plan options with the targets of `--only` and the hosts of `--without`.
pub(crate) fn selected(only: &[String], without: &[String], platform: &Platform) -> Result<PlanOptions, CliError> {
    let mut options = PlanOptions::default();
    for text in only {
        options.only.push(target("--only: ", text, platform)?);
    }
    for text in without {
        let host = HostName::new(text).ok().filter(|host| platform.hosts.contains_key(host));
        let host = host.ok_or_else(|| CliError::new(format!("--without: no host `{text}` in the file")))?;
        options.without.insert(host);
    }
    Ok(options)
}

/// Plan options with the targets of a command in both spellings. They select at least one instance.
pub(crate) fn of_targets(
    selection: &Selection,
    without: &[String],
    platform: &Platform,
) -> Result<PlanOptions, CliError> {
    let mut options = selected(&selection.only, without, platform)?;
    for text in &selection.targets {
        options.only.push(target("", text, platform)?);
    }
    refuse_empty(&options, &selection.all_targets(), platform)?;
    Ok(options)
}

/// `place` begins the message for a text that names nothing.
fn target(place: &str, text: &str, platform: &Platform) -> Result<Target, CliError> {
    Target::parse(text, platform).map_err(|unknown| {
        let message = format!("{place}{unknown}");
        match &unknown.nearest {
            Some(nearest) => CliError::with_help(message, format!("did you mean `{nearest}`?")),
            None => CliError::new(message),
        }
    })
}

/// The declared instances that the targets of a command name, by name; at least one.
pub(crate) fn instances<'a>(texts: &[String], platform: &'a Platform) -> Result<Vec<&'a Instance>, CliError> {
    let only = texts.iter().map(|text| target("", text, platform)).collect::<Result<_, _>>()?;
    let options = PlanOptions { only, ..PlanOptions::default() };
    refuse_empty(&options, texts, platform)?;
    Ok(platform.declared.values().filter(|instance| options.selects(&instance.id, &instance.service)).collect())
}

/// Refuses a selection without an instance: a host without roles, or one that is left out at the same time.
pub(crate) fn refuse_empty(options: &PlanOptions, only: &[String], platform: &Platform) -> Result<(), CliError> {
    let mut instances = platform.declared.values().chain(platform.removed.values());
    if only.is_empty() || instances.any(|instance| options.selects(&instance.id, &instance.service)) {
        return Ok(());
    }
    let message = format!("no instance matches {}", only.join(", "));
    Err(CliError::with_help(message, "`esplan status -v` lists all instances"))
}

/// The data that `--purge ROLE@HOST` names.
pub(crate) fn purged(texts: &[String]) -> Result<BTreeSet<InstanceId>, CliError> {
    let instance = |text: &String| {
        let parts = text.split_once('@').map(|(role, host)| (RoleId::new(role), HostName::new(host)));
        match parts {
            Some((Ok(role), Ok(host))) => Ok(InstanceId::new(role, host)),
            _ => Err(CliError::with_help(
                format!("--purge `{text}`: expected ROLE@HOST"),
                "copy the name from the plan, which lists the data that is kept",
            )),
        }
    };
    texts.iter().map(instance).collect()
}

/// The refusals that `--waive NAME=REASON` names, with their reasons.
pub(crate) fn waivers(texts: &[String]) -> Result<BTreeMap<Name, String>, CliError> {
    let mut waivers = BTreeMap::new();
    for text in texts {
        let parts = text.split_once('=').map(|(name, reason)| (name, reason.trim().trim_matches('"')));
        let waiver = parts
            .filter(|(_, reason)| !reason.is_empty())
            .and_then(|(name, reason)| Name::new(name).ok().map(|name| (name, reason.to_owned())));
        let (name, reason) = waiver.ok_or_else(|| {
            CliError::with_help(
                format!("--waive `{text}`: expected the name of a refusal and a reason"),
                "e.g. --waive quorum-outage=\"maintenance window of Sunday\"",
            )
        })?;
        waivers.insert(name, reason);
    }
    Ok(waivers)
}
