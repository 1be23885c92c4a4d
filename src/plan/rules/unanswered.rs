//! Refuses a plan that would have to guess: an instance does not answer, or a setting can't be read.

use super::Safety;
use super::budget::{Budget, Voters};
use crate::desired::{DesiredService, Instance};
use crate::diff::{Change, unread_overrides, unread_settings};
use crate::inventory::{Doubt, ServiceObservation, Truth, Verdict};
use crate::model::{InstanceId, Name, named};
use crate::plan::known::facts::{ChangeLevel, Facts, InstanceState};
use crate::plan::known::{Known, removed};
use crate::plan::{Refusal, Request};
use std::collections::BTreeSet;

pub(in crate::plan) fn judge(known: &Known<'_>, safety: &mut Safety) {
    let services = known.input.platform.services.values();
    let services: Vec<_> = services.filter_map(|declared| AskedService::of(known, declared)).collect();
    let repairs = services.iter().any(AskedService::is_repaired);
    let changed = || known.selected().filter(|facts| facts.level > ChangeLevel::Wait);
    let changes = changed().next().is_some() || services.iter().any(AskedService::changes_as_a_whole);
    // Other plans wait for a silent instance that they leave as it is.
    let can_be_put_off = known.input.options.request.is_none() && changes && !repairs;
    let only_repairs = repairs && !changed().any(Facts::is_up);
    for service in &services {
        let silence = service.silent_instances().or_else(|| service.silent_removal());
        let silence = silence.or_else(|| service.silent_unchanged().filter(|_| can_be_put_off));
        // A silent instance explains the unread settings, too.
        let is_explained = silence.is_some() && !known.input.options.waives(Refusal::UNASKED);
        if let Some(MissingAnswer { message, help }) = silence {
            safety.refuse(Refusal::UNASKED, message, &help);
        }
        if let Some(MissingAnswer { message, help }) = service.unread(only_repairs).filter(|_| !is_explained) {
            safety.refuse(Refusal::SETTING_UNREAD, message, &help);
        }
    }
}

struct MissingAnswer {
    message: String,
    help: String,
}

struct AskedService<'p, 'a> {
    known: &'p Known<'a>,
    declared: &'p DesiredService,
    observed: &'p ServiceObservation,
}

impl<'p, 'a> AskedService<'p, 'a> {
    fn of(known: &'p Known<'a>, declared: &'p DesiredService) -> Option<Self> {
        Some(Self { known, declared, observed: known.input.inventory.services.get(&declared.name)? })
    }

