//! Starts, stops and reloads processes, and looks at them. The current generation names the supervisor that starts an
//! instance; the supervisor that watches it now stops it. So a switch of the generation, or a rollback, moves the
//! instance from one supervisor to the other.

use super::calls::{Calls, LOOK_EVERY, SHORT};
use super::machine::{RemoteHost, Socket};
use super::systemd::UnitState;
use super::{Script, Transport, supervisord};
use crate::desired::{DesiredHost, Instance};
use crate::host::{FailureKind, HostError, ProcessState};
use crate::inventory::{ProcessObservation, life_request, parse_life};
use crate::model::SupervisorKind;
use crate::supervisor::{SupervisorClient, SupervisorError};
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// Longest run of a service's reload command.
const RELOAD_WITHIN: Duration = Duration::from_mins(2);
/// Longest time until the launcher has written its record. It usually takes some milliseconds.
const START_WITHIN: Duration = Duration::from_mins(1);

/// A recorded process that runs.
struct RecordedProcess {
    pid: u32,
    start_time: u64,
}

impl RecordedProcess {
    /// Reads the output of `process_id`.
    fn parse(line: &str) -> Option<Self> {
        let (pid, start_time) = line.trim_end().split_once(' ')?;
        Some(Self { pid: pid.parse().ok()?, start_time: start_time.parse().ok()? })
    }
}

impl<T: Transport> RemoteHost<T> {
    /// Starts an instance, and waits for its process record.
    pub(super) async fn start(&self, host: &DesiredHost, instance: &Instance, first: bool) -> Result<(), HostError> {
        let (role, program) = (instance.id.role.as_str(), instance.process.program.as_str());
        let (flag, drained) = (format!("run/{role}.first"), format!("run/{role}.drained"));
        let mut calls = Calls::default();
        if first {
            calls.add("write", [flag.as_str()]);
        } else {
            calls.add("end_first_start", [role]);
        }
        // A drained instance may get new data as soon as it runs.
        calls.add("erase", [drained.as_str()]).add("reloaded", [role]).add("note_start", [role]).add("entry", [role]);
        let action = format!("starting {role}");
        let supervisor = self.units(&action, &host.prefix, &calls, Vec::new(), SHORT).await?;
        if supervisor.starts_with(SupervisorKind::Systemd.word().as_bytes()) {
            let calls = Calls::one("start_unit", [instance.unit.as_str()]);
            self.units(&action, &host.prefix, &calls, Vec::new(), START_WITHIN).await?;
        } else {
            let socket = self.socket(host);
            let started = SupervisorClient::new(&socket).start(program, instance.process.stop_within).await;
            started.map_err(|error| self.supervisor_error(&error))?;
        }
        let until = Instant::now() + START_WITHIN;
        loop {
            match self.life_below(&host.prefix, &host.supervisord().socket, instance).await? {
                ProcessState::Running { .. } => return Ok(()),
                ProcessState::Down { gave_up: true, why } => {
                    return Err(self.error(FailureKind::Stop, format!("{role} does not start: {why}")));
                }
                ProcessState::Down { why, .. } if Instant::now() >= until => {
                    let waited = START_WITHIN.as_secs();
                    return Err(
                        self.error(FailureKind::Stop, format!("{role} has not started after {waited} s: {why}"))
                    );
                }
                ProcessState::Down { .. } => sleep(LOOK_EVERY).await,
            }
        }
    }

    /// Stops an instance cleanly through its supervisor, waits for its end, and removes its record.
    pub(super) async fn stop(
        &self,
        host: &DesiredHost,
        instance: &Instance,
        within: Duration,
    ) -> Result<(), HostError> {
        let (role, until) = (instance.id.role.as_str(), Instant::now() + within);
        let unit = self.watched(host, instance).await?;
        if unit.may_start() {
            self.stop_unit(host, instance, within).await?;
        }
        let socket = self.socket(host);
        let left = until.saturating_duration_since(Instant::now());
        match SupervisorClient::new(&socket).stop(&instance.process.program, left).await {
            // The supervisor is gone. Its process may still run: that is checked below.
            Ok(()) | Err(SupervisorError::Silent { .. }) => {}
            Err(error) => return Err(self.supervisor_error(&error)),
        }
        if unit.holds_process {
            // systemd does not count the process as part of the unit, so it gets its signal directly.
            return self.stop_unsupervised(host, instance, until.saturating_duration_since(Instant::now())).await;
        }
        if let Some(running) = self.recorded(&host.prefix, instance).await? {
            let pid = running.pid;
            let message = format!(
                "{role} (pid {pid}) runs outside its supervisor; help: run `esapply` again, which then stops it \
                 directly"
            );
            return Err(self.error(FailureKind::Stop, message));
        }
        self.forget(&host.prefix, role).await
    }

    /// Stops a unit, and waits for its end.
    async fn stop_unit(&self, host: &DesiredHost, instance: &Instance, within: Duration) -> Result<(), HostError> {
        let (role, unit) = (instance.id.role.as_str(), instance.unit.as_str());
        let until = Instant::now() + within;
        let calls = Calls::one("stop_unit", [unit]);
        self.units(&format!("stopping {role}"), &host.prefix, &calls, Vec::new(), SHORT).await?;
        while self.watched(host, instance).await?.may_start() {
            if Instant::now() >= until {
                let within = within.as_secs();
                let message = format!("{role} is still stopping after {within} s; es_cluster does not kill it");
                return Err(self.error(FailureKind::Stuck, message));
            }
            sleep(LOOK_EVERY).await;
        }
        Ok(())
    }

