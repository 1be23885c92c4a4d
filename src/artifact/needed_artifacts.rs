//! Lists the artifacts that the cluster uses (every module at every version, with its plugins) and their sources.

use super::bundle::inner_path;
use super::recipe::{BadSource, Recipe, RecipeSubject};
use crate::diag::{Code, Diag, Span};
use crate::expr;
use crate::lock::{Lock, LockKey};
use crate::model::{
    Artifact, ArtifactSource, Cluster, HostSpec, Module, ModuleName, Processor, Requirement, Role, Version, is_name,
};
use indexmap::IndexMap;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Modules by name.
pub type ArtifactModules = IndexMap<ModuleName, Arc<Module>>;

/// An artifact that is in use.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct NeededArtifact {
    pub(super) key: LockKey,
    /// Its sources, in order.
    pub(super) recipes: Vec<Recipe>,
    /// Folder below the software folder; only for plugins.
    pub(super) into: String,
    /// The paths of its module's `part` nodes, sorted.
    pub(super) parts: Vec<String>,
    /// Whether a host that does not have the default processor gets it.
    pub(super) serves_other_processors: bool,
}

/// A mistake in the cluster file or a module: the sources of an artifact are not known.
#[derive(Debug, thiserror::Error)]
pub enum BadNeed {
    /// A version is not declared.
    #[error("{module} has no version; add `{module} \"…\"` to `versions`")]
    NoVersion {
        /// The module.
        module: String,
    },
    /// A module does not exist.
    #[error("there is no module {module}")]
    NoModule {
        /// The module.
        module: String,
    },
    /// No source applies.
    #[error("{what}: no source of its module is for this version")]
    NoSource {
        /// Software or plugin, with its version.
        what: String,
        /// The sources.
        span: Span,
    },
    /// A source can't be used.
    #[error("{what}: {why}")]
    Source {
        /// Software or plugin, with its version.
        what: String,
        /// What is wrong.
        why: BadSource,
        /// The source.
        span: Span,
    },
    /// A plugin can't be placed.
    #[error("{what}: {why}")]
    Plugin {
        /// The plugin with its version.
        what: String,
        /// What is wrong.
        why: String,
    },
}

impl BadNeed {
    /// The mistake with its place in the module's file, when it has one.
    pub fn diag(&self) -> Diag {
        match self {
            Self::NoVersion { .. } => Diag::nowhere(Code::Missing, self.to_string()),
            Self::NoModule { .. } | Self::Plugin { .. } => Diag::nowhere(Code::Unresolved, self.to_string()),
            Self::NoSource { span, .. } => Diag::at(Code::Unresolved, *span, self.to_string())
                .label("none of these applies")
                .help("add a source for this version to the module, or declare another version"),
            Self::Source { span, .. } => {
                Diag::at(Code::RenderFailed, *span, self.to_string()).label("this source can't be used")
            }
        }
    }
}

/// All artifacts in use, sorted by key; or all mistakes. Required software that may lie inside other software is among
/// them once `locked` says that it does not.
pub(super) fn needs(
    cluster: &Cluster,
    modules: &ArtifactModules,
    locked: &Lock,
) -> Result<Vec<NeededArtifact>, Vec<BadNeed>> {
    let mut search =
        Search { cluster, modules, locked, needed: BTreeMap::new(), bad: Vec::new(), done: BTreeSet::new() };
    for role in &cluster.roles {
        for processor in processors(role.hosts.iter().filter_map(|name| cluster.hosts.get(&name.value))) {
            search.module(&role.module.value, SoftwareUser { role: Some(role), processor }, 0);
        }
    }
    match ModuleName::new(cluster.supervisor.as_str()) {
        Ok(module) => {
            for processor in processors(cluster.hosts.values()) {
                search.module(&module, SoftwareUser { role: None, processor }, 0);
            }
        }
        Err(_) => search.bad(BadNeed::NoModule { module: cluster.supervisor.to_string() }),
    }
    if search.bad.is_empty() { Ok(search.needed.into_values().collect()) } else { Err(search.bad) }
}

/// The processors of these hosts; the default one if there is no host.
fn processors<'a>(hosts: impl Iterator<Item = &'a HostSpec>) -> BTreeSet<Processor> {
    let processors: BTreeSet<Processor> = hosts.map(|host| host.processor).collect();
    if processors.is_empty() { [Processor::default()].into() } else { processors }
}

/// Deepest chain of required modules. Another stage reports circles; here the limit only ends them.
const MAX_DEPTH: u32 = 32;

/// The instances of a role that have one processor. The supervisor has no role.
#[derive(Clone, Copy)]
struct SoftwareUser<'a> {
    role: Option<&'a Role>,
    processor: Processor,
}

struct Search<'a> {
    cluster: &'a Cluster,
    modules: &'a ArtifactModules,
    locked: &'a Lock,
    needed: BTreeMap<LockKey, NeededArtifact>,
    bad: Vec<BadNeed>,
    done: BTreeSet<LockKey>,
}

