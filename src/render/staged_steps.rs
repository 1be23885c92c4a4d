//! Steps that run before the first instance is stopped: software, files, kernel settings, supervisors.

use super::fold;
use crate::model::{HostName, InstanceId};
use crate::plan::{CertificateSource, Plan, Reason, Step, StepKind};
use std::collections::BTreeMap;

/// Whether a step stops no instance and changes no service. Most of these run before all others.
pub(super) const fn is_staged(kind: &StepKind) -> bool {
    match kind {
        StepKind::Prepare { .. }
        | StepKind::Fetch { .. }
        | StepKind::Assemble { .. }
        | StepKind::Render { .. }
        | StepKind::Certify { .. }
        | StepKind::Supervise { .. }
        | StepKind::Install { .. }
        | StepKind::TryPaths { .. }
        | StepKind::Provide { .. }
        | StepKind::Describe { .. }
        | StepKind::Barrier
        | StepKind::Collect { .. } => true,
        StepKind::Retire { .. }
        | StepKind::Purge { .. }
        | StepKind::BeginDestroy { .. }
        | StepKind::CancelDestroy { .. }
        | StepKind::Destroy { .. }
        | StepKind::Undo { .. }
        | StepKind::Repair { .. }
        | StepKind::Roll(_)
        | StepKind::PickNext { .. }
        | StepKind::Gate { .. }
        | StepKind::Backup { .. }
        | StepKind::Before { .. } => false,
    }
}

/// The hosts or instances of each kind of staged step.
#[derive(Default)]
struct StagedSteps<'a> {
    install: BTreeMap<String, Vec<&'a HostName>>,
    try_paths: Vec<&'a HostName>,
    prepare: Vec<&'a HostName>,
    unpack: BTreeMap<&'a str, Vec<&'a HostName>>,
    write: Vec<&'a InstanceId>,
    certify: BTreeMap<Option<CertificateSource>, Vec<&'a InstanceId>>,
    kernel_settings: BTreeMap<String, Vec<&'a HostName>>,
    start_supervisor: Vec<&'a HostName>,
    write_boot_entry: Vec<&'a HostName>,
}

/// A line for each kind of staged step.
pub(super) fn staged_lines(plan: &Plan) -> Vec<String> {
    let mut steps = StagedSteps::default();
    for step in &plan.steps {
        steps.add(step);
    }
    steps.lines()
}

impl<'a> StagedSteps<'a> {
    fn add(&mut self, step: &'a Step) {
        match &step.kind {
            StepKind::Prepare { host, .. } => self.prepare.push(host),
            StepKind::Supervise { host } if lacks_supervisor(step) => self.start_supervisor.push(host),
            StepKind::Supervise { host } => self.write_boot_entry.push(host),
            StepKind::Provide { host, set, .. } => {
                let settings: Vec<String> = set.iter().map(|(name, value)| format!("{name}={value}")).collect();
                self.kernel_settings.entry(settings.join(", ")).or_default().push(host);
            }
            StepKind::Install { host, packages } => {
                let packages: Vec<&str> = packages.keys().map(String::as_str).collect();
                self.install.entry(packages.join(", ")).or_default().push(host);
            }
            StepKind::TryPaths { instances } => self.try_paths.extend(instances.iter().map(|id| &id.host)),
            StepKind::Assemble { host, folder } => self.unpack.entry(folder).or_default().push(host),
            StepKind::Render { instance, .. } => self.write.push(instance),
            StepKind::Certify { instance, source, .. } => self.certify.entry(*source).or_default().push(instance),
            _ => {}
        }
    }

    fn lines(self) -> Vec<String> {
        let on_hosts = |what: &str, hosts: Vec<&HostName>| format!("{what} on {}", fold::hosts(hosts));
        let mut lines = Vec::new();
        lines.extend(self.install.into_iter().map(|(packages, hosts)| on_hosts(&format!("install {packages}"), hosts)));
        if !self.try_paths.is_empty() {
            lines.push(format!("try the network paths of {}", fold::hosts(self.try_paths)));
        }
        if !self.prepare.is_empty() {
            lines.push(format!("prepare {}", fold::hosts(self.prepare)));
        }
        lines.extend(self.unpack.into_iter().map(|(folder, hosts)| on_hosts(&format!("unpack {folder}"), hosts)));
        lines.extend(self.certify.into_iter().map(|(source, instances)| {
            let what = match source {
                Some(CertificateSource::Signed) => "make keys and get certificates for",
                Some(CertificateSource::Own) => "copy the declared certificates and keys to",
                Some(CertificateSource::Parameters) => "keep the present certificates and keys of",
                None => "write the trusted CAs of",
            };
            format!("{what} {}", fold::instances(instances))
        }));
        if !self.write.is_empty() {
            lines.push(format!("write {}", fold::instances(self.write)));
        }
        lines.extend(self.kernel_settings.into_iter().map(|(settings, hosts)| match settings.as_str() {
            "" => on_hosts("write the kernel settings for the next boot", hosts),
            settings => on_hosts(&format!("set {settings}"), hosts),
        }));
        if !self.start_supervisor.is_empty() {
            lines.push(on_hosts("start the supervisor", self.start_supervisor));
        }
        if !self.write_boot_entry.is_empty() {
            lines.push(on_hosts("write the boot entry", self.write_boot_entry));
        }
        lines
    }
}

/// Whether the supervisor itself is missing, and not only its boot entry.
fn lacks_supervisor(step: &Step) -> bool {
    step.reason.iter().any(|reason| match reason {
        Reason::Missing(missing) => missing.iter().any(|name| name == Reason::SUPERVISOR),
        _ => false,
    })
}
