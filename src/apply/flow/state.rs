//! The heartbeats that were written during a run, and the hosts whose heartbeats its gates wait for.

use crate::apply::report::StepError;
use crate::apply::settings::Undo;
use crate::inventory::{HeartbeatRange, SettingTrial, WrittenHeartbeat};
use crate::model::{HostName, ServiceName};
use crate::plan::StepId;
use std::collections::{BTreeMap, BTreeSet};

/// What a run has found out about the flow.
#[derive(Debug, Default)]
pub(crate) struct FlowState {
    /// The heartbeats of each host since the run began: a range for each series, the present one last.
    pub(super) sent: BTreeMap<HostName, Vec<SentHeartbeats>>,
    /// The hosts whose heartbeats are not counted, because their writer or their carriers are stopped on purpose.
    pub(super) stopped: BTreeSet<HostName>,
    /// `None` until the first check.
    pub(super) before: Option<FlowBeforeChanges>,
    /// The hosts whose heartbeats arrived at the last check, each with the last one that is known to have arrived.
    pub(super) working: BTreeMap<HostName, WrittenHeartbeat>,
    /// The hosts whose heartbeats must arrive at the end: they have arrived at any check, or may have.
    pub(super) expected: BTreeSet<HostName>,
    /// At the last check only a part of the heartbeats arrived. So no single one can be expected.
    pub(super) is_partial: bool,
    /// A change since the last check may have stopped the heartbeats until their carriers change, too.
    pub(super) may_await_carriers: bool,
    /// The services that were changed since the last check.
    pub(super) changed: BTreeSet<ServiceName>,
    /// The trials of settings that were put back because heartbeats were missing. A complete count closes them.
    pub(super) put_back: Vec<Undo>,
    /// A step that has not written its setting, and why. The run goes on with its repairs, and fails at its end.
    pub(super) withheld: Option<(StepId, String)>,
    /// Whether a host has written a burst.
    pub(super) has_burst: bool,
    /// Why the last check could not tell for any host whether its heartbeats arrive.
    pub(super) doubt: Option<StepError>,
}

/// What was wrong with the flow before the first change.
#[derive(Debug)]
pub(super) struct FlowBeforeChanges {
    /// The hosts whose heartbeats did not arrive.
    pub(super) broken: BTreeSet<HostName>,
    /// Only a part of the heartbeats arrived.
    pub(super) was_partial: bool,
}

/// Heartbeats of one series.
#[derive(Debug, Clone)]
pub(super) struct SentHeartbeats {
    pub(super) range: HeartbeatRange,
    /// How far the clock of their host is ahead of the controller's.
    pub(super) clock_ahead: i64,
}

impl FlowState {
    /// The hosts whose heartbeats did not arrive before the first change.
    pub(super) fn broken_before(&self) -> BTreeSet<HostName> {
        self.before.as_ref().map_or_default(|before| before.broken.clone())
    }

    /// Whether only a part of the heartbeats arrived before the first change.
    pub(super) fn was_partial_before(&self) -> bool {
        self.before.as_ref().is_some_and(|before| before.was_partial)
    }

    /// Whether no heartbeats were seen to arrive at the last check, although some should.
    pub(super) fn is_stopped(&self) -> bool {
        self.working.is_empty() && (self.doubt.is_some() || !self.broken_before().is_empty())
    }

    /// Whether the heartbeats of a host arrived before the write of a setting, and were not seen at the last check.
    pub(super) fn awaits(&self, host: &HostName, trial: &SettingTrial) -> bool {
        !trial.excused.contains(host) && !self.working.contains_key(host)
    }

    pub(super) fn lacks_heartbeats_since(&self, trial: &SettingTrial) -> bool {
        self.is_partial || self.is_stopped() || self.broken_before().iter().any(|host| self.awaits(host, trial))
    }

    /// Counts the heartbeats up to the last one of a host. `is_new`: the host had none when the run began.
    pub(super) fn count(&mut self, host: &HostName, last: &WrittenHeartbeat, is_new: bool) {
        let sent = self.sent.entry(host.clone()).or_default();
        if let Some(known) = sent.iter_mut().find(|known| known.range.series == last.series) {
            known.range.last = known.range.last.max(last.number);
            known.clock_ahead = last.clock_ahead;
            return;
        }
        let first = if is_new || !sent.is_empty() { 1 } else { last.number + 1 };
        sent.push(SentHeartbeats { range: last.range(first, last.number), clock_ahead: last.clock_ahead });
    }

    /// Notes that the heartbeats of a host have arrived, up to this one.
    pub(super) fn confirm(&mut self, host: &HostName, last: WrittenHeartbeat) {
        self.doubt = None;
        self.expected.insert(host.clone());
        self.working.insert(host.clone(), last);
    }

    /// Notes that a host writes no heartbeats. Returns whether gates have waited for them.
    pub(crate) fn forget(&mut self, host: &HostName) -> bool {
        self.working.remove(host);
        self.expected.remove(host)
    }

    /// The first number of a host's present series that is not known to have arrived.
    pub(super) fn first_unconfirmed(&self, host: &HostName, last: &WrittenHeartbeat) -> u64 {
        self.working.get(host).filter(|known| known.series == last.series).map_or(1, |known| known.number + 1)
    }
}
