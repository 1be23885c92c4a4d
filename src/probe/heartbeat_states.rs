//! Whether the heartbeats of each host arrive, for `esplan status`. It takes one request to each host, and three to the
//! store for each 300 hosts. Nothing is written.

use crate::desired::HeartbeatFlow;
use crate::host::{Heartbeats, WRITERS_AT_ONCE};
use crate::inventory::{
    HeartbeatArrivals, HeartbeatRange, HeartbeatState, HostHeartbeats, Inventory, Observation, WrittenHeartbeat,
};
use crate::model::{HostName, InstanceId};
use futures::future::try_join_all;
use futures::stream::{self, StreamExt as _};
use std::time::Duration;

/// How far back missing heartbeats are counted.
const COUNTED: Duration = Duration::from_hours(1);

/// For how long after it became late a missing heartbeat says that a part of the flow is broken.
const RECENT: Duration = Duration::from_mins(1);

/// The state of each host of a flow.
pub async fn heartbeat_states(
    flow: &HeartbeatFlow<'_>,
    inventory: &Inventory,
    heartbeats: &dyn Heartbeats,
) -> Vec<HostHeartbeats> {
    let requests: Vec<_> =
        flow.senders.values().map(|sender| last_of(&sender.writer.id, inventory, heartbeats)).collect();
    let written: Vec<_> = stream::iter(requests).buffered(WRITERS_AT_ONCE).collect().await;
    let periods: Vec<_> = written.iter().flatten().map(|last| periods_of(flow, last)).collect();
    let arrivals = try_join_all((0..3).map(|period| {
        let ranges: Vec<_> = periods.iter().filter_map(|ranges| ranges.get(period).cloned()).collect();
        async move { heartbeats.arrived(flow, &ranges).await }
    }));
    let arrivals = arrivals.await;
    let state = |(host, last): (&&HostName, &Result<WrittenHeartbeat, String>)| match (last, &arrivals) {
        (Ok(last), Ok(arrivals)) => judge(flow, host, last, arrivals),
        (Err(why), _) | (_, Err(why)) => {
            let (host, note) = ((*host).clone(), why.clone());
            HostHeartbeats { host, state: HeartbeatState::Unknown, delay: None, missing: 0, note }
        }
    };
    flow.senders.keys().zip(&written).map(state).collect()
}

async fn last_of(
    writer: &InstanceId,
    inventory: &Inventory,
    heartbeats: &dyn Heartbeats,
) -> Result<WrittenHeartbeat, String> {
    let host = inventory.hosts.get(&writer.host).and_then(Observation::seen).ok_or("the host was not observed")?;
    if host.instances.get(writer.role.as_str()).is_none_or(|observed| observed.current.is_none()) {
        return Err(format!("{} is not installed yet", writer.role));
    }
    heartbeats.written(writer).await
}

/// The numbers of a host: those that may be on their way, the recent ones that are due, and the older ones.
fn periods_of(flow: &HeartbeatFlow<'_>, last: &WrittenHeartbeat) -> [HeartbeatRange; 3] {
    let before = |time: Duration| last.number.saturating_sub(flow.count_in(time));
    let (due, old, uncounted) = (before(flow.late), before(flow.late + RECENT), before(COUNTED));
    [last.range(due + 1, WrittenHeartbeat::HIGHEST), last.range(old + 1, due), last.range(uncounted + 1, old)]
}

/// `arrivals` has the answer for each of the periods.
fn judge(
    flow: &HeartbeatFlow<'_>,
    host: &HostName,
    last: &WrittenHeartbeat,
    arrivals: &[HeartbeatArrivals],
) -> HostHeartbeats {
    let newest = arrivals.iter().find_map(|period| Some((period, period.by_series.get(&last.series)?)));
    let highest = newest.map_or(0, |(_, newest)| newest.newest);
    let periods = periods_of(flow, last);
    let mut missing = periods.iter().zip(arrivals).skip(1).map(|(range, period)| period.lacking_up_to(range, highest));
    let (recently_missing, earlier_missing) = (missing.next().unwrap_or(0), missing.next().unwrap_or(0));
    let every = u64::try_from(flow.every.as_millis()).unwrap_or(u64::MAX);
    // The age of the oldest one that has not been overtaken.
    let waiting = match newest {
        Some((_, newest)) => last.age_of(newest.written).saturating_sub(every),
        None => last.number.min(flow.count_in(COUNTED)).saturating_sub(1).saturating_mul(every),
    };
    let taken = newest.map(|(period, newest)| {
        period.corrected(newest.arrived.checked_signed_diff(newest.written).unwrap_or_default(), last.clock_ahead)
    });
    let (state, delay) = if flow.is_late(last.age_of(last.time)) {
        (HeartbeatState::Silent, None)
    } else if flow.is_late(waiting) {
        (HeartbeatState::Late, Some(waiting))
    } else if recently_missing > 0 {
        (HeartbeatState::Partial, taken)
    } else {
        (HeartbeatState::Arriving, taken)
    };
    HostHeartbeats {
        host: host.clone(),
        state,
        delay,
        missing: recently_missing + earlier_missing,
        note: String::new(),
    }
}
