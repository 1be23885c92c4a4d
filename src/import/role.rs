//! A role in the making, and its text. Lines that all its hosts have are written once, the others for their hosts.

use super::carried_zone::CarriedZone;
use super::written::{comment, quoted, quoted_key};
use super::zones::{HostZones, ZonedInstance};
use crate::model::{HostName, Module};
use std::collections::BTreeMap;
use std::fmt::Write as _;

/// The content of a role, or of a block `on`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct RoleBody {
    /// Lines, by parameter.
    pub(super) lines: BTreeMap<String, String>,
    /// Settings for `config { … }`, with what stands behind their names.
    pub(super) free: BTreeMap<String, String>,
}

pub(super) struct ImportedRole<'m> {
    pub(super) module: &'m Module,
    pub(super) label: Option<&'m str>,
    pub(super) hosts: Vec<HostName>,
    /// What all hosts have.
    pub(super) common: RoleBody,
    /// What single hosts have in addition.
    pub(super) own: BTreeMap<HostName, RoleBody>,
    /// What the file of each host says of its zone.
    pub(super) zones: BTreeMap<HostName, CarriedZone>,
    /// Comments at the top of its block.
    pub(super) comments: Vec<String>,
    /// Why it is written as a comment.
    pub(super) refused: Vec<String>,
}

impl<'m> ImportedRole<'m> {
    pub(super) fn new(module: &'m Module, label: Option<&'m str>, hosts: Vec<HostName>) -> Self {
        let (common, own) = (RoleBody::default(), BTreeMap::new());
        Self { module, label, hosts, common, own, zones: BTreeMap::new(), comments: Vec::new(), refused: Vec::new() }
    }

    /// Gives each host its body, and moves what all of them have into the common one.
    pub(super) fn set_bodies(&mut self, mut bodies: BTreeMap<HostName, RoleBody>) {
        self.common = bodies.values().next().cloned().unwrap_or_default();
        for body in bodies.values() {
            self.common.lines.retain(|param, line| body.lines.get(param) == Some(line));
            self.common.free.retain(|key, value| body.free.get(key) == Some(value));
        }
        for body in bodies.values_mut() {
            body.lines.retain(|param, _| !self.common.lines.contains_key(param));
            body.free.retain(|key, _| !self.common.free.contains_key(key));
        }
        self.own = bodies;
    }

    pub(super) fn zoned_instances(&self) -> impl Iterator<Item = ZonedInstance<'_>> {
        self.hosts.iter().map(|host| ZonedInstance { module: self.module, host, zone: self.zones.get(host) })
    }

    /// Takes out the settings that say the zones of its hosts.
    pub(super) fn leave_to_hosts(&mut self, zones: &HostZones) {
        for (host, carried) in self.zones.iter().filter(|(host, _)| zones.contains_key(*host)) {
            for body in self.own.get_mut(host).into_iter().chain([&mut self.common]) {
                carried.remove_from(&mut body.lines, &mut body.free);
            }
            self.common.lines.extend(carried.lines.clone());
        }
        // Without the zone, the other entries of its parameter may be the same on all hosts.
        let Some((param, _)) = self.zones.values().find_map(|carried| carried.entry.as_ref()) else { return };
        let mut lines = self.own.values().map(|body| body.lines.get(param));
        let Some(line) = lines.next().flatten().filter(|first| lines.all(|line| line == Some(*first))).cloned() else {
            return;
        };
        self.own.values_mut().for_each(|body| _ = body.lines.remove(param));
        self.common.lines.insert(param.clone(), line);
    }

    /// All lines and values, of all hosts.
    pub(super) fn texts(&self) -> impl Iterator<Item = &String> {
        [&self.common]
            .into_iter()
            .chain(self.own.values())
            .flat_map(|body| body.lines.values().chain(body.free.values()))
    }

    pub(super) fn text(&self) -> String {
        let label = self.label.map_or_default(|label| format!(" {}", quoted(label)));
        let title = format!("{}{label}", self.module.name.value);
        let mut text = String::new();
        // Writing to a String can't fail.
        for why in &self.refused {
            _ = writeln!(text, "// TODO {}", comment(&format!("{title} is left out: {why}. Then remove the `/-`")));
        }
        let off = if self.refused.is_empty() { "" } else { "/- " };
        _ = write!(text, "{off}{title} on={}", selector(self.hosts.iter()));
        let mut block = String::new();
        for remark in &self.comments {
            _ = writeln!(block, "// {}", comment(remark));
        }
        block.push_str(&self.common.text());
        for (body, hosts) in self.hosts_by_body() {
            _ = writeln!(block, "on {} {{\n{}}}", selector(hosts.into_iter()), body.text());
        }
        if block.is_empty() { text + "\n" } else { format!("{text} {{\n{block}}}\n") }
    }

    /// Hosts with the same lines of their own share a block.
    fn hosts_by_body(&self) -> Vec<(&RoleBody, Vec<&HostName>)> {
        let mut groups: Vec<(&RoleBody, Vec<&HostName>)> = Vec::new();
        for (host, body) in self.own.iter().filter(|(_, body)| **body != RoleBody::default()) {
            match groups.iter_mut().find(|(known, _)| *known == body) {
                Some((_, hosts)) => hosts.push(host),
                None => groups.push((body, vec![host])),
            }
        }
        groups
    }
}

impl RoleBody {
    fn text(&self) -> String {
        let mut lines: Vec<String> = self.lines.values().cloned().collect();
        if !self.free.is_empty() {
            lines.push("config {".to_owned());
            lines.extend(self.free.iter().map(|(key, value)| format!("{} {value}", quoted_key(key))));
            lines.push("}".to_owned());
        }
        lines.into_iter().map(|line| line + "\n").collect()
    }
}

fn selector<'h>(hosts: impl Iterator<Item = &'h HostName>) -> String {
    quoted(&hosts.map(HostName::as_str).collect::<Vec<_>>().join(","))
}
