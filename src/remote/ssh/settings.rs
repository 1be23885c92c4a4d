//! The SSH settings of one host: from `cluster.kdl`, else from the operator's SSH configuration, else the defaults.

use super::config::{BadConfig, Config, ConfigTarget, Family, Hop, HostOptions, Limit, Strict, hops};
use super::known_hosts::{Names, Trust};
use super::operator::{Operator, Tokens};
use crate::model::SshOptions;
use std::path::PathBuf;
use std::time::Duration;

/// Default time limit for a connection.
const CONNECT_WITHIN: Duration = Duration::from_secs(10);
/// The limit for `ConnectTimeout none`: Linux itself gives up after about this time.
const KERNEL_GIVES_UP: Duration = Duration::from_secs(130);
/// Default interval of keepalive requests.
const ALIVE_EVERY: Duration = Duration::from_secs(10);
/// Unanswered keepalive requests after which the connection counts as lost.
const ALIVE_MAX: u32 = 2;
/// The same when the operator has set the interval: the default of OpenSSH.
const ALIVE_MAX_OF_OPENSSH: u32 = 3;
/// Most jump hosts for one host.
const MOST_JUMPS: usize = 8;
/// Key files that are tried when none is named, in the order of OpenSSH.
const USUAL_KEYS: [&str; 3] = ["id_rsa", "id_ecdsa", "id_ed25519"];
/// A list of known hosts beside the cluster's file: the keys that came with a recovered folder.
pub const RECOVERED_KEYS: &str = "cluster.known_hosts";

/// Why the SSH settings of a host can't be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SettingsError {
    /// A line of the operator's configuration is wrong.
    #[error(transparent)]
    BadConfig(#[from] BadConfig),
    /// A value can't be used for this host.
    #[error("the SSH configuration of {host} has `{keyword} {value}`: {why}")]
    BadValue {
        /// The host.
        host: String,
        /// The keyword.
        keyword: &'static str,
        /// Its value.
        value: String,
        /// What is wrong with it.
        why: String,
    },
    /// A list of revoked keys can't be read: no key can be trusted then.
    #[error("RevokedHostKeys can't be read: {why}")]
    RevokedKeys {
        /// The file, and why it can't be read.
        why: String,
    },
    /// Probably jump hosts that need each other.
    #[error("{host} needs more than {MOST_JUMPS} jump hosts\nhelp: look for a ProxyJump that leads back to itself")]
    TooManyJumps {
        /// The host.
        host: String,
    },
}

/// The SSH settings of one host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct SshSettings {
    /// Name or address to connect to.
    pub(super) host: String,
    /// The address in `cluster.kdl`, if `HostName` of the operator's configuration replaces it.
    pub(super) replaced: Option<String>,
    pub(super) port: u16,
    pub(super) user: String,
    pub(super) route: Route,
    pub(super) trust: Trust,
    pub(super) keys: Keys,
    pub(super) connect_within: Duration,
    pub(super) alive_every: Option<Duration>,
    pub(super) alive_max: usize,
    pub(super) sudo: bool,
    /// Jump hosts; the first one is reached directly.
    pub(super) jumps: Vec<Self>,
}

/// How to open the first connection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Route {
    pub(super) family: Family,
    /// The address or the interface of this machine to connect from.
    pub(super) from: Option<RouteStart>,
    pub(super) attempts: u32,
    /// The operator's `ProxyCommand`.
    pub(super) command: Option<String>,
}

/// The local end of a connection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum RouteStart {
    Address(String),
    Interface(String),
}

/// The keys to log in with.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Keys {
    pub(super) files: Vec<PathBuf>,
    /// The configuration names the files: a missing one is an error.
    pub(super) named: bool,
    /// Named certificates. Without any, those beside the key files are used.
    pub(super) certificates: Vec<PathBuf>,
    /// Other keys of the agent are not offered.
    pub(super) only: bool,
    pub(super) agent: Option<PathBuf>,
}

/// Finds the settings of hosts.
#[derive(Debug)]
pub(super) struct Resolver {
    pub(super) operator: Operator,
    pub(super) config: Config,
}

impl Resolver {
    /// The settings of a host of the cluster.
    pub(super) fn host(&self, name: &str, address: &str, options: &SshOptions) -> Result<SshSettings, SettingsError> {
        let mut preset = HostOptions { user: options.user.clone(), port: options.port, ..HostOptions::default() };
        if let Some(jumps) = &options.proxy_jump {
            let why = |why| SettingsError::BadValue {
                host: name.to_owned(),
                keyword: "proxy-jump",
                value: jumps.clone(),
                why,
            };
            preset.proxy_jump = Some(hops(&jumps.replace(' ', "")).map_err(why)?);
            preset.proxy_command = Some("none".to_owned());
        }
        let address = options.host.as_deref().unwrap_or(address);
        let target = ConfigTarget { name, address };
        let configured = self.config.find(&self.operator, target, preset)?;
        let identity = options.identity.as_deref().map(|file| self.operator.own_path(file));
        let settings = self.settings(name, &configured, identity, options, MOST_JUMPS)?;
        let replaced = (settings.host != address && configured.host_name.is_some()).then(|| address.to_owned());
        Ok(SshSettings { replaced, ..settings })
    }

