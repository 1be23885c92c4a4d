//! What happens to one instance, in order: the actions of a roll.

use crate::desired::Instance;
use crate::inventory::{HoldKind, Running, version_of};
use crate::model::{Digest, Module};
use crate::plan::known::facts::{ChangeLevel, Facts};
use crate::plan::{Action, Members, Roll};
use std::time::Duration;

/// How long a process may take to start when its module has no `ready` gate.
pub(in crate::plan) const READY_WITHIN: Duration = Duration::from_mins(1);

/// How an instance is rolled, whatever it needs.
#[derive(Debug, Clone, Copy, Default)]
pub(in crate::plan) struct RollOptions {
    /// How long a canary must stay healthy; `None` for other instances.
    pub(in crate::plan) soak: Option<Duration>,
    /// Whether the arguments of a very first start are added.
    pub(in crate::plan) first: bool,
    /// Whether a step of its own gates the service, for several instances together.
    pub(in crate::plan) gated_apart: bool,
    /// Whether a failed instance is left as it is, so that the operator can examine it.
    pub(in crate::plan) no_rollback: bool,
}

/// The roll of an instance. `members` are up at its gates, itself among them.
pub(in crate::plan) fn roll(facts: &Facts<'_>, members: Members, manner: RollOptions) -> Roll {
    let module = &facts.declared.module;
    let mut actions = Vec::new();
    if matches!(facts.level, ChangeLevel::Wait | ChangeLevel::Place | ChangeLevel::Reload) {
        mask_old_unit(facts, manner, &mut actions);
    }
    match facts.level {
        ChangeLevel::Nothing => {}
        ChangeLevel::Wait => {
            actions.push(ready(module));
            healthy(module, manner, &mut actions);
        }
        ChangeLevel::Place => {
            hold(facts, &mut actions);
            switch(facts, &mut actions);
            if facts.runs_unready() {
                actions.push(ready(module));
                healthy(module, manner, &mut actions);
            }
        }
        ChangeLevel::Reload => {
            hold(facts, &mut actions);
            install_tls(facts, &mut actions);
            switch(facts, &mut actions);
            actions.extend(facts.reloads_files.then_some(Action::Reload));
            if let Some(tls) = facts.tls.as_ref().filter(|tls| tls.is_in_use) {
                actions.push(Action::ReloadTls { changes: tls.changes });
                actions.push(Action::AwaitCertificate { within: ready_within(module) });
            }
            actions.push(ready(module));
            healthy(module, manner, &mut actions);
        }
        ChangeLevel::Restart => {
            stop(facts, &mut actions);
            start(facts, manner, &mut actions);
        }
        ChangeLevel::Start => {
            hold(facts, &mut actions);
            start(facts, manner, &mut actions);
        }
    }
    Roll {
        instance: facts.id().clone(),
        service: facts.declared.service.clone(),
        actions,
        members,
        rollback: rollback(facts, manner),
    }
}

/// The roll of a broken instance without its gates. [`await_only`] follows when the others have been started, too.
pub(in crate::plan) fn without_gates(facts: &Facts<'_>, members: Members, manner: RollOptions) -> Roll {
    let mut roll = roll(facts, members, RollOptions { gated_apart: true, ..manner });
    roll.actions.retain(|action| !matches!(action, Action::AwaitReady { .. }));
    roll
}

/// The gate `ready` alone, after [`without_gates`].
pub(in crate::plan) fn await_only(facts: &Facts<'_>, members: Members) -> Roll {
    let (instance, service) = (facts.id().clone(), facts.declared.service.clone());
    Roll { instance, service, actions: vec![ready(&facts.declared.module)], members, rollback: None }
}

/// The stop alone, of a service whose instances are all stopped before the first one starts.
pub(in crate::plan) fn stop_only(facts: &Facts<'_>, members: Members) -> Roll {
    let mut actions = Vec::new();
    stop(facts, &mut actions);
    actions.retain(|action| !matches!(action, Action::CheckSafe));
    let (instance, service) = (facts.id().clone(), facts.declared.service.clone());
    Roll { instance, service, actions, members, rollback: None }
}

/// The start alone, after [`stop_only`].
pub(in crate::plan) fn start_only(facts: &Facts<'_>, members: Members, manner: RollOptions) -> Roll {
    let mut actions = Vec::new();
    start(facts, manner, &mut actions);
    let (instance, service) = (facts.id().clone(), facts.declared.service.clone());
    Roll { instance, service, actions, members, rollback: rollback(facts, manner) }
}

fn rollback(facts: &Facts<'_>, manner: RollOptions) -> Option<Digest> {
    let is_gated = !matches!(facts.level, ChangeLevel::Nothing | ChangeLevel::Place);
    let changes_generation = facts.is_free() && !facts.by_command && facts.tries_generation();
    let can_return = !manner.no_rollback && !facts.no_return();
    facts.rollback().filter(|_| is_gated && changes_generation && can_return)
}

