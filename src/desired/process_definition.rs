//! The process of an instance, with its launcher and the supervisor's entry.

use super::draft::InstanceDraft;
use super::launch::LAUNCHER;
use super::render::Renderer;
use super::{DesiredFile, DesiredProcess, RotatedLog, files, launch, systemd};
use crate::diag::{Code, Diag};
use crate::model::{Cluster, OnChange, Process, RunAs, SupervisorKind};
use std::collections::BTreeMap;
use std::sync::Arc;

/// A process with the files that define it.
#[derive(Clone)]
pub(super) struct ProcessDefinition {
    pub(super) process: Arc<DesiredProcess>,
    /// `launch` and the supervisor's entry.
    pub(super) files: [DesiredFile; 2],
}

/// Renders the process, its launcher and the supervisor's entry.
pub(super) fn definition(
    cluster: &Cluster,
    draft: &InstanceDraft<'_>,
    spec: &Process,
    renderer: &mut Renderer<'_>,
) -> Option<ProcessDefinition> {
    let process = process(cluster, draft, spec, renderer)?;
    let locks_memory = spec.limits.memlock.is_some() && renderer.holds(spec.limits.memlock.as_ref())?;
    let (role, folders) = (&draft.id.role, &draft.common.folders);
    let run_as = draft.role.run_as_on(&draft.id.host).cloned().or_else(|| cluster.user.as_deref().map(RunAs::parse));
    let launcher = launch::script(role, folders, &process, &spec.limits, locks_memory, run_as.as_ref());
    let launcher = files::fixed(LAUNCHER, launcher, 0o755);
    let kind = SupervisorKind::of_module(cluster.supervisor.as_str());
    let entry = match kind {
        SupervisorKind::Supervisord => launch::entry(role, folders, &process),
        SupervisorKind::Systemd => systemd::unit(role, folders, &process, &spec.limits, locks_memory),
    };
    // A changed entry needs no restart: supervisord reads it at each start, and systemd at any time.
    let entry = DesiredFile { on_change: OnChange::Nothing, ..files::fixed(kind.entry(), entry, 0o644) };
    Some(ProcessDefinition { process: Arc::new(process), files: [launcher, entry] })
}

fn process(
    cluster: &Cluster,
    draft: &InstanceDraft<'_>,
    spec: &Process,
    renderer: &mut Renderer<'_>,
) -> Option<DesiredProcess> {
    let [command, first_start, logs, prepare, check, reload_command] =
        [&spec.command, &spec.first_start, &spec.logs, &spec.prepare, &spec.check, &spec.reload_command]
            .map(|templates| renderer.words(templates));
    // A mistake in an argument does not hide one in the program.
    let beginning = command.clone().or_else(|| renderer.words(spec.command.get(..1)?));
    if beginning.is_some_and(|words| !words.first().is_some_and(|program| program.starts_with('/'))) {
        let span = spec.command.first().map_or(draft.module.name.span, |word| word.0.span);
        renderer.report(Diag::at(Code::RenderFailed, span, "the first word of a command is an absolute path"));
    }
    let mut env = BTreeMap::new();
    for (name, template) in &spec.env {
        let plain = |c: char| c.is_ascii_alphanumeric() || c == '_';
        if name.is_empty() || name.starts_with(|c: char| c.is_ascii_digit()) || !name.chars().all(plain) {
            let message = format!("`{name}` is not a valid name for an environment variable");
            renderer.report(Diag::at(Code::BadName, template.0.span, message));
        }
        // An empty variable is left out: some programs react to a variable that exists.
        if let Some(value) = renderer.text(template).filter(|value| !value.is_empty()) {
            env.insert(name.clone(), value);
        }
    }
    let (command, mut first_start, logs, check) = (command?, first_start?, logs?, check?);
    let prepare = prepare?;
    // A word that only some versions or some instances need is empty for the others.
    first_start.retain(|word| !word.is_empty());
    let check = launch::with_environment(&check, &env, &draft.common.folders);
    let reload_command = launch::with_environment(&reload_command?, &env, &draft.common.folders);
    let mut all_logs = vec![launch::console(&draft.common.folders)];
    all_logs.extend(logs);
    // With systemd the output of the launcher is in the journal.
    if SupervisorKind::of_module(cluster.supervisor.as_str()) == SupervisorKind::Supervisord {
        all_logs.push(launch::launch_log(&draft.id.role, &draft.common.folders));
    }
    Some(DesiredProcess {
        command,
        prepare: if prepare.first().is_some_and(|program| !program.is_empty()) { prepare } else { Vec::new() },
        first_start,
        check,
        env,
        program: draft.id.role.to_string(),
        stop_signal: spec.stop_signal.clone(),
        stop_within: spec.stop_within,
        reload_signal: spec.reload_signal.clone(),
        reload_command,
        logs: all_logs,
        rotated_logs: rotated_logs(spec, renderer)?,
    })
}

fn rotated_logs(spec: &Process, renderer: &mut Renderer<'_>) -> Option<Vec<RotatedLog>> {
    let mut logs = Vec::new();
    for rotation in &spec.rotations {
        let bytes = renderer.number(&rotation.above)?;
        logs.push(RotatedLog { name: rotation.name.clone(), bytes, signal: rotation.signal.clone() });
    }
    Some(logs)
}
