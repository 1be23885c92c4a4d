//! Sends the requests of a module's `silence`.

use super::scope::ProbeScope;
use super::services::Prober;
use super::target::AskingClient;
use super::values::ask;
use crate::desired::Platform;
use crate::host::SilenceRequest;
use serde_json::{Value, json};
use std::time::{Duration, UNIX_EPOCH};

/// A silence begins this long ago, so that it holds at once on a host whose clock is behind the controller's.
const CLOCK_SKEW: Duration = Duration::from_mins(5);

/// From how many hosts an external service is tried.
const MOST_HOSTS: usize = 3;

impl Prober {
    /// Returns the id of the silence; `None` if it has ended, or if the rule makes none.
    pub(super) async fn send_silence(&self, request: &SilenceRequest) -> Result<Option<String>, String> {
        let ours = self.service(&request.service).map(|ours| self.members(ours, false));
        let mut scope = self.scope(ours.unwrap_or_default(), None);
        let platform = scope.platform;
        scope.members.extend(platform.external_of(&request.service));
        let first = *scope.members.first().ok_or_else(|| format!("{} has no instance", request.service))?;
        let rule = first.module.silences.iter().find(|rule| rule.name == request.rule);
        let rule =
            rule.ok_or_else(|| format!("module {} has no silence `{}`", first.module.name.value, request.rule))?;
        let context = first.context.with(&json!({"silence": names(platform, request, scope.source.now())}));
        if let Some(when) = &rule.when
            && !context.eval_bool(&when.0).map_err(|error| format!("`when` of the silence `{}`: {error}", rule.name))?
        {
            return Ok(None);
        }
        let client = AskingClient { context, hosts: platform.hosts.values().take(MOST_HOSTS).collect() };
        let scope = ProbeScope { client: Some(client), ..scope };
        if request.lasts.is_none() {
            return scope.write(&rule.end).await.map(|()| None).map_err(String::from);
        }
        match ask(&rule.set, &scope).await? {
            Value::String(id) => Ok(Some(id)),
            Value::Number(id) => Ok(Some(id.to_string())),
            _ => Err(format!("the answer to the silence `{}` has no id", rule.name)),
        }
    }
}

/// The value of `silence`. `now` is in milliseconds since 1970.
fn names(platform: &Platform, request: &SilenceRequest, now: u64) -> Value {
    let SilenceRequest { host, id, author, comment, .. } = request;
    let now = Duration::from_millis(now);
    let time = |since_1970: Duration| humantime::format_rfc3339_seconds(UNIX_EPOCH + since_1970).to_string();
    let instance = request.instance.as_ref().and_then(|id| platform.instance(id)).map(|instance| {
        json!({
            "name": instance.id.to_string(), "role": instance.id.role.as_str(), "service": instance.service.as_str(),
            "module": instance.module.name.as_str(),
            "alerts_in_restarts": instance.module.alerts.iter().any(|alert| alert.in_restarts),
        })
    });
    json!({
        "cluster": platform.cluster.as_str(), "instance": instance, "host": host.as_str(), "id": id, "author": author,
        "comment": comment, "starts": time(now.saturating_sub(CLOCK_SKEW)),
        "ends": time(now + request.lasts.unwrap_or_default()),
    })
}
