//! [`Host`] in memory: every operation changes a [`SimMachine`] as the real one changes a disk and its processes.

use super::faults::{FaultTime, GenerationFault, ReadTarget};
use super::machine::SimMachine;
use super::paths::SimTester;
use super::trace::Effect;
use super::{SimCluster, observe};
use crate::desired::{DesiredHost, DesiredJob, DesiredTool, Instance, PortAddress};
use crate::history::JournalText;
use crate::host::{
    Claim, CommandProgress, FailureKind, Host, HostError, JobEnd, LockGuard, LogQuery, LogReader, ObservationRequest,
    Op, PathTester, ProcessState, ProcessWatch, SigningRequests, TesterGreeting, ToolStreams, WantedJournals,
};
use crate::inventory::{DiskUse, FoundProcess, HostObservation};
use crate::model::{HostName, RoleId};
use async_trait::async_trait;
use std::time::Duration;
use tokio::time::sleep;

/// One host of the simulated platform.
pub(super) struct SimHost {
    pub(super) name: HostName,
    pub(super) cluster: SimCluster,
}

impl SimHost {
    fn runs_no_programs(&self) -> HostError {
        let message = "a simulated host runs no programs".to_owned();
        HostError { host: self.name.clone(), kind: FailureKind::Stop, message }
    }

    pub(super) fn error(&self, kind: FailureKind, message: impl Into<String>) -> HostError {
        HostError { host: self.name.clone(), kind, message: message.into() }
    }

    async fn read_begins(&self) -> Result<(), HostError> {
        let read = self.cluster.read_begins(ReadTarget::Host(self.name.clone())).await;
        read.map_err(|why| self.error(FailureKind::TryAgain, why))
    }

    fn reachable(&self) -> Result<(), HostError> {
        if self.cluster.world().is_unreachable(&self.name) {
            return Err(self.error(FailureKind::Unreachable, "no route to host"));
        }
        Ok(())
    }

    /// How long an operation takes, except a stop.
    fn takes(&self, op: &Op) -> Duration {
        let behaviour = &self.cluster.world().behaviour;
        match op {
            Op::Fetch { .. } | Op::Assemble { .. } => behaviour.transfer,
            _ => behaviour.operation,
        }
    }
}

#[async_trait]
impl Host for SimHost {
    async fn observe(&self, wanted: &ObservationRequest) -> Result<HostObservation, HostError> {
        self.read_begins().await?;
        self.reachable()?;
        let mut world = self.cluster.world();
        let world = world.settled();
        let Some(machine) = world.hosts.get(&self.name) else {
            return Err(self.error(FailureKind::Unreachable, "no such host"));
        };
        Ok(observe::observe(machine, wanted))
    }

    async fn run(&self, op: &Op) -> Result<(), HostError> {
        let number = self.cluster.operation_begins().await;
        sleep(self.takes(op)).await;
        self.reachable()?;
        if self.cluster.world().stumbles(&self.name) {
            return Err(self.error(FailureKind::TryAgain, "connection reset"));
        }
        if self.cluster.dies(number, FaultTime::During) {
            self.interrupted(op);
            self.cluster.die().await;
        }
        let result = self.effect(op).await;
        if self.cluster.dies(number, FaultTime::After) {
            self.cluster.die().await;
        }
        result
    }

    async fn signing_requests(&self, instance: &Instance) -> Result<SigningRequests, HostError> {
        self.read_begins().await?;
        self.reachable()?;
        Ok(self.requests_of(instance))
    }

    async fn process_state(&self, instance: &Instance) -> Result<ProcessState, HostError> {
        self.read_begins().await?;
        self.cluster.count_requests(1);
        self.reachable()?;
        let mut world = self.cluster.world();
        let world = world.settled();
        let Some(process) = world.process(&instance.id) else {
            // A supervisor starts a process again that has died, and none that was stopped.
            let simulated = world.hosts.get(&self.name).and_then(|host| host.instances.get(instance.id.role.as_str()));
            let gave_up = simulated.is_none_or(|simulated| simulated.dead.is_none());
            return Ok(ProcessState::Down { gave_up, why: "stopped".to_owned() });
        };
        let age = process.started.elapsed();
        let start_time = u64::from(process.pid) * 1000;
        Ok(match world.bad(&process) {
            Some(GenerationFault::GivesUp) => {
                ProcessState::Down { gave_up: true, why: "exited too quickly".to_owned() }
            }
            Some(GenerationFault::CrashLoop) => {
                let again = u32::try_from(age.as_secs()).unwrap_or(0);
                ProcessState::Running { pid: process.pid + again * 10_000, start_time: start_time + u64::from(again) }
            }
            Some(GenerationFault::KeepsEnding(every)) => ProcessState::Running {
                pid: process.pid,
                start_time: start_time + age.as_secs() / every.as_secs().max(1),
            },
            _ => ProcessState::Running { pid: process.pid, start_time },
        })
    }

    async fn watch(&self, instance: &Instance) -> Result<Option<Box<dyn ProcessWatch>>, HostError> {
        self.read_begins().await?;
        self.reachable()?;
        Ok(self.cluster.watch(&instance.id))
    }

