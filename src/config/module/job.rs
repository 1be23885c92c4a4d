//! `job`: commands that `esapply run` or a schedule starts.

use super::brings::over_params;
use super::consequences::JobLimit;
use super::escape::{Escape, escape};
use super::files::FileContent;
use super::kinds::{expr, module_names, named, sentence, setting_value, template, template_file};
use super::process::{command, environment};
use super::scope::Scope;
use super::texts::{Expr, Template};
use crate::config::read::{Kind, Node, Part, arg, child, duration, either, flag, node, parts, prop, span, text};
use crate::diag::{Code, Diag, Span, Spanned};
use crate::primitives::{ModuleName, Name};
use indexmap::IndexMap;
use std::time::Duration;

node! {
    /// A command of a module that runs on one host of a role, in a folder of its own.
    #[derive(Debug, Clone)]
    pub struct Job in Scope {
        /// Its time limit. After it the job is ended.
        within: Duration = prop("within", duration()).or("10m"),
        /// Whether the role has it.
        when: Option<Expr> = prop("when", expr(&[])).optional("always"),
        /// A scheduled run whose end is unknown is started again.
        repeatable: bool = flag("repeatable"),
        /// A schedule runs it on each host of the role, not on one of them.
        each_host: bool = flag("each-host"),
        /// A person must confirm each run: it can't have a schedule.
        attended: bool = flag("attended"),
        /// What it does.
        doc: String = child("doc", sentence()).or_empty(),
        /// Modules whose services it works on. They must be healthy and not in a rollout.
        needs: Vec<Spanned<ModuleName>> = child("needs", module_names()).many().flatten(),
        /// A file in the folder that it runs in.
        files: IndexMap<String, JobFile> = child("file", plain_file(&[])).many().collect(),
        /// The program and its arguments; no shell reads them.
        command: Vec<Template> = child("command", command()).or_empty(),
        /// In place of the command: esapply writes a setting again and again, until it reads as an empty list.
        repeat: Option<JobRepeat> = child("repeat", JobRepeat::parts()).optional(),
        /// The command that shows the effect and changes nothing.
        dry_run: Vec<Template> = child("dry-run", command()).or_empty(),
        /// When it starts by itself, unless the role has a `schedule` for it. It runs as the scheduler's user.
        schedule: Option<DefaultSchedule> = child("schedule", DefaultSchedule::parts()).optional(),
        /// Variables of its environment; an empty one is left out.
        env: IndexMap<String, Template> = environment(),
        /// Data that it deletes. A schedule that will delete more is a point of no return.
        deletes: Vec<JobLimit> = child("deletes", JobLimit::parts()).many(),
        /// Place in the module's file.
        span: Span = span(),
    }
}

node! {
    /// The work of a job that is done through the service's API. It can't have a schedule.
    #[derive(Debug, Clone)]
    pub struct JobRepeat in Scope {
        /// It is read as the lines that say what is left; the first one is shown as progress.
        setting: Name = setting_value(),
        /// Whether it is used.
        when: Option<Expr> = prop("when", expr(&[])).optional("always"),
        /// The setting is written only once, with the lines that were read as `value`. They are printed.
        once: bool = flag("once"),
        /// `esapply run` needs `--since`. The setting is read with that time as `value`, in milliseconds since 1970.
        since: bool = flag("since"),
    }
}

node! {
    /// The schedule that a job has without a line in `cluster.kdl`.
    #[derive(Debug, Clone)]
    pub struct DefaultSchedule in Scope {
        /// The interval, in whole seconds; it begins at midnight UTC.
        every: Duration = prop("every", interval()).needed(),
        /// Over the parameters of the role: a duration that takes the place of `every`, or `none`.
        interval: Option<Expr> = prop("interval", over_params()).optional("`every`"),
        /// Over the parameters of the role. It should not hold where the role lacks the job.
        when: Option<Expr> = prop("when", over_params()).optional("always"),
    }
}

fn interval() -> Kind<Duration, Scope> {
    let is_whole = |every: &Duration| every.as_secs() > 0 && every.subsec_nanos() == 0;
    duration().restricted("a duration of whole seconds, 1 or more", "write, for example, every=\"10m\"", is_whole)
}

/// Checks that a job always has something to do.
fn complete(job: Job, node: &Node<'_>, _: &Scope) -> Option<Job> {
    let has_command = node.children().iter().any(|child| child.name() == "command");
    let has_repeat = node.children().iter().any(|child| child.name() == "repeat" && !child.has_prop("when"));
    if !has_command && !has_repeat {
        let diag = Diag::at(Code::Missing, node.span(), "this job has no `command`").label("nothing to run");
        return node.cx.fail(diag.help("add command \"{{ software }}/bin/…\"; its first word is an absolute path"));
    }
    let attended = job.attended || job.repeat.is_some();
    if attended && job.schedule.is_some() {
        let diag = Diag::at(Code::WrongType, node.span(), "a job with `attended` or `repeat` can't have a schedule");
        return node.cx.fail(diag.label("a person must confirm each run").help("remove its `schedule`"));
    }
    Some(Job { attended, ..job })
}

/// All jobs of a module, by name.
pub(super) fn jobs() -> Part<IndexMap<Name, Job>, Scope> {
    child("job", named("the job's name", "Its name.", Job::parts().and_then(complete)))
        .unique("the job", "keep one of them")
        .many()
        .collect()
}

/// A file of a job, a tool or a client.
#[derive(Debug, Clone)]
pub struct JobFile {
    /// The source of its content.
    pub content: FileContent,
    /// The format that each value in its template is escaped for.
    pub escape: Option<Escape>,
}

/// A file with a plain name. Its template can use an instance's context and these names.
pub(super) fn plain_file(more: &[&'static str]) -> Part<(String, JobFile), Scope> {
    parts! {
        /// Its name.
        name = arg("NAME", plain_name()).called("the name of a file").needed(),
        content = either(
            prop("template", template_file().map(FileContent::TemplateFile)).about("Its template."),
            prop("content", template(more).map(FileContent::Inline)).about("Its text."),
        ),
        /// The format that each value in its template is escaped for.
        escape = escape(),
        => (name, JobFile { content, escape })
    }
}

/// The name of a job's file. It can't be in a subfolder.
fn plain_name() -> Kind<String, Scope> {
    text().and_then(|name, cx, _| {
        let allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
        if (1..=100).contains(&name.len()) && !name.starts_with('.') && name.chars().all(allowed) {
            return Some(name.value);
        }
        let diag = Diag::at(Code::BadName, name.span, format!("`{name}` can't be the name of a job's file"));
        cx.fail(diag.label("expected letters, digits, '.', '_' and '-', and no '.' first"))
    })
}
