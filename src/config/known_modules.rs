//! Modules that are read once for many cluster files.

use super::cluster::reading::{Loaded, Reach, read_cluster};
use super::module::library::{KnownModule, Library};
use super::module::search_path::ModuleSearchPath;
use super::read::Cx;
use super::{Files, ModuleWithFiles, load_module_files};
use crate::diag::{Diag, Diagnostics, Sources};
use crate::primitives::ModuleName;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The modules of some folders, for a program that loads many cluster files with them. Reading modules takes longer than
/// everything else about a small platform.
#[derive(Debug, Clone)]
pub struct KnownModules {
    folders: ModuleSearchPath,
    modules: BTreeMap<ModuleName, KnownModule>,
    /// Their texts, to which the places in them refer.
    sources: Sources,
}

impl KnownModules {
    /// Reads no module yet.
    pub fn new(modules: impl Into<ModuleSearchPath>) -> Self {
        Self { folders: modules.into(), modules: BTreeMap::new(), sources: Sources::new() }
    }

    /// Reads all modules.
    pub fn read(files: &dyn Files, modules: impl Into<ModuleSearchPath>) -> Self {
        let mut known = Self::new(modules);
        let (folders, _) = known.folders.modules(files);
        known.add(files, folders.keys().map(String::as_str));
        known
    }

    /// Reads these modules and what they require, unless they are known. Those with mistakes are read again with each
    /// cluster file that uses them, which reports them.
    pub fn add<'n>(&mut self, files: &dyn Files, names: impl IntoIterator<Item = &'n str>) {
        let names = names.into_iter().filter_map(|name| ModuleName::new(name).ok());
        let unknown: Vec<ModuleName> = names.filter(|name| !self.modules.contains_key(name)).collect();
        if unknown.is_empty() {
            return;
        }
        let cx = Cx::default();
        let mut library = Library::open(files, &self.folders, &cx).with_known(&self.modules);
        for name in &unknown {
            library.need(name, &cx, &mut self.sources);
        }
        let sound = library.read.iter().filter(|(name, _)| !library.broken.contains(name));
        let with_files = sound.filter_map(|(name, module)| {
            let files = library.files_of(std::slice::from_ref(name));
            Some((name.clone(), KnownModule { module: module.clone()?, files }))
        });
        let read: Vec<_> = with_files.collect();
        self.modules.extend(read);
    }

    /// The texts to which the places in the modules refer.
    pub const fn sources(&self) -> &Sources {
        &self.sources
    }

    /// The number of files of a module; 0 if it is not known.
    pub fn file_count(&self, name: &str) -> usize {
        ModuleName::new(name).ok().and_then(|name| self.modules.get(&name)).map_or(0, |known| known.files.len())
    }

    /// One of the modules.
    ///
    /// # Errors
    /// Its mistakes with their texts, or that there is no such module.
    pub fn module(&self, files: &dyn Files, name: &str) -> Result<ModuleWithFiles, Vec<Diag>> {
        if let Some(KnownModule { module, files }) =
            ModuleName::new(name).ok().and_then(|name| self.modules.get(&name)).cloned()
        {
            return Ok(ModuleWithFiles { module, files });
        }
        let mut sources = Sources::new();
        let (found, mistakes) = load_module_files(files, name, self.folders.clone(), &mut sources);
        found.ok_or_else(|| mistakes.into_reports(&sources))
    }

    /// Like [`super::load`]. Also returns the texts to which the result refers.
    pub fn load(&self, files: &dyn Files, path: &str) -> (Option<Loaded>, Diagnostics, Sources) {
        let (cx, mut sources) = (Cx::default(), self.sources.clone());
        let library = Library::open(files, &self.folders, &cx).with_known(&self.modules);
        let loaded = read_cluster(files, path, library, &mut sources, Reach::InUse, &cx);
        let diagnostics = cx.into_diagnostics();
        (loaded.filter(|_| diagnostics.is_empty()), diagnostics, sources)
    }

    /// Like [`Self::load`]. The modules of a file without mistakes are known afterwards.
    pub fn load_and_keep(&mut self, files: &dyn Files, path: &str) -> (Option<Loaded>, Diagnostics, Sources) {
        let (loaded, diagnostics, sources) = self.load(files, path);
        let is_new = |name: &ModuleName| !self.modules.contains_key(name);
        if let Some(loaded) = loaded.as_ref().filter(|loaded| loaded.modules.keys().any(is_new)) {
            for (name, module) in &loaded.modules {
                let files = loaded.module_files.iter().filter(|file| file.module == *name).cloned().collect();
                self.modules.insert(name.clone(), KnownModule { module: Arc::clone(module), files });
            }
            self.sources = sources.clone();
        }
        (loaded, diagnostics, sources)
    }
}
