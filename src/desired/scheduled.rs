//! The scheduled jobs of a host, as files for the program that starts them: `jobs/ROLE+JOB/job.json`, and beside it the
//! files of the job in `files/`.

use super::{DesiredFile, DesiredJob, FilePlace};
use crate::expr::SharedValue;
use crate::model::{HostName, Module, OnChange, RoleId, ScheduleTimes};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Permission bits of `job.json`, which has no secrets.
const MODE: u32 = 0o640;

/// The jobs that have a schedule, by host.
pub(super) struct ScheduledJobs<'a> {
    hosts: BTreeMap<&'a HostName, Vec<&'a DesiredJob>>,
    /// The first host of each role. It runs its jobs where the hosts have no service in which they could agree.
    first_hosts: BTreeMap<&'a RoleId, &'a HostName>,
}

impl<'a> ScheduledJobs<'a> {
    /// The jobs are sorted.
    pub(super) fn of(jobs: &'a [DesiredJob]) -> Self {
        let mut scheduled = Self { hosts: BTreeMap::new(), first_hosts: BTreeMap::new() };
        for job in jobs.iter().filter(|job| job.schedule.is_some()) {
            scheduled.hosts.entry(&job.host).or_default().push(job);
            scheduled.first_hosts.entry(&job.role).or_insert(&job.host);
        }
        scheduled
    }

    /// The files of a host's jobs, if the module takes them.
    pub(super) fn files(&self, module: &Module, host: &HostName) -> Vec<DesiredFile> {
        let Some(folder) = module.scheduled_jobs() else { return Vec::new() };
        self.on(host).flat_map(|job| self.files_of(job, folder)).collect()
    }

    /// Folder names of the software of a host's jobs, if the module takes them.
    pub(super) fn software(&self, module: &Module, host: &HostName) -> BTreeSet<String> {
        let jobs = module.scheduled_jobs().into_iter().flat_map(|_| self.on(host));
        jobs.flat_map(|job| job.software.iter().cloned()).collect()
    }

    /// `scheduled` in templates, if the module takes the jobs. `shared`: hosts must agree which of them runs a job.
    pub(super) fn names(&self, module: &Module, host: &HostName) -> Option<(String, SharedValue)> {
        module.scheduled_jobs()?;
        Some(("scheduled".to_owned(), SharedValue::new(&json!({ "shared": self.are_shared(host) }))))
    }

    /// Whether a host has a job that only one of several hosts runs.
    pub(super) fn are_shared(&self, host: &HostName) -> bool {
        self.on(host).any(|job| !job.each_host)
    }

    fn on(&self, host: &HostName) -> impl Iterator<Item = &'a DesiredJob> {
        self.hosts.get(host).into_iter().flatten().copied()
    }

    fn files_of(&self, job: &DesiredJob, folder: &str) -> Vec<DesiredFile> {
        let folder = format!("{folder}/{}+{}", job.role, job.name);
        let about = format!("{:#}\n", self.about(job));
        let place = FilePlace::Generation(format!("{folder}/job.json"));
        let about = DesiredFile { mode: MODE, ..DesiredFile::new(place, about, OnChange::Nothing) };
        let own = job.files.iter().map(|file| DesiredFile {
            place: FilePlace::Generation(format!("{folder}/files/{}", file.path())),
            ..file.clone()
        });
        [about].into_iter().chain(own).collect()
    }

    fn about(&self, job: &DesiredJob) -> Value {
        let (at, timezone, every) = match job.schedule.as_ref().map(|schedule| &schedule.times) {
            Some(ScheduleTimes::Daily { at, timezone }) => (Some(at), Some(timezone), None),
            Some(ScheduleTimes::Every(interval)) => (None, None, Some(interval.as_secs())),
            None => (None, None, None),
        };
        let start_within = job.schedule.as_ref().map(|schedule| schedule.start_within.as_secs());
        // The program that starts it gives it another folder.
        let env: BTreeMap<_, _> = job.env.iter().filter(|(_, value)| **value != job.folder).collect();
        let mut about = json!({
            "role": job.role.as_str(),
            "job": job.name.as_str(),
            "at": at,
            "timezone": timezone,
            "every": every,
            "start_within": start_within,
            "within": job.within.as_secs(),
            "repeatable": job.repeatable,
            "each_host": job.each_host,
            "first_host": self.first_hosts.get(&job.role) == Some(&&job.host),
            "command": job.command,
            "env": env,
        });
        if let (Some(fields), Some(deletes)) = (about.as_object_mut(), &job.deletes) {
            fields.insert("deletes".to_owned(), json!(deletes));
        }
        about
    }
}

/// Adds the folders that are not there yet.
pub(super) fn with_software(own: &Arc<[String]>, more: BTreeSet<String>) -> Arc<[String]> {
    if more.is_empty() {
        return Arc::clone(own);
    }
    let others = more.into_iter().filter(|folder| !own.contains(folder));
    own.iter().cloned().chain(others).collect()
}
