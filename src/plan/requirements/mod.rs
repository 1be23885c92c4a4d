//! What instances need of their hosts, and what the hosts have. A plan that would start an instance without something
//! that it needs is refused; anything else that is missing is worth a warning. [`RequirementTable`] owns the results.

mod messages;
mod native_code;

use super::data::requirement_check::{
    CheckedRequirement, DISK, PREFIX, RequirementCheck, RequirementState, RequirementTopic, SETPRIV, SYSTEMD, TAKEN,
};
use super::rules::Safety;
use super::rules::hosts::machine_of;
use super::steps::provide;
use super::{PlanInput, Step, StepKind};
use crate::desired::{DesiredHost, HostRequirement, Instance};
use crate::diff::packages;
use crate::inventory::{HostObservation, ProcessObservation};
use crate::model::{HostName, InstanceId, RequirementKind, RoleId, RunAs, SupervisorKind, USUAL_PYTHON};
use messages::RequirementMessage;
use std::collections::{BTreeMap, BTreeSet};

/// Bytes that stay free on a disk in any case.
const FLOOR: u64 = 64 << 20;

/// The name of the requirement that the user of services exists.
const USER: &str = "user";

/// systemd reads this from version 229 on; earlier ones kill after 90 seconds.
const WITHOUT_LIMIT: &str = "TimeoutStopSec=infinity";

/// The rows of the table: for each result, the roles and the hosts that have it.
#[derive(Default)]
struct RequirementTable(BTreeMap<CheckedRequirement, (BTreeSet<RoleId>, BTreeSet<HostName>)>);

impl RequirementTable {
    fn add(&mut self, host: &HostName, role: Option<RoleId>, requirement: CheckedRequirement) {
        let (roles, hosts) = self.0.entry(requirement).or_default();
        roles.extend(role);
        hosts.insert(host.clone());
    }

    fn into_checks(self) -> impl Iterator<Item = RequirementCheck> {
        self.0.into_iter().map(|(requirement, (by, hosts))| {
            let CheckedRequirement { state, name, wants, has, can_be_allowed, topic } = requirement;
            RequirementCheck { state, need: name, wants, has, by, hosts, can_be_allowed, topic }
        })
    }
}

/// What the selected instances need of their hosts, the worst first.
pub fn requirement_checks(input: &PlanInput<'_>) -> Vec<RequirementCheck> {
    let mut table = RequirementTable::default();
    for (name, instances) in input.platform.by_host() {
        let Some((declared, observed)) = input.platform.hosts.get(name).zip(input.host(name)) else { continue };
        let host = RequirementHost::new(input, declared, observed, &instances);
        let selected: Vec<_> = instances.into_iter().filter(|instance| input.selects(instance)).collect();
        if selected.is_empty() {
            continue;
        }
        for check in host.checks(declared.supervisor_requirements(), None) {
            table.add(name, supervisor(), check);
        }
        // Nearly every host has them, so they are listed only where they are missing.
        let is_missing = |check: &CheckedRequirement| check.state < RequirementState::Unknown;
        for check in host.checks(&declared.tools, None).filter(is_missing) {
            table.add(name, None, check);
        }
        for check in native_code::checks(declared, observed) {
            table.add(name, None, check);
        }
        if let Some(user) = &declared.user {
            table.add(name, None, check_user(user, observed.user_exists, observed));
        }
        for instance in selected {
            let requirements = host.checks(&instance.requirements, instance.run_as.as_ref());
            let ports = check_ports(input, instance, observed);
            let account = instance.run_as.as_ref().map(ToString::to_string);
            let user = account.map(|user| check_user(&user, !observed.facts.missing_users.contains(&user), observed));
            let checks = requirements.chain(user).chain(ports).chain(check_start(instance, &host));
            for check in checks {
                table.add(name, Some(instance.id.role.clone()), check);
            }
        }
    }
    table.into_checks().chain(check_disks(input)).collect()
}

fn runs(instance: &Instance, observed: &HostObservation) -> bool {
    let seen = observed.instances.get(instance.id.role.as_str());
    seen.is_some_and(|seen| matches!(seen.process, ProcessObservation::Running(_)))
}

