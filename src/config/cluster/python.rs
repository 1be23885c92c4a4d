//! `python` of `cluster`: one interpreter for all modules.

use crate::config::module::library::Library;
use crate::config::module::{Param, ParamType, USUAL_PYTHON};
use crate::primitives::Value;
use std::sync::Arc;

/// Makes an interpreter the default of all parameters that have the usual one. So it also reaches the modules of earlier
/// releases, and the parameter of a role still wins.
pub(super) fn use_everywhere(python: &str, library: &mut Library<'_>) {
    let usual = Value::Text(USUAL_PYTHON.to_owned());
    let has_usual = |param: &Param| param.kind == ParamType::Path && param.default.as_ref() == Some(&usual);
    for module in library.read.values_mut().flatten().filter(|module| module.params.values().any(has_usual)) {
        for param in Arc::make_mut(module).params.values_mut().filter(|param| has_usual(param)) {
            param.default = Some(Value::Text(python.to_owned()));
        }
    }
}
