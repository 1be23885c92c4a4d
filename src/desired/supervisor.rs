//! Renders the process supervisor of a host: the module in `cluster.supervisor`. Every host has it without a role. It
//! runs in the background, and reads the entries of the current generations. With systemd there is nothing to render.

use super::declaration::Declaration;
use super::draft::{prefix, remembered};
use super::render::{EscapedFile, Renderer};
use super::software::{ModuleSoftware, SoftwareUse};
use super::{HostRequirement, Supervisor, Supervisord, context, host_requirements, paths};
use crate::config::{params_of, template_params};
use crate::diag::{Code, Diag, Diagnostics, Span};
use crate::expr::{Context, Memo, SharedValue, Watched};

use crate::model::{
    Cluster, FileContent, FileSpec, HostName, HostSpec, Module, ModuleName, Name, Process, Processor, Role, RoleId,
    ServiceName, SupervisorKind, Value, Version,
};
use indexmap::IndexMap;
use serde_json::json;
use std::collections::BTreeMap;

/// Absolute paths of supervisord's files.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SupervisordPaths {
    /// Its configuration.
    pub config: String,
    /// Its control socket.
    pub socket: String,
    /// Its pid file.
    pub pidfile: String,
}

/// Renders the supervisors of all hosts. Their common parts are made once.
pub(super) struct Supervisors<'a> {
    declaration: Declaration<'a>,
    /// Roles of the supervisor's module, by host.
    roles: BTreeMap<&'a HostName, &'a Role>,
    /// By prefix and processor, and by host if the host has a role of the supervisor's module.
    commons: BTreeMap<(String, Processor, Option<&'a HostName>), Option<SupervisorCommon<'a>>>,
}

/// The common part of the supervisors of several hosts.
struct SupervisorCommon<'a> {
    module: &'a Module,
    context: Context,
    used: ModuleSoftware,
    version: Version,
    process: Memo<SupervisorProcess>,
    config: Memo<String>,
}

/// The rendered process of a supervisor.
#[derive(Clone)]
struct SupervisorProcess {
    /// The words that start it.
    command: Vec<String>,
    /// The words that control it.
    control: Vec<String>,
    /// The environment of both.
    env: BTreeMap<String, String>,
    /// The name of its configuration file.
    config_name: String,
    requirements: Vec<HostRequirement>,
}

impl<'a> Supervisors<'a> {
    pub(super) fn new(declaration: Declaration<'a>) -> Self {
        let cluster = declaration.cluster;
        let own = cluster.roles.iter().filter(|role| role.module.as_str() == cluster.supervisor.as_str());
        let mut roles = BTreeMap::new();
        for (role, host) in own.flat_map(|role| role.hosts.iter().map(move |host| (role, host))) {
            roles.entry(&host.value).or_insert(role);
        }
        Self { declaration, roles, commons: BTreeMap::new() }
    }

    /// The supervisor of a host, with its software and that of its required modules.
    pub(super) fn of(
        &mut self,
        host: &'a HostSpec,
        mistakes: &mut Diagnostics,
    ) -> Option<(Supervisor, Option<&ModuleSoftware>)> {
        let Declaration { cluster, modules, .. } = self.declaration;
        let name = ModuleName::new(cluster.supervisor.as_str()).ok();
        let Some(module) = name.as_ref().and_then(|name| modules.get(name)) else {
            let supervisor = &cluster.supervisor;
            let message = format!("there is no module `{supervisor}` to supervise the processes");
            mistakes.push(Diag::at(Code::Unresolved, supervisor.span, message).label("unknown"));
            return None;
        };
        if SupervisorKind::of_module(module.name.as_str()) == SupervisorKind::Systemd {
            return Some((Supervisor::Systemd, None));
        }
        let prefix = prefix(cluster, host);
        let role = self.roles.get(&host.name.value).copied();
        let key = (prefix.clone(), host.processor, role.map(|_| &host.name.value));
        let declaration = self.declaration;
        let common = self
            .commons
            .entry(key)
            .or_insert_with(|| SupervisorCommon::of(declaration, module, role, host, &prefix, mistakes));
        let common = common.as_mut()?;
        let supervisor = common.supervisor(cluster, host, &prefix, mistakes)?;
        Some((Supervisor::Supervisord(supervisor), Some(&common.used)))
    }
}

