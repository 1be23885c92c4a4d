//! What is known about one instance before anything is planned.

use super::current_files::CurrentFiles;
use crate::desired::Instance;
use crate::diff::TlsDifference;
use crate::expr::ExprError;
use crate::inventory::{InstanceObservation, ProcessObservation, Running, ServiceObservation, version_of};
use crate::model::{Digest, Expr, InstanceId, Version};
use crate::plan::{PlanInput, Reason, Refusal};
use serde_json::json;

/// The state of an instance.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::plan) enum InstanceState {
    /// Its host was not observed, or is planned without: the instance counts as down, and nothing is done to it.
    Unseen,
    /// It does not run.
    Down,
    /// It runs and does not serve.
    NotReady,
    /// It runs and does not answer. It may serve, so its stop is judged; for the stops of others it counts as down.
    Unanswered,
    /// It runs, and no probe says that it does not serve.
    Up,
}

impl InstanceState {
    /// The state of an instance on a host that was observed.
    pub(in crate::plan) fn of(
        input: &PlanInput<'_>,
        declared: &Instance,
        observed: Option<&InstanceObservation>,
    ) -> Self {
        let Some(ProcessObservation::Running(running)) = observed.map(|observed| &observed.process) else {
            return Self::Down;
        };
        let service = input.inventory.services.get(&declared.service);
        let hangs = |service: &ServiceObservation| service.hangs(&declared.module, &declared.id);
        if running.stranger && !service.is_some_and(hangs) {
            // A hand-started process need not answer probes as the instance will; it may well serve its clients.
            return Self::Up;
        }
        match service.and_then(|service| service.ready.get(&declared.id)) {
            // An instance that can't be probed may well serve, so it is not repaired unless the operator waives that.
            Some(verdict) if verdict.is_unknown() && !input.options.waives(Refusal::UNASKED) => {
                if verdict.is_unanswered() { Self::Unanswered } else { Self::Up }
            }
            Some(verdict) if !verdict.holds() => Self::NotReady,
            _ => Self::Up,
        }
    }
}

/// What an instance needs. Of several, the last one decides.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::plan) enum ChangeLevel {
    /// Nothing, or nothing that may be done.
    Nothing,
    /// It runs what it should and is not ready yet: waiting.
    Wait,
    /// Files that the process does not read again.
    Place,
    /// Files that the process reads on a signal.
    Reload,
    /// A stop and a start.
    Restart,
    /// A start.
    Start,
}

/// What keeps an instance from becoming what is declared.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::plan) enum Obstacle {
    /// Nothing.
    Free,
    /// The operator has stopped it, or holds it.
    Held,
    /// The declared generation failed on it: it returns to its previous one, or has returned.
    Failed,
    /// The declared generation failed on another instance of its role: it keeps its current one.
    Blocked,
}

/// What is known about one instance.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "each is observed or decided by itself")]
pub(in crate::plan) struct Facts<'a> {
    /// The instance as this round leaves it.
    pub(in crate::plan) declared: &'a Instance,
    /// The instance as the operator's file has it.
    pub(in crate::plan) after_all_phases: &'a Instance,
    pub(in crate::plan) observed: Option<&'a InstanceObservation>,
    pub(in crate::plan) state: InstanceState,
    pub(in crate::plan) level: ChangeLevel,
    /// Whether its generation has to be written (again).
    pub(in crate::plan) render: bool,
    /// Whether the generation, or files outside of it, have to be switched.
    pub(in crate::plan) switch: bool,
    /// The generation that it should have: the declared one, or the one that a rollback returns to.
    pub(in crate::plan) target: Digest,
    pub(in crate::plan) obstacle: Obstacle,
    /// The versions of its own software, from and to, when they differ.
    pub(in crate::plan) upgrade: Option<(Version, Version)>,
    pub(in crate::plan) reasons: Vec<Reason>,
    /// Whether nothing differs but es_cluster's own launcher: that is renewed when the instance starts for another
    /// reason.
    pub(in crate::plan) launcher_waits: bool,
    /// Whether the only reason to act on it is a command (`esapply restart`, `start`, …), and no difference.
    pub(in crate::plan) by_command: bool,
    /// Whether its phase of a version change has no way back.
    pub(in crate::plan) crosses: bool,
    /// The work on its certificate and its CAs.
    pub(in crate::plan) tls: Option<TlsDifference>,
    /// Whether files of its generation need the reload of its process.
    pub(in crate::plan) reloads_files: bool,
}

