//! Checks that an instance presents a new certificate.

use super::answer::ProbeError;
use super::client_identity::client_identity;
use super::judge;
use super::services::Prober;
use super::source::ProbeSource;
use super::target::ProbedInstance;
use super::tls::{Pem, TlsSetup};
use crate::desired::ServedPort;
use crate::inventory::Verdict;
use crate::model::{Digest, InstanceId};
use std::collections::BTreeMap;
use std::time::Duration;

/// How long a connection and its handshake may take.
const HANDSHAKE_WITHIN: Duration = Duration::from_secs(10);

impl Prober {
    /// Whether a new connection to each port that the module names shows this certificate.
    pub(super) async fn presents(&self, id: &InstanceId, certificate: Digest) -> Result<Verdict, String> {
        let (_, scope) = self.scope_of(id)?;
        let platform = scope.platform;
        let declared = platform.declared.get(id).zip(platform.hosts.get(&id.host));
        let (instance, host) = declared.ok_or_else(|| format!("{id} is not declared"))?;
        let ProbeSource::Network { dial, .. } = scope.source else {
            return Err("a case has no certificates".to_owned());
        };
        let client = client_identity(platform, &**dial, ProbedInstance { instance, host }).await;
        let client = match client {
            Ok(client) => client,
            Err(error) => return Ok(judge::verdict(error.truth(), &error.to_string())),
        };
        let client = client.as_ref().map(|client| (client.chain.expose(), &client.key));
        let pem = Pem { ca: "", ca_param: "tls", client, known: Some(BTreeMap::from([(certificate, u64::MAX)])) };
        for ServedPort { address, port } in instance.tls.iter().flat_map(|tls| &tls.served) {
            let address = address.clone().or_else(|| instance.bound_at(*port)).unwrap_or_else(|| host.address.clone());
            let handshake = async {
                let tls = TlsSetup::new(&address, &pem)?;
                tls.connect(dial.tcp(&host.name, &address, *port).await?).await
            };
            let result = tokio::time::timeout(HANDSHAKE_WITHIN, handshake).await;
            if let Err(error) = result.unwrap_or(Err(ProbeError::TooLong(HANDSHAKE_WITHIN))) {
                return Ok(judge::verdict(error.truth(), &format!("{id}, port {port}: {error}")));
            }
        }
        Ok(judge::holds(&format!("{id} presents its new certificate")))
    }
}
