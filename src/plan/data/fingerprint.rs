//! What a plan relies on at each host. It is compared again just before the host's first step. The plan has a digest of
//! each fact and its name, so that it can say *what* has changed, and no values.

use crate::desired::Platform;
use crate::inventory::{
    HostObservation, InstanceObservation, Inventory, Observation, ProcessObservation, SoftwareObservation, printable,
};
use crate::model::{Digest, HostName, RoleId, ServiceName, SupervisorKind};
use crate::plan::{Action, Plan, Reason, Roll, Step};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Digits of the digest of one fact. They only tell which fact has changed; the digest of all facts decides.
const MARK: usize = 16;

/// The most characters of a fact's name that are shown.
const SHOWN: usize = 300;

/// The beginnings of the names of two facts about a role, as saved plans have them.
const PROCESS: &str = "process ";
const RUNS: &str = "runs ";

/// What a plan relies on at one host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Fingerprint {
    /// How much of the host it covers.
    pub of: Reliance,
    /// The digest of all facts.
    pub digest: Digest,
    /// The first digits of the digest of each fact, by what it is about (`file conf/ROLE/current/…`, `process ROLE`).
    pub facts: BTreeMap<String, String>,
}

/// How much of a host a plan relies on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum Reliance {
    /// The plan changes the host. Health, uptime, free space and leadership are left out, because they may change
    /// meanwhile.
    Whole,
    /// The plan changes other instances of services that have instances here: whether these run, and whether they are
    /// held.
    Members,
}

/// What has changed since a plan was made.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[must_use = "a stale plan is not applied"]
pub struct Stale {
    /// What has changed on each host, in words.
    pub changed: BTreeMap<HostName, Vec<String>>,
    /// Hosts that can't be observed, and why.
    pub unseen: BTreeMap<HostName, String>,
}

impl Fingerprint {
    /// Of a host that the plan changes: generations, files, software, processes, holds and undo records.
    pub fn whole(host: &HostObservation) -> Self {
        Self::of(Reliance::Whole, &whole(host))
    }

    /// Of a host where the plan relies on these roles alone.
    fn members<'a>(host: &HostObservation, roles: impl IntoIterator<Item = &'a str>) -> Self {
        Self::of(Reliance::Members, &members(host, roles))
    }

    fn of(of: Reliance, facts: &BTreeMap<String, String>) -> Self {
        let digest = Digest::of_parts(facts.iter().flat_map(|(name, fact)| [name.as_bytes(), fact.as_bytes()]));
        let mark = |fact: &String| Digest::of(fact.as_bytes()).to_string()[..MARK].to_owned();
        Self { of, digest, facts: facts.iter().map(|(name, fact)| (name.clone(), mark(fact))).collect() }
    }

    /// What has changed on the host, in words. The processes of the `repaired` roles do not matter: they may start and
    /// end every few seconds, and the plan stops or awaits them. Their temporary files do not matter either.
    fn changed(&self, host: &HostObservation, repaired: &BTreeSet<&RoleId>) -> Vec<String> {
        let now = match self.of {
            Reliance::Whole => Self::whole(host),
            Reliance::Members => Self::members(host, self.facts.keys().filter_map(|name| name.strip_prefix(RUNS))),
        };
        if now.digest == self.digest {
            return Vec::new();
        }
        let matters = |name: &&String| !repaired.iter().any(|role| changes_in_crash_loop(name, role));
        let names: BTreeSet<&String> = self.facts.keys().chain(now.facts.keys()).collect();
        let said = |name: &&String| {
            let how = match (self.facts.get(*name), now.facts.get(*name)) {
                (was, is) if was == is => return None,
                (None, _) => "is new",
                (_, None) => "is gone",
                _ => "was changed",
            };
            Some(printable(&words(name, how), SHOWN))
        };
        let differ = names.into_iter().filter(|name| self.facts.get(*name) != now.facts.get(*name));
        let (differ, ignored): (Vec<&String>, Vec<&String>) = differ.partition(matters);
        if differ.is_empty() && ignored.is_empty() {
            return vec!["something that the plan does not list".to_owned()];
        }
        differ.iter().filter_map(said).collect()
    }
}