fn stop(facts: &Facts<'_>, actions: &mut Vec<Action>) {
    // The rules would never allow the stop of a broken instance, and so its repair.
    if facts.is_up() || facts.is_unanswered() {
        prepare_stop(&facts.declared.module, actions);
    }
    hold(facts, actions);
    actions.push(stop_process(facts.declared, facts.running()));
}

/// Records a rollback before it disturbs the instance, also when an interrupted run has done that. So the journal tells
/// a rollback from a change.
fn hold(facts: &Facts<'_>, actions: &mut Vec<Action>) {
    let hold = facts.observed.and_then(|observed| observed.held.as_ref());
    if let Some(hold) = hold.filter(|_| facts.has_failed() && facts.switch) {
        actions.push(Action::Hold { what: HoldKind::RolledBack, from: hold.from, to: Some(facts.target) });
    }
}

/// What happens before an instance that is up is stopped.
pub(in crate::plan) fn prepare_stop(module: &Module, actions: &mut Vec<Action>) {
    actions.push(Action::CheckSafe);
    if !module.rolling.before_stop.is_empty() {
        actions.push(Action::BeforeStop);
    }
}

/// The stop itself: through the supervisor, or of a process without one.
pub(in crate::plan) fn stop_process(instance: &Instance, running: Option<&Running>) -> Action {
    let within = instance.process.stop_within;
    match running {
        Some(running) if running.supervised.is_none() => {
            let started = running.stranger.then_some(running.start_time);
            Action::StopUnsupervised { pid: running.pid, started, within }
        }
        _ => Action::Stop { within },
    }
}

fn start(facts: &Facts<'_>, manner: RollOptions, actions: &mut Vec<Action>) {
    mask_old_unit(facts, manner, actions);
    install_tls(facts, actions);
    switch(facts, actions);
    // A rule that fails has refused the plan. Waived, it gives an ordinary start.
    let manner = RollOptions { first: manner.first || facts.begins_anew() == Ok(true), ..manner };
    start_process(&facts.declared.module, manner, actions);
    let is_renewed = facts.is_up() && facts.tls.as_ref().is_some_and(|tls| tls.is_in_use && tls.flaw.is_some());
    let ready = actions.iter().position(|action| matches!(action, Action::AwaitReady { .. }));
    if let Some(ready) = ready.filter(|_| is_renewed && !manner.gated_apart) {
        actions.insert(ready + 1, Action::AwaitCertificate { within: ready_within(&facts.declared.module) });
    }
}

/// Files that no process uses yet were put into place with the staging.
fn install_tls(facts: &Facts<'_>, actions: &mut Vec<Action>) {
    let in_use = facts.tls.as_ref().filter(|tls| tls.is_in_use);
    actions.extend(in_use.map(|tls| Action::InstallTls { certificate: tls.flaw.is_some() }));
}

/// Masks the unit that ran the process, before the instance gets a generation that a boot would start. A run that
/// continues a lost one does it again, and so can go back to the unit as well.
fn mask_old_unit(facts: &Facts<'_>, manner: RollOptions, actions: &mut Vec<Action>) {
    let Some(observed) = facts.observed else { return };
    let Some(unit) = observed.old_unit().filter(|unit| unit.may_start || unit.on_trial) else { return };
    let has_run_it = observed.runs_in_old_unit() || unit.on_trial;
    // The unit's software may not read the data of another version.
    let mut own_versions =
        observed.previous.iter().filter_map(|previous| version_of(&facts.declared.module, &previous.software));
    let keeps_version = facts.upgrade.is_none() && own_versions.all(|version| version == facts.declared.version);
    let returns = has_run_it && keeps_version && !manner.no_rollback && !facts.no_return();
    actions.push(Action::MaskUnit { unit: unit.name.clone(), returns, within: facts.declared.process.stop_within });
}

/// The start of the current generation, and its gates.
pub(in crate::plan) fn start_process(module: &Module, manner: RollOptions, actions: &mut Vec<Action>) {
    actions.push(Action::Start { first: manner.first });
    actions.push(ready(module));
    if !module.rolling.after_ready.is_empty() && !manner.gated_apart {
        actions.push(Action::AfterReady);
    }
    healthy(module, manner, actions);
}

fn switch(facts: &Facts<'_>, actions: &mut Vec<Action>) {
    if facts.switch {
        let from = facts.observed.and_then(|observed| observed.current);
        actions.push(Action::Switch { from, to: facts.target });
    }
}

fn ready(module: &Module) -> Action {
    Action::AwaitReady { within: ready_within(module) }
}

fn ready_within(module: &Module) -> Duration {
    module.ready.as_ref().map_or(READY_WITHIN, |gate| gate.within)
}

fn healthy(module: &Module, manner: RollOptions, actions: &mut Vec<Action>) {
    let Some(gate) = module.healthy.as_ref().filter(|_| !manner.gated_apart) else { return };
    actions.push(Action::AwaitHealthy { within: gate.within });
    if let Some(for_) = manner.soak {
        actions.push(Action::Soak { for_ });
    }
}
