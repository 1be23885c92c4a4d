//! Renders a service in a phase of a change: like the declared one, with other values of some parameters. These
//! values depend on what runs, so this happens after the hosts were observed.
//!
//! A generation of a phase has an additional file. Its *name* has the phase and the first version, so that every later
//! run knows how far the change has come.

use super::declaration::{Declaration, DeclaredModules};
use super::{
    About, DesiredFile, EarlierTrusts, Inputs, Instance, context, files, generations, platform, replaced_params,
};
use crate::config::{duration, size};
use crate::diag::{Diagnostics, Span, Spanned};
use crate::expr::Context;
use crate::lock::Lock;
use crate::model::{
    Cluster, Digest, InstanceId, LiveSetting, Module, Name, OnChange, ParamType, Phase, Phases, SafetyRule, Secret,
    ServiceName, Template, Value, Version,
};
use indexmap::IndexMap;
use serde_json::json;
use std::collections::BTreeMap;
use std::fmt;

/// The prefix of the additional file's name.
const FILE: &str = "phase-";

/// A phase of a change.
#[derive(Debug, Clone)]
pub struct UpgradePhase<'a> {
    /// The phase.
    pub phase: &'a Phase,
    /// The lowest running version.
    pub from: Version,
    /// The declared version.
    pub to: Version,
}

/// What the current generation of an instance was declared with, as its host tells.
#[derive(Debug, Clone)]
pub struct RanWith {
    version: String,
    names: serde_json::Map<String, serde_json::Value>,
}

impl From<About> for RanWith {
    fn from(about: About) -> Self {
        Self { version: about.version, names: about.names }
    }
}

impl<'a> UpgradePhase<'a> {
    /// Whether the change is one of settings alone.
    pub fn keeps_version(&self) -> bool {
        self.from == self.to
    }

    /// The rules that must hold before the phase begins, in the context of an instance. A rule whose condition can't be
    /// evaluated applies.
    pub fn rules<'r>(&self, context: &'r Context) -> impl Iterator<Item = &'a SafetyRule> + use<'a, 'r> {
        let context = context.with(&json!({ "from": self.from.as_str(), "to": self.to.as_str() }));
        let applies =
            move |rule: &&SafetyRule| rule.when.as_ref().is_none_or(|when| context.eval_bool(&when.0).unwrap_or(true));
        self.phase.before.iter().filter(applies)
    }
}

/// Renders a service in a phase of a change.
pub trait PhaseRenderer: fmt::Debug + Send + Sync {
    /// The service's instances after a phase that is not the last one. `contexts` are for its `replace`. `earlier` has
    /// what services accept while a CA is replaced.
    ///
    /// # Errors
    /// Why it can't be rendered.
    fn render(
        &self,
        service: &ServiceName,
        between: &UpgradePhase<'_>,
        contexts: &BTreeMap<InstanceId, Context>,
        earlier: Option<&EarlierTrusts>,
    ) -> Result<BTreeMap<InstanceId, Instance>, String>;

    /// All instances, while some services and their clients also accept earlier CAs and subjects.
    fn render_with_trust(&self, earlier: &EarlierTrusts) -> Result<BTreeMap<InstanceId, Instance>, String>;
}

/// The name of a phase's file. A version of earlier software has `_` in place of the blank.
fn file_of(phase: &Name, from: &Version) -> String {
    format!("{FILE}{phase}-{}", from.as_str().replace(' ', "_"))
}

/// The number of the phase in a file name, and the version at which the change began.
pub fn phase_of_file(path: &str, phases: &Phases) -> Option<(usize, Version)> {
    let rest = path.strip_prefix(FILE)?;
    phases.list.iter().enumerate().find_map(|(number, phase)| {
        let version = rest.strip_prefix(phase.name.as_str())?.strip_prefix('-')?;
        let version = Version::parse(version).or_else(|_| Version::parse_named(&version.replacen('_', " ", 1)));
        Some((number, version.ok()?))
    })
}

/// Whether a file only says which phase of a change a generation belongs to.
pub fn marks_phase(module: &Module, path: &str) -> bool {
    module.phases.iter().any(|phases| phase_of_file(path, phases).is_some())
}

impl Instance {
    /// Its context with `from`, `to` and `ran_with`.
    pub fn in_change_from(&self, earlier: &RanWith) -> Context {
        self.context.with(&json!({ "from": earlier.version, "to": self.version.as_str(), "ran_with": earlier.names }))
    }

    /// The context of its `outage` rules. `written` has the digests of the files that the earlier generation was written with:
    /// an edit on the host, or a new file, is no change.
    pub fn in_outage_rules(&self, earlier: &RanWith, written: &BTreeMap<String, Digest>) -> Context {
        let is_changed = |file: &&DesiredFile| written.get(file.path()).is_some_and(|digest| *digest != file.sha256);
        let changed_files: Vec<&str> = self.files.iter().filter(is_changed).map(DesiredFile::path).collect();
        self.in_change_from(earlier).with(&json!({ "changed_files": changed_files }))
    }

