//! Wheels, through pip. Only wheels: pip would run the code of a source distribution.

use super::{Fetcher, is_native};
use crate::artifact::ArtifactError;
use crate::artifact::client::{ClientCall, ClientError};
use crate::lock::LockedFile;
use crate::model::Processor;

/// The minor versions of glibc that wheels for another processor may need. pip prefers the first, which most hosts have.
const GLIBC_MINORS: std::ops::RangeInclusive<u32> = 17..=36;

/// A pinned package has no compiled wheels for a Python that is newer than itself. These minor versions are tried then:
/// those of Debian 12 and of Ubuntu 24.04.
const FALLBACK_PYTHON_MINORS: [u32; 2] = [11, 12];

impl Fetcher<'_> {
    /// Downloads the wheels for the Python of the locked wheels, or else for that of this machine. If pip finds none,
    /// the fallback versions follow.
    pub(super) async fn pypi(
        &self,
        requirements: &[String],
        processor: Processor,
        locked: &[LockedFile],
    ) -> Result<Vec<LockedFile>, ArtifactError> {
        let locked_minor = locked.iter().find_map(|file| python_minor(&file.name));
        let first_error = match self.download_wheels(requirements, processor, locked_minor).await {
            Err(error) if may_lack_wheels(&error) => error,
            outcome => return outcome,
        };
        for minor in FALLBACK_PYTHON_MINORS {
            match self.download_wheels(requirements, processor, Some(minor)).await {
                Err(error) if may_lack_wheels(&error) => {}
                outcome => return outcome,
            }
        }
        Err(first_error)
    }

    /// Downloads one wheel for each requirement, in one call; pip compares them with the published digests.
    /// Dependencies are not resolved: the module lists every package with its version.
    async fn download_wheels(
        &self,
        requirements: &[String],
        processor: Processor,
        python_minor: Option<u32>,
    ) -> Result<Vec<LockedFile>, ArtifactError> {
        let work = self.cache.workplace()?;
        ClientCall::new(&self.clients.python, "python3 with pip", work.path(), self.clients.limit)
            .args(["-m", "pip", "download", "--no-deps", "--only-binary=:all:", "--no-input", "--quiet"])
            .args(["--disable-pip-version-check", "--progress-bar=off", "--dest", "."])
            .args(platform_options(processor))
            .args(python_minor.map(|minor| format!("--python-version=3.{minor}")))
            .args(requirements.iter().map(String::as_str))
            .run()
            .await?;
        self.admit_each("pip", requirements, work.path(), "whl")
    }
}

/// The minor version of the only Python that a wheel fits: 11 for `PyYAML-6.0.1-cp311-cp311-manylinux2014_x86_64.whl`.
fn python_minor(file_name: &str) -> Option<u32> {
    let abi = file_name.strip_suffix(".whl")?.rsplit('-').nth(1)?;
    abi.strip_prefix("cp3")?.parse().ok()
}

/// Whether another version of Python may help. Without a network pip also reports that it finds no wheel, but only
/// after it has retried for up to minutes.
fn may_lack_wheels(error: &ArtifactError) -> bool {
    let ArtifactError::Client(error) = error else { return false };
    matches!(&**error, ClientError::Failed { last, .. } if !last.iter().any(|line| line.contains("Retrying")))
}

fn platform_options(processor: Processor) -> Vec<String> {
    if is_native(processor) {
        return Vec::new();
    }
    // With the older name of glibc 2.17, pip also accepts the wheels for earlier ones.
    let tags = std::iter::once("2014".to_owned()).chain(GLIBC_MINORS.map(|minor| format!("_2_{minor}")));
    tags.map(|tag| format!("--platform=manylinux{tag}_{processor}")).collect()
}
