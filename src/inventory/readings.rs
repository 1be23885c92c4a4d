//! What only `esplan status` reads. It changes all the time, so no plan and no snapshot has it.

use super::printable;
use crate::model::Name;
use serde::Serialize;
use serde_json::Value;

/// Longest mount point, in characters.
const LONGEST_PATH: usize = 200;

/// A `value` of a module's `status`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ValueReading {
    /// Its name.
    pub name: Name,
    /// The value, or why it could not be read.
    pub value: Result<Value, String>,
    /// Its lines for people; not yet safe for a terminal.
    pub text: String,
}

/// The file system of a folder. Sizes are in bytes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct DiskUse {
    /// Its mount point.
    pub mount: String,
    /// Its size.
    pub size: u64,
    /// What all its files take.
    pub used: u64,
    /// What a service can still write. Blocks that are reserved for root are neither used nor free.
    pub free: u64,
    /// The share of `used` in `used` and `free`, rounded up as by `df`.
    pub percent: u64,
}

impl DiskUse {
    /// Reads a row of `df -Pk`. The names of the device and of the mount point may have blanks.
    pub fn parse(row: &str) -> Option<Self> {
        let (numbers, mount) = row.split_once("% /")?;
        let mut numbers = numbers.split_whitespace().rev().skip(1);
        // Some file systems report less than nothing as free.
        let mut bytes = || Some(u64::try_from(numbers.next()?.parse::<i64>().ok()?).unwrap_or(0).saturating_mul(1024));
        let (free, used, size) = (bytes()?, bytes()?, bytes()?);
        let percent = (u128::from(used) * 100).div_ceil((u128::from(used) + u128::from(free)).max(1));
        let mount = printable(&format!("/{mount}"), LONGEST_PATH);
        Some(Self { mount, size, used, free, percent: u64::try_from(percent).ok()? })
    }
}

#[cfg(test)]
mod tests {
    use super::DiskUse;

    #[test]
    fn a_row_of_df_is_read_whatever_its_names_are() {
        let disk = DiskUse { mount: "/my disk".to_owned(), size: 1_024_000, used: 307_200, free: 665_600, percent: 32 };
        assert_eq!(DiskUse::parse("//nas/a share   1000  300  650  32% /my disk"), Some(disk));
        assert_eq!(
            DiskUse::parse("/dev/sda1 1000 990 -40 105% /").map(|disk| (disk.free, disk.percent)),
            Some((0, 100))
        );
        for row in ["", "none 0 0 0 - /proc", "a b c 5% /"] {
            assert_eq!(DiskUse::parse(row), None, "{row}");
        }
    }
}
