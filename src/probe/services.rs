//! [`Services`] by the modules' probes.

use super::dial::Dial;
use super::faults::{self, AcceptedFaults};
use super::given::GivenAnswers;
use super::judge;
use super::running::RunningInstances;
use super::scope::ProbeScope;
use super::source::ProbeSource;
use super::stop_rules::stop_rule_about;
use super::values::{ERROR, ask, ask_for_rule, own_setting, question, read, write};
use crate::desired::{DesiredService, Instance, Platform};
use crate::host::{AwaitedWork, Heartbeats, HookTime, Question, Services, SilenceRequest, WorkLeft, WriteError};
use crate::inventory::{ValueReading, Verdict, printable};
use crate::model::{
    Digest, FaultRule, Gate, Hook, InstanceId, KnownFault, Name, ServiceGate, ServiceName, ServiceSetting, Version,
};
use crate::plan::GateKind;
use async_trait::async_trait;
use serde_json::{Map, Value};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Probes services over a [`Dial`], as their modules declare.
pub struct Prober {
    platform: Arc<Platform>,
    source: ProbeSource,
    /// Shared with its looks.
    running: Arc<RunningInstances>,
    accepted: AcceptedFaults,
}

impl Prober {
    /// For the instances of a platform.
    pub fn new(platform: Arc<Platform>, dial: Arc<dyn Dial>) -> Self {
        Self::with_source(platform, ProbeSource::Network { dial, rejected: Arc::default(), shared: None })
    }

    /// For a test case of a module, which has the answers.
    pub fn with_answers(platform: Arc<Platform>, answers: Arc<GivenAnswers>) -> Self {
        Self::with_source(platform, ProbeSource::Case(answers))
    }

    fn with_source(platform: Arc<Platform>, source: ProbeSource) -> Self {
        Self { platform, source, running: Arc::default(), accepted: AcceptedFaults::default() }
    }

    /// For a test case, which says what had a fault before the run.
    pub fn accept_known_fault(&self, service: &ServiceName, known: &KnownFault) {
        self.accepted.add(service, &known.fault, known.counts.clone());
    }

