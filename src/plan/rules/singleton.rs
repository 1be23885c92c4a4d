//! Services of which only one instance may ever run: only the plan keeps a second one from starting.

use super::Safety;
use crate::desired::DesiredService;
use crate::inventory::ProcessObservation;
use crate::model::{InstanceId, RoleId};
use crate::plan::{PlanInput, Refusal};

/// Refuses two declared instances, and a declared one while an undeclared one still runs on another host.
pub(in crate::plan) fn judge(input: &PlanInput<'_>, safety: &mut Safety) {
    for service in input.platform.services.values() {
        let Some(says) = &service.module.singleton else { continue };
        if !service.instances.iter().any(|id| input.options.selects(id, &service.name)) {
            continue;
        }
        if let Some(refusal) = declared_twice(service) {
            safety.refuse(Refusal::SINGLETON, refusal.message, &refusal.help);
        }
        for name in input.platform.hosts.keys() {
            let Some(host) = input.host(name) else { continue };
            for (role, observed) in &host.instances {
                let Ok(id) = RoleId::new(role).map(|role| InstanceId::new(role, name.clone())) else { continue };
                let has_role = service.instances.iter().any(|declared| declared.role == id.role);
                let is_undeclared = has_role && !service.instances.contains(&id);
                if is_undeclared && matches!(observed.process, ProcessObservation::Running(_)) {
                    let message = format!(
                        "{} may run only once, and {id}, which is not declared, still runs: {says}",
                        service.name
                    );
                    let help = "stop it with its supervisor, check that the process has ended, and run `esplan` again";
                    safety.refuse(Refusal::SINGLETON, message, help);
                }
            }
        }
    }
}

/// The refusal of a service that may run only once and has several declared instances. It needs no host.
pub fn declared_twice(service: &DesiredService) -> Option<Refusal> {
    let says = service.module.singleton.as_ref().filter(|_| service.instances.len() > 1)?;
    let names: Vec<String> = service.instances.iter().map(ToString::to_string).collect();
    let message = format!("{} may run only once, and {} are declared: {says}", service.name, names.join(" and "));
    let help = "place it on one host; if they are separate services, give each a name with service=\"…\"";
    Refusal::called(Refusal::SINGLETON, message, help.to_owned())
}
