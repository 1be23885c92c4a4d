//! Roles that need no declaration: places those that modules bring.

use super::compat::unevaluable;
use super::merge::params_of;
use super::ports::template_params;
use super::role::Role;
use crate::config::module::library::Library;
use crate::config::module::{BroughtRole, Module};
use crate::config::read::Cx;
use crate::diag::{Code, Diag, Sources, Spanned};
use crate::expr::Context;
use crate::primitives::{HostName, ModuleName, RoleId, ServiceName};
use indexmap::IndexSet;

/// Places the roles that the modules of `roles` bring, and those that these bring.
pub(super) fn add_brought_roles(roles: &mut Vec<Role>, library: &mut Library<'_>, cx: &Cx, sources: &mut Sources) {
    let instances = |roles: &[Role]| roles.iter().map(|role| role.hosts.len()).sum::<usize>();
    loop {
        let (instances_before, mistakes_before) = (instances(roles), cx.count());
        for (module, hosts) in brought_by(roles, library, cx) {
            let missing = without_role_of(&module, hosts, roles);
            place(roles, &module, missing, cx);
            if roles.iter().any(|role| role.module.value == module.value) {
                library.need(&module, cx, sources);
            }
        }
        // Another round would report the same mistakes again.
        if instances(roles) == instances_before || cx.count() > mistakes_before {
            return;
        }
    }
}

/// Adds hosts to the first role of a module, which is made if the file declares none. The place of `module` is the line
/// that is the reason for it.
pub(super) fn place(roles: &mut Vec<Role>, module: &Spanned<ModuleName>, hosts: IndexSet<HostName>, cx: &Cx) {
    let placed = |host| Spanned::new(host, module.span);
    if let Some(declared) = roles.iter_mut().find(|role| role.module.value == module.value) {
        let known: IndexSet<HostName> = hosts_of(declared).collect();
        declared.hosts.extend(hosts.into_iter().filter(|host| !known.contains(host)).map(placed));
        return;
    }
    let (Ok(id), Ok(service)) = (RoleId::new(module.as_str()), ServiceName::new(module.as_str())) else { return };
    if hosts.is_empty() {
        return;
    }
    if let Some(namesake) = roles.iter().find(|role| role.id == id) {
        let message = format!("the role `{id}` has the name of the module `{module}`, whose role is needed, too");
        let diag = Diag::at(Code::Duplicate, namesake.span, message).label("the same name");
        cx.report(diag.help("give this role another label"));
        return;
    }
    let hosts = hosts.into_iter().map(placed).collect();
    roles.push(Role { hosts, is_helper: true, ..Role::new(id, module.clone(), service, module.span) });
}

/// Each module that a role brings, at the place of that role, with its hosts.
fn brought_by(roles: &[Role], library: &Library<'_>, cx: &Cx) -> Vec<(Spanned<ModuleName>, IndexSet<HostName>)> {
    let mut found = Vec::new();
    for role in roles.iter().filter(|role| !library.broken.contains(&role.module.value)) {
        let Some(Some(module)) = library.read.get(&role.module.value) else { continue };
        for brought in &module.brings {
            match hosts_for(brought, role, module, roles) {
                Ok(hosts) => found.push((Spanned::new(brought.module.value.clone(), role.module.span), hosts)),
                Err(mistake) => cx.report(*mistake),
            }
        }
    }
    found
}

/// The hosts to which `role`, whose module is `module`, brings a role.
fn hosts_for(
    brought: &BroughtRole,
    role: &Role,
    module: &Module,
    roles: &[Role],
) -> Result<IndexSet<HostName>, Box<Diag>> {
    let applies = |host: Option<&HostName>| {
        let Some(when) = &brought.when else { return Ok(true) };
        let context = Context::new(&template_params(&params_of(role, host, module)).into());
        context.eval_bool(&when.0).map_err(|error| Box::new(unevaluable(when, &error, format!("for `{}`", role.id))))
    };
    let applies_to_role = applies(None)?;
    let mut own_hosts = IndexSet::new();
    for host in hosts_of(role) {
        let has_own_params = role.overrides.contains_key(&host);
        if (has_own_params && applies(Some(&host))?) || (!has_own_params && applies_to_role) {
            own_hosts.insert(host);
        }
    }
    let is_wanted = if role.external.is_empty() { !own_hosts.is_empty() } else { applies_to_role };
    if !is_wanted || (!brought.on_all_hosts && brought.beside.is_empty()) {
        return Ok(own_hosts);
    }
    // A host without roles gets none: it could otherwise never be emptied before it leaves `hosts`.
    let is_neighbour = |other: &&Role| brought.on_all_hosts || brought.beside.contains(&other.module.value);
    Ok(roles.iter().filter(is_neighbour).flat_map(hosts_of).collect())
}

/// Those of `hosts` that lack a role of the module. An external role stands for all hosts.
pub(super) fn without_role_of(
    module: &ModuleName,
    mut hosts: IndexSet<HostName>,
    roles: &[Role],
) -> IndexSet<HostName> {
    let declared = || roles.iter().filter(|role| role.module.value == *module);
    if declared().any(|role| !role.external.is_empty()) {
        return IndexSet::new();
    }
    let covered: IndexSet<HostName> = declared().flat_map(hosts_of).collect();
    hosts.retain(|host| !covered.contains(host));
    hosts
}

fn hosts_of(role: &Role) -> impl Iterator<Item = HostName> + '_ {
    role.hosts.iter().map(|host| host.value.clone())
}