    /// Removes the record of a process that has ended.
    async fn forget(&self, prefix: &str, role: &str) -> Result<(), HostError> {
        let calls = Calls::one("ended", [role]);
        self.change(&format!("removing the process record of {role}"), prefix, &calls, Vec::new(), SHORT)
            .await
            .map(|_| ())
    }

    /// Records a hand-started process as the instance's own, if it is still the observed one. From then on it counts as
    /// a process without a supervisor, also for a run that continues this one.
    pub(super) async fn take_over(
        &self,
        host: &DesiredHost,
        instance: &Instance,
        (pid, started): (u32, u64),
    ) -> Result<(), HostError> {
        let role = instance.id.role.as_str();
        let Some(adopts) = &instance.adopts else {
            return Err(self.error(FailureKind::Stop, format!("{role} has no `adopt` in cluster.kdl")));
        };
        let (pid, started) = (pid.to_string(), started.to_string());
        let words = [role, &pid, &started].into_iter().chain(adopts.words.iter().map(String::as_str));
        let calls = Calls::one("take_over", words);
        self.change(&format!("taking {role} over"), &host.prefix, &calls, Vec::new(), SHORT).await.map(|_| ())
    }

    /// Sends the recorded process its stop signal, and waits for its end. Never kills it.
    pub(super) async fn stop_unsupervised(
        &self,
        host: &DesiredHost,
        instance: &Instance,
        within: Duration,
    ) -> Result<(), HostError> {
        let until = Instant::now() + within;
        let role = instance.id.role.as_str();
        let calls = Calls::one("signal", [role, instance.process.stop_signal.as_str()]);
        self.change(&format!("stopping {role}"), &host.prefix, &calls, Vec::new(), SHORT).await?;
        while let Some(running) = self.recorded(&host.prefix, instance).await? {
            if Instant::now() >= until {
                let (pid, within) = (running.pid, within.as_secs());
                let message =
                    format!("{role} (pid {pid}) is still stopping after {within} s; es_cluster does not kill it");
                return Err(self.error(FailureKind::Stuck, message));
            }
            sleep(LOOK_EVERY).await;
        }
        self.forget(&host.prefix, role).await
    }

    /// Reloads a service by its signal or its command, and records the generation that it has read.
    pub(super) async fn reload(&self, host: &DesiredHost, instance: &Instance) -> Result<(), HostError> {
        let role = instance.id.role.as_str();
        let process = &instance.process;
        if !process.reloads() {
            return Err(self.error(FailureKind::Stop, format!("the module of {role} has no reload signal or command")));
        }
        if self.recorded(&host.prefix, instance).await?.is_none() {
            return Err(self.error(FailureKind::Stop, format!("{role} does not run, so it can't reload")));
        }
        let action = format!("reloading {role}");
        if let Some(signal) = process.reload_signal.as_deref() {
            // By its record, which also works without a supervisor and never signals another process.
            let calls = Calls::one("signal", [role, signal]);
            self.change(&action, &host.prefix, &calls, Vec::new(), SHORT).await?;
        } else {
            let account = host.account(instance.run_as.as_ref());
            let words = [account.as_str()].into_iter().chain(process.reload_command.iter().map(String::as_str));
            self.change(&action, &host.prefix, &Calls::one("told", words), Vec::new(), RELOAD_WITHIN).await?;
        }
        let calls = Calls::one("reloaded", [role]);
        self.change(&action, &host.prefix, &calls, Vec::new(), SHORT).await.map(|_| ())
    }

    /// The recorded process, when it runs.
    async fn recorded(&self, prefix: &str, instance: &Instance) -> Result<Option<RecordedProcess>, HostError> {
        let (action, role) = ("looking at a process", &instance.id.role);
        if let Some(line) = self.resident_look(action, prefix, &Calls::one("process_id", [role.as_str()])).await? {
            let process = RecordedProcess::parse(&line);
            if process.is_some() || line.is_empty() {
                return Ok(process);
            }
        }
        let script = Script::new(life_request(prefix, role)).repeatable();
        let answer = self.script(action, script, SHORT).await?;
        match parse_life(&answer, role).map_err(|error| self.error(FailureKind::Stop, error.to_string()))? {
            ProcessObservation::Running(running) => {
                Ok(Some(RecordedProcess { pid: running.pid, start_time: running.start_time }))
            }
            ProcessObservation::Dead { .. } | ProcessObservation::Absent => Ok(None),
        }
    }

    /// The state of an instance's process.
    pub(super) async fn life_below(
        &self,
        prefix: &str,
        socket: &str,
        instance: &Instance,
    ) -> Result<ProcessState, HostError> {
        if let Some(running) = self.recorded(prefix, instance).await? {
            return Ok(ProcessState::Running { pid: running.pid, start_time: running.start_time });
        }
        let role = instance.id.role.as_str();
        let mut calls = Calls::one("entry", [role]);
        calls.add("show", [instance.unit.as_str()]);
        let answer = self.look_at_units("looking at a process", prefix, &calls).await?;
        let answer = String::from_utf8_lossy(&answer);
        if let Some(unit) = answer.strip_prefix(SupervisorKind::Systemd.word()) {
            return Ok(UnitState::read(unit).down());
        }
        let socket = Socket { transport: self.transport.as_ref(), path: socket.to_owned() };
        match SupervisorClient::new(&socket).info(&instance.process.program).await {
            Ok(Some(info)) => Ok(supervisord::down(&info)),
            Ok(None) => Ok(ProcessState::Down { gave_up: true, why: "the supervisor has no such program".to_owned() }),
            Err(SupervisorError::Silent { .. }) => {
                Ok(ProcessState::Down { gave_up: true, why: "the supervisor does not run".to_owned() })
            }
            Err(error) => Err(self.supervisor_error(&error)),
        }
    }
}
