//! Backs up a service before its first step without a way back, and keeps backups out of the folders that es_cluster deletes.

use crate::desired::{DesiredService, Instance, Platform};
use crate::inventory::{ProcessObservation, Verdict, printable};
use crate::model::{BackupSection, HostName, Name};
use crate::plan::rules::Safety;
use crate::plan::{Deletion, PlanInput, Reason, Step, StepId, StepKind, Wave};
use serde_json::{Value, json};
use std::path::Path;

/// Longest answer of a service in a message, in characters.
const ANSWER: usize = 300;

/// Adds one step for each service that needs a backup. Every step without a way back comes after it.
pub(in crate::plan) fn add(input: &PlanInput<'_>, steps: &mut Vec<Step>, safety: &mut Safety) {
    for service in input.platform.services.values() {
        if let Some(backed_up) = BackedUpService::of(input, service) {
            backed_up.add_step(steps, safety);
        }
    }
}

/// A service that takes backups, and has data.
struct BackedUpService<'a> {
    input: &'a PlanInput<'a>,
    service: &'a DesiredService,
    backup: &'a BackupSection,
    /// The instance whose names the module's expressions see.
    member: &'a Instance,
}

impl<'a> BackedUpService<'a> {
    fn of(input: &'a PlanInput<'a>, service: &'a DesiredService) -> Option<Self> {
        let backup = service.module.backup.as_ref()?;
        let member = service.instances.iter().find_map(|id| input.platform.declared.get(id))?;
        // If the condition can't be evaluated, the backup is tried, and its probes report the mistake.
        let is_wanted = backup.when.as_ref().is_none_or(|when| member.context.eval_bool(&when.0).unwrap_or(true));
        let mut observed = service.instances.iter().filter_map(|id| input.instance(id));
        let has_run =
            observed.any(|seen| seen.current.is_some() || matches!(seen.process, ProcessObservation::Running(_)));
        (is_wanted && has_run).then_some(Self { input, service, backup, member })
    }

    fn add_step(&self, steps: &mut Vec<Step>, safety: &mut Safety) {
        if !steps.iter().any(|step| self.has_no_way_back(step)) {
            return;
        }
        let Some((place, first)) = steps.iter().enumerate().find(|(_, step)| self.must_follow(step)) else { return };
        let (name, rule) = (&self.service.name, self.service.module.rule(BackupSection::NAME));
        if self.input.options.waives(rule.as_str()) {
            let message = format!("{name} will not be backed up before its point of no return");
            return safety.refuse(rule.as_str(), message, "remove --waive to have it backed up");
        }
        if let Some(obstacle) = self.obstacle(steps.get(..place).unwrap_or_default()) {
            let message = format!("{name} can't be backed up before its point of no return: {obstacle}");
            let help = "apply the file without the change that has no way back first, and that change in a second run";
            return safety.refuse(rule.as_str(), message, help);
        }
        let backup = Step {
            id: StepId(format!("back up {name}")),
            kind: StepKind::Backup { service: name.clone(), within: self.backup.within },
            after: first.after.clone(),
            phase: None,
            wave: None,
            reason: vec![Reason::Follows],
            no_return: false,
            deletes: Vec::new(),
        };
        for step in steps.iter_mut().filter(|step| self.must_follow(step)) {
            step.after.push(backup.id.clone());
        }
        steps.insert(place, backup);
    }

    /// A service whose instances all stop for a change takes its backup before that.
    fn must_follow(&self, step: &Step) -> bool {
        self.has_no_way_back(step) || (step.wave == Some(Wave::Recreate) && self.is_changed_by(step))
    }

    fn is_changed_by(&self, step: &Step) -> bool {
        step.kind.service().or_else(|| step.kind.rolls().first().map(|roll| &roll.service)) == Some(&self.service.name)
    }

    /// Whether the step is a point of no return for this service's data.
    fn has_no_way_back(&self, step: &Step) -> bool {
        (self.is_changed_by(step) && (step.no_return || !step.deletes.is_empty()))
            || step.deletes.iter().any(|deletion| self.loses_data_to_job(deletion))
    }

