//! Prepares a host: folders, the user, bundles, assembled software.

use super::calls::Calls;
use super::machine::RemoteHost;
use super::{ByteSource, FileUpload, Transport};
use crate::desired::{DesiredHost, Instance, Software};
use crate::host::{FailureKind, HostError};
use crate::inventory::{OBSERVE_FUNCTIONS, below, folders, folders_of, is_debris, scheduler, temporary_names};
use crate::model::{Digest, sh_quote};
use std::collections::BTreeSet;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

/// Making folders, and removing the leftovers of interrupted runs.
const PREPARE_WITHIN: Duration = Duration::from_mins(5);
/// Reading and unpacking some hundred megabytes on a slow disk.
const ASSEMBLE_WITHIN: Duration = Duration::from_mins(30);
/// Removing old software.
const COLLECT_WITHIN: Duration = Duration::from_mins(10);
/// Shell functions that find and remove unused files.
const COLLECT: &str = include_str!("collect.sh");

/// Ids of system users that a new host seldom has: distributions begin at 100 or at 999.
const SERVICE_UIDS: Range<u16> = 300..900;

/// The id for a new user of `per-service`. Files in a shared folder need the same one on all hosts, whatever other users
/// these have, so it follows from the name. Hosts keep it, so the formula must never change.
fn preferred_uid(host: &DesiredHost, account: &str) -> Option<u16> {
    let name = account.split(':').next()?;
    let is_per_service = name.strip_prefix(host.user.as_deref()?)?.starts_with('-');
    let [first, second, ..] = Digest::of(name.as_bytes()).bytes();
    let offset = u16::from_be_bytes([first, second]) % (SERVICE_UIDS.end - SERVICE_UIDS.start);
    is_per_service.then_some(SERVICE_UIDS.start + offset)
}

impl<T: Transport> RemoteHost<T> {
    /// Makes the prefix with its folders and the users, and protects the lock and the records; removes the leftovers in `debris`.
    pub(super) async fn prepare(
        &self,
        host: &DesiredHost,
        instances: &[Arc<Instance>],
        debris: &[String],
    ) -> Result<(), HostError> {
        let aside: Vec<String> = instances.iter().flat_map(|instance| temporary_names(host, instance)).collect();
        if let Some(path) = debris.iter().find(|path| !is_debris(path, &aside)) {
            return Err(self.error(FailureKind::Stop, format!("{path} is not a leftover of es_cluster, so it stays")));
        }
        let mut calls = Calls::default();
        let of_roles = instances.iter().filter_map(|instance| instance.run_as.as_ref()).map(ToString::to_string);
        let with_log_group = host.user.iter().zip(&host.log_group).map(|(user, group)| format!("{user}:{group}"));
        for account in host.user.iter().cloned().chain(with_log_group).chain(of_roles) {
            let uid = preferred_uid(host, &account).map_or_default(|uid| uid.to_string());
            calls.add("add_user", [account.as_str(), uid.as_str()]);
        }
        for instance in instances {
            let Some(adopts) = &instance.adopts else { continue };
            if let Some(data) = &adopts.data {
                calls.add(
                    "link_data",
                    [host.account(instance.run_as.as_ref()).as_str(), &below(host, &adopts.link), data],
                );
            }
        }
        for (path, instance) in &folders(host, instances) {
            if instance.is_some() {
                calls.add("make_folder", [path.as_str()]);
            } else {
                calls.add("folder", ["", path]);
            }
        }
        calls.raw("long=yes\n");
        for instance in instances {
            let (role, account) = (instance.id.role.as_str(), host.account(instance.run_as.as_ref()));
            calls.add("share_generations", [role].into_iter().chain(self.service_owned(instance)?));
            calls.add("current_user", [role, account.as_str()]);
            calls.add("hand_over", [role].into_iter().chain(folders_of(host, instance).iter().map(String::as_str)));
            calls.add("close_generations", [role, account.as_str()]);
            calls.add("handed_over", [role]).add("protect_generations", [role]);
            if let Some(group) = &host.log_group {
                calls.add("share_logs", [group.as_str(), &below(host, &instance.log_dir)]);
            }
            for path in temporary_names(host, instance).iter().filter(|path| debris.contains(path)) {
                calls.add("as_user \"$runs_as\" rm -rf --", [path.as_str()]);
            }
        }
        for path in debris.iter().filter(|path| !aside.contains(path)) {
            calls.add("rm -rf --", [path.as_str()]);
        }
        match scheduler(instances) {
            Some(scheduler) => calls
                .add("current_user", [scheduler.id.role.as_str(), &host.account(scheduler.run_as.as_ref())])
                .raw("protect_lock \"$runs_as\"\n"),
            None => calls.add("protect_lock", [""]),
        };
        // First the prefix, because everything else runs in it.
        let prefix = sh_quote(&host.prefix);
        let made = super::Script::new(format!("umask 022; mkdir -p -- {prefix}"));
        self.script("making the prefix", made, PREPARE_WITHIN).await?;
        self.change("preparing the host", &host.prefix, &calls, Vec::new(), PREPARE_WITHIN).await.map(|_| ())
    }

