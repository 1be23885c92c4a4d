//! Renders the jobs of the roles. A job's files exist on its host only while it runs, so a job is never out of date.

use super::context;
use super::declaration::Declaration;
use super::draft::{InstanceDraft, remembered};
use super::missing_secrets::missing_secrets;
use super::neighbours::{Neighbours, ServiceContexts};
use super::refusals::refuse;
use super::render::{EscapedFile, RenderedFile, Renderer, Sealed};
use super::{DesiredFile, DesiredJob, FilePlace, JobDeletion};
use crate::diag::{Code, Diag, Diagnostics, Span};
use crate::expr::{Memo, Watched};
use crate::model::{
    Digest, FileContent, Hidden, InstanceId, Job, JobFile, JobLimit, Module, ModuleName, Name, OnChange, Secret,
    ServiceName, Template,
};
use indexmap::IndexMap;
use std::collections::BTreeMap;

/// Permission bits of a job's files, which may have secrets in them.
const MODE: u32 = 0o600;

/// The rendered files of one job, by path. Most are scripts that are the same on all hosts of a role.
type FileMemos = BTreeMap<String, Memo<DesiredFile>>;

/// Every job of every role on each of its hosts, sorted.
pub(super) fn all(
    declaration: Declaration<'_>,
    drafts: &BTreeMap<InstanceId, InstanceDraft<'_>>,
    neighbours: &Neighbours,
    secrets: &IndexMap<String, Secret>,
    mistakes: &mut Diagnostics,
) -> Vec<DesiredJob> {
    let services = |module: &ModuleName| -> Vec<ServiceName> {
        if declaration.modules.get(module).is_none_or(|module| module.process.is_none()) {
            return Vec::new();
        }
        let named = drafts.values().filter(|draft| draft.role.module.value == *module);
        let mut names: Vec<ServiceName> = named.map(|draft| draft.role.service.clone()).collect();
        names.sort();
        names.dedup();
        names
    };
    let mut jobs = Vec::new();
    let mut file_memos: BTreeMap<(usize, &Name), FileMemos> = BTreeMap::new();
    let mut service_contexts = ServiceContexts::new(declaration.cluster, neighbours);
    for draft in drafts.values().filter(|draft| draft.sound && !draft.module.jobs.is_empty()) {
        let Some(names) = service_contexts.of(draft, mistakes) else { continue };
        missing_secrets(draft, names, secrets, mistakes);
        let watched = Watched::new(draft.own_names().into_iter().chain([neighbours.peers(draft)]));
        let context = watched.over(&names.context);
        let secrets = context::secrets(draft.common.params.iter().chain(&names.accounts), secrets);
        for (name, spec) in &draft.module.jobs {
            let needs = spec.needs.iter().flat_map(|need| services(&need.value)).collect();
            let subject = format!("{}, job {name}", draft.id);
            let mut renderer = Renderer::new(&context, Some(&secrets), subject, mistakes);
            // A module with a process is refused with its instances.
            if draft.module.process.is_none() && refuse(draft, &mut renderer) != Some(false) {
                break;
            }
            let memos = file_memos.entry((draft.common.number, name)).or_default();
            jobs.extend(job(draft, name, spec, needs, &watched, memos, &mut renderer));
        }
    }
    jobs
}