    fn fault_rule<'a>(&'a self, service: &ServiceName, name: &Name) -> Result<(&'a FaultRule, ProbeScope<'a>), String> {
        let service = self.service(service)?;
        let rule = service.module.faults.iter().find(|rule| rule.name == *name);
        let rule = rule.ok_or_else(|| format!("module {} has no fault `{name}`", service.module.name.value))?;
        Ok((rule, self.scope(self.members(service, false), None)))
    }

    fn for_look(&self, source: ProbeSource) -> Self {
        Self {
            platform: Arc::clone(&self.platform),
            source,
            running: Arc::clone(&self.running),
            accepted: self.accepted.clone(),
        }
    }

    /// An instance with the ports that it listens on now.
    pub(super) fn instance_now(&self, id: &InstanceId) -> Option<&Instance> {
        self.running.now(&self.platform, id)
    }

    /// Instances with the ports that they listen on now, by name.
    pub(super) fn instances_now<'a>(&'a self, ids: impl IntoIterator<Item = &'a InstanceId>) -> Vec<&'a Instance> {
        let mut list: Vec<_> = ids.into_iter().filter_map(|id| self.instance_now(id)).collect();
        list.sort_by(|a, b| a.id.cmp(&b.id));
        list.dedup_by(|a, b| a.id == b.id);
        list
    }

    pub(super) fn scope<'a>(&'a self, members: Vec<&'a Instance>, subject: Option<&'a Instance>) -> ProbeScope<'a> {
        let service = members.first().map(|member| &member.service);
        let removed = service.into_iter().flat_map(|service| self.platform.removed_of(service));
        let leaving = removed.filter(|one| members.iter().all(|member| member.id != one.id)).collect();
        let latest = service.and_then(|service| self.running.latest(&self.platform, service));
        ProbeScope {
            platform: &self.platform,
            source: &self.source,
            running: &self.running,
            members,
            leaving,
            unhealthy: const { &BTreeSet::new() },
            sample: None,
            subject,
            latest,
            client: None,
            expects_members: false,
            needs_success: false,
            names: Map::new(),
            reader: None,
        }
    }

    /// The scope of a question about an instance. Its probes may use the other members of the service too.
    pub(super) fn scope_of<'a>(&'a self, id: &InstanceId) -> Result<(&'a Instance, ProbeScope<'a>), String> {
        let instance = self.instance_now(id).ok_or_else(|| format!("{id} is not declared"))?;
        let service = self.platform.services.get(&instance.service);
        let members =
            service.map_or_else(Vec::new, |service| self.members(service, self.platform.removed.contains_key(id)));
        Ok((instance, self.scope(members, Some(instance))))
    }

    /// The members that probes of a service may use. Removed instances are among them when the question is about one of
    /// them, or when no other instance is declared.
    pub(super) fn members<'a>(&'a self, service: &'a DesiredService, is_about_removed: bool) -> Vec<&'a Instance> {
        let removed = self.platform.removed_of(&service.name).map(|instance| &instance.id);
        let removed = removed.filter(|_| is_about_removed || service.instances.is_empty());
        self.instances_now(service.instances.iter().chain(removed))
    }

    pub(super) fn service(&self, name: &ServiceName) -> Result<&DesiredService, String> {
        self.platform.services.get(name).ok_or_else(|| format!("service {name} is not declared"))
    }

    fn setting<'a>(
        &'a self,
        service: &ServiceName,
        name: &Name,
    ) -> Result<(&'a ServiceSetting, ProbeScope<'a>), String> {
        let service = self.service(service)?;
        let module = &service.module;
        let setting = module.settings.get(name);
        let setting = setting.ok_or_else(|| format!("module {} has no setting `{name}`", module.name.value))?;
        Ok((setting, self.scope(self.members(service, false), None)))
    }

    async fn gate(scope: &ProbeScope<'_>, gate: &Gate) -> Verdict {
        let probes = gate.probes.iter().filter(|probe| scope.subject.is_none_or(|subject| subject.is_probed_by(probe)));
        judge::all(futures::future::join_all(probes.map(|probe| scope.verdict(probe))).await)
    }

    /// Whether an instance serves as it is declared.
    async fn ready(&self, id: &InstanceId) -> Result<Verdict, String> {
        let (instance, scope) = self.scope_of(id)?;
        Self::ready_in(instance, &scope).await
    }

    /// Whether an instance serves at the version that it runs. Its plugins are not compared.
    async fn serves(&self, id: &InstanceId, version: Option<&Version>) -> Result<Verdict, String> {
        let (instance, mut scope) = self.scope_of(id)?;
        if let Some(version) = version {
            scope.names.insert("version".to_owned(), version.number().into());
        }
        scope.names.insert("plugins".to_owned(), Value::Array(Vec::new()));
        scope.names.insert("as_declared".to_owned(), false.into());
        Self::ready_in(instance, &scope).await
    }

    async fn ready_in(instance: &Instance, scope: &ProbeScope<'_>) -> Result<Verdict, String> {
        let id = &instance.id;
        Ok(match &instance.module.ready {
            Some(gate) => Self::gate(scope, gate).await,
            None => judge::holds(&format!("{id}: the module has no `ready` gate")),
        })
    }

    async fn service_gate(
        &self,
        service: &ServiceName,
        kind: GateKind,
        members: &[InstanceId],
        unhealthy: &BTreeSet<InstanceId>,
        sample: Option<&BTreeSet<InstanceId>>,
    ) -> Result<Verdict, String> {
        let module = &self.service(service)?.module;
        let (gate, word) = match kind {
            GateKind::Healthy => (&module.healthy, ServiceGate::Healthy),
            GateKind::Converged => (&module.converged, ServiceGate::Converged),
        };
        let scope =
            ProbeScope { expects_members: true, unhealthy, sample, ..self.scope(self.instances_now(members), None) };
        match (gate, kind) {
            (Some(gate), _) => match Self::gate(&scope, gate).await {
                own if own.holds() => {
                    Ok(self.accepted.blocking(service, &module.faults, word, &scope).await.unwrap_or(own))
                }
                own => Ok(own),
            },
            (None, GateKind::Converged) => Ok(judge::holds("the module has no `converged` gate")),
            // Without a gate, a service is healthy when each of its instances serves.
            (None, GateKind::Healthy) => {
                let is_asked = |id: &InstanceId| sample.is_none_or(|sample| sample.contains(id));
                let members = members.iter().filter(|id| !unhealthy.contains(id) && is_asked(id));
                let ready = futures::future::join_all(members.map(|id| self.ready(id))).await;
                Ok(judge::each(&ready.into_iter().collect::<Result<Vec<_>, _>>()?))
            }
        }
    }

    /// Whether a rule allows to stop these instances at the same time. It is judged once, for the first one that it is about.
    async fn safe(&self, ids: &[InstanceId], rule: &Name) -> Result<Verdict, String> {
        for id in ids {
            let (instance, mut scope) = self.scope_of(id)?;
            let Some(declared) = stop_rule_about(instance, rule)? else { continue };
            let others = ids.iter().filter(|other| *other != id).map(ToString::to_string);
            scope.names.insert("stops_with".to_owned(), others.collect());
            scope.needs_success = true;
            return Ok(scope.verdict(&declared.probe).await);
        }
        Ok(judge::holds("the rule is not about this instance"))
    }

    async fn before(
        &self,
        service: &ServiceName,
        phase: &Name,
        rule: &Name,
        members: &[InstanceId],
    ) -> Result<Verdict, String> {
        let module = &self.service(service)?.module;
        let declared = module.phases.iter().find_map(|phases| phases.rule(phase, rule));
        let declared = declared.ok_or_else(|| format!("module {} has no rule `{rule}`", module.name.value))?;
        let scope = self.scope(self.instances_now(members), None);
        let scope = ProbeScope { expects_members: true, needs_success: true, ..scope };
        Ok(scope.verdict(&declared.probe).await)
    }

    async fn goes_last(&self, id: &InstanceId) -> Result<Verdict, String> {
        let (instance, scope) = self.scope_of(id)?;
        Ok(scope.leads(instance).await)
    }
}

