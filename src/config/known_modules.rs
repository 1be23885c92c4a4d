//! Modules that are read once for many cluster files.

use super::cluster::reading::{Loaded, Reach, read_cluster};
use super::module::library::{KnownModule, Library};
use super::module::search_path::ModuleSearchPath;
use super::read::Cx;
use super::{Files, ModuleWithFiles, load_module_files};
use crate::diag::{Diag, Diagnostics, Sources};
use crate::primitives::ModuleName;
use std::collections::BTreeMap;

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
    /// Reads all modules. Those with mistakes are read again with each cluster file that uses them, which reports them.
    pub fn read(files: &dyn Files, modules: impl Into<ModuleSearchPath>) -> Self {
        let (folders, cx, mut sources) = (modules.into(), Cx::default(), Sources::new());
        let mut library = Library::open(files, &folders, &cx);
        let names: Vec<ModuleName> = library.names.iter().filter_map(|name| ModuleName::new(name).ok()).collect();
        for name in &names {
            library.need(name, &cx, &mut sources);
        }
        let sound = names.into_iter().filter(|name| !library.broken.contains(name));
        let known = sound.filter_map(|name| {
            let module = library.read.get(&name).cloned().flatten()?;
            let files = library.files_of(std::slice::from_ref(&name));
            Some((name, KnownModule { module, files }))
        });
        Self { modules: known.collect(), folders, sources }
    }

    /// The texts to which the places in the modules refer.
    pub const fn sources(&self) -> &Sources {
        &self.sources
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
}
