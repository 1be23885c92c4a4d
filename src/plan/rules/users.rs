//! The rules about the users that services run as.

use super::Safety;
use crate::desired::Instance;
use crate::model::{HostName, RequirementKind, TransportKind};
use crate::plan::{PlanInput, Refusal, Warning};
use std::collections::{BTreeMap, BTreeSet};

pub(super) fn judge(input: &PlanInput<'_>, safety: &mut Safety) {
    judge_earlier_login(input, safety);
    warn_of_root(input, safety);
    warn_of_shared_user(input, safety);
}

/// Root takes the folders of a prefix for itself. After that, the supervisord of an earlier login can start nothing.
fn judge_earlier_login(input: &PlanInput<'_>, safety: &mut Safety) {
    let selected = input.platform.declared.values().filter(|instance| input.selects(instance));
    let names: BTreeSet<&HostName> = selected.map(|instance| &instance.id.host).collect();
    for host in names.into_iter().filter_map(|name| input.platform.hosts.get(name)) {
        let observed = input.host(&host.name).filter(|seen| seen.uid == 0 && seen.supervisor.runs_as_other_user);
        let Some(pid) = observed.and_then(|seen| seen.supervisor.pid) else { continue };
        let name = &host.name;
        let cause = format!("{name}: es_cluster logs in as root, but another user runs its supervisord");
        if host.supervisor.supervisord().is_some() {
            // After the chown, nothing shows that the owner of a declared folder is the earlier login.
            let mut instances = input.platform.declared.values().filter(|instance| instance.id.host == *name);
            let has_folders = instances.any(|instance| instance.disks.all().next().is_some());
            let waiver = if has_folders { r#" --waive folder-owner="new login""# } else { "" };
            let help = format!(
                "log in as before, or move one host at a time: there `kill {pid}`, which stops its instances, and \
                 `chown -hR 0:0 {}`; then run `esapply --only {name}{waiver}`",
                host.prefix
            );
            safety.refuse(Refusal::PRIVILEGE, cause, &help);
        } else {
            safety.warn("supervisor", format!("{cause}, so an instance that fails under systemd can't be rolled back"));
        }
    }
}

/// Warns of services that run as root only because no user is declared.
fn warn_of_root(input: &PlanInput<'_>, safety: &mut Safety) {
    let runs_as_root = |instance: &&Instance| {
        let (declared, observed) = (input.platform.hosts.get(&instance.id.host), input.host(&instance.id.host));
        let needs_root = instance.requirements.iter().any(|need| need.kind == RequirementKind::RawSockets);
        declared.is_some_and(|host| host.account(instance.run_as.as_ref()).is_empty())
            && observed.is_some_and(|observed| observed.uid == 0)
            && !needs_root
    };
    let instances = input.platform.declared.values().filter(runs_as_root);
    let roles: BTreeSet<&str> = instances.map(|instance| instance.id.role.as_str()).collect();
    let verb = match roles.len() {
        0 => return,
        1 => "runs",
        _ => "run",
    };
    let message = format!(
        "{} {verb} as root; write `user \"es_cluster\"` into `cluster`, and `run-as \"root\"` into a role that needs root",
        Vec::from_iter(roles).join(", ")
    );
    safety.warn(Warning::RUNS_AS_ROOT, message);
}

/// The user of an instance's process.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum ProcessUser<'a> {
    /// The login, which is not root, and so can't start a process as another user.
    Login,
    /// `user` of `cluster`.
    OfCluster(&'a str),
    /// `run-as`.
    OfRole(&'a str),
}

impl<'a> ProcessUser<'a> {
    /// `None` for root by default, which has its own warning, and on a sandbox host of an ordinary user.
    fn of(input: &PlanInput<'a>, instance: &'a Instance) -> Option<Self> {
        let host = input.platform.hosts.get(&instance.id.host)?;
        if input.host(&host.name)?.uid != 0 {
            return (host.transport != TransportKind::Local).then_some(Self::Login);
        }
        match &instance.run_as {
            Some(run_as) => Some(Self::OfRole(&run_as.user)),
            None => host.user.as_deref().map(Self::OfCluster),
        }
    }

    /// Empty for the login.
    const fn name(self) -> &'a str {
        match self {
            Self::Login => "",
            Self::OfCluster(name) | Self::OfRole(name) => name,
        }
    }

    /// The edit after which a shipper has another user.
    fn edit(self) -> String {
        match self {
            Self::Login => {
                "write `ssh sudo=#true` and `user \"es_cluster\" per-service=#true` into `cluster`; running hosts \
                            then move one at a time: `esplan manual security`"
                    .to_owned()
            }
            Self::OfCluster("root") => "write `user \"es_cluster\" per-service=#true` into `cluster`".to_owned(),
            Self::OfCluster(name) => format!("write `user \"{name}\" per-service=#true` into `cluster`"),
            Self::OfRole(_) => "give it another user with `run-as`".to_owned(),
        }
    }
}

/// Warns of shippers that can read the private files of another service. A link in a folder of logs would have them indexed.
fn warn_of_shared_user(input: &PlanInput<'_>, safety: &mut Safety) {
    let platform = input.platform;
    let mut holders: BTreeMap<&HostName, Vec<&Instance>> = BTreeMap::new();
    let has_keys = |instance: &&Instance| instance.tls.is_some() || instance.files.iter().any(|file| file.secret);
    for instance in platform.declared.values().filter(has_keys) {
        holders.entry(&instance.id.host).or_default().push(instance);
    }
    for service in platform.services.values().filter(|service| service.module.ships_host_logs()) {
        let mut exposed: BTreeMap<ProcessUser<'_>, BTreeSet<&str>> = BTreeMap::new();
        for reader in service.instances.iter().filter_map(|id| platform.declared.get(id)) {
            let Some(user) = ProcessUser::of(input, reader) else { continue };
            let is_exposed = |holder: &&&Instance| {
                let is_same_user = ProcessUser::of(input, holder).is_some_and(|other| other.name() == user.name());
                holder.service != service.name && (is_same_user || user.name() == "root")
            };
            for holder in holders.get(&reader.id.host).into_iter().flatten().filter(is_exposed) {
                exposed.entry(user).or_default().insert(holder.service.as_str());
            }
        }
        for (user, services) in exposed {
            let message = format!(
                "the user of {} can read the private files of {}, so a link among its logs can put them into the index; {}",
                service.name,
                Vec::from_iter(services).join(", "),
                user.edit()
            );
            safety.warn(Warning::SHARED_USER, message);
        }
    }
}
