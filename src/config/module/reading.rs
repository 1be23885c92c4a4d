//! Reads `modules/NAME.kdl` into a [`Module`], and reports every mistake that shows without `cluster.kdl`.

use super::artifact::add_part_names;
use super::definition::{Module, own_name};
use super::exports::add_used_names;
use super::metrics::add_metrics_names;
use super::needs::add_login_names;
use super::params::params_section;
use super::probe_words::ProbeOn;
use super::read_lets::named_expression;
use super::requires::requirement;
use super::resource_settings::add_settings_of_resources;
use super::scope::Scope;
use super::template_files::checked_templates;
use super::texts::Template;
use super::tls::add_tls_name;
use super::visibility::Visibility;
use crate::config::read::{Child, Cx, Node, Spec, Times, child};
use crate::diag::{Code, Diag, SourceId, Spanned};
use crate::primitives::ModuleName;
use indexmap::IndexMap;
use std::sync::LazyLock;

static MODULE: LazyLock<Child<Module, Scope>> = LazyLock::new(|| {
    child("module", Module::parts()).times(Times::Needed).about("The module. The whole file is this one node.")
});

/// The table of a module's file.
pub(crate) static MODULE_FILE: LazyLock<Spec> = LazyLock::new(|| Spec {
    about: "Everything that es_cluster knows about one piece of software.",
    block: vec![MODULE.spec().clone()],
    ..Spec::default()
});

/// The input for decoding a module, in addition to the nodes of its file.
#[derive(Debug)]
pub(super) struct ModuleSource<'a> {
    /// The module's name, which is the file's.
    pub(super) name: &'a str,
    /// The files in `modules/NAME/`, as templates with their places.
    pub(super) templates: IndexMap<String, Template>,
    /// The names of the templates in the folders of fragments, each with its fragment.
    pub(super) template_owners: Vec<(String, SourceId)>,
    /// All modules that exist.
    pub(super) modules: &'a [&'a str],
    /// The nodes of the fragments that the module includes.
    pub(super) fragments: Vec<Node<'a>>,
    /// The paths of its own file and of these fragments, below the modules' folder.
    pub(super) paths: IndexMap<SourceId, String>,
}

/// Reads the one `module` node of a file.
pub(super) fn read_module<'a>(top: &Node<'a>, source: ModuleSource<'a>) -> Option<Module> {
    let (cx, file) = (top.cx, source.name);
    top.check_children(&MODULE_FILE, "in a module's file");
    let Some(node) = MODULE.single(top) else {
        let help = format!("the whole file is one node: module \"{file}\" {{ … }}");
        return cx.fail(Diag::nowhere(Code::Missing, format!("`{file}.kdl` declares no module")).help(help));
    };
    let name = own_name().read(&node.clone(), &())?;
    if name.as_str() != file {
        let message = format!("the module in `{file}.kdl` has the name `{name}`");
        let diag = Diag::at(Code::BadName, name.span, message).label(format!("expected \"{file}\""));
        cx.report(diag.help(format!("write \"{file}\", or rename the file and its folder")));
    }
    let name = Spanned::new(ModuleName::new(file).ok()?, name.span);
    let earlier_mistakes = cx.count();
    let node = node.joined(source.fragments, MODULE.spec());
    let mut scope = scope_of(&node, &name, source.modules, &source.templates);
    for (template, fragment) in &source.template_owners {
        scope.claim_template(template, *fragment);
    }
    let visibility = Visibility::read(&node, &source.paths);
    scope.add_lets(named_expression().many().read(&node, &()).unwrap_or_default(), visibility);
    let mut module = MODULE.read(&node, &scope)?;
    module.templates = checked_templates(&module, &source.templates, &scope);
    if let Some(drain) = &mut module.drain {
        drain.older.move_into(&mut module.members);
    }
    add_settings_of_resources(&mut module);
    complete_order(&mut module);
    check_leader(&module, cx);
    check_bundled(&module, cx);
    if cx.count() == earlier_mistakes {
        scope.check_lets();
    }
    Some(module)
}

/// Reads the nodes that declare variables, because all other nodes may use them.
fn scope_of(
    module: &Node<'_>,
    name: &Spanned<ModuleName>,
    modules: &[&str],
    templates: &IndexMap<String, Template>,
) -> Scope {
    let earlier_mistakes = module.cx.count();
    let params = params_section().read(module, &()).unwrap_or_default();
    let has_all_params = module.cx.count() == earlier_mistakes && !module.misspells("params", MODULE.spec());
    let required: Vec<&str> = requirement().nodes(module).iter().filter_map(Node::first_text).collect();
    let mut scope = Scope::new(module.cx, name, params, &required, modules, templates);
    scope.loose = !has_all_params || required.iter().any(|name| !modules.contains(name));
    add_part_names(module, &mut scope);
    add_tls_name(module, &mut scope);
    add_metrics_names(module, &mut scope);
    add_used_names(module, &mut scope);
    add_login_names(module, &mut scope);
    scope
}

/// Completes `after` with the services that the module uses, and with those of `changes-after`.
fn complete_order(module: &mut Module) {
    for provider in module.uses.iter().flat_map(|used| &used.modules) {
        if !module.after.contains(provider) && *provider != module.name {
            module.after.push(provider.clone());
        }
    }
    module.changes_after.retain(|other| !module.after.contains(other));
    module.after.extend(module.changes_after.iter().cloned());
}

/// Reports a `bundled` that is no `part`: the lock would not record whether the software has it.
fn check_bundled(module: &Module, cx: &Cx) {
    let parts = || module.artifact.iter().flat_map(|artifact| &artifact.parts);
    let bundled = module.requires.iter().filter_map(|need| need.bundled.as_ref());
    for path in bundled.filter(|path| parts().all(|part| part.path != path.value)) {
        let diag = Diag::at(Code::Unresolved, path.span, format!("the software has no part `{path}`"));
        cx.report(diag.label("not in `artifact`").help(format!("add a line to `artifact`: part \"{path}\"")));
    }
}

/// Reports `on="leader"` without `rolling { last }`, which finds the leader.
fn check_leader(module: &Module, cx: &Cx) {
    let gates = [&module.ready, &module.healthy, &module.converged].into_iter().flatten();
    let before_phases = module.phases.iter().flat_map(|phases| &phases.list).flat_map(|phase| &phase.before);
    let before_drain = module.drain.iter().flat_map(|drain| &drain.rules);
    let mut probes = gates
        .flat_map(|gate| &gate.probes)
        .chain(module.safe_to_stop.iter().chain(before_phases).chain(before_drain).map(|rule| &rule.probe))
        .chain(module.settings.values().flat_map(|setting| [&setting.read.probe, &setting.write]))
        .chain(module.drain.iter().flat_map(|drain| drain.stuck.iter().chain([&drain.left.probe])))
        .chain(module.status_values.iter().map(|value| &value.read.probe))
        .chain(module.preview.iter().map(|preview| &preview.read.probe))
        .chain(module.status.iter().map(|line| &line.probe));
    if let Some(probe) = probes.find(|probe| probe.on == ProbeOn::Leader).filter(|_| module.rolling.last.is_empty()) {
        let span = probe.until.as_ref().map_or(module.name.span, |until| until.0.span);
        let diag = Diag::at(Code::Missing, span, "on=\"leader\" needs `rolling { last { … } }`")
            .label("this probe is sent to the leader")
            .help("add a probe that finds the leader: rolling { last { http … until=\"…\"; } }");
        cx.report(diag);
    }
}
