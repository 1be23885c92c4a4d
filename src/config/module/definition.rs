//! The node `module`: all its sections, in the order of the reference.

use super::adopt::Recognition;
use super::artifact::{Artifact, Plugins};
use super::backup::BackupSection;
use super::brings::{BroughtRole, has_one_place};
use super::client::ClientSpec;
use super::connection::Connection;
use super::consequences::{ConsequenceRule, consequence_rules};
use super::drain::Drain;
use super::explanations::Explanation;
use super::exports::{Exports, UsedService, exports, used_service};
use super::faults::{FaultRule, fault_rules};
use super::files::{FileContent, FileSpec, file_specs};
use super::folders::ModuleFolders;
use super::fragments::include;
use super::heartbeats::HeartbeatSection;
use super::host::HostRequirements;
use super::import::ImportSpec;
use super::job::{Job, jobs};
use super::kinds::{expr, module_name, module_names, sentence, template};
use super::lines::{LinesSection, TrySection};
use super::live::LiveSetting;
use super::logs::LogFormat;
use super::members::{MemberChanges, member_changes};
use super::metrics::{AlertRule, MetricsCollector, MetricsSection, alert_rules, collector_section, metrics_section};
use super::names::snake;
use super::needs::{ClientLogin, ClientNeed, PreviousSecret, Provision, client_login, previous_secret};
use super::network::InboundRule;
use super::overrides::Overrides;
use super::own_file::{FreeFormat, free_config};
use super::param_types::{Param, ParamType};
use super::params::params_section;
use super::phases::{Phases, all_phases};
use super::port_security::PortSecurity;
use super::probe::{Gate, Probe, StatusLine};
use super::probe_words::HeartbeatOrigin;
use super::process::Process;
use super::progress::ProgressProbe;
use super::read_lets::named_expression;
use super::refusals::{DeclarationRules, declaration_rules};
use super::release::ReleaseNotes;
use super::requires::{CompatRule, Requirement, requirement};
use super::resource::{Resource, resources};
use super::rolling::{Rolling, Strategy, strategy};
use super::rules::{SafetyRule, stop_rules};
use super::scope::Scope;
use super::settings::{ServiceSetting, Settled, service_settings};
use super::silences::{SilenceRule, silence_rules};
use super::status::{StatusPreview, StatusValue, status_values};
use super::texts::{Expr, Template};
use super::tls::TlsSection;
use super::tool::{Tool, tools};
use super::upgrade::Upgrade;
use super::visibility::{gives, takes};
use crate::config::read::{Part, arg, child, flag, later, node, of, parts, prop, text, word_list};
use crate::diag::{Code, Diag, Spanned};
use crate::primitives::{ModuleName, Name, Value};
use indexmap::IndexMap;
use std::collections::BTreeMap;

