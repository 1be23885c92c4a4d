//! Checks that all needed versions are declared, and that they work together.

use super::conflict::{Conflict, FileConflicts};
use super::merge::{PlacedVersion, place_of_version};
use super::platform::Cluster;
use super::role::Role;
use crate::config::module::{CompatRule, Expr, Module, RequirementRow, SourceKind, Template};
use crate::config::read::Cx;
use crate::diag::{Code, Diag, Sources, Span};
use crate::expr::{self, ExprError};
use crate::primitives::{ModuleName, Version};
use indexmap::IndexMap;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Limit of version pairs that one rule is checked for.
const MOST_PAIRS: usize = 1_000;

/// Modules by name.
type VersionModules = IndexMap<ModuleName, Arc<Module>>;

/// Findings that do not make the file invalid.
#[derive(Debug, Default)]
pub(super) struct Checked {
    /// Pairs of versions that our tests prove, but the vendor does not support.
    pub(super) warnings: Vec<Diag>,
    /// Conflicts, for which a plan is refused.
    pub(super) conflicts: Vec<Conflict>,
}

impl Checked {
    pub(super) fn conflict(&mut self, module: &Module, rule: &str, with: &ModuleName, diag: Diag) {
        let between = vec![module.name.value.clone(), with.clone()];
        self.conflicts.push(Conflict { name: module.rule(rule), between, diag });
    }
}

/// The mistake of a module's expression that fails. The label says for which values.
pub(super) fn unevaluable(expression: &Expr, error: &ExprError, label: String) -> Diag {
    let diag = Diag::at(Code::RenderFailed, expression.0.span, format!("this can't be evaluated: {error}"));
    diag.label(label).help("`esplan manual module-expressions` lists the names in templates and expressions")
}

/// The message of a rule that refuses something. If its template fails, the refusal stands with a plain message.
pub(super) fn message_of(says: &Template, context: &serde_json::Value, plain: &str) -> String {
    expr::render(&says.0.value, context)
        .unwrap_or_else(|error| format!("{plain} (the module's own message can't be rendered: {error})"))
}

/// Checks all roles.
pub(super) fn check(cluster: &Cluster, modules: &VersionModules, broken: &[ModuleName], cx: &Cx) -> Checked {
    let mut checked = Checked::default();
    // Many roles share few pairs of versions. Each pair is checked once.
    let mut judged: BTreeSet<(&ModuleName, &str, &ModuleName, &str)> = BTreeSet::new();
    for role in &cluster.roles {
        let Some(module) = modules.get(&role.module.value).filter(|module| !broken.contains(&module.name.value)) else {
            continue;
        };
        let own = place_of_version(cluster, role, &module.name.value);
        for need in module.required_by(Some(role)) {
            let Some(other) = modules.get(&need.module.value) else { continue };
            let other_version = place_of_version(cluster, role, &other.name.value);
            if let (Some(own), Some(other_version)) = (own, other_version)
                && judged.insert((
                    &module.name.value,
                    own.version.as_str(),
                    &other.name.value,
                    other_version.version.as_str(),
                ))
            {
                let own = ModuleVersion { module, placed: own };
                requirement(&need.rows, own, ModuleVersion { module: other, placed: other_version }, &mut checked, cx);
            }
        }
    }
    compat(cluster, modules, broken, &mut checked, cx);
    plugins(cluster, modules, broken, &mut checked, cx);
    checked
}

/// The conflicts, and the places of the versions as lines and columns.
pub(super) fn declared(cluster: &Cluster, conflicts: Vec<Conflict>, sources: &Sources) -> FileConflicts {
    let shown = |conflict: Conflict| Conflict { diag: conflict.diag.with_sources(sources), ..conflict };
    let place = |role: &Role| {
        let span = place_of_version(cluster, role, &role.module.value)?.span;
        Some((role.id.clone(), sources.place(span)?))
    };
    let places = cluster.roles.iter().filter_map(place).collect();
    FileConflicts { conflicts: conflicts.into_iter().map(shown).collect(), places }
}

