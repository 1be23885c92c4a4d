//! The requirements of instances on their hosts.

use super::DesiredHost;
use super::draft::InstanceDraft;
use super::render::Renderer;
use crate::model::{Cluster, Module, RequirementKind, USUAL_PYTHON};
use std::sync::Arc;

/// Something that an instance needs from its host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HostRequirement {
    /// The requirement.
    pub kind: RequirementKind,
    /// Whether a host without it causes only a warning.
    pub wish: bool,
    /// Whether `allow` lists it, so that es_cluster may provide it.
    pub allowed: bool,
}

/// Everything that an instance needs from its host, except memory.
#[derive(Clone)]
pub(super) struct RenderedRequirements {
    pub(super) requirements: Arc<[HostRequirement]>,
    /// Bytes that must be free on the disk.
    pub(super) free_disk: u64,
}

impl DesiredHost {
    /// The requirements of the host's supervisor. None for a host without a role.
    pub fn supervisor_requirements(&self) -> &[HostRequirement] {
        let supervisor = self.supervisor.supervisord().filter(|_| !self.idle);
        supervisor.map_or_default(|supervisor| &supervisor.requirements[..])
    }

    /// These, and the programs that es_cluster itself runs there.
    pub fn own_requirements(&self) -> impl Iterator<Item = &HostRequirement> {
        self.supervisor_requirements().iter().chain(self.tools.iter().filter(|_| !self.idle))
    }

    /// The file that keeps allowed kernel settings for the next boot. Each host of each cluster has its own file,
    /// because sandbox hosts share a machine.
    pub fn kernel_file(&self) -> String {
        format!("{KERNEL_FOLDER}/60-{}.conf", self.file_stem())
    }
}

const KERNEL_FOLDER: &str = "/etc/sysctl.d";

/// The needs of an instance. The limits of its process are only wishes, because a sandbox service may need less.
pub(super) fn needs(
    cluster: &Cluster,
    draft: &InstanceDraft<'_>,
    renderer: &mut Renderer<'_>,
) -> Option<RenderedRequirements> {
    let host = &draft.module.host;
    let mut needs = of_module(cluster, draft.module, renderer)?;
    let wish = |kind: RequirementKind| HostRequirement { kind, wish: true, allowed: false };
    if let Some(limits) = draft.module.process.as_ref().map(|process| &process.limits) {
        needs.extend(limits.nofile.map(|least| wish(RequirementKind::OpenFiles(least))));
        let locks = limits.memlock.is_some() && renderer.holds(limits.memlock.as_ref())?;
        if locks && needs.iter().all(|need| need.kind != RequirementKind::LockedMemory) {
            needs.push(wish(RequirementKind::LockedMemory));
        }
    }
    if draft.role.tls.as_ref().is_some_and(|tls| tls.own.is_none()) {
        needs.push(needed(cluster, RequirementKind::openssl()));
    }
    let free_disk = match &host.free_disk {
        Some(expr) => renderer.number(expr).and_then(|bytes| u64::try_from(bytes).ok())?,
        None => 0,
    };
    Some(RenderedRequirements { requirements: needs.into(), free_disk })
}

/// The requirements of a module.
pub(super) fn of_module(
    cluster: &Cluster,
    module: &Module,
    renderer: &mut Renderer<'_>,
) -> Option<Vec<HostRequirement>> {
    let mut needs = Vec::new();
    for need in &module.host.needs {
        if renderer.holds(need.when.as_ref())? {
            needs.push(HostRequirement { wish: need.wish, ..needed(cluster, need.kind.clone()) });
        }
    }
    for python in &module.host.pythons {
        if renderer.holds(python.when.as_ref())? {
            let path = renderer.string(&python.path)?;
            needs.extend((path == USUAL_PYTHON).then(|| needed(cluster, RequirementKind::usual_python())));
            needs.push(needed(cluster, python.kind(path)?));
        }
    }
    Some(needs)
}

/// The programs that es_cluster itself runs on a host.
pub(super) fn tools(cluster: &Cluster) -> Vec<HostRequirement> {
    RequirementKind::tools().map(|kind| needed(cluster, kind)).into()
}

fn needed(cluster: &Cluster, kind: RequirementKind) -> HostRequirement {
    let allowed = cluster.allow.iter().any(|name| name.value == kind.name());
    HostRequirement { kind, wish: false, allowed }
}