impl Search<'_> {
    fn module(&mut self, name: &ModuleName, user: SoftwareUser<'_>, depth: u32) {
        let Some(module) = self.modules.get(name).map(Arc::clone) else {
            return self.bad(BadNeed::NoModule { module: name.to_string() });
        };
        let spec = self.cluster.versions.get(name);
        let version = user.role.and_then(|role| role.versions.get(name)).or(spec.map(|spec| &spec.version));
        let key = version.map(|version| LockKey::new(name.clone(), None, version.value.clone()).on(user.processor));
        match (&module.artifact, &key) {
            (Some(_), None) => self.bad(BadNeed::NoVersion { module: name.to_string() }),
            (Some(artifact), Some(key)) if self.done.insert(key.clone()) => {
                self.software(key, artifact);
                for (plugin, plugged) in spec.into_iter().flat_map(|spec| &spec.plugins) {
                    self.plugin(&module, key, plugin, &plugged.value);
                }
            }
            _ => {}
        }
        for required in module.required_by(user.role.filter(|_| depth == 0)).filter(|_| depth < MAX_DEPTH) {
            if depth > 0 || !self.may_be_bundled(required, key.as_ref(), user.role) {
                self.module(&required.module.value, user, depth + 1);
            }
        }
    }

    /// Whether a role takes required software from its own, or may do so when that is locked.
    fn may_be_bundled(&self, required: &Requirement, own: Option<&LockKey>, role: Option<&Role>) -> bool {
        let Some(path) = role.and_then(|role| required.bundled_for(self.cluster, role)) else { return false };
        own.and_then(|key| self.locked.entry(key)).is_none_or(|locked| locked.has_part(path) == Some(true))
    }

    fn software(&mut self, key: &LockKey, artifact: &Artifact) {
        let subject = RecipeSubject { version: &key.version, plugin: None, processor: key.processor };
        let Some(need) = self.need(key.clone(), &artifact.sources, subject, artifact.span) else { return };
        let parts: BTreeSet<String> = artifact.parts.iter().map(|part| part.path.clone()).collect();
        self.add(NeededArtifact { parts: parts.into_iter().collect(), ..need });
    }

    fn plugin(&mut self, module: &Module, software: &LockKey, plugin: &str, plugged: &Version) {
        let key = LockKey { plugin: Some(plugin.to_owned()), version: plugged.clone(), ..software.clone() };
        let what = key.to_string();
        let Some(plugins) = &module.plugins else {
            return self.bad(BadNeed::Plugin { what, why: format!("the module {} takes no plugins", key.module) });
        };
        if !is_name(plugin) {
            return self.bad(BadNeed::Plugin { what, why: "this is not a valid name".to_owned() });
        }
        let version = &software.version;
        let context = json!({
            "version": version.as_str(),
            "plugin": { "name": plugin, "version": plugged.as_str() },
        });
        let into = expr::render(&plugins.into.0.value, &context)
            .map_err(|why| why.to_string())
            .and_then(|into| inner_path(&into).map_err(|why| format!("its place {into:?} {why}")));
        match into {
            Err(why) => self.bad(BadNeed::Plugin { what, why }),
            Ok(into) => {
                let subject = RecipeSubject { version, plugin: Some((plugin, plugged)), processor: key.processor };
                if let Some(need) = self.need(key, &plugins.sources, subject, plugins.into.0.span) {
                    self.add(NeededArtifact { into, ..need });
                }
            }
        }
    }

    /// An artifact with its recipes. It gets the key of the default processor if that has the same ones.
    fn need(
        &mut self,
        key: LockKey,
        sources: &[ArtifactSource],
        subject: RecipeSubject<'_>,
        span: Span,
    ) -> Option<NeededArtifact> {
        let what = key.to_string();
        let (mut recipes, mut is_usable) = (Vec::new(), true);
        for source in sources {
            match Recipe::of(source, subject) {
                Ok(recipe) => recipes.extend(recipe),
                Err(why) => {
                    self.bad(BadNeed::Source { what: what.clone(), why, span: source.span });
                    is_usable = false;
                }
            }
        }
        if is_usable && recipes.is_empty() {
            self.bad(BadNeed::NoSource { what, span });
            return None;
        }
        let serves_other_processors = !key.processor.is_default();
        let by_default = RecipeSubject { processor: Processor::default(), ..subject };
        let default_recipes = sources.iter().filter_map(|source| Recipe::of(source, by_default).ok().flatten());
        let key = if default_recipes.eq(recipes.iter().cloned()) { key.on(Processor::default()) } else { key };
        is_usable.then(|| NeededArtifact {
            key,
            recipes,
            into: String::new(),
            parts: Vec::new(),
            serves_other_processors,
        })
    }

    fn add(&mut self, need: NeededArtifact) {
        match self.needed.get_mut(&need.key) {
            None => _ = self.needed.insert(need.key.clone(), need),
            Some(known) if known.recipes == need.recipes && known.into == need.into => {
                known.serves_other_processors |= need.serves_other_processors;
            }
            Some(_) => self.bad(BadNeed::Plugin {
                what: need.key.to_string(),
                why: "two versions of the software use it, with different sources".to_owned(),
            }),
        }
    }

    /// Many roles may have the same mistake.
    fn bad(&mut self, bad: BadNeed) {
        if self.bad.iter().all(|known| known.to_string() != bad.to_string()) {
            self.bad.push(bad);
        }
    }
}
