//! The messages of a plan for a case: without a waiver, with one, and for the nearest case that is not refused.

use super::cases::{Case, Says, of};
use crate::modules::{Golden, platform_of as expanded};
use crate::scenarios::converged;
use es_cluster::check::check;
use es_cluster::desired::Platform;
use es_cluster::inventory::Inventory;
use es_cluster::model::Name;
use es_cluster::plan::{Outcome, Plan, PlanInput, PlanOptions, PlanReport, Refusal, StepKind, Warning, plan};
use es_cluster::render::{self, TextOptions};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

/// The reason of each waiver: a single word, which no line break splits.
pub(super) const WHY: &str = "ticket-4711";

/// The platforms of `cluster.kdl` texts. Many cases share one.
#[derive(Default)]
pub(super) struct Meanings {
    platform: BTreeMap<String, Platform>,
    refused: BTreeMap<String, BTreeSet<String>>,
}

impl Meanings {
    fn of(&mut self, text: &str) -> Platform {
        // The named `refuse` of modules have their cases beside the module. Here all services run as root.
        let platform = || Platform { objections: BTreeMap::new(), ..expanded(&Golden(text), "golden.kdl") };
        self.platform.entry(text.to_owned()).or_insert_with(platform).clone()
    }

    /// The names of the refusals while everything is as declared.
    fn refused(&mut self, text: &str) -> &BTreeSet<String> {
        let platform = self.of(text);
        self.refused.entry(text.to_owned()).or_insert_with(|| {
            let (made, _) = planned(&platform, &converged(&platform), &PlanOptions::default());
            made.refusals.iter().map(|refusal| refusal.name.to_string()).collect()
        })
    }
}

fn planned(platform: &Platform, inventory: &Inventory, options: &PlanOptions) -> (Plan, PlanReport) {
    plan(&PlanInput { platform, inventory, options })
}

fn waiving(name: &str, options: PlanOptions) -> PlanOptions {
    PlanOptions { waivers: [(Name::new(name).expect("a name"), WHY.to_owned())].into(), ..options }
}

/// The messages about a rule, without a waiver and with one.
pub(super) fn told(case: &Case, meanings: &mut Meanings, broken: &mut Vec<String>) -> String {
    let declared = case.declared.as_ref().expect("a cluster file");
    let mut platform = meanings.of(declared);
    let had = meanings.of(case.had.as_ref().unwrap_or(declared));
    let mut inventory = converged(&had);
    for one in had.declared.values() {
        of(&mut inventory, one.id.role.as_str(), one.id.host.as_str()).about = Some(one.about());
    }
    (case.change)(&mut platform, &mut inventory);
    let options = (case.options)(&platform);
    let (made, _) = planned(&platform, &inventory, &options);
    let (waived, report) = planned(&platform, &inventory, &waiving(&case.name, options));
    let mut wrong = |what: &str| broken.push(format!("{} ({}): {what}", case.rule, case.name));
    let mut told = match case.says {
        Says::No => refused(case, &made, &mut wrong),
        Says::Waits => waits(case, &made, &waived, &mut wrong),
        Says::Wish => wished(case, &made, &waived, &mut wrong),
        Says::Asked => asked(case, &made, &waived, &mut wrong),
    };
    if case.says != Says::Wish {
        taken_on(case, &waived, &report, &mut wrong);
    }
    if case.says == Says::No && waived.applyable() {
        let violations = check(&waived, &platform, &inventory);
        if !violations.is_empty() {
            wrong(&format!("what was taken on is a violation: {violations:?}"));
        }
    }
    if let Some((what, declared)) = &case.beside {
        if meanings.refused(declared).contains(&case.name) {
            wrong(&format!("{what} is refused as well"));
        }
        _ = writeln!(told, "    accepts: {what}");
    }
    told
}

/// Whether a message is about this case. For a requirement it must name the role.
fn is_about(case: &Case, message: &str) -> bool {
    let by = case.by.as_ref().is_none_or(|(role, _)| {
        requirement(message).is_some_and(|(_, roles, _, _)| roles.split(", ").any(|one| one == role))
    });
    by && (case.of)(message)
}

/// What a host has, the roles that need something else, the verb for one role, and what they need.
fn requirement(message: &str) -> Option<(&str, &str, &str, &str)> {
    let (has, rest) = message.rsplit_once("; ")?;
    let verbs = [(" needs ", " needs "), (" need ", " needs "), (" should have ", " should have ")];
    let (verb, singular) = verbs.into_iter().find(|(verb, _)| rest.contains(verb))?;
    let (roles, wants) = rest.split_once(verb)?;
    Some((has, roles, singular, wants))
}

