//! Parts of the context of templates and expressions, which `docs/module-expressions.md` documents.

use crate::config::template_params;
use crate::expr::{Context, SharedValue};
use crate::model::{Digest, LiveSetting, Module, Name, Secret, SecretRef, Value};
use indexmap::IndexMap;
use serde_json::{Map, Value as Json, json};

/// A name in templates: `data-folder` becomes `data_folder`.
pub(super) fn snake(name: &str) -> String {
    name.replace(['-', '.'], "_")
}

/// `host` in templates.
pub(super) fn host(host: &crate::model::HostSpec, prefix: &str) -> Json {
    json!({
        "name": host.name.as_str(), "address": host.address.value, "number": host.number, "labels": host.labels,
        "prefix": prefix, "zone": host.zone,
    })
}

/// Whether these parameters change without a restart. If the condition can't be evaluated, they need one.
pub(super) fn is_live(live: &LiveSetting, context: &Context) -> bool {
    live.when.as_ref().is_none_or(|when| context.eval_bool(&when.0).unwrap_or(false))
}

/// The default values of the parameters that change without a restart.
pub(super) fn by_default(module: &Module, context: &Context) -> Json {
    let value = |name: &Name| {
        let default = module.params.get(name).and_then(|param| param.default.as_ref());
        (snake(name.as_str()), serde_json::to_value(default).unwrap_or(Json::Null))
    };
    let live = module.live.iter().filter(|live| is_live(live, context));
    Json::Object(live.flat_map(|live| &live.params).map(value).collect())
}

/// The secrets in an instance's parameters.
pub(super) struct Secrets {
    /// Their values by parameter; `None` when not all of them are known.
    pub(super) open: Option<Json>,
    /// One for each secret of each parameter.
    pub(super) each: Vec<ReplacedSecret>,
}

/// A parameter with another text in place of one secret. A template that renders differently with it uses the secret.
pub(super) struct ReplacedSecret {
    /// The name of the parameter in templates.
    pub(super) param: String,
    pub(super) value: Json,
    /// The mark of the secret.
    pub(super) mark: Digest,
}

pub(super) fn secrets<'a>(
    params: impl Iterator<Item = (&'a Name, &'a Value)>,
    secrets: &IndexMap<String, Secret>,
) -> Secrets {
    let mut each = Vec::new();
    let mut open = Some(Map::new());
    for (name, value) in params {
        let (name, used) = (snake(name.as_str()), value.secrets());
        for one in &used {
            let another = |secret: &SecretRef| {
                if secret == *one {
                    Value::Text(format!("another {}", secret.0))
                } else {
                    Value::Secret(secret.clone())
                }
            };
            let Some(mark) = secrets.get(&one.0).map(Secret::mark) else { continue };
            each.push(ReplacedSecret { param: name.clone(), value: json!(value.replace_secrets(&another)), mark });
        }
        let text = |secret: &SecretRef| Some(secrets.get(&secret.0)?.value()?.expose().to_owned());
        if used.iter().any(|secret| text(secret).is_none()) {
            open = None;
        } else if let (false, Some(open)) = (used.is_empty(), &mut open) {
            let value = value.replace_secrets(&|secret| text(secret).map_or(Value::Null, Value::Text));
            open.insert(name, json!(value));
        }
    }
    Secrets { open: open.map(Json::Object), each }
}

/// An instance's parameters in the templates of other instances: each by its name, and all of them in `params`.
pub(super) fn params_for_others(values: &IndexMap<Name, Value>) -> SharedValue {
    let params = template_params(values);
    let mut names = params.clone();
    names.insert("params".into(), params.into());
    SharedValue::new(&names.into())
}
