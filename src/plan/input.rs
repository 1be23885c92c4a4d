//! What a plan is made from.

use crate::desired::{DesiredHost, Instance, Platform};
use crate::inventory::{HostObservation, InstanceObservation, Inventory, Observation};
use crate::model::{HostName, InstanceId, Name, RoleId, ServiceName, ZoneName};
use std::collections::{BTreeMap, BTreeSet};

/// Everything that [`super::plan`] looks at.
#[derive(Debug, Clone, Copy)]
pub struct PlanInput<'a> {
    /// What is declared.
    pub platform: &'a Platform,
    /// What was observed.
    pub inventory: &'a Inventory,
    /// The options of the command.
    pub options: &'a PlanOptions,
}

impl<'a> PlanInput<'a> {
    /// The observation of a host; `None` also for a host that is planned without.
    pub(super) fn host(&self, name: &HostName) -> Option<&'a HostObservation> {
        if self.options.without.contains(name) {
            return None;
        }
        self.inventory.hosts.get(name).and_then(Observation::seen)
    }

    /// The observation of an instance.
    pub(super) fn instance(&self, id: &InstanceId) -> Option<&'a InstanceObservation> {
        self.host(&id.host)?.instances.get(id.role.as_str())
    }

    /// Whether the command is about an instance.
    pub(super) fn selects(&self, instance: &Instance) -> bool {
        self.options.selects(&instance.id, &instance.service)
    }

    /// Whether an instance has never been healthy, or gets other ports.
    pub(super) fn has_new_ports(&self, id: &InstanceId) -> bool {
        let has_been_healthy =
            |seen: &InstanceObservation| seen.current.is_some() && (!seen.on_trial || seen.previous.is_some());
        let (declared, running) = (self.platform.declared.get(id), self.platform.running_elsewhere.get(id));
        let gets_other_ports = declared.zip(running).is_some_and(|(declared, running)| declared.ports != running.ports);
        declared.is_some() && (gets_other_ports || !self.instance(id).is_some_and(has_been_healthy))
    }
}

/// What the command line says.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PlanOptions {
    /// The targets that it is about; all when empty.
    pub only: Vec<Target>,
    /// Dead hosts, which are planned without.
    pub without: BTreeSet<HostName>,
    /// End after the first canary wave of each service.
    pub canary_only: bool,
    /// Waived refusals by name, with the operator's reason.
    pub waivers: BTreeMap<Name, String>,
    /// Undeclared roles whose leftover data is deleted.
    pub purge: BTreeSet<InstanceId>,
    /// The command, when it is one that acts also where nothing differs.
    pub request: Option<Request>,
    /// Whether the files are older than those that were applied last, as version control knows it.
    pub commits: CommitOrder,
}

/// How the commit of the operator's folder relates to the one that was applied last.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum CommitOrder {
    /// Not known: without version control, or the applied commit is not in this folder. Also when both are the same.
    #[default]
    Unknown,
    /// The applied commit came after that of the folder.
    Older,
    /// The folder's commit came after the applied one.
    Newer,
}

/// A command that acts also where nothing differs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Request {
    /// `esapply restart`: of instances that have run for at least this long. Instances that this run has restarted are
    /// left alone when the plan is made again.
    Restart {
        /// Seconds since the run began.
        since: u64,
    },
    /// `esapply reload`.
    Reload,
    /// `esapply start`: of held instances, and of those that do not run.
    Start,
    /// `esapply stop`: the instances are held and stay down.
    Stop,
    /// `esapply release`: holds are removed, and nothing else changes.
    Release,
    /// `esapply rollback`: to the previous generation.
    Rollback,
    /// `esapply destroy`: the whole platform ends.
    Destroy {
        /// Whether data and logs are deleted, too.
        purge_data: bool,
    },
}

/// What `--only`, `start`, `stop` and the like can name.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Target {
    /// Everything.
    All,
    /// All instances of a service.
    Service(ServiceName),
    /// All instances of a role.
    Role(RoleId),
    /// Everything on a host.
    Host(HostName),
    /// Everything on the hosts of a zone, `zone:NAME`.
    Zone(BTreeSet<HostName>),
    /// One instance, `role@host`.
    Instance(InstanceId),
}

/// A target that names nothing.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("`{text}` is neither a role, a service, a host, `role@host`, `zone:NAME` nor `all`")]
pub struct UnknownTarget {
    /// The text on the command line.
    pub text: String,
    /// The nearest thing that exists.
    pub nearest: Option<String>,
}

impl Target {
    /// Reads a target. A name that is several of them is, in this order, a role, a service or a host.
    ///
    /// # Errors
    /// When nothing in the cluster has that name.
    pub fn parse(text: &str, platform: &Platform) -> Result<Self, UnknownTarget> {
        let mut instances = platform.declared.values().chain(platform.removed.values());
        if text == "all" {
            return Ok(Self::All);
        }
        if let Some(found) = platform.declared.keys().chain(platform.removed.keys()).find(|id| id.to_string() == text) {
            return Ok(Self::Instance(found.clone()));
        }
        if let Some(found) = platform.declared.keys().chain(platform.removed.keys()).find(|id| id.role.as_str() == text)
        {
            return Ok(Self::Role(found.role.clone()));
        }
        if let Some(found) = instances.find(|one| one.service.as_str() == text || one.module.name.as_str() == text) {
            return Ok(Self::Service(found.service.clone()));
        }
        if let Some(found) = platform.hosts.keys().find(|host| host.as_str() == text) {
            return Ok(Self::Host(found.clone()));
        }
        let target_of = |host: &DesiredHost| host.zone.as_ref().map(|zone| format!("{}{zone}", ZoneName::PREFIX));
        let in_zone = platform.hosts.values().filter(|host| target_of(host).as_deref() == Some(text));
        let in_zone: BTreeSet<HostName> = in_zone.map(|host| host.name.clone()).collect();
        if !in_zone.is_empty() {
            return Ok(Self::Zone(in_zone));
        }
        let names = platform.declared.keys().flat_map(|id| [id.to_string(), id.role.to_string(), id.host.to_string()]);
        let names = names.chain(platform.hosts.values().filter_map(target_of));
        let names: BTreeSet<String> = names.chain(platform.services.keys().map(ToString::to_string)).collect();
        let nearest = crate::diag::nearest(text, names.iter().map(String::as_str)).map(str::to_owned);
        Err(UnknownTarget { text: text.to_owned(), nearest })
    }

    /// Whether an instance belongs to it.
    pub fn covers(&self, instance: &InstanceId, service: &ServiceName) -> bool {
        match self {
            Self::All => true,
            Self::Service(name) => name == service,
            Self::Role(role) => *role == instance.role,
            Self::Host(host) => *host == instance.host,
            Self::Zone(hosts) => hosts.contains(&instance.host),
            Self::Instance(id) => id == instance,
        }
    }
}

impl PlanOptions {
    /// Whether the command is about an instance.
    pub fn selects(&self, instance: &InstanceId, service: &ServiceName) -> bool {
        let is_target = self.only.is_empty() || self.only.iter().any(|target| target.covers(instance, service));
        is_target && !self.without.contains(&instance.host)
    }

    /// Whether a refusal is waived.
    pub fn waives(&self, refusal: &str) -> bool {
        self.waivers.keys().any(|name| name.as_str() == refusal)
    }
}
