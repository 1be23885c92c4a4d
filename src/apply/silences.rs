//! Silences the alerts of the instances that a run stops, and of the hosts that it reboots.
//!
//! A silence is short, and is extended while the run lives. So it needs no record: after a lost controller it expires.
//! Nothing here fails a step.

use super::report::EventSubject;
use super::run::{Run, locked};
use crate::host::SilenceRequest;
use crate::model::{Name, ServiceName};
use crate::plan::{Action, Roll};
use futures::future::join_all;
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// How long a silence lasts unless it is extended.
const LASTS: Duration = Duration::from_mins(10);

/// Its age when it is extended. Several attempts may fail before it expires.
const EXTENDED_AFTER: Duration = Duration::from_mins(3);

/// How long it outlasts the recovery: the instance must be scraped, and the rules evaluated, before an alert is resolved.
const GRACE: Duration = Duration::from_mins(2);

/// How often silences are looked at, and how long no stop waits for a service after it has failed.
const RETRY_AFTER: Duration = Duration::from_secs(30);

/// The silences that a run has made, or still has to make.
pub(crate) struct Silences<'a> {
    run: &'a Run<'a>,
    /// By instance or host. A list is locked during its requests.
    open: Mutex<BTreeMap<EventSubject, Arc<tokio::sync::Mutex<Vec<OpenSilence>>>>>,
    /// The last failure of each service that sends alerts.
    failed_at: Mutex<BTreeMap<ServiceName, Instant>>,
}

struct OpenSilence {
    /// It has no id until the service has taken it.
    request: SilenceRequest,
    /// When it has to be made, or extended.
    due: Instant,
}

impl<'a> Silences<'a> {
    pub(crate) fn new(run: &'a Run<'a>) -> Self {
        Self { run, open: Mutex::default(), failed_at: Mutex::default() }
    }

    /// Silences an instance or a host, unless the run has done so.
    pub(super) async fn begin(&self, subject: EventSubject) {
        let (host, instance, verb) = match &subject {
            EventSubject::Instance(id) => (&id.host, Some(id), "stops"),
            EventSubject::Host(host) => (host, None, "reboots"),
            EventSubject::Service(_) | EventSubject::Network {} => return,
        };
        let new = |(service, rule)| {
            let request = SilenceRequest {
                service,
                rule,
                instance: instance.cloned(),
                host: host.clone(),
                id: None,
                lasts: None,
                author: self.run.options.claim.who.clone(),
                comment: format!("esapply {verb} {subject} (run {})", self.run.options.run),
            };
            OpenSilence { request, due: Instant::now() }
        };
        let silences: Vec<OpenSilence> = self.silence_rules().into_iter().map(new).collect();
        if !silences.is_empty() {
            let open = Arc::clone(locked(&self.open).entry(subject).or_insert_with(|| Arc::new(silences.into())));
            self.set_due_silences(&open).await;
        }
    }

    /// Ends the silences of an instance or a host: soon if it is well, and otherwise at once, so that its alerts are sent.
    pub(super) async fn end(&self, subject: &EventSubject, is_well: bool) {
        let Some(open) = locked(&self.open).remove(subject) else { return };
        let silences = std::mem::take(&mut *open.lock().await);
        let made = silences.into_iter().map(|silence| silence.request).filter(|request| request.id.is_some());
        let ends: Vec<_> = made.map(|request| SilenceRequest { lasts: is_well.then_some(GRACE), ..request }).collect();
        let services = self.run.connections.services();
        for request in ends {
            if let Err(why) = services.silence(&request).await {
                let what = format!(
                    "the silence of {subject} stays until it expires, {} minutes at most",
                    LASTS.as_secs() / 60
                );
                self.note_failed_silence(&request.service, &what, &why).await;
            }
        }
    }

    /// Ends the silences of an instance after its roll, unless it is down and a later step starts it or waits for it.
    pub(super) async fn end_after(&self, roll: &Roll, is_done: bool) {
        if is_done && !roll.actions.iter().any(|action| matches!(action, Action::AwaitReady { .. })) {
            return;
        }
        let is_well = is_done || self.run.state().rolled_back.contains(&roll.instance);
        self.end(&EventSubject::Instance(roll.instance.clone()), is_well).await;
    }

    /// Ends the silences that are left at the end of a run.
    pub(super) async fn end_all(&self, is_well: bool) {
        let subjects: Vec<EventSubject> = locked(&self.open).keys().cloned().collect();
        join_all(subjects.iter().map(|subject| self.end(subject, is_well))).await;
    }

    /// Extends the silences for as long as it is polled.
    pub(crate) async fn extend(&self) -> Infallible {
        loop {
            sleep(RETRY_AFTER).await;
            let all: Vec<_> = locked(&self.open).values().cloned().collect();
            join_all(all.iter().map(|open| self.set_due_silences(open))).await;
        }
    }

    async fn set_due_silences(&self, open: &tokio::sync::Mutex<Vec<OpenSilence>>) {
        let mut silences = open.lock().await;
        for silence in silences.iter_mut().filter(|silence| silence.due <= Instant::now()) {
            let failed_at = locked(&self.failed_at).get(&silence.request.service).copied();
            if failed_at.is_some_and(|failed_at| failed_at.elapsed() < RETRY_AFTER) {
                continue;
            }
            match self.set_silence(&silence.request).await {
                Ok(id) => (silence.request.id, silence.due) = (id, Instant::now() + EXTENDED_AFTER),
                Err(why) => {
                    let what = "alerts that this run causes may be sent: they can't be silenced";
                    self.note_failed_silence(&silence.request.service, what, &why).await;
                }
            }
        }
    }

    async fn set_silence(&self, request: &SilenceRequest) -> Result<Option<String>, String> {
        let (services, request) =
            (self.run.connections.services(), SilenceRequest { lasts: Some(LASTS), ..request.clone() });
        match services.silence(&request).await {
            // The service may have lost its silences.
            Err(_) if request.id.is_some() => services.silence(&SilenceRequest { id: None, ..request }).await,
            answer => answer,
        }
    }

    /// Warns of the first failure of a service.
    async fn note_failed_silence(&self, service: &ServiceName, what: &str, why: &str) {
        let earlier = locked(&self.failed_at).insert(service.clone(), Instant::now());
        if earlier.is_none() {
            let subject = EventSubject::Service(service.clone());
            self.run.warn(subject, format!("{what}: {why}")).await;
        }
    }

    /// The rules of all services that may send alerts. One that was never installed sends none, and a destruction stops
    /// them, too.
    fn silence_rules(&self) -> Vec<(ServiceName, Name)> {
        let ours = self.run.platform.services.values().filter(|service| !service.module.silences.is_empty());
        let ours = ours.filter(|service| service.instances.iter().any(|id| self.run.is_installed(id)));
        let ours = ours.map(|service| (&service.name, &service.module));
        let external = self.run.platform.external.values().map(|one| (&one.instance.service, &one.instance.module));
        let mut rules = Vec::new();
        for (service, module) in ours.chain(external).collect::<BTreeMap<_, _>>() {
            rules.extend(module.silences.iter().map(|rule| (service.clone(), rule.name.clone())));
        }
        if !rules.is_empty() && self.run.plan.destroys().is_some() { Vec::new() } else { rules }
    }
}
