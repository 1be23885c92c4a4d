//! The language of modules: one file for each section, with its types. `definition.rs` lists the sections.

mod adopt;
mod adopt_installation;
mod artifact;
mod brings;
mod certificate_params;
mod client;
mod connection;
mod consequences;
mod definition;
mod drain;
mod endpoints;
mod escape;
mod export_names;
mod exports;
mod faults;
mod files;
mod filters;
mod folders;
mod fragments;
mod host;
mod import;
mod job;
pub(super) mod json_values;
mod keys;
mod kinds;
mod lets;
pub(super) mod library;
mod live;
mod logs;
pub(super) mod names;
mod overrides;
mod own_file;
mod param_types;
pub(super) mod param_values;
pub(super) mod params;
mod phases;
mod port_security;
pub(super) mod probe;
mod process;
mod progress;
mod read_lets;
pub(super) mod reading;
mod refusals;
mod release;
mod requires;
mod rolling;
mod rules;
mod scope;
pub(super) mod search_path;
mod settings;
mod texts;
mod tls;
mod tool;
mod upgrade;

pub use adopt::{ConfigPlace, DataPlace, Recognition, Unfit, VersionPlace};
pub use adopt_installation::{
    AdoptionTodo, CertificateSetting, CertificateSettings, JavaOptions, Overriding, PluginPlace,
};
pub use artifact::{Artifact, ArtifactSource, Plugins, SoftwarePart, SourceKind};
pub use brings::BroughtRole;
pub use certificate_params::IdentityParams;
pub use client::{ClientAccounts, ClientSpec};
pub use connection::{Auth, Connection, LoginStep, Tls};
pub use consequences::{ConsequenceKind, ConsequenceQuestion, ConsequenceRule, JobLimit};
pub use definition::{Module, TierNames};
pub use drain::{Drain, DrainSetting};
pub use endpoints::{ExportedEndpoint, ExportedService, Login};
pub use escape::Escape;
pub use exports::{Exports, Schemes, UsedService};
pub use faults::{BlockedGate, FaultRule, ServiceGate};
pub use files::{FileContent, FileFormat, FileSpec, OnChange};
pub use folders::{FolderPart, ModuleFolders};
pub use host::{HostRequirements, RequirementKind, RequirementRule};
pub use import::{
    DerivedLines, DerivedText, EffectiveSetting, HostSettings, ImportCron, ImportList, ImportNeed, ImportSetting,
    ImportSign, ImportSpec, OwnSettings, YamlDialect,
};
pub use job::{Job, JobFile, JobRepeat};
pub use keys::{KeyPrecedence, KeyRules, OverruledKey};
pub use live::LiveSetting;
pub use logs::LogFormat;
pub(crate) use names::PROCESS_USER;
pub use names::{PARTS, TLS};
pub use overrides::{LiveKey, OverrideSource, OverrideSynonym, Overrides, ProtectedValues};
pub use own_file::{DefaultSetting, FreeEntry, FreeFormat, RefusedKeys, Seeds};
pub use param_types::{NamedNodes, NodeOfPort, Param, ParamType, SizeUnit};
pub use phases::{Phase, PhaseSetting, Phases};
pub use port_security::PortSecurity;
pub use probe::{
    BrokerProbe, Gate, HttpMethod, MetadataProbe, Parse, Probe, ProbeKind, ProbeOn, StatusLine, ValueProbe,
};
pub use process::{Process, ProcessLimits};
pub use progress::{ProgressMeasure, ProgressProbe, WaitKind};
pub use refusals::{DeclarationRules, ObjectionRule, RefusedDeclaration};
pub use release::{FixConcern, ModuleFix, ReleaseNotes, SecureStarter, Starter, StarterPlugin};
pub use requires::{CompatRule, Requirement, RequirementRow};
pub use rolling::{Hook, Per, Rolling, Strategy};
pub use rules::SafetyRule;
pub use settings::{Repair, ServiceSetting, SettingWaiver, Settled};
pub use texts::{Expr, Template};
pub use tls::{ReplacedParams, TlsSection};
pub use tool::Tool;
pub use upgrade::{Find, OutageRule, RemainingWork, Upgrade, UpgradeStep};
