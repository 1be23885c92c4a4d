//! Plain data: the operator's file and the modules after decoding. No I/O, no decisions.

mod adopt;
mod artifact;
mod bundle;
mod case;
mod cluster;
mod conflict;
mod connection;
mod digest;
mod drain;
mod exports;
mod file;
mod folders;
mod host;
mod host_requirements;
mod import;
mod job;
mod module;
mod names;
mod param;
mod phases;
mod probe;
mod process;
mod quote;
mod release;
mod role;
mod rolling;
mod schedule;
mod secret;
mod share;
mod ssh;
mod supervisor;
mod upgrade;
mod value;
mod version;

pub use adopt::{AdoptSpec, ConfigPlace, DataPlace, Recognition, Unfit, VersionPlace};
pub use artifact::{Artifact, ArtifactSource, Plugins, SourceKind};
pub use bundle::Bundle;
pub use case::{
    AnswerContent, CaseAnswer, CaseGate, Expectation, Expected, ExpectedText, ExpectedVerdict, GivenMetadata,
    GivenPartition, GivenQuorum, ModuleCase,
};
pub use cluster::{AcceptedEdit, CanaryScope, Cluster, OnFailure, Rollout, SecretSource, SecretSpec, VersionSpec};
pub use conflict::{Conflict, FileConflicts};
pub use connection::{Auth, Connection, LoginStep, Tls};
pub use digest::{BadDigest, Digest};
pub use drain::{Drain, DrainSetting};
pub use exports::{ExportedEndpoint, ExportedService, Exports, Login, Schemes, UsedService};
pub use file::{DefaultSetting, FileContent, FileFormat, FileSpec, FreeFormat, OnChange, RefusedKeys, Seeds};
pub use folders::{FolderPart, ModuleFolders, RoleFolders};
pub use host::{HostSpec, TransportKind};
pub use host_requirements::{HostRequirements, RequirementKind, RequirementRule};
pub use import::{
    DerivedLines, ImportCron, ImportList, ImportNeed, ImportSetting, ImportSign, ImportSpec, YamlDialect,
};
pub use job::Job;
pub use module::{CompatRule, Module, RefusedDeclaration, Requirement, RequirementRow, TierNames};
pub use names::{BadName, HostName, InstanceId, ModuleName, Name, RoleId, ServiceName, is_name};
pub use param::{NamedNodes, NodeOfPort, Param, ParamType, SizeUnit};
pub use phases::{Phase, Phases};
pub use probe::{
    BrokerProbe, Expr, Gate, HttpMethod, LiveSetting, MetadataProbe, Parse, Probe, ProbeKind, ProbeOn, ServiceSetting,
    StatusLine, Template, ValueProbe,
};
pub use process::{Process, ProcessLimits};
pub use quote::sh_quote;
pub use release::{ReleaseNotes, Starter};
pub use role::{FreeEntry, NamedNode, Role, RoleIds};
pub use rolling::{Hook, Per, Repair, Rolling, SafetyRule, SettingWaiver, Settled, Strategy};
pub use schedule::{JobSchedule, ScheduleTimes};
pub use secret::{Hidden, Secret, slow};
pub use share::Share;
pub use ssh::SshOptions;
pub use supervisor::SupervisorKind;
pub use upgrade::{Find, RemainingWork, Upgrade, UpgradeStep};
pub use value::{SecretRef, Value};
pub use version::{BadVersion, Version};
