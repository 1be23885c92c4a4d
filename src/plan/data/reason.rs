//! Why a plan has a step, is refused, or has a warning; and the counts of a plan.

use crate::model::{Name, SupervisorKind};
use crate::settings::SettingChange;
use serde::{Deserialize, Serialize};

/// Why a plan has a step. It is shown, and decides nothing.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case", tag = "why", content = "what")]
pub enum Reason {
    /// The service runs nowhere and has no data.
    New,
    /// The service runs nowhere and has data.
    Revived,
    /// Files differ.
    Files(Vec<String>),
    /// Settings in these files differ, where the format of the file is known.
    Settings(Vec<FileSetting>),
    /// Software differs, `NAME FROM -> TO`.
    Software(Vec<String>),
    /// Files of the generation were edited by hand.
    ByHand(Vec<String>),
    /// The process definition differs.
    ProcessDefinition,
    /// Files changed, and the process was not told to read them again.
    ReloadOwed,
    /// Its certificate is missing, or not as declared.
    Certificate,
    /// Its certificate expires within `renew-before`.
    CertificateDue,
    /// Its certificate has expired.
    CertificateExpired,
    /// An interrupted run has replaced its certificates, and has not seen that the process read them.
    CertificateUnread,
    /// The CAs that it trusts change.
    Trust,
    /// The process was started with an older generation than the one on disk.
    RestartPending,
    /// An interrupted run had switched it, and had not seen it healthy.
    Unproven,
    /// It does not run.
    NotRunning,
    /// It runs and does not serve.
    NotReady(String),
    /// It runs, and no probe has shown whether it serves.
    Unknown(String),
    /// It runs without a supervisor.
    Unsupervised,
    /// It was started by hand, and restarts once to be managed.
    Stranger,
    /// The unit that ran it before its adoption is not masked.
    OldUnit(String),
    /// It runs under another supervisor than the declared one.
    #[expect(missing_docs, reason = "the line of the variant says what its fields are")]
    OtherSupervisor { from: SupervisorKind, to: SupervisorKind },
    /// Its unit outside the prefix differs.
    Unit,
    /// Its software folder is replaced under it.
    SoftwareDamaged,
    /// Something is missing on the host.
    Missing(Vec<String>),
    /// Left by an interrupted run.
    Leftover,
    /// Not as a finished rollout leaves it.
    NotSettled,
    /// The service prefers these settings to the declared ones.
    Overrides,
    /// It must keep this value until the removed instances are gone.
    UntilLeft,
    /// A setting keeps its value while instances restart with files that have another one.
    UntilRolled,
    /// The instances of a phase need this setting.
    Phase,
    /// All instances of the service are replaced together.
    Recreate,
    /// The instances of the service can't make this change one after the other.
    Outage,
    /// It is not declared.
    Undeclared,
    /// It leads, and the other members get a list without it.
    Leads,
    /// Its rollback hold is obsolete: something else is declared than what failed.
    Lapsed,
    /// A command asks for it.
    Asked,
    /// It follows from the step before it.
    Follows,
}

impl Reason {
    /// The supervisor in [`Reason::Missing`], as saved plans have it.
    pub const SUPERVISOR: &str = "supervisor";
}

/// A setting that differs, and the file that it is in.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct FileSetting {
    /// The file, as in [`Reason::Files`].
    pub file: String,
    /// The setting.
    #[serde(flatten)]
    pub setting: SettingChange,
}

/// Why a plan may not be applied.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Refusal {
    /// Its name, by which it can be waived.
    pub name: Name,
    /// What is wrong.
    pub message: String,
    /// The way out.
    pub help: String,
    /// The place in the operator's files that it is about, `FILE:LINE:COLUMN`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at: Option<String>,
    /// The operator's reason, when it is waived.
    pub waived: Option<String>,
}

