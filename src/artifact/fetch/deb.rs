//! Debian packages, through apt: downloaded, not installed, so no root is needed.

use super::{Fetcher, is_native};
use crate::artifact::ArtifactError;
use crate::artifact::client::ClientCall;
use crate::lock::LockedFile;
use crate::model::Processor;
use std::fs;
use std::path::{Path, PathBuf};

impl Fetcher<'_> {
    /// Downloads the packages without their dependencies; apt compares them with the signed index.
    pub(super) async fn deb(
        &self,
        packages: &[String],
        processor: Processor,
    ) -> Result<Vec<LockedFile>, ArtifactError> {
        let work = self.cache.workplace()?;
        let install = "apt (on Debian and its relatives)";
        let apt = || ClientCall::new(&self.clients.apt_get, install, work.path(), self.clients.limit).args(["--quiet"]);
        if is_native(processor) {
            apt().args(["download"]).args(packages).run().await?;
        } else {
            let config = private_state(work.path(), processor)?;
            let apt = || apt().args(["--config-file"]).args([&config]);
            apt().args(["update"]).run().await?;
            apt().args(["download"]).args(packages).run().await?;
        }
        self.admit_each("apt-get", packages, work.path(), "deb")
    }
}

/// Writes a configuration with the machine's repositories and keys, but with lists of its own for another processor.
fn private_state(folder: &Path, processor: Processor) -> Result<PathBuf, ArtifactError> {
    let architecture = match processor {
        Processor::X86_64 => "amd64",
        Processor::Aarch64 => "arm64",
    };
    let lists = folder.join("lists/partial");
    fs::create_dir_all(&lists).map_err(ArtifactError::disk("make the folder", &lists))?;
    let state = folder.display();
    // The hooks of an update change the machine's own state.
    let text = format!(
        "#clear APT::Architectures;\n#clear APT::Update;\n\
         APT::Architecture \"{architecture}\";\nAPT::Architectures {{ \"{architecture}\"; }};\n\
         Dir::State::Lists \"{state}/lists\";\nDir::State::status \"/dev/null\";\nDir::Cache \"{state}\";\n\
         Acquire::Languages \"none\";\n"
    );
    let config = folder.join("apt.conf");
    fs::write(&config, text).map_err(ArtifactError::disk("write", &config))?;
    Ok(config)
}
