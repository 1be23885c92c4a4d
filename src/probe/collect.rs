//! Observes all services for a plan or `status`.

use super::questioning::Questioning;
use super::sources::hide_secrets;
use crate::desired::{DesiredService, Instance, Platform};
use crate::host::{Question, Services};
use crate::inventory::{HostObservation, Observation, ProcessObservation, ServiceObservation, Verdict};
use crate::model::{HostName, InstanceId, LiveSetting, Name, OverrideSource, ProbeKind, ServiceName, Version};
use crate::plan::GateKind;
use futures::future::join_all;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// How long one try of a question may take. That is longer than the limit of most probes.
pub const LOOK_WITHIN: Duration = Duration::from_secs(10);

/// How many instances that time is for, and how much longer it may take for each further one.
const INCLUDED_INSTANCES: usize = 16;
const PER_INSTANCE: Duration = Duration::from_millis(250);

/// The upper limit for any number of instances.
const LONGEST: Duration = Duration::from_secs(30);

/// Probes every service that runs: `ready` of each running instance, `healthy` with those as its members, the settings
/// that `settled`, `live` and `overrides` name, and the lines for `status`. A service that runs nowhere gets only the
/// probes that need no instance.
pub async fn observe_services(
    platform: &Platform,
    hosts: &BTreeMap<HostName, Observation<HostObservation>>,
    services: &dyn Services,
) -> BTreeMap<ServiceName, ServiceObservation> {
    observe_each(platform, hosts, services, Failures::MayPass).await
}

/// The same for services whose answers never change, as in the cases of a module.
pub async fn observe_services_once(
    platform: &Platform,
    hosts: &BTreeMap<HostName, Observation<HostObservation>>,
    services: &dyn Services,
) -> BTreeMap<ServiceName, ServiceObservation> {
    observe_each(platform, hosts, services, Failures::Last).await
}

/// Whether an instance that fails is watched for a while.
#[derive(Clone, Copy)]
enum Failures {
    MayPass,
    Last,
}

async fn observe_each(
    platform: &Platform,
    hosts: &BTreeMap<HostName, Observation<HostObservation>>,
    services: &dyn Services,
    failures: Failures,
) -> BTreeMap<ServiceName, ServiceObservation> {
    // A question about a service may go to each of its instances, so a large platform gets more time.
    let count = platform.services.values().map(|service| running(platform, service, hosts).len()).sum::<usize>();
    let more = PER_INSTANCE.saturating_mul(u32::try_from(count.saturating_sub(INCLUDED_INSTANCES)).unwrap_or(u32::MAX));
    let within = LOOK_WITHIN.saturating_add(more).min(LONGEST);
    let questioning = &Questioning::new(services, within);
    let looks = platform.services.values().map(|service| async move {
        let members = running(platform, service, hosts);
        let look = ServiceLook { platform, service, hosts, questioning };
        let observed = match failures {
            _ if members.is_empty() => look.before_start().await,
            Failures::MayPass => look.observe(members).await,
            Failures::Last => look.look(members).await,
        };
        (service.name.clone(), observed)
    });
    join_all(looks).await.into_iter().collect()
}

/// Running instances of a service by name, removed ones included.
fn running(
    platform: &Platform,
    service: &DesiredService,
    hosts: &BTreeMap<HostName, Observation<HostObservation>>,
) -> Vec<InstanceId> {
    let runs = |id: &&InstanceId| {
        let host = hosts.get(&id.host).and_then(Observation::seen);
        let instance = host.and_then(|host| host.instances.get(id.role.as_str()));
        instance.is_some_and(|instance| matches!(instance.process, ProcessObservation::Running(_)))
    };
    let removed = platform.removed_of(&service.name).map(|instance| &instance.id);
    service.instances.iter().chain(removed).filter(runs).cloned().collect::<BTreeSet<_>>().into_iter().collect()
}

/// The version that an instance runs, if its generation shows it.
fn version(
    service: &DesiredService,
    hosts: &BTreeMap<HostName, Observation<HostObservation>>,
    id: &InstanceId,
) -> Option<Version> {
    let seen = hosts.get(&id.host).and_then(Observation::seen)?.instances.get(id.role.as_str())?;
    seen.version_of(&service.module)
}

