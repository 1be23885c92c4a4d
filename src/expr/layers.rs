//! The layers of a context.
//!
//! Each name in a template is looked up in one layer after the other, and most layers don't have it. Comparing it with a
//! few names takes less time than hashing it.

use minijinja::Value;
use minijinja::value::{Enumerator, Object, merge_maps};
use std::borrow::Cow;
use std::sync::Arc;

/// A map of these names. If a name is repeated, its last value counts.
pub(super) fn few_names<N: Into<Cow<'static, str>>>(names: impl IntoIterator<Item = (N, Value)>) -> Value {
    Value::from_object(FewNames(names.into_iter().map(|(name, value)| (name.into(), value)).collect()))
}

#[derive(Debug)]
struct FewNames(Box<[(Cow<'static, str>, Value)]>);

impl Object for FewNames {
    fn get_value(self: &Arc<Self>, key: &Value) -> Option<Value> {
        self.get_value_by_str(key.as_str()?)
    }

    fn get_value_by_str(self: &Arc<Self>, wanted: &str) -> Option<Value> {
        self.0.iter().rfind(|(name, _)| name == wanted).map(|(_, value)| value.clone())
    }

    fn enumerate(self: &Arc<Self>) -> Enumerator {
        Enumerator::Values(self.0.iter().map(|(name, _)| Value::from(&**name)).collect())
    }
}

/// Two maps of names as one, in which `upper` wins. Unlike [`merge_maps`], it does not convert each name to a [`Value`].
pub(super) fn stacked(lower: Value, upper: Value) -> Value {
    Value::from_object(StackedNames { lower, upper })
}

#[derive(Debug)]
struct StackedNames {
    lower: Value,
    upper: Value,
}

impl Object for StackedNames {
    fn get_value(self: &Arc<Self>, key: &Value) -> Option<Value> {
        self.get_value_by_str(key.as_str()?)
    }

    fn get_value_by_str(self: &Arc<Self>, wanted: &str) -> Option<Value> {
        let find = |layer: &Value| layer.as_object()?.get_value_by_str(wanted).filter(|value| !value.is_undefined());
        find(&self.upper).or_else(|| find(&self.lower))
    }

    fn enumerate(self: &Arc<Self>) -> Enumerator {
        let merged = merge_maps([self.lower.clone(), self.upper.clone()]);
        Enumerator::Values(merged.try_iter().into_iter().flatten().collect())
    }
}
