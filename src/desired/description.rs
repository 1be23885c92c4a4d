//! The description of a platform: the files that it was made from. Every host carries them, so that any host can bring
//! the platform back.

use super::json_line::json_line;
use crate::model::{Digest, HostName, InstanceId, Name, RoleId, ServiceName};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Version of the format.
const FORMAT: u32 = 1;

/// How many earlier descriptions a record names.
const EARLIER: usize = 30;

/// The files, with what a host records of them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Description {
    /// What a host records.
    pub record: DescriptionRecord,
    /// The files by their path in a recovered folder. None holds the value of a secret.
    pub files: BTreeMap<String, Vec<u8>>,
}

/// What a host records of the platform's description, as `about.json` beside the files.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DescriptionRecord {
    format: u32,
    /// The cluster's name.
    pub cluster: Name,
    /// It counts the descriptions of this platform, so that the last one is known without comparing clocks.
    pub number: u64,
    /// Digest of what the files mean: comments and layout of KDL do not count.
    pub meaning: Digest,
    /// Digest of the files themselves, byte by byte.
    pub contents: Digest,
    /// The path of the cluster's file among them.
    pub file: String,
    /// The path of the operator's modules among them, when it was named with `--modules`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub modules: Option<String>,
    /// Who applied it: `user@machine`.
    pub by: String,
    /// The folder that it was applied from.
    pub from: String,
    /// When, RFC 3339.
    pub at: String,
    /// The commit of that folder; with a `+` when files in it were changed since.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub commit: Option<String>,
    /// The first digits of what was applied before, the newest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub earlier: Vec<String>,
    /// Files that are left out, because the value of a secret is in them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub left_out: Vec<String>,
    /// The hosts of each set of roles: `"coord store": "node1 node2"`. It is this compact because every plan reads it from
    /// every host. Records of earlier releases lack it.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    hosts: BTreeMap<String, String>,
    /// The service of each of these roles.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    services: BTreeMap<RoleId, ServiceName>,
}

/// A description that only a newer release reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("it has format {found}, and this release reads format {FORMAT}")]
pub struct NewerDescription {
    /// Its format.
    pub found: u32,
}

/// The common part of all formats.
#[derive(Deserialize)]
struct RecordHead {
    format: u32,
}

/// Where a description was made, and from what.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DescriptionOrigin {
    /// The path of the cluster's file among the files.
    pub file: String,
    /// The path of the operator's modules among them, when it was named with `--modules`.
    pub modules: Option<String>,
    /// The operator, `user@machine`.
    pub by: String,
    /// The folder.
    pub from: String,
    /// Its commit.
    pub commit: Option<String>,
}

impl Description {
    /// A description that was never applied.
    pub fn new(
        cluster: Name,
        meaning: Digest,
        origin: DescriptionOrigin,
        files: BTreeMap<String, Vec<u8>>,
        left_out: Vec<String>,
    ) -> Self {
        let DescriptionOrigin { file, modules, by, from, commit } = origin;
        let record = DescriptionRecord {
            format: FORMAT,
            cluster,
            number: 1,
            meaning,
            contents: contents(&files),
            file,
            modules,
            by,
            from,
            at: String::new(),
            commit,
            earlier: Vec::new(),
            left_out,
            hosts: BTreeMap::new(),
            services: BTreeMap::new(),
        };
        Self { record, files }
    }

    /// Adds a file that does not change the meaning.
    pub fn add(&mut self, path: &str, bytes: Vec<u8>) {
        self.files.insert(path.to_owned(), bytes);
        self.record.contents = contents(&self.files);
    }

    /// Makes it the one after the last applied one.
    pub fn follow(&mut self, last: &DescriptionRecord) {
        let record = &mut self.record;
        record.number = last.number.saturating_add(1);
        let replaced = (last.meaning != record.meaning).then(|| last.meaning.short());
        record.earlier = replaced.into_iter().chain(last.earlier.iter().cloned()).take(EARLIER).collect();
    }

    /// Whether the files are those that the record names.
    pub fn is_whole(&self) -> bool {
        contents(&self.files) == self.record.contents && self.files.contains_key(&self.record.file)
    }
}

impl DescriptionRecord {
    /// Reads a record; `None` when it is damaged.
    ///
    /// # Errors
    /// When it has a newer format.
    pub fn read(text: &str) -> Result<Option<Self>, NewerDescription> {
        match serde_json::from_str::<RecordHead>(text) {
            Ok(RecordHead { format }) if format > FORMAT => Err(NewerDescription { found: format }),
            _ => Ok(serde_json::from_str(text).ok()),
        }
    }

    /// Records which roles each host has, and their services.
    pub fn set_instances<'a>(&mut self, instances: impl IntoIterator<Item = (&'a InstanceId, &'a ServiceName)>) {
        let mut roles_by_host: BTreeMap<&HostName, Vec<&str>> = BTreeMap::new();
        for (id, service) in instances {
            self.services.insert(id.role.clone(), service.clone());
            roles_by_host.entry(&id.host).or_default().push(id.role.as_str());
        }
        let mut hosts_by_roles: BTreeMap<String, Vec<&str>> = BTreeMap::new();
        for (host, roles) in roles_by_host {
            hosts_by_roles.entry(roles.join(" ")).or_default().push(host.as_str());
        }
        self.hosts = hosts_by_roles.into_iter().map(|(roles, hosts)| (roles, hosts.join(" "))).collect();
    }

    /// Whether both give their roles the same services. A record of an earlier release names none.
    pub fn has_services_of(&self, other: &Self) -> bool {
        self.services == other.services
    }

    /// The service of a role.
    pub fn service_of(&self, role: &str) -> Option<&ServiceName> {
        self.services.get(&RoleId::new(role).ok()?)
    }

    /// Whether it has this instance of this service.
    pub fn lists(&self, id: &InstanceId, service: &ServiceName) -> bool {
        let has = |words: &str, wanted: &str| words.split(' ').any(|word| word == wanted);
        self.services.get(&id.role) == Some(service)
            && self.hosts.iter().any(|(roles, hosts)| has(roles, id.role.as_str()) && has(hosts, id.host.as_str()))
    }

    /// The hosts that have roles, with the names of these. The record comes from a host, so invalid names are left out.
    pub fn roles_by_host(&self) -> BTreeMap<HostName, Vec<&str>> {
        let mut found = BTreeMap::new();
        for (roles, hosts) in &self.hosts {
            let hosts = hosts.split(' ').filter_map(|host| HostName::new(host).ok());
            let roles: Vec<&str> = roles.split(' ').filter(|role| RoleId::new(role).is_ok()).collect();
            found.extend(hosts.map(|host| (host, roles.clone())));
        }
        found
    }

    /// The content of `about.json`.
    pub fn to_line(&self) -> String {
        json_line(self)
    }

    /// Whether this was applied before it.
    pub fn had_before(&self, meaning: Digest) -> bool {
        self.earlier.contains(&meaning.short())
    }
}

/// Digest of all files with their paths.
fn contents(files: &BTreeMap<String, Vec<u8>>) -> Digest {
    Digest::of_parts(files.iter().flat_map(|(path, bytes)| [path.as_bytes(), bytes.as_slice()]))
}