node! {
    /// Everything that es_cluster knows about one piece of software. Its fields are read in this order.
    #[derive(Debug, Clone)]
    pub struct Module in Scope {
        /// The file's name.
        name: Spanned<ModuleName> = own_name().listed().and_then(|(), _, scope: &Scope| scope.name.clone()),
        /// Describes the software.
        doc: String = child("doc", sentence()).or_empty(),
        /// Adds the nodes of a fragment: a file about one topic, which several modules can share.
        ..include().many().listed(),
        /// Names a value or a function. Only its own file sees it, unless that `gives` it.
        ..named_expression().many().listed(),
        /// The `let`s of another file that this one uses.
        ..takes().many().listed(),
        /// The `let`s that other files may take from this one.
        ..gives().many().listed(),
        /// A module whose software is installed on the same host.
        requires: Vec<Requirement> = requirement().many(),
        /// The parameters of a role.
        params: IndexMap<Name, Param> = params_section().listed().and_then(|(), _, scope| Some(checked_params(scope))),
        /// A role that comes with each role of this module.
        brings: Vec<BroughtRole> = child("brings", BroughtRole::parts().check(has_one_place)).many(),
        /// Sources of the software, in order. All must have the same layout.
        artifact: Option<Artifact> = child("artifact", Artifact::parts()).optional(),
        /// Plugins, installed into the folder of the software.
        plugins: Option<Plugins> = child("plugins", Plugins::parts()).optional(),
        /// The files of an instance.
        files: Vec<FileSpec> = child("files", file_specs()).or_defaults(),
        /// The files in `modules/NAME/`, by name.
        templates: IndexMap<String, Template> = later(),
        /// The file for free `config { … }` of a role.
        free_config: Option<FreeFormat> = free_config(),
        /// Files that the service writes into its configuration folder. They are kept, and are no drift.
        service_owned: Vec<String> =
            child("service-owned", arg("NAME", text()).several().about("A file's name.")).many().flatten(),
        /// The folders that the service keeps its data in.
        folders: ModuleFolders = child("folders", ModuleFolders::parts()).or_defaults(),
        /// What `esplan import` needs to know of a hand-made installation.
        import: Option<ImportSpec> = child("import", ImportSpec::parts()).optional(),
        /// How to recognise a process that was started by hand.
        adopt: Option<Recognition> = child("adopt", Recognition::parts()).optional(),
        /// Credentials and encryption for all probes of a secured service.
        connection: Option<Connection> = child("connection", Connection::parts()).optional(),
        /// What clients need to know of an instance. What is left out follows from the first port and `connection`.
        exports: Option<Exports> = child("exports", exports()).optional(),
        /// What `esplan client` writes beside the addresses and the CA.
        client: ClientSpec = child("client", ClientSpec::parts()).or_empty(),
        /// What protects a port that `connection` and `exports` don't describe.
        port_security: Vec<PortSecurity> = child("port-security", PortSecurity::parts()).many(),
        /// Who connects to a port. The first node that applies to a port describes it.
        inbound: Vec<InboundRule> = child("inbound", InboundRule::parts()).many(),
        /// The ports of other services that it connects to.
        "outbound" {
            /// A list of maps with `address` and `port`. Without the node: the `endpoints` of each service of `uses`.
            outbound: Option<Expr> = arg("EXPR", expr(super::names::SCHEDULED)).needed().or_none(),
        }
        /// A service that the module is a client of, ours or external. It starts first.
        uses: Vec<UsedService> = used_service().many(),
        /// What it needs of such a service. It sees no single instance, and no login.
        needs: Vec<ClientNeed> = child("needs", ClientNeed::parts()).many(),
        /// Its login at such a service: the one that its role names, or else one that is derived for its `needs`.
        logins: Vec<ClientLogin> = client_login().many(),
        /// The previous value of a secret, for `phases` in which instances still use it among themselves.
        previous_secrets: Vec<PreviousSecret> = previous_secret().many(),
        /// What its settings make for the `needs` of its clients.
        provides: Vec<Provision> = child("provides", Provision::parts()).many(),
        /// The process. Without the node the software is only installed.
        process: Option<Process> = child("process", Process::parts()).optional(),
        /// For a supervisor, whose module each platform pins.
        "secret-files" {
            /// The platform's files of secrets are read as an editor shows them, unless a secret says `verbatim`.
            decodes_secrets: bool = flag("decode"),
        }
        /// For a shipper that does not use `host.logs`.
        "ships-logs" {
            /// It reads the log folders of the host's other roles, so `per-service` of `user` gives it their group.
            has_ships_logs_node: bool = flag("of-host"),
        }
        /// The instance's id.
        "ordinal" {
            /// A whole number. Without the node: `host.number`.
            ordinal: Option<Expr> = arg("EXPR", expr(&[])).needed().or_none(),
        }
        /// Which instances form the quorum; more than half of them stay up.
        "votes" {
            /// Whether the instance votes. Without the node there is no quorum.
            quorum: Option<Expr> = arg("EXPR", expr(&[])).needed().or_none(),
            /// Members only know each other from their files: one joins or leaves at a time, and a leader hands over
            /// first.
            by_file: bool = flag("by-file"),
        }
        /// The tier of an instance.
        "tier" {
            /// The tier's name.
            tier: Option<Template> = arg("NAME", template(&[])).needed().or_none(),
        }
        /// The order of tiers.
        order: TierNames = child("order", TierNames::parts()).or_empty(),
        /// Services that start before this one.
        after: Vec<Spanned<ModuleName>> = child("after", module_names()).many().flatten(),
        /// Services that this one does not need, and that change before it. Their first starts are at the same time.
        changes_after: Vec<Spanned<ModuleName>> = child("changes-after", module_names()).many().flatten(),
        /// Software whose data this one reads, and whose place it can take.
        "continues" {
            /// Its module.
            continues: Option<Spanned<ModuleName>> = arg("MODULE", module_name()).needed().or_none(),
        }
        /// A rule about the versions of two modules.
        compat: Vec<CompatRule> = child("compat", CompatRule::parts()).many(),
        /// Declarations that can't work, or that are worth a warning.
        refusals: DeclarationRules = declaration_rules(),
        /// What an instance needs from its host.
        host: HostRequirements = child("host", HostRequirements::parts()).or_empty(),
        /// Changes of versions: what is refused, and what remains to be done.
        upgrade: Upgrade = child("upgrade", Upgrade::parts()).or_empty(),
        /// A cluster-level setting behind the service's API.
        settings: IndexMap<Name, ServiceSetting> = service_settings(),
        /// Named entries behind the service's API, such as accounts. They are kept as declared.
        resources: Vec<Resource> = resources(),
        /// How instances get certificates, if their role has the line `tls`.
        tls: Option<TlsSection> = child("tls", TlsSection::parts()).optional(),
        /// A gate: the instance serves.
        ready: Option<Gate> = child("ready", Gate::parts()).optional(),
        /// A gate: the service is healthy enough for the next step.
        healthy: Option<Gate> = child("healthy", Gate::parts()).optional(),
        /// A gate: the service's final state.
        converged: Option<Gate> = child("converged", Gate::parts()).optional(),
        /// What can be wrong in a service that serves.
        faults: Vec<FaultRule> = fault_rules(),
        /// How much work is left during a wait. Its limit counts from the last progress.
        progress: Vec<ProgressProbe> = child("progress", ProgressProbe::parts()).many(),
        /// Numbered lines that show whether the lines of its host reach their store.
        heartbeats: Option<HeartbeatSection> = child("heartbeats", HeartbeatSection::parts()).optional(),
        /// How `esplan lines` searches the lines that it stores.
        lines: Option<LinesSection> = child("lines", LinesSection::parts()).optional(),
        /// How `esplan try` shows what it makes of lines.
        try_source: Option<TrySection> = child("try", TrySection::parts()).optional(),
        /// Conditions before an instance is stopped.
        safe_to_stop: Vec<SafetyRule> = child("safe-to-stop", stop_rules()).or_empty(),
        /// How a service is changed.
        strategy: Strategy = child("strategy", strategy()).or_defaults(),
        /// The rules of a rolling change.
        rolling: Rolling = child("rolling", Rolling::parts()).or_defaults(),
        /// A change in several phases, each a rollout of the whole service.
        phases: Vec<Phases> = all_phases(),
        /// How the service learns of a voter that joins or leaves.
        members: MemberChanges = member_changes(),
        /// Moves the data of an instance to others before the instance is removed.
        drain: Option<Drain> = child("drain", Drain::parts()).optional(),
        /// Settings after a finished rollout. Other values are drift.
        "settled" {
            /// One of them.
            settled: Vec<Settled> = child("setting", Settled::parts()).many(),
        }
        /// Parameters that take effect without a restart.
        "live" {
            /// One parameter, or several that form one setting.
            live: Vec<LiveSetting> = child("param", LiveSetting::parts()).many(),
        }
        /// Settings that the running service prefers to its file. One that overrides a declared value is drift.
        overrides: Overrides = child("overrides", Overrides::parts()).or_empty(),
        /// Changes of a running service that delete data, or are refused for what they do to it.
        consequences: Vec<ConsequenceRule> = child("consequences", consequence_rules()).or_empty(),
        /// What a changed setting or file means, in words for the plan.
        explanations: Vec<Explanation> = child("because", Explanation::parts()).many(),
        /// How the service is backed up before a step without a way back.
        backup: Option<BackupSection> = child("backup", BackupSection::parts()).optional(),
        /// Lines for the service in `esplan status`.
        "status" {
            /// A line.
            status: Vec<StatusLine> = child("line", StatusLine::parts()).many(),
            /// A named value, for people and in JSON.
            status_values: Vec<StatusValue> = status_values(),
            /// A list of lines, which a plan that changes the service shows too, also before its first start.
            preview: Option<StatusPreview> = child("preview", StatusPreview::parts()).optional(),
            /// What mends data that would not survive the loss of a zone, by the rules of `safe-to-stop`.
            zone_help: Option<Template> = child("zone-help", parts! {
                /// The advice, with its command.
                help = arg("TEMPLATE", template(&[])).needed(),
                => help
            }).optional(),
        }
        /// For a service that sends alerts: how a run silences those that it causes.
        silences: Vec<SilenceRule> = silence_rules(),
        /// The service never has more than one running instance.
        "singleton" {
            /// What would happen with two.
            singleton: Option<String> = prop("says", text()).needed().or_none(),
        }
        /// A job: `esapply run NAME` starts it, or the `schedule` of a role.
        jobs: IndexMap<Name, Job> = jobs(),
        /// A tool: `esapply tool SERVICE NAME` runs it.
        tools: IndexMap<Name, Tool> = tools(),
        /// How the logs of the process are read.
        logs: LogFormat = child("logs", LogFormat::parts()).or_empty(),
        /// Where an instance serves its metrics. It replaces `metrics` of `exports`.
        metrics: Option<MetricsSection> = metrics_section().optional(),
        /// A condition over its metrics that an operator must hear of.
        alerts: Vec<AlertRule> = alert_rules(),
        /// The module reads the metrics of all others, and changes after them. A role of it turns their metrics on.
        collects_metrics: Option<MetricsCollector> = collector_section().optional(),
        /// Notes of the release that the text comes from.
        release: ReleaseNotes = ReleaseNotes::parts(),
    }
}

