//! The steps of `esapply stop`: services in the reverse of their order, tiers in the reverse of their starts. While
//! other instances of a service stay up, each stop is as careful as any other, and the others must be healthy without
//! it.

use crate::desired::DesiredService;
use crate::graph::{self, TierOrder};
use crate::inventory::HoldKind;
use crate::model::{InstanceId, Module, ServiceName};
use crate::plan::known::facts::{Facts, InstanceState};
use crate::plan::known::{Known, removed};
use crate::plan::rules::Safety;
use crate::plan::rules::budget::judge_budget;
use crate::plan::sequence::{Sequence, StepDraft};
use crate::plan::service::roll::{self, READY_WITHIN};
use crate::plan::{Action, Members, Reason, Refusal, Roll, StepKind, Wave};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Adds the stops of the selected instances, and the holds of those that are down already.
pub(in crate::plan) fn add(known: &Known<'_>, sequence: &mut Sequence, safety: &mut Safety) {
    let tiers = match graph::stages(known.input.platform, |_| TierOrder::Start) {
        Ok(tiers) => tiers,
        Err(cycle) => {
            safety.refuse(Refusal::CYCLE, cycle.to_string(), "remove one `after` from their modules");
            return;
        }
    };
    refuse_unmanaged(known, safety);
    let mut services: BTreeMap<&ServiceName, ServiceStop<'_, '_>> = BTreeMap::new();
    for tier in tiers.stages.iter().rev() {
        let Some(declared) = known.input.platform.services.get(&tier.service) else { continue };
        let service = services.entry(&tier.service).or_insert_with(|| ServiceStop::new(known, declared, safety));
        let instances = tier.instances.iter().filter_map(|id| known.instances.get(id));
        let mut drafts = Vec::new();
        for facts in instances.filter(|facts| is_selected(known, facts)) {
            drafts.extend(service.draft(facts, safety));
        }
        // A service that is stopped completely stops tier by tier, any other one instance by instance.
        if service.ends {
            sequence.group(drafts);
        } else {
            sequence.one_by_one(drafts);
        }
    }
}

fn is_selected(known: &Known<'_>, facts: &Facts<'_>) -> bool {
    facts.state != InstanceState::Unseen && known.selects(facts)
}

/// Whether the plan has a step for a running instance. A hand-started one without a generation keeps running.
fn is_stopped(known: &Known<'_>, facts: &Facts<'_>) -> bool {
    is_selected(known, facts) && facts.observed.is_some_and(|observed| observed.current.is_some())
}

/// Refuses hand-started and undeclared instances: they have no launcher that would honour the hold.
pub(in crate::plan) fn refuse_unmanaged(known: &Known<'_>, safety: &mut Safety) {
    let is_hand_started = |facts: &Facts<'_>| facts.running().is_some_and(|running| running.stranger);
    for facts in known.instances.values().filter(|facts| is_selected(known, facts) && is_hand_started(facts)) {
        let message = format!("{} was started by hand and is not managed yet", facts.id());
        let help = format!("take it over first: `esapply --only {}`", facts.id());
        safety.refuse(Refusal::DIFFERS, message, &help);
    }
    let services = known.input.platform.services.keys();
    let undeclared = services.flat_map(|service| removed::running(&known.input, service));
    for instance in undeclared.filter(|instance| known.input.selects(instance)) {
        let message = format!("{} is not declared: es_cluster can remove it, but not keep it stopped", instance.id);
        safety.refuse(Refusal::DIFFERS, message, "remove it with `esapply`, or name only declared instances");
    }
}

/// Refuses to stop every instance of a service that has several, or one that a running service depends on.
fn refuse_outage(known: &Known<'_>, service: &DesiredService, safety: &mut Safety) {
    let stays_up =
        |other: &DesiredService| known.of_service(other).any(|facts| !facts.is_down() && !is_stopped(known, facts));
    let platform = known.input.platform;
    let dependents = platform.services.values().filter(|other| {
        other.name != service.name && stays_up(other) && graph::needed(platform, &other.name).contains(&service.name)
    });
    let dependents: Vec<&str> = dependents.map(|other| other.name.as_str()).collect();
    let (name, count, dependents) = (&service.name, service.instances.len(), dependents.join(", "));
    if count < 2 && dependents.is_empty() {
        return;
    }
    let (what, help) = if count > 1 {
        (format!("all {count} instances"), "stop fewer of them".to_owned())
    } else {
        ("the only instance".to_owned(), format!("stop {dependents} first"))
    };
    let needed = if dependents.is_empty() { String::new() } else { format!(", and {dependents} depends on it") };
    safety.refuse(Refusal::OUTAGE, format!("this would stop {what} of {name}{needed}"), &help);
}

