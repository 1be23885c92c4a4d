//! The gates as text. Those that would block a rollout have their answers.

use super::{GateState, Gates, ServiceGates};
use crate::desired::Platform;
use crate::inventory::{NetworkFault, NetworkReport, RootCause, printable};
use crate::model::InstanceId;
use crate::plan::RequirementCheck;
use crate::render::brief::refusal_lines;
use crate::render::style::{Style, Tone, wrapped};
use crate::render::text_writer::{TextOptions, TextWriter};
use crate::render::{causes, fold, host_requirements, network_faults, words};
use std::fmt::Write as _;

/// Longest text of a rule.
const RULE: usize = 600;

/// Gates with the same name, role and answer, in one row.
struct Row<'a> {
    gate: &'a str,
    role: Option<&'a str>,
    holds: bool,
    says: &'a str,
    instances: Vec<&'a InstanceId>,
}

impl Gates {
    /// The gates for people.
    pub fn text(&self, colour: bool, width: usize) -> String {
        let (style, width) = (Style { colour }, width.max(40));
        let mut text = String::new();
        for service in &self.services {
            text.push_str(&section(service, style, width));
            text.push('\n');
        }
        text.push_str(&network_section(&self.network, style));
        for refusal in &self.refusals {
            let message = printable(&refusal.message_with_place(), RULE);
            let (tone, word, help) = match &refusal.waived {
                Some(reason) => (Tone::Quiet, "waived", format!("reason: {}", printable(reason, RULE))),
                None => (Tone::Bad, "refused", format!("help: {}", printable(&refusal.help, usize::MAX))),
            };
            let head = format!("{word}: {}: {message}", refusal.name);
            _ = writeln!(text, "{}", style.paint(tone, &wrapped(&head, 0, 2, width)));
            _ = writeln!(text, "  {}\n", wrapped(&help, 2, 2, width));
        }
        let tone = if self.passes { Tone::Added } else { Tone::Bad };
        _ = writeln!(
            text,
            "{}: {}",
            self.cluster,
            style.paint(tone, &wrapped(&self.verdict(), self.cluster.len() + 2, 2, width))
        );
        text
    }

    /// The short form: the refusals with their root causes, and only the gates that would block. `requirements` stand before
    /// the verdict.
    pub fn brief(
        &self,
        platform: &Platform,
        found: &[RootCause],
        requirements: &[RequirementCheck],
        options: &TextOptions,
    ) -> String {
        let writer = TextWriter::new(options);
        let mut services = String::new();
        let (passing, others): (Vec<_>, Vec<_>) =
            self.services.iter().partition(|service| service.runs && service.passes && service.first.is_empty());
        for service in others {
            let is_news =
                |gate: &&GateState| !gate.holds && !found.iter().any(|cause| causes::is_repeated_by(cause, &gate.says));
            let gates = service.gates.iter().filter(is_news).cloned().collect();
            services.push_str(&section(&ServiceGates { gates, ..service.clone() }, writer.style, writer.width));
        }
        if !passing.is_empty() {
            let names: Vec<&str> = passing.iter().map(|service| service.service.as_str()).collect();
            let names = writer.paint(Tone::Strong, &names.join(", "));
            _ = writeln!(services, "{names}: {}", writer.paint(Tone::Added, "all gates hold"));
        }
        let refuses = |cause: &&RootCause| self.refusals.iter().any(|refusal| causes::leads_to(cause, refusal));
        let refusing: Vec<&RootCause> = found.iter().filter(refuses).collect();
        let verdict = if refusing.is_empty() {
            self.verdict()
        } else {
            let (summary, next) = (causes::summary(&refusing), causes::next_command(&refusing, causes::SAME_COMMAND));
            format!("a rollout would not pass now, because {summary}; {next}")
        };
        let mut sections = vec![
            refusal_lines(&self.refusals, found, &platform.hosts.keys().collect(), &writer),
            services + network_section(&self.network, writer.style).strip_suffix('\n').unwrap_or_default(),
            host_requirements::missing(requirements, &writer),
            format!(
                "{}: {}\n",
                self.cluster,
                writer.paint(if self.passes { Tone::Added } else { Tone::Bad }, &verdict)
            ),
        ];
        sections.retain(|section| !section.is_empty());
        sections.join("\n")
    }

