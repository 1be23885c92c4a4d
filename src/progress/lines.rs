//! Events as text.

use crate::apply::{
    ApplyOutcome, Event, EventKind, EventSubject, FailureReport, HeartbeatReport, MeasuredWork, RunEnd, WaitProgress,
};
use crate::inventory::printable;
use crate::plan::ActionKind;
use crate::render::{count, heartbeat_count};
use std::fmt::Display;
use std::time::Duration;

/// Longest answer of a gate, in characters.
const ANSWER: usize = 160;

/// Longest text of a problem, in characters.
const TEXT: usize = 600;

/// After this time without progress an estimate says nothing.
const STANDS_STILL: Duration = Duration::from_secs(30);

/// A line with the time and its subject in front.
pub(super) fn about(at: Duration, subject: &dyn Display, text: &str) -> String {
    format!("{:>8}  {:<28} {text}", short(at), subject.to_string())
}

/// An event as lines; empty for events that only live lines show.
pub(super) fn lines(event: &Event) -> Vec<String> {
    let about = |subject: &dyn Display, text: String| vec![about(event.at, subject, &text)];
    match &event.what {
        EventKind::Began { steps, hosts, run } => {
            let hosts = crate::render::hosts(hosts);
            vec![format!("{:>8}  {} on {hosts} (run {run})", short(event.at), count(*steps, "step"))]
        }
        EventKind::ActionEnded { subject: subject @ EventSubject::Instance(_), action, took, .. } => {
            about(subject, format!("{action}: done in {}", short(*took)))
        }
        EventKind::ActionEnded {
            subject, action: action @ (ActionKind::Command | ActionKind::Reboot), took, ..
        } => about(subject, format!("{action}: done in {}", short(*took))),
        EventKind::StepEnded { step, subject, took } if !matches!(subject, EventSubject::Instance(_)) => {
            about(subject, format!("{}: done in {}", step.0, short(*took)))
        }
        EventKind::Waiting { subject, what, says, waited, limit, progress: Some(progress), .. } => about(
            subject,
            format!("waits until {what}, {}: {}; {}", short(*waited), work(progress, *limit), printable(says, ANSWER)),
        ),
        EventKind::Waiting { subject, what, says, waited, limit, .. } => about(
            subject,
            format!("waits until {what}, {} of {}: {}", short(*waited), short(*limit), printable(says, ANSWER)),
        ),
        EventKind::Retrying { subject, why, attempt, of } => {
            about(subject, format!("try {attempt} of {of} failed: {}", printable(why, ANSWER)))
        }
        EventKind::Picked { instance, why, .. } => about(instance, format!("is next ({why})")),
        EventKind::Wave { service, zone, instances, .. } => {
            let zone = zone.as_ref().map_or_else(String::new, |zone| format!(" in zone {zone}"));
            about(service, format!("next wave{zone}: {}", crate::render::instances(instances)))
        }
        EventKind::Split { service, zone, stopping, of, rule, says, .. } => {
            let what = zone.as_ref().map_or_else(|| "the wave".to_owned(), |zone| format!("zone {zone}"));
            about(service, format!("{what} is split, {stopping} of {of} go now: {rule}: {}", printable(says, TEXT)))
        }
        EventKind::Turn { hosts, why } => {
            about(&crate::render::hosts(hosts), format!("next turn ({})", printable(why, TEXT)))
        }
        EventKind::Printed { subject, lines, .. } => {
            lines.iter().flat_map(|line| about(subject, format!("| {}", printable(line, TEXT)))).collect()
        }
        EventKind::Warned { subject, text } => about(subject, format!("warning: {}", printable(text, TEXT))),
        EventKind::Failed { bundle, .. } => about(&bundle.subject, format!("FAILED: {}", printable(&bundle.why, TEXT))),
        EventKind::RollingBack { instance } => about(instance, "rolls back to its previous generation".to_owned()),
        EventKind::RolledBack { instance } => {
            about(instance, "is back at its previous generation, and healthy".to_owned())
        }
        EventKind::Interrupting { forced: false } => {
            vec![
                "interrupted: running steps finish, and so does a recreate that has begun (interrupt again to stop now)"
                    .to_owned(),
            ]
        }
        EventKind::Interrupting { forced: true } => {
            vec!["interrupted again: stopped now; esplan shows what is left to do".to_owned()]
        }
        EventKind::Ended { outcome: ended } => outcome(ended),
        EventKind::StepBegan { .. }
        | EventKind::ActionBegan { .. }
        | EventKind::ActionEnded { .. }
        | EventKind::StepEnded { .. } => Vec::new(),
    }
}

