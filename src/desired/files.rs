//! The rendered files of one instance.

use super::draft::{InstanceDraft, remembered};
use super::paths;
use super::render::{EscapedFile, RenderedFile, Renderer};
use super::{DesiredFile, FilePlace, FileSettings, free, keys};
use crate::diag::{Code, Diag};
use crate::expr::{Memo, Watched};
use crate::model::{Digest, FileContent, FileSpec, Hidden, Name, OnChange, Template, Value};
use crate::settings;
use std::collections::BTreeMap;

/// Permission bits of a file that holds a secret.
const SECRET_MODE: u32 = 0o600;

/// Renders all files of the module for an instance, sorted by place. `memos` has one for each file of the module.
pub(super) fn render(
    draft: &InstanceDraft<'_>,
    watched: &Watched,
    memos: &mut [Memo<Option<DesiredFile>>],
    renderer: &mut Renderer<'_>,
) -> Vec<DesiredFile> {
    let mut files: BTreeMap<FilePlace, DesiredFile> = BTreeMap::new();
    for (spec, memo) in draft.module.files.iter().zip(memos) {
        if matches!(spec.content, FileContent::ScheduledJobs) {
            continue;
        }
        if let FileContent::Given(param) = &spec.content {
            let wanted = renderer.holds(spec.when.as_ref()) == Some(true);
            let folder = renderer.text(&spec.path).filter(|_| wanted);
            files.extend(folder.into_iter().flat_map(|folder| given(draft, spec, param, &folder)));
            continue;
        }
        let file = remembered(memo, watched, |_| {
            let wanted = renderer.holds(spec.when.as_ref())?;
            if wanted { file(draft, spec, renderer).map(Some) } else { Some(None) }
        });
        let Some(file) = file.flatten() else { continue };
        if files.contains_key(&file.place) {
            let (FilePlace::Generation(path) | FilePlace::Absolute(path)) = &file.place;
            renderer.report(Diag::at(Code::Duplicate, spec.span, format!("two files are rendered to `{path}`")));
        }
        files.insert(file.place.clone(), file);
    }
    files.into_values().collect()
}

/// A file of a generation with a fixed text. Its change restarts the process.
pub(super) fn fixed(path: &str, content: String, mode: u32) -> DesiredFile {
    DesiredFile { mode, ..DesiredFile::new(FilePlace::Generation(path.to_owned()), content, OnChange::Restart) }
}

fn file(draft: &InstanceDraft<'_>, spec: &FileSpec, renderer: &mut Renderer<'_>) -> Option<DesiredFile> {
    let path = renderer.text(&spec.path)?;
    let place = place(draft, &path).map_err(|why| {
        let message = format!("a file can't be written to `{path}`: {why}");
        renderer.report(Diag::at(Code::RenderFailed, spec.path.0.span, message));
    });
    let template = content(draft, spec, renderer)?;
    let free = draft.module.free_config.as_ref().filter(|free| free.file == spec.path.0.value);
    let mut entries = free.map_or_default(|_| free::of(draft.role, &draft.id.host));
    if let Some(format) = free {
        free::add_defaults(&mut entries, format, renderer)?;
    }
    let escaped = spec.escape.map(|escape| EscapedFile { escape, path: &path, role: draft.role.span });
    let RenderedFile { mut text, mut sealed } = renderer.file(&free::template(template, &entries), escaped)?;
    if let Some(format) = free {
        for text in [Some(&mut text), sealed.as_mut().and_then(|sealed| sealed.open.as_mut())].into_iter().flatten() {
            keys::remove_replaced(text, format, &entries);
            let module = draft.role.module.as_str();
            let file = free::FileOfEntries { syntax: format.format, escape: spec.escape, template, module };
            match free::add(std::mem::take(text), &entries, file) {
                Ok(complete) => *text = complete,
                Err(mistakes) => {
                    for diag in mistakes {
                        renderer.report(diag);
                    }
                    return None;
                }
            }
        }
    }
    let digest = |text: &str| match &sealed {
        Some(sealed) => Digest::keyed(&sealed.key, text.as_bytes()),
        None => Digest::of(text.as_bytes()),
    };
    // A text that can't be parsed is compared as a whole.
    let format = free.map(|free| free.format).or(spec.format);
    let settings = format.and_then(|format| {
        let read = settings::canonical(format, &text).ok()?;
        Some(FileSettings { format, digest: digest(&read) })
    });
    Some(DesiredFile {
        place: place.ok()?,
        sha256: digest(&text),
        settings,
        content: text.into(),
        mode: if sealed.is_some() { SECRET_MODE } else { spec.mode },
        on_change: spec.on_change,
        identity: spec.identity,
        secret: sealed.is_some(),
        open: sealed.and_then(|sealed| sealed.open).map(|open| Hidden::new(&open)),
    })
}

/// The operator's own files, unchanged.
fn given(draft: &InstanceDraft<'_>, spec: &FileSpec, param: &Name, folder: &str) -> Vec<(FilePlace, DesiredFile)> {
    let Some(Value::Map(texts)) = draft.common.params.get(param) else { return Vec::new() };
    let file = |(name, text): (&String, &Value)| {
        let (Value::Text(text), path) = (text, format!("{folder}/{name}")) else { return None };
        let mut file = fixed(&path, text.clone(), spec.mode);
        file.place = place(draft, &path).ok()?;
        file.on_change = spec.on_change;
        Some((file.place.clone(), file))
    };
    texts.iter().filter_map(file).collect()
}

fn place(draft: &InstanceDraft<'_>, path: &str) -> Result<FilePlace, &'static str> {
    if path.starts_with('/') {
        return draft.common.folders.placed(path).map(|()| FilePlace::Absolute(path.to_owned()));
    }
    paths::in_generation(path).map(|()| FilePlace::Generation(path.to_owned()))
}

fn content<'t>(draft: &'t InstanceDraft<'_>, spec: &'t FileSpec, renderer: &mut Renderer<'_>) -> Option<&'t Template> {
    match &spec.content {
        FileContent::Inline(template) => Some(template),
        FileContent::TemplateFile(name) => {
            let template = draft.module.templates.get(name);
            if template.is_none() {
                let message = format!("there is no template `{name}` in the module's folder");
                renderer.report(Diag::at(Code::Unresolved, spec.span, message));
            }
            template
        }
        // Others handle these: [`given`] and [`super::scheduled`].
        FileContent::Given(_) | FileContent::ScheduledJobs => None,
    }
}
