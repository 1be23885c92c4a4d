//! Steps: what a plan does, on which host or to which instances, and after which other steps.

use super::action::{Action, millis};
use super::roll::Roll;
use crate::model::{Digest, HostName, InstanceId, Name, RoleId, ServiceName};
use crate::plan::{Members, Reason, Together};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Identifies a step inside one plan, e.g. `roll ROLE@HOST`.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(transparent)]
pub struct StepId(pub String);

/// One step.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Step {
    /// Its id.
    pub id: StepId,
    /// What it does.
    #[serde(flatten)]
    pub kind: StepKind,
    /// Steps that must be done before it.
    #[serde(rename = "needs")]
    pub after: Vec<StepId>,
    /// The phase of a version change that it belongs to, when the change needs several.
    #[serde(skip_serializing_if = "Option::is_none", default)]
    pub phase: Option<Name>,
    /// Which wave of its role it belongs to.
    #[serde(skip_serializing_if = "Option::is_none", default)]
    pub wave: Option<Wave>,
    /// Why the plan has it.
    pub reason: Vec<Reason>,
    /// After it the previous version cannot run again.
    #[serde(skip_serializing_if = "std::ops::Not::not", default)]
    pub no_return: bool,
    /// What is deleted after it. Such a step is a point of no return, too.
    #[serde(skip_serializing_if = "Vec::is_empty", default)]
    pub deletes: Vec<Deletion>,
}

impl Step {
    /// Whether it stops or starts an instance of a service with the strategy `recreate`.
    pub fn recreates(&self) -> bool {
        self.reason.contains(&Reason::Recreate)
    }
}

/// Data that is deleted because of a step.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Deletion {
    /// The rule that says so, `MODULE.RULE`, or the job that deletes, `ROLE/JOB`.
    pub rule: String,
    /// The instance that deletes it; absent when the whole service does.
    #[serde(skip_serializing_if = "Option::is_none", default)]
    pub instance: Option<InstanceId>,
    /// The data, in words.
    pub what: String,
    /// How much that was when the plan was made, in words; absent when the service can't tell.
    #[serde(skip_serializing_if = "Option::is_none", default)]
    pub amount: Option<String>,
}

/// Steps of a role that go together.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum Wave {
    /// All instances of a service that runs nowhere.
    Bootstrap,
    /// Instances that are broken already: they go first and use up no budget.
    Repair,
    /// The instances that change first, alone.
    Canary,
    /// The other instances, in batches.
    Rest,
    /// The stops of a service whose versions can't be mixed: all stop before the first one starts.
    Recreate,
    /// Removed instances.
    Leave,
    /// Instances that are stopped and stay down.
    Stop,
    /// Instances of a platform that is destroyed.
    Destroy,
}

