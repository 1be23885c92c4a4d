//! A module: everything that es_cluster knows about one piece of software, decoded from `modules/NAME.kdl`.

use super::{
    Artifact, Connection, Drain, Exports, Expr, FileContent, FileSpec, FreeFormat, Gate, HostRequirements, ImportSpec,
    Job, LiveSetting, ModuleFolders, ModuleName, Name, Param, ParamType, Phases, Plugins, Probe, Process, Recognition,
    ReleaseNotes, Rolling, SafetyRule, ServiceSetting, Settled, StatusLine, Strategy, Template, Upgrade, UsedService,
    Version,
};
use crate::diag::{Span, Spanned};
use indexmap::IndexMap;
use std::collections::BTreeMap;

/// Everything that es_cluster knows about one piece of software.
#[derive(Debug, Clone)]
pub struct Module {
    /// Its name, which is the file's.
    pub name: Spanned<ModuleName>,
    /// One sentence for people.
    pub doc: String,
    /// Software whose data this one reads, so that it can take the place of its instances.
    pub continues: Option<Spanned<ModuleName>>,
    /// Modules whose software it uses (`requires "jdk"`), with the versions it accepts.
    pub requires: Vec<Requirement>,
    /// Parameters in the order of the file.
    pub params: IndexMap<Name, Param>,
    /// The sources of the software; `None` for a module that only has files.
    pub artifact: Option<Artifact>,
    /// The sources of plugins.
    pub plugins: Option<Plugins>,
    /// Rendered files.
    pub files: Vec<FileSpec>,
    /// The module's templates by file name (`modules/NAME/…`), syntax-checked when the module is read.
    pub templates: IndexMap<String, Template>,
    /// The file for free `config { … }`, and its format.
    pub free_config: Option<FreeFormat>,
    /// The folders that the service keeps its data in.
    pub folders: ModuleFolders,
    /// Files that the service writes into its configuration folder. They are kept, and are no drift.
    pub service_owned: Vec<String>,
    /// What `esplan import` needs to know.
    pub import: Option<ImportSpec>,
    /// How to recognise a process that was started by hand.
    pub adopt: Option<Recognition>,
    /// Credentials and encryption for all probes, hooks and rules.
    pub connection: Option<Connection>,
    /// The process; `None` for software that is only installed.
    pub process: Option<Process>,
    /// The id of an instance in its service (`broker.id`, `myid`); `None`: the host's number.
    pub ordinal: Option<Expr>,
    /// The name of an instance's tier, for [`TierNames`].
    pub tier: Option<Template>,
    /// Order of the tiers of one service.
    pub order: TierNames,
    /// Services that start before this one.
    pub after: Vec<Spanned<ModuleName>>,
    /// What its clients need to know; `None`: what follows from its first port and its `connection`.
    pub exports: Option<Exports>,
    /// The services that it is a client of.
    pub uses: Vec<UsedService>,
    /// Version rules with other modules of the cluster.
    pub compat: Vec<CompatRule>,
    /// Declarations that can't work.
    pub refusals: Vec<RefusedDeclaration>,
    /// What an instance needs from its host.
    pub host: HostRequirements,
    /// Changes of versions that are refused.
    pub upgrade: Upgrade,
    /// Cluster-level settings that can be read and written through the service.
    pub settings: IndexMap<Name, ServiceSetting>,
    /// The gate of an instance: it serves.
    pub ready: Option<Gate>,
    /// The gate of the service before the next step.
    pub healthy: Option<Gate>,
    /// The gate at the end of a rollout: the service's final state.
    pub converged: Option<Gate>,
    /// Conditions before an instance is stopped.
    pub safe_to_stop: Vec<SafetyRule>,
    /// Which instances vote, an expression over an instance's context. More than half of them must stay up.
    pub quorum: Option<Expr>,
    /// Voters only know each other from their files. So only one may join or leave at a time, and the others do not
    /// follow a leader that is not in their files.
    pub by_file: bool,
    /// How instances are replaced.
    pub strategy: Strategy,
    /// Rules for a rolling change.
    pub rolling: Rolling,
    /// Changes of versions that need several rollouts.
    pub phases: Option<Phases>,
    /// How data is moved away before an instance is removed. Without it, the instance is only stopped.
    pub drain: Option<Drain>,
    /// Parameters that take effect without a restart.
    pub live: Vec<LiveSetting>,
    /// Cluster-level settings after a finished rollout. Other values are drift.
    pub settled: Vec<Settled>,
    /// Lines of `esplan status`.
    pub status: Vec<StatusLine>,
    /// If only one instance may ever run: what would happen with two.
    pub singleton: Option<String>,
    /// The jobs (`esapply run NAME`).
    pub jobs: IndexMap<Name, Job>,
    /// Notes of the release that the text comes from.
    pub release: ReleaseNotes,
}

