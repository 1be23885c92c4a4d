//! For each zone, whether the platform would survive its loss.

use super::fold;
use super::style::{Style, Tone};
use crate::desired::{DesiredService, Platform};
use crate::inventory::{ZoneLoss, lasting_rules, printable};
use crate::model::{InstanceId, Name, ServiceName, ZoneName};
use indexmap::IndexMap;
use serde::Serialize;
use std::collections::BTreeMap;
use std::fmt::Write as _;

/// Longest text of a service or module, in characters.
const LONGEST: usize = 600;

/// What the loss of a zone would mean now.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ZoneStatus {
    /// Its name.
    pub zone: ZoneName,
    /// Whether all services would go on with all their data; `None` if that is not known.
    pub survives: Option<bool>,
    /// What would not.
    pub failures: Vec<ZoneFinding>,
    /// What could not be judged.
    pub unknown: Vec<ZoneFinding>,
}

/// One thing that a service would lose with a zone.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ZoneFinding {
    /// The service.
    pub service: ServiceName,
    /// The safety rule that says it, as `MODULE.NAME`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rule: Option<Name>,
    /// The partitions, shards, majority or instances.
    pub says: String,
    /// What mends it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub help: Option<String>,
}

/// All zones that have instances, by name.
pub(super) fn zones(platform: &Platform, losses: &[ZoneLoss]) -> Vec<ZoneStatus> {
    let mut zones: BTreeMap<&ZoneName, ZoneStatus> = BTreeMap::new();
    for loss in losses {
        let Some(service) = platform.services.get(&loss.service) else { continue };
        let empty =
            || ZoneStatus { zone: loss.zone.clone(), survives: None, failures: Vec::new(), unknown: Vec::new() };
        ServiceLoss { platform, service, loss }.add_to(zones.entry(&loss.zone).or_insert_with(empty));
    }
    let with_verdict = |zone: ZoneStatus| {
        let survives = if zone.failures.is_empty() { zone.unknown.is_empty().then_some(true) } else { Some(false) };
        ZoneStatus { survives, ..zone }
    };
    zones.into_values().map(with_verdict).collect()
}

struct ServiceLoss<'a> {
    platform: &'a Platform,
    service: &'a DesiredService,
    loss: &'a ZoneLoss,
}

impl ServiceLoss<'_> {
    fn add_to(&self, zone: &mut ZoneStatus) {
        let module = &self.service.module;
        if self.loss.remaining.is_empty() {
            let says = if self.loss.down.is_empty() {
                "all its instances are in this zone"
            } else {
                "no instance would serve"
            };
            return zone.failures.push(self.failure(None, says, Some("add an instance in another zone".to_owned())));
        }
        zone.failures.extend(self.lost_majority());
        if !module.rolling.stops_together && lasting_rules(module).next().is_some() {
            return zone
                .unknown
                .push(self.finding(None, "the safety rules of its module judge only one instance at a time"));
        }
        for rule in lasting_rules(module) {
            let name = Some(module.rule(rule.name.as_str()));
            match self.loss.verdicts.get(&rule.name) {
                None => zone.unknown.push(self.finding(name, "the service was not asked, or did not answer in time")),
                Some(verdict) if verdict.holds() => {}
                Some(verdict) if verdict.is_unknown() => zone.unknown.push(self.finding(name, &verdict.says)),
                Some(verdict) => zone.failures.push(self.failure(name, &verdict.says, self.help_of_module())),
            }
        }
    }

    fn lost_majority(&self) -> Option<ZoneFinding> {
        let voters = |ids: &[InstanceId]| {
            ids.iter().filter_map(|id| self.platform.declared.get(id)).filter(|instance| instance.votes).count()
        };
        let (total, remaining) = (voters(&self.service.instances), voters(&self.loss.remaining));
        let majority = total / 2 + 1;
        (total > 0 && remaining < majority).then(|| {
            let says = format!("{remaining} of {total} voters would remain, and a majority is {majority}");
            let help = "place the voters in three zones or more, with fewer than half of them in each";
            self.failure(None, &says, Some(help.to_owned()))
        })
    }

    fn help_of_module(&self) -> Option<String> {
        let instance = self.platform.declared.get(self.loss.in_zone.first()?)?;
        let help = instance.context.render(&self.service.module.zone_help.as_ref()?.0).ok()?;
        Some(printable(help.trim(), LONGEST))
    }

    /// Instances that are down may be the cause, and then no other remedy is needed.
    fn failure(&self, rule: Option<Name>, says: &str, help: Option<String>) -> ZoneFinding {
        let down = &self.loss.down;
        let help = if down.is_empty() { help } else { Some(format!("first bring back {}", fold::instances(down))) };
        ZoneFinding { help, ..self.finding(rule, says) }
    }

    fn finding(&self, rule: Option<Name>, says: &str) -> ZoneFinding {
        ZoneFinding { service: self.service.name.clone(), rule, says: printable(says, LONGEST), help: None }
    }
}

impl ZoneStatus {
    /// Zones with the same verdict and findings share their lines. While the platform `has_root_cause`, the findings only
    /// repeat that.
    pub(super) fn brief(zones: &[Self], has_root_cause: bool, style: Style) -> String {
        let mut alike: IndexMap<String, Vec<&str>> = IndexMap::new();
        for zone in zones {
            let findings = if has_root_cause { String::new() } else { zone.findings() };
            alike.entry(format!("{}\n{findings}", zone.verdict(style))).or_default().push(zone.zone.as_str());
        }
        let lines = |(text, names): (String, Vec<&str>)| {
            let subject = if names.len() == 1 { "zone" } else { "each of the zones" };
            format!("{subject} {}: {text}", style.paint(Tone::Strong, &names.join(", ")))
        };
        alike.into_iter().map(lines).collect()
    }

    /// The verdict, and a line for each finding. Findings with the same help share it.
    pub(super) fn text(&self, style: Style) -> String {
        format!("zone {}: {}\n{}", style.paint(Tone::Strong, self.zone.as_str()), self.verdict(style), self.findings())
    }

    fn verdict(&self, style: Style) -> String {
        match self.survives {
            Some(true) => style.paint(Tone::Added, "the platform would survive its loss"),
            Some(false) => style.paint(Tone::Bad, "the platform would not survive its loss"),
            None => style.paint(Tone::Changed, "it is not known whether the platform would survive its loss"),
        }
    }

    fn findings(&self) -> String {
        let mut text = String::new();
        for findings in self.failures.chunk_by(|a, b| a.help == b.help) {
            for finding in findings {
                _ = writeln!(text, "  {}: {}", finding.service, finding.says);
            }
            if let Some(help) = findings.first().and_then(|finding| finding.help.as_ref()) {
                _ = writeln!(text, "    help: {help}");
            }
        }
        let mut unknown: Vec<String> = self
            .unknown
            .iter()
            .map(|finding| format!("  {}: not known: {}\n", finding.service, finding.says))
            .collect();
        unknown.dedup();
        text + &unknown.concat()
    }
}