/// Whether the file must declare a version of a module's software: not if the host must already have it.
pub(super) fn needs_version(module: &Module) -> bool {
    let fetched = |kind: &SourceKind| !matches!(kind, SourceKind::System { .. });
    module.artifact.as_ref().is_some_and(|artifact| artifact.sources.iter().any(|source| fetched(&source.kind)))
}

/// Reports modules in use that have no version and need one, each once.
pub(super) fn missing(cluster: &Cluster, modules: &VersionModules, broken: &[ModuleName], cx: &Cx) {
    let mut seen: Vec<&ModuleName> = Vec::new();
    for role in cluster.roles.iter().chain(&cluster.external) {
        let Some(module) = modules.get(&role.module.value).filter(|module| !broken.contains(&module.name.value)) else {
            continue;
        };
        // What runs a service that es_cluster does not manage is not its concern.
        let required = module.required_by(Some(role)).filter(|_| role.external.is_empty());
        let required = required.filter_map(|need| modules.get(&need.module.value));
        for used in std::iter::once(module).chain(required) {
            let name = &used.name.value;
            if !needs_version(used) || seen.contains(&name) || place_of_version(cluster, role, name).is_some() {
                continue;
            }
            seen.push(name);
            let own = role.module.value == *name;
            let label = if own { "not in `versions`".to_owned() } else { format!("`{}` needs it", role.module.value) };
            let diag = Diag::at(Code::Missing, role.module.span, format!("`{name}` has no version"));
            let help = match fitting(cluster, role, module, name, cx) {
                Some(versions) => format!("add {versions} to the role: version {name}=\"…\""),
                None => format!("add a line to `versions`: {name} \"{}\"", suggested_version(cluster, role, used)),
            };
            cx.report(diag.label(label).help(help));
        }
    }
}

/// The newest tested one. An external service needs the version that it runs, which only the operator knows.
fn suggested_version<'a>(cluster: &Cluster, role: &Role, module: &'a Module) -> &'a str {
    let is_external = cluster.external.iter().any(|external| external.id == role.id);
    module.release.tested.first().filter(|_| !is_external).map_or("…", Version::as_str)
}

/// The versions of a required module that a role works with, in words.
fn fitting(cluster: &Cluster, role: &Role, module: &Module, required: &ModuleName, cx: &Cx) -> Option<String> {
    let version = place_of_version(cluster, role, &module.name.value)?.version;
    let need = module.required_by(Some(role)).find(|need| need.module.value == *required)?;
    let row = applying_row(&need.rows, version).unwrap_or_else(|(when, error)| {
        cx.fail(unevaluable(when, &error, format!("for `{}` {version}", module.name)))
    })?;
    Some(prefixes(&row.supported.iter().chain(&row.proven).cloned().collect::<Vec<_>>()))
}

/// The first row that applies to a version of the module.
fn applying_row<'r>(
    rows: &'r [RequirementRow],
    version: &Version,
) -> Result<Option<&'r RequirementRow>, (&'r Expr, ExprError)> {
    let context = json!({ "version": version.as_str() });
    for row in rows {
        match row.when.as_ref().map(|when| (when, expr::eval_bool(&when.0.value, &context))) {
            None | Some((_, Ok(true))) => return Ok(Some(row)),
            Some((_, Ok(false))) => {}
            Some((when, Err(error))) => return Err((when, error)),
        }
    }
    Ok(None)
}

/// Whether a version of the module works with a version of the required one.
pub(super) fn accepts(rows: &[RequirementRow], version: &Version, other: &Version) -> bool {
    let is_listed =
        |row: &RequirementRow| row.supported.iter().chain(&row.proven).any(|prefix| other.starts_with(prefix));
    rows.is_empty() || matches!(applying_row(rows, version), Ok(Some(row)) if is_listed(row))
}

/// A module, and the version of it that a role uses.
#[derive(Clone, Copy)]
struct ModuleVersion<'a> {
    module: &'a Module,
    placed: PlacedVersion<'a>,
}

