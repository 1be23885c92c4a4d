//! A platform in memory: hosts, processes and services that support every operation and every question, with faults. It
//! is deterministic (its clock is tokio's, which tests pause), and gives verdicts without protocols. It keeps a trace
//! of every effect, so that tests can judge a run without knowing the executor.

mod behaviour;
mod destroy;
mod disks;
mod effect;
mod election;
mod faults;
mod fleet;
mod generations;
mod heartbeats;
mod host;
mod interrupted;
mod machine;
mod maintenance;
mod observe;
mod old_unit;
mod paths;
mod placement;
mod reads;
mod services;
mod shortcuts;
mod sim_flow;
mod tls;
mod trace;
mod work_left;
mod world;

pub use behaviour::Behaviour;
pub use faults::{Crash, FaultTime, Faults, FlowCause, FlowFault, FlowPart, GenerationFault, ReadFault, ReadTarget};
pub use machine::{Data, Generation, SimCommand, SimInstance, SimMachine, SimProcess, SimTls, SimUnit};
pub use placement::{DataPiece, PLACEMENT_RULE};
pub use trace::{Effect, Traced};

use crate::desired::Platform;
use crate::host::{Connections, Host, Services};
use crate::model::{HostName, InstanceId, Name, ServiceName};
use serde_json::Value;
use std::sync::atomic::AtomicUsize;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::watch;
use world::SimWorld;

/// The simulated platform. Clones are the same platform.
#[derive(Clone)]
pub struct SimCluster {
    world: Arc<Mutex<SimWorld>>,
    died: Arc<watch::Sender<bool>>,
    requests: Arc<AtomicUsize>,
}

impl SimCluster {
    /// Empty hosts for all declared instances.
    pub fn new(platform: &Platform, behaviour: Behaviour, seed: u64) -> Self {
        let mut world = SimWorld::new(behaviour, seed);
        world.declare(platform);
        Self { world: Arc::new(Mutex::new(world)), died: Arc::new(watch::Sender::new(false)), requests: Arc::default() }
    }

    /// An independent copy of the platform in its present state, with the same clock.
    #[must_use]
    pub fn fork(&self) -> Self {
        let world = self.world().clone();
        Self { world: Arc::new(Mutex::new(world)), died: Arc::new(watch::Sender::new(false)), requests: Arc::default() }
    }

    /// Declares another platform: its new hosts and instances are known from now on.
    pub fn declare(&self, platform: &Platform) {
        self.world().declare(platform);
    }

    /// Sets the faults from now on, and counts operations from 0. A dead controller is replaced by a new one.
    pub fn set_faults(&self, faults: Faults) {
        self.world().set_faults(faults);
        self.died.send_replace(false);
    }

    /// Returns when the controller died of the crash in [`Faults`]: drop its apply then.
    pub async fn died(&self) {
        let mut died = self.died.subscribe();
        if died.wait_for(|died| *died).await.is_err() {
            std::future::pending::<()>().await;
        }
    }

    /// How many operations began since the faults were set: each can have a crash.
    pub fn operations(&self) -> usize {
        self.world().operations
    }

    /// Everything that happened since the last call.
    pub fn take_trace(&self) -> Vec<Traced> {
        std::mem::take(&mut self.world().trace)
    }

    /// All hosts.
    pub fn hosts(&self) -> Vec<HostName> {
        self.world().hosts.keys().cloned().collect()
    }

    /// The present state of a machine.
    pub fn machine(&self, host: &HostName) -> Option<SimMachine> {
        self.world().settled().hosts.get(host).cloned()
    }

    /// Changes a machine by hand, behind the executor's back.
    pub fn by_hand(&self, host: &HostName, change: impl FnOnce(&mut SimMachine)) {
        if let Some(machine) = self.world().settled().hosts.get_mut(host) {
            change(machine);
        }
    }

    /// The process of an instance dies, and its supervisor has given up on it.
    pub fn kill(&self, instance: &InstanceId) {
        self.by_hand(&instance.host, |machine| {
            if let Some(simulated) = machine.instances.get_mut(instance.role.as_str()) {
                simulated.die();
            }
        });
    }

    /// Reboots a host: every process ends. If the host starts instances at boot, it starts those that are not held, at
    /// their current generation.
    pub fn reboot(&self, host: &HostName) {
        let mut world = self.world();
        let supervisor = world.pid();
        let count = world.hosts.get(host).map_or(0, |machine| machine.instances.len());
        let pids: Vec<u32> = (0..count).map(|_| world.pid()).collect();
        if let Some(machine) = world.settled().hosts.get_mut(host) {
            machine.reboot(supervisor, &pids);
        }
    }

    /// Places more data.
    pub fn place(&self, pieces: impl IntoIterator<Item = DataPiece>) {
        self.world().placement.extend(pieces);
    }

    /// A setting of a service.
    pub fn setting(&self, service: &ServiceName, setting: &Name) -> Value {
        self.world().settings.get(&(service.clone(), setting.clone())).cloned().unwrap_or(Value::Null)
    }

    /// A setting of one instance.
    pub fn own_setting(&self, instance: &InstanceId, setting: &Name) -> Option<Value> {
        self.world().own_settings.get(&(instance.clone(), setting.clone())).cloned()
    }

    /// Changes a setting of one instance by hand.
    pub fn set_own_setting(&self, instance: &InstanceId, setting: &Name, value: Value) {
        self.world().own_settings.insert((instance.clone(), setting.clone()), value);
    }

    /// Changes a setting by hand.
    pub fn set_setting(&self, service: &ServiceName, setting: &Name, value: Value) {
        self.world().settings.insert((service.clone(), setting.clone()), value);
    }

    /// Instances that serve now.
    pub fn ready(&self) -> Vec<InstanceId> {
        self.world().settled().ready().into_iter().collect()
    }

    pub(crate) fn world(&self) -> MutexGuard<'_, SimWorld> {
        self.world.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Connections for SimCluster {
    fn host(&self, name: &HostName) -> Option<Arc<dyn Host>> {
        self.world().hosts.contains_key(name).then(|| {
            let host: Arc<dyn Host> = Arc::new(host::SimHost { name: name.clone(), cluster: self.clone() });
            host
        })
    }

    fn services(&self) -> Arc<dyn Services> {
        Arc::new(services::SimServices { cluster: self.clone() })
    }
}
