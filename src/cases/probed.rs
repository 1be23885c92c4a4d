//! Expectations about what a module makes of the answers of its service.

use super::coverage::{Coverage, Decided, gate_of, stop_rules};
use super::heartbeats;
use super::text::{Unmet, compare, compare_verdict, has};
use crate::desired::{Instance, Platform};
use crate::host::{AwaitedWork, Question, Services as _};
use crate::inventory::ValueReading;
use crate::model::{BackupStage, CaseGate, DrainSetting, ExpectedText, ExpectedVerdict, InstanceId, Name, WaitKind};
use crate::plan::GateKind;
use crate::probe::{GivenAnswers, ProbeRecord, Prober};
use serde_json::{Value, json};

/// When the backup of a case was started, in seconds: the time of all cases.
const BACKUP_STARTED: u64 = 1_767_225_600;

/// Asks about one instance, or about its service.
pub(super) struct CaseProbes<'a> {
    pub(super) platform: &'a Platform,
    pub(super) prober: &'a Prober,
    pub(super) answers: &'a GivenAnswers,
    pub(super) instance: &'a Instance,
}

impl CaseProbes<'_> {
    pub(super) async fn gate(&self, gate: CaseGate, expected: &ExpectedVerdict, coverage: &mut Coverage<'_>) -> Unmet {
        if gate_of(&self.instance.module, gate).is_none() {
            return Err("the module has no such gate".to_owned());
        }
        let service = self.instance.service.clone();
        let question = match gate {
            CaseGate::Ready => Question::Ready(self.instance.id.clone()),
            CaseGate::Healthy => Question::of_service(service, GateKind::Healthy, self.members()),
            CaseGate::Converged => Question::of_service(service, GateKind::Converged, self.members()),
        };
        self.verdict("the gate", &question, expected, coverage).await
    }

    pub(super) async fn rule(&self, rule: &Name, expected: &ExpectedVerdict, coverage: &mut Coverage<'_>) -> Unmet {
        let (module, rule) = (&self.instance.module, rule.clone());
        let mut phases = module.phases.iter().flat_map(|phases| &phases.list);
        let question = if stop_rules(module).any(|known| known.name == rule) {
            Question::Safe { instance: self.instance.id.clone(), rule }
        } else if let Some(phase) = phases.find(|phase| phase.before.iter().any(|known| known.name == rule)) {
            Question::Before {
                service: self.instance.service.clone(),
                phase: phase.name.clone(),
                rule,
                members: self.members(),
            }
        } else {
            return Err(format!("the module has no rule `{rule}`"));
        };
        self.verdict("the rule", &question, expected, coverage).await
    }

    pub(super) async fn rule_together(
        &self,
        rule: &Name,
        others: Vec<InstanceId>,
        expected: &ExpectedVerdict,
        coverage: &mut Coverage<'_>,
    ) -> Unmet {
        let instances = std::iter::once(self.instance.id.clone()).chain(others).collect();
        self.verdict("the rule", &Question::SafeTogether { instances, rule: rule.clone() }, expected, coverage).await
    }

    async fn verdict(
        &self,
        what: &str,
        question: &Question,
        expected: &ExpectedVerdict,
        coverage: &mut Coverage<'_>,
    ) -> Unmet {
        let verdict = self.prober.ask(question).await;
        let record = self.record()?;
        compare_verdict(what, (!verdict.holds()).then_some(&verdict.says), expected)?;
        for (probe, own) in &record.judged {
            // Of the probes of a gate that fails, only the one with the expected message was meant to.
            let is_expected = match expected {
                ExpectedVerdict::Holds => own.holds(),
                ExpectedVerdict::Fails(part) => !own.holds() && has(&own.says, part),
            };
            if is_expected {
                coverage.decided(Decided::Probe(probe), own.holds());
            }
        }
        Ok(())
    }

    pub(super) async fn fault(
        &self,
        name: &Name,
        expected: Option<&ExpectedText>,
        coverage: &mut Coverage<'_>,
    ) -> Unmet {
        let found = self.prober.fault(&self.instance.service, name).await;
        self.record()?;
        match (found?, expected) {
            (Some(says), Some(text)) => compare("the fault", &says, None, text)?,
            (Some(says), None) => return Err(format!("nothing should have the fault, and it says: {says}")),
            (None, Some(_)) => return Err("something should have the fault, and nothing has".to_owned()),
            (None, None) => {}
        }
        for rule in self.instance.module.faults.iter().filter(|rule| rule.name == *name) {
            coverage.decided(Decided::At(rule.find.value.0.span), expected.is_none());
        }
        Ok(())
    }

    pub(super) async fn backup(
        &self,
        stage: BackupStage,
        expected: &ExpectedVerdict,
        request: &ExpectedText,
        coverage: &mut Coverage<'_>,
    ) -> Unmet {
        let backup = self.instance.module.backup.as_ref().ok_or("the module has no `backup`")?;
        let question = Question::Backup { service: self.instance.service.clone(), stage, started: BACKUP_STARTED };
        let verdict = self.prober.ask(&question).await;
        let record = self.record()?;
        compare_verdict("the probe", (!verdict.holds()).then_some(&verdict.says), expected)?;
        coverage.decided(Decided::Probe(backup.probe(stage)), verdict.holds());
        compare("the request", &record.requests.join("\n"), None, request)
    }

    pub(super) async fn leads(&self, expected: bool) -> Unmet {
        let verdict = self.prober.ask(&Question::GoesLast(self.instance.id.clone())).await;
        self.record()?;
        match (expected, verdict.holds()) {
            (true, false) => Err(format!("{} should change last: {}", self.instance.id, verdict.says)),
            (false, true) => Err(format!("{} should not change last", self.instance.id)),
            _ => Ok(()),
        }
    }

    pub(super) async fn status(&self, expected: &ExpectedText) -> Unmet {
        let mut lines = self.prober.status(&self.instance.service).await;
        lines.extend(self.prober.preview(&self.instance.service).await);
        for ValueReading { name, value, text } in self.prober.status_values(&self.instance.service).await {
            lines.push(text);
            lines.extend(value.map(|value| format!("{name} = {value}")));
        }
        self.record()?;
        compare("the status", &lines.join("\n"), None, expected)
    }

    pub(super) async fn heartbeats(&self, expected: &ExpectedText) -> Unmet {
        let lines = heartbeats::readings(self.platform, self.prober, self.instance).await;
        let requests = self.record()?.requests;
        compare("the heartbeats", &[lines, requests].concat().join("\n"), None, expected)
    }

    pub(super) async fn reads(&self, setting: &Name, expected: &Value) -> Unmet {
        let value = self.read(setting).await?;
        if value == *expected {
            Ok(())
        } else {
            Err(format!("`{setting}` should be read as {expected}, and is {value}"))
        }
    }

    pub(super) async fn writes(
        &self,
        setting: &Name,
        value: &Value,
        request: &ExpectedText,
        expected: &ExpectedVerdict,
    ) -> Unmet {
        let written = self.prober.write_own_setting(&self.instance.id, setting, value).await;
        let record = self.record()?;
        compare_verdict("the write", written.err().map(String::from).as_deref(), expected)?;
        compare("the request", &record.requests.join("\n"), None, request)
    }

    pub(super) async fn settled(&self, setting: &Name, expected: bool, coverage: &mut Coverage<'_>) -> Unmet {
        let rule = self.instance.module.settled.iter().find(|rule| rule.setting == *setting);
        let rule = rule.ok_or_else(|| format!("`settled` of the module has no `{setting}`"))?;
        let value = self.read(setting).await?;
        let holds = self.instance.context.with(&json!({ "value": value })).eval_bool(&rule.expect.0);
        if holds.map_err(|error| format!("its condition can't be evaluated for {value}: {error}"))? != expected {
            return Err(format!(
                "`{setting}` is {value}, which should {}be settled",
                if expected { "" } else { "not " }
            ));
        }
        coverage.decided(Decided::At(rule.expect.0.span), expected);
        Ok(())
    }

    pub(super) async fn joins(&self, expected: &ExpectedText) -> Unmet {
        compare("what makes it join", &self.requests_of(self.instance.joins()).await?, None, expected)
    }

    pub(super) async fn leaves(&self, expected: &ExpectedText) -> Unmet {
        let settings = self.instance.leaves().map(|leave| &leave.setting).collect();
        compare("what makes it leave", &self.requests_of(settings).await?, None, expected)
    }

    /// Writes these settings as a run does, and returns the requests of the writes.
    async fn requests_of(&self, settings: Vec<&DrainSetting>) -> Result<String, String> {
        let service = &self.instance.service;
        let mut requests = Vec::new();
        for moved in settings {
            let value = self.prober.read_setting(service, &moved.setting).await;
            self.record()?;
            let Some(to) = self.instance.drained_value(moved, &value?).map_err(|error| error.to_string())? else {
                continue;
            };
            let written = self.prober.write_setting(service, &moved.setting, &to).await;
            requests.extend(self.record()?.requests);
            written?;
        }
        Ok(requests.join("\n"))
    }

    pub(super) async fn drain(&self, left: u64, says: Option<&str>, request: &ExpectedText) -> Unmet {
        let id = &self.instance.id;
        let drain = self.instance.module.drain.as_ref().ok_or("the module has no `drain`")?;
        let requests = self.requests_of(self.instance.drain_settings(&drain.sets)).await?;
        compare("what starts the drain", &requests, None, request)?;
        let remaining = self.prober.remaining_data(id).await;
        self.record()?;
        let remaining = remaining?;
        if remaining.len() as u64 != left {
            return Err(format!("{left} should be left on {id}, and these are: {}", json!(remaining)));
        }
        let Some(part) = says else { return Ok(()) };
        let why = self.prober.why_data_remains(id, &remaining).await;
        self.record()?;
        compare_verdict("`stuck`", Some(why.as_deref().unwrap_or("nothing")), &ExpectedVerdict::Fails(part.to_owned()))
    }

    pub(super) async fn progress(&self, wait: WaitKind, expected: &ExpectedText) -> Unmet {
        let (id, service) = (self.instance.id.clone(), self.instance.service.clone());
        let awaited = match wait {
            WaitKind::Ready => AwaitedWork::Start(id),
            WaitKind::Healthy => AwaitedWork::Recovery(service),
            WaitKind::Converged => AwaitedWork::Convergence(service),
            WaitKind::Drain => AwaitedWork::Drain(id),
        };
        let left = self.prober.work_left(&awaited).await;
        self.record()?;
        if let Some(why) = left.failure {
            return Err(format!("the progress can't be read: {why}"));
        }
        let mut lines = Vec::new();
        for (unit, pieces) in &left.by_unit {
            for (name, amount) in pieces {
                lines.push(if name.is_empty() {
                    format!("{unit}: {amount}")
                } else {
                    format!("{unit}: {name} = {amount}")
                });
            }
        }
        compare("the work that is left", &lines.join("\n"), None, expected)
    }

    async fn read(&self, setting: &Name) -> Result<Value, String> {
        let value = self.prober.read_own_setting(&self.instance.id, setting).await;
        self.record()?;
        value.map_err(|why| format!("`{setting}` can't be read: {why}"))
    }

    /// The declared instances of the service, also those that are down: a gate waits for them.
    fn members(&self) -> Vec<InstanceId> {
        self.platform.services.get(&self.instance.service).map_or_default(|service| service.instances.clone())
    }

    /// What happened since the last question. A request without an answer fails the case, whatever the verdict is.
    fn record(&self) -> Result<ProbeRecord, String> {
        let record = self.answers.take_record();
        match record.unanswered.first() {
            Some(why) => Err(why.clone()),
            None => Ok(record),
        }
    }
}
