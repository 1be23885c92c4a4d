//! The section `versions`, from the names of the archives in `install/`.

use super::role::ImportedRole;
use crate::expr;
use crate::model::{Module, Processor, SourceKind, Version};
use serde_json::json;
use std::sync::Arc;

/// What is known about the versions of all modules, in their order.
pub(super) struct ImportedVersions<'m>(Vec<ModuleArchives<'m>>);

struct ModuleArchives<'m> {
    module: &'m Module,
    /// Its archives with their versions, the newest last.
    archives: Vec<(Version, String)>,
    /// The version to write if it has no archive.
    assumed: Option<&'m Version>,
}

impl ModuleArchives<'_> {
    fn version(&self) -> Option<&Version> {
        self.archives.last().map(|(version, _)| version).or(self.assumed)
    }

    fn note(&self) -> Option<String> {
        let name = &self.module.name.value;
        let missing = format!("install/ has no archive of {name} that its module knows");
        match (self.archives.as_slice(), self.assumed) {
            ([], Some(assumed)) => Some(format!("{missing}: replace {assumed} below by the version that runs")),
            ([], None) => self.module.artifact.is_some().then(|| format!("{missing}: write its version below")),
            ([(oldest, _), .., (newest, _)], _) if oldest != newest => {
                Some(format!("install/ has several versions of {name}: the newest was taken"))
            }
            _ => None,
        }
    }
}

impl<'m> ImportedVersions<'m> {
    pub(super) fn in_archives(archives: &[String], modules: &'m [Arc<Module>]) -> Self {
        let of_module = |module: &'m Arc<Module>| {
            let with_version = |archive: &String| Some((version_of_archive(module, archive)?, archive.clone()));
            let mut archives: Vec<(Version, String)> = archives.iter().filter_map(with_version).collect();
            archives.sort();
            ModuleArchives { module, archives, assumed: None }
        };
        Self(modules.iter().map(of_module).collect())
    }

    pub(super) fn of(&self, module: &Module) -> Option<&Version> {
        self.0.iter().find(|known| known.module.name.value == module.name.value)?.version()
    }

    /// Forgets the modules that no role has or requires.
    pub(super) fn keep_used(&mut self, roles: &[ImportedRole<'_>]) {
        let required = roles.iter().flat_map(|role| &role.module.requires).map(|need| &need.module.value);
        let used: Vec<_> = roles.iter().map(|role| &role.module.name.value).chain(required).collect();
        self.0.retain(|known| used.contains(&&known.module.name.value));
    }

    /// Gives each role without an archive the first tested version with which the file has the fewest mistakes.
    pub(super) fn assume_missing(&mut self, roles: &[ImportedRole<'_>], count_mistakes: impl Fn(&Self) -> usize) {
        let has_role = |module: &Module| roles.iter().any(|role| role.module.name.value == module.name.value);
        let is_missing = |known: &ModuleArchives<'_>| {
            known.archives.is_empty() && known.module.artifact.is_some() && has_role(known.module)
        };
        let missing: Vec<(usize, &'m Module)> = self
            .0
            .iter()
            .enumerate()
            .filter(|(_, known)| is_missing(known))
            .map(|(at, known)| (at, known.module))
            .collect();
        // A file can only be judged once it has all versions.
        for (index, module) in &missing {
            self.assume(*index, module.release.tested.first());
        }
        for (index, module) in missing.into_iter().filter(|(_, module)| module.release.tested.len() > 1) {
            let best = module.release.tested.iter().min_by_key(|version| {
                self.assume(index, Some(*version));
                count_mistakes(self)
            });
            self.assume(index, best);
        }
    }

    fn assume(&mut self, index: usize, version: Option<&'m Version>) {
        if let Some(known) = self.0.get_mut(index) {
            known.assumed = version;
        }
    }

    pub(super) fn lines(&self) -> String {
        let line = |known: &ModuleArchives<'_>| Some(format!("{} \"{}\"\n", known.module.name.value, known.version()?));
        self.0.iter().filter_map(line).collect()
    }

    /// The TODOs for versions that are not certain, and for archives that no module uses.
    pub(super) fn notes(&self, archives: &[String]) -> Vec<String> {
        let is_used =
            |archive: &String| self.0.iter().flat_map(|known| &known.archives).any(|(_, used)| used == archive);
        let unused = archives.iter().filter(|archive| !is_used(archive));
        let unused = unused.map(|archive| format!("install/{archive} belongs to no module that is used here"));
        self.0.iter().filter_map(ModuleArchives::note).chain(unused).collect()
    }
}

/// The version in the name of an archive, if it is one of the module's.
fn version_of_archive(module: &Module, archive: &str) -> Option<Version> {
    let sources = module.artifact.iter().flat_map(|artifact| &artifact.sources);
    let on_each_processor = sources.flat_map(|source| Processor::NAMES.map(|(_, processor)| (source, processor)));
    let versions = on_each_processor.filter_map(|(source, processor)| {
        let SourceKind::File { name } = &source.kind else { return None };
        let (before, after) = name.0.value.split_once("{{ version }}")?;
        let render = |part: &str| expr::render(part, &json!({ "processor": source.name_of(processor) })).ok();
        let theirs = archive.strip_prefix(&render(before)?)?.strip_suffix(&render(after)?)?;
        let mapped = source.version_map.iter().find(|(_, known)| *known == theirs);
        Version::parse(mapped.map_or(theirs, |(ours, _)| ours)).ok()
    });
    versions.max()
}
