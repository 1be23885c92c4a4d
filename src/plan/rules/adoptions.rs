//! Refuses to take over a hand-started process that is not as its role declares it.

use super::Safety;
use crate::inventory::{Adoption, InstanceObservation, OldUnit, printable};
use crate::plan::Refusal;
use crate::plan::known::Known;
use crate::plan::known::facts::Facts;

pub(in crate::plan) fn judge(known: &Known<'_>, safety: &mut Safety) {
    for facts in known.selected() {
        let (Some(adopts), Some(observed)) = (&facts.declared.adopts, facts.observed) else { continue };
        let Some(seen) = observed.adoption.as_ref() else { continue };
        let (id, link) = (facts.id(), &adopts.link);
        warn_of_silence(known, facts, safety);
        for problem in &seen.unfit {
            let message = format!("{id}: {}", printable(problem, 300));
            let help = "remove the role, or its `adopt`, from the file: the process then stays as it is";
            safety.refuse(Refusal::ADOPTION, message, help);
        }
        for (param, folder) in &seen.elsewhere {
            let folder = printable(folder, 200);
            let message = format!("{id}: part of its data is in {folder}, and `{param}` does not name that folder");
            safety.refuse(Refusal::ADOPTION, message, &format!("write `{param} \"{folder}\"` into its role"));
        }
        for port in &seen.taken {
            let message = format!(
                "{id}: port {port} is held by a process that es_cluster does not recognise, or that runs as another \
                 user"
            );
            let help = "find it with `ss -ltnp` (as root), and stop it by hand";
            safety.refuse(Refusal::ADOPTION, message, help);
        }
        judge_undeclared_unit(facts, observed, seen, safety);
        if let Some(unit) = &seen.old_unit {
            judge_old_unit(known, facts, unit, safety);
            judge_user(facts, seen, safety);
        }
        judge_version(facts, seen, safety);
        let Some(data) = &adopts.data else { continue };
        if let Some(linked) = seen.linked.as_ref().filter(|linked| *linked != data) {
            let is =
                if linked == "." { "a folder".to_owned() } else { format!("a link to {}", printable(linked, 200)) };
            let help = "move its content away, or declare the folder that has the data";
            let message = format!("{id}: {link} is {is}, and should be a link to the declared folder {data}");
            safety.refuse(Refusal::ADOPTION, message, help);
        }
        match seen.keeps {
            Some(true) => {}
            Some(false) => {
                let message = format!("{id}: {data} does not belong to the user that services run as");
                let help = "write `run-as \"OWNER\"` into the role, or stop the process and give the folder to that \
                            user (`chown -R`)";
                safety.refuse(Refusal::ADOPTION, message, help);
            }
            None => {
                let message = format!("{id}: {data} does not exist, or is not a folder");
                safety.refuse(Refusal::ADOPTION, message, "declare the folder that has the data");
            }
        }
    }
}

fn judge_undeclared_unit(facts: &Facts<'_>, observed: &InstanceObservation, seen: &Adoption, safety: &mut Safety) {
    let Some(unit) = seen.unit.as_ref().filter(|_| !observed.runs_in_old_unit()) else { return };
    let unit = printable(unit, 80);
    let message = format!("{}: the process belongs to {unit}, which may start it again", facts.id());
    let help = format!(
        "write `unit=\"{unit}\"` into the role's `adopt` to have it stopped and masked; if that unit also runs other \
         programs, make sure that it does not start this one again, and waive this"
    );
    safety.refuse(Refusal::ADOPTED_UNIT, message, &help);
}

/// Whether the unit can be stopped and masked without harm to anything else.
fn judge_old_unit(known: &Known<'_>, facts: &Facts<'_>, unit: &OldUnit, safety: &mut Safety) {
    if !(unit.may_start || unit.on_trial) {
        return;
    }
    let (id, name) = (facts.id(), &unit.name);
    if known.input.host(&id.host).is_some_and(|host| !host.may_write_units()) {
        let help = "write `ssh user=\"root\"` or `ssh sudo=#true` into `cluster`";
        safety.refuse(Refusal::ADOPTION, format!("{id}: only root can stop and mask {name}"), help);
    }
    if unit.active && !unit.on_trial && !facts.observed.is_some_and(InstanceObservation::runs_in_old_unit) {
        let message = format!("{id}: {name} is active, and none of its processes listens to the ports of the role");
        let help = format!("if it is starting, wait for it; else correct `unit=`, or run `systemctl stop {name}`");
        safety.refuse(Refusal::ADOPTED_UNIT, message, &help);
    }
    for dependent in unit.dependents.iter().filter(|_| unit.may_start) {
        let message = format!("{id}: {dependent} would stop together with {name}, or could not start without it");
        let help = format!(
            "run `systemctl edit --full {dependent}`, and name {name} in `Wants=` instead of `Requires=`, `BindsTo=` \
             or `PartOf=`; that restarts nothing"
        );
        safety.refuse(Refusal::ADOPTED_UNIT, message, &help);
    }
    if unit.enabled && known.input.platform.hosts.get(&id.host).is_some_and(|host| host.boot.is_none()) {
        let message =
            format!("{name} starts at boot, and {} will not: write `supervisor \"systemd\"` into `cluster`", id.role);
        safety.warn(Refusal::ADOPTION, message);
    }
}

/// Files that another user has written could not be read after the adoption, or after a return to the unit.
fn judge_user(facts: &Facts<'_>, seen: &Adoption, safety: &mut Safety) {
    let Some(user) = &seen.other_user else { return };
    let message = format!("{}: the process runs as {user}, and the instance would run as another user", facts.id());
    safety.refuse(Refusal::ADOPTION, message, &format!("write `run-as \"{user}\"` into the role"));
}

/// A change of the version has rules and phases of its own, which need an instance that es_cluster has started.
fn judge_version(facts: &Facts<'_>, seen: &Adoption, safety: &mut Safety) {
    let (id, declared) = (facts.id(), facts.declared.version.as_str());
    let is_declared = |found: &String| declared.split(['-', '+']).next() == Some(found.as_str());
    let Some(found) = seen.versions.first().filter(|_| !seen.versions.iter().any(is_declared)) else { return };
    let message = format!("{id}: the process runs version {found}, and {declared} is declared");
    let help = format!("declare {found} and run `esapply`; change the version after that");
    if seen.old_unit.is_some() {
        safety.refuse(Refusal::ADOPTED_VERSION, message, &help);
    } else {
        safety.warn(Refusal::ADOPTED_VERSION, format!("{message}; {help}"));
    }
}

/// A process that does not answer is replaced before any other instance of its service is stopped.
fn warn_of_silence(known: &Known<'_>, facts: &Facts<'_>, safety: &mut Safety) {
    let is_hand_started = facts.running().is_some_and(|running| running.stranger);
    if !is_hand_started || !facts.runs_unready() {
        return;
    }
    let service = known.input.inventory.services.get(&facts.declared.service);
    let says = service.and_then(|service| service.ready.get(facts.id())).map_or("no answer", |ready| &ready.says);
    safety.warn("adoption", format!("{} does not answer ({says}), so it is replaced first", facts.id()));
}
