//! What a plan can break.

use crate::model::{HostName, InstanceId, ServiceName};

/// One thing that must always hold, and does not hold for a plan.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
#[expect(missing_docs, reason = "the message of a variant says what its fields are")]
pub enum Violation {
    #[error("two steps have the id `{step}`")]
    SameId { step: String },
    #[error("`{step}` needs `{needed}`, which does not exist or comes after it")]
    BadNeed { step: String, needed: String },
    #[error("`{step}` disturbs a service, and may begin before `{staging}` is done")]
    DisturbsBeforeStaging { step: String, staging: String },
    #[error("`{step}` changes {instance}, which is not declared")]
    UnknownInstance { step: String, instance: InstanceId },
    #[error("`{step}` works on host {host}, which is not declared or was not observed")]
    UnknownHost { step: String, host: HostName },
    #[error("`{step}` names service {service}, which is not declared or does not have its instance")]
    UnknownService { step: String, service: ServiceName },
    #[error("`{step}` changes {instance}, which is held")]
    TouchesHeld { step: String, instance: InstanceId },
    #[error("`{step}` stops {instance}, which an earlier step stops already")]
    StopsTwice { step: String, instance: InstanceId },
    #[error("`{step}` stops {instance}, and no step starts it again")]
    NeverStarts { step: String, instance: InstanceId },
    #[error("`{step}` starts or reloads {instance} and does not wait until it is ready")]
    NotAwaited { step: String, instance: InstanceId },
    #[error("`{step}` changes {instance}, and its service is not gated before the next change")]
    NotGated { step: String, instance: InstanceId },
    #[error("`{step}` stops {instance} without checking whether that is safe")]
    NotAskedSafe { step: String, instance: InstanceId },
    #[error("`{step}` adds the voter {instance} without waiting for the others, or not before its start")]
    JoinsUnsafely { step: String, instance: InstanceId },
    #[error("`{step}` ends process {pid} for {instance}, which is not the process that was recognised")]
    EndsAnother { step: String, instance: InstanceId, pid: u32 },
    #[error("`{step}` may take {down} of {service} down at once, and {allowed} are allowed")]
    OverBudget { step: String, service: ServiceName, down: usize, allowed: usize },
    #[error("`{step}` may leave {up} of {voters} voters of {service} up, which is no majority")]
    LosesQuorum { step: String, service: ServiceName, up: usize, voters: usize },
    #[error("`{step}` may begin before the canary of its role is healthy")]
    RestBeforeCanary { step: String },
    #[error("`{step}` deletes data, and may begin before `{canary}` is done")]
    DeletesBeforeCanary { step: String, canary: String },
    #[error("`{step}` deletes data, and no gate has seen {service} healthy before")]
    DeletesUngated { step: String, service: ServiceName },
    #[error("`{step}` has no way back, and does not wait for the backup of {service}")]
    BeforeBackup { step: String, service: ServiceName },
    #[error("`{step}` deletes data while {service} is adopted")]
    AdoptionDeletes { step: String, service: ServiceName },
    #[error("the canary `{step}` does not soak")]
    NoSoak { step: String },
    #[error("`{step}` may stop the lines, and does not wait for heartbeats")]
    NoHeartbeats { step: String },
    #[error("the plan does not wait for heartbeats after its last step")]
    NoLastHeartbeats,
    #[error("`{step}` picks {take} of {candidates} candidates, with a budget of {budget}")]
    BadPick { step: String, take: u32, candidates: usize, budget: u32 },
    #[error("`{step}` changes instances in waves, but {why}")]
    BadWaves { step: String, why: &'static str },
    #[error("`{step}` switches {instance} to a generation that is not on its host by then")]
    NothingToSwitchTo { step: String, instance: InstanceId },
    #[error("a new generation of {instance} is written, and no step switches to it")]
    NeverSwitched { instance: InstanceId },
    #[error("`{step}` must come after `{roll}`, and may begin before it")]
    EndsTooEarly { step: String, roll: String },
    #[error("`{step}` writes {path} on {host}, which is outside the prefix and not in the list of changes")]
    UnlistedFile { step: String, host: HostName, path: String },
    #[error("`{step}` sets {name} to {value} on {host}, but no instance there needs that, or `allow` does not list it")]
    NotAllowed { step: String, host: HostName, name: String, value: u64 },
    #[error(
        "`{step}` installs {package} on {host}, but the host does not need it, or `allow` or the changes do not list it"
    )]
    PackageNotAllowed { step: String, host: HostName, package: String },
    #[error("`{step}` may begin after a step that needs its packages on {host}")]
    InstallsTooLate { step: String, host: HostName },
    #[error("`{step}` works on {host}, and the plan has no complete fingerprint of that host")]
    NoFingerprint { step: String, host: HostName },
    #[error("`{step}` belongs to no phase of the version change of {service}")]
    UnknownPhase { step: String, service: ServiceName },
    #[error("`{step}` may begin before {instance} has finished the previous phase")]
    PhaseTooEarly { step: String, instance: InstanceId },
    #[error("`{step}` switches {instance} to a generation that does not belong to its phase")]
    OtherGeneration { step: String, instance: InstanceId },
    #[error("`{step}` takes {instance} past the point of no return, and is not marked as that")]
    NotMarked { step: String, instance: InstanceId },
    #[error("`{step}` may begin before the rules of its phase are checked for {service}")]
    NotAskedBefore { step: String, service: ServiceName },
    #[error("`{step}` installs a certificate for {instance}, and no earlier step prepares one")]
    NotCertified { step: String, instance: InstanceId },
    #[error("`{step}` replaces the certificates of {instance}, and does not make sure that its process reads them")]
    TlsUnread { step: String, instance: InstanceId },
    #[error("`{step}` removes {instance}, which is declared or was not observed")]
    LeavesDeclared { step: String, instance: InstanceId },
    #[error("`{step}` may remove {instance} before the other changes of its service are done")]
    LeavesTooEarly { step: String, instance: InstanceId },
    #[error("`{step}` removes {instance} while it runs")]
    WithdrawsRunning { step: String, instance: InstanceId },
    #[error("`{step}` removes {instance} without moving its data away")]
    NotDrained { step: String, instance: InstanceId },
    #[error("`{step}` deletes data of {instance} that may be in use")]
    PurgesInUse { step: String, instance: InstanceId },
    #[error("`{step}` starts or changes {instance}, which is held, and does not release it first")]
    StartsHeld { step: String, instance: InstanceId },
    #[error("`{step}` may roll {instance} back by itself, although the operator decides about its hold")]
    GoesBackUnasked { step: String, instance: InstanceId },
    #[error("`{step}` holds {instance} at a generation that it does not have after the step")]
    HeldElsewhere { step: String, instance: InstanceId },
    #[error("`{step}` stops {instance} to stay down, and does not record the hold first")]
    StopsUnheld { step: String, instance: InstanceId },
    #[error("`{step}` stops {instance} to stay down, and does not wait until the other instances are healthy")]
    OthersNotAwaited { step: String, instance: InstanceId },
    #[error("`{step}` may stop {instance} before the services that need it")]
    StopsTooEarly { step: String, instance: InstanceId },
    #[error("`{step}` is no part of the destruction of a platform")]
    NoPartOfDestruction { step: String },
    #[error("`{step}` destroys something on {host}, and the host does not record that before")]
    DestroysUnrecorded { step: String, host: HostName },
    #[error("`{step}` deletes {path} on {host}, which es_cluster did not make, or which has to stay")]
    DeletesForeign { step: String, host: HostName, path: String },
    #[error("no instance of {service} would run")]
    EndsService { service: ServiceName },
    #[error("the plan has format {format}, which this program does not read")]
    BadFormat { format: u32 },
}
