//! The files that `esplan metrics` writes.

use super::declaration::Declaration;
use super::jobs;
use super::metrics::collecting_role;
use super::render::Renderer;
use crate::config::{params_of, template_params};
use crate::diag::Diagnostics;
use crate::expr::Context;
use serde_json::json;
use std::collections::BTreeMap;

/// The texts by name; none if no role collects metrics. An external role has no instance, so they see none.
pub(super) fn all(
    declaration: Declaration<'_>,
    monitored: Option<&Context>,
    mistakes: &mut Diagnostics,
) -> BTreeMap<String, String> {
    let mut files = BTreeMap::new();
    let Some(((role, module), monitored)) = collecting_role(declaration).zip(monitored) else { return files };
    let params = Context::new(&template_params(&params_of(role, None, module)).into());
    let context = params.with(&json!({ "cluster": { "name": declaration.cluster.name.as_str() } })).and(monitored);
    let mut renderer = Renderer::new(&context, None, role.id.to_string(), mistakes);
    for (name, spec) in module.collects_metrics.iter().flat_map(|collector| &collector.files) {
        let file = jobs::file(module, role.span, name, spec, &mut renderer);
        files.extend(file.map(|file| (name.clone(), file.content.to_string())));
    }
    files
}
