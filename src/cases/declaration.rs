//! The platform of a case. Its software is not fetched, and its secrets have no values.

use crate::config::{Files, KnownModules, Loaded};
use crate::desired::{self, Platform};
use crate::diag::{Code, Diag, Diagnostics};
use crate::lock::{Lock, made_up_lock};
use crate::model::{Contents, Digest, ModuleCase, ModuleName, Secret, SecretSpec};
use std::sync::Arc;

/// The name of a case's `cluster.kdl` in reports.
pub(super) const FILE: &str = "(declaration)";

/// A declaration that can be rendered.
pub(super) struct CasePlatform {
    pub(super) loaded: Loaded,
    pub(super) platform: Arc<Platform>,
}

/// Everything of a case that its platform depends on.
#[derive(PartialEq, Eq)]
struct CaseDeclaration<'a> {
    text: &'a str,
    folder: &'a str,
    locked_source: Option<&'a str>,
    contains: Option<Vec<&'a str>>,
}

/// Renders the declarations of a module's cases. Many cases differ only in their answers, and share a platform.
pub(super) struct CasePlatforms<'a> {
    files: &'a dyn Files,
    modules: &'a mut KnownModules,
    module: &'a ModuleName,
    rendered: Vec<(CaseDeclaration<'a>, Arc<CasePlatform>)>,
}

impl<'a> CasePlatforms<'a> {
    pub(super) const fn new(files: &'a dyn Files, modules: &'a mut KnownModules, module: &'a ModuleName) -> Self {
        Self { files, modules, module, rendered: Vec::new() }
    }

    /// The platform of a case's declaration, or of its `before`. The error has its mistakes, with their texts.
    pub(super) fn of(&mut self, case: &'a ModuleCase, text: &'a str) -> Result<Arc<CasePlatform>, Vec<Diag>> {
        let declaration = CaseDeclaration {
            text,
            folder: &case.folder,
            locked_source: case.locked_source.as_deref(),
            contains: case.contains.as_ref().map(|paths| paths.iter().map(|path| path.as_str()).collect()),
        };
        if let Some((_, platform)) = self.rendered.iter().find(|(earlier, _)| *earlier == declaration) {
            return Ok(Arc::clone(platform));
        }
        let platform = Arc::new(self.render(&declaration)?);
        self.rendered.push((declaration, Arc::clone(&platform)));
        Ok(platform)
    }

    /// Frees the platforms that none of these cases declares.
    pub(super) fn keep_only_for(&mut self, cases: &[ModuleCase]) {
        let texts = cases.iter().flat_map(|case| case.before.iter().chain([&case.declaration]));
        self.rendered.retain(|(rendered, _)| texts.clone().any(|text| text == rendered.text));
    }

    fn render(&mut self, declaration: &CaseDeclaration<'_>) -> Result<CasePlatform, Vec<Diag>> {
        let CaseDeclaration { text, folder, .. } = *declaration;
        let path = format!("{folder}/{FILE}");
        let files = CaseFiles { files: self.files, folder, path: &path, text };
        let (loaded, mistakes, sources) = self.modules.load_and_keep(&files, &path);
        let reports = |mistakes: Diagnostics| mistakes.into_reports(&sources);
        let loaded = loaded.ok_or_else(|| reports(mistakes))?;
        let lock = lock_of(declaration, self.module, &loaded).map_err(|diag| vec![*diag])?;
        let (platform, mistakes) = expand_alone(&loaded, &lock);
        Ok(CasePlatform { platform: Arc::new(platform.ok_or_else(|| reports(mistakes))?), loaded })
    }
}

/// A made-up lock with what a case says about the software of its module.
fn lock_of(case: &CaseDeclaration<'_>, module: &ModuleName, loaded: &Loaded) -> Result<Lock, Box<Diag>> {
    let artifact = loaded.modules.get(module).and_then(|module| module.artifact.as_ref());
    let parts: Vec<&str> =
        artifact.iter().flat_map(|artifact| &artifact.parts).map(|part| part.path.as_str()).collect();
    if let Some(unknown) = case.contains.iter().flatten().find(|path| !parts.contains(path)) {
        let diag = Diag::nowhere(Code::Unresolved, format!("the software of {module} has no part `{unknown}`"));
        return Err(Box::new(diag.help("`contains` takes the paths that `part` names in `artifact`")));
    }
    let contents = case.contains.as_ref().map(|contained| {
        let parts = parts.iter().map(|path| ((*path).to_owned(), contained.contains(path)));
        Contents { parts: parts.collect(), ..Contents::default() }
    });
    let mut lock = made_up_lock(&loaded.cluster);
    for (_, locked) in lock.artifacts.iter_mut().filter(|(key, _)| key.module == *module) {
        case.locked_source.unwrap_or_default().clone_into(&mut locked.source);
        locked.contents.clone_from(&contents);
    }
    Ok(lock)
}

/// A secret by its name. With `previous` it has a new value, and the previous one is the one that it would have without.
fn without_values(spec: &SecretSpec) -> Vec<(String, Secret)> {
    let name = spec.name.value.clone();
    let usual = Secret::unknown(Digest::of(name.as_bytes()));
    if spec.previous.is_none() {
        return vec![(name, usual)];
    }
    let new = Secret::unknown(Digest::of_parts([b"new", name.as_bytes()]));
    vec![(Secret::name_of_previous(&name), usual), (name, new)]
}

/// Renders a declaration without the values of its secrets. Software that `known` does not have is made up.
pub fn expand_alone(loaded: &Loaded, known: &Lock) -> (Option<Platform>, Diagnostics) {
    let secrets = loaded.cluster.secrets.values().flat_map(without_values).collect();
    let mut lock = made_up_lock(&loaded.cluster);
    lock.artifacts.extend(known.artifacts.clone());
    desired::expand_for_checks(loaded, &lock, &secrets)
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
