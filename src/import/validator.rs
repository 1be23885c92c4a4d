//! Reads a `cluster.kdl` that is not written yet, as `esplan validate` would.

use crate::config::{Files, KnownModules, Loaded};
use crate::desired::{self, Instance, Logins, ModuleObjection, Platform};
use crate::diag::{Diag, Sources, Span};
use crate::lock::made_up_lock;
use crate::model::{Digest, ModuleName, Name, Secret};
use crate::plan;
use indexmap::IndexMap;

/// The surroundings of a `cluster.kdl`.
#[derive(Clone, Copy)]
pub struct Validator<'v> {
    /// All modules.
    pub modules: &'v KnownModules,
    /// The files that it may name.
    pub files: &'v dyn Files,
    /// Its path.
    pub path: &'v str,
}

/// A reason for `esplan validate` to refuse a text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Invalid {
    /// The message with its help.
    pub(super) why: String,
    /// Its place in the text.
    pub(super) offset: Option<usize>,
    /// The module whose roles are refused, if the place is in no role.
    pub(super) module: Option<ModuleName>,
    /// The parameter that it is about, if the role can do without it.
    pub(super) optional: Option<Name>,
}

impl Validator<'_> {
    /// Every reason to refuse the text that shows without hosts.
    pub(super) fn mistakes(&self, text: &str) -> Vec<Invalid> {
        let (loaded, mistakes, sources) = self.modules.load(&TextAtPath { validator: self, text }, self.path);
        let invalid = |diag: &Diag| self.invalid(diag, &sources);
        let Some(loaded) = loaded else { return mistakes.iter().map(invalid).collect() };
        let mut all = Vec::new();
        for conflict in &loaded.declared.conflicts {
            all.push(Invalid { module: conflict.between.first().cloned(), ..invalid(&conflict.diag) });
        }
        let lock = made_up_lock(&loaded.cluster);
        let (platform, mistakes) = desired::expand(&loaded, &lock, Digest::of(b""), &without_values(&loaded));
        all.extend(mistakes.iter().map(invalid));
        let objections = platform.iter().flat_map(|platform| &platform.objections);
        for (objection, places) in objections.filter(|(one, _)| !one.is_warning && one.login == Logins::Any) {
            let why = with_help(&objection.message, objection.help.as_deref());
            let optional = platform.as_ref().and_then(|platform| optional_param(platform, objection));
            let at = |span: &Span| Invalid {
                why: why.clone(),
                offset: self.offset(*span, &sources),
                module: None,
                optional: optional.clone(),
            };
            all.extend(places.values().map(at));
        }
        for service in platform.iter().flat_map(|platform| platform.services.values()) {
            let Some(refusal) = plan::declared_twice(service) else { continue };
            let why = with_help(&refusal.message, Some(&refusal.help));
            all.push(Invalid { why, offset: None, module: Some(service.module.name.value.clone()), optional: None });
        }
        all
    }

    /// The declaration, and its instances as they would be if their modules refused nothing. `None` if it can't be read.
    pub(super) fn instances(&self, text: &str) -> Option<(Loaded, Vec<Instance>)> {
        let loaded = self.modules.load(&TextAtPath { validator: self, text }, self.path).0?;
        let instances = desired::without_refusals(&loaded, &made_up_lock(&loaded.cluster), &without_values(&loaded));
        Some((loaded, instances))
    }

    fn invalid(&self, diag: &Diag, sources: &Sources) -> Invalid {
        let mut spans = [diag].into_iter().chain(&diag.related).filter_map(|place| place.span);
        let offset = spans.find_map(|span| self.offset(span, sources));
        Invalid { why: with_help(&diag.message, diag.help.as_deref()), offset, module: None, optional: None }
    }

    fn offset(&self, span: Span, sources: &Sources) -> Option<usize> {
        (sources.name(span.source) == self.path).then_some(span.start)
    }
}

/// The parameter in `optional` of a module's `import` that has the name of the objection's rule.
fn optional_param(platform: &Platform, objection: &ModuleObjection) -> Option<Name> {
    let (module, rule) = objection.name.as_str().split_once('.')?;
    let service = platform.services.values().find(|service| service.module.name.as_str() == module)?;
    service.module.import.as_ref()?.optional.iter().find(|param| param.as_str() == rule).cloned()
}

fn with_help(message: &str, help: Option<&str>) -> String {
    help.map_or_else(|| message.to_owned(), |help| format!("{message}: {help}"))
}

fn without_values(loaded: &Loaded) -> IndexMap<String, Secret> {
    let unknown = |name: &String| (name.clone(), Secret::unknown(Digest::of(name.as_bytes())));
    loaded.cluster.secrets.keys().map(unknown).collect()
}

/// The validator's files, with the text at its path.
struct TextAtPath<'t> {
    validator: &'t Validator<'t>,
    text: &'t str,
}

impl Files for TextAtPath<'_> {
    fn read(&self, path: &str, limit: u64) -> Result<Vec<u8>, String> {
        if path == self.validator.path { Ok(self.text.into()) } else { self.validator.files.read(path, limit) }
    }

    fn list(&self, folder: &str) -> Result<Vec<String>, String> {
        self.validator.files.list(folder)
    }
}
