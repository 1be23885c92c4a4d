//! The text of a first `cluster.kdl`.

use crate::diag::SourceId;
use crate::layout;
use crate::model::{Module, Name, RequirementKind, Version};
use crate::sealed::SealedSecrets;
use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::net::IpAddr;
use std::sync::Arc;

/// The certificate of a secured platform's CA, beside the cluster's file.
pub(super) const CA_FILE: &str = "ca.pem";

/// The folder beside the cluster's file that has a file for each secret, with the secret's name.
pub(super) const SECRETS_FOLDER: &str = "secrets";

/// The secret with the key of the CA.
pub(super) const CA_KEY: &str = "ca-key";

const CA_NAME: &str = "internal";

/// What the file declares.
pub(super) struct FirstPlatform {
    pub(super) cluster: String,
    /// `None`: sandbox hosts.
    pub(super) hosts: Option<SshHostList>,
    pub(super) services: Vec<FirstService>,
    /// Whether it has a CA, and its roles the lines of `secure-starter`.
    pub(super) is_secured: bool,
    /// The operators, with no secret yet; `None`: each secret gets a file in clear.
    pub(super) sealed_for: Option<SealedSecrets>,
}

/// The hosts over SSH.
pub(super) struct SshHostList {
    pub(super) hosts: Vec<SshHost>,
    /// Whether the login user becomes root with sudo.
    pub(super) uses_sudo: bool,
}

/// A host over SSH.
pub(super) struct SshHost {
    pub(super) name: String,
    /// The name or the address that `ssh` reaches it by.
    pub(super) destination: String,
    /// The address of its services, if they can't use the destination.
    pub(super) address: Option<IpAddr>,
}

/// A service, on all hosts.
pub(super) struct FirstService {
    pub(super) module: Arc<Module>,
    pub(super) version: Option<Version>,
    /// Names and versions.
    pub(super) plugins: Vec<(String, String)>,
}

impl FirstService {
    /// With its newest tested version.
    pub(super) fn new(module: Arc<Module>) -> Self {
        Self { version: module.release.tested.first().cloned(), module, plugins: Vec::new() }
    }
}

impl FirstPlatform {
    /// The file, in the canonical layout.
    pub(super) fn text(&self) -> String {
        let sections = [self.cluster(), self.versions(), self.hosts(), self.security(), self.roles()];
        let text = sections.into_iter().filter(|section| !section.is_empty()).collect::<Vec<_>>().join("\n");
        layout::canonical("cluster.kdl", &text, SourceId(0)).unwrap_or(text)
    }

    /// The names of the secrets that are passwords.
    pub(super) fn passwords(&self) -> impl Iterator<Item = &str> {
        let starters = self.services.iter().filter_map(|service| service.module.release.secure_starter.as_ref());
        starters.flat_map(|starter| &starter.passwords).map(Name::as_str)
    }

    fn cluster(&self) -> String {
        let user = "user \"es_cluster\" per-service=#true";
        let Some(SshHostList { uses_sudo, .. }) = &self.hosts else {
            return format!(
                "// Three hosts on this machine, to try it out. `esapply` starts the platform; \
                 `esapply destroy --purge-data` removes it.\n\
                 cluster \"{}\" {{\n{user} // if esapply runs as root, each service gets a user with this prefix\n}}\n",
                self.cluster
            );
        };
        let (advice, sudo) = if *uses_sudo {
            ("", "ssh sudo=#true\n")
        } else {
            (" If you don't log in as root, add `ssh sudo=#true` to `cluster`.", "")
        };
        let allowed: Vec<String> = self.allowed().iter().map(|name| format!("\"{name}\"")).collect();
        format!(
            "// `ssh` must reach each host.{advice}\ncluster \"{}\" {{\n{sudo}\
             {user} // each service gets a user with this prefix\n\
             supervisor \"supervisord\" boot=#true // the services start again after a reboot\n\
             // esapply may set up these on a host that lacks them. The plan shows it first.\n\
             allow {}\n}}\n",
            self.cluster,
            allowed.join(" ")
        )
    }