/// What a step does.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case", tag = "kind")]
#[expect(missing_docs, reason = "the line of a variant says what its fields are")]
pub enum StepKind {
    /// Creates folders and the user, and deletes debris of interrupted runs.
    Prepare { host: HostName, debris: Vec<String> },
    /// Copies the bundles of one software to the host and verifies them.
    Fetch { host: HostName, folder: String },
    /// Unpacks bundles into a new folder and renames it; a damaged folder is replaced.
    Assemble { host: HostName, folder: String },
    /// Writes the files of a generation into a new folder and renames it.
    Render { instance: InstanceId, generation: Digest },
    /// Prepares a new key and certificate, if it has a `source`. With `installs` it also puts them and the trusted CAs
    /// into place, because no process uses those files yet.
    Certify {
        instance: InstanceId,
        #[serde(skip_serializing_if = "Option::is_none", default)]
        source: Option<CertificateSource>,
        installs: bool,
    },
    /// Starts the supervisor, or writes its configuration; writes what starts everything at boot.
    Supervise { host: HostName },
    /// Ends a supervisord that is not declared, once nothing runs under it.
    Retire { host: HostName },
    /// Sets the kernel settings in `set`, and writes those in `keep` to a file for the next boot.
    Provide { host: HostName, keep: BTreeMap<String, u64>, set: BTreeMap<String, u64> },
    /// Installs allowed packages of the host's system, and checks that their programs are there.
    Install { host: HostName, packages: BTreeMap<String, BTreeSet<String>> },
    /// Tries the paths of the network that begin or end at these instances, which are new or have new ports.
    TryPaths { instances: Vec<InstanceId> },
    /// Does nothing. It stands between two large groups of steps, so that not every step of the second group has to
    /// name every step of the first.
    Barrier,
    /// Restores a setting that an interrupted run left changed. One that is `on_trial` stays if heartbeats arrive.
    Undo {
        host: HostName,
        record: String,
        service: ServiceName,
        setting: Name,
        #[serde(skip_serializing_if = "std::ops::Not::not", default)]
        on_trial: bool,
    },
    /// Changes a setting of a service, or of one instance.
    Repair {
        service: ServiceName,
        #[serde(skip_serializing_if = "Option::is_none", default)]
        instance: Option<InstanceId>,
        setting: Name,
        value: serde_json::Value,
    },
    /// Changes one instance.
    Roll(Roll),
    /// Rolls `take` of the candidates, in batches of at most `budget`. The rule chooses each batch during the run.
    /// Candidates that the step `except` has rolled are left out: the canary and the rest of a role have the same
    /// candidates. `together` says which ones may be in one batch; without it, any.
    PickNext {
        candidates: Vec<Roll>,
        rule: PickRule,
        budget: u32,
        take: u32,
        #[serde(skip_serializing_if = "Option::is_none", default)]
        except: Option<StepId>,
        #[serde(skip_serializing_if = "Option::is_none", default)]
        together: Option<Together>,
    },
    /// Waits for the service.
    Gate {
        service: ServiceName,
        gate: GateKind,
        members: Members,
        #[serde(with = "millis")]
        #[cfg_attr(test, schemars(with = "u64"))]
        within: Duration,
    },
    /// Checks what must hold of a service before a phase of a version change begins. `rules` has no waived ones.
    Before {
        service: ServiceName,
        rules: Vec<Name>,
        members: Members,
        #[serde(with = "millis")]
        #[cfg_attr(test, schemars(with = "u64"))]
        within: Duration,
    },
    /// Takes a backup of a service, and waits until it is whole.
    Backup {
        service: ServiceName,
        #[serde(with = "millis")]
        #[cfg_attr(test, schemars(with = "u64"))]
        within: Duration,
    },
    /// Writes the platform's description: the files that it is made from.
    Describe { host: HostName },
    /// Removes generations, software and artifacts that nothing uses.
    Collect { host: HostName },
    /// Deletes the leftover data of an undeclared role; only on `--purge`.
    Purge { host: HostName, role: RoleId },
    /// Records on the host that the platform is being destroyed.
    BeginDestroy { host: HostName, purge_data: bool },
    /// Removes that record, because the platform stays.
    CancelDestroy { host: HostName },
    /// Removes everything that es_cluster made on the host, after all instances have stopped. `purge_data`: also data and
    /// logs, and these folders outside the prefix.
    Destroy {
        host: HostName,
        purge_data: bool,
        #[serde(skip_serializing_if = "Vec::is_empty", default)]
        folders: Vec<String>,
    },
}

impl StepKind {
    /// All rolls of the step; of candidates, all that may be picked.
    pub fn rolls(&self) -> &[Roll] {
        match self {
            Self::Roll(roll) => std::slice::from_ref(roll),
            Self::PickNext { candidates, .. } => candidates,
            _ => &[],
        }
    }

    /// Whether the step does all of its rolls; it may leave some candidates out.
    pub fn does_all_rolls(&self) -> bool {
        match self {
            Self::PickNext { candidates, take, .. } => {
                usize::try_from(*take).is_ok_and(|take| take >= candidates.len())
            }
            _ => true,
        }
    }

    /// Whether all of its rolls are done after the step: the rest of a role takes the candidates that its canary has
    /// left.
    pub fn completes_all_rolls(&self) -> bool {
        matches!(self, Self::PickNext { except: Some(_), .. }) || self.does_all_rolls()
    }

