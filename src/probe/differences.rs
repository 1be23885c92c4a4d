//! Settings with `differences=#true`: their value is what differs between the declaration and objects behind an API, such as
//! accounts. Their probes can use the secrets of all roles.

use super::scope::ProbeScope;
use super::source::ProbeSource;
use crate::expr::{SECRET_MARKS, SECRET_VALUES};
use crate::model::{SecretRef, ServiceSetting};
use serde_json::{Map, Value};

impl ProbeScope<'_> {
    /// The scope of a setting's probes; `None` if the declared service does not have the setting.
    pub(super) fn of_setting(&self, setting: &ServiceSetting) -> Result<Option<Self>, String> {
        let mut scope = self.clone();
        // A member may still run with other parameters, and the declared ones count.
        let declared = || {
            let mut declared = self.members.iter().filter_map(|member| self.platform.declared.get(&member.id));
            declared.find(|instance| instance.stands_for_service_in(setting))
        };
        if let Some(when) = &setting.when {
            let holds = self.subject.or_else(declared).map_or(Ok(false), |one| one.context.eval_bool(&when.0));
            if !holds.map_err(|error| format!("`{}`: {error}", when.0.value))? {
                return Ok(None);
            }
        }
        if setting.differences {
            scope.subject = self.subject.or_else(declared);
            scope.add_marks_of_secrets();
            scope.add_values_of_secrets();
        }
        Ok(Some(scope))
    }

    /// With the marks, requests recognise the placeholders of secrets.
    pub(super) fn add_marks_of_secrets(&mut self) {
        let secrets = self.platform.secrets.iter();
        let marks = secrets.map(|(name, secret)| (SecretRef(name.clone()).shown(), secret.mark().to_string()));
        self.names.insert(SECRET_MARKS.to_owned(), marks.collect());
    }

    fn add_values_of_secrets(&mut self) {
        let mut values = Map::new();
        for (name, secret) in &self.platform.secrets {
            let shown = SecretRef(name.clone()).shown();
            // The secrets of a test case have no values.
            let value = match self.source {
                ProbeSource::Case(_) => Some(shown.clone()),
                ProbeSource::Network { .. } => secret.value().map(|value| value.expose().to_owned()),
            };
            values.extend(value.map(|value| (shown, value.into())));
        }
        self.names.insert(SECRET_VALUES.to_owned(), values.into());
    }
}

/// Whether a value says that nothing differs.
pub(super) fn is_empty(differences: &Value) -> bool {
    match differences {
        Value::Array(list) => list.is_empty(),
        Value::Object(map) => map.is_empty(),
        _ => false,
    }
}
