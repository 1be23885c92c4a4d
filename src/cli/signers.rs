//! Reads the keys of the CAs that a plan signs with. No other command needs them.

use super::error::CliError;
use super::files::beside;
use super::secrets;
use crate::desired::{DeclaredCa, Platform};
use crate::model::Name;
use crate::pki::Signers;
use crate::plan::{CertificateSource, Plan, StepKind};
use std::collections::BTreeMap;
use std::path::Path;
use std::time::SystemTime;

/// What signs the certificates of a plan. `file` is the cluster's file.
pub(super) async fn of_plan(plan: &Plan, platform: &Platform, file: &Path) -> Result<Signers, CliError> {
    let signed = plan.steps.iter().filter_map(|step| match &step.kind {
        StepKind::Certify { instance, source: Some(CertificateSource::Signed), .. } => {
            platform.declared.get(instance)?.tls.as_ref()
        }
        _ => None,
    });
    let cas: BTreeMap<&Name, &DeclaredCa> = signed.map(|tls| (&tls.ca.name, &*tls.ca)).collect();
    let mut signers = Signers::new(beside(file, ""), SystemTime::now());
    for (ca, secret) in cas.values().filter_map(|ca| Some((ca, ca.key.as_ref()?))) {
        let failed = |why: String, help: &str| {
            CliError::with_help(
                format!("this plan signs with the CA `{}`, but {why}; nothing was changed", ca.name),
                help,
            )
        };
        let stores = secrets::stores_of_authority(secret, ca.passphrase.as_ref(), file)?;
        let key = secrets::key_of_authority(secret, ca.passphrase.as_ref(), &stores).await;
        let key = key.map_err(|(why, help)| failed(why, help))?;
        let help = format!("check the secret \"{}\" and the file of the CA", secret.name);
        signers.add_key(ca, &key).map_err(|error| failed(error.to_string(), &help))?;
    }
    Ok(signers)
}
