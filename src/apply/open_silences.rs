//! The silences that a run has made, or still has to make.

use super::subject::EventSubject;
use crate::host::SilenceRequest;
use crate::model::ServiceName;
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::Mutex;
use tokio::time::Instant;

/// The silences of a run.
#[derive(Debug, Default)]
pub(crate) struct OpenSilences {
    /// By instance or host. A list is locked during its requests.
    pub(super) open: BTreeMap<EventSubject, Arc<Mutex<Vec<OpenSilence>>>>,
    /// The last failure of each service that sends alerts.
    pub(super) failed_at: BTreeMap<ServiceName, Instant>,
}

#[derive(Debug)]
pub(super) struct OpenSilence {
    /// It has no id until the service has taken it.
    pub(super) request: SilenceRequest,
    /// When it has to be made, or extended.
    pub(super) due: Instant,
}
