//! Wheels, through pip. Only wheels: pip would run the code of a source distribution.

use super::{Fetcher, is_native};
use crate::artifact::ArtifactError;
use crate::artifact::client::ClientCall;
use crate::lock::LockedFile;
use crate::model::Processor;

/// The minor versions of glibc that wheels for another processor may need. pip prefers the first, which most hosts have.
const GLIBC_MINORS: std::ops::RangeInclusive<u32> = 17..=36;

impl Fetcher<'_> {
    /// Downloads one wheel for each requirement, in one call; pip compares them with the published digests.
    /// Dependencies are not resolved: the module lists every package with its version.
    pub(super) async fn pypi(
        &self,
        requirements: &[String],
        processor: Processor,
    ) -> Result<Vec<LockedFile>, ArtifactError> {
        let work = self.cache.workplace()?;
        ClientCall::new(&self.clients.python, "python3 with pip", work.path(), self.clients.limit)
            .args(["-m", "pip", "download", "--no-deps", "--only-binary=:all:", "--no-input", "--quiet"])
            .args(["--disable-pip-version-check", "--progress-bar=off", "--dest", "."])
            .args(platform_options(processor))
            .args(requirements.iter().map(String::as_str))
            .run()
            .await?;
        self.admit_each("pip", requirements, work.path(), "whl")
    }
}

fn platform_options(processor: Processor) -> Vec<String> {
    if is_native(processor) {
        return Vec::new();
    }
    // With the older name of glibc 2.17, pip also accepts the wheels for earlier ones.
    let tags = std::iter::once("2014".to_owned()).chain(GLIBC_MINORS.map(|minor| format!("_2_{minor}")));
    tags.map(|tag| format!("--platform=manylinux{tag}_{processor}")).collect()
}
