//! Refuses to start instances with declared folders that can't be used, before anything is stopped.

use super::Safety;
use crate::desired::Instance;
use crate::inventory::{DataCopy, DiskFacts, HostObservation};
use crate::model::HostName;
use crate::plan::known::Known;
use crate::plan::known::facts::ChangeLevel;
use crate::plan::{PlanInput, Refusal};

/// A copy needs its size and one part in this many free, for what is written while it is made.
const SPARE: u64 = 20;

pub(in crate::plan) fn judge(known: &Known<'_>, safety: &mut Safety) {
    for facts in known.selected() {
        let Some(host) = known.input.host(&facts.id().host) else { continue };
        if facts.level < ChangeLevel::Restart {
            continue;
        }
        for path in facts.declared.disks.all() {
            let Some(disk) = host.facts.disks.get(path) else { continue };
            let is_data = facts.declared.disks.data.iter().any(|data| data == path);
            let folder = DeclaredFolder { path, disk, instance: facts.declared, is_data };
            folder.judge_mount(safety);
            folder.judge_owner(safety);
            if is_data {
                folder.judge_data(host, &known.input, safety);
            }
        }
        judge_undeclared_folders(facts.declared, host, safety);
    }
}

/// One declared folder of one instance.
struct DeclaredFolder<'a> {
    path: &'a str,
    disk: &'a DiskFacts,
    instance: &'a Instance,
    /// Whether it is a data folder, and not one for logs or for a part of the data.
    is_data: bool,
}

impl DeclaredFolder<'_> {
    fn host(&self) -> &HostName {
        &self.instance.id.host
    }

    /// A data folder on the root file system usually means that its disk is not mounted, and would fill the root disk.
    fn judge_mount(&self, safety: &mut Safety) {
        let (host, path) = (self.host(), self.path);
        if let Some(place) = &self.disk.unmounted {
            let message = format!("{host}: nothing is mounted at {place}, and {} needs {path}", self.instance.id.role);
            safety.refuse(Refusal::MOUNT, message, &format!("mount it: `mount {place}`"));
            return;
        }
        let is_on_root = self.disk.mounted_at.as_deref() == Some("/");
        if is_on_root && self.is_data && !self.disk.holds && !self.instance.disks.on_root {
            let message = format!("{host}: {path} is on the root file system: the disk for it is not mounted");
            let help =
                format!("mount the disk; if the data belongs on the root disk, write: data \"{path}\" mount=#false");
            safety.refuse(Refusal::MOUNT, message, &help);
        }
    }

    fn judge_owner(&self, safety: &mut Safety) {
        let (host, path) = (self.host(), self.path);
        if self.disk.read_only {
            let message = format!("{host}: the file system of {path} is mounted read-only");
            safety.refuse(Refusal::MOUNT, message, "look for the cause in `dmesg`, and mount it with `rw`");
        } else if self.disk.closed {
            let message = format!("{host}: the user who logs in can't write or create {path}");
            safety.refuse(Refusal::FOLDER_OWNER, message, "create the folder, and give it to that user");
        }
        if let Some(owner) = self.disk.owner {
            let message = format!(
                "{host}: the files in {path} belong to user {owner}, and {} runs as another user",
                self.instance.id.role
            );
            let help =
                "declare that user (`run-as` in the role), or give the folder to the user of the service (`chown -R`)";
            safety.refuse(Refusal::FOLDER_OWNER, message, help);
        }
    }

    /// The service must start with its newest data, and there must be room to copy it.
    fn judge_data(&self, host: &HostObservation, input: &PlanInput<'_>, safety: &mut Safety) {
        let (id, path) = (&self.instance.id, self.path);
        let copies = host.facts.copies.get(id.role.as_str()).map_or(&[][..], Vec::as_slice);
        let copy = copies.iter().find(|copy| copy.to == path).filter(|_| !self.instance.disks.refill);
        match copy {
            Some(copy) if self.disk.holds && !self.disk.older => {
                let message =
                    format!("{id}: {path} is not empty, so its data can't be copied there from {}", copy.from);
                safety.refuse(Refusal::FOLDER_IN_USE, message, "move its content away, or name another folder");
            }
            Some(_) => self.judge_room(host, copies, safety),
            None if self.disk.older => {
                let message = format!("{id}: {path} has an earlier copy of its data, and no newer one was found");
                let help = "mount the disk with the newer data; a waiver starts from the earlier copy";
                safety.refuse(Refusal::DATA_LOST, message, help);
            }
            None if !self.disk.holds && self.disk.ran && !self.instance.disks.refill => {
                self.judge_empty(host, input, safety);
            }
            None => {}
        }
    }

    /// All data of the instance that is copied to the disk of this folder must fit there.
    fn judge_room(&self, host: &HostObservation, copies: &[DataCopy], safety: &mut Safety) {
        let is_same_disk = |copy: &&DataCopy| {
            host.facts.disks.get(&copy.to).is_some_and(|disk| disk.mounted_at == self.disk.mounted_at)
        };
        let size = copies.iter().filter(is_same_disk).fold(0_u64, |sum, copy| sum.saturating_add(copy.size));
        let wants = size.saturating_add(size / SPARE);
        if let Some(free) = self.disk.free.filter(|free| *free < wants) {
            let gib = |bytes: u64| format!("{} GiB", bytes.div_ceil(1 << 30));
            let message = format!(
                "{}: the disk of {} has {} free, and the data that is copied there needs {}",
                self.instance.id,
                self.path,
                gib(free),
                gib(wants)
            );
            safety.refuse(Refusal::DISK, message, "free some space, or name a folder on a larger disk");
        }
    }

    /// The instance has run, and its folder is empty: the disk was replaced, or another one is mounted.
    fn judge_empty(&self, host: &HostObservation, input: &PlanInput<'_>, safety: &mut Safety) {
        let (id, path) = (&self.instance.id, self.path);
        let others = input.platform.services.get(&self.instance.service).map_or(0, |service| service.instances.len());
        let holds = |folder: &String| host.facts.disks.get(folder).is_some_and(|disk| disk.holds);
        if self.disk.new && self.instance.disks.data.iter().any(holds) {
            return; // an additional folder begins empty
        }
        if self.instance.module.folders.refills && others > 1 {
            let message =
                format!("{id}: {path} is empty: {} copies its data there from other instances", self.instance.service);
            safety.warn(Refusal::DATA_LOST, message);
            return;
        }
        let message = format!("{id}: {path} is empty, but the instance had data: it would start without it");
        let help = "mount the disk with the data, or restore a backup there";
        safety.refuse(Refusal::DATA_LOST, message, help);
    }
}

/// Refuses to leave data behind in a folder that is not declared and that no declared folder replaces.
fn judge_undeclared_folders(instance: &Instance, host: &HostObservation, safety: &mut Safety) {
    for folder in host.facts.unused.get(instance.id.role.as_str()).into_iter().flatten() {
        let message = format!("{}: {folder} has data and is not one of its declared folders", instance.id);
        let help = "declare it again; waive this only if other instances have copies of all its data";
        safety.refuse(Refusal::DATA_LOST, message, help);
    }
}
