//! Finds scheduled jobs that will delete more than until now. A job's `job.json` on its hosts has the limits that it runs
//! with.

use super::Known;
use super::consequences::has_run;
use super::facts::{Facts, InstanceState};
use crate::certificates::utc_date;
use crate::desired::{DescriptionRecord, DesiredJob, Instance, JobDeletion};
use crate::inventory::{InstanceObservation, printable};
use crate::model::InstanceId;
use crate::plan::Deletion;
use serde::Deserialize;
use serde_json::json;
use std::collections::BTreeMap;

const RECORD: &str = "/job.json";

/// Longest text of a host, in characters.
const LONGEST: usize = 100;

/// In seconds.
const DAY: u64 = 24 * 3600;

/// The part of `job.json` that matters here.
#[derive(Debug, Deserialize)]
struct RecordedJob {
    role: String,
    job: String,
    /// Absent if the job's module did not say what it deletes.
    deletes: Option<Vec<JobDeletion>>,
}

impl RecordedJob {
    fn is(&self, job: &DesiredJob) -> bool {
        job.role.as_str() == self.role && job.name.as_str() == self.job
    }
}

/// What the jobs of an instance delete once it has its declared files. A new service has nothing to delete.
pub(in crate::plan) fn find(known: &Known<'_>) -> BTreeMap<InstanceId, Vec<Deletion>> {
    let schedulers: Vec<&Facts<'_>> =
        known.instances.values().filter(|facts| facts.declared.module.scheduled_jobs().is_some()).collect();
    if !schedulers.iter().any(|facts| facts.switch) {
        return BTreeMap::new();
    }
    let is_second_try = is_second_try(known, &schedulers);
    // Each host of a role has the job, and all have the same answer.
    let jobs = known.input.platform.jobs.iter().filter(|job| job.deletes.is_some());
    let jobs: BTreeMap<_, _> = jobs.map(|job| ((&job.role, &job.name), job)).collect();
    let harmless: Vec<_> = jobs.into_values().filter(|job| has_only_new_data(known, job, is_second_try)).collect();
    // A job that is new on a host is compared with the same job on another one.
    let mut first_hosts: BTreeMap<&str, &Facts<'_>> = BTreeMap::new();
    for facts in &schedulers {
        for path in facts.observed.iter().flat_map(|observed| observed.files.keys()) {
            first_hosts.entry(path).or_insert(facts);
        }
    }
    let of_instance = |facts: &&Facts<'_>| {
        let records = facts.declared.files.iter().filter(|file| file.path().ends_with(RECORD));
        let jobs = records.filter_map(|file| Some((file.path(), serde_json::from_str(&file.content).ok()?)));
        let jobs = jobs.filter(|(_, job): &(_, RecordedJob)| !harmless.iter().any(|other| job.is(other)));
        let deletions = jobs.flat_map(|(path, job)| {
            let has_job = facts.observed.is_some_and(|observed| observed.files.contains_key(path));
            let earlier = if has_job { Some(*facts) } else { first_hosts.get(path).copied() };
            of_job(known, facts, path, &job, earlier)
        });
        (facts.id().clone(), deletions.collect())
    };
    let is_switched = |facts: &&&Facts<'_>| facts.switch && facts.target == facts.declared.content_generation;
    schedulers.iter().filter(is_switched).map(of_instance).collect()
}

/// Whether all that a job works on is too new to have old data. A job works on the services that it needs, and without such
/// a service on the data and logs of all instances.
fn has_only_new_data(known: &Known<'_>, job: &DesiredJob, is_second_try: bool) -> bool {
    let platform = known.input.platform;
    let is_needed = |instance: &Instance| job.needed_modules.contains(&instance.module.name.value);
    let works_on_all = !platform.declared.values().any(is_needed);
    let works_on = |instance: &Instance| works_on_all || is_needed(instance);
    let is_new = |facts: &Facts<'_>| {
        // The data of an instance that has worked may be on a disk that is away.
        let is_empty =
            facts.running().is_none() && !facts.observed.is_some_and(|seen| seen.has_data || has_worked(seen));
        let is_from_first_try = is_second_try && has_run(facts);
        let is_unknown = facts.state == InstanceState::Unseen;
        let inherits_data = facts.declared.adopts.is_some() || gets_found_data(known, facts);
        !is_unknown && !inherits_data && (is_empty || is_from_first_try)
    };
    !platform.external.values().any(|external| is_needed(&external.instance))
        && !platform.removed.values().any(works_on)
        && known.instances.values().filter(|facts| works_on(facts.declared)).all(is_new)
}

/// Whether an instance has ever been healthy.
fn has_worked(seen: &InstanceObservation) -> bool {
    seen.current.is_some() && (!seen.on_trial || seen.previous.is_some())
}

