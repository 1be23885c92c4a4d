//! Checks the syntax and the names of a module's templates and expressions.

use super::super::reader::{Cx, Node};
use super::super::report::suggest;
use super::lets::{Lets, TextNames, placeless};
use super::names::{self, snake};
use super::{export_names, filters};
use crate::diag::{Code, Diag, Span, Spanned};
use crate::expr;
use crate::model::{Expr, FileContent, Module, ModuleName, Name, Param, Probe, ProbeOn, Template};
use indexmap::IndexMap;
use std::collections::BTreeSet;

/// The names that a module's templates may use.
#[derive(Debug)]
pub(super) struct TemplateScope<'a> {
    pub(super) cx: &'a Cx,
    instance: BTreeSet<String>,
    /// A mistake elsewhere may hide names, so unknown names are not reported.
    loose: bool,
    files: BTreeSet<String>,
    ports: BTreeSet<String>,
    port_params: Vec<String>,
    file_params: Vec<String>,
    pub(super) lets: Lets,
    /// The names that `uses` gives to other services.
    pub(super) used_services: Vec<String>,
}

impl<'a> TemplateScope<'a> {
    pub(super) fn new(
        cx: &'a Cx,
        module: &Spanned<ModuleName>,
        params: &IndexMap<Name, Param>,
        params_whole: bool,
        requires: &[Node<'_>],
        modules: &[&str],
        files: &IndexMap<String, Template>,
    ) -> Self {
        let mut instance: BTreeSet<String> = names::INSTANCE.iter().map(|name| (*name).to_owned()).collect();
        instance.extend(params.keys().map(|name| snake(name.as_str())));
        // `peek_arg` does not mark arguments as read: `requires` is decoded later, and then reports its own mistakes.
        instance.extend(requires.iter().filter_map(Node::peek_arg).map(snake));
        let loose = !params_whole || requires.iter().filter_map(Node::peek_arg).any(|name| !modules.contains(&name));
        let is_port = |param: &Param| param.kind == crate::model::ParamType::Port;
        let port_params: Vec<String> =
            params.iter().filter(|(_, param)| is_port(param)).map(|(name, _)| name.as_str().to_owned()).collect();
        Self {
            cx,
            lets: Lets::of(module, &instance),
            instance,
            loose,
            files: files.keys().cloned().collect(),
            file_params: params
                .iter()
                .filter(|(_, param)| param.kind == crate::model::ParamType::Files)
                .map(|(name, _)| name.as_str().to_owned())
                .collect(),
            ports: params.keys().map(|name| name.as_str().to_owned()).collect(),
            port_params,
            used_services: Vec::new(),
        }
    }

    /// Adds a name that all texts about an instance can use.
    pub(super) fn add_name(&mut self, name: String) {
        self.instance.insert(name);
    }

    /// Whether the module has a parameter of type port, or a mistake may hide one.
    pub(super) const fn has_port(&self) -> bool {
        self.loose || !self.port_params.is_empty()
    }

    /// Whether all texts about an instance can use this name.
    pub(super) fn is_of_instance(&self, name: &str) -> bool {
        self.instance.contains(name)
    }

    /// Whether a mistake may hide names, so that unknown names are not reported.
    pub(super) const fn is_loose(&self) -> bool {
        self.loose
    }

    /// Whether a parameter, a required module or a variable has this name.
    pub(super) fn is_taken(&self, name: &str) -> bool {
        let is_variable = names::ALL.iter().any(|names| names.contains(&name));
        self.instance.contains(name) || is_variable && !names::NOT_RESERVED.contains(&name)
    }

    /// A template that can use an instance's context and more names.
    pub(super) fn template(&self, text: Spanned<String>, more: &[&str]) -> Template {
        Template(self.made(text, &self.known(more), self.loose, true))
    }

    /// An expression that can use an instance's context and more names.
    pub(super) fn expr(&self, text: Spanned<String>, more: &[&str]) -> Expr {
        Expr(self.made(text, &self.known(more), self.loose, false))
    }

    /// A template that can only use these names, without an instance's context.
    pub(super) fn only_template(&self, text: Spanned<String>, only: &[&str]) -> Template {
        Template(self.made(text, only, false, true))
    }

    /// An expression that can only use these names.
    pub(super) fn only_expr(&self, text: Spanned<String>, only: &[&str]) -> Expr {
        Expr(self.made(text, only, false, false))
    }

    fn known<'k>(&'k self, more: &[&'k str]) -> Vec<&'k str> {
        let more = more.iter().copied().filter(|name| !self.lets.has(name));
        self.instance.iter().map(String::as_str).chain(more).collect()
    }

    /// The names that an expression uses; `None` if it can't be compiled.
    pub(super) fn names_of(&self, text: &Spanned<String>, more: &[&str]) -> Option<BTreeSet<String>> {
        self.check(text, &self.known(more), self.loose, false)
    }

    /// Checks a text, and replaces the names of expressions in it. An expression becomes one line.
    fn made(&self, text: Spanned<String>, known: &[&str], loose: bool, template: bool) -> Spanned<String> {
        let Some(used) = self.check(&text, known, loose, template) else { return text };
        let made = self.lets.put_into(text, TextNames { used: &used, known, loose }, template, self.cx);
        if template || !made.value.contains('\n') {
            return made;
        }
        placeless(expr::on_one_line(&made.value), &made, false)
    }

    /// Reports syntax errors and unknown names. With `loose` there may be more names than `known`. Returns the names
    /// that the text uses.
    fn check(&self, text: &Spanned<String>, known: &[&str], loose: bool, template: bool) -> Option<BTreeSet<String>> {
        let names = if template { expr::template_names } else { expr::expression_names };
        let used = match names(&text.value) {
            Ok(used) => used,
            Err(error) => {
                let span = error.range.clone().map_or(text.span, |range| self.cx.place_in(text, &range));
                let what = if template { "this template" } else { "this expression" };
                let diag = Diag::at(Code::BadTemplate, span, format!("{what} has a syntax error"));
                let help =
                    "the syntax is that of minijinja (Jinja2); `esplan manual modules` lists names, functions, filters";
                self.cx.report(diag.label(error.message).help(help));
                return None;
            }
        };
        for name in used.iter().filter(|name| !known.contains(&name.as_str()) && !self.lets.has(name)) {
            let span = self.cx.word_in(text, name);
            let diag = |what: String| Diag::at(Code::BadTemplate, span, what);
            let rest = text.value.get(text.value.find(name.as_str()).unwrap_or_default() + name.len()..);
            if rest.is_some_and(|rest| rest.trim_start().starts_with('(')) {
                let diag = diag(format!("there is no function `{name}`"));
                self.cx.report(suggest(diag, name, filters::FUNCTIONS, "unknown name"));
            } else if !loose {
                let known: Vec<&str> = known.iter().copied().chain(self.lets.names()).collect();
                self.cx.report(suggest(diag(format!("`{name}` is not defined here")), name, &known, "unknown name"));
            }
        }
        export_names::check(text, template, &self.used_services, self.cx);
        for unknown in filters::unknown(&text.value, template) {
            let span = self.cx.place_in(text, &(unknown.at..unknown.at + unknown.name.len()));
            let message = format!("there is no {} `{}`", unknown.what, unknown.name);
            let diag = Diag::at(Code::BadTemplate, span, message);
            let known = if unknown.what == "filter" { filters::FILTERS } else { filters::TESTS };
            self.cx.report(suggest(diag, &unknown.name, known, "unknown name"));
        }
        Some(used)
    }

    /// Whether the module's folder has a file. Reports a missing one.
    pub(super) fn has_file(&self, name: &Spanned<String>) -> bool {
        if self.files.contains(&name.value) {
            return true;
        }
        let known: Vec<&str> = self.files.iter().map(String::as_str).collect();
        let message = format!("there is no template `{}` in the module's folder", name.value);
        self.cx.report(suggest(Diag::at(Code::Unresolved, name.span, message), &name.value, &known, "no such file"));
        false
    }

    /// Whether a parameter of type `files` has this name. Reports a missing one.
    pub(super) fn has_files(&self, name: &Spanned<Name>) -> bool {
        let known: Vec<&str> = self.file_params.iter().map(String::as_str).collect();
        if self.loose || known.contains(&name.as_str()) {
            return true;
        }
        let message = format!("there is no parameter `{}` of type files", name.value);
        let diag = Diag::at(Code::Unresolved, name.span, message);
        self.cx.report(suggest(diag, name.as_str(), &known, "expected a parameter of type files"));
        false
    }

    /// Checks that `port=` names a port parameter, or that there is one when it names none.
    pub(super) fn check_port(&self, port: Option<&Spanned<String>>, probe: Span) {
        match port {
            _ if self.loose => {}
            Some(port) if !self.port_params.contains(&port.value) => {
                let known: Vec<&str> = self.port_params.iter().map(String::as_str).collect();
                let message = if self.ports.contains(&port.value) {
                    format!("the parameter `{}` is not a port", port.value)
                } else {
                    format!("there is no parameter `{}`", port.value)
                };
                let diag = Diag::at(Code::Unresolved, port.span, message);
                self.cx.report(suggest(diag, &port.value, &known, "expected a parameter of type port"));
            }
            None if self.port_params.is_empty() => {
                let diag = Diag::at(Code::Missing, probe, "this probe needs a port, and the module has none")
                    .label("no parameter has the type port")
                    .help("declare one in `params`: port type=\"port\" default=…");
                self.cx.report(diag);
            }
            _ => {}
        }
    }

    /// Checks the template files that the module uses, and replaces the names of expressions in them.
    pub(super) fn template_files(
        &self,
        module: &Module,
        mut templates: IndexMap<String, Template>,
    ) -> IndexMap<String, Template> {
        let files = module.files.iter().map(|file| &file.content);
        let used: BTreeSet<&str> = files
            .chain(module.jobs.values().flat_map(|job| job.files.values()))
            .filter_map(
                |content| if let FileContent::TemplateFile(name) = content { Some(name.as_str()) } else { None },
            )
            .collect();
        let more = if module.scheduled_jobs().is_some() { names::SCHEDULED } else { &[] };
        for name in used {
            if let Some(template) = templates.get_mut(name) {
                *template = self.template(template.0.clone(), more);
            }
        }
        templates
    }

    /// Reports `on="leader"` without `rolling { last }`, which finds the leader.
    pub(super) fn check_leader(&self, module: &Module) {
        let gates = [&module.ready, &module.healthy, &module.converged].into_iter().flatten();
        let probes = gates
            .flat_map(|gate| &gate.probes)
            .chain(module.safe_to_stop.iter().map(|rule| &rule.probe))
            .chain(module.settings.values().flat_map(|setting| [&setting.read.probe, &setting.write]))
            .chain(
                module
                    .phases
                    .iter()
                    .flat_map(|phases| &phases.list)
                    .flat_map(|phase| &phase.before)
                    .map(|rule| &rule.probe),
            )
            .chain(module.drain.iter().flat_map(|drain| drain.rules.iter().map(|rule| &rule.probe)))
            .chain(module.drain.iter().flat_map(|drain| drain.stuck.iter().chain([&drain.left.probe])))
            .chain(module.status.iter().map(|line| &line.probe));
        let mut asking = probes.filter(|probe: &&Probe| probe.on == ProbeOn::Leader);
        if let (true, Some(probe)) = (module.rolling.last.is_empty(), asking.next()) {
            let span = probe.until.as_ref().map_or(module.name.span, |until| until.0.span);
            let diag = Diag::at(Code::Missing, span, "on=\"leader\" needs `rolling { last { … } }`")
                .label("this probe is sent to the leader")
                .help("add a probe that finds the leader: rolling { last { http … until=\"…\"; } }");
            self.cx.report(diag);
        }
    }
}

/// The files of a module's folder as templates.
pub(in super::super) fn templates(texts: Vec<(String, Spanned<String>)>) -> IndexMap<String, Template> {
    texts.into_iter().map(|(name, text)| (name, Template(text))).collect()
}
