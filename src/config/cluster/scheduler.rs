//! The role that runs scheduled jobs on their hosts.

use super::brings::place;
use super::role::Role;
use crate::config::module::library::Library;
use crate::config::read::Cx;
use crate::config::read::report::{duplicate, no_module};
use crate::diag::{Sources, Span, Spanned};
use crate::primitives::{ModuleName, Name};
use indexmap::IndexMap;

/// The module that runs scheduled jobs. Its role needs no declaration; one that is declared sets its parameters.
const SCHEDULER: &str = "scheduler";

/// Refuses two schedules of one job.
fn once(role: &Role, cx: &Cx) {
    let mut places: IndexMap<&Name, Span> = IndexMap::new();
    for schedule in &role.schedules {
        if let Some(first) = places.insert(&schedule.job.value, schedule.span) {
            let what = format!("the schedule of `{}`", schedule.job);
            cx.report(duplicate(&what, schedule.span, first, "keep one of them; `every` can be less than a day"));
        }
    }
}

/// Places the scheduler on the hosts of all roles that have a schedule.
pub(super) fn add_scheduler(roles: &mut Vec<Role>, library: &mut Library<'_>, cx: &Cx, sources: &mut Sources) {
    let with_schedule = roles.iter().filter(|role| !role.schedules.is_empty());
    with_schedule.clone().for_each(|role| once(role, cx));
    let Some(first) = with_schedule.clone().flat_map(|role| &role.schedules).map(|schedule| schedule.span).next()
    else {
        return;
    };
    let Ok(module) = ModuleName::new(SCHEDULER) else { return };
    let names: Vec<&str> = library.names.iter().map(String::as_str).collect();
    if !names.contains(&SCHEDULER) {
        cx.report(no_module(SCHEDULER, first, &names));
        return;
    }
    library.need(&module, cx, sources);
    let hosts = with_schedule.flat_map(|role| &role.hosts).map(|host| host.value.clone()).collect();
    place(roles, &Spanned::new(module, first), hosts, cx);
}
