//! Everything that does not disturb, on all hosts: folders, software, rendered generations, supervisors.

use crate::desired::{CertificateOrigin, DesiredHost};
use crate::diff::{CertificateFlaw, Change, SupervisorChange};
use crate::inventory::ProcessObservation;
use crate::model::{HostName, InstanceId, RoleId, SupervisorKind};
use crate::plan::known::facts::{ChangeLevel, Facts};
use crate::plan::known::{Known, certificates};
use crate::plan::sequence::{Sequence, StepDraft};
use crate::plan::{CertificateSource, PlanInput, Reason, StepKind};
use std::collections::{BTreeMap, BTreeSet};

/// The staging of a round.
pub(super) struct Staged {
    pub(super) sequence: Sequence,
    /// Hosts that get new generations or software.
    pub(super) written: BTreeSet<HostName>,
}

/// Stages every host with selected instances. Of the instances that change, only those in `touched` are staged: a later
/// run stages the others.
pub(super) fn stage(known: &Known<'_>, touched: &BTreeSet<InstanceId>) -> Staged {
    let input = &known.input;
    let mut staged = Staged { sequence: Sequence::of(known.round), written: BTreeSet::new() };
    let by_host = known.by_host();
    let mut changes_by_host: BTreeMap<&HostName, Vec<&Change>> = BTreeMap::new();
    for change in &known.changes {
        if let Some(host) = change.host() {
            changes_by_host.entry(host).or_default().push(change);
        }
    }
    for host in input.platform.hosts.values().filter(|host| input.host(&host.name).is_some()) {
        let instances = by_host.get(&host.name).map_or(&[][..], Vec::as_slice);
        let changes = changes_by_host.get(&host.name).map_or(&[][..], Vec::as_slice);
        let is_staged = |facts: &&Facts<'_>| {
            let changes_now = facts.level < ChangeLevel::Place || touched.contains(facts.id());
            changes_now && known.selects(facts)
        };
        let selected: Vec<&Facts<'_>> = instances.iter().copied().filter(is_staged).collect();
        let has_work = selected.iter().any(|facts| facts.is_free() || facts.tls.is_some());
        if (input.options.only.is_empty() || has_work)
            && stage_host(host, changes, &selected, &own_software(host, instances), &mut staged.sequence)
        {
            staged.written.insert(host.name.clone());
        }
    }
    staged.sequence.barrier();
    staged
}

