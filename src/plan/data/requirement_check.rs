//! One line of the table of host requirements.

use crate::inventory::HostFacts;
use crate::model::{HostName, ModuleName, Processor, RequirementKind, RoleId, Version};
use crate::plan::Refusal;
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};

/// One requirement, and the hosts with the same result.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct RequirementCheck {
    /// Whether it is met.
    pub state: RequirementState,
    /// Its name, by which it is waived.
    pub need: String,
    /// What is needed.
    pub wants: String,
    /// What the hosts have.
    pub has: String,
    /// The roles that need it.
    pub by: BTreeSet<RoleId>,
    /// The hosts.
    pub hosts: BTreeSet<HostName>,
    /// Whether es_cluster would provide it if `allow` listed it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub can_be_allowed: bool,
    /// What it is about.
    #[serde(skip)]
    pub(in crate::plan) topic: RequirementTopic,
}

impl RequirementCheck {
    /// Whether it is a user that the plan creates.
    pub fn is_new_user(&self) -> bool {
        self.state == RequirementState::Fixed && self.topic == RequirementTopic::User
    }
}

/// One requirement on one host. The order of its fields is the order of the table: the worst first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::plan) struct CheckedRequirement {
    pub(in crate::plan) state: RequirementState,
    pub(in crate::plan) name: String,
    pub(in crate::plan) wants: String,
    pub(in crate::plan) has: String,
    pub(in crate::plan) can_be_allowed: bool,
    pub(in crate::plan) topic: RequirementTopic,
}

impl CheckedRequirement {
    pub(in crate::plan) fn new(
        state: RequirementState,
        topic: RequirementTopic,
        name: &str,
        wants: &str,
        has: &str,
    ) -> Self {
        Self {
            state,
            name: name.to_owned(),
            wants: wants.to_owned(),
            has: has.to_owned(),
            can_be_allowed: false,
            topic,
        }
    }
}

/// Whether a requirement is met.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum RequirementState {
    /// It is missing.
    Fail,
    /// It is missing, and recommended only.
    Warn,
    /// It is missing, and the plan provides it.
    Fixed,
    /// It could not be observed.
    Unknown,
    /// It is met.
    Pass,
}

impl RequirementState {
    /// In one word.
    pub const fn word(self) -> &'static str {
        match self {
            Self::Fail => "fail",
            Self::Warn => "warn",
            Self::Fixed => "fix",
            Self::Unknown => "unknown",
            Self::Pass => "pass",
        }
    }
}

/// What a requirement is about.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::plan) enum RequirementTopic {
    /// A port is free. A removed instance of a role may use it.
    Port {
        port: u16,
        used_by: Option<RoleId>,
    },
    /// The disk has room.
    Disk,
    /// Programs can run below the prefix.
    ExecutablePrefix,
    /// Files can be written below the prefix.
    WritablePrefix,
    /// A service can change to its user.
    Setpriv,
    /// systemd waits for a service that ends.
    Systemd,
    /// The user of services exists.
    User,
    OpenFiles,
    LockedMemory,
    Swap,
    HugePages,
    RawSockets,
    /// A program is installed. `install` is the command for that, if it is known.
    Program {
        name: String,
        install: Option<String>,
    },
    /// An interpreter of Python is new enough. The host may have a `newer` one, and a package manager.
    Python {
        path: String,
        newer: Option<String>,
        installer: Option<String>,
    },
    /// A kernel setting, with a value that meets the requirement.
    Sysctl(u64),
    /// The host has the declared processor.
    DeclaredProcessor,
    /// The lock says which processors this new software has programs for.
    Inspected {
        software: NewSoftware,
        declared: Processor,
    },
    /// This new software has programs for the host's processor.
    Programs {
        software: NewSoftware,
        declared: Processor,
    },
    /// The host's C library runs this new software.
    Glibc(NewSoftware),
}

/// Software that a host does not have yet: its module and version, by the name of its folder.
pub(in crate::plan) type NewSoftware = BTreeMap<String, (ModuleName, Version)>;

impl RequirementTopic {
    /// The topic of a requirement that a module declares.
    pub(in crate::plan) fn of(kind: &RequirementKind, facts: &HostFacts) -> Self {
        match kind {
            RequirementKind::Sysctl { at_least, at_most, .. } => {
                Self::Sysctl(at_least.or(*at_most).unwrap_or_default())
            }
            RequirementKind::OpenFiles(_) => Self::OpenFiles,
            RequirementKind::LockedMemory => Self::LockedMemory,
            RequirementKind::NoSwap => Self::Swap,
            RequirementKind::NoHugePages => Self::HugePages,
            RequirementKind::Command { name, package } => {
                let is_missing = facts.commands.get(name) == Some(&false);
                let known = facts.installer.as_ref().zip(package.as_ref()).filter(|_| is_missing);
                let install = known.map(|(installer, package)| match installer.as_str() {
                    "apk" => format!("apk add {package}"),
                    installer => format!("{installer} install {package}"),
                });
                Self::Program { name: name.clone(), install }
            }
            RequirementKind::Python { path, at_least } => {
                let is_enough = |newest: &String| {
                    let version = newest.rsplit_once("python").and_then(|(_, version)| Version::parse(version).ok());
                    newest != path && version.is_some_and(|version| version >= *at_least)
                };
                let is_met = facts.pythons.get(path).and_then(Option::as_ref).is_some_and(|has| has >= at_least);
                let newer = facts.newest_python.clone().filter(|newest| !is_met && is_enough(newest));
                Self::Python { path: path.clone(), newer, installer: facts.installer.clone().filter(|_| !is_met) }
            }
            RequirementKind::RawSockets => Self::RawSockets,
        }
    }
}

/// The names of the requirements that no module declares, by which they are waived.
pub(in crate::plan) const TAKEN: &str = Refusal::PORT_TAKEN;
pub(in crate::plan) const DISK: &str = Refusal::DISK;
pub(in crate::plan) const PREFIX: &str = "prefix";
pub(in crate::plan) const SETPRIV: &str = "setpriv";
pub(in crate::plan) const SYSTEMD: &str = "systemd";