/// Ports that a stopped instance needs and another process holds.
fn check_ports(input: &PlanInput<'_>, instance: &Instance, observed: &HostObservation) -> Vec<CheckedRequirement> {
    if runs(instance, observed) || instance.adopts.is_some() {
        return Vec::new();
    }
    let removed = |port: &u16| {
        let mut removed = input.platform.removed.values().filter(|removed| removed.id.host == instance.id.host);
        removed.find(|removed| removed.ports.values().any(|own| own == port) && runs(removed, observed))
    };
    let check = |port: &u16| {
        let used_by = removed(port).map(|removed| removed.id.role.clone());
        let has = used_by.as_ref().map_or_else(|| "in use".to_owned(), |role| format!("in use by {role}"));
        let topic = RequirementTopic::Port { port: *port, used_by };
        CheckedRequirement::new(RequirementState::Fail, topic, TAKEN, &format!("{port} free"), &has)
    };
    instance.ports.values().filter(|port| observed.facts.taken.contains(port)).map(check).collect()
}

/// What keeps a stopped instance from being started, or from being stopped cleanly later.
fn check_start(instance: &Instance, host: &RequirementHost<'_>) -> Vec<CheckedRequirement> {
    if runs(instance, host.observed) {
        return Vec::new();
    }
    let facts = &host.observed.facts;
    let files_have = |text: &str| instance.files.iter().any(|file| file.content.contains(text));
    let mut checks = Vec::new();
    let mut fail = |topic, name, wants, has| {
        checks.push(CheckedRequirement::new(RequirementState::Fail, topic, name, wants, has));
    };
    if facts.read_only {
        fail(RequirementTopic::WritablePrefix, PREFIX, "it to be writable", "mounted read-only");
    }
    if facts.no_exec {
        fail(RequirementTopic::ExecutablePrefix, PREFIX, "programs to run there", "mounted noexec");
    }
    if facts.old_setpriv && (files_have("--init-groups") || files_have("--ambient-caps")) {
        fail(RequirementTopic::Setpriv, SETPRIV, "util-linux 2.31 or later", "too old");
    }
    let starts_at_boot = host.declared.boot.as_ref().is_some_and(|boot| boot.unit.contains(WITHOUT_LIMIT));
    if let Some(version) = facts.old_systemd
        && version < 229
        && (starts_at_boot || files_have(WITHOUT_LIMIT))
    {
        let wants = "229 or later, which waits until it has ended";
        let has = version.to_string();
        checks.push(CheckedRequirement::new(RequirementState::Warn, RequirementTopic::Systemd, SYSTEMD, wants, &has));
    }
    checks
}

/// supervisord, in the place of a role.
fn supervisor() -> Option<RoleId> {
    RoleId::new(SupervisorKind::Supervisord.word()).ok()
}

/// A host, and what the plan may provide there.
struct RequirementHost<'a> {
    declared: &'a DesiredHost,
    observed: &'a HostObservation,
    /// Whether this plan provides what `allow` lists.
    provides: bool,
    /// Programs whose packages `allow` lists. They are then there for every instance that needs them.
    allowed_programs: BTreeMap<&'a str, &'a str>,
}