/// Software that no instance of the host uses: that of its supervisor.
fn own_software<'a>(host: &'a DesiredHost, instances: &[&Facts<'_>]) -> BTreeSet<&'a String> {
    let is_used = |folder: &String| instances.iter().any(|facts| facts.declared.software.contains(folder));
    host.software.keys().filter(|folder| !is_used(folder)).collect()
}

/// Adds the staging of one host; returns whether it writes a generation or software.
fn stage_host(
    host: &DesiredHost,
    changes: &[&Change],
    selected: &[&Facts<'_>],
    own: &BTreeSet<&String>,
    sequence: &mut Sequence,
) -> bool {
    let name = &host.name;
    let mut written = false;
    // An instance that keeps its generation gets only its certificate.
    let certified = selected.iter().filter_map(|facts| Some((facts.id(), certify(facts)?)));
    let selected: &[&Facts<'_>] = &selected.iter().copied().filter(|facts| facts.is_free()).collect::<Vec<_>>();
    let prepare: Vec<usize> =
        prepare(host, changes, selected).map(|draft| sequence.add(draft, vec![])).into_iter().collect();
    let certified: BTreeMap<&InstanceId, usize> =
        certified.map(|(id, draft)| (id, sequence.add(draft, prepare.clone()))).collect();
    let mut ready = Vec::new();
    for (folder, damaged) in software(changes, selected, own) {
        let reason = if damaged { Reason::SoftwareDamaged } else { Reason::Missing(vec![folder.clone()]) };
        let fetch = StepKind::Fetch { host: name.clone(), folder: folder.clone() };
        let fetch = StepDraft::new(format!("fetch {folder} on {name}"), fetch, vec![reason.clone()]);
        let fetch = sequence.add(fetch, prepare.clone());
        let assemble = StepKind::Assemble { host: name.clone(), folder: folder.clone() };
        let assemble = StepDraft::new(format!("assemble {folder} on {name}"), assemble, vec![reason]);
        ready.push(sequence.add(assemble, vec![fetch]));
        written = true;
    }
    for facts in selected.iter().filter(|facts| facts.render) {
        let (id, generation) = (facts.id(), facts.declared.content_generation);
        let kind = StepKind::Render { instance: id.clone(), generation };
        // The software checks the generation, where it can.
        let needs = if facts.declared.process.check.is_empty() || ready.is_empty() { &prepare } else { &ready };
        let needs = needs.iter().chain(certified.get(id)).copied().collect();
        sequence.add(StepDraft::new(format!("render {id}"), kind, facts.reasons.clone()), needs);
        written = true;
    }
    let supervisor = |change: &&Change| {
        matches!(change, Change::Supervisor { how: SupervisorChange::Down | SupervisorChange::Config, .. })
    };
    let mut missing = Vec::new();
    if changes.iter().any(supervisor) {
        missing.push(Reason::SUPERVISOR.to_owned());
    }
    if changes.iter().any(|change| matches!(change, Change::Boot { .. })) {
        missing.push("what starts at boot".to_owned());
    }
    if !missing.is_empty() {
        let kind = StepKind::Supervise { host: name.clone() };
        let reason = vec![Reason::Missing(missing)];
        let ready = if ready.is_empty() { prepare } else { ready };
        sequence.add(StepDraft::new(format!("supervise {name}"), kind, reason), ready);
    }
    written
}

fn prepare(host: &DesiredHost, changes: &[&Change], selected: &[&Facts<'_>]) -> Option<StepDraft> {
    let (mut missing, mut debris) = (Vec::new(), Vec::new());
    for change in changes {
        match change {
            Change::Unprepared { missing: folders, .. } => missing.extend(folders.iter().cloned()),
            Change::Unprotected { .. } => missing.push("protection against other users".to_owned()),
            Change::Debris { paths, .. } => debris.extend(paths.iter().cloned()),
            _ => {}
        }
    }
    let new = selected.iter().filter(|facts| facts.observed.is_none_or(|observed| observed.current.is_none()));
    missing.extend(new.map(|facts| format!("folders of {}", facts.id().role)));
    let mut reason = Vec::new();
    if !missing.is_empty() {
        reason.push(Reason::Missing(missing));
    }
    if !debris.is_empty() {
        reason.push(Reason::Leftover);
    }
    let kind = StepKind::Prepare { host: host.name.clone(), debris };
    (!reason.is_empty()).then(|| StepDraft::new(format!("prepare {}", host.name), kind, reason))
}

/// Software folders to assemble, and whether they are damaged: those of the selected instances, and the host's own.
fn software(changes: &[&Change], selected: &[&Facts<'_>], own: &BTreeSet<&String>) -> Vec<(String, bool)> {
    let is_used = |folder: &String| selected.iter().any(|facts| facts.declared.software.contains(folder));
    let differs = changes.iter().filter_map(|change| match change {
        Change::SoftwareMissing { folder, .. } => Some((folder.clone(), false)),
        Change::SoftwareDamaged { folder, .. } => Some((folder.clone(), true)),
        _ => None,
    });
    differs.filter(|(folder, _)| is_used(folder) || own.contains(folder)).collect()
}

/// Stops each supervisord that is not declared, when this plan moves all of its instances away.
pub(super) fn retired(
    input: &PlanInput<'_>,
    changes: &[Change],
    moved: &BTreeSet<InstanceId>,
) -> (Vec<StepDraft>, BTreeSet<HostName>) {
    let (mut drafts, mut hosts) = (Vec::new(), BTreeSet::new());
    let hosts_of_moved: BTreeSet<&HostName> = moved.iter().map(|id| &id.host).collect();
    for change in changes {
        let Change::Supervisor { host, how: SupervisorChange::Superseded } = change else { continue };
        let Some(observed) = input.host(host) else { continue };
        let is_selected = input.options.only.is_empty() || hosts_of_moved.contains(host);
        let is_still_used = observed.instances.iter().any(|(role, instance)| {
            let is_supervised = matches!(&instance.process, ProcessObservation::Running(running)
                if running.supervised == Some(SupervisorKind::Supervisord));
            let id = RoleId::new(role).map(|role| InstanceId::new(role, host.clone()));
            is_supervised && !id.is_ok_and(|id| moved.contains(&id))
        });
        if is_selected && !is_still_used {
            let kind = StepKind::Retire { host: host.clone() };
            drafts.push(StepDraft::new(format!("retire {host}"), kind, vec![Reason::Leftover]));
            hosts.insert(host.clone());
        }
    }
    (drafts, hosts)
}

/// The step that prepares the key and the certificate of an instance. Files that no process uses yet are put into place at once.
fn certify(facts: &Facts<'_>) -> Option<StepDraft> {
    let (difference, tls) = facts.tls.as_ref().zip(facts.declared.tls.as_ref())?;
    let source = difference.flaw.as_ref().map(|flaw| match (flaw, &tls.origin) {
        (CertificateFlaw::InParameters, _) => CertificateSource::Parameters,
        (_, CertificateOrigin::Signed) => CertificateSource::Signed,
        _ => CertificateSource::Own,
    });
    let (instance, installs) = (facts.id().clone(), !difference.is_in_use);
    let kind = StepKind::Certify { instance, source, installs };
    let draft = StepDraft::new(format!("certify {}", facts.id()), kind, certificates::reasons(difference).collect());
    (source.is_some() || installs).then_some(draft)
}
