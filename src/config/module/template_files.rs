//! The template files of a module. After reading, each is one text without `let` and `include`.

use super::definition::Module;
use super::files::FileContent;
use super::lets::placeless;
use super::names;
use super::scope::Scope;
use super::texts::Template;
use crate::diag::{Code, Diag, Span, Spanned};
use crate::expr;
use indexmap::IndexMap;
use std::collections::BTreeMap;

/// Checks the template files that the module uses, and replaces the names of expressions in them.
pub(super) fn checked_templates(
    module: &Module,
    templates: &IndexMap<String, Template>,
    scope: &Scope,
) -> IndexMap<String, Template> {
    let tools = module.tools.values().chain(module.try_source.iter().map(|section| &section.run));
    let of_tools = tools.flat_map(|tool| tool.files.values());
    let of_collector = module.collects_metrics.iter().flat_map(|collector| collector.files.values());
    let plain = module.jobs.values().flat_map(|job| job.files.values()).chain(of_tools).chain(of_collector);
    let contents = module.files.iter().map(|file| &file.content).chain(plain.map(|file| &file.content));
    let more = if module.scheduled_jobs().is_some() { names::SCHEDULED } else { &[] };
    let of_clients = module.client.files.values().map(|file| (&file.content, names::CLIENT));
    let used: BTreeMap<&String, &[&str]> = of_clients
        .chain(contents.map(|content| (content, more)))
        .filter_map(
            |(content, more)| if let FileContent::TemplateFile(name) = content { Some((name, more)) } else { None },
        )
        .collect();
    let mut checked = templates.clone();
    for (name, more) in used {
        if let Some(Template(written)) = templates.get(name) {
            let Template(own) = scope.template_file(name, written.clone(), more);
            let included = |file: &str| included(name, file, templates, more, scope);
            let whole = expr::with_included(&own.value, included);
            checked[name] = Template(if whole == own.value { own } else { placeless(whole, written, true) });
        }
    }
    checked
}

/// The checked text of a file that the template `by` includes. Empty after a mistake.
fn included(by: &str, file: &str, templates: &IndexMap<String, Template>, more: &[&str], scope: &Scope) -> String {
    let name = Spanned::new(file.to_owned(), place_of(file, &templates[by].0, scope));
    scope.share_owner(by, file);
    if !scope.has_file(&name) {
        return String::new();
    }
    let written = &templates[file].0;
    // The `let` would become a variable, and overwrite one of the including file.
    if let Some(hidden) = scope.hidden_let(file, written) {
        let message =
            format!("`{file}` is included, so it can't have a variable with the name of the `let` `{hidden}`");
        scope.cx.report(
            Diag::at(Code::BadTemplate, place_of(&hidden, written, scope), message).help("rename the variable"),
        );
    }
    let Template(checked) = scope.template_file(file, written.clone(), more);
    expr::with_included(&checked.value, |further| {
        let message = format!("`{file}` is included, so it can't include `{further}`");
        let diag = Diag::at(Code::BadTemplate, place_of(further, written, scope), message);
        scope.cx.report(diag.help(format!("include both files in `{by}`")));
        String::new()
    })
}

fn place_of(file: &str, text: &Spanned<String>, scope: &Scope) -> Span {
    text.value.find(file).map_or(text.span, |start| scope.cx.place_in(text, &(start..start + file.len())))
}
