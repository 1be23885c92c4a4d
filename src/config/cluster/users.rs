//! `per-service` of `user`: the user of each service that declares none.

use super::role::{Role, RunAs};
use crate::config::module::library::Library;
use crate::primitives::{Digest, ServiceName};

/// The longest name that `useradd` accepts.
const LONGEST_LOGIN: usize = 32;

/// Digits of a digest at the end of a name that was too long.
const DIGITS: usize = 6;

/// Gives `run-as` to the roles that lack it. A role that ships the host's logs also gets the group of `user`, which the log
/// folders have. On a running platform they have that group already, so the shipper can read them throughout the change.
pub(super) fn give_own_users(user: &str, roles: &mut [Role], library: &Library<'_>) {
    let module_of = |role: &Role| library.read.get(&role.module.value).cloned().flatten();
    for role in roles.iter_mut().filter(|role| role.external.is_empty()) {
        let Some(module) = module_of(role).filter(|module| module.process.is_some()) else { continue };
        role.run_as.get_or_insert_with(|| RunAs { user: login_of(user, &role.service), group: None });
        if module.ships_host_logs() {
            for run_as in role.run_as.iter_mut().chain(role.run_as_on.values_mut()) {
                run_as.group.get_or_insert_with(|| user.to_owned());
            }
        }
    }
    // A role without a process has only jobs. They run as the same user, whether an operator or a schedule starts them.
    let runs_jobs = |role: &&Role| module_of(role).is_some_and(|module| module.scheduled_jobs().is_some());
    let Some(scheduler) = roles.iter().find(runs_jobs).cloned() else { return };
    let has_only_jobs = |role: &&mut Role| module_of(role).is_some_and(|module| module.process.is_none());
    for role in roles.iter_mut().filter(has_only_jobs).filter(|role| !role.schedules.is_empty()) {
        role.run_as.clone_from(&scheduler.run_as);
        role.run_as_on.clone_from(&scheduler.run_as_on);
    }
}

/// `USER-SERVICE`. Hosts keep this name, so it must never change.
fn login_of(user: &str, service: &ServiceName) -> String {
    let login = format!("{user}-{service}");
    if login.len() <= LONGEST_LOGIN {
        return login;
    }
    let digits: String = Digest::of(login.as_bytes()).to_string().chars().take(DIGITS).collect();
    let beginning: String = login.chars().take(LONGEST_LOGIN - DIGITS - 1).collect();
    format!("{beginning}-{digits}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_names_of_services_give_different_logins_that_useradd_accepts() {
        let login = |service: &str| login_of("es_cluster", &ServiceName::new(service).unwrap());
        assert_eq!(login("opensearch-dashboards"), "es_cluster-opensearch-dashboards");
        let (first, second) = (login("opensearch-archive-exporter-a"), login("opensearch-archive-exporter-b"));
        assert!(first != second && first.len() == 32 && first.starts_with("es_cluster-opensearch-arc-"), "{first}");
    }
}