/// The rules of the planner itself. Some host requirements have their names in `requirement_check.rs`; rules of modules are
/// called `MODULE.RULE`.
macro_rules! rules {
    ($($(#[$doc:meta])* $constant:ident = $name:literal;)*) => {
        impl Refusal {
            $($(#[$doc])* pub const $constant: &str = $name;)*

            /// All rules of the planner itself. Those of modules are called `MODULE.RULE`.
            pub const ALL: &[&str] = &[$(Self::$constant),*];
        }
    };
}

rules! {
    /// A host could not be observed.
    UNOBSERVED = "unobserved";
    /// The service has one or two voters: replacing one is an outage.
    QUORUM_OUTAGE = "quorum-outage";
    /// The service would be left without a majority of its voters.
    QUORUM = "quorum";
    /// As many instances are down already as allowed.
    MAX_UNAVAILABLE = "max-unavailable";
    /// Two instances would bind one port of a host.
    PORT_CONFLICT = "port-conflict";
    /// The instances of a machine need more memory than it has.
    MEMORY = "memory";
    /// Two instances would run of a service that may run only once.
    SINGLETON = "singleton";
    /// The data on the host belongs to another member.
    ID_MISMATCH = "id-mismatch";
    /// A lower version that can't read the data.
    DOWNGRADE = "downgrade";
    /// The declared supervisor can't run on a host.
    SUPERVISOR = "supervisor";
    /// A running instance does not answer or rejects our credentials.
    UNASKED = "unasked";
    /// A setting can't be read, so the plan may lack its step.
    SETTING_UNREAD = "setting-unread";
    /// A step needs a privilege that the login user does not have.
    PRIVILEGE = "privilege";
    /// A hand-started process, or its data, is not as its role declares it.
    ADOPTION = "adoption";
    /// A hand-started process belongs to a unit that may start it again.
    ADOPTED_UNIT = "adopted-unit";
    /// A process in a unit runs another version than its role declares.
    ADOPTED_VERSION = "adopted-version";
    /// A phase of a version change can't be rendered.
    PHASES = "phases";
    /// Services depend on each other in a circle.
    CYCLE = "cycle";
    /// A command would also apply other changes.
    DIFFERS = "differs";
    /// An instance has no previous generation that it can return to.
    NO_WAY_BACK = "no-way-back";
    /// The module defines no reload.
    NO_RELOAD = "no-reload";
    /// Two versions that can't be mixed would run together.
    MIXED_VERSIONS = "mixed-versions";
    /// No other instance could take over the data of a removed one.
    LAST_COPY = "last-copy";
    /// A removed instance is not up, so its data can't be moved away.
    UNDRAINED = "undrained";
    /// More than one member would join or leave at the same time.
    MEMBERSHIP = "membership";
    /// All instances of a service would stop.
    OUTAGE = "outage";
    /// A service changes its version while an instance of it is removed.
    LEAVES_UPGRADE = "leaves-upgrade";
    /// There is no such leftover data to delete.
    PURGE = "purge";
    /// Another process holds a port that an instance needs.
    PORT_TAKEN = "port-taken";
    /// The disk has no room for software or data.
    DISK = "disk";
    /// A host would get software that has no program for its processor.
    PROCESSOR = "processor";
    /// A host would get software that needs a newer glibc than it has.
    GLIBC = "glibc";
    /// The disk of a declared folder is not mounted, or can't be written.
    MOUNT = "mount";
    /// A declared folder belongs to another user.
    FOLDER_OWNER = "folder-owner";
    /// Data would be copied to a folder with something else in it.
    FOLDER_IN_USE = "folder-in-use";
    /// An instance would start without the data that it had.
    DATA_LOST = "data-lost";
    /// The files would undo a newer apply.
    OUTDATED = "outdated";
    /// The platform is being destroyed.
    DESTROYING = "destroying";
    /// An instance runs whose records do not say how to stop it.
    ORPHAN = "orphan";
    /// An instance would get a certificate that another one does not accept yet.
    CA_CHANGE = "ca-change";
    /// A CA that has expired would have to sign.
    CA_EXPIRED = "ca-expired";
    /// The name of a host gives its services an address that no other host reaches.
    HOST_NAME = "host-name";
    /// The clock of a host is too far behind for new certificates.
    CLOCK = "clock";
}

impl Refusal {
    /// No rule of the planner, because a run tries the paths of the network. A plan has this refusal only if it is waived.
    pub const NETWORK: &str = "network";

    /// An adoption would delete data. It can't be waived: adopt first, and change it then.
    pub const ADOPTION_DELETES: &str = "adoption-deletes";

    /// Another maintenance is unfinished. It can't be waived: finish or abandon that one.
    pub const MAINTENANCE: &str = "maintenance";

    /// A reboot would end more than its host, such as es_cluster itself. It can't be waived.
    pub const REBOOT: &str = "reboot";

    /// Whether `--waive` has an effect on it.
    pub fn can_be_waived(&self) -> bool {
        ![Self::ADOPTION_DELETES, Self::MAINTENANCE, Self::REBOOT].contains(&self.name.as_str())
    }

    /// One of the names above, as a name.
    pub fn called(name: &str, message: String, help: String) -> Option<Self> {
        Name::new(name).ok().map(|name| Self { name, message, help, at: None, waived: None })
    }

    /// The message, with the place in the operator's files.
    pub fn message_with_place(&self) -> String {
        self.at.as_ref().map_or_else(|| self.message.clone(), |at| format!("{} ({at})", self.message))
    }
}

/// What the operator should know.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Warning {
    /// Its name.
    pub name: Name,
    /// The text.
    pub message: String,
}

/// Whether there are none.
#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde gives a reference")]
const fn is_none(count: &usize) -> bool {
    *count == 0
}

/// Counts for the first and last line.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Summary {
    /// Hosts observed.
    pub hosts: usize,
    /// Hosts that could not be observed.
    pub unobserved: usize,
    /// Instances declared.
    pub instances: usize,
    /// Differences.
    pub changes: usize,
    /// Instances that are started for the first time or again.
    pub starts: usize,
    /// Instances that are restarted.
    pub restarts: usize,
    /// Instances that are reloaded.
    pub reloads: usize,
    /// Instances that are stopped and stay down.
    #[serde(skip_serializing_if = "is_none", default)]
    pub stops: usize,
    /// Instances that are removed.
    #[serde(skip_serializing_if = "is_none", default)]
    pub leaves: usize,
    /// Files that are written.
    pub files: usize,
}
