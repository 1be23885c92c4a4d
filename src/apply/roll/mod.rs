//! The changes of instances: each one alone, or several in a wave.

mod broken;
mod certificates;
mod gates;
mod holds;
mod instance;
mod next_instance;
mod next_wave;
mod recreate;
mod rollback;
mod stop_safety;
mod wave;
mod wave_members;

pub(crate) use instance::InstanceRoll;
pub(crate) use next_instance::PickStep;
pub(crate) use wave::{RollWave, Scrutiny};

use super::flow::FlowWatch;
use super::health::ServiceHealth;
use super::run::Run;
use super::settings::UndoLog;
use super::silences::Silences;
use crate::model::{Digest, InstanceId, ServiceName};
use crate::plan::StepId;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

/// Does the steps of a run, with all the parts that they need.
pub(crate) struct Executor<'a> {
    pub(crate) run: &'a Run<'a>,
    pub(crate) health: ServiceHealth<'a>,
    pub(crate) undo_log: UndoLog<'a>,
    pub(crate) flow: Option<FlowWatch<'a>>,
    pub(crate) silences: Silences<'a>,
    /// Only one instance or wave at a time is checked whether it may be stopped, so that two can't both be allowed to.
    safety: tokio::sync::Mutex<()>,
    state: Mutex<RollState>,
}

/// What rolls leave to later ones.
#[derive(Default)]
struct RollState {
    /// Instances whose change is accepted by the later step that waits for them.
    unawaited: BTreeSet<InstanceId>,
    /// The certificates that instances got in this run.
    certificates: BTreeMap<InstanceId, NewCertificates>,
    /// Instances that each `PickNext` step has rolled.
    rolled: BTreeMap<StepId, BTreeSet<InstanceId>>,
    /// The instance that led each service when that was last asked.
    last_leader: BTreeMap<ServiceName, InstanceId>,
}

/// The certificates that a run has given to an instance.
#[derive(Debug, Clone, Copy, Default)]
struct NewCertificates {
    prepared: Option<Digest>,
    installed: Option<Digest>,
}

impl<'a> Executor<'a> {
    pub(crate) fn new(run: &'a Run<'a>) -> Self {
        let (health, undo_log, flow) = (ServiceHealth::new(run), UndoLog::new(run), FlowWatch::new(run));
        let (safety, state) = Default::default();
        Self { run, health, undo_log, flow, silences: Silences::new(run), safety, state }
    }
}
