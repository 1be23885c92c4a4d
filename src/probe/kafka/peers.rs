//! Connections to the other nodes of the probed broker's service. Only a broker itself takes its settings, and with
//! ZooKeeper only the controller takes moves. A node's id is the ordinal of its instance.

use super::metadata::LiveBroker;
use super::placement::BrokerId;
use super::sasl::{self, ScramMechanism};
use crate::desired::{DesiredHost, Instance, Platform};
use crate::model::Hidden;
use crate::probe::answer::ProbeError;
use crate::probe::connection::{ConnectionWay, ways};
use crate::probe::dial::Dial;
use crate::probe::target::ProbedInstance;
use crate::remote::Stream;
use std::time::Duration;

/// How long a connection and its login may take. One silent host must not use up the time of the whole probe.
const OPEN_WITHIN: Duration = Duration::from_secs(5);

pub(in super::super) struct BrokerPeers<'a> {
    pub(in super::super) platform: &'a Platform,
    pub(in super::super) dial: &'a dyn Dial,
    pub(in super::super) probed: &'a Instance,
    /// The host from which it is reached.
    pub(in super::super) host: &'a DesiredHost,
    /// The port of the probe. Other brokers may have another number for it.
    pub(in super::super) port: u16,
}

impl BrokerPeers<'_> {
    /// Whether this node is a removed instance that its host still has.
    pub(super) fn is_removed(&self, id: BrokerId) -> bool {
        self.platform.removed.values().any(|instance| self.is_node(instance, id))
    }

    fn is_node(&self, instance: &Instance, id: BrokerId) -> bool {
        instance.service == self.probed.service && instance.ordinal == i64::from(id)
    }

    /// Connects to a node and logs in: at this port, or else at the one of the probe.
    pub(super) async fn open(&self, id: BrokerId, port: Option<u16>) -> Result<Box<dyn Stream>, ProbeError> {
        let Platform { declared, running_elsewhere, removed, .. } = self.platform;
        let port_name = self.probed.ports.iter().find(|(_, number)| **number == self.port).map(|(name, _)| name);
        let mut instances: Vec<&Instance> = declared.values().chain(running_elsewhere.values()).collect();
        instances.extend(removed.values());
        instances.retain(|instance| self.is_node(instance, id));
        let mut failure = ProbeError::Request(format!("node {id} is on no host of the file"));
        for instance in instances {
            let port = port.or_else(|| instance.ports.get(port_name?).copied());
            let Some((port, host)) = port.zip(self.platform.hosts.get(&instance.id.host)) else { continue };
            match self.open_at(ProbedInstance { instance, host }, port).await {
                Ok(stream) => return Ok(stream),
                Err(error) => failure = error,
            }
        }
        Err(failure)
    }

    /// Connects to a live broker and logs in. The ids of an external service are not known, so its brokers are reached at the
    /// addresses that they advertise. The login goes only to addresses that the file names.
    pub(super) async fn open_broker(&self, broker: &LiveBroker) -> Result<Box<dyn Stream>, ProbeError> {
        if !self.platform.external.contains_key(&self.probed.id) {
            return self.open(broker.id, None).await;
        }
        let mut declared = self.platform.external.values();
        let external = declared.find(|one| one.instance.service == self.probed.service && one.address == broker.host);
        let Some(external) = external else {
            let advertised = &broker.host;
            return Err(ProbeError::Request(format!(
                "`external` lacks {advertised}, the address of broker {}",
                broker.id
            )));
        };
        let host = DesiredHost { address: external.address.clone(), ..self.host.clone() };
        let port = u16::try_from(broker.port).unwrap_or(self.port);
        self.open_at(ProbedInstance { instance: &external.instance, host: &host }, port).await
    }

    async fn open_at(&self, target: ProbedInstance<'_>, port: u16) -> Result<Box<dyn Stream>, ProbeError> {
        let id = &target.instance.id;
        let mut failure = format!("there is no way to connect to {id}");
        for way in ways(self.platform, self.dial, target, port).await? {
            match tokio::time::timeout(OPEN_WITHIN, self.log_in(target, port, &way)).await {
                Ok(Ok(stream)) => return Ok(stream),
                Ok(Err(error)) => failure = format!("{id}: {}", way.explained(error)),
                Err(_) => failure = format!("{id} does not answer"),
            }
        }
        Err(ProbeError::Request(failure))
    }

    /// Whether the probed broker takes this password of a user, at a port.
    pub(super) async fn accepts(
        &self,
        port: u16,
        mechanism: ScramMechanism,
        user: &str,
        password: &Hidden,
    ) -> Result<bool, ProbeError> {
        let no_way = || ProbeError::Request(format!("there is no way to connect to {}", self.probed.id));
        let target = ProbedInstance { instance: self.probed, host: self.host };
        let way = ways(self.platform, self.dial, target, port).await?.into_iter().next().ok_or_else(no_way)?;
        let mut stream = self.connect(target, port, &way).await?;
        sasl::accepts(&mut *stream, mechanism, user, password).await.map_err(|error| way.explained(error))
    }

    async fn connect(
        &self,
        target: ProbedInstance<'_>,
        port: u16,
        way: &ConnectionWay,
    ) -> Result<Box<dyn Stream>, ProbeError> {
        let address = way.address.as_ref().unwrap_or(&target.host.address);
        way.open(self.dial.tcp(&target.host.name, address, port).await?).await
    }

    async fn log_in(
        &self,
        target: ProbedInstance<'_>,
        port: u16,
        way: &ConnectionWay,
    ) -> Result<Box<dyn Stream>, ProbeError> {
        let mut stream = self.connect(target, port, way).await?;
        if let Some(auth) = &way.auth {
            sasl::login(&mut *stream, auth, way).await?;
        }
        Ok(stream)
    }
}
