//! What was read of heartbeats: on the hosts that write them, and in the store at which they arrive.
//!
//! Times are milliseconds since 1970. Each is compared only with times of the same clock, or corrected by how far its
//! clock is ahead of the controller's.

use crate::model::HostName;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The last heartbeat of a host.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct WrittenHeartbeat {
    /// Names the count that began at 1. A host that has lost its data begins another series.
    pub series: String,
    /// Its number in the series.
    pub number: u64,
    /// When it was written.
    pub time: u64,
    /// When it was read, by the same clock.
    pub clock: u64,
    /// How far that clock is ahead of the controller's.
    #[serde(skip)]
    pub clock_ahead: i64,
}

impl WrittenHeartbeat {
    /// The highest number that a JSON reader keeps exact. As the end of a range it stands for no end.
    pub const HIGHEST: u64 = 1 << 53;

    /// How long ago the host's clock showed this time.
    pub const fn age_of(&self, time: u64) -> u64 {
        self.clock.saturating_sub(time)
    }

    /// Some numbers of its series.
    pub fn range(&self, first: u64, last: u64) -> HeartbeatRange {
        HeartbeatRange { series: self.series.clone(), first, last }
    }
}

/// Consecutive heartbeats of one series.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct HeartbeatRange {
    /// The series.
    pub series: String,
    /// The first number.
    pub first: u64,
    /// The last number. Below `first` the range is empty.
    pub last: u64,
}

impl HeartbeatRange {
    /// How many numbers it has.
    pub const fn size(&self) -> u64 {
        self.last.saturating_add(1).saturating_sub(self.first)
    }
}

/// What has arrived of one range.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct ArrivedHeartbeats {
    /// The series.
    pub series: String,
    /// How many have arrived.
    pub count: u64,
    /// The highest number among them.
    pub newest: u64,
    /// When the newest one was written, by the clock of its host.
    pub written: u64,
    /// When the last one arrived, by the clock of the store.
    pub arrived: u64,
}

/// What has arrived of some ranges, each of another series.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HeartbeatArrivals {
    /// The series of which something has arrived.
    pub by_series: BTreeMap<String, ArrivedHeartbeats>,
    /// How far the clock of the store is ahead of the controller's.
    pub clock_ahead: i64,
}

impl HeartbeatArrivals {
    /// The highest number of a series that has arrived; 0 without any.
    pub fn newest(&self, series: &str) -> u64 {
        self.by_series.get(series).map_or(0, |arrived| arrived.newest)
    }

    /// How many heartbeats of a range that was asked for have not arrived.
    pub fn lacking(&self, range: &HeartbeatRange) -> u64 {
        self.lacking_up_to(range, range.last)
    }

    /// The same for its numbers up to one that no arrived number of the range exceeds.
    pub fn lacking_up_to(&self, range: &HeartbeatRange, last: u64) -> u64 {
        let size = last.min(range.last).saturating_add(1).saturating_sub(range.first);
        size.saturating_sub(self.by_series.get(&range.series).map_or(0, |arrived| arrived.count))
    }

    /// The true delay, from the difference between the store's clock and that of a host which is this far ahead.
    pub fn corrected(&self, difference: i64, host_ahead: i64) -> u64 {
        u64::try_from(difference.saturating_sub(self.clock_ahead).saturating_add(host_ahead)).unwrap_or(0)
    }
}

/// The heartbeats of one host, for `esplan status`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct HostHeartbeats {
    /// The host.
    pub host: HostName,
    /// Whether they arrive.
    pub state: HeartbeatState,
    /// The milliseconds that the newest one took, or that a late one has been on its way.
    pub delay: Option<u64>,
    /// How many of the last hour are missing, although a later one has arrived.
    pub missing: u64,
    /// Why the state is unknown.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub note: String,
}

/// Whether the heartbeats of a host arrive.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum HeartbeatState {
    /// All recent ones have arrived in time.
    Arriving,
    /// Some recent ones have arrived, and some are missing.
    Partial,
    /// No recent one has arrived.
    Late,
    /// The host has written no recent one.
    Silent,
    /// The host or the store can't be read.
    Unknown,
}