/// Whether an instance gets a data folder that has content, and that its current generation does not use.
fn gets_found_data(known: &Known<'_>, facts: &Facts<'_>) -> bool {
    let disk = |folder: &String| known.input.inventory.hosts.get(&facts.id().host)?.seen()?.facts.disks.get(folder);
    facts.declared.disks.data.iter().filter_map(disk).any(|disk| disk.holds && disk.new)
}

/// Whether the first run has failed before a scheduler worked, less than a day ago.
fn is_second_try(known: &Known<'_>, schedulers: &[&Facts<'_>]) -> bool {
    let inventory = known.input.inventory;
    // In both forms the order of the texts is that of the times.
    let a_day_ago = inventory.observed_at.map(|now| utc_date(now.saturating_sub(DAY)));
    let is_recent =
        |record: &&DescriptionRecord| a_day_ago.as_ref().is_some_and(|then| record.at.replace('T', " ") > *then);
    let first = inventory.last_applied().filter(|record| record.number == 1).filter(is_recent);
    // A run writes all files before its first start. Without the declared ones, its plan did not have these jobs.
    let is_unfinished = |facts: &&Facts<'_>| {
        facts
            .observed
            .is_some_and(|seen| seen.generations.contains(&facts.declared.content_generation) && !has_worked(seen))
            && first.is_some_and(|record| record.lists(facts.id(), &facts.declared.service))
    };
    // The count of descriptions begins again on an older platform whose hosts carried none.
    let is_new = |facts: &Facts<'_>| {
        let has_changed = facts.observed.is_some_and(|seen| seen.previous.is_some());
        !has_changed && facts.running().is_none_or(|running| running.uptime < DAY)
    };
    known.instances.values().all(is_new) && schedulers.iter().all(is_unfinished)
}

/// Whether the data of a new job may exist, by the condition of the job's module. Yes if that can't be evaluated.
fn may_exist(known: &Known<'_>, job: &RecordedJob, limit: &JobDeletion) -> bool {
    let platform = known.input.platform;
    let holds = || {
        let declared = platform.jobs.iter().find(|one| job.is(one))?;
        let condition = declared.deletes.iter().flatten().find(|one| one.what == limit.what)?.may_exist.as_ref()?;
        let instance = platform.declared.values().find(|instance| instance.id.role == declared.role)?;
        let answers = &known.input.inventory.services.get(&instance.service)?.settings;
        let observed: BTreeMap<_, _> =
            answers.iter().filter_map(|(name, value)| Some((name, value.as_ref().ok()?))).collect();
        instance.context.with(&json!({ "observed": observed })).eval_bool(&condition.0).ok()
    };
    holds().unwrap_or(true)
}

/// What the job with the record at `path` deletes, and did not where it has run `earlier`.
fn of_job(
    known: &Known<'_>,
    facts: &Facts<'_>,
    path: &str,
    declared: &RecordedJob,
    earlier: Option<&Facts<'_>>,
) -> Vec<Deletion> {
    let recorded = earlier.and_then(|earlier| recorded(earlier, path)?.deletes);
    let folder = path.trim_end_matches(RECORD);
    let until_now = |limit: &JobDeletion| match (earlier, &recorded) {
        (None, _) => Some("none".to_owned()),
        (_, Some(recorded)) => match recorded.iter().find(|old| old.what == limit.what) {
            Some(old) => (limit.limit < old.limit).then(|| format!("those {}", printable(&old.says, LONGEST))),
            None => Some("none".to_owned()),
        },
        (Some(earlier), None) => {
            is_changed(earlier, &format!("{folder}/files/{}", limit.file)).then(|| "not recorded".to_owned())
        }
    };
    let deletion = |limit: &JobDeletion| {
        let (role, job) = (&declared.role, &declared.job);
        let what = format!(
            "{} {}, at the next run of {role}/{job} (until now: {})",
            limit.what,
            limit.says,
            until_now(limit)?
        );
        Some(Deletion { rule: format!("{role}/{job}"), instance: Some(facts.id().clone()), what, amount: None })
    };
    declared
        .deletes
        .iter()
        .flatten()
        .filter(|limit| earlier.is_some() || may_exist(known, declared, limit))
        .filter_map(deletion)
        .collect()
}

/// The record in the current generation. A host sends its text only where it is not the declared one.
fn recorded(facts: &Facts<'_>, path: &str) -> Option<RecordedJob> {
    let observed = facts.observed?.files.get(path)?;
    let same = || facts.declared.files.iter().find(|file| file.sha256 == observed.sha256).map(|file| &*file.content);
    serde_json::from_str(observed.content.as_deref().or_else(same)?).ok()
}

/// Whether a file of the current generation is another one than the declared.
fn is_changed(facts: &Facts<'_>, path: &str) -> bool {
    let observed = facts.observed.and_then(|observed| observed.files.get(path)).map(|file| file.sha256);
    observed != facts.declared.files.iter().find(|file| file.path() == path).map(|file| file.sha256)
}