    /// Combines the operator's configuration with the options of `cluster.kdl`. `identity` is the key file of the
    /// latter.
    fn settings(
        &self,
        name: &str,
        configured: &HostOptions,
        identity: Option<PathBuf>,
        options: &SshOptions,
        jumps_left: usize,
    ) -> Result<SshSettings, SettingsError> {
        let host = configured.host_name.clone().unwrap_or_else(|| name.to_owned());
        let (port, jumps) = (configured.port.unwrap_or(22), configured.proxy_jump.clone().unwrap_or_default());
        let user = configured.user.clone().unwrap_or_else(|| self.operator.user.clone());
        let resolved = Resolved {
            name,
            configured,
            tokens: Tokens {
                operator: &self.operator,
                given: name,
                host: &host,
                alias: configured.host_key_alias.as_deref().unwrap_or(name),
                port,
                user: &user,
                jump: jumps.last().map_or_default(|hop| hop.host.as_str()),
            },
        };
        let alive_max = match (configured.alive_count_max, configured.alive_interval) {
            (Some(count), _) => count,
            (None, Some(_)) => ALIVE_MAX_OF_OPENSSH,
            (None, None) => ALIVE_MAX,
        };
        let connect_within = match (options.connect_timeout, configured.connect_timeout) {
            (Some(own), _) => own,
            (None, None) => CONNECT_WITHIN,
            (None, Some(Limit(limit))) => limit.filter(|limit| !limit.is_zero()).unwrap_or(KERNEL_GIVES_UP),
        };
        Ok(SshSettings {
            port,
            route: resolved.route()?,
            trust: resolved.trust(options)?,
            keys: resolved.keys(identity)?,
            connect_within,
            alive_every: configured
                .alive_interval
                .map_or(Some(ALIVE_EVERY), |Limit(every)| every)
                .filter(|every| !every.is_zero()),
            alive_max: usize::try_from(alive_max).unwrap_or(usize::MAX),
            sudo: options.sudo.unwrap_or_default(),
            jumps: self.jumps(&resolved, &jumps, options, jumps_left)?,
            user: user.clone(),
            host: host.clone(),
            replaced: None,
        })
    }

    /// The settings of the jump hosts. User and key of `cluster.kdl` hold for them too, unless the operator's
    /// configuration has its own.
    fn jumps(
        &self,
        to: &Resolved<'_>,
        hops: &[Hop],
        options: &SshOptions,
        left: usize,
    ) -> Result<Vec<SshSettings>, SettingsError> {
        let mut jumps = Vec::new();
        for hop in hops {
            let host = to.expand("ProxyJump", &hop.host, |tokens| tokens.command(&hop.host))?;
            let too_many = || SettingsError::TooManyJumps { host: host.clone() };
            let left = left.checked_sub(1).ok_or_else(too_many)?;
            let mut preset = HostOptions { user: hop.user.clone(), port: hop.port, ..HostOptions::default() };
            if !jumps.is_empty() {
                // Each further jump host is reached from the one before it.
                preset.proxy_jump = Some(Vec::new());
                preset.proxy_command = Some("none".to_owned());
            }
            let mut configured =
                self.config.find(&self.operator, ConfigTarget { name: &host, address: &host }, preset)?;
            configured.user = configured.user.or_else(|| options.user.clone());
            let identity = options.identity.as_deref().filter(|_| configured.identities.is_empty());
            let identity = identity.map(|file| self.operator.own_path(file));
            let without_sudo = SshOptions { sudo: None, ..options.clone() };
            let mut settings = self.settings(&host, &configured, identity, &without_sudo, left)?;
            jumps.append(&mut settings.jumps);
            jumps.push(settings);
            if jumps.len() > MOST_JUMPS {
                return Err(too_many());
            }
        }
        Ok(jumps)
    }
}

/// Files without `none`.
fn named(files: &[String]) -> impl Iterator<Item = &String> {
    files.iter().filter(|file| !file.eq_ignore_ascii_case("none"))
}

/// The operator's configuration for one host, with the values of its tokens.
struct Resolved<'a> {
    name: &'a str,
    configured: &'a HostOptions,
    tokens: Tokens<'a>,
}

