//! The steps of the page as a list.

use super::place::PageFilters;
use crate::inventory::visible;
use crate::plan::GateKind;
use crate::render::step_group::{GroupKind, StepGroup, wave_name, wave_style};
use crate::render::waves::ZoneLine;
use serde::Serialize;

/// One entry of the list.
#[derive(Debug, Clone, Serialize)]
pub(super) struct ListedStep {
    pub(super) number: usize,
    /// A word for the style sheet.
    kind: &'static str,
    /// The label before the headline.
    wave: &'static str,
    /// The headline without the label.
    pub(super) head: String,
    actions: Vec<String>,
    zones: Vec<ZoneLine>,
    notes: Vec<String>,
    pub(super) no_return: Vec<String>,
    hosts: String,
    roles: String,
}

impl ListedStep {
    pub(super) fn new(number: usize, entry: &StepGroup<'_>, filters: &PageFilters<'_>) -> Self {
        let (kind, wave) = match entry.kind {
            GroupKind::Roll(wave) => (wave_style(wave), wave_name(wave)),
            GroupKind::Gate(GateKind::Healthy | GateKind::Converged) | GroupKind::Before => ("gate", "gate"),
            GroupKind::Backup => ("gate", "back up"),
            GroupKind::Setting => ("setting", "setting"),
            GroupKind::Retire => ("retire", "retire"),
            GroupKind::Purge => ("retire", "purge"),
        };
        let (hosts, roles) = match entry.service.filter(|_| entry.instances.is_empty()) {
            Some(service) => filters.of_service(service),
            None => filters.of_instances(&entry.instances),
        };
        let head = visible(entry.head.strip_prefix(wave).unwrap_or(&entry.head).trim_start());
        let notes = entry.notes.iter().chain(&entry.reason).map(|note| visible(note)).collect();
        let no_return = entry.points_of_no_return().iter().map(|sentence| visible(sentence)).collect();
        let (actions, zones) = (entry.actions.clone(), entry.zones.clone());
        Self { number, kind, wave, head, actions, zones, notes, no_return, hosts, roles }
    }
}
