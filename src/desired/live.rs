//! Parameters that need no restart: what they set in the service, and which settings of an instance's files depend on
//! them.

use super::context::{by_default, is_live, snake};
use super::{About, Instance, escape};
use crate::expr::{Context, ExprError};
use crate::model::{FileContent, LiveSetting, Module, Name, ParamType, Template, Value};
use crate::settings;
use serde_json::{Value as Json, json};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};

/// The results of [`Instance::live_settings`] by path. Each takes two renderings, and a plan needs it several times.
#[derive(Debug, Clone, Default)]
pub struct LiveSettingsCache(Arc<Mutex<BTreeMap<String, BTreeSet<String>>>>);

impl Instance {
    /// What a setting of the service should be. `None` if the service can't change it while it runs.
    pub fn live_value(&self, live: &LiveSetting) -> Result<Option<Json>, ExprError> {
        live_value(live, &self.context)
    }

    /// What it should have been for an earlier generation. `None` also if that can't be evaluated: an earlier module may
    /// not have had the parameters.
    pub fn earlier_live_value(&self, live: &LiveSetting, earlier: &About) -> Option<Json> {
        // The version stays the declared one, because settings are read and written for that: another version may have the
        // same value in another setting. `about.json` leaves out parameters without a value.
        let params = self.module.params.keys().map(|name| snake(name.as_str()));
        let values = params.map(|name| (name.clone(), earlier.names.get(&name).cloned().unwrap_or(Json::Null)));
        let mut host = self.context.get("host")?;
        let zone = earlier.names.get("host").and_then(|host| host.get("zone")).cloned().unwrap_or_default();
        host.as_object_mut()?.insert("zone".to_owned(), zone);
        let names = values.chain([("host".to_owned(), host)]).collect();
        live_value(live, &self.context.with(&Json::Object(names))).ok()?
    }

    /// The names of these settings in a file: those that differ when the file is rendered with other values than the
    /// defaults.
    pub fn live_settings(&self, path: &str) -> BTreeSet<String> {
        let mut by_path = self.live_settings_cache.0.lock().unwrap_or_else(PoisonError::into_inner);
        by_path.entry(path.to_owned()).or_insert_with(|| self.find_live_settings(path)).clone()
    }

    fn find_live_settings(&self, path: &str) -> BTreeSet<String> {
        let module = &self.module;
        let format = self.files.iter().find(|file| file.path() == path).and_then(|file| file.settings);
        let spec = module.files.iter().find(|spec| spec.path.0.value == path);
        let (Some(settings), Some(spec)) = (format, spec) else { return BTreeSet::new() };
        let template: Option<&Template> = match &spec.content {
            FileContent::Inline(template) => Some(template),
            FileContent::TemplateFile(name) => module.templates.get(name),
            FileContent::Given(_) | FileContent::ScheduledJobs => None,
        };
        let render = |values: &Json| escape::render(&self.context.with(values), &template?.0.value, spec.escape).ok();
        let (Some(default), Some(other)) = (render(&by_default(module, &self.context)), render(&self.other_values()))
        else {
            return BTreeSet::new();
        };
        let changes = settings::changes(settings.format, &default, &other).unwrap_or_default();
        changes.into_iter().map(|change| change.name).collect()
    }

    /// A value for each live parameter that is not its default.
    fn other_values(&self) -> Json {
        let live = self.module.live.iter().filter(|live| is_live(live, &self.context));
        let value = |name: &Name| Some((snake(name.as_str()), other_than_default(&self.module, name)?));
        Json::Object(live.flat_map(|live| &live.params).filter_map(value).collect())
    }
}

fn live_value(live: &LiveSetting, context: &Context) -> Result<Option<Json>, ExprError> {
    let applies = live.when.as_ref().map_or(Ok(true), |when| context.eval_bool(&when.0))?;
    applies.then(|| context.eval(&live.value.0)).transpose()
}

fn other_than_default(module: &Module, name: &Name) -> Option<Json> {
    let param = module.params.get(name)?;
    let default = param.default.as_ref();
    let another = |words: &[String]| {
        let is_default = |word: &&String| default == Some(&Value::Text((*word).clone()));
        words.iter().find(|word| !is_default(word)).cloned()
    };
    Some(match &param.kind {
        ParamType::Bool => json!(default != Some(&Value::Bool(true))),
        // A whole number in every unit of templates.
        ParamType::Size { .. } => json!(3_u64 << 40),
        ParamType::Duration => json!(3 * 86_400_000),
        ParamType::Port => json!(3),
        ParamType::Int { min, max } => {
            let lowest = min.unwrap_or(0);
            let is_default = default == Some(&Value::Int(lowest));
            json!(if is_default && max.is_none_or(|max| max > lowest) { lowest + 1 } else { lowest })
        }
        ParamType::Enum(words) => json!(another(words)?),
        ParamType::List(words) => json!([another(words).unwrap_or_else(|| "other".to_owned())]),
        ParamType::Version => json!("3.3.3"),
        ParamType::Path => json!("/other"),
        ParamType::Text => json!("other"),
        ParamType::Map => json!({"other": "other"}),
        ParamType::Secret | ParamType::File | ParamType::Files | ParamType::Named(_) => return None,
    })
}