impl<'a> SupervisorCommon<'a> {
    fn of(
        declaration: Declaration<'_>,
        module: &'a Module,
        role: Option<&Role>,
        host: &HostSpec,
        prefix: &str,
        mistakes: &mut Diagnostics,
    ) -> Option<Self> {
        let cluster = declaration.cluster;
        let used = SoftwareUse { declaration, role, prefix, processor: host.processor }.of(module, mistakes)?;
        let conf = format!("{prefix}/conf/{}", module.name.value);
        let mut context = used.names.clone();
        context.insert("cluster".into(), json!({"name": cluster.name.as_str()}));
        context.insert("conf".into(), conf.as_str().into());
        let (log, run) = (format!("{prefix}/log"), format!("{prefix}/run"));
        context.insert("dirs".into(), json!({"data": run, "log": log, "run": run, "tmp": run, "conf": conf}));
        context.extend(template_params(&params(role, host, module)));
        Some(Self {
            module,
            context: Context::new(&context.into()),
            version: used.own.version.clone(),
            used,
            process: Memo::default(),
            config: Memo::default(),
        })
    }

    fn supervisor(
        &mut self,
        cluster: &Cluster,
        host: &HostSpec,
        prefix: &str,
        mistakes: &mut Diagnostics,
    ) -> Option<Supervisord> {
        let module = self.module;
        let watched = Watched::new([("host".to_owned(), SharedValue::new(&context::host(host, prefix)))]);
        let subject = format!("{} on {}", module.name.value, host.name.value);
        let mut renderer = Renderer::new(&watched.over(&self.context), None, subject, mistakes);
        let (Some(process), [file]) = (&module.process, module.files.as_slice()) else {
            let message = format!("the supervisor `{}` needs a process and exactly one file", module.name);
            renderer.report(Diag::at(Code::Missing, module.name.span, message));
            return None;
        };
        let process = remembered(&mut self.process, &watched, |_| {
            SupervisorProcess::render(cluster, module, process, file, &mut renderer)
        })?;
        let template = match &file.content {
            FileContent::Inline(template) => Some(template),
            FileContent::TemplateFile(name) => module.templates.get(name),
            FileContent::Given(_) | FileContent::ScheduledJobs => None,
        }?;
        let config = remembered(&mut self.config, &watched, |_| {
            let (path, role) = (process.config_name.as_str(), file.span);
            let escaped = file.escape.map(|escape| EscapedFile { escape, path, role });
            renderer.file(template, escaped).map(|rendered| rendered.text)
        })?;
        Some(Supervisord {
            command: process.command,
            control: process.control,
            requirements: process.requirements,
            version: self.version.clone(),
            env: process.env,
            config_path: format!("{prefix}/conf/{}/{}", module.name.value, process.config_name),
            config,
            socket: format!("{prefix}/run/{}.sock", module.name.value),
            pidfile: format!("{prefix}/run/{}.pid", module.name.value),
        })
    }
}

impl SupervisorProcess {
    fn render(
        cluster: &Cluster,
        module: &Module,
        process: &Process,
        file: &FileSpec,
        renderer: &mut Renderer<'_>,
    ) -> Option<Self> {
        let config_name = renderer.text(&file.path)?;
        if let Err(why) = paths::in_generation(&config_name) {
            let message = format!("a file can't be written to `{config_name}`: {why}");
            renderer.report(Diag::at(Code::RenderFailed, file.path.0.span, message));
            return None;
        }
        let (command, control) = (renderer.words(&process.command), renderer.words(&process.control));
        let env: Option<BTreeMap<String, String>> =
            process.env.iter().map(|(name, value)| Some((name.clone(), renderer.text(value)?))).collect();
        let (command, control, env) = (command?, control?, env?);
        let requirements = host_requirements::of_module(cluster, module, renderer)?;
        Some(Self { command, control, env, config_name, requirements })
    }
}

/// The supervisor's parameters: the defaults, unless a role of its module sets them.
fn params(role: Option<&Role>, host: &HostSpec, module: &Module) -> IndexMap<Name, Value> {
    let name = module.name.as_str();
    let implied = (RoleId::new(name), ServiceName::new(name));
    match (role, implied) {
        (Some(role), _) => params_of(role, Some(&host.name.value), module),
        (None, (Ok(id), Ok(service))) => {
            let implied = Role::new(id, module.name.clone(), service, Span::default());
            params_of(&implied, Some(&host.name.value), module)
        }
        (None, _) => IndexMap::new(),
    }
}

/// The paths of supervisord's files when its module has the usual name.
pub(super) fn usual_paths(prefix: &str) -> SupervisordPaths {
    let name = SupervisorKind::Supervisord.word();
    SupervisordPaths {
        config: format!("{prefix}/conf/{name}/{name}.conf"),
        socket: format!("{prefix}/run/{name}.sock"),
        pidfile: format!("{prefix}/run/{name}.pid"),
    }
}
