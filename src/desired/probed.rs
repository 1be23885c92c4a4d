//! What the requests to a service need to know of an instance.

use super::Instance;
use crate::expr::ExprError;
use crate::model::{DrainSetting, Expr, Leave, Probe, ProbeKind, RoleId, ServiceName};
use serde_json::{Value, json};

impl Instance {
    /// The value that a drain of this instance gives to a setting which has `value`; `None` if it stays as it is.
    ///
    /// # Errors
    /// When the module's expression can't be evaluated.
    pub fn drained_value(&self, moved: &DrainSetting, value: &Value) -> Result<Option<Value>, ExprError> {
        let names = json!({ "value": value, "leaving": self.id.to_string() });
        let to = self.context.with(&names).eval(&moved.to.0)?;
        Ok(Some(to).filter(|to| !to.is_null() && to != value))
    }

    /// Those settings of a drain that apply to this instance. A condition that fails counts as true.
    pub fn drain_settings<'a>(&self, all: &'a [DrainSetting]) -> Vec<&'a DrainSetting> {
        all.iter().filter(|moved| self.is_about(moved)).collect()
    }

    fn is_about(&self, setting: &DrainSetting) -> bool {
        setting.when.as_ref().is_none_or(|when| self.context.eval_bool(&when.0).unwrap_or(true))
    }

    /// The settings by which it joins its running service.
    pub fn joins(&self) -> Vec<&DrainSetting> {
        if self.votes { self.drain_settings(&self.module.members.joins) } else { Vec::new() }
    }

    /// The settings by which it gives up its vote before its removal.
    pub fn leaves(&self) -> impl Iterator<Item = &Leave> {
        self.module.members.leaves.iter().filter(|leave| self.votes && self.is_about(&leave.setting))
    }

    /// Whether it is a voter that can give up its vote before its removal.
    pub fn can_resign(&self) -> bool {
        self.leaves().next().is_some()
    }

    /// Whether probes reach both instances at the same ports and addresses, and both with TLS and a login or without.
    pub fn listens_like(&self, other: &Self) -> bool {
        let is_alike = |port: &u16| {
            let is_secured_alike = self.security_at(*port).zip(other.security_at(*port)).is_none_or(|(a, b)| a == b);
            self.bound_at(*port) == other.bound_at(*port) && is_secured_alike
        };
        self.ports == other.ports && self.ports.values().all(is_alike)
    }

    /// Whether the conditions of `tls` and `auth` in the module's `connection` hold for a port; `None` if that is not known.
    fn security_at(&self, port: u16) -> Option<[bool; 2]> {
        let connection = self.module.connection.as_ref()?;
        let context = self.context.with(&json!({ "to_port": port }));
        let holds = |when: Option<&Expr>| when.map_or(Some(true), |when| context.eval_bool(&when.0).ok());
        let tls = holds(connection.tls.as_ref().and_then(|tls| tls.when.as_ref()))?;
        Some([tls, holds(connection.auth.as_ref().and_then(|auth| auth.when.as_ref()))?])
    }

    /// The `address` of the module's `connection` for a port.
    pub fn bound_at(&self, port: u16) -> Option<String> {
        let address = self.module.connection.as_ref()?.address.as_ref()?;
        self.context.with(&json!({ "to_port": port })).render(&address.0).ok()
    }

    /// The service that has this name in its module's `uses`; `None` if an optional one is not declared.
    pub fn used_service(&self, name: &str) -> Option<ServiceName> {
        let service = self.context.eval(&format!("{name}.service if {name} else none")).ok()?;
        ServiceName::new(service.as_str()?).ok()
    }

    /// The roles of clients for which its service makes accounts.
    pub fn roles_with_logins(&self) -> Vec<RoleId> {
        let roles = self.context.eval("service.needs | selectattr('logins') | map(attribute='role') | list");
        roles.ok().and_then(|roles| serde_json::from_value(roles).ok()).unwrap_or_default()
    }

    /// Whether a probe of its module is about this instance. One with `of` is, if that service is declared.
    pub fn is_probed_by(&self, probe: &Probe) -> bool {
        probe.of.as_ref().map_or_else(|| self.listens_for(probe), |name| self.used_service(name).is_some())
    }

    /// Whether it listens on the port of a probe, by the condition that the module has for it. A program needs no port,
    /// unless it names one.
    pub fn listens_for(&self, probe: &Probe) -> bool {
        if matches!(probe.kind, ProbeKind::Exec { .. }) && probe.port.is_none() {
            return true;
        }
        !self.module.port_of(probe).is_some_and(|port| self.module.leaves_out_port(port, &self.ports))
    }
}
