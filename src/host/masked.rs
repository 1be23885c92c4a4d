//! The seam with masked secrets: their values are replaced in everything that comes from outside (contents of files,
//! answers of services, error messages, lines of logs), so that callers can show and record all of it.

use super::{
    AwaitedWork, Claim, CommandProgress, Heartbeats, HookTime, Host, HostError, JobEnd, LockGuard, LogBatch, LogQuery,
    LogReader, NO_HEARTBEATS, ObservationRequest, Op, PathTester, ProcessState, ProcessWatch, Question, Services,
    SigningRequests, SilenceRequest, ToolStreams, WantedJournals, WorkLeft, WriteError,
};
use crate::desired::{DesiredHost, DesiredJob, DesiredTool, HeartbeatFlow, HeartbeatSender, Instance, PortAddress};
use crate::history::JournalText;
use crate::inventory::{
    DiskUse, FoundProcess, HeartbeatArrivals, HeartbeatRange, HostObservation, ValueReading, Verdict, WrittenHeartbeat,
};
use crate::model::{Digest, InstanceId, Name, RoleId, Secret, ServiceName};
use async_trait::async_trait;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Shorter values are not masked, since they occur in many other words.
const SHORTEST: usize = 4;

/// Replaces values of secrets by their names.
#[derive(Debug, Clone, Default)]
pub struct Masker {
    /// Texts to replace, the longest first, with their replacements.
    values: Arc<[(crate::model::Hidden, String)]>,
}

impl Masker {
    /// Masks these secrets, as far as their values are known.
    pub fn of(secrets: &BTreeMap<String, Secret>) -> Self {
        let mut values = Vec::new();
        for (name, secret) in secrets {
            for value in secret.value().into_iter().chain(secret.previous()) {
                let json = serde_json::to_string(value.expose()).unwrap_or_default();
                // The whole value, its form inside JSON, and each of its lines.
                let forms = [value.expose(), json.trim_matches('"')].into_iter().chain(value.expose().lines());
                for form in forms.filter(|form| form.len() >= SHORTEST) {
                    values.push((crate::model::Hidden::new(form), format!("<secret {name}>")));
                }
            }
        }
        values.sort_by(|(a, _), (b, _)| b.expose().len().cmp(&a.expose().len()).then(a.expose().cmp(b.expose())));
        values.dedup_by(|(a, _), (b, _)| a == b);
        Self { values: values.into() }
    }

    /// Whether there is anything to mask.
    pub fn is_empty(&self) -> bool {
        self.values.is_empty()
    }

    /// Whether the value of a secret stands in a text.
    pub fn occurs_in(&self, text: &str) -> bool {
        self.values.iter().any(|(value, _)| text.contains(value.expose()))
    }

    /// Replaces the values of secrets in a text.
    pub fn mask(&self, text: &mut String) {
        for (value, name) in self.values.iter() {
            if text.contains(value.expose()) {
                *text = text.replace(value.expose(), name);
            }
        }
    }

    fn masked(&self, mut text: String) -> String {
        self.mask(&mut text);
        text
    }

    /// The same in all texts and keys of a value.
    pub fn masked_json(&self, value: Value) -> Value {
        match value {
            Value::String(text) => self.masked(text).into(),
            Value::Array(items) => items.into_iter().map(|item| self.masked_json(item)).collect(),
            Value::Object(fields) => Value::Object(
                fields.into_iter().map(|(key, field)| (self.masked(key), self.masked_json(field))).collect(),
            ),
            other => other,
        }
    }

    fn error(&self, error: HostError) -> HostError {
        HostError { message: self.masked(error.message), ..error }
    }

    fn observation(&self, seen: &mut HostObservation) {
        for instance in seen.instances.values_mut() {
            for content in instance.files.values_mut().filter_map(|file| file.content.as_mut()) {
                self.mask(content);
            }
            if let Some(about) = &mut instance.about {
                self.mask(about);
            }
            if let Some(held) = instance.held.as_mut().filter(|held| !held.is_for_maintenance()) {
                self.mask(&mut held.by);
                self.mask(&mut held.why);
            }
        }
        seen.debris.iter_mut().for_each(|path| self.mask(path));
    }
}

