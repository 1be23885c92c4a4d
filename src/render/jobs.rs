//! The scheduled jobs: their last runs, and the next ones.

use super::style::{Style, Tone};
use super::words;
use crate::desired::{DesiredJob, Platform};
use crate::inventory::{JobReport, JobReports, JobRunState, ScheduledRun, printable, visible};
use crate::model::HostName;
use serde::Serialize;
use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::time::Duration;

/// Longest text of a host, in characters.
const LONGEST: usize = 200;
/// Lines of the output of a bad run in the list of all jobs.
const LINES: usize = 5;

/// All scheduled jobs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[must_use = "a status has to be shown"]
pub struct JobList {
    /// By role and name; a job that runs on each host has an entry for each.
    pub jobs: Vec<JobStatus>,
}

/// A scheduled job.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct JobStatus {
    /// `ROLE/JOB`, and `@HOST` if it runs on each host.
    pub job: String,
    /// Whether the last run went well, and none is late.
    pub healthy: bool,
    /// The verdict in one line.
    pub verdict: String,
    /// The next time that it is due, in UTC.
    pub next: Option<String>,
    /// The runs, the newest first.
    pub runs: Vec<ScheduledRun>,
}

/// The state of all scheduled jobs of the platform.
pub fn jobs(platform: &Platform, reports: &JobReports) -> JobList {
    let mut places: BTreeMap<String, Vec<&DesiredJob>> = BTreeMap::new();
    for job in platform.jobs.iter().filter(|job| job.schedule.is_some()) {
        let name = if job.each_host { job.to_string() } else { format!("{}/{}", job.role, job.name) };
        places.entry(name).or_default().push(job);
    }
    JobList { jobs: places.into_iter().map(|(name, places)| job_status(name, &places, reports)).collect() }
}

/// `places` are the hosts that may run the job.
fn job_status(name: String, places: &[&DesiredJob], reports: &JobReports) -> JobStatus {
    let seen: Vec<(&HostName, &JobReport)> = places.iter().filter_map(|place| report(place, reports)).collect();
    let Some((_, newest)) = seen.iter().max_by_key(|(_, report)| report.revision) else {
        let hosts: Vec<String> = places.iter().map(|place| place.host.to_string()).collect();
        let why = reports.unread.iter().find(|(id, _)| places.iter().any(|place| place.host == id.host));
        let why = why.map_or_else(String::new, |(id, why)| format!(": {id}: {}", printable(why, LONGEST)));
        let verdict = format!("no report from {}{why}", words::and(&hosts));
        return JobStatus { job: name, healthy: false, verdict, next: None, runs: Vec::new() };
    };
    let runs: Vec<ScheduledRun> = newest.runs.iter().rev().map(|run| with_output(run, &seen)).collect();
    let waits = seen.iter().find(|(_, report)| !report.waits.is_empty());
    let last = runs.iter().find(|run| !matches!(run.state, JobRunState::Running | JobRunState::Skipped));
    let running = runs.iter().find(|run| run.state == JobRunState::Running);
    let is_bad = last.is_some_and(|run| run.state.is_bad());
    let verdict = match (running, waits, last) {
        (Some(run), ..) if !is_bad => format!("running on {}", run.host.as_deref().unwrap_or("a host")),
        (None, Some((host, report)), _) => format!("late: {host}: {}", printable(&report.waits, LONGEST)),
        (.., Some(run)) => outcome(run),
        _ => "has had no scheduled run yet".to_owned(),
    };
    let healthy = !is_bad && (waits.is_none() || running.is_some());
    JobStatus { job: name, healthy, verdict, next: Some(printable(&newest.next, LONGEST)), runs }
}

fn report<'a>(job: &'a DesiredJob, reports: &'a JobReports) -> Option<(&'a HostName, &'a JobReport)> {
    let mut of_host = reports.hosts.get(&job.host)?.iter();
    of_host.find(|report| report.role == job.role && report.job == job.name).map(|report| (&job.host, report))
}

/// A run with texts that are safe for a terminal, and with its output from its own host.
fn with_output(run: &ScheduledRun, seen: &[(&HostName, &JobReport)]) -> ScheduledRun {
    let own = seen.iter().find(|(host, _)| run.host.as_deref() == Some(host.as_str()));
    let same = own.and_then(|(_, report)| report.runs.iter().find(|other| other.began == run.began));
    let safe = |text: &Option<String>| text.as_deref().map(|text| printable(text, LONGEST));
    ScheduledRun {
        due: printable(&run.due, LONGEST),
        state: run.state,
        why: printable(&run.why, LONGEST),
        host: safe(&run.host),
        began: safe(&run.began),
        seconds: safe(&run.seconds),
        output: same.and_then(|run| run.output.as_deref()).map(visible),
    }
}

/// `2026-12-20: done on node2 in 12s`.
fn outcome(run: &ScheduledRun) -> String {
    let mut text = if run.due.is_empty() { String::new() } else { format!("{}: ", run.due) };
    text.push_str(run.state.word());
    if let Some(host) = &run.host {
        _ = write!(text, " on {host}");
    }
    if let Some(seconds) = run.seconds.as_ref().and_then(|seconds| seconds.parse().ok()) {
        _ = write!(text, " in {}", words::duration(Duration::from_secs(seconds)));
    }
    if !run.why.is_empty() {
        _ = write!(text, ": {}", run.why);
    }
    text
}

