//! Probes whose answer becomes a value or a line, and probes that write a value.

use super::scope::ProbeScope;
use super::{differences, resources};
use crate::desired::Instance;
use crate::host::WriteError;
use crate::inventory::printable;
use crate::model::{Name, ProbeOn, ServiceSetting, StatusLine, ValueProbe};
use serde_json::Value;

/// Longest message about a setting, in characters.
pub(super) const ERROR: usize = 700;

/// Longest line of `status`, in characters.
pub(super) const STATUS_LINE: usize = 200;

/// Sends a probe, and computes a value from its answer.
pub(super) async fn ask(question: &ValueProbe, scope: &ProbeScope<'_>) -> Result<Value, String> {
    let result = scope.judge_for(&question.probe, &question.value.0).await;
    let context = result.context.filter(|_| result.verdict.holds()).ok_or_else(|| result.verdict.says.clone())?;
    let value = context.eval(&question.value.0);
    value.map_err(|error| printable(&format!("{}; no value can be read from that: {error}", result.answer_text), ERROR))
}

pub(super) async fn write(setting: &ServiceSetting, scope: ProbeScope<'_>, value: &Value) -> Result<(), WriteError> {
    let Some(mut scope) = scope.of_setting(setting)? else { return Ok(()) };
    if let Some(entries) = &setting.entries {
        return resources::write(setting, entries, &scope).await;
    }
    // The plan may have been made while the service was down, or long ago.
    let value = if setting.differences { ask(&setting.read, &scope).await? } else { value.clone() };
    if setting.differences && differences::is_empty(&value) {
        return Ok(());
    }
    scope.names.insert("value".to_owned(), value);
    let written = scope.write(&setting.write).await;
    // The next try reads the differences again, and may be able to render those.
    written.map_err(|error| WriteError { is_permanent: error.is_permanent && !setting.differences, ..error })
}

pub(super) async fn status_line(scope: &ProbeScope<'_>, line: &StatusLine) -> String {
    let result = scope.judge_for(&line.probe, &line.show.0).await;
    // A line over all members is shown even if some of them did not answer.
    let is_shown = result.verdict.holds() || line.probe.on == ProbeOn::All;
    let text = match result.context.filter(|_| is_shown) {
        Some(context) => context.render(&line.show.0).map_err(|error| format!("{}; {error}", result.answer_text)),
        None => Err(result.verdict.says),
    };
    printable(text.unwrap_or_else(|why| why).trim(), STATUS_LINE)
}

pub(super) fn own_setting<'a>(instance: &'a Instance, setting: &Name) -> Result<&'a ServiceSetting, String> {
    let module = &instance.module;
    module.settings.get(setting).ok_or_else(|| format!("module {} has no setting `{setting}`", module.name.value))
}

pub(super) async fn read(setting: &ServiceSetting, scope: &ProbeScope<'_>) -> Result<Value, String> {
    let Some(scope) = scope.of_setting(setting)? else { return Ok(Value::Null) };
    match &setting.entries {
        Some(entries) => resources::read(setting, entries, &scope).await,
        None => ask(&setting.read, &scope).await,
    }
}

/// The question of a rule of `consequences`, by the name of its answer.
pub(super) fn question<'a>(instance: &'a Instance, answer: &Name) -> Option<&'a ValueProbe> {
    instance.question_of(instance.module.consequences.iter().find(|rule| rule.answer == *answer)?)
}

pub(super) async fn ask_for_rule(
    instance: &Instance,
    question: &ValueProbe,
    mut scope: ProbeScope<'_>,
) -> Result<Value, String> {
    scope.names.insert("written".to_owned(), instance.written());
    ask(question, &scope).await
}