    fn selected(&self) -> impl Iterator<Item = &Facts<'a>> {
        self.known.of_service(self.declared).filter(|facts| self.known.selects(facts))
    }

    fn why_silent(&self, id: &InstanceId) -> Option<&str> {
        self.observed.ready.get(id).filter(|verdict| verdict.is_unanswered()).map(|verdict| verdict.says.as_str())
    }

    /// Instances that do not answer, and that the plan would do more to than wait for.
    fn silent_instances(&self) -> Option<MissingAnswer> {
        let options = self.known.input.options;
        let is_touched = |facts: &&Facts<'_>| options.request == Some(Request::Stop) || facts.level > ChangeLevel::Wait;
        let is_silent = |facts: &&Facts<'_>| facts.runs_unready() && self.why_silent(facts.id()).is_some();
        let silent: Vec<&Facts<'_>> = self.selected().filter(is_touched).filter(is_silent).collect();
        let first = silent.first()?;
        let help = if silent.len() > 1 {
            "they may only be slow, so try again; with a waiver they count as down, and may stop together".to_owned()
        } else if options.waives(Refusal::UNASKED) || !self.can_spare(first) {
            "it may only be slow, and its service can't spare it, so try again; with a waiver it counts as down"
                .to_owned()
        } else if self.may_go_first(first) {
            return None;
        } else {
            format!("it may only be slow, so try again; if it hangs, run `esapply --only {}` first", first.id())
        };
        Some(MissingAnswer { message: self.unknown_state(&silent)?, help })
    }

    /// Instances that do not answer, and that the plan would only wait for.
    fn silent_unchanged(&self) -> Option<MissingAnswer> {
        let is_awaited = |facts: &&Facts<'_>| facts.level == ChangeLevel::Wait && self.why_silent(facts.id()).is_some();
        let silent: Vec<&Facts<'_>> = self.selected().filter(is_awaited).collect();
        let restart = match silent[..] {
            [only] => format!("if it hangs, run `esapply restart {}` first; ", only.id()),
            _ => String::new(),
        };
        let help = format!(
            "try again, or select other services with --only; {restart}with a waiver all silent instances count as down"
        );
        Some(MissingAnswer { message: self.unknown_state(&silent)?, help })
    }

    fn unknown_state(&self, silent: &[&Facts<'_>]) -> Option<String> {
        let why = self.why_silent(silent.first()?.id())?;
        Some(format!("the state of {} is unknown: {why}", named(silent.iter().map(|facts| facts.id()))))
    }

    /// Whether the plan writes a setting of the service, or removes an instance.
    fn changes_as_a_whole(&self) -> bool {
        let is_written = |change: &Change| match change {
            Change::Setting { service, .. } => *service == self.declared.name,
            Change::Overridden(found) => found.service == self.declared.name && !found.remove_from.is_empty(),
            _ => false,
        };
        (self.selected().next().is_some() && self.known.changes.iter().any(is_written))
            || !removed::selected(&self.known.input, self.declared).is_empty()
    }

    /// Whether the plan repairs an instance, or finishes the work of an interrupted run.
    fn is_repaired(&self) -> bool {
        let is_broken = |facts: &Facts<'_>| match facts.state {
            InstanceState::Down => facts.observed.is_some_and(|observed| observed.current.is_some()),
            // A waiver gives this state to silent instances, too.
            InstanceState::NotReady => self.why_silent(facts.id()).is_none(),
            InstanceState::Unanswered => facts.level > ChangeLevel::Wait && self.may_go_first(facts),
            InstanceState::Up | InstanceState::Unseen => facts.is_repaired_by_restart(),
        };
        let is_undone =
            |change: &Change| matches!(change, Change::UndoLeft { service, .. } if *service == self.declared.name);
        self.selected().any(|facts| !facts.needs_nothing() && (is_broken(facts) || facts.on_trial()))
            || (self.selected().next().is_some() && self.known.changes.iter().any(is_undone))
    }

    /// A silent instance changes before all others, whatever the order of tiers and leaders. Silence alone is no reason
    /// for that: the operator must ask for it, or the instance is in the middle of a change or an adoption.
    fn may_go_first(&self, facts: &Facts<'_>) -> bool {
        let options = self.known.input.options;
        let is_asked_for = options.request.is_some() || (!options.only.is_empty() && self.selected().count() == 1);
        is_asked_for
            || facts.on_trial()
            || facts.has_failed()
            || facts.running().is_some_and(|running| running.stranger)
    }

    /// Whether budget and quorum have room for its stop, if it serves and no other silent instance does.
    fn can_spare(&self, silent: &Facts<'_>) -> bool {
        let (known, service) = (self.known, self.declared);
        // A stop or a maintenance starts nothing first.
        let repairs = known.input.options.request != Some(Request::Stop);
        let is_repaired =
            |facts: &Facts<'_>| repairs && !facts.is_unanswered() && !facts.needs_nothing() && known.selects(facts);
        let will_be_up = |facts: &&Facts<'_>| facts.id() == silent.id() || facts.is_up() || is_repaired(facts);
        let up: BTreeSet<InstanceId> =
            known.of_service(service).filter(will_be_up).map(|facts| facts.id().clone()).collect();
        let budget = Budget::new(&service.module.rolling, &service.instances);
        let down = service.instances.iter().filter(|id| !up.contains(id)).chain([silent.id()]);
        budget.used_by(down) <= budget.allowed
            && (!silent.declared.votes || Voters::of(known, service, &up).spare() > 0)
    }

    /// A removed instance that is not up is stopped without a safety check.
    fn silent_removal(&self) -> Option<MissingAnswer> {
        let input = &self.known.input;
        let removed = removed::selected(input, self.declared);
        let mut leaving = removed.iter().filter(|_| input.options.request.is_none());
        let (id, says) = leaving.find_map(|one| Some((one.id(), self.why_silent(one.id())?)))?;
        let help = "it may only be slow, so try again; with a waiver it is removed as if it were down".to_owned();
        Some(MissingAnswer { message: format!("the state of {id} is unknown: {says}"), help })
    }

    /// Settings for which the plan may lack a step. Unread overrides do not keep back a plan that `only_repairs` instances.
    fn unread(&self, only_repairs: bool) -> Option<MissingAnswer> {
        let input = &self.known.input;
        let selected: Vec<&Instance> = self.selected().map(|facts| facts.declared).collect();
        let mut verdicts = selected.iter().filter_map(|instance| self.observed.ready.get(&instance.id));
        // A rejection has its own refusal. A command such as `start` is not about settings, and may be urgent.
        let rejects = verdicts.any(|verdict| verdict.truth == Truth::Unknown(Doubt::Rejected));
        if rejects || input.options.request.is_some() || selected.is_empty() {
            return None;
        }
        let mut unread = unread_settings(input.platform, self.declared, input.inventory, &selected);
        // The new files may be what makes the overrides readable. If they stay unread, the next plan is refused.
        let is_slow = self.observed.ready.values().chain(&self.observed.healthy).any(Verdict::is_unknown);
        if !only_repairs && (is_slow || !self.selected().any(|facts| facts.switch)) {
            unread.extend(unread_overrides(self.declared, input.inventory, &selected));
        }
        unread.retain(|setting, _| !self.may_answer_after_run() && !self.keeper_may_answer_after_run(setting));
        let why = unread.values().next()?;
        let names: Vec<&str> = unread.keys().map(|setting| setting.as_str()).collect();
        let (names, service) = (names.join(", "), &self.declared.name);
        let message = format!("{names} of {service} could not be read, so the plan may lack a step: {why}");
        let help = "try again if the service is only slow, or select other services with --only; \
                    with a waiver the setting may stay as it is";
        Some(MissingAnswer { message, help: help.to_owned() })
    }

    /// Whether the plan repairs the service, or changes how it is asked. A refusal would then block the cure.
    fn may_answer_after_run(&self) -> bool {
        let healthy = self.observed.healthy.as_ref();
        let (is_healthy, is_unhealthy) = (healthy.is_some_and(Verdict::holds), healthy.is_some_and(Verdict::fails));
        self.selected().filter(|facts| !facts.needs_nothing()).any(|facts| {
            // A waiver makes a silent instance `NotReady`, but a wait for it repairs nothing.
            let is_only_awaited = facts.level == ChangeLevel::Wait && self.why_silent(facts.id()).is_some();
            let is_repaired = (matches!(facts.state, InstanceState::Down | InstanceState::NotReady)
                && !is_only_awaited)
                || (facts.is_unanswered() && self.may_go_first(facts))
                || (!is_healthy && facts.on_trial());
            let is_asked_otherwise = facts.upgrade.is_some()
                || self.known.input.platform.running_elsewhere.contains_key(facts.id())
                || facts.running().is_some_and(|running| running.stranger);
            is_unhealthy || is_repaired || is_asked_otherwise
        })
    }

    /// The same for another service that keeps the setting.
    fn keeper_may_answer_after_run(&self, setting: &Name) -> bool {
        let used = self.declared.module.settings.get(setting).and_then(|setting| setting.read.probe.of.as_ref());
        let name = used.and_then(|used| self.selected().find_map(|facts| facts.declared.used_service(used)));
        let keeper = name.and_then(|name| Self::of(self.known, self.known.input.platform.services.get(&name)?));
        keeper.is_some_and(|keeper| keeper.may_answer_after_run())
    }
}
