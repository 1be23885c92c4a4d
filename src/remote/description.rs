//! Writes the platform's description to a host, and reads it there.

use super::calls::Calls;
use super::generation::{Archive, is_inside};
use super::machine::RemoteHost;
use super::{Script, ScriptLimits, Transport};
use crate::desired::{Description, DescriptionRecord, DesiredHost};
use crate::host::{FailureKind, HostError};
use crate::model::sh_quote;
use std::collections::BTreeMap;
use std::io::Read as _;
use std::time::Duration;

/// The record beside the files.
const RECORD: &str = "about.json";
/// The folder of the files.
const FILES: &str = "files";
/// Shell functions that write a description.
const DESCRIBE: &str = include_str!("description.sh");
/// Writing some small files, and a sync of a loaded disk.
const WITHIN: Duration = Duration::from_mins(5);
/// Largest description, in bytes: a cluster's files are limited to less.
const LARGEST: usize = 64 << 20;

impl<T: Transport> RemoteHost<T> {
    /// Writes the description in place of the one before, or removes it from a host that is to carry none.
    pub(super) async fn describe(&self, host: &DesiredHost, description: &Description) -> Result<(), HostError> {
        if !host.carries_description {
            let (action, calls) = ("removing the platform's description", Calls::one("undescribe", []));
            return self.change_with(DESCRIBE, action, &host.prefix, &calls, Vec::new(), WITHIN).await.map(|_| ());
        }
        let archive = archive(description).map_err(|why| self.error(FailureKind::Stop, why))?;
        let record = &description.record;
        let name = format!("{}-{}", record.number, record.contents.short());
        let calls = Calls::one("describe", [name.as_str()]);
        let action = "writing the platform's description";
        self.change_with(DESCRIBE, action, &host.prefix, &calls, archive, WITHIN).await.map(|_| ())
    }
}

fn archive(description: &Description) -> Result<Vec<u8>, String> {
    let mut archive = Archive::new();
    archive.add(RECORD, 0o644, format!("{}\n", description.record.to_line()).as_bytes())?;
    for (path, bytes) in &description.files {
        archive.add(&format!("{FILES}/{path}"), 0o644, bytes)?;
    }
    archive.finish()
}

/// Why a host's description can't be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum NoDescription {
    /// There is none.
    #[error("it carries no description of a platform")]
    Absent,
    /// It belongs to several platforms.
    #[error("it belongs to several platforms: {}", .0.join(", "))]
    Several(Vec<String>),
    /// It belongs to another platform than the one that the host is asked for.
    #[error("it belongs to the platform {0}")]
    Foreign(String),
    /// It is damaged, or has a newer format.
    #[error("{0}")]
    Unusable(String),
    /// The host did not answer.
    #[error("{0}")]
    Unreachable(String),
}

/// Finds the prefix of the platform that a machine belongs to, in the folders that usually have one.
///
/// # Errors
/// When there is not exactly one.
pub async fn find_prefix(transport: &impl Transport) -> Result<String, NoDescription> {
    let sh = format!(
        "for prefix in /opt/* /srv/* /var/lib/* /data/* /var/tmp/es_cluster/*/*; do\n\
         [ ! -r \"$prefix/description/current/{RECORD}\" ] || printf '%s\\n' \"$prefix\"\ndone\n"
    );
    let found = run(transport, &sh).await?;
    let described: Vec<String> = String::from_utf8_lossy(&found).lines().map(str::to_owned).collect();
    match described.as_slice() {
        [] => Err(NoDescription::Absent),
        [one] => Ok(one.clone()),
        _ => Err(NoDescription::Several(described)),
    }
}

/// Reads the description below a prefix.
///
/// # Errors
/// When there is none, or it is not whole.
pub async fn read_description(
    transport: &(impl Transport + ?Sized),
    prefix: &str,
) -> Result<Description, NoDescription> {
    let folder = format!("{prefix}/description/current");
    let folder = sh_quote(&folder);
    let sh = format!("[ -r {folder}/{RECORD} ] || exit 0\ncd {folder}/. && tar -cf - {RECORD} {FILES}\n");
    let bytes = run(transport, &sh).await?;
    if bytes.is_empty() {
        return Err(NoDescription::Absent);
    }
    let unusable = |why: &dyn std::fmt::Display| NoDescription::Unusable(format!("its description is damaged: {why}"));
    let (mut record, mut files) = (None, BTreeMap::new());
    let mut archive = tar::Archive::new(bytes.as_slice());
    for entry in archive.entries().map_err(|error| unusable(&error))? {
        let mut entry = entry.map_err(|error| unusable(&error))?;
        if !entry.header().entry_type().is_file() {
            continue;
        }
        let path = String::from_utf8(entry.path_bytes().into_owned()).map_err(|error| unusable(&error))?;
        let mut bytes = Vec::new();
        entry.read_to_end(&mut bytes).map_err(|error| unusable(&error))?;
        if path == RECORD {
            let text = String::from_utf8_lossy(&bytes);
            record = DescriptionRecord::read(&text)
                .map_err(|newer| NoDescription::Unusable(format!("its description: {newer}")))?;
        } else if let Some(path) = path.strip_prefix(FILES).and_then(|path| path.strip_prefix('/')) {
            files.insert(path.to_owned(), bytes);
        }
    }
    let record = record.ok_or_else(|| unusable(&format!("{RECORD} can't be read")))?;
    // The operator's modules may lie beside the cluster's file: then their path is empty.
    let modules = record.modules.iter().filter(|path| !path.is_empty());
    if !files.keys().chain(modules).all(|path| is_inside(path)) {
        return Err(unusable(&"a path leads out of its folder"));
    }
    let description = Description { record, files };
    if description.is_whole() { Ok(description) } else { Err(unusable(&"files are missing or were changed")) }
}

async fn run(transport: &(impl Transport + ?Sized), sh: &str) -> Result<Vec<u8>, NoDescription> {
    let limits = ScriptLimits { time: WITHIN, stdout: LARGEST };
    let output = transport.exec(&Script::new(sh).repeatable(), limits).await;
    let output = output.map_err(|error| NoDescription::Unreachable(error.to_string()))?;
    if output.status == Some(0) {
        return Ok(output.stdout);
    }
    let errors = String::from_utf8_lossy(&output.stderr);
    Err(NoDescription::Unusable(errors.lines().last().unwrap_or("it gave no reason").to_owned()))
}
