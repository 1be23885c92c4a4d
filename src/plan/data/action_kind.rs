//! The kinds of work that journals and events record. Their names are part of both formats.

use crate::plan::{Action, GateKind, StepKind};
use serde::{Serialize, Serializer};
use std::fmt;

macro_rules! kinds {
    ($($variant:ident = $name:literal;)*) => {
        /// A kind of work: an action on an instance, or a step that is one action.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        pub enum ActionKind {
            $(#[doc = concat!("`", $name, "`.")] $variant,)*
        }

        impl ActionKind {
            /// Its name in journals and events.
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)*
                }
            }

            /// The kind that a journal names; `None` for the run of a job, or for a kind of another release.
            pub fn named(name: &str) -> Option<Self> {
                match name {
                    $($name => Some(Self::$variant),)*
                    _ => None,
                }
            }
        }
    };
}

kinds! {
    // The actions of a roll.
    IfLeads = "if it leads";
    Drain = "drain";
    CheckSafe = "check safe";
    BeforeStop = "before stop";
    Stop = "stop";
    StopUnsupervised = "stop unsupervised";
    MaskUnit = "mask unit";
    Hold = "hold";
    Release = "release";
    AwaitOthers = "await others";
    Withdraw = "withdraw";
    PutBack = "put back";
    Switch = "switch";
    Join = "join";
    Start = "start";
    Reload = "reload";
    InstallTls = "install certificates";
    ReloadTls = "reload certificates";
    AwaitCertificate = "await certificate";
    AwaitReady = "await ready";
    AfterReady = "after ready";
    AwaitHealthy = "await healthy";
    Soak = "soak";
    // Steps that are one action.
    Prepare = "prepare";
    Fetch = "fetch";
    Assemble = "assemble";
    Render = "render";
    Certify = "certify";
    Supervise = "supervise";
    Retire = "retire";
    Provide = "provide";
    Install = "install";
    TryPaths = "try paths";
    Undo = "undo";
    Repair = "repair";
    Healthy = "healthy";
    Converged = "converged";
    Before = "before";
    Backup = "back up";
    Describe = "describe";
    Collect = "collect";
    Purge = "purge";
    BeginDestroy = "begin to destroy";
    CancelDestroy = "cancel destroy";
    Destroy = "destroy";
    // What the executor adds.
    PickNext = "pick next";
    AwaitHeartbeats = "await heartbeats";
    Accept = "accept";
    Command = "command";
    Reboot = "reboot";
    Abandon = "abandon maintenance";
    StartAgain = "start again";
    RollBack = "roll back";
    RollBackCheckSafe = "roll back: check safe";
    RollBackBeforeStop = "roll back: before stop";
    RollBackStop = "roll back: stop";
    RollBackSwitch = "roll back: switch";
    RollBackToUnit = "roll back: to its unit";
    RollBackStart = "roll back: start";
    RollBackReload = "roll back: reload";
    RollBackAwaitReady = "roll back: await ready";
    RollBackAfterReady = "roll back: after ready";
    RollBackAwaitHealthy = "roll back: await healthy";
}

impl fmt::Display for ActionKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl Serialize for ActionKind {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

impl Action {
    /// Its kind.
    pub const fn kind(&self) -> ActionKind {
        match self {
            Self::IfLeads => ActionKind::IfLeads,
            Self::Drain { .. } => ActionKind::Drain,
            Self::CheckSafe => ActionKind::CheckSafe,
            Self::BeforeStop => ActionKind::BeforeStop,
            Self::Stop { .. } => ActionKind::Stop,
            Self::StopUnsupervised { .. } => ActionKind::StopUnsupervised,
            Self::MaskUnit { .. } => ActionKind::MaskUnit,
            Self::Hold { .. } => ActionKind::Hold,
            Self::Release => ActionKind::Release,
            Self::AwaitOthers { .. } => ActionKind::AwaitOthers,
            Self::Withdraw => ActionKind::Withdraw,
            Self::PutBack => ActionKind::PutBack,
            Self::Switch { .. } => ActionKind::Switch,
            Self::Join => ActionKind::Join,
            Self::Start { .. } => ActionKind::Start,
            Self::Reload => ActionKind::Reload,
            Self::InstallTls { .. } => ActionKind::InstallTls,
            Self::ReloadTls { .. } => ActionKind::ReloadTls,
            Self::AwaitCertificate { .. } => ActionKind::AwaitCertificate,
            Self::AwaitReady { .. } => ActionKind::AwaitReady,
            Self::AfterReady => ActionKind::AfterReady,
            Self::AwaitHealthy { .. } => ActionKind::AwaitHealthy,
            Self::Soak { .. } => ActionKind::Soak,
        }
    }
}

impl GateKind {
    /// The wait for it.
    pub const fn action(self) -> ActionKind {
        match self {
            Self::Healthy => ActionKind::Healthy,
            Self::Converged => ActionKind::Converged,
        }
    }
}

impl StepKind {
    /// The action of a step that is one; `None` for rolls and barriers.
    pub const fn single_action(&self) -> Option<ActionKind> {
        Some(match self {
            Self::Prepare { .. } => ActionKind::Prepare,
            Self::Fetch { .. } => ActionKind::Fetch,
            Self::Assemble { .. } => ActionKind::Assemble,
            Self::Render { .. } => ActionKind::Render,
            Self::Certify { .. } => ActionKind::Certify,
            Self::Supervise { .. } => ActionKind::Supervise,
            Self::Retire { .. } => ActionKind::Retire,
            Self::Provide { .. } => ActionKind::Provide,
            Self::Install { .. } => ActionKind::Install,
            Self::TryPaths { .. } => ActionKind::TryPaths,
            Self::Undo { .. } => ActionKind::Undo,
            Self::Repair { .. } => ActionKind::Repair,
            Self::Before { .. } => ActionKind::Before,
            Self::Backup { .. } => ActionKind::Backup,
            Self::Describe { .. } => ActionKind::Describe,
            Self::Collect { .. } => ActionKind::Collect,
            Self::Purge { .. } => ActionKind::Purge,
            Self::BeginDestroy { .. } => ActionKind::BeginDestroy,
            Self::CancelDestroy { .. } => ActionKind::CancelDestroy,
            Self::Destroy { .. } => ActionKind::Destroy,
            Self::Gate { gate, .. } => gate.action(),
            Self::Barrier | Self::Roll(_) | Self::PickNext { .. } => return None,
        })
    }
}