    /// `a rollout would pass now`, or what would block it.
    fn verdict(&self) -> String {
        if self.passes {
            return "a rollout would pass now".to_owned();
        }
        let mut parts = Vec::from_iter(self.network.blocking().next().map(|_| "the network".to_owned()));
        for service in self.services.iter().filter(|service| !service.passes) {
            let mut gates: Vec<&str> = Vec::new();
            for gate in service.gates.iter().filter(|gate| !gate.holds) {
                if !gates.contains(&gate.gate.as_str()) {
                    gates.push(&gate.gate);
                }
            }
            parts.push(format!("{} ({})", service.service, gates.join(", ")));
        }
        let mut rules: Vec<&str> = Vec::new();
        for refusal in self.refusals.iter().filter(|refusal| refusal.waived.is_none()) {
            if !rules.contains(&refusal.name.as_str()) {
                rules.push(refusal.name.as_str());
            }
        }
        let by = if parts.is_empty() { String::new() } else { format!("blocked by {}", words::and(&parts)) };
        let refused = if rules.is_empty() { String::new() } else { format!("refused: {}", rules.join(", ")) };
        let both: Vec<String> = [refused, by].into_iter().filter(|part| !part.is_empty()).collect();
        format!("a rollout would not pass now: {}", both.join("; "))
    }
}

fn network_section(report: &NetworkReport, style: Style) -> String {
    if report.is_empty() {
        return String::new();
    }
    let blocking: Vec<NetworkFault> = report.blocking().cloned().collect();
    let open = format!("{} open", words::count(report.open, "path"));
    let (tone, verdict) = match (blocking.is_empty(), report.unproven.is_empty()) {
        (false, _) => (Tone::Bad, "would block a rollout".to_owned()),
        (true, false) if report.open == 0 => (Tone::Changed, "not proven".to_owned()),
        (true, false) => (Tone::Changed, format!("{open}, others not proven")),
        (true, true) => (Tone::Added, open),
    };
    let mut text = format!("{}: {}\n", style.paint(Tone::Strong, "network"), style.paint(tone, &verdict));
    for line in network_faults(&blocking).into_iter().chain(network_faults(&report.unproven)) {
        _ = writeln!(text, "  {line}");
    }
    text + "\n"
}

fn section(service: &ServiceGates, style: Style, width: usize) -> String {
    let (tone, verdict) = match (service.runs, service.passes) {
        (false, _) => (Tone::Quiet, "runs nowhere; a rollout starts it".to_owned()),
        (true, true) => (Tone::Added, "would let a rollout pass".to_owned()),
        (true, false) => (Tone::Bad, "would block a rollout".to_owned()),
    };
    let name = style.paint(Tone::Strong, &service.service);
    let mut text = format!("{name}: {}\n", style.paint(tone, &verdict));
    for line in &service.first {
        _ = writeln!(text, "  first: {}", wrapped(line, 9, 9, width));
    }
    let rows = rows(&service.gates);
    let wide = rows.iter().map(|row| row.gate.chars().count()).max().unwrap_or(0).min(24);
    for row in &rows {
        let (tone, word) = if row.holds { (Tone::Added, "holds") } else { (Tone::Bad, "BLOCKS") };
        let word = style.paint(tone, &format!("{word:<6}"));
        let about = fold::instances(row.instances.iter().copied());
        let head = format!("  {:<wide$}  {word}  ", row.gate);
        let indent = 2 + wide.max(row.gate.chars().count()) + 2 + 6 + 2;
        _ = writeln!(text, "{}", format!("{head}{}", wrapped(&about, indent, indent, width)).trim_end());
        if !row.holds {
            _ = writeln!(text, "      {}", wrapped(row.says, 6, 6, width));
        }
    }
    text
}

/// Rows in the order of their first gates.
fn rows(gates: &[GateState]) -> Vec<Row<'_>> {
    let mut rows: Vec<Row<'_>> = Vec::new();
    for gate in gates {
        // The answer of a gate that holds differs between instances, and is not shown.
        let says = if gate.holds { "" } else { gate.says.as_str() };
        let alike = rows.iter_mut().find(|row| {
            row.gate == gate.gate && row.role == gate.role.as_deref() && row.holds == gate.holds && row.says == says
        });
        match alike {
            Some(row) => row.instances.extend(&gate.instance),
            None => rows.push(Row {
                gate: &gate.gate,
                role: gate.role.as_deref(),
                holds: gate.holds,
                says,
                instances: gate.instance.iter().collect(),
            }),
        }
    }
    rows
}
