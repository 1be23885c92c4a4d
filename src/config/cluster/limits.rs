//! `limits` of a role: how long its waits may go without progress.

use super::role_scope::RoleScope;
use crate::config::read::{Kind, Node, Part, duration, node, prop};
use crate::diag::{Code, Diag};
use std::time::Duration;

node! {
    /// Limits in place of those of the module.
    #[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
    pub struct RoleLimits in RoleScope {
        /// Until a started instance serves.
        ready: Option<Duration> = prop("ready", limit()).optional(OF_MODULE),
        /// Until the service is healthy, and until an instance is safe to stop. The longest of the service's roles counts.
        healthy: Option<Duration> = prop("healthy", limit()).optional(OF_MODULE),
        /// Until the service is in its final state. The longest of the service's roles counts.
        converged: Option<Duration> = prop("converged", limit()).optional(OF_MODULE),
        /// Until a removed instance is empty. The longest of the service's roles counts.
        drain: Option<Duration> = prop("drain", limit()).optional(OF_MODULE),
        /// Until a stopped process has ended.
        stop: Option<Duration> = prop("stop", limit()).optional(OF_MODULE),
    }
}

const OF_MODULE: &str = "the module's";

impl RoleLimits {
    /// The longer one of each limit that either of the two sets.
    #[must_use]
    pub fn longest(self, other: Self) -> Self {
        Self {
            ready: self.ready.max(other.ready),
            healthy: self.healthy.max(other.healthy),
            converged: self.converged.max(other.converged),
            drain: self.drain.max(other.drain),
            stop: self.stop.max(other.stop),
        }
    }
}

/// The content of the node.
pub(super) fn role_limits() -> Part<RoleLimits, RoleScope> {
    RoleLimits::parts().check(|_, node, scope| check_waits(node, scope))
}

fn limit() -> Kind<Duration, RoleScope> {
    let help = "nothing could be waited for; write a time such as \"10m\"";
    duration().restricted("a duration above 0", help, |limit| !limit.is_zero())
}

/// Reports limits of waits that the module does not have: they would have no effect.
fn check_waits(node: &Node<'_>, scope: &RoleScope) {
    let Some(module) = &scope.module else { return };
    let waits = [
        ("ready", module.ready.is_some()),
        ("healthy", module.healthy.is_some()),
        ("converged", module.converged.is_some()),
        ("drain", module.drain.is_some()),
        ("stop", module.process.is_some()),
    ];
    for (word, _) in waits.into_iter().filter(|(_, exists)| !exists) {
        let Some(entry) = node.prop(word) else { continue };
        let diag = Diag::at(Code::UnknownName, entry.span, format!("`{}` has no `{word}` to wait for", module.name));
        let help = format!("remove it; `esplan explain {}` lists the waits with their limits", module.name);
        node.cx.report(diag.label("this limit would have no effect").help(help));
    }
}