    /// The host that the step works on, when it is about a whole host and not about instances.
    pub const fn host(&self) -> Option<&HostName> {
        match self {
            Self::Prepare { host, .. }
            | Self::Fetch { host, .. }
            | Self::Assemble { host, .. }
            | Self::Supervise { host }
            | Self::Install { host, .. }
            | Self::Provide { host, .. }
            | Self::Retire { host }
            | Self::Describe { host }
            | Self::Undo { host, .. }
            | Self::Purge { host, .. }
            | Self::BeginDestroy { host, .. }
            | Self::CancelDestroy { host }
            | Self::Destroy { host, .. }
            | Self::Collect { host } => Some(host),
            Self::Render { .. }
            | Self::Certify { .. }
            | Self::TryPaths { .. }
            | Self::Barrier
            | Self::Repair { .. }
            | Self::Roll(_)
            | Self::PickNext { .. }
            | Self::Gate { .. }
            | Self::Backup { .. }
            | Self::Before { .. } => None,
        }
    }

    /// The instances whose files or processes the step changes.
    pub fn instances(&self) -> Vec<&InstanceId> {
        match self {
            Self::Render { instance, .. } | Self::Certify { instance, .. } => vec![instance],
            _ => self.rolls().iter().map(|roll| &roll.instance).collect(),
        }
    }

    /// The service that the step waits for or changes a setting of.
    pub const fn service(&self) -> Option<&ServiceName> {
        match self {
            Self::Undo { service, .. }
            | Self::Repair { service, .. }
            | Self::Gate { service, .. }
            | Self::Backup { service, .. }
            | Self::Before { service, .. } => Some(service),
            Self::Prepare { .. }
            | Self::Fetch { .. }
            | Self::Assemble { .. }
            | Self::Render { .. }
            | Self::Certify { .. }
            | Self::Supervise { .. }
            | Self::Install { .. }
            | Self::TryPaths { .. }
            | Self::Provide { .. }
            | Self::Retire { .. }
            | Self::Describe { .. }
            | Self::Barrier
            | Self::Roll(_)
            | Self::PickNext { .. }
            | Self::Purge { .. }
            | Self::BeginDestroy { .. }
            | Self::CancelDestroy { .. }
            | Self::Destroy { .. }
            | Self::Collect { .. } => None,
        }
    }

    /// Whether the step prepares a host for later steps, and disturbs nothing.
    pub const fn stages(&self) -> bool {
        match self {
            Self::Prepare { .. }
            | Self::Fetch { .. }
            | Self::Assemble { .. }
            | Self::Render { .. }
            | Self::Certify { .. }
            | Self::Supervise { .. }
            | Self::Install { .. }
            | Self::TryPaths { .. }
            | Self::CancelDestroy { .. }
            | Self::Provide { .. } => true,
            Self::Barrier
            | Self::Retire { .. }
            | Self::Undo { .. }
            | Self::Repair { .. }
            | Self::Roll(_)
            | Self::PickNext { .. }
            | Self::Gate { .. }
            | Self::Backup { .. }
            | Self::Before { .. }
            | Self::Purge { .. }
            | Self::BeginDestroy { .. }
            | Self::Destroy { .. }
            | Self::Describe { .. }
            | Self::Collect { .. } => false,
        }
    }

    /// Whether the step may change what instances do for clients.
    pub fn disturbs(&self) -> bool {
        self.rolls().iter().flat_map(|roll| &roll.actions).any(Action::disturbs)
    }
}

/// Where a new certificate comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum CertificateSource {
    /// The CA signs one for a key that is made on the host.
    Signed,
    /// The operator has given it.
    Own,
    /// The current generation has it from its parameters.
    Parameters,
}

/// How the next instance is chosen.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum PickRule {
    /// By name.
    ByName,
    /// By name, but the one for which the module's `last` probe holds goes last.
    LeaderLast,
}

/// A service's gates.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum GateKind {
    /// Well enough to go on.
    Healthy,
    /// In its final state.
    Converged,
}
