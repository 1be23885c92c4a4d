//! The work on the hosts: all listen first, then all connect, then all free their ports.

use crate::apply::run::retried;
use crate::desired::PortAddress;
use crate::host::{ConnectAttempt, Connections, PathTester, TesterGreeting};
use crate::model::HostName;
use futures::{StreamExt as _, stream};
use std::collections::{BTreeMap, BTreeSet};

/// Hosts that start or end their tester at a time.
const STARTING: usize = 64;

/// Hosts that connect at a time. Each may wait some seconds for a silent port, and too many fill the backlog of a service.
const CONNECTING: usize = 256;

/// What one host is to do.
#[derive(Debug, Default)]
pub(super) struct HostWork {
    pub(super) listen: BTreeSet<PortAddress>,
    pub(super) connect: BTreeSet<PortAddress>,
}

/// What one host has found.
pub(super) enum HostResult {
    Tried { greeting: TesterGreeting, attempts: BTreeMap<PortAddress, ConnectAttempt> },
    WithoutPython,
    Failed(String),
}

/// A host whose tester runs.
struct StartedHost<'n> {
    name: &'n HostName,
    tester: Box<dyn PathTester>,
    connect: Vec<PortAddress>,
}

/// Does the work of each host. When this returns, the ports are free on every host that has not failed.
pub(super) async fn on_all_hosts<'n>(
    connections: &dyn Connections,
    work: BTreeMap<&'n HostName, HostWork>,
) -> BTreeMap<&'n HostName, HostResult> {
    let starts: Vec<_> = work.into_iter().map(|(name, work)| start(connections, name, work)).collect();
    let (mut started, mut results) = (Vec::new(), BTreeMap::new());
    for begun in stream::iter(starts).buffer_unordered(STARTING).collect::<Vec<_>>().await {
        match begun {
            Ok(host) => started.push(host),
            Err((name, result)) => _ = results.insert(name, result),
        }
    }
    let attempts: Vec<_> = started.iter_mut().map(connect).collect();
    results.extend(stream::iter(attempts).buffer_unordered(CONNECTING).collect::<Vec<_>>().await);
    started.retain(|host| matches!(results.get(host.name), Some(HostResult::Tried { .. })));
    let ends: Vec<_> = started.into_iter().map(end).collect();
    results.extend(stream::iter(ends).buffer_unordered(STARTING).collect::<Vec<_>>().await.into_iter().flatten());
    results
}

async fn start<'n>(
    connections: &dyn Connections,
    name: &'n HostName,
    work: HostWork,
) -> Result<StartedHost<'n>, (&'n HostName, HostResult)> {
    let host = connections.host(name).ok_or_else(|| (name, HostResult::Failed("there is no connection".to_owned())))?;
    let listen = Vec::from_iter(work.listen);
    match retried(async || host.path_tester(&listen).await).await {
        Ok(Some(tester)) => Ok(StartedHost { name, tester, connect: Vec::from_iter(work.connect) }),
        Ok(None) => Err((name, HostResult::WithoutPython)),
        Err(error) => Err((name, HostResult::Failed(error.message))),
    }
}

async fn connect<'n>(host: &mut StartedHost<'n>) -> (&'n HostName, HostResult) {
    let result = match host.tester.connect(&host.connect).await {
        Ok(attempts) => HostResult::Tried {
            greeting: host.tester.greeting().clone(),
            attempts: host.connect.iter().cloned().zip(attempts).collect(),
        },
        Err(why) => HostResult::Failed(why),
    };
    (host.name, result)
}

/// A failure, if the host does not confirm that its ports are free.
async fn end(mut host: StartedHost<'_>) -> Option<(&HostName, HostResult)> {
    Some((host.name, HostResult::Failed(host.tester.end().await.err()?)))
}