impl<'a> RequirementHost<'a> {
    fn new(
        input: &PlanInput<'_>,
        declared: &'a DesiredHost,
        observed: &'a HostObservation,
        instances: &[&'a Instance],
    ) -> Self {
        let requirements = instances.iter().flat_map(|instance| instance.requirements.iter());
        let allowed_programs = packages::given(requirements.chain(declared.own_requirements()));
        Self { declared, observed, provides: provide::may(input, &declared.name), allowed_programs }
    }

    /// An interpreter that was not looked up has no result, and a missing usual one has that of its `command`.
    fn checks(
        &self,
        requirements: &[HostRequirement],
        run_as: Option<&RunAs>,
    ) -> impl Iterator<Item = CheckedRequirement> {
        let facts = &self.observed.facts;
        let is_not_installed = |path: &str| path == USUAL_PYTHON && facts.commands.get("python3") == Some(&false);
        let has_result = move |requirement: &&HostRequirement| match &requirement.kind {
            RequirementKind::Python { path, .. } => {
                facts.denied_pythons.contains(path)
                    || facts.pythons.get(path).is_some_and(|version| version.is_some() || !is_not_installed(path))
            }
            _ => true,
        };
        requirements.iter().filter(has_result).map(move |requirement| self.check(requirement, run_as))
    }

    fn check(&self, requirement: &HostRequirement, run_as: Option<&RunAs>) -> CheckedRequirement {
        let (state, has) = self.compare(requirement, run_as);
        let kind = &requirement.kind;
        let is_missing = matches!(state, RequirementState::Fail | RequirementState::Warn);
        let (can_be_provided, is_allowed) = match kind {
            RequirementKind::Command { name, .. } => {
                let is_allowed = self.allowed_programs.contains_key(name.as_str());
                let has_package = is_allowed || kind.can_be_allowed();
                (self.observed.facts.installs == Some(true) && has_package, is_allowed)
            }
            _ => (kind.can_be_allowed(), requirement.allowed),
        };
        // Only root can provide anything.
        let can_be_provided = can_be_provided && is_missing && self.observed.uid == 0;
        let is_fixed = can_be_provided && is_allowed && self.provides;
        CheckedRequirement {
            state: if is_fixed { RequirementState::Fixed } else { state },
            name: kind.name(),
            wants: kind.wants(),
            has,
            can_be_allowed: can_be_provided && !is_allowed,
            topic: RequirementTopic::of(kind, &self.observed.facts),
        }
    }

    /// Whether the host meets a requirement, and what it has.
    fn compare(&self, requirement: &HostRequirement, run_as: Option<&RunAs>) -> (RequirementState, String) {
        let facts = &self.observed.facts;
        let missing = if requirement.wish { RequirementState::Warn } else { RequirementState::Fail };
        let state = |is_met: bool| if is_met { RequirementState::Pass } else { missing };
        let unknown = || (RequirementState::Unknown, "not known".to_owned());
        let switch = |value: Option<bool>, wanted: bool, words: [&str; 2]| match value {
            None => unknown(),
            Some(value) => (state(value == wanted), words[usize::from(value)].to_owned()),
        };
        match &requirement.kind {
            RequirementKind::Sysctl { name, at_least, at_most } => match facts.sysctl.get(name) {
                None => unknown(),
                Some(value) => {
                    let is_met =
                        at_least.is_none_or(|least| *value >= least) && at_most.is_none_or(|most| *value <= most);
                    (state(is_met), value.to_string())
                }
            },
            RequirementKind::OpenFiles(_) | RequirementKind::LockedMemory if self.observed.uid == 0 => {
                (RequirementState::Pass, "root sets it".to_owned())
            }
            RequirementKind::OpenFiles(least) => match facts.open_files {
                None => unknown(),
                Some(u64::MAX) => (RequirementState::Pass, "unlimited".to_owned()),
                Some(limit) => (state(limit >= *least), limit.to_string()),
            },
            RequirementKind::LockedMemory => switch(facts.locked_memory, true, ["limited", "unlimited"]),
            RequirementKind::NoSwap => switch(facts.swap, false, ["off", "on"]),
            RequirementKind::NoHugePages => switch(facts.huge_pages, false, ["not always", "always"]),
            RequirementKind::Command { name, .. } => {
                switch(facts.commands.get(name).copied(), true, ["not there", "there"])
            }
            RequirementKind::Python { path, at_least } => match facts.pythons.get(path) {
                None => unknown(),
                Some(None) => (missing, "not a Python that all users can run".to_owned()),
                Some(Some(version)) => (state(version >= at_least), version.to_string()),
            },
            // A service that changes to another user loses the right of root.
            RequirementKind::RawSockets if !self.declared.account(run_as).is_empty() => {
                (missing, "services run as another user".to_owned())
            }
            RequirementKind::RawSockets => switch(facts.raw_sockets, true, ["not allowed", "allowed"]),
        }
    }
}

/// The user that services run as. Root creates it; any other login user runs them as itself.
fn check_user(user: &str, exists: bool, observed: &HostObservation) -> CheckedRequirement {
    let (state, has) = match (observed.uid, exists) {
        (0, true) => (RequirementState::Pass, "there".to_owned()),
        (0, false) => (RequirementState::Fixed, "not there".to_owned()),
        (uid, _) => (RequirementState::Pass, format!("not used: services run as user {uid}")),
    };
    CheckedRequirement::new(state, RequirementTopic::User, USER, user, &has)
}

/// The hosts of one machine, and the bytes on their disk that a plan needs and that are free.
struct MachineDisk {
    hosts: BTreeSet<HostName>,
    needed: u64,
    free: u64,
}

/// Room for the software that is unpacked, and for its bundles.
fn check_disks(input: &PlanInput<'_>) -> Vec<RequirementCheck> {
    let mut machines: BTreeMap<String, MachineDisk> = BTreeMap::new();
    let by_host = input.platform.by_host();
    for host in input.platform.hosts.values() {
        let Some(observed) = input.host(&host.name) else { continue };
        let Some(free) = observed.facts.free else { continue };
        let missing = host.software.values().filter(|software| !observed.software.contains_key(&software.folder));
        let unpacked = missing.flat_map(|software| &software.parts).map(|part| {
            let is_fetched = observed.artifacts.contains(&part.file_name());
            part.size.saturating_mul(if is_fetched { 1 } else { 2 })
        });
        let reserved = by_host.get(&host.name).into_iter().flatten().map(|instance| instance.free_disk);
        let needed = unpacked.chain(reserved).fold(0, u64::saturating_add);
        let machine = machines.entry(machine_of(host, observed)).or_insert_with(|| MachineDisk {
            hosts: BTreeSet::new(),
            needed: FLOOR,
            free,
        });
        machine.hosts.insert(host.name.clone());
        machine.needed = machine.needed.saturating_add(needed);
        machine.free = machine.free.min(free);
    }
    let mib = |bytes: u64| format!("{} MiB", bytes.div_ceil(1 << 20));
    let check = |machine: MachineDisk| RequirementCheck {
        state: if machine.needed > machine.free { RequirementState::Fail } else { RequirementState::Pass },
        need: DISK.to_owned(),
        wants: format!("{} free", mib(machine.needed)),
        has: mib(machine.free),
        by: BTreeSet::new(),
        hosts: machine.hosts,
        can_be_allowed: false,
        topic: RequirementTopic::Disk,
    };
    machines.into_values().map(check).collect()
}

/// Refuses steps that would start something without what it needs, or unpack software that can't run.
pub(super) fn judge(checks: &[RequirementCheck], steps: &[Step], safety: &mut Safety) {
    let started: BTreeSet<&InstanceId> =
        steps.iter().flat_map(|step| step.kind.rolls()).map(|roll| &roll.instance).collect();
    let supervised: BTreeSet<&HostName> = steps
        .iter()
        .filter_map(|step| if let StepKind::Supervise { host } = &step.kind { Some(host) } else { None })
        .collect();
    let prepared: BTreeSet<&HostName> = steps
        .iter()
        .filter_map(|step| if let StepKind::Prepare { host, .. } = &step.kind { Some(host) } else { None })
        .collect();
    let assembled: BTreeSet<(&HostName, &String)> = steps
        .iter()
        .filter_map(
            |step| if let StepKind::Assemble { host, folder } = &step.kind { Some((host, folder)) } else { None },
        )
        .collect();
    let is_needed = |check: &RequirementCheck| {
        let starts_supervisor = || {
            supervisor().is_some_and(|supervisor| check.by.contains(&supervisor))
                && check.hosts.iter().any(|host| supervised.contains(host))
        };
        let starts_instance = || started.iter().any(|id| check.hosts.contains(&id.host) && check.by.contains(&id.role));
        match &check.topic {
            RequirementTopic::Disk => !steps.is_empty(),
            RequirementTopic::Programs { software, .. } | RequirementTopic::Glibc(software) => {
                check.hosts.iter().any(|host| software.keys().any(|folder| assembled.contains(&(host, folder))))
            }
            RequirementTopic::Program { .. } if check.by.is_empty() => {
                steps.iter().filter_map(|step| step.kind.host()).any(|host| check.hosts.contains(host))
            }
            // The script for the boot names the supervisor's interpreter.
            RequirementTopic::Python { .. } if check.hosts.iter().any(|host| prepared.contains(host)) => true,
            _ => starts_supervisor() || starts_instance(),
        }
    };
    for check in checks {
        let RequirementMessage { message, help } = RequirementMessage::of(check);
        match check.state {
            RequirementState::Fail if is_needed(check) => safety.refuse(&check.need, message, &help),
            RequirementState::Fail | RequirementState::Warn => safety.warn(&check.need, message),
            RequirementState::Fixed | RequirementState::Unknown | RequirementState::Pass => {}
        }
    }
}
