//! The effect of each operation on a simulated machine.

use super::generations::{collect, render};
use super::host::SimHost;
use super::machine::{BY_HAND, INIT, NOBODY, SimInstance, SimMachine, SimProcess};
use super::observe;
use super::trace::Effect;
use super::world::SimWorld;
use crate::desired::{DesiredHost, FilePlace, Instance, Software, Supervisor, UNIT_FOLDER};
use crate::host::{FailureKind, HostError, Op};
use crate::inventory::{HoldKind, SoftwareObservation};
use crate::model::{Digest, InstanceId, OnChange, SupervisorKind};
use std::time::Duration;
use tokio::time::{Instant, sleep};

impl SimHost {
    /// Does the operation.
    pub(super) async fn effect(&self, op: &Op) -> Result<(), HostError> {
        match op {
            Op::Stop { instance, within, .. } => self.stop(instance, *within, true).await,
            Op::StopUnsupervised { instance, within, stranger, .. } => {
                self.take_over(instance, *stranger)?;
                self.stop(instance, *within, false).await
            }
            Op::MaskUnit { instance, within, .. } => {
                if self.cluster.world().settled().process(&instance.id).is_some_and(|process| process.parent == BY_HAND)
                {
                    self.stop(instance, *within, false).await?;
                }
                self.at_once(self.cluster.world().settled(), op)
            }
            Op::Tls { instance, work, .. } => self.tls_work(instance, work),
            Op::RecordMaintenance { record, .. } => {
                self.record_maintenance(record.as_ref());
                Ok(())
            }
            Op::BeginCommand { .. } => {
                self.begin_command();
                Ok(())
            }
            Op::Reboot { boot_id, .. } => {
                self.reboot_from(boot_id);
                Ok(())
            }
            _ => {
                let mut world = self.cluster.world();
                self.at_once(world.settled(), op)
            }
        }
    }

    /// Records a process that was started by hand, before it is stopped. An error when it is not the planned one.
    fn take_over(&self, instance: &Instance, stranger: Option<(u32, u64)>) -> Result<(), HostError> {
        let mut world = self.cluster.world();
        let simulated =
            world.hosts.get_mut(&self.name).and_then(|host| host.instances.get_mut(instance.id.role.as_str()));
        let Some(SimInstance { process: Some(process), old_unit, .. }) = simulated else { return Ok(()) };
        if process.parent != BY_HAND {
            return Ok(());
        }
        if stranger != Some((process.pid, observe::start_time(process.pid))) {
            return Err(self.error(FailureKind::Stop, "it is not the process that the plan names"));
        }
        match old_unit {
            Some(unit) => unit.on_trial = true,
            None => process.parent = NOBODY,
        }
        Ok(())
    }

    async fn stop(&self, instance: &Instance, within: Duration, supervised: bool) -> Result<(), HostError> {
        let until = {
            let mut world = self.cluster.world();
            let world = world.settled();
            let (stop, stuck) = (world.behaviour.stop, world.faults.stuck.contains(&instance.id));
            let supervisor = world.hosts.get(&self.name).and_then(|machine| machine.supervisor);
            let Some(process) = world.process(&instance.id) else {
                let machine = world.hosts.get_mut(&self.name);
                if let Some(ended) = machine.and_then(|machine| machine.instances.get_mut(instance.id.role.as_str())) {
                    ended.dead = None;
                }
                return Ok(());
            };
            if supervised && process.parent != INIT && supervisor != Some(process.parent) {
                return Err(self.error(FailureKind::Stop, format!("{} is not under this supervisor", instance.id.role)));
            }
            if process.ends.is_none() {
                let safe = world.safe_to_stop(&instance.id).is_ok();
                if world.left(&instance.id).is_empty() {
                    world.emptied.insert(instance.id.clone());
                }
                world.note(Effect::Stop { instance: instance.id.clone(), safe });
            }
            let until = Instant::now() + if stuck { within * 2 } else { stop };
            let simulated =
                world.hosts.get_mut(&self.name).and_then(|host| host.instances.get_mut(instance.id.role.as_str()));
            let until = match simulated.and_then(|simulated| simulated.process.as_mut()) {
                Some(process) => *process.ends.get_or_insert(until),
                None => return Ok(()),
            };
            world.disturb_leadership(&instance.id);
            until
        };
        if until.saturating_duration_since(Instant::now()) > within {
            sleep(within).await;
            return Err(self.error(FailureKind::Stuck, format!("{} has not ended within {within:?}", instance.id.role)));
        }
        tokio::time::sleep_until(until).await;
        self.cluster.world().settled();
        Ok(())
    }

