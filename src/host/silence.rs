//! Requests to a service that sends alerts.

use crate::model::{HostName, InstanceId, Name, ServiceName};
use std::time::Duration;

/// Makes, extends or ends one silence.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SilenceRequest {
    /// The service that sends the alerts.
    pub service: ServiceName,
    /// The `silence` of its module.
    pub rule: Name,
    /// The instance that is stopped; `None` for the reboot of the host.
    pub instance: Option<InstanceId>,
    /// The host.
    pub host: HostName,
    /// The id that the service has given it; `None` for a new one.
    pub id: Option<String>,
    /// How long it lasts from now on; `None` ends it.
    pub lasts: Option<Duration>,
    /// The author of the run.
    pub author: String,
    /// Its reason.
    pub comment: String,
}
