//! One role after decoding: a module on hosts, with everything that the file sets for it.

use super::hosts::HostSpec;
use super::limits::RoleLimits;
use super::role_scope::RoleScope;
use super::schedules::JobSchedule;
use super::ssh::login_name;
use super::tls::{OwnCertificate, RoleTls};
use crate::config::module::FreeEntry;
use crate::config::read::{Kind, arg, node, path, prop, text};
use crate::diag::{Span, Spanned};
use crate::primitives::{HostName, ModuleName, Name, RoleId, SecretRef, ServiceName, Value, Version};
use indexmap::IndexMap;
use std::collections::BTreeMap;
use std::fmt;

/// A text of a role for one of its hosts, whose name replaces `{host}`.
pub fn for_host(text: &str, host: &HostName) -> String {
    text.replace("{host}", host.as_str())
}

/// One module placed on hosts, with parameters.
#[derive(Debug, Clone)]
pub struct Role {
    /// The role's id.
    pub id: RoleId,
    /// The module.
    pub module: Spanned<ModuleName>,
    /// The label, when it has one.
    pub label: Option<String>,
    /// Whether it comes with other roles, and the file does not name it.
    pub is_helper: bool,
    /// The service it belongs to.
    pub service: ServiceName,
    /// Hosts it is placed on, selectors resolved.
    pub hosts: Vec<Spanned<HostName>>,
    /// The addresses of its instances, if es_cluster does not manage them. It has no hosts then.
    pub external: Vec<String>,
    /// Parameters that the role sets, typed by the module.
    pub params: IndexMap<Name, Spanned<Value>>,
    /// Parameters that the role sets for one host.
    pub overrides: IndexMap<HostName, IndexMap<Name, Spanned<Value>>>,
    /// The nodes of its parameters of type `named`.
    pub named: Vec<NamedNode>,
    /// How to take over its processes that were started by hand.
    pub adopt: Option<AdoptSpec>,
    /// The same for one host.
    pub adopt_on: IndexMap<HostName, AdoptSpec>,
    /// The user of its processes, if that is not the cluster's.
    pub run_as: Option<RunAs>,
    /// The same for one host.
    pub run_as_on: IndexMap<HostName, RunAs>,
    /// Folders of its instances on the disks of their hosts.
    pub folders: RoleFolders,
    /// The same for one host.
    pub own_folders: IndexMap<HostName, RoleFolders>,
    /// The ids of its instances, if they are not the numbers of the hosts.
    pub ids: RoleIds,
    /// Limits of its waits, in place of the module's.
    pub limits: RoleLimits,
    /// Where the certificates of its instances come from.
    pub tls: Option<RoleTls>,
    /// The operator's own certificates that `tls` names, once they have been read.
    pub own_certificates: IndexMap<HostName, OwnCertificate>,
    /// Settings without a parameter, which are written into the service's file unchanged.
    pub free: Vec<FreeEntry>,
    /// When its jobs start by themselves.
    pub schedules: Vec<JobSchedule>,
    /// Versions that differ from `versions` (its own, or its JDK's).
    pub versions: IndexMap<ModuleName, Spanned<Version>>,
    /// Place in the file.
    pub span: Span,
}

impl Role {
    /// A role without hosts, parameters and anything else that a file can set.
    pub fn new(id: RoleId, module: Spanned<ModuleName>, service: ServiceName, span: Span) -> Self {
        Self {
            id,
            module,
            label: None,
            is_helper: false,
            service,
            hosts: Vec::new(),
            external: Vec::new(),
            params: IndexMap::new(),
            overrides: IndexMap::new(),
            named: Vec::new(),
            adopt: None,
            adopt_on: IndexMap::new(),
            run_as: None,
            run_as_on: IndexMap::new(),
            folders: RoleFolders::default(),
            own_folders: IndexMap::new(),
            ids: RoleIds::default(),
            limits: RoleLimits::default(),
            tls: None,
            own_certificates: IndexMap::new(),
            free: Vec::new(),
            schedules: Vec::new(),
            versions: IndexMap::new(),
            span,
        }
    }

    /// The nodes of a parameter of type `named` on a host, by name. One for this host alone replaces the role's; without
    /// a host, those that all hosts share.
    pub fn named_on(&self, host: Option<&HostName>, param: &Name) -> BTreeMap<&str, &NamedNode> {
        let of_param = || self.named.iter().filter(|node| node.param == *param);
        let common = of_param().filter(|node| node.host.is_none());
        let own = of_param().filter(|node| node.host.is_some() && node.host.as_ref() == host);
        common.chain(own).map(|node| (node.name.as_str(), node)).collect()
    }

    /// The secrets that it names, each with its place.
    pub fn secrets(&self) -> Vec<(SecretRef, Span)> {
        let of_params = self.params.values().chain(self.overrides.values().flat_map(IndexMap::values));
        let of_params = of_params.map(|value| (&value.value, value.span));
        let of_nodes = self.named.iter().flat_map(|node| node.value.values().map(|value| (value, node.name.span)));
        let of_config = self.free.iter().map(|free| (&free.value, free.key.span));
        let mut secrets = Vec::new();
        for (value, span) in of_params.chain(of_nodes).chain(of_config) {
            secrets.extend(value.secrets().into_iter().map(|secret| (secret.clone(), span)));
        }
        let own = self.tls.iter().filter_map(|tls| tls.own.as_ref());
        for name in own.flat_map(|own| own.key.iter().chain(&own.passphrase)) {
            secrets.extend(self.hosts.iter().map(|host| (SecretRef(for_host(name, &host.value)), name.span)));
        }
        secrets.dedup();
        secrets
    }