    /// Does an operation that takes no time.
    fn at_once(&self, world: &mut SimWorld, op: &Op) -> Result<(), HostError> {
        let missing = || self.error(FailureKind::Unreachable, "no such host");
        let machine = world.hosts.get_mut(&self.name).ok_or_else(missing)?;
        let mut wrote: Vec<String> = Vec::new();
        let needs_no_folders = matches!(
            op,
            Op::Prepare { .. } | Op::Install { .. } | Op::Record { .. } | Op::RecordDestroy { .. } | Op::Destroy { .. }
        );
        if !machine.prepared && !needs_no_folders {
            return Err(self.error(FailureKind::Stop, "the host is not prepared"));
        }
        match op {
            Op::Prepare { host, instances, debris } => {
                machine.prepared = true;
                wrote.push(host.prefix.clone());
                for instance in instances {
                    machine.instances.entry(instance.id.role.to_string()).or_default();
                    wrote.extend([instance.conf_dir.clone(), instance.data_dir.clone(), instance.log_dir.clone()]);
                }
                for left in debris {
                    machine.debris.remove(left);
                    wrote.push(format!("{}/{left}", host.prefix));
                }
            }
            Op::Fetch { host, software } => {
                if world.faults.corrupt.contains(&self.name) {
                    return Err(self.error(FailureKind::Stop, format!("{}: the sha256 is wrong", software.folder)));
                }
                for part in &software.parts {
                    machine.artifacts.insert(part.file_name());
                    machine.debris.remove(&format!("install/.tmp-{}", part.file_name()));
                    wrote.push(format!("{}/install/{}", host.prefix, part.file_name()));
                }
            }
            Op::Assemble { host, software } => {
                self.assemble(machine, software)?;
                wrote.push(format!("{}/software/{}", host.prefix, software.folder));
            }
            Op::Render { instance, .. } => {
                render(machine, instance);
                wrote.push(format!("{}/{}", instance.conf_dir, instance.content_generation));
            }
            Op::Supervise { host } => {
                let pid = world.pid();
                let machine = world.hosts.get_mut(&self.name).ok_or_else(missing)?;
                if let Supervisor::Supervisord(own) = &host.supervisor {
                    machine.supervisor.get_or_insert(pid);
                    machine.supervisor_config = Some(Digest::of(own.config.as_bytes()));
                    wrote.push(own.config_path.clone());
                }
                let digest = |text: &String| Digest::of(text.as_bytes());
                let boot = host.boot.as_ref();
                let boot = boot.map(|boot| (host.boot_unit(), digest(&boot.script), digest(&boot.unit)));
                let (script, unit) = (format!("{}/bin/boot", host.prefix), host.boot_unit());
                let part = |boot: &Option<(String, Digest, Digest)>| {
                    boot.as_ref().map_or((None, None), |(_, script, unit)| (Some(*script), Some(*unit)))
                };
                let (is, will) = (part(&machine.boot), part(&boot));
                wrote.extend((is.0 != will.0).then_some(script));
                wrote.extend((is.1 != will.1).then(|| format!("{UNIT_FOLDER}/{unit}")));
                machine.boot = boot;
            }
            Op::Provide { host, keep, set } => {
                machine.provide(keep, set);
                wrote.push(host.kernel_file());
            }
            Op::Install { packages, .. } => wrote.extend(machine.install(packages)),
            Op::Retire { .. } => {
                let own = machine.supervisor;
                let under =
                    |simulated: &&SimInstance| simulated.process.is_some_and(|process| Some(process.parent) == own);
                if machine.instances.values().any(|simulated| under(&simulated)) {
                    return Err(self.error(FailureKind::Stop, "something still runs under the supervisor"));
                }
                machine.supervisor = None;
            }
            Op::Switch { instance, to, .. } => {
                world.note(Effect::Switch { instance: instance.id.clone(), to: *to });
                let machine = world.hosts.get_mut(&self.name).ok_or_else(missing)?;
                wrote = self.switch(machine, instance, *to)?;
            }
            Op::Start { instance, first, host } => self.start(world, host, instance, *first)?,
            Op::MaskUnit { instance, .. } => wrote = self.mask_unit(world, instance),
            Op::ReturnToUnit { instance, .. } => self.return_to_unit(world, instance, false)?,
            Op::Accept { instance, .. } => {
                if let Some(simulated) = machine.instances.get_mut(instance.id.role.as_str()) {
                    simulated.trial = None;
                    simulated.old_unit.iter_mut().for_each(|unit| unit.on_trial = false);
                }
                wrote.push(format!("{}/trial", instance.conf_dir));
            }
            Op::Reload { instance, .. } => {
                let simulated = machine.instances.get_mut(instance.id.role.as_str());
                let Some(simulated) = simulated.filter(|simulated| simulated.process.is_some()) else {
                    return Err(self.error(FailureKind::Stop, "it does not run"));
                };
                simulated.reload_owed = false;
                world.note(Effect::Reload { instance: instance.id.clone() });
                world.reload_tls(&instance.id);
            }
            Op::WriteUndo { host, name, record } => {
                machine.undo.insert(name.clone(), record.clone());
                wrote.push(format!("{}/run/undo/{name}", host.prefix));
            }
            Op::RemoveUndo { host, name } => {
                machine.undo.remove(name);
                wrote.push(format!("{}/run/undo/{name}", host.prefix));
            }
            Op::Hold { host, instance, held } => {
                machine.instances.entry(instance.id.role.to_string()).or_default().held.clone_from(held);
                wrote.push(format!("{}/run/{}.held", host.prefix, instance.id.role));
                world.note(Effect::Hold { instance: instance.id.clone(), held: held.is_some() });
            }
            Op::Collect { host, keep } => {
                let paths = collect(machine, host, keep);
                if !paths.is_empty() {
                    world.note(Effect::Removed { host: self.name.clone(), paths });
                }
            }
            Op::Drained { instance, .. } => machine.drained(instance.id.role.as_str()),
            Op::Withdraw { instance, .. } => {
                let role = instance.id.role.as_str();
                if machine.instances.get(role).is_some_and(|simulated| simulated.process.is_some()) {
                    return Err(self.error(FailureKind::Stop, format!("{role} still runs")));
                }
                if let Some(removed) = machine.instances.remove(role) {
                    machine.keep_data(role, removed);
                }
                machine.units.remove(&instance.unit);
                let drained = world.emptied.contains(&instance.id);
                world.members.remove(&instance.id);
                world.note(Effect::Withdrawn { instance: instance.id.clone(), drained });
            }
            Op::Purge { role, .. } => {
                machine.left_data.remove(role.as_str());
                world.note(Effect::Purged { instance: InstanceId::new(role.clone(), self.name.clone()) });
            }
            Op::Describe { host, description } => {
                machine.description = host.carries_description.then(|| description.record.clone());
                wrote.push(format!("{}/description/current", host.prefix));
            }
            Op::RecordDestroy { host, record } => {
                machine.destroying.clone_from(record);
                wrote.push(format!("{}/run/destroy", host.prefix));
            }
            Op::Destroy { host, purge_data, .. } => {
                machine.destroy(*purge_data).map_err(|why| self.error(FailureKind::Stop, why))?;
                world.note(Effect::Removed { host: self.name.clone(), paths: vec![host.prefix.clone()] });
            }
            Op::Record { host, run, line } => {
                machine.history.entry(run.clone()).or_default().push(line.clone());
                wrote.push(format!("{}/log/history/{run}.jsonl", host.prefix));
                world.note(Effect::Recorded { host: self.name.clone(), line: line.clone() });
            }
            Op::Stop { .. }
            | Op::StopUnsupervised { .. }
            | Op::Tls { .. }
            | Op::RecordMaintenance { .. }
            | Op::BeginCommand { .. }
            | Op::Reboot { .. } => {}
        }
        if !wrote.is_empty() {
            world.note(Effect::Wrote { host: self.name.clone(), paths: wrote });
        }
        Ok(())
    }

