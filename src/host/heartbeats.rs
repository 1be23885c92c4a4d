//! Questions about heartbeats.

use crate::desired::{HeartbeatFlow, HeartbeatSender};
use crate::inventory::{HeartbeatArrivals, HeartbeatRange, WrittenHeartbeat};
use crate::model::InstanceId;
use async_trait::async_trait;

/// Reads heartbeats as the section `heartbeats` of a module says. No two ranges of a question have the same series.
#[async_trait]
pub trait Heartbeats: Send + Sync {
    /// The last heartbeat that an instance has written.
    async fn written(&self, writer: &InstanceId) -> Result<WrittenHeartbeat, String>;
    /// The same, after the instance has written a burst, if its module has one.
    async fn burst(&self, sender: &HeartbeatSender<'_>) -> Result<WrittenHeartbeat, String>;
    /// What has arrived of these heartbeats.
    async fn arrived(&self, flow: &HeartbeatFlow<'_>, ranges: &[HeartbeatRange]) -> Result<HeartbeatArrivals, String>;
    /// The largest difference between the arrival of one of them and its writing, each by its own clock.
    async fn longest_delay(&self, flow: &HeartbeatFlow<'_>, ranges: &[HeartbeatRange]) -> Result<Option<i64>, String>;
}

/// How many hosts are asked for their last heartbeat at the same time.
pub const WRITERS_AT_ONCE: usize = 64;

/// Why services without a reader of heartbeats answer no question about them.
pub const NO_HEARTBEATS: &str = "heartbeats can't be read here";
