//! What a plan says of a host that lacks something: one sentence, and one way out, for each kind of requirement.

use crate::model::{HostName, Processor, RoleId};
use crate::plan::data::requirement_check::{NewSoftware, RequirementCheck, RequirementState, RequirementTopic};
use std::collections::BTreeSet;

/// Most hosts that a message about software names. The table of requirements has all of them.
const NAMED_HOSTS: usize = 8;

/// What is wrong, and the way out.
pub(super) struct RequirementMessage {
    pub(super) message: String,
    pub(super) help: String,
}

impl RequirementMessage {
    fn new(message: String, help: &str) -> Self {
        Self { message, help: help.to_owned() }
    }

    /// A plan shows no help with a warning, so the message has it too.
    fn warning(check: &RequirementCheck, problem: &str, help: &str) -> Self {
        Self::new(format!("{}: {problem}; {help}", some_hosts(check)), help)
    }

    /// The message for a requirement that hosts do not meet.
    pub(super) fn of(check: &RequirementCheck) -> Self {
        let hosts = check.hosts.iter().map(HostName::as_str).collect::<Vec<_>>().join(", ");
        let needs = needs(check);
        let (need, has, wants) = (&check.need, &check.has, &check.wants);
        match &check.topic {
            RequirementTopic::Port { port, used_by } => {
                if let Some(role) = used_by {
                    let message =
                        format!("{hosts}: port {port} is in use by {role}, which this plan removes; {needs} it");
                    return Self::new(message, "remove it in a run of its own first, or declare another port");
                }
                let message = format!("{hosts}: port {port} is already in use; {needs} it");
                Self::new(message, "find the process with `ss -ltnp` (as root) and end it, or declare another port")
            }
            RequirementTopic::Disk => {
                let message = format!("{hosts}: the disk of the prefix has {has} free; this plan needs {wants}");
                Self::new(message, "free some space, or put the prefix on a larger disk")
            }
            RequirementTopic::ExecutablePrefix => {
                let message = format!("{hosts}: the prefix is mounted noexec; {needs} to run programs there");
                let help = "remount its file system without `noexec` (and in /etc/fstab), or move the prefix";
                Self::new(message, help)
            }
            RequirementTopic::WritablePrefix => {
                let message = format!("{hosts}: the prefix is mounted read-only; {needs} to write there");
                Self::new(
                    message,
                    "look for the cause in `dmesg` and remount its file system with `rw`, or move the prefix",
                )
            }
            RequirementTopic::Setpriv => {
                let message = format!("{hosts}: `setpriv` is too old; {needs} {wants}");
                Self::new(message, "install a newer util-linux, or run services as root: no `user` in `cluster`")
            }
            RequirementTopic::Systemd => {
                let message =
                    format!("{hosts}: systemd {has} kills a service 90 seconds after its stop; {needs} {wants}");
                Self::new(message, "install a newer systemd, or write `supervisor \"supervisord\"`")
            }
            RequirementTopic::OpenFiles => {
                let message = format!("{hosts}: a process may open {has} files; {needs} {wants}");
                Self::new(message, "raise the hard limit of the user (limits.conf, or LimitNOFILE of its unit)")
            }
            RequirementTopic::LockedMemory => {
                let message = format!("{hosts}: the memory that a process may lock is limited; {needs} it unlimited");
                Self::new(message, "raise the hard limit of the user (limits.conf, or LimitMEMLOCK of its unit)")
            }
            RequirementTopic::Swap => {
                let message = format!("{hosts}: swap is on; {needs} it off");
                Self::new(message, "run `swapoff -a`, and remove swap from /etc/fstab")
            }
            RequirementTopic::HugePages => {
                let message = format!("{hosts}: transparent huge pages are set to `always`; {needs} {wants}");
                Self::new(message, "run `echo madvise > /sys/kernel/mm/transparent_hugepage/enabled`, also at boot")
            }
            RequirementTopic::RawSockets => {
                let message = format!("{hosts}: services may not open raw sockets; {needs} them");
                Self::new(message, "run services as root: connect as root, and no `user` in `cluster`")
            }
            RequirementTopic::User => {
                Self::new(format!("{hosts}: the user {wants} is {has}"), "create the user, or connect as root")
            }
            RequirementTopic::Program { name, install } => {
                let message =
                    format!("{hosts}: `{name}` is not installed, or the login user may not run it; {needs} it");
                let by_hand = install.as_ref().map_or_else(
                    || format!("install the package that has `{name}`"),
                    |command| format!("run `{command}` there as root"),
                );
                let allow = format!("write `allow \"{need}\"` into `cluster` to have it installed, or {by_hand}");
                Self { message, help: if check.can_be_allowed { allow } else { by_hand } }
            }
            RequirementTopic::Python { path, newer, installer } => {
                let message = format!("{hosts}: {path} is {has}; {needs} Python {wants}");
                Self { message, help: name_python(newer.as_deref(), installer.as_deref()) }
            }
            RequirementTopic::Sysctl(value) => {
                Self { message: format!("{hosts}: {need} is {has}; {needs} {wants}"), help: set_kernel(check, *value) }
            }
            RequirementTopic::DeclaredProcessor => {
                let problem = format!("the processor is {has}, but cluster.kdl chooses software for {wants}");
                Self::warning(check, &problem, &declare_processor(check))
            }
            RequirementTopic::Inspected { software, declared } => {
                let problem =
                    format!("the processor is {has}; cluster.lock does not say whether it runs {}", listed(software));
                let help = match Processor::named(has) {
                    Some(observed) if observed == *declared => "run `esplan lock`".to_owned(),
                    Some(_) => declare_processor(check),
                    None => format!("run `{}`", refresh(software)),
                };
                Self::warning(check, &problem, &help)
            }
            RequirementTopic::Programs { software, declared } => {
                let (hosts, have) = (some_hosts(check), if software.len() == 1 { "has" } else { "have" });
                let message =
                    format!("{hosts}: the processor is {has}; {} {have} programs only for {wants}", listed(software));
                let is_undeclared = Processor::named(has).is_some_and(|observed| observed != *declared);
                let help = if is_undeclared { declare_processor(check) } else { lock_another_build(software, has) };
                Self { message, help }
            }
            RequirementTopic::Glibc(software) => {
                let (hosts, needs) = (some_hosts(check), if software.len() == 1 { "needs" } else { "need" });
                let message = format!("{hosts}: the C library is {has}; {} {needs} glibc {wants}", listed(software));
                let help = format!("use a system with glibc {wants}; or {}", lock_another_build(software, has));
                Self { message, help }
            }
        }
    }
}