    async fn tail(&self, instance: &Instance, _lines: usize) -> Result<Vec<String>, HostError> {
        self.cluster.alive().await;
        self.reachable()?;
        let mut world = self.cluster.world();
        let bad = world.settled().process(&instance.id).and_then(|process| world.bad(&process));
        Ok(vec![bad.map_or_else(|| "started".to_owned(), |bad| format!("fatal: {bad:?}"))])
    }

    async fn logs(&self, _: &[&Instance], _: &LogQuery) -> Result<Box<dyn LogReader>, HostError> {
        Err(self.runs_no_programs())
    }

    async fn tool(&self, _: &DesiredHost, _: &DesiredTool, _: ToolStreams) -> Result<u8, HostError> {
        Err(self.runs_no_programs())
    }

    async fn journals(&self, _prefix: &str, wanted: &WantedJournals) -> Result<Vec<JournalText>, HostError> {
        self.cluster.alive().await;
        self.reachable()?;
        let world = self.cluster.world();
        let history = world.hosts.get(&self.name).map_or_default(|machine| machine.history.clone());
        let (most, whole) = match wanted {
            WantedJournals::Ends(most) => (*most, false),
            WantedJournals::Newest(most) => (*most, true),
            WantedJournals::Run(_) => (usize::MAX, true),
        };
        let is_wanted = |run: &String| !matches!(wanted, WantedJournals::Run(one) if one != run);
        let ends = |lines: Vec<String>| match lines.as_slice() {
            [first, .., last] if !whole => vec![first.clone(), last.clone()],
            _ => lines,
        };
        let skip = history.len().saturating_sub(most);
        let journals = history.into_iter().skip(skip).filter(|(run, _)| is_wanted(run));
        Ok(journals.map(|(run, lines)| JournalText { run, lines: ends(lines), complete: whole }).collect())
    }

    async fn command_progress(&self, _prefix: &str, from: u64) -> Result<CommandProgress, HostError> {
        self.read_begins().await?;
        self.reachable()?;
        Ok(self.follow_command(from))
    }

    async fn path_tester(&self, _: &[PortAddress]) -> Result<Option<Box<dyn PathTester>>, HostError> {
        self.read_begins().await?;
        self.reachable()?;
        let world = self.cluster.world();
        if world.faults.without_python.contains(&self.name) {
            return Ok(None);
        }
        let greeting = TesterGreeting { firewall: world.faults.firewall, ..TesterGreeting::default() };
        Ok(Some(Box::new(SimTester { host: self.name.clone(), cluster: self.cluster.clone(), greeting })))
    }

    async fn lock(&self, _prefix: &str, claim: &Claim) -> Result<Box<dyn LockGuard>, HostError> {
        self.cluster.alive().await;
        self.reachable()?;
        let mut world = self.cluster.world();
        let number = world.lock_number();
        let Some(machine) = world.hosts.get_mut(&self.name) else {
            return Err(self.error(FailureKind::Unreachable, "no such host"));
        };
        if let Some((_, holder)) = &machine.lock {
            return Err(
                self.error(FailureKind::Locked, format!("{} ({}) since {}", holder.who, holder.why, holder.since))
            );
        }
        machine.lock = Some((number, claim.clone()));
        world.note(Effect::Locked { host: self.name.clone() });
        Ok(Box::new(SimLock { host: self.name.clone(), number, cluster: self.cluster.clone() }))
    }

    async fn seek(&self, _: &str) -> Result<Vec<FoundProcess>, HostError> {
        Ok(Vec::new())
    }

    async fn job(&self, host: &DesiredHost, _: &DesiredJob, _: bool) -> Result<JobEnd, HostError> {
        let message = "this host can't run jobs".to_owned();
        Err(HostError { host: host.name.clone(), kind: FailureKind::Stop, message })
    }

    async fn job_report(&self, _: &str, _: &RoleId) -> Result<String, HostError> {
        Ok(String::new())
    }

    async fn disk_use(&self, _: &[&str]) -> Result<Vec<Option<DiskUse>>, HostError> {
        Ok(Vec::new())
    }
}

/// A held lock.
struct SimLock {
    host: HostName,
    number: u64,
    cluster: SimCluster,
}

impl LockGuard for SimLock {
    fn is_held(&self) -> bool {
        let world = self.cluster.world();
        let lost = world.faults.lock_lost.get(&self.host).is_some_and(|after| world.faulty_for() >= *after);
        let mine = |machine: &SimMachine| machine.lock.as_ref().is_some_and(|(number, _)| *number == self.number);
        !lost && world.hosts.get(&self.host).is_some_and(mine)
    }
}

impl Drop for SimLock {
    fn drop(&mut self) {
        let mut world = self.cluster.world();
        if let Some(machine) = world.hosts.get_mut(&self.host)
            && machine.lock.as_ref().is_some_and(|(number, _)| *number == self.number)
        {
            machine.lock = None;
        }
    }
}
