//! The faults that tests inject.

use crate::desired::PortAddress;
use crate::host::ConnectEnd;
use crate::inventory::FirewallKind;
use crate::model::{Digest, HostName, InstanceId, Name};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The faults from now on; none by default.
#[derive(Debug, Clone, Default)]
pub struct Faults {
    /// The controller dies at one of its operations.
    pub crash: Option<Crash>,
    /// What happens to single reads, by their number from 0.
    pub reads: BTreeMap<usize, ReadFault>,
    /// What never answers.
    pub unanswered: Vec<ReadTarget>,
    /// Content generations that do not work.
    pub bad: BTreeMap<Digest, GenerationFault>,
    /// One of so many operations fails, and succeeds when it is repeated. 0: none.
    pub flaky: usize,
    /// Hosts that can't be reached after this time.
    pub unreachable: BTreeMap<HostName, Duration>,
    /// The ports that a host can't connect to, and how its attempts end.
    pub closed_paths: BTreeMap<(HostName, PortAddress), ConnectEnd>,
    /// Hosts that are lost while they try paths.
    pub failing_path_testers: BTreeSet<HostName>,
    /// Hosts that can't try paths, because they have no Python.
    pub without_python: BTreeSet<HostName>,
    /// The firewall that all hosts use.
    pub firewall: Option<FirewallKind>,
    /// Instances whose start fails with every generation.
    pub unstartable: BTreeSet<InstanceId>,
    /// Instances whose process does not end when it is stopped.
    pub stuck: BTreeSet<InstanceId>,
    /// Hosts that get a corrupt artifact.
    pub corrupt: BTreeSet<HostName>,
    /// Hosts whose lock is lost after this time.
    pub lock_lost: BTreeMap<HostName, Duration>,
    /// Rules that never allow a stop.
    pub never_safe: BTreeSet<Name>,
    /// Settings whose writes fail.
    pub unwritable: BTreeSet<Name>,
    /// Settings whose modules can't render the request that writes them.
    pub unrenderable: BTreeSet<Name>,
    /// How long the write of a setting takes, also one that fails.
    pub write_takes: Duration,
    /// Hosts on which the command of a maintenance fails.
    pub failing_command: BTreeSet<HostName>,
    /// Hosts that do not return from a reboot.
    pub never_boots: BTreeSet<HostName>,
    /// Hosts that add this name to their requests for certificates.
    pub asks_for_name: BTreeMap<HostName, String>,
    /// Instances that go on with their old certificates after a reload.
    pub ignores_reloads: BTreeSet<InstanceId>,
    /// No service has a leader.
    pub leaderless: bool,
    /// After the first failed start, no instance starts on any host.
    pub broken_after_failure: bool,
    /// What keeps heartbeats from arriving.
    pub flow: Vec<FlowFault>,
    /// The least time between the arrivals of two heartbeats of a host.
    pub slow_flow: Duration,
    /// The milliseconds that the clocks of hosts are ahead.
    pub clock_ahead: BTreeMap<HostName, i64>,
}

/// What happens to one read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReadFault {
    /// It fails at once.
    Fails,
    /// It runs into its timeout.
    Hangs,
    /// Its answer takes seconds.
    IsLate,
}

/// What a read asks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ReadTarget {
    /// A host, for its state or that of a process.
    Host(HostName),
    /// An instance, whether it serves.
    Instance(InstanceId),
    /// Any service as a whole.
    Service,
    /// The last heartbeat of a host.
    Written(HostName),
    /// The heartbeats in the store.
    Arrived,
}

/// Heartbeats do not arrive, although all services are healthy.
#[derive(Debug, Clone)]
pub struct FlowFault {
    /// When.
    pub cause: FlowCause,
    /// Which ones.
    pub part: FlowPart,
    /// Whether they are lost. Otherwise they wait until the cause is gone.
    pub drops: bool,
}

/// When a fault of the flow acts.
#[derive(Debug, Clone)]
pub enum FlowCause {
    /// All the time.
    Always,
    /// While a process runs this content generation.
    Generation(Digest),
    /// While a setting has this value.
    Setting(serde_json::Value),
}

/// The heartbeats that a fault hits.
#[derive(Debug, Clone)]
pub enum FlowPart {
    /// All of them.
    All,
    /// Those of one host.
    Host(HostName),
    /// Those of one of so many partitions.
    OneIn(u64),
    /// The large ones of a burst.
    Large,
}

/// The death of the controller.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Crash {
    /// At which operation, counted from 0.
    pub at: usize,
    /// When.
    pub when: FaultTime,
}

/// When the controller dies.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FaultTime {
    /// Before the operation has any effect.
    Before,
    /// In the middle: temporary files are left behind.
    During,
    /// After its effect, before the controller gets the answer.
    After,
}

/// How a generation fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GenerationFault {
    /// Its process ends at once, and the supervisor gives up.
    GivesUp,
    /// Its process ends and is started again, every second.
    CrashLoop,
    /// It serves, and its process ends and is started again each time after so long.
    KeepsEnding(Duration),
    /// It runs, but never serves.
    NeverReady,
    /// It serves, and makes the service unhealthy after this time.
    Sickens(Duration),
    /// It serves, and fails what `healthy` asks of each instance.
    Ails,
}
