//! A map of a few names, as a layer of a context.
//!
//! Each name in a template is looked up in one layer after the other, and most layers don't have it. Comparing it with a
//! few names takes less time than hashing it.

use minijinja::Value;
use minijinja::value::{Enumerator, Object};
use std::sync::Arc;

/// A map of these names. If a name is repeated, its last value counts.
pub(super) fn few_names<N: Into<String>>(names: impl IntoIterator<Item = (N, Value)>) -> Value {
    Value::from_object(FewNames(names.into_iter().map(|(name, value)| (name.into(), value)).collect()))
}

#[derive(Debug)]
struct FewNames(Box<[(String, Value)]>);

impl Object for FewNames {
    fn get_value(self: &Arc<Self>, key: &Value) -> Option<Value> {
        let wanted = key.as_str()?;
        self.0.iter().rfind(|(name, _)| name == wanted).map(|(_, value)| value.clone())
    }

    fn enumerate(self: &Arc<Self>) -> Enumerator {
        Enumerator::Values(self.0.iter().map(|(name, _)| Value::from(name.as_str())).collect())
    }
}
