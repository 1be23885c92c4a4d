//! The order of services, tiers and instances, as graphs. Each transform is a file and returns data, so that the graph
//! of a plan can also be shown.

mod cycle;
mod reduce;
mod services;
mod sort;
mod stages;
#[cfg(test)]
mod tests;

pub use cycle::Cycle;
pub use reduce::reduced;
pub use stages::{Stage, Stages, TierOrder};

use crate::desired::Platform;
use crate::model::ServiceName;

/// The services, each after those that it depends on; by name where there is no other order.
///
/// # Errors
/// When services depend on each other in a circle.
pub fn service_order(platform: &Platform) -> Result<Vec<ServiceName>, Cycle> {
    let graph = services::edges(platform);
    let order = sort::by_name(&graph).ok_or_else(|| cycle::find(&graph))?;
    Ok(order.into_iter().map(|node| graph[node].clone()).collect())
}

/// The services that a service depends on, directly or through others.
pub fn before(platform: &Platform, service: &ServiceName) -> Vec<ServiceName> {
    services::before(&services::edges(platform), service)
}

/// Those of them that it needs to run: not those that it only changes after.
pub fn needed(platform: &Platform, service: &ServiceName) -> Vec<ServiceName> {
    services::before(&services::edges_of_need(platform), service)
}

/// The tiers of all services as one graph: what starts after what. Transitively reduced.
///
/// # Errors
/// When services depend on each other in a circle.
pub fn stages(platform: &Platform, order: impl Fn(&ServiceName) -> TierOrder) -> Result<Stages, Cycle> {
    let services = service_order(platform)?;
    Ok(stages::build(platform, &services, &services::edges(platform), order))
}