fn job(
    draft: &InstanceDraft<'_>,
    name: &Name,
    spec: &Job,
    needs: Vec<ServiceName>,
    watched: &Watched,
    file_memos: &mut FileMemos,
    renderer: &mut Renderer<'_>,
) -> Option<DesiredJob> {
    if !renderer.holds(spec.when.as_ref())? {
        return None;
    }
    let folder = format!("{}/run/job-{}-{name}", draft.common.folders.prefix, draft.id.role);
    let repeats = match &spec.repeat {
        Some(repeat) if renderer.holds(repeat.when.as_ref())? => {
            Some((draft.role.service.clone(), repeat.setting.clone()))
        }
        _ => None,
    };
    let (command, dry_run) = match repeats {
        Some(_) => (Vec::new(), Vec::new()),
        None => (renderer.words(&spec.command)?, renderer.words(&spec.dry_run)?),
    };
    for (words, templates) in [(&command, &spec.command), (&dry_run, &spec.dry_run)] {
        if let Some((first, template)) = words.first().zip(templates.first()).filter(|(word, _)| !word.starts_with('/'))
        {
            let message = format!("a command begins with an absolute path, not with `{first}`");
            renderer.report(Diag::at(Code::RenderFailed, template.0.span, message));
        }
    }
    let mut env = environment(&spec.env, renderer);
    for name in ["HOME", "TMPDIR"] {
        env.entry(name.to_owned()).or_insert_with(|| folder.clone());
    }
    let mut files = Vec::new();
    if repeats.is_none() {
        for (path, job_file) in &spec.files {
            let memo = file_memos.entry(path.clone()).or_default();
            files.push(remembered(memo, watched, |_| file(draft.module, draft.role.span, path, job_file, renderer))?);
        }
    }
    Some(DesiredJob {
        name: name.clone(),
        role: draft.id.role.clone(),
        host: draft.id.host.clone(),
        run_as: draft.role.run_as_on(&draft.id.host).cloned(),
        doc: spec.doc.clone(),
        command,
        needs_since: repeats.is_some() && spec.repeat.as_ref().is_some_and(|repeat| repeat.since),
        repeats,
        has_one_round: spec.repeat.as_ref().is_some_and(|repeat| repeat.once),
        dry_run,
        env,
        files: files.into(),
        software: draft.common.software.clone(),
        needs,
        needed_modules: spec.needs.iter().map(|need| need.value.clone()).collect(),
        schedule: draft.role.schedules.iter().find(|schedule| schedule.job.value == *name).cloned(),
        repeatable: spec.repeatable,
        each_host: spec.each_host,
        within: spec.within,
        folder,
        deletes: deletions(spec, renderer),
    })
}

fn deletions(spec: &Job, renderer: &mut Renderer<'_>) -> Option<Vec<JobDeletion>> {
    let deletion = |rule: &JobLimit| {
        renderer.value(&rule.limit).filter(|limit| !limit.is_null())?;
        let (what, says) = (renderer.text(&rule.what)?, renderer.text(&rule.says)?);
        Some(JobDeletion {
            what,
            limit: renderer.number(&rule.limit)?,
            says,
            file: rule.file.clone(),
            may_exist: rule.may_exist.clone(),
        })
    };
    (!spec.deletes.is_empty()).then(|| spec.deletes.iter().filter_map(deletion).collect())
}

/// The variables of a job or a tool, except those that name its folder.
pub(super) fn environment(own: &IndexMap<String, Template>, renderer: &mut Renderer<'_>) -> BTreeMap<String, String> {
    let usual = [("LANG", "C.UTF-8"), ("PATH", "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin")];
    let mut env = BTreeMap::from(usual.map(|(name, value)| (name.to_owned(), value.to_owned())));
    for (name, template) in own {
        if let Some(value) = renderer.text(template).filter(|value| !value.is_empty()) {
            env.insert(name.clone(), value);
        }
    }
    env
}

/// A file of a job or a tool. A value that the file can't hold is reported at `role`.
pub(super) fn file(
    module: &Module,
    role: Span,
    name: &str,
    spec: &JobFile,
    renderer: &mut Renderer<'_>,
) -> Option<DesiredFile> {
    let template = match &spec.content {
        FileContent::Inline(template) => template,
        // It exists: the reader of the module has checked it.
        FileContent::TemplateFile(name) => module.templates.get(name)?,
        FileContent::Given(_) | FileContent::ScheduledJobs => return None,
    };
    let escaped = spec.escape.map(|escape| EscapedFile { escape, path: name, role });
    let RenderedFile { text, sealed } = renderer.file(template, escaped)?;
    let digest = |sealed: &Sealed| Digest::keyed(&sealed.key, text.as_bytes());
    Some(DesiredFile {
        place: FilePlace::Generation(name.to_owned()),
        sha256: sealed.as_ref().map_or_else(|| Digest::of(text.as_bytes()), digest),
        content: text.into(),
        mode: MODE,
        on_change: OnChange::Nothing,
        identity: false,
        secret: sealed.is_some(),
        open: sealed.and_then(|sealed| sealed.open).map(|open| Hidden::new(&open)),
        settings: None,
    })
}
