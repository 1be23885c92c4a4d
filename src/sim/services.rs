//! [`Services`] in memory: they give verdicts without protocols.

use super::SimCluster;
use super::faults::{FaultTime, ReadTarget};
use super::placement::{PLACEMENT_RULE, keeps_enough_copies};
use super::trace::Effect;
use crate::desired::Instance;
use crate::host::{AwaitedWork, Heartbeats, HookTime, Question, Services, SilenceRequest, WorkLeft, WriteError};
use crate::inventory::{ValueReading, Verdict};
use crate::model::{BackupSection, BackupStage, Digest, InstanceId, Name, ServiceName};
use async_trait::async_trait;
use serde_json::{Map, Value};
use std::collections::BTreeSet;
use std::sync::Arc;

/// The services of the simulated platform.
pub(super) struct SimServices {
    pub(super) cluster: SimCluster,
}

impl SimServices {
    /// Such a setting is written before its own service starts.
    fn is_kept_by_other_service(&self, service: &ServiceName, setting: &Name) -> bool {
        let world = self.cluster.world();
        let member = world.members.values().find(|member| member.service == *service);
        member.is_some_and(|member| {
            member.software.0.settled.iter().any(|rule| rule.setting == *setting && rule.before_start)
        })
    }

    /// Such a setting reads as its differences, and a write leaves none.
    fn is_resource(&self, service: &ServiceName, setting: &Name) -> bool {
        let world = self.cluster.world();
        let member = world.members.values().find(|member| member.service == *service);
        member.and_then(|member| member.software.0.settings.get(setting)).is_some_and(|one| one.entries.is_some())
    }

    /// An error when no member of the service is ready.
    fn answers(&self, service: &ServiceName) -> Result<(), String> {
        let mut world = self.cluster.world();
        let ready = world.settled().ready();
        let any = ready.iter().any(|id| world.members.get(id).is_some_and(|member| member.service == *service));
        if any { Ok(()) } else { Err(format!("no member of {service} answers")) }
    }
}

#[async_trait]
impl Services for SimServices {
    async fn ask(&self, question: &Question) -> Verdict {
        let target = match question {
            Question::Ready(id) | Question::Serves { instance: id, .. } => ReadTarget::Instance(id.clone()),
            _ => ReadTarget::Service,
        };
        if let Err(why) = self.cluster.read_begins(target).await {
            return Verdict::unanswered(why);
        }
        self.cluster.count_question(question);
        let mut world = self.cluster.world();
        let world = world.settled();
        let verdict = |answer: Result<(), String>| match answer {
            Ok(()) => Verdict::yes(""),
            Err(says) => Verdict::no(says),
        };
        match question {
            Question::Ready(id) | Question::Serves { instance: id, .. } if !world.ready().contains(id) => {
                verdict(Err(format!("{id} does not serve")))
            }
            Question::Serves { version: None, .. } => verdict(Ok(())),
            Question::Ready(id) if world.answers_as(id, None) => verdict(Ok(())),
            Question::Serves { instance: id, version } if world.answers_as(id, version.as_ref()) => verdict(Ok(())),
            Question::Ready(id) | Question::Serves { instance: id, .. } => {
                verdict(Err(format!("{id} runs another version")))
            }
            Question::Service { service, members, unhealthy, .. } => {
                verdict(world.healthy(service, members, unhealthy))
            }
            Question::HealthySample { service, asked, .. } => {
                verdict(world.healthy(service, &Vec::from_iter(asked.clone()), &BTreeSet::new()))
            }
            Question::Safe { rule, .. } | Question::SafeTogether { rule, .. }
                if world.faults.never_safe.contains(rule) =>
            {
                verdict(Err(format!("{rule} never holds")))
            }
            Question::Safe { instance, rule } if rule.as_str() == PLACEMENT_RULE => {
                verdict(keeps_enough_copies(&world.placement, std::slice::from_ref(instance)))
            }
            Question::SafeTogether { instances, rule } if rule.as_str() == PLACEMENT_RULE => {
                verdict(keeps_enough_copies(&world.placement, instances))
            }
            Question::Safe { instance, .. } => verdict(world.safe_to_stop(instance)),
            Question::SafeTogether { instances, .. } => {
                verdict(instances.iter().try_for_each(|instance| world.safe_to_stop(instance)))
            }
            Question::Before { service, members, .. } => verdict(world.may_begin(service, members)),
            Question::Backup { stage: BackupStage::Whole, .. }
                if world.faults.never_safe.iter().any(|rule| rule.as_str() == BackupSection::NAME) =>
            {
                verdict(Err("the backup is partial".to_owned()))
            }
            Question::Backup { .. } => verdict(Ok(())),
            Question::GoesLast(id) if world.leaders().contains(id) => verdict(Ok(())),
            Question::GoesLast(id) => verdict(Err(format!("{id} does not lead"))),
            Question::Presents { instance, certificate } => verdict(world.presents(instance, *certificate)),
        }
    }

    async fn unhealthy(&self, _service: &ServiceName, members: &[InstanceId]) -> BTreeSet<InstanceId> {
        let mut world = self.cluster.world();
        let world = world.settled();
        members.iter().filter(|id| world.ails(id)).cloned().collect()
    }

    async fn read_setting(&self, service: &ServiceName, setting: &Name) -> Result<Value, String> {
        self.cluster.read_begins(ReadTarget::Service).await?;
        self.answers(service)?;
        Ok(self.cluster.setting(service, setting))
    }

