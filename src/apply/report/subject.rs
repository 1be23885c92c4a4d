//! What events, journal lines and failures are about.

use crate::model::{HostName, InstanceId, ServiceName};
use crate::plan::{Step, StepKind};
use serde::Serialize;
use std::fmt;

/// What a step or a wait is about.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum EventSubject {
    /// A host.
    Host(HostName),
    /// An instance.
    Instance(InstanceId),
    /// A service.
    Service(ServiceName),
    /// The paths between the hosts. In JSON it is an object, like the others.
    Network {},
}

impl EventSubject {
    /// What a step is about; a barrier has no subject.
    pub(crate) fn of(step: &Step) -> Option<Self> {
        match &step.kind {
            StepKind::PickNext { candidates, .. } => candidates.first().map(|roll| Self::Service(roll.service.clone())),
            StepKind::Undo { service, on_trial: true, .. } => Some(Self::Service(service.clone())),
            StepKind::TryPaths { .. } => Some(Self::Network {}),
            kind => {
                let instance = kind.instances().pop().cloned().map(Self::Instance);
                instance.or(kind.host().cloned().map(Self::Host)).or(kind.service().cloned().map(Self::Service))
            }
        }
    }
}

impl fmt::Display for EventSubject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Host(host) => host.fmt(f),
            Self::Instance(instance) => instance.fmt(f),
            Self::Service(service) => service.fmt(f),
            Self::Network {} => f.write_str("network"),
        }
    }
}
