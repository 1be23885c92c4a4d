//! The full form of the status: a row for each instance.

use super::{InstanceStatus, ServiceStatus, Status};
use crate::desired::IncompleteSoftware;
use crate::render::change_line::override_line;
use crate::render::disks::DisksText;
use crate::render::failed_changes::FailedChange;
use crate::render::style::{Style, Tone};
use crate::render::{certificates, words};
use std::fmt::Write as _;
use std::time::Duration;

impl Status {
    /// The state for people: a table for each service, under its verdict.
    pub fn text(&self, colour: bool) -> String {
        let style = Style { colour };
        let mut text = String::new();
        let instances = self.services.iter().flat_map(|service| &service.instances);
        let longest = |lengths: &mut dyn Iterator<Item = usize>| lengths.max().unwrap_or(0);
        let widths = ColumnWidths {
            name: longest(&mut instances.clone().map(|instance| instance.instance.to_string().chars().count())),
            address: longest(&mut instances.filter_map(|instance| instance.address.as_ref()).map(String::len)),
        };
        for service in &self.services {
            let tone = if service.healthy { Tone::Added } else { Tone::Bad };
            let (name, verdict) = (style.paint(Tone::Strong, &service.service), style.paint(tone, &service.verdict));
            _ = writeln!(text, "{name}: {verdict}");
            for line in service.lines.iter().chain(&service.value_lines) {
                _ = writeln!(text, "  {line}");
            }
            text.extend(service.faults.iter().map(|fault| fault.text(style)));
            text.extend(certificates::status_lines(&service.certificates, style));
            text.push_str(&service.drift_lines(style));
            for instance in &service.instances {
                text.push_str(&row(instance, &widths, style));
            }
            text.push('\n');
        }
        text.extend(self.heartbeats.iter().map(|heartbeats| heartbeats.text(style)));
        if !self.zones.is_empty() {
            text.extend(self.zones.iter().map(|zone| zone.text(style)));
            text.push('\n');
        }
        for job in &self.bad_jobs {
            _ = writeln!(
                text,
                "job {}: {}\n",
                style.paint(Tone::Strong, &job.job),
                style.paint(Tone::Bad, &job.verdict)
            );
        }
        for IncompleteSoftware { message, help } in &self.incomplete_software {
            _ = writeln!(text, "{}\n  {help}\n", style.paint(Tone::Changed, message));
        }
        let not_healthy = (!self.healthy).then(|| self.not_healthy());
        text + &FailedChange::with_verdict(&self.failed_changes, &self.subject(), not_healthy, style)
    }
}

impl ServiceStatus {
    /// The declared values that it does not use.
    pub(super) fn drift_lines(&self, style: Style) -> String {
        let mut text = String::new();
        for found in &self.overridden {
            let owner = found.instance.as_ref().map_or_default(|id| format!(" on {id}"));
            _ = writeln!(text, "  {}: {}", style.paint(Tone::Changed, &format!("drift{owner}")), override_line(found));
        }
        text
    }
}

struct ColumnWidths {
    name: usize,
    address: usize,
}

fn row(status: &InstanceStatus, widths: &ColumnWidths, style: Style) -> String {
    let tone = if status.healthy { Tone::Added } else { Tone::Bad };
    let state = style.paint(tone, &format!("{:<12}", status.state));
    let uptime = status.uptime.map_or("-".to_owned(), |seconds| words::duration(Duration::from_secs(seconds.max(1))));
    let (version, generation) = (status.version.as_deref().unwrap_or("-"), status.generation.as_deref().unwrap_or("-"));
    let (id, name_width) = (status.instance.to_string(), widths.name);
    let (address, address_width) = (status.address.as_deref().unwrap_or("-"), widths.address);
    let DisksText { cell, lines } = DisksText::of(&status.disks, style);
    let line = format!(
        "  {id:<name_width$}  {state}  {address:<address_width$}  {version:<9}  {generation:<12}  {uptime:<6}  {cell}{}",
        status.note
    );
    format!("{}\n{lines}", line.trim_end())
}