/// Whether a fact is about the process of a role, or about a temporary file beside its configuration. OpenSearch and
/// Elasticsearch write their keystore through such a file.
fn changes_in_crash_loop(fact: &str, role: &RoleId) -> bool {
    let own_file = fact.strip_prefix(&format!("file conf/{role}/current/"));
    let is_temporary = |file: &str| file.rsplit_once('.').is_some_and(|(_, ending)| ending == "tmp");
    fact.strip_prefix(PROCESS) == Some(role.as_str()) || own_file.is_some_and(is_temporary)
}

/// A fact that has changed, in words.
fn words(name: &str, how: &str) -> String {
    match name.split_once(' ') {
        None if name == "boot" => "the host was rebooted".to_owned(),
        None if name == "destruction" => "`esapply destroy` has begun or ended".to_owned(),
        None if name == "maintenance" => "`esapply maintain` has gone on".to_owned(),
        None => format!("its {name} changed"),
        Some(("file", path)) => format!("{path} {how}"),
        Some(("process", role)) => format!("the process of {role} was started, stopped or reloaded"),
        Some(("runs", role)) => format!("{role} was started or stopped"),
        Some(("generation", role)) => format!("{role} was switched to another generation"),
        Some((kind, what)) => format!("{kind} {what} {how}"),
    }
}

/// Facts by what they are about.
fn whole(host: &HostObservation) -> BTreeMap<String, String> {
    let init = &host.init;
    let mut facts: BTreeMap<String, String> = [
        ("boot".to_owned(), host.boot_id.clone()),
        ("folders".to_owned(), format!("{} {}", host.prepared, host.user_exists)),
        ("supervisor".to_owned(), format!("{} {}", host.supervisor.pid.is_some(), shown(host.supervisor.config))),
        ("init".to_owned(), format!("{} {} {}", init.systemd, init.enabled, shown(init.script))),
    ]
    .into();
    facts.extend(init.units.iter().map(|(name, digest)| (format!("unit {name}"), digest.to_string())));
    let intact = |state: &SoftwareObservation| matches!(state, SoftwareObservation::Intact).to_string();
    facts.extend(host.software.iter().map(|(folder, state)| (format!("software {folder}"), intact(state))));
    for (role, instance) in &host.instances {
        of_instance(role, instance, &mut facts);
    }
    facts.extend(host.undo.keys().map(|name| (format!("undo {name}"), String::new())));
    facts.extend(host.traces.destroying.as_ref().map(|_| ("destruction".to_owned(), String::new())));
    facts.extend(
        host.maintenance.as_ref().map(|last| ("maintenance".to_owned(), format!("{} {:?}", last.number, last.stage))),
    );
    facts
}

fn of_instance(role: &str, instance: &InstanceObservation, facts: &mut BTreeMap<String, String>) {
    let generation = format!("{} {} {}", shown(instance.current), shown(instance.current_restart), instance.on_trial);
    facts.insert(format!("generation {role}"), generation);
    facts.insert(format!("{PROCESS}{role}"), process(&instance.process));
    facts.extend(held(instance).map(|held| (format!("hold {role}"), held)));
    if let Some(tls) = &instance.tls {
        let certificates = tls.files.chain.iter().chain(&tls.files.trusted);
        let digests: Vec<String> = certificates.map(|certificate| certificate.digest.to_string()).collect();
        let state = format!("{} {} {}", digests.join(" "), tls.is_intact, tls.replaced.is_some());
        facts.insert(format!("file tls/{role}"), state);
    }
    for (path, file) in &instance.files {
        // Placed files have an absolute path.
        let place = if path.starts_with('/') { path.clone() } else { format!("conf/{role}/current/{path}") };
        facts.insert(format!("file {place}"), format!("{} {:o}", file.sha256, file.mode));
    }
}

fn process(process: &ProcessObservation) -> String {
    match process {
        ProcessObservation::Absent => "absent".to_owned(),
        ProcessObservation::Dead { restart_generation } => format!("dead {}", shown(*restart_generation)),
        ProcessObservation::Running(running) => format!(
            "running {} {} {} {} {}",
            running.pid,
            running.start_time,
            running.restart_generation,
            running.supervised.map_or("nobody", SupervisorKind::word),
            running.reload_owed
        ),
    }
}

fn held(instance: &InstanceObservation) -> Option<String> {
    instance.held.as_ref().map(|held| format!("{:?} {:?}", held.what, held.from))
}

