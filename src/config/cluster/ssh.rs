//! `ssh`: of the cluster, or of one host.

use crate::config::read::{Kind, duration, node, of, prop, text};
use crate::diag::{Code, Diag};
use std::time::Duration;

node! {
    /// SSH options of the cluster or of one host. The operator's own SSH configuration supplies the rest, so their
    /// defaults are applied where that is read.
    #[derive(Debug, Clone, Default, PartialEq, Eq)]
    pub struct SshOptions in () {
        /// Of one host: the name that `ssh` reaches it by, if that is not the address of its services.
        host: Option<String> = prop("host", destination()).optional("its `address`"),
        /// Login name.
        user: Option<String> = prop("user", login_name()).optional("the user of the program"),
        /// The port of sshd.
        port: Option<u16> = prop("port", of()).optional("22"),
        /// A private key. No other key is offered.
        identity: Option<String> = prop("identity", file_name()).optional("the agent's keys, then the usual files"),
        /// The file of known host keys.
        known_hosts: Option<String> =
            prop("known-hosts", file_name()).optional("`~/.ssh/known_hosts` and the system's"),
        /// Jump hosts, separated by commas.
        proxy_jump: Option<String> = prop("proxy-jump", jump_hosts()).optional("none"),
        /// Trust and remember the key of a new host. A changed key is always refused.
        accept_new: Option<bool> = prop("accept-new", of()).optional("#false"),
        /// Run all commands on the host through `sudo -n`.
        sudo: Option<bool> = prop("sudo", of()).optional("#false"),
        /// Hosts with the same roles copy artifacts from each other.
        pass_on: Option<bool> = prop("pass-on", of()).optional("#true"),
        /// Limit until the host has sent its key.
        connect_timeout: Option<Duration> = prop("connect-timeout", time_limit()).optional("10s"),
    }
}

impl SshOptions {
    /// These options. Those that are not set come from `other`.
    #[must_use]
    pub fn or(self, other: &Self) -> Self {
        Self {
            host: self.host,
            user: self.user.or_else(|| other.user.clone()),
            port: self.port.or(other.port),
            identity: self.identity.or_else(|| other.identity.clone()),
            known_hosts: self.known_hosts.or_else(|| other.known_hosts.clone()),
            proxy_jump: self.proxy_jump.or_else(|| other.proxy_jump.clone()),
            accept_new: self.accept_new.or(other.accept_new),
            sudo: self.sudo.or(other.sudo),
            pass_on: self.pass_on.or(other.pass_on),
            connect_timeout: self.connect_timeout.or(other.connect_timeout),
        }
    }
}

/// Login names of people and services, as `useradd` accepts them.
pub(super) fn login_name<S: 'static>() -> Kind<String, S> {
    text().restricted("a login name", "use letters, digits, '-', '_' and '.'; the first one must be a letter", |name| {
        let is_safe = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '-' | '.');
        name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_') && name.len() <= 32 && name.chars().all(is_safe)
    })
}

fn destination() -> Kind<String, ()> {
    text().restricted("the name or address of a host", "write it without a user and a port", |host| {
        let is_safe = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '-' | '.' | ':');
        !host.is_empty() && !host.starts_with('-') && host.chars().all(is_safe)
    })
}

fn file_name() -> Kind<String, ()> {
    text().restricted("the path of a file", "name a file, or remove the property", |path| !path.trim().is_empty())
}

fn jump_hosts() -> Kind<String, ()> {
    let help = "separate several hosts with commas; the first one is connected to directly";
    text().restricted("a jump host such as \"ops@bastion:22\", or \"none\"", help, |hops| {
        hops.split(',').map(str::trim).all(|hop| {
            let host = hop.rsplit_once('@').map_or(hop, |(_, host)| host);
            let is_odd = |c: char| c.is_whitespace() || matches!(c, '/' | '\'' | '"' | '\\' | '%');
            !host.is_empty() && !hop.starts_with('-') && !hop.contains(is_odd)
        })
    })
}

fn time_limit() -> Kind<Duration, ()> {
    duration().and_then(|limit, cx, ()| {
        if !limit.is_zero() {
            return Some(limit.value);
        }
        let diag = Diag::at(Code::WrongType, limit.span, "`connect-timeout` can't be 0");
        cx.fail(diag.label("expected a duration such as \"30s\"").help("remove it for the default of 10 seconds"))
    })
}