/// A host whose answers are masked.
pub struct MaskedHost {
    host: Arc<dyn Host>,
    masker: Masker,
}

impl MaskedHost {
    /// Masks the answers of a host.
    pub fn new(host: Arc<dyn Host>, masker: Masker) -> Self {
        Self { host, masker }
    }
}

#[async_trait]
impl Host for MaskedHost {
    async fn observe(&self, wanted: &ObservationRequest) -> Result<HostObservation, HostError> {
        let mut seen = self.host.observe(wanted).await.map_err(|error| self.masker.error(error))?;
        self.masker.observation(&mut seen);
        Ok(seen)
    }

    async fn seek(&self, request: &str) -> Result<Vec<FoundProcess>, HostError> {
        self.host.seek(request).await.map_err(|error| self.masker.error(error))
    }

    async fn run(&self, op: &Op) -> Result<(), HostError> {
        self.host.run(op).await.map_err(|error| self.masker.error(error))
    }

    async fn signing_requests(&self, instance: &Instance) -> Result<SigningRequests, HostError> {
        self.host.signing_requests(instance).await.map_err(|error| self.masker.error(error))
    }

    async fn process_state(&self, instance: &Instance) -> Result<ProcessState, HostError> {
        match self.host.process_state(instance).await.map_err(|error| self.masker.error(error))? {
            ProcessState::Down { gave_up, why } => Ok(ProcessState::Down { gave_up, why: self.masker.masked(why) }),
            running @ ProcessState::Running { .. } => Ok(running),
        }
    }

    async fn watch(&self, instance: &Instance) -> Result<Option<Box<dyn ProcessWatch>>, HostError> {
        self.host.watch(instance).await.map_err(|error| self.masker.error(error))
    }

    async fn tail(&self, instance: &Instance, lines: usize) -> Result<Vec<String>, HostError> {
        let lines = self.host.tail(instance, lines).await.map_err(|error| self.masker.error(error))?;
        Ok(lines.into_iter().map(|line| self.masker.masked(line)).collect())
    }

    async fn logs(&self, instances: &[&Instance], query: &LogQuery) -> Result<Box<dyn LogReader>, HostError> {
        let reader = self.host.logs(instances, query).await.map_err(|error| self.masker.error(error))?;
        Ok(Box::new(MaskedLogs { reader, masker: self.masker.clone() }))
    }

    /// The output is the operator's data, and passes as it is.
    async fn tool(&self, host: &DesiredHost, tool: &DesiredTool, streams: ToolStreams) -> Result<u8, HostError> {
        self.host.tool(host, tool, streams).await.map_err(|error| self.masker.error(error))
    }

    async fn journals(&self, prefix: &str, wanted: &WantedJournals) -> Result<Vec<JournalText>, HostError> {
        let mut journals = self.host.journals(prefix, wanted).await.map_err(|error| self.masker.error(error))?;
        journals.iter_mut().flat_map(|journal| &mut journal.lines).for_each(|line| self.masker.mask(line));
        Ok(journals)
    }

    async fn job_report(&self, prefix: &str, role: &RoleId) -> Result<String, HostError> {
        let report = self.host.job_report(prefix, role).await.map_err(|error| self.masker.error(error))?;
        Ok(self.masker.masked(report))
    }

    async fn job(&self, host: &DesiredHost, job: &DesiredJob, dry_run: bool) -> Result<JobEnd, HostError> {
        let end = self.host.job(host, job, dry_run).await.map_err(|error| self.masker.error(error))?;
        Ok(JobEnd { printed: self.masker.masked(end.printed), ..end })
    }

