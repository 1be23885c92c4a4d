//! The software of an instance. The name of a software folder has a hash of its content.

use super::declaration::Declaration;
use super::{IncompleteSoftware, context, with_parts_of_plugins};
use crate::config::version_of;
use crate::diag::{Code, Diag, Diagnostics, Span, Spanned};
use crate::lock::{LockKey, Locked};
use crate::model::{Bundle, Contents, Digest, Module, ModuleName, Processor, Requirement, Role, Version};
use indexmap::IndexMap;
use serde_json::{Map, Value as Json, json};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Assembled software: an immutable folder below `{prefix}/software`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Software {
    /// The folder's name, `NAME-VERSION-HASH12`. The hash covers all parts.
    pub folder: String,
    /// The module it belongs to.
    pub module: ModuleName,
    /// Its version.
    pub version: Version,
    /// Its bundles, in order. Empty if the software is already on the host (`system`).
    pub parts: Vec<Bundle>,
    /// What its own bundle holds, and the parts that its plugins give it; `None` if the lock does not say.
    pub contents: Option<Contents>,
    /// What it lacks of its vendor's release.
    pub incomplete: Option<IncompleteSoftware>,
}

/// A module's software on a host.
#[derive(Debug, Clone)]
pub(super) struct Used {
    /// `None` for a module without an artifact, and for software that lies inside other software.
    pub(super) software: Option<Arc<Software>>,
    /// Its version.
    pub(super) version: Version,
    /// Absolute path of its folder, or its program if it is already on the host.
    pub(super) home: String,
    /// Its source in `cluster.lock`; empty without software of its own.
    pub(super) source: String,
    /// Its plugins.
    pub(super) plugins: IndexMap<String, Version>,
}

impl Used {
    fn without_software(version: Version, home: String) -> Self {
        Self { software: None, version, home, source: String::new(), plugins: IndexMap::new() }
    }

    /// The parts that the software is known to have, or known to lack.
    fn parts(&self, is_there: bool) -> Vec<&str> {
        let contents = self.software.iter().filter_map(|software| software.contents.as_ref());
        let parts = contents.flat_map(|contents| &contents.parts);
        parts.filter(|(_, found)| **found == is_there).map(|(path, _)| path.as_str()).collect()
    }
}

/// A module's own software and that of the modules that it requires.
#[derive(Debug, Clone)]
pub(super) struct ModuleSoftware {
    pub(super) own: Used,
    pub(super) required: BTreeMap<ModuleName, Used>,
    /// The names in templates that describe it.
    pub(super) names: Map<String, Json>,
}

impl ModuleSoftware {
    /// The folders that it needs on a host, its own first.
    pub(super) fn all(&self) -> impl Iterator<Item = &Arc<Software>> {
        [&self.own].into_iter().chain(self.required.values()).filter_map(|used| used.software.as_ref())
    }
}

/// Where software is used.
#[derive(Clone, Copy)]
pub(super) struct SoftwareUse<'a> {
    pub(super) declaration: Declaration<'a>,
    /// The supervisor may have no role.
    pub(super) role: Option<&'a Role>,
    pub(super) prefix: &'a str,
    pub(super) processor: Processor,
}

