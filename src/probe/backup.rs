//! The probes of a module's `backup`.

use super::services::Prober;
use crate::inventory::Verdict;
use crate::model::{BackupStage, ServiceName};

impl Prober {
    /// Sends the probe of one stage. `started` names the backup.
    pub(super) async fn backup(&self, name: &ServiceName, stage: BackupStage, started: u64) -> Result<Verdict, String> {
        let service = self.service(name)?;
        let module = &service.module;
        let backup = module.backup.as_ref().ok_or_else(|| format!("module {} has no `backup`", module.name.value))?;
        let mut scope = self.scope(self.members(service, false), None);
        scope.names.insert("value".to_owned(), started.into());
        if let Some(check) = backup.check.as_ref().filter(|_| stage == BackupStage::Start) {
            let verdict = scope.verdict(check).await;
            if !verdict.holds() {
                return Ok(verdict);
            }
        }
        Ok(scope.verdict(backup.probe(stage)).await)
    }
}
