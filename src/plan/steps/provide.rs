//! Packages and kernel settings that hosts lack and `allow` lists. Packages come first, because staging may need them:
//! supervisord needs an interpreter. Kernel settings come between staging and the first start.

use crate::desired::DesiredHost;
use crate::diff::Change;
use crate::model::HostName;
use crate::plan::sequence::StepDraft;
use crate::plan::{PlanInput, Reason, StepKind};
use std::collections::{BTreeMap, BTreeSet};

/// Whether this plan may provide something on a host. Commands like `restart` do nothing else.
pub(in crate::plan) fn may(input: &PlanInput<'_>, host: &HostName) -> bool {
    let options = input.options;
    let mut instances = input.platform.declared.values().filter(|instance| instance.id.host == *host);
    let is_selected = options.only.is_empty() || instances.any(|instance| input.selects(instance));
    options.request.is_none() && is_selected && !options.without.contains(host)
}

/// Packages: one step for each host that lacks any.
pub(in crate::plan) fn packages(input: &PlanInput<'_>, changes: &[Change]) -> Vec<StepDraft> {
    let draft = |change: &Change| {
        let Change::Packages { host, packages } = change else { return None };
        let packages = needed_packages(input, host, packages);
        if !may(input, host) || packages.is_empty() {
            return None;
        }
        let missing = packages.keys().map(|package| format!("package {package}")).collect();
        let kind = StepKind::Install { host: host.clone(), packages };
        Some(StepDraft::new(format!("install {host}"), kind, vec![Reason::Missing(missing)]))
    };
    changes.iter().filter_map(draft).collect()
}

/// The packages that selected instances or the host itself need.
fn needed_packages(
    input: &PlanInput<'_>,
    host: &HostName,
    packages: &BTreeMap<String, BTreeSet<String>>,
) -> BTreeMap<String, BTreeSet<String>> {
    let instances = input.platform.declared.values().filter(|instance| instance.id.host == *host);
    let selected = instances.filter(|instance| input.selects(instance));
    let of_instances = selected.flat_map(|instance| instance.requirements.iter());
    let of_host = input.platform.hosts.get(host).into_iter().flat_map(DesiredHost::own_requirements);
    let requirements = of_instances.chain(of_host);
    let needed: BTreeSet<&str> = requirements.filter_map(|requirement| requirement.kind.program()).collect();
    let mut packages = packages.clone();
    for programs in packages.values_mut() {
        programs.retain(|program| needed.contains(program.as_str()));
    }
    packages.retain(|_, programs| !programs.is_empty());
    packages
}

/// Kernel settings: one step for each host with a selected instance.
pub(in crate::plan) fn kernel(input: &PlanInput<'_>, changes: &[Change]) -> Vec<StepDraft> {
    let draft = |change: &Change| {
        let Change::Kernel { host, keep, set, .. } = change else { return None };
        if !may(input, host) {
            return None;
        }
        let missing: Vec<String> = set.iter().map(|(name, value)| format!("{name}={value}")).collect();
        let reason = if missing.is_empty() { Reason::Leftover } else { Reason::Missing(missing) };
        let kind = StepKind::Provide { host: host.clone(), keep: keep.clone(), set: set.clone() };
        Some(StepDraft::new(format!("provide {host}"), kind, vec![reason]))
    };
    changes.iter().filter_map(draft).collect()
}
