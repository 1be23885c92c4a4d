//! A job of a role on one of its hosts, rendered.

use super::DesiredFile;
use crate::model::{Digest, Expr, HostName, JobSchedule, ModuleName, Name, RoleId, RunAs, ServiceName};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

/// A command that `esapply run` or a schedule runs.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent properties of the module's job")]
pub struct DesiredJob {
    /// Its name in the module.
    pub name: Name,
    /// Its role.
    pub role: RoleId,
    /// The host that it runs on.
    pub host: HostName,
    /// The user that its role declares.
    pub run_as: Option<RunAs>,
    /// Its description, one sentence.
    pub doc: String,
    /// The words of the command; the first is an absolute path.
    pub command: Vec<String>,
    /// In place of a command: the setting of a service that is written until it reads as an empty list.
    pub repeats: Option<(ServiceName, Name)>,
    /// That setting is written only once.
    pub has_one_round: bool,
    /// That setting is read for the time of `--since`.
    pub needs_since: bool,
    /// The command for `--dry-run`; empty if there is none.
    pub dry_run: Vec<String>,
    /// Its whole environment.
    pub env: BTreeMap<String, String>,
    /// The files in its folder, by name.
    pub files: Arc<[DesiredFile]>,
    /// Folder names of the software that it uses.
    pub software: Arc<[String]>,
    /// Services that must be healthy while it runs.
    pub needs: Vec<ServiceName>,
    /// The modules of these services, and of external ones that it may work on.
    pub needed_modules: Vec<ModuleName>,
    /// When it starts by itself; `None` if only people start it.
    pub schedule: Option<JobSchedule>,
    /// Whether a run without an end may be started again.
    pub repeatable: bool,
    /// Whether a schedule runs it on each host of the role, and not on one of them.
    pub each_host: bool,
    /// Its time limit.
    pub within: Duration,
    /// Absolute path of its folder, which exists only while it runs.
    pub folder: String,
    /// What it deletes; `None` if its module does not say.
    pub deletes: Option<Vec<JobDeletion>>,
}

/// Data that a job deletes.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct JobDeletion {
    /// The data.
    pub what: String,
    /// The smaller it is, the more is deleted.
    pub limit: i64,
    /// The limit in words.
    pub says: String,
    /// The job's file that has the limit.
    pub file: String,
    /// The condition of its module for such data to exist. No record on a host has it.
    #[serde(skip)]
    pub may_exist: Option<Expr>,
}

impl DesiredJob {
    /// The digest of its command and its files.
    pub fn digest(&self) -> Digest {
        let files = self.files.iter().map(|file| file.sha256.to_string());
        let words: Vec<String> = self.command.iter().cloned().chain(files).collect();
        Digest::of_parts(words.iter().map(String::as_bytes))
    }

    /// Whether it runs software from our folders: its command, its environment or its files name one.
    pub fn uses_software(&self) -> bool {
        let words = self.command.iter().chain(&self.dry_run).chain(self.env.values()).map(String::as_str);
        let texts: Vec<&str> = words.chain(self.files.iter().map(|file| &*file.content)).collect();
        self.software.iter().any(|folder| texts.iter().any(|text| text.contains(folder.as_str())))
    }
}

impl fmt::Display for DesiredJob {
    /// `ROLE/JOB@HOST`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}@{}", self.role, self.name, self.host)
    }
}
