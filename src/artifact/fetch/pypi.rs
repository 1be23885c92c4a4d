//! Wheels, through pip. Only wheels: pip would run the code of a source distribution.

use super::{Fetcher, is_native};
use crate::artifact::ArtifactError;
use crate::artifact::client::{ClientCall, ClientError};
use crate::lock::LockedFile;
use crate::model::Processor;

/// The minor versions of glibc that wheels for another processor may need. pip prefers the first, which most hosts have.
const GLIBC_MINORS: std::ops::RangeInclusive<u32> = 17..=36;

/// The Pythons to try when a package has no compiled wheel for the controller's. 3.11 is that of Debian 12; some
/// packages need 3.12.
const FALLBACK_PYTHON_MINORS: [u32; 2] = [11, 12];

impl Fetcher<'_> {
    /// Downloads the wheels for one version of Python: that of the locked wheels, or else the first that has them all.
    pub(super) async fn pypi(
        &self,
        requirements: &[String],
        processor: Processor,
        locked: &[LockedFile],
    ) -> Result<Vec<LockedFile>, ArtifactError> {
        if let Some(minor) = locked.iter().find_map(|file| python_minor(&file.name)) {
            return self.download_wheels(requirements, processor, Some(minor)).await;
        }
        let own = match self.download_wheels(requirements, processor, None).await {
            Err(error) if missing_wheel(&error).is_some() => Box::new(error),
            outcome => return outcome,
        };
        let mut fallbacks = Vec::new();
        for minor in FALLBACK_PYTHON_MINORS {
            let outcome = self.download_wheels(requirements, processor, Some(minor)).await;
            let Some(line) = outcome.as_ref().err().and_then(missing_wheel) else { return outcome };
            fallbacks.push(format!("for Python 3.{minor}: {line}"));
        }
        Err(ArtifactError::NoWheels { own, fallbacks })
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
            // pip reads 3.9 as 3.9.0, which some packages exclude.
            .args(python_minor.map(|minor| format!("--python-version=3.{minor}.99")))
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

/// The line in which pip says that a package has no wheel for a Python. pip says the same when its index does not
/// answer, but only after retries that can take minutes.
fn missing_wheel(error: &ArtifactError) -> Option<&str> {
    let ArtifactError::Client(error) = error else { return None };
    let ClientError::Failed { last: lines, .. } = &**error else { return None };
    if lines.iter().any(|line| line.contains("Retrying")) {
        return None;
    }
    let is_missing = |line: &&str| line.contains("No matching distribution") || line.contains("a different Python");
    lines.iter().map(String::as_str).find(is_missing)
}

fn platform_options(processor: Processor) -> Vec<String> {
    if is_native(processor) {
        return Vec::new();
    }
    // With the older name of glibc 2.17, pip also accepts the wheels for earlier ones.
    let tags = std::iter::once("2014".to_owned()).chain(GLIBC_MINORS.map(|minor| format!("_2_{minor}")));
    tags.map(|tag| format!("--platform=manylinux{tag}_{processor}")).collect()
}
