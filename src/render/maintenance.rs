//! The plan of `esapply maintain` as text.

use super::style::{Tone, wrapped};
use super::text_writer::{TextOptions, TextWriter};
use super::words::{count, duration};
use super::{fold, notes};
use crate::desired::Platform;
use crate::inventory::{MaintenanceRecord, MaintenanceStage, printable};
use crate::model::{Batch, HostName};
use crate::plan::{MaintenancePlan, MaintenanceWork};
use std::collections::BTreeMap;
use std::fmt::Write as _;

/// Longest name or time from a host, in characters.
const SHOWN: usize = 120;

/// What a maintenance will do, and what stands against it.
pub fn maintenance(maintenance: &MaintenancePlan, platform: &Platform, options: &TextOptions) -> String {
    let writer = TextWriter::new(options);
    let mut text = format!("{}: {}\n\n", maintenance.plan.cluster, headline(maintenance));
    let mut line = |line: &str| _ = writeln!(text, "  {}", wrapped(line, 2, 6, writer.width));
    if !maintenance.done.is_empty() {
        line(&writer.paint(Tone::Quiet, &format!("{}: done", fold::hosts(&maintenance.done))));
    }
    for ((stage, roles), hosts) in groups(maintenance) {
        let roles = if roles.is_empty() { "no instance to stop".to_owned() } else { roles.join(", ") };
        match (&maintenance.request.work, stage) {
            (Some(_), "") => line(&format!("{}: {roles}", fold::hosts(hosts))),
            (Some(_), _) => line(&format!("{}: {roles}; {stage}", fold::hosts(hosts))),
            (None, "") => line(&format!("{}: not maintained", fold::hosts(hosts))),
            (None, _) => line(&format!("{}: start {roles}; {stage}", fold::hosts(hosts))),
        }
    }
    if let Some(work) = maintenance.request.work.as_ref().filter(|_| !maintenance.hosts.is_empty()) {
        _ = writeln!(text, "\n  {}", wrapped(&order(maintenance, platform), 2, 4, writer.width));
        for (number, step) in (1..).zip(steps(maintenance, work)) {
            _ = writeln!(text, "    {number} {step}");
        }
    }
    let notes = notes::section(&maintenance.plan, &maintenance.report, &writer);
    let gap = if notes.is_empty() { "" } else { "\n" };
    format!("{}\n{gap}{notes}", text.trim_end())
}

fn headline(maintenance: &MaintenancePlan) -> String {
    let hosts = count(maintenance.hosts.len(), "host");
    let is_refused = !maintenance.plan.applyable();
    let begun = maintenance.continued.as_ref().map(|record| {
        format!("the maintenance that {} began at {}", printable(&record.by, SHOWN), printable(&record.since, SHOWN))
    });
    match (&maintenance.request.work, begun) {
        (None, None) => "nothing to do, no maintenance is unfinished".to_owned(),
        (None, Some(begun)) => format!("abandons {begun}"),
        (Some(_), _) if is_refused => "the maintenance is refused".to_owned(),
        (Some(_), _) if maintenance.hosts.is_empty() => "nothing to do, no host is left".to_owned(),
        (Some(_), Some(begun)) if maintenance.is_partial => format!("finishes the begun turn of {begun}"),
        (Some(_), Some(begun)) => format!("continues {begun}, {hosts} left"),
        (Some(_), None) => format!("a new maintenance of {hosts}"),
    }
}

/// The hosts by their stage in words, and by their roles in the order of the stops.
fn groups(maintenance: &MaintenancePlan) -> BTreeMap<(&'static str, Vec<&str>), Vec<&HostName>> {
    let mut roles: BTreeMap<&HostName, Vec<&str>> = BTreeMap::new();
    for roll in maintenance.plan.steps.iter().rev().flat_map(|step| step.kind.rolls()) {
        roles.entry(&roll.instance.host).or_default().push(roll.instance.role.as_str());
    }
    let mut groups: BTreeMap<_, Vec<&HostName>> = BTreeMap::new();
    for (host, stage) in &maintenance.hosts {
        let stage = match stage {
            MaintenanceStage::Waiting | MaintenanceStage::Done => "",
            MaintenanceStage::Begun => "its turn has begun",
            MaintenanceStage::Patched { .. } => "its turn has begun, and no command is left to run",
        };
        groups.entry((stage, roles.remove(host).unwrap_or_default())).or_default().push(host);
    }
    groups
}

fn order(maintenance: &MaintenancePlan, platform: &Platform) -> String {
    let rollout = &platform.rollout;
    let canaries = usize::try_from(rollout.canary).unwrap_or(usize::MAX).saturating_sub(maintenance.done.len());
    let canary = format!("{} first, with a soak of {}", count(canaries, "canary host"), duration(rollout.soak));
    let rest = match rollout.batch {
        Batch::Share(_) => "one host at a time, leaders last".to_owned(),
        Batch::Zone { .. } => "zone by zone, as far as its hosts are safe to stop together".to_owned(),
        Batch::Safe { up_to } => format!("up to {up_to} hosts at a time that are safe to stop together"),
    };
    match canaries {
        0 if maintenance.request.canary_only => "no canary host is left:".to_owned(),
        0 => format!("{rest}:"),
        _ if maintenance.request.canary_only || canaries >= maintenance.hosts.len() => format!("{canary}:"),
        _ => format!("{canary}; then {rest}:"),
    }
}

fn steps(maintenance: &MaintenancePlan, work: &MaintenanceWork) -> Vec<String> {
    let request = &maintenance.request;
    let mut steps = vec![
        "wait until all instances of the host are safe to stop".to_owned(),
        "stop them, in the order above".to_owned(),
    ];
    if !work.command.is_empty() {
        let command = printable(&work.command_line(), MaintenanceRecord::LONGEST_WORDS);
        steps.push(format!("run the command (at most {}): {command}", duration(request.command_within)));
    }
    if work.reboot {
        steps.push(format!("reboot (at most {})", duration(request.boot_within)));
    }
    steps.push("start them, and wait until their services are healthy".to_owned());
    if maintenance.plan.heartbeats.as_ref().is_some_and(|gates| gates.at_end) {
        steps.push("wait for the heartbeats that they carry; after a canary and the last host, for all".to_owned());
    }
    steps
}
