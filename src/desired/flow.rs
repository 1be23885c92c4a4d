//! The flow of a platform: the hosts that write heartbeats, and the instances that carry them to their store.

use super::{DesiredService, Instance, Platform};
use crate::model::{Expr, HeartbeatOrigin, HostName, Name, Value};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The way of heartbeats through a platform.
#[derive(Debug, Clone)]
pub struct HeartbeatFlow<'a> {
    /// The service whose instances write them.
    pub service: &'a DesiredService,
    /// The hosts that write heartbeats and send them towards the store. There is at least one.
    pub senders: BTreeMap<&'a HostName, HeartbeatSender<'a>>,
    /// The services that carry the heartbeats of all hosts.
    pub forwarders: Vec<&'a DesiredService>,
    /// The places in the store at which they arrive.
    pub stores: BTreeSet<String>,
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
    /// The queue that the first of these sends them to; `None` if it writes to the store.
    pub via: Option<String>,
}

/// An instance with `heartbeats` in its gate.
struct Carrier<'a> {
    instance: &'a Instance,
    from: HeartbeatOrigin,
    via: Option<String>,
    store: Option<String>,
    /// The milliseconds until the store shows a heartbeat.
    shown_after: Option<u64>,
}

impl<'a> Carrier<'a> {
    fn of(instance: &'a Instance) -> Option<Self> {
        let (from, carried) = (instance.carries()?, instance.module.healthy.as_ref()?.heartbeats.as_ref()?);
        let name = |expr: &Expr| Some(instance.context.eval(&expr.0).ok()?.as_str()?.to_owned());
        let millis = |expr: &Expr| instance.context.eval(&expr.0).ok()?.as_u64();
        Some(Self {
            instance,
            from,
            via: carried.via.as_ref().and_then(name),
            store: carried.store.as_ref().and_then(name),
            shown_after: carried.shown_after.as_ref().and_then(millis),
        })
    }
}

impl Platform {
    /// Its flow; `None` unless a host writes heartbeats that have a way to the store.
    pub fn flow(&self) -> Option<HeartbeatFlow<'_>> {
        let service = self.services.values().find(|service| service.module.heartbeats.is_some())?;
        let writers: BTreeMap<_, _> =
            service.instances.iter().filter_map(|id| Some((&id.host, self.declared.get(id)?))).collect();
        let carriers: Vec<Carrier<'_>> = self.declared.values().filter_map(Carrier::of).collect();
        let of_origin = |origin| carriers.iter().filter(move |carrier| carrier.from == origin);
        let forwarded: BTreeSet<_> = of_origin(HeartbeatOrigin::All).filter_map(|one| one.via.as_ref()).collect();
        let reaches_store =
            |one: &&Carrier<'_>| one.store.is_some() || one.via.iter().any(|via| forwarded.contains(via));
        let mut senders = BTreeMap::new();
        for Carrier { instance, via, .. } in of_origin(HeartbeatOrigin::Host).filter(reaches_store) {
            let Some(&writer) = writers.get(&instance.id.host) else { continue };
            let new = || HeartbeatSender { writer, carriers: Vec::new(), via: via.clone() };
            senders.entry(&writer.id.host).or_insert_with(new).carriers.push(*instance);
        }
        let forwarding: BTreeSet<_> = of_origin(HeartbeatOrigin::All).map(|one| &one.instance.service).collect();
        let forwarders = forwarding.into_iter().filter_map(|name| self.services.get(name)).collect();
        let stores = carriers.iter().filter_map(|carrier| carrier.store.clone()).collect();
        let (section, first) = (service.module.heartbeats.as_ref()?, senders.values().next()?.writer);
        let duration = |param: &Name| match first.params.get(param) {
            Some(Value::Duration(millis)) => Some(Duration::from_millis(*millis)),
            _ => None,
        };
        let (every, late, within) = (duration(&section.every)?, duration(&section.late)?, duration(&section.within)?);
        let shown_after = Duration::from_millis(carriers.iter().filter_map(|one| one.shown_after).max().unwrap_or(0));
        let (late, within) = (late.saturating_add(shown_after), within.saturating_add(shown_after));
        Some(HeartbeatFlow { service, senders, forwarders, stores, every, late, within })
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