    /// The instance with the additional file of a phase.
    #[must_use]
    pub fn in_phase(mut self, phase: &Name, from: &Version) -> Self {
        let text = format!("A change from {from} has come to its phase \"{phase}\" here.\n");
        let mark = files::fixed(&file_of(phase, from), text, 0o644);
        let mut all = self.files.to_vec();
        all.push(DesiredFile { on_change: OnChange::Nothing, ..mark });
        all.sort_by(|a, b| a.place.cmp(&b.place));
        self.files = all.into();
        // The restart generation stays the same: no process reads this file.
        self.content_generation = generations::content_generation(&self.files, &self.software, &self.disks);
        self
    }

    /// Whether these parameters change without a restart.
    pub fn takes(&self, live: &LiveSetting) -> bool {
        context::is_live(live, &self.context)
    }
}

/// Everything that a platform is rendered from.
#[derive(Debug)]
pub(super) struct RenderSource {
    pub(super) cluster: Cluster,
    pub(super) modules: DeclaredModules,
    pub(super) lock: Lock,
    pub(super) secrets: IndexMap<String, Secret>,
    pub(super) inputs: Inputs,
}

impl PhaseRenderer for RenderSource {
    fn render(
        &self,
        service: &ServiceName,
        between: &UpgradePhase<'_>,
        contexts: &BTreeMap<InstanceId, Context>,
        earlier: Option<&EarlierTrusts>,
    ) -> Result<BTreeMap<InstanceId, Instance>, String> {
        let names = json!({ "from": between.from.as_str(), "to": between.to.as_str() });
        let mut cluster = self.cluster.clone();
        for role in cluster.roles.iter_mut().filter(|role| role.service == *service) {
            let Some(module) = self.modules.get(&role.module.value) else { continue };
            for (name, template) in &between.phase.set {
                // The operator's own value wins.
                let is_set =
                    role.params.contains_key(name) || role.overrides.values().any(|own| own.contains_key(name));
                if is_set {
                    continue;
                }
                if let Some(value) = value(module, name, template, &names)? {
                    role.params.insert(name.clone(), Spanned::new(value, Span::default()));
                }
            }
            replaced_params::replace(role, module, between.phase, contexts)?;
        }
        let mut mistakes = Diagnostics::new();
        let declaration =
            Declaration { cluster: &cluster, modules: &self.modules, lock: &self.lock, earlier_trusts: earlier };
        let platform = platform::render(declaration, &self.secrets, self.inputs.clone(), &mut mistakes);
        if let Some(first) = mistakes.iter().next() {
            return Err(format!(
                "the phase `{}` of {service} can't be rendered: {}",
                between.phase.name, first.message
            ));
        }
        let instances = platform.declared.into_iter().filter(|(_, instance)| instance.service == *service);
        Ok(instances.map(|(id, instance)| (id, instance.in_phase(&between.phase.name, &between.from))).collect())
    }

    fn render_with_trust(&self, earlier: &EarlierTrusts) -> Result<BTreeMap<InstanceId, Instance>, String> {
        let Self { cluster, modules, lock, secrets, inputs } = self;
        let mut mistakes = Diagnostics::new();
        let declaration = Declaration { cluster, modules, lock, earlier_trusts: Some(earlier) };
        let platform = platform::render(declaration, secrets, inputs.clone(), &mut mistakes);
        let first_mistake = mistakes.iter().next().map(|first| first.message.clone());
        first_mistake.map_or(Ok(platform.declared), Err)
    }
}

/// The value of a parameter in a phase; `None` when its template gives an empty text.
fn value(
    module: &Module,
    name: &Name,
    template: &Template,
    names: &serde_json::Value,
) -> Result<Option<Value>, String> {
    let wrong = |why: &dyn fmt::Display| format!("`{name}` in a phase of {}: {why}", module.name.value);
    let text = Context::new(names).render(&template.0.value).map_err(|error| wrong(&error))?;
    if text.is_empty() {
        return Ok(None);
    }
    let kind = module.params.get(name).map(|param| &param.kind);
    let value = match kind {
        Some(ParamType::Int { .. } | ParamType::Port) => text.parse().ok().map(Value::Int),
        Some(ParamType::Bool) => text.parse().ok().map(Value::Bool),
        Some(ParamType::Size { .. }) => size(&text).map(Value::Size),
        Some(ParamType::Duration) => duration(&text).map(Value::Duration),
        Some(ParamType::Version) => Version::parse(&text).ok().map(|_| Value::Text(text.clone())),
        _ => Some(Value::Text(text.clone())),
    };
    value.map(Some).ok_or_else(|| wrong(&format!("`{text}` does not have the parameter's type")))
}
