//! What a module's section `heartbeats` makes of the answers of a case.

use crate::desired::{HeartbeatFlow, HeartbeatSender, Instance, Platform};
use crate::host::Heartbeats as _;
use crate::inventory::ArrivedHeartbeats;
use crate::probe::Prober;

/// The parts of the flow, the last heartbeat of an instance's host, and what has arrived of its series: a line for each.
pub(super) async fn readings(platform: &Platform, prober: &Prober, instance: &Instance) -> Vec<String> {
    let Some(flow) = platform.flow() else { return vec!["no flow".to_owned()] };
    let senders: Vec<&str> = flow.senders.keys().map(|host| host.as_str()).collect();
    let mut lines = vec![format!("senders: {}.", senders.join(", "))];
    lines.push(format!("late after {} s", flow.late.as_secs()));
    lines.extend(flow.forwarders.iter().map(|service| format!("forwarder: {}", service.name)));
    if let Some(sender) = flow.senders.get(&instance.id.host) {
        lines.extend(answers(&flow, sender, prober).await.unwrap_or_else(|why| vec![format!("unread: {why}")]));
    }
    lines
}

async fn answers(
    flow: &HeartbeatFlow<'_>,
    sender: &HeartbeatSender<'_>,
    prober: &Prober,
) -> Result<Vec<String>, String> {
    let mut lines = Vec::new();
    let (last, after_burst) = (prober.written(&sender.writer.id).await?, prober.burst(sender).await?);
    lines.push(format!("written: {} {}, clock {} ms ahead", last.series, last.number, last.clock_ahead));
    lines.push(format!("burst: {}", after_burst.number));
    let ranges = [last.range(1, last.number)];
    let arrivals = prober.arrived(flow, &ranges).await?;
    for ArrivedHeartbeats { series, count, newest, written, arrived } in arrivals.by_series.values() {
        lines.push(format!("arrived: {count} of {series} up to {newest}, written {written}, arrived {arrived}"));
    }
    lines.push(format!("store: clock {} ms ahead", arrivals.clock_ahead));
    let longest = prober.longest_delay(flow, &ranges).await?;
    lines.extend(longest.map(|delay| format!("longest delay: {delay} ms")));
    Ok(lines)
}
