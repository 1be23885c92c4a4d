//! `esapply rollback`: a change to the previous generation, canary first. Each instance is held as rolled back right
//! before it is stopped. So an interrupted rollback is finished by the next run, and the newer generation is tried
//! again only when something else is declared.

use super::planner::converge;
use crate::certificates::{Certificate, utc_date};
use crate::desired::{About, Instance};
use crate::diff::{Change, rounds};
use crate::expr::Context;
use crate::inventory::{
    Hold, HoldKind, HostObservation, InstanceObservation, Inventory, Observation, Previous, SoftwareObservation,
    printable, version_in, version_of,
};
use crate::model::{Digest, InstanceId, Strategy};
use crate::plan::data::fingerprint::relied_on;
use crate::plan::known::current_files::CurrentFiles;
use crate::plan::known::facts::is_one_way;
use crate::plan::rules::Safety;
use crate::plan::rules::versions::{JudgedChange, KnownMembers};
use crate::plan::{Note, Plan, PlanInput, PlanReport, Refusal};
use std::collections::BTreeMap;

pub(super) fn plan(input: &PlanInput<'_>) -> (Plan, PlanReport) {
    let mut safety = Safety::default();
    let (inventory, rollbacks) = with_rollback_holds(input, &mut safety);
    let (mut plan, mut report) = converge(&PlanInput { inventory: &inventory, ..*input }, safety);
    plan.fingerprints = relied_on(&plan.steps, input.platform, input.inventory);
    // The instances are not held yet: the plan lists their rollbacks instead.
    plan.changes.retain(|change| {
        let follows_from_hold = matches!(change, Change::Held { .. } | Change::RestartPending { .. });
        !(follows_from_hold && change.instance().is_some_and(|id| rollbacks.contains_key(id)))
    });
    plan.changes.extend(rollbacks.iter().map(|(id, rollback)| {
        let (instance, to, software) = (id.clone(), rollback.to, rollback.software.clone());
        Change::GoesBack { instance, to, software }
    }));
    plan.summary.changes = plan.changes.iter().filter(|change| !change.only_shown()).count();
    report.notes.retain(|note| match note {
        Note::Held { instance, .. } | Note::Blocked { by: instance, .. } => !rollbacks.contains_key(instance),
        _ => true,
    });
    (plan, report)
}

/// The rollback of one instance.
struct RollbackTarget {
    /// The generation that it returns to.
    to: Digest,
    /// `NAME FROM -> TO`.
    software: Vec<String>,
}

/// The inventory as if the selected instances were held as rolled back already, and the rollback of each.
fn with_rollback_holds(
    input: &PlanInput<'_>,
    safety: &mut Safety,
) -> (Inventory, BTreeMap<InstanceId, RollbackTarget>) {
    let mut inventory = input.inventory.clone();
    let mut rollbacks = BTreeMap::new();
    let rounds = rounds(input.platform, input.inventory);
    for instance in input.platform.declared.values().filter(|instance| input.selects(instance)) {
        let Some(Observation::Seen(host)) = inventory.hosts.get_mut(&instance.id.host) else { continue };
        let Some(observed) = host.instances.get(instance.id.role.as_str()) else { continue };
        // A held instance stays as it is, and one that was never there has no previous generation.
        let is_held = observed.held.as_ref().is_some_and(|held| held.holds(instance.content_generation));
        if is_held || observed.current.is_none() {
            continue;
        }
        let is_phased = rounds.first.phases.contains_key(&instance.service);
        let previous = previous_generation(instance, host, observed, is_phased).and_then(|previous| {
            let Some(flaw) = unusable_certificate(observed, previous, input.inventory.observed_at) else {
                return Ok(previous);
            };
            let why = format!("{}: its previous generation {flaw}", instance.id);
            Err(NoWayBack {
                why,
                help: "declare the settings that you want, and run `esapply`",
                if_waived: Some(previous),
            })
        });
        let previous = match previous {
            Ok(previous) => previous,
            Err(NoWayBack { why, help, if_waived }) => {
                safety.refuse(Refusal::NO_WAY_BACK, why, help);
                let is_waived = input.options.waives(Refusal::NO_WAY_BACK);
                let Some(previous) = if_waived.filter(|_| is_waived) else { continue };
                previous
            }
        };
        let (from, to) = (Some(instance.content_generation), previous.generation);
        let rollback = RollbackTarget { to, software: replaced_software(instance, observed, previous) };
        let hold = Hold {
            by: String::new(),
            why: String::new(),
            what: HoldKind::RolledBack,
            from,
            to: Some(to),
            failed: false,
        };
        if let Some(observed) = host.instances.get_mut(instance.id.role.as_str()) {
            observed.held = Some(hold);
        }
        rollbacks.insert(instance.id.clone(), rollback);
    }
    (inventory, rollbacks)
}