    async fn disk_use(&self, folders: &[&str]) -> Result<Vec<Option<DiskUse>>, HostError> {
        self.host.disk_use(folders).await.map_err(|error| self.masker.error(error))
    }

    async fn command_progress(&self, prefix: &str, from: u64) -> Result<CommandProgress, HostError> {
        let progress = self.host.command_progress(prefix, from).await.map_err(|error| self.masker.error(error))?;
        Ok(CommandProgress { printed: self.masker.masked(progress.printed), ..progress })
    }

    /// Its answers have no text of the host.
    async fn path_tester(&self, listen: &[PortAddress]) -> Result<Option<Box<dyn PathTester>>, HostError> {
        self.host.path_tester(listen).await.map_err(|error| self.masker.error(error))
    }

    async fn lock(&self, prefix: &str, claim: &Claim) -> Result<Box<dyn LockGuard>, HostError> {
        self.host.lock(prefix, claim).await.map_err(|error| self.masker.error(error))
    }
}

struct MaskedLogs {
    reader: Box<dyn LogReader>,
    masker: Masker,
}

#[async_trait]
impl LogReader for MaskedLogs {
    async fn next(&mut self) -> Result<LogBatch, String> {
        let mut batch = self.reader.next().await.map_err(|why| self.masker.masked(why))?;
        batch.entries.iter_mut().for_each(|entry| self.masker.mask(&mut entry.text));
        batch.problems.iter_mut().for_each(|(_, why)| self.masker.mask(why));
        Ok(batch)
    }
}

/// Services whose answers are masked. Values of settings are not masked, because they are put back later.
pub struct MaskedServices {
    services: Arc<dyn Services>,
    masker: Masker,
}

impl MaskedServices {
    /// Masks the answers of services.
    pub fn new(services: Arc<dyn Services>, masker: Masker) -> Self {
        Self { services, masker }
    }

    fn unmasked_heartbeats(&self) -> Result<&dyn Heartbeats, String> {
        self.services.heartbeats().ok_or_else(|| NO_HEARTBEATS.to_owned())
    }
}

#[async_trait]
impl Services for MaskedServices {
    async fn ask(&self, question: &Question) -> Verdict {
        let verdict = self.services.ask(question).await;
        Verdict { says: self.masker.masked(verdict.says), ..verdict }
    }

    fn for_one_look(&self) -> Option<Arc<dyn Services>> {
        let services = self.services.for_one_look()?;
        Some(Arc::new(Self { services, masker: self.masker.clone() }))
    }

    async fn unhealthy(&self, service: &ServiceName, members: &[InstanceId]) -> BTreeSet<InstanceId> {
        self.services.unhealthy(service, members).await
    }

    async fn fault(&self, service: &ServiceName, fault: &Name) -> Result<Option<String>, String> {
        let masked = |text| self.masker.masked(text);
        self.services.fault(service, fault).await.map(|says| says.map(masked)).map_err(masked)
    }

    async fn accept_fault(&self, service: &ServiceName, fault: &Name) -> Result<(), String> {
        self.services.accept_fault(service, fault).await.map_err(|why| self.masker.masked(why))
    }

    fn ignore_fault(&self, service: &ServiceName, fault: &Name) {
        self.services.ignore_fault(service, fault);
    }

    fn expect_phases(&self, instances: Vec<Arc<Instance>>) {
        self.services.expect_phases(instances);
    }

    fn switched(&self, instance: &InstanceId, to: Digest) {
        self.services.switched(instance, to);
    }

    async fn read_setting(&self, service: &ServiceName, setting: &Name) -> Result<Value, String> {
        self.services.read_setting(service, setting).await.map_err(|why| self.masker.masked(why))
    }

    async fn read_setting_since(&self, service: &ServiceName, setting: &Name, since: u64) -> Result<Value, String> {
        self.services.read_setting_since(service, setting, since).await.map_err(|why| self.masker.masked(why))
    }