#[async_trait]
impl Services for Prober {
    async fn ask(&self, question: &Question) -> Verdict {
        // The probes of one gate may need the same answer.
        let look = self.for_look(self.source.within_a_look());
        let verdict = match question {
            Question::Ready(id) => look.ready(id).await,
            Question::Serves { instance, version } => look.serves(instance, version.as_ref()).await,
            Question::Service { service, gate, members, unhealthy } => {
                look.service_gate(service, *gate, members, unhealthy, None).await
            }
            Question::HealthySample { service, members, asked, unhealthy } => {
                look.service_gate(service, GateKind::Healthy, members, unhealthy, Some(asked)).await
            }
            Question::Safe { instance, rule } => look.safe(std::slice::from_ref(instance), rule).await,
            Question::SafeTogether { instances, rule } => look.safe(instances, rule).await,
            Question::Before { service, phase, rule, members } => look.before(service, phase, rule, members).await,
            Question::Backup { service, stage, started } => look.backup(service, *stage, *started).await,
            Question::GoesLast(id) => look.goes_last(id).await,
            Question::Presents { instance, certificate } => look.presents(instance, *certificate).await,
        };
        let verdict = verdict.unwrap_or_else(|why| judge::failed(&why));
        if let (Question::Ready(id), true) = (question, verdict.holds())
            && let Some(instance) = self.platform.instance(id)
        {
            self.running.note_ready(instance);
        }
        verdict
    }

    fn for_one_look(&self) -> Option<Arc<dyn Services>> {
        Some(Arc::new(self.for_look(self.source.for_one_look())))
    }

    async fn unhealthy(&self, service: &ServiceName, members: &[InstanceId]) -> BTreeSet<InstanceId> {
        let Ok(declared) = self.service(service) else { return BTreeSet::new() };
        let Some(gate) = &declared.module.healthy else {
            let ready = futures::future::join_all(members.iter().map(|id| self.ready(id))).await;
            let fails = |ready: &Result<Verdict, String>| ready.as_ref().is_ok_and(Verdict::fails);
            return members.iter().zip(ready).filter(|(_, ready)| fails(ready)).map(|(id, _)| id.clone()).collect();
        };
        let scope = ProbeScope { expects_members: true, ..self.scope(self.instances_now(members), None) };
        let failing = futures::future::join_all(gate.probes.iter().map(|probe| scope.failing(probe))).await;
        failing.into_iter().flatten().collect()
    }

    async fn fault(&self, service: &ServiceName, fault: &Name) -> Result<Option<String>, String> {
        let (rule, scope) = self.fault_rule(service, fault)?;
        faults::describe(rule, &scope).await
    }

    async fn accept_fault(&self, service: &ServiceName, fault: &Name) -> Result<(), String> {
        let (rule, scope) = self.fault_rule(service, fault)?;
        self.accepted.add_present(service, rule, &scope).await
    }