/// Whether instances run and whether they are held.
fn members<'a>(host: &HostObservation, roles: impl IntoIterator<Item = &'a str>) -> BTreeMap<String, String> {
    let mut facts = BTreeMap::new();
    for role in roles {
        let instance = host.instances.get(role);
        let runs = instance.is_some_and(|one| matches!(one.process, ProcessObservation::Running(_)));
        facts.insert(format!("{RUNS}{role}"), runs.to_string());
        facts.extend(instance.and_then(held).map(|held| (format!("hold {role}"), held)));
    }
    facts
}

/// All digits of a digest.
fn shown(digest: Option<Digest>) -> String {
    digest.map_or_else(|| "none".to_owned(), |digest| digest.to_string())
}

/// The fingerprints of the hosts that steps rely on: those that they change, and those with instances of services that
/// they change or wait for.
pub(in crate::plan) fn relied_on(
    steps: &[Step],
    platform: &Platform,
    inventory: &Inventory,
) -> BTreeMap<HostName, Fingerprint> {
    let mut changed: BTreeSet<&HostName> = steps.iter().filter_map(|step| step.kind.host()).collect();
    changed.extend(steps.iter().flat_map(|step| step.kind.instances()).map(|instance| &instance.host));
    let mut services: BTreeSet<&ServiceName> = steps.iter().filter_map(|step| step.kind.service()).collect();
    services.extend(steps.iter().flat_map(|step| step.kind.rolls()).map(|roll| &roll.service));
    let mut members: BTreeMap<&HostName, BTreeSet<&RoleId>> = BTreeMap::new();
    for one in platform.declared.values().chain(platform.removed.values()).filter(|one| services.contains(&one.service))
    {
        members.entry(&one.id.host).or_default().insert(&one.id.role);
    }
    let hosts: BTreeSet<&HostName> = changed.iter().copied().chain(members.keys().copied()).collect();
    let seen =
        hosts.into_iter().filter_map(|host| Some((host, inventory.hosts.get(host).and_then(Observation::seen)?)));
    seen.map(|(host, seen)| {
        let roles = members.get(host).into_iter().flatten().map(|role| role.as_str());
        (
            host.clone(),
            if changed.contains(host) { Fingerprint::whole(seen) } else { Fingerprint::members(seen, roles) },
        )
    })
    .collect()
}

impl Plan {
    /// What has changed on a host since the plan was made, in words. `None` if the plan does not rely on the host.
    pub fn changed_on(&self, name: &HostName, seen: &HostObservation) -> Option<Vec<String>> {
        let rolls = self.steps.iter().flat_map(|step| step.kind.rolls()).filter(|roll| roll.instance.host == *name);
        let is_repaired = |roll: &&Roll| {
            let stops = roll.has(|action| matches!(action, Action::Stop { .. }));
            stops && !roll.has(|action| matches!(action, Action::CheckSafe))
        };
        let is_broken = |step: &&Step| step.reason.iter().any(|reason| matches!(reason, Reason::NotReady(_)));
        let broken = self.steps.iter().filter(is_broken).flat_map(|step| step.kind.rolls());
        let awaited = broken.filter(|roll| roll.instance.host == *name && !roll.stops());
        let repaired = rolls.filter(is_repaired).chain(awaited).map(|roll| &roll.instance.role).collect();
        Some(self.fingerprints.get(name)?.changed(seen, &repaired))
    }

    /// The hosts that have changed since the plan was made, or could not be observed; `None` when everything that it relies
    /// on still holds.
    pub fn stale(&self, inventory: &Inventory) -> Option<Stale> {
        let mut stale = Stale::default();
        for host in self.fingerprints.keys() {
            match inventory.hosts.get(host) {
                Some(Observation::Seen(seen)) => {
                    let changed = self.changed_on(host, seen).unwrap_or_default();
                    if !changed.is_empty() {
                        stale.changed.insert(host.clone(), changed);
                    }
                }
                Some(Observation::Unseen(unseen)) => _ = stale.unseen.insert(host.clone(), unseen.why.clone()),
                None => _ = stale.unseen.insert(host.clone(), "it was not looked at".to_owned()),
            }
        }
        (!stale.changed.is_empty() || !stale.unseen.is_empty()).then_some(stale)
    }
}