impl Module {
    /// Whether an instance writes or ships the lines of its own host.
    pub fn ships_own_host(&self) -> bool {
        let carried = self.healthy.as_ref().and_then(|gate| gate.heartbeats.as_ref());
        self.heartbeats.is_some() || carried.is_some_and(|carried| carried.from == HeartbeatOrigin::Host)
    }

    /// Whether its `artifact` names parts of the software.
    pub fn has_parts(&self) -> bool {
        self.artifact.as_ref().is_some_and(|artifact| !artifact.parts.is_empty())
    }

    /// The name of one of its rules in refusals and waivers: `MODULE.RULE`.
    pub fn rule(&self, rule: &str) -> Name {
        // Both are valid names, but together they can be too long.
        let whole = Name::new(&format!("{}.{rule}", self.name.value)).or_else(|_| Name::new(rule));
        whole.unwrap_or_else(|_| self.rule("rule"))
    }

    /// The waiver that lets a run go on although the module's heartbeats stop arriving.
    pub fn heartbeats_waiver(&self) -> Name {
        self.rule("heartbeats")
    }

    /// The parameters that are ports and have a default, each with that. Those for metrics are left out: a process that was
    /// started by hand does not have them.
    pub fn default_ports(&self) -> impl Iterator<Item = (&Name, u16)> {
        let is_for_metrics = |name: &Name| self.metrics.as_ref().is_some_and(|metrics| metrics.ports.contains(name));
        self.params.iter().filter(move |(name, _)| !is_for_metrics(name)).filter_map(|(name, param)| {
            match (&param.kind, &param.default) {
                (ParamType::Port, Some(Value::Int(port))) => Some((name, u16::try_from(*port).ok()?)),
                _ => None,
            }
        })
    }

