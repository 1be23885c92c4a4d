//! Puts the `limits` of roles into the modules of their instances and services, where plans and runs read them. No
//! rendered file has a limit, so another one restarts nothing.

use super::{DesiredService, Instance};
use crate::model::{Cluster, InstanceId, Module, RoleLimits, ServiceName};
use std::collections::BTreeMap;
use std::sync::Arc;

/// A service, and so its removed instances, gets the longest limits of its roles. A declared instance has its own role's
/// for `ready` and `stop`.
pub(super) fn set(
    cluster: &Cluster,
    instances: &mut BTreeMap<InstanceId, Instance>,
    services: &mut BTreeMap<ServiceName, DesiredService>,
) {
    for service in services.values_mut() {
        let roles = || cluster.roles.iter().filter(|role| role.service == service.name);
        let longest = roles().map(|role| role.limits).fold(RoleLimits::default(), RoleLimits::longest);
        if longest == RoleLimits::default() {
            continue;
        }
        for role in roles() {
            let limits = RoleLimits { ready: role.limits.ready, stop: role.limits.stop, ..longest };
            let module = with_limits(&service.module, limits);
            for id in service.instances.iter().filter(|id| id.role == role.id) {
                let Some(instance) = instances.get_mut(id) else { continue };
                instance.module = Arc::clone(&module);
                if let Some(stop) = limits.stop {
                    Arc::make_mut(&mut instance.process).stop_within = stop;
                }
            }
        }
        service.module = with_limits(&service.module, longest);
    }
}

fn with_limits(module: &Module, limits: RoleLimits) -> Arc<Module> {
    let mut module = module.clone();
    let places = [
        (module.ready.as_mut().map(|gate| &mut gate.within), limits.ready),
        (module.healthy.as_mut().map(|gate| &mut gate.within), limits.healthy),
        (module.converged.as_mut().map(|gate| &mut gate.within), limits.converged),
        (module.drain.as_mut().map(|drain| &mut drain.within), limits.drain),
        (module.process.as_mut().map(|process| &mut process.stop_within), limits.stop),
    ];
    for (within, limit) in places.into_iter().filter_map(|(within, limit)| within.zip(limit)) {
        *within = limit;
    }
    Arc::new(module)
}