    /// Copies the bundles that the host does not have completely.
    pub(super) async fn fetch(&self, host: &DesiredHost, software: &Software) -> Result<(), HostError> {
        let mut calls = Calls::default();
        for part in &software.parts {
            let name = part.file_name();
            let digest = part.bundle.to_string();
            calls.add("if has_bytes", [digest.as_str(), &format!("install/{name}")]);
            calls.add("then echo", [name.as_str()]).raw("fi\n");
        }
        let complete = self.look("", "looking at install/", &host.prefix, &calls, ASSEMBLE_WITHIN).await?;
        let complete = String::from_utf8_lossy(&complete);
        let complete: BTreeSet<&str> = complete.lines().collect();
        for part in software.parts.iter().filter(|part| !complete.contains(part.file_name().as_str())) {
            let (from, missing) = match self.courier.find(&self.bundles, part).await {
                Ok(from) => (from, None),
                Err(why) => (PathBuf::new(), Some(why)),
            };
            let path = format!("{}/install/{}", host.prefix, part.file_name());
            let put = FileUpload { from: ByteSource::File(from), path, mode: 0o644, sha256: part.bundle };
            let copied = self.courier.bring(&self.name, part, &put, missing.as_deref(), &*self.transport).await;
            copied.map_err(|error| self.transport_error(&format!("copying {}", part.name), &error))?;
        }
        Ok(())
    }

    /// Unpacks the bundles to a temporary folder, writes its manifest, and renames it.
    pub(super) async fn assemble(&self, host: &DesiredHost, software: &Software) -> Result<(), HostError> {
        let folder = software.folder.as_str();
        let leads_out = |into: &str| into.starts_with('/') || into.split('/').any(|part| part == "..");
        if folder.is_empty() || folder.starts_with('.') || folder.contains('/') {
            return Err(self.error(FailureKind::Stop, format!("{folder:?} is not the name of a software folder")));
        }
        let mut calls = Calls::one("begin", [folder]);
        for part in &software.parts {
            if leads_out(&part.into) {
                let message = format!("{} would be unpacked outside its folder, into {}", part.name, part.into);
                return Err(self.error(FailureKind::Stop, message));
            }
            calls.add("unpack", [folder, &part.bundle.to_string(), &part.file_name(), &part.into]);
        }
        calls.add("finish", [folder]);
        let action = format!("assembling {folder}");
        self.change_with(OBSERVE_FUNCTIONS, &action, &host.prefix, &calls, Vec::new(), ASSEMBLE_WITHIN)
            .await
            .map(|_| ())
    }

    /// Removes old generations, software and bundles that nothing uses. `keep` names more that stay.
    pub(super) async fn collect(&self, host: &DesiredHost, keep: &BTreeSet<String>) -> Result<(), HostError> {
        let names: String = keep.iter().flat_map(|name| [name.as_str(), "\n"]).collect();
        let mut calls = Calls::one("set_keep", [names.as_str()]);
        calls.raw("generations\nsoftware\nbundles\n");
        let action = "removing unused files";
        self.change_with(COLLECT, action, &host.prefix, &calls, Vec::new(), COLLECT_WITHIN).await.map(|_| ())
    }
}