impl Facts<'_> {
    pub(in crate::plan) fn id(&self) -> &InstanceId {
        &self.declared.id
    }

    /// Whether an interrupted run had switched it, and had not seen it healthy.
    pub(in crate::plan) fn on_trial(&self) -> bool {
        self.observed.is_some_and(|observed| observed.on_trial)
    }

    /// Whether it gets another generation, or has one on trial. Only then is a failure a reason to go back. The generation
    /// before an accepted one may be months old, or before a point of no return that other instances have passed.
    pub(in crate::plan) fn tries_generation(&self) -> bool {
        self.on_trial() || (self.switch && self.observed.and_then(|observed| observed.current) != Some(self.target))
    }

    pub(in crate::plan) fn running(&self) -> Option<&Running> {
        match self.observed.map(|observed| &observed.process) {
            Some(ProcessObservation::Running(running)) => Some(running),
            _ => None,
        }
    }

    pub(in crate::plan) fn needs_nothing(&self) -> bool {
        self.level == ChangeLevel::Nothing
    }

    /// Whether nothing keeps it from becoming what is declared.
    pub(in crate::plan) fn is_free(&self) -> bool {
        self.obstacle == Obstacle::Free
    }

    pub(in crate::plan) fn is_up(&self) -> bool {
        self.state == InstanceState::Up
    }

    pub(in crate::plan) fn is_unanswered(&self) -> bool {
        self.state == InstanceState::Unanswered
    }

    /// Whether it runs, and was not seen ready.
    pub(in crate::plan) fn runs_unready(&self) -> bool {
        matches!(self.state, InstanceState::NotReady | InstanceState::Unanswered)
    }

    pub(in crate::plan) fn is_down(&self) -> bool {
        self.state == InstanceState::Down
    }

    /// Whether the declared generation has failed on it.
    pub(in crate::plan) fn has_failed(&self) -> bool {
        self.obstacle == Obstacle::Failed
    }

    /// Whether the declared generation has failed on another instance of its role.
    pub(in crate::plan) fn is_blocked(&self) -> bool {
        self.obstacle == Obstacle::Blocked
    }

    /// Whether it returns to its previous generation, and not by a command.
    fn finishes_rollback(&self) -> bool {
        self.has_failed() && !self.by_command
    }

    /// Whether its only fault is that no supervisor watches it.
    pub(in crate::plan) fn is_only_unsupervised(&self) -> bool {
        let is_current = |running: &Running| {
            running.supervised.is_none() && running.restart_generation == self.declared.restart_generation
        };
        self.level == ChangeLevel::Restart && !self.switch && self.running().is_some_and(is_current)
    }

    /// Whether it is up, and restarts to be repaired.
    pub(in crate::plan) fn is_repaired_by_restart(&self) -> bool {
        let needs_repair = self.is_only_unsupervised() || self.finishes_rollback();
        self.state == InstanceState::Up && self.level == ChangeLevel::Restart && needs_repair
    }

    /// Whether it is up and changes, and is not repaired by a restart.
    pub(in crate::plan) fn is_changed(&self) -> bool {
        self.level >= ChangeLevel::Place && self.state == InstanceState::Up && !self.is_repaired_by_restart()
    }

    /// Whether the previous version cannot run again after the change.
    pub(in crate::plan) fn no_return(&self) -> bool {
        let is_one_way = match &self.upgrade {
            Some((from, to)) => is_one_way(self.declared, from, to),
            None => self.leaves_files_behind(),
        };
        (self.crosses && self.switch) || is_one_way
    }

    /// The version of its software in its previous generation.
    fn previous_version(&self) -> Option<Version> {
        let previous = self.observed?.previous.as_ref()?;
        version_of(&self.declared.module, &previous.software)
    }

    /// Whether its start counts as the first one, because its version changes. An interrupted run may have switched the
    /// version already.
    pub(in crate::plan) fn begins_anew(&self) -> Result<bool, ExprError> {
        let process = self.declared.module.process.as_ref();
        let Some(rule) = process.and_then(|process| process.first_start_upgrade.as_ref()) else { return Ok(false) };
        let before = self.upgrade.as_ref().map(|(from, _)| from.clone());
        let before = before.or_else(|| self.previous_version().filter(|_| self.on_trial()));
        before.map_or(Ok(false), |from| {
            let names = json!({ "from": from.as_str(), "to": self.declared.version.as_str() });
            self.declared.context.with(&names).eval_bool(&rule.0)
        })
    }

    /// Whether the module says that there is no way back to the files of the current generation.
    fn leaves_files_behind(&self) -> bool {
        let holds = |rule: &Expr| self.declared.context.and(&self.current_files().names).eval_bool(&rule.0);
        self.no_return_of_files().is_some_and(|rule| holds(rule).unwrap_or(true))
    }

    /// The module's rule for that, if the instance gets other files and keeps its version.
    pub(in crate::plan) fn no_return_of_files(&self) -> Option<&Expr> {
        let rule = self.declared.module.rolling.no_return_of_files.as_ref();
        rule.filter(|_| self.upgrade.is_none() && self.replaces_generation())
    }

    /// Whether it has a generation, and is switched.
    pub(in crate::plan) fn replaces_generation(&self) -> bool {
        self.switch && self.observed.is_some_and(|observed| observed.current.is_some())
    }

    pub(in crate::plan) fn current_files(&self) -> CurrentFiles {
        CurrentFiles::of(self.after_all_phases, self.observed)
    }

    /// The restart generation of the previous generation, if the instance returns to that one.
    pub(in crate::plan) fn restart_generation_of_rollback(&self) -> Option<Digest> {
        let previous = self.observed?.previous.as_ref()?;
        previous.restart.filter(|_| previous.generation == self.target)
    }

    /// The complete generation to return to when a gate fails: the current one. An interrupted run may have switched to
    /// the declared one already, or left the current one on trial. Then it is the previous one, unless its version
    /// can't run again. It is not known of any other generation whether it ever worked.
    pub(in crate::plan) fn rollback(&self) -> Option<Digest> {
        let observed = self.observed?;
        let is_usable = |generation: &Digest| *generation != self.target && observed.generations.contains(generation);
        if observed.current != Some(self.target) && !(observed.on_trial && observed.previous.is_some()) {
            // A generation on trial without a previous one is the first. It has never worked, unless it serves now.
            return observed.current.filter(is_usable).filter(|_| !observed.on_trial || self.is_up());
        }
        let previous = observed.previous.as_ref().filter(|previous| is_usable(&previous.generation))?;
        let Some(version) = self.previous_version() else {
            // A module without software of its own has no version that could stand in the way.
            return self.declared.module.artifact.is_none().then_some(previous.generation);
        };
        (!is_one_way(self.declared, &version, &self.declared.version)).then_some(previous.generation)
    }
}

/// Whether the module says that there is no way back from one version to another; yes when its expression fails.
pub(in crate::plan) fn is_one_way(instance: &Instance, from: &Version, to: &Version) -> bool {
    let names = json!({ "from": from.as_str(), "to": to.as_str() });
    let rule = instance.module.rolling.no_return.as_ref();
    rule.is_some_and(|rule| instance.context.with(&names).eval_bool(&rule.0).unwrap_or(true))
}
