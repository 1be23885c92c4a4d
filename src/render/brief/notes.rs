//! Notes, warnings and refusals in the short form: each cause once.

use crate::inventory::RootCause;
use crate::model::HostName;
use crate::plan::{Refusal, RequirementCheck, Warning};
use crate::render::notes::{help_line, labelled, message, refusal_line, sentences};
use crate::render::style::Tone;
use crate::render::text_writer::TextWriter;
use crate::render::{ShownPlan, alike, causes, host_requirements, words};
use indexmap::{IndexMap, IndexSet};
use std::collections::BTreeSet;
use std::fmt::Write as _;

/// Most warnings or refusals of one name.
const OF_ONE_NAME: usize = 5;

/// Notes, then warnings, then refusals: the most important ones last, where people look first.
pub(super) fn section(shown: &ShownPlan<'_>, writer: &TextWriter) -> String {
    let ShownPlan { plan, report, platform, .. } = *shown;
    let hosts = platform.hosts.keys().collect();
    // The differences list the new users.
    let needs: Vec<RequirementCheck> = report.needs.iter().filter(|need| !need.is_new_user()).cloned().collect();
    let mut text = host_requirements::missing(&needs, writer);
    text.extend(sentences(report).iter().map(|note| labelled("note:", Tone::Quiet, note, writer)));
    text + &warning_lines(&plan.warnings, &report.causes, &hosts, writer)
        + &refusal_lines(&plan.refusals, &report.causes, &hosts, writer)
}

/// Of the warnings of one name that repeat a root cause, only the first is shown.
fn warning_lines(
    warnings: &[Warning],
    root_causes: &[RootCause],
    hosts: &BTreeSet<&HostName>,
    writer: &TextWriter,
) -> String {
    let messages = warnings.iter().map(|warning| (warning.name.as_str(), message(&warning.message)));
    let mut by_name: IndexMap<&str, Vec<String>> = IndexMap::new();
    for (name, message) in alike::by_host(messages, hosts) {
        by_name.entry(name).or_default().push(message);
    }
    let mut text = String::new();
    for (name, messages) in by_name {
        let mut named_causes = BTreeSet::new();
        let is_news = |message: &&String| {
            let cause = root_causes.iter().position(|cause| causes::is_repeated_by(cause, message));
            cause.is_none_or(|cause| named_causes.insert(cause))
        };
        let shown: Vec<&String> = messages.iter().filter(is_news).take(OF_ONE_NAME).collect();
        text.extend(shown.iter().map(|one| labelled("warning:", Tone::Changed, &format!("{one} ({name})"), writer)));
        text.push_str(&more(messages.len() - shown.len(), "more warning", name));
    }
    text
}

/// Each root cause with the refusals that follow from it, then the other refusals.
pub(in crate::render) fn refusal_lines(
    refusals: &[Refusal],
    root_causes: &[RootCause],
    hosts: &BTreeSet<&HostName>,
    writer: &TextWriter,
) -> String {
    let mut text: String = root_causes.iter().filter_map(|cause| of_cause(cause, refusals, writer)).collect();
    let mut by_name: IndexMap<&str, Vec<&Refusal>> = IndexMap::new();
    for refusal in refusals.iter().filter(|refusal| !root_causes.iter().any(|cause| causes::leads_to(cause, refusal))) {
        by_name.entry(refusal.name.as_str()).or_default().push(refusal);
    }
    for (name, refusals) in by_name {
        let Some(&first) = refusals.first() else { continue };
        let messages = refusals.iter().map(|one| ((&one.help, &one.at), message(&one.message)));
        let folded = alike::by_host(messages, hosts);
        let shown: Vec<Refusal> = (folded.iter().take(OF_ONE_NAME).cloned())
            .map(|((help, at), message)| Refusal { message, help: help.clone(), at: at.clone(), ..first.clone() })
            .collect();
        for with_same_help in shown.chunk_by(|one, next| one.help == next.help) {
            text.extend(with_same_help.iter().map(|refusal| refusal_line(refusal, writer)));
            text.extend(with_same_help.first().filter(|one| one.waived.is_none()).map(|one| help_line(one, writer)));
        }
        text.push_str(&more(folded.len().saturating_sub(OF_ONE_NAME), "more refusal", name));
    }
    text
}

/// `None` if no refusal follows from the cause.
fn of_cause(cause: &RootCause, refusals: &[Refusal], writer: &TextWriter) -> Option<String> {
    let following: Vec<&Refusal> = refusals.iter().filter(|refusal| causes::leads_to(cause, refusal)).collect();
    let is_direct = |refusal: &&&Refusal| [Refusal::UNOBSERVED, Refusal::UNASKED].contains(&refusal.name.as_str());
    let &first = following.iter().find(is_direct).or(following.first())?;
    let mut text = labelled("refused:", Tone::Bad, &format!("{} ({})", causes::sentence(cause), first.name), writer);
    let help = causes::help(cause).into_iter().chain([first.help.clone()]).collect::<Vec<_>>().join("; ");
    text.push_str(&help_line(&Refusal { help, ..first.clone() }, writer));
    let others: IndexSet<String> =
        following.iter().filter(|other| other.name != first.name).map(|other| other.name.to_string()).collect();
    if !others.is_empty() {
        _ = writeln!(text, "    also refused for that: {}", Vec::from_iter(others).join(", "));
    }
    Some(text)
}

fn more(number: usize, what: &str, name: &str) -> String {
    if number == 0 { String::new() } else { format!("    and {} ({name}), shown by -v\n", words::count(number, what)) }
}