/// The observation of one service.
struct ServiceLook<'a> {
    platform: &'a Platform,
    service: &'a DesiredService,
    hosts: &'a BTreeMap<HostName, Observation<HostObservation>>,
    questioning: &'a Questioning<'a>,
}

impl ServiceLook<'_> {
    /// An instance that wakes from a pause fails `ready` for some seconds, and a plan would restart it as broken, or take it
    /// for the cause of an unread setting. So its failure counts only if it lasts. Otherwise the service is asked once more.
    async fn observe(&self, members: Vec<InstanceId>) -> ServiceObservation {
        let first = self.look(members.clone()).await;
        let suspects = self.unproven_failures(&first);
        let watched =
            suspects.iter().map(async |id| (id, self.questioning.keeps_failing(&self.serves_question(id)).await));
        let lasts: BTreeMap<&InstanceId, bool> = join_all(watched).await.into_iter().collect();
        if lasts.values().all(|lasts| *lasts) {
            return first;
        }
        let mut second = ServiceLook { questioning: &self.questioning.anew(), ..*self }.look(members).await;
        for id in self.unproven_failures(&second).into_iter().filter(|id| lasts.get(id) != Some(&true)) {
            second.ready.entry(id).and_modify(|verdict| {
                *verdict = Verdict::unanswered(format!("its answers keep changing: {}", verdict.says));
            });
        }
        second
    }

    /// The instances that fail `ready` while they have new files or a setting is unread, unless a trial, a hold or a crash
    /// loop explains that.
    fn unproven_failures(&self, observed: &ServiceObservation) -> Vec<InstanceId> {
        let mut settings = observed.own.values().chain([&observed.settings]).flat_map(BTreeMap::values);
        let has_unread = settings.any(Result::is_err);
        let if_unproven = |id: &InstanceId| {
            let (host, role) = (self.hosts.get(&id.host)?.seen()?, id.role.as_str());
            let seen = host.instances.get(role)?;
            let is_explained = seen.on_trial || seen.held.is_some() || host.facts.crash_loops.contains_key(role);
            let has_new_files = seen.current? != self.platform.declared.get(id)?.content_generation;
            (!is_explained && (has_new_files || has_unread)).then(|| id.clone())
        };
        observed.ready.iter().filter(|(_, verdict)| verdict.fails()).filter_map(|(id, _)| if_unproven(id)).collect()
    }

    async fn look(&self, members: Vec<InstanceId>) -> ServiceObservation {
        let module = &self.service.module;
        let instances = || self.service.instances.iter().filter_map(|id| self.platform.declared.get(id));
        let is_used = |live: &&LiveSetting| instances().any(|instance| instance.takes(live));
        // Settings of the whole service, and those that each instance has for itself.
        let live = |each: bool| {
            module.live.iter().filter(move |live| live.each == each).filter(is_used).map(|live| &live.setting)
        };
        let sources = |each: bool| module.overrides.sources.iter().filter(move |source| source.each == each);
        let is_read = |source: &&OverrideSource| instances().any(|instance| instance.uses_source(source));
        let shared_sources = sources(false).filter(is_read).map(|source| &source.setting);
        let shared_settings: BTreeSet<&Name> =
            module.settled.iter().map(|rule| &rule.setting).chain(live(false)).chain(shared_sources).collect();
        let own_settings: BTreeSet<&Name> = live(true).chain(sources(true).map(|source| &source.setting)).collect();
        let name = &self.service.name;
        let healthy = Question::of_service(name.clone(), GateKind::Healthy, members.clone());
        let has = |id: &InstanceId, setting: &Name| {
            let takes =
                |instance: &Instance| module.live.iter().any(|live| live.setting == *setting && instance.takes(live));
            let uses = |instance: &Instance| {
                sources(true).any(|source| source.setting == *setting && instance.uses_source(source))
            };
            self.platform.instance(id).is_some_and(takes) || self.platform.declared.get(id).is_some_and(uses)
        };
        let pairs = members.iter().flat_map(|id| own_settings.iter().map(move |setting| (id.clone(), *setting)));
        let pairs = pairs.filter(|(id, setting)| has(id, setting));
        let questions = members.iter().flat_map(|id| self.questions(id, true).map(move |name| (id.clone(), name)));
        let own = join_all(pairs.chain(questions).map(|(id, setting)| async move {
            let value = self.questioning.read(|services| services.read_own_setting(&id, setting)).await;
            (id, setting.clone(), value)
        }));
        let ready = join_all(members.clone().into_iter().map(|id| async move {
            let verdict = self.serves(&id).await;
            (id, verdict)
        }));
        let questions: BTreeSet<&Name> = members.iter().flat_map(|id| self.questions(id, false)).collect();
        let settings = join_all(shared_settings.into_iter().chain(questions).map(|setting| async move {
            let value = self.questioning.read(|services| services.read_setting(name, setting)).await;
            (setting.clone(), value)
        }));
        let lines = self.questioning.until(|services| services.status(name), |_| true);
        let (ready, healthy, settings, own, lines, faults, preview) = tokio::join!(
            ready,
            self.questioning.ask(&healthy),
            settings,
            own,
            lines,
            self.faults(|_| true),
            self.preview(|_| true)
        );
        let mut own_by_instance: BTreeMap<InstanceId, BTreeMap<Name, _>> = BTreeMap::new();
        for (id, setting, value) in own {
            own_by_instance.entry(id).or_default().insert(setting, value);
        }
        let mut observed = ServiceObservation {
            own: own_by_instance,
            ready: ready.into_iter().collect(),
            healthy: Some(healthy),
            settings: settings.into_iter().collect(),
            faults,
            preview,
            lines: lines.unwrap_or_else(|late| vec![late]),
            ..ServiceObservation::default()
        };
        hide_secrets(self.platform, self.service, &mut observed);
        observed
    }

    async fn before_start(&self) -> ServiceObservation {
        let is_observed = |id: &InstanceId| self.hosts.get(&id.host).and_then(Observation::seen).is_some();
        if !self.service.instances.iter().any(is_observed) {
            return ServiceObservation::default();
        }
        let can_be_sent = ProbeKind::needs_no_instance;
        let (faults, preview) = tokio::join!(self.faults(can_be_sent), self.preview(can_be_sent));
        ServiceObservation { faults, preview, ..ServiceObservation::default() }
    }

    async fn preview(&self, can_be_sent: fn(&ProbeKind) -> bool) -> Vec<String> {
        if !self.service.module.preview.as_ref().is_some_and(|preview| can_be_sent(&preview.read.probe.kind)) {
            return Vec::new();
        }
        let lines = self.questioning.until(|services| services.preview(&self.service.name), |_| true).await;
        lines.unwrap_or_else(|late| vec![format!("the preview can't be read: {late}")])
    }

    async fn faults(&self, can_be_sent: fn(&ProbeKind) -> bool) -> BTreeMap<Name, Result<String, String>> {
        let rules = self.service.module.faults.iter().filter(|rule| can_be_sent(&rule.find.probe.kind));
        let found = rules.map(|rule| async move {
            let late = |late| Err(format!("the fault `{}` can't be read: {late}", rule.name));
            let read = self.questioning.until(|services| services.fault(&self.service.name, &rule.name), Result::is_ok);
            let says = read.await.unwrap_or_else(late);
            Some((rule.name.clone(), says.transpose()?))
        });
        join_all(found).await.into_iter().flatten().collect()
    }

    /// The questions of `consequences` that a declared instance is asked: for itself, or for its service.
    fn questions(&self, id: &InstanceId, each: bool) -> impl Iterator<Item = &Name> {
        let instance = self.platform.declared.get(id);
        let rules = self.service.module.consequences.iter().filter(move |rule| rule.each == each);
        rules.filter(move |rule| instance.is_some_and(|one| one.question_of(rule).is_some())).map(|rule| &rule.answer)
    }

    /// A process in a crash loop may pass `ready` between two of its ends, and its module may have no such gate.
    async fn serves(&self, id: &InstanceId) -> Verdict {
        let host = self.hosts.get(&id.host).and_then(Observation::seen);
        if let Some(restarts) = host.and_then(|host| host.facts.crash_loops.get(id.role.as_str())) {
            return Verdict::no(format!("its process keeps ending, {restarts} times so far; see `esplan logs {id}`"));
        }
        self.questioning.confirm(&self.serves_question(id)).await
    }

    fn serves_question(&self, id: &InstanceId) -> Question {
        Question::Serves { instance: id.clone(), version: version(self.service, self.hosts, id) }
    }
}
