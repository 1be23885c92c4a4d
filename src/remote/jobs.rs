//! Runs jobs: each gets a temporary folder with its files.

use super::calls::Calls;
use super::machine::RemoteHost;
use super::records::is_file_name;
use super::{Script, Transport};
use crate::desired::{DesiredHost, DesiredJob, FilePlace};
use crate::host::{FailureKind, HostError, JobEnd};
use crate::inventory::ACCOUNT_FUNCTIONS;
use crate::model::{RoleId, script_with_functions, sh_quote};
use std::time::Duration;

/// The shell function that runs a job.
const JOBS: &str = include_str!("jobs.sh");
/// Most bytes of its output; longer output loses its beginning.
const PRINTED: &str = "262144";
/// Time for its folder and a slow connection, in addition to the limit of the job.
const EXTRA_TIME: Duration = Duration::from_secs(30);
/// Removing a small folder.
const REMOVE_WITHIN: Duration = Duration::from_secs(30);

/// Most bytes of a report on scheduled jobs.
const REPORT: usize = 4 << 20;

impl<T: Transport> RemoteHost<T> {
    /// Reads the report on scheduled jobs.
    pub(super) async fn read_job_report(&self, prefix: &str, role: &RoleId) -> Result<String, HostError> {
        let folder = sh_quote(&format!("{prefix}/run/{role}"));
        let sh =
            format!("[ ! -f {folder}/report.json ] || as_owner {folder} head -c {REPORT} -- {folder}/report.json\n");
        let script = Script::new(script_with_functions(ACCOUNT_FUNCTIONS, &sh)).repeatable();
        let answer = self.script("reading the report on jobs", script, EXTRA_TIME).await?;
        Ok(String::from_utf8_lossy(&answer).into_owned())
    }

    /// Runs a job to its end.
    pub(super) async fn run_job(
        &self,
        host: &DesiredHost,
        job: &DesiredJob,
        dry_run: bool,
    ) -> Result<JobEnd, HostError> {
        let action = format!("running {job}");
        let stop = |why: String| self.error(FailureKind::Stop, format!("{action}: {why}"));
        let name = job.folder.rsplit('/').next().filter(|name| is_file_name(name)).unwrap_or_default();
        let words = if dry_run { &job.dry_run } else { &job.command };
        if name.is_empty() || words.is_empty() {
            return Err(stop("the job has no such command".to_owned()));
        }
        let tar = archive(job).map_err(stop)?;
        let variables: Vec<String> = job.env.iter().map(|(name, value)| format!("{name}={value}")).collect();
        let mut calls = Calls::default();
        let account = host.account(job.run_as.as_ref());
        // From this file the scheduler learns that a job which has failed on its schedule works again.
        let mark = if dry_run || job.schedule.is_none() { String::new() } else { format!(".{name}.done") };
        let first_words = [name, account.as_str(), PRINTED, &mark, "env", "-i"].into_iter();
        calls.add("job", first_words.chain(variables.iter().chain(words).map(String::as_str)));
        let run = self.change_with(JOBS, &action, &host.prefix, &calls, tar, job.within + EXTRA_TIME);
        let printed = match tokio::time::timeout(job.within, run).await {
            Ok(Ok(printed)) => printed,
            ended => {
                // The job was killed before it could remove its folder, which may hold secrets.
                let calls = Calls::one("rm", ["-rf", "--", &format!("run/{name}"), &format!("run/{name}.code")]);
                let removed = self.change("removing a job's folder", &host.prefix, &calls, Vec::new(), REMOVE_WITHIN);
                let removed = removed.await;
                let Ok(Err(error)) = ended else {
                    let limit = job.within.as_secs();
                    return Err(stop(format!("it did not end within {limit} s and was stopped")));
                };
                return Err(removed.err().unwrap_or(error));
            }
        };
        let text = String::from_utf8_lossy(&printed).into_owned();
        let (printed, status) = text.trim_end_matches('\n').rsplit_once('\n').unwrap_or(("", text.trim()));
        let status: i32 = status.parse().map_err(|_| stop("the host did not report its exit status".to_owned()))?;
        // A shell reports a signal as a status above 128.
        Ok(JobEnd { status: Some(status).filter(|status| *status <= 128), printed: printed.to_owned() })
    }
}

/// The job's files as a tar.
fn archive(job: &DesiredJob) -> Result<Vec<u8>, String> {
    let mut tar = tar::Builder::new(Vec::new());
    for file in job.files.iter() {
        let (FilePlace::Generation(path) | FilePlace::Absolute(path)) = &file.place;
        let bytes = file.bytes().ok_or("its files need a secret whose value is not known on this machine")?.as_bytes();
        if !is_file_name(path) {
            return Err(format!("{path:?} is not a plain file name"));
        }
        let mut header = tar::Header::new_gnu();
        header.set_size(bytes.len() as u64);
        header.set_mode(file.mode & 0o777);
        header.set_entry_type(tar::EntryType::Regular);
        tar.append_data(&mut header, path, bytes).map_err(|error| format!("{path}: {error}"))?;
    }
    tar.into_inner().map_err(|error| error.to_string())
}
