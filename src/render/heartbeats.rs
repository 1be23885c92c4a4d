//! Heartbeats in `esplan status`, and in the report of a run.

use super::change_groups::without;
use super::style::{Style, Tone};
use super::{fold, words};
use crate::desired::HeartbeatFlow;
use crate::history::HeartbeatCount;
use crate::inventory::{HeartbeatState, HostHeartbeats, printable};
use crate::model::HostName;
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::time::Duration;

/// Longest note about a host, in characters.
const NOTE: usize = 200;

/// The heartbeats of all hosts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct HeartbeatStatus {
    /// Whether those of every host arrive.
    pub healthy: bool,
    /// The verdict in one line.
    pub verdict: String,
    /// The hosts that write them, by name.
    pub hosts: Vec<HostHeartbeats>,
}

impl HeartbeatStatus {
    pub(super) fn new(hosts: Vec<HostHeartbeats>) -> Self {
        let problems = [
            (HeartbeatState::Late, "late from"),
            (HeartbeatState::Partial, "partly missing from"),
            (HeartbeatState::Silent, "not written on"),
            (HeartbeatState::Unknown, "unknown for"),
        ];
        let problem = |(state, words): (HeartbeatState, &str)| {
            let names: Vec<_> = hosts.iter().filter(|one| one.state == state).map(|one| &one.host).collect();
            (!names.is_empty()).then(|| format!("{words} {}", fold::hosts(names)))
        };
        let problems: Vec<String> = problems.into_iter().filter_map(problem).collect();
        let healthy = problems.is_empty();
        let verdict =
            if healthy { format!("arrive from {}", words::count(hosts.len(), "host")) } else { problems.join("; ") };
        Self { healthy, verdict, hosts }
    }

    /// The services that are not healthy for these heartbeats. Those that forward them are not to blame for single hosts.
    pub(super) fn blamed_services<'f>(&self, flow: &HeartbeatFlow<'f>) -> BTreeSet<&'f str> {
        let is_arriving = |one: &&HostHeartbeats| one.state == HeartbeatState::Arriving;
        let senders = self.hosts.iter().filter(|one| !is_arriving(one)).filter_map(|one| flow.senders.get(&one.host));
        let carriers = senders.flat_map(|sender| sender.carriers.iter().copied());
        let is_of_all = !self.hosts.iter().any(|one| is_arriving(&one))
            || self.hosts.iter().any(|one| one.state == HeartbeatState::Partial);
        let forwarders = flow.forwarders.iter().copied().filter(|_| is_of_all).map(|service| service.name.as_str());
        carriers.map(|carrier| carrier.service.as_str()).chain(forwarders).collect()
    }

    /// The verdict with the longest delay, and a line for hosts that miss heartbeats or have the same note. `is_explained`
    /// says whether a root cause tells the note of a host.
    pub(super) fn brief(&self, style: Style, is_explained: impl Fn(&HostName, &str) -> bool) -> String {
        let verdict = style.paint(if self.healthy { Tone::Added } else { Tone::Bad }, &self.verdict);
        let delay = self.hosts.iter().filter_map(|one| one.delay).max();
        let delay = delay.map_or_default(|delay| format!(", delay up to {}", delay_words(delay)));
        let mut text = format!("{}: {verdict}{delay}\n", style.paint(Tone::Strong, "heartbeats"));
        let missing = self.hosts.iter().filter(|one| one.missing > 0);
        if missing.clone().next().is_some() {
            let hosts = fold::hosts(missing.clone().map(|one| &one.host));
            let sum = missing.fold(0_u64, |sum, one| sum.saturating_add(one.missing));
            _ = writeln!(text, "  {hosts}: {sum} missing in the last hour");
            text.push_str("  a stalled partition or a lost index causes such gaps: see `esplan manual heartbeats`\n");
        }
        let unknown =
            self.hosts.iter().filter(|one| one.state == HeartbeatState::Unknown && !is_explained(&one.host, &one.note));
        let mut notes: BTreeMap<String, Vec<&HostName>> = BTreeMap::new();
        for one in unknown {
            notes.entry(without(&printable(&one.note, NOTE), one.host.as_str())).or_default().push(&one.host);
        }
        for (note, hosts) in notes {
            _ = writeln!(text, "  {}: {note}", fold::hosts(hosts));
        }
        text
    }

    /// The verdict, a line for each host, and an empty line.
    pub(super) fn text(&self, style: Style) -> String {
        let tone = |is_good| if is_good { Tone::Added } else { Tone::Bad };
        let verdict = style.paint(tone(self.healthy), &self.verdict);
        let mut text = format!("{}: {verdict}\n", style.paint(Tone::Strong, "heartbeats"));
        let width = self.hosts.iter().map(|one| one.host.as_str().len()).max().unwrap_or(0);
        for HostHeartbeats { host, state, delay, missing, note } in &self.hosts {
            let word = match state {
                HeartbeatState::Arriving => "arriving",
                HeartbeatState::Partial => "partial",
                HeartbeatState::Late => "late",
                HeartbeatState::Silent => "silent",
                HeartbeatState::Unknown => "unknown",
            };
            let word = style.paint(tone(*state == HeartbeatState::Arriving), &format!("{word:<8}"));
            let delay = delay.map_or_else(|| "-".to_owned(), delay_words);
            let details = if *state == HeartbeatState::Unknown {
                printable(note, NOTE)
            } else {
                format!("delay {delay:<6}  {missing} missing in the last hour")
            };
            _ = writeln!(text, "  {host:<width$}  {word}  {details}");
        }
        text + "\n"
    }
}

/// `45 sent, 0 missing, longest delay 12s`.
pub fn heartbeat_count(count: &HeartbeatCount) -> String {
    let missing = count.missing.map_or_else(|| "arrivals unknown".to_owned(), |missing| format!("{missing} missing"));
    let delay = count.longest_delay.map(|delay| format!(", longest delay {}", delay_words(delay)));
    format!("{} sent, {missing}{}", count.sent, delay.unwrap_or_default())
}

fn delay_words(millis: u64) -> String {
    match millis {
        0..10_000 => format!("{}.{}s", millis / 1000, millis / 100 % 10),
        _ => words::duration(Duration::from_millis(millis)),
    }
}
