//! The node `ssh`: of the cluster, or of one host.

use crate::config::reader::Node;
use crate::config::scalars::{FileName, Jumps, LoginName};
use crate::config::values::Port;
use crate::diag::{Code, Diag};
use crate::model::SshOptions;
use std::time::Duration;

/// Reads the node.
pub(crate) fn ssh(node: &Node<'_>) -> SshOptions {
    let connect = node.prop::<Duration>("connect-timeout");
    if let Some(zero) = connect.as_ref().filter(|limit| limit.value.is_zero()) {
        let diag = Diag::at(Code::WrongType, zero.span, "`connect-timeout` can't be 0");
        node.cx
            .report(diag.label("expected a duration such as \"30s\"").help("remove it for the default of 10 seconds"));
    }
    let options = SshOptions {
        user: node.prop::<LoginName>("user").map(|value| value.value.0),
        port: node.prop::<Port>("port").map(|value| value.value.0),
        identity: node.prop::<FileName>("identity").map(|value| value.value.0),
        known_hosts: node.prop::<FileName>("known-hosts").map(|value| value.value.0),
        proxy_jump: node.prop::<Jumps>("proxy-jump").map(|value| value.value.0),
        accept_new: node.prop::<bool>("accept-new").map(|value| value.value),
        sudo: node.prop::<bool>("sudo").map(|value| value.value),
        pass_on: node.prop::<bool>("pass-on").map(|value| value.value),
        connect_timeout: connect.map(|value| value.value).filter(|limit| !limit.is_zero()),
    };
    node.finish();
    options
}