    /// How to take over a hand-started process on a host.
    pub fn adopt_on(&self, host: &HostName) -> Option<&AdoptSpec> {
        self.adopt_on.get(host).or(self.adopt.as_ref())
    }

    /// The user that the role declares for a host.
    pub fn run_as_on(&self, host: &HostName) -> Option<&RunAs> {
        self.run_as_on.get(host).or(self.run_as.as_ref())
    }

    /// The folders of its instance on a host.
    pub fn folders_on(&self, host: &HostName) -> RoleFolders {
        self.own_folders.get(host).map_or_else(|| self.folders.clone(), |own| own.or(&self.folders))
    }

    /// The id of its instance on a host: set in the role, or the host's number.
    pub fn id_on(&self, host: &HostSpec) -> Option<u32> {
        match (self.ids.own.get(&host.name.value), &self.ids.first) {
            (Some(own), _) => Some(own.value),
            (None, Some(first)) => (first.value.checked_add(host.number?)?).checked_sub(1),
            (None, None) => host.number,
        }
    }

    /// The place that sets the id of its instance on a host; `None` if the id is the host's number.
    pub fn place_of_id(&self, host: &HostName) -> Option<Span> {
        self.ids.own.get(host).or(self.ids.first.as_ref()).map(|id| id.span)
    }
}

/// A node of a role with a name of its own, such as `listener "clients" port=9094`.
#[derive(Debug, Clone)]
pub struct NamedNode {
    /// The parameter, of type `named`.
    pub param: Name,
    /// Its name, with the place of the node.
    pub name: Spanned<String>,
    /// Its name and properties, as templates see them.
    pub value: IndexMap<String, Value>,
    /// The only host that has it; `None`: all hosts.
    pub host: Option<HostName>,
}

impl NamedNode {
    /// The beginning of the node in the file.
    pub fn says(&self) -> String {
        format!("{} \"{}\"", self.param, self.name.value)
    }

    /// The name of its port among those of the instance, such as `listener.clients`.
    pub fn port_name(&self) -> String {
        format!("{}.{}", self.param, self.name.value)
    }
}

/// The ids that a role sets for its instances.
#[derive(Debug, Clone, Default)]
pub struct RoleIds {
    /// The id on the host with the number 1; the host with the number 2 has the next one. An id is never a position in
    /// a list: it is in the data of the instance, and must stay when other hosts are added or removed.
    pub first: Option<Spanned<u32>>,
    /// Ids of single instances.
    pub own: IndexMap<HostName, Spanned<u32>>,
}

/// The folders that a role sets for all its instances, or for one.
#[derive(Debug, Clone, Default)]
pub struct RoleFolders {
    /// Data folders.
    pub data: Vec<Spanned<String>>,
    /// The log folder.
    pub log: Option<Spanned<String>>,
    /// The data may be on the root file system.
    pub on_root: bool,
    /// Data is not copied to a new folder: the service fills it from the other instances.
    pub refill: bool,
}

impl RoleFolders {
    /// The folders of one instance. Those that it does not set are the role's.
    #[must_use]
    pub fn or(&self, role: &Self) -> Self {
        let own = if self.data.is_empty() { role } else { self };
        Self {
            data: own.data.clone(),
            on_root: own.on_root,
            refill: own.refill,
            log: self.log.clone().or_else(|| role.log.clone()),
        }
    }
}

node! {
    /// Set by a role whose process may already run, started by hand. It restarts once as an instance.
    #[derive(Debug, Clone, Default, PartialEq, Eq)]
    pub struct AdoptSpec in RoleScope {
        /// The folder with its data, which stays there.
        data: Option<String> = prop("data", path()).optional("below the prefix"),
        /// The unit of systemd that runs it. The unit is stopped and masked; after a failed start it runs again.
        unit: Option<String> = prop("unit", unit_name()).optional("no unit runs it"),
    }
}

fn unit_name() -> Kind<String, RoleScope> {
    let help = "write the name that `systemctl status PID` shows in its first line, with `.service`";
    text().restricted("the name of another program's service unit, such as \"queue.service\"", help, |name| {
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, ':' | '_' | '.' | '-' | '@');
        let stem = name.strip_suffix(".service").unwrap_or_default();
        let is_own_or_template = stem.starts_with("es_cluster-") || stem.ends_with('@');
        stem.starts_with(|c: char| c.is_ascii_alphanumeric())
            && stem.len() <= 200
            && stem.chars().all(is_allowed)
            && !is_own_or_template
    })
}

node! {
    /// The user and the group of a role's processes and files.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct RunAs in RoleScope {
        /// It is created if the host does not have it.
        user: String = arg("LOGIN", login_name()).called("the name of a user").needed(),
        /// It is created if the host does not have it.
        group: Option<String> = prop("group", login_name()).optional("the user's primary group"),
    }
}

impl RunAs {
    /// Reads `USER` or `USER:GROUP`.
    pub fn parse(text: &str) -> Self {
        let (user, group) = text.split_once(':').map_or((text, None), |(user, group)| (user, Some(group)));
        Self { user: user.to_owned(), group: group.map(str::to_owned) }
    }
}

impl fmt::Display for RunAs {
    /// `USER` or `USER:GROUP`, as `chown` and the scripts on hosts take it.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.group {
            Some(group) => write!(f, "{}:{group}", self.user),
            None => f.write_str(&self.user),
        }
    }
}
