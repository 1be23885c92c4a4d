//! The node `cluster`, and the whole file after decoding.

use super::accept::AcceptedEdit;
use super::authorities::Authority;
use super::hosts::HostSpec;
use super::role::Role;
use super::rollout::Rollout;
use super::secrets::SecretSpec;
use super::ssh::{SshOptions, login_name};
use super::supervisor::SupervisorKind;
use super::versions::VersionSpec;
use crate::config::read::{Child, Node, Times, arg, child, flag, later, name, node, of, one_of, path, prop, text};
use crate::diag::{Code, Diag, Spanned};
use crate::primitives::{HostName, ModuleName, Name, Processor, RoleId};
use indexmap::IndexMap;
use std::collections::BTreeSet;

node! {
    /// The whole file, includes merged in. The other sections fill the fields that the node `cluster` does not have.
    #[derive(Debug, Clone)]
    pub struct Cluster in () {
        /// Its name, in paths, units and records.
        name: Spanned<Name> = arg("NAME", name().spanned()).called("the cluster's name").needed(),
        /// The folder for all files of es_cluster on every host.
        "prefix" {
            prefix: String = arg("PATH", path()).without_node("/opt/es_cluster"),
        }
        /// The user of the services, if es_cluster is root on the host.
        "user" {
            /// Without the node: the user that logs in.
            user: Option<String> = arg("LOGIN", login_name()).needed().or_none(),
            /// Each service without `run-as` runs as `LOGIN-SERVICE`. Shippers read their logs by the group `LOGIN`.
            has_user_per_service: bool = flag("per-service").and_then(|is_on, user, ()| unless_root(is_on, user)),
        }
        /// The processor of the hosts that name none.
        "processor" {
            processor: Processor = arg("NAME", one_of(&Processor::NAMES)).without_node("x86_64"),
        }
        /// How to connect to the hosts. `~/.ssh/config` supplies the rest.
        ssh: SshOptions = child("ssh", SshOptions::parts().check(|_, ssh, ()| names_no_host(ssh))).or_empty(),
        /// The module that supervises processes.
        "supervisor" {
            /// The other one is `systemd`.
            supervisor: Spanned<Name> = arg("MODULE", name().spanned()).without_node("supervisord"),
            /// Start the instances when the host boots.
            boot: bool = prop("boot", of())
                .optional("with systemd #true, else #false")
                .and_then(|boot, supervisor, ()| boot.or(Some(boots_by_default(supervisor)))),
        }
        /// The interpreter of Python on the hosts, for all parameters whose default is `/usr/bin/python3`.
        "python" {
            /// Version 3.8 or later. Without the node: `/usr/bin/python3`.
            python: Option<String> = arg("PATH", path()).needed().or_none(),
        }
        /// Requirements that es_cluster may set up on hosts. It changes nothing else there.
        "allow" {
            /// A requirement as plans name it: a kernel setting, or `command.NAME` if the module names its package.
            allow: Vec<Spanned<String>> =
                arg("NEED", text().spanned()).called("the name of a requirement").at_least_one(),
        }
        /// Default versions.
        versions: IndexMap<ModuleName, VersionSpec> = later(),
        /// Roles, each with a required module that the file declares no version of.
        undeclared_versions: BTreeSet<(RoleId, ModuleName)> = later(),
        /// How changes are rolled out.
        rollout: Rollout = later(),
        /// Hosts by name.
        hosts: IndexMap<HostName, HostSpec> = later(),
        /// Roles in the order of the file.
        roles: Vec<Role> = later(),
        /// Roles of services that es_cluster does not manage. Others find them at their addresses.
        external: Vec<Role> = later(),
        /// Declared secrets.
        secrets: IndexMap<String, SecretSpec> = later(),
        /// Declared CAs.
        authorities: IndexMap<Name, Authority> = later(),
        /// Accepted manual changes of files on hosts.
        accepted: Vec<AcceptedEdit> = later(),
    }
}

/// The node `cluster`.
pub(super) fn cluster_section() -> Child<Cluster, ()> {
    let content = Cluster::parts().and_then(|cluster, node, ()| {
        // The default supervisor must not be reported as missing if the file tries to name another one.
        let has_default = cluster.supervisor.span == node.name_span();
        let may_name_one = node.has_unknown_children() || node.children().iter().any(|own| own.name() == "supervisor");
        (!has_default || !may_name_one).then_some(cluster)
    });
    child("cluster", content).times(Times::Needed).about("The platform, and how to connect to its hosts.")
}

fn names_no_host(ssh: &Node<'_>) {
    ssh.takes_no_prop("host", "for the whole cluster");
}

/// Refuses `per-service` for root: shippers would get the group `root`.
fn unless_root(per_service: bool, user: &Node<'_>) -> Option<bool> {
    if per_service && user.first_text() == Some("root") {
        let diag = Diag::at(Code::BadName, user.span(), "`per-service` needs another user than root");
        return user
            .cx
            .fail(diag.label("services would get its group").help("write user \"es_cluster\" per-service=#true"));
    }
    Some(per_service)
}

/// With systemd, es_cluster writes units anyway. So `boot` is on by default.
fn boots_by_default(supervisor: &Node<'_>) -> bool {
    supervisor.first_text().map(SupervisorKind::of_module) == Some(SupervisorKind::Systemd)
}
