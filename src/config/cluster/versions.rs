//! `versions`: the version of each module's software.

use crate::config::read::report::{duplicate, no_module};
use crate::config::read::{Cx, Part, any_child, arg, child, name, node, node_name, of, parts, prop, span, version};
use crate::diag::{Span, Spanned};
use crate::primitives::{ModuleName, Version};
use indexmap::IndexMap;

node! {
    /// A version with the plugins that go with it.
    #[derive(Debug, Clone)]
    pub struct VersionSpec in () {
        /// 1 to 4 numbers separated by dots, and an optional suffix.
        version: Spanned<Version> = arg("VERSION", version().spanned()).needed(),
        /// The module whose place this one takes. Its roles keep the names, ids and data that the other's had.
        continues: Option<Spanned<ModuleName>> = prop("continues", of().spanned()).optional("none"),
        /// A plugin, installed into the software.
        plugins: IndexMap<String, Spanned<Version>> = child("plugin", parts! {
            /// Its name in the sources of the module.
            name = arg("NAME", name().map(String::from)).called("the plugin's name").needed(),
            /// Its version.
            version = arg("VERSION", version().spanned()).called("the plugin's version").needed(),
            => (name, version)
        }).unique("the plugin", "keep one of them").many().collect(),
    }
}

node! {
    /// A line of `versions`.
    pub(super) struct VersionLine in () {
        module: Spanned<String> = node_name(),
        /// `None` after a mistake.
        spec: Option<VersionSpec> = VersionSpec::parts().or_none(),
        span: Span = span(),
    }
}

/// The nodes `versions`.
pub(super) fn versions_section() -> Part<Vec<VersionLine>, ()> {
    let lines = any_child("MODULE", VersionLine::parts()).many().about("One module.");
    let about = "The version of each module's software, for roles without a version of their own.";
    child("versions", lines).many().flatten().about(about)
}

/// The versions by module. Each must be one of `modules`. The flag is true if every line was understood.
pub(super) fn by_module(
    lines: Vec<VersionLine>,
    modules: &[&str],
    cx: &Cx,
) -> (IndexMap<ModuleName, VersionSpec>, bool) {
    let mut versions = IndexMap::new();
    let mut places: IndexMap<String, Span> = IndexMap::new();
    for VersionLine { module, spec, span } in lines {
        if let Some(first) = places.get(&module.value) {
            cx.report(duplicate(&format!("the version of `{module}`"), span, *first, "keep one of them"));
            continue;
        }
        if modules.contains(&module.as_str()) {
            versions.extend(ModuleName::new(&module).ok().zip(spec));
        } else if !modules.is_empty() {
            cx.report(no_module(&module, module.span, modules));
        }
        places.insert(module.value, span);
    }
    let is_whole = versions.len() == places.len();
    (versions, is_whole)
}