    async fn write_setting(&self, service: &ServiceName, setting: &Name, value: &Value) -> Result<(), WriteError> {
        let number = self.cluster.operation_begins().await;
        if !self.is_kept_by_other_service(service, setting) {
            self.answers(service)?;
        }
        let takes = self.cluster.world().faults.write_takes;
        if !takes.is_zero() {
            tokio::time::sleep(takes).await;
        }
        {
            let mut world = self.cluster.world();
            if world.faults.unwritable.contains(setting) {
                return Err(format!("{service} refuses to write {setting}").into());
            }
            if world.faults.unrenderable.contains(setting) {
                return Err(WriteError { why: "the request can't be made".to_owned(), is_permanent: true });
            }
            let same = |name: &ServiceName, other: &Name| name == service && other == setting;
            let records = world.hosts.values().flat_map(|machine| machine.undo.values());
            let recorded = records.into_iter().any(|record| same(&record.service, &record.setting));
            let (service, setting, value) = (service.clone(), setting.clone(), value.clone());
            world.note(Effect::Setting { service, setting, value, recorded });
        }
        let stored = if self.is_resource(service, setting) { Value::Object(Map::new()) } else { value.clone() };
        self.cluster.set_setting(service, setting, stored);
        self.cluster.world().drain_named(value);
        if self.cluster.dies(number, FaultTime::After) || self.cluster.dies(number, FaultTime::During) {
            self.cluster.die().await;
        }
        Ok(())
    }

    async fn call(&self, instance: &InstanceId, when: HookTime, _index: usize) -> Result<(), String> {
        let number = self.cluster.operation_begins().await;
        let service = self.cluster.world().members.get(instance).map(|member| member.service.clone());
        self.answers(&service.ok_or("it is no member of a service")?)?;
        self.cluster.world().note(Effect::Call { instance: instance.clone() });
        if when == HookTime::ReloadTls {
            self.cluster.world().reload_tls(instance);
        }
        if self.cluster.dies(number, FaultTime::After) {
            self.cluster.die().await;
        }
        Ok(())
    }

    async fn silence(&self, request: &SilenceRequest) -> Result<Option<String>, String> {
        self.cluster.operation_begins().await;
        self.answers(&request.service)?;
        let SilenceRequest { instance, host, id, lasts, .. } = request.clone();
        let mut world = self.cluster.world();
        let id = id.unwrap_or_else(|| world.pid().to_string());
        world.note(Effect::Silence { instance, host, id: id.clone(), lasts });
        Ok(lasts.map(|_| id))
    }

    async fn remaining_data(&self, instance: &InstanceId) -> Result<Vec<Value>, String> {
        self.cluster.read_begins(ReadTarget::Service).await?;
        Ok(self.cluster.world().settled().left(instance))
    }

    async fn why_data_remains(&self, _: &InstanceId, _: &[Value]) -> Option<String> {
        None
    }

    async fn work_left(&self, awaited: &AwaitedWork) -> WorkLeft {
        match self.cluster.read_begins(ReadTarget::Service).await {
            Ok(()) => self.cluster.world().settled().work_left(awaited),
            Err(why) => WorkLeft { failure: Some(why), ..WorkLeft::default() },
        }
    }

    fn heartbeats(&self) -> Option<&dyn Heartbeats> {
        Some(&self.cluster)
    }

    async fn status(&self, service: &ServiceName) -> Vec<String> {
        let mut world = self.cluster.world();
        let ready = world.settled().ready();
        let members = world.members.iter().filter(|(_, member)| member.service == *service);
        let (all, up) = members.fold((0, 0), |(all, up), (id, _)| (all + 1, up + usize::from(ready.contains(id))));
        vec![format!("{up} of {all} serve")]
    }

    fn for_one_look(&self) -> Option<Arc<dyn Services>> {
        None
    }

    async fn fault(&self, _: &ServiceName, _: &Name) -> Result<Option<String>, String> {
        Ok(None)
    }

    async fn accept_fault(&self, _: &ServiceName, _: &Name) -> Result<(), String> {
        Ok(())
    }

    fn ignore_fault(&self, _: &ServiceName, _: &Name) {}

    fn expect_phases(&self, _: Vec<Arc<Instance>>) {}

    fn switched(&self, _: &InstanceId, _: Digest) {}

    async fn read_own_setting(&self, instance: &InstanceId, setting: &Name) -> Result<Value, String> {
        self.cluster
            .own_setting(instance, setting)
            .ok_or_else(|| format!("{instance} has no setting {setting} of its own"))
    }

    async fn write_own_setting(&self, instance: &InstanceId, setting: &Name, value: &Value) -> Result<(), WriteError> {
        self.read_own_setting(instance, setting).await?;
        self.cluster.set_own_setting(instance, setting, value.clone());
        Ok(())
    }

    async fn status_values(&self, _: &ServiceName) -> Vec<ValueReading> {
        Vec::new()
    }
}

impl SimCluster {
    /// Begins an operation of the controller, and returns its number. Never returns when the controller is dead, or
    /// dies before the effect.
    pub(super) async fn operation_begins(&self) -> usize {
        self.alive().await;
        let (number, dies) = self.world().next_operation();
        if dies == Some(FaultTime::Before) {
            self.die().await;
        }
        number
    }

    /// Whether the controller dies at this moment of this operation.
    pub(super) fn dies(&self, number: usize, when: FaultTime) -> bool {
        self.world().faults.crash.is_some_and(|crash| crash.at == number && crash.when == when)
    }

    /// The controller dies: its future never goes on.
    pub(super) async fn die(&self) {
        self.died.send_replace(true);
        std::future::pending::<()>().await;
    }

    /// Never returns when the controller is dead.
    pub(super) async fn alive(&self) {
        if *self.died.borrow() {
            std::future::pending::<()>().await;
        }
    }
}
