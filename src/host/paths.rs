//! Tries paths of the network from one host.

use crate::desired::PortAddress;
use crate::inventory::FirewallKind;
use async_trait::async_trait;
use core::net::IpAddr;
use serde::Deserialize;

/// A program on a host that listens on some ports, and connects to others. It ends when this is dropped.
#[async_trait]
pub trait PathTester: Send {
    /// What it has found at its start.
    fn greeting(&self) -> &TesterGreeting;
    /// Connects to each of these once. There is a result for each, in their order.
    async fn connect(&mut self, to: &[PortAddress]) -> Result<Vec<ConnectAttempt>, String>;
    /// Returns when its ports are free again.
    async fn end(&mut self) -> Result<(), String>;
}

/// What a [`PathTester`] finds at its start.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
pub struct TesterGreeting {
    /// The ports that it was to listen on, and whose address the host does not have.
    pub foreign: Vec<PortAddress>,
    /// The firewall that the host seems to use.
    pub firewall: Option<FirewallKind>,
}

/// One attempt to connect.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
pub struct ConnectAttempt {
    /// The address that it went to; `None` for a name without one.
    pub address: Option<IpAddr>,
    /// How it has ended.
    pub end: ConnectEnd,
}

/// How an attempt to connect ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ConnectEnd {
    /// With a connection.
    Open,
    /// Nothing listens there, or a firewall says so.
    Refused,
    /// There is no route, or a firewall says so.
    Unreachable,
    /// There is no answer.
    Silent,
    /// The name has no address, or the resolver does not answer.
    Unresolved,
}
