//! Hosts whose clock differs from the others.

use super::Safety;
use crate::model::{HostName, TransportKind, fold};
use crate::plan::{CertificateSource, PlanInput, Refusal, Step, StepKind};
use std::collections::BTreeMap;

/// Seconds after which a heartbeat is late by default. A larger difference puts the lines of a host out of order, and starts
/// its scheduled jobs at the wrong time.
const BEARABLE: i64 = 30;

/// Seconds by which a new certificate is valid before it is signed: `BACKDATED` in `src/pki/authority.rs`.
const CERTIFICATES_BEAR: i64 = 3600;

const SET_CLOCK: &str = "run `timedatectl set-ntp true` there as root";

/// Warns of clocks that differ from most others. Refuses to sign certificates that a host would take for not yet valid.
pub(in crate::plan) fn judge(input: &PlanInput<'_>, steps: &[Step], safety: &mut Safety) {
    let remote = input.platform.hosts.values().filter(|host| host.transport == TransportKind::Ssh && !host.idle);
    let ahead_of_controller: BTreeMap<&HostName, i64> =
        remote.filter_map(|host| Some((&host.name, input.host(&host.name)?.facts.clock_ahead.unwrap_or(0)))).collect();
    let usual = median(ahead_of_controller.values().copied());
    let mut differing: BTreeMap<String, Vec<&HostName>> = BTreeMap::new();
    for (host, ahead) in &ahead_of_controller {
        if let Some(difference) = in_words(ahead.saturating_sub(usual)) {
            differing.entry(difference).or_default().push(host);
        }
    }
    for (difference, hosts) in differing {
        let message = format!(
            "{}: the clock is {difference} the others, so lines get wrong times; {SET_CLOCK}",
            fold::hosts(hosts)
        );
        safety.warn(Refusal::CLOCK, message);
    }
    if let Some(difference) = in_words(usual.saturating_neg()) {
        safety.warn(Refusal::CLOCK, format!("the clock of this machine is {difference} those of the hosts"));
    }
    let behind: Vec<&HostName> =
        ahead_of_controller.iter().filter(|(_, ahead)| **ahead <= -CERTIFICATES_BEAR).map(|(host, _)| *host).collect();
    let signs = |step: &Step| matches!(step.kind, StepKind::Certify { source: Some(CertificateSource::Signed), .. });
    if !behind.is_empty() && steps.iter().any(signs) {
        let message = format!(
            "{}: the clock is an hour or more behind this machine, so new certificates would not be valid there yet",
            fold::hosts(behind)
        );
        safety.refuse(Refusal::CLOCK, message, &format!("{SET_CLOCK}, or set the clock of this machine"));
    }
}

/// The median of the hosts' clocks and the controller's, which is 0. Of two middle ones, the one nearer to the controller's.
fn median(hosts: impl Iterator<Item = i64>) -> i64 {
    let mut all: Vec<i64> = hosts.chain([0]).collect();
    all.sort_unstable();
    let middle = [(all.len() - 1) / 2, all.len() / 2].into_iter().filter_map(|place| all.get(place).copied());
    middle.min_by_key(|ahead| ahead.unsigned_abs()).unwrap_or(0)
}

/// `about 10 minutes ahead of`; `None` for a bearable difference. It is rounded, so that plans stay the same from one
/// observation to the next.
fn in_words(ahead: i64) -> Option<String> {
    let seconds = ahead.unsigned_abs();
    let amount = match seconds {
        _ if seconds <= BEARABLE.unsigned_abs() => return None,
        ..90 => "a minute".to_owned(),
        90..5400 => format!("{} minutes", (seconds + 30) / 60),
        _ => format!("{} hours", seconds.saturating_add(1800) / 3600),
    };
    Some(format!("about {amount} {}", if ahead > 0 { "ahead of" } else { "behind" }))
}
