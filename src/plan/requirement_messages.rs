//! What a plan says of a host that lacks something: one sentence, and one way out, for each kind of requirement.

use super::requirement_check::{RequirementCheck, RequirementState, RequirementTopic};
use crate::model::{HostName, RoleId};

/// What is wrong, and the way out.
pub(super) struct RequirementMessage {
    pub(super) message: String,
    pub(super) help: String,
}

impl RequirementMessage {
    fn new(message: String, help: &str) -> Self {
        Self { message, help: help.to_owned() }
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
            RequirementTopic::Program(program) => {
                let message = format!("{hosts}: `{program}` is not installed; {needs} it");
                let help = if check.can_be_allowed {
                    format!("write `allow \"{need}\"` into `cluster` to have it installed, or install it yourself")
                } else {
                    format!("install the package that has `{program}`")
                };
                Self { message, help }
            }
            RequirementTopic::Sysctl(value) => {
                Self { message: format!("{hosts}: {need} is {has}; {needs} {wants}"), help: set_kernel(check, *value) }
            }
        }
    }
}

/// `ROLE needs`, `ROLE, ROLE need`; of what is only recommended `ROLE should have`.
fn needs(check: &RequirementCheck) -> String {
    let roles: Vec<&str> = check.by.iter().map(RoleId::as_str).collect();
    let verb = match check.state {
        RequirementState::Warn => "should have",
        _ if roles.len() == 1 => "needs",
        _ => "need",
    };
    format!("{} {verb}", roles.join(", "))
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
