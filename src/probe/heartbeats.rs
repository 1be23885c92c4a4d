//! [`Heartbeats`] by the probes of a module's section `heartbeats`.

use super::scope::ProbeScope;
use super::services::Prober;
use super::values::ask;
use crate::desired::{HeartbeatFlow, HeartbeatSender};
use crate::host::Heartbeats;
use crate::inventory::{ArrivedHeartbeats, HeartbeatArrivals, HeartbeatRange, WrittenHeartbeat, printable};
use crate::model::{HeartbeatSection, InstanceId, Module, ValueProbe};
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

fn section_of(module: &Module) -> Result<&HeartbeatSection, String> {
    module.heartbeats.as_ref().ok_or_else(|| format!("module {} writes no heartbeats", module.name.value))
}

async fn last_heartbeat(node: &str, probe: &ValueProbe, scope: &ProbeScope<'_>) -> Result<WrittenHeartbeat, String> {
    let last = read::<WrittenHeartbeat>(node, probe, scope).await?;
    if last.value.number >= WrittenHeartbeat::HIGHEST || last.value.series.len() > LONGEST {
        return Err(format!("the value of `{node}`: its number or its series is too long"));
    }
    Ok(WrittenHeartbeat { clock_ahead: last.ahead(last.value.clock), ..last.value })
}

impl Prober {
    /// The section of an instance that writes heartbeats, and the scope of a request to it alone.
    fn heartbeat_writer(&self, id: &InstanceId) -> Result<(&HeartbeatSection, ProbeScope<'_>), String> {
        let instance = self.instance_now(id).ok_or_else(|| format!("{id} is not declared"))?;
        Ok((section_of(&instance.module)?, self.scope(vec![instance], Some(instance))))
    }

    /// The scope of each request about some ranges.
    fn range_scopes(&self, flow: &HeartbeatFlow<'_>, ranges: &[HeartbeatRange]) -> Result<Vec<ProbeScope<'_>>, String> {
        let scope = self.scope(self.members(self.service(&flow.service.name)?, false), None);
        let ranges: Vec<&HeartbeatRange> = ranges.iter().filter(|range| range.size() > 0).collect();
        let with_names = |some: &[&HeartbeatRange]| {
            let names = [("ranges".to_owned(), json!(some)), ("stores".to_owned(), json!(flow.stores))];
            ProbeScope { names: names.into_iter().collect(), ..scope.clone() }
        };
        Ok(ranges.chunks(RANGES_AT_ONCE).map(with_names).collect())
    }
}

#[async_trait]
impl Heartbeats for Prober {
    async fn written(&self, writer: &InstanceId) -> Result<WrittenHeartbeat, String> {
        let (section, scope) = self.heartbeat_writer(writer)?;
        last_heartbeat("written", &section.written, &scope).await
    }

    async fn burst(&self, sender: &HeartbeatSender<'_>) -> Result<WrittenHeartbeat, String> {
        let (section, mut scope) = self.heartbeat_writer(&sender.writer.id)?;
        let Some(burst) = &section.burst else { return self.written(&sender.writer.id).await };
        scope.names.insert("via".to_owned(), json!(sender.via));
        last_heartbeat("burst", burst, &scope).await
    }

    async fn arrived(&self, flow: &HeartbeatFlow<'_>, ranges: &[HeartbeatRange]) -> Result<HeartbeatArrivals, String> {
        let probe = &section_of(&flow.service.module)?.arrived;
        let mut arrivals = HeartbeatArrivals::default();
        for scope in self.range_scopes(flow, ranges)? {
            let answer = read::<StoreAnswer>("arrived", probe, &scope).await?;
            arrivals.clock_ahead = answer.ahead(answer.value.clock);
            arrivals.by_series.extend(answer.value.series.into_iter().map(|row| (row.series.clone(), row)));
        }
        Ok(arrivals)
    }

    async fn longest_delay(&self, flow: &HeartbeatFlow<'_>, ranges: &[HeartbeatRange]) -> Result<Option<i64>, String> {
        let Some(probe) = &section_of(&flow.service.module)?.longest_delay else { return Ok(None) };
        let mut longest = None;
        for scope in self.range_scopes(flow, ranges)? {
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
