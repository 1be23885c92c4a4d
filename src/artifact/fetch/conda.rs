//! Packages of conda-forge, through micromamba, mamba or conda: downloaded, not installed, so none of their scripts runs.

use super::Fetcher;
use crate::artifact::ArtifactError;
use crate::artifact::client::{ClientCall, ClientError};
use crate::artifact::recipe::CondaPackage;
use crate::lock::LockedFile;
use crate::model::Processor;
use std::path::{Path, PathBuf};
use std::{fs, io};

/// The glibc that packages may need. The client would take this machine's; the plan compares with that of each host.
const GLIBC: &str = "2.28";
/// Deepest folder of the client's cache that is searched. micromamba makes one for each part of a channel's address.
const MAX_DEPTH: usize = 12;

impl Fetcher<'_> {
    /// Downloads the packages without their dependencies; the client compares them with the channel's index.
    pub(super) async fn conda(
        &self,
        packages: &[CondaPackage],
        processor: Processor,
        locked: &[LockedFile],
    ) -> Result<Vec<LockedFile>, ArtifactError> {
        let work = self.cache.workplace()?;
        let (downloads, environment) = (work.path().join("packages"), work.path().join("environment"));
        prepare(&downloads, &environment, &self.cache.root().join("conda-index"))
            .map_err(ArtifactError::disk("make folders in", work.path()))?;
        let platform = match processor {
            Processor::X86_64 => "linux-64",
            Processor::Aarch64 => "linux-aarch64",
        };
        let install = "micromamba, mamba or conda";
        let mut outcome = Err(ClientError::Missing { program: "a client of conda packages".to_owned(), install });
        for client in &self.clients.conda {
            let call = ClientCall::new(client, install, work.path(), self.clients.limit)
                .args(["install", "--yes", "--quiet", "--download-only", "--no-deps"])
                .args(["--override-channels", "--channel", "conda-forge", "--prefix"])
                .args([&environment])
                .args(packages.iter().map(|package| package.specification(locked)))
                .variable("CONDA_PKGS_DIRS", &downloads)
                .variable("CONDA_SUBDIR", platform)
                .variable("CONDA_OVERRIDE_GLIBC", GLIBC);
            match call.run().await {
                Err(ClientError::Missing { .. }) => {}
                ended => {
                    outcome = ended;
                    break;
                }
            }
        }
        outcome?;
        let delivered = files_below(&downloads, MAX_DEPTH);
        let admit = |package: &CondaPackage| {
            let is_it = |path: &&PathBuf| {
                path.file_name().is_some_and(|name| package.build_in(&name.to_string_lossy()).is_some())
            };
            let path = delivered.iter().find(is_it).ok_or_else(|| ArtifactError::Unexpected {
                client: "conda",
                expected: format!("a .conda file for {package}"),
                found: "no file, or one in the older format .tar.bz2,".to_owned(),
            })?;
            self.admit(path)
        };
        let mut files = packages.iter().map(admit).collect::<Result<Vec<_>, _>>()?;
        files.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(files)
    }
}

/// Makes a cache for the client that keeps the channel's large index between runs, and an empty environment. An
/// environment that the client creates would stay in the user's list.
fn prepare(downloads: &Path, environment: &Path, index: &Path) -> io::Result<()> {
    for folder in [downloads, index, &environment.join("conda-meta")] {
        fs::create_dir_all(folder)?;
    }
    std::os::unix::fs::symlink(index, downloads.join("cache"))?;
    fs::write(environment.join("conda-meta/history"), "")
}

impl CondaPackage {
    /// Exactly this version, and the locked build: the channel gets new builds of old versions.
    fn specification(&self, locked: &[LockedFile]) -> String {
        match locked.iter().find_map(|file| self.build_in(&file.name)) {
            Some(build) => format!("{}={}={build}", self.name, self.version),
            None => format!("{}=={}", self.name, self.version),
        }
    }

    /// The build in `NAME-VERSION-BUILD.conda`; `None` for the file of another package.
    fn build_in<'a>(&self, file: &'a str) -> Option<&'a str> {
        let (name_and_version, build) = file.strip_suffix(".conda")?.rsplit_once('-')?;
        (name_and_version.rsplit_once('-')?.0 == self.name).then_some(build)
    }
}

/// The files in the client's cache, without those of the packages that it has unpacked there.
fn files_below(folder: &Path, depth: usize) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let files_of = |entry: fs::DirEntry| match entry.file_type() {
        Ok(kind) if kind.is_file() => vec![entry.path()],
        Ok(kind) if kind.is_dir() && depth > 0 && !entry.path().join("info/index.json").exists() => {
            files_below(&entry.path(), depth - 1)
        }
        _ => Vec::new(),
    };
    entries.flat_map(files_of).collect()
}