impl Resolved<'_> {
    fn expand<T>(
        &self,
        keyword: &'static str,
        value: &str,
        expand: impl FnOnce(&Tokens<'_>) -> Result<T, String>,
    ) -> Result<T, SettingsError> {
        let bad = |why| SettingsError::BadValue { host: self.name.to_owned(), keyword, value: value.to_owned(), why };
        expand(&self.tokens).map_err(bad)
    }

    /// Files that a keyword names, without `none`.
    fn paths(&self, keyword: &'static str, files: &[String]) -> Result<Vec<PathBuf>, SettingsError> {
        named(files).map(|file| self.expand(keyword, file, |tokens| tokens.path(file))).collect()
    }

    fn route(&self) -> Result<Route, SettingsError> {
        let configured = self.configured;
        let command = configured.proxy_command.as_deref().filter(|command| !command.eq_ignore_ascii_case("none"));
        if let Some(value) = command.filter(|_| configured.proxy_passes_socket == Some(true)) {
            let why = "ProxyUseFdpass is not supported\nhelp: set `ProxyUseFdpass no`, or use ProxyJump";
            let (host, value) = (self.name.to_owned(), value.to_owned());
            return Err(SettingsError::BadValue { host, keyword: "ProxyCommand", value, why: why.to_owned() });
        }
        let command = command.map(|text| self.expand("ProxyCommand", text, |tokens| tokens.command(text)));
        let interface = configured.bind_interface.clone().map(RouteStart::Interface);
        Ok(Route {
            family: configured.family.unwrap_or(Family::Any),
            from: configured.bind_address.clone().map(RouteStart::Address).or(interface),
            attempts: configured.connection_attempts.unwrap_or(1).max(1),
            command: command.transpose()?,
        })
    }

    fn trust(&self, options: &SshOptions) -> Result<Trust, SettingsError> {
        let (configured, operator) = (self.configured, self.tokens.operator);
        let names = match &configured.host_key_alias {
            Some(alias) => Names::alias(alias),
            None => Names::of(self.tokens.host, self.tokens.port),
        };
        let usual = |folder: PathBuf, files: [&str; 2]| files.map(|file| folder.join(file)).to_vec();
        let (mut files, system) = match &options.known_hosts {
            Some(file) => (vec![operator.own_path(file)], Vec::new()),
            None => (
                match &configured.user_known_hosts {
                    Some(files) => self.paths("UserKnownHostsFile", files)?,
                    None => usual(operator.home.join(".ssh"), ["known_hosts", "known_hosts2"]),
                },
                match &configured.global_known_hosts {
                    // Without tokens, as in OpenSSH.
                    Some(files) => named(files).map(|file| operator.path(file)).collect(),
                    None => usual("/etc/ssh".into(), ["ssh_known_hosts", "ssh_known_hosts2"]),
                },
            ),
        };
        let learn_in = files.first().cloned();
        files.extend(system);
        // The keys that came with a recovered folder.
        files.push(operator.own_path(RECOVERED_KEYS));
        // `StrictHostKeyChecking no` accepts the keys of new hosts. A changed key is refused all the same.
        let accepts = matches!(configured.strict, Some(Strict::AcceptNew | Strict::No));
        Ok(Trust {
            names,
            files,
            learn_in,
            // People read and compare the cluster's own list.
            hashes_names: configured.hash_known_hosts == Some(true) && options.known_hosts.is_none(),
            revoked: self.paths("RevokedHostKeys", configured.revoked_host_keys.as_deref().unwrap_or_default())?,
            accepts_new: options.accept_new.unwrap_or(accepts),
        })
    }

    fn keys(&self, identity: Option<PathBuf>) -> Result<Keys, SettingsError> {
        let (configured, operator) = (self.configured, self.tokens.operator);
        let only = identity.is_some() || configured.identities_only == Some(true);
        let named = identity.is_some() || !configured.identities.is_empty();
        let files = match identity {
            Some(file) => vec![file],
            None if named => self.paths("IdentityFile", &configured.identities)?,
            None => USUAL_KEYS.iter().map(|key| operator.home.join(".ssh").join(key)).collect(),
        };
        let certificates = self.paths("CertificateFile", &configured.certificates)?;
        Ok(Keys { files, named, certificates, only, agent: self.agent()? })
    }

    /// The socket of the agent: `IdentityAgent` is a path, or a variable with the path.
    fn agent(&self) -> Result<Option<PathBuf>, SettingsError> {
        let of_variable = |name: &str| std::env::var_os(name).filter(|path| !path.is_empty()).map(PathBuf::from);
        match self.configured.identity_agent.as_deref() {
            None | Some("SSH_AUTH_SOCK") => Ok(self.tokens.operator.agent.clone()),
            Some("none") => Ok(None),
            Some(text) => match text.strip_prefix('$').filter(|name| !name.starts_with('{')) {
                Some(name) => Ok(of_variable(name)),
                None => self.expand("IdentityAgent", text, |tokens| tokens.path(text)).map(Some),
            },
        }
    }
}

#[cfg(test)]
mod tests;
