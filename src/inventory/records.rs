//! Records of runs on a host: who has its lock, holds, and settings to put back.

use super::printable::printable;
use crate::desired::Platform;
use crate::model::{Digest, Hook, HostName, InstanceId, Module, Name, ServiceName};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// Longest reason of a hold in a message, in characters.
const REASON: usize = 160;

/// The run that has the lock of a host.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct CurrentRun {
    /// `user@machine pid N`.
    pub who: String,
    /// The command.
    pub why: String,
    /// Its begin, RFC 3339.
    pub since: String,
}

/// Keeps an instance stopped, or at its previous generation, until it is released.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Hold {
    /// The operator.
    pub by: String,
    /// The operator's reason.
    pub why: String,
    /// Stopped, or rolled back.
    pub what: HoldKind,
    /// After a rollback: the content generation that failed. The hold ends when another generation is declared. A stop
    /// keeps this value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<Digest>,
    /// After a rollback: the content generation to go back to. The hold is written before the rollback begins, so the
    /// next plan can finish an interrupted rollback.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<Digest>,
    /// Whether a run has left `from` because it failed, and not because an operator asked for that. A stop keeps this value.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub failed: bool,
}

impl Hold {
    /// The reason of the holds that `esapply maintain` makes. It ends these, and no others.
    pub const FOR_MAINTENANCE: &str = "esapply maintain has not finished its host";

    /// Whether `esapply maintain` has stopped the instance.
    pub fn is_for_maintenance(&self) -> bool {
        self.what == HoldKind::Stopped && self.why == Self::FOR_MAINTENANCE
    }

    /// Whether it still holds for this declared content generation. A rollback holds only as long as the failed
    /// generation is declared.
    pub fn holds(&self, declared: Digest) -> bool {
        match self.what {
            HoldKind::Stopped => true,
            HoldKind::RolledBack => self.from.is_none_or(|failed| failed == declared),
        }
    }

    /// Whether this declared content generation has failed on the instance. Holds of earlier releases do not record their
    /// cause, and count as an operator's.
    pub fn has_failed(&self, declared: Digest) -> bool {
        self.failed && self.from == Some(declared)
    }

    /// Describes the hold of a failed change.
    pub fn failure(&self, instance: &InstanceId) -> String {
        let failed = format!("the declared change of {} failed on {instance}", instance.role);
        match self.what {
            HoldKind::RolledBack => format!("{failed}, which is held: {}", printable(&self.why, REASON)),
            // The reason is that of the stop.
            HoldKind::Stopped => format!("{failed}, which is stopped and held"),
        }
    }

    /// The commands that end the holds of failed changes.
    pub fn help_after_failure<'a>(instances: impl IntoIterator<Item = &'a InstanceId>) -> String {
        let roles: Vec<&str> = instances.into_iter().map(|instance| instance.role.as_str()).collect();
        format!("correct cluster.kdl, or run `esapply release {}` to try again; then run `esapply`", roles.join(" "))
    }
}

/// The kind of a hold.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum HoldKind {
    /// The instance stays stopped.
    Stopped,
    /// The instance stays at its previous generation.
    RolledBack,
}

/// A setting that a step must restore. The record is written before the step and removed after it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct UndoRecord {
    /// The service with the changed setting.
    pub service: ServiceName,
    /// The instance whose restart needed the change; for a trial, one of the service on this host.
    pub instance: InstanceId,
    /// The name of the setting in the module.
    pub setting: Name,
    /// The value before the change.
    pub value: serde_json::Value,
    /// Set if the change is meant to stay. It is put back only if heartbeats do not arrive.
    #[serde(skip_serializing_if = "Option::is_none", default)]
    pub trial: Option<SettingTrial>,
}

/// The write of a declared setting that heartbeats have not judged yet.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SettingTrial {
    /// The setting that was written. The one that takes it back may be another, its `undo`.
    pub written: Name,
    /// Whether it is a setting of the record's instance, and not of the whole service.
    pub of_instance: bool,
    /// The value that was written.
    pub value: serde_json::Value,
    /// When, in seconds since 1970.
    pub since: u64,
    /// The hosts whose heartbeats did not arrive before the write. It is not blamed for these.
    #[serde(skip_serializing_if = "BTreeSet::is_empty", default)]
    pub excused: BTreeSet<HostName>,
    /// Whether it has failed and was put back. The record then stays until heartbeats arrive again.
    pub is_put_back: bool,
}

impl SettingTrial {
    /// Whether a setting is the `undo` of the written one, or else that live setting itself.
    fn is_taken_back_by(&self, setting: &Name, module: &Module) -> bool {
        let undo = module.settings.get(&self.written).and_then(|written| written.undo.as_ref());
        let live = module.live.iter().find(|live| live.setting == self.written && (self.of_instance || !live.each));
        undo.or(live.map(|live| &live.setting)) == Some(setting)
    }
}

/// Whether restarts or drains of a module's instances change a setting, and put it back.
fn is_changed_for_a_while(module: &Module, name: &Name) -> bool {
    let rolling = &module.rolling;
    let of_restarts = [&rolling.before_stop, &rolling.after_ready, &rolling.after_healthy];
    let mut hooks = of_restarts.into_iter().chain(module.tls.iter().map(|tls| &tls.reload)).flatten();
    let mut of_drains = module.drain.iter().flat_map(|drain| &drain.sets);
    hooks.any(|hook| matches!(hook, Hook::Set { setting, .. } if setting == name))
        || of_drains.any(|set| set.put_back && set.setting == *name)
}

impl UndoRecord {
    /// Whether a run could have left it on this host. Only then is its value written, with the service's administrator login.
    pub fn belongs_on(&self, host: &HostName, platform: &Platform) -> bool {
        let Some(instance) = platform.instance(&self.instance) else { return false };
        let is_changed_by_runs = match &self.trial {
            Some(trial) => {
                platform.declared.contains_key(&self.instance)
                    && trial.is_taken_back_by(&self.setting, &instance.module)
            }
            None => is_changed_for_a_while(&instance.module, &self.setting),
        };
        self.instance.host == *host && instance.service == self.service && is_changed_by_runs
    }

    /// The instance that has the setting; `None` if the whole service has it.
    pub fn owner(&self) -> Option<&InstanceId> {
        self.trial.as_ref().filter(|trial| trial.of_instance).map(|_| &self.instance)
    }

    /// Its trial, if the written value may still be in effect.
    pub fn open_trial(&self) -> Option<&SettingTrial> {
        self.trial.as_ref().filter(|trial| !trial.is_put_back)
    }

    /// Whether it is the trial of this setting.
    pub fn is_trial_of(&self, service: &ServiceName, owner: Option<&InstanceId>, setting: &Name) -> bool {
        let is_written = self.trial.as_ref().is_some_and(|trial| trial.written == *setting);
        is_written && self.service == *service && self.owner() == owner
    }
}