/// The last lines of a run: its outcome, and its heartbeats. The next command stays last.
pub fn outcome(outcome: &ApplyOutcome) -> Vec<String> {
    let mut lines = end(outcome);
    let place = lines.iter().position(|line| line.starts_with("next: ")).unwrap_or(lines.len());
    lines.splice(place..place, outcome.heartbeats.iter().flat_map(heartbeats));
    lines
}

/// The figures of a run's heartbeats, and a line for each note.
pub(super) fn heartbeats(report: &HeartbeatReport) -> Vec<String> {
    let notes = report.notes.iter().map(|note| format!("  {}", printable(note, TEXT)));
    std::iter::once(format!("heartbeats: {}", heartbeat_count(&report.count))).chain(notes).collect()
}

fn end(outcome: &ApplyOutcome) -> Vec<String> {
    let progress = format!("{} of {} done", outcome.done, count(outcome.steps, "step"));
    match &outcome.end {
        RunEnd::Done if outcome.steps == 0 => vec!["nothing to do".to_owned()],
        RunEnd::Done => vec![format!("done: {progress}")],
        RunEnd::Refused { why } => {
            let mut lines = vec!["refused; nothing was changed:".to_owned()];
            lines.extend(why.iter().map(|why| format!("  {}", printable(why, TEXT))));
            lines
        }
        RunEnd::Locked { host, holder } => {
            vec![
                format!("nothing was changed: {host} is locked by {}", printable(holder, TEXT)),
                "next: run the same command when that run has ended, or wait for it with --lock-timeout 10m".to_owned(),
            ]
        }
        RunEnd::Unreachable { host, why } => {
            vec![format!("nothing was changed: {host} can't be reached: {}", printable(why, TEXT))]
        }
        RunEnd::Stale { why } => vec![
            format!("the plan is stale: {} ({progress})", printable(why, TEXT)),
            "next: esplan           # makes a new plan".to_owned(),
        ],
        RunEnd::Failed { bundle } => failure(bundle, &progress),
        RunEnd::Interrupted => {
            vec![format!("interrupted: {progress}"), "next: esplan           # shows what is left to do".to_owned()]
        }
        RunEnd::Wrong { why } => vec![format!("error: {}", printable(why, TEXT))],
    }
}

/// A failure with everything that is known about it. `progress` is how far the run was.
pub fn failure(bundle: &FailureReport, progress: &str) -> Vec<String> {
    let action = bundle.action.as_ref().map_or_else(String::new, |action| format!(", {action}"));
    let mut lines = vec![String::new(), format!("failed: {} ({}{action}), {progress}", bundle.subject, bundle.step.0)];
    if bundle.network.first().is_none_or(|fault| fault.message != bundle.why) {
        lines.push(format!("  why: {}", printable(&bundle.why, TEXT)));
    }
    if !bundle.network.is_empty() {
        lines.push("  cause:".to_owned());
        lines.extend(crate::render::network_faults(&bundle.network).iter().map(|line| format!("    {line}")));
    }
    if let Some(answer) = bundle.answer.as_ref().filter(|answer| !answer.is_empty() && !bundle.why.contains(*answer)) {
        lines.push(format!("  last answer: {}", printable(answer, TEXT)));
    }
    if let Some(life) = &bundle.life {
        lines.push(format!("  process: {}", printable(life, TEXT)));
    }
    if !bundle.errors.is_empty() {
        lines.push("  errors in its log:".to_owned());
        lines.extend(bundle.errors.iter().map(|line| format!("    {}", printable(line, TEXT))));
    }
    if !bundle.log.is_empty() {
        lines.push("  its log ends with:".to_owned());
        lines.extend(bundle.log.iter().map(|line| format!("    {}", printable(line, TEXT))));
    }
    lines.push(format!("  then: {}", printable(&bundle.then, TEXT)));
    lines.push(format!("next: {}", printable(&bundle.next, TEXT)));
    lines
}