    fn assemble(&self, machine: &mut SimMachine, software: &Software) -> Result<(), HostError> {
        if let Some(part) = software.parts.iter().find(|part| !machine.artifacts.contains(&part.file_name())) {
            return Err(self.error(FailureKind::Stop, format!("{} is not there", part.file_name())));
        }
        machine.software.insert(software.folder.clone(), SoftwareObservation::Intact);
        Ok(())
    }

    pub(super) fn switch(
        &self,
        machine: &mut SimMachine,
        instance: &Instance,
        to: Digest,
    ) -> Result<Vec<String>, HostError> {
        let simulated = machine.instances.entry(instance.id.role.to_string()).or_default();
        let Some(new) = simulated.generation(&to).cloned() else {
            return Err(self.error(FailureKind::Stop, format!("generation {} is not there", to.short())));
        };
        simulated.move_data(&new);
        let mut wrote = vec![format!("{}/current", instance.conf_dir), new.data.clone()];
        if to == instance.content_generation {
            for file in instance.files.iter() {
                if let FilePlace::Absolute(path) = &file.place {
                    simulated.placed.insert(path.clone(), (file.sha256, file.mode, file.content.to_string()));
                    wrote.push(path.clone());
                }
            }
        }
        let unit = new.files.get(SupervisorKind::Systemd.entry()).map(|file| file.0);
        let name = instance.unit.clone();
        if machine.units.get(&name).copied() != unit {
            wrote.push(format!("{UNIT_FOLDER}/{name}"));
        }
        match unit {
            Some(unit) => machine.units.insert(name, unit),
            None => machine.units.remove(&name),
        };
        let old = simulated.current.and_then(|current| simulated.generation(&current).cloned());
        let reloads = instance.files.iter().filter(|file| file.on_change == OnChange::Reload);
        for file in reloads {
            let FilePlace::Generation(path) = &file.place else { continue };
            let before = old.as_ref().and_then(|old| old.files.get(path)).map(|file| file.0);
            if simulated.process.is_some() && before != new.files.get(path).map(|file| file.0) {
                simulated.reload_owed = true;
            }
        }
        let on_trial = simulated.trial == simulated.current;
        if simulated.previous == Some(to) {
            (simulated.previous, simulated.trial) = (None, None);
        } else if simulated.current != Some(to) {
            simulated.previous = if on_trial { simulated.previous } else { simulated.current };
            simulated.trial = Some(to);
        }
        simulated.current = Some(to);
        Ok(wrote)
    }

