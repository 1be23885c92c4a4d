//! A root cause in words, and which other findings only repeat it.

use super::alike::names_in;
use super::fold;
use crate::inventory::{CauseSubject, RootCause, printable};
use crate::model::HostName;
use crate::plan::Refusal;

/// Longest reason, in characters.
const LONGEST: usize = 400;

/// A command may have targets and options that the next one needs, too.
pub(super) const SAME_COMMAND: &str = "the same command";

/// Most hosts that a command names.
const IN_COMMAND: usize = 4;

/// `node3 could not be observed: the host can't be reached: …`.
pub(super) fn sentence(cause: &RootCause) -> String {
    let example = match &cause.subject {
        CauseSubject::Unobserved(hosts) if hosts.len() > 1 => hosts.first().map(|host| format!("; {host}")),
        _ => None,
    };
    format!("{}{}: {}", state(cause), example.unwrap_or_default(), printable(&cause.why, LONGEST))
}

/// The advice that came with the reason.
pub(super) fn help(cause: &RootCause) -> Option<String> {
    cause.help.as_ref().map(|help| printable(help, LONGEST))
}

fn state(cause: &RootCause) -> String {
    match &cause.subject {
        CauseSubject::Unobserved(hosts) => format!("{} could not be observed", fold::hosts(hosts)),
        CauseSubject::Rejecting(instances) => format!("{} can't be probed", fold::instances(instances)),
    }
}

/// All causes in a few words each, for the last line of an output.
pub(super) fn summary(causes: &[&RootCause]) -> String {
    let rejections = causes.iter().filter(|cause| matches!(cause.subject, CauseSubject::Rejecting(_)));
    let rejections = rejections.map(|cause| format!("{}: {}", state(cause), printable(cause.gist(), LONGEST)));
    let hosts = unobserved(causes);
    let of_hosts = (!hosts.is_empty()).then(|| format!("{} could not be observed", fold::hosts(hosts)));
    of_hosts.into_iter().chain(rejections).collect::<Vec<_>>().join("; ")
}

/// What to do next. `command` stands for one that takes `--without`: [`SAME_COMMAND`], or a name in backticks.
pub(super) fn next_command(causes: &[&RootCause], command: &str) -> String {
    let hosts = unobserved(causes);
    let options: Vec<String> = hosts.iter().map(|host| format!("--without {host}")).collect();
    match hosts.len() {
        0 => format!("correct that, then run {command}"),
        1 => format!("bring it back, or run {command} with `{}`", options.concat()),
        2..=IN_COMMAND => format!("bring them back, or run {command} with `{}`", options.join(" ")),
        _ => format!("bring them back, or run {command} with `--without HOST` for each of them"),
    }
}

fn unobserved<'a>(causes: &[&'a RootCause]) -> Vec<&'a HostName> {
    let hosts = |cause: &&'a RootCause| match &cause.subject {
        CauseSubject::Unobserved(hosts) => hosts.as_slice(),
        CauseSubject::Rejecting(_) => &[],
    };
    causes.iter().flat_map(hosts).collect()
}

/// Whether a message has failed for this reason, and so says nothing new.
pub(super) fn is_repeated_by(cause: &RootCause, message: &str) -> bool {
    !cause.gist().is_empty() && message.contains(cause.gist()) && is_about_its_subject(cause, message)
}

/// Whether a message names one of its hosts, or an instance of one of its roles.
pub(super) fn is_about_its_subject(cause: &RootCause, message: &str) -> bool {
    match &cause.subject {
        CauseSubject::Unobserved(hosts) => names_in(message).any(|word| hosts.iter().any(|host| host.as_str() == word)),
        CauseSubject::Rejecting(instances) => instances.iter().any(|id| message.contains(&format!("{}@", id.role))),
    }
}

/// Whether a refusal stands because of this cause.
pub(super) fn leads_to(cause: &RootCause, refusal: &Refusal) -> bool {
    let follows = match (&cause.subject, refusal.name.as_str()) {
        (CauseSubject::Unobserved(_), Refusal::UNOBSERVED | Refusal::MAX_UNAVAILABLE | Refusal::QUORUM) => {
            is_about_its_subject(cause, &refusal.help)
        }
        (_, Refusal::UNASKED | Refusal::SETTING_UNREAD) => is_repeated_by(cause, &refusal.message),
        _ => false,
    };
    follows && refusal.waived.is_none()
}