/// Why an instance can't be rolled back.
struct NoWayBack<'a> {
    why: String,
    help: &'static str,
    /// The generation that it returns to when the operator waives the refusal.
    if_waived: Option<&'a Previous>,
}

impl NoWayBack<'_> {
    fn never(why: String, help: &'static str) -> Self {
        Self { why, help, if_waived: None }
    }
}

/// The generation that an instance returns to. `is_phased` says that its service is in a change with several phases.
fn previous_generation<'a>(
    instance: &Instance,
    host: &HostObservation,
    observed: &'a InstanceObservation,
    is_phased: bool,
) -> Result<&'a Previous, NoWayBack<'a>> {
    let (id, service) = (&instance.id, &instance.service);
    let declare = "declare the version and settings that you want, and run `esapply`";
    if is_phased {
        let why = format!("{id}: {service} has not finished a change that needs several phases");
        let help = "run `esapply` to finish the change, or declare the version that it runs";
        return Err(NoWayBack::never(why, help));
    }
    let is_complete = |previous: &&Previous| {
        let mut software = previous.software.iter();
        observed.generations.contains(&previous.generation)
            && observed.current != Some(previous.generation)
            && software.all(|folder| host.software.get(folder) == Some(&SoftwareObservation::Intact))
    };
    let Some(previous) = observed.previous.as_ref().filter(is_complete) else {
        return Err(NoWayBack::never(format!("{id} has no complete previous generation"), declare));
    };
    if previous.phased {
        let why = format!("{id}: its previous generation is from the middle of a change with several phases");
        return Err(NoWayBack::never(why, declare));
    }
    let module = &instance.module;
    let before = version_of(module, &previous.software);
    let versions = before.zip(observed.version_of(module)).filter(|(before, now)| before != now);
    // A change that has needed an outage needs one on its way back.
    let earlier = previous.about.as_deref().filter(|_| observed.current == Some(instance.content_generation));
    // The files of the previous generation are not observed.
    let earlier = earlier.and_then(About::parse).map(|about| instance.in_outage_rules(&about.into(), &BTreeMap::new()));
    let is_outage = |context: Context| {
        module.upgrade.outages.iter().any(|rule| context.eval_bool(&rule.condition.0).unwrap_or(true))
    };
    let can_mix = match module.strategy {
        Strategy::Rolling => !earlier.is_some_and(is_outage),
        Strategy::Recreate { on_version_only } => on_version_only && versions.is_none(),
    };
    if !can_mix {
        let why =
            format!("{id} can't be rolled back: {service} can't run its current and previous generations side by side");
        return Err(NoWayBack::never(why, declare));
    }
    let Some((before, now)) = versions else { return Ok(previous) };
    if is_one_way(instance, &before, &now) {
        let why = format!("{id} can't be rolled back from {now} to {before}, which may not be able to read its data");
        let help = "keep the newer version, or restore a backup that the older one can read";
        return Err(NoWayBack { why, help, if_waived: Some(previous) });
    }
    // A rollback adds and removes no members.
    let members = &KnownMembers::default();
    let files = CurrentFiles::of(instance, Some(observed));
    let change = JudgedChange { instance, observed: Some(observed), files, from: &now, to: &before, members };
    match module.upgrade.steps.iter().find_map(|step| change.objection(step)) {
        Some(objection) => Err(NoWayBack {
            why: format!("{id} can't be rolled back: {}", objection.why),
            help: "keep the newer version",
            if_waived: Some(previous),
        }),
        None => Ok(previous),
    }
}

/// The software that has another version in the previous generation, `NAME FROM -> TO`.
fn replaced_software(instance: &Instance, observed: &InstanceObservation, previous: &Previous) -> Vec<String> {
    let required = instance.module.requires.iter().map(|required| &required.module);
    let modules = std::iter::once(&instance.module.name).chain(required);
    let replaced = modules.filter_map(|module| {
        let version = |software: &[String]| software.iter().find_map(|folder| version_in(module.as_str(), folder));
        let (now, before) = (version(&observed.software)?, version(&previous.software)?);
        (now != before).then(|| format!("{} {now} -> {before}", module.value))
    });
    replaced.collect()
}

/// Why the certificate that comes back with the previous generation is of no use.
fn unusable_certificate(observed: &InstanceObservation, previous: &Previous, now: Option<u64>) -> Option<String> {
    if observed.tls_in_use().is_some_and(|tls| !tls.was_in_use) {
        return Some("is from before `tls`, so the other instances may not accept it".to_owned());
    }
    let (about, now) = (About::parse(previous.about.as_deref()?)?, now?);
    about.texts.iter().find_map(|(param, text)| {
        let end = Certificate::from_pem(text).ok()?.not_after;
        (end < now)
            .then(|| format!("has a certificate in `{}` that expired on {}", printable(param, 64), utc_date(end)))
    })
}