impl SoftwareUse<'_> {
    /// All software of a module; `None` after a mistake.
    pub(super) fn of(self, module: &Module, mistakes: &mut Diagnostics) -> Option<ModuleSoftware> {
        let mut used = |module: &Module| self.used(module).map_err(|diag| mistakes.push(*diag)).ok();
        let own = used(module);
        let mut required = BTreeMap::new();
        let mut names = Map::new();
        for need in module.required_by(self.role) {
            let bundled = own.as_ref().and_then(|own| self.bundled(need, own));
            let is_bundled = bundled.is_some();
            let name = &need.module.value;
            let Some(other) = bundled.or_else(|| used(self.declaration.modules.get(name)?)) else { continue };
            let mut about = json!({"home": other.home, "version": other.version.as_str()});
            if need.bundled.is_some() {
                about["bundled"] = is_bundled.into();
            }
            names.insert(context::snake(name.as_str()), about);
            required.insert(name.clone(), other);
        }
        let own = own.filter(|_| required.len() == module.required_by(self.role).count())?;
        names.insert("version".into(), own.version.as_str().into());
        names.insert("software".into(), own.home.as_str().into());
        if module.has_parts() {
            names.insert("contains".into(), own.parts(true).into());
            names.insert("lacks".into(), own.parts(false).into());
        }
        Some(ModuleSoftware { own, required, names })
    }

    /// The required software inside the module's own, if that has it and the file declares no other.
    fn bundled(self, need: &Requirement, own: &Used) -> Option<Used> {
        let (cluster, role) = (self.declaration.cluster, self.role?);
        let path = need.bundled_for(cluster, role).filter(|path| own.parts(true).contains(path))?;
        let version = version_of(cluster, role, &need.module.value)?.clone();
        Some(Used::without_software(version, format!("{}/{path}", own.home)))
    }

    fn used(self, module: &Module) -> Result<Used, Box<Diag>> {
        let Declaration { cluster, lock, .. } = self.declaration;
        let name = &module.name.value;
        let version = self.version(module)?;
        if module.artifact.is_none() {
            return Ok(Used::without_software(version.value, String::new()));
        }
        let declared_plugins = cluster.versions.get(name).into_iter().flat_map(|spec| &spec.plugins);
        let declared_plugins: BTreeMap<&String, &Spanned<Version>> = declared_plugins.collect();
        let entry = |plugin: Option<&String>, version: &Spanned<Version>| -> Result<&Locked, Box<Diag>> {
            let key = LockKey::new(name.clone(), plugin.cloned(), version.value.clone()).on(self.processor);
            lock.entry(&key).ok_or_else(|| Box::new(not_locked(&key, version.span)))
        };
        let locked = entry(None, &version)?;
        let mut parts: Vec<Bundle> = locked.bundle.iter().cloned().collect();
        for (plugin, version) in declared_plugins {
            let bundle = entry(Some(plugin), version)?.bundle.clone();
            if bundle.as_ref().is_some_and(|bundle| is_own_part(module, locked, &bundle.into)) {
                let diag =
                    Diag::at(Code::Duplicate, version.span, format!("this build of `{name}` has `{plugin}` itself"));
                return Err(Box::new(diag.label("it would be there twice").help("remove this plugin")));
            }
            parts.extend(bundle);
        }

        let digests = parts.iter().flat_map(|part| [part.bundle.to_string(), part.into.clone()]);
        let content: Vec<String> = digests.chain(locked.system.clone()).collect();
        let hash = Digest::of_parts(content.iter().map(String::as_bytes));
        let version = version.value;
        let folder = format!("{name}-{version}-{}", hash.short());
        let home = locked.system.clone().unwrap_or_else(|| format!("{}/software/{folder}", self.prefix));
        let completed = with_parts_of_plugins(module, locked, &parts);
        let software = Software {
            folder,
            module: name.clone(),
            version: version.clone(),
            parts,
            incomplete: IncompleteSoftware::of(module, &version, &completed),
            contents: completed.contents,
        };
        let plugins = cluster.versions.get(name).into_iter().flat_map(|spec| &spec.plugins);
        let plugins = plugins.map(|(name, version)| (name.clone(), version.value.clone())).collect();
        Ok(Used { software: Some(Arc::new(software)), version, home, source: locked.source.clone(), plugins })
    }

    /// The version of a module's software; 0 for a module that has no software and no version.
    fn version(self, module: &Module) -> Result<Spanned<Version>, Box<Diag>> {
        let (cluster, name) = (self.declaration.cluster, &module.name.value);
        let own = self.role.and_then(|role| role.versions.get(name));
        match (own.or(cluster.versions.get(name).map(|spec| &spec.version)), Version::parse("0")) {
            (Some(version), _) => Ok(version.clone()),
            (None, Ok(none)) if module.artifact.is_none() => Ok(Spanned::new(none, module.name.span)),
            _ => {
                let place = self.role.map_or(cluster.supervisor.span, |role| role.module.span);
                let diag = Diag::at(Code::Missing, place, format!("`{name}` has no version")).label("needs it");
                Err(Box::new(diag.help(format!("add a line to `versions`: {name} \"…\""))))
            }
        }
    }
}

/// Whether the software has a part at this path that other builds get from a plugin.
fn is_own_part(module: &Module, locked: &Locked, path: &str) -> bool {
    let mut parts = module.artifact.iter().flat_map(|artifact| &artifact.parts);
    locked.has_part(path) == Some(true) && parts.any(|part| part.gives.is_some() && part.path == path)
}

fn not_locked(key: &LockKey, span: Span) -> Diag {
    let what = match &key.plugin {
        Some(plugin) => format!("the plugin `{plugin}` {} of `{}`", key.version, key.module),
        None => format!("`{}` {}", key.module, key.version),
    };
    let processor = if key.processor.is_default() { String::new() } else { format!(" for {}", key.processor) };
    Diag::at(Code::NotLocked, span, format!("{what}{processor} is not in `cluster.lock`"))
        .label("not locked")
        .help("run `esplan lock`, which fetches it and records its digest")
}
