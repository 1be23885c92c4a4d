//! Reads the lines, the preview and the named values of a module's `status`.

use super::scope::ProbeScope;
use super::services::Prober;
use super::values::{STATUS_LINE, ask, status_line};
use crate::desired::Instance;
use crate::inventory::{ValueReading, printable};
use crate::model::{Expr, ServiceName, StatusLine, StatusValue, ValueProbe};
use futures::future::join_all;
use serde_json::json;

impl Prober {
    pub(super) async fn read_status_lines(&self, service: &ServiceName) -> Vec<String> {
        let Ok(service) = self.service(service) else { return Vec::new() };
        let scope = self.scope(self.instances_now(&service.instances), None);
        let is_shown = |line: &&StatusLine| scope.members.is_empty() || scope.has_member_for(&line.probe);
        let lines = service.module.status.iter().filter(is_shown).map(|line| status_line(&scope, line));
        join_all(lines).await.into_iter().filter(|line| !line.is_empty()).collect()
    }

    pub(super) async fn read_preview(&self, service: &ServiceName) -> Vec<String> {
        let Ok(service) = self.service(service) else { return Vec::new() };
        let Some(preview) = &service.module.preview else { return Vec::new() };
        let scope = self.scope(self.instances_now(&service.instances), None);
        let scope = if preview.read.probe.of.is_some() { scope.as_declared() } else { scope };
        let texts = |value| serde_json::from_value(value).map_err(|_| "its value is no list of texts".to_owned());
        let lines: Result<Vec<String>, String> = match applying(preview.when.as_ref(), &preview.read, &scope) {
            Ok(Some((_, scope))) => ask(&preview.read, &scope).await.and_then(texts),
            Ok(None) => return Vec::new(),
            Err(why) => Err(why),
        };
        let lines = lines.unwrap_or_else(|why| vec![format!("the preview can't be read: {why}")]);
        lines.iter().map(|line| printable(line, STATUS_LINE)).collect()
    }

    /// The values that apply to the service.
    pub(super) async fn read_status_values(&self, service: &ServiceName) -> Vec<ValueReading> {
        let Ok(service) = self.service(service) else { return Vec::new() };
        let scope = self.scope(self.members(service, false), None);
        let readings = join_all(service.module.status_values.iter().map(|declared| read(declared, &scope))).await;
        readings.into_iter().flatten().collect()
    }
}

/// `None` if the value is about no instance.
async fn read(declared: &StatusValue, scope: &ProbeScope<'_>) -> Option<ValueReading> {
    let name = declared.name.clone();
    let value_and_text = match applying(declared.when.as_ref(), &declared.read, scope).transpose()? {
        Ok((first, scope)) => ask(&declared.read, &scope).await.and_then(|value| {
            let context = first.context.with(&json!({"value": value, "now": scope.source.now()}));
            Ok((value, context.render(&declared.show.0).map_err(|error| format!("`show`: {error}"))?))
        }),
        Err(why) => Err(why),
    };
    Some(match value_and_text {
        Ok((value, text)) => ValueReading { name, value: Ok(value), text },
        Err(why) => ValueReading { text: format!("{name} can't be read: {why}"), name, value: Err(why) },
    })
}

/// The scope with the members that a request is about, and the first of them.
fn applying<'a>(
    when: Option<&Expr>,
    read: &ValueProbe,
    scope: &ProbeScope<'a>,
) -> Result<Option<(&'a Instance, ProbeScope<'a>)>, String> {
    let mut members = Vec::new();
    for &member in scope.members.iter().filter(|member| member.is_probed_by(&read.probe)) {
        let applies = when.map_or(Ok(true), |when| member.context.eval_bool(&when.0));
        members.extend(applies.map_err(|error| format!("`when`: {error}"))?.then_some(member));
    }
    let first = members.first().copied();
    Ok(first.map(|first| (first, ProbeScope { members, ..scope.clone() })))
}
