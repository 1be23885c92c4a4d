//! [`Heartbeats`] by the probes of a module's section `heartbeats`.

use super::scope::ProbeScope;
use super::services::Prober;
use super::values::ask;
use crate::host::Heartbeats;
use crate::inventory::{ArrivedHeartbeats, HeartbeatArrivals, HeartbeatRange, WrittenHeartbeat, printable};
use crate::model::{HeartbeatSection, InstanceId, ServiceName, ValueProbe};
use async_trait::async_trait;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::json;
use std::ops::RangeInclusive;

/// Most ranges in one request. Each needs two or three clauses, and a search service takes 1,024.
const RANGES_AT_ONCE: usize = 300;

/// Longest name of a series, and longest explanation of a wrong value, in characters.
const LONGEST: usize = 200;

/// The value of `arrived`.
#[derive(Deserialize)]
struct StoreAnswer {
    clock: u64,
    series: Vec<ArrivedHeartbeats>,
}

/// A value, and the controller's time from the request to the answer.
struct TimedValue<T> {
    value: T,
    asked: RangeInclusive<u64>,
}

impl<T> TimedValue<T> {
    /// How far a clock that the answer shows is ahead at least. Within the time of the request no difference can be seen.
    fn ahead(&self, clock: u64) -> i64 {
        let nearest = clock.max(*self.asked.start()).min(*self.asked.end());
        clock.checked_signed_diff(nearest).unwrap_or_default()
    }
}

async fn read<T: DeserializeOwned>(
    node: &str,
    probe: &ValueProbe,
    scope: &ProbeScope<'_>,
) -> Result<TimedValue<T>, String> {
    let before = scope.source.now();
    let value = ask(probe, scope).await?;
    let wrong = |error: serde_json::Error| format!("the value of `{node}`: {}", printable(&error.to_string(), LONGEST));
    Ok(TimedValue { value: serde_json::from_value(value).map_err(wrong)?, asked: before..=scope.source.now() })
}

/// The scopes of the requests about some ranges.
fn with_ranges<'a>(scope: &ProbeScope<'a>, ranges: &[HeartbeatRange]) -> Vec<ProbeScope<'a>> {
    let ranges: Vec<&HeartbeatRange> = ranges.iter().filter(|range| range.size() > 0).collect();
    let with_names = |some: &[&HeartbeatRange]| ProbeScope {
        names: [("ranges".to_owned(), json!(some))].into_iter().collect(),
        ..scope.clone()
    };
    ranges.chunks(RANGES_AT_ONCE).map(with_names).collect()
}

impl Prober {
    async fn last_heartbeat(&self, writer: &InstanceId, after_burst: bool) -> Result<WrittenHeartbeat, String> {
        let instance = self.instance_now(writer).ok_or_else(|| format!("{writer} is not declared"))?;
        let section = instance.module.heartbeats.as_ref().ok_or_else(|| format!("{writer} writes no heartbeats"))?;
        let burst = section.burst.as_ref().filter(|_| after_burst);
        let (node, probe) = burst.map_or(("written", &section.written), |burst| ("burst", burst));
        let last = read::<WrittenHeartbeat>(node, probe, &self.scope(vec![instance], Some(instance))).await?;
        if last.value.number >= WrittenHeartbeat::HIGHEST || last.value.series.len() > LONGEST {
            return Err(format!("{writer}: the number or the series of its last heartbeat is too long"));
        }
        Ok(WrittenHeartbeat { clock_ahead: last.ahead(last.value.clock), ..last.value })
    }

    fn heartbeat_section(&self, service: &ServiceName) -> Result<(&HeartbeatSection, ProbeScope<'_>), String> {
        let declared = self.service(service)?;
        let section = declared.module.heartbeats.as_ref().ok_or_else(|| format!("{service} writes no heartbeats"))?;
        Ok((section, self.scope(self.members(declared, false), None)))
    }
}

#[async_trait]
impl Heartbeats for Prober {
    async fn written(&self, writer: &InstanceId) -> Result<WrittenHeartbeat, String> {
        self.last_heartbeat(writer, false).await
    }

    async fn burst(&self, writer: &InstanceId) -> Result<WrittenHeartbeat, String> {
        self.last_heartbeat(writer, true).await
    }

    async fn arrived(&self, service: &ServiceName, ranges: &[HeartbeatRange]) -> Result<HeartbeatArrivals, String> {
        let (section, scope) = self.heartbeat_section(service)?;
        let mut arrivals = HeartbeatArrivals::default();
        for scope in with_ranges(&scope, ranges) {
            let answer = read::<StoreAnswer>("arrived", &section.arrived, &scope).await?;
            arrivals.clock_ahead = answer.ahead(answer.value.clock);
            arrivals.by_series.extend(answer.value.series.into_iter().map(|row| (row.series.clone(), row)));
        }
        Ok(arrivals)
    }

    async fn longest_delay(&self, service: &ServiceName, ranges: &[HeartbeatRange]) -> Result<Option<i64>, String> {
        let (section, scope) = self.heartbeat_section(service)?;
        let Some(probe) = &section.longest_delay else { return Ok(None) };
        let mut longest = None;
        for scope in with_ranges(&scope, ranges) {
            longest = longest.max(read::<Option<i64>>("longest-delay", probe, &scope).await?.value);
        }
        Ok(longest)
    }
}

#[cfg(test)]
mod tests {
    use super::TimedValue;

    #[test]
    fn a_clock_is_ahead_by_what_the_time_of_the_request_does_not_explain() {
        let timed = TimedValue { value: (), asked: 1000..=1200 };
        assert_eq!([400, 1000, 1100, 1200, 5200].map(|clock| timed.ahead(clock)), [-600, 0, 0, 0, 4000]);
    }
}