/// The message without the other roles that have the same requirement, since those depend on other modules.
fn alone(case: &Case, message: &str) -> String {
    match (&case.by, requirement(message)) {
        (Some((role, _)), Some((has, _, verb, wants))) => format!("{has}; {role}{verb}{wants}"),
        _ => message.to_owned(),
    }
}

/// The warning that a case causes.
fn warned<'p>(case: &Case, made: &'p Plan, wrong: &mut impl FnMut(&str)) -> Option<&'p Warning> {
    let about = |warning: &&Warning| warning.name.as_str() == case.name && is_about(case, &warning.message);
    let found = made.warnings.iter().find(about);
    if found.is_none() {
        wrong(&format!("no such warning; there are {:?}", made.warnings));
    }
    found
}

fn refused(case: &Case, made: &Plan, wrong: &mut impl FnMut(&str)) -> String {
    let about = |refusal: &&Refusal| refusal.name.as_str() == case.name && is_about(case, &refusal.message);
    let Some(found) = made.standing_refusals().find(about) else {
        let all: Vec<String> = made.refusals.iter().map(|one| format!("{}: {}", one.name, one.message)).collect();
        wrong(&format!("no such refusal; there are {all:?}, warnings {:?}", made.warnings));
        return String::new();
    };
    let unobserved = found.name.as_str() == Refusal::UNOBSERVED;
    if made.outcome() != if unobserved { Outcome::Unobserved } else { Outcome::Refused } {
        wrong(&format!("the plan ends with {:?}", made.outcome()));
    }
    if found.help.is_empty() || found.help == found.message {
        wrong("the message has no help");
    }
    format!("refused: {}\n    help: {}\n", alone(case, &found.message_with_place()), found.help)
}

/// A condition that passes by itself. The plan waits for it, and does not wait if it is waived.
fn waits(case: &Case, made: &Plan, waived: &Plan, wrong: &mut impl FnMut(&str)) -> String {
    let Some(found) = warned(case, made, wrong) else { return String::new() };
    if !found.message.contains(" waits until that has passed") {
        wrong("it does not say that the plan waits for it");
    }
    if !made.applyable() {
        wrong("a condition that passes by itself refuses the plan");
    }
    format!("warning: {}\n    waived: {}\n", found.message, instead(case, waived))
}

/// An optional requirement. The warning says what is missing. It refuses nothing, so there is nothing to waive.
fn wished(case: &Case, made: &Plan, waived: &Plan, wrong: &mut impl FnMut(&str)) -> String {
    let Some(found) = warned(case, made, wrong) else { return String::new() };
    if made.refusals.iter().chain(&waived.refusals).any(|refusal| refusal.name.as_str() == case.name) {
        wrong("an optional requirement refuses the plan");
    }
    let idle = |warning: &Warning| warning.name.as_str() == "waiver" && warning.message.contains(&case.name);
    if !waived.warnings.iter().any(idle) {
        wrong("the plan does not say that its waiver has no effect");
    }
    format!("warning: {}\n", alone(case, &found.message))
}

/// A condition that only the service can tell. A step of the plan asks it, unless it is waived.
fn asked(case: &Case, made: &Plan, waived: &Plan, wrong: &mut impl FnMut(&str)) -> String {
    let asks = |plan: &Plan| {
        plan.steps.iter().any(|step| match &step.kind {
            StepKind::Before { rules, .. } => rules.iter().any(|rule| case.name.ends_with(&format!(".{rule}"))),
            _ => false,
        })
    };
    if !asks(made) || !made.applyable() {
        wrong("no step asks for it before the phase");
    }
    if asks(waived) {
        wrong("a step asks for it in spite of its waiver");
    }
    format!("asked before the phase; waived: {}\n", instead(case, waived))
}

/// The message of a plan about a waived rule, which is not asked.
fn instead(case: &Case, waived: &Plan) -> String {
    let said = waived.refusals.iter().find(|refusal| refusal.name.as_str() == case.name);
    said.map_or_default(|refusal| format!("{}\n    help: {}", refusal.message, refusal.help))
}

/// Checks that the plan has the waiver with its reason, and shows it. The journal is written from the plan.
fn taken_on(case: &Case, waived: &Plan, report: &PlanReport, wrong: &mut impl FnMut(&str)) {
    let of = |refusal: &&Refusal| refusal.name.as_str() == case.name;
    if !waived.refusals.iter().filter(of).any(|refusal| refusal.waived.as_deref() == Some(WHY)) {
        wrong("the plan has no refusal with this waiver, so the journal would lack it");
    }
    if waived.standing_refusals().any(|refusal| of(&refusal)) {
        wrong("the plan is refused in spite of the waiver");
    }
    if !render::text(waived, report, &TextOptions::default()).contains(WHY) {
        wrong("the plan does not show the waiver");
    }
}
