//! The network of the simulated hosts: every path is open, except those of [`super::Faults`].

use super::SimCluster;
use crate::desired::PortAddress;
use crate::host::{ConnectAttempt, ConnectEnd, PathTester, TesterGreeting};
use crate::model::HostName;
use async_trait::async_trait;

pub(super) struct SimTester {
    pub(super) host: HostName,
    pub(super) cluster: SimCluster,
    pub(super) greeting: TesterGreeting,
}

#[async_trait]
impl PathTester for SimTester {
    fn greeting(&self) -> &TesterGreeting {
        &self.greeting
    }

    async fn connect(&mut self, to: &[PortAddress]) -> Result<Vec<ConnectAttempt>, String> {
        self.cluster.count_requests(to.len());
        let world = self.cluster.world();
        if world.faults.failing_path_testers.contains(&self.host) {
            return Err("the connection was lost".to_owned());
        }
        let attempt = |to: &PortAddress| {
            let end = world.faults.closed_paths.get(&(self.host.clone(), to.clone())).copied();
            ConnectAttempt { address: to.address.parse().ok(), end: end.unwrap_or(ConnectEnd::Open) }
        };
        Ok(to.iter().map(attempt).collect())
    }

    async fn end(&mut self) -> Result<(), String> {
        Ok(())
    }
}
