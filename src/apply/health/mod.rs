//! What a run knows of the health of services: what was wrong before their first change, and which answers still count.

mod checks;
mod faults;
mod recent_answers;
mod sample;
mod serving;
mod shared_checks;
mod unhealthy;

use super::run::Run;
use crate::model::{InstanceId, Name, ServiceName};
use recent_answers::RecentAnswers;
use shared_checks::SharedChecks;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use tokio::sync::OnceCell;

/// Asks services for their health.
pub(crate) struct ServiceHealth<'a> {
    pub(crate) run: &'a Run<'a>,
    recent_answers: RecentAnswers,
    shared_checks: SharedChecks,
    state: Mutex<HealthState>,
}

#[derive(Default)]
struct HealthState {
    /// Instances that were not healthy before the first change of their service.
    unhealthy_before: BTreeMap<ServiceName, BTreeSet<InstanceId>>,
    /// How many rolls after the canary have not reached the gate `healthy`, by service and phase.
    ungated_rolls: BTreeMap<(ServiceName, Option<Name>), usize>,
    /// Services whose faults are being read, or were read, before their first change.
    faults_noted: BTreeMap<ServiceName, Arc<OnceCell<()>>>,
}

impl<'a> ServiceHealth<'a> {
    pub(crate) fn new(run: &'a Run<'a>) -> Self {
        let (recent_answers, shared_checks, state) = Default::default();
        Self { run, recent_answers, shared_checks, state }
    }
}
