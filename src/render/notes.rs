//! Notes, warnings and refusals of a plan as text.

use super::fold;
use super::open_ports::open_ports;
use super::style::{Tone, wrapped};
use super::text_writer::TextWriter;
use crate::inventory::printable;
use crate::model::InstanceId;
use crate::plan::{Note, Plan, PlanReport, Refusal, WhyStays};

/// Longest text of a host or service, in characters.
const LONGEST: usize = 200;

/// Notes, then warnings, then refusals: the most important ones last, where people look first.
pub(super) fn section(plan: &Plan, report: &PlanReport, writer: &TextWriter) -> String {
    let mut text = super::host_requirements::missing(&report.needs, writer);
    for note in sentences(report) {
        text.push_str(&labelled("note:", Tone::Quiet, &note, writer));
    }
    for warning in &plan.warnings {
        let message = format!("{} ({})", message(&warning.message), warning.name);
        text.push_str(&labelled("warning:", Tone::Changed, &message, writer));
    }
    for refusal in &plan.refusals {
        text.push_str(&refusal_line(refusal, writer));
        text.extend(refusal.waived.is_none().then(|| help_line(refusal, writer)));
    }
    text
}

/// A message with text of hosts and services in it, ready to print.
pub(super) fn message(text: &str) -> String {
    printable(text, LONGEST * 2)
}

/// The notes as sentences.
pub(super) fn sentences(report: &PlanReport) -> Vec<String> {
    let not_selected: Vec<&InstanceId> = report
        .notes
        .iter()
        .filter_map(|note| match note {
            Note::NotSelected { instance } => Some(instance),
            _ => None,
        })
        .collect();
    let not_selected = match not_selected.as_slice() {
        [] => None,
        [one] => Some(format!("{one} differs too and was not selected")),
        several => {
            let names = fold::instances(several.iter().copied());
            Some(format!("{names} differ too and were not selected"))
        }
    };
    let of_plan = report.notes.iter().filter_map(sentence).chain(not_selected);
    let previews = report
        .previews
        .iter()
        .flat_map(|(service, lines)| lines.iter().map(move |line| format!("{service}: {}", message(line))));
    open_ports(&report.open_ports).into_iter().chain(previews).chain(of_plan).collect()
}

pub(super) fn labelled(label: &str, tone: Tone, message: &str, writer: &TextWriter) -> String {
    format!("{} {}\n", writer.paint(tone, label), wrapped(message, label.len() + 1, 4, writer.width))
}

/// A refusal with its name, and with the reason if it is waived.
pub(super) fn refusal_line(refusal: &Refusal, writer: &TextWriter) -> String {
    let message = message(&refusal.message_with_place());
    if let Some(why) = &refusal.waived {
        let message = format!("{message} ({}); reason: {}", refusal.name, printable(why, LONGEST));
        return labelled("waived:", Tone::Changed, &message, writer);
    }
    labelled("refused:", Tone::Bad, &format!("{message} ({})", refusal.name), writer)
}

/// Whether a refusal can be waived, and its own help does not say how.
pub(super) fn help_lacks_waiver(refusal: &Refusal) -> bool {
    refusal.can_be_waived() && !refusal.help.contains(&format!("--waive {}=", refusal.name))
}

/// The way out of a refusal, with its waiver.
pub(super) fn help_line(refusal: &Refusal, writer: &TextWriter) -> String {
    let (way_out, option) = (printable(&refusal.help, LONGEST * 2), format!("--waive {}=", refusal.name));
    let waiver =
        if help_lacks_waiver(refusal) { format!("; or waive it with {option}\"reason\"") } else { String::new() };
    format!("    {}\n", wrapped(&format!("help: {way_out}{waiver}"), 4, 10, writer.width))
}

/// What the destruction of a platform leaves.
fn stays(hosts: &str, what: &str, why: WhyStays) -> String {
    let what = printable(what, LONGEST * 2);
    match why {
        WhyStays::Data => {
            format!("data and logs stay on {hosts}: {what}; `esapply destroy --purge-data` deletes them, too")
        }
        WhyStays::Foreign => {
            format!(
                "these stay on {hosts}, because es_cluster did not make them or another user has files there: {what}"
            )
        }
        WhyStays::StartedByHand => {
            format!("these run on {hosts}, were started by hand, and keep running: {what}")
        }
        WhyStays::System => format!("others may use these, so they stay on {hosts}: {what}"),
        WhyStays::LeftOut if what.is_empty() => format!("nothing is changed on {hosts}, which is left out"),
        WhyStays::LeftOut => format!(
            "nothing is changed on {hosts}, which is left out, and what runs there keeps running: {what}; when it is \
             back, run the same command without --without"
        ),
    }
}

/// A note as a sentence; `None` when the differences show it already.
fn sentence(note: &Note) -> Option<String> {
    let text = match note {
        Note::LeavesLater { instance, service } => {
            format!("{instance} is removed in a later run: this run does not finish the rollout of {service}")
        }
        Note::Held { .. } | Note::Unobserved { .. } | Note::Orphan { .. } | Note::NotSelected { .. } => return None,
        Note::Without { host, instances } => {
            let down = match instances.as_slice() {
                [] => String::new(),
                [one] => format!(": {one} counts as down"),
                several => format!(": {} count as down", fold::instances(several)),
            };
            format!("planned without {host}{down}; run esapply again when {host} or its replacement is reachable")
        }
        Note::CanaryOnly { service, rest } => {
            format!("--canary-only: only the canary of {service} changes, not {}", fold::instances(rest))
        }
        Note::PassesNothingOn { hosts, told: true } => {
            format!("pass-on=#false: this machine sends the artifacts to {}", fold::hosts(hosts))
        }
        Note::PassesNothingOn { hosts, told: false } => {
            let verb = if hosts.len() == 1 { "has" } else { "have" };
            format!(
                "{} {verb} no ssh client to pass artifacts on: other hosts or this machine send them",
                fold::hosts(hosts)
            )
        }
        Note::PhaseLeft { service, phase } => {
            format!(
                "phase \"{phase}\" of {service} is left for a later run: not every instance finishes the phase before \
                 it in this one"
            )
        }
        Note::Stays { hosts, what, why } => stays(&fold::hosts(hosts), &what.join(", "), *why),
        Note::AfterUpgrade { service, says } => {
            format!("after this upgrade of {service}: {}", printable(says, LONGEST))
        }
        Note::SmallWaves { service, module, most } => {
            format!(
                "{service} restarts {most} at a time (max-unavailable): the module {module} has no `stops-together`, so \
                 its rules can't judge a larger wave"
            )
        }
        Note::OneAtATime { service, waived } => {
            format!("{service} restarts 1 at a time: with {waived} waived, its rules can't judge a larger wave")
        }
        Note::WaitsFor { service, on } => format!("{service} waits until {on} is complete"),
        Note::WaitedFor { instance, says } => {
            format!(
                "{instance} is as declared but not ready; esapply waits for it, and restarts it only if you run \
                 `esapply restart {instance}` ({})",
                printable(says, LONGEST)
            )
        }
        Note::Blocked { by, rest } => {
            let rest = fold::instances(rest);
            format!(
                "the declared configuration failed on {by}, so it is not applied to {rest}; change cluster.kdl, or run \
                 `esapply release {by}`"
            )
        }
    };
    Some(text)
}
