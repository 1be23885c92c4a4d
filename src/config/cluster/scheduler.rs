//! The role that runs scheduled jobs on their hosts.

use super::brings::place;
use super::compat::unevaluable;
use super::merge::params_of;
use super::ports::template_params;
use super::role::Role;
use super::schedules::{JobSchedule, ScheduleTimes};
use crate::config::module::library::Library;
use crate::config::module::{DefaultSchedule, Module};
use crate::config::read::Cx;
use crate::config::read::report::{duplicate, no_module};
use crate::diag::{Code, Diag, Sources, Span, Spanned};
use crate::expr::Context;
use crate::primitives::{ModuleName, Name};
use indexmap::IndexMap;
use std::time::Duration;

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

/// Gives the role the schedules that the jobs of its module bring, unless it has its own for them.
fn add_default_schedules(role: &mut Role, module: &Module, cx: &Cx) {
    for (name, job) in &module.jobs {
        let Some(default) = &job.schedule else { continue };
        let is_declared = role.schedules.iter().any(|schedule| schedule.job.value == *name);
        if !is_declared && applies(default, role, module, cx) {
            let every = chosen_interval(name, default, role, module, cx).unwrap_or(default.every);
            let (job, times) = (Spanned::new(name.clone(), role.span), ScheduleTimes::Every(every));
            role.schedules.push(JobSchedule { job, times, start_within: every, span: role.span });
        }
    }
}

/// The interval that the parameters of the role give a schedule.
fn chosen_interval(job: &Name, schedule: &DefaultSchedule, role: &Role, module: &Module, cx: &Cx) -> Option<Duration> {
    let interval = schedule.interval.as_ref()?;
    let context = Context::new(&template_params(&params_of(role, None, module)).into());
    let millis = match context.eval(&interval.0) {
        Ok(value) if value.is_null() => return None,
        Ok(value) => value.as_u64().filter(|millis| *millis > 0 && millis.is_multiple_of(1000)),
        Err(error) => return cx.fail(unevaluable(interval, &error, format!("for `{}`", role.id))),
    };
    millis.map(Duration::from_millis).or_else(|| {
        let message = format!("the interval of the job `{job}` must have whole seconds, 1 or more");
        let diag = Diag::at(Code::WrongType, role.span, message).label("this role sets it");
        cx.fail(diag.help("write, for example, \"10m\""))
    })
}

/// Whether a schedule is needed on some host of the role.
fn applies(schedule: &DefaultSchedule, role: &Role, module: &Module, cx: &Cx) -> bool {
    let Some(when) = &schedule.when else { return true };
    let holds = |host| Context::new(&template_params(&params_of(role, host, module)).into()).eval_bool(&when.0);
    let hosts = std::iter::once(None).chain(role.overrides.keys().map(Some));
    match hosts.map(holds).collect::<Result<Vec<bool>, _>>() {
        Ok(verdicts) => verdicts.contains(&true),
        Err(error) => {
            cx.report(unevaluable(when, &error, format!("for `{}`", role.id)));
            false
        }
    }
}

/// Places the scheduler on the hosts of all roles that have a schedule.
pub(super) fn add_scheduler(roles: &mut Vec<Role>, library: &mut Library<'_>, cx: &Cx, sources: &mut Sources) {
    for role in roles.iter_mut().filter(|role| role.external.is_empty() && !library.broken.contains(&role.module.value))
    {
        if let Some(Some(module)) = library.read.get(&role.module.value) {
            add_default_schedules(role, module, cx);
        }
    }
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
