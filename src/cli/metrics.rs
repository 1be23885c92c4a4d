//! `esplan metrics`: the targets and the alerts of the platform as files, for a collector that es_cluster does not manage.

use super::error::CliError;
use super::exit::Exit;
use super::files::beside;
use super::flags::CommonFlags;
use super::terminal::Terminal;
use super::{format, load};
use std::path::PathBuf;

/// Flags of `esplan metrics`.
#[derive(Debug, Clone, clap::Args)]
#[command(after_help = super::examples::METRICS)]
pub struct MetricsFlags {
    /// The folder; by default metrics/ beside the file. Files of the same names are replaced.
    #[arg(long, value_name = "FOLDER")]
    pub out: Option<PathBuf>,
}

/// Writes the files. They have no secret.
pub(crate) async fn metrics(common: &CommonFlags, flags: &MetricsFlags, terminal: &Terminal) -> Result<Exit, CliError> {
    let (platform, _) = load::declared(common, None).await?;
    if platform.metrics_files.is_empty() {
        let help =
            "declare the server that reads them as a role with external=\"ADDRESS\"; see `esplan manual metrics`";
        return Err(CliError::with_help("no role collects metrics, so the exporters are off", help));
    }
    let folder = flags.out.clone().unwrap_or_else(|| beside(&common.file, "metrics"));
    std::fs::create_dir_all(&folder).map_err(|cause| CliError::new(format!("{}: {cause}", folder.display())))?;
    for (name, text) in &platform.metrics_files {
        format::write(&folder.join(name), text)?;
    }
    let names: Vec<&str> = platform.metrics_files.keys().map(String::as_str).collect();
    terminal.print(&format!("{}: {} written\n", folder.display(), names.join(", ")));
    Ok(Exit::Done)
}
