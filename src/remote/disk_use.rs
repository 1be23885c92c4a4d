//! Reads how full the disks of folders are.

use super::machine::RemoteHost;
use super::{Script, Transport};
use crate::host::HostError;
use crate::inventory::DiskUse;
use crate::model::sh_quote;
use std::time::Duration;

/// `df` does not return from a network file system whose server is away.
const WITHIN: Duration = Duration::from_secs(15);

/// Prints one line for each argument: the row of `df`, or an empty one.
const ROWS: &str = "for folder; do LC_ALL=C df -Pk -- \"$folder\" 2>/dev/null | sed -n 2p | tr -d '\\n'; echo; done\n";

impl<T: Transport> RemoteHost<T> {
    /// The disk of each folder; `None` for one that does not exist.
    pub(super) async fn read_disk_use(&self, folders: &[&str]) -> Result<Vec<Option<DiskUse>>, HostError> {
        let words: Vec<_> = folders.iter().map(|folder| sh_quote(folder)).collect();
        let script = Script::new(format!("set -- {}\n{ROWS}", words.join(" "))).repeatable();
        let answer = self.script("reading the use of disks", script, WITHIN).await?;
        Ok(String::from_utf8_lossy(&answer).lines().take(folders.len()).map(DiskUse::parse).collect())
    }
}
