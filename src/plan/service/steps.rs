//! The steps of one service: the rules before a phase, then broken instances, then changes.

use super::waves::{Pass, Waves};
use super::{Service, ServiceProgress, recreate};
use crate::desired::UpgradePhase;
use crate::model::{InstanceId, Phase, PhaseSetting, SafetyRule};
use crate::plan::known::facts::{ChangeLevel, Facts};
use crate::plan::sequence::StepDraft;
use crate::plan::{Note, Reason, Refusal, StepKind};
use std::collections::BTreeSet;

impl<'p, 'a> Service<'p, 'a> {
    /// The instances that are replaced together, because their versions can't be mixed.
    fn replaced(&self) -> Vec<&'p Facts<'a>> {
        recreate::replaced(self.declared, &self.work().collect::<Vec<_>>())
    }

    /// The instances that can be changed one by one.
    fn single(&self) -> Vec<&'p Facts<'a>> {
        let replaced: BTreeSet<&InstanceId> = self.replaced().into_iter().map(Facts::id).collect();
        self.work().filter(|facts| !replaced.contains(facts.id())).collect()
    }

    /// Checks the rules of a phase before anything of the service is changed.
    pub(in crate::plan) fn check_phase(&mut self, upgrade: &UpgradePhase<'_>) {
        let (name, phase) = (&self.declared.name, upgrade.phase);
        let context = self.instances().next().map(|facts| &facts.declared.context);
        let Some(context) = context.filter(|_| !phase.before.is_empty() && self.has_work()) else { return };
        let full_name = |rule: &SafetyRule| self.declared.module.rule(rule.name.as_str());
        let is_waived = |rule: &&SafetyRule| self.known.input.options.waivers.contains_key(&full_name(rule));
        let (waived, rules): (Vec<_>, Vec<_>) = upgrade.rules(context).partition(is_waived);
        for rule in waived.into_iter().map(full_name) {
            let message = format!("the waived rule {rule} will not be checked before the phase `{}`", phase.name);
            self.safety.refuse(rule.as_str(), message, "remove --waive to have it checked");
        }
        if rules.is_empty() {
            return;
        }
        if self.up.is_empty() {
            let message = format!("{name}: no instance is up, so the phase `{}` can't be checked", phase.name);
            let help = "start the service first: declare the version that it has, and run `esapply`";
            self.safety.refuse(Refusal::UNASKED, message, help);
            return;
        }
        let rules = rules.into_iter().map(|rule| rule.name.clone()).collect();
        let kind = StepKind::Before { service: name.clone(), rules, members: self.members(), within: phase.within };
        self.sequence.group(vec![StepDraft::new(format!("{name} before"), kind, vec![Reason::Follows])]);
    }

    /// Writes the settings of a phase. A run that continues the phase writes them again: it can't know that they were.
    pub(in crate::plan) fn set_for_phase(&mut self, phase: &Phase) {
        if self.up.is_empty() || !self.has_work() {
            return;
        }
        let name = &self.declared.name;
        let draft = |PhaseSetting { setting, to }: &PhaseSetting| {
            let (service, value) = (name.clone(), to.clone());
            let kind = StepKind::Repair { service, instance: None, setting: setting.clone(), value };
            StepDraft::new(format!("set {setting} of {name}"), kind, vec![Reason::Phase])
        };
        self.sequence.one_by_one(phase.settings.iter().map(draft).collect());
    }

    /// Starts the service when it runs nowhere, and repairs broken instances otherwise. Returns whether there was
    /// anything to do.
    pub(in crate::plan) fn start(&mut self) -> bool {
        let work = self.single();
        if work.is_empty() {
            return false;
        }
        if self.instances().all(|facts| facts.running().is_none()) {
            self.bootstrap(&work);
        } else {
            self.repair(&work);
        }
        true
    }

    /// Changes instances while the service runs.
    pub(in crate::plan) fn change(&mut self, pass: &Pass) -> ServiceProgress {
        let mut changed = self.single();
        changed.retain(|facts| facts.is_changed() && pass.covers(facts));
        let replaced = if pass.is_canary() { Vec::new() } else { self.replaced() };
        let mut progress = ServiceProgress::Untouched;
        if !replaced.is_empty() {
            if self.known.input.options.canary_only {
                // A canary would run beside the old version.
                let rest = replaced.iter().map(|facts| facts.id().clone()).collect();
                self.notes.push(Note::CanaryOnly { service: self.declared.name.clone(), rest });
                return ServiceProgress::Partial;
            }
            self.refuse_mixture(&replaced);
            progress = recreate::plan(self, &replaced);
        }
        if !changed.is_empty() {
            progress = Waves { changed, pass }.plan(self);
        }
        progress
    }

    /// Refuses to replace instances while another one keeps a version that can't be mixed with theirs, because it is
    /// held or not selected.
    fn refuse_mixture(&mut self, replaced: &[&Facts<'_>]) {
        let replaced: BTreeSet<&InstanceId> = replaced.iter().map(|facts| facts.id()).collect();
        // An instance that an interrupted run has changed already has the declared version.
        let has_other_version = |facts: &Facts<'_>| {
            let needs_restart = facts.level == ChangeLevel::Restart && !facts.is_only_unsupervised();
            !facts.is_free() || facts.upgrade.is_some() || needs_restart
        };
        let others = self.instances().filter(|facts| facts.running().is_some() && !replaced.contains(facts.id()));
        let keeping: Vec<String> =
            others.filter(|facts| has_other_version(facts)).map(|facts| facts.id().to_string()).collect();
        if !keeping.is_empty() {
            let name = &self.declared.name;
            let message = format!("{name} can't mix versions, and {} would keep the current one", keeping.join(", "));
            let help = "select the whole service, or release the held instances (`esapply release TARGET`)";
            self.safety.refuse(Refusal::MIXED_VERSIONS, message, help);
        }
    }
}
