//! The short form of the status: root causes first, and one row for all instances that are alike.

use super::{InstanceStatus, ServiceStatus, Status};
use crate::inventory::{CauseSubject, RootCause};
use crate::model::{InstanceId, RoleId};
use crate::render::certificates::{self, CertificateState, CertificateStatus};
use crate::render::change_groups::without;
use crate::render::failed_changes::FailedChange;
use crate::render::style::{Style, Tone};
use crate::render::{DiskStatus, ZoneStatus, causes, fold, words};
use indexmap::IndexMap;
use std::fmt::Write as _;
use std::time::Duration;

/// Most rows of one service.
const ROWS: usize = 10;

impl Status {
    /// The state in a few lines. Everything that is not well is named.
    pub fn brief(&self, colour: bool) -> String {
        let style = Style { colour };
        let mut sections: Vec<String> = self.causes.iter().map(|cause| self.cause_lines(cause, style)).collect();
        sections.push(self.service_lines(style) + &self.platform_lines(style));
        let not_healthy = (!self.healthy).then(|| self.cause_and_next_command());
        sections.push(FailedChange::with_verdict(&self.failed_changes, &self.subject(), not_healthy, style));
        sections.join("\n")
    }

    fn instances(&self) -> impl Iterator<Item = &InstanceStatus> {
        self.services.iter().flat_map(|service| &service.instances)
    }

    fn is_hidden(&self, id: &InstanceId) -> bool {
        self.causes.iter().any(|cause| cause.hides(id))
    }

    fn repeats_cause(&self, message: &str) -> bool {
        self.causes.iter().any(|cause| causes::is_repeated_by(cause, message))
    }

    fn cause_lines(&self, cause: &RootCause, style: Style) -> String {
        let mut text = format!("{}\n", style.paint(Tone::Bad, &causes::sentence(cause)));
        text.extend(causes::help(cause).map(|help| format!("  help: {help}\n")));
        let hidden = self.instances().map(|one| &one.instance).filter(|id| cause.hides(id));
        let instances = matches!(cause.subject, CauseSubject::Unobserved(_)).then(|| fold::instances(hidden));
        let jobs = self.bad_jobs.iter().filter(|job| causes::is_repeated_by(cause, &job.verdict)).count();
        let unknown = instances.into_iter().chain((jobs > 0).then(|| words::count(jobs, "job")));
        let unknown: Vec<String> = unknown.filter(|part| !part.is_empty()).collect();
        if !unknown.is_empty() {
            _ = writeln!(text, "  unknown because of that: {}", unknown.join("; "));
        }
        text
    }

    /// Helpers of which there is nothing to tell share a line with those of the same verdict.
    fn service_lines(&self, style: Style) -> String {
        let mut text = String::new();
        let mut helpers: IndexMap<String, Vec<String>> = IndexMap::new();
        for service in &self.services {
            let verdict = self.verdict(service, style);
            let findings = self.findings(service, style);
            let is_unremarkable = |one: &InstanceStatus| one.is_unremarkable() || self.is_hidden(&one.instance);
            if service.is_helper && findings.is_empty() && service.instances.iter().all(is_unremarkable) {
                helpers.entry(verdict).or_default().push(service.service.clone());
            } else {
                let name = style.paint(Tone::Strong, &service.service);
                _ = write!(text, "{name}: {verdict}\n{findings}{}", self.rows(service, style));
            }
        }
        for (verdict, names) in helpers {
            let (label, each) = if names.len() == 1 { ("helper", "") } else { ("helpers", ", each") };
            _ = writeln!(text, "{} {}{each}: {verdict}", style.paint(Tone::Strong, label), words::and(&names));
        }
        text
    }

    fn verdict(&self, service: &ServiceStatus, style: Style) -> String {
        let verdict = if self.repeats_cause(&service.verdict) { "its health is unknown" } else { &service.verdict };
        style.paint(if service.healthy { Tone::Added } else { Tone::Bad }, verdict)
    }

    /// The lines of its module, its faults, certificates near their end, and drift.
    fn findings(&self, service: &ServiceStatus, style: Style) -> String {
        let lines = service.lines.iter().chain(&service.value_lines).filter(|line| !self.repeats_cause(line));
        let is_explained = |says: &str| self.causes.iter().any(|cause| causes::is_about_its_subject(cause, says));
        let faults = service.faults.iter().filter(|fault| !(fault.is_unread && is_explained(&fault.says)));
        let is_ending = |one: &&CertificateStatus| one.state != CertificateState::Valid;
        let ending: Vec<CertificateStatus> = service.certificates.iter().filter(is_ending).cloned().collect();
        let mut text = lines.fold(String::new(), |text, line| text + "  " + line + "\n");
        text.extend(faults.map(|fault| fault.text(style)));
        text.extend(certificates::status_lines(&ending, style));
        text + &service.drift_lines(style)
    }