/// The progress of a wait: `1.5 GiB left at 40 MiB/s, 3 shards left; about 38s`. When it has stood still for a while, the
/// limit takes the place of the estimate.
pub(super) fn work(progress: &WaitProgress, limit: Duration) -> String {
    let left: Vec<String> = progress.left.iter().map(left_at_rate).collect();
    let time = match progress.time_left {
        Some(time_left) if progress.idle < STANDS_STILL.min(limit / 2) => format!("about {}", short(time_left)),
        _ => format!("{} of {} without progress", short(Duration::from_secs(progress.idle.as_secs())), short(limit)),
    };
    if left.is_empty() { time } else { format!("{}; {time}", left.join(", ")) }
}

fn left_at_rate(work: &MeasuredWork) -> String {
    let left = work.amount(work.left);
    let Some(per_hour) = work.per_hour else { return format!("{left} left") };
    // A whole number below 10 would be too coarse.
    let (rate, time) = match per_hour {
        36_000.. => (per_hour / 3600, "s"),
        600.. => (per_hour / 60, "min"),
        _ => (per_hour, "h"),
    };
    format!("{left} left at {}/{time}", work.amount(rate))
}

/// A duration as people read it: `0.3s`, `42s`, `12m05s`.
pub(super) fn short(duration: Duration) -> String {
    let seconds = duration.as_secs();
    match seconds {
        0..10 if duration.subsec_millis() > 0 => format!("{:.1}s", duration.as_secs_f64()),
        0..=119 => format!("{seconds}s"),
        120..=7199 => format!("{}m{:02}s", seconds / 60, seconds % 60),
        _ => format!("{}h{:02}m", seconds / 3600, seconds / 60 % 60),
    }
}

#[cfg(test)]
mod tests {
    use super::{ApplyOutcome, Duration, EventSubject, FailureReport, RunEnd, outcome, short};
    use crate::model::{HostName, InstanceId, RoleId};
    use crate::plan::StepId;

    #[test]
    fn durations_are_short() {
        let words = [300, 42_000, 725_000, 7_500_000].map(|millis| short(Duration::from_millis(millis)));
        assert_eq!(words, ["0.3s", "42s", "12m05s", "2h05m"]);
    }

    #[test]
    fn a_wait_shows_rates_and_the_time_left_until_it_stands_still() {
        let measured = |unit: &str, left, per_hour| super::MeasuredWork { unit: unit.to_owned(), left, per_hour };
        let left = vec![measured("byte", 3 << 29, Some(3600 * (40 << 20))), measured("shard", 1, None)];
        let time_left = Some(Duration::from_secs(38));
        let after = |idle| {
            let progress = super::WaitProgress { idle: Duration::from_secs(idle), left: left.clone(), time_left };
            super::work(&progress, Duration::from_mins(30))
        };
        assert_eq!(after(5), "1.5 GiB left at 40 MiB/s, 1 shard left; about 38s");
        assert_eq!(after(45), "1.5 GiB left at 40 MiB/s, 1 shard left; 45s of 30m00s without progress");
    }

    #[test]
    fn the_beginning_of_a_run_on_a_fleet_is_one_short_line() {
        let hosts = (1..=1000).map(|number| HostName::new(&format!("node{number}")).expect("name")).collect();
        let what = super::EventKind::Began { run: "r1".into(), steps: 3000, hosts };
        let lines = super::lines(&super::Event { at: Duration::ZERO, what });
        assert_eq!(lines, ["      0s  3000 steps on node[1-1000] (run r1)"]);
    }

    #[test]
    fn a_failure_says_why_what_the_log_says_and_what_to_type() {
        let instance = InstanceId::new(RoleId::new("db").expect("name"), HostName::new("node1").expect("name"));
        let bundle = FailureReport {
            network: Vec::new(),
            step: StepId("canary db".into()),
            subject: EventSubject::Instance(instance),
            action: Some(crate::plan::ActionKind::AwaitReady),
            why: "db@node1 is not ready: the process does not run".into(),
            answer: Some("connection refused".into()),
            life: Some("down, the supervisor gave up: exit 1".into()),
            errors: Vec::new(),
            log: vec!["unknown setting [speed]\u{7}".into()],
            then: "db@node1 was rolled back".into(),
            next: "esplan --diff full".into(),
        };
        let end = RunEnd::Failed { bundle: Box::new(bundle) };
        let text = outcome(&ApplyOutcome::new(end, 3, 9)).join("\n");
        let parts = [
            "canary db, await ready",
            "3 of 9",
            "does not run",
            "connection refused",
            "unknown setting [speed]",
            "next: esplan",
        ];
        for part in parts {
            assert!(text.contains(part), "{part} is missing in:\n{text}");
        }
        assert!(!text.contains('\u{7}'));
    }
}