    fn ignore_fault(&self, service: &ServiceName, fault: &Name) {
        self.accepted.add_everything(service, fault);
    }

    fn expect_phases(&self, instances: Vec<Arc<Instance>>) {
        self.running.expect_phases(instances);
    }

    fn switched(&self, instance: &InstanceId, to: Digest) {
        self.running.note_switch(instance, to);
    }

    async fn read_setting(&self, service: &ServiceName, setting: &Name) -> Result<Value, String> {
        let members = self.members(self.service(service)?, false);
        let asked = members.iter().copied().find_map(|one| Some((one, question(one, setting)?)));
        if let Some((instance, question)) = asked {
            return ask_for_rule(instance, question, self.scope(members, None)).await;
        }
        let (setting, scope) = self.setting(service, setting)?;
        read(setting, &scope).await
    }

    async fn read_setting_since(&self, service: &ServiceName, setting: &Name, since: u64) -> Result<Value, String> {
        let (setting, mut scope) = self.setting(service, setting)?;
        scope.names.insert("value".to_owned(), since.into());
        read(setting, &scope).await
    }

    async fn write_setting(&self, service: &ServiceName, setting: &Name, value: &Value) -> Result<(), WriteError> {
        let (setting, scope) = self.setting(service, setting)?;
        write(setting, scope, value).await
    }

    async fn read_own_setting(&self, instance: &InstanceId, setting: &Name) -> Result<Value, String> {
        let (declared, scope) = self.scope_of(instance)?;
        match question(declared, setting) {
            Some(question) => ask_for_rule(declared, question, scope).await,
            None => read(own_setting(declared, setting)?, &scope).await,
        }
    }

    async fn write_own_setting(&self, instance: &InstanceId, setting: &Name, value: &Value) -> Result<(), WriteError> {
        let (declared, scope) = self.scope_of(instance)?;
        write(own_setting(declared, setting)?, scope, value).await
    }

    async fn call(&self, instance: &InstanceId, when: HookTime, index: usize) -> Result<(), String> {
        let (declared, scope) = self.scope_of(instance)?;
        // The caller repeats the request and decides what a failure means, since it reports each try.
        match when.hooks_of(&declared.module).get(index) {
            Some(Hook::Call { probe, .. }) => Ok(scope.write(probe).await?),
            _ => Err(format!("hook {index} of module {} is not a call", declared.module.name.value)),
        }
    }

    async fn remaining_data(&self, instance: &InstanceId) -> Result<Vec<Value>, String> {
        let (declared, mut scope) = self.scope_of(instance)?;
        scope.needs_success = true;
        let drain = declared.module.drain.as_ref().ok_or_else(|| format!("the module of {instance} has no `drain`"))?;
        match ask(&drain.left, &scope).await? {
            Value::Array(left) => Ok(left),
            other => Err(format!(
                "`drain` must give a list of what is left on {instance}; it gave {}",
                printable(&other.to_string(), 100)
            )),
        }
    }

    async fn why_data_remains(&self, instance: &InstanceId, left: &[Value]) -> Option<String> {
        let (declared, mut scope) = self.scope_of(instance).ok()?;
        let probe = declared.module.drain.as_ref()?.stuck.as_ref()?;
        scope.names.insert("left".to_owned(), left.into());
        let result = scope.judge_for(probe, "").await;
        let says = result.context.zip(probe.says.as_ref()).and_then(|(context, says)| context.render(&says.0).ok());
        says.map(|says| printable(says.trim(), ERROR)).filter(|says| !says.is_empty())
    }

    async fn work_left(&self, awaited: &AwaitedWork) -> WorkLeft {
        self.read_progress(awaited).await
    }

    fn heartbeats(&self) -> Option<&dyn Heartbeats> {
        Some(self)
    }

    async fn status(&self, service: &ServiceName) -> Vec<String> {
        self.read_status_lines(service).await
    }

    async fn preview(&self, service: &ServiceName) -> Vec<String> {
        self.read_preview(service).await
    }

    async fn status_values(&self, service: &ServiceName) -> Vec<ValueReading> {
        self.read_status_values(service).await
    }

    async fn silence(&self, request: &SilenceRequest) -> Result<Option<String>, String> {
        self.send_silence(request).await
    }
}