    /// Instances of one role with the same state, version and note are one row. Those that are not well come first.
    fn rows(&self, service: &ServiceStatus, style: Style) -> String {
        let mut groups: IndexMap<(&RoleId, &str, Option<&str>, String), Vec<&InstanceStatus>> = IndexMap::new();
        for one in service.instances.iter().filter(|one| !self.is_hidden(&one.instance)) {
            let note = without(&one.remarks(style), one.instance.host.as_str());
            groups.entry((&one.instance.role, one.state, one.version.as_deref(), note)).or_default().push(one);
        }
        groups.sort_by_cached_key(|_, alike| alike.iter().all(|one| one.is_unremarkable()));
        let mut text: String =
            groups.iter().take(ROWS).filter_map(|((.., note), alike)| row(alike, note, style)).collect();
        let more: usize = groups.values().skip(ROWS).map(Vec::len).sum();
        if more > 0 {
            _ = writeln!(text, "  and {}, shown by -v", words::count(more, "more instance"));
        }
        text
    }

    fn platform_lines(&self, style: Style) -> String {
        let is_explained = |host: &_, note: &str| {
            let is_unobserved =
                |cause: &RootCause| matches!(&cause.subject, CauseSubject::Unobserved(all) if all.contains(host));
            self.causes.iter().any(is_unobserved) || self.repeats_cause(note)
        };
        let mut text: String = self.heartbeats.iter().map(|heartbeats| heartbeats.brief(style, is_explained)).collect();
        let all = self.services.iter().flat_map(|service| &service.certificates);
        let are_valid = all.clone().all(|one| one.state == CertificateState::Valid);
        let label = if are_valid { "certificates" } else { "other certificates" };
        let first = all.filter(|one| one.state == CertificateState::Valid).min_by_key(|one| one.expires_at);
        text.extend(first.map(|first| format!("{}: {}\n", style.paint(Tone::Strong, label), first.first_end())));
        text.push_str(&ZoneStatus::brief(&self.zones, !self.causes.is_empty(), style));
        for job in self.bad_jobs.iter().filter(|job| !self.repeats_cause(&job.verdict)) {
            _ = writeln!(text, "job {}: {}", style.paint(Tone::Strong, &job.job), style.paint(Tone::Bad, &job.verdict));
        }
        for software in &self.incomplete_software {
            _ = writeln!(text, "{}\n  {}", style.paint(Tone::Changed, &software.message), software.help);
        }
        text
    }

    /// The verdict of a platform that is not healthy.
    fn cause_and_next_command(&self) -> String {
        let broken: Vec<&InstanceStatus> =
            self.instances().filter(|one| !one.healthy && !self.is_hidden(&one.instance)).collect();
        let names = fold::instances(broken.iter().map(|one| &one.instance));
        let not_serving = if broken.is_empty() { String::new() } else { format!("; not serving: {names}") };
        if !self.causes.is_empty() {
            let found: Vec<&RootCause> = self.causes.iter().collect();
            let (summary, next) = (causes::summary(&found), causes::next_command(&found, "`esplan`"));
            return format!("not healthy, because {summary}{not_serving}; {next}; see `esplan manual problems`");
        }
        let unhealthy = self.services.iter().find(|service| !service.healthy);
        let next = match (broken.first().map(|one| (one.state, &one.instance)), unhealthy) {
            (Some(("stopped", id)), _) => format!("; next: `esapply start {id}`"),
            (Some(("absent" | "down" | "unsupervised", _)), _) => "; next: `esplan`".to_owned(),
            (Some((_, id)), _) => format!("; next: `esplan logs {id} --errors`"),
            (None, Some(service)) => format!("; next: `esplan logs {} --errors`", service.service),
            (None, None) => String::new(),
        };
        format!("{}{not_serving}{next}", self.not_healthy())
    }
}

impl InstanceStatus {
    fn is_unremarkable(&self) -> bool {
        self.healthy && self.note.is_empty() && self.disks.iter().all(DiskStatus::has_room)
    }

    /// Its note, and its disks that are nearly full or unknown.
    fn remarks(&self, style: Style) -> String {
        let disks = self.disks.iter().filter(|disk| !disk.has_room()).map(|disk| disk.with_folder(style));
        let note = Some(self.note.clone()).filter(|note| !note.is_empty());
        note.into_iter().chain(disks).collect::<Vec<_>>().join("; ")
    }
}

/// `store@node[1-3] serves: 6.4.2, port 9200, up 3h or more, disks up to 12% full`.
fn row(alike: &[&InstanceStatus], note: &str, style: Style) -> Option<String> {
    let &first = alike.first()?;
    let is_single = alike.len() == 1;
    let address = match &first.address {
        Some(address) if !is_single => address.rsplit(':').next().map(|port| format!("port {port}")),
        address => address.clone(),
    };
    let uptime = alike.iter().filter_map(|one| one.uptime).min().map(|seconds| {
        let time = words::duration(Duration::from_secs(seconds.max(1)));
        if is_single { format!("up {time}") } else { format!("up {time} or more") }
    });
    let shares = alike.iter().flat_map(|one| &one.disks).filter_map(|folder| Some(folder.disk.as_ref()?.percent));
    let disks = shares.max().map(|percent| format!("disks up to {percent}% full"));
    let facts: Vec<String> = [first.version.clone(), address, uptime, disks].into_iter().flatten().collect();
    let note = if is_single { first.remarks(style) } else { note.to_owned() };
    let names = fold::instances(alike.iter().map(|one| &one.instance));
    let state = style.paint(if first.healthy { Tone::Added } else { Tone::Bad }, first.state);
    let cells = [names, state, facts.join(", "), note].into_iter().filter(|cell| !cell.is_empty());
    Some(format!("  {}\n", cells.collect::<Vec<_>>().join("  ")))
}
