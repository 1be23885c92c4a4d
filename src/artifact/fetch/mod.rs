//! Fetches the files of a recipe into the store. Each kind of source has a file here.

mod conda;
mod curl;
mod deb;
mod local;
mod maven;
mod partial;
mod pypi;
mod transfer;
mod url;

use super::recipe::{Recipe, RecipeKind};
use super::{ArtifactError, Cache, Clients, Downloads};
use crate::lock::LockedFile;
use crate::model::Processor;
use std::fs;
use std::path::{Path, PathBuf};

/// Fetches files from all kinds of sources.
#[derive(Debug, Clone, Copy)]
pub(super) struct Fetcher<'a> {
    pub(super) cache: &'a Cache,
    pub(super) clients: &'a Clients,
    pub(super) downloads: &'a Downloads,
    /// Folders of vendor files, in order.
    pub(super) vendor: &'a [PathBuf],
    /// Largest file in bytes.
    pub(super) limit: u64,
}

impl Fetcher<'_> {
    /// Fetches the files of one recipe; none for `system`. `locked` are the files that the lock has for it. Several
    /// recipes of Maven are faster through [`Fetcher::maven`].
    pub(super) async fn fetch(&self, recipe: &Recipe, locked: &[LockedFile]) -> Result<Vec<LockedFile>, ArtifactError> {
        if let Some(files) = self.brought_along(locked)? {
            return Ok(files);
        }
        match &recipe.kind {
            RecipeKind::File { name } => self.local(name),
            RecipeKind::Url(download) => Ok(vec![self.url(download, locked).await?]),
            RecipeKind::Conda { packages } => self.conda(packages, recipe.processor, locked).await,
            RecipeKind::Pypi { requirements } => self.pypi(requirements, recipe.processor, locked).await,
            RecipeKind::Deb { packages } => self.deb(packages, recipe.processor).await,
            RecipeKind::System { .. } => Ok(Vec::new()),
            RecipeKind::Maven { .. } => self.maven(&[recipe]).await.pop().unwrap_or(Err(ArtifactError::Interrupted)),
        }
    }

    /// Copies the files in `folder` with this extension into the store. There must be one for each requested package.
    fn admit_each(
        &self,
        client: &'static str,
        requested: &[String],
        folder: &Path,
        extension: &str,
    ) -> Result<Vec<LockedFile>, ArtifactError> {
        let mut files = files_in(folder)?;
        files.retain(|path| path.extension().is_some_and(|end| end == extension));
        if files.len() != requested.len() {
            return Err(ArtifactError::Unexpected {
                client,
                expected: format!("one .{extension} file for each of {}", requested.join(", ")),
                found: format!("{} files", files.len()),
            });
        }
        files.iter().map(|file| self.admit(file)).collect()
    }

    fn admit(&self, path: &Path) -> Result<LockedFile, ArtifactError> {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        self.cache.admit(path, &name, self.limit)
    }
}

/// Whether this machine could run programs for the hosts' processor. Its clients then need no instructions.
fn is_native(processor: Processor) -> bool {
    std::env::consts::OS == "linux" && std::env::consts::ARCH == processor.as_str()
}

/// The regular files of a folder, sorted.
fn files_in(folder: &Path) -> Result<Vec<PathBuf>, ArtifactError> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).map_err(ArtifactError::disk("read", folder))? {
        let entry = entry.map_err(ArtifactError::disk("read", folder))?;
        if entry.file_type().is_ok_and(|kind| kind.is_file()) {
            files.push(entry.path());
        }
    }
    files.sort();
    Ok(files)
}
