//! systemd on a host: units, which are outside the prefix, and their states.

use super::calls::{Calls, SHORT};
use super::machine::RemoteHost;
use super::{ByteSource, FileUpload, Transport};
use crate::desired::{Boot, DesiredHost, Instance, Supervisor};
use crate::host::{HostError, ProcessState};
use crate::inventory::printable;
use crate::model::Digest;
use std::time::Duration;

/// Shell functions that change units.
pub(super) const UNITS: &str = concat!(include_str!("systemd.sh"), include_str!("old_unit.sh"));
/// Longest `daemon-reload` on a loaded host.
pub(super) const RELOAD_WITHIN: Duration = Duration::from_mins(2);

/// The state of a unit. All texts are empty without systemd.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct UnitState {
    active: String,
    sub: String,
    result: String,
    status: String,
    code: String,
    /// Whether the recorded process is in it.
    pub(super) holds_process: bool,
}

impl UnitState {
    /// Reads `KEY=VALUE` lines; unknown keys are ignored.
    pub(super) fn read(text: &str) -> Self {
        let mut state = Self::default();
        for (key, value) in text.lines().filter_map(|line| line.split_once('=')) {
            let value = printable(value, 60);
            match key {
                "ActiveState" => state.active = value,
                "SubState" => state.sub = value,
                "Result" => state.result = value,
                "ExecMainStatus" => state.status = value,
                "ExecMainCode" => state.code = value,
                "InUnit" => state.holds_process = value == "yes",
                _ => {}
            }
        }
        state
    }

    /// Whether the unit runs, or systemd will start it again.
    pub(super) fn may_start(&self) -> bool {
        !matches!(self.active.as_str(), "" | "inactive" | "failed")
    }

    /// The state of the unit's process, which does not run.
    pub(super) fn down(&self) -> ProcessState {
        let ended = match self.code.as_str() {
            // waitid(2): CLD_KILLED and CLD_DUMPED.
            "2" | "3" => format!("signal {} ended it", self.status),
            _ => format!("it ended with status {}", self.status),
        };
        let life = |gave_up, why: String| ProcessState::Down { gave_up, why };
        match (self.active.as_str(), self.result.as_str()) {
            ("", _) => life(true, "systemd does not run, or does not answer".to_owned()),
            ("failed", "start-limit-hit") => life(true, format!("it ended too quickly too often; {ended}")),
            ("failed", result) => life(true, format!("systemd gave up ({result}); {ended}")),
            ("inactive", _) => life(true, "it was stopped, or has ended by itself".to_owned()),
            ("activating", _) if self.sub == "auto-restart" => life(false, format!("{ended}, and is tried again")),
            ("deactivating", _) => life(false, "it is stopping".to_owned()),
            (state, _) => life(false, format!("it has just been started ({state})")),
        }
    }
}

impl<T: Transport> RemoteHost<T> {
    /// Runs functions of `systemd.sh` (and `change.sh`) below a prefix.
    pub(super) async fn units(
        &self,
        action: &str,
        prefix: &str,
        calls: &Calls,
        stdin: Vec<u8>,
        time: Duration,
    ) -> Result<Vec<u8>, HostError> {
        self.change_with(UNITS, action, prefix, calls, stdin, time).await
    }

    /// The same for functions that change nothing.
    pub(super) async fn look_at_units(&self, action: &str, prefix: &str, calls: &Calls) -> Result<Vec<u8>, HostError> {
        if let Some(output) = self.resident_look(action, prefix, calls).await? {
            return Ok(output.into_bytes());
        }
        self.look(UNITS, action, prefix, calls, SHORT).await
    }

    /// The state of an instance's unit; the default without a unit.
    pub(super) async fn watched(&self, host: &DesiredHost, instance: &Instance) -> Result<UnitState, HostError> {
        let words = [instance.id.role.as_str(), instance.unit.as_str()];
        let state = self.look_at_units("looking at a unit", &host.prefix, &Calls::one("watched", words)).await?;
        Ok(UnitState::read(&String::from_utf8_lossy(&state)))
    }

    /// Sets up the host's supervisor and its boot script.
    pub(super) async fn supervise(&self, host: &DesiredHost) -> Result<(), HostError> {
        if let Supervisor::Supervisord(own) = &host.supervisor {
            self.supervise_own(host, own).await?;
        }
        self.exempt_units(host).await?;
        self.boots(host).await
    }

    /// Writes or removes the file that keeps needrestart from our units.
    async fn exempt_units(&self, host: &DesiredHost) -> Result<(), HostError> {
        let calls = Calls::one("exempt_units", [host.needrestart_file().as_str()]);
        let stdin = host.needrestart_exemption().unwrap_or_default().into();
        self.units("writing the settings of needrestart", &host.prefix, &calls, stdin, SHORT).await.map(|_| ())
    }

    /// Writes the boot script with its unit, or removes both.
    pub(super) async fn boots(&self, host: &DesiredHost) -> Result<(), HostError> {
        let name = host.boot_unit();
        let Some(Boot { script, unit }) = &host.boot else {
            let mut calls = Calls::one("drop_boot", [name.as_str()]);
            calls.add("erase", ["bin/boot"]);
            let dropped = self.units("removing the boot script", &host.prefix, &calls, Vec::new(), RELOAD_WITHIN);
            return dropped.await.map(|_| ());
        };
        let bytes = script.clone().into_bytes();
        let (path, sha256) = (format!("{}/bin/boot", host.prefix), Digest::of(&bytes));
        let put = FileUpload { from: ByteSource::Given(bytes), path, mode: 0o755, sha256 };
        let written = self.transport.put(&put).await;
        written.map_err(|error| self.transport_error("writing the boot script", &error))?;
        // Only root can write the unit. For other users the plan has warned, and has shown another way to start it.
        let start = if host.supervisor.supervisord().is_some() { "yes" } else { "no" };
        let mut calls = Calls::default();
        calls
            .raw("if [ -d /run/systemd/system ] && is_root; then\n")
            .add("take_boot", [name.as_str(), start])
            .raw("fi\n");
        let stdin = unit.clone().into_bytes();
        self.units("writing the boot unit", &host.prefix, &calls, stdin, RELOAD_WITHIN).await.map(|_| ())
    }
}
