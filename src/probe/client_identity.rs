//! The client certificate that probes present to an instance with `tls`.

use super::answer::ProbeError;
use super::dial::{Dial, ExecLimits, ProgramUser};
use super::target::ProbedInstance;
use crate::certificates::Certificate;
use crate::desired::Platform;
use crate::model::{Hidden, HostName};
use std::time::Duration;

/// The limits for reading a key with its certificates.
const READING: ExecLimits = ExecLimits { within: Duration::from_secs(10), output: 256 << 10 };

/// A client certificate with its key, in PEM.
pub(super) struct ClientIdentity {
    pub(super) chain: Hidden,
    pub(super) key: Hidden,
}

/// Reads es_cluster's client certificate from the host of an instance. It is read for each connection, because a run
/// replaces it. An instance that moves to `tls` has only the certificate of its parameters at first.
pub(super) async fn client_identity(
    platform: &Platform,
    dial: &dyn Dial,
    target: ProbedInstance<'_>,
) -> Result<Option<ClientIdentity>, ProbeError> {
    let (instance, host) = (target.instance, target.host);
    let declared = platform.declared.get(&instance.id).and_then(|declared| declared.tls.as_ref());
    let observed = platform.observed_certificates.get(&instance.id);
    let read = |path: String| read_secret(dial, &host.name, path);
    if (declared.is_some_and(|tls| tls.client.is_some()) || observed.is_some_and(|seen| seen.has_client))
        && let Some(both) = read(format!("{}/tls/{}/client.pem", host.prefix, instance.id.role)).await?
    {
        return Ok(Some(ClientIdentity { chain: both.clone(), key: both }));
    }
    let module = &instance.module;
    let had_one = module.connection.as_ref().and_then(|connection| connection.tls.as_ref()?.client.as_ref()).is_some();
    let replaced = module.tls.as_ref().and_then(|section| section.replaces.as_ref()).filter(|_| had_one);
    let chain = observed.map(|seen| &seen.of_parameters).filter(|chain| !chain.is_empty());
    let Some((replaced, chain)) = replaced.zip(chain) else { return Ok(None) };
    let key = read(format!("{}/current/{}", instance.conf_dir, replaced.key)).await?;
    Ok(key
        .map(|key| ClientIdentity { chain: Hidden::new(&chain.iter().map(Certificate::pem).collect::<String>()), key }))
}

/// The text of a file on a host; `None` if it can't be read.
async fn read_secret(dial: &dyn Dial, host: &HostName, path: String) -> Result<Option<Hidden>, ProbeError> {
    let printed = dial.exec(host, ProgramUser::LOGIN, &["cat".to_owned(), path], None, READING).await?;
    Ok((printed.code == Some(0)).then(|| Hidden::new(&String::from_utf8_lossy(&printed.stdout))))
}