/// Checks the other version with the first row that applies to our version. A proven pair is a warning.
fn requirement(
    rows: &[RequirementRow],
    own: ModuleVersion<'_>,
    other: ModuleVersion<'_>,
    checked: &mut Checked,
    cx: &Cx,
) {
    let ModuleVersion { module, placed: PlacedVersion { version, span: version_span } } = own;
    let ModuleVersion { module: with, placed: PlacedVersion { version: other_version, span: other_span } } = other;
    let row = match applying_row(rows, version) {
        Ok(row) => row,
        Err((when, error)) => {
            cx.report(unevaluable(when, &error, format!("for `{}` {version}", module.name)));
            return;
        }
    };
    let pair = format!("`{}` {version} with `{}` {other_version}", module.name.value, with.name.value);
    let matches = |list: &[Version]| list.iter().any(|prefix| other_version.starts_with(prefix));
    let place = |text: &str, span: Span| Diag::at(Code::Incompatible, span, text.to_owned());
    let found = match row {
        None if rows.is_empty() => return,
        Some(row) if matches(&row.supported) => return,
        Some(row) if matches(&row.proven) => {
            let message = format!("{pair} is proven by our tests, but not supported by the vendor");
            let warning = Diag::at(Code::Incompatible, other_span, message)
                .label("not supported by the vendor")
                .help(format!("the vendor supports {}", prefixes(&row.supported)))
                .also(place("the module's table of versions", row.span).label("this row"));
            if !checked.warnings.iter().any(|old| old.message == warning.message) {
                checked.warnings.push(warning);
            }
            return;
        }
        Some(row) => {
            let both: Vec<Version> = row.supported.iter().chain(&row.proven).cloned().collect();
            Diag::at(Code::Incompatible, other_span, format!("{pair} does not work"))
                .label(format!("not a version for `{}` {version}", module.name.value))
                .help(format!(
                    "declare `{0}` {1}; a role can have its own: version {0}=\"…\"",
                    with.name.value,
                    prefixes(&both)
                ))
                .also(place("the other version", version_span).label(format!("`{}` {version}", module.name.value)))
                .also(place("the module's table of versions", row.span).label("this row"))
        }
        None => Diag::at(Code::Incompatible, version_span, format!("nothing is known about {pair}"))
            .label("no row of the module's table applies")
            .also(place("the other version", other_span).label(format!("`{}` {other_version}", with.name.value)))
            .help(format!(
                "add a row to `requires \"{}\"` in the module, or declare a version that has one",
                with.name.value
            )),
    };
    checked.conflict(module, with.name.as_str(), &with.name.value, found);
}

/// Beginnings of versions in words: `8.x or 11.x`, or `7 to 29` for a long row of major versions.
fn prefixes(versions: &[Version]) -> String {
    let majors: Vec<u32> = versions.iter().filter_map(|version| version.as_str().parse().ok()).collect();
    let is_row = majors.len() == versions.len() && majors.is_sorted_by(|one, next| one + 1 == *next);
    if let [first, _, _, .., last] = majors.as_slice()
        && is_row
    {
        return format!("{first} to {last}");
    }
    let shown = |version: &Version| match version.as_str().matches('.').count() {
        0 | 1 => format!("{version}.x"),
        _ => version.to_string(),
    };
    let names: Vec<String> = versions.iter().map(shown).collect();
    match names.split_last() {
        None => "none".to_owned(),
        Some((only, [])) => only.clone(),
        Some((last, more)) => format!("{} or {last}", more.join(", ")),
    }
}

/// The versions of a module that roles use, each with its first place.
fn used<'a>(cluster: &'a Cluster, module: &ModuleName) -> BTreeMap<&'a str, PlacedVersion<'a>> {
    let mut used = BTreeMap::new();
    let roles = cluster.roles.iter().chain(&cluster.external);
    for role in roles.filter(|role| role.module.value == *module) {
        if let Some(placed) = place_of_version(cluster, role, module) {
            used.entry(placed.version.as_str()).or_insert(placed);
        }
    }
    used
}