/// `ROLE needs`, `ROLE, ROLE need`; of what is only recommended `ROLE should have`.
fn needs(check: &RequirementCheck) -> String {
    let mut roles: Vec<&str> = check.by.iter().map(RoleId::as_str).collect();
    roles.extend(roles.is_empty().then_some("es_cluster"));
    let verb = match check.state {
        RequirementState::Warn => "should have",
        _ if roles.len() == 1 => "needs",
        _ => "need",
    };
    format!("{} {verb}", roles.join(", "))
}

/// The first hosts. A whole fleet can have the same processor, and its names would push the rest out of a message.
fn some_hosts(check: &RequirementCheck) -> String {
    let named: Vec<&str> = check.hosts.iter().take(NAMED_HOSTS).map(HostName::as_str).collect();
    match check.hosts.len() - named.len() {
        0 => named.join(", "),
        unnamed => format!("{} and {unnamed} more", named.join(", ")),
    }
}

fn listed(software: &NewSoftware) -> String {
    software.values().map(|(module, version)| format!("{module} {version}")).collect::<Vec<_>>().join(", ")
}

/// The way out for hosts that have another processor than the declared one.
fn declare_processor(check: &RequirementCheck) -> String {
    let hosts = if check.hosts.len() == 1 { "this host" } else { "these hosts" };
    format!("write `processor=\"{}\"` on {hosts} in cluster.kdl, then run `esplan lock`", check.has)
}

/// The way out where the locked bytes are for another processor or C library.
fn lock_another_build(software: &NewSoftware, system: &str) -> String {
    format!(
        "provide a build for {system} in a source of the module, such as install/, then run `{}`",
        refresh(software)
    )
}

/// The command that locks this software anew.
fn refresh(software: &NewSoftware) -> String {
    let modules: BTreeSet<&str> = software.values().map(|(module, _)| module.as_str()).collect();
    format!("esplan lock --refresh {}", Vec::from_iter(modules).join(" --refresh "))
}

/// The way out for an interpreter that is missing or too old.
fn name_python(newer: Option<&str>, installer: Option<&str>) -> String {
    let write = |path: &str| format!("write `python \"{path}\"` into `cluster`");
    match (newer, installer) {
        (Some(newer), _) => write(newer),
        // Red Hat 8 and its rebuilds have 3.6 as `python3`, and later versions as further packages.
        (None, Some("dnf")) => {
            format!("run `dnf install python3.12` there as root, and {}", write("/usr/bin/python3.12"))
        }
        (None, _) => format!("install a later Python there, and {}", write("PATH")),
    }
}

/// The way out for a kernel setting.
fn set_kernel(check: &RequirementCheck, value: u64) -> String {
    let name = &check.need;
    if check.can_be_allowed {
        format!("write `allow \"{name}\"` into `cluster` to have it set and kept, or set it yourself")
    } else {
        format!(
            "run `sysctl -w {name}={value}`, and write `{name}={value}` into a file of /etc/sysctl.d for the next boot"
        )
    }
}
