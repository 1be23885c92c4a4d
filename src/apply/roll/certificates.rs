//! New keys and certificates: they are prepared with the staging, put into place by a roll, and seen on a new connection.

use super::{Executor, InstanceRoll};
use crate::apply::report::{Cause, StepError};
use crate::apply::run::{locked, retried};
use crate::certificates::Certificate;
use crate::desired::{CertificateOrigin, Instance, InstanceTls};
use crate::host::{HookTime, Op, Question, TlsWork};
use crate::model::Digest;
use crate::pki::CertificateOrder;
use crate::plan::{Action, CertificateSource, TlsChanges};
use std::sync::Arc;
use std::time::Duration;

impl Executor<'_> {
    /// Prepares a certificate from a source, and with `installs` puts the files into place.
    pub(crate) async fn certify(
        &self,
        instance: &Arc<Instance>,
        source: Option<CertificateSource>,
        installs: bool,
    ) -> Result<(), StepError> {
        if let Some(source) = source {
            let (prepared, work) = self.new_certificate(instance, source).await?;
            self.tls_work(instance, work).await?;
            locked(&self.state).certificates.entry(instance.id.clone()).or_default().prepared = prepared;
        }
        if installs { self.install_tls(instance, source.is_some()).await } else { Ok(()) }
    }

    /// The digest of the new certificate, and the work that prepares it.
    async fn new_certificate(
        &self,
        instance: &Arc<Instance>,
        source: CertificateSource,
    ) -> Result<(Option<Digest>, TlsWork), StepError> {
        let not_declared = || StepError::new(Cause::Plan, format!("{} has no such certificate", instance.id));
        let tls = instance.tls.as_deref().ok_or_else(not_declared)?;
        let digest = |chain: &[Certificate]| chain.first().map(|leaf| leaf.digest);
        Ok(match (source, &tls.origin) {
            (CertificateSource::Signed, CertificateOrigin::Signed) => {
                let (chain, client) = self.signed(instance, tls).await?;
                (digest(&chain), TlsWork::StageSigned { chain, client })
            }
            (CertificateSource::Own, CertificateOrigin::Own { chain, key }) => {
                let value = self.run.platform.secrets.get(key).and_then(|secret| secret.value().cloned());
                let unknown = || StepError::new(Cause::Plan, format!("the key of {} is not known here", instance.id));
                (digest(chain), TlsWork::StageOwn { chain: chain.clone(), key: value.ok_or_else(unknown)? })
            }
            (CertificateSource::Parameters, _) => {
                let files =
                    self.run.inventory.instance(&instance.id).and_then(|seen| seen.tls_of_parameters(&instance.module));
                let replaced = instance.module.tls.as_ref().and_then(|section| section.replaces.as_ref());
                let (files, replaced) = files.zip(replaced).ok_or_else(not_declared)?;
                let key_file = replaced.key.clone();
                (digest(&files.chain), TlsWork::StageOfParameters { chain: files.chain, key_file })
            }
            (CertificateSource::Signed | CertificateSource::Own, _) => return Err(not_declared()),
        })
    }

    /// Makes keys on the host, and gets the certificate of the instance and es_cluster's client certificate for them.
    async fn signed(
        &self,
        instance: &Arc<Instance>,
        tls: &InstanceTls,
    ) -> Result<(Vec<Certificate>, Option<Vec<Certificate>>), StepError> {
        let signers = self.run.options.signers.as_ref();
        let signers = signers.ok_or_else(|| StepError::new(Cause::Plan, "this command signs no certificates"))?;
        let (own, client) =
            (CertificateOrder::for_instance(tls), tls.client.as_ref().map(CertificateOrder::for_client));
        self.tls_work(instance, TlsWork::MakeKeys { instance: own.clone(), client: client.clone() }).await?;
        let host = self.run.host(&instance.id.host)?;
        let requests = retried(async || host.signing_requests(instance).await).await?;
        let failed = |error| StepError::new(Cause::Signing, format!("{} gets no certificate: {error}", instance.id));
        let chain = signers.sign(&tls.ca, &own, &requests.instance).await.map_err(failed)?;
        let Some(client) = client else { return Ok((chain, None)) };
        Ok((chain, Some(signers.sign(&tls.ca, &client, &requests.client).await.map_err(failed)?)))
    }

    /// Writes the trusted CAs, and with `certificate` puts the prepared one into place.
    pub(super) async fn install_tls(&self, instance: &Arc<Instance>, certificate: bool) -> Result<(), StepError> {
        self.tls_work(instance, TlsWork::Install { certificate }).await?;
        if let Some(new) = locked(&self.state).certificates.get_mut(&instance.id).filter(|_| certificate) {
            new.installed = new.prepared;
        }
        Ok(())
    }

    async fn tls_work(&self, instance: &Arc<Instance>, work: TlsWork) -> Result<(), StepError> {
        let host = self.run.desired_host(&instance.id.host)?;
        self.run.operate(&Op::Tls { host, instance: Arc::clone(instance), work }).await
    }
}

impl InstanceRoll<'_> {
    /// Makes the process read its new files: by the module's hooks, or else by the reload of its process.
    pub(super) async fn reload_tls(&self, changes: TlsChanges) -> Result<(), StepError> {
        let instance = &self.instance;
        if !HookTime::ReloadTls.hooks_of(&instance.module).is_empty() {
            let context = instance.context.with(&changes.for_templates());
            let with_changes = Arc::new(Instance { context, ..Instance::clone(instance) });
            self.executor.undo_log.run_hooks(&self.step.id, &[with_changes], HookTime::ReloadTls).await?;
        } else if instance.process.reloads() && !self.roll.has(|action| matches!(action, Action::Reload)) {
            self.reload().await?;
        }
        if let Some(section) = instance.module.tls.as_ref().filter(|_| changes.trusted) {
            tokio::time::sleep(section.trusts_after).await;
        }
        Ok(())
    }

    /// Waits until the instance presents the certificate that its folder has.
    pub(super) async fn await_certificate(&self, within: Duration) -> Result<(), StepError> {
        let (run, id) = (self.run, &self.instance.id);
        let installed = locked(&self.executor.state).certificates.get(id).and_then(|new| new.installed);
        let observed = || Some(run.inventory.instance(id)?.tls.as_ref()?.files.leaf()?.digest);
        let Some(certificate) = installed.or_else(observed) else { return Ok(()) };
        let question = Question::Presents { instance: id.clone(), certificate };
        run.wait(&self.wait("serving its new certificate", within), &question).await
    }

    /// Records that the process has read its new files, after all its gates. Until then each run begins with this instance
    /// again, so a certificate that harms its service does not spread.
    pub(super) async fn accept_tls(&self) -> Result<(), StepError> {
        let has_reloaded = self.roll.has(|action| matches!(action, Action::ReloadTls { .. }));
        if has_reloaded { self.executor.tls_work(&self.instance, TlsWork::Accept).await } else { Ok(()) }
    }
}
