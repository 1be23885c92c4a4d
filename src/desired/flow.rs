//! The flow of a platform: the hosts that write heartbeats, and the instances that carry them to their store.

use super::{DesiredService, Instance, Platform};
use crate::model::{Expr, HeartbeatOrigin, HostName, Name, Value};
use std::collections::BTreeMap;
use std::time::Duration;

/// The way of heartbeats through a platform.
#[derive(Debug, Clone)]
pub struct HeartbeatFlow<'a> {
    /// The service whose instances write them.
    pub service: &'a DesiredService,
    /// The hosts that write heartbeats and send them on. There is at least one.
    pub senders: BTreeMap<&'a HostName, HeartbeatSender<'a>>,
    /// The services that carry the heartbeats of all hosts.
    pub forwarders: Vec<&'a DesiredService>,
    /// The time between two heartbeats of a host.
    pub every: Duration,
    /// A heartbeat that has not arrived after this time is late.
    pub late: Duration,
    /// How long a run waits for heartbeats without progress.
    pub within: Duration,
}

/// The instances of a flow on one host.
#[derive(Debug, Clone)]
pub struct HeartbeatSender<'a> {
    /// The one that writes the heartbeats.
    pub writer: &'a Instance,
    /// Those that send them on.
    pub carriers: Vec<&'a Instance>,
}

impl Platform {
    /// Its flow; `None` unless a host writes heartbeats and sends them on.
    pub fn flow(&self) -> Option<HeartbeatFlow<'_>> {
        let service = self.services.values().find(|service| service.module.heartbeats.is_some())?;
        let writers: BTreeMap<_, _> = self.declared_of(service).map(|writer| (&writer.id.host, writer)).collect();
        let mut senders = BTreeMap::new();
        for carrier in self.declared.values().filter(|one| one.carries() == Some(HeartbeatOrigin::Host)) {
            let Some(&writer) = writers.get(&carrier.id.host) else { continue };
            let new = || HeartbeatSender { writer, carriers: Vec::new() };
            senders.entry(&carrier.id.host).or_insert_with(new).carriers.push(carrier);
        }
        let forwards = |one: &Instance| one.carries() == Some(HeartbeatOrigin::All);
        let forwarders = self.services.values().filter(|other| self.declared_of(other).any(forwards)).collect();
        let (section, first) = (service.module.heartbeats.as_ref()?, senders.values().next()?.writer);
        let duration = |param: &Name| match first.params.get(param) {
            Some(Value::Duration(millis)) => Some(Duration::from_millis(*millis)),
            _ => None,
        };
        let (every, late, within) = (duration(&section.every)?, duration(&section.late)?, duration(&section.within)?);
        Some(HeartbeatFlow { service, senders, forwarders, every, late, within })
    }

    fn declared_of<'a>(&'a self, service: &'a DesiredService) -> impl Iterator<Item = &'a Instance> {
        service.instances.iter().filter_map(|id| self.declared.get(id))
    }
}

impl Instance {
    /// The heartbeats that it carries. A condition that fails counts as true, so that the gate shows the mistake.
    pub fn carries(&self) -> Option<HeartbeatOrigin> {
        let carried = self.module.healthy.as_ref()?.heartbeats.as_ref()?;
        let holds = |when: &Expr| self.context.eval_bool(&when.0).unwrap_or(true);
        carried.when.as_ref().is_none_or(holds).then_some(carried.from)
    }
}

impl HeartbeatFlow<'_> {
    /// How many heartbeats a host writes in this time.
    pub fn count_in(&self, time: Duration) -> u64 {
        u64::try_from(time.as_millis().div_ceil(self.every.as_millis().max(1))).unwrap_or(u64::MAX)
    }

    /// Whether a heartbeat of this age in milliseconds is overdue.
    pub fn is_late(&self, age: u64) -> bool {
        Duration::from_millis(age) > self.late
    }
}