impl JobList {
    /// Whether all jobs are.
    pub fn is_healthy(&self) -> bool {
        self.jobs.iter().all(|job| job.healthy)
    }

    /// The state as indented JSON with a final line end.
    pub fn json(&self) -> String {
        let mut text = serde_json::to_string_pretty(self).unwrap_or_default();
        text.push('\n');
        text
    }

    /// A line for each job. With `whole` all its runs, and the output that is known.
    pub fn text(&self, colour: bool, whole: bool) -> String {
        let style = Style { colour };
        let mut text = String::new();
        for job in &self.jobs {
            let tone = if job.healthy { Tone::Added } else { Tone::Bad };
            let next = job.next.as_ref().map_or_default(|next| format!("; next {next}"));
            let (name, verdict) = (style.paint(Tone::Strong, &job.job), style.paint(tone, &job.verdict));
            _ = writeln!(text, "{name}: {verdict}{next}");
            for run in job.runs.iter().filter(|_| whole) {
                _ = writeln!(text, "  {}", outcome(run));
                output(&mut text, run, usize::MAX);
            }
            if let Some(run) = job.runs.iter().find(|run| run.state.is_bad()).filter(|_| !whole && !job.healthy) {
                output(&mut text, run, LINES);
            }
        }
        text
    }
}

/// Adds the last lines of what a run has printed.
fn output(text: &mut String, run: &ScheduledRun, most: usize) {
    let lines: Vec<&str> = run.output.iter().flat_map(|output| output.trim_end().lines()).collect();
    for line in lines.iter().skip(lines.len().saturating_sub(most)) {
        _ = writeln!(text, "    {line}");
    }
}

#[cfg(test)]
mod tests {
    use super::{JobList, job_status};
    use crate::desired::DesiredJob;
    use crate::inventory::{JobReports, parse_job_report};
    use crate::model::{HostName, Name, RoleId};
    use std::collections::BTreeMap;
    use std::time::Duration;

    fn job(host: &str) -> DesiredJob {
        DesiredJob {
            run_as: None,
            name: Name::new("clean").expect("a name"),
            role: RoleId::new("store").expect("a name"),
            host: HostName::new(host).expect("a name"),
            doc: String::new(),
            command: Vec::new(),
            repeats: None,
            has_one_round: false,
            needs_since: false,
            dry_run: Vec::new(),
            env: BTreeMap::new(),
            files: [].into(),
            software: [].into(),
            needs: Vec::new(),
            needed_modules: Vec::new(),
            schedule: None,
            repeatable: false,
            each_host: false,
            within: Duration::from_secs(1),
            folder: String::new(),
            deletes: None,
        }
    }

    /// What two hosts report: the revision, why the job waits, and its runs.
    fn shown(reports: [(u64, &str, &str); 2]) -> (bool, String) {
        let mut all = JobReports::default();
        for (host, (revision, waits, runs)) in ["node1", "node2"].into_iter().zip(reports) {
            let text = format!(
                r#"{{"jobs":[{{"role":"store","job":"clean","revision":{revision},"next":"soon","waits":"{waits}","runs":[{runs}]}}]}}"#
            );
            all.hosts.insert(HostName::new(host).expect("a name"), parse_job_report(&text).expect("a report"));
        }
        let places = ["node1", "node2"].map(job);
        let status = job_status("store/clean".to_owned(), &places.each_ref(), &all);
        let healthy = status.healthy;
        (healthy, JobList { jobs: vec![status] }.text(false, false))
    }

    const DONE: &str = r#"{"due":"Monday","state":"done","host":"node1","began":"2","seconds":"12"}"#;
    const FAILED: &str = r#"{"due":"Tuesday","state":"failed","why":"exit \u001b[31m1","host":"node2","began":"3","output":"no\u0007 room\n"}"#;

    #[test]
    fn the_newest_record_counts_and_the_output_comes_from_its_own_host() {
        let (healthy, text) = shown([(7, "", DONE), (6, "", "")]);
        assert_eq!((healthy, text.as_str()), (true, "store/clean: Monday: done on node1 in 12s; next soon\n"));
        let without_output = FAILED.replace(r#","output":"no\u0007 room\n""#, "");
        let (healthy, text) = shown([(9, "", &format!("{DONE},{without_output}")), (8, "", FAILED)]);
        let expected = "store/clean: Tuesday: failed on node2: exit \\u{1b}[31m1; next soon\n    no\u{fffd} room\n";
        assert_eq!((healthy, text.as_str()), (false, expected));
    }

    #[test]
    fn a_job_that_waits_is_late() {
        let (healthy, text) = shown([(7, "", DONE), (7, "a rollout", DONE)]);
        assert_eq!((healthy, text.as_str()), (false, "store/clean: late: node2: a rollout; next soon\n"));
    }
}