    async fn write_setting(&self, service: &ServiceName, setting: &Name, value: &Value) -> Result<(), WriteError> {
        let written = self.services.write_setting(service, setting, value).await;
        written.map_err(|error| WriteError { why: self.masker.masked(error.why), ..error })
    }

    async fn read_own_setting(&self, instance: &InstanceId, setting: &Name) -> Result<Value, String> {
        self.services.read_own_setting(instance, setting).await.map_err(|why| self.masker.masked(why))
    }

    async fn write_own_setting(&self, instance: &InstanceId, setting: &Name, value: &Value) -> Result<(), WriteError> {
        let written = self.services.write_own_setting(instance, setting, value).await;
        written.map_err(|error| WriteError { why: self.masker.masked(error.why), ..error })
    }

    async fn call(&self, instance: &InstanceId, when: HookTime, index: usize) -> Result<(), String> {
        self.services.call(instance, when, index).await.map_err(|why| self.masker.masked(why))
    }

    async fn remaining_data(&self, instance: &InstanceId) -> Result<Vec<Value>, String> {
        self.services.remaining_data(instance).await.map_err(|why| self.masker.masked(why))
    }

    async fn why_data_remains(&self, instance: &InstanceId, left: &[Value]) -> Option<String> {
        self.services.why_data_remains(instance, left).await.map(|why| self.masker.masked(why))
    }

    async fn work_left(&self, awaited: &AwaitedWork) -> WorkLeft {
        let WorkLeft { by_unit, failure } = self.services.work_left(awaited).await;
        let mut masked = WorkLeft { failure: failure.map(|why| self.masker.masked(why)), ..WorkLeft::default() };
        for (unit, pieces) in by_unit {
            masked.add(&unit, pieces.into_iter().map(|(name, amount)| (self.masker.masked(name), amount)));
        }
        masked
    }

    fn heartbeats(&self) -> Option<&dyn Heartbeats> {
        Some(self)
    }

    async fn status(&self, service: &ServiceName) -> Vec<String> {
        let lines = self.services.status(service).await;
        lines.into_iter().map(|line| self.masker.masked(line)).collect()
    }

    async fn preview(&self, service: &ServiceName) -> Vec<String> {
        self.services.preview(service).await.into_iter().map(|line| self.masker.masked(line)).collect()
    }

    async fn status_values(&self, service: &ServiceName) -> Vec<ValueReading> {
        let masked = |ValueReading { name, value, text }| {
            let value = value.map(|value| self.masker.masked_json(value)).map_err(|why| self.masker.masked(why));
            ValueReading { name, value, text: self.masker.masked(text) }
        };
        self.services.status_values(service).await.into_iter().map(masked).collect()
    }

    async fn silence(&self, request: &SilenceRequest) -> Result<Option<String>, String> {
        self.services.silence(request).await.map_err(|why| self.masker.masked(why))
    }
}

#[async_trait]
impl Heartbeats for MaskedServices {
    async fn written(&self, writer: &InstanceId) -> Result<WrittenHeartbeat, String> {
        self.unmasked_heartbeats()?.written(writer).await.map_err(|why| self.masker.masked(why))
    }

    async fn burst(&self, sender: &HeartbeatSender<'_>) -> Result<WrittenHeartbeat, String> {
        self.unmasked_heartbeats()?.burst(sender).await.map_err(|why| self.masker.masked(why))
    }

    async fn arrived(&self, flow: &HeartbeatFlow<'_>, ranges: &[HeartbeatRange]) -> Result<HeartbeatArrivals, String> {
        self.unmasked_heartbeats()?.arrived(flow, ranges).await.map_err(|why| self.masker.masked(why))
    }

    async fn longest_delay(&self, flow: &HeartbeatFlow<'_>, ranges: &[HeartbeatRange]) -> Result<Option<i64>, String> {
        self.unmasked_heartbeats()?.longest_delay(flow, ranges).await.map_err(|why| self.masker.masked(why))
    }
}