    /// Whether its exporter gets the value of a parameter. An instance does not listen on such a port itself.
    pub fn gives_to_exporter(&self, param: &Name) -> bool {
        self.metrics.iter().flat_map(|metrics| &metrics.exporter).any(|exporter| exporter.takes.contains(param))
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

    /// Whether an instance that listens on `ports` has the port for clients, if the module has one.
    pub fn serves_clients(&self, ports: &BTreeMap<Name, u16>) -> bool {
        !self.client_port().is_some_and(|port| self.leaves_out_port(port.as_str(), ports))
    }

    /// Whether it ships the logs of the host's other roles.
    pub fn ships_host_logs(&self) -> bool {
        self.has_ships_logs_node || self.templates_read_of_host("logs")
    }

    /// Whether one of its template files reads this attribute of `host`.
    pub fn templates_read_of_host(&self, attribute: &str) -> bool {
        let path = format!("host.{attribute}");
        let reads = |text: &str| text.contains(&path) && crate::expr::attributes(text, "host").contains(attribute);
        self.templates.values().any(|template| reads(&template.0.value))
    }

    /// The folder in a generation for the scheduled jobs of the host; `None` if the module does not run them.
    pub fn scheduled_jobs(&self) -> Option<&str> {
        let takes = |content: &FileContent| matches!(content, FileContent::ScheduledJobs);
        self.files.iter().find(|file| takes(&file.content)).map(|file| file.path.0.value.as_str())
    }
}

/// The value of `module`.
pub(super) fn own_name() -> Part<Spanned<ModuleName>, ()> {
    arg("NAME", of().spanned()).called("the module's name").needed()
}

/// The parameters, with the conditions and the nodes of ports checked. That needs all names of the module.
fn checked_params(scope: &Scope) -> IndexMap<Name, Param> {
    let mut params = scope.params.clone();
    let names: Vec<String> = params.keys().map(|name| snake(name.as_str())).chain(["version".to_owned()]).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let is_named = |name: &Name| scope.params.get(name).is_some_and(|param| matches!(param.kind, ParamType::Named(_)));
    for param in params.values_mut() {
        if let Some(node) = param.node.as_ref().filter(|node| !is_named(&node.param)) {
            let message = format!("there is no parameter `{}` of type named", node.param);
            let diag = Diag::at(Code::Unresolved, param.span, message).label("`node` names it");
            scope.cx.report(diag.help("name a parameter whose nodes have the property `port`"));
        }
        param.when = param.when.take().map(|Expr(text)| scope.only_expr(text, &names));
    }
    params
}

node! {
    /// The order of tiers in one service. Tiers that it does not name come last.
    #[derive(Debug, Clone, Default)]
    pub struct TierNames in Scope {
        /// When the service starts.
        start: Vec<String> = prop("start", word_list(TIERS)).or_empty("none"),
        /// When its version changes.
        upgrade: Vec<String> = prop("upgrade", word_list(TIERS)).or_empty("as `start`"),
        /// When anything else changes.
        change: Vec<String> = prop("change", word_list(TIERS)).or_empty("as `start`"),
    }
}

const TIERS: &str = "tiers separated by commas";
