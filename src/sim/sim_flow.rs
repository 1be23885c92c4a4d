//! The heartbeats that simulated hosts have written, and what became of each.

use crate::desired::Platform;
use crate::inventory::HeartbeatRange;
use crate::model::{HostName, InstanceId};
use std::collections::BTreeMap;
use std::time::Duration;

/// The heartbeats of a platform.
#[derive(Debug, Clone, Default)]
pub(crate) struct SimFlow {
    /// The writer and the carrier on each host.
    pub(super) senders: BTreeMap<HostName, (InstanceId, InstanceId)>,
    pub(super) every: u64,
    /// The series of each host, the present one last.
    pub(super) series: BTreeMap<HostName, Vec<SimSeries>>,
    pub(super) moved_at: u64,
}

#[derive(Debug, Clone, Default)]
pub(super) struct SimSeries {
    pub(super) name: String,
    /// By number, from 1.
    pub(super) heartbeats: Vec<SimHeartbeat>,
    pub(super) last_arrival: u64,
}

#[derive(Debug, Clone)]
pub(super) struct SimHeartbeat {
    pub(super) written: u64,
    pub(super) is_large: bool,
    pub(super) fate: HeartbeatFate,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum HeartbeatFate {
    Waits,
    Dropped,
    Arrived(u64),
}

impl SimFlow {
    pub(super) fn declare(&mut self, platform: &Platform) {
        self.senders.clear();
        let Some(flow) = platform.flow() else { return };
        self.every = millis(flow.every).max(1);
        for (host, sender) in &flow.senders {
            let ids = sender.carriers.first().map(|carrier| (sender.writer.id.clone(), carrier.id.clone()));
            self.senders.extend(ids.map(|ids| ((*host).clone(), ids)));
        }
    }

    pub(super) fn begin_series(&mut self, host: &HostName) {
        let all = self.series.entry(host.clone()).or_default();
        all.push(SimSeries { name: format!("{host}-{}", all.len()), ..SimSeries::default() });
    }

    pub(super) fn present(&mut self, host: &HostName) -> Option<&mut SimSeries> {
        self.series.get_mut(host)?.last_mut()
    }

    /// Writes the heartbeats that were due since the flow last moved.
    pub(super) fn write(&mut self, host: &HostName, now: u64) {
        let (every, moved_at) = (self.every, self.moved_at);
        if !self.series.contains_key(host) {
            self.begin_series(host);
        }
        let Some(series) = self.present(host) else { return };
        let mut due = series.heartbeats.last().map_or(now, |last| (last.written + every).max(moved_at));
        while due <= now {
            series.heartbeats.push(SimHeartbeat { written: due, is_large: false, fate: HeartbeatFate::Waits });
            due += every;
        }
    }

    /// The heartbeats of a range that have arrived, as their host, number, time of writing and time of arrival.
    pub(super) fn arrived<'f>(
        &'f self,
        range: &'f HeartbeatRange,
    ) -> impl Iterator<Item = (&'f HostName, u64, u64, u64)> {
        let all = self.series.iter().flat_map(|(host, all)| all.iter().map(move |series| (host, series)));
        all.filter(|(_, series)| series.name == range.series).flat_map(move |(host, series)| {
            (1..).zip(&series.heartbeats).filter_map(move |(number, one)| match one.fate {
                HeartbeatFate::Arrived(at) if (range.first..=range.last).contains(&number) => {
                    Some((host, number, one.written, at))
                }
                _ => None,
            })
        })
    }
}

pub(super) fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}