impl Module {
    /// The name of one of its rules in refusals and waivers: `MODULE.RULE`.
    pub fn rule(&self, rule: &str) -> Name {
        // Both are valid names, but together they can be too long.
        let whole = Name::new(&format!("{}.{rule}", self.name.value)).or_else(|_| Name::new(rule));
        whole.unwrap_or_else(|_| self.rule("rule"))
    }

    /// The parameter with the port for clients: its first port.
    pub fn client_port(&self) -> Option<&Name> {
        self.params.iter().find(|(_, param)| param.kind == ParamType::Port).map(|(name, _)| name)
    }

    /// The parameter with the port of a probe: the one that it names, or the first port.
    pub fn port_of<'a>(&'a self, probe: &'a Probe) -> Option<&'a str> {
        probe.port.as_deref().or_else(|| self.client_port().map(Name::as_str))
    }

    /// Whether an instance that listens on `ports` has none for this parameter, by the parameter's condition.
    pub fn leaves_out_port(&self, param: &str, ports: &BTreeMap<Name, u16>) -> bool {
        let declared = self.params.iter().find(|(name, _)| name.as_str() == param);
        declared.is_some_and(|(name, declared)| declared.when.is_some() && !ports.contains_key(name))
    }

    /// The folder in a generation for the scheduled jobs of the host; `None` if the module does not run them.
    pub fn scheduled_jobs(&self) -> Option<&str> {
        let takes = |content: &FileContent| matches!(content, FileContent::ScheduledJobs);
        self.files.iter().find(|file| takes(&file.content)).map(|file| file.path.0.value.as_str())
    }
}

/// A module whose software must be on the same host, and the accepted versions of it.
#[derive(Debug, Clone)]
pub struct Requirement {
    /// The other module.
    pub module: Spanned<ModuleName>,
    /// The rows of the table; the first match counts. An empty table accepts any version.
    pub rows: Vec<RequirementRow>,
}

/// One row: versions of the other module, for some versions of this one.
#[derive(Debug, Clone)]
pub struct RequirementRow {
    /// An expression over `version`; `None`: always.
    pub when: Option<Expr>,
    /// Prefixes of versions that the vendor supports.
    pub supported: Vec<Version>,
    /// Prefixes of versions that our tests prove. They cause a warning.
    pub proven: Vec<Version>,
    /// Place in the module's file.
    pub span: Span,
}

/// The order of tiers in one service. Tiers that it does not name come last.
#[derive(Debug, Clone, Default)]
pub struct TierNames {
    /// For starts.
    pub start: Vec<String>,
    /// For version upgrades.
    pub upgrade: Vec<String>,
    /// For changes that keep the version; empty: as for starts.
    pub change: Vec<String>,
}

/// A declaration that can't work, whatever the hosts have.
#[derive(Debug, Clone)]
pub struct RefusedDeclaration {
    /// When it applies, an expression over an instance's context.
    pub when: Expr,
    /// The message.
    pub says: Template,
    /// The way out.
    pub help: String,
}

/// A version rule between two modules of one cluster.
#[derive(Debug, Clone)]
pub struct CompatRule {
    /// The rule's name, by which it can be waived.
    pub name: Name,
    /// The other module.
    pub with: Spanned<ModuleName>,
    /// The condition, an expression over `version` and `other`.
    pub must: Expr,
    /// The message if it does not hold.
    pub says: Template,
}