/// Checks the `compat` rules of all modules for every pair of versions in use.
fn compat(cluster: &Cluster, modules: &VersionModules, broken: &[ModuleName], checked: &mut Checked, cx: &Cx) {
    for module in modules.values().filter(|module| !broken.contains(&module.name.value)) {
        for rule in &module.compat {
            let others = used(cluster, &rule.with.value);
            let own = used(cluster, &module.name.value);
            let pairs = own.values().flat_map(|own| others.values().map(move |other| (*own, *other)));
            for (own, other) in pairs.take(MOST_PAIRS) {
                judge(rule, module, own, other, checked, cx);
            }
        }
    }
}

/// One rule for one pair of versions.
fn judge(
    rule: &CompatRule,
    module: &Module,
    own: PlacedVersion<'_>,
    other: PlacedVersion<'_>,
    checked: &mut Checked,
    cx: &Cx,
) {
    let PlacedVersion { version, span } = own;
    let PlacedVersion { version: other_version, span: other_span } = other;
    let (name, with) = (&module.name.value, &rule.with.value);
    let context = json!({ "version": version.as_str(), "other": other_version.as_str() });
    let message = match expr::eval_bool(&rule.must.0.value, &context) {
        Ok(true) => return,
        Ok(false) => {
            message_of(&rule.says, &context, &format!("`{name}` {version} does not work with `{with}` {other_version}"))
        }
        Err(error) => {
            let label = format!("for `{name}` {version} with `{with}` {other_version}");
            return cx.report(unevaluable(&rule.must, &error, label));
        }
    };
    let rule_place = Diag::at(Code::Incompatible, rule.must.0.span, format!("the rule `{}` of the module", rule.name));
    let other_place = Diag::at(Code::Incompatible, other_span, "the other version");
    let diag = Diag::at(Code::Incompatible, span, message)
        .label(format!("`{name}` {version}"))
        .help(format!("declare versions of `{name}` and `{with}` that work together"))
        .also(other_place.label(format!("`{with}` {other_version}")))
        .also(rule_place.label("this rule"));
    checked.conflict(module, rule.name.as_str(), with, diag);
}

/// Reports plugins that the module does not support, or not in this version.
fn plugins(cluster: &Cluster, modules: &VersionModules, broken: &[ModuleName], checked: &mut Checked, cx: &Cx) {
    for (name, spec) in &cluster.versions {
        let Some(module) = modules.get(name).filter(|_| !broken.contains(name)) else { continue };
        let roles = cluster.roles.iter().filter(|role| role.module.value == *name);
        let mut used: Vec<&Version> = roles.filter_map(|role| role.versions.get(name)).map(|own| &own.value).collect();
        used.push(&spec.version.value);
        for (plugin, version) in &spec.plugins {
            let Some(plugins) = &module.plugins else {
                let diag = Diag::at(Code::UnknownName, version.span, format!("`{name}` takes no plugins"));
                cx.report(diag.label("not expected here").help("the module has no `plugins`: remove this line"));
                continue;
            };
            let Some(accepts) = &plugins.accepts else { continue };
            for own in &used {
                let about = json!({ "name": plugin, "version": version.value.as_str() });
                let context = json!({ "version": own.as_str(), "plugin": about });
                let is_accepted = expr::eval_bool(&accepts.0.value, &context).inspect_err(|error| {
                    cx.report(unevaluable(accepts, error, format!("for the plugin `{plugin}` of `{name}` {own}")));
                });
                if is_accepted != Ok(false) {
                    continue;
                }
                let message = format!("the plugin `{plugin}` {} is not for `{name}` {own}", version.value);
                let rule = Diag::at(Code::Incompatible, accepts.0.span, "the rule of the module");
                let diag = Diag::at(Code::Incompatible, version.span, message).label(format!("not for `{name}` {own}"));
                let help = format!("declare the plugin version built for `{name}` {own}");
                checked.conflict(module, "plugins", name, diag.help(help).also(rule.label("this rule")));
            }
        }
    }
}
