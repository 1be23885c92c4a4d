//! The disks of an instance in `esplan status`.

use super::style::{Style, Tone};
use crate::inventory::DiskUse;
use crate::model::size_in_words;
use serde::Serialize;

/// From this share on a disk is highlighted.
const NEARLY_FULL: u64 = 85;

/// A folder of an instance, and its disk.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct DiskStatus {
    /// The folder.
    pub folder: String,
    /// `data` or `logs`.
    pub holds: &'static str,
    /// Its disk, unless that could not be read.
    #[serde(flatten)]
    pub disk: Option<DiskUse>,
    /// Why it could not be read.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

impl DiskStatus {
    /// What a data folder holds.
    pub const DATA: &'static str = "data";
    /// What the log folder holds.
    pub const LOGS: &'static str = "logs";

    /// Whether its disk is known not to be nearly full.
    pub(super) fn has_room(&self) -> bool {
        self.disk.as_ref().is_some_and(|disk| disk.percent < NEARLY_FULL)
    }

    /// `disk of /data: 91% of 2 TiB`.
    pub(super) fn with_folder(&self, style: Style) -> String {
        format!("disk of {}: {}", self.folder, self.in_words(style))
    }

    fn in_words(&self, style: Style) -> String {
        let Some(DiskUse { size, percent, .. }) = &self.disk else {
            return style.paint(Tone::Changed, &format!("unknown: {}", self.error.as_deref().unwrap_or_default()));
        };
        let text = format!("{percent}% of {}", size_in_words(*size));
        if *percent >= NEARLY_FULL { style.paint(Tone::Bad, &text) } else { text }
    }
}

/// The disks of an instance for people.
pub(super) struct DisksText {
    /// In the row of the instance, if one disk tells all.
    pub(super) cell: String,
    /// Otherwise a line for each folder.
    pub(super) lines: String,
}

impl DisksText {
    /// The log folder is left out if it shares its disk with data.
    pub(super) fn of(disks: &[DiskStatus], style: Style) -> Self {
        let mount = |one: &DiskStatus| one.disk.as_ref().map(|disk| disk.mount.clone());
        let has_data =
            |one: &DiskStatus| disks.iter().any(|data| data.holds == DiskStatus::DATA && mount(data) == mount(one));
        let shown: Vec<&DiskStatus> =
            disks.iter().filter(|one| one.holds == DiskStatus::DATA || !has_data(one)).collect();
        if let [only] = shown.as_slice() {
            return Self { cell: format!("disk {}  ", only.in_words(style)), lines: String::new() };
        }
        let width = shown.iter().map(|one| one.folder.chars().count()).max().unwrap_or(0);
        let line = |one: &&DiskStatus| format!("    {}  {:<width$}  {}\n", one.holds, one.folder, one.in_words(style));
        Self { cell: String::new(), lines: shown.iter().map(line).collect::<Vec<_>>().concat() }
    }
}
