//! The platform of a case. Its software is not fetched, and its secrets have no values.

use crate::config::{Files, KnownModules, Loaded};
use crate::desired::{self, Platform};
use crate::diag::{Code, Diag, Diagnostics};
use crate::lock::{Lock, made_up_lock};
use crate::model::{Contents, Digest, ModuleCase, ModuleName, Secret};

/// The name of a case's `cluster.kdl` in reports.
pub(super) const FILE: &str = "(declaration)";

/// A declaration that can be rendered.
pub(super) struct CasePlatform {
    pub(super) loaded: Loaded,
    pub(super) platform: Platform,
}

/// Reads and renders a declaration. The error has its mistakes, with their texts.
pub(super) fn render(
    files: &dyn Files,
    modules: &KnownModules,
    module: &ModuleName,
    case: &ModuleCase,
    text: &str,
) -> Result<CasePlatform, Vec<Diag>> {
    let folder = &case.folder;
    let path = format!("{folder}/{FILE}");
    let (loaded, mistakes, sources) = modules.load(&CaseFiles { files, folder, path: &path, text }, &path);
    let reports = |mistakes: Diagnostics| mistakes.into_reports(&sources);
    let loaded = loaded.ok_or_else(|| reports(mistakes))?;
    let lock = lock_of(case, module, &loaded).map_err(|diag| vec![*diag])?;
    let (platform, mistakes) = expand_alone(&loaded, &lock);
    Ok(CasePlatform { platform: platform.ok_or_else(|| reports(mistakes))?, loaded })
}

/// A made-up lock with what a case says about the software of its module.
fn lock_of(case: &ModuleCase, module: &ModuleName, loaded: &Loaded) -> Result<Lock, Box<Diag>> {
    let artifact = loaded.modules.get(module).and_then(|module| module.artifact.as_ref());
    let parts: Vec<&String> = artifact.iter().flat_map(|artifact| &artifact.parts).map(|part| &part.path).collect();
    if let Some(unknown) = case.contains.iter().flatten().find(|path| !parts.contains(&&path.value)) {
        let diag = Diag::nowhere(Code::Unresolved, format!("the software of {module} has no part `{unknown}`"));
        return Err(Box::new(diag.help("`contains` takes the paths that `part` names in `artifact`")));
    }
    let contents = case.contains.as_ref().map(|contained| {
        let parts = parts.iter().map(|path| ((*path).clone(), contained.iter().any(|one| one.value == **path)));
        Contents { parts: parts.collect(), ..Contents::default() }
    });
    let mut lock = made_up_lock(&loaded.cluster);
    for (_, locked) in lock.artifacts.iter_mut().filter(|(key, _)| key.module == *module) {
        locked.source = case.locked_source.clone().unwrap_or_default();
        locked.contents.clone_from(&contents);
    }
    Ok(lock)
}

/// Renders a declaration without the values of its secrets. Software that `known` does not have is made up.
pub fn expand_alone(loaded: &Loaded, known: &Lock) -> (Option<Platform>, Diagnostics) {
    let without_value = |name: &String| (name.clone(), Secret::sealed(Digest::of(name.as_bytes())));
    let secrets = loaded.cluster.secrets.keys().map(without_value).collect();
    let mut lock = made_up_lock(&loaded.cluster);
    lock.artifacts.extend(known.artifacts.clone());
    desired::expand(loaded, &lock, Digest::of(b""), &secrets)
}

/// The files that a case sees.
struct CaseFiles<'a> {
    files: &'a dyn Files,
    folder: &'a str,
    path: &'a str,
    text: &'a str,
}

impl Files for CaseFiles<'_> {
    /// A file beside the case that does not exist, such as a certificate, has the text `<file NAME>`.
    fn read(&self, path: &str, limit: u64) -> Result<Vec<u8>, String> {
        if path == self.path {
            return Ok(self.text.as_bytes().to_vec());
        }
        let made_up = || Some(format!("<file {}>", path.strip_prefix(self.folder)?.strip_prefix('/')?).into_bytes());
        self.files.read(path, limit).or_else(|why| made_up().ok_or(why))
    }

    fn list(&self, folder: &str) -> Result<Vec<String>, String> {
        self.files.list(folder)
    }
}