/// One service of which instances are stopped.
struct ServiceStop<'p, 'a> {
    known: &'p Known<'a>,
    declared: &'a DesiredService,
    /// Whether no instance of it will run. One on a host that was not observed may run.
    ends: bool,
    /// Instances that are up when the next step begins.
    up: BTreeSet<InstanceId>,
}

impl<'p, 'a> ServiceStop<'p, 'a> {
    fn new(known: &'p Known<'a>, declared: &'a DesiredService, safety: &mut Safety) -> Self {
        let is_running = |facts: &Facts<'_>| facts.running().is_some();
        let stops_any = known.of_service(declared).any(|facts| is_running(facts) && is_stopped(known, facts));
        let keeps_any = known
            .of_service(declared)
            .any(|facts| facts.state == InstanceState::Unseen || (is_running(facts) && !is_stopped(known, facts)));
        let ends = stops_any && !keeps_any && removed::running(&known.input, &declared.name).is_empty();
        if ends {
            refuse_outage(known, declared, safety);
        }
        Self { known, declared, ends, up: known.up(declared) }
    }

    /// The step for one instance; `None` when it is held already, or was never there.
    fn draft(&mut self, facts: &Facts<'_>, safety: &mut Safety) -> Option<StepDraft> {
        let observed = facts.observed.filter(|observed| observed.current.is_some())?;
        let earlier = observed.held.as_ref().filter(|hold| hold.holds(facts.declared.content_generation));
        // The new hold keeps what the instance was rolled back from, so that `start` can restore that hold.
        let (from, to) = earlier.map_or((None, None), |hold| (hold.from, hold.to));
        let hold = Action::Hold { what: HoldKind::Stopped, from, to };
        if facts.running().is_none() {
            let is_held = earlier.is_some_and(|hold| hold.what == HoldKind::Stopped && !hold.is_for_maintenance());
            return (!is_held).then(|| step("hold", facts, vec![hold], Members::default()));
        }
        if !self.ends && facts.is_up() {
            judge_budget(self.known, self.declared, &self.up, &[facts], 1, safety);
        }
        self.up.remove(facts.id());
        let module = &facts.declared.module;
        let stop = roll::stop_process(facts.declared, facts.running());
        if self.ends {
            // No other instance stays that would have to agree, or be waited for.
            return Some(step("stop", facts, vec![hold, stop], Members::default()));
        }
        let mut actions = Vec::new();
        roll::prepare_stop(module, &mut actions);
        let changes_settings = actions.contains(&Action::BeforeStop);
        actions.extend([hold, stop]);
        if changes_settings {
            // The settings are for the time of a restart, and this instance stays down.
            actions.push(Action::PutBack);
        }
        if !self.up.is_empty() && self.has_majority() {
            actions.push(Action::AwaitOthers { within: others_within(module) });
        }
        Some(step("stop", facts, actions, Members::of(self.up.iter().cloned())))
    }

    /// Whether the voters that are up have a majority. Without one they never become healthy, and the operator has
    /// waived that.
    fn has_majority(&self) -> bool {
        let voters = || self.known.of_service(self.declared).filter(|facts| facts.declared.votes);
        let (up, all) = (voters().filter(|facts| self.up.contains(facts.id())).count(), voters().count());
        all == 0 || up * 2 > all
    }
}

/// How long the others may take until they are healthy again: they may have to elect a leader.
fn others_within(module: &Module) -> Duration {
    let gate = module.healthy.as_ref().or(module.ready.as_ref());
    gate.map_or(READY_WITHIN, |gate| gate.within)
}

fn step(verb: &str, facts: &Facts<'_>, actions: Vec<Action>, members: Members) -> StepDraft {
    let (instance, service) = (facts.id().clone(), facts.declared.service.clone());
    let roll = Roll { instance, service, actions, members, rollback: None };
    StepDraft::new(format!("{verb} {}", facts.id()), StepKind::Roll(roll), vec![Reason::Asked]).in_wave(Wave::Stop)
}