    fn start(
        &self,
        world: &mut SimWorld,
        host: &DesiredHost,
        instance: &Instance,
        first: bool,
    ) -> Result<(), HostError> {
        let stop = |message: &str| self.error(FailureKind::Stop, message);
        let pid = world.pid();
        let may_start = world.may_start();
        let machine = world.hosts.get_mut(&self.name).ok_or_else(|| stop("no such host"))?;
        let watcher = machine.supervisor;
        let unit = machine.units.get(&instance.unit).copied();
        let intact = machine.software.clone();
        let simulated = machine.instances.entry(instance.id.role.to_string()).or_default();
        if simulated.process.is_some_and(|process| process.ends.is_none()) {
            return Ok(());
        }
        if simulated.held.as_ref().is_some_and(|held| held.what == HoldKind::Stopped) {
            return Err(stop("it is held"));
        }
        let current = simulated.current.ok_or_else(|| stop("it has no current generation"))?;
        let generation = simulated.generation(&current).ok_or_else(|| stop("its generation is gone"))?.clone();
        let own = |folder: &&String| host.software.get(*folder).is_none_or(|software| !software.parts.is_empty());
        if generation.software.iter().filter(own).any(|folder| intact.get(folder) != Some(&SoftwareObservation::Intact))
        {
            return Err(stop("its software is not there"));
        }
        let parent = match generation.supervisor() {
            SupervisorKind::Supervisord => watcher.ok_or_else(|| stop("the supervisor does not run"))?,
            SupervisorKind::Systemd => {
                let wanted = generation.files.get(SupervisorKind::Systemd.entry()).map(|file| file.0);
                if unit != wanted {
                    return Err(stop("its unit is not in place"));
                }
                INIT
            }
        };
        let id = instance.id.clone();
        world.note(Effect::Start { instance: id.clone(), generation: Some(current), first });
        if world.faults.bad.contains_key(&current) {
            world.start_failed();
        }
        if !may_start {
            return Err(stop("no space left on device"));
        }
        if world.faults.unstartable.contains(&id) {
            return Err(stop("it ended too quickly too often"));
        }
        let simulated = world.hosts.get_mut(&self.name).and_then(|machine| machine.instances.get_mut(id.role.as_str()));
        if let Some(simulated) = simulated {
            simulated.write();
            let SimInstance { process, dead, has_data, drained, reload_owed, .. } = simulated;
            let (content, restart) = (generation.content, generation.restart);
            *process = Some(SimProcess { pid, started: Instant::now(), content, restart, parent, ends: None });
            (*dead, *has_data, *drained, *reload_owed) = (None, true, false, false);
        }
        world.read_tls(&id);
        Ok(())
    }
}
