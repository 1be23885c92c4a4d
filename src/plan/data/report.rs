//! What a plan leaves out or puts off, and why. It stands beside the plan and is no part of it.

use crate::desired::OpenPort;
use crate::diff::LastApply;
use crate::inventory::{Hold, RootCause};
use crate::model::{HostName, InstanceId, ModuleName, Name, ServiceName};
use crate::plan::{RequirementCheck, Warning};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// What a plan leaves out or puts off, and what its hosts lack.
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
#[must_use = "an unread report hides what the plan does not do"]
pub struct PlanReport {
    /// The notes.
    pub notes: Vec<Note>,
    /// What instances need of their hosts, and what the hosts have.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub needs: Vec<RequirementCheck>,
    /// The declared ports that lack TLS or a login. They are the same for every plan of a file, so the planner leaves them
    /// to the command that shows the plan.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub open_ports: Vec<OpenPort>,
    /// One hold of each selected role whose declared change has failed. The plan does not bring these roles to their
    /// declared state. Empty for a command such as a restart, which does not promise that state.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub failed_changes: BTreeMap<InstanceId, Hold>,
    /// The previews of the services that the plan starts or changes. They follow the hosts from moment to moment.
    #[serde(skip)]
    pub previews: BTreeMap<ServiceName, Vec<String>>,
    /// The faults that leave a part of the platform unknown.
    #[serde(skip)]
    pub causes: Vec<RootCause>,
    /// The last apply, if the files were edited since. The command that shows the plan adds it.
    #[serde(skip)]
    pub last_apply: Option<LastApply>,
}

impl Warning {
    /// A declared change is held because it failed.
    pub const FAILED_CHANGE: &str = "failed-change";
    /// A host had roles at the last apply, and is missing from the file.
    pub const UNDECLARED_HOST: &str = "undeclared-host";
    /// A host that loses all its roles knew secrets that are still in use.
    pub const KNOWN_SECRETS: &str = "known-secrets";
    /// Earlier logins of clients are not deleted yet.
    pub const OLD_LOGINS: &str = "old-logins";
    /// A host has an undo record that no run would have left there.
    pub const FOREIGN_UNDO: &str = "foreign-undo";
    /// The plan is made from a snapshot that was taken with other files.
    pub const PREVIEW: &str = "preview";
    /// A service runs as root because no user is declared.
    pub const RUNS_AS_ROOT: &str = "runs-as-root";
    /// A shipper runs as the user of a service that has keys or passwords.
    pub const SHARED_USER: &str = "shared-user";
}

/// One thing that the plan does not do, or does later.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "note")]
#[expect(missing_docs, reason = "the line of a variant says what its fields are")]
pub enum Note {
    /// A held instance, which stays as it is until it is started or released.
    Held { instance: InstanceId, held: Hold },
    /// It differs, and was not selected.
    NotSelected { instance: InstanceId },
    /// Planned without this host. Its instances are brought up to date by a plan after its return.
    Without { host: HostName, instances: Vec<InstanceId> },
    /// The host could not be observed, so nothing is planned there.
    Unobserved { host: HostName, why: String },
    /// The declared generation has failed on `by`, which was rolled back and is held. The others of its role keep their
    /// generation until it is released or something else is declared.
    Blocked { by: InstanceId, rest: Vec<InstanceId> },
    /// The plan is for the canary alone: these instances are not changed.
    CanaryOnly { service: ServiceName, rest: Vec<InstanceId> },
    /// The service waits for a run that completes `on`, which it depends on.
    WaitsFor { service: ServiceName, on: ServiceName },
    /// The phase is left for a later run, because this one does not finish the phase before it.
    PhaseLeft { service: ServiceName, phase: Name },
    /// The instance is removed by a later run, because this one does not bring its service up to date.
    LeavesLater { instance: InstanceId, service: ServiceName },
    /// An undeclared instance that did not record enough to be removed. It stays as it is.
    Orphan { host: HostName, role: String, running: bool },
    /// Hosts that fetch artifacts and pass none on: because the file says so (`told`), or because they have no SSH
    /// client.
    PassesNothingOn { hosts: Vec<HostName>, told: bool },
    /// The instance is up to date and not ready yet: the plan waits for it, and does not restart it.
    WaitedFor { instance: InstanceId, says: String },
    /// The rules of the module judge single instances, so `max-unavailable` limits the waves of the service.
    SmallWaves { service: ServiceName, module: ModuleName, most: u32 },
    /// A safety rule is waived, so nothing proves that several instances of the service may stop together.
    OneAtATime { service: ServiceName, waived: Name },
    /// What an operator has to do once the upgrade of a service is complete.
    AfterUpgrade { service: ServiceName, says: String },
    /// The destruction of the platform leaves this on these hosts.
    Stays { hosts: Vec<HostName>, what: Vec<String>, why: WhyStays },
}

/// Why something stays when a platform is destroyed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum WhyStays {
    /// Data and logs, without `--purge-data`.
    Data,
    /// Folders and files that es_cluster did not make.
    Foreign,
    /// Processes that were started by hand.
    StartedByHand,
    /// Users and packages of the system, which others may use.
    System,
    /// The host is left out.
    LeftOut,
}
