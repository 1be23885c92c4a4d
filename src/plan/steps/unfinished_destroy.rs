//! A platform whose destruction has begun: only `esapply destroy` goes on by itself. An operator who wants to keep the
//! platform waives the refusal; the plan then removes the record of the destruction first.

use crate::inventory::DestroyRecord;
use crate::model::HostName;
use crate::plan::rules::Safety;
use crate::plan::sequence::StepDraft;
use crate::plan::{PlanInput, Reason, Refusal, StepKind};

/// The hosts that have the record.
fn records<'a>(input: &PlanInput<'a>) -> Vec<(&'a HostName, &'a DestroyRecord)> {
    let platform = input.platform;
    let record = |host: &'a HostName| Some((host, input.host(host)?.traces.destroying.as_ref()?));
    platform.hosts.keys().filter_map(record).collect()
}

/// Refuses every other plan until the destruction has ended.
pub(in crate::plan) fn judge(input: &PlanInput<'_>, safety: &mut Safety) {
    let records = records(input);
    let Some((host, record)) = records.first() else { return };
    let others = if records.len() > 1 { format!(" and {} other hosts", records.len() - 1) } else { String::new() };
    let message = format!(
        "{} began to destroy this platform at {}, as {host}{others} recorded; instances may have stopped",
        record.by, record.since
    );
    let command = if record.purge_data { "esapply destroy --purge-data" } else { "esapply destroy" };
    let help = format!("finish it with `{command}`; a waiver keeps the platform");
    safety.refuse(Refusal::DESTROYING, message, &help);
}

/// Removes the records.
pub(in crate::plan) fn cancel(input: &PlanInput<'_>) -> Vec<StepDraft> {
    let cancel = |(host, _): (&HostName, _)| {
        let kind = StepKind::CancelDestroy { host: host.clone() };
        StepDraft::new(format!("cancel destroy {host}"), kind, vec![Reason::Leftover])
    };
    records(input).into_iter().map(cancel).collect()
}
