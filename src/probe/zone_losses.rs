//! Asks the safety rules of each service about the loss of each zone, for `esplan status`.

use super::collect::LOOK_WITHIN;
use super::questioning::QUESTIONS;
use crate::desired::Platform;
use crate::host::{Question, Services};
use crate::inventory::{ZoneLoss, lasting_rules};
use futures::StreamExt as _;
use tokio::time::{Instant, timeout_at};

/// Adds the verdicts. A rule that can't judge several instances, or answers late, has none.
pub async fn judge_zone_losses(platform: &Platform, losses: &mut [ZoneLoss], services: &dyn Services) {
    let deadline = Instant::now() + 2 * LOOK_WITHIN;
    // The rules send the same requests for every zone.
    let shared = services.for_one_look();
    let services = shared.as_deref().unwrap_or(services);
    let judge = |loss| judge_loss(platform, loss, services, deadline);
    futures::stream::iter(losses).for_each_concurrent(QUESTIONS, judge).await;
}

async fn judge_loss(platform: &Platform, loss: &mut ZoneLoss, services: &dyn Services, deadline: Instant) {
    let Some(service) = platform.services.get(&loss.service) else { return };
    if !service.module.rolling.stops_together || loss.remaining.is_empty() {
        return;
    }
    for rule in lasting_rules(&service.module) {
        let instances = [&loss.in_zone[..], &loss.down[..]].concat();
        let question = Question::SafeTogether { instances, rule: rule.name.clone() };
        if let Ok(verdict) = timeout_at(deadline, services.ask(&question)).await {
            loss.verdicts.insert(rule.name.clone(), verdict);
        }
    }
}
