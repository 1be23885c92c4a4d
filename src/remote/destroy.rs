//! Ends a platform on a host: the record that this has begun, and the removal of everything that es_cluster made.

use super::Transport;
use super::calls::{Calls, SHORT};
use super::machine::RemoteHost;
use crate::desired::DesiredHost;
use crate::host::{FailureKind, HostError};
use crate::inventory::{DestroyRecord, below};
use crate::model::{RoleId, sh_quote};
use std::collections::BTreeSet;
use std::time::Duration;

/// Shell functions that remove everything.
const DESTROY: &str = concat!(include_str!("systemd.sh"), include_str!("destroy.sh"));

/// Deleting software and large data on a slow file system.
const DESTROY_WITHIN: Duration = Duration::from_hours(1);

impl<T: Transport> RemoteHost<T> {
    /// Writes or removes the record that the platform is being destroyed.
    pub(super) async fn record_destroy(
        &self,
        host: &DesiredHost,
        record: Option<&DestroyRecord>,
    ) -> Result<(), HostError> {
        let json = record.map(serde_json::to_vec).transpose();
        let json = json.map_err(|error| self.error(FailureKind::Stop, error.to_string()))?;
        let calls = Calls::one(if json.is_some() { "write" } else { "erase" }, ["run/destroy"]);
        let stdin = json.unwrap_or_default();
        self.change("recording the destruction", &host.prefix, &calls, stdin, SHORT).await.map(|_| ())
    }

    /// Ends the supervisor, and removes everything that es_cluster made; with `purge_data` also data, logs and these
    /// folders outside the prefix.
    pub(super) async fn destroy(
        &self,
        host: &DesiredHost,
        roles: &BTreeSet<RoleId>,
        purge_data: bool,
        folders: &[String],
    ) -> Result<(), HostError> {
        let paths = host.supervisord();
        let config = below(host, &paths.config);
        let own = config.split('/').nth(1).unwrap_or_default();
        let roles: Vec<&str> = roles.iter().map(RoleId::as_str).collect();
        let roles = roles.join(" ");
        let purge = if purge_data { "yes" } else { "" };
        let mut calls = Calls::one("remember_run", []);
        calls
            .add("none_runs", [])
            .add("end_supervisor", [paths.pidfile.as_str(), paths.config.as_str()])
            .add("drop_boot", [host.boot_unit().as_str()])
            .add("drop_units", [host.units.as_str()])
            .add("drop_settings", [host.kernel_file().as_str()])
            .add("drop_settings", [host.needrestart_file().as_str()])
            .add("destroy", [purge, own, &roles].into_iter().chain(folders.iter().map(String::as_str)));
        // After a lost connection the removal may have ended already.
        let functions = format!("{DESTROY}[ -d {} ] || exit 0\n", sh_quote(&host.prefix));
        let action = "removing everything that es_cluster made";
        self.change_with(&functions, action, &host.prefix, &calls, Vec::new(), DESTROY_WITHIN).await.map(|_| ())
    }
}
