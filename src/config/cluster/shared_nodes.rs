//! Parameters with `shared=#true`: gives the node of one role to the other roles of its service.

use super::role::{NamedNode, Role};
use crate::config::module::library::Library;
use crate::config::module::{NamedNodes, ParamType};
use crate::config::read::Cx;
use crate::config::read::report::duplicate;
use crate::diag::{Code, Diag};
use crate::primitives::{RoleId, ServiceName, Value};
use indexmap::IndexMap;

/// A node with the role that declares it.
struct SharedNode {
    role: RoleId,
    node: NamedNode,
}

/// Afterwards each role has all shared nodes of its service, and each node says whether that role declares it.
pub(super) fn share(roles: &mut [Role], library: &Library<'_>, cx: &Cx) {
    let mut by_service: IndexMap<ServiceName, Vec<SharedNode>> = IndexMap::new();
    for role in roles.iter_mut() {
        let Some(Some(module)) = library.read.get(&role.module.value) else { continue };
        let is_shared = |node: &NamedNode| {
            let kind = module.params.get(&node.param).map(|param| &param.kind);
            matches!(kind, Some(ParamType::Named(nodes)) if nodes.shared)
        };
        let (shared, own): (Vec<_>, Vec<_>) = std::mem::take(&mut role.named).into_iter().partition(is_shared);
        role.named = own;
        let of_service = by_service.entry(role.service.clone()).or_default();
        for node in shared {
            match mistake(&node, of_service) {
                Some(diag) => cx.report(diag),
                None => of_service.push(SharedNode { role: role.id.clone(), node }),
            }
        }
    }
    for role in roles {
        for shared in by_service.get(&role.service).into_iter().flatten() {
            let mut node = shared.node.clone();
            node.value.insert(NamedNodes::DECLARED_HERE.to_owned(), Value::Bool(shared.role == role.id));
            role.named.push(node);
        }
    }
}

fn mistake(node: &NamedNode, earlier: &[SharedNode]) -> Option<Diag> {
    if node.host.is_some() {
        let message = format!("`{}` counts for the whole service, and can't be in the block of `on`", node.param);
        let diag = Diag::at(Code::WrongType, node.name.span, message).label("only for some hosts");
        return Some(diag.help("move it into the block of the role"));
    }
    let first = earlier.iter().find(|other| other.node.says() == node.says())?;
    let help = "keep one of them: it counts for all roles of the service";
    Some(duplicate(&format!("`{}`", node.says()), node.name.span, first.node.name.span, help))
}