    /// The requirements that a fresh host may lack, and that esapply can set up.
    fn allowed(&self) -> BTreeSet<String> {
        let needs = self.services.iter().flat_map(|service| &service.module.host.needs);
        let of_services = needs.filter(|need| !need.wish).map(|need| need.kind.clone());
        let of_tls = self.is_secured.then(RequirementKind::openssl);
        let kinds = of_services.chain(RequirementKind::tools()).chain(of_tls).chain([RequirementKind::usual_python()]);
        kinds.filter(RequirementKind::can_be_allowed).map(|kind| kind.name()).collect()
    }

    fn versions(&self) -> String {
        let mut text = "// The versions of helper software, such as Java, follow from these.\nversions {\n".to_owned();
        for FirstService { module, version, plugins } in &self.services {
            let Some(version) = version else { continue };
            let plugins: Vec<String> =
                plugins.iter().map(|(name, version)| format!("plugin \"{name}\" \"{version}\"")).collect();
            _ = writeln!(text, "    {} \"{version}\"{}", module.name.value, block(&plugins));
        }
        text + "}\n"
    }

    fn hosts(&self) -> String {
        let mut text = "hosts {\n".to_owned();
        if self.hosts.is_none() {
            text.push_str("    \"node[1-3]\" address=\"127.0.70.[1-3]\" transport=\"local\"\n");
        }
        for (number, SshHost { name, destination, address }) in
            (1..).zip(self.hosts.iter().flat_map(|list| &list.hosts))
        {
            _ = match address {
                None => writeln!(text, "{name} address=\"{destination}\" number={number}"),
                Some(address) => {
                    writeln!(text, "{name} address=\"{address}\" number={number} {{ ssh host=\"{destination}\"; }}")
                }
            };
        }
        text + "}\n"
    }

    fn security(&self) -> String {
        if !self.is_secured {
            return String::new();
        }
        let mut text = format!(
            "// Each instance gets a certificate of this CA. Run `esapply` at least once a month: it renews them.\n\
             ca \"{CA_NAME}\" certificate=\"{CA_FILE}\" key=\"{CA_KEY}\" lifetime=\"90d\" renew-before=\"45d\"\n\n\
             // `esplan manual secrets` says how to keep them safe, share them and change them.\nsecrets {{\n"
        );
        for name in [CA_KEY].into_iter().chain(self.passwords()) {
            _ = match self.sealed_for {
                Some(_) => writeln!(text, "    secret \"{name}\" from=\"sealed\""),
                None => writeln!(text, "    secret \"{name}\" \"{SECRETS_FOLDER}/{name}\" from=\"file\""),
            };
        }
        text + "}\n"
    }

    fn roles(&self) -> String {
        let names = |list: &SshHostList| list.hosts.iter().map(|host| host.name.as_str()).collect::<Vec<_>>().join(" ");
        let hosts = self.hosts.as_ref().map_or_else(|| "node[1-3]".to_owned(), names);
        let mut text = "// `esplan explain MODULE` lists the parameters of a role.\nroles {\n".to_owned();
        for FirstService { module, .. } in &self.services {
            let mut lines = Vec::new();
            if let Some(starter) = module.release.secure_starter.as_ref().filter(|_| self.is_secured) {
                lines.extend(module.tls.is_some().then(|| format!("tls ca=\"{CA_NAME}\"")));
                lines.push(starter.lines.clone());
            }
            if let Some(starter) = &module.release.starter {
                lines.push(starter.lines.clone());
                lines.extend(self.hosts.is_none().then(|| starter.sandbox.clone()));
            }
            lines.retain(|line| !line.is_empty());
            _ = writeln!(text, "    {} on=\"{hosts}\"{}", module.name.value, block(&lines));
        }
        text + "}\n"
    }
}

/// The block of a node; nothing without lines.
fn block(lines: &[String]) -> String {
    if lines.is_empty() { String::new() } else { format!(" {{\n{}\n}}", lines.join("\n")) }
}