    /// The job that deletes backups does not count: its shorter limit may be the cure for a full repository.
    fn loses_data_to_job(&self, deletion: &Deletion) -> bool {
        let Some((role, name)) = deletion.rule.split_once('/').filter(|(_, job)| *job != BackupSection::NAME) else {
            return false;
        };
        let job = self.input.platform.jobs.iter().find(|job| job.role.as_str() == role && job.name.as_str() == name);
        job.is_some_and(|job| job.needs.contains(&self.service.name))
    }

    /// Why the service can't take a backup after these steps.
    fn obstacle(&self, earlier: &[Step]) -> Option<String> {
        let name = &self.service.name;
        let observed = self.input.inventory.services.get(name);
        let serves = observed.is_some_and(|observed| observed.ready.values().any(Verdict::holds));
        let mut rolls = earlier.iter().flat_map(|step| step.kind.rolls());
        if !serves && !rolls.any(|roll| roll.service == *name && roll.starts()) {
            return Some("none of its instances serves".to_owned());
        }
        let needed = self.backup.needs.as_ref()?;
        let writes_it = |step: &Step| {
            self.is_changed_by(step) && matches!(&step.kind, StepKind::Repair { setting, .. } if setting == needed)
        };
        if earlier.iter().any(writes_it) {
            return None;
        }
        match observed.and_then(|observed| observed.settings.get(needed)) {
            Some(Ok(value)) if self.is_settled(needed, value) => None,
            Some(Err(why)) => Some(format!("its {needed} could not be read: {}", printable(why, ANSWER))),
            _ => Some(format!("its {needed} is set only after that point")),
        }
    }

    fn is_settled(&self, setting: &Name, value: &Value) -> bool {
        let context = self.member.context.with(&json!({ "value": value }));
        let mut rules = self.service.module.settled.iter().filter(|rule| rule.setting == *setting);
        rules.all(|rule| context.eval_bool(&rule.expect.0).unwrap_or(false))
    }
}

/// Refuses backups in a folder that es_cluster may delete or move. All hosts count, because they may share the folder.
pub(in crate::plan) fn refuse_deletable_folders(input: &PlanInput<'_>, safety: &mut Safety) {
    for service in input.platform.services.values() {
        let Some(folder) = folder_of_backups(input.platform, service) else { continue };
        let Some((host, own)) = own_folders(input).find(|(_, own)| Path::new(&folder).starts_with(own)) else {
            continue;
        };
        let message = format!(
            "the backups of {} are in {folder}, and `esapply destroy` can delete {own} on {host}",
            service.name
        );
        let help = "move them out of the prefix and of all data and log folders, and declare the new folder";
        safety.refuse(service.module.rule("backup-folder").as_str(), message, help);
    }
}

fn folder_of_backups(platform: &Platform, service: &DesiredService) -> Option<String> {
    let folder = service.module.backup.as_ref()?.folder.as_ref()?;
    let member = service.instances.iter().find_map(|id| platform.declared.get(id))?;
    member.context.eval(&folder.0).ok()?.as_str().map(str::to_owned)
}

/// The prefixes, the folders of all instances, and those that es_cluster has made earlier.
fn own_folders<'a>(input: &PlanInput<'a>) -> impl Iterator<Item = (&'a HostName, &'a str)> {
    let (platform, inventory) = (input.platform, input.inventory);
    let prefixes = platform.hosts.values().map(|host| (&host.name, host.prefix.as_str()));
    let instances = platform.declared.values().chain(platform.removed.values());
    let declared = instances.flat_map(|instance| instance.disks.all().map(move |folder| (&instance.id.host, folder)));
    let seen = inventory.hosts.iter().filter_map(|(name, host)| Some((name, host.seen()?)));
    let made = seen.flat_map(|(name, host)| {
        let made = host.traces.folders.iter().filter(|(_, is_made)| **is_made);
        made.map(move |(folder, _)| (name, folder.as_str()))
    });
    prefixes.chain(declared).chain(made)
}
