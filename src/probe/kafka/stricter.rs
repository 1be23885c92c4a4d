//! Which declared limits of brokers and topics are stricter than those in force.

use super::topics::setting_text;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::collections::BTreeMap;

pub(super) const TIME: &str = "retention.ms";
pub(super) const BYTES: &str = "retention.bytes";
pub(super) const POLICY: &str = "cleanup.policy";
pub(super) const MINIMUM: &str = "min.insync.replicas";

/// In place of a setting: the whole topic is deleted.
pub(super) const WHOLE_TOPIC: &str = "topic";

/// Limits as a module declares them, in JSON.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub(in super::super) struct DeclaredLimits {
    /// The id of the probed broker.
    pub(super) broker: i32,
    /// What topics get that have no value of their own, by the names that the settings have in topics.
    defaults: Map<String, Value>,
    topics: Vec<TopicLimits>,
}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
struct TopicLimits {
    name: String,
    #[serde(default)]
    delete: bool,
    /// `null` resets a setting.
    #[serde(default)]
    settings: Map<String, Value>,
}

/// A value in force.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ValueInForce {
    pub(super) text: String,
    /// Whether it was set through the API: for this topic, or for a broker while it ran.
    pub(super) is_set: bool,
}

/// The values of a broker or a topic, by the names that they have in topics.
pub(super) type ValuesInForce = BTreeMap<String, ValueInForce>;

/// A row of `body.limits`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub(super) struct StricterLimit {
    /// `None` for a default of the broker.
    topic: Option<String>,
    pub(super) setting: &'static str,
    from: String,
    pub(super) to: String,
    /// Whether `from` was set through the API.
    set: bool,
    /// The topics that get the limit.
    pub(super) topics: Vec<String>,
    /// What they would lose in the partitions that the broker leads, where that is known.
    pub(super) messages: Option<i64>,
    pub(super) bytes: Option<i64>,
}

impl DeclaredLimits {
    /// The topics whose values have to be read, unless all are: those that declare a limit.
    pub(super) fn limited_topics(&self) -> Vec<&str> {
        let has_limit = |topic: &TopicLimits| [TIME, BYTES, POLICY].iter().any(|key| topic.settings.contains_key(*key));
        self.topics.iter().filter(|topic| topic.delete || has_limit(topic)).map(|topic| topic.name.as_str()).collect()
    }

    /// The stricter defaults of a broker, each with those of `topics` that follow it.
    pub(super) fn of_broker(
        &self,
        broker: &ValuesInForce,
        topics: &BTreeMap<String, ValuesInForce>,
    ) -> Vec<StricterLimit> {
        let row = |setting: &'static str| {
            let row = stricter(setting, broker.get(setting)?, self.default(setting)?)?;
            let following = topics.iter().filter(|(name, values)| self.follows_default(name, values, setting));
            Some(StricterLimit { topics: following.map(|(name, _)| name.clone()).collect(), ..row })
        };
        [TIME, BYTES, POLICY, MINIMUM].into_iter().filter_map(row).collect()
    }

    /// The stricter settings of declared topics, and the topics that are deleted.
    pub(super) fn of_topics(&self, topics: &BTreeMap<String, ValuesInForce>) -> Vec<StricterLimit> {
        let mut rows = Vec::new();
        for (topic, values) in self.topics.iter().filter_map(|topic| Some((topic, topics.get(&topic.name)?))) {
            let row = |setting: &'static str| {
                let (declared, in_force) = (topic.settings.get(setting)?, values.get(setting)?);
                let to = setting_text(declared).or_else(|| self.default(setting).filter(|_| in_force.is_set))?;
                stricter(setting, in_force, to).filter(|_| setting == POLICY || self.will_expire(&topic.name, values))
            };
            let changed = if topic.delete {
                vec![StricterLimit { setting: WHOLE_TOPIC, ..StricterLimit::default() }]
            } else {
                [TIME, BYTES, POLICY].into_iter().filter_map(row).collect()
            };
            let named =
                |row| StricterLimit { topic: Some(topic.name.clone()), topics: vec![topic.name.clone()], ..row };
            rows.extend(changed.into_iter().map(named));
        }
        rows
    }

    fn topic(&self, name: &str) -> Option<&TopicLimits> {
        self.topics.iter().find(|topic| topic.name == name)
    }

    fn default(&self, setting: &str) -> Option<String> {
        self.defaults.get(setting).and_then(setting_text)
    }

    /// A topic gets its declared settings before the brokers get a shorter time, but after they restart with other limits.
    fn follows_default(&self, name: &str, values: &ValuesInForce, setting: &str) -> bool {
        let declared = self.topic(name).and_then(|topic| topic.settings.get(setting)).filter(|_| setting == TIME);
        let has_own = declared.is_some_and(|own| !own.is_null()) || values.get(setting).is_some_and(|own| own.is_set);
        !has_own && (![TIME, BYTES].contains(&setting) || self.will_expire(name, values))
    }

    /// Whether limits of time and bytes will count for a topic. They do not for one that is only compacted.
    fn will_expire(&self, name: &str, values: &ValuesInForce) -> bool {
        let own = match self.topic(name).and_then(|topic| topic.settings.get(POLICY)) {
            Some(declared) => setting_text(declared),
            None => values.get(POLICY).filter(|own| own.is_set).map(|own| own.text.clone()),
        };
        own.or_else(|| self.default(POLICY)).is_none_or(|policy| policies(&policy).contains(&"delete"))
    }
}

/// The row for a setting, if its new value is stricter.
fn stricter(setting: &'static str, in_force: &ValueInForce, to: String) -> Option<StricterLimit> {
    let number = |text: &str| text.trim().parse::<i64>().ok();
    let from = &in_force.text;
    let is_stricter = match setting {
        POLICY => policies(&to).iter().any(|policy| !policies(from).contains(policy)),
        MINIMUM => number(&to)? > number(from)?,
        // A negative number is no limit.
        _ => number(&to)? >= 0 && !(0..=number(&to)?).contains(&number(from)?),
    };
    is_stricter.then(|| StricterLimit { setting, from: from.clone(), to, set: in_force.is_set, ..Default::default() })
}

fn policies(text: &str) -> Vec<&str> {
    text.split(',').map(str::trim).filter(|policy| !policy.is_empty()).collect()
}
